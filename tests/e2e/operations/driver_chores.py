"""`settings set` and `secrets rotate`, for test_killed.py."""

import contextlib
import signal
from collections.abc import Iterator

from chores_lab import BareChoresLab, ChoresLab, finish
from lab import PATIENCE
from operation_driver import Driver, steps_of
from release import FIRST_WITH_CHORES, Release, upgrade_stopped


class SettingsSet(Driver):
    """The change needs a new daemon, and takes away the login with which that is asked for."""

    steps = steps_of("cli/settings/cmd_settings.c", "table")

    def __init__(self) -> None:
        super().__init__()
        self.make_lab()
        self.words = ("settings", "set", "restapi.request_queue_size=9",
                      "restapi.authentication.username=other")

    def make_lab(self) -> None:
        self.lab = self.enter_context(ChoresLab(names=("n1",)))
        self.lab.recover()

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.before = self.lab.node("n1").read_settings()
        process = self.lab.begin("n1", *self.words, variables=variables)
        said = process.communicate(timeout=PATIENCE)[0]
        assert process.returncode == -signal.SIGKILL or "exited before it finished" in said, said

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
        self.make_lab()
        self.old: dict[str, str] = {}

    def make_lab(self) -> None:
        self.lab = self.enter_context(ChoresLab(ttl=10))
        self.lab.set_up()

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


@contextlib.contextmanager
def cluster_of_the_release(driver: Driver, names: tuple[str, ...]) -> Iterator[ChoresLab]:
    """A new one for each case. In the block all programs are 0.6.0, and then it is upgraded."""
    driver.close()
    programs = Release(FIRST_WITH_CHORES).programs()
    lab = driver.enter_context(
        BareChoresLab(ttl=10, names=names, daemon=(str(programs / "pgbaton"),)))
    lab.other_ctl = programs / "pgbatonctl"
    yield lab
    lab.other_ctl = None
    upgrade_stopped(lab)


class SettingsSetOfRelease(SettingsSet):
    """Release 0.6.0 has left its journal."""

    steps = ("write",)

    def make_lab(self) -> None:
        """break_off() makes it."""

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        with cluster_of_the_release(self, ("n1",)) as self.lab:
            self.lab.recover()
            super().break_off(step, variables)
            assert (self.lab.node("n1").raft / "settings.json").exists()


class SecretsRotateOfRelease(SecretsRotate):
    """Release 0.6.0 has left two passwords in the settings of some nodes, or of all."""

    steps: tuple[str, ...] = ("store", "alter", "prove")

    def make_lab(self) -> None:
        """break_off() makes it."""

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        with cluster_of_the_release(self, ("n1", "n2", "n3")) as self.lab:
            self.lab.set_up()
            super().break_off(step, variables)
            assert "next_password" in "".join(self.lab.files().values())

    def go_on(self, step: str) -> None:
        begun = self.lab.node("n1").read_settings()["postgresql"]["authentication"]
        super().go_on(step)
        # The first node stores last. Until then no role has changed, and it chooses anew.
        if (self.victim, step) != ("n2", "store"):
            assert self.lab.secrets("n1")["superuser"] == begun["superuser"]["next_password"]
        self.lab.assert_streams_begin_anew()


class SecretsRotateFromOfRelease(SecretsRotateOfRelease):
    """After `forget`, this node has only the new passwords, and the first node still has both."""

    steps = ("store", "forget")
    victim = "n2"
