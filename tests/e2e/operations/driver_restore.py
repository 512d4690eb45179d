"""A restore of the whole cluster, for test_killed.py."""

from lab import Lab
from operation_driver import Driver, steps_of
from restore_exact_helpers import start_story
from restore_helpers import PATIENCE, await_archive, await_story, begin, kept, restore, story, write


class Restore(Driver):
    steps = steps_of("cli/restore/change.c", "table")

    def __init__(self) -> None:
        super().__init__()
        self.lab = self.enter_context(Lab(dcs={"ttl": 10}))
        self.name = self.moment = ""
        self.rows: list[int] = []
        start_story(self.lab)

    def break_off(self, step: str, variables: dict[str, str]) -> None:
        self.lab.wait_until_synchronous()
        self.name = self.lab.wait_for_primary()
        count = len(story(self.lab, self.name))
        self.moment = write(self.lab, count)
        write(self.lab, count + 1)
        self.rows = list(range(count + 2))
        process = begin(self.lab, self.name, "--to", self.moment, "--force",
                        env=[f"{key}={value}" for key, value in variables.items()])
        said = process.communicate(timeout=PATIENCE)[0]
        assert process.returncode < 0 or "exited before it finished" in said, f"{step}: {said}"

    def go_on(self, step: str) -> None:
        restore(self.lab, self.name, "--to", self.moment, "--force")
        self.assert_ended(step, self.rows[:-1], ["before-restore"])

    def go_back(self, step: str) -> None:
        done = self.steps[:self.steps.index(step) + 1]
        restore(self.lab, self.name, "--undo", "--force", status=0 if "recover" in done else 1)
        self.assert_ended(step, self.rows, ["undone"] if "start" in done else [])

    def assert_ended(self, step: str, rows: list[int], directories: list[str]) -> None:
        node = self.lab.nodes[self.name]
        await_story(self.lab, rows)
        await_archive(self.lab)
        assert not {"pause", "pgbaton_operation"} & set(self.lab.rest(self.name, "/config")[1])
        assert not (node.raft / "restore.json").exists()
        assert kept(node) == directories, step
        if directories:
            restore(self.lab, self.name, "--done", "--force")
