"""The repository of one node comes to harm. The tests are one story."""

import datetime
import os
import shutil

import pytest

from auto_backup_helpers import kept
from damage_helpers import back_up_fully, fulls, hurried
from damage_helpers import lab_with_a_small_volume  # noqa: F401
from lab import own_by_postgres
from windows import (
    commit, look, promise, restore, wait_for_calm, wait_for_warning, wait_for_windows, warnings)

pytestmark = pytest.mark.rotates


def annotate(lab, label, annotation):
    lab.repository.run(
        f"--lock-path={lab.nodes['n1'].home}/by-hand",
        "--log-level-file=off",
        f"--set={label}",
        f"--annotation={annotation}",
        "annotate",
    )


def let_the_schedule_run(lab):
    """The second backup begins only after all that follows the first one."""
    before = set(lab.repository.labels())
    with hurried(lab):
        lab.wait_for(lambda: len(set(lab.repository.labels()) - before) >= 2, "two backups")


def test_each_view_shows_the_window_and_the_verification(lab):
    assert "Success" in lab.ctl("backup", "verify", on="n1").stdout
    [window], verified = wait_for_windows(lab, 1), promise(lab)["verified"]
    assert window["from"] == promise(lab)["restorable_since"]
    for words in (["list"], ["backup", "list"]):
        said = lab.ctl(*words, on="n1").stdout
        assert f"restore to any time from {window['from']} to the end of the archive" in said
        assert f"was verified at {verified}." in said
    start = int(datetime.datetime.fromisoformat(window["from"]).timestamp())
    metrics = lab.rest("n1", "/metrics")[1].replace('{scope="demo",name="n1"}', "")
    assert "pgbaton_backup_windows 1\n" in metrics
    assert f"pgbaton_backup_window_start_timestamp_seconds {start}\n" in metrics
    assert not warnings(lab)


def test_a_file_that_root_has_left_is_named(lab):
    files = list(lab.repository.path.glob("backup/demo/backup.info*"))
    for file in files:
        os.chown(file, 0, 0)
    look(lab)
    said = wait_for_warning(lab, "backup_repository_fails")
    assert "backup.info" in said
    assert "Permission denied" in said

    def refusal():
        """The daemon may hold pgBackRest's lock for a moment."""
        told = lab.ctl("backup", "now", on="n1", check=False).stderr
        return "[backup_repository_fails]" in told and told

    said = lab.wait_for(refusal, "a refusal that repeats the finding")
    assert "list` reports for n1: a backup repository is unavailable" in said
    assert "primary stopped" not in said
    for file in files:
        own_by_postgres(file)
    look(lab)
    wait_for_calm(lab)


def test_backup_now_names_a_share_that_is_closed(lab):
    def refusal():
        """The daemon may hold pgBackRest's lock for a moment."""
        said = lab.ctl("backup", "now", on="n1", check=False).stderr
        return "working on this stanza" not in said and said

    mode = lab.repository.path.stat().st_mode
    lab.repository.path.chmod(0)
    try:
        said = lab.wait_for(refusal, "a refusal")
    finally:
        lab.repository.path.chmod(mode)
    assert f"chmod u+rwx {lab.repository.path}" in said and "primary stopped" not in said, said
    wait_for_calm(lab)


def test_the_stanza_of_a_copy_is_refused_by_commands_and_named_by_the_daemon(lab):
    [first] = lab.repository.backups()
    lab.patch_config({"pause": True})
    annotate(lab, first["label"], "pgbaton-cluster=0000abcd")
    (lab.dir / "link").symlink_to(lab.repository.path)
    for words in (["verify"], ["enable", str(lab.dir / "link")]):
        assert "another cluster" in lab.ctl("backup", *words, on="n1", check=False).stderr
    look(lab)
    assert first["label"] in wait_for_warning(lab, "backup_stanza_shared")
    commit(lab, 0)
    annotate(lab, first["label"], f"pgbaton-cluster={first['annotation']['pgbaton-cluster']}")
    lab.patch_config({"pause": None})
    wait_for_calm(lab)


def test_a_cut_file_is_found_told_and_repaired(lab):
    heard = lab.nodes["n1"].home / "heard"
    lab.nodes["n1"].change_settings({"on_event": f"cat >>{heard}", "on_event_delay": 1})
    lab.patch_config({"pause": True})
    look(lab)
    [first] = fulls(lab)
    os.truncate(lab.repository.path / "backup/demo" / first / "bundle/1", 0)
    done = lab.ctl("backup", "verify", on="n1", check=False)
    assert done.returncode == 1
    assert "No restore is possible" in done.stdout
    assert first in wait_for_warning(lab, "backup_damaged")
    lab.patch_config({"pause": None})
    [window] = wait_for_windows(lab, 1)
    listing = ("backup", "list", "--stanza", "demo", "--repository", str(lab.repository.path))
    lab.wait_for(lambda: f"damaged or missing: {first}" in lab.ctl(*listing).stdout,
                 "the stored note")
    assert len(fulls(lab)) == 2
    assert window["from"] > promise(lab)["restorable_since"]
    lab.wait_for(lambda: heard.exists() and "backup_damaged" in heard.read_text(), "on_event")
    wait_for_calm(lab)


