"""The three sources of `setup`, by the manual's lines, on machines with systemd and the package.

The tests run in their order. The server of n1 becomes a cluster, and gets a second site. After the
loss of the first site, the machines of the second one begin twice from its backups.
"""

import hashlib
import re
import subprocess
from concurrent import futures

import pytest
import yaml

import empty_machine
import install
import manual
import net
import one_server
import shipped
from empty_machine import wait_until_whole
from from_server_helpers import ALONE, CHECK, JOIN, OF_THE_CLUSTER, SETUP, STARTED, UNDO, state
from one_server import begin, finish, line_of, orders, sql, succeed
from waiting import wait_for

UNIT = "postgresql@15-main"
SECOND_SITE = ("b1", "b2", "b3")
SECOND_VIP = f"{net.SUBNET}51"
TTL = " --ttl 10"  # Six machines share the processors of this one.
AS_POSTGRES = " ".join(one_server.AS_POSTGRES)

# The orders grow, so the tests compare them by themselves.
DUMP = f"""
{AS_POSTGRES} pg_dumpall --exclude-database=shop
{AS_POSTGRES} pg_dump --create --no-unlogged-table-data --exclude-table-data='orders*' shop
"""
RULES = """
SELECT type, database, user_name, address, netmask, auth_method, options FROM pg_hba_file_rules
  WHERE user_name && '{all,app}' ORDER BY line_number;
SELECT map_name, sys_name, pg_username FROM pg_ident_file_mappings WHERE map_name <> 'pgbaton';
"""


class Host:
    """A whole machine, with the calls of an empty one. `name` is that of its present node."""

    run = empty_machine.Machine.run

    def __init__(self, machine, network):
        self.machine, self.name, self.net = machine, machine.name, network

    def popen(self, *command):
        return self.machine.popen(*command, stdin=subprocess.PIPE)


class Shop:
    """Fills Debian's server on `host`, and knows what each cluster with these data must have."""

    def __init__(self, host):
        succeed(host, f"chown postgres /srv/backup; systemctl stop {UNIT}")
        succeed(host, one_server.CONFIGURE)
        sql(host, one_server.FILL, "postgres")
        assert sql(host, """SHOW data_checksums; SELECT left(rolpassword, 3) FROM pg_authid
                            WHERE rolcanlogin ORDER BY rolname DESC""") == "off\n\nmd5"
        self.dump, self.rules = succeed(host, DUMP), sql(host, RULES)
        self.parameters = one_server.parameters(host)
        self.orders, self.config = set(), {}

    def assert_is_on(self, host, own_roles="pgbaton|pgbaton_replicator"):
        ignored = re.compile(
            rf"^(\\(un)?restrict|(CREATE|ALTER|COMMENT ON) ROLE ({own_roles}))\b.*\n", re.M)
        assert ignored.sub("", succeed(host, DUMP)) == ignored.sub("", self.dump)
        assert self.orders <= orders(host)
        assert not one_server.differences(self.parameters, host) - OF_THE_CLUSTER
        assert sql(host, RULES) == self.rules
        succeed(host, "psql -U app shop -c 'TABLE orders'")  # By pg_ident.

    def assert_is_recovered_on(self, host):
        self.assert_is_on(host, "pgbaton|pgbaton_replicator|postgres|replicator")


@pytest.fixture(name="site", scope="module")
def make_site(tmp_path_factory):
    names = (*install.NAMES, *SECOND_SITE)
    with install.new_machines(tmp_path_factory.mktemp("sources"), names, room=names) as site:
        yield site


@pytest.fixture(name="hosts", scope="module")
def make_hosts(site):
    package = install.find_package(install.PACKAGES)
    with futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda machine: install.install(machine, package), site.machines.values()))
    hosts = [Host(machine, site.net) for machine in site.machines.values()]
    for host in hosts[1:]:
        succeed(host, line_of("quickstart", "systemctl disable"))
    return hosts


@pytest.fixture(name="shop", scope="module")
def make_shop(hosts):
    return Shop(hosts[0])


