"""What an operator does every week is no failure, so no daemon and no guard warns of it."""

import re
import signal

import pytest

from routine_helpers import OF_THE_MACHINE

IS_BARE = True
DCS = {"ttl": 10, "synchronous_mode": "quorum"}  # With this ttl a busy machine is no fault.

CUT_OFF = "backup failed and will be retried"  # A planned change may meet the first backup.


def take_warnings(lab, offsets):
    found = []
    for name, node in lab.nodes.items():
        lines = node.log.read_text().splitlines()
        found += [f"{name}: {line}" for line in lines[offsets.get(name, 0):]
                  if re.match(r"\S+ \S+ (WARNING|ERROR|CRITICAL)|.*Access is denied", line)
                  and not OF_THE_MACHINE.search(line) and CUT_OFF not in line]
        offsets[name] = len(lines)
    return found


def replace_daemons(lab):
    """As a package upgrade and `restart-daemon` do."""
    for name in lab.nodes:
        lab.kill_daemon(name)
        lab.recover()


def stop_and_start_each(lab):
    for name in [lab.replicas()[0], lab.primary()]:
        lab.stop_daemon(name)
        lab.wait_for_primary()
        lab.recover()


def shut_down_and_start(lab):
    for name, node in lab.nodes.items():
        node.change_settings({"restapi": {"authentication": None}})  # As `setup` leaves it.
        lab.signal_daemon(name, signal.SIGTERM)
    for node in lab.nodes.values():
        assert node.daemon.wait(timeout=90) == 0
    lab.recover()


@pytest.mark.rotates
def test_routine_logs_no_warning(lab):
    steps = {
        "first start": lambda: None,
        "reload": lambda: lab.ctl("reload", "--force"),
        "edit-config": lambda: lab.ctl("edit-config", "-p", "work_mem=5MB", "--force"),
        "switchover": lambda: lab.ctl("switchover", "--force"),
        "restart": lambda: lab.ctl("restart", "--force"),
        "rolling restart": lambda: lab.ctl("restart", "--switchover", "--force"),
        "reinit": lambda: lab.ctl("reinit", "demo", lab.replicas()[0], "--force", "--wait"),
        "pause": lambda: [lab.ctl(command, "--wait") for command in ("pause", "resume")],
        "new daemons": lambda: replace_daemons(lab),
        "stop of one node": lambda: stop_and_start_each(lab),
        "shutdown": lambda: shut_down_and_start(lab),
    }
    offsets, warnings = {}, []
    for name, step in steps.items():
        step()
        lab.wait_until_synchronous()
        warnings += [f"{name}: {line}" for line in take_warnings(lab, offsets)]
    assert not warnings, "\n".join(warnings)
