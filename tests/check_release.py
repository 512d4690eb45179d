"""Runs every test, for `make check-release`, and writes the table of current results.

A command that has passed is not run again until all have passed, so the run continues after an
interruption or a fix. The last line is "N passed, N failed", and counts commands.
"""

import argparse
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
SILENT_SECONDS = 7200  # A command hangs if it prints nothing for this long.
INTERRUPTED = 130  # Exit status of limit.py.

# The arguments of make. tests/lint/test_reach.py checks that these reach every test.
COMMANDS = [
    "check-all ARM64=1", "tidy", "readers PGFILES_COUNT=5000", "mutants",
    "sim SEEDS=5000", "years YEARS=300", "model", "model BROKEN=1", "model BACK=1",
    "model BACK=1 BROKEN=1", "fuzz SECONDS=300",
    "e2e", "e2e-releases", "e2e-patroni", "e2e-backup", "e2e-pgbackrest", "e2e-apps", "life",
    "drill HOURS=1", "drill REPLICATION=control", "soak", "soak SOAK=healthy",
    "soak SOAK=life MINUTES=120", "failovers", "switchovers", "logins", "hangs",
    "smoke", "portable", "e2e-install", "e2e-fresh", "e2e-containers", "e2e-pooling",
    "e2e-systems", "e2e-next-debian", "life-debian", "vm", "machines",
]
TABLE = re.compile(r"(?<=\| command \| revision \| result \|\n\|---\|---\|---\|\n)(\|.*\n)*")
COUNTS = re.compile(r"^[= ]*(\d+ (?:passed|failed|skipped|errors?)(?:, \d+ [a-z]+)*)", re.MULTILINE)


def with_row(page: str, command: str, revision: str, result: str, order: list[str]) -> str:
    """The page with this result in its table."""
    table = TABLE.search(page)
    if not table:
        sys.exit("the page has no table with the columns command, revision and result")
    rows = {row.split("`")[1].removeprefix("make "): row
            for row in table[0].splitlines(keepends=True)}
    rows[command] = f"| `make {command}` | {revision} | {result} |\n"
    return (page[:table.start()] + "".join(rows[each] for each in order if each in rows)
            + page[table.end():])


def result_of(status: int, output: str) -> str:
    counts = COUNTS.findall(output)
    result: str = counts[-1] if counts else "failed" if status else "passed"
    if status and not re.search(r"[1-9]\d* (failed|error)|^failed", result):
        result = f"failed after {result}"
    repeated = output.count("note: passed only when repeated")
    return result + (f"; {repeated} passed only when repeated" if repeated else "")


def run(tree: pathlib.Path, commands: list[str], order: list[str]) -> int:
    logs, page = tree / "build/check-release", tree / "docs/dev/testing.md"
    logs.mkdir(parents=True, exist_ok=True)
    names = {command: re.sub(r"\W+", "-", command) for command in order}
    failed = 0
    for command in commands:
        log, stamp = logs / f"{names[command]}.log", logs / f"{names[command]}.passed"
        if stamp.exists():
            print(f"ok      make {command}: passed earlier, at {stamp.read_text()}")
            continue
        revision = subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=tree,
                                           text=True).strip()
        print(f"begins  make {command}", flush=True)
        status = subprocess.call(
            [ROOT / "tests/limit.py", str(SILENT_SECONDS), log, "make", *command.split(),
             f"RESUME={log.with_suffix('.jsonl')}"], cwd=tree)
        if status == INTERRUPTED:
            return INTERRUPTED
        result = result_of(status, log.read_text(errors="replace"))
        page.write_text(with_row(page.read_text(), command, revision, result, order))
        print(f"FAILED  make {command}: {result}, see {log}" if status else
              f"ok      make {command}: {result}", flush=True)
        failed += status != 0
        if not status:
            stamp.write_text(revision)
    if all((logs / f"{name}.passed").exists() for name in names.values()):
        for file in [*logs.glob("*.passed"), *logs.glob("*.jsonl")]:
            file.unlink()
    print(f"{len(commands) - failed} passed, {failed} failed")
    return 1 if failed else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("targets", nargs="*", help="run only the commands with these targets")
    targets = parser.parse_args().targets
    known = dict.fromkeys(command.split()[0] for command in COMMANDS)
    if unknown := [target for target in targets if target not in known]:
        parser.error(f"there is no target {unknown[0]}; ONLY may name: {' '.join(known)}")
    return run(ROOT, [each for each in COMMANDS if each.split()[0] in (targets or known)], COMMANDS)


if __name__ == "__main__":
    sys.exit(main())
