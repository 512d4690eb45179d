"""Replay and crash recovery that take long. Signals make them slow, so no timing decides a test."""

import contextlib
import os
import pathlib
import re
import signal
import time

import pytest

from stays_helpers import kill_a_backend
from waiting import wait_for

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"primary_start_timeout": 10, "ttl": 5}
FILLER = "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 1000000))"


def startup_of(lab, name):
    return lab.sql(name, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")[0][0]


def send(pid, number):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


@contextlib.contextmanager
def stopped(pids):
    """As if they waited for their disks."""
    try:
        for pid in pids:
            send(pid, signal.SIGSTOP)
        yield
    finally:
        for pid in pids:
            send(pid, signal.SIGCONT)


def test_a_killed_backend_does_not_move_the_primary_to_replicas_that_are_behind_in_replay(lab):
    primary, replicas = lab.primary(), lab.replicas()
    lab.wait_until_replicated(replayed=True)
    assert "replay" not in lab.ctl("list").stdout

    def forecast():
        return lab.rest(primary, "/forecast")[1]

    def foresees_long_replay():
        """Until a replica has reported all its WAL, there may be no successor."""
        seen = forecast()
        return seen["replay_bytes"] > 60000000 and all(
            each["replay_ms"] > 3000 for each in seen["candidates"])

    def list_tells_it():
        listed = lab.ctl("list").stdout
        return "It first has to replay" in listed and all(
            f"{name}: {warning}" in listed for name in replicas)

    warning = "before a promotion it has to replay"
    with stopped([startup_of(lab, name) for name in replicas]):
        lab.sql(primary, f"CREATE TABLE behind AS {FILLER} FROM generate_series(1, 80)")
        lab.sql(primary, "CHECKPOINT")
        lab.wait_until_replicated()
        lab.wait_for(foresees_long_replay, "a forecast of a long replay")
        lab.wait_for(list_tells_it, "the same in list")
        lab.wait_for(lambda: lab.ctl("check", check=False).stdout.count(warning) == 2, "check")
        metrics = lab.rest(replicas[0], "/metrics")[1]
        assert float(re.search(r"^pgbaton_replay_seconds\S+ (\S+)", metrics, re.M)[1]) > 3
        epoch = lab.epoch()
        kill_a_backend(lab, primary)
        lab.wait_for(lambda: lab.epoch() > epoch, "the next epoch")
        assert lab.wait_for_primary() == primary
        lab.sql(primary, "INSERT INTO behind DEFAULT VALUES")
    lab.wait_until_healthy()
    lab.wait_for(lambda: not forecast()["slow_replay"], "replicas that have caught up")


def find_child(lab, name, kind):
    """0 if the node has no such process of PostgreSQL."""
    postmaster = lab.node(name).postmaster()
    children = pathlib.Path(f"/proc/{postmaster}/task/{postmaster}/children")
    with contextlib.suppress(OSError):
        for pid in children.read_text().split():
            if f": {kind}" in pathlib.Path(f"/proc/{pid}/cmdline").read_text():
                return int(pid)
    return 0


def catch(lab, name, kind):
    """Stops the process as soon as it is there. The lab's own waits look too seldom for that."""
    pid = wait_for(lambda: find_child(lab, name, kind), f"a {kind} process", 60, poll_seconds=0.002)
    send(pid, signal.SIGSTOP)
    return pid


def trickle(pid):
    """Lets the process read or write once or a few times."""
    counters = pathlib.Path(f"/proc/{pid}/io")
    before, end = counters.read_text(), time.monotonic() + 0.5
    send(pid, signal.SIGCONT)
    while counters.read_text() == before and time.monotonic() < end:
        pass
    send(pid, signal.SIGSTOP)


def set_nofailover(lab, value):
    for name, node in lab.nodes.items():
        node.change_settings({"tags": {"nofailover": value}})
        lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: all(member.get("tags", {}).get("nofailover") == value
                             for member in lab.members().values()), "the tags")


@pytest.mark.parametrize("successor", [False, True])
def test_a_recovery_beyond_primary_start_timeout_ends_only_for_a_successor(lab, successor):
    primary = lab.primary()
    lab.sql(primary, "CHECKPOINT")
    lab.sql(primary, f"CREATE TABLE long_{successor} AS SELECT generate_series(1, 300000) AS n")
    lab.wait_until_replicated(replayed=True)
    set_nofailover(lab, True)
    lab.patch_config({"keep_primary_after_crash": True})  # Else it would give way even sooner.
    epoch = lab.epoch()
    kill_a_backend(lab, primary)
    startup = catch(lab, primary, "startup")
    try:
        for _ in range(7):  # Its title stays the same, as in the sync of the data directory.
            lab.wait_while(lambda: find_child(lab, primary, "startup") == startup, 2, "it recovers")
            trickle(startup)
        if successor:
            set_nofailover(lab, None)
            lab.wait_for_another_primary(primary)
            assert "in time, and another node is ready" in lab.node(primary).log.read_text()
    finally:
        send(startup, signal.SIGCONT)
    new = lab.wait_for_primary()
    assert successor or (new, lab.epoch()) == (primary, epoch + 1)
    assert lab.sql(new, f"SELECT count(*) FROM long_{successor}") == [(300000,)]
    lab.patch_config({"keep_primary_after_crash": None})
    set_nofailover(lab, None)
