"""All daemons are stopped within seconds, as by a UPS or a playbook. Then a majority serves."""

import pytest

from orderly import (QUORUM, assert_waits_for_others, no_crash, stop_together, wait_for_followers,
                     wait_for_words, wait_for_writes, whole)

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = QUORUM

PAUSE_SECONDS = 0.5  # Between two stops. All of them must come within three seconds.

in_every_mode = pytest.mark.parametrize("mode", ["quorum", "off"])


def wait_for_pair(lab, probe, pair, mode):
    """The primary and the replica, once these two nodes serve."""
    primary = lab.wait_for_primary()
    [replica] = set(pair) - {primary}
    wait_for_followers(lab, [replica], mode)
    wait_for_writes(lab, probe, primary)
    return primary, replica


@in_every_mode
def test_the_replicas_serve_without_the_last_primary_and_have_all_its_commits(lab, mode):
    primary, *replicas = whole(lab, mode)
    with no_crash(lab), lab.probe() as probe:
        stop_together(lab, [*replicas, primary], PAUSE_SECONDS)
        lab.boot(*replicas)
        successor = wait_for_pair(lab, probe, replicas, mode)[0]
        wait_for_words(lab, successor, "why", f"nothing: {successor} had all WAL of {primary}")
        lab.boot(primary)
        lab.wait_until_healthy()
    lab.assert_nothing_lost(probe)


@in_every_mode
def test_the_last_primary_waits_for_one_replica_and_then_either_will_do(lab, mode):
    old, first, second = whole(lab, mode)
    with lab.probe() as probe:
        with no_crash(lab):
            stop_together(lab, [first, second, old])
            lab.boot(old)
            assert_waits_for_others(lab, old)
            lab.boot(first)
            primary, replica = wait_for_pair(lab, probe, [old, first], mode)
        lab.kill_node(replica)
        lab.boot(second)
        wait_for_followers(lab, [second], mode)
        wait_for_writes(lab, probe, primary)
    lab.assert_nothing_lost(probe)


@in_every_mode
def test_a_replica_takes_over_with_the_vote_of_one_that_was_off_since_the_shutdown(lab, mode):
    old, first, second = whole(lab, mode)
    with lab.probe() as probe:
        with no_crash(lab):
            stop_together(lab, [old, first, second], PAUSE_SECONDS)
            lab.boot(old, first)
            primary, replica = wait_for_pair(lab, probe, [old, first], mode)
        safe = lab.wait_until_replicated(standbys=1)
        lab.kill_node(primary)
        lab.boot(second)
        wait_for_writes(lab, probe, replica)
    if mode == "quorum":
        lab.assert_nothing_lost(probe)
    else:
        lab.assert_only_tail_lost(probe, primary, safe)
