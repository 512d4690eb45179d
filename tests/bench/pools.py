"""Applications with a pool of sessions or with a login for each request, and what they have seen.

Each application is a process that prints lines "TIME SESSION EVENT TEXT", with the time of
CLOCK_MONOTONIC. The events are `begin` when the pool has given the session a connection, or before
the login of a request, `ok` with the server that has committed, `error` with the message, and
`refused` with that of a login that has failed. A server is known by the time at which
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

# Each has a role of its name.
DRIVERS = {"psycopg": "psycopg", "jdbc": "JDBC", "login": "a login for each request"}
DATABASE = "app"
PASSWORD = "bench-application"
GENERATION = "bench.generation"
SESSIONS = 32
LOGINS = 20  # A second. As many as a pool has transactions would need all cores.
SHARE = 0.9
# All in seconds.
PERIOD = 0.2  # Each session of a pool makes one transaction in this time.
PAUSE = 0.05  # A session of a pool waits for this long after an error.
WINDOW = 1.0  # Over this time the usual throughput is measured, and a throughput has to last.
HANG = 3.0

# Two moments of a run. The second leaves out the time for which that transaction sleeps.
LAST_COMMIT = "last commit of the old primary"
FIRST_COMMIT = "first transaction that succeeds begins"

# For how long a transaction sleeps in the server. Its session rests until its next turn.
LOADS = {"ordinary": PERIOD / 10, "busy": PERIOD}


class Target(NamedTuple):
    hosts: list[str]
    port: int


class Program(NamedTuple):
    command: list[str]
    sessions: int
    work: float  # For how long each transaction sleeps.


@functools.cache
def compile_java() -> None:
    subprocess.run(["javac", "-cp", ":".join(JARS), "-d", CLASSES, HERE / "PoolJdbc.java"],
                   check=True)


def statement(work: float) -> str:
    return (f"INSERT INTO orders SELECT now() FROM pg_sleep({work}) RETURNING concat("
            f"pg_postmaster_start_time(), current_setting('{GENERATION}', true))")


def with_driver(driver: str, load: str, target: Target) -> Program:
    hosts, work = ",".join(f"{host}:{target.port}" for host in target.hosts), LOADS[load]
    url = f"postgresql://{hosts}/{DATABASE}?user={driver}&password={PASSWORD}"
    period = SESSIONS / LOGINS if driver == "login" else PERIOD if work < PERIOD else 0
    if driver == "jdbc":
        compile_java()
        command = ["java", "-cp", ":".join([*JARS, str(CLASSES)]), "PoolJdbc", f"jdbc:{url}"]
    else:
        kind = "pool" if driver == "psycopg" else "login"
        command = [sys.executable, "-B", str(HERE / "pool_psycopg.py"), kind, url]
    return Program(
        [*command, str(SESSIONS), str(period), str(PAUSE), statement(work)], SESSIONS, work)


def with_own_sessions(dsn: str, sessions: int) -> Program:
    work = LOADS["ordinary"]
    command = [sys.executable, "-B", str(HERE / "own_sessions.py"), dsn]
    return Program([*command, str(sessions), str(PERIOD), statement(work)], sessions, work)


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

    def __init__(self, cluster: Any, program: Program, log: pathlib.Path) -> None:
        self.sessions, self.work = program.sessions, program.work
        self.problems = log.with_suffix(".stderr")
        with log.open("w") as out, self.problems.open("w") as err:
            self.process = cluster.net.popen(
                "client", program.command, env=lab.clean_environment(),
                stdin=subprocess.DEVNULL, stdout=out, stderr=err)
        self.file = log.open("rb")
        self.rest = b""
        self.usual = 0.0  # Commits a second.
        self.first_server = ""
        self.old: list[float] = []  # When the first server committed.
        self.new: list[float] = []  # When any other did.
        self.errors: list[tuple[float, str]] = []
        self.failed: list[float] = []  # When each transaction that has failed began.
        self.refusals: list[tuple[float, str]] = []  # The logins that have failed.
        self.commits: dict[str, list[float]] = {}  # When each session has committed.
        self.last_errors: dict[str, float] = {}  # When each session last failed.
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
        if event == "refused":
            bisect.insort(self.refusals, (moment, text))
            return
        begun = self.running.pop(session, moment)
        self.ended.append((session, begun, moment))
        if event == "error":
            self.failed.append(begun)
            self.last_errors[session] = moment
            bisect.insort(self.errors, (moment, text))
        else:
            self.commits.setdefault(session, []).append(moment)
            self.first_server = self.first_server or text
            bisect.insort(self.old if text == self.first_server else self.new, moment)

    def is_busy(self) -> bool:
        """Has each session committed? They begin when the pool is full."""
        self.read()
        return len(self.commits) == self.sessions

    def take_usual(self, now: float) -> None:
        self.read()
        self.usual = count(self.old, now - WINDOW, now) / WINDOW
        problems = self.errors + self.refusals
        if self.new or problems or self.usual == 0:
            raise RuntimeError(f"the application was disturbed before the fault: {problems[:1]}")

    def is_back(self, serves: float, now: float) -> bool:
        """Has the throughput lasted, and is it clear which sessions hang?"""
        may_hang = now <= serves + HANG and any(
            now - begun > WINDOW / 2 for begun in self.running.values())
        return not may_hang and regained(self.new, self.usual, now) is not None

    def transactions(self, now: float) -> list[tuple[str, float, float]]:
        return self.ended + [(session, begun, now) for session, begun in self.running.items()]

    def hung(self, serves: float, now: float) -> int:
        """How many sessions have waited for an answer for HANG while the next primary served."""
        return len({session for session, begun, end in self.transactions(now)
                    if end - max(begun, serves) > HANG})

    def judge(
        self, fault: float, is_planned: bool, ending: tuple[float, float], serves: float, now: float
    ) -> Result:
        """What it has seen, in seconds after the fault. A moment that has not come is missing.

        `ending` is the time in which the old primary has ended its sessions.
        """
        # A planned change prepares while the old primary serves.
        stopped = max(fault, self.old[-1]) if is_planned else fault
        regained_at = regained(self.new, self.usual, now)
        back = None if regained_at is None else regained_at - self.work
        moments = {
            LAST_COMMIT: self.old[-1],
            "first error": self.errors[0][0] if self.errors else None,
            "last error": self.errors[-1][0] if self.errors else None,
            "first failed login": self.refusals[0][0] if self.refusals else None,
            "last failed login": self.refusals[-1][0] if self.refusals else None,
            FIRST_COMMIT: self.new[0] - self.work if self.new else None,
            "90 % are back": back,
        }
        found: Result = {
            "usual": self.usual,
            "errors": len(self.errors),
            "open": sum(begun <= ending[1] and end > ending[0]
                        for _, begun, end in self.transactions(now)),
            "other errors": sum(not ending[0] - WINDOW <= begun <= ending[1]
                                for begun in self.failed),
            "failed logins": len(self.refusals),
            "hung": self.hung(serves, now),
            "messages": dict(collections.Counter(
                text for _, text in self.errors + self.refusals).most_common(4)),
            "moments": {name: at - fault for name, at in moments.items() if at is not None},
        }
        if self.new:
            found["gap"] = self.new[0] - self.work - self.old[-1]
        return found if back is None else found | {"back": max(0.0, back - stopped)}
