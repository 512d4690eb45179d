"""A paused cluster: nothing happens by itself, and PostgreSQL belongs to whoever types."""

import contextlib
import http.client
import os
import signal
import subprocess

import psycopg2
import pytest

from lab import ASYNC, TTL, now

IS_BARE = True
DCS = ASYNC  # A primary that is cut off must go on with its commits.


@pytest.fixture(autouse=True)
def paused(lab):
    lab.ctl("pause", "--wait")
    yield
    lab.wait_for(lambda: is_resumed(lab), "the end of the pause")
    lab.wait_until_healthy()


def is_resumed(lab):
    """Some tests have resumed already. After others there is no leader yet who could."""
    if "Cluster is not paused" not in lab.ctl("resume", check=False).stderr:
        return False
    with contextlib.suppress(OSError, http.client.HTTPException):
        return not any(lab.rest(name, "/cluster")[1].get("pause") for name in lab.nodes)
    return False


def are_stopped(lab, *names):
    return all(
        lab.state(name) == "stopped" or lab.nodes[name].postmaster() is None for name in names
    )


def stop(lab, name, mode="fast"):
    lab.pg_ctl(name, "-m", mode, "stop")
    lab.wait_for(lambda: lab.nodes[name].postmaster() is None, "its end")


def start(lab, name):
    lab.pg_ctl(name, "-w", "start")
    lab.wait_for(lambda: lab.try_sql(name, "SELECT 1"), "its start")


def test_what_is_stopped_by_hand_stays_so_and_is_started_by_hand(lab):
    primary, standby = lab.primary(), lab.replicas()[0]
    epoch = lab.epoch()
    with lab.probe() as probe:
        for name in (standby, primary):
            stop(lab, name)
        lab.wait_while(lambda: are_stopped(lab, primary, standby), 3 * TTL, "stopped")
        assert "while the cluster is paused" in lab.ctl("list").stdout
        assert lab.status(primary, "/primary") == 503
        for name in (primary, standby):
            lab.pg_ctl(name, "-w", "start")
        started = now()
        lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "it is the primary again")
        lab.wait_for(lambda: probe.wrote_since(started), "writes again")
        assert (lab.primary(), lab.epoch()) == (primary, epoch)
        lab.ctl("resume", "--wait")
        resumed = now()
        lab.wait_for(lambda: probe.wrote_since(resumed), "writes all the time")
    lab.assert_nothing_lost(probe)
    lab.kill_node(primary)  # The usual life goes on.
    lab.wait_for_another_primary(primary)
    lab.start(primary)


def test_a_primary_without_a_majority_keeps_writing(lab):
    primary = lab.primary()
    with lab.probe(nodes=[primary]) as probe:
        for peer in lab.replicas():
            lab.net.cut(primary, peer)
        cut = now()
        lab.wait_for(lambda: probe.wrote_since(cut + 3 * TTL), "writes all the time")
        assert lab.status(primary, "/primary") == 200
        lab.net.heal()
    lab.assert_nothing_lost(probe)
    assert lab.primary() == primary


def test_daemons_come_and_go_while_postgresql_runs(lab):
    primary = lab.primary()
    postmasters = {name: node.postmaster() for name, node in lab.nodes.items()}
    with lab.probe() as probe:
        for name in lab.nodes:
            lab.stop_daemon(name)
        stopped = now()
        lab.wait_for(lambda: probe.wrote_since(stopped + 2 * TTL), "writes all the time")
        lab.start()
        lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "it is the primary")
        lab.ctl("resume", "--wait")
        lab.wait_until_healthy()
    assert {name: node.postmaster() for name, node in lab.nodes.items()} == postmasters
    lab.assert_nothing_lost(probe)


def test_an_operator_still_moves_the_primary(lab):
    old, new = lab.primary(), lab.replicas()[0]
    with lab.probe() as probe:
        lab.ctl("switchover", "--leader", old, "--candidate", new, "--force")
        lab.wait_until_healthy()
        assert lab.primary() == new
        safe = lab.wait_until_replicated()
        lab.kill_node(new)
        lab.wait_while(lambda: lab.status(old, "/primary") == 503, 3 * TTL, "nobody takes over")
        lab.ctl("failover", "--candidate", old, "--force")
        moved = now()
        lab.wait_for(lambda: probe.wrote_since(moved), "writes elsewhere")
        lab.start(new)
    lab.assert_only_tails_lost(probe, safe)


