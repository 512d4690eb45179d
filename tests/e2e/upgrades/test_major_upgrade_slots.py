"""Logical slots in an upgrade from PostgreSQL 17: a consumer gets every change, or an error.

Each test continues with the cluster that the one before has left.
"""

import contextlib
import re
import tarfile
import threading

import psycopg2
import psycopg2.extras
import pytest

import subscriber
from failover_slots_helpers import lab_with, programs_of
from lab import PATIENCE, dsn, now, own_by_postgres
from major_upgrade_helpers import NEWEST, begin, finish, major, new_data, succeed, upgrade
from subscriber import SLOT

pytestmark = pytest.mark.rotates

OLD = "17"
# With an archive the new version begins on another timeline, so its first WAL is replaced.
# A commit of autovacuum would be an unread change.
DCS = {
    "ttl": 10,
    "auto_backup": None,
    "postgresql": {"parameters": {
        "wal_level": "logical", "max_replication_slots": 12, "archive_mode": "on",
        "archive_command": "true", "autovacuum": "off"}},
}
ENTRY = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
SLOTS = ("SELECT slot_name, plugin, database, two_phase, failover FROM pg_replication_slots"
         " WHERE slot_name !~ '^n[0-9]$' AND NOT temporary ORDER BY 1")


@pytest.fixture(scope="module")
def whole_lab():
    with lab_with(OLD, DCS) as lab:
        for node in lab.nodes.values():
            own_by_postgres(node.settings_file)  # Otherwise no replica can keep its tables.
        yield lab


def create(lab, slot, options=""):
    lab.sql(None, f"SELECT pg_create_logical_replication_slot(%s, 'test_decoding'{options})", slot)


def drop(lab, slot):
    query = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
    lab.wait_for(lambda: lab.try_sql(None, f"{query} WHERE slot_name = %s", slot), "the drop")


def changes(lab, slot):
    rows = lab.sql(None, "SELECT data FROM pg_logical_slot_get_changes(%s, NULL, NULL)", slot)
    return [data for [data] in rows if data.startswith("table")]


def blocked(lab):
    findings = lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
    return {one["subject"] for one in findings if one["code"] == "slot_lost_in_failover"}


@contextlib.contextmanager
def stubborn_consumer(lab, slot):
    """It always answers. It confirms only while the event is set, and the server has sessions."""
    confirms, ends = threading.Event(), threading.Event()
    session = lab.connect(None).cursor()
    with lab.net.inside("client"):
        stream = psycopg2.connect(
            dsn(lab.nodes[lab.wait_for_primary()].address),
            connection_factory=psycopg2.extras.LogicalReplicationConnection).cursor()
    stream.start_replication(slot_name=slot)

    def answer():
        position = 1
        while not ends.wait(0.1):
            with contextlib.suppress(psycopg2.Error):
                if confirms.is_set():
                    session.execute("SELECT (pg_current_wal_flush_lsn() - '0/0')::int8")
                    [position] = session.fetchone()
            with contextlib.suppress(psycopg2.Error):
                stream.send_feedback(write_lsn=position, flush_lsn=position, force=True)

    thread = threading.Thread(target=answer)
    thread.start()
    try:
        yield confirms
    finally:
        ends.set()
        thread.join()
        stream.connection.close()
        session.connection.close()


@contextlib.contextmanager
def connector(lab, slot):
    """pg_recvlogical. Like Debezium, it creates its slot if that is missing."""
    with lab.net.popen("client", [
        programs_of(OLD) / "pg_recvlogical", "--create-slot", "--if-not-exists", "--start",
        "--no-loop", "-S", slot, "-F", "1", "-s", "1", "-f", lab.dir / slot,
        "-d", dsn(lab.nodes[lab.wait_for_primary()].address),
    ]) as process:
        try:
            yield process
        finally:
            process.kill()


def received(lab, slot):
    rows = re.findall(r"probe: INSERT: writer\[text\]:'(\w+)' id\[bigint\]:(\d+)\n",
                      (lab.dir / slot).read_text())
    return sorted((writer, int(number)) for writer, number in rows)


def assert_connector_fails(lab, slot):
    with connector(lab, slot) as process:
        assert process.wait(PATIENCE) != 0
    assert (slot, None, None, False, False) in lab.sql(None, SLOTS)


