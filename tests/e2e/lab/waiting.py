"""The loop in which tests and benchmarks wait for a condition."""

import time

import deaths
from host import PATIENCE, POLL_SECONDS, SLOW_POLL_SECONDS


class Timeout(AssertionError):
    """A wait has given up."""


def wait_for(condition, what, seconds=PATIENCE, *, state=None, keeps_pace=None, poll_seconds=None):
    """Returns the first true value of `condition`. Fails after `seconds`, or if a daemon has died.

    It asks less often as it waits longer, because the questions take the processors from the nodes.
    It does not slow down while `keeps_pace()` is true, and `poll_seconds` sets a fixed interval.
    The message of a timeout ends with the text that `state()` returns.
    """
    begun = time.monotonic()
    while not (value := deaths.unless_dead(condition, what)):
        waited = time.monotonic() - begun
        if waited > seconds:
            details = f"; {state()}" if state else ""
            raise Timeout(f"waited in vain for {what} ({seconds:g} s){details}")
        if poll_seconds is not None:
            time.sleep(poll_seconds)
        elif keeps_pace and keeps_pace():
            time.sleep(POLL_SECONDS)
        else:
            time.sleep(min(POLL_SECONDS + waited / 8, SLOW_POLL_SECONDS))
    return value
