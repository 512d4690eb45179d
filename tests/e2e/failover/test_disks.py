"""Volumes that are full: of the Raft store, and of PostgreSQL's data."""

import contextlib
import itertools

import psycopg2
import pytest

import net
from lab import TTL, full, now

pytestmark = pytest.mark.rotates

IS_BARE = True
VOLUMES = {"raft": 32, "postgres": 500}  # MiB; the store takes 16, a new cluster and all WAL 300.
# A volume is filled with records of 1 MB. By one of them a replica may be behind.
DCS = {"maximum_lag_on_failover": "16MB"}


# --- The Raft store. Leases do not need the log. ---


def test_full_volumes_do_no_harm_to_stores_that_have_reserved_their_room(lab):
    old = lab.primary()
    with contextlib.ExitStack() as stack:
        for node in lab.nodes.values():
            stack.enter_context(full(node.raft))
        with lab.probe() as probe:
            safe = lab.wait_until_replicated()
            lab.kill_node(old)
            lab.wait_for_another_primary(old)
            moved = now()
            lab.wait_for(lambda: probe.wrote_since(moved), "writes elsewhere")
        lab.start(old)
        lab.wait_until_healthy()
    lab.assert_only_tail_lost(probe, old, safe)


@contextlib.contextmanager
def no_room_for_the_log(node):
    """The volume is full, and the file system has not kept the room that the store reserved."""
    database = node.raft / "data.mdb"
    used = len(database.read_bytes().rstrip(b"\0"))
    size = database.stat().st_size
    net.run("fallocate", "--punch-hole", "-o", str(used), "-l", str(size - used), str(database))
    with full(node.raft):
        yield


@pytest.mark.parametrize("role", ["primary", "standby"])
def test_a_node_that_cannot_write_its_log_serves_on(lab, role):
    name = lab.primary() if role == "primary" else lab.replicas()[0]
    node = lab.nodes[name]
    size_before = node.log.stat().st_size
    numbers = itertools.count()

    def has_run_out():
        """Has one entry more: what the database has used before it uses again."""
        change = {"loop_wait": 5 + next(numbers) % 2}
        with contextlib.suppress(TimeoutError):  # A leader that cannot write decides nothing.
            lab.rest(lab.wait_for_primary(), "/config", "PATCH", change, timeout=2)
        return "raft store: could not" in node.log.read_text()[size_before:]

    with lab.undisturbed() as primary:
        with no_room_for_the_log(node):
            lab.wait_for(has_run_out, "a word about it")
            lab.wait_while(lambda: lab.status(primary, "/primary") == 200, 2 * TTL, "gave up")
            lab.wait_until_healthy()
        lab.wait_for(
            lambda: len({lab.state(each)["raft"]["applied_index"] for each in lab.nodes}) == 1,
            "the entries when there is room",
        )


# --- PostgreSQL's data. ---


def use_up_wal(lab, name):
    """Writes WAL, and no table, until PostgreSQL has no room for more and ends."""
    message = "SELECT pg_logical_emit_message(false, 'filler', repeat('x', 1000000))"
    with pytest.raises(psycopg2.OperationalError):
        for _ in range(1000):
            lab.sql(name, message)


def test_a_primary_that_has_no_room_for_wal_gives_way(lab):
    old = lab.primary()
    log = lab.nodes[old].log
    known = len(log.read_text())
    with lab.probe() as probe:
        safe = lab.wait_until_replicated()
        with full(lab.nodes[old].home):
            use_up_wal(lab, old)
            new = lab.wait_for_another_primary(old)
            moved = now()
            lab.wait_for(lambda: probe.wrote_since(moved), "writes elsewhere")
            lab.wait_while(lambda: lab.primary() == new, 2 * TTL, f"{new} has given way")
    lab.wait_until_healthy()
    assert lab.primary() == new
    # It cannot be started again, so what it had not sent is not waited for.
    lab.assert_only_tail_lost(probe, old, safe)
    # Its last record is cut off, and it must not ask for the rest of that.
    said = log.read_text()[known:]
    assert "is not in this server's history" not in said and "stop: its WAL diverged" not in said


def test_a_record_that_was_cut_off_holds_no_replica_up(lab):
    """The others have its first part, up to the end of a segment, and nobody writes after it."""
    for _ in range(3):  # Whether they have got so much is chance.
        old = lab.primary()
        with full(lab.nodes[old].home):
            use_up_wal(lab, old)
            lab.wait_for_another_primary(old)
        lab.wait_until_healthy()


def test_a_primary_that_has_no_room_for_rows_refuses_them_and_stays(lab):
    """PostgreSQL lives and answers reads; another node would have the same data on its disk."""
    primary = lab.primary()
    epoch = lab.epoch()
    with lab.probe() as probe:
        with full(lab.nodes[primary].home):
            with pytest.raises(psycopg2.errors.DiskFull):
                lab.sql(primary, "CREATE TABLE large AS SELECT generate_series(1, 1000000)")
            lab.wait_while(lambda: lab.status(primary, "/primary") == 200, TTL, "not the primary")
            lab.wait_for(lambda: "pg_wal volume is nearly full" in lab.ctl("list").stdout,
                         "a word of it")
        room = now()
        lab.wait_for(lambda: probe.wrote_since(room), "writes when there is room")
    assert (lab.primary(), lab.epoch()) == (primary, epoch)
    lab.assert_nothing_lost(probe)


def test_temporary_files_of_tenants_do_not_prevent_a_failover(lab):
    old = lab.primary()
    with contextlib.ExitStack() as stack:
        for name in lab.replicas():
            tenant = stack.enter_context(contextlib.closing(lab.connect(name)))
            tenant.cursor().execute(
                "SET work_mem = 64; DECLARE kept CURSOR WITH HOLD FOR"
                " SELECT repeat('x', 1000) FROM generate_series(1, 40000)"
            )
            stack.enter_context(full(lab.nodes[name].home))
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
    lab.start(old)
    lab.wait_until_healthy()


def test_a_standby_that_has_no_room_catches_up_when_it_has_some(lab):
    standby = lab.replicas()[0]
    with lab.undisturbed() as primary:
        with full(lab.nodes[standby].home):
            lab.sql(
                primary,
                "SELECT pg_logical_emit_message(false, 'filler', repeat('x', 1000000))"
                " FROM generate_series(1, 48)",
            )
            lab.wait_for(lambda: not lab.is_healthy(), "the standby to stop streaming")
        lab.wait_until_healthy()
        lab.wait_until_replicated()
