"""From PostgreSQL 16 on, a replica gets its copies of logical slots without a restart."""

import contextlib
import shutil
import signal

import pytest

import subscriber
from connector_helpers import (
    assert_connector_fails, connector, has_copy, load, make_slot, postmasters, until_accepted,
    wait_for_all_changes, without_slots)
from failover_slots_helpers import hand_over, kind, lab_with, programs_of
from switchover import switch_over

pytestmark = pytest.mark.rotates

DCS = {
    "ttl": 4,
    "synchronous_mode": "quorum",
    "member_slots_ttl": 10,
    "postgresql": {"parameters": {"wal_level": "logical", "max_prepared_transactions": 4}},
}
SEEDS = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE temporary"
POSITION = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = %s"


@pytest.fixture(scope="module")
def whole_lab():
    with lab_with("18", DCS) as lab:
        yield lab


@pytest.fixture
def lab(whole_lab):
    return without_slots(whole_lab)


def wait_for_copies(lab, slot):
    """Nothing but the daemons and the consumer may help."""
    lab.wait_for(lambda: all(has_copy(lab, name, slot) for name in lab.replicas()), "the copies")


def wait_for_seeds(lab):
    for name in lab.replicas():
        lab.wait_for(lambda: any(lsn for (lsn,) in lab.sql(name, SEEDS)), "a seed")


def lose_the_primary(lab):
    lab.wait_until_synchronous()
    old = lab.wait_for_primary()
    lab.kill_node(old)
    return lab.wait_for_another_primary(old)


def test_a_new_slot_survives_a_failover_and_ends_no_session(lab):
    before = postmasters(lab)
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(contextlib.closing(lab.connect(name)))
                    for name in lab.replicas()]
        stack.enter_context(connector(lab, "cdc"))
        stack.enter_context(load(lab, 1000))
        wait_for_copies(lab, "cdc")
        for session in sessions:
            session.cursor().execute("SELECT 1")
        assert postmasters(lab) == before
        for name in lab.replicas():
            lab.wait_for(lambda: lab.sql(name, SEEDS) == [], "the end of the seed")
        lose_the_primary(lab)
    with connector(lab, "cdc"):
        wait_for_all_changes(lab, "cdc")


def test_a_seed_that_waits_for_a_transaction_holds_up_no_failover(lab):
    make_slot(lab, "behind")
    with contextlib.closing(lab.connect(None)) as session:
        session.cursor().execute("BEGIN; INSERT INTO changes DEFAULT VALUES")
        for name in lab.replicas():
            lab.try_sql(name, "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots"
                              " WHERE temporary")
        for name in lab.replicas():
            lab.wait_for(lambda: lab.sql(name, SEEDS) == [(None,)], "a seed that waits")
        new = lose_the_primary(lab)
    assert_connector_fails(lab, "behind")
    lab.wait_for(lambda: lab.sql(new, SEEDS) == [], "the end of the seed")


def test_a_consumer_that_is_behind_the_seed_gets_an_error_even_after_a_crash_in_the_copy(lab):
    """Each replica is left as by a crash between the drop of the physical slot and the copy."""
    make_slot(lab, "behind")
    with load(lab, 200):
        wait_for_seeds(lab)
    assert {kind(lab, name, "behind") for name in lab.replicas()} == {"physical"}
    lab.wait_until_synchronous()
    replicas = lab.replicas()
    lab.kill_all_nodes()
    for name in replicas:
        slot = lab.nodes[name].data / "pg_replslot/behind"
        (slot / "state").rename(slot.with_suffix(".claim"))
        shutil.rmtree(slot)
    lab.boot(*replicas)
    assert lab.wait_for_primary() in replicas
    assert_connector_fails(lab, "behind")


