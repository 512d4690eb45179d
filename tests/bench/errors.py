"""How many requests fail on each way to the primary, in each event; for docs/clients.md.

A call that names no events writes the table of that page. Each result goes to
build/bench/errors.json as it is found, and what each session saw to build/bench/errors-logs.
"""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import signal
import time
import traceback
from collections.abc import Callable
from typing import NamedTuple

import psycopg2.extensions

import lab
import machine
import pgbouncers
import pooler
import pools
import production
import report
import scenarios
from deployments import Baton
from pools import Result

RESULTS = lab.ROOT / "build/bench/errors.json"
LOGS = lab.ROOT / "build/bench/errors-logs"
BEGIN = "<!-- `make bench BENCH=--errors` writes from here. -->\n"
END = "<!-- `make bench BENCH=--errors` writes to here. -->\n"

SESSIONS = 10
RUNS = 3
MINUTES = 11  # The longest run takes one more.
# All in seconds.
CALM = 2  # A run ends when each session has committed for this long without an error.
CAP = 40  # After the event. A session that is not back by then counts as lost.
STEP = 240  # For the start of a cluster, and for a run with its repair.

WAYS = {
    "address": "virtual IP",
    "haproxy": "HAProxy",
    "hosts": "several hosts",
    "pgbouncer": "PgBouncer, by the list of hosts",
    "pgbouncer-address": "PgBouncer, at the virtual IP",
}


class Nodes(NamedTuple):
    """As they are before the event."""

    primary: str
    replica: str
    other: str


class Event(NamedTuple):
    title: str
    cause: Callable[[Baton, Nodes], None]
    repair: Callable[[Baton, Nodes], None] | None = None
    # A driver takes the first host that answers, so the lists begin with the node that is hit.
    hits_a_replica: bool = False
    is_silent: bool = False  # Then the primary has to be as steady as it is most of the time.


def kill_a_backend(deployment: Baton, nodes: Nodes) -> None:
    """As the kernel does when memory runs out. The session is none of the application's."""
    with contextlib.closing(deployment.cluster.connect(nodes.primary)) as session:
        os.kill(session.get_backend_pid(), signal.SIGKILL)


def switch_over_without_a_daemon(deployment: Baton, nodes: Nodes) -> None:
    deployment.stop_daemon(nodes.replica)
    deployment.switch_over(nodes.primary)


def patch_day(deployment: Baton, nodes: Nodes) -> None:
    for name in (nodes.replica, nodes.other, nodes.primary):
        deployment.reboot(name)


# The two events before the power cut leave the primary alone, so it becomes steady meanwhile.
EVENTS = {
    "switchover": Event("a switchover", lambda on, nodes: on.switch_over(nodes.primary)),
    "restart": Event("a restart of the primary", lambda on, nodes: on.restart(nodes.primary)),
    "stop": Event(
        "`systemctl stop pgbaton` on the primary", lambda on, nodes: on.stop_daemon(nodes.primary),
        lambda on, nodes: on.start_daemon(nodes.primary)),
    "stopped-daemon": Event(
        "a switchover while a replica's daemon is stopped", switch_over_without_a_daemon,
        lambda on, nodes: on.start_daemon(nodes.replica), hits_a_replica=True),
    "patch-day": Event("patch day: each node reboots in turn", patch_day, hits_a_replica=True),
    "reboot": Event("a reboot of the primary", lambda on, nodes: on.reboot(nodes.primary)),
    "reboot-replica": Event(
        "a reboot of a replica", lambda on, nodes: on.reboot(nodes.replica), hits_a_replica=True),
    "backend": Event("a backend is killed", kill_a_backend),
    "power": Event(
        "the primary loses its power", lambda on, nodes: on.cut_power(nodes.primary),
        lambda on, nodes: on.power_on(nodes.primary), is_silent=True),
    "crash": Event("the postmaster is killed", lambda on, nodes: on.crash(nodes.primary)),
}


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.py --errors", description=__doc__)
    parser.add_argument("--events", nargs="+", choices=list(EVENTS),
                        help="only these; the page stays as it is")
    parser.add_argument("--runs", type=int, default=RUNS, help=f"of each event (default {RUNS})")
    parser.add_argument("--minutes", type=int, default=MINUTES,
                        help=f"no run begins later (default {MINUTES})")
    parser.add_argument("--report", action="store_true",
                        help="only write the page again, from the results of the last call")
    options = parser.parse_args(words)
    for name in ("runs", "minutes"):
        if getattr(options, name) < 1:
            parser.error(f"--{name}: the least is 1")
    if options.report and not RESULTS.exists():
        parser.error(f"--report: there is no {RESULTS}; measure first")
    return options


# --- One run ---


def connection_strings(deployment: Baton, order: list[str]) -> dict[str, str]:
    """What `dsn` prints for each way, with the nodes in this order."""
    def printed(*options: str, **changes: object) -> str:
        said = deployment.run("n1", "pgbatonctl", "dsn", *options)
        [dsn] = [line for line in said.splitlines() if line.startswith("host=")]
        return str(psycopg2.extensions.make_dsn(
            dsn, dbname=pools.DATABASE, user="psycopg", password=pools.PASSWORD, **changes))

    addresses = deployment.cluster.net.addresses
    hosts = ",".join(addresses[name] for name in order)
    return {
        "address": printed("--via", "vip"),
        "haproxy": printed("--via", "vip", host=addresses["client"], port=lab.WRITE_PORT),
        "hosts": printed("--all", host=hosts),
        "pgbouncer": printed("--via", "pgbouncer", host=hosts),
        "pgbouncer-address": printed("--via", "vip", port=pooler.PORT),
    }


