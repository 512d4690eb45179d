"""The archive has no gap after a failover, even if the old primary was behind with it."""

import os
import shutil
import signal

import pytest

from backup_helpers import archive_command, make_dir
from lab import BareLab

pytestmark = pytest.mark.rotates

ARCHIVER = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'"


@pytest.fixture(scope="module")
def lab():
    """As in the manual of PostgreSQL, the command refuses a file that the archive has."""
    with BareLab(dcs={"synchronous_mode": "quorum"}) as lab:
        archive = make_dir(lab.dir / "archive")
        command = (f"echo %f >>{archive}/offers && test ! -f {lab.dir}/down"
                   f" && test ! -f {lab.dir}/%f.down && test ! -f {archive}/%f && ")
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"parameters": {
                "archive_mode": "on", "archive_command": command + archive_command(archive)}}})
        lab.start()
        lab.wait_until_synchronous()
        lab.sql(lab.primary(), "CREATE TABLE rows (i int)")
        yield lab


def fill_segment(lab):
    lab.sql(lab.primary(), "INSERT INTO rows VALUES (1)")
    name = lab.sql(lab.primary(), "SELECT pg_walfile_name(pg_switch_wal() - 1)")[0][0]
    lab.sql(lab.primary(), "INSERT INTO rows VALUES (2)")
    return name


def wait_until_archived(lab, *names):
    lab.wait_for(lambda: all((lab.dir / "archive" / name).exists() for name in names), f"{names}")


def lose_primary_with_backlog(lab):
    """Returns its name, and the two segments that it could not archive."""
    wait_until_archived(lab, fill_segment(lab))
    notes = [node.raft / "unarchived" for node in lab.nodes.values()]
    lab.wait_for(lambda: all(n.exists() for n in notes), "the notes")
    (lab.dir / "down").touch()
    old, segments = lab.wait_for_primary(), [fill_segment(lab), fill_segment(lab)]
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    return old, segments


def test_the_next_primary_archives_what_the_old_one_has_left(lab):
    old, segments = lose_primary_with_backlog(lab)
    lab.start(old)
    lab.wait_until_synchronous()
    # The backlog passes on, with the history that the second primary could not archive either.
    timeline = lab.members()[lab.wait_for_primary()]["timeline"]
    segments += [f"{timeline:08X}.history", fill_segment(lab)]
    waiting = lab.nodes[old].data / "pg_wal" / "archive_status"
    lab.wait_for(lambda: not list(waiting.glob("????????????????????????.ready")), "a hand-over")
    # As if it were promoted before the hand-over, while the other daemon archives these files.
    (lab.dir / "archive" / "00000001.history").touch()
    (waiting.parent / "00000001.history").touch()
    (waiting / "00000001.history.ready").touch()
    (waiting / f"{segments[0]}.done").rename(waiting / f"{segments[0]}.ready")
    shutil.copy(waiting.parent / segments[0], lab.dir / "archive")
    lab.ctl("switchover", "--candidate", old, "--force")
    (lab.dir / "down").unlink()
    wait_until_archived(lab, fill_segment(lab), *segments)
    lab.wait_until_healthy()
    lab.wait_for(lambda: "archiv" not in lab.ctl("list").stdout, "no warning")


def set_command(lab, command):
    for name, node in lab.nodes.items():
        node.change_settings({"postgresql": {"parameters": {"archive_command": command}}})
        if node.is_running():
            assert lab.rest(name, "/reload", "POST")[0] == 202
    lab.wait_for(lambda: lab.sql(lab.primary(), "SHOW archive_command") == [(command,)], "a reload")


def test_neither_a_pause_of_the_archiving_nor_a_refused_partial_segment_leaves_a_gap(lab):
    lab.wait_until_synchronous()
    old = lab.wait_for_primary()
    command = lab.sql(old, "SHOW archive_command")[0][0]
    wait_until_archived(lab, fill_segment(lab))
    set_command(lab, "")
    segments = [fill_segment(lab), fill_segment(lab)]
    note = lab.nodes[old].raft / "unarchived"
    lab.wait_while(lambda: not note.read_text().endswith(" 0 0\n"), 2, "the note is kept")
    last = lab.sql(old, "SELECT pg_walfile_name(pg_current_wal_lsn())")[0][0]
    (lab.dir / "archive" / f"{last}.partial").touch()  # As if another node had been promoted first.
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    set_command(lab, command)
    wait_until_archived(lab, fill_segment(lab), *segments)
    lab.start(old)


