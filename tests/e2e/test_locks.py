"""A tenant has a lock on the catalogue of the primary."""

import contextlib

import psycopg2
import pytest

from lab import Lab


def test_a_lock_that_blinds_the_daemon_costs_the_busy_clients_and_no_failover():
    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, epoch = lab.primary(), lab.epoch()
        lab.sql(primary, "CREATE ROLE tenant LOGIN PASSWORD 'secret' SUPERUSER")  # For a plain LOCK.
        login = f"host={lab.node(primary).address} user=tenant password=secret dbname=postgres"
        locker, flusher, idle = (lab.connect(login).cursor() for _ in range(3))
        flush = "DO $$BEGIN FOR i IN 1..200 LOOP CREATE TEMP TABLE a (a int, b int, c int, d int);" \
                " DROP TABLE a; END LOOP; END$$"
        flusher.execute(flush)
        locker.execute("BEGIN; LOCK pg_authid")
        with contextlib.suppress(psycopg2.OperationalError):  # It may come to wait itself.
            flusher.execute(flush)  # Now all other sessions have to read the catalogue again.
        log = lab.node(primary).log
        lab.wait_for(lambda: "nobody can ask which one" in log.read_text(), "the end of the lock")
        lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1"), "a log-in")
        with pytest.raises(psycopg2.OperationalError):
            locker.execute("SELECT 1")
        idle.execute("SELECT 1")
        assert lab.epoch() == epoch
