"""The units of `backup test`, on one machine with systemd. `make e2e-install` runs this."""

import json
import pathlib

import pytest

from install import PACKAGES, find_package, install, new_machines

SERVICE, TIMER = "pgbaton-backup-test.service", "pgbaton-backup-test.timer"
CLEAN = "pgbaton-backup-clean.service"
COPY = "/srv/scratch/pgbaton-backup-test"
SECONDS = 180


def write(machine, path, text):
    file = pathlib.Path(f"/proc/{machine.init}/root{path}")
    file.parent.mkdir(exist_ok=True)
    file.write_text(text)


def wait_for_line(machine, words):
    machine.wait_for(lambda: words in machine.run("pgbatonctl", "list", ok=None), SECONDS, words)


def start_an_endless_test(machine, *command):
    write(machine, "/srv/checks.sql", "SELECT pg_sleep(600)")
    machine.run(*command)
    machine.wait_for(lambda: machine.has(f"{COPY}/data/postmaster.pid"), SECONDS, "server")


@pytest.fixture(name="machine", scope="module")
def node_with_backups(tmp_path_factory):
    with new_machines(tmp_path_factory.mktemp("machines"), names=("n1",)) as cluster:
        machine = cluster["n1"]
        machine.run("mkdir", "-p", "/packages", "/srv/scratch")
        install(machine, find_package(PACKAGES))
        machine.run("systemctl", "disable", "--now", "postgresql")
        machine.run("mount", "-t", "tmpfs", "-o", "size=1g", "tmpfs", "/srv/scratch")
        machine.run("chown", "postgres:", "/srv/backup", "/srv/scratch")
        machine.run("pgbatonctl", "setup", f"n1={cluster.net.addresses['n1']}", "--tls",
                    "--backup", "/srv/backup")
        write(machine, f"/etc/systemd/system/{SERVICE}.d/options.conf", '[Service]\nEnvironment='
              '"OPTIONS=--one-replica --sql /srv/checks.sql --scratch /srv/scratch"\n')
        machine.run("systemctl", "daemon-reload")
        wait_for_line(machine, "You can restore to any time")
        yield machine


def test_the_timer_is_off_until_it_is_enabled(machine):
    assert machine.service("UnitFileState", TIMER) == "disabled"
    assert machine.service("ActiveState", TIMER) == "inactive"
    machine.run("systemctl", "enable", "--now", TIMER)
    assert machine.service("NextElapseUSecRealtime", TIMER).startswith("Sun")
    assert machine.service("Triggers", TIMER) == SERVICE


def test_the_service_passes_in_its_sandbox(machine):
    write(machine, "/srv/checks.sql", "SELECT true")
    machine.run("systemctl", "start", SERVICE)
    wait_for_line(machine, "The last successful restore test")
    assert "Warning" not in machine.run("journalctl", "-u", SERVICE)


@pytest.mark.parametrize("end", ["stop", "kill --kill-whom=main --signal=KILL"])
def test_the_end_of_the_service_removes_the_copy(machine, end):
    start_an_endless_test(machine, "systemctl", "start", "--no-block", SERVICE)
    machine.run("systemctl", *end.split(), SERVICE)
    machine.wait_for(lambda: machine.service("ActiveState", SERVICE) == "failed", SECONDS, "end")
    assert not machine.has(COPY)
    assert "failure" not in json.loads(machine.run("cat", "/var/lib/pgbaton/backup-test.json"))


def test_the_unit_of_the_boot_removes_what_a_test_by_hand_has_left(machine):
    start_an_endless_test(
        machine, "systemd-run", "--unit=by-hand", "-p", "KillSignal=SIGKILL", "pgbatonctl",
        "backup", "test", "--sql", "/srv/checks.sql", "--scratch", "/srv/scratch")
    machine.run("systemctl", "stop", "by-hand", "pgbaton")
    assert machine.has(COPY)
    assert CLEAN in machine.service("Wants", "multi-user.target")
    machine.run("systemctl", "start", CLEAN)
    machine.wait_for(lambda: machine.service("ActiveState", CLEAN) == "inactive", SECONDS, "end")
    assert not machine.has(COPY)
