"""A tenant has a lock on the catalogue of the primary."""

import concurrent.futures

import psycopg2
import pytest

from lab import Lab


def waits_for_a_lock(asker, other):
    asker.execute("SELECT pg_blocking_pids(%s)", [other.connection.info.backend_pid])
    return asker.fetchone()[0]


def test_a_lock_that_blinds_the_daemon_costs_the_busy_clients_and_no_failover():
    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, epoch = lab.primary(), lab.epoch()
        lab.sql(primary, "CREATE ROLE tenant LOGIN PASSWORD 'secret' SUPERUSER")  # For a plain LOCK.
        login = f"host={lab.node(primary).address} user=tenant password=secret dbname=postgres"
        locker, changer, idle = (lab.connect(login).cursor() for _ in range(3))
        # The daemon reads this role again after the commit, and by then the lock stands before it.
        changer.execute("BEGIN; ALTER ROLE replicator LOGIN")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            locked = pool.submit(locker.execute, "BEGIN; LOCK pg_authid")
            try:
                lab.wait_for(lambda: waits_for_a_lock(changer, locker), "the locker in the line")
            finally:
                changer.execute("COMMIT")
            locked.result()
        log = lab.node(primary).log
        lab.wait_for(lambda: "nobody can ask which one" in log.read_text(), "the end of the lock")
        lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1"), "a log-in")
        with pytest.raises(psycopg2.OperationalError):
            locker.execute("SELECT 1")
        idle.execute("SELECT 1")
        assert lab.epoch() == epoch
