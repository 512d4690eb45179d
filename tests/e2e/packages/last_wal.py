"""The last WAL of a node that a real systemd stops. `make e2e-install` runs this."""

import pathlib

import pytest

from install import PACKAGES, find_package, install, new_machines

SECONDS = 180
LATER = "a restart or a reboot is queued"
# Each segment takes as many seconds as /run/delay says, which a boot removes.
SLOW_PGBACKREST = """\
#!/bin/sh
case "$*" in *archive-push*) sleep "$(cat /run/delay 2>/dev/null || echo 0)" ;; esac
exec /usr/bin/pgbackrest.real "$@"
"""


def write(machine, path, text):
    pathlib.Path(f"/proc/{machine.init}/root{path}").write_text(text)


def sql(machine, statement):
    return machine.run("runuser", "-u", "postgres", "--", "psql", "-XAtq", "-c", statement,
                       "postgres").splitlines()[-1]


def write_a_segment(machine):
    """Returns its name. It is the one that PostgreSQL still writes."""
    return sql(machine, "SELECT pg_walfile_name(pg_create_restore_point('last'))")


def is_archived(cluster, segment):
    return any((cluster.folder / "backup").glob(f"archive/*/*/*/{segment}-*"))


def journal(machine):
    return machine.run("journalctl", "--merge", "--unit", "pgbaton")


@pytest.fixture(name="cluster", scope="module")
def node_with_backups(tmp_path_factory):
    with new_machines(tmp_path_factory.mktemp("machines"), names=("n1",)) as cluster:
        machine = cluster["n1"]
        machine.run("mkdir", "-p", "/packages")
        install(machine, find_package(PACKAGES))
        machine.run("systemctl", "disable", "--now", "postgresql")
        machine.run("chown", "postgres:", "/srv/backup")
        machine.run("mv", "/usr/bin/pgbackrest", "/usr/bin/pgbackrest.real")
        write(machine, "/usr/bin/pgbackrest", SLOW_PGBACKREST)
        machine.run("chmod", "755", "/usr/bin/pgbackrest")
        machine.run("pgbatonctl", "setup", f"n1={cluster.net.addresses['n1']}", "--tls",
                    "--backup", "/srv/backup")
        machine.wait_for(
            lambda: "You can restore to any time" in machine.run("pgbatonctl", "list", ok=None),
            SECONDS, "backup")
        yield cluster


@pytest.fixture(name="machine")
def serving_node(cluster):
    machine = cluster["n1"]
    machine.run("rm", "-f", "/run/delay")
    machine.run("systemctl", "start", "pgbaton")
    cluster.wait_until_healthy(1)
    # A daemon that is stopped before it serves does not ask whether it will be started again.
    machine.wait_for(
        lambda: "primary is serving" in journal(machine).rpartition("Starting pgbaton.service")[2],
        SECONDS, "serving primary")
    return machine


def test_the_watchdog_of_systemd_does_not_end_the_wait_for_a_slow_archive(cluster, machine):
    write(machine, "/run/delay", "12")  # Two segments outlast WatchdogSec.
    segments = [write_a_segment(machine)]
    sql(machine, "SELECT pg_switch_wal()")
    segments.append(write_a_segment(machine))
    machine.run("systemctl", "stop", "pgbaton")
    assert machine.service("Result") == "success", journal(machine)
    assert all(is_archived(cluster, segment) for segment in segments), journal(machine)


def test_a_restart_leaves_the_last_segment_for_the_next_start(cluster, machine):
    before = journal(machine).count(LATER)
    write(machine, "/run/delay", "25")
    segment = write_a_segment(machine)
    machine.run("systemctl", "restart", "pgbaton")
    machine.run("rm", "/run/delay")
    machine.wait_for(lambda: journal(machine).count(LATER) > before, SECONDS, "line in the log")
    machine.wait_for(lambda: is_archived(cluster, segment), SECONDS, "last segment")


def test_a_reboot_does_so_too(cluster, machine):
    before = journal(machine).count(LATER)
    write(machine, "/run/delay", "25")
    segment = write_a_segment(machine)
    machine.run("systemctl", "reboot", ok=None)  # It may end with its machine.
    machine.process.wait(timeout=SECONDS)
    machine.stop()
    assert not is_archived(cluster, segment)
    machine = cluster.add("n1")
    assert journal(machine).count(LATER) > before, journal(machine)
    machine.wait_for(lambda: is_archived(cluster, segment), SECONDS, "last segment")
