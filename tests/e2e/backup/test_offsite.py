"""A second repository of a shipped node, with Debian 12's pgBackRest and with the newest.

The tests of one version are one story. soak/life_offsite.py adds failovers, S3 and the loss
of the site.
"""

import contextlib
import os
import shutil
import subprocess

import pytest

from host import own_by_postgres
from lab import POSTGRES_PROGRAMS, ROOT, Lab
from repository import AS_POSTGRES, Repository
from windows import commit, look, promise, wait_for_calm, warnings

pytestmark = pytest.mark.rotates

VERSIONS = [
    pytest.param(None, id="installed"),
    pytest.param("pgbackrest", id="newest", marks=pytest.mark.rotates("newest")),
]
DISK_MB = 500
DCS = {"postgresql": {"parameters": {
    "max_wal_size": "64MB", "min_wal_size": "32MB", "wal_keep_size": "32MB"}}}
CIPHER = "repo2-cipher-type=aes-256-cbc\nrepo2-cipher-pass=of-this-test\n"


@pytest.fixture(name="whole_lab", scope="module", params=VERSIONS)
def node_with_backups(request):
    with pytest.MonkeyPatch.context() as patch:
        if request.param:
            folder = subprocess.check_output([ROOT / "tests/get-program.sh", request.param])
            patch.setenv("PATH", folder.decode().strip(), prepend=os.pathsep)
        with Lab(("n1",), dcs=DCS, volumes={"postgres": DISK_MB}) as lab:
            lab.offsite = Repository(lab.dir / "offsite", "demo")
            lab.scratch = lab.dir / "scratch"  # The node's own volume is too small for a copy.
            lab.scratch.mkdir()
            own_by_postgres(lab.scratch)
            lab.recover()
            lab.wait_for(lambda: "verified" in promise(lab), "the first verification")
            yield lab


def options(lab):
    return lab.nodes["n1"].dir / "pgbackrest.conf"


def finding(lab, code):
    told = lab.rest("n1", "/cluster")[1]["findings"]
    return next((str(one) for one in told if one["code"] == code), "")


def ctl_when_unlocked(lab, *words):
    """The daemon may have the lock of pgBackRest."""
    def ended():
        done = lab.ctl(*words, on="n1", check=False)
        return done if "[050]" not in done.stderr and "already working" not in done.stderr else None

    return lab.wait_for(ended, " ".join(words))


def fulls(repository):
    return sorted(path.name for path in repository.path.glob("backup/demo/*F")
                  if "_" not in path.name and (path / "backup.manifest").exists())


def switch(lab):
    query = "SELECT pg_walfile_name(pg_create_restore_point('test')), pg_switch_wal()"
    return lab.sql(None, query)[0][0]


def wait_for_segment(lab, repository, segment):
    lab.wait_for(lambda: repository.has(segment), f"{segment} in {repository.path.name}")


def last_mark_in_a_copy(lab, *options):
    copy = lab.scratch / "copy"
    done = lab.ctl("restore", "--to", "latest", "--into", str(copy), "--port", "15432", *options,
                   on="n1")
    assert "newest WAL may be missing" not in done.stdout, done.stdout
    said = subprocess.check_output(
        [*AS_POSTGRES, POSTGRES_PROGRAMS / "psql", "-XAt", "-h", copy, "-p", "15432", "-c",
         "SELECT max(n) FROM marks"], text=True, cwd="/")
    lab.run_program("n1", "pg_ctl", "-D", copy, "-m", "immediate", "stop")
    shutil.rmtree(copy)
    return int(said)


@contextlib.contextmanager
def unmounted(lab, repository):
    """An empty mount point is left, to which PostgreSQL's user may write."""
    away = repository.path.rename(lab.dir / "away")
    repository.path.mkdir()
    own_by_postgres(repository.path)
    try:
        yield
    finally:
        left = list(repository.path.iterdir())
        shutil.rmtree(repository.path)
        away.rename(repository.path)
    assert not left, "the mount point has been written to"
    look(lab)
    wait_for_segment(lab, repository, switch(lab))


