"""Synchronous replication: no acknowledged row is lost, whatever happens to the primary."""

import pytest

from lab import Lab, now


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
