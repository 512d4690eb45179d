"""What the daemons do for the clients of a PgBouncer that has the settings of `pgbouncer enable`.

The clients have the defaults of driver and kernel, so a session that nobody ends waits for hours.
"""

import contextlib
import os
import pathlib
import select
import signal

import psycopg2
import psycopg2.extras
import pytest

import pooler
from lab import PATIENCE, POSTGRES_PORT, Lab
from router import VIP6, add_ipv6, put_behind_router, run
from shipped import VIP

pytestmark = pytest.mark.rotates


@pytest.fixture(name="cluster", scope="module")
def enabled_cluster():
    # A busy machine must not end the lease while a test has frozen a daemon.
    with Lab(outsiders=("router",), dcs={"ttl": 20, "primary_start_timeout": 0}) as lab:
        put_behind_router(lab)
        add_ipv6(lab)
        for node in lab.nodes.values():
            node.change_settings({"vip": [f"{VIP}/24", f"{VIP6}/64"],
                                  "postgresql": {"listen": f"*:{POSTGRES_PORT}"}})
        pooler.start_enabled(lab)
        yield lab


@pytest.fixture(name="lab", params=pooler.VERSIONS)
def lab_with_pgbouncers(cluster, request):
    cluster.recover()
    with pooler.pgbouncers(cluster, request.param):
        for address in (VIP, VIP6, *(node.address for node in cluster.nodes.values())):
            cluster.wait_for(lambda: cluster.try_sql(pooler.as_role(address), "SELECT 1"), address)
        yield cluster


def begin_login(lab, address=VIP, where="client"):
    with lab.net.inside(where):
        return psycopg2.connect(pooler.as_role(address), async_=True)


def log_in(lab, address=VIP, where="client"):
    session = begin_login(lab, address, where)
    psycopg2.extras.wait_select(session)
    return session


def begin_waiting_login(lab, name):
    """That node's PgBouncer has paused the database, so it does not look the password up. A daemon
    would end a pause of the whole PgBouncer."""
    session = begin_login(lab)

    def waits():
        assert session.poll() != psycopg2.extensions.POLL_OK
        return "postgres|pgbaton_pooler|0|1|" in pooler.console(lab, name, "SHOW POOLS")

    lab.wait_for(waits, "the login in the queue")
    return session


def has_failed(session):
    """It sends nothing, as a client that waits for an answer."""
    if not session.closed and select.select([session], [], [], 0)[0]:
        try:
            session.poll()
        except psycopg2.DatabaseError:
            return True
    return bool(session.closed)


def wait_until_all_fail(lab, sessions):
    for name, session in sessions.items():
        lab.wait_for(lambda: has_failed(session), f"the error of this client: {name}")
        session.close()


def test_when_all_nodes_stop_each_client_of_the_address_gets_its_error(lab):
    primary = lab.wait_for_primary()
    lab.sql(primary, f"CREATE TABLE queued (); GRANT ALL ON queued TO {pooler.ROLE}")
    run(lab, "client", "iptables -w -A INPUT -m conntrack --ctstate INVALID -j DROP")
    sessions = {"idle": log_in(lab), "IPv6": log_in(lab, VIP6), "NAT": log_in(lab, where="behind"),
                "on the primary": log_in(lab, where=primary), "queued": log_in(lab)}
    pooler.console(lab, primary, "PAUSE postgres")
    cursor = sessions["queued"].cursor()
    cursor.execute("INSERT INTO queued DEFAULT VALUES")
    lab.wait_for(lambda: "|waiting|" in pooler.console(lab, primary, "SHOW CLIENTS"), "the queue")
    sessions["login"] = begin_waiting_login(lab, primary)

    # Without successors the address cannot reach another node, whose kernel would answer.
    for name in [*lab.replicas(), primary]:
        lab.signal_daemon(name, signal.SIGTERM)
    assert [node.daemon.wait(PATIENCE) for node in lab.nodes.values()] == [0, 0, 0]
    wait_until_all_fail(lab, sessions)

    lab.recover()
    pooler.console(lab, primary, "RESUME postgres")
    way = pooler.as_role(lab.nodes[primary].address)
    assert lab.wait_for(lambda: lab.try_sql(way, "SELECT count(*) FROM queued"), way) == [(0,)]
    lab.sql(None, "DROP TABLE queued")


def test_a_login_that_came_after_the_last_report_gets_its_error_from_the_next_holder(lab):
    old = lab.wait_for_primary()
    pooler.console(lab, old, "PAUSE postgres")
    with contextlib.ExitStack() as stack:
        lab.signal_daemon(old, signal.SIGSTOP)
        stack.callback(lab.signal_daemon, old, signal.SIGCONT)
        pooler.console(lab, old, "SET tcp_keepidle = 600")  # However late the daemon wakes.
        login = begin_waiting_login(lab, old)
        lab.kill_postmaster(old)
        lab.wait_for(lambda: VIP not in run(lab, old, "ip addr"), "the guard's part")
    lab.wait_for_another_primary(old)
    wait_until_all_fail(lab, {"login": login})


def test_a_primary_that_has_lost_its_majority_ends_the_sessions_that_pgbouncer_gave_up(lab):
    """The daemon runs on, and nobody takes the address. PgBouncer's keepalives get no answer."""
    primary = lab.wait_for_primary()
    sessions = {"IPv4": log_in(lab), "IPv6": log_in(lab, VIP6)}
    for name in lab.replicas():
        lab.net.cut(name)
    wait_until_all_fail(lab, sessions)
    assert VIP not in run(lab, primary, "ip addr") and lab.nodes[primary].is_running()