@contextlib.contextmanager
def hanging(lab, repository):
    """A program that opens a pipe waits as it does for a lost NFS server."""
    info = repository.path / "archive/demo/archive.info"
    kept = info.rename(lab.dir / "archive.info")
    os.mkfifo(info)
    own_by_postgres(info)
    try:
        yield
    finally:
        pipe = os.open(info, os.O_RDWR)
        kept.rename(info)
        os.close(pipe)


@pytest.mark.parametrize("line, words", [
    ("", "does not define a usable repo2"),
    ("repo2-path=/usr/closed-to-postgres\n", "Permission denied"),
])
def test_a_repository_that_cannot_be_written_is_refused(lab, line, words):
    before = options(lab).read_text()
    options(lab).write_text(before + line)
    done = ctl_when_unlocked(lab, "backup", "enable", "repo2")
    options(lab).write_text(before)
    assert done.returncode == 1 and words in done.stderr and "repo2" in done.stderr, done.stderr
    assert "offsite_every" not in lab.rest("n1", "/config")[1]["auto_backup"]


def test_a_new_repository_stays_empty_until_it_has_a_stanza_and_then_gets_all_wal(lab):
    options(lab).write_text(f"{options(lab).read_text()}repo2-path={lab.offsite.path}\n"
                            f"repo2-retention-full=1\nrepo2-bundle=y\n{CIPHER}")
    segment = switch(lab)
    assert "backup enable repo2" in lab.wait_for(lambda: finding(lab, "backup_repository_fails"),
                                                 "the warning")
    assert not list(lab.offsite.path.iterdir())
    ctl_when_unlocked(lab, "pgbackrest", "stanza-create").check_returncode()
    look(lab)
    wait_for_segment(lab, lab.offsite, switch(lab))
    assert lab.offsite.has(segment)
    assert "backup enable repo2" in lab.wait_for(lambda: finding(lab, "backup_other_repository"),
                                                 "the note")
    assert "repo1 stores backups and WAL unencrypted" in lab.wait_for(
        lambda: finding(lab, "backup_cipher_missing"), "the note on the cipher")
    assert not fulls(lab.offsite)


def test_one_command_brings_backups_that_the_repositorys_retention_expires(lab):
    local = lab.repository.labels()
    done = ctl_when_unlocked(lab, "backup", "enable", "repo2")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "repo1-retention-full" not in done.stdout + done.stderr
    [first] = fulls(lab.offsite)
    lab.patch_config({"auto_backup": {"offsite_every": 10, "offsite_full_every": 0}})
    lab.wait_for(lambda: fulls(lab.offsite) and first not in fulls(lab.offsite), "the expiry")
    lab.patch_config({"auto_backup": {"offsite_every": "24h", "offsite_full_every": None}})
    wait_for_calm(lab)
    assert lab.repository.labels() == local and not finding(lab, "backup_other_repository")


def test_backup_list_and_the_metrics_name_each_repository(lab):
    said = lab.ctl("backup", "list", on="n1").stdout
    assert "repo1 (not encrypted): the last backup is " in said
    assert "repo2 (encrypted): the last backup is " in said
    metrics = lab.rest("n1", "/metrics")[1]
    labels = '{scope="demo",name="n1",repository="repo2"}'
    assert f"pgbaton_repository_up{labels} 1\n" in metrics
    assert f"pgbaton_repository_encrypted{labels} 1\n" in metrics
    assert f"pgbaton_repository_backup_timestamp_seconds{labels} 1" in metrics


@pytest.mark.parametrize("verb", ["list", "now", "verify"])
def test_a_wrong_name_of_a_repository_is_explained(lab, verb):
    done = lab.ctl("backup", verb, "--repository", "offsite", on="n1", check=False)
    assert done.returncode == 2 and "from repo1 to repo4" in done.stderr, done.stderr


def test_the_local_repository_gets_wal_while_the_other_is_away(lab):
    with unmounted(lab, lab.offsite):
        first = switch(lab)
        commit(lab, 1)
        assert lab.repository.has(first)
        assert "repo2 (last backup " in lab.wait_for(
            lambda: warnings(lab).get("backup_repository_fails"), "the warning")
        assert last_mark_in_a_copy(lab) == 1
    assert lab.offsite.has(first)


