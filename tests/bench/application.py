"""How long an application with the defaults of its driver, pool and kernel is out after a fault.

A call that chooses nothing but --runs, --cap or --apart writes the tables of docs/performance.md.
Each result goes to build/bench/application.json as it is found, and the logs and the timeline of
its run to build/bench/application-logs.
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
from typing import Any, NamedTuple

import breakdown
import deployments
import lab
import machine
import overhead
import pools
import production
import report
import scenarios
import systems
from deployments import WAYS, Deployment
from pools import DRIVERS, Result

RESULTS = lab.ROOT / "build/bench/application.json"
LOGS = lab.ROOT / "build/bench/application-logs"
BEGIN = "<!-- `make bench BENCH=--application` writes from here. -->\n"
END = "<!-- `make bench BENCH=--application` writes to here. -->\n"
OVERHEAD = "overhead"
USUAL_SYSTEMS = ["pgbaton", "pgbaton-bare", "patroni-fastest"]
USUAL_WAYS = ["address", "haproxy", "pgbouncer"]
# All in seconds.
CAP = 45  # Patroni's failover, the checks of its HAProxy and the pauses of a pool fit into it.
WARM_UP = 1
POLL = 0.05
STEP = 240  # For the start of a cluster, for a repair, and for a run without its cap.


class Fault(NamedTuple):
    title: str
    cause: Callable[[Deployment, str], None]
    repair: Callable[[Deployment, str], None] | None = None
    is_planned: bool = False
    is_silent: bool = False  # The other nodes learn of it only because the primary says nothing.
    meanwhile: Callable[[Deployment, str], contextlib.AbstractContextManager[None]] | None = None


FAULTS = {
    "power": Fault("power cut", Deployment.cut_power, Deployment.power_on, is_silent=True),
    "link": Fault("cut link", Deployment.cut_link, Deployment.mend_link, is_silent=True),
    "crash": Fault("crash of PostgreSQL", Deployment.crash),
    "switchover": Fault("switchover", lambda system, old: system.switch_over(old), is_planned=True),
    "reboot": Fault("reboot", Deployment.shut_down, Deployment.power_on, is_planned=True),
    "restart": Fault("restart", lambda system, old: system.restart(old), is_planned=True),
}
FAULTS |= {
    f"{name}-slow": fault._replace(
        title=f"{fault.title}, slow archive", meanwhile=Deployment.slow_archive)
    for name, fault in FAULTS.items() if fault.is_planned
}
FAULTS["power-backup"] = FAULTS["power"]._replace(
    title="power cut in a backup", meanwhile=Deployment.backups)

Cell = tuple[str, str]  # A way and a driver.


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.py --application", description=__doc__)
    parser.add_argument("--systems", nargs="+", choices=list(deployments.SYSTEMS),
                        help=f"(default {' '.join(USUAL_SYSTEMS)})")
    parser.add_argument("--ways", nargs="+", choices=list(WAYS),
                        help=f"(default {' '.join(USUAL_WAYS)})")
    parser.add_argument("--drivers", nargs="+", choices=list(DRIVERS))
    parser.add_argument("--faults", nargs="+", choices=[*FAULTS, OVERHEAD],
                        help=f"{OVERHEAD} is what many sessions add to the daemons")
    parser.add_argument("--runs", type=int, default=1, help="of each fault (default 1)")
    parser.add_argument("--cap", type=int, default=CAP, metavar="SECONDS",
                        help=f"how long a run waits for the throughput (default {CAP})")
    parser.add_argument("--apart", action="store_true",
                        help="each driver gets a fault of its own, and so has the cores to "
                        "itself; this takes twice as long")
    parser.add_argument("--timeline", action="store_true",
                        help="print where the time of each run goes")
    parser.add_argument("--report", action="store_true",
                        help="only write the page anew, from the results of the last call")
    options = parser.parse_args(words)
    if options.runs < 1 or options.cap < 1:
        parser.error("--runs and --cap: the least is 1")
    if options.report and not RESULTS.exists():
        parser.error(f"--report: there is no {RESULTS}; measure first")
    options.names_ways = bool(options.ways)
    options.is_whole = not (options.systems or options.ways or options.drivers or options.faults)
    for name, usual in (("systems", USUAL_SYSTEMS), ("ways", USUAL_WAYS),
                        ("drivers", DRIVERS), ("faults", [*FAULTS, OVERHEAD])):
        setattr(options, name, list(dict.fromkeys(getattr(options, name) or usual)))
    return options


# --- One run ---


def start_applications(
    deployment: Deployment, cells: list[Cell], old: str, folder: pathlib.Path,
    undo: contextlib.ExitStack,
) -> dict[str, pools.Application]:
    """Returns when each has its usual throughput."""
    if any(way == "haproxy" for way, _ in cells):
        undo.enter_context(deployment.haproxy())
    applications = {}
    for way, driver in cells:
        name = f"{way} {driver}"
        applications[name] = pools.Application(
            deployment.cluster, driver, deployment.target(way, old), folder / f"{way}-{driver}.txt")
        undo.callback(applications[name].close)
    for name, application in applications.items():
        deployment.cluster.wait_for(application.is_busy, f"the sessions of {name}")
    # A figure depends on how old the last lease round, loop or health check is.
    time.sleep(WARM_UP + pools.WINDOW + random.random())
    now = time.monotonic()
    for application in applications.values():
        application.take_usual(now)
    return applications


def watch(
    cluster: Any, old: str, applications: list[pools.Application],
    cause: "concurrent.futures.Future[None]", begun: float, cap: int,
) -> tuple[float, float]:
    """Waits until all have their throughput back. Returns since when the next primary serves,
    and when the wait ended."""
    serves = math.inf
    while True:
        time.sleep(POLL)
        if cause.done():
            cause.result()
        if serves == math.inf and any(
                cluster.status(name, "/primary") == 200 for name in cluster.nodes if name != old):
            serves = time.monotonic()
        now = time.monotonic()
        for application in applications:
            application.read()
        # After a crash the same node may serve again.
        serves = min([serves, *(each.new[0] - pools.WORK for each in applications if each.new)])
        # The time of a planned change runs from the last commit of the old primary.
        stopped = min(max(each.old[-1] for each in applications), begun + cap)
        if now > stopped + cap + pools.WINDOW or (now > serves + pools.HANG and all(
                pools.regained(each.new, each.usual, now) for each in applications)):
            return serves, now


def measure(
    deployment: Deployment, fault: Fault, cells: list[Cell], cap: int, folder: pathlib.Path
) -> Result:
    cluster = deployment.cluster
    if fault.is_silent:
        deployment.wait_until_served_for(deployment.steady_seconds - WARM_UP - pools.WINDOW)
    cluster.checkpoint()
    old = cluster.wait_for_primary()
    with concurrent.futures.ThreadPoolExecutor(1) as thread, contextlib.ExitStack() as undo:
        if fault.meanwhile is not None:
            undo.enter_context(fault.meanwhile(deployment, old))
        applications = start_applications(deployment, cells, old, folder, undo)
        logs = breakdown.Logs(cluster)
        undo.callback(logs.keep, folder)
        begun, wall = time.monotonic(), time.time()
        cause = thread.submit(fault.cause, deployment, old)
        serves, now = watch(cluster, old, list(applications.values()), cause, begun, cap)
    cause.result()
    if serves == math.inf:
        raise RuntimeError(f"no primary after {cap} s")
    deployment.changed = serves
    steps = logs.steps(wall, (serves - begun + pools.HANG) * 1000)
    return {
        "old": old,
        "serves": serves - begun,
        "steps": {name: milliseconds / 1000 for name, milliseconds in steps.items()},
        "cells": {name: application.judge(begun, fault.is_planned, serves, now)
                  for name, application in applications.items()},
    }


def timeline(run: Result) -> str:
    """The steps of the cluster and of each application, in seconds after the fault."""
    events = [(0.0, f"the fault begins on {run['old']}"), (run["serves"], "a primary is seen")]
    events += [(at, f"cluster: {step}") for step, at in run["steps"].items()]
    events += [(at, f"{name}: {what}")
               for name, found in run["cells"].items() for what, at in found["moments"].items()]
    lines = [f"{at:8.3f}  {what}" for at, what in sorted(events)]
    lines += [f"{times:6} x  {name}: {message}" for name, found in run["cells"].items()
              for message, times in found["messages"].items()]
    return "\n".join(lines) + "\n"


# --- All runs ---


class System:
    """The runs of one system. They share a cluster for as long as nothing fails."""

    def __init__(self, name: str, options: argparse.Namespace) -> None:
        self.name = name
        self.options = options
        self.deployment: Deployment | None = None
        self.starts_left = 3
        self.found: Result = {"title": systems.SYSTEMS[name][0], "faults": {}}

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
        self.found["ways"] = [way for way in self.options.ways if way in self.deployment.ways]
        return self.deployment

    def offers(self, way: str) -> bool:
        """A cluster that has never started may offer any way, so each of its runs fails."""
        return way in self.found.get("ways", WAYS)

    def run(self, name: str, cells: list[Cell]) -> None:
        fault, cap = FAULTS[name], self.options.cap
        runs = self.found["faults"].setdefault(name, [])
        what = f"{name}-{len(runs) + 1}"
        folder = LOGS / self.name / what
        folder.mkdir(parents=True)
        run = self.attempt(what, STEP + cap, lambda on: measure(on, fault, cells, cap, folder))
        runs.append(run)
        if "error" in run:
            run["cells"] = {" ".join(cell): None for cell in cells}
            return
        (folder / "timeline.txt").write_text(timeline(run))
        print(f"{self.found['title']}, {what}: a primary after {run['serves']:.2f} s")
        for title, found in run["cells"].items():
            print(f"  {title}: {cell_text([found], cap)}; usually {found['usual']:.0f} a second")
        print(timeline(run) if self.options.timeline else "", end="", flush=True)

        def repair(deployment: Deployment) -> None:
            if fault.repair is not None:
                fault.repair(deployment, run["old"])
            deployment.wait_until_ready()

        self.attempt(f"{what}-repair", STEP, repair)


def groups(options: argparse.Namespace) -> list[tuple[str, list[Cell]]]:
    """The applications that go through a fault together. Each way has a fault of its own, because
    a system with more ways would otherwise have more logins on the same cores."""
    drivers = [[driver] for driver in options.drivers] if options.apart else [options.drivers]
    return [(way, [(way, driver) for driver in together])
            for together, way in itertools.product(drivers, options.ways)]


def measure_all(options: argparse.Namespace, results: Result, save: Callable[[], None]) -> None:
    """The systems take turns, so that each primary grows steady while the others are measured."""
    with contextlib.ExitStack() as undo:
        chosen = [undo.enter_context(contextlib.closing(System(name, options)))
                  for name in options.systems]
        for system in chosen:
            results["systems"][system.name] = system.found
            print(f"{system.found['title']}: the cluster starts", flush=True)
            system.attempt("start", STEP, lambda _: None)
        for system in chosen:
            if OVERHEAD in options.faults and isinstance(system.deployment, deployments.Baton):
                print(f"{system.found['title']}: {OVERHEAD}", flush=True)
                system.found[OVERHEAD] = system.attempt(
                    OVERHEAD, STEP * options.runs, lambda on: overhead.measure(on, options.runs))
                save()
        for name in [name for name in options.faults if name != OVERHEAD] * options.runs:
            for (way, cells), system in itertools.product(groups(options), chosen):
                # The archive and a backup delay all ways alike, so one of them is enough.
                is_wanted = options.names_ways or way == "haproxy" or not FAULTS[name].meanwhile
                if system.offers(way) and is_wanted:
                    system.run(name, cells)
                    save()


# --- The tables ---


def cell_text(runs: list[Result | None], cap: int) -> str:
    """Seconds until the throughput is back / most errors / most sessions that hung."""
    good = [run for run in runs if run is not None]
    if not good:
        return "failed" if runs else "-"
    back = [run["back"] for run in good if "back" in run]
    times = [report.median_and_range(back)] if back else []
    if capped := len(good) - len(back):
        times.append(f"over {cap}" + (f" in {capped} of {len(good)}" if back else ""))
    most = [str(max(run[key] for run in good)) for key in ("errors", "hung")]
    failed = f"; {len(runs) - len(good)} failed" if len(good) < len(runs) else ""
    return " / ".join([", ".join(times), *most]) + failed


def summary(results: Result) -> str:
    found = list(results["systems"].values())
    rows = []
    for name, fault in FAULTS.items():
        runs = [system["faults"].get(name, []) for system in found]
        for way, way_title in WAYS.items():
            for driver, driver_title in DRIVERS.items():
                key = f"{way} {driver}"
                cells = [[run["cells"][key] for run in each if key in run["cells"]]
                         for each in runs]
                if any(cells):
                    rows.append([fault.title, way_title, driver_title,
                                 *(cell_text(each, results["cap"]) for each in cells)])
        if any(runs) and not fault.is_planned:
            rows.append([fault.title, "until a primary serves", "", *(
                report.median_and_range([run["serves"] for run in each if "serves" in run])
                for each in runs)])
    head = ["seconds until 90 % are back / errors / sessions that hang", "way", "driver"]
    parts = [report.table([*head, *(system["title"] for system in found)], rows)] if rows else []
    if costs := {system["title"]: system[OVERHEAD] for system in found if OVERHEAD in system}:
        parts.append(overhead.table(costs))
    return "\n".join(parts)


def failures(results: Result) -> list[str]:
    return [f"{system['title']}, {failure['what']}: {' '.join(failure['error'].split())}"
            for system in results["systems"].values() for failure in system.get("failures", [])]


def publish(page: pathlib.Path, results: Result) -> None:
    versions = ", ".join(f"{title} {version}" for title, version in results["versions"].items())
    company = "each driver by itself" if results["apart"] else "both drivers at once"
    lines = [f"Runs of each fault and way: {results['runs']}, with {company}.", f"{versions}."]
    lines += [f"Failed: {failure[:200]}" for failure in failures(results)]
    notes = "".join(f"- {line}\n" for line in lines)
    report.replace(page, BEGIN, END, f"{summary(results)}\n{notes}{report.machine_text(results)}")


def prepare(options: argparse.Namespace) -> None:
    """Installs and builds what is missing, before any cluster runs."""
    names = ("application", "bench", "jdbc", "patroni")
    lists = [lab.ROOT / f"packages/{name}.txt" for name in names]
    subprocess.run([lab.ROOT / "tests/install-packages.sh", *lists], check=True)
    if "release" in options.systems:
        systems.release_daemon()
    if "patroni-fastest" in options.systems:
        systems.newest_patroni()
    if "jdbc" in options.drivers:
        pools.compile_java()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 8192), most))  # For overhead.py.
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)


def main(words: list[str], page: pathlib.Path) -> int:
    options = arguments(words)
    if options.report:
        publish(page, json.loads(RESULTS.read_text()))
        return 0
    prepare(options)
    packages = {
        "psycopg": "python3-psycopg", "psycopg_pool": "python3-psycopg-pool",
        "JDBC driver": "libpostgresql-jdbc-java", "HikariCP": "libhikaricp-java",
        "PgBouncer": "pgbouncer", "vip-manager": "vip-manager",
    }
    results: Result = {
        "machine": machine.describe(),
        "versions": {title: machine.package(name) for title, name in packages.items()},
        "runs": options.runs, "cap": options.cap, "apart": options.apart, "systems": {},
    }

    def save() -> None:
        RESULTS.write_text(json.dumps(results, indent=1))

    begun = time.monotonic()
    try:
        measure_all(options, results, save)
    finally:
        save()
    if options.is_whole:
        publish(page, results)
    failed = failures(results)
    took = time.monotonic() - begun
    print(f"\n{summary(results)}\n{len(failed)} failures, {took:.0f} s; {RESULTS}")
    return 1 if failed else 0
