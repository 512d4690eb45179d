"""A client of a drill: it works at a steady pace, and writes down what became of each request.

    client.py LOG WORKLOAD TABLE NUMBER CLIENTS DSN

The log has the lines of a history, without :index. The clients have the numbers from 0 to
CLIENTS - 1, so that no two of them use the same process or write the same value. After an unknown
outcome the client goes on as another process, as Jepsen wants it.
"""

import itertools
import os
import pathlib
import random
import sys
import time

import psycopg2
from psycopg2 import extensions

import edn

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e/lab"))

import probe  # noqa: E402

PACE_SECONDS = 0.02  # So the four clients of the pool begin 200 transactions a second.
PATIENCE = 5.0  # With synchronous replication a commit waits until a lost standby is given up.
KEYS = 16
KEY_SECONDS = 4  # After this time there are new keys, so that no list becomes long.
ACCOUNTS = 8
BALANCE = 100
OPTIONS = " target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=3000"

TABLES = {
    "list-append": "(key bigint PRIMARY KEY, value bigint[] NOT NULL)",
    "rw-register": "(key bigint PRIMARY KEY, value bigint NOT NULL)",
    "set": "(value bigint PRIMARY KEY)",
    "bank": "(key bigint PRIMARY KEY, value bigint NOT NULL CHECK (value >= 0))",
}

# Each write leaves its value here too, for the logical consumers.
OUTBOX = "CREATE TABLE IF NOT EXISTS outbox (run text, value bigint)"

# The level is serializable, so a commit has seen all that was committed before it. The wall clock of
# a server may be wrong. The files have its boot clock, in steps of 10 ms, and how far it is ahead.
FACTS = """
SELECT host(inet_server_addr()), pg_walfile_name(pg_current_wal_insert_lsn()),
       (pg_current_wal_insert_lsn() - '0/0')::bigint, txid_current(),
       pg_read_file('/proc/uptime', 0, 99), pg_read_file('/proc/self/timens_offsets', 0, 99),
       current_setting('synchronous_standby_names') = ''"""


class Refused(Exception):
    """Nothing was written, and the connection can be used again."""


def now_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def wait(connection, deadline):
    """Lets libpq work until the answer is there."""
    files = {extensions.POLL_READ: ([connection], []), extensions.POLL_WRITE: ([], [connection])}
    while (state := connection.poll()) != extensions.POLL_OK:
        left = deadline - probe.now()
        if left <= 0:
            raise TimeoutError
        probe.select.select(*files[state], [], left)


def connect(dsn):
    """A connection to the first host of the string that can write, as libpq finds it."""
    extensions.set_wait_callback(None)
    while True:
        try:
            connection = psycopg2.connect(dsn)
            connection.set_session(isolation_level="SERIALIZABLE")
            break
        except psycopg2.Error:
            time.sleep(probe.RETRY_SECONDS)
    extensions.set_wait_callback(lambda c: wait(c, probe.now() + PATIENCE))
    return connection


# --- Workloads: what is asked for, and how it is done. ---


def some_key(rng):
    return int(probe.now() / KEY_SECONDS) * KEYS + rng.randrange(KEYS)


def plan_lists(rng, value):
    """Every transaction writes. So it is acknowledged only if all that it has read is safe, too."""
    reads = [("r", some_key(rng), None) for _ in range(rng.randrange(3))]
    return "txn", [*reads, ("append", some_key(rng), value)]


def plan_registers(rng, value):
    key = some_key(rng)
    return "txn", [("r", some_key(rng), None), ("r", key, None), ("w", key, value)]


def plan_set(_, value):
    return "add", value


def plan_bank(rng, value):
    if rng.random() < 0.3:
        return "read", None
    first, second = rng.sample(range(ACCOUNTS), 2)
    return "transfer", {"id": value, "from": first, "to": second, "amount": rng.randint(1, 5)}


PLANS = {"list-append": plan_lists, "rw-register": plan_registers, "set": plan_set, "bank": plan_bank}


