"""Logical slots whose consumers confirm nothing, on small disks."""

import contextlib
import os
import re
import shutil
import time

import psycopg2.extras
import pytest

from failover_slots_helpers import kind, programs_of
from lab import BareLab, dsn
from subscriber import SLOT, Subscriber

pytestmark = pytest.mark.rotates

MB = 1 << 20
IS_BARE = True
VOLUMES = {"postgres": 400}
DCS = {"ttl": 10, "postgresql": {"parameters": {
    "wal_level": "logical", "wal_keep_size": "16MB", "min_wal_size": "32MB",
    "max_wal_size": "48MB"}}}
LIMIT = "max_slot_wal_keep_size"


@pytest.fixture
def lab(whole_lab):
    """Each test begins without slots of its own."""
    lab = whole_lab
    lab.recover()
    others = "FROM pg_replication_slots WHERE slot_name !~ '^n[0-9]$'"

    def has_none():
        lab.try_sql(None, f"SELECT pg_drop_replication_slot(slot_name) {others} AND NOT active")
        return lab.try_sql(None, f"SELECT 1 {others}") == []

    lab.wait_for(has_none, "the end of all slots")
    return lab


def findings(lab, member):
    """The codes and subjects of all but the notes."""
    return {(one["code"], one.get("subject")) for one in lab.rest(member, "/cluster")[1]["findings"]
            if one.get("member") == member and one["level"] != "note"}


def metric(lab, member, name, slot):
    found = re.search(rf'^pgbaton_{name}{{.*slot="{slot}"}} (\d+)$',
                      lab.rest(member, "/metrics")[1], re.MULTILINE)
    return int(found[1]) if found else None


def make_slot(lab, member, slot):
    lab.sql(member, "SELECT pg_create_logical_replication_slot(%s, 'test_decoding')", slot)


def keeps_wal(lab, member, slot):
    query = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s AND restart_lsn IS NOT NULL"
    return bool(lab.sql(member, query, slot))


@contextlib.contextmanager
def stalled(lab, member, slot, database="postgres"):
    """A consumer that stays connected, and neither reads nor confirms."""
    with lab.net.inside("client"):
        connection = psycopg2.connect(
            dsn(lab.nodes[member].address), dbname=database,
            connection_factory=psycopg2.extras.LogicalReplicationConnection)
    with contextlib.closing(connection):
        connection.cursor().start_replication(slot)
        yield


@contextlib.contextmanager
def without_restarts(lab):
    """A transaction on each replica holds up the restart for a slot that is a minute old."""
    with contextlib.ExitStack() as stack:
        for name in lab.replicas():
            stack.enter_context(contextlib.closing(lab.connect(name))).cursor().execute("BEGIN")
        yield


def write(lab, primary, megabytes):
    lab.sql(primary, "SELECT pg_logical_emit_message(true, 'load', repeat('x', %s))"
                     " FROM generate_series(1, %s)", MB, megabytes)


def write_until(lab, primary, condition, what, each=lambda: None):
    """It writes at most 10 MB a second."""
    begun, written = time.monotonic(), 0

    def step():
        nonlocal written
        if megabytes := min(int((time.monotonic() - begun) * 10) - written, 5):
            write(lab, primary, megabytes)
            written = int((time.monotonic() - begun) * 10)
            each()
        return condition()

    lab.wait_for(step, what)


def free_bytes(lab, member):
    return shutil.disk_usage(lab.nodes[member].home).free


@contextlib.contextmanager
def other_files(lab, member):
    """Yields a function that takes more bytes of the node's disk."""
    path = lab.nodes[member].home / "other"
    with path.open("wb") as file:
        try:
            yield lambda more: os.posix_fallocate(file.fileno(), path.stat().st_size, more)
        finally:
            path.unlink()


def assert_is_blocked(lab, member, slot):
    assert kind(lab, member, slot) == "physical" and not keeps_wal(lab, member, slot)
    with pytest.raises(psycopg2.errors.DuplicateObject):
        make_slot(lab, member, slot)
    with pytest.raises(psycopg2.Error), stalled(lab, member, slot):
        pass


def test_stalled_connectors_lose_their_slots_and_no_disk_fills(lab):
    primary, small = lab.wait_for_primary(), lab.replicas()[0]
    servers = {name: node.postmaster() for name, node in lab.nodes.items()}
    lab.sql(primary, "CREATE TABLE changes (id serial)")
    for slot in ("first", "second", "prompt"):
        make_slot(lab, primary, slot)
    lab.wait_for(lambda: all(keeps_wal(lab, name, "second") for name in lab.nodes), "the copies")
    received, seen = [], set()

    def consume():
        lab.sql(primary, "INSERT INTO changes DEFAULT VALUES")
        received.extend(row for row, in lab.sql(
            primary, "SELECT data FROM pg_logical_slot_get_changes('prompt', NULL, NULL)"
                     " WHERE data LIKE 'table%'"))
        seen.update(findings(lab, primary))

    with stalled(lab, primary, "first"), stalled(lab, primary, "second"), \
            without_restarts(lab), other_files(lab, small) as take:
        take(60 * MB)
        for _ in range(6):
            write(lab, primary, 16)
            consume()
        write_until(lab, primary, lambda: not keeps_wal(lab, small, "second"), "a copy", consume)
        assert kind(lab, primary, "first") == kind(lab, primary, "second") == "logical"
        write_until(lab, primary, lambda: kind(lab, primary, "second") == "physical",
                    "the end of the slots", consume)
        assert not keeps_wal(lab, small, "first") and not keeps_wal(lab, small, "second")
        write_until(lab, primary, lambda: all(free_bytes(lab, name) > 170 * MB
                                              for name in lab.nodes), "free space", consume)
    assert {("slot_retains_wal", "first"), ("slot_fills_disk", "first")} <= seen
    assert "prompt" not in {subject for _, subject in seen}
    assert len(received) == lab.sql(primary, "SELECT count(*) FROM changes")[0][0]
    assert servers == {name: node.postmaster() for name, node in lab.nodes.items()}
    for slot in ("first", "second"):
        assert_is_blocked(lab, primary, slot)
    lab.wait_for(lambda: {one for one in findings(lab, primary) if one[1] in ("first", "second")}
                 == {("slot_dropped_for_space", "first"), ("slot_dropped_for_space", "second")},
                 "only the true findings")
    events = [one["text"] for one in lab.rest(primary, "/events")[1]["events"]
              if (one["kind"], one["node"]) == ("slot", primary)]
    assert all(any(f'"{slot}"' in event for event in events) for slot in ("first", "second"))


