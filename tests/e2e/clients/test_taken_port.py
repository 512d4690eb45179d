"""`setup` lets PostgreSQL listen at "*", so it starts even if its port is taken for IPv4."""

import socket

import pytest

from lab import POSTGRES_PORT

pytestmark = pytest.mark.rotates


def test_a_replica_that_listens_only_for_ipv6_is_named_until_its_restart(lab):
    def is_named():
        return "only for IPv6" in lab.members().get(name, {}).get("problem", "")

    name = lab.replicas()[0]
    lab.kill_node(name)
    with lab.net.inside(name):
        other_program = socket.create_server(("0.0.0.0", POSTGRES_PORT))
    with other_program:
        lab.start(name)
        lab.wait_for(is_named, "the warning")
    lab.ctl("restart", "demo", name, "--force")
    lab.wait_for(lambda: lab.try_sql(name, "SELECT 1") and not is_named(), "clients")
