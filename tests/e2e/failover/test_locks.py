"""Sessions that hold up log-ins or replay: which of them are ended, and which are only named."""

import concurrent.futures
import contextlib

import psycopg2
import psycopg2.extras
import pytest

from lab import PATIENCE, dsn

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"postgresql": {"parameters": {"max_prepared_transactions": 1}}}


@pytest.fixture
def primary(lab):
    """Its name. After the test it lets clients in again, and has not been replaced."""
    name, epoch = lab.primary(), lab.epoch()
    yield name
    lab.wait_for(lambda: lab.try_sql(name, "SELECT 1"), "a log-in")
    assert lab.epoch() == epoch


def wait_until_the_daemon_knows_the_roles(lab, name):
    """It reads them about once a second, after its status query."""
    ((begin,),) = lab.sql(name, "SELECT now()")
    later = ("SELECT 1 FROM pg_stat_activity WHERE application_name = 'pgbaton'"
             " AND query_start > %s + interval '2 s'")
    lab.wait_for(lambda: lab.sql(name, later, begin), "two looks of the daemon")


def sessions(lab, primary, role, count, rights=""):
    lab.sql(primary, f"CREATE ROLE {role} LOGIN PASSWORD 'secret' {rights}")
    login = f"host={lab.node(primary).address} user={role} password=secret dbname=postgres"
    cursors = [lab.connect(login).cursor() for _ in range(count)]
    wait_until_the_daemon_knows_the_roles(lab, primary)
    return cursors


def waits_for_a_lock(asker, other):
    asker.execute("SELECT pg_blocking_pids(%s)", [other.connection.info.backend_pid])
    return asker.fetchone()[0]


def blind_the_daemon(lab, locker, changer):
    """It reads a role again that has changed, and by then the lock stands before it."""
    changer.execute("BEGIN; ALTER ROLE replicator LOGIN")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        locked = pool.submit(locker.execute, "BEGIN; SELECT lock_roles()")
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


def problems(lab):
    """What `list` says, in one line."""
    return " ".join(lab.ctl("list").stdout.split())


def pid_of(session):
    return session.connection.info.backend_pid


@contextlib.contextmanager
def settings(lab, **change):
    lab.patch_config(change)
    try:
        yield
    finally:
        lab.patch_config(dict.fromkeys(change))


@contextlib.contextmanager
def waiting_behind(lab, reader, waiter, table, statement):
    """`waiter` runs a statement that waits until the end of this block. A client waits, too."""
    reader.execute(f"BEGIN; SELECT FROM {table} LIMIT 1")
    waits_for_a_lock(reader, waiter)  # Later it could not read the catalogue for that.
    host = reader.connection.info.host
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            work = pool.submit(waiter.execute, statement)
            lab.wait_for(lambda: waits_for_a_lock(reader, waiter), "the statement in the line")
            pool.submit(lab.try_sql, dsn(host), f"SELECT FROM {table} LIMIT 1")
            yield work
        finally:
            reader.execute("COMMIT")


@pytest.mark.parametrize("table, titles, seconds", [
    ("pg_attribute", "on", 20),  # Longer than the daemon bears a user who blinds it.
    ("pg_authid", "off", 8),
])
def test_a_superusers_vacuum_full_waits_behind_a_dump_and_is_named(
        lab, primary, table, titles, seconds):
    with settings(lab, primary_probe_timeout=4):
        lab.sql(primary, f"ALTER SYSTEM SET update_process_title = {titles}")
        lab.sql(primary, "SELECT pg_reload_conf()")
        (dump,) = sessions(lab, primary, f"dumper_{titles}", 1, "IN ROLE pg_read_all_data")
        boss, admin = (lab.connect(primary).cursor() for _ in range(2))
        with waiting_behind(lab, dump, boss, table, f"VACUUM FULL {table}") as vacuum:
            lab.wait_for(lambda: f"session {pid_of(boss)} of postgres" in problems(lab), "its name")
            lab.wait_while(lambda: not vacuum.done() and lab.status(primary, "/primary") == 200,
                           seconds, "the statement and the primary stay")
        vacuum.result()
        admin.execute("ALTER SYSTEM RESET update_process_title")
        admin.execute("SELECT pg_reload_conf()")
    lab.wait_for(lambda: "is blocking" not in problems(lab), "the end of the warning")


@pytest.mark.parametrize("key, value", [("pause", True), ("end_blocking_sessions", False)])
def test_a_tenant_is_only_named_while_people_want_that(lab, primary, key, value):
    reader, waiter = sessions(lab, primary, f"tenant_{key}", 2)
    table = "pg_largeobject_metadata"
    rule = f"CREATE RULE r AS ON INSERT TO {table} DO NOTHING"
    lab.patch_config({key: value})
    with waiting_behind(lab, reader, waiter, table, rule) as work:
        words = f"session {pid_of(waiter)} of tenant_"
        lab.wait_for(lambda: words in problems(lab), "its name")
        assert f"behind session {pid_of(reader)}" in problems(lab)
        assert not work.done()
        lab.patch_config({key: None})
        assert isinstance(work.exception(PATIENCE), psycopg2.OperationalError)


def test_a_tenant_who_blinds_the_daemon_costs_the_sessions_of_users_and_no_failover(lab, primary):
    """He looks idle while he has the lock, so in the end the idle ones go too."""
    lab.sql(primary, "CREATE FUNCTION lock_roles() RETURNS void SECURITY DEFINER LANGUAGE sql"
                     " AS 'LOCK pg_authid'")
    (locker,) = sessions(lab, primary, "locker", 1)
    changer, idle = sessions(lab, primary, "boss", 2, "SUPERUSER")
    blind_the_daemon(lab, locker, changer)
    wait_for_log(lab, primary, "sessions are terminated")
    lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1"), "a log-in")
    assert is_ended(locker)
    assert not is_ended(idle)


def test_a_superuser_may_hold_up_replay_until_a_promotion_needs_it(lab):
    old, name = lab.primary(), lab.replicas()[0]
    lab.sql(old, "CREATE DATABASE dropped")
    with lab.net.inside("client"):
        client = psycopg2.connect(dsn(lab.node(name).address), async_=True)
        psycopg2.extras.wait_select(client)
    with contextlib.closing(client):
        dump = client.cursor()
        dump.execute("SELECT repeat('x', 30000000)")
        waits = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'ClientWrite'"
        ((pid,),) = lab.wait_for(lambda: lab.sql(name, waits), "the session that waits")
        lab.sql(old, "DROP DATABASE dropped")
        if int(lab.sql(old, "SHOW server_version_num")[0][0]) >= 150000:  # Older ones do not wait.
            lab.wait_for(lambda: f"session {pid} of postgres" in problems(lab), "its name")
        assert lab.sql(name, waits) == [(pid,)]
        lab.ctl("failover", "--candidate", name, "--force")
        assert lab.wait_for_another_primary(old) == name
    lab.wait_until_healthy()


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
