"""Hundreds of slots, slots that never existed, and readers that do not confirm.

Each test goes on with the settings that the one before has left.
"""

import contextlib
import re
import signal

import psycopg2
import psycopg2.extras
import pytest

from lab import ROOT, dsn
from switchover import request_for, switch_over

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"ttl": 10, "postgresql": {"parameters": {"max_replication_slots": 260}}}

LOGICAL = {"type": "logical", "database": "postgres", "plugin": "test_decoding"}
PHYSICAL_NAMES = [f"physical_{number:03}".ljust(63, "x") for number in range(240)]
LOGICAL_NAMES = [f"logical_{number:03}".ljust(63, "x") for number in range(16)]


def until_accepted(lab, old, candidate):
    """A candidate is refused until it knows that its copies of logical slots are ready."""
    def is_done():
        status, answer = lab.rest(old, "/switchover", "POST", request_for(old, candidate))
        assert status in (200, 412), answer
        return status == 200

    lab.wait_for(is_done, f"a switchover to {candidate}")


def hand_over(lab, candidate):
    old = switch_over(lab, candidate, until_accepted).old
    lab.wait_until_healthy()
    return old


def slots(lab, name, column="slot_type", pattern="%"):
    query = f"SELECT slot_name, {column} FROM pg_replication_slots WHERE slot_name LIKE %s"
    return dict(lab.try_sql(name, query, pattern) or [])


def version(lab):
    return int(lab.sql(lab.primary(), "SHOW server_version_num")[0][0]) // 10000


