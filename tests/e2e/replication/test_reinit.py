"""`reinit` deletes the old data only when it has new ones, or when there is no room for both."""

import contextlib
import os
import shutil
import signal

import pytest

from lab import Lab, dsn

pytestmark = pytest.mark.rotates

COUNT = "SELECT count(*) FROM cold"
MB = 1 << 20


@contextlib.contextmanager
def clone_that_stands(lab, primary, node):
    """Begins a `reinit`, whose source sends no more files until the block ends."""
    node.change_settings({"postgresql": {"basebackup": {"max-rate": "5M"}}})
    lab.ctl("reload", node.name, "--force")
    lab.ctl("reinit", node.name, "--force")
    senders = "SELECT pid FROM pg_stat_progress_basebackup WHERE backup_streamed > 0"
    ((sender,),) = lab.wait_for(lambda: lab.sql(primary, senders), "the clone")
    os.kill(sender, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(sender, signal.SIGCONT)


def test_replicas_survive_reinit_from_a_damaged_primary_and_one_takes_over(lab):
    old, replicas = lab.wait_for_primary(), lab.replicas()
    lab.sql(old, "CREATE TABLE cold WITH (autovacuum_enabled = off)"
                 " AS SELECT generate_series(1, 1000)")
    lab.sql(old, "CHECKPOINT")
    lab.wait_until_replicated()
    ((file,),) = lab.sql(old, "SELECT pg_relation_filepath('cold')")
    with (lab.node(old).data / file).open("r+b") as table:
        table.seek(4000)
        table.write(b"damage")

    result = lab.ctl("reinit", *replicas, "--force", "--wait", check=False)
    assert result.returncode == 1
    assert f'"{old}" has a damaged page in {file}' in " ".join(result.stderr.split())
    assert "switchover" in result.stderr
    lab.wait_for(lambda: all(file in lab.members()[name].get("problem", "") for name in replicas),
                 "the end of both clones")
    lab.wait_until_healthy()

    lab.ctl("switchover", "--force")
    lab.wait_for_another_primary(old)
    lab.ctl("reinit", old, "--force", "--wait")
    lab.wait_for(lambda: "clone_source_damaged" not in lab.ctl("list", check=False).stdout,
                 "the end of the warning")
    for name, node in lab.nodes.items():
        assert lab.sql(name, COUNT) == [(1000,)]
        assert not list(node.home.glob("*pgbaton-old"))


def test_a_clone_is_made_again_if_a_database_was_copied_meanwhile(lab):
    primary, node = lab.node(lab.wait_for_primary()), lab.node(lab.replicas()[0])
    model = f"{dsn(primary.address)} dbname=model"
    is_default = lab.sql(primary.name, "SHOW server_version_num")[0][0] < "15"
    lab.sql(primary.name, "CREATE DATABASE model")
    lab.sql(model, "CREATE TABLE cold (n int)")
    with clone_that_stands(lab, primary.name, node):
        lab.sql(primary.name, "CREATE DATABASE twin TEMPLATE model"
                + ("" if is_default else " STRATEGY file_copy"))
        lab.sql(model, "INSERT INTO cold VALUES (1)")
        lab.sql(model, "CHECKPOINT")
    lab.wait_until_healthy()
    assert lab.sql(f"{dsn(node.address)} dbname=twin", COUNT) == [(0,)]
    assert "trying again: a database was created" in node.log.read_text()
    assert "keeping this clone anyway" not in node.log.read_text()
    assert "may have incorrect rows" not in node.log.read_text()


def test_a_database_that_comes_and_goes_during_a_clone_costs_nothing(lab):
    primary, node = lab.wait_for_primary(), lab.node(lab.replicas()[0])
    is_default = lab.sql(primary, "SHOW server_version_num")[0][0] < "15"
    known = len(node.log.read_text())
    with clone_that_stands(lab, primary, node):
        lab.sql(primary, "CREATE DATABASE brief TEMPLATE template0"
                + ("" if is_default else " STRATEGY file_copy"))
    lab.sql(primary, "DROP DATABASE brief")  # It waits for each process, also for the sender.
    lab.wait_until_healthy()
    lab.wait_while(lambda: "a database was created" not in node.log.read_text()[known:], 3,
                   "neither a second copy nor a doubt")


def test_reinit_succeeds_without_room_for_both_copies():
    with Lab(names=("n1", "n2"), volumes={"postgres": 400}) as lab:
        lab.start()
        lab.wait_until_healthy()
        node = lab.node(*lab.replicas())
        (node.data / "base/ballast").write_bytes(bytes(shutil.disk_usage(node.home).free * 2 // 3))
        lab.ctl("reinit", node.name, "--force", "--wait")
        assert "deleting the old data directory before the clone" in node.log.read_text()


def test_the_old_files_go_before_the_disk_is_full_and_the_clone_goes_on():
    with Lab(names=("n1", "n2"), volumes={"postgres": 400}) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, node = lab.wait_for_primary(), lab.node(*lab.replicas())
        with clone_that_stands(lab, primary, node):
            assert list(node.home.glob("*pgbaton-old"))
            # This stands for the WAL that a busy primary sends during the clone.
            (node.home / "ballast").write_bytes(bytes(shutil.disk_usage(node.home).free - 35 * MB))
            lab.wait_for(lambda: not list(node.home.glob("*pgbaton-old")), "their removal")
        lab.wait_for(lambda: (node.data / "PG_VERSION").exists(), "the copy")
        (node.home / "ballast").unlink()
        lab.wait_until_healthy()
        log = node.log.read_text()
        assert "deleting the old data directory now" in log
        assert "cannot be created alongside it" not in log and "clone failed" not in log


def test_the_old_files_do_not_make_room_for_a_copy_that_has_met_a_damaged_page():
    with Lab(names=("n1", "n2"), volumes={"postgres": 400}) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, node = lab.node(lab.wait_for_primary()), lab.node(*lab.replicas())
        for path in primary.data.glob("base/*/2609"):  # pg_description, in each database.
            with path.open("r+b") as table:
                table.seek(4000)
                table.write(b"damage")
        node.change_settings({"postgresql": {"basebackup": {"max-rate": "2M"}}})
        lab.ctl("reload", node.name, "--force")
        lab.ctl("reinit", node.name, "--force")
        lab.wait_for(lambda: len(list(node.data.glob("*/base/*"))) > 1, "the second database")
        (node.home / "ballast").write_bytes(bytes(shutil.disk_usage(node.home).free - 35 * MB))
        lab.wait_for(lambda: "the old files were moved back" in node.log.read_text(),
                     "the old files")


@pytest.mark.parametrize("end", ["kill_node", "stop_daemon"])
def test_a_restart_during_reinit_does_not_bring_the_old_data_back(lab, end):
    node = lab.node(lab.replicas()[0])
    witness = node.data / "base/of-the-old-data"
    witness.touch()
    node.change_settings({"postgresql": {"basebackup": {"max-rate": "100k"}}})
    lab.ctl("reload", node.name, "--force")
    lab.ctl("reinit", node.name, "--force")
    lab.wait_for(lambda: not witness.exists() and any(node.data.glob("*/backup_label")), "a clone")
    getattr(lab, end)(node.name)
    node.change_settings({"postgresql": {"basebackup": None}})
    lab.start(node.name)
    lab.wait_until_healthy()
    assert not witness.exists()
