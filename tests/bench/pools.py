"""Applications with a pool of sessions, and what they have seen of a fault.

Each application is a process that prints lines "TIME SESSION EVENT TEXT", with the time of
CLOCK_MONOTONIC. The events are `begin` when the pool has given the session a connection, `ok` with
the server that has committed, and `error` with the message. A server is known by the time at which
its postmaster started, because an address may float. The parameter GENERATION tells old sessions of
one server from new ones.
"""

import bisect
import collections
import functools
import math
import pathlib
import subprocess
import sys
from typing import Any, NamedTuple

import lab

Result = dict[str, Any]

HERE = pathlib.Path(__file__).resolve().parent
CLASSES = lab.ROOT / "build/bench/classes"
JARS = [f"/usr/share/java/{name}.jar"
        for name in ("postgresql", "HikariCP", "slf4j-api", "slf4j-nop")]

DRIVERS = {"psycopg": "psycopg", "jdbc": "JDBC"}  # Each has a role of its name.
DATABASE = "app"
PASSWORD = "bench-application"
GENERATION = "bench.generation"
SESSIONS = 32
SHARE = 0.9
# All in seconds.
PERIOD = 0.2  # Each session makes one transaction in this time.
PAUSE = 0.05  # A session waits for this long after an error.
WINDOW = 2.0  # Over this time the usual throughput is measured, and a throughput has to last.
HANG = 3.0

# For how long a transaction sleeps in the server. Its session rests until its next turn.
LOADS = {"ordinary": PERIOD / 10, "busy": PERIOD}


class Target(NamedTuple):
    hosts: list[str]
    port: int


@functools.cache
def compile_java() -> None:
    subprocess.run(["javac", "-cp", ":".join(JARS), "-d", CLASSES, HERE / "PoolJdbc.java"],
                   check=True)


def command(driver: str, target: Target, work: float) -> list[str]:
    hosts = ",".join(f"{host}:{target.port}" for host in target.hosts)
    url = f"postgresql://{hosts}/{DATABASE}?user={driver}&password={PASSWORD}"
    statement = (f"INSERT INTO orders SELECT now() FROM pg_sleep({work}) RETURNING concat("
                 f"pg_postmaster_start_time(), current_setting('{GENERATION}', true))")
    load = [str(SESSIONS), str(PERIOD if work < PERIOD else 0), str(PAUSE), statement]
    if driver == "psycopg":
        return [sys.executable, "-B", str(HERE / "pool_psycopg.py"), url, *load]
    compile_java()
    return ["java", "-cp", ":".join([*JARS, str(CLASSES)]), "PoolJdbc", f"jdbc:{url}", *load]


def count(times: list[float], begin: float, end: float) -> int:
    return bisect.bisect_left(times, end) - bisect.bisect_left(times, begin)


def regained(commits: list[float], usual: float, now: float) -> float | None:
    """When the commits first reached SHARE of the usual rate, and kept it.

    The rate is taken over one PERIOD, because a longer time would hide how slowly a pool fills.
    """
    needed = math.ceil(SHARE * usual * PERIOD)
    for first, last in zip(commits, commits[needed - 1:]):
        if (last - first <= PERIOD and first + WINDOW <= now
                and count(commits, first, first + WINDOW) >= SHARE * usual * WINDOW):
            return last
    return None


class Application:
    """One process. It runs from here until close()."""

    def __init__(
        self, cluster: Any, driver: str, load: str, target: Target, log: pathlib.Path
    ) -> None:
        self.work = LOADS[load]
        self.problems = log.with_suffix(".stderr")
        with log.open("w") as out, self.problems.open("w") as err:
            self.process = cluster.net.popen(
                "client", command(driver, target, self.work), env=lab.clean_environment(),
                stdin=subprocess.DEVNULL, stdout=out, stderr=err)
        self.file = log.open("rb")
        self.rest = b""
        self.usual = 0.0  # Commits a second.
        self.first_server = ""
        self.old: list[float] = []  # When the first server committed.
        self.new: list[float] = []  # When any other did.
        self.errors: list[tuple[float, str]] = []
        self.served: set[str] = set()  # The sessions that have committed.
        self.running: dict[str, float] = {}  # Since when each session waits for its answer.
        self.ended: list[tuple[str, float, float]] = []  # Session, begin and end.

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.file.close()

    def read(self) -> None:
        """Takes in what the process has printed since the last call."""
        if self.process.poll() is not None:
            raise RuntimeError(f"the application has ended; see {self.problems}")
        *lines, self.rest = (self.rest + self.file.read()).split(b"\n")
        for line in lines:
            time, session, event, text = line.decode(errors="replace").split(" ", 3)
            self._note(float(time), session, event, text)

    def _note(self, moment: float, session: str, event: str, text: str) -> None:
        if event == "begin":
            self.running[session] = moment
            return
        self.ended.append((session, self.running.pop(session, moment), moment))
        if event == "error":
            bisect.insort(self.errors, (moment, text))
        else:
            self.served.add(session)
            self.first_server = self.first_server or text
            bisect.insort(self.old if text == self.first_server else self.new, moment)

    def is_busy(self) -> bool:
        """Has each session committed? They begin when the pool is full."""
        self.read()
        return len(self.served) == SESSIONS

    def take_usual(self, now: float) -> None:
        self.read()
        self.usual = count(self.old, now - WINDOW, now) / WINDOW
        if self.new or self.errors or self.usual == 0:
            raise RuntimeError(f"the application was disturbed before the fault: {self.errors[:1]}")

    def transactions(self, now: float) -> list[tuple[str, float, float]]:
        return self.ended + [(session, begun, now) for session, begun in self.running.items()]

    def hung(self, serves: float, now: float) -> int:
        """How many sessions have waited for an answer for HANG while the next primary served."""
        return len({session for session, begun, end in self.transactions(now)
                    if end - max(begun, serves) > HANG})

    def judge(self, fault: float, is_planned: bool, serves: float, now: float) -> Result:
        """What it has seen, in seconds after the fault. A moment that has not come is missing."""
        # A planned change prepares while the old primary serves.
        stopped = max(fault, self.old[-1]) if is_planned else fault
        regained_at = regained(self.new, self.usual, now)
        back = None if regained_at is None else regained_at - self.work
        moments = {
            "last commit of the old primary": self.old[-1],
            "first error": self.errors[0][0] if self.errors else None,
            "last error": self.errors[-1][0] if self.errors else None,
            "first transaction that succeeds begins": self.new[0] - self.work if self.new else None,
            "90 % are back": back,
        }
        found: Result = {
            "usual": self.usual,
            "errors": len(self.errors),
            "open": sum(begun <= fault < end for _, begun, end in self.transactions(now)),
            "hung": self.hung(serves, now),
            "messages": dict(collections.Counter(text for _, text in self.errors).most_common(3)),
            "moments": {name: at - fault for name, at in moments.items() if at is not None},
        }
        return found if back is None else found | {"back": max(0.0, back - stopped)}
