"""The HAProxy and the PgBouncers that the last release has set up keep working with this build."""

import contextlib
import os
import re
import signal
import sys

import psycopg2
import pytest

import manual
import one_server
import repository as repositories
import shipped
import systemctl
from empty_machine import members, wait_until_whole
from from_server_helpers import STARTED
from host import PATIENCE
from lab import READ_PORT, ROOT, WRITE_PORT
from one_server import begin, finish, sql, succeed
from release import NEWEST
from upgrade_setup_helpers import install_release, install_this_build
from waiting import wait_for

sys.path.append(str(ROOT / "tests/bench"))

import pgbouncers  # noqa: E402

pytestmark = [
    pytest.mark.rotates,
    pytest.mark.parametrize("release", [NEWEST], ids=str),
]

POOL_PORT = 6432
PROXY_HOST = "127.0.0.1"  # HAProxy runs on the client, and its file binds to localhost.
HAPROXY_FILE = "etc/pgbaton/haproxy.cfg"
POOLER_FILES = ("etc/pgbouncer/pgbaton.ini", "etc/pgbouncer/pgbaton-local.ini",
                "etc/systemd/system/pgbouncer.service.d/pgbaton.conf", pgbouncers.PID_FILE)


def address(machine):
    return machine.net.addresses[machine.name]


def set_up(nodes, release):
    """The cluster of the quick start, with the role `app` and its table."""
    repositories.skip_unless_it_knows_postgresql()
    for machine in nodes:
        install_release(machine, release)
    setup, code = begin(nodes[0], " ".join([*shipped.setup_command(), "--ttl", "10"]))
    for machine in nodes[1:]:
        succeed(machine, manual.here("pgbatonctl join 10.0.0.1"), code)
    finish(setup)
    sql(wait_until_whole(nodes)[0], """CREATE ROLE app LOGIN PASSWORD 'secret';
                                       CREATE DATABASE shop OWNER app;
                                       \\c shop
                                       CREATE TABLE orders (id serial);
                                       ALTER TABLE orders OWNER TO app""", "postgres")


def upgrade(machine, nodes):
    """PostgreSQL runs on."""
    started = sql(machine, STARTED, "postgres")
    install_this_build(machine)
    version = succeed(machine, "pgbaton --version").split()[1]
    succeed(machine, """read -r pid </run/pgbaton.pid; kill -KILL $pid
                        tail --pid=$pid --sleep-interval=0.05 -f /dev/null
                        systemctl enable --now pgbaton""")
    wait_for(lambda: re.search(rf"{machine.name}: pgbaton {re.escape(version.split('+')[0])}",
                               machine.run("pgbatonctl", "version", "ha")[1]), "new daemon")
    wait_until_whole(nodes)
    assert sql(machine, STARTED, "postgres") == started


def switch_to(machine, nodes):
    succeed(machine, f"pgbatonctl switchover --candidate {machine.name} --force")
    assert wait_until_whole(nodes)[0] is machine


def connect(network, host, port, password="secret"):
    with network.inside("client"):
        session = psycopg2.connect(host=host, port=port, user="app", password=password,
                                   dbname="shop", sslmode="require", connect_timeout=int(PATIENCE))
    session.autocommit = True
    return session


def order(session):
    """Returns the address of the server that has taken it."""
    with session.cursor() as cursor:
        cursor.execute("INSERT INTO orders DEFAULT VALUES RETURNING host(inet_server_addr())")
        return cursor.fetchone()[0]


def server_behind(network, host, port, **login):
    """The address of the server that a new session reaches, or None."""
    with (contextlib.suppress(psycopg2.OperationalError),
          contextlib.closing(connect(network, host, port, **login)) as session,
          session.cursor() as cursor):
        cursor.execute("SELECT host(inet_server_addr())")
        return cursor.fetchone()[0]
    return None


# --- HAProxy. ---


@contextlib.contextmanager
def haproxy(network, file):
    process = network.popen("client", ["haproxy", "-db", "-q", "-f", str(file)])
    try:
        yield
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def wait_until_it_leads(primary, *replicas):
    """Port 5000 leads to the primary, and port 5001 to each replica and nowhere else."""
    network, here = primary.net, PROXY_HOST
    wait_for(lambda: server_behind(network, here, WRITE_PORT) == address(primary), "primary")
    wait_for(lambda: {server_behind(network, here, READ_PORT) for _ in range(2 * len(replicas))}
             == set(map(address, replicas)), "replicas")


