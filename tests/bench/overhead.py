"""What sessions at the virtual IP, and the checks of HAProxy, add to the daemons."""

import base64
import collections
import concurrent.futures
import contextlib
import hashlib
import hmac
import itertools
import os
import pathlib
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import conditions
import deployments
import figures
import pools
import production
import report
from pools import Result

SECONDS = 8  # For each load.
IDLE_SECONDS = 3  # For each run with two HAProxies.
SESSIONS = 2000
RATE = 500  # New sessions a second. Each stays for a second.
THREADS = 8
ROLE = "visitor"
DSN = f"host={deployments.ADDRESS} dbname={pools.DATABASE} user={ROLE} password={pools.PASSWORD}"


def cheap_secret() -> str:
    """A SCRAM secret with one iteration. With the usual 4,096 the client would need all cores."""
    salt = os.urandom(16)
    salted = hashlib.pbkdf2_hmac("sha256", pools.PASSWORD.encode(), salt, 1)
    stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = (salt, stored, hmac.digest(salted, b"Server Key", "sha256"))
    return "SCRAM-SHA-256$1:{}${}:{}".format(*(base64.b64encode(part).decode() for part in parts))


@contextlib.contextmanager
def no_sessions(_cluster: Any, _found: Result) -> Iterator[None]:
    yield


@contextlib.contextmanager
def many_sessions(cluster: Any, _found: Result) -> Iterator[None]:
    with contextlib.ExitStack() as undo:
        with concurrent.futures.ThreadPoolExecutor(THREADS) as threads:
            for session in threads.map(cluster.connect, [DSN] * SESSIONS):
                undo.callback(session.close)
        yield


@contextlib.contextmanager
def new_sessions(cluster: Any, found: Result) -> Iterator[None]:
    """The rate that the machine has reached becomes `rate`."""
    stop = threading.Event()
    begun = time.monotonic()

    def visit(thread: int) -> int:
        sessions: collections.deque[Any] = collections.deque()
        made = 0
        while not stop.wait(begun + (made * THREADS + thread) / RATE - time.monotonic()):
            sessions.append(cluster.connect(DSN))
            made += 1
            if len(sessions) > RATE / THREADS:
                sessions.popleft().close()
        for session in sessions:
            session.close()
        return made

    with concurrent.futures.ThreadPoolExecutor(THREADS) as threads:
        visitors = threads.map(visit, range(THREADS))
        try:
            yield
        finally:
            stop.set()
        took = time.monotonic() - begun
        found["rate"] = sum(visitors) / took


# The new sessions come first, because a daemon may keep the memory that the many have needed.
LOADS: dict[str, Callable[[Any, Result], contextlib.AbstractContextManager[None]]] = {
    "no sessions": no_sessions,
    f"{RATE} new sessions a second": new_sessions,
    f"{SESSIONS:,} sessions": many_sessions,
}


def measure(deployment: deployments.Deployment, runs: int) -> Result:
    """For each load and run: the figures of figures.idle(), and a daemon's longest answer."""
    cluster = deployment.cluster
    cluster.sql(None, f"CREATE ROLE {ROLE} LOGIN PASSWORD %s", cheap_secret())
    deployment.wait_until_served_for(production.CALM)
    epoch = cluster.epoch()
    left = "SELECT count(*) FROM pg_stat_activity WHERE usename = %s"
    results: Result = {}
    for (title, load), _ in itertools.product(LOADS.items(), range(runs)):
        found: Result = {}
        results.setdefault(title, []).append(found)
        with contextlib.ExitStack() as undo:
            conditions.time_liveness(cluster, undo, found)
            with load(cluster, found):
                found |= figures.idle(cluster, SECONDS)
        cluster.wait_for(lambda: cluster.sql(None, left, ROLE) == [(0,)], "the end of the sessions")
    if cluster.epoch() != epoch:
        raise RuntimeError("the primary has changed under the load")
    return results


def beside_two_haproxies(deployment: deployments.Deployment, runs: int) -> Result:
    """The per cent of a core that daemon and guard of an idle primary need in each run.

    The two HAProxies share the ports of one machine, and each makes its own checks.
    """
    deployment.wait_until_served_for(production.CALM)
    with deployment.haproxy(), deployment.haproxy():
        found = [figures.idle(deployment.cluster, IDLE_SECONDS) for _ in range(runs)]
        running = [pid for pid in deployment.cluster.net.pids("client")
                   if pathlib.Path(f"/proc/{pid}/comm").read_text() == "haproxy\n"]
    if len(running) != 2:
        raise RuntimeError(f"{len(running)} HAProxies have run, and not two; see haproxy.log")
    return {"percent": [cost([run], "primary", "cpu_percent") for run in found]}


def cost(runs: list[Result], role: str, key: str) -> float:
    """The median of the sum over daemon and guard, on that node of the role where it is largest."""
    return float(statistics.median(
        max(sum(program[key] for program in node["programs"].values())
            for node in run["nodes"].values() if node["role"] == role) for run in runs))


def table(measured: dict[str, Result]) -> str:
    """`measured` has the result of measure() for the title of each system."""
    columns = [(role, key, unit) for key, unit in (("cpu_percent", 1), ("rss", 1e6))
               for role in ("primary", "replica")]
    rows = []
    for system, results in measured.items():
        if "error" in results:
            rows.append([system, "failed", *"-" * (len(columns) + 1)])
            continue
        idle = next(iter(results.values()))
        for load, found in results.items():
            cells = [
                f"{cost(idle, role, key) / unit:.1f}" if found is idle
                else f"{(cost(found, role, key) - cost(idle, role, key)) / unit:+.1f}"
                for role, key, unit in columns
            ]
            rates = [run["rate"] for run in found if "rate" in run]
            reached = f" ({statistics.median(rates):.0f} reached)" if rates else ""
            stalls = report.median_and_range([run["stall"] for run in found])
            rows.append([system, load + reached, *cells, stalls])
    head = ["daemon and guard", "load", "primary, % of a core", "replica, % of a core",
            "primary, MB", "replica, MB", "longest answer to `/liveness`, s"]
    return str(report.table(head, rows))
