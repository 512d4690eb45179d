"""The conditions of a large server, scaled down. docs/dev/benchmark.md describes them."""

import contextlib
import dataclasses
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent import futures
from typing import Any

import yaml  # type: ignore[import]

import disks
import figures
import lab
import scenarios
import systems

PARAMETERS = {"max_connections": 2100, "max_wal_size": "400MB"}
SHARED_BUFFERS = "32MB"
PAGES = 8192  # Of each table: 64 MB, with one row on each page.
DIRTY_PAGES = 3072
REPLAY_UPDATES = 28000  # Each is 3 kB of WAL, and its replay reads one page.
REPLAY_MEGABYTES = 15  # A second, as the next two.
DIRTY_MEGABYTES = 2
COLD_MEGABYTES = 2.1
SYNC_MS = 250
START_TIMEOUT = 5
# A switchover may prepare for this long while the primary serves.
PREPARE_SECONDS = 75

FILLER = "repeat(md5(random()::text), 94)"
SCHEMA = [
    "CREATE ROLE idle LOGIN",
    "CREATE FUNCTION work() RETURNS void LANGUAGE sql AS ''",
    # Each row of a client does the work of the condition, and tells whether a replica must have it.
    "ALTER TABLE bench ADD worked bool DEFAULT (work() IS NULL),"
    " ADD alone bool DEFAULT (current_setting('synchronous_standby_names') = '')",
    "CREATE TABLE hot (id int PRIMARY KEY, filler char(500)) WITH (fillfactor = 10)",
    f"INSERT INTO hot SELECT generate_series(0, {PAGES - 1}), ''",
    "VACUUM (FREEZE, ANALYZE) hot",
    "CREATE TABLE big (id int PRIMARY KEY, filler text, n int)"
    " WITH (fillfactor = 50, autovacuum_enabled = off)",
    "ALTER TABLE big ALTER filler SET STORAGE plain",
    f"INSERT INTO big SELECT id, {FILLER}, 0 FROM generate_series(0, {PAGES - 1}) id",
]
READ_HOT = (
    "SELECT count(filler) FROM hot WHERE id = ANY ("
    f"ARRAY(SELECT floor(random() * {PAGES})::int FROM generate_series(1, 5)))"
)
WRITE_BIG = (
    f"UPDATE big SET n = n + 1 WHERE id = (SELECT floor(random() * {DIRTY_PAGES})::int)"
    " AND (SELECT random() < 0.5)"
)
LIVENESS_SCRIPT = """
function delay() return 10 end
function done(summary, latency) io.write("\\n", summary.requests, " ", latency.max, "\\n") end
"""


@contextlib.contextmanager
def large(make: Any) -> Iterator[Any]:
    """A healthy cluster with its tables, and with `disks` for the data. The WAL is not on them."""
    with contextlib.ExitStack() as stack:
        stack.callback(disks.sweep)
        cluster = stack.enter_context(contextlib.closing(make()))
        cluster.disks = {name: disks.Disk(cluster, node) for name, node in cluster.nodes.items()}
        for node in cluster.nodes.values():
            wal = node.dir / "wal/pg_wal"
            wal.parent.mkdir()
            lab.own_by_postgres(wal.parent)
            old = yaml.safe_load(node.settings_file.read_text())["bootstrap"]
            lines = old["dcs"]["postgresql"].get("pg_hba") or ["local all all peer", *old["pg_hba"]]
            # Thousands of log-ins with a password would take most of the run.
            hba = [f"host all idle {lab.net.SUBNET}0/24 trust", *lines]
            node.change_settings({
                "bootstrap": {
                    "dcs": {"postgresql": {"parameters": PARAMETERS, "pg_hba": hba}},
                    "initdb": [*old["initdb"], {"waldir": str(wal)}],
                },
                "postgresql": {
                    "basebackup": [{"waldir": str(wal)}, {"checkpoint": "fast"}],
                    "parameters": {"shared_buffers": SHARED_BUFFERS},
                },
            })
        yield cluster


def fill(cluster: Any) -> None:
    systems.make_table(cluster)
    for statement in SCHEMA:
        cluster.sql(None, statement)


class Run:
    """One condition on a whole cluster. `undo` ends it, and `found` takes what is measured."""

    def __init__(self, cluster: Any, undo: contextlib.ExitStack) -> None:
        self.cluster = cluster
        self.undo = undo
        self.old: str = cluster.wait_for_primary()
        self.replicas = [name for name in cluster.nodes if name != self.old]
        self.candidate: str = cluster.candidate()
        self.request: futures.Future[tuple[int, Any]] | None = None
        self.found: dict[str, Any] = {}

    def sql(self, query: str) -> Any:
        return self.cluster.sql(self.old, query)

    def file(self, name: str, table: str) -> pathlib.Path:
        [(path,)] = self.sql(f"SELECT pg_relation_filepath('{table}')")
        return pathlib.Path(self.cluster.nodes[name].data, path)

    def limit(self, names: list[str], direction: str, megabytes: float) -> None:
        for name in names:
            self.undo.callback(self.cluster.disks[name].limit, direction, 0)
            self.cluster.disks[name].limit(direction, megabytes)

    def update(self, rows: int) -> None:
        """Goes through the table `big` again and again, in an order that defeats reading ahead."""
        for first in range(0, rows, PAGES):
            self.sql(
                f"DO $$ BEGIN FOR i IN 1..{min(PAGES, rows - first)} LOOP UPDATE big"
                f" SET filler = {FILLER} WHERE id = i * 3137 % {PAGES}; END LOOP; END $$"
            )

    def slow_replay(self, names: list[str]) -> None:
        for name in names:
            self.undo.enter_context(disks.uncached(self.file(name, "big")))
        self.limit(names, "read", REPLAY_MEGABYTES)


