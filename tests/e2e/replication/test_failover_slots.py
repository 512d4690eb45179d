"""Slots with the option `failover` of PostgreSQL 17, which the settings do not name.

Each test goes on with the settings that the one before has left.
"""

import re

import pytest

import subscriber
from failover_slots_helpers import (
    add_rows, disabled, hand_over, kind, lab_with, programs_of, wait_for_words)
from subscriber import SLOT

pytestmark = pytest.mark.rotates

MANAGE = "manage_synchronized_standby_slots"
DCS = {
    "ttl": 4,
    "synchronous_mode": "quorum",
    "postgresql": {"parameters": {"wal_level": "logical"}},
}


@pytest.fixture(scope="module")
def whole_lab():
    with lab_with("18", DCS) as lab:
        yield lab


@pytest.fixture(scope="module")
def reader(whole_lab):
    with subscriber.Subscriber(whole_lab, programs_of("18")) as reader:
        whole_lab.wait_until_synchronous()
        reader.subscribe(create_slot=True, failover=True)
        yield reader


def is_unready(lab, name):
    return bool(re.search(r"^pgbaton_slots_unready\S* 1$", lab.rest(name, "/metrics")[1], re.M))


def wait_for_copies(lab, slot=SLOT):
    """A slot leaves old WAL behind when it passes such a snapshot, which otherwise takes 15 s."""

    def are_ready():
        lab.try_sql(None, "SELECT pg_current_xact_id(), pg_log_standby_snapshot()")
        if slot != SLOT:
            lab.try_sql(None, "SELECT pg_replication_slot_advance(%s, pg_current_wal_lsn())", slot)
        return all(
            kind(lab, name, slot) == "logical" and not is_unready(lab, name)
            for name in lab.replicas()
        )

    lab.wait_for(are_ready, "copies of the slot")
    lab.wait_until_synchronous()


def make_slot(lab, slot):
    query = "SELECT pg_create_logical_replication_slot(%s, 'pgoutput', failover => true)"
    lab.sql(None, query, slot)


def calm_replica(lab):
    """One that was never the primary, if there is one. The others may have a round each second."""
    served = re.compile('action="(start as primary|promote)" done').search
    return min(lab.replicas(), key=lambda name: bool(served(lab.nodes[name].log.read_text())))


def wait_for_round(lab, name):
    """Right after this, a calm replica does not look at the primary's slots for five seconds."""
    end = lab.sql(None, "SELECT pg_current_wal_lsn()")[0][0]
    moved = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s AND confirmed_flush_lsn > %s"

    def has_moved():
        lab.sql(None, "SELECT pg_current_xact_id()")
        lab.try_sql(None, "SELECT pg_replication_slot_advance(%s, pg_current_wal_lsn())", SLOT)
        return lab.try_sql(name, moved, SLOT, end)

    lab.wait_for(has_moved, "a copy that has moved")


def awaited(lab):
    return set(filter(None, lab.sql(None, "SHOW synchronized_standby_slots")[0][0].split(",")))


def test_the_slot_survives_a_switchover_without_sync_replication_slots(lab, reader):
    with lab.probe() as probe:
        wait_for_copies(lab)
        old = hand_over(lab, lab.replicas()[0])
        wait_for_copies(lab)
    reader.assert_has_each_row_once()
    lab.assert_nothing_lost(probe)
    flagged = "SELECT slot_name FROM pg_replication_slots WHERE failover"
    lab.wait_for(lambda: lab.sql(None, flagged) == [(SLOT,)], "the flag, which a standby refuses")
    assert f'slot "{SLOT}" dropped' not in lab.nodes[old].log.read_text()


