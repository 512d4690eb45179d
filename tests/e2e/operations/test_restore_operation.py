"""What an operator does between two runs of a restore."""

import pytest

from lab import Lab
from restore_exact_helpers import now, start_story
from restore_helpers import await_story, restore


@pytest.mark.rotates
def test_commits_after_a_restart_are_not_given_up_without_a_new_question():
    with Lab(names=("n1",), dcs={"ttl": 10}) as lab:
        start_story(lab)
        words = ("--to", now(lab))
        restore(lab, "n1", *words, "--force", status=1, env=["PGBATONCTL_KILL_AT=before:exchange"])
        lab.wait_for(lambda: lab.state("n1")["postgresql"]["run"] == "stopped", "the stop")
        lab.ctl("restart", "--force")
        lab.sql(lab.wait_for_primary(), "INSERT INTO story VALUES (1)")
        done = lab.ctl("restore", *words, on="n1", typed="n\n", check=False)
        assert done.returncode == 1 and "since the earlier run" in done.stdout, done
        await_story(lab, [1])
        assert "Warning: the primary is running" in restore(lab, "n1", *words, "--force")
        await_story(lab, [])
        restore(lab, "n1", "--undo", "--force")
        await_story(lab, [1])
