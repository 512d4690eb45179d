"""How long an application with the defaults of its driver, pool and kernel is out after a fault.

A call that names no systems, faults, ways, loads or drivers writes the tables of
docs/performance.md and docs/dev/benchmark.md. Each result goes to build/bench/application.json as
it is found, and the logs and the timeline of its run to build/bench/application-logs.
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
import plain_change
import pools
import production
import scenarios
import storm
import systems
from application_cases import (
    AIMED, COUNTED, FAULTS, FLOOR, IDLE, OVERHEAD, PLAIN, POWER_CUT, STORMS, TIMED, Case, Trial,
    trials_of,
)
from deployments import DIRECT_WAYS, WAYS, Deployment
from pools import DRIVERS, LOADS, Result

RESULTS = lab.ROOT / "build/bench/application.json"
LOGS = lab.ROOT / "build/bench/application-logs"
USUAL_SYSTEMS = ["pgbaton", "release", "patroni-fastest"]
MINUTES = 59  # The longest run takes one more.
# All in seconds.
CAP = 40  # Patroni's failover, the checks of its HAProxy and the pauses of a pool fit into it.
WARM_UP = 0.5
POLL = 0.05
STEP = 240  # For the start of a cluster, for a repair, and for a run without its cap.


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.py --application", description=__doc__)
    parser.add_argument("--systems", nargs="+", choices=list(deployments.SYSTEMS),
                        help=f"(default {' '.join(USUAL_SYSTEMS)})")
    parser.add_argument("--faults", nargs="+", choices=[*FAULTS, PLAIN, IDLE, OVERHEAD],
                        help=f"{PLAIN} is a switchover and a crash of PostgreSQL without a "
                        f"manager, {IDLE} is the cost of a primary beside two HAProxies, and "
                        f"{OVERHEAD} is what many sessions add to the daemons")
    parser.add_argument("--ways", nargs="+", choices=list(WAYS))
    parser.add_argument("--loads", nargs="+", choices=list(LOADS))
    parser.add_argument("--drivers", nargs="+", choices=list(DRIVERS),
                        help="each goes through each fault alone")
    parser.add_argument("--runs", type=int, default=5,
                        help="of each row with a time, or of each case that you name (default 5)")
    parser.add_argument("--other-runs", type=int, default=2, metavar="RUNS",
                        help="of patch day, unless you name it (default 2)")
    parser.add_argument("--minutes", type=float,
                        help=f"no run begins later (default {MINUTES} for a call that writes the "
                        "pages, and no limit otherwise)")
    parser.add_argument("--cap", type=int, default=CAP, metavar="SECONDS",
                        help=f"how long a run waits for the throughput (default {CAP})")
    parser.add_argument("--timeline", action="store_true",
                        help="print where the time of each run goes")
    parser.add_argument("--append", action="store_true",
                        help="add the runs to the results of the last call")
    parser.add_argument("--report", action="store_true",
                        help="only write the pages again, from the results of the last call")
    options = parser.parse_args(words)
    for name in ("runs", "other_runs", "cap", "minutes"):
        if (value := getattr(options, name)) is not None and value < 1:
            parser.error(f"--{name.replace('_', '-')}: the least is 1")
    for name in ("report", "append"):
        if getattr(options, name) and not RESULTS.exists():
            parser.error(f"--{name}: there is no {RESULTS}; measure first")
    names_cases = bool(options.faults or options.ways or options.loads or options.drivers)
    options.is_whole = not (names_cases or options.systems)
    options.systems = list(dict.fromkeys(options.systems or USUAL_SYSTEMS))
    options.minutes = options.minutes or (MINUTES if options.is_whole else math.inf)
    options.has_overhead = OVERHEAD in (options.faults or [])
    options.has_idle = not names_cases or IDLE in (options.faults or [])
    options.has_plain = not names_cases or PLAIN in (options.faults or [])
    if names_cases:
        options.rounds = [named_trials(options)] * options.runs
    else:  # If the time runs out, it is the slow power cuts that have fewer runs.
        options.rounds = ([TIMED] * options.runs + [[COUNTED]] * options.other_runs
                          + [[POWER_CUT]] * options.runs)
    trials = [trial for each in options.rounds for trial in each]
    options.used_ways = {way for trial in trials for way in trial.ways}
    options.max_connections = deployments.MAX_CONNECTIONS if options.has_overhead else None
    return options


def named_trials(options: argparse.Namespace) -> list[Trial]:
    """An option that is left out has the values of the rows with an aim."""
    named = (options.faults or AIMED, options.ways or DIRECT_WAYS, options.loads or ["ordinary"])
    drivers = tuple(dict.fromkeys(options.drivers or DRIVERS))
    return list(dict.fromkeys(
        trial for fault, way, load in itertools.product(*named) if fault in FAULTS
        for trial in trials_of(fault, way, load, drivers)))


# --- One run ---


def start_applications(
    deployment: Deployment, trial: Trial, old: str, folder: pathlib.Path, undo: contextlib.ExitStack
) -> dict[Case, pools.Application]:
    """Returns when they have their usual throughput."""
    for way in trial.ways:
        undo.enter_context(deployment.proxy(way))
    applications = {}
    for case in trial.cases():
        program = pools.with_driver(case.driver, case.load, deployment.target(case.way, old))
        applications[case] = undo.enter_context(contextlib.closing(pools.Application(
            deployment.cluster, program, folder / f"{case.way}-{case.driver}.txt")))
    for application in applications.values():
        deployment.cluster.wait_for(application.is_busy, "the sessions of the application")
    # A figure depends on how old the last lease round, loop or health check is. That moment may lie
    # anywhere in Patroni's loop of a second.
    time.sleep(WARM_UP + pools.WINDOW + random.random())
    for application in applications.values():
        application.take_usual(time.monotonic())
    return applications


def watch(
    cluster: Any, old: str, applications: list[pools.Application],
    cause: "concurrent.futures.Future[None]", begun: float, cap: int,
) -> tuple[float, float]:
    """Waits until the throughput is back. Returns since when the next primary serves, and when the
    wait ended."""
    serves = math.inf
    while True:
        time.sleep(POLL)
        if is_caused := cause.done():
            cause.result()
        if serves == math.inf and any(
                cluster.status(name, "/primary") == 200 for name in cluster.nodes if name != old):
            serves = time.monotonic()
        now = time.monotonic()
        for application in applications:
            application.read()
            if application.new:  # After a crash the same node may serve again.
                serves = min(serves, application.new[0] - application.work)
        # The time of a planned change runs from the last commit of the old primary.
        stopped = min(max(application.old[-1] for application in applications), begun + cap)
        are_back = all(application.is_back(serves, now) for application in applications)
        if now > stopped + cap + pools.WINDOW or (are_back and is_caused):
            return serves, now


def measure(deployment: Deployment, trial: Trial, cap: int, folder: pathlib.Path) -> Result:
    """The cluster's figures, and those of each case below "cases"."""
    cluster, fault = deployment.cluster, FAULTS[trial.fault]
    cluster.checkpoint()
    old = cluster.wait_for_primary()
    with concurrent.futures.ThreadPoolExecutor(1) as thread, contextlib.ExitStack() as undo:
        if fault.meanwhile is not None:
            undo.enter_context(fault.meanwhile(deployment, old))
        time.sleep(seconds_until_steady(deployment, trial))
        applications = start_applications(deployment, trial, old, folder, undo)
        if fault.before is not None:
            fault.before(deployment, old)
        logs = breakdown.Logs(cluster)
        undo.callback(logs.keep, folder)
        begun, wall = time.monotonic(), time.time()
        cause = thread.submit(fault.cause, deployment, old)
        serves, now = watch(cluster, old, list(applications.values()), cause, begun, cap)
    cause.result()
    if serves == math.inf:
        raise RuntimeError(f"no primary after {cap} s")
    if trial.fault != FLOOR:
        deployment.changed = serves
    steps = {name: milliseconds / 1000 for name, milliseconds
             in logs.steps(wall, (serves - begun + pools.HANG) * 1000).items()}
    # Without an orderly stop all sessions end at the fault.
    told = steps.get("PostgreSQL is told to stop", 0) if fault.is_planned else 0
    ended = steps.get("its sessions have ended", told) if fault.is_planned else 0
    return {
        "old": old,
        "serves": serves - begun,
        "steps": steps,
        "cases": {
            " ".join(case): application.judge(
                begun, fault.is_planned, (begun + told, begun + ended), serves, now)
            for case, application in applications.items()},
    }


