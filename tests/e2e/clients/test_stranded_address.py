"""The floating address does not stay where it serves nobody."""

import subprocess

import pytest

from lab import Lab
from shipped import VIP

DCS = {"ttl": 10}
pytestmark = pytest.mark.long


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
