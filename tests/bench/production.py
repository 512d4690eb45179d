"""`make bench BENCH=--production`: what an application sees under the conditions of conditions.py.

Each result goes to build/bench/production.json as it is found, and the logs of its run to
build/bench/production-logs.
"""

import bisect
import collections
import contextlib
import json
import math
import pathlib
import resource
import shutil
import signal
import statistics
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any

import breakdown
import conditions
import figures
import lab
import machine
import report
import scenarios
import systems
from conditions import CONDITIONS, Condition, Run

Result = dict[str, Any]

RESULTS = lab.ROOT / "build/bench/production.json"
LOGS = lab.ROOT / "build/bench/production-logs"
BEGIN = "<!-- `make bench BENCH=--production` writes from here. -->\n"
END = "<!-- `make bench BENCH=--production` writes to here. -->\n"
SYSTEMS = ["pgbaton", "patroni-fastest"]

SESSIONS = 4
WINDOW = 2.0  # Throughput is what is acknowledged in this many seconds.
SHARE = 0.9
# All in seconds.
LIMIT = 40  # From the end of the writes until they and the throughput are back.
REFUSED = 5  # After an error as the answer to a switchover, until the primary has changed anyway.
SETUP = 150
CONDITION = 150
CALM = 11  # By then a daemon has given back the memory that its start needed.
RECOVERY = 40  # After that a new cluster is quicker.
LEAST = 15  # No condition begins with less time than this.
BUDGET = 450  # For one run of one system. What a system does not need goes to the next one.
RESERVE = 0.85  # A system that needs more leaves at least this share to each that follows.


class Application:
    """Sessions through HAProxy. Each begins a transaction every 20 ms, if its last one is done."""

    def __init__(self, run: Run, name: str) -> None:
        proxy = lab.dsn(run.cluster.net.addresses["client"], lab.WRITE_PORT) + " connect_timeout=5"
        self.clients = [
            run.undo.enter_context(scenarios.Client(run.cluster, f"{name}-{i}", "steady", [proxy]))
            for i in range(SESSIONS)
        ]
        run.cluster.wait_for(lambda: all(c.has_written() for c in self.clients), "first writes")
        time.sleep(WINDOW + 0.2)
        end = lab.now() - 0.1
        self.usual = count(self.times()[0], end - WINDOW, end) / WINDOW
        assert self.usual > 0, "the application has stopped before the fault"

    def times(self) -> tuple[list[float], list[float]]:
        """When writes were acknowledged, and when writes failed."""
        writes = sorted((w[1], w[2]) for client in self.clients for w in client.writes())
        return [t for t, fate in writes if fate == "ok"], [t for t, fate in writes if fate != "ok"]


def count(times: list[float], begin: float, end: float) -> int:
    return bisect.bisect_left(times, end) - bisect.bisect_left(times, begin)


def judge(acks: list[float], errors: list[float], usual: float, fault: float, now: float) -> Result:
    """What the application has seen up to now. A figure that is not known yet is missing."""
    acks = acks[bisect.bisect_left(acks, fault) - 1:]
    errors = [error for error in errors if error > fault]
    gap, gap_end = max((b - a, b) for a, b in zip(acks, [*acks[1:], now]))
    # While a switchover prepares, a commit may wait for longer than the change itself takes.
    stopped = max(ack for ack in acks if ack < errors[0]) if errors else gap_end - gap
    found: Result = {"stopped": stopped - fault, "broken": bool(errors)}
    if stopped - fault > WINDOW:
        found["meanwhile"] = count(acks, fault, stopped) / (stopped - fault) / usual
    since = [ack for ack in acks if ack >= max([gap_end, *errors])]
    if since:
        found |= {"gap": gap, "whole": since[0] - fault}
    for ack in since:
        if ack + WINDOW < now and count(acks, ack, ack + WINDOW) >= SHARE * usual * WINDOW:
            return found | {"back": ack - stopped}
    return found


def watch(run: Run, condition: Condition, application: Application, fault: float) -> Result:
    """Waits until the throughput is back, or for as long as it is worth waiting."""
    refused = math.inf
    while True:
        time.sleep(0.5)
        now = lab.now()
        found = judge(*application.times(), application.usual, fault, now)
        has_begun = found["broken"] or condition.fault is conditions.cut_links
        if has_begun and now > fault + found["stopped"] + LIMIT:
            return found | {"new": run.cluster.primary()}
        if has_begun and "back" in found:
            new = run.cluster.primary()
            if new is not None and (run.request is None or new != run.old or run.request.done()):
                return found | {"new": new}
        if refusal(run) is not None:
            refused = min(refused, now)
        if not has_begun and now > min(refused + REFUSED, fault + conditions.PREPARE_SECONDS):
            return {"error": refusal(run) or f"no change after {conditions.PREPARE_SECONDS} s"}


