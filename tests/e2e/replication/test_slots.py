"""A logical subscriber goes on at the next primary. It loses no change and gets none twice.

So it does if a replica streams from another one.
"""

import contextlib
import re
import signal

import pytest

import subscriber

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = subscriber.DCS


@pytest.fixture(scope="module")
def reader(whole_lab):
    with subscriber.Subscriber(whole_lab) as reader:
        whole_lab.wait_until_healthy()
        whole_lab.wait_for(
            lambda: whole_lab.sql(whole_lab.primary(), subscriber.COPIES), "the logical slot"
        )
        reader.subscribe()
        yield reader


def wait_for_copies(lab):
    lab.wait_for(lambda: subscriber.copies_are_ready(lab), "copies of the logical slot")


def test_a_subscriber_goes_on_at_the_next_primary(lab, reader):
    with lab.probe() as probe:
        wait_for_copies(lab)
        old = lab.primary()
        status, answer = lab.rest(
            old, "/switchover", "POST", {"leader": old, "candidate": lab.replicas()[0]}
        )
        assert status == 200, answer
        lab.wait_until_healthy()
    reader.assert_has_each_row_once()
    lab.assert_nothing_lost(probe)


def test_a_subscriber_that_was_ahead_of_the_next_primary_lacks_nothing_of_it(lab, reader):
    """It asks the next primary only for what comes after the rows that were lost."""
    lab.make_asynchronous()
    wait_for_copies(lab)
    old = lab.primary()
    with lab.probe() as probe:
        for name in lab.replicas():
            lab.net.cut_port(old, name, 5432)
        ahead = (probe.writer, probe.writes()[-1].row + 200)
        lab.wait_for(lambda: ahead in reader.rows(), "rows that no replica has")
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        lab.net.heal()  # Not before: the kernel of the old primary would still send its last WAL.
        lab.recover()
    assert reader.assert_has_each_row_once() > 0, "the subscriber was not ahead"


def test_a_rewind_does_not_call_a_slot_of_the_settings_lost(lab):
    """The daemon reads the slots from the files before it has the settings of the cluster."""
    lab.make_asynchronous()
    exists = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'later'"
    old = lab.primary()
    lab.patch_config({"slots": {"later": {"type": "physical"}}})
    lab.wait_for(lambda: all(lab.try_sql(name, exists) for name in lab.nodes), "the slot")
    for name in lab.replicas():
        lab.net.cut_port(old, name, 5432)
    lab.sql(old, "CREATE TABLE only_here AS SELECT 1")
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    for name in lab.nodes.keys() - {old}:
        lab.net.cut(old, name)
    lab.start(old)
    lab.wait_for(
        lambda: (state := lab.state(old)) and state["postgresql"]["wal_end"] != "0/0",
        "a look at its files",
    )
    lab.recover()
    lab.patch_config({"slots": {"later": None}})
    log = lab.nodes[old].log.read_text()
    assert "action: rewind" in log
    assert "removes the replication slot" not in log


def test_a_slot_whose_copy_was_not_ready_refuses_its_subscriber_until_it_is_back(lab, reader):
    """Else changes would be missing, and nobody would notice."""
    wait_for_copies(lab)
    old = lab.primary()
    unready, ready = lab.replicas()
    # The daemon removes the mark when it finds that the copy is ready. That must be over.
    lab.wait_for(
        lambda: re.search(r"^pgbaton_slots_unready\S* 0$", lab.rest(unready, "/metrics")[1], re.M),
        "a copy that is known to be ready",
    )
    log = lab.dir / "subscriber.log"
    refusal = re.compile("cannot (use physical|read from logical) replication slot")
    before = len(log.read_text())
    with lab.probe():
        subscriber.mark(lab, unready).touch()
        lab.ctl("failover", "--candidate", unready, "--force")  # A switchover is refused.
        lab.wait_for(lambda: "did not survive a failover" in lab.ctl("list").stdout,
                     "words about it")
        # Until it asks the new primary, it may still apply what the old one has sent.
        lab.wait_for(lambda: refusal.search(log.read_text(), before), "its error")
        rows = len(reader.rows())
        lab.wait_until_healthy()
        assert len(reader.rows()) == rows
        lab.ctl("switchover", "--leader", unready, "--candidate", ready, "--force")
        lab.wait_for(lambda: len(reader.rows()) > rows, "more rows")
    reader.assert_has_each_row_once()


def test_a_replica_behind_another_one_keeps_the_slot_and_goes_round_a_node_that_is_lost(lab, reader):
    primary = lab.primary()
    above, below = lab.replicas()
    position = f"SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = '{below}'"

    def streams_from(name):
        return lab.members()[below].get("upstream") == name

    lab.nodes[below].change_settings({"tags": {"replicatefrom": above}})
    try:
        with lab.probe() as probe:
            lab.signal_daemon(below, signal.SIGHUP)
            lab.wait_for(lambda: streams_from(above), f"{below} behind {above}")
            lab.wait_for(lambda: lab.sql(above, "SELECT 1 FROM pg_stat_replication"), "its stream")
            before = lab.sql(primary, position)
            lab.wait_for(lambda: lab.sql(primary, position) > before, "a slot that keeps no WAL")
            wait_for_copies(lab)
            lab.kill_node(above)
            lab.wait_for(lambda: streams_from(primary), f"{below} behind the primary")
            lab.recover()
            lab.ctl("switchover", "--leader", primary, "--candidate", below, "--force")
            lab.wait_until_healthy()
        reader.assert_has_each_row_once()
        lab.assert_nothing_lost(probe)
    finally:
        lab.nodes[below].change_settings({"tags": {"replicatefrom": None}})
        lab.signal_daemon(below, signal.SIGHUP)


