"""The windows of restores across changes of primary."""

import re
import shutil

import pytest

from lab import Lab
from switchover import switch_over
from windows import (
    commit,
    look,
    promise,
    restore,
    wait_for_calm,
    wait_for_warning,
    wait_for_windows,
    warnings,
)

pytestmark = pytest.mark.rotates


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_a_backup():
    with Lab() as lab:
        lab.recover()
        lab.wait_for(lambda: "verified" in promise(lab), "the verification of the first backup")
        yield lab


def run_a_copy_that_archives(lab):
    node = lab.nodes[lab.primary()]
    copy = node.home / "plain"
    own = [f"--pg1-path={copy}", f"--lock-path={node.home}/locks", "--log-level-file=off"]
    lab.repository.run(*own, "restore")
    push = f"pgbackrest --stanza=demo --repo1-path={lab.repository.path} {own[0]} archive-push %p"
    with (copy / "postgresql.auto.conf").open("a") as file:
        file.write(f"port = 15433\nlisten_addresses = ''\nssl = off\narchive_command = '{push}'\n")
        file.write(f"synchronous_commit = local\nunix_socket_directories = '{node.home}'\n")
    lab.run_program(node.name, "pg_ctl", "-D", copy, "-l", copy / "plain.log", "start")
    prefix = f"{lab.timeline(node.name) + 1:08X}"
    lab.wait_for(lambda: list(lab.repository.path.rglob(f"{prefix}.history")), "its timeline")
    writes = ["-c", "INSERT INTO marks VALUES (99)", "-c", "SELECT pg_switch_wal()"] * 8
    lab.run_program(node.name, "psql", "-h", node.home, "-p", "15433", *writes)
    lab.run_program(node.name, "pg_ctl", "-D", copy, "stop")
    shutil.rmtree(copy)


@pytest.mark.parametrize("is_in_time", [True, False])
def test_a_foreign_timeline_is_named_and_the_remedy_works(lab, is_in_time, tmp_path):
    commit(lab, 1)
    verified = promise(lab)["verified"]
    run_a_copy_that_archives(lab)
    look(lab)
    said = wait_for_warning(lab, "backup_timeline_foreign")
    if not is_in_time:
        switch_over(lab, lab.replicas()[0])
        lab.wait_until_healthy()
        lab.wait_for(lambda: warnings(lab).get("backup_timeline_foreign") != said, "its end")
        said = wait_for_warning(lab, "backup_timeline_foreign")
    files, folder = re.search(r"move (\S+) out of (\S+)", said).groups()
    for path in list((lab.repository.path / folder).glob(files)):
        shutil.move(path, tmp_path)
    if is_in_time:
        switch_over(lab, lab.replicas()[0])
        lab.wait_until_healthy()
    lab.sql(None, "TRUNCATE marks")
    commit(lab, 2)
    [(moment,)] = lab.sql(None, "SELECT now()::text")
    commit(lab, 3)
    look(lab)
    wait_for_calm(lab)
    wait_for_windows(lab, 1)
    assert promise(lab)["verified"] == verified
    assert restore(lab, moment) == "2"


def test_the_gap_of_an_absent_share_and_a_power_cut_stays_in_view(lab):
    lab.patch_config({"postgresql": {"parameters": {"wal_keep_size": "16MB"}}})
    commit(lab, 4)
    commit(lab, 5)
    old = lab.primary()
    [(lost,)] = lab.sql(old, "SELECT pg_walfile_name(pg_create_restore_point('lost'))")
    for node in lab.nodes.values():
        (node.home / "down").touch()
    for _ in range(12):
        lab.sql(old, "INSERT INTO marks VALUES (6); SELECT pg_switch_wal()")
    lab.sql(old, "CHECKPOINT")
    lab.wait_until_replicated(replayed=True)
    for name in lab.replicas():
        lab.sql(name, "CHECKPOINT")
        (lab.nodes[name].data / "pg_wal" / lost).unlink(missing_ok=True)  # As if space was short.
    lab.kill_node(old)
    for name in (lost, f"archive_status/{lost}.ready"):  # Or its return would close the gap.
        (lab.nodes[old].data / "pg_wal" / name).unlink()
    lab.wait_for_another_primary(old)
    for node in lab.nodes.values():
        (node.home / "down").unlink()
    first, second = wait_for_windows(lab, 2)
    assert restore(lab, first["to"]) == "4"
    lab.recover()
    switch_over(lab, lab.replicas()[0])
    lab.wait_until_healthy()
    lab.kill_daemon(lab.primary())
    lab.recover()
    again = wait_for_windows(lab, 2)
    assert (again[0], again[1]["from"]) == (first, second["from"])
    line = f"After a gap, you can restore to any time from {second['from']}"
    lab.wait_for(lambda: line in lab.ctl("list", on=lab.replicas()[0]).stdout, "the gap in list")
    assert not promise(lab)["damaged"]
    assert [one["type"] for one in lab.repository.backups()].count("full") == 1
