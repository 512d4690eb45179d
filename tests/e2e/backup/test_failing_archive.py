"""The backup share is away while clients write more than the disks hold."""

import contextlib
import re
import shutil

import pytest

import net
import windows
from host import own_by_postgres
from lab import PASSWORD, Lab, full
from repository import archive_a_segment

pytestmark = pytest.mark.rotates

DISK_MB = 600
SEGMENTS = DISK_MB // 16
DCS = {"ttl": 30, "postgresql": {"parameters": {
    "max_wal_size": "64MB", "min_wal_size": "32MB", "wal_keep_size": "64MB"}}}


@pytest.fixture(name="whole_lab", scope="module")
def small_lab():
    lab = Lab(dcs=DCS, volumes={"postgres": DISK_MB})
    share = lab.repository.path
    marks = share.rename(lab.dir / "marks")
    share.mkdir()
    net.mount_memory(share, 300)
    shutil.copytree(marks, share, dirs_exist_ok=True)
    for path in (share, *share.rglob("*")):
        own_by_postgres(path)
    with lab:
        yield lab


@pytest.fixture(autouse=True)
def calm_archive(lab):
    lab.wait_until_synchronous()
    lab.sql(None, "CREATE TABLE IF NOT EXISTS rows (id serial)")
    lab.wait_until_archived()


@contextlib.contextmanager
def refusing(lab):
    net.run("mount", "-o", "remount,ro", str(lab.repository.path))
    try:
        yield
    finally:
        net.run("mount", "-o", "remount,rw", str(lab.repository.path))


def filled(lab):
    return full(lab.repository.path)


@contextlib.contextmanager
def hanging(lab):
    for node in lab.nodes.values():
        (node.home / "hang").touch()
    try:
        yield
    finally:
        for node in lab.nodes.values():
            (node.home / "hang").unlink()


def told(lab):
    done = lab.ctl("list", check=False)
    return " ".join((done.stdout + done.stderr).split())


def write_segments(lab, primary, count, standbys=None):
    """Returns their names. The replicas keep up, so that their slots hold nothing."""
    names = []
    for _ in range(count):
        lab.sql(primary, "INSERT INTO rows DEFAULT VALUES")
        names.append(lab.sql(primary, "SELECT pg_walfile_name(pg_switch_wal())")[0][0])
        lab.wait_until_replicated(standbys, replayed=True)
        lab.wait_while(lambda: lab.status(primary, "/primary") == 200, 0.4, "the same primary")
    return names


def assert_all_arrive(lab, segments):
    lab.sql(None, "SELECT pg_create_restore_point('wakes the archiver'), pg_switch_wal()")
    for segment in segments:
        lab.wait_for(lambda name=segment: lab.repository.has(name), segment)


def assert_a_restore_has_every_row(lab):
    node, copy = lab.nodes[lab.primary()], lab.dir / "copies" / "copy"
    copy.parent.mkdir(exist_ok=True)
    own_by_postgres(copy.parent)
    write_segments(lab, node.name, 3)
    [(moment, count)] = lab.sql(None, "SELECT now()::text, count(*) FROM rows")
    lab.ctl("restore", "--to", moment, "--into", str(copy), "--port", "15432", on=node.name)
    found = lab.sql(f"host={copy} port=15432 user=postgres password={PASSWORD}",
                    "SELECT count(*) FROM rows")
    lab.run_program(node.name, "pg_ctl", "-D", str(copy), "-m", "immediate", "stop")
    shutil.rmtree(copy)
    assert found == [(count,)]


