"""Runs the cluster tests: `make e2e`, and the step `e2e` of the checks.

A file whose tests have only run out of time or lost a connection runs once more, alone, and the
report lists it. A failed assertion is never repeated. The last line is "N passed, N failed,
N skipped".
"""

import argparse
import collections
import json
import math
import os
import pathlib
import subprocess
import sys
from typing import NamedTuple

import rotation

MOST_REPEATED_FILES = 3  # More failures than this are no accident.
ALL_PASSED, SOME_FAILED, NO_TESTS = 0, 1, 5  # Exit statuses of pytest.


class Result(NamedTuple):
    """Of one test, as e2e/lab/parts.py records it."""

    test: str
    outcome: str
    seconds: float
    part: str
    tests_in_file: int
    may_repeat: bool


class Record:
    """The results of a run. They are in a file, so that they outlast an interruption."""

    def __init__(self, path: pathlib.Path) -> None:
        self.path = path.absolute()
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.touch()

    def results(self) -> list[Result]:
        return [Result(**json.loads(line)) for line in self.path.read_text().splitlines()]

    def files(self) -> dict[str, list[Result]]:
        files = collections.defaultdict(list)
        for result in self.results():
            files[rotation.file_of(result.part)].append(result)
        return files

    def keep(self, files: set[str]) -> None:
        self.path.write_text("".join(json.dumps(result._asdict()) + "\n" for result in
                                     self.results() if rotation.file_of(result.part) in files))

    def passed_files(self) -> set[str]:
        return {file for file, results in self.files().items()
                if not failures(results) and len(results) == results[0].tests_in_file}

    def durations(self) -> dict[str, int]:
        seconds: dict[str, float] = collections.defaultdict(float)
        for result in self.results():
            seconds[result.part] += result.seconds
        return {part: math.ceil(seconds[part]) for part in seconds}

    def run_pytest(self, *arguments: str) -> int:
        return subprocess.call([sys.executable, "-m", "pytest", "-q", "-ra",
                                f"--record={self.path}", *arguments])


def failures(results: list[Result]) -> list[Result]:
    return [result for result in results if result.outcome == "failed"]


def repeat(record: Record, selection: list[str]) -> None:
    """Whole files, because a test may need those before it. A second failure keeps the first."""
    failed = {file: failures(results) for file, results in record.files().items()
              if failures(results)}
    for file, results in failed.items() if len(failed) <= MOST_REPEATED_FILES else ():
        again = Record(record.path.with_suffix(".again"))
        again.keep(set())
        if (all(result.may_repeat for result in results)
                and again.run_pytest(*selection, file) == ALL_PASSED):
            record.keep(record.files().keys() - {file})
            with record.path.open("a") as lines:
                lines.write(again.path.read_text())
            for result in results:
                print(f"note: passed only when repeated: {result.test}", flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--record", type=pathlib.Path, default="build/e2e.jsonl", metavar="FILE",
                        help="where the result of each test is kept")
    parser.add_argument("--resume", action="store_true",
                        help="omit the files that have passed according to that record")
    parser.add_argument("--rotate", type=int, metavar="MINUTES",
                        help="of the rotating tests, run only a slice that adds about this long")
    parser.add_argument("--slice", metavar="PARTS",
                        help="of those, run only these parts, separated by commas")
    parser.add_argument("--workers", type=int, default=len(os.sched_getaffinity(0)) + 1,
                        help="how many files run at once; a cluster waits half of the time")
    parser.add_argument("--ignore", action="append", default=[], metavar="FILE")
    parser.add_argument("-k", metavar="WORDS", help="as with pytest")
    parser.add_argument("paths", nargs="*", help="run only these files or folders")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    if options.rotate is not None:
        seconds = options.rotate * 60 * options.workers
        options.slice = ",".join(rotation.slice_of_this_tree(seconds))
        print(f"note: to repeat this slice: make e2e SLICE={options.slice}", flush=True)
    selection = [] if options.slice is None else [f"--slice={options.slice}"]
    selection += ["-k", options.k] if options.k else []

    record = Record(options.record)
    done = record.passed_files() if options.resume else set()
    record.keep(done)
    status = record.run_pytest(f"-n{options.workers}", "--dist=loadfile", *selection,
                               "--max-worker-restart=0",  # It would repeat the test that crashed.
                               *(f"--ignore={file}" for file in [*options.ignore, *done]),
                               *(options.paths or ["tests/e2e"]))
    has_ended_well = (status == ALL_PASSED or (status == NO_TESTS and bool(done))
                      or (status == SOME_FAILED and bool(failures(record.results()))))
    if has_ended_well:
        repeat(record, selection)

    counts = collections.Counter(result.outcome for result in record.results())
    counts["failed"] += not has_ended_well
    if not (selection or options.paths or options.ignore or counts["failed"]):
        rotation.write_durations(record.durations())
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