def count_offers(lab):
    return len((lab.dir / "archive" / "offers").read_text().split())


def test_an_archive_that_goes_down_is_not_taken_for_one_that_has_the_files(lab):
    """It takes the first files of the new timeline, and then none while PostgreSQL is idle."""
    lab.wait_until_synchronous()
    old, segments = lose_primary_with_backlog(lab)
    timeline = lab.sql(lab.primary(), "SELECT pg_walfile_name(pg_current_wal_lsn())")[0][0][:8]
    current = int(segments[1][8:], 16) + 1
    blocks = [lab.dir / f"{name}.down" for name in
              segments + [f"{timeline}{current + i:016X}" for i in range(20)]]
    for block in blocks:
        block.touch()
    (lab.dir / "down").unlink()
    os.kill(lab.sql(lab.primary(), ARCHIVER)[0][0], signal.SIGHUP)  # It tries again at once.
    wait_until_archived(lab, f"{timeline}.history")
    before, log = count_offers(lab), lab.node(lab.wait_for_primary()).log
    lab.wait_for(lambda: count_offers(lab) > before + 12
                 or f"rejects {segments[0]}" in log.read_text(), "more attempts")
    for block in blocks:
        block.unlink()
    wait_until_archived(lab, fill_segment(lab), *segments)
    lab.start(old)
    lab.wait_until_synchronous()


def back_up(lab, name):
    primary = lab.wait_for_primary()
    lab.run_program(
        primary, "pg_basebackup", f"--pgdata={make_dir(lab.dir / name)}", "--no-sync",
        "--username=replicator", f"--host={lab.nodes[primary].address}", "--wal-method=none",
        "--checkpoint=fast",
    )


def test_restore_command_tells_half_a_file_from_one_that_the_archive_has(lab):
    lab.patch_config({"postgresql": {"recovery_conf": {
        "restore_command": f"cp {lab.dir}/archive/%f %p"}}})
    old, segments = lose_primary_with_backlog(lab)
    new, wal = lab.node(lab.wait_for_primary()), lab.nodes[old].data / "pg_wal"
    shutil.copy(wal / segments[0], lab.dir / "archive")
    (lab.dir / "archive" / segments[1]).write_bytes((wal / segments[1]).read_bytes()[:2**23])
    for name in segments:
        (lab.dir / "archive" / name).chmod(0o644)
    (lab.dir / "down").unlink()
    lab.wait_for(lambda: f"up to {segments[1]}: take a new backup" in lab.ctl("list").stdout, "it")
    assert f"the archive already has {segments[0]}" in new.log.read_text()
    assert not (new.data / "pg_wal" / "xlogtemp.pgbaton").exists()
    (lab.dir / "archive" / segments[1]).unlink()  # A replica that gets half a segment ends.
    back_up(lab, "first-backup")
    lab.start(old)
    lab.wait_until_synchronous()


def test_a_gap_that_nobody_can_fill_is_told_and_holds_up_a_demotion_until_a_backup(lab):
    old, segments = lose_primary_with_backlog(lab)
    primary = lab.wait_for_primary()
    (lab.nodes[primary].data / "pg_wal" / segments[0]).unlink()
    (lab.dir / "down").unlink()
    wait_until_archived(lab, fill_segment(lab), segments[1])
    lab.wait_for(lambda: f"up to {segments[0]}: take a new backup" in lab.ctl("list").stdout, "it")
    lab.wait_for(lambda: segments[0] in (lab.nodes[primary].raft / "unarchived").read_text(), "the note")
    for name in lab.nodes.keys() - {old, primary}:
        lab.nodes[name].change_settings({"tags": {"nofailover": True}})
        lab.ctl("reload", "demo", name, "--force")
    lab.kill_node(primary)
    lab.start(primary)
    assert lab.wait_for_primary() == primary
    lab.patch_config({"standby_cluster": {"restore_command": f"cp {lab.dir}/archive/%f %p"}})
    lab.wait_for(lambda: "the other cluster would lose commits" in lab.ctl("list").stdout, "a refusal")
    lab.sql(primary, "INSERT INTO rows VALUES (3)")
    back_up(lab, "backup")
    lab.wait_for(lambda: any(m["role"] == "standby_leader" for m in lab.members().values()), "it")
