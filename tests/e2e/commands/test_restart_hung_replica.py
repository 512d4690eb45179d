"""A rolling restart does not count on a replica whose replay hangs."""

from cli_helpers import make_cluster, well  # noqa: F401


def test_the_replica_that_hangs_is_restarted_before_the_sound_one(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, {"state": "running", "replication_state": "streaming"})
    cluster.view["members"][2]["replay_hangs"] = True
    well(cluster.ctl("restart", "--force"))
    assert cluster.changes == ["n3 /restart", "n2 /restart", "n1 /restart"]