def test_a_batch_that_outruns_the_archive_loses_nothing_while_there_is_room(lab):
    with hanging(lab):
        segments = write_segments(lab, lab.primary(), SEGMENTS // 2 - 2)
    assert_all_arrive(lab, segments)


@pytest.mark.parametrize("away", [refusing, filled, hanging])
def test_the_primary_takes_three_times_its_disk_and_a_restore_works_afterwards(lab, away):
    primary, backups = lab.primary(), lab.repository.labels()
    postmaster = lab.nodes[primary].postmaster()
    before = lab.wait_for(lambda: windows.promise(lab).get("windows"), "the windows")
    with away(lab):
        write_segments(lab, primary, 3 * SEGMENTS + 2)
        assert "was dropped before it was archived" in told(lab)
        cause = "archive_command is hung" if away is hanging else "archive_command is failing"
        lab.wait_for(lambda: cause in told(lab), cause)
    assert lab.nodes[primary].postmaster() == postmaster
    archive_a_segment(lab, lab.repository)

    def has_new_backup():
        assert "damaged" not in told(lab)
        return lab.repository.labels() != backups

    lab.wait_for(has_new_backup, "a backup by itself")
    lab.wait_for(lambda: "dropped before it" not in told(lab), "the end of the warning")
    windows.wait_for_windows(lab, len(before) + 1)
    assert "damaged" not in told(lab)
    assert_a_restore_has_every_row(lab)


def give_wal_up(lab, primary):
    for _ in range(3 * SEGMENTS):
        if "was dropped before it was archived" in told(lab):
            return
        write_segments(lab, primary, 1)
    pytest.fail("no WAL was given up")


def wait_for_the_end_of_the_gap(lab):
    archive_a_segment(lab, lab.repository)
    lab.wait_for(lambda: "dropped before it" not in told(lab), "the backup that ends the gap")


def test_a_backup_whose_wal_is_given_up_does_not_block_the_next_one(lab):
    primary = lab.primary()
    hang = lab.nodes[primary].home / "hang"
    lab.wait_for(lambda: not windows.promise(lab).get("running"), "the end of the last backup")
    hang.write_text("archive-push")
    try:
        lab.patch_config({"auto_backup": {"every": "10s"}})
        lab.wait_for(lambda: windows.promise(lab).get("running"), "a backup")
        lab.patch_config({"auto_backup": {"every": None}})
        give_wal_up(lab, primary)
    finally:
        hang.unlink()
    wait_for_the_end_of_the_gap(lab)
    assert "the backup is aborted, because WAL" in lab.nodes[primary].log.read_text()


def test_a_restore_test_says_how_far_it_came_if_wal_was_given_up(lab):
    primary, scratch = lab.primary(), lab.dir / "scratch"
    scratch.mkdir()
    net.mount_memory(scratch, 1200)
    own_by_postgres(scratch)
    write_segments(lab, primary, 1)
    lab.wait_until_archived()
    with refusing(lab):
        give_wal_up(lab, primary)
        said = lab.ctl("backup", "test", "--scratch", str(scratch), on=lab.replicas()[0]).stdout
    wait_for_the_end_of_the_gap(lab)
    assert "the restore worked" not in said
    assert "you cannot restore to a time between that gap" in said and "[wal_given_up]" in said
    commit = re.search(r"the restored data is from \S+?.(\d\d:\d\d:\d\d)", said)
    assert re.search(rf"the restore reached the commit at \S+T\d\d{commit[1][2:]}", said), said


def test_the_slot_of_a_dead_member_is_named_and_with_the_key_crashes_nothing(lab):
    primary, (replica, dead) = lab.primary(), lab.replicas()
    postmasters = [lab.nodes[name].postmaster() for name in (primary, replica)]
    named = f'the slot "{dead}" retains it for a member that is down'
    lab.patch_config({"auto_backup": {"allow_gap": False}})
    lab.kill_node(dead)
    with refusing(lab):
        while shutil.disk_usage(lab.nodes[primary].home).free > 120 << 20:
            write_segments(lab, primary, 1, standbys=1)
        lab.wait_for(lambda: told(lab).count(named) == 2, "the finding of both servers")
        assert "releases the WAL" not in lab.nodes[primary].log.read_text()
        lab.ctl("edit-config", "--force", "-s", "auto_backup.allow_gap=true")
        for name in (primary, replica):
            lab.wait_for(lambda at=name: lab.rest(at, "/config")[1]["auto_backup"]["allow_gap"],
                         "the key")
        write_segments(lab, primary, 2 * SEGMENTS, standbys=1)
    assert [lab.nodes[name].postmaster() for name in (primary, replica)] == postmasters
    for name in (primary, replica):
        assert "releases the WAL" in lab.nodes[name].log.read_text()
        assert "WAL segments are removed" not in lab.nodes[name].log.read_text()
    wait_for_the_end_of_the_gap(lab)
    lab.start(dead)
    lab.wait_for(lambda: not lab.ctl("reinit", "demo", dead, "--force", check=False).returncode,
                 "the reinit")
    lab.wait_until_healthy()


def test_a_slot_that_keeps_the_wal_is_named_and_nothing_is_given_up(lab):
    primary, segments = lab.primary(), []
    lab.patch_config({"ignore_slots": [{"name": "forgotten"}]})
    lab.sql(primary, "SELECT pg_create_physical_replication_slot('forgotten', true)")
    with refusing(lab):
        while 'the slot "forgotten" also retains that WAL' not in told(lab):
            assert len(segments) < SEGMENTS
            segments += write_segments(lab, primary, 1)
    assert_all_arrive(lab, segments)
    lab.sql(primary, "SELECT pg_drop_replication_slot('forgotten')")
    lab.sql(primary, "CHECKPOINT")


def test_without_the_key_no_wal_is_lost_and_full_disks_name_the_way_out(lab):
    first, remedy = lab.primary(), "auto_backup.allow_gap=true"
    lab.patch_config({"auto_backup": {"allow_gap": None}})
    assert remedy in lab.ctl("check", check=False).stdout
    with refusing(lab):
        segments = write_segments(lab, first, 12)
        for _ in range(20 * SEGMENTS):
            if told(lab).count("its disk is full of old WAL") >= 2 and not lab.primary():
                break
            lab.try_sql(None, "SELECT pg_create_restore_point('x'), pg_switch_wal()")
            lab.wait_while(lambda: "dropped before it" not in told(lab), 0.3, "no gap")
        assert remedy in told(lab) and not lab.primary(), told(lab)
    for segment in segments:
        lab.wait_for(lambda name=segment: lab.repository.has(name), segment)
    lab.ctl("edit-config", "--force", "-s", remedy)
    lab.wait_for_primary()
    lab.wait_for(lambda: lab.try_sql(None, "INSERT INTO rows DEFAULT VALUES RETURNING id"), "a row")
