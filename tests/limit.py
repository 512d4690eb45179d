#!/usr/bin/python3 -IS
"""Runs a command with its output in a log, and ends it only if it hangs.

A command hangs if its log shows no progress for SECONDS. The time in which it waits for a processor
does not count, so a busy machine ends nothing. The exit status is that of the command, or 124 if it
hung, or 130 if a signal has told this program to end it.
"""

import argparse
import contextlib
import glob
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator

TICK_SECONDS = 1.0
GRACE_SECONDS = 30  # A test that is told to end has this long to take its cluster down.
HUNG, INTERRUPTED = 124, 130


def read(path: str) -> bytes:
    """A file of /proc, which is empty if its process has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path, "rb") as file:
        return file.read()
    return b""


def family(pid: int) -> Iterator[int]:
    yield pid
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        for child in read(path).split():
            yield from family(int(child))


class Clock:
    """The time that a process and its descendants have spent computing or sleeping."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.computed = 0.0

    def tick(self) -> float:
        """How many seconds of the last tick count."""
        stats = [read(f"/proc/{pid}/stat").rpartition(b")")[2].split() for pid in family(self.pid)]
        before = self.computed
        # These four fields are the times of a process, and of the children that it has reaped.
        ticks = sum(int(field) for stat in stats for field in stat[11:15])
        self.computed = ticks / os.sysconf("SC_CLK_TCK")
        if any(stat[:1] == [b"R"] for stat in stats):
            return min(TICK_SECONDS, max(0.0, self.computed - before))
        return TICK_SECONDS


def set_nice(session: int, nice: int) -> None:
    """The kernel may share the processors among sessions first, so the session gets it too.

    Not every kernel does so, and not every user may raise a priority. Both change only the speed.
    """
    with contextlib.suppress(OSError), open(f"/proc/{session}/autogroup", "w") as group:
        group.write(str(nice))
    for pid in family(session):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            if os.getsid(pid) == session:
                os.setpriority(os.PRIO_PROCESS, pid, nice)


def be_humble() -> None:
    os.setsid()
    set_nice(os.getpid(), 19)


def has_ended(process: subprocess.Popen[bytes], seconds: float) -> bool:
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(seconds)
    return process.returncode is not None


def end(process: subprocess.Popen[bytes]) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        os.killpg(process.pid, signal.SIGCONT)
        if not has_ended(process, GRACE_SECONDS):
            os.killpg(process.pid, signal.SIGKILL)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--humbly-while", default="", metavar="FILE",
                        help="run with the lowest priority while this file exists")
    parser.add_argument("--progress", default=".", metavar="REGEX", help="only this output counts")
    parser.add_argument("seconds", type=int)
    parser.add_argument("log")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()

    is_humble = os.path.exists(options.humbly_while)
    signals = []
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # For nohup.
            signal.signal(number, lambda received, _: signals.append(received))
    with open(options.log, "w") as log, open(options.log, errors="replace") as news:
        try:
            process = subprocess.Popen(options.command, stdout=log, stderr=log,
                                       preexec_fn=be_humble if is_humble else os.setpgrp)
        except OSError as error:
            print(error, file=log)
            return 127
        clock, silent = Clock(process.pid), 0.0
        while not has_ended(process, TICK_SECONDS) and not signals:
            if is_humble and not os.path.exists(options.humbly_while):
                is_humble = False
                set_nice(process.pid, os.nice(0))
            silent += clock.tick()
            if re.search(options.progress, news.read(), re.MULTILINE):
                silent = 0.0
            if silent >= options.seconds:
                end(process)
                print(f"\nERROR the command hung: no progress for {options.seconds} s", file=log)
                return HUNG
    if signals:
        end(process)
        return INTERRUPTED
    return process.returncode if process.returncode >= 0 else 128 - process.returncode


if __name__ == "__main__":
    sys.exit(main())
