"""The times just before a restore belong to the data that it has replaced."""

import datetime
import re
import subprocess

import pytest

from lab import PATIENCE, RAFT_PORT, Lab
from restore_exact_helpers import copy_of, damaged, now, start_story
from restore_helpers import await_story, begin, restore, write


@pytest.mark.rotates
def test_commits_during_the_pause_of_a_restore_can_be_restored():
    with Lab(names=("n1",), dcs={"ttl": 10}) as lab:
        start_story(lab)
        words = ("--to", now(lab), "--force")
        command = ["env", "PGBATONCTL_KILL_AT=after:pause", *lab._ctl_command("n1")[1]]
        assert lab.net.popen("n1", [*command, "restore", *words], stdin=subprocess.DEVNULL).wait()
        lab.sql("n1", "INSERT INTO story VALUES (1)")
        between = now(lab)
        lab.sql("n1", "INSERT INTO story VALUES (2)")
        restore(lab, "n1", *words)
        history = max(lab.nodes["n1"].data.glob("pg_wal/*.history")).read_text()
        stop = datetime.datetime.fromtimestamp(
            int(re.search(r" at (\d+) before", history)[1]) / 1000, datetime.timezone.utc)
        assert copy_of(lab, between)[1] == [1]
        assert copy_of(lab, stop.isoformat())[1] == [1, 2]
        with damaged(lab, "archive/*/*/*.history"):
            assert copy_of(lab, now(lab))[1] == []


@pytest.mark.rotates
def test_a_late_yes_leaves_another_restore_alone():
    with Lab(names=("n1",), dcs={"ttl": 10}) as lab:
        start_story(lab)
        words = ("--to", now(lab))
        late = lab.net.popen("n1", [*lab._ctl_command("n1")[1], "restore", *words], text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        assert any("Unlogged tables" in line for line in late.stdout)
        restore(lab, "n1", *words, "--force", status=1, env=["PGBATONCTL_KILL_AT=after:exchange"])
        said = restore(lab, "n1", "--undo", "--check")
        assert "--undo cancels it" in said
        assert f"restore --to '{words[1]}'" in said
        assert "another restore started" in late.communicate("y\n", timeout=PATIENCE)[1]
        lab.wait_for(lambda: "`--undo` completes it" in lab.ctl("list", check=False).stdout, "list")
        asked = lab.net.popen("n1", [*lab._ctl_command("n1")[1], "restart", "--role", "any"],
                              text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert "can open n1 for writes" in asked.communicate("now\nn\n", timeout=PATIENCE)[0]
        restore(lab, "n1", *words, "--force", status=1, env=["PGBATONCTL_KILL_AT=after:start"])
        assert "--undo first finishes the restore" in restore(lab, "n1", "--undo", "--check")
        restore(lab, "n1", *words, "--force")


@pytest.mark.rotates
def test_a_replica_that_hears_late_of_the_restored_primary_is_copied_too():
    with Lab(dcs={"ttl": 30}) as lab:
        start_story(lab)
        primary, late = lab.primary(), lab.replicas()[0]
        words = ("--to", write(lab, 1), "--force")
        write(lab, 2)
        restore(lab, primary, *words, status=1, env=["PGBATONCTL_KILL_AT=after:exchange"])
        lab.net.cut_port(late, primary, RAFT_PORT)
        lab.net.cut_port(primary, late, RAFT_PORT)
        process = begin(lab, primary, *words)
        assert any("The primary is running with" in line for line in process.stdout)
        lab.wait_while(lambda: process.poll() is None, 1, "it waits for that replica")
        lab.net.heal()
        said = process.communicate(timeout=PATIENCE)[0]
        assert process.returncode == 0, said
        await_story(lab, [1])
