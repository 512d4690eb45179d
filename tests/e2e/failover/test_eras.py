"""`recover`, and `failover` without a quorum, discard no newer data that they can see.

Each test has its own cluster. `old` is the last primary, and `first` and `second` are replicas.
"""

import re
import shutil
import signal

import pytest

from lab import BareLab
from orderly import (QUORUM, assert_all_have, flat, go_on, leave_alone_and_stop, stop_in_turn,
                     wait_for_followers, wait_for_words, whole)

RECKLESS = {"postgresql": {"remove_data_directory_on_diverged_timelines": True,
                           "remove_data_directory_on_rewind_failure": True}}


@pytest.fixture
def lab():
    with BareLab(dcs=QUORUM | RECKLESS) as own:
        own.start()
        yield own


def refused(lab, name, *command):
    done = lab.ctl(*command, on=name, check=False)
    assert done.returncode == 1, flat(done)
    return flat(done)


def steps(lab, name):
    return {step for step, in lab.try_sql(name, "TABLE steps", where=name) or ()}


def commit(lab, name, step):
    lab.wait_for(lambda: lab.try_sql(name, "SELECT pg_is_in_recovery()", where=name) == [(False,)],
                 f"{name} to be writable")
    lab.sql(name, "INSERT INTO steps VALUES (%s)", step, where=name)


def cut_off_a_lone_primary(lab):
    """It serves on, and has a commit of its own. The replicas run, and have no quorum."""
    old, first, second = whole(lab)
    lab.sql(old, "CREATE TABLE steps AS SELECT 'all' AS name")
    lab.wait_until_replicated()
    stop_in_turn(lab, [second, first])
    lab.net.cut(old)
    commit(lab, old, "alone")
    lab.boot(first, second)
    wait_for_words(lab, first, "list", "pgbatonctl failover --candidate")
    return old, first, second


def test_force_makes_no_second_primary_and_a_wrong_operator_keeps_the_data_of_the_first(lab):
    old, first, second = cut_off_a_lone_primary(lab)
    failover = ("failover", "--force", "--candidate", first)

    lab.nodes[first].change_settings({"ctl": {"force_without_quorum": True}})  # Up to 0.7.0.
    said = refused(lab, first, *failover)
    assert "--without-quorum" in said
    commit(lab, old, "still alone")
    assert lab.state(first)["raft"]["cluster_id"] == lab.state(second)["raft"]["cluster_id"]
    assert [lab.status(name, "/primary") for name in (first, second)] == [503, 503]

    known = len(lab.nodes[old].log.read_text())
    assert "if you replaced members" in go_on(lab, *failover, "--without-quorum", on=first).stdout
    lab.net.heal()
    wait_for_words(lab, first, "list", f"{old}: .*reinit.*without a quorum discarded.* copy ")
    assert lab.wait_for_primary() == first
    assert not re.search("action: (clone|rewind)", lab.nodes[old].log.read_text()[known:])
    assert lab.rest(old, "/lost")[1] == []

    lab.ctl("reinit", "demo", old, "--force", on=first)
    wait_for_followers(lab, [old])
    [report] = lab.wait_for(lambda: lab.rest(old, "/lost")[1], "the report")
    assert report["transactions"] == 2
    assert f"| {old} " in lab.ctl("lost", on=first, check=False).stdout
    assert_all_have(lab, first, [old], ["all"])


