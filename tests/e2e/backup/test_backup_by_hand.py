"""Backups and restores by hand, with the shipped retention and a repository that falters."""

import contextlib

import pytest

from lab import Lab
from repository import archive_a_segment, skip_unless_it_knows_postgresql
from restore_exact_helpers import copy_of, now, refusal, start_story
from windows import promise

pytestmark = pytest.mark.rotates


@pytest.fixture(name="lab", scope="module")
def one_node():
    skip_unless_it_knows_postgresql()
    with Lab(("n1",)) as lab:
        start_story(lab)
        lab.wait_for(lambda: "verified" in promise(lab), "the verification of the first backup")
        yield lab


def test_edit_config_knows_the_days_that_setup_keeps(lab):
    def warnings(*settings):
        words = [f"--set=auto_backup.{one}" for one in settings]
        return lab.ctl("edit-config", *words, typed="n\n", check=False).stdout

    said = warnings("keep=1")
    assert "keep_days is 7, which keeps more" in said and "only up to" not in said
    assert "14 days now, and only up to 8 days" in warnings("full_every=1d")
    said = warnings("keep=1", "keep_days=0")
    assert "only up to 7 days" in said and "keeps more" not in said


@contextlib.contextmanager
def before_calls(lab, pattern, action):
    """Meanwhile each call of pgBackRest with such arguments first runs this line of shell."""
    program = lab.dir / "programs/pgbackrest"
    usual = program.read_text()

    def install(text):
        other = program.with_name("other")
        other.write_text(text)
        other.chmod(0o755)
        other.replace(program)

    install(usual.replace("\n", f'\ncase "$*" in {pattern}) {action} ;; esac\n', 1))
    try:
        yield
    finally:
        install(usual)


def outage(lab, segment, tries):
    """The real pgBackRest finds an empty directory so many times, as if nothing were mounted."""
    home = lab.nodes["n1"].home
    (home / "tries").unlink(missing_ok=True)
    action = (f'echo >>{home}/tries; [ $(wc -l <{home}/tries) -gt {tries} ] || '
              f'set -- $(echo "$*" | sed "s|repo1-path=[^ ]*|repo1-path={home}|")')
    return before_calls(lab, f"*archive-get*{segment}*", action)


def commit(lab, number):
    lab.sql(None, "INSERT INTO story VALUES (%s)", number)
    return archive_a_segment(lab, lab.repository)


def back_up(lab, *words):
    """The daemon may have the lock of pgBackRest for a moment."""
    def attempt():
        done = lab.ctl("backup", "now", *words, on="n1", check=False)
        return "[050]" not in done.stderr and done

    return lab.wait_for(attempt, "the lock")


def test_a_replay_outlasts_a_short_outage(lab):
    segment = commit(lab, 1)
    moment = now(lab)
    commit(lab, 2)
    for target, wanted in [(moment, [1]), ("latest", [1, 2])]:
        with outage(lab, segment, 2):
            said, rows = copy_of(lab, target)
        assert rows == wanted and said.count("Restoring the backup") == 1
        assert len((lab.nodes["n1"].home / "tries").read_text()) > 2


def test_a_lasting_outage_is_not_taken_for_the_end_of_the_archive(lab):
    with outage(lab, commit(lab, 3), 1000):
        said = refusal(lab, "latest")
    assert "out of reach for a minute" in said and "archive.info" in said


def test_a_full_backup_says_what_will_expire(lab):
    first = lab.repository.labels()[0]
    lab.patch_config({"auto_backup": {"keep": 1}})
    done = back_up(lab, "--full")
    assert done.returncode == 0 and "expire" not in done.stdout, done
    lab.patch_config({"auto_backup": {"keep": 2, "keep_days": None}})
    said = back_up(lab, "--full").stdout
    assert f"{first} expires with the next" in said and said.count("expires with") == 1
    assert "The earliest restore point will then be 2" in said and "keep_days" in said
    assert first in lab.repository.labels()
    lab.patch_config({"auto_backup": {"keep_days": 7}})


def test_a_backup_waits_for_an_archiver_that_is_behind(lab, monkeypatch):
    monkeypatch.setattr("lab.PATIENCE", 300)
    switch = "SELECT pg_walfile_name(pg_create_restore_point('test')), pg_switch_wal()"
    count = lab.nodes["n1"].home / "pushes"
    slow = f"echo >>{count}; [ $(wc -l <{count}) -gt 4 ] || sleep 25"
    with before_calls(lab, "*archive-push*", slow):
        for _ in range(4):
            lab.sql(None, switch)
        done = back_up(lab)
    assert done.returncode == 0, done


def test_a_backup_by_hand_gives_up_on_an_archiver_that_only_reports_success(lab, monkeypatch):
    monkeypatch.setattr("lab.PATIENCE", 300)
    lab.patch_config({"pause": True})  # So the daemon makes no backup for the gap meanwhile.
    with before_calls(lab, "*archive-push*", "exit 0"):
        done = back_up(lab)
    assert done.returncode == 1 and "is missing from the repository" in done.stderr, done
    assert back_up(lab).returncode == 0
    lab.patch_config({"pause": None})


def test_a_backup_by_hand_gives_up_on_an_archiver_that_hangs(lab, monkeypatch):
    monkeypatch.setattr("lab.PATIENCE", 300)
    hang = lab.nodes["n1"].home / "hang"
    hang.write_text("archive-push")
    try:
        done = back_up(lab)
    finally:
        hang.unlink()
    assert done.returncode == 1 and "has archived nothing for 60 s" in done.stderr
    assert back_up(lab).returncode == 0
