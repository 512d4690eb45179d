"""`settings set` and `secrets rotate`, for test_killed.py."""

import signal

from chores_lab import ChoresLab, finish
from lab import PATIENCE
from operation_driver import Driver, steps_of


class SettingsSet(Driver):
    """The change needs a new daemon, and takes away the login with which that is asked for."""

    steps = steps_of("cli/settings/cmd_settings.c", "table")

    def __init__(self) -> None:
        super().__init__()
        self.lab = self.enter_context(ChoresLab(names=("n1",)))
        self.lab.recover()
        self.before = self.lab.node("n1").read_settings()
        self.words = ("settings", "set", "restapi.request_queue_size=9",
                      "restapi.authentication.username=other")

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        process = self.lab.begin("n1", *self.words, variables=variables)
        said = process.communicate(timeout=PATIENCE)[0]
        assert process.returncode == -signal.SIGKILL or "has ended half way" in said, said

    def go_on(self, step: str) -> None:
        self.lab.do("n1", *self.words)
        assert self.lab.rest("n1", "/reload", "POST")[0] == 401
        assert "Warning" not in self.lab.do("n1", "reload", "--force")
        self.go_back(step)

    def go_back(self, step: str) -> None:
        username = self.before["restapi"]["authentication"]["username"]
        self.lab.do("n1", "settings", "unset", "restapi.request_queue_size")
        self.lab.do("n1", "settings", "set", f"restapi.authentication.username={username}")
        assert self.lab.node("n1").read_settings() == self.before
        assert self.lab.rest("n1", "/reload", "POST")[0] == 202


class SecretsRotate(Driver):
    """All nodes lose their power with the command. A rotation has no way back."""

    steps = steps_of("cli/secrets/rotate.c", "table")
    ways = ("on",)
    victim = "n1"

    def __init__(self) -> None:
        super().__init__()
        self.lab = self.enter_context(ChoresLab(ttl=10))
        self.lab.set_up()
        self.old: dict[str, str] = {}

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.old = self.lab.secrets("n1")
        with self.lab.rotating("n1", variables={self.victim: variables}) as running:
            finish(running[self.victim], -signal.SIGKILL)
        for name in self.lab.nodes:
            self.lab.kill_node(name)
        self.lab.recover()
        self.lab.sql(None, "INSERT INTO chores DEFAULT VALUES")

    def go_on(self, step: str) -> None:
        self.lab.rotate("n1")
        self.lab.assert_rotated("n1", self.old)

    def go_back(self, step: str) -> None:
        raise AssertionError("`ways` has only the way on")


class SecretsRotateFrom(SecretsRotate):
    victim = "n2"
