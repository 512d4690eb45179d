"""Daemons that are stopped in order: the primary serves on, and a shutdown of all is clean."""

import contextlib
import itertools
import re
import signal

import pytest

from lab import PATIENCE, TTL, Lab

DCS = {"synchronous_mode": "quorum"}


def stop_together(lab, names):
    for name in names:
        lab.signal_daemon(name, signal.SIGTERM)
    for name in names:
        assert lab.nodes[name].daemon.wait(PATIENCE) == 0


def wait_for_all_votes(lab):
    lab.wait_until_healthy()
    lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for every node")


def listed(lab, name):
    """What `list` says of the cluster if it asks this node."""
    with contextlib.suppress(OSError):
        status, cluster = lab.rest(name, "/cluster")
        return cluster.get("problem", "") if status == 200 else ""
    return ""


def fail_over(lab, name, candidate):
    """The answer of this node. It has to know whether anything was changed."""
    answer = lab.rest(name, "/failover", "POST", {"candidate": candidate})[1]
    assert "status unknown" not in answer
    return answer


@contextlib.contextmanager
def no_crash(lab):
    """No server ends other than by a fast shutdown."""
    offsets = {node.log: node.log.stat().st_size for node in lab.nodes.values()}
    yield
    for log, offset in offsets.items():
        text = log.read_bytes()[offset:].decode()
        assert not re.search("immediate shutdown|was interrupted|not properly shut down", text), log


def test_the_primary_serves_alone_and_the_cluster_waits_for_it(lab):
    wait_for_all_votes(lab)
    first, second = lab.replicas()
    with no_crash(lab):
        with lab.undisturbed() as primary:
            lab.stop_daemon(first)
            assert lab.voters() == set(lab.nodes)
            lab.stop_daemon(second)
            assert lab.voters() == {primary}
            lab.wait_while(lambda: lab.primary() == primary, 1.5 * TTL, "the primary serves on")
            assert re.search(f"{primary}: .*it is alone", " ".join(lab.ctl("list").stdout.split()))
        lab.sql(primary, "CREATE UNLOGGED TABLE written_alone AS SELECT 1")
        lab.stop_daemon(primary)

        lab.start(first)
        lab.wait_for(lambda: "cannot list the members yet" in listed(lab, first), "the advice")
        assert "system_identifier" in lab.rest(first, "/cluster")[1]  # Else it is "uninitialized".
        assert "start the nodes that are down" in fail_over(lab, first, first)
        lab.start(second)
        for name in (first, second):
            lab.wait_for(
                lambda name=name: f'waits for the last primary "{primary}"' in listed(lab, name),
                "the advice",
            )
        assert "pgbatonctl recover" in " ".join(lab.ctl("list", check=False).stdout.split())
        for name in (first, second):
            lab.wait_for(lambda name=name: "nothing was changed" in fail_over(lab, name, second),
                         "a refusal")
        assert lab.primary() is None
        lab.start(primary)
        wait_for_all_votes(lab)
    assert lab.primary() == primary
    assert lab.sql(primary, "TABLE written_alone") == [(1,)]


def test_the_last_node_serves_if_the_primary_and_a_replica_stop_together(lab):
    wait_for_all_votes(lab)
    primary = lab.primary()
    leaving, last = lab.replicas()
    with no_crash(lab), lab.probe() as probe:
        stop_together(lab, [primary, leaving])
        lab.wait_for(lambda: lab.voters() == {last}, f"{last} alone")
        lab.sql(last, "CREATE TABLE last_one ()")
    lab.assert_nothing_lost(probe)


def shut_down_and_start(lab, stop, starts):
    wait_for_all_votes(lab)
    with no_crash(lab):
        with lab.probe() as probe:
            stop()
        for name in starts:
            lab.start(name)
            lab.wait_for(lambda name=name: lab.state(name), f"an answer of {name}")
        wait_for_all_votes(lab)
    lab.assert_nothing_lost(probe)


def test_all_nodes_stop_at_the_same_time(lab):
    shut_down_and_start(lab, lambda: stop_together(lab, list(lab.nodes)), lab.nodes)


@pytest.mark.long
@pytest.mark.parametrize("order", list(itertools.permutations(range(3))), ids=str)
def test_all_nodes_stop_and_start_in_any_order(lab, order):
    names = [lab.primary(), *lab.replicas()]

    def stop():
        for place in order:
            lab.stop_daemon(names[place])

    shut_down_and_start(lab, stop, [names[place - 1] for place in order])


@pytest.mark.long
def test_the_replica_that_left_last_goes_on_if_the_last_primary_is_lost():
    with Lab(dcs=DCS) as lab:
        lab.start()
        lab.wait_until_synchronous()
        primary = lab.primary()
        first, second = lab.replicas()
        lab.stop_daemon(first)
        lab.sql(primary, "CREATE TABLE kept AS SELECT 1")
        lab.wait_until_replicated(standbys=1)
        lab.stop_daemon(second)
        lab.kill_node(primary)
        lab.start(first, second)
        lab.wait_for(lambda: "recover" in listed(lab, second), "the advice")
        with lab.net.inside(second):
            lab.ctl("-c", str(lab.nodes[second].settings_file), "recover", "--force")
        assert lab.wait_for_primary() == second
        assert lab.sql(second, "TABLE kept") == [(1,)]
