"""The floating address does not stay where it serves nobody."""

import os
import signal
import subprocess

import pytest

from lab import BUILD, Lab
from release import NEWEST
from shipped import VIP

DCS = {"ttl": 10}
pytestmark = pytest.mark.rotates


def ip(lab: Lab, name: str, words: str) -> str:
    process = lab.net.popen(name, ["ip", *words.split()], stdout=subprocess.PIPE)
    said = process.communicate()[0].decode()
    assert process.returncode == 0
    return said


def test_in_a_pause_it_outlasts_the_daemon_only_beside_a_server(lab: Lab) -> None:
    primary = lab.primary()
    lab.ctl("pause", "--wait")
    lab.pg_ctl(primary, "restart", "-m", "fast")
    lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "the server of the user")
    lab.stop_daemon(primary)
    lab.wait_while(lambda: VIP in ip(lab, primary, "addr"), 1, "the address stays")
    lab.start(primary)
    lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "the next daemon")
    lab.pg_ctl(primary, "stop", "-m", "fast", "-t", "50")
    lab.stop_daemon(primary)
    lab.wait_for(lambda: VIP not in ip(lab, primary, "addr"), "the end of the address")
    lab.start(primary)
    lab.ctl("resume")
    lab.wait_for(lambda: VIP in ip(lab, lab.wait_for_primary(), "addr"), "the address again")


def test_it_also_goes_if_the_daemon_stops_in_the_last_moment_of_the_postmaster(lab: Lab) -> None:
    node = lab.nodes[lab.primary()]
    lab.ctl("pause", "--wait")
    postmaster = node.postmaster()
    os.kill(postmaster, signal.SIGSTOP)
    (node.data / "postmaster.pid").unlink()  # With this, pg_ctl says "server stopped".
    lab.stop_daemon(node.name)
    lab.wait_for(lambda: VIP not in ip(lab, node.name, "addr"), "the end of the address")
    os.kill(postmaster, signal.SIGKILL)
    lab.start(node.name)
    lab.ctl("resume")


def test_a_primary_without_carrier_hands_over_once_to_a_node_that_has_it(lab: Lab) -> None:
    def are_named(*names: str) -> bool:
        return set(names) == {name for name, member in (lab.members() or {}).items()
                              if "front is down or has no carrier" in member.get("problem", "")}

    def stays(why: str) -> None:
        lab.wait_while(lambda: lab.primary() == old, 13, why)

    for name, node in lab.nodes.items():
        for words in ("link add front type veth peer name cable", "link set front up",
                      "link set cable up", f"addr add 10.78.0.{name[1:]}/24 dev front"):
            ip(lab, name, words)
        node.change_settings({"vip": ["10.78.0.50/24"], "vip_switchover": False})
        lab.kill_daemon(name)
        lab.start(name)
        lab.wait_until_healthy()
    old, (unplugged, sound) = lab.primary(), lab.replicas()
    for name in (old, unplugged):
        ip(lab, name, "link set cable down")
    lab.wait_for(lambda: are_named(old, unplugged), "both links to be named")
    assert "vip_interface" not in lab.ctl("list").stdout
    stays("nobody has asked for a switchover")
    lab.nodes[old].change_settings({"vip_switchover": True})
    lab.ctl("reload", "demo", old, "--force")
    lab.wait_for(lambda: "10.78.0.50" in ip(lab, sound, "addr"), "the address at the link")
    assert "10.78.0.50" not in ip(lab, old, "addr")
    lab.wait_until_healthy()
    assert "vip_switchover" in lab.ctl("why").stdout
    lab.ctl("switchover", "--candidate", old, "--force")
    lab.wait_until_healthy()
    stays("it has handed over once")
    ip(lab, old, "link set cable up")
    lab.wait_for(lambda: are_named(unplugged), "the end of the finding")


def test_in_a_rolling_upgrade_it_hands_over_to_a_node_of_the_last_release() -> None:
    with NEWEST.lab(DCS) as lab:
        for name, node in lab.nodes.items():
            for words in ("link add front type veth peer name cable", "link set front up",
                          "link set cable up", f"addr add 10.78.0.{name[1:]}/24 dev front"):
                ip(lab, name, words)
            node.change_settings({"vip": ["10.78.0.50/24"], "vip_switchover": True})
        lab.start()
        lab.wait_until_healthy()
        old, (unplugged, sound) = lab.wait_for_primary(), lab.replicas()
        lab.nodes[old].command = (str(BUILD / "pgbaton"),)
        lab.kill_daemon(old)
        lab.recover()
        assert lab.wait_for_primary() == old
        for name in (unplugged, old):
            ip(lab, name, "link set cable down")
        lab.wait_for(lambda: "10.78.0.50" in ip(lab, sound, "addr"), "the address at the link")
        assert "10.78.0.50" not in ip(lab, old, "addr")