def test_a_rare_consumer_is_copied_by_a_switchover_or_by_its_next_run_and_stays_so(lab):
    old, (new, other) = lab.wait_for_primary(), lab.replicas()
    before = postmasters(lab)
    make_slot(lab, "hourly")
    with load(lab, 200):
        wait_for_seeds(lab)
        answer = lab.wait_for(
            lambda: (said := lab.ctl("ok-to-stop", old, check=False)).returncode and said, "no")
        assert '"hourly"' in answer.stdout
        assert postmasters(lab) == before
        switch_over(lab, new, until_accepted)
    lab.wait_until_healthy()
    with connector(lab, "hourly"):
        wait_for_copies(lab, "hourly")
    assert lab.nodes[other].postmaster() == before[other]

    # Neither member_slots_ttl nor this parameter may expire the copies while the original lives.
    for name in lab.replicas():
        lab.sql(name, "ALTER SYSTEM SET idle_replication_slot_timeout = 9")
        lab.sql(name, "SELECT pg_reload_conf()")
    is_used = ("SELECT coalesce(now() - inactive_since < '9 s', true) FROM pg_replication_slots"
               " WHERE slot_name = 'hourly' AND slot_type = 'logical'")
    lab.wait_while(lambda: lab.sql(other, is_used) == [(True,)], 12, "a copy in use")
    for name in lab.replicas():
        lab.sql(name, "ALTER SYSTEM RESET idle_replication_slot_timeout")
        lab.sql(name, "SELECT pg_reload_conf()")
    hand_over(lab, other)
    with connector(lab, "hourly"):
        wait_for_all_changes(lab, "hourly")


def test_an_entry_of_slots_needs_no_consumer_and_a_delayed_replica_gets_no_feedback(lab):
    candidate, delayed = lab.replicas()
    settings = lab.nodes[delayed].read_settings()
    lab.nodes[delayed].change_settings({
        "tags": {"nofailover": True, "nosync": True},
        "postgresql": {"recovery_conf": {"recovery_min_apply_delay": "1h"}},
    })
    lab.signal_daemon(delayed, signal.SIGHUP)
    lab.wait_for(lambda: lab.members()[delayed].get("tags"), "the tags")
    before = postmasters(lab)
    with load(lab, 200):
        lab.patch_config(
            {"slots": {"feed": {"type": "logical", "database": "postgres", "plugin": "pgoutput"}}})
        created = lab.wait_for(lambda: (rows := lab.sql(None, POSITION, "feed")) and rows[0][0],
                               "the slot")
        make_slot(lab, "ordinary")
        lab.wait_for(lambda: has_copy(lab, candidate, "feed"), "the copy")
        lab.wait_for(lambda: kind(lab, candidate, "ordinary"), "the name")
    assert lab.sql(None, POSITION, "feed") == lab.sql(candidate, POSITION, "feed") == [(created,)]
    assert postmasters(lab) == before
    assert lab.sql(delayed, "SHOW hot_standby_feedback") == [("off",)]
    lab.nodes[delayed].write_settings(settings)
    lab.signal_daemon(delayed, signal.SIGHUP)
    lab.patch_config({"slots": None})
    lab.wait_until_applied()


def test_a_subscription_that_gets_two_phase_later_commits_its_prepared_transaction(lab):
    """As after a slow first table copy, the slot gets the flag when it has copies already."""
    flags = "SELECT two_phase, failover FROM pg_replication_slots WHERE slot_name = 'subscriber'"
    with subscriber.Subscriber(lab, programs_of("18")) as reader, lab.probe():
        reader.subscribe(create_slot=True, failover=True)
        wait_for_copies(lab, "subscriber")
        lab.sql(reader.dsn, "ALTER SUBSCRIPTION probes DISABLE")
        lab.wait_for(lambda: not lab.sql(reader.dsn, "SELECT 1 FROM pg_stat_subscription"
                                                     " WHERE pid IS NOT NULL"), "its end")
        lab.sql(reader.dsn, "ALTER SUBSCRIPTION probes SET (two_phase = true)")
        lab.sql(reader.dsn, "ALTER SUBSCRIPTION probes ENABLE")
        before, new = postmasters(lab), lab.replicas()[0]
        lab.wait_for(lambda: lab.sql(new, flags) == [(True, False)], "a copy with the flag")
        wait_for_copies(lab, "subscriber")
        assert postmasters(lab) == before

        lab.sql(None, "BEGIN; INSERT INTO probe VALUES ('two', 1); PREPARE TRANSACTION 'two'")
        lab.wait_for(lambda: lab.sql(reader.dsn, "SELECT 1 FROM pg_prepared_xacts"), "PREPARE")
        hand_over(lab, new)
        lab.sql(new, "COMMIT PREPARED 'two'")
        lab.wait_for(lambda: ("two", 1) in reader.rows(), "the prepared row")
        lab.wait_for(lambda: lab.sql(new, flags) == [(True, True)], "both flags")