def write(cursor, table, f, key, value):
    joined = f"{table}.value || excluded.value" if f == "append" else "excluded.value"
    cursor.execute(
        f"INSERT INTO {table} VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = {joined}",
        (key, [value] if f == "append" else value),
    )


def look(cursor, table, key):
    cursor.execute(f"SELECT value FROM {table} WHERE key = %s", (key,))
    row = cursor.fetchone()
    return row and row[0]


def transfer(cursor, table, order):
    """All clients take the accounts in the same order, so that none waits for another in a circle."""
    for key, amount in sorted([(order["from"], -order["amount"]), (order["to"], order["amount"])]):
        change = f"UPDATE {table} SET value = value + %s WHERE key = %s AND value + %s >= 0"
        cursor.execute(change, (amount, key, amount))
        if cursor.rowcount == 0:
            raise Refused
    cursor.execute(f"INSERT INTO {table}_receipts VALUES (%s)", (order["id"],))


def perform(cursor, table, f, value):
    """Does it and returns the value of the history."""
    if f == "txn":
        done = []
        for step, key, item in value:
            if step == "r":
                item = look(cursor, table, key)
            else:
                write(cursor, table, step, key, item)
            done.append((step, key, item))
        return done
    if f == "add":
        cursor.execute(f"INSERT INTO {table} VALUES (%s)", (value,))
    elif f == "transfer":
        transfer(cursor, table, value)
    else:
        cursor.execute(f"SELECT key, value FROM {table}")
        return dict(cursor.fetchall())
    return value


def facts(cursor):
    """See servers.py and bystanders.py."""
    cursor.execute(FACTS)
    node, file, lsn, xid, uptime, ahead, alone = cursor.fetchone()
    executed_ns = int((float(uptime.split()[0]) - int(ahead.split()[-2])) * 1e9)
    timeline = int(file[:8], 16)
    return {"node": node, "timeline": timeline, "lsn": lsn, "xid": xid, "executed": executed_ns,
            "alone": alone}


# --- What became of it. ---


def attempt(connection, table, f, value, unique):
    """(type, value, facts): ok, fail if nothing can have been written, or info."""
    del connection.notices[:]
    try:
        with connection.cursor() as cursor:
            done = perform(cursor, table, f, value)
            known = {}
            if f != "read":
                cursor.execute("INSERT INTO outbox VALUES (%s, %s)", (table, unique))
                known = facts(cursor)
    except (psycopg2.Error, TimeoutError, Refused) as error:
        return "fail", value, {"error": type(error).__name__}
    try:
        connection.commit()
    except psycopg2.Error as error:
        # Class 40: the server has rolled back. Any other error may come after the commit.
        is_refused = (error.pgcode or "").startswith("40")
        return "fail" if is_refused else "info", value, known | {"error": type(error).__name__}
    except TimeoutError:
        return "info", value, known | {"error": "timeout"}
    if connection.notices:  # The wait for the standbys was cancelled.
        return "info", value, known | {"error": connection.notices[0].strip()}
    return "ok", done, known


def is_usable(connection):
    """Ends the transaction. Not if the server does not answer, or the connection is gone."""
    try:
        connection.rollback()
        return not connection.closed
    except (psycopg2.Error, TimeoutError):
        return False


def main():
    log_path, workload, table, number, clients, dsn = sys.argv[1:]
    number, clients = int(number), int(clients)
    log = os.open(log_path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    rng = random.Random(number)
    process = number
    connection = connect(dsn)

    def note(event, f, value, more):
        line = {"process": process, "type": event, "f": f, "value": value, "time": now_ns(), **more}
        os.write(log, f"{edn.text(line)}\n".encode())

    for value in itertools.count(number, clients):
        next_turn = probe.now() + PACE_SECONDS
        f, order = PLANS[workload](rng, value)
        note("invoke", f, order, {})
        event, done, more = attempt(connection, table, f, order, value)
        note(event, f, done, more)
        process += clients if event == "info" else 0
        if event != "ok" and not is_usable(connection):
            connection.close()
            connection = connect(dsn)
        time.sleep(max(0, next_turn - probe.now()))


if __name__ == "__main__":
    main()