# --- Conditions ---


def nothing(_: Run) -> None:
    pass


def slow_syncs(run: Run) -> None:
    """strace delays the calls, because etcd uses no C library that could be replaced."""
    cluster = run.cluster
    pids = {
        name: pid for name in cluster.nodes
        for pid, program in figures.managers(cluster, name).items()
        if program in ("pgbaton", "etcd")
    }

    def are_slow(names: list[str]) -> bool:
        files = (pathlib.Path(f"/proc/{pids[name]}/status") for name in names)
        return not any("TracerPid:\t0\n" in file.read_text() for file in files)

    def check() -> None:
        assert are_slow(run.replicas), "strace has ended too early; see strace.log"

    log = run.undo.enter_context((cluster.dir / "strace.log").open("a"))
    for pid in pids.values():  # One for each: it may end if a process dies during a delay.
        command = [
            "strace", "-qq", "-f", "-b", "execve", "-e", "trace=fsync,fdatasync",
            "-e", f"inject=fsync,fdatasync:delay_exit={SYNC_MS}ms", "-p", str(pid),
        ]
        run.undo.enter_context(cluster.running("client", command, stderr=log))
    cluster.wait_for(lambda: are_slow(list(cluster.nodes)), "strace on each daemon")
    run.undo.callback(check)


def sessions(count: int) -> Callable[[Run], None]:
    def open_them(run: Run) -> None:
        dsn = f"host={run.cluster.nodes[run.old].address} user=idle dbname=postgres sslmode=disable"
        for _ in range(count):
            run.undo.callback(run.cluster.connect(dsn).close)

    return open_them


def ask_liveness(run: Run) -> None:
    time_liveness(run.cluster, run.undo, run.found)


def time_liveness(cluster: Any, undo: contextlib.ExitStack, found: dict[str, Any]) -> None:
    """The longest answer of any daemon becomes `stall`. The caller must not wait for a core."""
    script = cluster.dir / "liveness.lua"
    script.write_text(LIVENESS_SCRIPT)

    def finish(wrk: "subprocess.Popen[str]") -> None:
        wrk.send_signal(signal.SIGINT)
        answers, longest_us = map(int, wrk.communicate()[0].split()[-2:])
        assert answers > 0, "a daemon never answered /liveness"
        found["stall"] = max(found.get("stall", 0), longest_us / 1e6)

    for node in cluster.nodes.values():
        url = f"http://{node.address}:{lab.REST_PORT}/liveness"
        wrk = ["wrk", "-t1", "-c1", "-d300", "--timeout", "30", "-s", str(script), url]
        process = cluster.net.popen(
            "client", ["nice", "-n", "-20", *wrk], stdout=subprocess.PIPE, text=True
        )
        undo.callback(finish, process)
    time.sleep(0.3)


def log_all_pages(run: Run) -> None:
    """The first change after a checkpoint logs the whole page, so its replay reads nothing."""
    run.update(PAGES)
    run.cluster.wait_until_replicated(replayed=True)


def fall_behind(run: Run) -> None:
    """Replay crawls meanwhile, so that the lag does not depend on how quick the primary is.

    Patroni would end a pause of the replay.
    """
    run.slow_replay(run.replicas)
    run.limit(run.replicas, "read", REPLAY_MEGABYTES / 20)
    run.update(REPLAY_UPDATES)
    run.cluster.wait_until_replicated()
    run.limit(run.replicas, "read", REPLAY_MEGABYTES)
    time.sleep(2)  # A daemon can see how quick the replay is.
    [(behind,)] = run.sql("SELECT min(flush_lsn - replay_lsn) FROM pg_stat_replication")
    run.found["megabytes behind"] = round(float(behind) / 1e6)
    assert behind > 50e6, f"the replicas are only {behind} bytes behind"


def fill_segment(run: Run) -> None:
    """A replica that follows another primary fetches the current WAL file from its beginning."""
    run.sql("SELECT pg_switch_wal()")
    run.sql("CREATE TABLE much AS SELECT repeat('x', 1000) FROM generate_series(1, 11000)")
    run.sql("DROP TABLE much")
    run.cluster.wait_until_replicated(replayed=True)


def slow_archive(run: Run) -> None:
    run.undo.enter_context(run.cluster.slow_archive())


