"""Logical slots that the settings do not name, and that lack `failover`.

The connector is pg_recvlogical. Like Debezium, it creates its slot whenever that is missing.
"""

import contextlib
import json
import signal
import threading

import pytest

from connector_helpers import (
    assert_connector_fails, codes, connector, has_copy, insert, jobs, keeps_wal, load, make_slot,
    postmasters, received, until_accepted, wait_for_all_changes, wait_for_changes, wait_for_copies,
    without_slots)
from failover_slots_helpers import hand_over, kind, lab_with, wait_for_words
from lab import PASSWORD, dsn
from switchover import switch_over

DCS = {
    "ttl": 10,
    "postgresql": {"parameters": {"wal_level": "logical", "max_replication_slots": 70}},
}
READ_JOBS = "SELECT 1 FROM pg_replication_slots WHERE slot_name ~ '^job' AND active"
FEEDBACK = "hot_standby_feedback"
FEED = {"type": "logical", "database": "postgres", "plugin": "test_decoding"}


@pytest.fixture
def lab(whole_lab):
    return without_slots(whole_lab)


def test_a_switchover_waits_for_the_copy_of_a_new_slot_and_its_connector_misses_nothing(lab):
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    with connector(lab, "cdc"):
        insert(lab, 1, 1)
        wait_for_changes(lab, "cdc", 1)
        switch_over(lab, new, until_accepted)
    assert kind(lab, new, "cdc") == "logical"
    insert(lab, 2, 101)
    with connector(lab, "cdc"):
        wait_for_changes(lab, "cdc", 101)
        lab.wait_until_healthy()
        wait_for_copies(lab, "cdc")
    assert 'slot "cdc" dropped' not in lab.nodes[old].log.read_text()
    assert "is blocked" not in lab.ctl("why").stdout

    lab.wait_until_synchronous()
    insert(lab, 102, 201)
    lab.kill_node(new)
    lab.wait_for_another_primary(new)
    insert(lab, 202, 202)
    with connector(lab, "cdc"):
        wait_for_changes(lab, "cdc", 202)
        lab.recover()
        wait_for_copies(lab, "cdc")


def test_under_load_a_switchover_keeps_50_slots_while_jobs_create_and_drop_others(lab):
    slots = [f"idle{number}" for number in range(49)]
    new = lab.replicas()[0]
    for slot in slots:
        make_slot(lab, slot)
    with connector(lab, "busy"), load(lab, 1000), jobs(lab):
        lab.wait_for(lambda: len(lab.sql(None, READ_JOBS)) > 1, "jobs")
        switch_over(lab, new, until_accepted)
    assert {kind(lab, new, slot) for slot in slots} == {"logical"}
    with connector(lab, "busy"):
        wait_for_all_changes(lab, "busy")


