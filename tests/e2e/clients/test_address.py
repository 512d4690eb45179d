"""One address that is always the primary's: the setting `vip`."""

import contextlib
import os
import signal
import subprocess

import pytest

from lab import BareLab, Probe, now

VIP = "10.77.0.50"
LATE = "10.78.0.50"  # Nobody has an interface in its network yet.


@pytest.fixture(name="lab", scope="module")
def lab_with_address():
    with BareLab() as lab:
        for node in lab.nodes.values():
            node.change_settings({"vip": [f"{VIP}/24", f"{LATE}/24"]})
        lab.start()
        lab.wait_until_healthy()
        yield lab


@pytest.fixture(name="probe")
def probe_of_the_address(lab):
    lab.recover()
    lab.sql(
        lab.primary(),
        "CREATE TABLE IF NOT EXISTS probe (writer text, id bigint, PRIMARY KEY (writer, id))",
    )
    probe = Probe(lab, f"address{len(lab.probes)}", "client", [VIP])
    lab.probes.append(probe)
    with probe:
        lab.wait_for(probe.acknowledged, "the first write")
        yield probe


def holders(lab, address=VIP):
    """The nodes that have the address on an interface."""
    return [
        name for name in lab.nodes
        if address in lab.net.popen(name, ["ip", "-4", "addr"], stdout=subprocess.PIPE)
        .communicate()[0].decode()
    ]


@contextlib.contextmanager
def changes_of_addresses(lab, name):
    """A list that has, after the block, what the kernel of the node has announced during it."""
    log = lab.dir / "addresses"
    changes = []

    def is_announced(mark):
        for verb in ("add", "del"):
            lab.net.popen(name, ["ip", "addr", verb, mark, "dev", "lo"]).wait()
        return mark in log.read_text()

    with lab.running(name, ["ip", "-4", "monitor", "address"], stdout=open(log, "w")):
        lab.wait_for(lambda: is_announced("127.0.9.1/32"), "ip to listen")
        yield changes
        lab.wait_for(lambda: is_announced("127.0.9.2/32"), "ip to tell all")
    changes += log.read_text().splitlines()


def assert_only_the_primary_has_it(lab, probe):
    moment = now()
    lab.wait_for(lambda: probe.wrote_since(moment), "writes at the same address")
    assert holders(lab) == [lab.primary()]


def test_the_address_moves_with_a_switchover(lab, probe):
    old, new = lab.primary(), lab.replicas()[0]
    assert_only_the_primary_has_it(lab, probe)
    lab.ctl("switchover", "--leader", old, "--candidate", new, "--force")
    assert_only_the_primary_has_it(lab, probe)
    assert lab.primary() == new


def test_an_address_comes_when_its_interface_does(lab, probe):
    primary = lab.primary()
    assert "no interface is in the network" in lab.ctl("list").stdout
    lab.net.popen(primary, ["ip", "addr", "add", "10.78.0.1/24", "dev", "eth0"]).wait()
    lab.wait_for(lambda: holders(lab, LATE) == [primary], "the other address")
    assert_only_the_primary_has_it(lab, probe)


def test_an_address_that_somebody_removed_comes_back(lab, probe):
    """As when a lease of DHCP is renewed, or the settings of the network are applied again."""
    primary = lab.primary()
    address = f"{lab.nodes[primary].address}/24"
    again = f"ip addr del {address} dev eth0; ip addr add {address} dev eth0"
    lab.net.popen(primary, ["sh", "-c", again]).wait()
    lab.wait_for(lambda: holders(lab) == [primary], "the address again")
    assert_only_the_primary_has_it(lab, probe)


def test_it_stays_while_a_daemon_is_restarted(lab, probe):
    primary = lab.primary()
    with changes_of_addresses(lab, primary) as changes:
        lab.kill_daemon(primary)
        lab.start(primary)
        lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "the new daemon")
        assert_only_the_primary_has_it(lab, probe)
    probe.assert_unbroken()
    assert not [line for line in changes if line.startswith("Deleted") and VIP in line]


@pytest.mark.rotates
def test_a_daemon_that_hangs_does_not_keep_it(lab, probe):
    old = lab.primary()
    lab.signal_daemon(old, signal.SIGSTOP)
    lab.wait_for_another_primary(old)
    assert_only_the_primary_has_it(lab, probe)
    lab.signal_daemon(old, signal.SIGCONT)


def test_a_guard_that_is_killed_does_not_leave_it(lab, probe):
    old = lab.primary()
    lab.signal_daemon(old, signal.SIGSTOP)  # It would start another one, which sweeps.
    os.kill(lab.nodes[old].guard(), signal.SIGKILL)
    lab.wait_for(lambda: old not in holders(lab), "the end of the address")
    lab.signal_daemon(old, signal.SIGCONT)
    assert_only_the_primary_has_it(lab, probe)


def test_a_daemon_without_the_setting_gives_it_up(lab, probe):
    primary = lab.primary()
    lab.nodes[primary].change_settings({"vip": None})
    lab.kill_daemon(primary)
    lab.start(primary)
    lab.wait_for(lambda: holders(lab) == [], "the end of the address")
    assert lab.wait_for_primary() == primary