def test_a_slot_that_was_just_made_again_sends_no_rows_from_before_it(lab, reader):
    wait_for_copies(lab)
    old, new = lab.wait_for_primary(), calm_replica(lab)
    before = "INSERT INTO probe SELECT 'before', generate_series(1, 50)"
    with disabled(lab, reader):
        # With little of the segment used, the switchover is quicker than the replica's next look.
        lab.sql(old, "SELECT pg_switch_wal()")
        wait_for_round(lab, new)
        lab.sql(old, before)
        lab.sql(old, "SELECT pg_drop_replication_slot(%s)", SLOT)
        make_slot(lab, SLOT)
        assert lab.rest(old, "/switchover", "POST", {"leader": old, "candidate": new})[0] == 200
        lab.wait_until_healthy()
    # A new subscription copies these rows with the table.
    lab.sql(reader.dsn, before)
    add_rows(lab, "after")
    reader.assert_has_each_row_once()


def test_a_switchover_just_after_a_slot_was_made_waits_for_its_copy_or_is_refused(lab, reader):
    wait_for_copies(lab)
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    wait_for_round(lab, new)
    make_slot(lab, "fresh")
    status, answer = lab.rest(old, "/switchover", "POST", {"leader": old, "candidate": new})
    lab.wait_until_healthy()
    assert kind(lab, lab.primary(), "fresh") == "logical"
    assert status == 200 or ("logical slot" in answer and lab.wait_for_primary() == old), answer
    wait_for_copies(lab, "fresh")
    lab.sql(None, "SELECT pg_drop_replication_slot('fresh')")
    lab.wait_for(lambda: all(kind(lab, name, "fresh") == [] for name in lab.nodes), "no copies")


def test_a_switchover_just_after_a_clone_waits_for_the_restart_that_loads_the_copy(lab, reader):
    new = lab.replicas()[0]
    with lab.probe():
        wait_for_copies(lab)
        lab.ctl("reinit", "--force", "--wait", new)
        # The slot leaves the WAL from before the clone behind when it passes such a snapshot.
        for _ in range(2):
            lab.sql(None, "SELECT pg_current_xact_id(), pg_log_standby_snapshot()")
        hand_over(lab, new)
    assert kind(lab, new) == "logical"
    reader.assert_has_each_row_once()


def test_no_switchover_goes_to_a_new_replica_while_the_subscriber_is_idle(lab, reader):
    wait_for_copies(lab)
    primary = lab.wait_for_primary()
    new, other = lab.replicas()
    with disabled(lab, reader):
        add_rows(lab, "idle")
        lab.ctl("reinit", "--force", "--wait", new)
        lab.wait_until_synchronous()
        lab.wait_for(lambda: kind(lab, new) == "physical", "WAL that is kept for a copy")
        refused = lab.ctl("switchover", "--candidate", new, "--force", check=False)
        assert refused.returncode != 0 and "logical slot" in refused.stdout + refused.stderr
        assert lab.wait_for_primary() == primary
        # A replica may ask a primary that has died for its slots, before it misses the stream.
        log, in_vain = lab.nodes[other].log, f'could not read the logical slots of "{primary}"'
        asked = log.read_text().count(in_vain)
        lab.net.close_port(primary, other, 5432)
        lab.wait_for(lambda: log.read_text().count(in_vain) > asked, "a question in vain")
        assert not is_unready(lab, other)
        lab.kill_node(primary)
        assert lab.wait_for_another_primary(primary) == other
    reader.assert_has_each_row_once()


def test_a_subscriber_that_was_ahead_misses_no_commit_of_the_next_primary(lab, reader):
    # Otherwise the primary writes alone if the subscriber is slow, and then no replica takes over.
    lab.patch_config({"synchronous_mode_strict": True})
    wait_for_copies(lab)
    old = lab.wait_for_primary()
    for name in lab.replicas():
        lab.net.cut_port(old, name, 5432)
    lab.sql(
        old,
        "SET synchronous_commit = local;"
        " INSERT INTO probe SELECT 'ahead', generate_series(1, 5000)",
    )
    lab.wait_for(lambda: ("ahead", 5000) in reader.rows(), "rows that no replica has")
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    lab.net.heal()
    add_rows(lab, "next", 100)
    assert reader.assert_has_each_row_once() == 5000
    lab.sql(reader.dsn, "DELETE FROM probe WHERE writer = 'ahead'")
    lab.recover()
    lab.patch_config({"synchronous_mode_strict": None})
    assert "removes the replication slot" not in lab.nodes[old].log.read_text()


