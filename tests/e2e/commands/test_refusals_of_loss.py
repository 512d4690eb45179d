"""A command that would discard commits or spread wrong rows refuses, and says how to continue."""

import pytest

from cli_helpers import Cluster, refused, well


@pytest.fixture(name="cluster")
def make_cluster(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.answer_all("PATCH /config", 200, {})
    yield cluster
    for node in cluster.nodes.values():
        node.close()


def report(cluster, code):
    cluster.view["findings"] = [{"code": code, "level": "warning", "member": "n1", "text": "t"}]


def test_resume_keeps_what_was_written_on_a_replica_that_was_promoted_by_hand(cluster):
    cluster.view["pause"] = True
    cluster.answer_all("GET /config", 200, {"pause": True})
    report(cluster, "promoted_by_hand")
    refused(cluster.ctl("resume"), "resume --force")
    assert cluster.changes == []
    well(cluster.ctl("resume", "--force"))
    assert len(cluster.changes) == 1


def test_a_site_behind_a_gap_in_the_archive_is_promoted_only_on_purpose(cluster):
    leader = cluster.view["members"][0]
    leader["role"] = "standby_leader"
    cluster.answer_all("GET /config", 200, {"standby_cluster": {"restore_command": "false"}})
    report(cluster, "archive_lacks_wal")
    refused(cluster.ctl("promote-cluster", "--force"), "--lose-commits")
    assert cluster.changes == []

    def promote():
        leader["role"] = "leader"
        return 200, {}

    for node in cluster.nodes.values():
        node.answers["PATCH /config"] = promote
    assert "n1 is the primary" in well(cluster.ctl("promote-cluster", "--force", "--lose-commits"))
