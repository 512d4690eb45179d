"""Daemons that are stopped one after the other: either all nodes vote, or the primary is alone."""

import itertools

import pytest

from lab import BareLab
from orderly import (QUORUM, assert_waits_for_others, no_crash, stop_in_turn, stop_together,
                     wait_for_all_votes, wait_for_followers, wait_for_words, wait_for_writes, whole)

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = QUORUM

LONG_TTL = 8  # A daemon has half of it to come back, on a machine that others use as well.


@pytest.fixture
def patient_lab():
    with BareLab(dcs=DCS | {"ttl": LONG_TTL}) as lab:
        lab.start()
        yield lab


def test_the_primary_serves_alone_whatever_is_done_to_it(patient_lab):
    lab = patient_lab
    primary, first, second = whole(lab)
    node = lab.nodes[primary]
    with no_crash(lab), lab.undisturbed():
        lab.stop_daemon(first)
        assert lab.voters() == set(lab.nodes)
        lab.stop_daemon(second)
        assert lab.voters() == {primary}
        lab.wait_while(lambda: lab.primary() == primary, 1.5 * LONG_TTL, "the primary serves on")
        wait_for_words(lab, primary, "list", f"{primary}: .*it is running alone")
        wait_for_words(lab, primary, "member list", "1 of 1 voters are reachable, and 1 ")

        lab.ctl("edit-config", "--force", "-p", "work_mem=7MB", on=primary)
        lab.wait_for(lambda: lab.sql(primary, "SHOW work_mem") == [("7MB",)], "the new value")

        lab.kill_daemon(primary)
        lab.start(primary)
        lab.wait_for_primary()

    def restart_the_service():
        lab.stop_daemon(primary)
        lab.start(primary)

    with lab.probe() as probe:
        for restart in (
            lambda: lab.ctl("restart", "demo", primary, "--force", on=primary),
            lambda: lab.kill_postmaster(primary),
            restart_the_service,
        ):
            before = node.postmaster()
            restart()
            lab.wait_for(lambda old=before: node.postmaster() not in (None, old), "a new server")
            wait_for_writes(lab, probe, primary)
    lab.assert_nothing_lost(probe)


def test_after_a_boot_the_last_primary_waits_for_one_replica_and_then_either_will_do(lab):
    primary, first, second = whole(lab)
    with lab.probe() as probe:
        with no_crash(lab):
            stop_in_turn(lab, [first, second])
            lab.sql(primary, "CREATE UNLOGGED TABLE written_alone AS SELECT 1")
            lab.stop_daemon(primary)
            lab.boot(primary)
            assert_waits_for_others(lab, primary)

            lab.boot(first)
            wait_for_writes(lab, probe, primary)
            assert lab.sql(primary, "TABLE written_alone") == [(1,)]
            wait_for_all_votes(lab)
            wait_for_words(lab, primary, "member list",
                           "2 of 3 voters are reachable, and 2 are needed")

        lab.kill_node(first)
        lab.boot(second)
        wait_for_followers(lab, [second])
        wait_for_writes(lab, probe, primary)
    lab.assert_nothing_lost(probe)


def test_a_replica_takes_over_with_the_vote_of_one_that_was_off_since_the_shutdown(lab):
    primary, first, second = whole(lab)
    with lab.probe() as probe:
        stop_in_turn(lab, [first, second, primary])
        lab.boot(primary, first)
        wait_for_followers(lab, [first])
        wait_for_all_votes(lab)
        wait_for_writes(lab, probe, primary)
        lab.kill_node(primary)
        lab.boot(second)
        wait_for_writes(lab, probe, first)
    lab.assert_nothing_lost(probe)


def test_a_replica_that_was_in_repair_makes_a_majority_with_the_primary(lab):
    primary, repaired, rebooted = whole(lab)
    with lab.probe() as probe:
        stop_in_turn(lab, [repaired, rebooted])
        lab.boot(rebooted)
        wait_for_followers(lab, [rebooted])
        wait_for_all_votes(lab)
        lab.kill_node(rebooted)
        lab.wait_for(lambda: lab.primary() is None, "the primary to give up")
        lab.boot(repaired)
        wait_for_followers(lab, [repaired])
        wait_for_writes(lab, probe, primary)
        wait_for_words(lab, repaired, "member list",
                       "2 of 3 voters are reachable, and 2 are needed")
    lab.assert_nothing_lost(probe)


@pytest.mark.parametrize("stop", [stop_in_turn, stop_together])
def test_the_last_replica_takes_over_and_serves_alone(lab, stop):
    primary, leaving, last = whole(lab)
    with no_crash(lab), lab.probe() as probe:
        stop(lab, [leaving, primary])
        lab.wait_for(lambda: lab.voters() == {last}, f"{last} alone")
        wait_for_writes(lab, probe, last)
    lab.assert_nothing_lost(probe)


@pytest.mark.parametrize("order", list(itertools.permutations(range(3))), ids=str)
def test_all_nodes_stop_and_start_in_any_order(lab, order):
    names = whole(lab)
    with no_crash(lab):
        with lab.probe() as probe:
            stop_in_turn(lab, [names[place] for place in order])
        for name in [names[place - 1] for place in order]:
            lab.boot(name)
            lab.wait_for(lambda name=name: lab.state(name), f"an answer of {name}")
        whole(lab)
    lab.assert_nothing_lost(probe)
