"""The time and the memory of `setup --from-backup`, by the number of segments in the archive."""

import argparse
import contextlib
import pathlib
import re
import time
from typing import Any

import large_archive
import net
import report
import shipped
from empty_machine import empty_machines
from host import POSTGRES_PROGRAMS
from repository import AS_POSTGRES
from waiting import wait_for

DEADLINE = 3600
SETUP = ("pgbatonctl", "setup", f"n1={net.SUBNET}1", "--tls", "--from-backup", shipped.BACKUP,
         "--lost", "--force")
LISTING = ("pgbackrest", f"--repo1-path={shipped.BACKUP}", "--recurse", "--output=json", "repo-ls",
           "archive/ha")


def peak_kilobytes(pid: str) -> int:
    """Of the largest pgbatonctl among this process and its descendants."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        own = re.findall(r"VmHWM:\s*(\d+)", status) if "pgbatonctl" in status else []
        return max([0, *map(int, own), *map(peak_kilobytes, children)])
    return 0


def set_up(machine: Any) -> tuple[float, int]:
    begun, kilobytes = time.monotonic(), 0
    process = machine.popen(*SETUP)
    while process.poll() is None and time.monotonic() < begun + DEADLINE:
        kilobytes = max(kilobytes, peak_kilobytes(str(process.pid)))
        time.sleep(0.02)
    seconds = time.monotonic() - begun
    said, _ = process.communicate(timeout=1)
    assert process.returncode == 0, said
    psql = (*AS_POSTGRES, str(POSTGRES_PROGRAMS / "psql"), "-XAtc", "TABLE last")
    wait_for(lambda: machine.run(*psql) == (0, "42\n"), "last commit of the archive")
    return seconds, kilobytes


def measure(segments: int) -> list[str]:
    with empty_machines(["n1"]) as machines:
        large_archive.make(machines["n1"], segments)
        machine = machines["n1"] = machines["n1"].lose()
        shipped.prepare_machine(machine)
        begun = time.monotonic()
        large_archive.run(machine, *LISTING)
        listing = time.monotonic() - begun
        seconds, kilobytes = set_up(machine)
    return [f"{segments:,}", f"{seconds:.2f}", f"{kilobytes / 1000:.0f}", f"{listing:.2f}"]


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="bench.py --segments", description=__doc__)
    parser.add_argument("counts", nargs="*", type=int, default=[30_000, 300_000], metavar="COUNT")
    counts = parser.parse_args(words).counts
    if min(counts) < 100:
        parser.error("the least count is 100")
    titles = ["segments", "seconds", "memory of `pgbatonctl`, MB", "a whole listing, seconds"]
    print(report.table(titles, [measure(count) for count in counts]))
    return 0