def test_a_slot_with_another_database_than_in_the_settings_is_told_and_keeps_its_copies(lab, reader):
    wait_for_copies(lab)
    replica = lab.replicas()[0]
    lab.patch_config({"slots": {subscriber.SLOT: {"database": "template1"}}})
    try:
        lab.wait_for(lambda: "a different plugin or database" in lab.ctl("list").stdout, "words")
        before = lab.sql(replica, subscriber.COPIES)
        with lab.probe():
            lab.wait_for(lambda: lab.sql(replica, subscriber.COPIES) > before, "a copy that moves")
    finally:
        lab.patch_config({"slots": {subscriber.SLOT: {"database": "postgres"}}})


def test_a_replica_behind_one_without_a_copy_knows_that_it_lacks_the_slot(lab):
    """In a pause no replica is restarted for a copy."""
    above, below = lab.replicas()
    slot = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
    keeps_wal = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'new' AND restart_lsn IS NOT NULL"
    lab.nodes[below].change_settings({"tags": {"replicatefrom": above}})
    try:
        lab.signal_daemon(below, signal.SIGHUP)
        lab.wait_for(lambda: lab.members()[below].get("upstream") == above, f"{below} behind {above}")
        lab.patch_config({"pause": True, "slots": {"new": slot}})
        lab.wait_for(lambda: lab.sql(below, keeps_wal), "WAL that is kept for the copy")
        lab.wait_for(
            lambda: re.search(r"^pgbaton_slots_unready\S* 1", lab.rest(below, "/metrics")[1], re.M),
            "a replica that is not ready",
        )
        assert lab.sql(above, "SELECT plugin FROM pg_replication_slots WHERE slot_name = 'new'") == [(None,)]
    finally:
        lab.patch_config({"pause": None, "slots": {"new": None}})
        lab.nodes[below].change_settings({"tags": {"replicatefrom": None}})
        lab.signal_daemon(below, signal.SIGHUP)


def test_a_subscriber_that_was_too_far_ahead_is_told_until_there_is_a_new_slot(lab, reader):
    """The subscriber is of no use afterwards."""
    def says(words):
        return words in lab.ctl("list").stdout

    primary = lab.primary()
    slot = f"FROM pg_replication_slots WHERE slot_name = '{subscriber.SLOT}'"
    origin = "SELECT pg_replication_origin_advance(roname, 'F/0') FROM pg_replication_origin"
    worker = "SELECT 1 FROM pg_stat_activity WHERE backend_type LIKE 'logical replication%worker'"

    def disable():
        lab.sql(reader.dsn, "ALTER SUBSCRIPTION probes DISABLE")
        lab.wait_for(lambda: not lab.sql(reader.dsn, worker), "the end of the subscriber")
        lab.wait_for(lambda: lab.sql(primary, f"SELECT 1 {slot} AND NOT active"), "a free slot")

    disable()
    lab.sql(reader.dsn, origin)  # As if an old primary had sent it that much.
    lab.sql(reader.dsn, "ALTER SUBSCRIPTION probes ENABLE")
    lab.wait_for(lambda: says("was too far ahead"), "words about it")
    disable()
    with contextlib.closing(lab.connect(primary)) as tenant:
        tenant.cursor().execute("BEGIN; SELECT txid_current()")
        lab.sql(primary, f"SELECT pg_drop_replication_slot(slot_name) {slot}")
        lab.wait_for(lambda: says("is waiting for open transactions to finish"),
                     "why there is none")
    lab.wait_for(lambda: lab.sql(primary, f"SELECT 1 {slot} AND NOT active"), "a new slot")
    lab.wait_for(lambda: f'"{subscriber.SLOT}"' not in lab.members()[primary].get("problem", ""),
                 "no more words about it")


def test_a_slot_that_has_lost_its_wal_holds_up_no_switchover(lab):
    """No failover can lose it any more. Nobody has ever read it, so no replica has a copy."""
    slot = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
    lab.patch_config({
        "slots": {"unread": slot},
        "postgresql": {"parameters": {"max_slot_wal_keep_size": "1MB"}},
    })
    primary = lab.primary()
    state = "SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'unread'"
    lab.wait_for(lambda: lab.sql(primary, state), "the slot")

    def is_lost():
        lab.sql(primary, "SELECT pg_logical_emit_message(false, 'test', 'more')")
        lab.sql(primary, "SELECT pg_switch_wal()")
        lab.sql(primary, "CHECKPOINT")
        return lab.sql(primary, state) == [("lost",)]

    lab.wait_for(is_lost, "a slot without its WAL")
    lab.wait_for(lambda: "has lost its WAL" in lab.ctl("list").stdout, "words about it")
    lab.ctl("switchover", "--leader", primary, "--force")
