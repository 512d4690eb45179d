"""How long a backup and each kind of restore take, beside pgBackRest by hand with its defaults.

Both work on the same shipped cluster and repository, and each restores its own backup. Restores
from S3 follow; see from_s3.py. A call without --gigabytes and --wal writes the tables of
docs/dev/benchmark.md. The results go to build/bench/backups.json.
"""

import argparse
import collections
import contextlib
import json
import pathlib
import shutil
import time
from typing import Any

import deployments
import from_s3
import lab
import machine
import report
import shipped
import systems
from timing import DEADLINE, Run, timed
from waiting import wait_for

RESULTS = lab.ROOT / "build/bench/backups.json"
BEGIN = "<!-- `make bench BENCH=--backups` writes from here. -->\n"
END = "<!-- `make bench BENCH=--backups` writes to here. -->\n"
BEGIN_S3 = "<!-- `make bench BENCH=--backups` writes the table of S3 from here. -->\n"
END_S3 = "<!-- `make bench BENCH=--backups` writes the table of S3 to here. -->\n"
SIZES = [0.5, 5.0]
SEGMENTS = 200
COPY = "/var/lib/postgresql/copy"
PG_CTL = (*systems.AS_POSTGRES, str(lab.POSTGRES_PROGRAMS / "pg_ctl"), "-D", COPY)

# pgBackRest gives each file to one process, so the data lie in several tables.
TABLES = 8
ROWS_AT_ONCE = 50_000  # They repeat after 8 MB, which is further than gzip and zstd look back.
SAMPLE = "/var/lib/postgresql/sample"
ROWS = ("SELECT i, clock_timestamp() AS at, md5(random()::text) AS key,"
        f" repeat('item ' || i || ' ', 8) AS words FROM generate_series(1, {ROWS_AT_ONCE}) i")
COUNT = "SELECT count(*) FROM orders0"

# Each of our commands, and the work by hand that it is compared with.
BACKUP, INTO, SETUP = "`backup now --full`", "`restore --into`", "`setup --from-backup`"
SERVES, WHOLE = "`restore`, until the primary serves", "`restore`, until both replicas follow"
CASES = {BACKUP: "backup", INTO: "restore", SETUP: "restore", SERVES: "restore", WHOLE: "restore"}


def fill(deployment: deployments.Baton, gigabytes: float) -> None:
    """COPY FREEZE writes each page once, and for this time the archive compresses with lz4."""
    cluster = deployment.cluster
    file = deployment.machines[cluster.wait_for_primary()].root / "etc/pgbackrest.conf"
    options = file.read_text()
    file.write_text(f"{options}\n[global:archive-push]\ncompress-type=lz4\n")
    with contextlib.closing(cluster.connect(None)) as connection:
        cursor = connection.cursor()
        cursor.execute(f"CREATE TEMP TABLE sample AS {ROWS}; COPY sample TO '{SAMPLE}' BINARY;"
                       "SELECT pg_relation_size('sample')")
        copies = max(1, round(gigabytes * 1e9 / TABLES / cursor.fetchone()[0]))
        for n in range(TABLES):
            cursor.execute(f"CREATE TABLE orders{n} (LIKE sample) WITH (autovacuum_enabled = off);"
                           + f"COPY orders{n} FROM '{SAMPLE}' (FORMAT binary, FREEZE);" * copies)
            cluster.wait_until_archived()
    file.write_text(options)
    cluster.wait_until_replicated(replayed=True)