@pytest.fixture(autouse=True)
def _show_journals(site):
    """Pytest shows them if the test fails."""
    yield
    for machine in site.machines.values():
        print(machine.run("journalctl", "--unit=pgbaton", "--lines=80", ok=None))


def config(host):
    return yaml.safe_load(succeed(host, "pgbatonctl show-config"))


def make_cluster(hosts, setup, join, typed):
    process, code = begin(hosts[0], setup + TTL, typed)
    for host in hosts[1:]:
        succeed(host, join, code)
    finish(process)


def fail_over_and_restore(hosts, vip):
    """Returns the new primary. The restore takes the whole cluster back, across the failover."""
    old, *others = wait_until_whole(hosts)
    one_server.wait_for_a_backup(old)
    with one_server.writing(old.net, f"host={vip}") as written:
        one_server.wait_for_an_order(old)
        old.net.cut(old.machine.name)
        one_server.wait_for_an_order(one_server.wait_for_role(others, "Leader"))
    old.net.heal()
    primary = wait_until_whole(hosts)[0]
    before = orders(primary)
    assert set(written) - {"broken"} <= before

    moment = sql(primary, "SELECT clock_timestamp()")
    sql(primary, "DROP TABLE orders, goods")
    # A restore needs a directory beside each tablespace.
    succeed(primary, "chgrp postgres /var/lib; chmod g+w /var/lib")
    [restore, *_] = manual.lines(manual.section("restore", "Restore the whole cluster"))
    succeed(primary, re.sub("'.*'", f"'{moment}'", manual.here(restore)), "y\n")
    assert [orders(host) for host in wait_until_whole(hosts)] == [before] * len(hosts)
    return primary


def empty(hosts):
    for host in hosts:
        succeed(host, f"{UNDO}; rm -rf /var/lib/fast/*", "y\n")


def test_debian_leaves_the_server_alone_until_it_is_given_back(hosts, shop):
    n1 = hosts[0]
    before = state(n1)
    succeed(n1, ALONE.replace("--tls", f"--vip {shipped.VIP}/24") + TTL)
    started = sql(n1, STARTED)
    succeed(n1, "systemctl restart postgresql; dpkg-reconfigure postgresql-15")  # Like an update.
    assert n1.machine.service("ActiveState", UNIT) == "inactive"
    n1.run("systemctl", "start", UNIT)  # This fails. The timer pg_dump@ tries it too.
    assert " online" in succeed(n1, "pg_lsclusters")
    assert "still running" in one_server.refuse(n1, "pg_dropcluster 15 main")
    assert sql(n1, STARTED) == started

    succeed(n1, UNDO, "y\n")
    assert n1.machine.service("ActiveState", UNIT) == "active"
    succeed(n1, f"systemctl stop postgresql {UNIT}; systemctl start postgresql")  # As a boot does.
    assert (state(n1), sql(n1, "TABLE carts")) == (before, "7")
    assert shipped.VIP not in succeed(n1, "ip address")
    shop.assert_is_on(n1)


def test_a_server_becomes_a_cluster_while_its_clients_write(hosts, shop):
    n1, first = hosts[0], hosts[:3]
    before = state(n1)
    with one_server.writing(n1.net, manual.here("host=10.0.0.1 sslmode=disable")) as written:
        one_server.wait_for_an_order(n1)
        succeed(n1, CHECK)
        assert state(n1) == before
        make_cluster(first, SETUP, JOIN, "y\n")
        assert wait_until_whole(first)[0] is n1
        one_server.wait_for_an_order(n1)
    assert written.count("broken") == 1
    assert sql(n1, "TABLE carts") == "7"
    shop.orders, shop.config = set(written) - {"broken"}, config(n1)
    shop.assert_is_on(n1)
    shop.assert_is_on(fail_over_and_restore(first, shipped.VIP))


