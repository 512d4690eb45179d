"""Restores that fail or break off. The owner has set up pgBackRest by hand, and the cluster has a
tablespace and a directory for WAL."""

import os
import re
import signal

import pytest

import net
from lab import POSTGRES_PROGRAMS, BareLab, own_by_postgres
from restore_helpers import (
    ask_copy, await_archive, await_backup, await_story, begin, codes, kept, make_dir, pgbackrest,
    prepare, refused, remove_copy, restore, story, write)

pytestmark = pytest.mark.rotates

STANZA = ("--stanza", "demo")

# Each waits while the file $GATE exists. Only the command has that variable.
PGBACKREST = """#!/bin/sh
case "$*" in *' restore') while test -e "$GATE"; do touch "$GATE.reached"; sleep 0.1; done;; esac
exec /usr/bin/pgbackrest "$@"
"""
CONTROLDATA = f"""#!/bin/sh
if test -n "$SWAPPED" && test -e "$1/PG_VERSION" && ! test -e "$1.restoring"; then
    set -- "$1" "$1".before-restore-*
    while test -e "$SWAPPED" && test -e "$2"; do touch "$SWAPPED.reached"; sleep 0.1; done
fi
exec {POSTGRES_PROGRAMS}/pg_controldata "$1"
"""


def make_programs(lab):
    folder = lab.dir / "bin"
    folder.mkdir()
    for name, text in (("pgbackrest", PGBACKREST), ("pg_controldata", CONTROLDATA)):
        (folder / name).write_text(text)
        (folder / name).chmod(0o755)
    for program in POSTGRES_PROGRAMS.iterdir():
        if not (folder / program.name).exists():
            (folder / program.name).symlink_to(program)
    return folder


@pytest.fixture(name="lab", scope="module")
def lab_by_hand():
    """The hosts share a file system, so only the primary has a PostgreSQL with a tablespace."""
    with BareLab(names=("n1",), dcs={"ttl": 10}) as lab:
        node = lab.nodes["n1"]
        make_dir(lab.dir / "backup")
        prepare(lab, node, f"repo1-path={lab.dir}/backup\nstart-fast=y\ndelta=y\nlink-all=y\n"
                           f"[demo]\npg1-path={node.data}\npg1-socket-path={node.home}\n")
        node.change_settings({
            "bootstrap": {"initdb": [{"waldir": str(node.home / "wal")}]},
            "postgresql": {"bin_dir": str(make_programs(lab)), "parameters": {
                "archive_mode": "on",
                "archive_command": "pgbackrest --stanza=demo archive-push %p"}}})
        lab.start()
        lab.wait_until_healthy()
        pgbackrest(lab, "n1", "stanza-create")
        lab.sql("n1", f"CREATE TABLESPACE far LOCATION '{make_dir(node.home / 'far')}'")
        lab.sql("n1", "CREATE TABLE story (i int) TABLESPACE far")
        pgbackrest(lab, "n1", "backup")
        await_backup(lab)
        yield lab


def places(node):
    """Where the links of the data directory lead."""
    return [os.readlink(link) for link in (node.data / "pg_wal", *node.data.glob("pg_tblspc/*"))]


def begin_and_hold(lab, variable, moment):
    """Returns the command when it waits at this gate, the gate, and the pid of its worker."""
    gate = lab.nodes["n1"].home / variable
    reached = gate.with_suffix(".reached")
    reached.unlink(missing_ok=True)
    gate.touch()
    process = begin(lab, "n1", "--to", moment, "--force", *STANZA,
                    env=[f"PATH={lab.dir}/bin:{os.environ['PATH']}", f"{variable}={gate}"])
    worker = next(found for line in process.stdout
                  if (found := re.search(r"process (\d+) continues", line)))
    lab.wait_for(reached.exists, "the gate")
    return process, gate, int(worker[1])


def test_the_wal_and_the_tablespace_go_back_and_return(lab):
    node = lab.nodes["n1"]
    before = places(node)
    moment = write(lab, 1)
    write(lab, 2)
    assert "specify its stanza with --stanza" in refused(lab, "n1", "--to", moment, "--force")
    restore(lab, "n1", "--to", moment, "--into", node.home / "copy", *STANZA)
    assert ask_copy(node.home / "copy", "SELECT i FROM story") == ["1"]
    remove_copy(node.home / "copy")
    assert story(lab, "n1") == [1, 2]

    process, gate, _ = begin_and_hold(lab, "GATE", moment)
    process.send_signal(signal.SIGINT)
    assert "The work continues" in process.communicate()[0]
    assert "did not finish" in refused(lab, "n1", "--done", "--force")
    again = begin(lab, "n1", "--to", moment, "--force", *STANZA)
    assert "continues" in again.stdout.readline()
    gate.unlink()
    assert "The replicas are following" in again.communicate()[0]
    await_story(lab, [1])
    assert places(node) == before
    assert [kept(node, name) for name in ("data", "wal", "far")] == [["before-restore"]] * 3

    restore(lab, "n1", "--undo", "--force")
    restore(lab, "n1", "--done", "--force")
    await_story(lab, [1, 2])
    await_archive(lab)
    assert places(node) == before
    assert [kept(node, name) for name in ("data", "wal", "far")] == [[]] * 3


