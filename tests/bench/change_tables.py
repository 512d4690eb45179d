"""The tables of application.py about the change of primary itself: its gap, its steps, a storm."""

import math
import statistics

import report
from application_cases import AIMED, CALM, FAULTS, PLAIN, STORM, Case
from deployments import DIRECT_WAYS, WAYS
from pools import DRIVERS, FIRST_COMMIT, LAST_COMMIT, Result

OURS = "pgbaton"
GAP_SECONDS = 0.25  # The aim is this, ...
GAP_FLOORS = 1.5  # ... or so many times the gap of plain PostgreSQL.
STORM_GAPS = 2

# A step ends with the first of these moments that a run has. They are those of breakdown.py.
STEPS = {
    "the sessions end": ("its sessions have ended", "death seen"),
    "the server stops": ("PostgreSQL has stopped", "death seen"),
    "until the promotion begins": ("PostgreSQL recovers",),
    "the promotion": ("PostgreSQL accepts writes",),
    "until a replica streams": ("it asks for the new timeline",),
    "until the first commit": (FIRST_COMMIT,),
}


def verdict(is_met: bool) -> str:
    return "met" if is_met else "**missed**"


def runs_of(system: Result, case: Case) -> list[Result]:
    return [run for run in system["cases"].get(" ".join(case), []) if "gap" in run]


def gaps(runs: list[Result]) -> list[float]:
    return [run["gap"] for run in runs]


def median(values: list[float]) -> float:
    return statistics.median(values or [math.nan])


def aimed_cases(fault: str) -> list[Case]:
    return [Case(fault, way, "ordinary", driver) for way in DIRECT_WAYS for driver in DRIVERS]


def gap_table(results: Result) -> str:
    systems, rows = results["systems"], []
    for case in (case for fault in AIMED for case in aimed_cases(fault)):
        found = {name: gaps(runs_of(system, case)) for name, system in systems.items()}
        plain = gaps(results.get(PLAIN, {}).get(case.fault, []))
        if found.get(OURS):
            aim = max(GAP_SECONDS, GAP_FLOORS * median(plain or [0]))
            rows.append([
                FAULTS[case.fault].title, WAYS[case.way], DRIVERS[case.driver],
                *map(report.median_and_range, (*found.values(), plain)),
                f"{aim:.2f}, {verdict(median(found[OURS]) <= aim)}"])
    head = ["seconds from the last commit to the first", "method", "client",
            *(system["title"] for system in systems.values()), "plain PostgreSQL",
            f"aim: {GAP_SECONDS}, or {GAP_FLOORS} times plain PostgreSQL"]
    return str(report.table(head, rows)) if rows else ""


def durations(run: Result) -> dict[str, float]:
    """Empty if the logs lack a step, as when the same server has recovered."""
    moments = run["steps"] | run["moments"]
    found, before = {}, moments[LAST_COMMIT]
    for step, ends in STEPS.items():
        end = next((moments[name] for name in ends if name in moments), None)
        if end is None:
            return {}
        found[step], before = end - before, end
    return found


def steps_table(results: Result) -> str:
    columns = {}
    for fault in AIMED:
        groups = {system["title"]: [run for case in aimed_cases(fault)
                                    for run in runs_of(system, case)]
                  for system in results["systems"].values()}
        groups["plain PostgreSQL"] = results.get(PLAIN, {}).get(fault, [])
        for title, runs in groups.items():
            if whole := [*filter(None, map(durations, runs))]:
                columns[f"{FAULTS[fault].title}: {title}"] = whole
    rows = [[step, *(f"{1000 * median([run[step] for run in runs]):.0f}"
                     for runs in columns.values())] for step in STEPS]
    rows.append(["runs", *(str(len(runs)) for runs in columns.values())])
    return str(report.table(["step, median in ms", *columns], rows)) if columns else ""


def storm_table(results: Result) -> str:
    rows = []
    for way in DIRECT_WAYS:
        for name, system in results["systems"].items():
            calm, storm = (runs_of(system, Case(fault, way, "ordinary", "login"))
                           for fault in (CALM, STORM))
            if calm and storm:
                ratio = median(gaps(storm)) / median(gaps(calm))
                rows.append([
                    system["title"], WAYS[way],
                    *(report.median_and_range(gaps(runs)) for runs in (calm, storm)),
                    f"{ratio:.1f}" + (f", {verdict(ratio <= STORM_GAPS)}" if name == OURS else ""),
                    f"{sum(run['alone'] for run in storm)} of {len(storm)}"])
    head = ["seconds to the first commit in a switchover", "method", "one login", "1,000 logins",
            f"ratio; aim {STORM_GAPS}", "storms in which it committed alone"]
    return str(report.table(head, rows)) if rows else ""


def tables(results: Result) -> list[str]:
    return [gap_table(results), steps_table(results), storm_table(results)]