def test_a_second_site_takes_over_when_the_first_is_lost(site, hosts, shop):
    first, second = hosts[:3], hosts[3:]
    invite, setup, join, promote = (line_of("standby-cluster", part) for part in (
        "invite-cluster b", "--standby-of", " join ", "promote-cluster"))
    invitation, code = begin(first[0], invite)
    make_cluster(second, setup, join, code)
    finish(invitation)
    leader = one_server.wait_for_role(second, "Standby Leader")
    primary = wait_until_whole(first)[0]
    sql(primary, "INSERT INTO orders DEFAULT VALUES")
    shop.orders = orders(primary)
    wait_for(lambda: all(orders(host) == shop.orders for host in second), "order on the other site")
    succeed(leader, "cat >/root/ca.crt", succeed(primary, "pgbatonctl tls authority"))
    succeed(primary, "pgbatonctl pgbackrest check")  # This archives the newest WAL.
    for host in first:
        site.machines.pop(host.name).stop()
        net.run("ip", "-n", site.net.prefix + host.name, "address", "flush", "dev", "eth0")

    succeed(leader, promote, "y\n")
    shop.assert_is_on(wait_until_whole(second)[0])
    shop.assert_is_on(fail_over_and_restore(second, SECOND_VIP))
    succeed(leader, f"psql 'host={SECOND_VIP} dbname=shop user=app password=old"
                    " sslmode=verify-full sslrootcert=/root/ca.crt' -c 'TABLE orders'")


def files(folder):
    return {path: path.is_file() and hashlib.sha256(path.read_bytes()).digest()
            for path in folder.rglob("*")}


def test_a_copy_for_staging_leaves_the_repository_as_it_is(site, hosts, shop):
    """The copy could write there. No other cluster runs, so each change would be the copy's."""
    s1, setup = hosts[3], line_of("from-backup", "--copy")
    empty(hosts[3:])
    before = files(site.folder / "backup")
    succeed(s1, f"{setup} --check")
    succeed(s1, setup)
    s1.name = "s1"
    wait_until_whole([s1])
    assert orders(s1) == shop.orders
    shop.assert_is_recovered_on(s1)
    assert "barman" not in sql(s1, "TABLE pg_replication_slots")

    sql(s1, "DELETE FROM orders; SELECT pg_switch_wal()")
    succeed(s1, "systemctl restart pgbaton")  # A stop waits for an archiver, if there is one.
    wait_until_whole([s1])
    empty([s1])
    assert files(site.folder / "backup") == before


def test_the_backups_give_the_lost_cluster_back_at_other_addresses(hosts, shop):
    new = hosts[3:]
    setup, join = (re.sub(r"(?<=\.)[123]\b", lambda last: str(int(last[0]) + 3),
                          line_of("from-backup", part)) for part in ("--lost", " join "))
    for host, name in zip(new, install.NAMES, strict=True):
        host.name = name
    make_cluster(new, f"{setup} --stanza ha", join, "y\n")  # The second site has a newer one.
    primary = wait_until_whole(new)[0]
    assert orders(primary) == shop.orders
    shop.assert_is_recovered_on(primary)
    now = config(primary)
    assert {key for key in shop.config if now.get(key) != shop.config[key]} <= {
        "postgresql", "slots", "auto_backup"}
    assert shop.config["slots"].items() <= now["slots"].items()
    assert shop.config["auto_backup"].items() <= now["auto_backup"].items()
    shop.assert_is_recovered_on(fail_over_and_restore(new, shipped.VIP))


def test_a_purge_leaves_a_postgresql_that_starts_and_takes_writes(hosts, shop):
    primary, *replicas = wait_until_whole(hosts[3:])
    data, before = sql(primary, "SHOW data_directory"), orders(primary)
    for host in (*replicas, primary):
        succeed(host, "apt-get purge --yes pgbaton")
    way_out = manual.lines(manual.section("install", "Remove pgbaton"))
    succeed(primary, f"{AS_POSTGRES} sh -e", "\n".join((f"cd {data}", *way_out)))
    assert orders(primary) == before
    shop.assert_is_recovered_on(primary)
    address = primary.net.addresses[primary.machine.name]
    with one_server.writing(primary.net, f"host={address} sslmode=require"):
        one_server.wait_for_an_order(primary)
