"""How soon logical slots are protected, and what they cost: `make bench BENCH=--slots PG=FOLDER`.

One cluster with quorum commits gets new slots under each load. A pg_recvlogical streams from each
slot, and confirms once a second. Then the cluster switches over, without slots and with them.

Before PostgreSQL 16 a copy needs a restart, which the daemon makes when the slot is a minute old,
and once in ten minutes. So the benchmark asks for these restarts at once, unless --automatic is
specified. The result is printed, and no page is changed.
"""

import argparse
import contextlib
import itertools
import os
import statistics
import subprocess
import time
from collections.abc import Iterator

import lab
import machine
import quick_start
import switchover
import systems

NEEDS_RESTART = int(quick_start.major_version()) < 16
LIMIT_SECONDS = 150  # For the copies of one case.
AFTERMATH_SECONDS = 2  # A write gap this soon after a switchover still counts.
PROBE_PAUSE = "0.005"

OURS = "FROM pg_replication_slots WHERE slot_name ~ '^bench_[0-9]+$'"
LOADED = f"SELECT slot_name {OURS} AND slot_type = 'logical' AND wal_status <> 'lost'"
CREATE = "SELECT pg_create_logical_replication_slot(%s, 'test_decoding')"


class SlotLab(systems.QuorumLab):
    def __init__(self, slots: int) -> None:
        parameters = {"wal_level": "logical", "max_replication_slots": 2 * slots + 10,
                      "max_wal_senders": slots + 10}
        self.dcs = lab.merge(self.dcs, {"postgresql": {"parameters": parameters}})
        self.numbers = itertools.count(1)
        super().__init__()

    def begin(self) -> None:
        self.start()
        self.wait_until_ready()
        self.patch_config({"ttl": 10})  # Fifty consumers must not cause a failover on two cores.
        self.sql(None, "CREATE TABLE commits (at timestamptz)")
        (self.dir / "commit.sql").write_text("INSERT INTO commits VALUES (now())")

    def program(self, name: str, *options: str) -> contextlib.AbstractContextManager[None]:
        hosts = lab.dsn(",".join(node.address for node in self.nodes.values()))
        command = [str(lab.POSTGRES_PROGRAMS / name), *options,
                   f"{hosts} target_session_attrs=read-write"]
        running: contextlib.AbstractContextManager[None] = self.running(
            "client", command, env=lab.clean_environment(), stdout=subprocess.DEVNULL,
            stderr=open(self.dir / f"{name}.log", "a"))
        return running

    def load(self, rate: int) -> contextlib.AbstractContextManager[None]:
        return self.program("pgbench", "-n", "-c8", "-T3600", f"--rate={rate}", "-M", "prepared",
                            f"--file={self.dir / 'commit.sql'}")

    def commits_in_the_last(self, seconds: float) -> int:
        recent = "SELECT count(*) FROM commits WHERE at > now() - %s * interval '1 s'"
        return int(self.sql(None, recent, seconds)[0][0])

    @contextlib.contextmanager
    def consumers(self, count: int) -> Iterator[set[str]]:
        """New slots, each with a consumer. Afterwards neither they nor their copies are left."""
        names = {f"bench_{next(self.numbers)}" for _ in range(count)}
        with contextlib.closing(self.connect(None)) as session:
            for name in names:
                session.cursor().execute(CREATE, (name,))
        with contextlib.ExitStack() as stack:
            for name in names:
                stack.enter_context(self.program(
                    "pg_recvlogical", "--start", "-S", name, "-s1", "-F1", "-f-", "--dbname"))
            yield names
        self.wait_for(self.drop_slots, "the end of the slots and their copies")

    def drop_slots(self) -> bool:
        self.try_sql(None, f"SELECT pg_drop_replication_slot(slot_name) {OURS} AND NOT active")
        return all(self.try_sql(name, f"SELECT 1 {OURS}") == [] for name in self.nodes)

    def wait_until_streaming(self, slots: set[str]) -> None:
        active = f"SELECT count(*) {OURS} AND active"
        self.wait_for(lambda: self.try_sql(None, active) == [(len(slots),)], "the consumers")

    def wait_for_copies(self, slots: set[str], restarts: bool) -> list[float]:
        """The moments at which the replicas had all copies ready, the earliest first."""
        end = time.monotonic() + LIMIT_SECONDS
        waiting, moments = self.replicas(), []
        while waiting and time.monotonic() < end:
            time.sleep(0.1)
            for name in list(waiting):
                folder = self.nodes[name].data / "pg_replslot"
                if slots - {slot for slot, in self.try_sql(name, LOADED) or []}:
                    if restarts:
                        self.rest(name, "/restart", "POST", {})
                        self.wait_until_ready()
                elif not any((folder / slot / "pgbaton.unready").exists() for slot in slots):
                    waiting.remove(name)
                    moments.append(time.monotonic())
        if waiting:
            raise TimeoutError(f"no ready copies on {', '.join(waiting)} in {LIMIT_SECONDS} s")
        return moments


