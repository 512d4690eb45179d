"""The time and the memory that one command takes on a machine."""

import contextlib
import pathlib
import re
import threading
import time
from typing import Any

DEADLINE = 3600

Run = tuple[float, float]  # Seconds, and the most megabytes that a process of pgbatonctl has had.


def peak_kilobytes(pid: int) -> int:
    """pgbatonctl does its work in a child, as the user of PostgreSQL."""
    found = 0
    for child in [pid, *pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            status = pathlib.Path(f"/proc/{child}/status").read_text()
            if status.startswith("Name:\tpgbatonctl"):
                found = max([found, *map(int, re.findall(r"VmHWM:\s*(\d+)", status))])
    return found


def timed(host: Any, *command: str, lines: dict[str, float] | None = None) -> Run:
    """`lines` gets each line of the output, with the seconds after which it came."""
    begun, kilobytes = time.monotonic(), 0
    said = {} if lines is None else lines
    process = host.popen(*command)

    def read() -> None:
        for line in process.stdout:
            said[line.strip()] = time.monotonic() - begun

    reader = threading.Thread(target=read, daemon=True)
    reader.start()
    while time.monotonic() < begun + DEADLINE:
        kilobytes = max(kilobytes, peak_kilobytes(process.pid))
        reader.join(0.1)
        if not reader.is_alive():
            if process.wait(DEADLINE) != 0:
                raise RuntimeError(f"{' '.join(command)}: {' '.join(said)}")
            return time.monotonic() - begun, kilobytes / 1000
    raise TimeoutError(f"not within {DEADLINE} s: {' '.join(command)}")