def narrow_links(run: Run) -> None:
    fill_segment(run)
    for name in run.cluster.nodes:
        run.cluster.net.slow_down(name, kilobits=30000)
        run.undo.callback(run.cluster.net.full_speed, name)


def long_links(run: Run) -> None:
    """A packet between two nodes and its answer pass four delays."""
    fill_segment(run)
    for name in run.cluster.nodes:
        run.undo.enter_context(run.cluster.net.delayed(name, 20, jitter_ms=0))
    run.cluster.wait_until_synchronous()


def dirty_buffers(run: Run) -> None:
    run.sql(f"DO $$ BEGIN FOR i IN 0..{DIRTY_PAGES - 1} LOOP"
            " UPDATE big SET n = 0 WHERE id = i; END LOOP; END $$")
    run.cluster.wait_until_replicated(replayed=True)
    for name in run.cluster.nodes:  # Only PostgreSQL's buffers are dirty, and not the kernel's.
        with run.file(name, "big").open("rb") as file:
            os.fdatasync(file)
    run.limit(list(run.cluster.nodes), "write", DIRTY_MEGABYTES)


def cold_replicas(run: Run) -> None:
    """The warming has time for one table. Earlier conditions have left the other one cached."""
    disks.evict(run.file(run.old, "big"))
    run.sql("SELECT count(filler) FROM hot")
    for name in run.replicas:
        disks.evict(run.file(name, "hot"))
    run.limit(list(run.cluster.nodes), "read", COLD_MEGABYTES)


def no_successor(run: Run) -> None:
    cluster = run.cluster

    def tag(nofailover: bool) -> None:
        for name in run.replicas:
            cluster.nodes[name].change_settings({"tags": {"nofailover": nofailover}})
            cluster.signal_daemon(name, signal.SIGHUP)
        cluster.wait_for(
            lambda: nofailover * len(run.replicas) == sum(
                bool(member.get("tags", {}).get("nofailover"))
                for member in cluster.members().values()
            ),
            "the tag nofailover",
        )

    run.undo.callback(tag, False)
    tag(True)
    run.update(PAGES + REPLAY_UPDATES)
    cluster.wait_until_replicated(replayed=True)


# --- Faults ---


def switch_over(run: Run) -> None:
    """The answer may come long after the writes, or never."""
    body = {"leader": run.old, "candidate": run.candidate, "prewarm": True}
    pool = futures.ThreadPoolExecutor(1)
    run.request = pool.submit(
        run.cluster.rest, run.old, "/switchover", "POST", body, timeout=2 * PREPARE_SECONDS
    )
    pool.shutdown(wait=False)


def lose_node(run: Run) -> None:
    run.cluster.kill_node(run.old)


def cut_links(run: Run) -> None:
    scenarios.cut_all_links(run.cluster, run.old)
    time.sleep(1)
    run.cluster.net.heal()
    time.sleep(2 * lab.TTL)  # A failover may still come of it.


def kill_backend(run: Run) -> None:
    with contextlib.closing(run.cluster.connect(run.old)) as session:
        os.kill(session.get_backend_pid(), signal.SIGKILL)


def crash(run: Run) -> None:
    run.slow_replay([run.old])
    run.cluster.kill_postmaster(run.old)


@dataclasses.dataclass(frozen=True)
class Condition:
    name: str
    title: str
    fault: Callable[[Run], None]
    before: Callable[[Run], None] = nothing  # Before the usual throughput is measured.
    then: Callable[[Run], None] = nothing  # Between that and the fault.
    work: str = ""  # What each transaction does beside its row.
    start_timeout: int | None = None


CONDITIONS = [
    Condition("outage", "all links down for 1 s", cut_links),
    Condition("archive", "slow archive; switchover", switch_over, slow_archive),
    Condition("narrow", "30 Mbit/s; switchover", switch_over, narrow_links),
    Condition("far", "80 ms; switchover", switch_over, long_links),
    Condition(
        "slow_sync", f"a sync of the Raft log takes {SYNC_MS} ms; primary lost", lose_node,
        slow_syncs,
    ),
    Condition("sessions", "1,000 idle sessions; switchover", switch_over, sessions(1000)),
    Condition(
        "replay_crash", "replicas behind in replay; backend killed", kill_backend, log_all_pages,
        fall_behind,
    ),
    Condition(
        "replay", "replicas behind in replay; switchover", switch_over, log_all_pages, fall_behind
    ),
    Condition(
        "dirty", "dirty buffers on a slow disk; switchover", switch_over, dirty_buffers,
        work=WRITE_BIG,
    ),
    Condition("cold", "cold working set; switchover", switch_over, cold_replicas, work=READ_HOT),
    Condition(
        "recovery", "crash recovery longer than `primary_start_timeout`, no successor", crash,
        no_successor, start_timeout=START_TIMEOUT,
    ),
    Condition(
        "stall", "2,000 idle sessions; switchover", switch_over, sessions(2000), ask_liveness
    ),
]
