"""Logins through HAProxy, and transactions through a client's PgBouncer, while the primary changes.

The cluster is that of the quick start. test_haproxy_file.py has the rare cases of the file.
"""

import concurrent.futures
import contextlib
import os
import re
import signal
import subprocess
import threading

import psycopg2
import pytest

import pooler
import shipped
from haproxy_helpers import servers
from lab import PASSWORD, PATIENCE, USER, WRITE_PORT, dsn, own_by_postgres
from quick_start import QuickStartLab
from switchover import switch_over

pytestmark = pytest.mark.rotates

WRITE = "SELECT pg_current_xact_id()"


@pytest.fixture(name="whole_lab", scope="module")
def cluster_of_the_quick_start():
    with QuickStartLab() as lab:
        lab.set_up()
        yield lab


def proxied(lab):
    return dsn(lab.net.addresses["client"], WRITE_PORT)


def holds_logins(lab):
    return servers(lab)["waiting", "not-yet1"]["status"] == "UP"


@contextlib.contextmanager
def haproxy(lab):
    with lab.haproxy():
        lab.wait_for(lambda: not holds_logins(lab), "HAProxy that knows the primary")
        yield


@contextlib.contextmanager
def configured(lab, key, value):
    def set_to(new):
        lab.ctl("edit-config", "--force", "--set", f"{key}={new}", on=lab.wait_for_primary())
        lab.wait_until_applied()

    set_to(value)
    try:
        yield
    finally:
        lab.recover()
        set_to("null")


@contextlib.contextmanager
def logins(lab):
    """Four clients log in again and again. Each login must succeed, and lead to a primary."""
    done, counts = threading.Event(), [0] * 4

    def work(number):
        while not done.wait(0.03):
            with contextlib.closing(lab.connect(proxied(lab), patience=int(PATIENCE))) as session:
                assert session.get_parameter_status("in_hot_standby") in ("off", None)
            counts[number] += 1

    def wait_until_all_go_on():
        before = list(counts)
        lab.wait_for(lambda: any(call.done() for call in calls)
                     or all(new > old for new, old in zip(counts, before)), "new logins")

    with concurrent.futures.ThreadPoolExecutor(len(counts)) as threads:
        calls = [threads.submit(work, number) for number in range(len(counts))]
        try:
            wait_until_all_go_on()
            yield
            wait_until_all_go_on()
        finally:
            done.set()
    for call in calls:
        call.result()


@pytest.mark.parametrize("change", [switch_over, pooler.restart, pooler.stop])
def test_no_login_fails_in_a_planned_change(lab, change):
    with haproxy(lab), logins(lab):
        change(lab)


def assert_a_login_waits(lab, cause):
    """A login that begins when HAProxy knows of the loss must reach a node that writes. If the next
    primary was quicker than this test, the cause is repeated."""

    def waits_that_ended():
        return servers(lab)["waiting", "not-yet1"]["chkdown"]

    def a_login_has_waited():
        lab.recover()
        lab.wait_until_synchronous()
        lab.wait_for(lambda: not holds_logins(lab), "HAProxy that knows the primary")
        before = waits_that_ended()
        call = thread.submit(cause, lab)
        lab.wait_for(lambda: holds_logins(lab) or waits_that_ended() != before, "the loss")
        assert lab.sql(proxied(lab), WRITE)
        call.result()
        return servers(lab)["waiting", "again"]["stot"] != "0"

    with haproxy(lab), concurrent.futures.ThreadPoolExecutor(1) as thread:
        lab.wait_for(a_login_has_waited, "a login that has waited")


def kill_the_postmaster(lab):
    lab.kill_postmaster(lab.wait_for_primary())


def kill_a_child(lab):
    with contextlib.closing(lab.connect(None)) as session:
        os.kill(session.get_backend_pid(), signal.SIGKILL)


@pytest.mark.parametrize("crash", [kill_the_postmaster, kill_a_child])
def test_after_a_crash_a_login_waits_as_soon_as_haproxy_knows(lab, crash):
    assert_a_login_waits(lab, crash)


