"""Drivers for `setup`, `join`, `tls enable` and `adopt`. Nobody types anything here."""

import json
import os
import signal
import subprocess

import pytest
import yaml

import interrupted_helpers
import net
import tls_helpers
from empty_machine import SETTINGS, empty_machines, wait_until_whole
from lab import PATIENCE, merge
from machines import Machines
from operation_driver import Driver, steps_of

NAMES = ("n1", "n2", "n3")
CODE = "var/lib/postgresql/code"


class Together(Driver):
    """n1 runs `first`, and the other machines run `other`."""

    first = other = ""
    victim = "n1"

    def __init__(self) -> None:
        super().__init__()
        self.machines: dict = {}
        self.running: dict[str, subprocess.Popen[str]] = {}

    def begin(self, variables: dict[str, str]) -> None:
        for name, machine in self.machines.items():
            (machine.root / CODE).write_text("0123456789abcdef\n")
            own = [f"{key}={value}" for key, value in variables.items() if name == self.victim]
            words = (self.first if name == "n1" else self.other).split()
            self.running[name] = machine.popen(
                "env", *own, "pgbatonctl", *words, "--code-file", f"/{CODE}")

    def await_kill(self) -> None:
        said = self.running[self.victim].communicate(timeout=PATIENCE)[0]
        status = self.running[self.victim].returncode
        assert status == -signal.SIGKILL or "exited before it finished" in said, said
        for process in self.running.values():
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()

    def run_again(self) -> None:
        self.begin({})
        for process in self.running.values():
            tls_helpers.finish(process)


class Setup(Together):
    steps = steps_of("cli/setup/cmd_setup.c", "table")
    first, other = tls_helpers.SETUP.removeprefix("pgbatonctl") + " --tls", f"join {net.SUBNET}1"

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.close()
        self.machines = self.enter_context(empty_machines(NAMES))
        self.begin(variables)
        self.await_kill()

    def go_on(self, step: str) -> None:
        self.run_again()
        wait_until_whole(list(self.machines.values()))

    def go_back(self, step: str) -> None:
        machine = self.machines[self.victim]
        tls_helpers.succeed(machine, "pgbatonctl setup --undo --force")
        assert not (machine.root / SETTINGS).exists()
        tls_helpers.succeed(
            machine, f"pgbatonctl setup {self.victim}={tls_helpers.address(machine)}")


class Join(Setup):
    steps = steps_of("cli/setup/cmd_join.c", "table")
    victim = "n2"


class Tls(Together):
    steps = steps_of("cli/tls/cmd_tls.c", "table")
    first, other = "tls enable", f"tls enable --from {net.SUBNET}1"

    def __init__(self) -> None:
        super().__init__()
        self.machines = self.enter_context(empty_machines(NAMES))
        self.cluster = tls_helpers.Cluster(self.machines)
        self.cluster.turn_tls_off()

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.begin(variables)
        self.await_kill()

    def go_on(self, step: str) -> None:
        self.run_again()
        for node in self.cluster.nodes:
            assert "verify" not in node.settings()["tls"]
            assert not (node.root / "var/lib/pgbaton/tls.json").exists()
        self.cluster.fetch_authority()
        self.cluster.wait_until_replicas_verify()
        self.go_back(step)

    def go_back(self, step: str) -> None:
        for section in ({"verify": False}, None):
            for node in self.cluster.nodes:
                if "tls" in node.settings():
                    changed = merge(node.settings(), {"tls": section})
                    (node.root / SETTINGS).write_text(yaml.safe_dump(changed))
                    os.kill(int((node.root / "run/pgbaton.pid").read_text()), signal.SIGHUP)
        for node in self.cluster.nodes:
            self.cluster.wait_for_rows(
                tls_helpers.address(node), "SHOW ssl", [("off",)], sslmode="disable")
        self.cluster.whole()


class TlsOfRelease(Tls):
    """Release 0.4.0 leaves a comment and no journal."""

    steps, ways = ("await",), ("on",)

    def go_on(self, step: str) -> None:
        first = self.cluster.first
        (first.root / "var/lib/pgbaton/tls.json").unlink()
        file = first.root / SETTINGS
        file.write_text(file.read_text().replace(
            "verify: false", "verify: false # pgbatonctl tls enable removes this line."))
        super().go_on(step)


class Adopt(Together):
    """Until the daemon starts, Patroni can go on."""

    steps = (*steps_of("cli/adopt/cmd_adopt.c", "first_steps")[:-1],
             *steps_of("cli/adopt/take_over.c", "first_steps")[:2])
    first, other = f"adopt {interrupted_helpers.FIRST}", f"adopt {interrupted_helpers.OTHER}"
    lab: Machines

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        if interrupted_helpers.needs_patroni.args[0]:
            pytest.skip(interrupted_helpers.needs_patroni.kwargs["reason"])
        self.close()
        self.lab = self.enter_context(Machines(NAMES[:2]))
        self.machines = self.lab.machines
        self.lab.start_patroni()
        self.lab.sql("n1", "CREATE TABLE t AS SELECT 1 AS n")
        self.begin(variables)
        self.await_kill()

    def go_on(self, step: str) -> None:
        self.run_again()
        interrupted_helpers.assert_taken_over(self.lab)

    def go_back(self, step: str) -> None:
        lab = self.lab
        lab["n1"].start_patroni()
        lab.wait_until_healthy()
        assert lab.rest("n1", "/config", "PATCH", {"pause": None})[0] == 200
        lab.wait_for(lambda: all(
            not {"pause", "pgbaton"} & set(lab.rest(name, "/patroni")[1]) for name in lab.nodes),
            "Patroni as before")
        assert lab.sql("n2", "TABLE t") == [(1,)]


class AdoptStarted(Adopt):
    steps, ways = (*steps_of("cli/adopt/take_over.c", "first_steps")[2:], "take-over"), ("on",)


class AdoptOther(Adopt):
    """The first machine has taken over meanwhile, so it hands out no settings any more."""

    steps = (*steps_of("cli/adopt/cmd_adopt.c", "other_steps")[1:],
             *steps_of("cli/adopt/take_over.c", "other_steps"))
    ways = ("on",)
    victim = "n2"

    def await_kill(self) -> None:
        self.lab.wait_for(
            lambda: "pgbaton" in interrupted_helpers.told_by(self.lab, "n1"), "daemon")
        super().await_kill()


class AdoptOtherEarly(Adopt):
    steps = steps_of("cli/adopt/cmd_adopt.c", "other_steps")[:1]
    victim = "n2"


class AdoptOfRelease(Adopt):
    """The journal has only what release 0.4.0 writes."""

    steps, ways = ("stop-patroni",), ("on",)

    def go_on(self, step: str) -> None:
        file = self.lab["n1"].path("/var/lib/pgbaton/adopt.json")
        journal = json.loads(file.read_text())
        old = {key: journal[key] for key in ("name", "file", "service", "cluster", "config")}
        file.write_text(json.dumps(old | {"code": "", "first": True}))
        super().go_on(step)
