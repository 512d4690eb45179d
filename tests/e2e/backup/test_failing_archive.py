"""The backup share is away while clients write more than the disks hold."""

import contextlib
import shutil

import pytest

import net
import windows
from host import own_by_postgres
from lab import PASSWORD, Lab, full
from repository import archive_a_segment

pytestmark = pytest.mark.long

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


def write_segments(lab, primary, count):
    """Returns their names. The replicas keep up, so that their slots hold nothing."""
    names = []
    for _ in range(count):
        lab.sql(primary, "INSERT INTO rows DEFAULT VALUES")
        names.append(lab.sql(primary, "SELECT pg_walfile_name(pg_switch_wal())")[0][0])
        lab.wait_until_replicated(replayed=True)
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
        assert "was given up unarchived" in told(lab)
        cause = "archive_command hangs" if away is hanging else "archive_command fails"
        lab.wait_for(lambda: cause in told(lab), cause)
    assert lab.nodes[primary].postmaster() == postmaster
    archive_a_segment(lab, lab.repository)

    def has_new_backup():
        assert "damaged" not in told(lab)
        return lab.repository.labels() != backups

    lab.wait_for(has_new_backup, "a backup by itself")
    lab.wait_for(lambda: "given up" not in told(lab), "the end of the warning")
    windows.wait_for_windows(lab, len(before) + 1)
    assert "damaged" not in told(lab)
    assert_a_restore_has_every_row(lab)


def test_a_slot_that_keeps_the_wal_is_named_and_nothing_is_given_up(lab):
    primary, segments = lab.primary(), []
    lab.patch_config({"ignore_slots": [{"name": "forgotten"}]})
    lab.sql(primary, "SELECT pg_create_physical_replication_slot('forgotten', true)")
    with refusing(lab):
        while 'the slot "forgotten" keeps that WAL too' not in told(lab):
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
            if told(lab).count("old WAL fills its disk") >= 2 and not lab.primary():
                break
            lab.try_sql(None, "SELECT pg_create_restore_point('x'), pg_switch_wal()")
            lab.wait_while(lambda: "given up" not in told(lab), 0.3, "no gap")
        assert remedy in told(lab) and not lab.primary(), told(lab)
    for segment in segments:
        lab.wait_for(lambda name=segment: lab.repository.has(name), segment)
    lab.ctl("edit-config", "--force", "-s", remedy)
    lab.wait_for_primary()
    lab.wait_for(lambda: lab.try_sql(None, "INSERT INTO rows DEFAULT VALUES RETURNING id"), "a row")