def test_a_slot_stays_if_the_user_says_so_or_if_its_drop_frees_nothing(lab):
    primary = lab.wait_for_primary()

    def set_limit(value):
        lab.sql(primary, f"ALTER SYSTEM {'SET' if value else 'RESET'} {LIMIT} {value}")
        lab.sql(primary, "SELECT pg_reload_conf()")

    def stays():
        take(16384)
        return kind(lab, primary, "nightly") == "logical"

    lab.sql(primary, "SELECT pg_create_physical_replication_slot('receiver', true)")
    make_slot(lab, primary, "nightly")
    for _ in range(8):
        write(lab, primary, 16)
    with other_files(lab, primary) as take:
        take(free_bytes(lab, primary) - 50 * MB)
        lab.wait_for(lambda: (metric(lab, primary, "slot_retained_bytes", "nightly") or 0)
                     > 128 * MB, "a look at the slot")
        lab.wait_while(stays, 3, "a physical slot retains the same WAL")
        set_limit("= -1")
        lab.sql(primary, "SELECT pg_drop_replication_slot('receiver')")
        lab.wait_while(stays, 3, "the user has set a limit")
        lab.ctl("pause", "--wait")
        set_limit("")
        lab.wait_while(stays, 3, "the cluster is paused")
        lab.ctl("resume", "--wait")
        lab.wait_for(lambda: not stays(), "the end of the slot")


def test_a_failing_subscriber_is_reported_and_a_quiet_or_absent_consumer_is_not(lab):
    primary = lab.wait_for_primary()
    lab.sql(primary, "CREATE DATABASE quiet")
    lab.sql(f"{dsn(lab.nodes[primary].address)} dbname=quiet",
            "SELECT pg_create_logical_replication_slot('quiet', 'test_decoding')")
    make_slot(lab, primary, "hourly")

    def stuck():
        lab.sql(primary, "INSERT INTO probe VALUES ('test', pg_current_xact_id()::text::bigint)")
        return {slot for code, slot in findings(lab, primary) if code == "slot_consumer_stuck"}

    with Subscriber(lab) as subscriber, stalled(lab, primary, "quiet", "quiet"):
        lab.sql(subscriber.dsn, "ALTER SYSTEM SET wal_retrieve_retry_interval = '5s'")
        lab.sql(subscriber.dsn, "SELECT pg_reload_conf()")
        subscriber.subscribe(create_slot=True)
        lab.sql(subscriber.dsn, "ALTER TABLE probe ADD CONSTRAINT refuses CHECK (id < 0)")
        assert lab.wait_for(stuck, "the finding") == {SLOT}
        lag = metric(lab, primary, "slot_lag_bytes", SLOT)
        assert 0 < lag <= metric(lab, primary, "slot_retained_bytes", SLOT)
        assert metric(lab, primary, "slot_lag_bytes", "hourly") >= lag
        assert metric(lab, primary, "slot_active", "quiet") == 1
        lab.sql(subscriber.dsn, "ALTER TABLE probe DROP CONSTRAINT refuses")
        lab.sql(subscriber.dsn, "ALTER SYSTEM RESET wal_retrieve_retry_interval")
        lab.sql(subscriber.dsn, "SELECT pg_reload_conf()")
        lab.wait_for(lambda: not stuck(), "the end of the finding")


def test_a_slot_of_a_replica_is_blocked_before_it_fills_that_disk():
    programs = programs_of("17")
    with BareLab(names=("n1", "n2"), dcs=DCS, volumes=VOLUMES) as lab:
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"bin_dir": str(programs)}})
        lab.start()
        lab.wait_until_healthy()
        primary, replica = lab.wait_for_primary(), lab.replicas()[0]
        server = lab.nodes[replica].postmaster()
        snapshots = "SELECT pg_log_standby_snapshot(), pg_sleep(0.2) FROM generate_series(1, 100)"
        with lab.running("client", [str(programs / "psql"), "-Xqc", snapshots, "-o", "/dev/null",
                                    dsn(lab.nodes[primary].address)]):
            make_slot(lab, replica, "local")
        with stalled(lab, replica, "local"), other_files(lab, replica) as take:
            for _ in range(6):
                write(lab, primary, 16)
            lab.wait_for(lambda: ("slot_retains_wal", "local") in findings(lab, replica), "a name")
            assert kind(lab, replica, "local") == "logical"
            take(60 * MB)
            write_until(lab, primary, lambda: kind(lab, replica, "local") == "physical", "its end")
            write_until(lab, primary, lambda: free_bytes(lab, replica) > 170 * MB, "free space")
        assert_is_blocked(lab, replica, "local")
        assert (lab.nodes[replica].data / "pg_replslot/local/pgbaton.blocked").exists()
        assert lab.nodes[replica].postmaster() == server
