"""No clone loses a tablespace or the WAL, wherever they lie, and none fills a bare mount point."""

import contextlib
import os
import re
import shutil

import pytest

import net
from lab import POSTGRES_PROGRAMS, BareLab, own_by_postgres
from rejoin_helpers import diverge, inodes

pytestmark = pytest.mark.rotates

ROWS = 1000


def make_dirs(node, folder):
    path = node.home
    for name in folder.split("/"):
        path /= name
        path.mkdir(mode=0o700, exist_ok=True)
        own_by_postgres(path)


@contextlib.contextmanager
def same_paths(wal=None, **options):
    """As on real machines, each node has its own files at the same path, `lab.dir / "home"`."""
    with BareLab(**options) as lab:
        home = lab.dir / "home"
        home.mkdir()
        for node in lab.nodes.values():
            script = f'mount --bind {node.home} {home} && exec "$@"'
            node.command = ("unshare", "--mount", "sh", "-c", script, "sh", *node.command)
            node.change_settings({"postgresql": {"data_dir": str(home / "data")}})
            if wal is not None:
                option = [{"waldir": str(home / wal)}]
                node.change_settings(
                    {"bootstrap": {"initdb": option}, "postgresql": {"basebackup": option}})
        lab.start()
        lab.wait_until_healthy()
        yield lab


def make_tablespaces(lab, *folders):
    """Each one gets a table."""
    primary = lab.primary()
    for number, folder in enumerate(folders):
        for node in lab.nodes.values():
            make_dirs(node, folder)
        lab.sql(primary, f"CREATE TABLESPACE s{number} LOCATION '{lab.dir}/home/{folder}'")
        lab.sql(primary, f"CREATE TABLE t{number} TABLESPACE s{number}"
                         f" AS SELECT generate_series(1, {ROWS})")
    lab.sql(primary, "CHECKPOINT")
    lab.wait_until_replicated(replayed=True)


def assert_has_tables(lab, name, count=1):
    for number in range(count):
        assert lab.sql(name, f"SELECT count(*) FROM t{number}") == [(ROWS,)]


def reinit(lab, name):
    assert lab.rest(name, "/reinitialize", "POST", {"force": True})[0] == 200


@contextlib.contextmanager
def awaiting(lab, name, text):
    """Afterwards it waits until the log of the node has this text once more."""
    log = lab.node(name).log
    known = len(log.read_text())
    yield
    lab.wait_for(lambda: text in log.read_text()[known:], f"{name} to say: {text}")


def awaiting_clone(lab, name):
    return awaiting(lab, name, 'action="clone" done')


def test_a_clone_copies_places_that_lie_inside_each_other():
    folders = ("data/space", "data/space/inner", "data/a/b", "data/wal/space", "data/wal", "far")
    with same_paths(wal="data/wal", names=("n1", "n2")) as lab:
        make_tablespaces(lab, *folders)
        [name] = lab.replicas()
        with awaiting_clone(lab, name):
            reinit(lab, name)
        lab.wait_until_healthy()
        assert_has_tables(lab, name, len(folders))


@pytest.mark.parametrize("use_pg_rewind", [False, True])
def test_a_tablespace_in_the_data_directory_outlives_the_rebuild_of_every_node(use_pg_rewind):
    postgresql = {"use_pg_rewind": use_pg_rewind,
                  "remove_data_directory_on_diverged_timelines": True}
    with same_paths(dcs={"postgresql": postgresql}) as lab:
        folders = ("data/space", "data/pg_wal/space")
        make_tablespaces(lab, *folders)
        for name in lab.replicas():
            with awaiting_clone(lab, name):
                reinit(lab, name)
            lab.wait_until_healthy()
        diverge(lab)
        lab.net.heal()
        lab.wait_until_healthy()
        for name in lab.nodes:
            assert_has_tables(lab, name, len(folders))


def test_reinit_deletes_nothing_if_the_layout_cannot_be_copied():
    with same_paths(names=("n1", "n2")) as lab:
        make_tablespaces(lab, "data")
        [name] = lab.replicas()
        with awaiting(lab, name, "whose location is the data directory itself"):
            reinit(lab, name)
        assert list(lab.node(name).data.glob("PG_*/*/*"))


def test_reinit_deletes_nothing_if_it_would_stop_at_a_mount_point():
    with BareLab(names=("n1", "n2")) as lab:
        lab.start()
        lab.wait_until_healthy()
        [name] = lab.replicas()
        data = lab.node(name).data
        (data / "log").mkdir(exist_ok=True)
        net.mount_memory(data / "log", 1)
        before = inodes(lab.node(name))
        with awaiting(lab, name, "a clone cannot remove the mount point"):
            reinit(lab, name)
        assert before.items() <= inodes(lab.node(name)).items()


def lose_tablespace(lab, name):
    """As a clone of 0.3.0 did: the daemon has never seen the files that are gone."""
    node = lab.node(name)
    lab.stop_daemon(name)
    shutil.rmtree(next((node.home / "far").iterdir()))
    (node.raft / "places").unlink(missing_ok=True)
    lab.start(name)