class Round:
    """Each case once. Every restore must have the rows of the cluster."""

    def __init__(self, deployment: deployments.Baton) -> None:
        self.deployment, self.cluster = deployment, deployment.cluster
        self.name = self.cluster.wait_for_primary()
        self.host = deployment.machines[self.name]
        [(self.rows,)] = self.cluster.sql(None, COUNT)
        self.pgbackrest = (*systems.AS_POSTGRES, "pgbackrest", f"--repo1-path={shipped.BACKUP}",
                           f"--stanza={self.cluster.repository.stanza}")

    def back_up(self, *command: str) -> tuple[Run, str]:
        """Also returns a moment that this backup and the archive reach."""
        self.cluster.checkpoint()
        self.cluster.wait_until_archived()
        found = timed(self.host, *command)
        time.sleep(2)  # pgBackRest knows the end of a backup only to the second.
        [(moment,)] = self.cluster.sql(None, "SELECT now()::text")
        self.cluster.sql(None, "CREATE TABLE later (); DROP TABLE later")
        self.cluster.sql(None, "SELECT pg_switch_wal()")
        self.cluster.wait_until_archived()
        return found, moment

    def ask(self, host: Any, query: str, *options: str) -> str:
        psql = str(lab.POSTGRES_PROGRAMS / "psql")
        return str(host.run(*systems.AS_POSTGRES, psql, "-XAt", *options, "-c", query)[1].strip())

    def ask_copy(self, query: str) -> str:
        return self.ask(self.host, query, "-h", COPY, "-p", "15432")

    def end_copy(self) -> None:
        assert self.ask_copy(COUNT) == str(self.rows), "the copy has other rows"
        timed(self.host, *PG_CTL, "-m", "immediate", "stop")
        shutil.rmtree(self.host.root / COPY[1:])

    def by_hand(self) -> dict[str, Run]:
        data = self.host.settings()["postgresql"]["data_dir"]
        backup, moment = self.back_up(
            *self.pgbackrest, f"--pg1-path={data}", "--type=full", "--start-fast", "backup")
        begun = time.monotonic()
        _, memory = timed(self.host, *self.pgbackrest, f"--pg1-path={COPY}", "--archive-mode=off",
                          "--type=time", f"--target={moment}", "--target-action=promote", "restore")
        timed(self.host, *PG_CTL, "-l", f"{COPY}/log", "-t", str(DEADLINE),
              "-o", f"-p 15432 -k {COPY}", "start")
        wait_for(lambda: self.ask_copy("SELECT pg_is_in_recovery()") == "f",
                 "the end of the recovery", DEADLINE, poll_seconds=0.1)
        restore = time.monotonic() - begun, memory
        self.end_copy()
        return {"backup by hand": backup, "restore by hand": restore}

    def set_up_a_copy(self, moment: str) -> Run:
        """A cluster of one node, on an empty machine."""
        host = self.deployment.new_machine("client")
        begun = time.monotonic()
        found = timed(host, "pgbatonctl", "setup", f"s1={self.cluster.net.addresses['client']}",
                      "--tls", "--from-backup", shipped.BACKUP, "--copy", "--cluster", "staging",
                      "--stanza", self.cluster.repository.stanza, "--to", moment)
        wait_for(lambda: self.ask(host, "SELECT pg_is_in_recovery()") == "f", "the new primary",
                 poll_seconds=0.1)
        seconds = time.monotonic() - begun
        assert self.ask(host, COUNT) == str(self.rows), "the new cluster has other rows"
        host.cut_power()
        shutil.rmtree(host.root)
        return seconds, found[1]

    def ours(self) -> dict[str, Run]:
        found = {}
        found[BACKUP], moment = self.back_up("pgbatonctl", "backup", "now", "--full")
        restore = ("pgbatonctl", "restore", "--to", moment)
        found[INTO] = timed(self.host, *restore, "--into", COPY, "--port", "15432")
        self.end_copy()
        found[SETUP] = self.set_up_a_copy(moment)
        lines: dict[str, float] = {}
        found[WHOLE] = timed(self.host, *restore, "--force", lines=lines)
        found[SERVES] = lines["The primary is running with these data"], found[WHOLE][1]
        assert self.cluster.sql(None, COUNT) == [(self.rows,)], "the cluster has other rows"
        timed(self.host, "pgbatonctl", "restore", "--done", "--force")
        wait_for(self.cluster.is_whole, "the replicas", DEADLINE, poll_seconds=1)
        return found


def measure(gigabytes: float, runs: int) -> dict[str, list[Run]]:
    found = collections.defaultdict(list)
    deployment = deployments.Baton(lab.BUILD)
    with deployment.cluster:
        deployment.open()
        fill(deployment, gigabytes)
        for _ in range(runs):
            deployment.wait_until_ready()
            each = Round(deployment)
            for case, run in (each.by_hand() | each.ours()).items():
                print(f"  {gigabytes:g} GB, {case}: {run[0]:.2f} s", flush=True)
                found[case].append(run)
    return found


def summary(sizes: dict[float, dict[str, list[Run]]]) -> str:
    def seconds(runs: list[Run]) -> str:
        return str(report.median_and_range([took for took, _ in runs]))

    rows = [[case, f"{size:g}", seconds(found[case]), seconds(found[f"{by_hand} by hand"]),
             f"{max(memory for _, memory in found[case]):.0f}"]
            for case, by_hand in CASES.items() for size, found in sizes.items()]
    return str(report.table(["", "GB", "seconds", "by hand", "memory of `pgbatonctl`, MB"], rows))


def main(words: list[str], page: pathlib.Path) -> int:
    parser = argparse.ArgumentParser(prog="bench.py --backups", description=__doc__)
    parser.add_argument("--gigabytes", nargs="+", type=float, metavar="SIZE",
                        help="of the database (default 0.5 and 5); the disk needs ten times that")
    parser.add_argument("--runs", type=int, default=1, help="of each case but S3 (default 1)")
    parser.add_argument("--only-s3", action="store_true", help="leave the other cases out")
    parser.add_argument("--wal", type=int, default=SEGMENTS, metavar="SEGMENTS",
                        help=f"that the cases of S3 write and replay (default {SEGMENTS})")
    options = parser.parse_args(words)
    if options.runs < 1 or min(options.gigabytes or SIZES) < 0.01 or options.wal < 5:
        parser.error("the least is 1 for --runs, 0.01 for --gigabytes, and 5 for --wal")
    results = {"machine": machine.describe(), "sizes": {},
               "systems": {"pgbaton": {"title": "pgbaton", "settings": deployments.SHIPPED}}}
    RESULTS.parent.mkdir(parents=True, exist_ok=True)

    def show(table: str, begin: str, end: str, about: dict[str, Any]) -> None:
        print(table)
        if not options.gigabytes and options.wal == SEGMENTS:
            report.replace(page, begin, end, f"{table}\n{report.machine_text(about)}")

    if not options.only_s3:
        for size in options.gigabytes or SIZES:
            results["sizes"][size] = measure(size, options.runs)
            RESULTS.write_text(json.dumps(results, indent=1))
        show(summary(results["sizes"]), BEGIN, END, results)
    results["s3"] = from_s3.measure(ROWS, options.wal)
    RESULTS.write_text(json.dumps(results, indent=1))
    one_node = {"title": "pgbaton", "settings": "those of `setup --tls --backup pgbackrest.conf`"}
    show(from_s3.summary(results["s3"]), BEGIN_S3, END_S3,
         results | {"systems": {"pgbaton": one_node}})
    return 0
