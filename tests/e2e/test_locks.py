"""Somebody has a lock on the catalogue of the primary, and nobody can log in."""

import concurrent.futures
import contextlib

import psycopg2
import pytest

from lab import PATIENCE

DCS = {"postgresql": {"parameters": {"max_prepared_transactions": 1}}}


@pytest.fixture
def primary(lab):
    """Its name. After the test it lets clients in again, and has not been replaced."""
    name, epoch = lab.primary(), lab.epoch()
    yield name
    lab.wait_for(lambda: lab.try_sql(name, "SELECT 1"), "a log-in")
    assert lab.epoch() == epoch


def sessions(lab, primary, role, count, rights=""):
    lab.sql(primary, f"CREATE ROLE {role} LOGIN PASSWORD 'secret' {rights}")
    login = f"host={lab.node(primary).address} user={role} password=secret dbname=postgres"
    return [lab.connect(login).cursor() for _ in range(count)]


def waits_for_a_lock(asker, other):
    asker.execute("SELECT pg_blocking_pids(%s)", [other.connection.info.backend_pid])
    return asker.fetchone()[0]


def blind_the_daemon(lab, locker, changer):
    """It reads a role again that has changed, and by then the lock stands before it."""
    changer.execute("BEGIN; ALTER ROLE replicator LOGIN")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        locked = pool.submit(locker.execute, "BEGIN; LOCK pg_authid")
        try:
            lab.wait_for(lambda: waits_for_a_lock(changer, locker), "the locker in the line")
        finally:
            changer.execute("COMMIT")
        locked.result()


def wait_for_log(lab, name, words):
    log = lab.node(name).log
    begin = log.stat().st_size
    lab.wait_for(lambda: words.encode() in log.read_bytes()[begin:], words)


def is_ended(session):
    with contextlib.suppress(psycopg2.OperationalError):
        session.execute("SELECT 1")
    return session.connection.closed


# It comes first: the daemon's session has not asked for locks yet, so it must read pg_operator.
def test_a_tenant_who_holds_up_only_the_question_for_locks_causes_no_failover(lab, primary):
    def wait_for_lock(session, table):
        with pytest.raises(psycopg2.Error):
            session.execute(f"CREATE RULE r AS ON INSERT TO {table} DO NOTHING")

    reader, *waiters = sessions(lab, primary, "tenant", 3)
    for waiter in waiters:
        wait_for_lock(waiter, "pg_am")  # Now it knows all that it needs.
        waiter.execute(f"SET lock_timeout = '{PATIENCE}s'")
    reader.execute("BEGIN; SELECT FROM pg_roles, pg_operator LIMIT 1")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(wait_for_lock, waiters, ["pg_operator", "pg_authid"]))
    reader.connection.close()


def test_a_lock_that_blinds_the_daemon_costs_the_busy_clients_and_no_failover(lab, primary):
    locker, changer, idle = sessions(lab, primary, "boss", 3, "SUPERUSER")  # For a plain LOCK.
    blind_the_daemon(lab, locker, changer)
    wait_for_log(lab, primary, "nobody can ask which one")
    lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1"), "a log-in")
    assert is_ended(locker)
    assert not is_ended(idle)


def test_the_idle_clients_are_ended_too_if_that_does_not_help(lab, primary):
    """A client can look idle while it has a lock. The daemon's own role stands for him here."""
    (idle,) = sessions(lab, primary, "idler", 1)
    locker, changer = (lab.connect(primary).cursor() for _ in range(2))
    blind_the_daemon(lab, locker, changer)
    wait_for_log(lab, primary, "the catalogue is still locked")
    locker.execute("ROLLBACK")
    lab.wait_for(lambda: is_ended(idle), "the end of the idle client")


def test_a_prepared_transaction_with_such_a_lock_is_named_and_causes_no_failover(lab, primary):
    """Every replica has this lock too, and only a session that is open can end it."""
    timeout = 15
    lab.patch_config({"primary_probe_timeout": timeout})
    dba = lab.connect(primary).cursor()
    dba.execute("BEGIN; LOCK pg_db_role_setting; PREPARE TRANSACTION 'x'")
    lab.wait_for(lambda: "ROLLBACK PREPARED" in lab.ctl("list").stdout, "the reason in `list`")
    lab.wait_while(lambda: lab.status(primary, "/primary") == 200, timeout, "the primary stays")
    dba.execute("ROLLBACK PREPARED 'x'")
    lab.patch_config({"primary_probe_timeout": None})
