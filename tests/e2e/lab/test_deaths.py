"""A test does not wait for a daemon that has died, and does not pass if an assertion failed."""

import os
import pathlib
import signal
import subprocess
import sys

import pytest

import empty_machine
from lab import AlwaysBareLab
from waiting import wait_for

FAILED = "pgbaton: ha/ha.c:1: assertion failed: epoch > 0"


def never():
    return False


@pytest.mark.parametrize("script, status", [("exit 1", 1), ("kill -SEGV $$", -signal.SIGSEGV)])
def test_a_wait_ends_with_the_log_of_a_dead_daemon(script, status):
    with AlwaysBareLab(names=("n1",), daemon=("sh", "-c", f"echo last words; {script}")) as lab:
        lab.start()
        with pytest.raises(AssertionError, match=f"(?s)status {status} during .*last words"):
            lab.wait_for(never, "nothing")
        with pytest.raises(AssertionError, match="last words"):
            lab.wait_while(lambda: True, 60, "anything")


def test_a_daemon_that_the_test_killed_ends_no_wait():
    with AlwaysBareLab(names=("n1",), daemon=("sh", "-c", "exec sleep 600")) as lab:
        lab.start()
        lab.kill_daemon("n1")
        assert lab.wait_for(iter([False, False, "later"]).__next__, "the third look") == "later"


def test_a_wait_ends_when_the_service_of_a_machine_has_died():
    with empty_machine.empty_machines(["n1"]) as machines:
        machines["n1"].run("systemctl", "enable", "--now", "pgbaton")  # It has no settings.
        with pytest.raises(AssertionError, match=r"(?s)status [12] during .*pgbaton\.yaml"):
            wait_for(never, "nothing")


def test_a_failed_assertion_fails_a_test_that_would_pass(tmp_path):
    (tmp_path / "test_inner.py").write_text(f"""
from lab import AlwaysBareLab

def test_that_notices_nothing():
    with AlwaysBareLab(names=("n1",), daemon=("sh", "-c", "echo '{FAILED}'")) as lab:
        lab.start()
        lab.nodes["n1"].daemon.wait()
""")
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "conftest", "test_inner.py"], cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(pathlib.Path(__file__).parents[1])},
        capture_output=True, text=True, check=False)
    assert done.returncode == 1 and FAILED in done.stdout, done.stdout + done.stderr
