"""The results of application.py, as the tables of docs/performance.md and docs/dev/benchmark.md."""

import itertools
import math
import pathlib
import statistics
from collections.abc import Iterator

import change_tables
import overhead
import report
from application_cases import (
    AIMED, COUNTED, FAULTS, FLOOR, IDLE, OVERHEAD, PATCH_DAY, STORMS, Case,
)
from change_tables import OURS, verdict
from deployments import DIRECT_WAYS, WAYS
from pools import DRIVERS, LOADS, Result

BEGIN = "<!-- `make bench BENCH=--application` writes from here. -->\n"
END = "<!-- `make bench BENCH=--application` writes to here. -->\n"
AIMS_PAGE = "dev/benchmark.md"  # Beside the page of the users.

RELEASE, PATRONI = "release", "patroni-fastest"
# The most that our time may be, as a share of theirs.
SHARES = {PATRONI: 0.2, RELEASE: 1.1}
ABOVE_FLOOR = 0.25  # Seconds. A time this near to the client's floor meets Patroni's share too.
MORE_PERCENT = 1  # Of a core, which an idle primary may need beyond that of the last release.


def good(runs: list[Result]) -> list[Result]:
    return [run for run in runs if "error" not in run]


def runs_of(results: Result, system: str, case: Case) -> list[Result]:
    return list(results["systems"].get(system, {}).get("cases", {}).get(" ".join(case), []))


def measured_cases(results: Result) -> Iterator[Case]:
    faults = [fault for fault in dict.fromkeys([*AIMED, *FAULTS]) if fault not in STORMS]
    for load, fault, way, driver in itertools.product(LOADS, faults, WAYS, DRIVERS):
        case = Case(fault, way, load, driver)
        if any(runs_of(results, system, case) for system in results["systems"]):
            yield case


def titles(case: Case) -> list[str]:
    load = "" if case.load == "ordinary" else f", {case.load}"
    return [FAULTS[case.fault].title + load, WAYS[case.way], DRIVERS[case.driver]]


def times(runs: list[Result]) -> list[float]:
    """A run that has reached the cap counts as the longest."""
    return sorted(run.get("back", math.inf) for run in good(runs))


def median(runs: list[Result]) -> float:
    """NaN if no run has a figure."""
    return statistics.median(times(runs) or [math.nan])


def total(runs: list[Result], key: str) -> int:
    return sum(run[key] for run in good(runs))


def seconds(runs: list[Result], cap: int) -> str:
    """The median and the range."""
    def text(value: float) -> str:
        return f"over {cap}" if value == math.inf else f"{value:.2f}"

    found = times(runs)
    if not found:
        return "failed" if runs else "-"
    spread = f" ({text(found[0])} to {text(found[-1])})" if found[0] != found[-1] else ""
    failed = f"; {len(runs) - len(found)} failed" if len(found) < len(runs) else ""
    hung = max(run["hung"] for run in good(runs))
    hanging = f"; up to {hung} sessions hang" if hung else ""
    return f"{text(median(runs))}{spread}{failed}{hanging}"


# --- For users ---


def times_table(results: Result) -> str:
    systems = results["systems"]
    rows = []
    for case in measured_cases(results):
        if case.fault not in (FLOOR, PATCH_DAY):
            runs = [runs_of(results, system, case) for system in systems]
            counts = dict.fromkeys(str(len(each)) for each in runs if each)
            refused = (str(total(each, "failed logins")) if good(each) else "-" for each in runs)
            rows.append([*titles(case), " / ".join(counts),
                         *(seconds(each, results["cap"]) for each in runs), " / ".join(refused)])
    head = ["fault", "method", "client", "runs",
            *(f"{system['title']}: seconds" for system in systems.values()),
            "failed logins, in the same order"]
    return str(report.table(head, rows)) if rows else ""


def cluster_table(results: Result) -> str:
    """The cluster's share of the time, over all ways, loads and drivers."""
    systems = list(results["systems"].values())
    rows = []
    for name, fault in FAULTS.items():
        # The applications of one run have the same figure.
        found = [list({run["serves"] for key, runs in system["cases"].items()
                       if Case(*key.split()).fault == name for run in good(runs)})
                 for system in systems]
        if any(found) and not fault.is_planned:
            rows.append([fault.title, *map(report.median_and_range, found)])
    head = ["seconds until a primary serves", *(system["title"] for system in systems)]
    return str(report.table(head, rows)) if rows else ""


def readme_table(results: Result) -> str:
    """The medians of one client."""
    def cell(system: str, case: Case) -> str:
        found = median(runs_of(results, system, case))
        if math.isnan(found):
            return "not measured"
        return f"over {results['cap']} s" if found == math.inf else f"{found:.1f} s"

    rows = [[*titles(case)[:2], cell(OURS, case), cell(PATRONI, case)]
            for case in measured_cases(results)
            if case.fault not in (FLOOR, PATCH_DAY) and case.driver == "psycopg"]
    head = ["for the README", "method", "pgbaton", "Patroni and etcd"]
    return str(report.table(head, rows)) if rows else ""


