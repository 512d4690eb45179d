"""How long an application with the defaults of its driver, pool and kernel is out after a fault.

A call that names no systems, faults, ways, loads or drivers writes the tables of
docs/performance.md. Each result goes to build/bench/application.json as it is found, and the logs
and the timeline of its run to build/bench/application-logs.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import math
import pathlib
import random
import resource
import shutil
import subprocess
import time
import traceback
from collections.abc import Callable
from typing import Any

import application_tables
import breakdown
import deployments
import lab
import machine
import overhead
import pgbouncers
import pools
import production
import scenarios
import systems
from application_cases import FAULTS, FLOOR, HEADLINE, OVERHEAD, PUBLISHED, Case
from deployments import WAYS, Deployment
from pools import DRIVERS, LOADS, Result

RESULTS = lab.ROOT / "build/bench/application.json"
LOGS = lab.ROOT / "build/bench/application-logs"
USUAL_SYSTEMS = ["pgbaton", "patroni-fastest"]
# All in seconds.
CAP = 45  # Patroni's failover, the checks of its HAProxy and the pauses of a pool fit into it.
WARM_UP = 1
POLL = 0.05
STEP = 240  # For the start of a cluster, for a repair, and for a run without its cap.


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.py --application", description=__doc__)
    parser.add_argument("--systems", nargs="+", choices=list(deployments.SYSTEMS),
                        help=f"(default {' '.join(USUAL_SYSTEMS)})")
    parser.add_argument("--faults", nargs="+", choices=[*FAULTS, OVERHEAD],
                        help=f"{OVERHEAD} is what many sessions add to the daemons")
    parser.add_argument("--ways", nargs="+", choices=list(WAYS))
    parser.add_argument("--loads", nargs="+", choices=list(LOADS))
    parser.add_argument("--drivers", nargs="+", choices=list(DRIVERS))
    parser.add_argument("--runs", type=int, default=5,
                        help="of each row of the README, or of each case that you name (default 5)")
    parser.add_argument("--other-runs", type=int, default=1, metavar="RUNS",
                        help="of the other rows of the page (default 1)")
    parser.add_argument("--cap", type=int, default=CAP, metavar="SECONDS",
                        help=f"how long a run waits for the throughput (default {CAP})")
    parser.add_argument("--timeline", action="store_true",
                        help="print where the time of each run goes")
    parser.add_argument("--report", action="store_true",
                        help="only write the page anew, from the results of the last call")
    options = parser.parse_args(words)
    if min(options.runs, options.other_runs, options.cap) < 1:
        parser.error("--runs, --other-runs and --cap: the least is 1")
    if options.report and not RESULTS.exists():
        parser.error(f"--report: there is no {RESULTS}; measure first")
    names_cases = bool(options.faults or options.ways or options.loads or options.drivers)
    options.is_whole = not (names_cases or options.systems)
    options.systems = list(dict.fromkeys(options.systems or USUAL_SYSTEMS))
    options.has_overhead = not names_cases or OVERHEAD in (options.faults or [])
    if names_cases:
        options.runs_of = dict.fromkeys(named_cases(options), options.runs)
    else:
        options.runs_of = {case: options.runs if case in HEADLINE else options.other_runs
                           for case in PUBLISHED}
    return options


def named_cases(options: argparse.Namespace) -> list[Case]:
    """An option that is left out stands for all its values on the page."""
    named = (options.faults, options.ways, options.loads, options.drivers)
    values = [dict.fromkeys(chosen or usual) for chosen, usual in zip(named, zip(*PUBLISHED))]
    return [Case(*each) for each in itertools.product(*values) if each[0] != OVERHEAD]


# --- One run ---


def start_application(
    deployment: Deployment, case: Case, old: str, folder: pathlib.Path, undo: contextlib.ExitStack
) -> pools.Application:
    """Returns when it has its usual throughput."""
    if case.way == "haproxy":
        undo.enter_context(deployment.haproxy())
    application = pools.Application(deployment.cluster, case.driver, case.load,
                                    deployment.target(case.way, old), folder / "application.txt")
    undo.callback(application.close)
    deployment.cluster.wait_for(application.is_busy, "the sessions of the application")
    # A figure depends on how old the last lease round, loop or health check is.
    time.sleep(WARM_UP + pools.WINDOW + random.random())
    application.take_usual(time.monotonic())
    return application


def watch(
    cluster: Any, old: str, application: pools.Application,
    cause: "concurrent.futures.Future[None]", begun: float, cap: int,
) -> tuple[float, float]:
    """Waits until the throughput is back. Returns since when the next primary serves, and when the
    wait ended."""
    serves = math.inf
    while True:
        time.sleep(POLL)
        if cause.done():
            cause.result()
        if serves == math.inf and any(
                cluster.status(name, "/primary") == 200 for name in cluster.nodes if name != old):
            serves = time.monotonic()
        now = time.monotonic()
        application.read()
        if application.new:  # After a crash the same node may serve again.
            serves = min(serves, application.new[0] - application.work)
        # The time of a planned change runs from the last commit of the old primary.
        stopped = min(application.old[-1], begun + cap)
        is_back = pools.regained(application.new, application.usual, now) is not None
        if now > stopped + cap + pools.WINDOW or (now > serves + pools.HANG and is_back):
            return serves, now


def measure(deployment: Deployment, case: Case, cap: int, folder: pathlib.Path) -> Result:
    cluster, fault = deployment.cluster, FAULTS[case.fault]
    cluster.checkpoint()
    old = cluster.wait_for_primary()
    with concurrent.futures.ThreadPoolExecutor(1) as thread, contextlib.ExitStack() as undo:
        if fault.meanwhile is not None:
            undo.enter_context(fault.meanwhile(deployment, old))
        time.sleep(seconds_until_steady(deployment, case))
        application = start_application(deployment, case, old, folder, undo)
        if fault.before is not None:
            fault.before(deployment, old)
        logs = breakdown.Logs(cluster)
        undo.callback(logs.keep, folder)
        begun, wall = time.monotonic(), time.time()
        cause = thread.submit(fault.cause, deployment, old)
        serves, now = watch(cluster, old, application, cause, begun, cap)
    cause.result()
    if serves == math.inf:
        raise RuntimeError(f"no primary after {cap} s")
    if case.fault != FLOOR:
        deployment.changed = serves
    steps = logs.steps(wall, (serves - begun + pools.HANG) * 1000)
    return {
        "old": old,
        "serves": serves - begun,
        "steps": {name: milliseconds / 1000 for name, milliseconds in steps.items()},
        **application.judge(begun, fault.is_planned, serves, now),
    }


def seconds_until_steady(deployment: Deployment | None, case: Case) -> float:
    """How long the start of the application has to wait, because the primary is too young."""
    if deployment is None or not FAULTS[case.fault].is_silent:
        return 0
    steady = deployment.changed + deployment.steady_seconds - WARM_UP - pools.WINDOW
    return max(0, steady - time.monotonic())


def timeline(run: Result) -> str:
    """The steps of the cluster and of the application, in seconds after the fault."""
    events = [(0.0, f"the fault begins on {run['old']}"), (run["serves"], "a primary is seen")]
    events += [(at, f"cluster: {step}") for step, at in run["steps"].items()]
    events += [(at, f"application: {what}") for what, at in run["moments"].items()]
    lines = [f"{at:8.3f}  {what}" for at, what in sorted(events)]
    lines += [f"{times:6} x  {message}" for message, times in run["messages"].items()]
    return "\n".join(lines) + "\n"


# --- All runs ---


class System:
    """The runs of one system. They share a cluster for as long as nothing fails."""

    def __init__(self, name: str, options: argparse.Namespace) -> None:
        self.name = name
        self.options = options
        self.deployment: Deployment | None = None
        self.starts_left = 3
        self.found: Result = {"title": systems.SYSTEMS[name][0], "cases": {}}

    def close(self) -> None:
        if self.deployment is not None:
            self.deployment.cluster.close()
            self.deployment = None

    def attempt(self, what: str, seconds: float, step: Callable[[Deployment], Any]) -> Result:
        """What the step returns, or why it failed. A failure ends the cluster."""
        try:
            deployment = self.deployment or self._open()
            with production.at_most(seconds, deployment.cluster):
                return step(deployment) or {}
        except Exception as error:  # Whatever it is: it is a result, and the other runs go on.
            text = f"{type(error).__name__}: {error}"
            print(f"{self.found['title']}, {what}: FAILED: {text}", flush=True)
            failure = {"what": what, "error": text, "trace": traceback.format_exc()}
            self.found.setdefault("failures", []).append(failure)
            if self.deployment is not None:
                scenarios.keep_logs(self.deployment.cluster, LOGS / self.name / what / "all")
            self.close()
            return {"error": text}

    def _open(self) -> Deployment:
        if self.starts_left == 0:
            raise RuntimeError("not run, because the cluster does not start")
        self.starts_left -= 1
        self.deployment = deployments.SYSTEMS[self.name]()
        with production.at_most(STEP, self.deployment.cluster):
            self.deployment.open()
        self.starts_left += 1
        self.found["settings"] = self.deployment.settings
        self.found["ways"] = self.deployment.ways
        return self.deployment

    def needs_steady_primary(self) -> bool:
        return self.deployment is not None and self.deployment.steady_seconds > 0

    def takes(self, case: Case) -> bool:
        """A cluster that has never started may offer any way, so each of its runs fails. The floor
        is that of PostgreSQL and the pool, so the first system is enough for it."""
        is_first = self.name == self.options.systems[0]
        return case.way in self.found.get("ways", WAYS) and (is_first or case.fault != FLOOR)

    def run(self, case: Case) -> None:
        fault, cap = FAULTS[case.fault], self.options.cap
        runs = self.found["cases"].setdefault(" ".join(case), [])
        what = f"{'-'.join(case)}-{len(runs) + 1}"
        folder = LOGS / self.name / what
        folder.mkdir(parents=True)
        run = self.attempt(what, STEP + cap, lambda on: measure(on, case, cap, folder))
        runs.append(run)
        if "error" in run:
            return
        (folder / "timeline.txt").write_text(timeline(run))
        print(f"{self.found['title']}, {what}: a primary after {run['serves']:.2f} s, back after "
              f"{application_tables.seconds([run], cap)} s, {run['errors']} errors for "
              f"{run['open']} open transactions; usually {run['usual']:.0f} commits a second")
        print(timeline(run) if self.options.timeline else "", end="", flush=True)

        def repair(deployment: Deployment) -> None:
            if fault.repair is not None:
                fault.repair(deployment, run["old"])
            deployment.wait_until_ready()

        self.attempt(f"{what}-repair", STEP, repair)


def choose_next(left: list[tuple[System, Case]]) -> tuple[System, Case]:
    """A silent fault has to wait until the primary is steady. That time goes to the runs which do
    not change this primary."""
    silent = [(system, case) for system, case in left
              if FAULTS[case.fault].is_silent and system.needs_steady_primary()]
    for system, case in silent:
        if seconds_until_steady(system.deployment, case) == 0:
            return system, case
    waiting = {system for system, _ in silent}
    harmless = [(system, case) for system, case in left
                if system not in waiting or case.fault == FLOOR]
    return (harmless or silent)[0]


def measure_all(options: argparse.Namespace, results: Result, save: Callable[[], None]) -> None:
    """The systems take turns. A round has each case once, so a drift of the machine's speed
    affects both systems alike."""
    with contextlib.ExitStack() as undo:
        chosen = [undo.enter_context(contextlib.closing(System(name, options)))
                  for name in options.systems]
        for system in chosen:
            results["systems"][system.name] = system.found
            print(f"{system.found['title']}: the cluster starts", flush=True)
            system.attempt("start", STEP, lambda _: None)
        for system in chosen:
            if options.has_overhead and isinstance(system.deployment, deployments.Baton):
                print(f"{system.found['title']}: {OVERHEAD}", flush=True)
                system.found[OVERHEAD] = system.attempt(
                    OVERHEAD, STEP, lambda on: overhead.measure(on, 1))
                save()
        for done in range(max(options.runs_of.values(), default=0)):
            left = [(system, case) for case, runs in options.runs_of.items() for system in chosen
                    if done < runs and system.takes(case)]
            while left:
                system, case = choose_next(left)
                left.remove((system, case))
                system.run(case)
                save()


def prepare(options: argparse.Namespace) -> None:
    """Installs and builds what is missing, before any cluster runs."""
    names = ("application", "bench", "jdbc", "patroni")
    lists = [lab.ROOT / f"packages/{name}.txt" for name in names]
    subprocess.run([lab.ROOT / "tests/install-packages.sh", *lists], check=True)
    if "release" in options.systems:
        systems.release_daemon()
    if "patroni-fastest" in options.systems:
        systems.newest_patroni()
    pools.compile_java()
    pgbouncers.program()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 8192), most))  # For overhead.py.
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)


def main(words: list[str], page: pathlib.Path) -> int:
    options = arguments(words)
    if options.report:
        application_tables.publish(page, json.loads(RESULTS.read_text()))
        return 0
    prepare(options)
    packages = {
        "psycopg": "python3-psycopg", "psycopg_pool": "python3-psycopg-pool",
        "JDBC driver": "libpostgresql-jdbc-java", "HikariCP": "libhikaricp-java",
        "vip-manager": "vip-manager",
    }
    results: Result = {
        "machine": machine.describe(),
        "versions": {title: machine.package(name) for title, name in packages.items()}
        | {"PgBouncer": pgbouncers.version()},
        "cap": options.cap, "systems": {},
    }

    def save() -> None:
        RESULTS.write_text(json.dumps(results, indent=1))

    begun = time.monotonic()
    try:
        measure_all(options, results, save)
    finally:
        save()
    if options.is_whole:
        application_tables.publish(page, results)
    failed = application_tables.failures(results)
    took = time.monotonic() - begun
    print(f"\n{application_tables.summary(results)}")
    print(f"{len(failed)} failures, {took:.0f} s; {RESULTS}")
    return 1 if failed else 0
