"""The machine of a node in a drill.

Its wall clock can be set, its disks can be slow or fail, and its programs can be replaced. Each was
booted at another time, so that the boot clock of one node means nothing to the others.
"""

import contextlib
import errno
import itertools
import os
import pathlib
import shutil
import struct
import threading

from lab import BUILD

# The programs that a node gets when it is upgraded. Without another build it gets the same again.
OTHER_BUILD = pathlib.Path(os.environ.get("OTHER_BUILD") or BUILD).absolute()

LIBRARY = BUILD / "tests/jepsen/hardware.so"

SWING_SECONDS = 0.2


class Hardware:
    """Of one node, whose daemon has not been started yet. All its programs get hardware.c.

    `uptime` is in seconds, and more than the real one. The boot clock gains `fast_ppm` millionths.
    """

    def __init__(self, node, uptime=0, fast_ppm=0):
        self.fast_ppm = fast_ppm
        self.programs = node.dir / "bin"
        self.programs.mkdir()
        self.install(BUILD)
        path = node.dir / "hardware"
        path.touch()
        self.file = open(path, "r+b", buffering=0)
        self.behave()
        self.prefix = (
            *("unshare", "--time", f"--boottime={uptime}", f"--monotonic={uptime}"),
            *("env", f"LD_PRELOAD={LIBRARY}", f"HARDWARE={path}"),
        )
        node.command = (*self.prefix, str(self.programs / "pgbaton"))

    def behave(self, clock_ahead=0.0, sync_seconds=0.0, sync_fails=False):
        """From now on, and else as it should."""
        times = (int(seconds * 1e9) for seconds in (clock_ahead, sync_seconds))
        state = struct.pack("=qqqq", *times, errno.EIO if sync_fails else 0, self.fast_ppm)
        os.pwrite(self.file.fileno(), state, 0)

    def install(self, build):
        """Replaces the files as a package does. What runs goes on with the old ones."""
        for program in ("pgbaton", "pgbaton-guard"):
            dynamic = build / "tests/jepsen" / program  # A static guard has the clock of the kernel.
            new = self.programs / "new"
            shutil.copy(dynamic if dynamic.exists() else build / program, new)
            new.replace(self.programs / program)

    @contextlib.contextmanager
    def swinging(self, clock_ahead):
        """The clock is right and wrong by turns until the end of the block."""
        over = threading.Event()

        def swing():
            for turn in itertools.count(1):
                self.behave(clock_ahead=clock_ahead * (turn % 2))
                if over.wait(SWING_SECONDS):
                    return

        thread = threading.Thread(target=swing)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
            self.behave()