def test_late_consumers_are_named_first_and_a_rejection_leaves_the_slots_intact(lab):
    primary, programs = lab.primary(), programs_of(NEWEST)
    lab.sql(None, "CREATE TABLE orders (id int)")
    lab.patch_config({"postgresql": {"parameters": {"wal_sender_timeout": "5s"}}})
    lab.wait_for(lambda: lab.sql(None, "SHOW wal_sender_timeout") == [("5s",)], "the timeout")
    create(lab, "hourly")
    create(lab, "stubborn")
    with stubborn_consumer(lab, "stubborn") as confirms:
        lab.sql(None, "INSERT INTO orders VALUES (1)")
        postmaster = lab.nodes[primary].postmaster()
        status, said = upgrade(lab, primary, programs)
        assert lab.nodes[primary].postmaster() == postmaster
        assert status == 1 and '"hourly" (idle' in said and '"stubborn" (lagging' in said, said

        # An idle slot passes the check if it has nothing to read.
        confirms.set()
        assert changes(lab, "hourly") == ["table public.orders: INSERT: id[integer]:1"]
        [command] = begin(lab, primary, [], "--bin-dir", programs)
        drop(lab, "hourly")

        # The stop ends this transaction, which the other consumer never confirms.
        with contextlib.closing(lab.connect(None)) as session:
            session.cursor().execute("BEGIN; SELECT pg_current_xact_id()")
            [(status, said), *_] = finish([command, *command.call(lab.replicas())])
    assert status == 1 and '"stubborn"' in said, said
    assert lab.nodes[primary].postmaster() != postmaster
    assert not new_data(lab.nodes[primary]).exists()
    lab.wait_until_healthy()
    assert (lab.primary(), major(lab, primary)) == (primary, OLD)
    lab.patch_config({"postgresql": {"parameters": {"wal_sender_timeout": None}}})
    lab.sql(None, "INSERT INTO orders VALUES (3)")
    assert changes(lab, "stubborn") == ["table public.orders: INSERT: id[integer]:3"]
    drop(lab, "stubborn")


def block(lab, slot, marks):
    """As a promotion leaves the name of a slot that it has lost."""
    lab.sql(None, "SELECT pg_create_physical_replication_slot(%s)", slot)
    for name, text in marks.items():
        path = lab.nodes[lab.wait_for_primary()].data / "pg_replslot" / slot / name
        path.write_text(text)
        own_by_postgres(path)


def have_copies(lab, slots):
    lab.try_sql(None, "SELECT pg_log_standby_snapshot()")  # A slot leaves old WAL behind only here.
    return all(
        {slot for slot, plugin, *_ in lab.try_sql(name, SLOTS) or [] if plugin} >= slots
        for name in lab.replicas())


def test_consumers_miss_nothing_under_writes_and_blocked_names_stay_blocked(lab):
    primary, others = lab.primary(), lab.replicas()
    block(lab, "lost", {"pgbaton.unready": "", "pgbaton.care": "lost"})
    block(lab, "lost_entry", {})
    create(lab, "ordinary")
    create(lab, "flagged", ", twophase => true, failover => true")
    lab.patch_config({"slots": {SLOT: ENTRY, "lost_entry": ENTRY}})
    lab.wait_for(lambda: len(lab.sql(None, SLOTS)) == 5, "the slot of the configuration")
    before = lab.sql(None, SLOTS)

    with subscriber.Subscriber(lab, programs_of(OLD)) as reader:
        reader.subscribe()
        with lab.probe() as probe:
            with connector(lab, "ordinary"), connector(lab, "flagged"):
                lab.wait_for(lambda: have_copies(lab, {SLOT, "flagged"}), "the copies")
                lab.wait_until_healthy()
                succeed(begin(lab, primary, others, "--bin-dir", programs_of(NEWEST)))
            for node in lab.nodes.values():
                node.data = new_data(node)
            done = now()
            lab.wait_for(lambda: probe.wrote_since(done), "writes with the new version")
        assert major(lab, primary) == NEWEST and lab.timeline(primary) > 1000
        assert lab.sql(None, SLOTS) == before
        with tarfile.open(f"{lab.nodes[primary].data}.rest/archive.tar") as for_replicas:
            assert not [name for name in for_replicas.getnames() if "pg_replslot/" in name]
        lab.assert_nothing_lost(probe)
        assert reader.assert_has_each_row_once() == 0

    # The connectors were away while the new version took its first writes.
    rows = sorted(lab.sql(None, "SELECT writer, id FROM probe"))
    with connector(lab, "ordinary"), connector(lab, "flagged"):
        for slot in ("ordinary", "flagged"):
            lab.wait_for(lambda slot=slot: rows[-1] in received(lab, slot), "the last row")
            assert received(lab, slot) == rows
        lab.wait_for(lambda: have_copies(lab, {"flagged"}), "copies in the new version")
    lab.wait_for(lambda: blocked(lab) == {"lost", "lost_entry"}, "the blocked names")
    assert_connector_fails(lab, "lost")


def test_the_way_back_blocks_the_slots_of_both_versions(lab):
    """Their consumers have passed positions that the old version has yet to write."""
    primary = lab.primary()
    assert major(lab, primary) == NEWEST
    [keeper] = [name for name, node in lab.nodes.items()
                if (node.data.with_name("data") / "global/pg_control").exists()]
    create(lab, "newer")
    lab.wait_for(lambda: any((lab.nodes[keeper].data / "pg_replslot/newer").glob("pgbaton.*")),
                 "the name on the replica")
    succeed(begin(lab, keeper, [name for name in lab.nodes if name != keeper], "--back"))
    for node in lab.nodes.values():
        node.data = node.data.with_name("data")
    names = [SLOT, "flagged", "lost", "lost_entry", "newer", "ordinary"]
    assert major(lab, None) == OLD
    assert lab.sql(None, SLOTS) == [(name, None, None, False, False) for name in sorted(names)]
    lab.wait_for(lambda: blocked(lab), "the finding")
    assert_connector_fails(lab, "newer")