def test_a_list_of_all_members_stops_no_rows_and_list_says_who_is_awaited(lab, reader):
    def give(slots):
        lab.patch_config({"postgresql": {"parameters": {"synchronized_standby_slots": slots}}})

    wait_for_copies(lab)
    give("n1, n2, n3")
    lab.wait_for(lambda: awaited(lab) == set(lab.replicas()), "a list without the primary")
    add_rows(lab, "all members")
    reader.assert_has_each_row_once()
    away = lab.replicas()[0]
    lab.stop_daemon(away)
    add_rows(lab, "awaited")
    wait_for_words(lab, f'the subscriber of the slot "{SLOT}" is waiting for "{away}"')
    assert ("awaited", 0) not in reader.rows()
    lab.recover()
    reader.assert_has_each_row_once()
    give(None)


def test_the_subscriber_waits_for_the_synchronous_replicas_that_there_are(lab, reader):
    status, answer = lab.rest(lab.wait_for_primary(), "/config", "PATCH", {MANAGE: "sometimes"})
    assert status == 400 and MANAGE in answer and "true or false" in answer, answer
    lab.patch_config({MANAGE: True})
    first, second = lab.replicas()
    lab.wait_for(lambda: awaited(lab) == {first, second}, "all replicas")
    lab.stop_daemon(first)
    lab.wait_for(lambda: awaited(lab) == {second}, "the replica that is left")
    lab.stop_daemon(second)
    lab.wait_for(lambda: awaited(lab) == set(), "no replica")
    add_rows(lab, "alone")
    reader.assert_has_each_row_once()
    lab.recover()
    lab.wait_for(lambda: awaited(lab) == {first, second}, "all replicas again")


def test_in_strict_mode_the_subscriber_gets_nothing_that_only_the_primary_has(lab, reader):
    lab.patch_config({MANAGE: True, "synchronous_mode_strict": True})
    wait_for_copies(lab)
    primary = lab.wait_for_primary()
    log, waits = lab.nodes[primary].log, f'the subscriber of the slot "{SLOT}" is waiting for'
    told = log.read_text().count(waits)
    for name in lab.replicas():
        lab.net.cut_port(primary, name, 5432)
    lab.sql(primary, "SET synchronous_commit = local; INSERT INTO probe VALUES ('strict', 0)")
    wait_for_words(lab, "every commit waits")
    lab.wait_for(lambda: log.read_text().count(waits) > told, waits)
    assert ("strict", 0) not in reader.rows()
    lab.recover()
    reader.assert_has_each_row_once()
    lab.patch_config({"synchronous_mode_strict": None})


def test_a_lost_slot_is_told_until_it_is_back_and_a_dropped_one_takes_its_copies_along(lab):
    """A connector would make a missing slot anew, and leave out what was committed until then."""
    make_slot(lab, "cdc")
    wait_for_copies(lab, "cdc")
    old, lacking = lab.wait_for_primary(), lab.replicas()[0]
    (lab.nodes[lacking].data / "pg_replslot/cdc/pgbaton.unready").touch()
    refused = lab.ctl("switchover", "--candidate", lacking, "--force", check=False)
    assert 'no usable copy of the logical slot "cdc"' in refused.stdout + refused.stderr
    lab.ctl("failover", "--candidate", lacking, "--force")
    lab.wait_until_healthy()
    wait_for_words(lab, 'the logical slot "cdc" did not survive a failover')
    wait_for_words(lab, "unless you switch over to a replica that has a ready copy")
    lab.wait_for((lab.nodes[lacking].data / "pg_replslot/cdc/pgbaton.unready").exists, "its note")
    lab.kill_daemon(lacking)
    lab.recover()
    wait_for_words(lab, 'the logical slot "cdc" did not survive a failover')
    lab.wait_for(lambda: not is_unready(lab, old), "a replica that has looked")
    hand_over(lab, old)
    assert kind(lab, old, "cdc") == "logical"
    # A replica that has not seen the slot on this primary would keep its copy, as a way back.
    slot = "FROM pg_replication_slots WHERE slot_name = 'cdc'"
    moved = f"SELECT 1 {slot} AND confirmed_flush_lsn >= %s"
    end = lab.sql(old, "SELECT (pg_replication_slot_advance('cdc', pg_current_wal_lsn())).end_lsn")
    third, = set(lab.replicas()) - {lacking}
    lab.wait_for(lambda: lab.try_sql(third, moved, end[0][0]), "a copy that has moved")
    lab.sql(old, "SELECT pg_drop_replication_slot('cdc')")
    lab.wait_for(lambda: all(kind(lab, name, "cdc") == [] for name in lab.nodes), "no copies")