def test_restore_and_backup_test_need_only_the_second_repository(lab):
    with unmounted(lab, lab.repository):
        switch(lab)
        lab.sql(None, "INSERT INTO marks VALUES (2)")
        wait_for_segment(lab, lab.offsite, switch(lab))
        assert last_mark_in_a_copy(lab, "--repository", "repo2") == 2
        assert "Success" in lab.ctl("backup", "test", "--repository", "repo2", "--scratch",
                                    str(lab.scratch), on="n1").stdout


def test_with_archive_async_the_daemon_leaves_an_encrypted_directory_alone(lab):
    log = lab.nodes["n1"].log
    lab.wait_until_archived()
    known = len(log.read_text())
    before = options(lab).read_text()
    options(lab).write_text(f"{before}archive-async=y\nspool-path={lab.scratch}\n")
    try:
        with unmounted(lab, lab.offsite):
            # The newest pgBackRest stops at its first error, so the daemon has to send the last.
            for segment in [switch(lab) for _ in range(4)]:
                wait_for_segment(lab, lab.repository, segment)
            lab.wait_for(lambda: "does not send WAL to repo2" in log.read_text()[known:],
                         "the refusal")
            assert "repo2 does not accept" not in log.read_text()[known:]
    finally:
        options(lab).write_text(before)


def test_a_repository_that_hangs_keeps_no_wal_from_the_other(lab):
    lab.wait_until_archived()
    with contextlib.closing(lab.connect("n1")) as session, hanging(lab, lab.offsite):
        segments = [switch(lab), switch(lab)]
        lab.wait_for(lambda: "terminated by signal 9" in lab.nodes["n1"].log.read_text(),
                     "the end of the call that hangs")
        for segment in segments:
            wait_for_segment(lab, lab.repository, segment)
        session.cursor().execute("SELECT 'the killed call was not taken for a crash'")
    wait_for_segment(lab, lab.offsite, segments[-1])


def test_allow_gap_drops_only_wal_that_the_local_repository_has(lab):
    look(lab)
    wait_for_calm(lab)
    segments = []
    with unmounted(lab, lab.offsite):
        while not finding(lab, "wal_given_up"):
            assert len(segments) < 3 * DISK_MB // 16
            segments += [switch(lab), switch(lab)]
            wait_for_segment(lab, lab.repository, segments[-1])
        assert "repo2: WAL up to" in finding(lab, "wal_given_up")
        assert all(map(lab.repository.has, segments))
        before = promise(lab)["repositories"][1]["last"]
    assert not all(map(lab.offsite.has, segments))
    lab.wait_for(lambda: promise(lab)["repositories"][1]["last"] != before, "a backup in repo2")
    wait_for_calm(lab)
    assert len(promise(lab)["windows"]) == 1 and not promise(lab)["damaged"]


def test_the_removal_of_the_repository_is_reported_until_it_is_retired(lab):
    wait_for_calm(lab)
    lines = options(lab).read_text().splitlines(keepends=True)
    options(lab).write_text("".join(line for line in lines if not line.startswith("repo2-")))
    # A call that was already due in repo2 may fail first, which has the same code.
    lab.wait_for(lambda: "gets no WAL and no backups" in finding(lab, "backup_repository_fails"),
                 "the warning")
    assert "auto_backup.offsite_every=0`" in finding(lab, "backup_repository_fails")
    lab.ctl("edit-config", "--force", "-s", "auto_backup.offsite_every=0", on="n1")
    lab.wait_for(lambda: not finding(lab, "backup_repository_fails"), "the end of the warning")
    wait_for_segment(lab, lab.repository, switch(lab))


def test_backup_test_advises_only_its_own_options_where_timelines_branch(lab):
    [archive] = lab.repository.path.glob("archive/demo/*-1")
    history = archive / "00000009.history"
    history.write_text("1\t0/1000000\tno recovery target specified\n")
    done = lab.ctl("backup", "test", "--scratch", str(lab.scratch), on="n1", check=False)
    history.unlink()
    said = done.stdout + done.stderr
    assert "--timeline, or take a new backup" in said and "--to" not in said, said