def test_a_replica_that_lacks_a_tablespace_is_not_healthy_and_no_candidate():
    with same_paths() as lab:
        make_tablespaces(lab, "far")
        primary, name = lab.primary(), lab.replicas()[0]
        lab.sql(name, "CHECKPOINT")
        lose_tablespace(lab, name)
        lab.wait_for(lambda: "is missing the files" in lab.ctl("list", check=False).stdout,
                     "the reason")
        lab.wait_for(lambda: lab.members()[name]["state"] == "streaming", "that it runs on")
        assert lab.status(name, "/replica") == 503
        body = {"leader": primary, "candidate": name}
        assert lab.rest(primary, "/switchover", "POST", body)[0] == 412
        with awaiting_clone(lab, name):
            reinit(lab, name)
        lab.wait_until_healthy()
        assert_has_tables(lab, name)


def test_a_primary_that_lacks_a_tablespace_is_no_source():
    with same_paths(names=("n1", "n2")) as lab:
        make_tablespaces(lab, "far")
        primary, [name] = lab.primary(), lab.replicas()
        [files] = (lab.node(primary).home / "far").iterdir()
        files.rename(files.parents[1] / "lost")
        with awaiting(lab, name, "the source is missing the files of its tablespace"):
            reinit(lab, name)
        assert list((lab.node(name).home / "far").glob("PG_*/*/*"))
        with awaiting_clone(lab, name):
            (files.parents[1] / "lost").rename(files)
        lab.wait_until_healthy()
        assert_has_tables(lab, name)


def test_no_rewind_removes_a_tablespace_that_the_new_primary_lacks():
    with same_paths() as lab:
        make_tablespaces(lab, "far")
        old, new, _, _ = diverge(lab)
        shutil.rmtree(next((lab.node(new).home / "far").iterdir()))
        with awaiting(lab, old, "the source is missing the files of its tablespace"):
            lab.net.heal()
        assert list((lab.node(old).home / "far").glob("PG_*/*/*"))


def test_the_old_files_come_back_if_a_method_leaves_out_a_tablespace():
    dcs = {"postgresql": {"parameters": {"wal_keep_size": "16MB"}, "use_slots": False}}
    with same_paths(names=("n1", "n2"), dcs=dcs) as lab:
        make_tablespaces(lab, "far")
        primary, [name] = lab.primary(), lab.replicas()
        node = lab.node(name)
        lab.stop_daemon(name)
        for query in 4 * ("CREATE TABLE more (); DROP TABLE more", "SELECT pg_switch_wal()",
                          "CHECKPOINT"):
            lab.sql(primary, query)
        (node.home / "copy").write_text(
            f'{POSTGRES_PROGRAMS}/pg_basebackup -N -c fast -d "${{4#--connstring=}}"'
            f' -D "${{3#--datadir=}}" && rm -r {node.home}/far/PG_*')
        node.change_settings({"postgresql": {
            "create_replica_methods": ["own"], "own": {"command": f"sh {node.home}/copy"}}})
        with awaiting(lab, name, "the old files were moved back"):
            lab.start(name)
        assert "the copy is missing the files of the tablespace" in node.log.read_text()
        assert list((node.home / "far").glob("PG_*/*/*"))


def mount_volume(lab, node, kind, name):
    if kind == "device":
        net.mount_memory(node.home, 200)
    else:
        (lab.dir / name).mkdir()
        net.run("mount", "--bind", str(lab.dir / name), str(node.home))
    own_by_postgres(node.home)


@pytest.mark.parametrize("kind", ["bind", "device"])
def test_a_node_waits_for_its_data_volume_and_clones_onto_a_new_one(kind):
    with BareLab(names=("n1", "n2")) as lab:
        for name, node in lab.nodes.items():
            mount_volume(lab, node, kind, f"disk-{name}")
        lab.start()
        lab.wait_until_healthy()
        [name] = lab.replicas()
        node = lab.node(name)
        lab.stop_daemon(name)
        net.run("umount", "--lazy", str(node.home))
        with awaiting(lab, name, f'its volume is not mounted at "{node.home}"'):
            lab.boot(name)
        lab.wait_for(lambda: "is not mounted" in lab.ctl("list", check=False).stdout, "the reason")
        assert not list(node.home.iterdir())
        mount_volume(lab, node, kind, "new-disk")
        lab.wait_until_healthy()


def test_a_tablespace_that_was_copied_off_its_volume_starts_only_when_a_person_says_so():
    with same_paths(names=("n1", "n2")) as lab:
        [name] = lab.replicas()
        node = lab.node(name)
        folder, volume = node.home / "far", node.home / "volume"
        make_dirs(node, "far")
        make_dirs(node, "volume")
        lab.stop_daemon(name)
        without_volume = node.command
        script = f'mount --bind {volume} {lab.dir}/home/far && exec "$@"'
        node.command = (*without_volume[:6], "sh", "-c", script, "sh", *without_volume[6:])
        lab.start(name)
        make_tablespaces(lab, "far")
        lab.sql(name, "CHECKPOINT")
        note = node.raft / "volume"
        lab.wait_for(lambda: note.exists() and "home/far" in note.read_text(), "the volume's note")
        lab.stop_daemon(name)

        node.command = without_volume
        net.run("cp", "-a", f"{volume}/.", str(folder))
        os.truncate(max(folder.glob("PG_*/*/*"), key=lambda file: file.stat().st_size), 8192)
        lab.start(name)
        named = lab.wait_for(lambda: re.search(r'the copy is complete.* delete "([^"]+)"',
                                               lab.ctl("list", check=False).stdout), "the way on")
        assert not (node.data / "postmaster.pid").exists()

        net.run("cp", "-a", f"{volume}/.", str(folder))
        net.run("diff", "-r", str(volume), str(folder))
        os.unlink(named[1])
        lab.wait_until_healthy()
        assert_has_tables(lab, name)