def test_a_former_primary_keeps_a_slot_that_the_next_one_has_never_heard_of(lab, reader):
    """ignore_slots hides it from the replicas, as the first seconds after it was made do."""
    lab.patch_config({"ignore_slots": [{"name": "new"}]})
    make_slot(lab, "new")
    wait_for_copies(lab)
    old = hand_over(lab, lab.replicas()[0])
    lab.patch_config({"ignore_slots": None})
    wait_for_words(lab, f'{old}: the primary is missing the logical slot "new"')
    assert kind(lab, old, "new") == "logical"
    lab.patch_config({"member_slots_ttl": 1})
    lab.wait_for(lambda: kind(lab, old, "new") == [], "the end of the copy")
    lab.patch_config({"member_slots_ttl": None})


def test_the_subscriber_has_each_row_once_after_20_changes_of_primary(lab, reader):
    lab.patch_config({MANAGE: True})
    with lab.probe() as probe:
        for change in range(20):
            wait_for_copies(lab)
            old = lab.wait_for_primary()
            if change % 4 == 1:
                lab.kill_node(old)
            elif change % 4 == 3:
                lab.kill_postmaster(old)
            else:
                hand_over(lab, lab.replicas()[change % 4 // 2])
            lab.wait_for_another_primary(old)
            lab.recover()
    assert reader.assert_has_each_row_once() == 0
    lab.assert_nothing_lost(probe)


def test_copies_that_postgresql_makes_are_judged_alike(lab, reader):
    synced = f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{SLOT}' AND synced"
    lab.patch_config({"postgresql": {"parameters": {"sync_replication_slots": "on"}}})
    lab.wait_for(lambda: all(lab.sql(name, synced) for name in lab.replicas()), "its copies")
    wait_for_copies(lab)
    new, other = lab.replicas()
    with disabled(lab, reader):
        add_rows(lab, "synced")
        lab.ctl("reinit", "--force", "--wait", new)
        lab.wait_until_synchronous()
        lab.wait_for(lambda: lab.sql(new, synced + " AND temporary"), "an unfinished copy")
        refused = lab.ctl("switchover", "--candidate", new, "--force", check=False)
        assert refused.returncode != 0 and "logical slot" in refused.stdout + refused.stderr
        old = hand_over(lab, other)
    with lab.probe():
        lab.wait_for(lambda: lab.sql(old, synced), "its copy on the former primary")
        wait_for_copies(lab)
        hand_over(lab, old)
    reader.assert_has_each_row_once()


def test_a_replica_that_cannot_ask_for_the_slots_gives_the_reason():
    with lab_with("18", DCS) as lab:
        lab.wait_until_synchronous()
        make_slot(lab, "cdc")
        wait_for_copies(lab, "cdc")
        primary, replica = lab.nodes[lab.wait_for_primary()], lab.nodes[lab.replicas()[0]]
        hba = primary.data / "pg_hba.conf"
        hba.write_text(f"host all all {replica.address}/32 reject\n" + hba.read_text())
        lab.sql(None, "SELECT pg_reload_conf()")
        lab.wait_for(lambda: is_unready(lab, replica.name), "a refused login")
        wait_for_words(lab, "cannot read the logical slots of")
