"""The watcher of `pgbouncer enable`, with the PgBouncer of Debian 13 and a script for systemd.

The tests share one cluster, and build on each other. `make e2e-pooling` has the other causes, and
the real systemd.
"""

import contextlib
import sys
import time

import psycopg2
import pytest

import net
import systemctl
from empty_machine import empty_machines, members, read_code, wait_until_whole
from host import PATIENCE
from lab import POSTGRES_PORT, REST_PORT, ROOT
from one_server import finish, sql, succeed
from waiting import wait_for

sys.path.append(str(ROOT / "tests/bench"))

import pgbouncers  # noqa: E402

pytestmark = pytest.mark.rotates

NAMES = ("n1", "n2", "n3")


@pytest.fixture(name="nodes", scope="module")
def make_nodes():
    """The first two are replicas with a PgBouncer, and the last one is the primary."""
    with empty_machines(NAMES) as machines:
        first, *others = machines.values()
        systemctl.install(first.programs, pgbouncers.SERVICES, pgbouncers.WAS_DISABLED)
        setup = first.popen("pgbatonctl", "setup", "--ttl", "20",
                            *(f"{name}={first.net.addresses[name]}" for name in NAMES))
        code = read_code(setup)
        for machine in others:
            succeed(machine, f"pgbatonctl join {first.net.addresses['n1']}", f"{code}\n")
        finish(setup)
        primary, *replicas = wait_until_whole([first, *others])
        sql(primary, "CREATE ROLE app LOGIN PASSWORD 'secret'", "postgres")
        for machine in replicas:
            pgbouncers.install(machine)
            succeed(machine, "pgbatonctl pgbouncer enable")
            wait_until_whole([first, *others])
        try:
            yield [*replicas, primary]
        finally:
            for machine in replicas:
                print(machine.name, (machine.root / pgbouncers.WATCH_LOG).read_text())


def connect(*machines):
    network = machines[0].net
    with network.inside("client"):
        return contextlib.closing(psycopg2.connect(
            host=",".join(network.addresses[machine.name] for machine in machines), port=6432,
            user="app", password="secret", dbname="postgres", connect_timeout=int(PATIENCE)))


def write(session):
    session.cursor().execute("SELECT pg_current_xact_id()")
    session.commit()
    return session.info.host


def writes_through(*machines):
    """The address of the PgBouncer that has served, or the error."""
    try:
        with connect(*machines) as session:
            return write(session)
    except psycopg2.Error as error:
        return str(error)


def address(machine):
    return machine.net.addresses[machine.name]


def declined_switchover(primary, candidate):
    return primary.run("pgbatonctl", "switchover", "--leader", primary.name, "--candidate",
                       candidate.name, "--scheduled", "now", stdin="n\n")[1]


@contextlib.contextmanager
def in_a_transaction_at_a_crowded_primary(machine, primary):
    """A kernel whose accept queue is full drops each SYN, and the open connections work."""
    with connect(machine) as session:
        session.cursor().execute("SELECT pg_current_xact_id()")
        net.run("ip", "netns", "exec", primary.net.prefix + primary.name, "iptables", "-w", "-A",
                "INPUT", "-p", "tcp", "--syn", "--dport", str(POSTGRES_PORT), "-s",
                address(machine), "-j", "DROP")
        try:
            sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename ="
                         f" 'pgbaton_pooler' AND client_addr = '{address(machine)}'", "postgres")
            yield session
        finally:
            machine.net.heal()
    wait_for(lambda: writes_through(machine) == address(machine), "write after the overload")


def assert_it_stays_open(machine, meanwhile=lambda: None):
    """For twice the watcher's patience."""
    end = time.monotonic() + 20
    while time.monotonic() < end:
        assert (machine.root / pgbouncers.PORT_FILE).read_text() == ""
        meanwhile()
        time.sleep(0.2)


def test_a_primary_that_takes_no_new_connections_costs_no_session(nodes):
    machine, _, primary = nodes
    with in_a_transaction_at_a_crowded_primary(machine, primary) as session:
        assert_it_stays_open(machine)
        assert write(session) == address(machine)


