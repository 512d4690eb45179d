"""The three sources of `setup`, on machines with systemd and the package.

The tests run in their order. The server of n1 becomes a cluster. n4 is first its second site, and
then a copy from its backups.
"""

import re
import subprocess

import pytest

import empty_machine
import install
import one_server
import shipped
from empty_machine import wait_for, wait_until_whole
from one_server import CONTENT, begin, finish, line_of, sql, succeed
from test_from_server import ALONE, JOIN, OF_THE_CLUSTER, SETUP, STARTED, UNDO, state

UNIT = "postgresql@15-main"


class Host:
    """A whole machine, with the calls of an empty one."""

    run = empty_machine.Machine.run

    def __init__(self, machine, network):
        self.machine, self.name, self.net = machine, machine.name, network

    def popen(self, *command):
        return self.machine.popen(*command, stdin=subprocess.PIPE)


@pytest.fixture(name="hosts", scope="module")
def make_hosts(tmp_path_factory):
    with install.new_machines(tmp_path_factory.mktemp("sources"), [*install.NAMES, "n4"]) as site:
        hosts = [Host(machine, site.net) for machine in site.machines.values()]
        for host in hosts:
            install.install(host.machine, install.find_package(install.PACKAGES))
        for host in hosts[1:]:
            succeed(host, f"systemctl disable --now postgresql; systemctl stop {UNIT}")
        succeed(hosts[0], f"chown postgres /srv/backup; systemctl stop {UNIT}")
        succeed(hosts[0], one_server.CONFIGURE)
        sql(hosts[0], one_server.FILL, "postgres")
        yield hosts


def test_debian_leaves_the_server_alone_until_it_is_given_back(hosts):
    n1 = hosts[0]
    before = state(n1)
    succeed(n1, ALONE.replace("--tls", f"--vip {shipped.VIP}/24"))
    started = sql(n1, STARTED)
    succeed(n1, "systemctl restart postgresql; dpkg-reconfigure postgresql-15")  # Like an update.
    assert n1.machine.service("ActiveState", UNIT) == "inactive"
    assert sql(n1, STARTED) == started

    succeed(n1, UNDO, "y\n")
    assert n1.machine.service("ActiveState", UNIT) == "active"
    succeed(n1, f"systemctl stop postgresql {UNIT}; systemctl start postgresql")  # As a boot does.
    assert (state(n1), sql(n1, "TABLE carts")) == (before, "7")
    assert shipped.VIP not in succeed(n1, "ip address")


def test_a_server_becomes_a_cluster_and_fails_over(hosts):
    n1, n2, n3, _ = hosts
    _, content, parameters, _ = state(n1)
    with one_server.writing(n1.net, f"host={shipped.VIP},{n1.net.addresses['n1']}") as written:
        one_server.wait_for_an_order(n1)
        setup, code = begin(n1, SETUP, "y\n")
        for host in (n2, n3):
            succeed(host, JOIN, code)
        finish(setup)
        wait_until_whole([n1, n2, n3])
        assert sql(n1, "TABLE carts") == "7"
        one_server.wait_for_a_backup(n1)
        n1.net.cut("n1")
        primary = one_server.wait_for_role([n2, n3], "Leader")
        one_server.wait_for_an_order(primary)
    n1.net.heal()
    wait_until_whole([n1, n2, n3])
    assert set(written) - {"broken"} <= one_server.orders(primary)
    assert sql(primary, CONTENT) == content
    assert not one_server.differences(parameters, primary) - OF_THE_CLUSTER


def assert_is_a_copy(hosts, content=CONTENT):
    primary, copy = wait_until_whole(hosts[:3])[0], hosts[3]
    assert sql(copy, content) == sql(primary, content)
    assert one_server.orders(copy) == one_server.orders(primary)
    changed = one_server.differences(one_server.parameters(primary), copy) - OF_THE_CLUSTER
    assert not changed, changed


def test_a_second_site_is_promoted_and_restores(hosts):
    n1, _, _, n4 = hosts
    invite, setup = (re.sub(r" b[23]=\S+", "", line_of("standby-cluster", part))
                     for part in ("invite-cluster", "--standby-of"))
    invitation, code = begin(n1, invite)
    succeed(n4, setup, code)
    finish(invitation)
    wait_for(lambda: empty_machine.members(n4).get("b1", {}).get("State") == "streaming", "site")
    succeed(n4, line_of("standby-cluster", "promote-cluster"), "y\n")
    assert_is_a_copy(hosts)
    one_server.check_a_restore(n4)
    succeed(n4, f"{UNDO}; rm -r /var/lib/fast/*", "y\n")


def test_the_backups_give_a_copy_and_a_restore(hosts):
    primary, n4 = wait_until_whole(hosts[:3])[0], hosts[3]
    succeed(primary, "pgbatonctl pgbackrest check")  # This archives the newest WAL.
    succeed(n4, line_of("from-backup", "--copy"))
    wait_for(lambda: empty_machine.members(n4).get("s1", {}).get("Role") == "Leader", "copy")
    # The copy's own two roles have new passwords.
    assert_is_a_copy(hosts, CONTENT.replace("^pgbaton", "^(pgbaton|postgres|replicator)"))
    one_server.check_a_restore(primary)
