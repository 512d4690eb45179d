"""A slow disk only slows a failover, and a short outage of all links causes none."""

import contextlib
import subprocess
import sys

import pytest

from lab import ROOT, TTL, BareLab, now

sys.path.append(str(ROOT / "tests/jepsen"))
from hardware import Hardware  # noqa: E402

pytestmark = pytest.mark.rotates

SYNC_SECONDS = 0.2  # Two writes of two syncs each outlast the plain time-out of an election.
OUTAGE_SECONDS = 1
STEADY_SECONDS = 30 * TTL  # Only then three missed rounds are enough for a suspicion.


def test_slow_syncs_only_slow_a_failover():
    with BareLab() as lab:
        for node in lab.nodes.values():
            node.hardware = Hardware(node)
            node.change_settings({"postgresql": {"parameters": {"fsync": "off"}}})
        lab.start()
        lab.wait_until_healthy()
        lab.wait_until_replicated()
        old, replicas = lab.primary(), lab.replicas()
        for node in lab.nodes.values():
            node.hardware.behave(sync_seconds=SYNC_SECONDS)
        lab.kill_node(old)
        new = lab.wait_for_another_primary(old)
        assert new in replicas
        lab.sql(new, "CREATE TABLE written (n int)")


def set_link(lab, one, other, action):
    """One call for both directions, so that the links change at almost the same time."""
    rules = [f"{action} {chain} {side} {lab.net.addresses[other]} -j DROP"
             for chain, side in (("INPUT", "-s"), ("OUTPUT", "-d"))]
    process = lab.net.popen(one, ["iptables-restore", "-w", "-n"], stdin=subprocess.PIPE)
    process.communicate("\n".join(["*filter", *rules, "COMMIT", ""]).encode())
    assert process.returncode == 0


def test_all_links_down_for_a_second_cause_no_failover():
    with BareLab(dcs={"synchronous_mode": "quorum", "retry_timeout": 300}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        primary, (first, second), epoch = lab.wait_for_primary(), lab.replicas(), lab.epoch()
        lab.wait_while(lambda: lab.epoch() == epoch, STEADY_SECONDS, "the epoch has changed")
        # The link between the replicas comes back first, so they could replace the primary.
        links = [(first, second), (primary, first), (primary, second)]
        with contextlib.closing(lab.connect(primary)) as session, lab.probe() as probe:
            for _ in range(3):
                for link in links:
                    set_link(lab, *link, "-A")
                lab.wait_while(lambda: lab.nodes[primary].postmaster(), OUTAGE_SECONDS,
                               "the primary has ended")
                for link in links:
                    set_link(lab, *link, "-D")
                healed = now()
                lab.wait_for(lambda: probe.wrote_since(healed), "writes after the outage")
                lab.wait_while(lambda: lab.epoch() == epoch, 2 * TTL, "the epoch has changed")
            session.cursor().execute("SELECT 1")
        assert lab.wait_for_primary() == primary
        lab.assert_nothing_lost(probe)
