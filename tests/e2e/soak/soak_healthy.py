"""Healthy clients with all their habits, about which the verdict must say nothing; see `make soak`.

A shop orders all the time, and so does pgbench, except in its idle phases. Beside them each habit
comes and goes by itself, so that in an hour they meet in many ways. MINUTES says for how long, and
SEED chooses the schedule. It fails at the first finding about clients that is more than a note,
and at any that calls the nodes unlike.
"""

import collections
import contextlib
import os
import random
import subprocess
import time

import shop
import unlike
from lab import POSTGRES_PROGRAMS, WRITE_PORT, dsn

MINUTES = float(os.environ.get("MINUTES", "30"))
SEED = int(os.environ.get("SEED", "1"))
DCS = {"ttl": 10}

POLL_SECONDS = 1.0
PSQL = POSTGRES_PROGRAMS / "psql"
PGBENCH = POSTGRES_PROGRAMS / "pgbench"

SCRIPTS = {
    "duplicates": "INSERT INTO seen VALUES ((random() * 1e9)::int);\n"
                  "INSERT INTO seen VALUES (0);\n\\! sleep 0.2\n",
    "typos": "SELEC 1;\n\\! sleep 3\nSELECT * FROM order;\n\\! sleep 2\nTABLE prices;\n"
             "\\! sleep 4\nSELECT cost FROM prices;\n\\! sleep 3\n",
    "advisory": "SELECT pg_advisory_lock(1);\n\\! sleep 15\nSELECT pg_advisory_unlock(1);\n",
    "turns": "DO $$ BEGIN FOR i IN 1..60 LOOP UPDATE turn SET n = n + 1; PERFORM pg_sleep(0.3);"
             " COMMIT; END LOOP; END $$;\n",
    "batch": "INSERT INTO bulk SELECT generate_series(1, 2000);\n\\! sleep 0.2\n"
             "DELETE FROM bulk;\n",
    "report": "SELECT pg_sleep(40), count(*) FROM orders;\n",
}


def habits(lab):
    """For each one: its command, and the ranges of seconds for which it runs and rests."""
    def script(name, sessions=1):
        file = lab.dir / f"{name}.sql"
        file.write_text(SCRIPTS[name] * 100)
        loop = f"while :; do {PSQL} '{shop.target(lab, 'shop')}' -f {file}; done & "
        return loop * sessions + "wait"

    def guess(login, pause):
        target = shop.target(lab, "shop", "guess")
        return f"while :; do {PSQL} '{target} {login}'; sleep {pause}; done"

    def pgbench(options):
        target = shop.target(lab, "bench")
        return f"while :; do {PGBENCH} -n -T 3600 {options} '{target}'; sleep 1; done"

    return {
        "pgbench": (pgbench("-c 4 -R 20"), (60, 400), (20, 120)),
        "a very busy phase": (pgbench("-c 16"), (10, 20), (90, 600)),
        "failing unique inserts": (script("duplicates", 2), (100, 600), (5, 60)),
        "a guesser of the shop's password": (guess("", 0.5), (40, 200), (10, 100)),
        "a guesser of names": (guess("dbname=bench user=admin", 0.5), (40, 200), (10, 100)),
        "a person who mistypes": (script("typos"), (40, 200), (10, 100)),
        "jobs with an advisory lock": (script("advisory", 3), (45, 200), (10, 100)),
        "jobs that take turns at a row": (script("turns", 2), (45, 200), (10, 100)),
        "a batch": (script("batch"), (30, 300), (45, 200)),
        "reports": (script("report", 2), (45, 100), (30, 300)),
    }


def alarms(lab):
    """Anything that keeps clients out counts, any warning from what they meet, and unlike nodes."""
    return [each for name in lab.nodes for each in lab.rest(name, "/cluster")[1]["findings"]
            if each["level"] == "wrong" or each["topic"] == "effects"
            or each["code"] in unlike.CODES]


def prepare(lab):
    for name in ("shop", "bench"):
        shop.make(lab, name)
    lab.sql(shop.target(lab, "shop"), "CREATE TABLE seen (id int PRIMARY KEY); CREATE TABLE bulk"
            " (n int); CREATE TABLE turn AS SELECT 0 AS n; INSERT INTO seen VALUES (0)")
    with lab.net.inside("client"):
        subprocess.run([PGBENCH, "-iq", shop.target(lab, "bench")], check=True, capture_output=True)


def test_healthy_clients_raise_no_alarm(lab):
    chance = random.Random(SEED)
    print(f"\nSEED={SEED}")
    with lab.haproxy(), contextlib.ExitStack() as everything:
        lab.wait_for(lambda: lab.try_sql(dsn(lab.net.addresses["client"], WRITE_PORT), "SELECT 1"),
                     "HAProxy")
        prepare(lab)
        everything.enter_context(shop.running(lab, "shop", sessions=6, pause=0.5, lifetime=120))
        plan, begun = habits(lab), time.monotonic()
        due = {name: chance.uniform(0, 40) for name in plan}
        running, runs = {}, collections.Counter()
        while (now := time.monotonic() - begun) < MINUTES * 60:
            for name in (name for name in plan if due[name] <= now):
                command, lasts, rests = plan[name]
                if name in running:
                    running.pop(name).close()
                else:
                    running[name] = everything.enter_context(contextlib.ExitStack())
                    running[name].enter_context(lab.running(
                        "client", ["sh", "-c", command], stdin=subprocess.DEVNULL,
                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
                    runs[name] += 1
                due[name] += chance.uniform(*(lasts if name in running else rests))
            assert not alarms(lab), f"after {now:.0f} s, during: {', '.join(running)}"
            time.sleep(POLL_SECONDS)
        (orders,), = lab.sql(shop.target(lab, "shop"), "SELECT count(*) FROM orders")
        (failed,), = lab.sql(None, "SELECT sum(xact_rollback) FROM pg_stat_database")
    log = lab.nodes[lab.wait_for_primary()].log.read_text()
    assert orders and failed and "28P01" in log
    print(f"no alarm in {MINUTES:g} minutes, with {orders} orders, {failed} failed transactions and"
          f" {log.count('FATAL:  password')} refused logins")
    print("\n".join(f"{count:4} times {name}" for name, count in runs.items()))
