"""Slots with `failover` and two sites: a subscriber gets each row once, or it is told."""

import contextlib

import pytest

import subscriber
from failover_slots_helpers import add_rows, disabled, kind, programs_of, wait_for_words
from lab import BareLab, dsn
from standby_cluster_helpers import (
    SITE_A, SITE_B, follow, go_to_other_site, is_standby, join, start_other_site)
from subscriber import SLOT

KEPT = f"{SLOT}_kept"
SYNCS = {"sync_replication_slots": "on", "hot_standby_feedback": "on"}


@contextlib.contextmanager
def sites(parameters):
    """Site A serves a subscriber, which knows the nodes of both sites. The lab is at site B."""
    programs = programs_of("18")
    logical = {"wal_level": "logical"}
    dcs = {"slots": {"site_b": {"type": "physical"}}, "postgresql": {"parameters": logical}}
    with BareLab(names=SITE_A, outsiders=SITE_B, dcs=dcs) as lab:
        standby = {
            "standby_cluster": follow(lab, SITE_A) | {"primary_slot_name": "site_b"},
            "postgresql": {"parameters": logical | parameters},
        }
        join(lab, SITE_B, {"bootstrap": {"dcs": standby}})
        for name in SITE_A + SITE_B:
            lab.node(name).change_settings({"postgresql": {"bin_dir": str(programs)}})
        lab.start()
        lab.wait_until_healthy()
        start_other_site(lab)
        go_to_other_site(lab)
        with subscriber.Subscriber(lab, programs) as reader:
            reader.subscribe(create_slot=True, failover=True)
            (conninfo,), = lab.sql(reader.dsn, "SELECT subconninfo FROM pg_subscription")
            conninfo += " host=" + follow(lab, SITE_A + SITE_B)["host"]
            lab.sql(reader.dsn, "ALTER SUBSCRIPTION probes CONNECTION %s", conninfo)
            go_to_other_site(lab)
            yield lab, reader


@contextlib.contextmanager
def at_other_site(lab):
    go_to_other_site(lab)
    try:
        yield
    finally:
        go_to_other_site(lab)


def standby_leader(lab):
    return next(n for n, member in lab.members().items() if member["role"] == "standby_leader")


def wait_for_copy(lab, name):
    """PostgreSQL finishes a copy when the slot has passed such a snapshot."""
    synced = "SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary"
    with at_other_site(lab):
        primary = dsn(lab.node(lab.primary()).address)

    def is_finished():
        lab.sql(primary, "SELECT pg_current_xact_id(), pg_log_standby_snapshot()")
        return lab.try_sql(name, synced)

    lab.wait_for(is_finished, "a finished copy")


def demote(lab, site):
    return lab.ctl("demote-cluster", "--force", "--host", follow(lab, site)["host"]).stdout


def wait_for_block(lab):
    log = lab.dir / "subscriber.log"
    lab.wait_for(lambda: "cannot use physical replication slot" in log.read_text(), "its error")
    wait_for_words(lab, f'the logical slot "{SLOT}" did not survive a failover')
    assert kind(lab, lab.primary(), KEPT) == "logical"


@pytest.mark.rotates
def test_a_subscriber_that_is_ahead_of_a_promoted_site_is_told():
    with sites(SYNCS) as (lab, reader):
        leader = standby_leader(lab)
        wait_for_copy(lab, leader)
        with at_other_site(lab):
            for name in SITE_A:
                lab.net.cut(name, leader)
            for segment in range(3):
                add_rows(lab, f"ahead {segment}")
                lab.sql(None, "SELECT pg_switch_wal()")
            reader.assert_has_each_row_once()
            for name in SITE_A:
                lab.kill_node(name)
        lab.ctl("promote-cluster", "--force")
        add_rows(lab, "next", 100)
        wait_for_block(lab)


@pytest.mark.rotates
def test_a_subscriber_that_was_not_ahead_goes_on_with_the_slot_that_was_kept():
    with sites(SYNCS) as (lab, reader):
        leader = standby_leader(lab)
        wait_for_copy(lab, leader)
        lab.wait_for(lambda: lab.members()[leader].get("has_failover_slots"), "its status")
        site_b = dsn(lab.node(leader).address)
        with at_other_site(lab), disabled(lab, reader):
            add_rows(lab, "unread")
            lab.wait_for(lambda: lab.sql(site_b, "SELECT 1 FROM probe"), "the row at site B")
            for name in SITE_A:
                lab.kill_node(name)
        said = lab.ctl("promote-cluster", "--force").stdout
        assert "may be ahead" in said and "later ran again without this cluster" in said
        add_rows(lab, "next", 100)
        wait_for_block(lab)
        for change in ("DISABLE", f"SET (slot_name = {KEPT})", "SET (failover = true)", "ENABLE"):
            lab.sql(reader.dsn, f"ALTER SUBSCRIPTION probes {change}")
        lab.sql(None, "SELECT pg_drop_replication_slot(%s)", SLOT)
        assert reader.assert_has_each_row_once() == 0
        names = lab.sql(None, "SELECT slot_name FROM pg_replication_slots WHERE failover")
        assert names == [(KEPT,)]


