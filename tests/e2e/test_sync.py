"""Synchronous replication: no acknowledged row is lost, whatever happens to the primary."""

import contextlib

import psycopg2.extras
import pytest

from lab import Lab, dsn, now


@pytest.fixture(name="lab", scope="module")
def synchronous_lab():
    with Lab(dcs={"synchronous_mode": "quorum"}) as lab:
        lab.start()
        lab.wait_until_healthy()
        yield lab


def roles(lab):
    return sorted(member["role"] for member in lab.members().values())


def wait_for_roles(lab, *wanted):
    lab.wait_for(lambda: roles(lab) == sorted(wanted), f"the roles {wanted}")


def wait_for_checks(lab, name, wanted):
    """A node may learn of its role later than the one that told of it."""
    lab.wait_for(lambda: {path: lab.status(name, path) for path in wanted} == wanted, wanted)


def test_a_lost_node_costs_no_row(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    old = lab.primary()
    with lab.probe() as probe:
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        replaced = now()
        lab.wait_for(lambda: probe.wrote_since(replaced), "writes again")
        lab.start(old)
        wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    lab.assert_nothing_lost(probe)


def test_the_mode_is_changed_while_clients_write(lab):
    standby = lab.replicas()[0]
    with lab.probe() as probe:
        lab.patch_config({"synchronous_mode": True})
        wait_for_roles(lab, "leader", "sync_standby", "replica")
        lab.patch_config({"synchronous_mode": "off"})
        wait_for_roles(lab, "leader", "replica", "replica")
        wait_for_checks(lab, standby, {"/sync": 503, "/async": 200})
        lab.patch_config({"synchronous_mode": "quorum"})
        wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
        wait_for_checks(lab, standby, {"/quorum": 200, "/async": 503})
        changed = now()
        lab.wait_for(lambda: probe.wrote_since(changed), "writes all the time")
    lab.assert_nothing_lost(probe)


def test_a_forged_confirmation_is_told_until_postgresql_has_forgotten_it(lab):
    """PostgreSQL keeps the highest position that anybody has confirmed in the name of a standby."""
    lab.recover()
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary = lab.primary()

    def says(words):
        return words in lab.members().get(primary, {}).get("problem", "")

    with lab.net.inside("client"):
        forger = psycopg2.connect(
            dsn(lab.nodes[primary].address), application_name=lab.replicas()[0],
            connection_factory=psycopg2.extras.LogicalReplicationConnection)
    with contextlib.closing(forger):
        stream = forger.cursor()
        lsn = lab.sql(primary, "SELECT pg_current_wal_flush_lsn()")[0][0]
        stream.start_replication_expert(f"START_REPLICATION PHYSICAL {lsn}")
        stream.send_feedback(write_lsn=1 << 50, flush_lsn=1 << 50, force=True)
        confirmed = "SELECT 1 FROM pg_stat_replication WHERE flush_lsn > pg_current_wal_lsn()"
        lab.wait_for(lambda: lab.sql(primary, confirmed), "the confirmation")
        lab.wait_for(lambda: says("is not written yet"), "a warning")
    lab.wait_for(lambda: not lab.sql(primary, confirmed), "the end of the connection")
    lab.wait_while(lambda: says("is not written yet"), 2, "the warning stays")
    lab.ctl("restart", "demo", primary, "--force")
    lab.wait_until_healthy()
    assert not says("is not written yet")