def seconds_until_steady(deployment: Deployment | None, trial: Trial) -> float:
    """How long the start of the application has to wait, because the primary is too young."""
    if deployment is None or not FAULTS[trial.fault].is_silent:
        return 0
    steady = deployment.changed + deployment.steady_seconds - WARM_UP - pools.WINDOW
    return max(0, steady - time.monotonic())


def timeline(run: Result) -> str:
    """The steps of the cluster and of the applications, in seconds after the fault."""
    events = [(0.0, f"the fault begins on {run['old']}"), (run["serves"], "a primary is seen")]
    events += [(at, f"cluster: {step}") for step, at in run["steps"].items()]
    messages = []
    for key, seen in run["cases"].items():
        case = Case(*key.split())
        who = f"{case.driver}, {case.way}"
        events += [(at, f"{who}: {what}") for what, at in seen["moments"].items()]
        messages += [f"{times:6} x  {who}: {text}" for text, times in seen["messages"].items()]
    lines = [f"{at:8.3f}  {what}" for at, what in sorted(events)] + messages
    return "\n".join(lines) + "\n"


# --- All runs ---


class System:
    """The runs of one system. They share a cluster for as long as nothing fails."""

    def __init__(self, name: str, options: argparse.Namespace, earlier: Result | None) -> None:
        self.name = name
        self.options = options
        self.deployment: Deployment | None = None
        self.starts_left = 3
        self.found: Result = earlier or {"title": systems.SYSTEMS[name][0], "cases": {}}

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
        self.deployment = deployments.SYSTEMS[self.name](self.options.max_connections)
        with production.at_most(STEP, self.deployment.cluster):
            self.deployment.open(self.options.used_ways)
        self.starts_left += 1
        self.found["version"] = self.deployment.version()
        if self.name == "release":
            self.found["title"] = f"pgbaton {self.found['version']}"
        self.found["settings"] = self.deployment.settings
        self.found["ways"] = self.deployment.ways
        return self.deployment

    def needs_steady_primary(self) -> bool:
        return self.deployment is not None and self.deployment.steady_seconds > 0

    def takes(self, trial: Trial) -> bool:
        """A cluster that has never started may offer any way, so each of its runs fails. The floor
        is that of PostgreSQL and the pool, so the first system is enough for it. With Patroni no
        login waits, so it has no storm."""
        is_first = self.name == self.options.systems[0]
        has_ways = set(trial.ways) <= set(self.found.get("ways", WAYS))
        has_storms = deployments.SYSTEMS[self.name] is not deployments.Patroni
        return (has_ways and (is_first or trial.fault != FLOOR)
                and (has_storms or trial.fault not in STORMS))

    def run(self, trial: Trial) -> None:
        fault, cap, begun = FAULTS[trial.fault], self.options.cap, time.monotonic()
        runs = {key: self.found["cases"].setdefault(key, [])
                for key in map(" ".join, trial.cases())}
        number = 1 + max(map(len, runs.values()))
        what = "-".join((trial.fault, *trial.ways, trial.load, *trial.drivers, str(number)))
        folder = LOGS / self.name / what
        folder.mkdir(parents=True, exist_ok=True)
        how = storm.measure if trial.fault in STORMS else measure
        run = self.attempt(what, STEP + cap, lambda on: how(on, trial, cap, folder))
        for key, earlier in runs.items():
            earlier.append(run if "error" in run else {
                "serves": run["serves"], "steps": run["steps"], **run["cases"][key]})
        if "error" in run:
            return
        (folder / "timeline.txt").write_text(timeline(run))
        seen = run["cases"].values()
        print(f"{self.found['title']}, {what}: a primary after {run['serves']:.2f} s, back after "
              f"{' / '.join(application_tables.seconds([each], cap) for each in seen)} s, "
              f"{sum(each['failed logins'] for each in seen)} failed logins, "
              f"{sum(each['errors'] for each in seen)} errors; "
              f"the run took {time.monotonic() - begun:.0f} s")
        print(timeline(run) if self.options.timeline else "", end="", flush=True)

        def repair(deployment: Deployment) -> None:
            if fault.repair is not None:
                fault.repair(deployment, run["old"])
            deployment.wait_until_ready()

        self.attempt(f"{what}-repair", STEP, repair)