def set_nofailover(lab, name, value):
    lab.nodes[name].change_settings({"tags": {"nofailover": value}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(
        lambda: lab.members()[name].get("tags", {}).get("nofailover") == value, f"the tag of {name}"
    )


def test_a_slot_that_never_existed_is_made_by_the_next_primary(lab):
    """The primary cannot make it before its restart, and a switchover takes the place of that."""
    candidate, other = lab.replicas()
    lab.patch_config({
        "slots": {"feed": LOGICAL}, "postgresql": {"parameters": {"wal_level": "logical"}}
    })
    for name in (candidate, other):
        lab.wait_for(lambda: lab.members()[name].get("pending_restart"), "a pending restart")
        status, answer = lab.rest(name, "/restart", "POST", {})
        assert status == 200, answer
        lab.wait_until_healthy()
    set_nofailover(lab, other, True)
    postmaster = lab.nodes[other].postmaster()
    old = hand_over(lab, candidate)
    assert lab.wait_for(lambda: slots(lab, candidate).get("feed"), "the slot") == "logical"

    def has_copy():
        lab.sql(candidate, "CHECKPOINT")
        lab.sql(candidate, "SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())")
        return slots(lab, old).get("feed") == "logical"

    lab.wait_for(has_copy, "a copy on the replica that can take over")
    assert lab.nodes[other].postmaster() == postmaster
    assert "feed" not in slots(lab, other)
    set_nofailover(lab, other, None)
    lab.patch_config({"slots": None})
    lab.wait_for(lambda: lab.members()[old].get("has_failover_slots"), "an ordinary slot")
    assert slots(lab, old).get("feed") == "logical"
    lab.sql(candidate, "SELECT pg_drop_replication_slot('feed')")
    lab.wait_for(lambda: not any("feed" in slots(lab, name) for name in lab.nodes), "its end")


def test_a_replica_restarts_for_its_copy_only_after_a_dump(lab):
    primary = lab.primary()
    busy, idle = lab.replicas()
    with contextlib.closing(lab.connect(busy)) as dump, dump.cursor() as cursor:
        cursor.execute("BEGIN; SELECT pg_sleep(2)")
        lab.patch_config({"slots": {"feed": LOGICAL}})
        lab.wait_for(lambda: slots(lab, primary).get("feed"), "the slot")

        def has_copy(name):
            lab.sql(primary, "CHECKPOINT")
            lab.sql(primary, "SELECT pg_replication_slot_advance('feed', pg_current_wal_lsn())")
            return slots(lab, name).get("feed") == "logical"

        lab.wait_for(lambda: has_copy(idle), "a copy on the idle replica")
        waits = f"transaction of process {dump.get_backend_pid()}"
        lab.wait_for(lambda: not has_copy(busy) and waits in str(lab.members()[busy]), "a word")
        cursor.execute("COMMIT")
    lab.wait_for(lambda: has_copy(busy), "a copy after the dump")
    lab.patch_config({"slots": None})
    lab.wait_until_applied()
    lab.sql(primary, "SELECT pg_drop_replication_slot('feed')")
    lab.wait_for(lambda: not any(slots(lab, name).get("feed") for name in (busy, idle)), "its end")


def test_readers_that_do_not_confirm_are_not_waited_for(lab):
    """Without a timeout PostgreSQL would wait for ever, so no clock decides this test."""
    old, candidate = lab.primary(), lab.replicas()[0]
    lab.patch_config({"ignore_slots": [{"name": "deaf"}]})  # So no copy is waited for.
    lab.wait_until_applied()
    lab.sql(old, "SELECT pg_create_logical_replication_slot('deaf', 'test_decoding')")
    address = dsn(lab.nodes[old].address) + " options='-c wal_sender_timeout=0'"
    with lab.net.inside("client"):
        reader = psycopg2.connect(
            address, connection_factory=psycopg2.extras.LogicalReplicationConnection
        )
    with contextlib.closing(reader), lab.probe() as probe:
        reader.cursor().start_replication(slot_name="deaf")
        lab.wait_for(lambda: slots(lab, old, "active")["deaf"], "the reader")
        hand_over(lab, candidate)
    lab.assert_nothing_lost(probe)
    log = lab.nodes[old].log.read_text()
    told = "a replication client that is not a member is delaying the stop"
    assert len(re.findall(told, log)) == 1
    assert "hangs while sending" not in log
    lab.sql(old, "SELECT pg_drop_replication_slot('deaf')")
    lab.patch_config({"ignore_slots": None})


def test_a_slot_that_cannot_be_made_does_not_stop_the_others(lab):
    primary = lab.primary()
    obstacle = lab.nodes[primary].data / "pg_replslot" / "first.tmp"
    obstacle.touch()
    try:
        lab.patch_config({"slots": {"first": {}, "second": {}}})
        lab.wait_for(lambda: all("second" in slots(lab, name) for name in lab.nodes), "the other")
        assert "first" not in slots(lab, primary)
        told = 'could not create the replication slot "first"'
        assert lab.nodes[primary].log.read_text().count(told) == 1
    finally:
        obstacle.unlink()
    lab.wait_for(lambda: "first" in slots(lab, primary), "the slot")
    lab.patch_config({"slots": None})


def test_256_slots_with_the_longest_names_go_on_where_their_readers_were(lab):
    old, candidate = lab.primary(), lab.replicas()[0]
    lab.wait_for(lambda: all(len(slots(lab, name)) == 2 for name in lab.nodes), "no older slots")
    wanted = {name: {} for name in PHYSICAL_NAMES} | {name: LOGICAL for name in LOGICAL_NAMES}
    status, answer = lab.rest(old, "/config", "PATCH", {"slots": wanted | {"surplus": {}}})
    assert status == 400 and "too many slots at" in answer, answer
    lab.patch_config({"slots": wanted})
    lab.wait_for(lambda: all(len(slots(lab, name)) == 258 for name in lab.nodes), "all slots")
    lab.sql(old, "CREATE TABLE orders (id int)")
    with contextlib.closing(lab.connect(old)) as connection:
        for name in PHYSICAL_NAMES:  # Each reader is at another place.
            connection.cursor().execute("INSERT INTO orders VALUES (0)")
            connection.cursor().execute(
                "SELECT pg_replication_slot_advance(%s, pg_current_wal_lsn())", (name,)
            )
    places = slots(lab, old, "restart_lsn", "physical%")
    assert len(set(places.values())) == len(PHYSICAL_NAMES)

    def has_ready_copies():
        kinds = list(slots(lab, candidate, pattern="logical%").values())
        marks = list((lab.nodes[candidate].data / "pg_replslot").glob("*/pgbaton.unready"))
        if kinds == ["logical"] * len(LOGICAL_NAMES) and not marks:
            return True
        lab.sql(old, "CHECKPOINT")
        lab.sql(
            old,
            "SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn())"
            " FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT active",
        )
        return False

    lab.wait_for(has_ready_copies, "copies of all logical slots")
    lab.wait_for(
        lambda: slots(lab, candidate, "restart_lsn", "physical%") == places, "all positions"
    )
    lab.sql(old, "INSERT INTO orders VALUES (4711)")
    hand_over(lab, candidate)
    assert slots(lab, candidate, "restart_lsn", "physical%") == places
    unread = lab.sql(
        candidate,
        "SELECT slot_name FROM pg_replication_slots, pg_logical_slot_peek_changes(slot_name, NULL,"
        " NULL) WHERE slot_type = 'logical' AND data LIKE '%:4711' ORDER BY 1",
    )
    assert [name for (name,) in unread] == LOGICAL_NAMES


def test_list_says_when_there_is_no_room_and_postgres_keeps_its_own_slot(lab):
    """PostgreSQL 19 makes a slot of that name, and refuses to drop it."""
    primary = lab.primary()
    lab.patch_config({"pause": True, "slots": {PHYSICAL_NAMES[0]: None, "late": {}}})
    lab.wait_for(lambda: "late" in slots(lab, primary), "a slot that is made in the pause")
    own = "pg_conflict_detection" if version(lab) < 19 else "stand_in"
    lab.sql(primary, "SELECT pg_create_physical_replication_slot(%s)", own)
    lab.patch_config({"slots": {PHYSICAL_NAMES[1]: None, "later": {}}})
    lab.wait_for(
        lambda: "raise max_replication_slots" in lab.ctl("list").stdout, "words about the limit"
    )
    assert set(PHYSICAL_NAMES) <= set(slots(lab, primary))
    lab.patch_config({"pause": None})
    lab.wait_for(lambda: "later" in slots(lab, primary), "a slot in the place of a dropped one")
    assert own in slots(lab, primary)
    assert PHYSICAL_NAMES[0] not in slots(lab, primary)


def test_the_name_of_a_snapshot_has_no_leading_zeros(lab):
    header = (ROOT / "pgctl/format/slot_state.h").read_text()
    macro = re.search(r"#define SLOT_SNAPSHOT_PATH_SQL(.*?)\n\n", header, re.S)[1]
    path = "".join(re.findall(r'"([^"]*)"', macro))
    query = f"SELECT {path} FROM (SELECT %s::pg_lsn) AS slot (restart_lsn)"
    for position, name in (("0/05027170", "0-5027170"), ("FFFFFFFF/0000000A", "FFFFFFFF-A")):
        assert lab.sql(lab.primary(), query, position) == [(f"pg_logical/snapshots/{name}.snap",)]


def test_no_source_makes_anything_of_the_text_of_a_position():
    """PostgreSQL 19 prints 0/05027170 where older versions print 0/5027170."""
    cast = re.compile(r"lsn(\(\))?::(pg_catalog\.)?(text|varchar)|(concat|format)\([^()]*_lsn")
    folders = ("pgctl", "cli", "daemon")
    sources = [path for folder in folders for path in (ROOT / folder).rglob("*.[ch]")]
    assert sources
    assert [path.name for path in sources if cast.search(path.read_text())] == []