# --- The aims ---


def share(results: Result, case: Case, other: str) -> str:
    ours, theirs = (median(runs_of(results, system, case)) for system in (OURS, other))
    if math.isnan(ours) or math.isnan(theirs) or theirs == 0:
        return "-"
    if ours == math.inf:
        return verdict(False)
    # They may need much longer than the cap.
    ratio = ours / min(theirs, results["cap"])
    bound = "below " if theirs == math.inf else ""
    floor = median(runs_of(results, OURS, case._replace(fault=FLOOR)))
    is_near_floor = other == PATRONI and ours <= floor + ABOVE_FLOOR
    return f"{bound}{ratio:.2f}, {verdict(ratio <= SHARES[other] or is_near_floor)}"


def aims_table(results: Result) -> str:
    rows = []
    for case in measured_cases(results):
        runs = runs_of(results, OURS, case)
        if case.fault in AIMED and case.way in DIRECT_WAYS and good(runs):
            floor = runs_of(results, OURS, case._replace(fault=FLOOR))
            above = median(runs) - median(floor)
            rows.append([
                *titles(case), seconds(floor, results["cap"]),
                f"{above:.2f}" if math.isfinite(above) else "-",
                share(results, case, PATRONI), share(results, case, RELEASE),
                f"{total(runs, 'errors')} / {total(runs, 'open')}"])
    head = ["fault", "method", "client", "the floor, seconds", "above the floor, seconds",
            f"share of Patroni's time; aim {SHARES[PATRONI]}, or {ABOVE_FLOOR} s above the floor",
            f"share of the last release's time; aim {SHARES[RELEASE]}", "errors / open"]
    return str(report.table(head, rows)) if rows else ""


def logins_row(results: Result) -> list[str]:
    cases = [case for case in measured_cases(results)
             if case.fault == "switchover" and case.way in DIRECT_WAYS]
    found = [[run for case in cases for run in good(runs_of(results, system, case))]
             for system in (OURS, RELEASE)]
    return ["failed logins in all switchovers, by both methods", "none",
            *(str(total(runs, "failed logins")) if runs else "-" for runs in found),
            verdict(total(found[0], "failed logins") == 0) if found[0] else "-"]


def patch_day_row(results: Result) -> list[str]:
    def cell(runs: list[Result]) -> str:
        return (f"{total(runs, 'errors')} errors / {total(runs, 'open')} open; "
                f"{total(runs, 'other errors')} of the errors were not open")

    found = [[run for case in COUNTED.cases() for run in good(runs_of(results, system, case))]
             for system in (OURS, RELEASE)]
    return ["a client's PgBouncer, with the file that `setup` writes for it, on patch day",
            "only open transactions fail", *(cell(runs) if runs else "-" for runs in found),
            verdict(total(found[0], "other errors") + total(found[0], "hung") == 0)
            if found[0] else "-"]


def idle_row(results: Result) -> list[str]:
    ours, theirs = (results["systems"].get(system, {}).get(IDLE, {}).get("percent", [])
                    for system in (OURS, RELEASE))
    judged = "-"
    if ours and theirs:
        more = statistics.median(ours) - statistics.median(theirs)
        judged = f"{more:+.2f}, {verdict(more <= MORE_PERCENT)}"
    return ["an idle primary with two HAProxies, % of a core", f"at most {MORE_PERCENT} more",
            report.median_and_range(ours), report.median_and_range(theirs), judged]


def other_aims_table(results: Result) -> str:
    rows = [row(results) for row in (logins_row, patch_day_row, idle_row)]
    rows = [row for row in rows if row[2:4] != ["-", "-"]]
    release = results["systems"].get(RELEASE, {}).get("title", "the last release")
    return str(report.table(["", "aim", "pgbaton", release, "result"], rows)) if rows else ""


def aims(results: Result) -> str:
    tables = (*change_tables.tables(results), aims_table(results), other_aims_table(results))
    return "\n".join(filter(None, tables))


# --- All of it ---


def summary(results: Result) -> str:
    parts = [times_table(results), cluster_table(results), aims(results), readme_table(results)]
    costs = {system["title"]: system[OVERHEAD]
             for system in results["systems"].values() if OVERHEAD in system}
    if costs:
        parts.append(overhead.table(costs))
    return "\n".join(filter(None, parts))


def failures(results: Result) -> list[str]:
    return [f"{system['title']}, {failure['what']}: {' '.join(failure['error'].split())}"
            for system in results["systems"].values() for failure in system.get("failures", [])]


def publish(page: pathlib.Path, results: Result) -> None:
    versions = ", ".join(f"{title} {version}" for title, version in results["versions"].items())
    lines = [f"{versions}.", *(f"Failed: {failure[:200]}" for failure in failures(results))]
    notes = "".join(f"- {line}\n" for line in lines)
    report.replace(page, BEGIN, END,
                   f"{times_table(results)}\n{notes}{report.machine_text(results)}")
    report.replace(page.parent / AIMS_PAGE, BEGIN, END,
                   f"{aims(results)}\n{cluster_table(results)}")
