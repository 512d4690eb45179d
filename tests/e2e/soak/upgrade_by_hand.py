"""A major upgrade of a QuickStartLab; for test_life.py.

The lab owns the daemons. So `upgrade` finds no systemd, and says when to stop and start each one.
"""

import concurrent.futures
import subprocess

import systemctl
from empty_machine import read_code
from lab import PATIENCE
from quick_start import QuickStartLab


def begin(lab: QuickStartLab, name: str, *options: str) -> subprocess.Popen:
    machine = lab.node(name).machine
    folder = machine.root / "without-systemd"
    systemctl.install(folder, systemctl.NO_SYSTEMD)
    # If the command fails on one node, those of the others would wait for it without end.
    return machine.popen("env", f"PATH={folder}:{machine.env['PATH']}",
                         "timeout", str(2 * PATIENCE), "pgbatonctl", "upgrade", "--force", *options)


def obey(lab: QuickStartLab, name: str, command: subprocess.Popen) -> int:
    """Does what the command asks for, and returns its exit status."""
    for line in command.stdout:
        print(f"    {name}: {line}", end="", flush=True)
        if "Stop the daemon on this node" in line:
            lab.stop_daemon(name)
        elif "Start the daemon on this node" in line:
            lab.start(name)
    return command.wait(PATIENCE)


def upgrade(lab: QuickStartLab, major: str) -> None:
    primary = lab.node(lab.wait_for_primary())
    commands = {primary.name: begin(lab, primary.name, "--to", major)}
    code = read_code(commands[primary.name])
    for name in lab.replicas():
        commands[name] = begin(lab, name, "--to", major, "--from", primary.address)
        commands[name].stdin.write(f"{code}\n")
        commands[name].stdin.close()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        statuses = {name: pool.submit(obey, lab, name, each) for name, each in commands.items()}
    for name, status in statuses.items():
        assert status.result() == 0, f"the upgrade has failed on {name}"
    lab.wait_until_synchronous()