def test_a_removed_segment_ends_the_window_and_repairs_come_a_day_apart(lab):
    before = fulls(lab)
    segments = [commit(lab, number) for number in range(1, 6)]
    next(lab.repository.path.glob(f"archive/demo/*/*/{segments[3]}-*")).unlink()
    look(lab)
    assert segments[3] in wait_for_warning(lab, "backup_damaged")
    old, new = wait_for_windows(lab, 2)
    assert fulls(lab) == before
    commit(lab, 6)
    commit(lab, 7)
    assert restore(lab, old["to"]) == "2"
    assert restore(lab, new["from"]) == "5"
    annotate(lab, before[-1], "pgbaton-reason=")  # The last repair counts no longer.
    look(lab)
    wait_for_calm(lab)
    assert fulls(lab)[:-1] == before
    assert wait_for_windows(lab, 2)[0] == old


def test_a_new_tablespace_makes_a_backup_due_and_shows_as_a_gap(lab):
    before, place = lab.repository.labels(), lab.nodes["n1"].home / "space"
    count = len(promise(lab)["windows"])
    place.mkdir()
    own_by_postgres(place)
    made = datetime.datetime.now(datetime.timezone.utc).isoformat()
    lab.sql(None, f"CREATE TABLESPACE space LOCATION '{place}'")
    *_, old, new = wait_for_windows(lab, count + 1)
    assert old["to"] < made < new["from"]
    [label] = set(lab.repository.labels()) - set(before)
    assert label.endswith("D")
    lab.sql(None, "DROP TABLESPACE space")


def test_the_last_sound_backup_outlives_a_damaged_page_and_a_full_volume(lab):
    lab.sql(None, "CREATE TABLE cold WITH (autovacuum_enabled = off) AS SELECT 42 AS n")
    [(file,)] = lab.sql(None, "SELECT pg_relation_filepath('cold')")
    back_up_fully(lab)
    sound = fulls(lab)[-1]
    commit(lab, 8)
    with (lab.nodes["n1"].data / file).open("r+b") as table:
        table.seek(5000)
        table.write(b"damage")
    back_up_fully(lab)
    back_up_fully(lab)
    newest = fulls(lab)[-1]
    assert f"{file} on n1" in wait_for_warning(lab, "backup_pages_damaged")
    lab.patch_config({"auto_backup": {"keep": 1}})
    with hurried(lab):
        lab.wait_for(lambda: fulls(lab) == [sound, newest], "the expiry of all others")
    wait_for_windows(lab, 1)
    assert "backup_pages_damaged" in warnings(lab)

    room, filler = shutil.disk_usage(lab.repository.path), lab.repository.path / "filler"
    filler.write_bytes(bytes(room.free - room.total // 100))
    look(lab)
    wait_for_warning(lab, "backup_room_short")
    old, _ = wait_for_windows(lab, 2)
    filler.unlink()
    assert not promise(lab)["damaged"]
    assert restore(lab, old["to"], "TABLE cold") == "42"


def test_a_sound_backup_lets_the_kept_one_expire_unless_expiry_is_off(lab):
    lab.sql(None, "DROP TABLE cold")
    with kept(lab.nodes["n1"].dir / "pgbackrest.conf") as file:
        file.write_text(f"{file.read_text()}expire-auto=n\n")
        lab.patch_config({"auto_backup": {"verify": False}})
        back_up_fully(lab)
        let_the_schedule_run(lab)
        assert len(fulls(lab)) == 3
    with hurried(lab):
        lab.wait_for(lambda: len(fulls(lab)) == 1, "the expiry")
    wait_for_calm(lab)


def test_a_pgbackrest_without_annotations_still_makes_backups(lab):
    old = 'case "$*" in version) exec echo pgBackRest 2.39 ;; *annotat* | *verify) exit 31 ;; esac'
    program, older = lab.dir / "programs/pgbackrest", lab.dir / "programs/older"
    older.write_text(program.read_text().replace("\n", f"\n{old}\n", 1))
    older.chmod(0o755)
    older.replace(program)
    lab.patch_config({"auto_backup": {"verify": True}})
    let_the_schedule_run(lab)
    wait_for_calm(lab)
    assert "2.41 or later" in lab.ctl("backup", "verify", on="n1", check=False).stderr
