"""`backup enable` on a cluster without backups, for test_killed.py."""

import signal

import repository
from lab import BUILD, PATIENCE, AlwaysBareLab, clean_environment
from operation_driver import Driver, steps_of


class BackupEnable(Driver):
    steps = steps_of("cli/backup/enable.c", "steps")

    def __init__(self) -> None:
        super().__init__()
        repository.skip_unless_it_knows_postgresql()
        self.lab = self.enter_context(AlwaysBareLab(names=("n1",), dcs={"ttl": 10}))
        repository.equip(self.lab)
        self.lab.recover()
        self.repositories: list[repository.Repository] = []

    def enable(self, variables: dict[str, str]) -> int:
        words = [BUILD / "pgbatonctl", "-c", self.lab.nodes["n1"].settings_file,
                 "backup", "enable", self.repositories[-1].path, "--restart"]
        return self.lab.net.popen("n1", words, env=clean_environment() | variables).wait(PATIENCE)

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        path = self.lab.dir / f"backups-{len(self.repositories)}"
        self.repositories.append(repository.Repository(path, "demo"))
        assert self.enable(variables) == -signal.SIGKILL, step

    def go_on(self, step: str) -> None:
        assert self.enable({}) == 0
        self.lab.wait_for(self.repositories[-1].backups, "the first backup")
        self.go_back(step)

    def go_back(self, step: str) -> None:
        self.lab.wait_until_healthy()
        self.lab.patch_config({"auto_backup": None})
        self.lab.ctl("restart", "--force")
        self.lab.wait_until_healthy()
        assert self.lab.sql("n1", "SHOW archive_mode") == [("off",)], step