def test_what_was_stopped_in_a_pause_starts_when_it_ends(lab):
    primary = lab.primary()
    with lab.probe() as probe:
        stop(lab, primary)
        lab.ctl("resume")
        resumed = now()
        lab.wait_for(lambda: probe.wrote_since(resumed), "writes again")
    lab.assert_nothing_lost(probe)


@pytest.mark.rotates
def test_no_replica_follows_an_old_copy_of_the_primary(lab):
    """It goes on on the same timeline. They would confirm its commits with their old position."""
    primary, replicas = lab.primary(), lab.replicas()
    node = lab.nodes[primary]
    lab.patch_config({"postgresql": {"remove_data_directory_on_diverged_timelines": True}})
    stop(lab, primary)
    subprocess.run(["cp", "-a", node.data, node.home / "copy"], check=True)
    start(lab, primary)
    lab.sql(primary, "CREATE TABLE undone AS SELECT generate_series(1, 1000)")
    end = lab.sql(primary, "SELECT pg_current_wal_flush_lsn() - '0/0'")[0][0]
    lab.wait_for(
        lambda: lab.rest(primary, "/patroni")[1].get("xlog", {}).get("location", 0) >= end,
        "its daemon has seen this WAL",
    )
    stop(lab, primary)
    node.data.rename(node.home / "undone")
    (node.home / "copy").rename(node.data)
    (node.data / "standby.signal").touch()  # As in a copy from before the pause.
    start(lab, primary)
    lab.wait_for(lambda: lab.rest(primary, "/patroni")[1]["role"] == "replica", "a standby")
    stop(lab, primary, "immediate")  # A fast stop waits for ever for replicas that are ahead.
    (node.data / "standby.signal").unlink()
    start(lab, primary)
    lab.sql(primary, "CREATE TABLE past_the_replicas AS SELECT generate_series(1, 10000)")
    lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "it is the primary again")
    lab.ctl("resume", "--wait")

    def has_caught_up(name):
        with contextlib.suppress(psycopg2.Error):
            return lab.sql(name, "SELECT count(*) FROM past_the_replicas") == [(10000,)]
        return False

    lab.wait_for(lambda: "primary_lost_wal" in str(lab.rest(primary, "/cluster")[1]["findings"]),
                 "the finding")
    for name in replicas:
        assert lab.sql(name, "SELECT count(*) FROM undone") == [(1000,)]
        lab.ctl("reinit", "demo", name, "--force", "--wait")
    lab.wait_for(lambda: all(map(has_caught_up, replicas)), "both have what it wrote")
    assert lab.primary() == primary
    lab.patch_config({"postgresql": {"remove_data_directory_on_diverged_timelines": None}})


@pytest.mark.rotates
def test_a_failover_replaces_a_primary_that_hangs(lab):
    primary, replica = lab.primary(), lab.replicas()[0]
    postmaster = lab.nodes[primary].postmaster()
    children = subprocess.check_output(["pgrep", "-P", str(postmaster)]).split()
    pids = [postmaster, *map(int, children)]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        epoch = lab.epoch()
        lab.wait_while(lambda: lab.state(replica)["epoch"]["number"] == epoch, 25, "no failover")
        lab.ctl("failover", "--force", "--candidate", replica)
        lab.wait_for_another_primary(primary)
    finally:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)


def test_a_pause_ends_although_the_data_of_the_primary_are_gone(lab):
    """Somebody has moved them away, so that the node is cloned."""
    primary = lab.primary()
    node = lab.nodes[primary]
    with lab.probe() as probe:
        stop(lab, primary)
        node.data.rename(node.home / "away")
        lab.ctl("resume")
        resumed = now()
        lab.wait_for(lambda: probe.wrote_since(resumed), "writes elsewhere")
        lab.wait_until_healthy()
    lab.assert_nothing_lost(probe)
