"""Whom the haproxy.cfg and the pgbouncer.ini of `setup` admit, and what their clients share."""

import contextlib
import os
import signal
import socket

import psycopg2
import psycopg2.errors
import pytest

import pooler
from empty_machine import empty_machines
from lab import PATIENCE, POSTGRES_PROGRAMS, READ_PORT, STATS_PORT, WRITE_PORT
from one_server import AS_POSTGRES, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

LOGIN = "user=postgres dbname=postgres"


@pytest.fixture(name="machines", scope="module")
def two_clusters_of_one_node():
    with empty_machines(["plain", "pooled"]) as machines:
        for name, options in (("plain", ""), ("pooled", "--pgbouncer")):
            succeed(machines[name], f"pgbatonctl setup {name}={address(machines[name])} {options}")
        wait_for((machines["pooled"].root / "var/lib/postgresql/databases.ini").exists, "databases")
        yield machines


def address(machine):
    return machine.net.addresses[machine.name]


def password(machine):
    return machine.settings()["postgresql"]["authentication"]["superuser"]["password"]


def connect(machine, port):
    """A session from the machine itself, or None."""
    with machine.net.inside(machine.name), contextlib.suppress(psycopg2.OperationalError):
        session = psycopg2.connect(f"host=127.0.0.1 port={port} {LOGIN}",
                                   password=password(machine), connect_timeout=int(PATIENCE))
        session.autocommit = True
        return session
    return None


def ask(session, query):
    with session.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchone()[0] if cursor.description else None


def open_ports(machine):
    """Those of the proxies that another machine reaches."""
    def is_open(port):
        with machine.net.inside("client"), socket.socket() as connection:
            return connection.connect_ex((address(machine), port)) == 0

    return set(filter(is_open, (WRITE_PORT, READ_PORT, STATS_PORT, pooler.PORT)))


@contextlib.contextmanager
def running(machine, port, *command):
    process = machine.popen("sh", "-c", 'exec "$@" >>/var/log/proxies 2>&1', "-", *command)
    try:
        wait_for(lambda: connect(machine, port), f"session at port {port}").close()
        yield
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.communicate()
        print((machine.root / "var/log/proxies").read_text()[-3000:])


def haproxy(machine):
    return running(machine, WRITE_PORT, "haproxy", "-db", "-f", "/etc/pgbaton/haproxy.cfg")


def pgbouncer(machine, program="pgbouncer"):
    succeed(machine, "mkdir -p /etc/pgbouncer; rm -f /run/postgresql/pgbouncer.pid;"
            " cat >/etc/pgbouncer/userlist.txt", f'"postgres" "{password(machine)}"\n')
    return running(machine, pooler.PORT, *AS_POSTGRES, program, "/etc/pgbaton/pgbouncer.ini")


def assert_sessions_share_nothing(machine):
    """A pool of transactions gives the second client the server connection of the first."""
    with contextlib.closing(connect(machine, pooler.PORT)) as first, \
            contextlib.closing(connect(machine, pooler.PORT)) as second:
        for _ in range(3):
            ask(first, "DEALLOCATE ALL; PREPARE s_1 AS SELECT 'first'; SET search_path = first")
            with pytest.raises(psycopg2.errors.InvalidSqlStatementName):
                ask(second, "EXECUTE s_1")
            assert ask(second, "SHOW search_path") != "first"


def test_the_files_of_a_plain_setup_admit_only_their_own_machine(machines):
    with haproxy(machines["plain"]), pgbouncer(machines["plain"]):
        assert open_ports(machines["plain"]) == set()


def test_each_client_keeps_its_own_session_in_the_pgbouncer_of_a_plain_setup(machines):
    machine = machines["plain"]
    with haproxy(machine), pgbouncer(machine), contextlib.ExitStack() as stack:
        assert_sessions_share_nothing(machine)
        # PgBouncer's default pool has 20 connections.
        sessions = [stack.enter_context(contextlib.closing(connect(machine, pooler.PORT)))
                    for _ in range(22)]
        for number, session in enumerate(sessions):
            ask(session, f"PREPARE s_1 AS SELECT {number}")
        assert [ask(session, "EXECUTE s_1") for session in sessions] == list(range(22))


def test_transaction_pooling_never_runs_the_statement_of_another_client(machines):
    with pgbouncer(machines["pooled"]):
        assert open_ports(machines["pooled"]) == {pooler.PORT}
        assert_sessions_share_nothing(machines["pooled"])
        said = machines["pooled"].run("pgbatonctl", "check", "-f", "json")[1]
        assert "pooler_by_hand" in said and "pooler_mixes_statements" not in said


@pytest.mark.parametrize("version", pooler.VERSIONS)
def test_a_newer_pgbouncer_still_serves_the_prepared_statements_of_drivers(machines, version):
    machine = machines["pooled"]
    with pgbouncer(machine, pooler.program(version)):
        assert_sessions_share_nothing(machine)
        said = succeed(
            machine, f"PGPASSWORD={password(machine)} {POSTGRES_PROGRAMS}/pgbench -n -M prepared"
            f" -c 4 -t 50 -f - 'host=127.0.0.1 port={pooler.PORT} {LOGIN}'", "SELECT 1")
        assert "actually processed: 200/200" in said


def test_a_proxy_machine_opens_its_ports_but_not_its_statistics():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        machine = machines["n1"]
        shared = address(machine).rpartition(".")[0] + ".51/24"
        succeed(machine, f"pgbatonctl setup n1={address(machine)} --proxy-vip {shared}")
        machine.popen("haproxy", "-db", "-q", "-f", "/etc/pgbaton/haproxy.cfg")
        wait_for(lambda: open_ports(machine) >= {WRITE_PORT, READ_PORT}, "open ports")
        assert STATS_PORT not in open_ports(machine)
