"""`check` on a member whose machine has booted in another network."""

import json

import pytest
import yaml

import net
from empty_machine import SETTINGS, empty_machines, members
from waiting import wait_for

pytestmark = pytest.mark.rotates


def test_check_sends_a_former_member_to_the_section_on_new_addresses():
    with empty_machines(["n1"]) as machines:
        machine = machines["n1"]
        assert machine.run("pgbatonctl", "setup", f"n1={machine.net.addresses['n1']}")[0] == 0
        wait_for(lambda: members(machine).get("n1", {}).get("State") == "running", "primary")
        machine.cut_power()
        ip = ("ip", "-n", machine.net.prefix + "n1")
        net.run(*ip, "-4", "addr", "flush", "dev", "eth0")
        net.run(*ip, "addr", "add", "10.78.0.1/24", "dev", "eth0")
        machine.boot()

        def check(**raft):
            settings = machine.settings()
            settings["raft"] |= raft
            (machine.root / SETTINGS).write_text(yaml.safe_dump(settings))
            return json.dumps(json.loads(machine.run("pgbatonctl", "check", "-f", "json")[1]))

        said = check(partner_addrs=["10.77.0.2:2222"])
        assert "New addresses" in said and "partner_may_have_moved" in said
        assert "change `name`" not in said and "correct raft.partner_addrs" not in said
        said = check(moved_addrs={"10.77.0.2:2222": "10.78.0.1:2299"})
        assert "10.78.0.1:2299: the machine is reachable" in said and "may_have_moved" not in said