def choose_next(left: list[tuple[System, Trial]]) -> tuple[System, Trial]:
    """A silent fault has to wait until the primary is steady. That time goes to the runs which do
    not change this primary."""
    silent = [(system, trial) for system, trial in left
              if FAULTS[trial.fault].is_silent and system.needs_steady_primary()]
    for system, trial in silent:
        if seconds_until_steady(system.deployment, trial) == 0:
            return system, trial
    waiting = {system for system, _ in silent}
    harmless = [(system, trial) for system, trial in left
                if system not in waiting or trial.fault == FLOOR]
    return (harmless or silent)[0]


def measure_costs(system: System, options: argparse.Namespace) -> None:
    """What the daemons of pgbaton need without a fault."""
    if not isinstance(system.deployment, deployments.Baton):
        return
    if options.has_idle:
        print(f"{system.found['title']}: {IDLE}", flush=True)
        system.found[IDLE] = system.attempt(
            IDLE, STEP, lambda on: overhead.beside_two_haproxies(on, options.runs))
    if options.has_overhead:
        print(f"{system.found['title']}: {OVERHEAD}", flush=True)
        system.found[OVERHEAD] = system.attempt(OVERHEAD, STEP, lambda on: overhead.measure(on, 1))


def measure_all(options: argparse.Namespace, results: Result, save: Callable[[], None]) -> None:
    """The systems take turns. A round has each case once, so a drift of the machine's speed
    affects all systems alike."""
    end = time.monotonic() + options.minutes * 60
    if options.has_plain:
        print("plain PostgreSQL", flush=True)
        for fault, runs in plain_change.measure(list(AIMED), options.runs).items():
            results.setdefault(PLAIN, {}).setdefault(fault, []).extend(runs)
        save()
    if not (options.used_ways or options.has_idle or options.has_overhead):
        return
    with contextlib.ExitStack() as undo:
        chosen = [undo.enter_context(contextlib.closing(
            System(name, options, results["systems"].get(name)))) for name in options.systems]
        for system in chosen:
            results["systems"][system.name] = system.found
            print(f"{system.found['title']}: the cluster starts", flush=True)
            system.attempt("start", STEP, lambda _: None)
        for system in chosen:
            measure_costs(system, options)
            save()
        for trials in options.rounds:
            left = [(system, trial) for trial in trials for system in chosen if system.takes(trial)]
            while left:
                system, trial = choose_next(left)
                if time.monotonic() + seconds_until_steady(system.deployment, trial) > end:
                    print(f"The {options.minutes} minutes are over, so some rows have fewer runs.")
                    return
                left.remove((system, trial))
                system.run(trial)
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
    if not options.append:
        shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True, exist_ok=True)


def main(words: list[str], page: pathlib.Path) -> int:
    options = arguments(words)
    if options.report:
        saved = json.loads(RESULTS.read_text())
        application_tables.publish(page, saved)
        print(application_tables.summary(saved))
        return 0
    prepare(options)
    packages = {
        "psycopg": "python3-psycopg", "psycopg_pool": "python3-psycopg-pool",
        "JDBC driver": "libpostgresql-jdbc-java", "HikariCP": "libhikaricp-java",
        "vip-manager": "vip-manager",
    }
    results: Result = json.loads(RESULTS.read_text()) if options.append else {
        "machine": machine.describe(),
        "versions": {title: machine.package(name) for title, name in packages.items()}
        | {"PgBouncer": pgbouncers.version()},
        "cap": options.cap, "systems": {},
    }

    def save() -> None:
        new = RESULTS.with_suffix(".new")
        new.write_text(json.dumps(results, indent=1))
        new.replace(RESULTS)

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
