"""A primary loses WAL in a pause. The replicas keep it, and the failover in `list` gets it back."""

import re
import shutil
import subprocess

import pytest

from lab import Lab

pytestmark = pytest.mark.rotates

ROWS = 50


def codes(lab, name):
    return {one["code"] for one in lab.rest(name, "/cluster")[1].get("findings", [])}


def pg_ctl(lab, node, *words):
    lab.run_program(node.name, "pg_ctl", "-D", node.data, "-l", node.home / "log", *words)


def stop(lab, node, mode):
    """Returns when the replicas know of the stop."""
    pg_ctl(lab, node, "stop", "-m", mode)
    lab.wait_for(lambda: all(lab.members_seen_by(name)[node.name]["state"] == "stopped"
                             for name in lab.nodes), "the news of the stop")


def commit_rows(lab, primary):
    for number in range(ROWS):
        lab.sql(primary, "INSERT INTO kept VALUES (%s)", number)
    lab.wait_until_replicated(replayed=True)


def reset_wal(lab, node):
    commit_rows(lab, node.name)
    stop(lab, node, "immediate")
    lab.run_program(node.name, "pg_resetwal", "--force", node.data)
    pg_ctl(lab, node, "start")


def reset_wal_without_daemons(lab, node):
    commit_rows(lab, node.name)
    for name in lab.nodes:
        lab.stop_daemon(name)
    pg_ctl(lab, node, "stop", "-m", "immediate")
    lab.run_program(node.name, "pg_resetwal", "--force", node.data)
    pg_ctl(lab, node, "start")
    lab.start()


def put_old_copy_back(lab, node):
    stop(lab, node, "fast")
    subprocess.run(["cp", "-a", node.data, node.home / "copy"], check=True)
    pg_ctl(lab, node, "start")
    commit_rows(lab, node.name)
    assert "primary_lost_wal" not in codes(lab, node.name)
    stop(lab, node, "immediate")
    node.data.rename(node.home / "undone")
    (node.home / "copy").rename(node.data)
    pg_ctl(lab, node, "start")
    shutil.rmtree(node.home / "undone")


def delete_segment(lab, node):
    lab.sql(node.name, "SELECT pg_switch_wal()")
    commit_rows(lab, node.name)
    ((last,),) = lab.sql(node.name, "SELECT pg_walfile_name(pg_current_wal_lsn())")
    stop(lab, node, "immediate")
    (node.data / "pg_wal" / last).unlink()
    pg_ctl(lab, node, "start")


def lose_wal(lab, how):
    """Returns the primary, and the replica that `list` offers."""
    lab.start()
    lab.wait_until_healthy()
    lab.wait_for(lab.repository.backups, "the first backup")  # Its checkpoint would save the rows.
    node, replicas = lab.node(lab.primary()), lab.replicas()
    lab.sql(node.name, "CREATE TABLE kept (number int)")
    lab.sql(node.name, "CHECKPOINT")
    lab.ctl("pause", "--wait")
    how(lab, node)
    lab.wait_for(lambda: lab.status(node.name, "/primary") == 200, "it is the primary again")
    lab.ctl("resume", "--wait")
    assert lab.sql(node.name, "SELECT count(*) FROM kept") == [(0,)]
    only_there = "may exist only on this replica"
    lab.wait_for(lambda: lab.ctl("list").stdout.count(only_there) == len(replicas),
                 "both replicas keep their data")
    lab.sql(node.name, "CREATE TABLE since AS SELECT generate_series(1, 10000)")
    listed = " ".join(lab.ctl("list").stdout.split())
    assert "discards everything written since" in listed and "nothing was lost" not in listed
    for name in replicas:
        assert lab.sql(name, "SELECT count(*) FROM kept") == [(ROWS,)]
        assert lab.status(name, "/replica") == 503
    return node.name, re.search(r"`pgbatonctl failover --candidate (\w+)`", listed)[1]


@pytest.mark.parametrize("how", [
    reset_wal,
    put_old_copy_back,
    delete_segment,
    reset_wal_without_daemons,
])
def test_the_failover_that_list_offers_gets_the_commits_back(how):
    with Lab(dcs={"ttl": 10}) as lab:
        old, offered = lose_wal(lab, how)
        said = lab.ctl("failover", "--candidate", offered, "--force").stdout
        assert "discards everything" in said and "No commit is lost" not in said, said
        assert lab.wait_for_another_primary(old) == offered
        assert lab.sql(offered, "SELECT count(*), to_regclass('since') FROM kept") == [(ROWS, None)]
        lab.wait_for(lambda: "wrote_after_loss" in codes(lab, offered), "the old primary waits")
        lab.wait_for(lambda: lab.try_sql(old, "SELECT count(*) FROM since") == [(10000,)],
                     "its rows can be read")
        assert "primary_lost_wal" not in codes(lab, offered)
        why = lab.ctl("why").stdout
        assert "possibly" in why and "nothing:" not in why, why
        lab.ctl("reinit", "demo", old, "--force", "--wait")
        lab.wait_until_healthy()
        for name in lab.nodes:
            assert lab.sql(name, "SELECT count(*) FROM kept") == [(ROWS,)]


def test_a_crash_under_load_in_a_pause_is_no_loss():
    with Lab(dcs={"ttl": 10}) as lab:
        lab.start()
        lab.wait_until_healthy()
        node = lab.node(lab.primary())
        lab.ctl("pause", "--wait")
        with lab.probe() as probe:
            for mode in ("immediate", "fast") * 3:
                stop(lab, node, mode)
                pg_ctl(lab, node, "start")
                lab.wait_until_replicated()
        assert "lost WAL" not in node.log.read_text()
        lab.ctl("resume", "--wait")
        lab.wait_until_healthy()
        lab.assert_nothing_lost(probe)
