"""What any release has stored opens. The last release is upgraded node by node, and what its users
wrote still works.

`make e2e-releases` runs this. It takes minutes, so `make check-all` has only test_upgrade.py.
"""

import json
import os
import shutil

import pytest
import yaml

import release_settings
from lab import ASYNC, BUILD, AlwaysBareLab, files_below, now
from release import (
    DCS, FOLDER, NEWEST, RELEASES, WITH_SOURCES, Release, install, primary_last, replace_daemon,
    switch, upgrade)
from release_production import production_lab
from release_usage import User, differences
from replica_scripts_helpers import SCRIPTS, cloned_by, reinit_by_script
from stop_in_time_helpers import stop_with_a_deadline, with_disks
from upgrade_helpers import ALONE, since_level_6, upgrade_after_a_shutdown

last_release = pytest.mark.parametrize("release", [NEWEST], ids=str)
each_ctl = pytest.mark.parametrize("ctl", ["today's pgbatonctl", "its pgbatonctl"])


# --- Whole clusters. ---


@last_release
def test_a_synchronous_cluster_of_two_versions_loses_no_commit(release):
    with release.lab({"synchronous_mode": "quorum"}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        upgrade(lab, lab.replicas()[0])
        with lab.probe() as probe:
            for _ in lab.nodes:
                lab.wait_until_synchronous()
                old = lab.primary()
                lab.kill_node(old)
                lab.wait_for_another_primary(old)
                install(lab, old)
                lab.start(old)
                started = now()
                lab.wait_for(lambda: probe.wrote_since(started), "writes after the failover")
        lab.assert_nothing_lost(probe)


@since_level_6
def test_a_cluster_whose_votes_are_taken_is_upgraded(release):
    with release.lab(ALONE) as lab:
        upgrade_after_a_shutdown(lab)


@last_release
def test_a_stop_with_a_deadline_hands_over_to_a_cold_replica_of_the_release(release):
    with with_disks(release.lab()) as lab:
        node = lab.nodes[lab.primary()]
        on_its_disk = node.command[:-1]
        install(lab, node.name)
        node.command = (*on_its_disk, *node.command)
        replace_daemon(lab, node.name)
        stop_with_a_deadline(lab)


@pytest.mark.parametrize("release", WITH_SOURCES, ids=str)
def test_a_restart_that_the_release_has_scheduled_stays(release):
    with release.lab(names=("n1",)) as lab:
        lab.start()
        lab.wait_until_healthy()
        body = {"schedule": "2099-01-01T00:00:00+00:00"}
        assert lab.rest("n1", "/restart", "POST", body)[0] == 202
        lab.wait_for((lab.nodes["n1"].raft / "restart").exists, "the file of the restart")
        upgrade(lab, "n1")
        told = lab.wait_for(
            lambda: lab.rest("n1", "/patroni")[1].get("scheduled_restart"), "the restart")
        assert told["schedule"] == body["schedule"]


def kept(lab):
    """What neither a start nor an upgrade changes."""
    primary = lab.primary()
    return {
        "config": lab.rest(primary, "/config")[1],
        "first switchover": lab.rest(primary, "/history")[1][0][:2],
        "voters": lab.voters(),
        "files": {name: (node.data / "kept").read_text() for name, node in lab.nodes.items()},
    }


@pytest.mark.parametrize("release", RELEASES, ids=str)
def test_a_cluster_that_lost_its_power_comes_back_with_this_build(release):
    with release.lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        switch(lab, lab.replicas()[0])
        lab.patch_config({"maximum_lag_on_failover": 7654321})
        with lab.probe() as probe:
            pass
        lab.wait_until_replicated()
        for name, node in lab.nodes.items():
            (node.data / "kept").write_text(name)  # A clone or a rewind would replace it.
            shutil.chown(node.data / "kept", "postgres")
        before, epoch = kept(lab), lab.epoch()
        for name in primary_last(lab):
            lab.kill_node(name)
        for name in lab.nodes:
            install(lab, name)
        lab.start()
        lab.wait_until_healthy()
        lab.wait_for(lambda: lab.voters() == before["voters"], "a vote for every node")
        assert kept(lab) == before
        assert lab.epoch() >= epoch
        lab.assert_nothing_lost(probe)


def upgrade_with_one_down(lab, down):
    """The other nodes stop too, and all start with this build."""
    for name in primary_last(lab):
        if name != down:
            lab.stop_daemon(name)
        install(lab, name)
    lab.start()
    lab.wait_until_healthy()


# The note `partial` is a file in the first release, and a link since the second.
@pytest.mark.parametrize("release", [*RELEASES[:2], NEWEST], ids=str)
def test_a_clone_that_the_release_has_begun_is_made_again(release):
    with release.lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        name = lab.replicas()[0]
        node = lab.nodes[name]
        lab.stop_daemon(name)
        shutil.rmtree(node.data)
        node.change_settings({"postgresql": {"basebackup": [{"max-rate": "32k"}]}})
        lab.start(name)
        lab.wait_for(lambda: files_below(node.data, "backup_label"), "a clone under way")
        lab.kill_node(name)
        assert os.path.lexists(node.raft / "partial")
        node.change_settings({"postgresql": {"basebackup": None}})
        upgrade_with_one_down(lab, name)


# The second release is the first to keep a list of the places of a data directory.
@pytest.mark.parametrize("release", [RELEASES[1], NEWEST], ids=str)
def test_wal_on_another_disk_is_found_when_the_data_directory_is_lost(release):
    with release.lab() as lab:
        for node in lab.nodes.values():
            options = [{"waldir": str(node.home / "wal")}]
            node.change_settings({"postgresql": {"basebackup": options}})
        lab.start()
        lab.wait_until_healthy()
        name = lab.replicas()[0]
        node = lab.nodes[name]
        lab.wait_for((node.raft / "places").exists, "the list of places")
        lab.stop_daemon(name)
        shutil.rmtree(node.data)
        (node.home / "wal/old").touch()
        upgrade_with_one_down(lab, name)
        assert not (node.home / "wal/old").exists()


@last_release
@pytest.mark.parametrize("script", SCRIPTS.values(), ids=SCRIPTS)
def test_a_script_that_made_a_replica_with_the_release_makes_one_again(release, script):
    lab = release.lab(names=("n1", "n2"))
    with cloned_by(script, lab) as node:
        upgrade(lab, node.name)
        reinit_by_script(lab, node)


def wait_for_pause(lab, name, wanted):
    lab.patch_config({"pause": wanted})
    lab.wait_for(lambda: (lab.state(name)["guard"]["epoch"] == 0) == wanted, "the guard to follow")


@pytest.mark.parametrize("is_paused", [False, True], ids=["resumed", "still paused"])
def test_a_primary_that_went_on_alone_in_a_pause_starts_with_this_build(is_paused):
    """Release 0.1.0 has left it in its old epoch."""
    with Release("be2ee98").lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, lost = lab.primary(), lab.replicas()
        wait_for_pause(lab, primary, True)
        for name in lost:
            lab.kill_node(name)
            lab.dismiss(name)
        lab.wait_for(lambda: lab.rest(primary, "/recover", "POST", {})[0] == 200, "the recovery")
        if not is_paused:
            wait_for_pause(lab, primary, False)
        epoch = lab.epoch()
        with lab.probe() as probe:
            lab.kill_node(primary)
            install(lab, primary)
            lab.start(primary)
            lab.wait_for(
                lambda: lab.state(primary)
                and lab.rest(primary, "/config", "PATCH", {"pause": False})[0] == 200,
                "the end of the pause")
            lab.wait_for(lambda: lab.epoch() > epoch, "the new era")
            begun = now()
            lab.wait_for(lambda: probe.wrote_since(begun), "writes in the new era")
        lab.assert_nothing_lost(probe)


# --- Commands and requests. ---


def replay(user, step):
    """What differs. An answer may show the state before the last step for a moment."""
    name = step.get("command") or step.get("notice") or f"{step['request']} to the {step['to']}"
    found = []

    def is_the_same():
        found[:] = differences(step["answer"], user.take(step))
        return not found

    end = now() + 15
    user.lab.wait_for(lambda: is_the_same() or step.get("changes") or now() > end, "an answer")
    return [f"{name}: {'; '.join(found)}; the answer is {user.text[:300]!r}"] if found else []


@last_release
@each_ctl
def test_commands_and_requests_get_the_answers_that_the_release_gave(release, ctl):
    with AlwaysBareLab(dcs=DCS | ASYNC) as lab:  # The recorded cluster was asynchronous.
        lab.start()
        user = User(lab, BUILD if ctl == "today's pgbatonctl" else release.programs())
        steps = release.recorded("usage")["steps"]
        broken = [line for step in steps for line in replay(user, step)]
    assert not broken, "\n".join(broken)


@last_release
@each_ctl
def test_tls_backups_restores_and_notices_answer_as_in_the_release(release, ctl):
    with production_lab(BUILD) as (lab, _):
        lab.start()
        lab.wait_until_synchronous()
        user = User(lab, BUILD if ctl == "today's pgbatonctl" else release.programs())
        steps = release.recorded("production")["steps"]
        broken = [line for step in steps for line in replay(user, step)]
    assert not broken, "\n".join(broken)


@pytest.fixture(name="idle_lab", scope="module")
def make_idle_lab():
    """No daemon runs in it. Its network keeps the addresses of samples from being reached."""
    with AlwaysBareLab(names=("n1",)) as lab:
        yield lab


@last_release
def test_the_programs_know_every_command_and_option(idle_lab, release):
    user = User(idle_lab, BUILD)
    unknown = [line for line in release.recorded("usage")["options"] if not user.knows(line)]
    assert unknown == []


# --- Settings. ---


@last_release
def test_the_samples_are_taken(idle_lab, release):
    recorded = release.recorded("keys")
    password = {"PGBATON_RAFT_PASSWORD": recorded["base"]["raft"]["password"]}
    for name, text in recorded["samples"].items():
        checked = release_settings.validate(idle_lab, BUILD, text, **password)
        assert checked.returncode == 0, f"{name}: {checked.stdout}{checked.stderr}"


def has_key(tree, key):
    for word in key.split("."):
        tree = tree.get(word) if isinstance(tree, dict) else None
    return tree is not None


# The first release did not check these two examples: a missing file, and the password of a sample.
REFUSALS = {"/etc/pgbaton/api.crt": "could not read", "change me": "known sample password"}


@last_release
def test_every_key_and_variable_is_taken_with_the_values_that_a_release_names(idle_lab, release):
    recorded = release.recorded("keys")
    base, broken = recorded["base"], []
    for case in recorded["values"] + json.loads((FOLDER / "older-keys.json").read_text()):
        checked = release_settings.validate_value(idle_lab, BUILD, base, case, "--print")
        if refusal := REFUSALS.get(str(case["value"])):
            if checked.returncode == 0 or refusal not in checked.stdout + checked.stderr:
                broken.append(f"{case}: it is not refused with {refusal!r}")
        elif checked.returncode != 0:
            broken.append(f"{case}: {checked.stdout}{checked.stderr}".strip())
        elif case["key"] == "ctl.force_without_quorum":
            continue  # It was removed in 0.8.0, and a file that has it only has to load.
        elif "variable" in case and not has_key(yaml.safe_load(checked.stdout), case["key"]):
            broken.append(f"{case}: the variable is not read")
    assert not broken, "\n".join(broken)


FILES = [pytest.param(case, id=name) for name, case in NEWEST.recorded("settings").items()]


@pytest.mark.parametrize("case", FILES)
def test_a_new_cluster_runs_with_settings_that_the_release_ran_with(case):
    with release_settings.running(BUILD, case) as lab:
        assert release_settings.is_serving(lab)
        lab.wait_for(
            lambda: release_settings.effects(lab, case) == case["effects"], f"{case['effects']}"
        )
