"""What a drill does to the clock and the disks of a node reaches its programs."""

import os
import pathlib
import subprocess
import sys
import time
import types

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e/lab"))

import net  # noqa: E402
from disk import Disk  # noqa: E402
from hardware import Hardware  # noqa: E402

ASK = """
import os, tempfile, time
print(time.time(), time.clock_gettime(time.CLOCK_BOOTTIME))
with tempfile.TemporaryFile() as file:
    os.fsync(file.fileno())
"""

# Sets both kinds of timers to 100 s from now, and prints the seconds that the kernel will wait.
TIMERS = """
import ctypes, time
libc, timer, left = ctypes.CDLL(None), ctypes.c_void_p(), (ctypes.c_long * 4)()
when = (ctypes.c_long * 4)(0, 0, int(time.clock_gettime(time.CLOCK_BOOTTIME)) + 100, 0)
libc.timer_create(time.CLOCK_BOOTTIME, None, ctypes.byref(timer))
for kind, which in ("timer", timer), ("timerfd", libc.timerfd_create(time.CLOCK_BOOTTIME, 0)):
    libc[kind + "_settime"](which, 1, when, None)
    libc[kind + "_gettime"](which, left)
    print(left[2])
"""


@pytest.fixture(name="node")
def some_node(tmp_path):
    node = types.SimpleNamespace(dir=tmp_path)
    node.hardware = Hardware(node, uptime=1000)
    return node


def ask(node, script=ASK):
    """What its programs take for the time, and for that of the boot clock."""
    command = [*node.command[:-1], sys.executable, "-c", script]
    done = subprocess.run(command, check=True, capture_output=True, text=True)
    return map(float, done.stdout.split())


def test_the_wall_clock_is_set_and_the_boot_clock_goes_on(node):
    node.hardware.behave(clock_ahead=86400)
    before = time.time(), time.clock_gettime(time.CLOCK_BOOTTIME)
    wall, boot = ask(node)
    after = time.time(), time.clock_gettime(time.CLOCK_BOOTTIME)
    assert before[0] + 86400 <= wall <= after[0] + 86400
    assert before[1] + 1000 <= boot <= after[1] + 1000


def test_a_fast_boot_clock_ends_its_timers_sooner(tmp_path):
    node = types.SimpleNamespace(dir=tmp_path)
    node.hardware = Hardware(node, uptime=1000, fast_ppm=1_000_000)
    assert [30 < left <= 50 for left in ask(node, TIMERS)] == [True, True]


def test_a_sync_is_slow_or_fails(node):
    ask(node)
    node.hardware.behave(sync_seconds=0.5)
    begun = time.monotonic()
    ask(node)
    assert time.monotonic() > begun + 0.5
    node.hardware.behave(sync_fails=True)
    with pytest.raises(subprocess.CalledProcessError) as failed:
        ask(node)
    assert "Input/output error" in failed.value.stderr


def test_a_power_cut_leaves_only_what_was_synced():
    root = pathlib.Path(net.make_dir())
    try:
        (root / "volume").mkdir()
        disk = Disk(root / "volume", root / "image", 32)
        with open(disk.folder / "file", "wb", buffering=0) as file:
            file.write(b"synced")
            os.fsync(file.fileno())
            os.pwrite(file.fileno(), b"only written", 0)
        disk.lose_power()
        assert (disk.folder / "file").read_bytes() == b"synced"
    finally:
        net.remove_dir(root)
