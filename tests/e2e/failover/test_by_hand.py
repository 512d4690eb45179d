"""Somebody types pg_ctl on a node, or a service does: nothing is lost, and the cluster mends itself."""

import os
import re
import signal

import pytest

from lab import POSTGRES_PROGRAMS, now

pytestmark = pytest.mark.rotates

IS_BARE = True


DCS = {
    "ignore_slots": [{"name": "kept", "type": "logical", "database": "postgres"}],
    # Without the feedback, no slot is copied.
    "postgresql": {"parameters": {"wal_level": "logical", "hot_standby_feedback": "off"}},
}


@pytest.mark.parametrize(
    "command",
    [("restart", "-m", "fast"), ("restart", "-m", "immediate"), ("stop", "-m", "fast")],
    ids=" ".join,
)
def test_what_is_typed_on_the_primary_costs_a_moment_and_no_row(lab, command):
    primary = lab.primary()
    log = lab.nodes[primary].log
    offset = log.stat().st_size
    with lab.probe() as probe:
        lab.pg_ctl(primary, *command)
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes again")
        lab.wait_until_healthy()
    # pg_ctl may start its server in the very moment in which the daemon starts its own.
    has_collided = b"somebody else started it again" in log.read_bytes()[offset:]
    assert lab.primary() == primary or (command[0] == "restart" and has_collided)
    lab.assert_nothing_lost(probe)


def test_pg_ctl_restart_takes_wal_level_from_the_files_which_a_start_of_the_daemon_closes(lab):
    node = lab.node(lab.primary())
    lab.wait_for(lambda: "wal_level" not in (node.data / "postmaster.opts").read_text(),
                 "a command line that does not override the files")
    lab.ctl("pause", "--wait")
    before = node.postmaster()
    lab.pg_ctl(node.name, "restart", "-m", "fast")
    assert node.postmaster() != before
    query = "SELECT current_setting('wal_level'), pg_is_in_recovery()"
    assert lab.sql(node.name, query) == [("logical", False)]
    lab.ctl("resume", "--wait")


@pytest.mark.parametrize("command", ["restart", "stop", "promote"])
def test_what_is_typed_on_a_replica_costs_the_primary_nothing(lab, command):
    name = lab.replicas()[0]
    before = lab.nodes[name].postmaster()
    with lab.undisturbed():
        lab.pg_ctl(name, command)
        if command != "promote":  # That one is refused.
            lab.wait_for(lambda: lab.nodes[name].postmaster() not in (None, before), "a new server")
        lab.wait_until_healthy()


def test_slots_that_somebody_made_do_not_fill_the_disk_of_a_former_primary(lab):
    old = lab.primary()
    for slot in ("cdc", "kept"):
        lab.sql(old, f"SELECT pg_create_logical_replication_slot('{slot}', 'test_decoding')")
    told = f'{old}: a failover would lose the logical slot "cdc"'
    lab.wait_for(lambda: told in lab.ctl("list").stdout, told)
    new = lab.replicas()[0]
    status, answer = lab.rest(old, "/switchover", "POST", {"leader": old, "candidate": new})
    assert status == 200, answer
    lab.wait_until_healthy()
    lab.patch_config({"member_slots_ttl": 10})  # For this long `cdc` is a way back.
    query = "SELECT slot_name FROM pg_replication_slots WHERE restart_lsn IS NOT NULL ORDER BY 1"
    expected = sorted([("kept",), *((name,) for name in lab.nodes if name != old)])
    lab.wait_for(lambda: lab.sql(old, query) == expected, f"{expected} on {old}")
    assert re.search('slot "cdc" (is )?dropped, because', lab.nodes[old].log.read_text())
    lab.sql(new, "SELECT pg_drop_replication_slot('cdc')")  # It blocks the name.
    lab.patch_config({"member_slots_ttl": None})