@pytest.fixture(name="patient_lab")
def cluster_with_a_long_lease():
    """A ttl that is raised later takes a minute to come into effect."""
    with QuickStartLab() as lab:
        lab.set_up("--ttl", "30")
        yield lab


def test_a_session_outlives_a_killed_daemon_and_a_login_waits_for_the_next_one(patient_lab):
    lab = patient_lab  # The lease must outlast the gap, even on a busy machine.
    primary = lab.wait_for_primary()
    with haproxy(lab), concurrent.futures.ThreadPoolExecutor(1) as thread, \
            contextlib.closing(lab.connect(proxied(lab))) as session:
        lab.kill_daemon(primary)
        lab.wait_for(lambda: holds_logins(lab), "HAProxy that misses the daemon")
        login = thread.submit(lab.sql, proxied(lab), WRITE)
        lab.wait_for(lambda: servers(lab)["waiting", "BACKEND"]["scur"] == "1", "a waiting login")
        lab.start(primary)
        assert login.result(PATIENCE)
        session.cursor().execute(WRITE)


@contextlib.contextmanager
def pgbouncer_of_a_client(lab, server):
    """With the file of `setup`, changed to transaction pooling. It yields the connection string."""
    folder = lab.dir / "pooler"
    folder.mkdir(exist_ok=True)
    text = (lab.nodes["n1"].settings_file.parent / "pgbouncer.ini").read_text()
    text = text.replace(f"* = host={shipped.VIP} port=5432", f"* = {server}")
    assert server in text
    text = text.replace("pool_mode = session\ndefault_pool_size = 100", "pool_mode = transaction")
    text = re.sub("/etc/pgbouncer|/var/run/postgresql", str(folder), text)
    (folder / "pgbouncer.ini").write_text(text)
    (folder / "userlist.txt").write_text(f'"{USER}" "{PASSWORD}"\n')
    (folder / "ca.crt").write_text(lab.ctl("tls", "authority", on="n1").stdout)
    own_by_postgres(folder)
    address = f"{dsn('127.0.0.1', pooler.PORT)} sslmode=disable"
    with open(lab.dir / "pgbouncer-client.log", "a") as log, lab.running(
            "client", ["pgbouncer", "--user=postgres", str(folder / "pgbouncer.ini")],
            stdout=log, stderr=subprocess.STDOUT):
        lab.wait_for(lambda: lab.try_sql(address, WRITE), "PgBouncer")
        yield address


@pytest.mark.parametrize("server", [
    pytest.param(f"host=127.0.0.1 port={WRITE_PORT}", id="HAProxy"),
    pytest.param(f"host={shipped.VIP} port=5432", id="VIP")])
def test_on_patch_day_only_open_transactions_fail_at_the_pgbouncer_of_a_client(lab, server):
    """Each promotion takes 3 s. New transactions and logins come all through that time."""

    def write(session):
        with contextlib.closing(session or lab.connect(address, patience=int(PATIENCE))) as own:
            own.cursor().execute(WRITE)

    with haproxy(lab), configured(lab, "postgresql.pre_promote", "sleep 3"), \
            pgbouncer_of_a_client(lab, server) as address, \
            concurrent.futures.ThreadPoolExecutor(50) as threads:
        for name in sorted(lab.nodes, key=lambda name: name == lab.wait_for_primary()):
            is_primary = name == lab.wait_for_primary()
            busy, *idle = [lab.connect(address) for _ in range(21)]
            busy.cursor().execute(f"BEGIN; {WRITE}")
            stop = threads.submit(lab.stop_daemon, name)
            if is_primary:
                with pytest.raises(psycopg2.OperationalError):
                    busy.cursor().execute("SELECT pg_sleep(%s)", (PATIENCE,))
                lab.wait_for(lambda: not lab.nodes[name].data.joinpath("postmaster.pid").exists(),
                             "the end of all sessions")
            calls = []
            for session in idle:
                calls += [threads.submit(write, session), threads.submit(write, None)]
                concurrent.futures.wait(calls, timeout=0.15)
            for call in (stop, *calls):
                call.result(PATIENCE)
            if not is_primary:
                busy.cursor().execute("COMMIT")
            busy.close()
            lab.recover()
            lab.wait_until_synchronous()