def test_the_haproxy_file_of_the_release_leads_to_this_build_and_gets_its_members(release):
    with one_server.machines("n1", "n2", "n3", "n4") as (*nodes, new):
        n1, n2, n3 = nodes
        network, file = n1.net, n1.root / HAPROXY_FILE
        set_up(nodes, release)
        written = file.read_text()
        with haproxy(network, file):
            primary, *replicas = wait_until_whole(nodes)
            wait_until_it_leads(primary, *replicas)
            with contextlib.closing(connect(network, PROXY_HOST, WRITE_PORT)) as session:
                for machine in (*replicas, primary):
                    upgrade(machine, nodes)
                    assert order(session) == address(primary)
            switch_to(replicas[0], nodes)
            wait_until_it_leads(*wait_until_whole(nodes))
        assert file.read_text() == written

        adding, code = begin(n1, f"pgbatonctl member add n4={address(new)}")
        succeed(new, f"pgbatonctl join {address(n1)}", code)
        finish(adding)
        added = re.sub(
            r" *server n3 .*\n",
            lambda line: line[0] + line[0].replace(f"n3 {address(n3)}:", f"n4 {address(new)}:"),
            written)
        assert file.read_text() == added != written
        with haproxy(network, file):
            wait_until_whole([*nodes, new])
            switch_to(new, [*nodes, new])
            wait_until_it_leads(new, *nodes)

        succeed(n2, "systemctl stop pgbaton")
        wait_for(lambda: members(n1)["n2"]["State"] != "streaming", "news of the stop")
        succeed(n1, "pgbatonctl member remove n2 --force")
        assert file.read_text() == re.sub(r" *server n2 .*\n", "", added)
        with haproxy(network, file):
            wait_until_it_leads(new, n1, n3)


# --- PgBouncer. ---


def pooler_files(nodes):
    """The last one has the pid, so it shows a restart."""
    return [(machine.root / name).read_text() for machine in nodes for name in POOLER_FILES]


def test_the_pgbouncers_of_the_release_serve_through_the_upgrade_and_follow_this_build(release):
    with one_server.machines("n1", "n2", "n3") as nodes, contextlib.ExitStack() as stack:
        network = nodes[0].net
        systemctl.install(nodes[0].programs, pgbouncers.SERVICES, pgbouncers.WAS_DISABLED)
        set_up(nodes, release)
        for machine in nodes:
            pgbouncers.install(machine)
            succeed(machine, "pgbatonctl pgbouncer enable")
            primary, *replicas = wait_until_whole(nodes)
        written = pooler_files(nodes)
        sessions = [
            stack.enter_context(contextlib.closing(connect(network, address(machine), POOL_PORT)))
            for machine in nodes]

        def assert_all_reach(server):
            """The old sessions see no error, and new ones get in."""
            assert {order(session) for session in sessions} == {address(server)}
            for machine in nodes:
                assert server_behind(network, address(machine), POOL_PORT) == address(server)

        upgrade(replicas[0], nodes)
        assert_all_reach(primary)
        # The daemons of two releases lead their PgBouncers together, in both directions.
        for machine in (replicas[0], primary):
            switch_to(machine, nodes)
            assert_all_reach(machine)
        for machine in (replicas[1], primary):
            upgrade(machine, nodes)
            assert_all_reach(primary)
        primary = replicas[1]
        switch_to(primary, nodes)
        assert_all_reach(primary)
        assert pooler_files(nodes) == written
        warnings = primary.run("pgbatonctl", "check", "--quiet")[1]
        assert "pgbouncer" not in warnings.lower(), warnings

        # The role of the release still looks up passwords.
        sql(primary, "ALTER ROLE app PASSWORD 'other'")
        for host in map(address, nodes):
            assert server_behind(network, host, POOL_PORT, password="other") == address(primary)
            assert server_behind(network, host, POOL_PORT) is None

        # This build knows the files and the role for its own.
        stack.close()
        for machine in nodes:
            succeed(machine, "pgbatonctl pgbouncer disable")
            wait_until_whole(nodes)
            assert "pgbouncer" not in machine.settings()
            assert not [name for name in POOLER_FILES if (machine.root / name).exists()]
        assert sql(primary, "SELECT to_regrole('pgbaton_pooler')", "postgres") == ""