def sessions_out(application: pools.Application, since: float) -> int:
    """How many have not committed for CALM, from `since` or from their last error."""
    application.read()
    is_back = [commits[-1] > max(since, application.last_errors.get(session, since)) + CALM
               for session, commits in application.commits.items()]
    return SESSIONS - sum(is_back)


def seen_by(application: pools.Application, begun: float, ended: float) -> Result:
    application.read()
    gaps = [later - earlier for commits in application.commits.values()
            for earlier, later in zip(commits, commits[1:]) if later > begun]
    return {
        "lost": sessions_out(application, ended),
        "errors": len(application.errors),
        "failed logins": len(application.refusals),
        "pause": max(0.0, max(gaps, default=0.0) - pools.PERIOD),
        "messages": sorted({text for _, text in application.errors}),
    }


def measure(deployment: Baton, event: Event, folder: pathlib.Path) -> Result:
    """The applications of all ways go through the event together."""
    cluster = deployment.cluster
    cluster.checkpoint()
    nodes = Nodes(cluster.wait_for_primary(), *cluster.replicas())
    order = [*nodes[1:], nodes.primary] if event.hits_a_replica else list(nodes)
    if event.is_silent:
        deployment.wait_until_served_for(deployment.steady_seconds)
    with contextlib.ExitStack() as undo:
        undo.enter_context(deployment.haproxy())
        applications = {
            way: undo.enter_context(contextlib.closing(pools.Application(
                cluster, pools.with_own_sessions(dsn, SESSIONS), folder / f"{way}.txt")))
            for way, dsn in connection_strings(deployment, order).items()}
        for way, application in applications.items():
            cluster.wait_for(application.is_busy, f"the sessions of the way {way}")
        time.sleep(pools.WINDOW)
        for application in applications.values():
            application.take_usual(time.monotonic())
        begun = time.monotonic()
        event.cause(deployment, nodes)
        ended = time.monotonic()
        while time.monotonic() < ended + CAP and any(
                sessions_out(application, ended) for application in applications.values()):
            time.sleep(pools.PERIOD)
        found = {way: seen_by(each, begun, ended) for way, each in applications.items()}
    if cluster.wait_for_primary() != nodes.primary:
        deployment.changed = time.monotonic()
    if event.repair is not None:
        event.repair(deployment, nodes)
    deployment.wait_until_ready()
    return found


# --- All runs ---


def measure_all(options: argparse.Namespace, results: Result, save: Callable[[], None]) -> None:
    """The runs share a cluster. A run that fails is a result too, and the next gets a new one."""
    end = time.monotonic() + options.minutes * 60
    left = [(name, number) for number in range(1, options.runs + 1)
            for name in dict.fromkeys(options.events or EVENTS)]
    while left and time.monotonic() < end:
        deployment = Baton(lab.BUILD, max_connections=None)
        with contextlib.closing(deployment.cluster) as cluster:
            with production.at_most(STEP, cluster):
                deployment.open()
                scenarios.set_client_kernel(cluster)
            while left and time.monotonic() < end:
                name, number = left.pop(0)
                folder, begun = LOGS / f"{name}-{number}", time.monotonic()
                folder.mkdir(parents=True)
                try:
                    with production.at_most(STEP, cluster):
                        run = measure(deployment, EVENTS[name], folder)
                except Exception as error:
                    traceback.print_exc()
                    results["failures"].append(f"{folder.name}: {type(error).__name__}: {error}")
                    break
                finally:
                    scenarios.keep_logs(cluster, folder / "nodes")
                results["events"].setdefault(name, []).append(run)
                save()
                cells = " | ".join(cell([run[way]]) for way in WAYS)
                print(f"{folder.name}: {cells}; the run took {time.monotonic() - begun:.0f} s",
                      flush=True)
    if left:
        print(f"The {options.minutes} minutes are over, so some rows have fewer runs.")


def cell(runs: list[Result]) -> str:
    least, most = (choose(run["errors"] for run in runs) for choose in (min, max))
    errors = str(most) if least == most else f"{least} to {most}"
    if lost := max(run["lost"] for run in runs):
        return f"{errors} (up to {lost} sessions not back after {CAP} s)"
    return f"{errors} ({max(run['pause'] for run in runs):.1f} s)"


def summary(results: Result) -> str:
    rows = [[event.title, len(runs), *(cell([run[way] for run in runs]) for way in WAYS)]
            for name, event in EVENTS.items() if (runs := results["events"].get(name))]
    on = results["machine"]
    notes = [
        f"A release build of revision {on['revision']}, with PostgreSQL {on['postgresql']}, "
        f"HAProxy {on['haproxy']} and PgBouncer {results['pgbouncer']}.",
        f"{on['cores']} cores ({on['cpu']}); load average at the start {on['load']:.2f}.",
        *(f"Failed: {' '.join(failure.split())[:200]}" for failure in results["failures"])]
    return (f"{report.table(['event', 'runs', *WAYS.values()], rows)}\n"
            + "".join(f"- {note}\n" for note in notes))


def main(words: list[str], page: pathlib.Path) -> int:
    options = arguments(words)
    if options.report:
        report.replace(page, BEGIN, END, summary(json.loads(RESULTS.read_text())))
        return 0
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)
    results: Result = {"machine": machine.describe(), "pgbouncer": pgbouncers.version(),
                       "events": {}, "failures": []}

    def save() -> None:
        new = RESULTS.with_suffix(".new")
        new.write_text(json.dumps(results, indent=1))
        new.replace(RESULTS)

    begun = time.monotonic()
    try:
        measure_all(options, results, save)
    finally:
        save()
    if not options.events:
        report.replace(page, BEGIN, END, summary(results))
    print(f"\n{summary(results)}")
    print(f"{len(results['failures'])} failures, {time.monotonic() - begun:.0f} s; {RESULTS}")
    return 1 if results["failures"] else 0
