"""Daemons that died although no test asked for it, and assertions that failed in them.

Every wait of a test goes through unless_dead(), so it does not wait for a cluster that cannot
recover. conftest.py fails each test during which a watched log got a failed assertion.
"""

import collections
import contextlib
import re
import signal

# An orderly stop, and the signals with which tests end a daemon.
REQUESTED = (0, -signal.SIGKILL, -signal.SIGTERM)
ASSERTION = re.compile(rb"^pgbaton: \S+: assertion failed: .*", re.MULTILINE)

_statuses = {}  # For each log, a function that returns the exit status of its daemon.
_read = collections.Counter()  # The bytes of each log that were searched for assertions.
_assertions = []


def watch(log, status):
    """`status` returns what Popen.poll() would."""
    _statuses[log] = status


def forget(folder):
    """Call this before a folder with watched logs is removed or renamed."""
    _search()
    for log in [log for log in _statuses if folder in log.parents]:
        del _statuses[log], _read[log]


def unless_dead(condition, what):
    """The value of `condition`. If that is false and a daemon has died, the test fails."""
    # First, because the death may be what the condition waits for.
    dead = {log: code for log, status in list(_statuses.items())
            if (code := status()) not in (None, *REQUESTED)}
    value = condition()
    if dead and not value:
        raise AssertionError("\n".join(
            f"a daemon exited with status {code} during the wait for {what}; {log} ends with:\n"
            + log.read_text(errors="replace")[-3000:] for log, code in dead.items()))
    return value


def take_assertions():
    """Those that have failed since the last call."""
    _search()
    found = _assertions.copy()
    _assertions.clear()
    return found


def _search():
    for log in _statuses:
        with contextlib.suppress(FileNotFoundError), log.open("rb") as file:
            file.seek(_read[log])
            lines = file.read().rpartition(b"\n")[0]
            _read[log] += len(lines)
            _assertions.extend(f"{log}: {line.decode()}" for line in ASSERTION.findall(lines))
