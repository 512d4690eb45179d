"""A primary without a majority is frozen. It goes on with its sessions, or is killed."""

import contextlib
import subprocess
import sys

import psycopg2
import pytest

import net
from lab import ROOT, BareLab, now
from suspension_helpers import cut_all_links, cut_off, suspension, wait_for_state

sys.path.append(str(ROOT / "tests/jepsen"))
from hardware import Hardware  # noqa: E402

pytestmark = pytest.mark.rotates

VIP = "10.77.0.50"
OUTAGE_SECONDS = 5
# A busy machine must not decide how a suspension ends.
PATIENT = {"retry_timeout": 300}


@pytest.fixture(name="suspending", scope="module")
def lab_with_clocks():
    with BareLab(dcs=PATIENT) as lab:
        for node in lab.nodes.values():
            node.hardware = Hardware(node)
            node.change_settings({"vip": f"{VIP}/24"})
        lab.start()
        yield lab


@pytest.fixture(name="lab")
def whole_again(suspending):
    suspending.recover()
    return suspending


def reconnect(lab, primary):
    """Its links come back first, so the test does not depend on which link is quicker."""
    net.run("ip", "netns", "exec", lab.net.prefix + primary, "iptables", "-w", "-F")


def has_address(lab, name):
    shown = lab.net.popen(name, ["ip", "-4", "addr"], stdout=subprocess.PIPE).communicate()[0]
    return VIP in shown.decode()


def listed(lab, name):
    """What `list` says on this node."""
    return lab.ctl("-c", str(lab.nodes[name].settings_file), "list").stdout


def test_an_outage_of_all_links_costs_no_session_and_no_unlogged_table(lab):
    with contextlib.closing(lab.connect(lab.primary())) as session, session.cursor() as cursor:
        cursor.execute("CREATE UNLOGGED TABLE kept AS SELECT 1 AS n")
        cursor.execute("BEGIN; INSERT INTO kept VALUES (2)")
        lab.wait_for(lambda: has_address(lab, lab.primary()), "the address")
        with lab.probe() as probe:
            cut = now()
            primary = cut_all_links(lab)
            wait_for_state(lab, primary, "suspended")
            frozen = now()
            assert (lab.status(primary, "/primary"), lab.status(primary, "/health")) == (503, 503)
            assert not has_address(lab, primary)
            assert "suspended" in listed(lab, primary)
            lab.wait_while(lambda: not probe.wrote_since(frozen), cut + OUTAGE_SECONDS - now(),
                           "it wrote without a majority")
            reconnect(lab, primary)
            lab.wait_for(lambda: probe.wrote_since(frozen), "writes after the outage")
        cursor.execute("COMMIT; SELECT sum(n) FROM kept")
        assert cursor.fetchall() == [(3,)]
    lab.recover()
    assert lab.primary() == primary and has_address(lab, primary)
    lab.assert_nothing_lost(probe)
    assert suspension(lab, primary)["cause"] == "no majority"
    assert "resumed with all its sessions" in listed(lab, primary)
    assert "cannot serve" not in lab.nodes[primary].log.read_text()


def test_a_jump_of_the_clock_freezes_it_until_the_next_round(lab):
    with lab.undisturbed() as primary:
        resumed = suspension(lab, primary)["resumed"]
        lab.nodes[primary].hardware.behave(clock_ahead=60)
        lab.wait_for(lambda: suspension(lab, primary)["resumed"] > resumed, "a thaw")
        log = lab.nodes[primary].log
        lab.wait_for(lambda: "because the wall clock jumped" in log.read_text(), "the reason")
    lab.nodes[primary].hardware.behave()


def test_it_is_killed_while_frozen_if_another_node_is_granted(lab):
    old = lab.primary()
    with lab.probe(old, nodes=[old]) as inside, contextlib.closing(lab.connect(old)) as session:
        safe = lab.wait_until_replicated()
        cut_off(lab, old)
        wait_for_state(lab, old, "suspended")
        frozen = now()
        new = lab.wait_for_another_primary(old)
        assert suspension(lab, old)["state"] == "suspended" and not has_address(lab, old)
        lab.net.heal()
        wait_for_state(lab, old, "replaced")
        # A server that had run again for a moment would have said why it ends the session.
        with pytest.raises(psycopg2.OperationalError, match="connection unexpectedly|EOF detected"):
            session.cursor().execute("SELECT 1")
        assert not session.notices
        lab.wait_until_healthy()
    assert lab.primary() == new and not inside.wrote_since(frozen)
    lab.assert_only_tail_lost(inside, old, safe)


def test_it_is_killed_after_retry_timeout(lab):
    lab.patch_config({"retry_timeout": 2})
    primary = cut_all_links(lab)
    wait_for_state(lab, primary, "timed out")
    assert suspension(lab, primary)["lasted_ms"] >= 2000
    lab.wait_for(lambda: lab.nodes[primary].postmaster() is None, "the end of PostgreSQL")
    lab.recover()
    lab.patch_config(PATIENT)


def test_it_survives_a_restart_of_its_daemon_and_not_its_death():
    """A new daemon knows no grant without a majority, so that has to come within the last hold."""
    with BareLab(dcs=PATIENT | {"ttl": 12}) as lab:
        lab.start()
        lab.wait_until_healthy()
        postmaster = lab.nodes[lab.primary()].postmaster()
        primary = cut_all_links(lab)
        wait_for_state(lab, primary, "suspended")
        lab.kill_daemon(primary)
        lab.start(primary)
        lab.wait_for(lambda: "adopted" in lab.nodes[primary].log.read_text(), "the new daemon")
        reconnect(lab, primary)
        wait_for_state(lab, primary, "resumed")
        lab.recover()
        assert lab.nodes[lab.primary()].postmaster() == postmaster

        cut_all_links(lab)
        wait_for_state(lab, primary, "suspended")
        lab.kill_daemon(primary)
        lab.wait_for(lambda: lab.nodes[primary].postmaster() is None, "the end of PostgreSQL")
