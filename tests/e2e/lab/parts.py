"""The plugin behind tests/run_e2e.py: it selects and orders the tests, and records the results."""

import collections
import json
import pathlib
import subprocess

import psycopg2
import pytest

import rotation
from waiting import Timeout

# A busy machine causes these too. Any other failure is a verdict.
ACCIDENTS = (Timeout, subprocess.TimeoutExpired, TimeoutError, ConnectionError,
             psycopg2.OperationalError)


def add_options(parser):
    parser.addoption("--slice", help="of the rotating tests, run only these parts and new ones")
    parser.addoption("--record", help="append the result of each test to this file")


def name_of(path):
    return "/".join(pathlib.Path(path).with_suffix("").parts[-2:])


def part_of(item):
    mark = item.get_closest_marker("rotates")
    return name_of(item.path) + (f"+{''.join(mark.args)}" if mark else "")


class Parts:
    def __init__(self, config):
        self.slice = config.getoption("slice", None)
        # The workers of xdist send their reports to the first process.
        self.record = None if hasattr(config, "workerinput") else config.getoption("record", None)
        self.reports = collections.defaultdict(list)

    @pytest.hookimpl(trylast=True)  # After -k.
    def pytest_collection_modifyitems(self, config, items):
        durations = rotation.read_durations()
        if self.slice is not None:
            waiting = {part for part in durations if "+" in part} - set(self.slice.split(","))
            config.hook.pytest_deselected(items=[i for i in items if part_of(i) in waiting])
            items[:] = [item for item in items if part_of(item) not in waiting]
        counts = collections.Counter(item.path for item in items)
        for item in items:
            item.user_properties += [("part", part_of(item)), ("tests_in_file", counts[item.path])]
        if self.record or hasattr(config, "workerinput"):
            # Workers take whole files. If a long one came last, the others would be idle.
            seconds = collections.Counter()
            for path, part in {(item.path, part_of(item)) for item in items}:
                seconds[path] += durations.get(part, 0)
            items.sort(key=lambda item: -seconds[item.path])

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, call):
        report = (yield).get_result()
        report.may_repeat = bool(call.excinfo and call.excinfo.errisinstance(ACCIDENTS))

    def pytest_runtest_logreport(self, report):
        self.reports[report.nodeid].append(report)
        if report.when not in ("setup", "call"):  # Its teardown, or the crash of its worker.
            self._write(self.reports.pop(report.nodeid))

    def pytest_collectreport(self, report):
        if not report.passed:
            self._write([report])

    def _write(self, reports):
        if not self.record:
            return
        outcomes = {report.outcome for report in reports}
        result = {
            "test": reports[0].nodeid,
            "outcome": next(each for each in ("failed", "skipped", "passed") if each in outcomes),
            "seconds": sum(getattr(report, "duration", 0) for report in reports),
            "may_repeat": all(getattr(one, "may_repeat", False) for one in reports if one.failed),
            "part": name_of(reports[0].fspath),
            "tests_in_file": 1,
        } | dict(getattr(reports[0], "user_properties", ()))
        with open(self.record, "a") as file:
            print(json.dumps(result), file=file)