def measure_copies(cluster: SlotLab, rate: int, count: int, restarts: bool) -> str:
    cluster.sql(None, "TRUNCATE commits")
    with cluster.load(rate):
        cluster.wait_for(lambda: cluster.commits_in_the_last(lab.PATIENCE), "the load")
        begun = time.monotonic()
        with cluster.consumers(count) as slots:
            cluster.wait_until_streaming(slots)
            moments = [time.monotonic(), *cluster.wait_for_copies(slots, restarts)]
            seconds = time.monotonic() - begun
            reached = cluster.commits_in_the_last(seconds) / seconds
    times = " | ".join(f"{moment - begun:.1f}" for moment in moments)
    return f"| {count} | {rate} | {reached:.0f} | {times} |"


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})"


def measure_switchovers(cluster: SlotLab, count: int, runs: int) -> str:
    gaps, totals = [], []
    with cluster.consumers(count) as slots:
        for _ in range(runs):
            with cluster.probe():  # A copy may wait for changes.
                cluster.wait_until_ready()
                cluster.wait_until_streaming(slots)
                cluster.wait_for_copies(slots, NEEDS_RESTART)
            cluster.checkpoint()
            old, candidate = cluster.wait_for_primary(), cluster.candidate()
            with cluster.probe() as probe:
                begun = time.monotonic()
                switchover.by_request(cluster, old, candidate)
                totals.append(time.monotonic() - begun)
                end = lab.now() + AFTERMATH_SECONDS
                cluster.wait_for(lambda: probe.wrote_since(end), "writes on the new primary")
            gaps.append(probe.longest_gap())
        cluster.wait_until_ready()
    return f"| {count} | {spread(gaps)} | {spread(totals)} |"


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.py --slots", description=__doc__)
    parser.add_argument("--only", choices=("copies", "switchover"))
    parser.add_argument("--rates", type=int, nargs="+", default=[10, 100, 1000], metavar="RATE",
                        help="commits a second (default 10 100 1000)")
    parser.add_argument("--counts", type=int, nargs="+", default=[1, 50], metavar="COUNT",
                        help="of slots (default 1 50)")
    parser.add_argument("--runs", type=int, default=3, help="of each switchover (default 3)")
    parser.add_argument("--automatic", action="store_true",
                        help="before PostgreSQL 16, wait for the daemon's own restarts; "
                        "each case then takes a new cluster and more than a minute")
    options = parser.parse_args(words)
    if min(*options.rates, *options.counts, options.runs) < 1:
        parser.error("--rates, --counts and --runs must be at least 1")
    return options


def main(words: list[str]) -> int:
    options = arguments(words)
    os.environ["PROBE_PAUSE"] = PROBE_PAUSE
    version = machine.output(str(lab.POSTGRES_PROGRAMS / "postgres"), "--version")
    print(machine.describe() | {"postgresql": version}, flush=True)
    restarts = NEEDS_RESTART and not options.automatic
    with contextlib.ExitStack() as stack:
        def new_cluster() -> SlotLab:
            stack.close()
            cluster: SlotLab = stack.enter_context(SlotLab(max(options.counts)))
            cluster.begin()
            return cluster

        cluster = new_cluster()
        if options.only != "switchover":
            print(f"\nSeconds from the creation of the slots{', with `restart`' * restarts}:\n\n"
                  "| slots | commits a second | reached | consumers stream | first replica ready "
                  "| second replica ready |\n|---|---|---|---|---|---|", flush=True)
            cases = [(rate, count) for count in options.counts for rate in options.rates]
            for number, (rate, count) in enumerate(cases):
                if number > 0 and NEEDS_RESTART and options.automatic:
                    cluster = new_cluster()
                print(measure_copies(cluster, rate, count, restarts), flush=True)
        if options.only != "copies":
            print(f"\nSeconds of a switchover, median and range of {options.runs}:\n\n"
                  "| slots | write gap | whole request |\n|---|---|---|", flush=True)
            for count in (0, *options.counts):
                print(measure_switchovers(cluster, count, options.runs), flush=True)
    return 0