@pytest.mark.rotates
def test_a_repaired_primary_ends_the_later_era_only_if_that_is_lost_and_the_operator_says_so(lab):
    old, first, second = whole(lab)
    leave_alone_and_stop(lab, old, [second, first])
    lab.boot(first)
    wait_for_words(lab, first, "list", "pgbatonctl recover")
    go_on(lab, "recover", "--force", on=first)
    commit(lab, first, "later")

    known = len(lab.nodes[old].log.read_text())
    lab.boot(old)
    lab.wait_for(lambda: "continued without this node" in lab.nodes[old].log.read_text()[known:],
                 f"{old} to retire")
    with lab.undisturbed():
        for options in ([], ["--discard-newer-data"]):
            said = refused(lab, old, "recover", "--force", *options)
            assert lab.nodes[first].address in said
            assert "delete the contents of raft.data_dir" in said

    def is_refused_without_hearing():
        return "Start those nodes" in refused(lab, old, "recover", "--force")

    lab.kill_node(first)
    lab.wait_for(is_refused_without_hearing, f"{old} to miss {first}")
    assert lab.rest(old, "/recover", "POST", {})[0] == 412
    lab.boot(first)
    commit(lab, first, "rebooted")
    assert steps(lab, first) == {second, first, "later", "rebooted"}

    lab.kill_node(first)
    lab.wait_for(is_refused_without_hearing, f"{old} to miss {first}")
    said = flat(go_on(lab, "recover", "--force", "--discard-newer-data", on=old))
    assert f"newer than the data of {old} will be lost" in said and f"{old} is the primary" in said
    assert steps(lab, old) == {second, first, old}
    wait_for_words(lab, old, "history", "--discard-newer-data: later commits are lost")


def begin_an_era_that_nobody_hears_of(lab, candidate, other):
    """The other replica is frozen, and loses power with the candidate."""
    body = {"candidate": candidate, "without_quorum": True}

    def has_begun():
        lab.wait_for(lambda: lab.rest(candidate, "/cluster")[1].get("without_quorum"), "a majority")
        lab.signal_daemon(other, signal.SIGSTOP)
        if lab.rest(candidate, "/failover", "POST", body)[0] == 200:
            return True
        lab.signal_daemon(other, signal.SIGCONT)
        return False

    lab.wait_for(has_begun, "the era")
    lab.kill_node(candidate)
    lab.kill_node(other)


@pytest.mark.rotates
def test_list_leads_back_to_a_primary_that_an_unfinished_failover_has_stopped(lab):
    old, first, second = whole(lab)
    leave_alone_and_stop(lab, old, [second, first])
    lab.boot(first, second)
    wait_for_words(lab, second, "list", f"pgbatonctl failover --candidate {first}")
    begin_an_era_that_nobody_hears_of(lab, first, second)

    lab.boot(old, second)
    assert lab.wait_for_primary() == old
    wait_for_followers(lab, [second])
    commit(lab, old, "repaired")

    lab.boot(first)
    advice = f'pgbatonctl recover` on "{old}"'
    for name in lab.nodes:
        wait_for_words(lab, name, "list", advice)
        lab.wait_for(lambda name=name: advice.replace('"', "") in str(
            lab.rest(name, "/cluster")[1]).replace('"', ""), f"the advice from {name} itself")
    lab.wait_for(lambda: lab.rest(first, "/cluster")[1].get("without_quorum"), "a majority")
    for command in (["failover", "--candidate", first, "--without-quorum"], ["recover"]):
        said = refused(lab, first, *command, "--force")
        assert "that are newer than the data of this node" in said

    go_on(lab, "recover", "--force", on=old)
    assert whole(lab)[0] == old
    assert_all_have(lab, old, [first, second], [second, first, old, "repaired"])


@pytest.mark.rotates
def test_a_last_primary_without_its_raft_store_keeps_its_data_in_a_new_cluster(lab):
    """The steps of recover.md."""
    old, first, second = whole(lab)
    lab.patch_config({"retry_timeout": 17})
    leave_alone_and_stop(lab, old, [second, first])
    shutil.rmtree(lab.nodes[old].raft)
    lab.nodes[old].raft.mkdir()
    lab.boot(*lab.nodes)
    wait_for_words(lab, first, "list", "failover --candidate", "has lost its Raft store")
    said = refused(lab, first, "failover", "--force", "--candidate", first)
    assert "may still have the newest data" in said

    stop_in_turn(lab, lab.nodes)
    for name in (first, second):
        lab.ctl("remove", "demo", "--force", on=name)
    lab.start()
    assert lab.wait_for_primary() == old
    assert lab.rest(old, "/config")[1]["retry_timeout"] == 17
    assert_all_have(lab, old, [first, second], [second, first, old])
