"""The last primary was alone and does not come back. One command lets the others go on."""

import re
import shutil

import pytest

from orderly import (QUORUM, assert_all_have, assert_nobody_serves, booted_with_a_late_link, flat,
                     go_on, leave_alone_and_stop, wait_for_followers, wait_for_words, whole)

IS_BARE = True
DCS = QUORUM

QUESTION = ("is powered off, or its service has been stopped for over a minute",
            "frozen or cut off from the network does not count as down",
            "No one has run `recover` or `failover`")
LOSS = "committed while it was alone. Those commits will be lost, in every replication mode"


def wait_for_advice(lab, old, names):
    for name in names:
        for command in ("list", "member list"):
            wait_for_words(lab, name, command, f'is waiting for the last primary "{old}"',
                           "pgbatonctl failover")


def refusal(lab, name, candidate):
    """What this node says to a plain failover. It has to know that nothing was changed."""
    status, answer = lab.rest(name, "/failover", "POST", {"candidate": candidate})
    assert status >= 400 and "status unknown" not in answer
    return answer


def assert_asks_first(lab, name, *command):
    """Returns what it has said before it got a no."""
    refused = lab.ctl(*command, on=name, typed="n\n", check=False)
    assert refused.returncode == 1 and all(words in flat(refused) for words in QUESTION), refused
    return flat(refused)


def test_one_failover_replaces_the_last_primary_which_then_acknowledges_nothing(lab):
    old, first, second = whole(lab)
    leave_alone_and_stop(lab, old, [first, second])

    lab.boot(first)
    wait_for_words(lab, first, "list", "cannot list the members yet")
    assert "system_identifier" in lab.rest(first, "/cluster")[1]  # Else it is "uninitialized".
    assert "start the nodes that are down" in refusal(lab, first, first)

    lab.boot(second)
    wait_for_advice(lab, old, [first, second])
    wait_for_words(lab, second, "check", "start the daemons that are stopped")
    for name in (first, second):
        lab.wait_for(lambda name=name: "nothing was changed" in refusal(lab, name, second), "a no")
    failover = ("failover", "--candidate", second)
    assert LOSS in assert_asks_first(lab, first, *failover)
    assert_nobody_serves(lab)

    assert "Successfully failed over" in go_on(lab, *failover, on=first, typed="y\n").stdout
    wait_for_followers(lab, [first])
    assert_all_have(lab, second, [first], [first, second])
    wait_for_words(lab, second, "history", "what only .+ had is lost")
    wait_for_words(lab, second, "why", f"Failover from {old} to {second}")

    with lab.undisturbed(), booted_with_a_late_link(lab, old):
        wait_for_words(lab, second, "list", "reinit")
    assert "synchronous_standby_names was set to" not in lab.nodes[first].log.read_text()
    assert "no longer participates. Its data" not in lab.nodes[old].log.read_text()
    lab.ctl("reinit", "demo", old, "--force", on=second)
    assert whole(lab)[0] == second
    assert lab.sql(old, "SELECT name FROM steps WHERE name = %s", old) == []


@pytest.mark.rotates
def test_force_is_enough_beside_a_new_disk_and_a_replica_with_more_wal_keeps_it(lab):
    old, first, second = whole(lab, "off")
    leave_alone_and_stop(lab, old, [first, second])
    shutil.rmtree(lab.nodes[old].data)
    shutil.rmtree(lab.nodes[old].raft)
    lab.nodes[old].raft.mkdir()
    lab.boot(*lab.nodes)
    wait_for_words(lab, second, "list", f"pgbatonctl failover --candidate {second}",
                   "(?:running.*){2}")
    assert_nobody_serves(lab)

    known = len(lab.nodes[second].log.read_text())
    done = go_on(lab, "failover", "--candidate", first, "--force", on=second)
    assert f'"{second}" has more WAL than "{first}"' in done.stdout
    assert LOSS in done.stdout
    assert "needs a reinit to follow the new primary" in done.stdout
    wait_for_words(lab, first, "list", f"{second}: .*its WAL diverged.*reinit")
    assert not re.search("action: (clone|rewind)", lab.nodes[second].log.read_text()[known:])
    lab.ctl("reinit", "demo", second, "--force", on=first)
    assert whole(lab, "off")[0] == first
    assert_all_have(lab, first, [second, old], [first])
    wait_for_words(lab, first, "history", "what only .+ had is lost")


@pytest.mark.rotates
def test_recover_keeps_the_replica_that_it_hears_and_the_old_primary_acknowledges_nothing(lab):
    """It comes last, because the old primary is no member afterwards."""
    old, first, second = whole(lab)
    leave_alone_and_stop(lab, old, [first, second])
    lab.boot(first, second)
    wait_for_advice(lab, old, [second])
    assert_asks_first(lab, second, "recover")
    assert f"{second} is the primary" in go_on(lab, "recover", on=second, typed="y\n").stdout
    wait_for_followers(lab, [first])
    assert_all_have(lab, second, [first], [first, second])
    lab.wait_for(lambda: lab.voters() == {first, second}, "two voters")

    known = len(lab.nodes[old].log.read_text())
    with lab.undisturbed(), booted_with_a_late_link(lab, old):
        words = "continued without this node"
        lab.wait_for(lambda: words in lab.nodes[old].log.read_text()[known:], f"{old} to retire")
    assert lab.voters() == {first, second}
