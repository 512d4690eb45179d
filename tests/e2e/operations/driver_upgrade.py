"""`upgrade` of the shipped cluster, from PostgreSQL 13 to the version of the tests."""

import concurrent.futures
import functools
import pathlib
import signal

import pytest

from backup_upgrade_helpers import programs_of
from lab import BUILD, POSTGRES_PROGRAMS, Lab, own_by_postgres
from major_upgrade_helpers import Command, major, succeed
from operation_driver import Driver, steps_of
from release import FIRST_WITH_SOURCES, Release
from repository import own_major

OLD = "13"
MEETING_PORT = 2223
COMMENT = "# Ask the storage team before you change this file.\n"


class Upgrade(Driver):
    """Each node gets --code-file. The cluster serves the next case too, until it is upgraded."""

    names: tuple[str, ...] = ("n1", "n2")
    ctl = BUILD / "pgbatonctl"

    def __init__(self) -> None:
        super().__init__()
        self.new = str(own_major())
        if self.new == OLD:
            pytest.skip("there is no older version")
        self.is_used_up = True
        self.first = self.other = ""
        self.waiting: list[concurrent.futures.Future] = []

    def prepare(self) -> None:
        if self.is_used_up:
            self.close()
            programs = programs_of(OLD)
            self.pool = self.enter_context(concurrent.futures.ThreadPoolExecutor())
            self.lab = self.enter_context(Lab(names=self.names, dcs={"ttl": 10}))
            (self.lab.dir / "code").write_text("k3vq-8hzm-x5rd-t7wb-p2nc-j9fs\n")
            (self.lab.dir / "code").chmod(0o600)
            for node in self.lab.nodes.values():
                node.change_settings({"postgresql": {"bin_dir": str(programs)}})
                node.settings_file.write_text(COMMENT + node.settings_file.read_text())
                own_by_postgres(node.settings_file)  # As the package has it.
            self.lab.recover()
            self.lab.sql(self.lab.primary(), "CREATE TABLE kept AS SELECT 1 AS n")
        self.is_used_up = False
        self.first, self.other, self.waiting = self.lab.primary(), self.lab.replicas()[0], []

    def command(self, name: str, *options: str, variables: dict[str, str] | None = None) -> Command:
        if name != self.first and "--back" not in options:
            options += ("--from", self.lab.net.addresses[self.first])
        return Command(self.lab, name, "--to", self.new, "--bin-dir", POSTGRES_PROGRAMS,
                       "--code-file", self.lab.dir / "code", *options, variables=variables,
                       ctl=self.ctl)

    def start(self, name: str) -> Command:
        command = self.command(name)
        self.waiting.append(self.pool.submit(command.finish))
        return command

    def run_until_killed(self, name: str, variables: dict[str, str]) -> None:
        status, said = self.command(name, variables=variables).finish()
        assert status == -signal.SIGKILL or "exited before it finished" in said, said

    def assert_others_end(self, expected: int) -> None:
        for status, said in (each.result() for each in self.waiting):
            assert status == expected, said

    def new_data(self, name: str) -> pathlib.Path:
        return self.lab.nodes[name].data.with_name(f"data-{self.new}")

    def assert_whole(self, version: str) -> None:
        lab = self.lab
        self.is_used_up |= version != OLD
        lab.wait_until_healthy()
        for name, node in lab.nodes.items():
            assert major(lab, name) == version and lab.sql(name, "TABLE kept") == [(1,)]
            assert not {"pause", "pgbaton_operation"} & lab.rest(name, "/config")[1].keys()
            assert self.is_used_up or not self.new_data(name).exists()
            assert COMMENT in node.settings_file.read_text()
        config = lab.rest(lab.wait_for_primary(), "/config")[1]
        assert version == OLD or "upgraded_from" in config["auto_backup"]

    def go_back_one_by_one(self) -> None:
        for name in (self.first, *(name for name in self.names if name != self.first)):
            succeed([self.command(name, "--back")])
        concurrent.futures.wait(self.waiting)
        done = self.lab.ctl("resume", check=False)
        assert done.returncode == 0 or "is not paused" in done.stderr, done
        self.assert_whole(OLD)

    def go_back_together(self) -> None:
        """The new version has served. The first try is killed too."""
        self.assert_others_end(0)
        self.assert_whole(self.new)
        lead = functools.partial(self.command, self.other, "--back")
        follow = functools.partial(
            self.command, self.first, "--back", "--from", self.lab.net.addresses[self.other])
        follower = follow()
        killed = lead(variables={"PGBATONCTL_KILL_AT": "after:pause"})
        assert "exited before it finished" in killed.finish()[1]
        succeed([lead(), follower])
        self.assert_whole(OLD)


