"""The data directory is a volume of its own, right below the root directory."""

import pytest

import net
from empty_machine import empty_machines, members
from waiting import wait_for

pytestmark = pytest.mark.rotates


def test_setup_begins_a_cluster_on_a_mount_point():
    with empty_machines(["n1"]) as machines:
        machine = machines["n1"]
        assert machine.run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/media") == (0, "")
        status, said = machine.run(
            "pgbatonctl", "setup", f"n1={net.SUBNET}1", "--tls", "--data-dir", "/media")
        assert status == 0, said
        wait_for(lambda: members(machine).get("n1", {}).get("Role") == "Leader", "primary")
        assert machine.run("test", "-f", "/media/PG_VERSION")[0] == 0


def test_a_volume_with_lost_and_found_is_refused_with_a_subdirectory_that_works():
    setup = ("pgbatonctl", "setup", f"n1={net.SUBNET}1", "--data-dir")
    with empty_machines(["n1"]) as machines:
        machine = machines["n1"]
        assert machine.run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/media") == (0, "")
        assert machine.run("mkdir", "-m700", "/media/lost+found") == (0, "")
        status, said = machine.run(*setup, "/media")
        assert status == 1 and "such as /media/postgres/data" in said, said
        assert machine.run(*setup, "/media/postgres/data")[0] == 0
        wait_for(lambda: members(machine).get("n1", {}).get("Role") == "Leader", "primary")
