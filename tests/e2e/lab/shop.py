"""An application that takes orders through a pool of sessions, as a program and for a lab.

    shop.py DSN SESSIONS PAUSE_SECONDS LIFETIME_SECONDS

A session is pinged before each order, and replaced after its lifetime or if it breaks.
"""

import contextlib
import random
import sys
import threading
import time

import psycopg2

# Without its index, the search for a customer takes 8 s. It sleeps, to leave the processors alone.
SCHEMA = """
    CREATE TABLE orders (id bigserial PRIMARY KEY, note text);
    ALTER TABLE orders ALTER note SET STORAGE PLAIN;
    CREATE TABLE prices AS SELECT 1 AS price;
    CREATE TABLE customers AS SELECT id FROM generate_series(1, 400) AS id;
    CREATE FUNCTION code(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN id; END';
    CREATE INDEX by_code ON customers (code(id));
    ANALYZE customers;
    CREATE OR REPLACE FUNCTION code(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql
        AS 'BEGIN PERFORM pg_sleep(0.02); RETURN id; END';
"""

ORDER = """
    INSERT INTO orders (note) VALUES ('card-4111' || repeat('x', 3000));
    SELECT sum(price) FROM prices;
    SELECT FROM customers WHERE code(id) = 7;
"""


def target(lab, name, password=None, port=5000):
    """The connection string of the shop with this name, through HAProxy."""
    return (f"host={lab.net.addresses['client']} port={port} user={name} dbname={name}"
            f" password={password or name}")


def make(lab, name):
    """A role and its database with this name."""
    primary = lab.wait_for_primary()
    lab.sql(primary, f"CREATE ROLE {name} LOGIN PASSWORD '{name}'")
    lab.sql(primary, f"CREATE DATABASE {name} OWNER {name}")
    lab.sql(target(lab, name), SCHEMA)


def running(lab, name, sessions=3, pause=0.3, lifetime=4, options=""):
    """The application, until the end of the block."""
    dsn = f"{target(lab, name)} options='{options}'"
    numbers = map(str, (sessions, pause, lifetime))
    return lab.running("client", [sys.executable, __file__, dsn, *numbers])


def order(dsn, pause, lifetime):
    while True:
        end = time.monotonic() + lifetime * random.uniform(0.5, 1)
        with contextlib.suppress(psycopg2.Error), \
                contextlib.closing(psycopg2.connect(dsn, connect_timeout=10)) as session:
            session.autocommit = True
            while time.monotonic() < end:
                session.cursor().execute("SELECT 1")
                with contextlib.suppress(psycopg2.DatabaseError):
                    session.cursor().execute(ORDER)
                time.sleep(pause)
            continue
        time.sleep(1)


if __name__ == "__main__":
    for _ in range(int(sys.argv[2])):
        threading.Thread(target=order, args=(sys.argv[1], *map(float, sys.argv[3:5]))).start()