def refusal(run: Run) -> str | None:
    """Patroni answers that the status is unknown after 20 s, and goes on."""
    if run.request is None or not run.request.done() or run.request.exception():
        return None
    status, text = run.request.result()
    return f"refused: {text}" if status >= 400 and "status unknown" not in str(text) else None


def outcomes(run: Run, condition: Condition, found: Result, writers: list[Any]) -> Iterator[str]:
    """What else happened, in words."""
    new = found["new"]
    if "gap" not in found:
        yield f"no {'writes' if new else 'primary'} after {LIMIT} s"
    if new is None:
        return
    if run.request is not None:
        if new != run.old and run.cluster.has_failed_over():
            yield "became a failover"
        if new != run.candidate:
            yield "the primary stayed" if new == run.old else "wrong node"
    elif condition.fault is conditions.kill_backend:
        yield "in place" if new == run.old else "failover"
    elif condition.fault is not conditions.lose_node and new != run.old:
        yield "became a failover"
    elif condition.fault is conditions.cut_links and found["broken"]:
        yield "sessions lost"
    if "gap" in found:
        query = "SELECT count(*) FROM bench WHERE alone AND writer = ANY (%s)"
        [(alone,)] = run.cluster.sql(new, query, [writer.writer for writer in writers])
        if alone:
            yield "then commits waited for no replica"
        if lost := sum(writer.lost(run.cluster) for writer in writers):
            yield f"{lost} commits lost"


def measure(cluster: Any, condition: Condition, name: str, folder: pathlib.Path) -> Result:
    cluster.configure(condition.start_timeout)
    work = "CREATE OR REPLACE FUNCTION work() RETURNS void LANGUAGE sql AS %s"
    cluster.sql(None, work, condition.work)
    cluster.checkpoint()
    cluster.wait_until_replicated(replayed=True)
    for replica in cluster.replicas():
        cluster.sql(replica, "CHECKPOINT")
    with contextlib.ExitStack() as undo:
        run = Run(cluster, undo)
        condition.before(run)
        application = Application(run, name)
        condition.then(run)
        logs = breakdown.Logs(cluster)
        undo.callback(logs.keep, folder)
        fault, wall = lab.now(), time.time()
        condition.fault(run)
        found = watch(run, condition, application, fault)
        for client in application.clients:
            client.process.kill()
        if "error" not in found:
            found["notes"] = list(outcomes(run, condition, found, application.clients))
            found["steps"] = logs.steps(wall, found.get("whole", math.inf) * 1000)
            times = logs.count(run.old, "automatic recovery in progress")
            if times > 1 and found["new"] in (None, run.old):
                found["notes"].append(f"recovery begun {times} times")
    return found | run.found | {"usual": application.usual, "old": run.old}


@contextlib.contextmanager
def at_most(seconds: float, cluster: Any) -> Iterator[None]:
    """No signal interrupts libpq. So the nodes are killed if the alarm has not ended the block."""

    def ring(*_: object) -> None:
        raise RuntimeError(f"given up after {seconds:.0f} s")

    def kill() -> None:
        for name in cluster.nodes:
            cluster.net.kill_all(name)

    timer = threading.Timer(max(seconds, 0) + 5, kill)
    timer.start()
    signal.signal(signal.SIGALRM, ring)
    signal.setitimer(signal.ITIMER_REAL, max(1, seconds), 3)  # Again, for a clean-up that hangs.
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        timer.cancel()


class System:
    """The runs of one system. They share a cluster for as long as it becomes whole again."""

    def __init__(self, name: str, ends: float, save: Callable[[], None]) -> None:
        title, self.make = systems.SYSTEMS[name]
        self.found: Result = {"title": title, "conditions": collections.defaultdict(list)}
        self.logs = LOGS / name
        self.ends = ends
        self.save = save

    def left(self, most: float = math.inf) -> float:
        return min(most, self.ends - time.monotonic())

    def note(self, condition: Condition, result: Result) -> None:
        self.found["conditions"][condition.name].append(result)
        print(f"  {condition.name}: {cell([result])} (took {result.get('took', 0):.0f} s)",
              flush=True)
        self.save()

    def run(self, work: list[Condition]) -> None:
        failed_starts = 0
        while work and self.left() > 2 * LEAST and failed_starts < 2:
            before = len(work)
            try:
                with conditions.large(self.make) as cluster:
                    try:
                        self.use(cluster, work)
                    except Exception:
                        scenarios.keep_logs(cluster, self.logs / f"given-up-{len(work)}")
                        raise
            except Exception as error:  # Whatever it is, the other conditions get a new cluster.
                print(f"  the cluster is given up: {type(error).__name__}: {error}", flush=True)
                failed_starts += len(work) == before
        for condition in work:
            why = "no cluster" if failed_starts == 2 else "time is up"
            self.note(condition, {"error": f"not run: {why}"})

    def use(self, cluster: Any, work: list[Condition]) -> None:
        with contextlib.ExitStack() as stack:
            with at_most(self.left(SETUP), cluster):
                cluster.start()
                cluster.wait_until_ready()
                self.found["settings"] = cluster.settings_text
                changed = time.monotonic()
                if "idle" not in self.found:
                    self.found["idle"] = figures.idle(cluster, CALM)
                conditions.fill(cluster)
                stack.enter_context(cluster.haproxy())
            while work and self.left() > LEAST:
                condition = work.pop(0)
                name = f"{condition.name}-{len(self.found['conditions'][condition.name]) + 1}"
                begun = time.monotonic()
                try:
                    with at_most(self.left(CONDITION), cluster):
                        if condition.fault is conditions.cut_links:
                            time.sleep(max(0, changed + cluster.steady_seconds - begun))
                        result = measure(cluster, condition, name, self.logs / name)
                except Exception as error:  # A failure is a result.
                    text = f"failed: {type(error).__name__}: {error}"
                    result = {"error": text, "trace": traceback.format_exc()}
                self.note(condition, result | {"took": time.monotonic() - begun})
                if "error" in result:  # A switchover may still come, or a limit may be left.
                    raise RuntimeError(f"{name} has no figure")
                if work:
                    with at_most(self.left(RECOVERY), cluster):
                        cluster.recover()
                    changed = time.monotonic()