def test_working_connections_keep_the_port_open_until_they_are_cut_too(nodes):
    machine, _, primary = nodes
    with in_a_transaction_at_a_crowded_primary(machine, primary) as session:
        machine.net.cut_port(primary.name, machine.name, REST_PORT)
        assert_it_stays_open(machine, lambda: session.cursor().execute("SELECT"))
        machine.net.cut_port(primary.name, machine.name, POSTGRES_PORT)
        wait_for(lambda: "could not reach the leader" in
                 (machine.root / pgbouncers.PORT_FILE).read_text(), "closed port")


def test_a_second_heading_in_the_local_settings_is_reported_and_refused_with_its_line(nodes):
    machine, _, primary = nodes
    folder = machine.root / "etc/pgbouncer"
    local, more = folder / "pgbaton-local.ini", folder / "my.ini"
    before = local.read_text()
    local.write_text(f"{before};[pgbouncer]\n  [pgbouncer]\r\nmax_client_conn = 500\n")
    place = "line 3 of /etc/pgbouncer/pgbaton-local.ini repeats the"
    status, said = machine.run("pgbatonctl", "pgbouncer", "enable", "--force")
    assert status == 1 and f"{place} section header [pgbouncer]" in said, said
    warning = f"{place} section header [pgbouncer]"
    wait_for(lambda: warning in " ".join(primary.run("pgbatonctl", "list")[1].split()), "warning")
    assert writes_through(machine) == address(machine)

    more.write_text("[pgbouncer]\n%include /etc/pgbouncer/my.ini\n")
    local.write_text(f"{before}%include /etc/pgbouncer/my.ini \n")
    assert "line 1 of /etc/pgbouncer/my.ini" in machine.run("pgbatonctl", "pgbouncer", "enable")[1]
    more.write_text("max_client_conn = 500\n[users]\n;[pgbouncer]\n")
    succeed(machine, "pgbatonctl pgbouncer enable")
    wait_for(lambda: "header" not in primary.run("pgbatonctl", "list")[1], "end of the warning")
    assert writes_through(machine) == address(machine)


def test_a_pgbouncer_without_its_daemon_closes_its_port_when_the_primary_changes(nodes):
    stale, other, primary = nodes
    with connect(stale, other) as session:
        succeed(stale, "systemctl stop pgbaton")
        assert write(session) == address(stale)
        warning = (f"the daemon on {stale.name} is stopped, so PgBouncer on that node will not"
                   " follow")
        wait_for(lambda: warning in declined_switchover(primary, other), "warning")
        wait_for(lambda: members(other).get(other.name, {}).get("Role") == "Leader" or
                 primary.run("pgbatonctl", "switchover", "--candidate", other.name,
                             "--force")[0] == 0, "switchover")
        wait_for(lambda: writes_through(stale, other) == address(other), "write by the next host")
        with pytest.raises(psycopg2.Error):
            write(session)
        assert session.closed
    assert f"while {other.name} was the leader" in (stale.root / pgbouncers.PORT_FILE).read_text()
    wait_for(lambda: "pooler_port_closed" in stale.run("pgbatonctl", "check", "-f", "json")[1],
             "finding")


def test_the_port_stays_closed_through_restarts_and_opens_with_the_daemon(nodes):
    stale, other, _ = nodes
    succeed(stale, f"systemctl restart {pgbouncers.WATCH_UNIT}")
    succeed(stale, f"systemctl restart {pgbouncers.UNIT}")
    assert "Connection refused" in writes_through(stale)
    succeed(stale, "systemctl enable --now pgbaton")
    wait_for(lambda: writes_through(stale, other) == address(stale), "write by the first host")


def test_disable_needs_no_daemon(nodes):
    stale = nodes[0]
    succeed(stale, "systemctl stop pgbaton")
    assert "No daemon is running here" in succeed(stale, "pgbatonctl pgbouncer disable")
    assert "pgbouncer" not in stale.settings()
    for folder in ("etc/pgbouncer", "etc/systemd/system", "run", "var/lib/postgresql"):
        left = [path.name for path in (stale.root / folder).iterdir()]
        assert not {"pgbaton.ini", pgbouncers.WATCH_UNIT, "pgbaton-pgbouncer", "pgbouncer",
                    "pgbouncer.service.d"} & set(left), left