@pytest.mark.rotates
def test_the_slot_follows_the_standby_leader_and_a_planned_exchange_of_the_sites():
    with sites(SYNCS) as (lab, reader):
        old = standby_leader(lab)
        new, = set(SITE_B) - {old}
        wait_for_copy(lab, old)
        lab.wait_for(lambda: lab.members()[old].get("has_failover_slots"), "its status")
        lab.ctl("switchover", "--candidate", new, "--force")
        wait_for_copy(lab, new)
        lab.wait_for(lambda: kind(lab, old) == [], "no copy on the former leader")
        lab.wait_for(lambda: is_standby(lab), "a standby cluster")
        with at_other_site(lab):
            add_rows(lab, "at site A", 10)
            demote(lab, SITE_B)
        lab.ctl("promote-cluster", "--force")
        add_rows(lab, "at site B", 10)
        assert reader.assert_has_each_row_once() == 0
        go_to_other_site(lab)
        lab.wait_for(lambda: all(kind(lab, name) == [] for name in SITE_A), "no slot at site A")


@pytest.mark.rotates
def test_a_demoted_site_keeps_the_only_copy_for_a_while_and_says_so():
    with sites({}) as (lab, reader):
        go_to_other_site(lab)
        primary = lab.primary()
        lab.wait_for(lambda: lab.members()[primary].get("has_failover_slots"), "its status")
        with disabled(lab, reader):
            add_rows(lab, "unread", 10)
            demote(lab, SITE_B)
        wait_for_words(lab, f'{primary}: it may have the only copy of the logical slot "{SLOT}"')
        lab.ctl("promote-cluster", "--force")
        add_rows(lab, "called off", 10)
        assert reader.assert_has_each_row_once() == 0

        lab.wait_until_healthy()
        with at_other_site(lab):
            lab.wait_for(lambda: is_standby(lab), "site B behind site A")
        assert "sync_replication_slots and primary_slot_name" in demote(lab, SITE_B)
        with at_other_site(lab):
            lab.ctl("promote-cluster", "--force")
        lab.wait_for(lambda: is_standby(lab), "site A behind site B")
        wait_for_words(lab, "the only copy")
        lab.ctl("edit-config", "--force", "-s", "member_slots_ttl=1")
        lab.wait_for(lambda: all(kind(lab, name) == [] for name in SITE_A), "no slot at site A")


@pytest.mark.rotates
def test_a_fail_back_to_a_site_without_a_copy_keeps_the_slot_that_postgresql_once_copied():
    with sites(SYNCS) as (lab, reader):
        leader = standby_leader(lab)
        wait_for_copy(lab, leader)
        with at_other_site(lab):
            demote(lab, SITE_B)
        lab.ctl("promote-cluster", "--force")
        lab.wait_until_healthy()
        with at_other_site(lab):
            lab.wait_for(lambda: is_standby(lab), "site A behind site B")
            lab.wait_for(lambda: kind(lab, standby_leader(lab)) == [], "no slot at site A")
        with disabled(lab, reader):
            add_rows(lab, "unread", 10)
            demote(lab, SITE_A)
        with at_other_site(lab):
            lab.ctl("promote-cluster", "--force")
            lab.wait_for(lambda: kind(lab, lab.primary(), "site_b"), "the slot for site B")
        lab.ctl("edit-config", "--force", "-s", "standby_cluster.primary_slot_name=site_b")
        worker = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'ReplicationSlotsyncMain'"
        lab.wait_for(lambda: lab.try_sql(leader, worker), "a round of PostgreSQL's worker")
        assert kind(lab, leader) == "logical"
        wait_for_words(lab, "Unless the other cluster also has the slot")
        with at_other_site(lab):
            demote(lab, SITE_B)
        lab.ctl("promote-cluster", "--force")
        add_rows(lab, "back at site B", 10)
        assert reader.assert_has_each_row_once() == 0


@pytest.mark.rotates
def test_a_copy_that_postgresql_cannot_move_without_a_slot_at_the_other_site_is_named():
    with sites(SYNCS) as (lab, _):
        leader = standby_leader(lab)
        wait_for_copy(lab, leader)
        lab.ctl("edit-config", "--force", "-s", "standby_cluster.primary_slot_name=null")
        wait_for_words(lab, f'{leader}: its copy of the logical slot "{SLOT}" retains WAL')
