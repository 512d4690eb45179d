"""The daemon as process 1 of a container. containers.py has the same with PostgreSQL."""

import os
import pathlib
import signal
import subprocess
import time

import pytest

from lab import BUILD, PATIENCE, clean_environment
from waiting import wait_for

pytestmark = pytest.mark.rotates

# A witness whose partners never come. It has a network of its own.
SETTINGS = """
scope: lab
name: w
witness: true
restapi: {listen: "127.0.0.1:8008", connect_address: "127.0.0.1:8008"}
raft:
  self_addr: 127.0.0.1:2222
  partner_addrs: ["127.0.0.2:2222", "127.0.0.3:2222"]
  data_dir: %s
  password: 6f1c0a9be2d74c38a5b1e07d93f2c846
"""


def children(pid):
    return [int(child) for task in pathlib.Path(f"/proc/{pid}/task").iterdir()
            for child in (task / "children").read_text().split()]


class Container:
    def __init__(self, folder, settings, before):
        self.log = folder / "log"
        (folder / "pgbaton.yaml").write_text(settings % (folder / "raft"))
        (folder / "pgbaton.yaml").chmod(0o600)
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                ["unshare", "--net", "--pid", "--mount-proc", "--fork", "--kill-child", "sh", "-ec",
                 f'ip link set lo up; {before} exec "$@"',
                 "first", BUILD / "pgbaton", "pgbaton.yaml"],
                cwd=folder, stderr=log, env=clean_environment())

    def wait_until_up(self):
        """Returns process 1."""
        first = wait_for(lambda: children(self.process.pid), "first process")[0]
        wait_for(lambda: ":1F48 " in pathlib.Path(f"/proc/{first}/net/tcp").read_text(),
                 "port 8008")
        return first

    def says(self, text):
        return text in self.log.read_text()

    def status(self):
        return self.process.wait(PATIENCE)


@pytest.fixture
def start(tmp_path):
    started = []

    def start(settings=SETTINGS, before=""):
        started.append(Container(tmp_path, settings, before))
        return started[-1]

    yield start
    for container in started:
        container.process.kill()
        container.process.wait()
        print(container.log.read_text())


def test_orphans_are_collected(start):
    first = start().wait_until_up()
    before = children(first)
    subprocess.run(
        ["nsenter", "--target", str(first), "--pid", "sh", "-c", "sleep 600 &"], check=True)
    [orphan] = set(children(first)) - set(before)
    os.kill(orphan, signal.SIGKILL)
    wait_for(lambda: children(first) == before, "end of the zombie")


def test_a_killed_daemon_is_replaced_and_the_next_one_gets_the_signals(start):
    container = start()
    first = container.wait_until_up()
    old_enough = time.monotonic() + 1.1
    [daemon] = children(first)
    wait_for(lambda: time.monotonic() > old_enough, "daemon that has run for a second")
    os.kill(daemon, signal.SIGKILL)
    wait_for(lambda: container.log.read_text().count('member "w" of cluster') == 2, "second daemon")
    container.wait_until_up()
    settings = container.log.with_name("pgbaton.yaml")
    settings.write_text(settings.read_text() + "log: {level: DEBUG}\n")
    os.kill(first, signal.SIGHUP)
    wait_for(lambda: container.says("setting log.level has changed"), "reload")
    os.kill(first, signal.SIGTERM)
    assert container.status() == 0
    assert container.says("signal 15: stopping")


def test_what_outlives_the_daemon_may_end_in_order(start, tmp_path):
    container = start(
        before="(trap 'sleep 0.2; touch ended; exit' TERM; touch runs; sleep 600 & wait) &")
    first = container.wait_until_up()
    wait_for((tmp_path / "runs").exists, "other process")
    os.kill(first, signal.SIGINT)
    assert container.status() == 0
    assert (tmp_path / "ended").exists()


def test_wrong_settings_end_the_container(start):
    container = start(SETTINGS.replace("witness: true", "witness: perhaps"))
    assert container.status() == 1
    assert container.says("the settings cannot be used")


def test_a_daemon_that_is_killed_at_every_start_ends_the_container(start):
    assert start(before="ulimit -c 0; ulimit -f 16;").status() == 128 + signal.SIGXFSZ
