"""GET /patroni tells when the last commit was made that a standby cluster has replayed."""

import pytest

from lab import Lab, dsn
from standby_cluster_helpers import follow, join


@pytest.mark.rotates
def test_the_time_is_null_only_until_a_commit_is_replayed():
    with Lab(names=("a1",), outsiders=("b1",), dcs={"ttl": 10}) as lab:
        join(lab, ["b1"], {"bootstrap": {"dcs": {"standby_cluster": follow(lab, ["a1"])}}})
        lab.start()
        lab.wait_until_healthy()
        lab.start("b1")
        lab.wait_for(lambda: lab.status("b1", "/standby-leader") == 200, "a standby leader")

        def has_time():
            return bool(lab.rest("b1", "/patroni")[1].get("xlog", {}).get("replayed_timestamp"))

        leader = dsn(lab.node("b1").address)
        query = "SELECT pg_last_xact_replay_timestamp() IS NOT NULL"
        lab.wait_for(lambda: lab.try_sql(leader, query) == [(has_time(),)], "PostgreSQL's answer")
        lab.sql("a1", "CREATE TABLE first ()")
        lab.wait_for(has_time, "the time of that commit")