def test_undo_calls_off_a_restore_that_works_beside_the_cluster(lab):
    moment, epoch = write(lab, 3), lab.epoch()
    process, gate, _ = begin_and_hold(lab, "GATE", moment)
    assert "was cancelled" in restore(lab, "n1", "--undo")
    process.communicate()
    gate.unlink()
    assert (lab.epoch(), kept(lab.nodes["n1"])) == (epoch, [])


@pytest.mark.parametrize("then", ["is undone", "lacks a rename", "is resumed", "goes on"])
def test_after_a_power_cut_it_goes_on_or_back(lab, then):
    node = lab.nodes["n1"]
    goes_on = then in ("goes on", "lacks a rename")
    moment = write(lab, 4)
    restored = story(lab, "n1")
    write(lab, 5)
    rows = story(lab, "n1")
    process, gate, worker = begin_and_hold(lab, "SWAPPED", moment)
    os.killpg(worker, signal.SIGKILL)
    lab.kill_node("n1")
    process.communicate()
    gate.unlink()
    if then == "lacks a rename":
        node.data.rename(f"{node.data}.restoring")
    lab.start()
    lab.wait_for(lambda: lab.state("n1"), "the daemon")
    lab.wait_for(lambda: "restore_unfinished" in lab.ctl("list", check=False).stdout, "the finding")
    for command in ("list", "check"):
        said = lab.ctl(command, check=False).stdout
        assert "pgbatonctl resume" not in said, said
    if goes_on:
        restore(lab, "n1", "--to", moment, "--force", *STANZA)
    elif then == "is resumed":
        assert "has not finished" in lab.ctl("resume", check=False).stderr
        assert lab.rest("n1", "/config", "PATCH", {"pause": None})[0] == 200
        assert "the cluster was resumed" in refused(lab, "n1", "--to", moment, "--force", *STANZA)
    else:
        assert "was cancelled" in restore(lab, "n1", "--undo")
    assert "restore_unfinished" not in codes(lab, "n1")
    await_story(lab, restored if goes_on else rows)
    assert kept(node) == kept(node, "far") == ["before-restore"] * goes_on
    lab.wait_for(lambda: not lab.rest("n1", "/cluster")[1].get("pause"), "the end of the pause")
    await_archive(lab)
    if then == "lacks a rename":
        restore(lab, "n1", "--done", "--force")


def test_a_gap_in_the_archive_is_found_beside_the_cluster(lab):
    node = lab.nodes["n1"]
    write(lab, 8)
    segment = lab.sql("n1", "SELECT pg_walfile_name(pg_switch_wal())")[0][0]
    moment, epoch, before = write(lab, 9), lab.epoch(), kept(node)
    await_archive(lab)
    [path] = (lab.dir / "backup/archive").rglob(f"{segment}-*")
    path.rename(lab.dir / "aside")
    for more in (("--force",), ("--into", node.home / "copy")):
        said = refused(lab, "n1", "--to", moment, *more, *STANZA)
        assert "does not reach that time. It has commits up to" in said
    (lab.dir / "aside").rename(path)
    assert (lab.epoch(), kept(node), kept(node, "wal")) == (epoch, before, before)
    assert not (node.home / "copy").exists()


def test_what_would_harm_the_present_data_is_refused(lab):
    node = lab.nodes["n1"]
    words = ("--to", write(lab, 10), "--force", *STANZA)
    lab.ctl("pause", "--wait")
    assert "is paused" in refused(lab, "n1", *words)
    lab.ctl("resume", "--wait")
    volume = make_dir(node.home / "volume")
    net.mount_memory(volume, 1024)
    own_by_postgres(volume)
    lab.sql("n1", f"CREATE TABLESPACE near LOCATION '{make_dir(node.home / 'near')}'")
    words = ("--to", write(lab, 10), "--force", *STANZA)
    for more in ((), ("--into", node.home / "copy")):
        assert "was created after the backup" in refused(lab, "n1", *words, *more)
    lab.sql("n1", f"CREATE TABLESPACE new LOCATION '{volume}'")
    pgbackrest(lab, "n1", "backup")
    await_backup(lab)
    said = refused(lab, "n1", "--to", write(lab, 11), "--check", *STANZA)
    assert "which is a mount point" in said
