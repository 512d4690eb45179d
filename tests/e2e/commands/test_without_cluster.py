"""Each command answers in words on a machine where no cluster runs."""

import re

import pytest

import net
from empty_machine import empty_machines

NOBODY = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups")

# With these words a command gets past its usage.
CALLS = (
    "tls enable", "tls authority", "query -c SELECT", "switchover --force",
    "failover --candidate n1 --force", "restart ha --force", "backup list", "backup now",
    "backup enable /var/lib/backup", "restore --to 2026-01-01T00:00Z", "restore --undo",
    "restore --done", "reload ha --force", "reinit ha n1 --force", "flush ha restart --force",
    "member list", "member remove n2",
    "recover --force", "remove ha", "edit-config -s ttl=5 --force", "state save saved",
    "state load saved", "upgrade --to 18", "upgrade --back",
)
# With settings these wait for the other machine.
INVITATIONS = (f"member add n2={net.SUBNET}2", "member replace n2")


def assert_no_command_crashes(machine, calls, *user):
    commands = re.findall(r"^  ([a-z][a-z-]+)  ", machine.run("pgbatonctl", "--help")[1], re.M)
    assert "remove" in commands
    for call in (*commands, *calls):
        status, said = machine.run(*user, "env", "-C", "/var/log", "pgbatonctl", *call.split())
        assert status in (0, 1, 2, 3) and said, (call, status, said)


@pytest.mark.rotates
def test_no_command_crashes_without_settings_rights_or_a_daemon():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        machine = machines["n1"]
        assert_no_command_crashes(machine, CALLS + INVITATIONS)
        status, said = machine.run("pgbatonctl", "remove", "ha")
        assert status == 1 and "has no node settings" in said
        status, said = machine.run("pgbatonctl", "setup", f"n1={net.SUBNET}1")
        assert status == 0, said
        assert_no_command_crashes(machine, CALLS + INVITATIONS, *NOBODY)
        assert_no_command_crashes(machine, CALLS)
