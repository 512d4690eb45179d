"""The first machine is rebuilt, and its script runs the same `setup` again."""

import re

import pytest

from empty_machine import SETTINGS, empty_machines, members, wait_until_whole
from one_server import begin, finish, refuse, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

NAMES = ("n1", "n2", "n3")


@pytest.mark.parametrize("options", ["--vip 10.77.0.50/24 --tls", ""])
def test_setup_finds_the_cluster_and_prints_the_command_that_replaces_the_member(options):
    with empty_machines(NAMES) as machines:
        addresses = machines["n1"].net.addresses
        nodes = " ".join(f"{name}={addresses[name]}" for name in NAMES)
        line = f"pgbatonctl setup {nodes} {options} --ttl 5"
        setup, code = begin(machines["n1"], line)
        for name in NAMES[1:]:
            succeed(machines[name], f"pgbatonctl join {addresses['n1']}", code)
        finish(setup)
        wait_until_whole(list(machines.values()))
        machines["n1"] = machines["n1"].lose()
        wait_for(lambda: sorted(row["State"] for row in members(machines["n2"]).values())
                 == ["running", "streaming", "unknown"], "a cluster without n1")

        said = refuse(machines["n1"], line)
        assert not (machines["n1"].root / SETTINGS).exists()
        [(command, name)] = re.findall(r"`sudo (pgbatonctl member replace n1=\S+)` on (\w+)", said)
        replace, code = begin(machines[name], command)
        succeed(machines["n1"], f"pgbatonctl join {addresses[name]}", code)
        finish(replace)
        wait_until_whole(list(machines.values()))