def process_state(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(") ", 1)[1][0]
    return "X"


def test_after_a_killed_child_only_the_open_transaction_fails(lab):
    """The postmaster ends late, as it does while a child dumps its core."""
    old = lab.wait_for_primary()
    postmaster = lab.nodes[old].postmaster()
    pids = dict(lab.sql(old, "SELECT backend_type, pid FROM pg_stat_activity"))
    sessions = [log_in(lab, node.address) for node in lab.nodes.values() for _ in range(3)]
    in_transaction = log_in(lab, lab.nodes[lab.replicas()[0]].address)
    begun = in_transaction.cursor()
    begun.execute("BEGIN")
    psycopg2.extras.wait_select(in_transaction)
    logs = [lab.dir / f"pgbouncer-{name}.log" for name in lab.nodes]
    pauses = {log: log.read_text().count("PAUSE command") for log in logs}

    def signal_if_alive(pid, number):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)

    os.kill(pids["background writer"], signal.SIGSTOP)
    os.kill(pids["walwriter"], signal.SIGKILL)
    # The postmaster signals this child after the sessions.
    lab.wait_for(lambda: process_state(pids["checkpointer"]) == "X", "the crash")
    with contextlib.ExitStack() as stack:
        for pid in (postmaster, pids["background writer"]):
            signal_if_alive(pid, signal.SIGSTOP)
            stack.callback(signal_if_alive, pid, signal.SIGCONT)
        lab.wait_for(lambda: process_state(postmaster) in "TZX", "the signal")
        stands_still = process_state(postmaster) == "T"  # After 5 s it would have ended by itself.
        for log, before in pauses.items():
            lab.wait_for(lambda: log.read_text().count("PAUSE command") > before, log.name)
        assert not stands_still or process_state(postmaster) == "T", "the pause came after its end"
        cursors = [session.cursor() for session in sessions]
        for cursor in cursors:
            cursor.execute("SELECT pg_is_in_recovery()")

    wait_until_all_fail(lab, {"in a transaction": in_transaction})
    for cursor in cursors:
        psycopg2.extras.wait_select(cursor.connection)
        assert cursor.fetchall() == [(False,)]
        cursor.connection.close()


def greeting(lab, address, port=pooler.PORT):
    """What a new client is told, and the time zone in which its statements run."""
    with contextlib.closing(lab.connect(pooler.as_role(address, port))) as session:
        told = {name: session.get_parameter_status(name)
                for name in ("server_version", "TimeZone", "DateStyle", "IntervalStyle")}
        cursor = session.cursor()
        cursor.execute("SHOW TimeZone")
        return {**told, "runs in": cursor.fetchone()[0]}


def wait_until_all_tell(lab, name, value):
    """Two clients ask each PgBouncer. The first one after a reload may get the new value from its
    server connection, although the pool still has the old one."""

    def tell_the_same():
        # A login of PgBouncer that begins in the instant of a RECONNECT is broken off.
        with contextlib.suppress(psycopg2.OperationalError):
            direct = greeting(lab, VIP, POSTGRES_PORT)
            return direct[name] == value and all(
                greeting(lab, node.address) == direct for node in [*lab.nodes.values()] * 2)
        return False

    lab.wait_for(tell_the_same, f"{name} = {value} at both ports")


def test_new_clients_are_told_what_the_primary_tells_them(lab):
    def set_parameters(**parameters):
        lab.patch_config({"postgresql": {"parameters": parameters}})

    def wait_until_noted(words):
        for node in lab.nodes.values():
            file = node.home / "greeting"
            lab.wait_for(lambda: file.exists() and words in file.read_text(), f"{words} in {file}")

    name = lab.replicas()[0]
    log = lab.dir / f"pgbouncer-{name}.log"
    zone = greeting(lab, VIP, POSTGRES_PORT)["TimeZone"]
    wait_until_noted(f"TimeZone = {zone}")
    before = log.read_text().count("RECONNECT command")
    bystander = lab.connect(pooler.as_role(lab.nodes[name].address))

    lab.ctl("edit-config", "--force", "-p", "timezone=Asia/Tokyo")
    wait_until_all_tell(lab, "TimeZone", "Asia/Tokyo")
    wait_until_noted("Asia/Tokyo")

    # Neither this reload nor this start is a reason to reconnect.
    set_parameters(work_mem="5MB")
    lab.kill_daemon(name)
    lab.recover()
    lab.sql(None, f"ALTER ROLE {pooler.ROLE} SET IntervalStyle = iso_8601")
    wait_until_all_tell(lab, "IntervalStyle", "iso_8601")
    assert log.read_text().count("RECONNECT command") - before == 2

    # The daemon's own sessions set DateStyle, and this daemon misses the change.
    lab.kill_daemon(name)
    set_parameters(datestyle="iso, ymd")
    lab.wait_for(lambda: greeting(lab, VIP, POSTGRES_PORT)["DateStyle"] == "ISO, YMD", "the reload")
    lab.start(name)
    wait_until_all_tell(lab, "DateStyle", "ISO, YMD")

    bystander.cursor().execute("SELECT")
    bystander.close()
    lab.sql(None, f"ALTER ROLE {pooler.ROLE} RESET ALL")
    set_parameters(timezone=None, datestyle=None, work_mem=None)
    wait_until_all_tell(lab, "TimeZone", zone)
