"""A restore never passes stale data for the latest, and takes each way that is left."""

import contextlib

import pytest

from damage_helpers import back_up_fully
from lab import Lab
from repository import archive_a_segment
from restore_exact_helpers import await_backup, copy_of, damaged, named_commit, refusal, start_story
from restore_helpers import await_archive, make_dir, refused, restore, story, write

pytestmark = pytest.mark.rotates


@pytest.fixture(name="lab", scope="module")
def one_node():
    with Lab(names=("n1",), dcs={"ttl": 10}) as lab:
        with (lab.nodes["n1"].dir / "pgbackrest.conf").open("a") as options:
            options.write("job-retry=0\n")
        start_story(lab)
        yield lab


@contextlib.contextmanager
def stuck_archiver(lab):
    hang = lab.nodes["n1"].home / "hang"
    hang.write_text("archive-push")
    try:
        yield
    finally:
        hang.unlink()


def test_latest_is_refused_while_the_archiver_is_stuck(lab):
    write(lab, 1)
    await_archive(lab)
    with stuck_archiver(lab):
        write(lab, 2)
        said = refused(lab, "n1", "--to", "latest", "--force")
    assert "the archiver is not making progress" in said
    assert story(lab, "n1") == [1, 2]
    assert copy_of(lab, named_commit(said))[1] == [1]


def test_a_backup_with_damaged_pages_is_the_last_resort(lab):
    lab.sql(None, "CREATE TABLE cold WITH (autovacuum_enabled = off) AS SELECT 42 AS n")
    [(file,)] = lab.sql(None, "SELECT pg_relation_filepath('cold')")
    lab.sql(None, "CHECKPOINT")
    with (lab.nodes["n1"].data / file).open("r+b") as table:
        table.seek(5000)
        table.write(b"damage")
    segment = archive_a_segment(lab, lab.repository)
    own = lab.repository.backups()[-1]["archive"]["start"]
    back_up_fully(lab)
    await_backup(lab)
    lab.patch_config({"pause": True})  # The daemon shall not repair anything.
    moment = write(lab, 3)
    assert copy_of(lab, moment, query="TABLE cold")[1] == [42]
    for name, target in ((segment, "latest"), (own, moment)):
        with damaged(lab, f"archive/*/*/*/{name}-*", "garbage"):
            said, rows = copy_of(lab, target)
        assert "continues with the backup that has damaged pages" in said
        assert rows == story(lab, "n1")

    lab.sql(None, f"CREATE TABLESPACE far LOCATION '{make_dir(lab.nodes['n1'].home / 'far')}'")
    back_up_fully(lab)
    label, moment = await_backup(lab), write(lab, 4)
    said = restore(lab, "n1", "--to", moment, "--into", lab.nodes["n1"].home / "copy", "--check")
    assert f"The restore uses backup {label}" in said
    assert copy_of(lab, moment)[1] == story(lab, "n1")


def test_without_a_primary_a_damaged_last_segment_is_refused_until_it_is_repaired(lab):
    lab.sql(None, "DROP TABLE IF EXISTS cold")
    back_up_fully(lab)
    await_backup(lab)
    lab.patch_config({"pause": True})
    moment, rows = write(lab, 5), story(lab, "n1")
    write(lab, 6)
    last = f"archive/*/*/*/{archive_a_segment(lab, lab.repository)}-*"
    with damaged(lab, last, "garbage"):
        assert lab.ctl("backup", "verify", on="n1", check=False).returncode == 1
        assert "backup verify` again" in refusal(lab, moment, "--check")
        lab.kill_node("n1")
        assert "a segment is unreadable" in refusal(lab, "latest")
    with damaged(lab, last, ""):
        assert "a gap that starts" in refusal(lab, "latest", "--check")
    assert copy_of(lab, "latest")[1] == [*rows, 6]