class UpgradeOnThePrimary(Upgrade):
    steps = steps_of("cli/upgrade/first.c", "steps_on")

    def has_passed(self, step: str, mark: str) -> bool:
        order = UpgradeOnThePrimary.steps
        return order.index(step) >= order.index(mark)

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.prepare()
        follower = self.start(self.other) if self.has_passed(step, "gather") else None
        self.run_until_killed(self.first, variables)
        if follower and not self.has_passed(step, "initdb"):
            follower.process.send_signal(signal.SIGINT)
        if step in ("pause", "pg_upgrade", "keeper"):
            said = self.lab.ctl("resume", check=False).stderr
            assert f"`upgrade` on {self.first} paused" in said and "--back" in said, said

    def go_on(self, step: str) -> None:
        """Until the node leaves, the way on is to begin anew."""
        if self.has_passed(step, "leave"):
            succeed([self.command(self.first)])
            self.assert_others_end(0)
            self.assert_whole(self.new)
            return
        if self.has_passed(step, "initdb"):
            status, said = self.command(self.first).finish()
            assert status == 1 and "Run the command again to start over" in said, said
            self.assert_others_end(1)
        self.assert_whole(OLD)
        succeed([self.command(self.lab.primary(), "--check")])

    def go_back(self, step: str) -> None:
        (self.go_back_together if self.has_passed(step, "start") else self.go_back_one_by_one)()


class UpgradeOfRelease(UpgradeOnThePrimary):
    """The commands of release 0.5.0 begin the upgrade, and that of the replica keeps waiting."""

    steps = ("pg_upgrade", "leave")

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.ctl = Release(FIRST_WITH_SOURCES).programs() / "pgbatonctl"
        super().break_off(step, variables)
        self.ctl = Upgrade.ctl


class UpgradeOnAReplica(Upgrade):
    steps = steps_of("cli/upgrade/follow.c", "steps")

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.prepare()
        leader = self.start(self.first) if step != "files" else None
        self.run_until_killed(self.other, variables)
        if step == "report":
            self.lab.wait_for(lambda: self.lab.status(self.first, "/health"), "the new daemon")
        elif leader and step != "start":
            self.lab.wait_for(lambda: f"Waiting for {self.other}" in leader.said, "the wait")

    def go_on(self, step: str) -> None:
        if step == "files":
            self.start(self.first)
        succeed([self.command(self.other)])
        self.assert_others_end(0)
        self.assert_whole(self.new)

    def go_back(self, step: str) -> None:
        (self.go_back_together if step == "start" else self.go_back_one_by_one)()


class UpgradeBackOnTheFirst(Upgrade):
    """The way back from a finished upgrade, which has no way back itself."""

    steps, ways = steps_of("cli/upgrade/first.c", "steps_back"), ("on",)
    leads = True

    def back(self, leads: bool, variables: dict[str, str] | None = None) -> Command:
        words = () if leads else ("--from", self.lab.net.addresses[self.other])
        return self.command(self.other if leads else self.first, "--back", *words,
                            variables=variables)

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.prepare()
        succeed([self.command(name) for name in self.names])
        self.assert_whole(self.new)
        self.waiting = [self.pool.submit(self.back(not self.leads).finish)]
        status, said = self.back(self.leads, variables).finish()
        assert status == -signal.SIGKILL or "exited before it finished" in said, f"{step}: {said}"

    def go_on(self, step: str) -> None:
        succeed([self.back(self.leads)])
        self.assert_others_end(0)
        self.assert_whole(OLD)

    go_back = go_on


class UpgradeBackOnAnother(UpgradeBackOnTheFirst):
    steps = steps_of("cli/upgrade/follow.c", "steps")
    leads = False

    def go_on(self, step: str) -> None:
        if step != "meet":
            super().go_on(step)
            return
        # Between two meetings the first node does not listen, as when it waits for "yes".
        self.lab.net.close_port(self.other, self.first, MEETING_PORT)
        again = self.back(self.leads)
        again.read_until("(and is waiting for|Retrying for)")
        self.lab.net.heal()
        succeed([again])
        self.assert_others_end(0)
        self.assert_whole(OLD)
