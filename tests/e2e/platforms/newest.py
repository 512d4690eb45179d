"""The changes of PostgreSQL 19 that concern the daemon, in a shipped cluster that is in use.

`make check-all` runs this file with that version and the newest pgBackRest.
"""

import contextlib
import threading

import psycopg2
import pytest

from connector_helpers import (
    codes, connector, has_copy, load, postmasters, wait_for_all_changes, without_slots)
from switchover import switch_over

DCS = {"postgresql": {"parameters": {"wal_level": "replica", "wal_sender_shutdown_timeout": 0}}}
SLOTS = "SELECT slot_name FROM pg_replication_slots WHERE slot_name !~ '^n[0-9]$'"


@pytest.fixture
def lab(whole_lab):
    return without_slots(whole_lab)


def test_a_logical_slot_survives_without_the_wal_level_logical(lab):
    before = postmasters(lab)
    with connector(lab, "cdc"), load(lab, 200):
        lab.wait_for(lambda: all(has_copy(lab, name, "cdc") for name in lab.replicas()), "copies")
        assert postmasters(lab) == before
        lab.wait_until_synchronous()
        old = lab.wait_for_primary()
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
    with connector(lab, "cdc"):
        wait_for_all_changes(lab, "cdc")


def test_a_switchover_loses_nothing_if_the_wal_senders_do_not_wait(lab):
    with lab.probe() as probe, load(lab, 200):
        lab.sql(None, "SET synchronous_commit = local;"
                      " CREATE TABLE bulk AS SELECT generate_series(1, 500000)")
        switch_over(lab)
    lab.assert_nothing_lost(probe)
    assert lab.sql(None, "SELECT count(*) FROM bulk") == [(500000,)]


def test_the_slot_of_a_concurrent_repack_is_not_copied_and_refuses_no_switchover(lab):
    def repack():
        with contextlib.suppress(psycopg2.OperationalError):  # The switchover terminates it.
            lab.sql(None, "REPACK (CONCURRENTLY) changes")

    lab.sql(None, "ALTER TABLE changes ADD PRIMARY KEY (id)")
    thread = threading.Thread(target=repack)
    with load(lab, 200), contextlib.closing(lab.connect(None)) as reader:
        reader.cursor().execute("BEGIN; SELECT count(*) FROM changes")
        thread.start()
        lab.wait_for(lambda: lab.sql(None, SLOTS), "the slot of REPACK")
        switch_over(lab)
    thread.join()
    lab.wait_until_healthy()
    assert [lab.sql(name, SLOTS) for name in lab.nodes] == [[], [], []]


def test_the_log_level_of_backends_decides_whether_errors_are_counted(lab):
    primary = lab.wait_for_primary()
    with load(lab, 50):
        for level, is_counted in (("Backend:FATAL, error", False), ("panic, backend:error", True)):
            lab.patch_config({"postgresql": {"parameters": {"log_min_messages": level}}})
            lab.wait_for(lambda: ("log_not_countable" not in codes(lab, primary)) == is_counted,
                         f"the finding for {level}")