def delay_replay(lab, name, delay):
    lab.nodes[name].change_settings(
        {"postgresql": {"recovery_conf": {"recovery_min_apply_delay": delay}}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: lab.sql(name, "SHOW recovery_min_apply_delay") == [(delay,)], "the delay")


def test_a_copy_waits_for_a_dump_by_an_ordinary_role_but_not_for_the_end_of_the_load(lab):
    """The replay of the idle replica is always behind the consumer."""
    busy, idle = lab.replicas()
    lab.sql(None, f"CREATE ROLE dumper LOGIN PASSWORD '{PASSWORD}'")
    lab.wait_until_replicated(replayed=True)
    delay_replay(lab, idle, "3s")
    before = lab.nodes[busy].postmaster()
    with contextlib.closing(lab.connect(f"{dsn(lab.nodes[busy].address)} user=dumper")) as dump:
        dump.cursor().execute("BEGIN; SELECT pg_sleep(2)")
        with load(lab, 100), connector(lab, "feed"):
            lab.wait_for(lambda: len(received(lab, "feed")) > 200, "a consumer that is ahead")
            lab.patch_config({"slots": {"feed": FEED}})
            lab.wait_for(lambda: has_copy(lab, idle, "feed"), "a copy under load")
            delay_replay(lab, idle, "0")
            lab.wait_for(lambda: "slot_restart_waits" in codes(lab, busy), "the finding")
            assert lab.nodes[busy].postmaster() == before
            dump.cursor().execute("COMMIT")
            wait_for_copies(lab, "feed")
    lab.patch_config({"slots": None})
    lab.wait_until_applied()


def test_the_loss_of_a_slot_without_a_copy_is_reported_until_it_is_accepted(lab):
    def told():
        return [json.loads(line) for node in lab.nodes.values() for path in node.home.glob("told")
                for line in path.read_text().splitlines(keepends=True) if line.endswith("\n")]

    lost, finding = 'the logical slot "idle" was lost', 'the logical slot "idle" did not survive'
    for node in lab.nodes.values():
        node.change_settings({"on_event": f"cat >>{node.home}/told"})
    lab.ctl("reload", "demo", "--force")
    make_slot(lab, "idle")
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    lab.wait_for(lambda: kind(lab, new, "idle"), "its name")
    lab.ctl("failover", "--candidate", new, "--force")
    lab.wait_for_another_primary(old)
    assert_connector_fails(lab, "idle")
    lab.wait_for(lambda: lost in " ".join(lab.ctl("why").stdout.split()), "the loss in `why`")
    notice = lab.wait_for(lambda: [one for one in told() if lost in one["subject"]], "a notice")[0]
    assert "nothing" not in notice["subject"] + notice["change"]["loss"]["text"]
    wait_for_words(lab, finding)
    lab.patch_config({"accept_findings": ["slot_lost_in_failover:idle"]})
    lab.wait_for(lambda: finding not in " ".join(lab.ctl("list").stdout.split()), "its end")
    assert_connector_fails(lab, "idle")
    lab.patch_config({"accept_findings": None})


def test_a_new_physical_slot_waits_for_its_consumer(lab):
    primary = lab.wait_for_primary()
    lab.sql(primary, "SELECT pg_create_physical_replication_slot('barman', true)")
    # This slot is dropped in a later round than the one that first saw `barman`.
    lab.patch_config({"slots": {"brief": {"type": "physical"}}})
    lab.wait_for(lambda: kind(lab, primary, "brief"), "a round")
    lab.patch_config({"slots": None})
    lab.wait_for(lambda: kind(lab, primary, "brief") == [], "another round")
    assert kind(lab, primary, "barman") == "physical"
    lab.patch_config({"member_slots_ttl": 1})
    lab.wait_for(lambda: kind(lab, primary, "barman") == [], "its end")
    lab.patch_config({"member_slots_ttl": None})


@pytest.mark.rotates
def test_without_its_copy_a_slot_with_a_reader_refuses_planned_changes_but_no_failover(lab):
    """A superuser's transaction postpones the restart of a replica."""
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    with contextlib.ExitStack() as stack:
        for name in lab.replicas():
            dump = stack.enter_context(contextlib.closing(lab.connect(name)))
            dump.cursor().execute("BEGIN; SELECT pg_sleep(2)")
        stack.enter_context(connector(lab, "held"))
        lab.wait_for(
            lambda: "logical slot" in lab.ctl("ok-to-stop", old, check=False).stdout, "not now")
        assert lab.ctl("ok-to-stop", old, check=False).returncode == 1
        lab.wait_for(lambda: lab.members()[old].get("has_consumed_slots"), "its status")
        refused = lab.ctl("demote-cluster", "--restore-command", "false", check=False, on=old)
        assert "would miss changes" in refused.stderr
        refused = lab.ctl("switchover", "--candidate", new, "--force", check=False)
        assert refused.returncode != 0 and "logical slot" in refused.stdout + refused.stderr
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
    assert_connector_fails(lab, "held")
    lab.recover()
    lab.kill_daemon(lab.wait_for_primary())
    lab.recover()
    hand_over(lab, next(name for name in lab.replicas() if name != old))
    wait_for_words(lab, 'the logical slot "held" did not survive')
    assert_connector_fails(lab, "held")


@pytest.mark.rotates
def test_one_restart_in_ten_minutes_serves_all_slots(lab):
    def starts(name):
        return lab.nodes[name].log.read_text().count("action: stop: it needs a restart to load")

    before = {name: starts(name) for name in lab.replicas()}
    lab.patch_config({"ignore_slots": [{"name": "ignored"}]})
    for slot in ("first", "second", "ignored", "pg_1_sync_2_3"):
        make_slot(lab, slot)
    for slot in ("first", "second"):
        for name in lab.replicas():
            lab.wait_for(lambda: kind(lab, name, slot) == "logical", "a copy after a minute")
    assert {name: starts(name) - 1 for name in lab.replicas()} == before
    for name in lab.replicas():
        assert kind(lab, name, "ignored") == kind(lab, name, "pg_1_sync_2_3") == []
        lab.wait_for(lambda: lab.try_sql(name, f"SHOW {FEEDBACK}") == [("on",)], FEEDBACK)

    make_slot(lab, "third")
    lab.patch_config({"ignore_slots": [{"name": "second"}, {"name": "ignored"}]})
    for name in lab.replicas():
        lab.wait_for(lambda: kind(lab, name, "second") == [], "no copy of an ignored slot")
    word = lab.node(lab.wait_for_primary()).data / "pg_replslot/third/pgbaton.care"
    lab.wait_while(lambda: kind(lab, lab.replicas()[0], "third") != "logical", 45, "no copy")
    lab.wait_for(lambda: word.read_text() == "read", "the end of its first minute")
    lab.wait_while(
        lambda: {name: starts(name) - 1 for name in before} == before, 10, "no second restart")
    lab.patch_config({"ignore_slots": None})


@pytest.mark.rotates
def test_a_written_hot_standby_feedback_off_stays_and_the_name_is_blocked(lab):
    lab.patch_config({"postgresql": {"parameters": {FEEDBACK: "off"}}})
    lab.wait_until_applied()
    before, new = postmasters(lab), lab.replicas()[0]
    with connector(lab, "plain"):
        lab.wait_for(lambda: keeps_wal(lab, new, "plain") is False, "its name")
        wait_for_words(lab, 'a failover would lose the logical slot "plain"')
        old = hand_over(lab, new)
    assert_connector_fails(lab, "plain")
    for name in lab.nodes:
        assert lab.sql(name, f"SHOW {FEEDBACK}") == [("off",)]
        assert name == old or lab.nodes[name].postmaster() == before[name]
    lab.patch_config({"postgresql": {"parameters": {FEEDBACK: None}}})


@pytest.mark.rotates
def test_a_replica_behind_another_one_gets_its_copy_and_a_replica_keeps_a_slot_of_its_own():
    """PostgreSQL 16 and later decode on a standby, and 17 and later can copy other slots."""
    position = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'twin'"
    with lab_with("18", DCS) as lab:
        lab.wait_until_healthy()
        above, below = lab.replicas()
        lab.nodes[below].change_settings({"tags": {"replicatefrom": above}})
        lab.signal_daemon(below, signal.SIGHUP)
        lab.wait_for(lambda: lab.members()[below].get("upstream") == above, "the cascade")
        with lab.probe(), contextlib.closing(lab.connect(below)) as session:
            made = threading.Thread(target=session.cursor().execute, args=[
                "SELECT pg_create_logical_replication_slot('twin', 'test_decoding')"])
            made.start()
            lab.wait_for(
                lambda: lab.sql(None, "SELECT pg_log_standby_snapshot()") and not made.is_alive(),
                "a slot on the replica")
        before = lab.sql(below, position)
        make_slot(lab, "twin")
        lab.sql(None, "CREATE TABLE changes (id int)")
        with connector(lab, "cdc"):
            wait_for_copies(lab, "cdc")
        assert lab.sql(below, position) == before
        lab.sql(None, "SELECT pg_drop_replication_slot('twin')")
        insert(lab, 1, 100)
        switch_over(lab, below, until_accepted)
        with connector(lab, "cdc"):
            wait_for_changes(lab, "cdc", 100)