def cell(runs: list[Result]) -> str:
    """Without a write / until the throughput is back, and the outcomes."""
    written = [run for run in runs if "gap" in run]
    parts = []
    if written:
        parts.append(report.median_and_range([run["gap"] for run in written]))
        back = [run["back"] for run in written if "back" in run]
        is_back = len(back) == len(written)
        parts.append(report.median_and_range(back) if is_back else f"over {LIMIT}")
    notes = collections.Counter(
        " ".join(note.replace("|", "/").split())[:80]
        for run in runs for note in run.get("notes") or [run.get("error")] if note
    )
    words = [f"{note} ({n} of {len(runs)})" if n < len(runs) else note for note, n in notes.items()]
    share = statistics.median([run["meanwhile"] for run in runs if "meanwhile" in run] or [1])
    if share < SHARE:
        words.append(f"{share * 100:.0f} % while it prepared")
    return "; ".join(filter(None, [" / ".join(parts), *words])) or "-"


def summary(results: Result) -> str:
    found = list(results["systems"].values())

    def row(title: str, condition: Condition, text: Callable[[list[Result]], str]) -> list[str]:
        return [title, *(text(system["conditions"].get(condition.name, [])) for system in found)]

    def figure(key: str) -> Callable[[list[Result]], str]:
        return lambda runs: str(report.median_and_range([run[key] for run in runs if key in run]))

    rows = [row(c.title, c, cell) for c in CONDITIONS]
    rows += [row("the same: longest answer to `/liveness`", c, figure("stall")) for c in CONDITIONS]
    rows += [["idle: memory of a node, MB", *(report.idle_cost(s, "rss", 1e6, 0) for s in found)]]
    whole = [
        row(c.title.removesuffix("; switchover"), c, figure("whole"))
        for c in CONDITIONS if c.fault is conditions.switch_over
    ]
    return "\n".join(
        report.table([head, *(system["title"] for system in found)], measured)
        for head, all_rows in (
            ("seconds without a write / until 90 % are back", rows),
            ("seconds from the request of a switchover to the first write after it", whole),
        )
        if (measured := [r for r in all_rows if set(r[1:]) != {"-"}])
    )


def publish(page: pathlib.Path, results: Result) -> None:
    report.replace(page, BEGIN, END, f"{summary(results)}\n{report.machine_text(results)}")


def main(
    names: list[str], only: list[str], runs: int, budget: int, page: pathlib.Path | None
) -> int:
    """`budget` is for each system. Writes `page` anew after each result."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 8192), most))  # For the idle sessions.
    if "release" in names:
        systems.release_daemon()  # A build is not part of the budget.
    shutil.rmtree(LOGS, ignore_errors=True)
    RESULTS.parent.mkdir(parents=True, exist_ok=True)
    results: Result = {"machine": machine.describe(), "systems": {}}
    begun = time.monotonic()

    def save() -> None:
        RESULTS.write_text(json.dumps(results, indent=1))
        if page is not None:
            publish(page, results)

    for done, name in enumerate(names, 1):
        ends = begun + budget * (len(names) - RESERVE * (len(names) - done))
        system = System(name, ends, save)
        results["systems"][name] = system.found
        print(f"{system.found['title']}, after {time.monotonic() - begun:.0f} s:", flush=True)
        system.run([c for c in CONDITIONS if not only or c.name in only] * runs)
    failures = sum(
        "error" in run for system in results["systems"].values()
        for each in system["conditions"].values() for run in each
    )
    print(f"\n{summary(results)}\n{failures} failures, {time.monotonic() - begun:.0f} s; {RESULTS}")
    return 1 if failures else 0