def test_a_service_that_starts_it_whenever_it_ends_makes_no_second_primary(lab):
    old = lab.primary()
    node = lab.nodes[old]
    program = POSTGRES_PROGRAMS / "postgres"
    loop = lab.start_by_hand(old, "sh", "-c", f"while :; do {program} -D {node.data}; done")
    try:
        with lab.probe() as probe:
            postmaster = node.postmaster()
            os.kill(postmaster, signal.SIGINT)
            lab.wait_for(lambda: node.postmaster() != postmaster, "the end of the old server")
            done = now()
            lab.wait_for(lambda: probe.wrote_since(done), "writes again")
            lab.wait_until_healthy()
    finally:
        os.killpg(loop.pid, signal.SIGKILL)
        loop.wait()
    lab.assert_nothing_lost(probe)


@pytest.mark.parametrize("back_at_once", [True, False], ids=["all at once", "others later"])
def test_a_writable_postgresql_that_the_system_starts_after_a_power_cut_gets_a_guard(
    lab, back_at_once
):
    """Somebody has removed the signal file, so nothing keeps it from being writable."""
    lab.make_asynchronous()
    primary = lab.primary()
    node = lab.nodes[primary]
    lab.sql(primary, "CREATE TABLE IF NOT EXISTS kept (n int)")
    lab.sql(primary, "INSERT INTO kept VALUES (1)")
    before = lab.sql(primary, "SELECT count(*) FROM kept")[0][0]
    lab.kill_all_nodes()
    (node.data / "standby.signal").unlink()
    lab.pg_ctl(primary, "-w", "start")
    lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1"), "the end of its recovery")
    lab.sql(primary, "INSERT INTO kept VALUES (2)")  # It writes, and no daemon is there.
    if not back_at_once:
        lab.start(primary)
        lab.wait_for(lambda: node.postmaster() is None, "nobody can grant it, so it is ended")
    lab.start()
    lab.wait_until_healthy()
    assert lab.sql(lab.primary(), "SELECT count(*) FROM kept") == [(before + 1,)]
    assert node.guard() is not None


def test_pg_resetwal_on_the_last_primary_costs_no_row(lab):
    old = lab.primary()
    lab.sql(old, "CREATE TABLE before_reset AS SELECT 1")
    lab.wait_until_replicated()
    lab.kill_node(old)
    for name in lab.nodes.keys() - {old}:
        lab.kill_node(name)
    (lab.nodes[old].data / "postmaster.pid").unlink()
    lab.run_program(old, "pg_resetwal", "--force", lab.nodes[old].data)
    lab.start()
    new = lab.wait_for_another_primary(old)
    assert lab.sql(new, "TABLE before_reset") == [(1,)]
    told = f"{old}: pg_resetwal was run on it, so it cannot follow"
    lab.wait_for(lambda: told in lab.ctl("list").stdout, told)
    lab.ctl("reinit", "demo", old, "--force", "--wait")
    lab.wait_until_healthy()


def test_commits_of_a_replica_that_somebody_has_promoted_are_reported(lab):
    name = lab.replicas()[0]
    lab.kill_daemon(name)
    (lab.nodes[name].data / "promote").unlink(missing_ok=True)
    lab.sql(name, "SELECT pg_promote()")
    lab.sql(name, "CREATE TABLE only_here ()")
    lab.start(name)
    lab.wait_for(lambda: f"| {name} " in lab.ctl("lost", check=False).stdout, "the report")
    lab.wait_until_healthy()


def test_a_file_that_would_make_clones_fail_is_told(lab):
    copy = lab.nodes[lab.primary()].data / "pg_hba.conf.bak"
    copy.touch(mode=0o600)
    try:
        told = 'cannot read "pg_hba.conf.bak"'
        lab.wait_for(lambda: told in lab.ctl("list").stdout, told)
    finally:
        copy.unlink()
    lab.wait_for(lambda: told not in lab.ctl("list").stdout, "the end of that")


def test_a_replica_whose_postmaster_got_sigstop_can_be_restarted(lab):
    name = lab.replicas()[0]
    os.kill(lab.nodes[name].postmaster(), signal.SIGSTOP)
    assert lab.rest(name, "/restart", "POST", {})[0] == 200
    lab.wait_until_healthy()
