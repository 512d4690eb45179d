"""The results of application.py, as the tables of docs/performance.md."""

import itertools
import math
import pathlib
import statistics

import overhead
import report
from application_cases import FAULTS, OVERHEAD, Case
from deployments import WAYS
from pools import DRIVERS, LOADS, Result

BEGIN = "<!-- `make bench BENCH=--application` writes from here. -->\n"
END = "<!-- `make bench BENCH=--application` writes to here. -->\n"


def good(runs: list[Result]) -> list[Result]:
    return [run for run in runs if "error" not in run]


def seconds(runs: list[Result], cap: int) -> str:
    """The median and the range. A run that has reached the cap counts as the longest."""
    def text(value: float) -> str:
        return f"over {cap}" if value == math.inf else f"{value:.2f}"

    times = sorted(run.get("back", math.inf) for run in good(runs))
    if not times:
        return "failed" if runs else "-"
    spread = f" ({text(times[0])} to {text(times[-1])})" if times[0] != times[-1] else ""
    failed = f"; {len(runs) - len(times)} failed" if len(times) < len(runs) else ""
    return f"{text(statistics.median(times))}{spread}{failed}"


def errors(runs: list[Result]) -> str:
    if not good(runs):
        return "-"
    failed, were_open = (sum(run[key] for run in good(runs)) for key in ("errors", "open"))
    hung = max(run["hung"] for run in good(runs))
    return f"{failed} / {were_open}" + (f"; up to {hung} sessions hang" if hung else "")


def load_table(results: Result, load: str) -> str:
    systems = list(results["systems"].values())
    rows = []
    for way, fault, driver in itertools.product(WAYS, FAULTS, DRIVERS):
        key = " ".join(Case(fault, way, load, driver))
        runs = [system["cases"].get(key, []) for system in systems]
        if any(runs):
            rows.append([FAULTS[fault].title, WAYS[way], DRIVERS[driver],
                         max(map(len, runs)),
                         *(seconds(each, results["cap"]) for each in runs), *map(errors, runs)])
    head = [f"{load} load", "way", "driver", "runs",
            *(f"{system['title']}: seconds" for system in systems),
            *(f"{system['title']}: errors / open" for system in systems)]
    return str(report.table(head, rows)) if rows else ""


def cluster_table(results: Result) -> str:
    """The cluster's share of the time, over all ways, loads and drivers."""
    systems = list(results["systems"].values())
    rows = []
    for name, fault in FAULTS.items():
        times = [[run["serves"] for key, runs in system["cases"].items()
                  if Case(*key.split()).fault == name for run in good(runs)] for system in systems]
        if any(times) and not fault.is_planned:
            rows.append([fault.title, *map(report.median_and_range, times)])
    head = ["seconds until a primary serves", *(system["title"] for system in systems)]
    return str(report.table(head, rows)) if rows else ""


def summary(results: Result) -> str:
    parts = [*(load_table(results, load) for load in LOADS), cluster_table(results)]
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
    lines = ["The daemon's cost is one run.", f"{versions}."]
    lines += [f"Failed: {failure[:200]}" for failure in failures(results)]
    notes = "".join(f"- {line}\n" for line in lines)
    report.replace(page, BEGIN, END, f"{summary(results)}\n{notes}{report.machine_text(results)}")
