"""`backup test` on the shipped cluster: what fails it, what it leaves, and who hears of it."""

import contextlib
import datetime
import json
import os
import pathlib
import signal
import subprocess

import pytest

import net
from lab import BUILD, PATIENCE, Lab, clean_environment, own_by_postgres
from repository import AS_POSTGRES, archive_a_segment
from windows import promise

pytestmark = pytest.mark.rotates

COPY = "pgbaton-backup-test"
VOLUME_MIB = 1200  # Each node has a volume of its own, so the room of this machine decides nothing.
SLEEP = "SELECT pg_sleep(600)"


@pytest.fixture(name="lab", scope="module")
def lab_with_a_shop():
    with Lab(volumes={"postgres": VOLUME_MIB}) as lab:
        lab.recover()
        lab.wait_for(lambda: "verified" in promise(lab), "the verification of the first backup")
        lab.patch_config({"pause": True})  # So the daemons neither repair nor change their roles.
        lab.sql(None, "CREATE TABLE orders AS SELECT 'secret' AS item")
        lab.segment = archive_a_segment(lab, lab.repository)
        lab.sql(None, "INSERT INTO orders VALUES ('last')")
        lab.last_segment = archive_a_segment(lab, lab.repository)
        lab.tester = lab.nodes[max(lab.replicas())]
        yield lab


def checks(lab, sql, name="checks.sql"):
    (lab.dir / name).write_text(sql, encoding="latin-1")
    return "--sql", str(lab.dir / name)


def programs_of_the_copy(lab):
    found = []
    for pid in lab.net.pids(lab.tester.name):
        with contextlib.suppress(OSError):
            environment = pathlib.Path(f"/proc/{pid}/environ").read_bytes()
            if COPY in os.readlink(f"/proc/{pid}/cwd") or COPY.encode() in environment:
                found.append(int(pid))
    return found


def assert_nothing_is_left(lab):
    assert not (lab.tester.home / COPY).exists()
    assert not (lab.tester.raft / "backup-test.scratch").is_symlink()
    assert not programs_of_the_copy(lab)


@contextlib.contextmanager
def started(lab, *words):
    command = [BUILD / "pgbatonctl", "-c", lab.tester.settings_file, "backup", "test", *words]
    with lab.net.popen(lab.tester.name, command, env=clean_environment(), text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        try:
            yield process
        finally:
            process.terminate()


def finish(lab, process, status):
    said = process.communicate(timeout=5 * PATIENCE)[0]  # It yields to all other tests.
    assert process.returncode == status, said
    assert_nothing_is_left(lab)
    return said


def rehearse(lab, *words, status=1):
    with started(lab, *words) as process:
        return finish(lab, process, status)


@contextlib.contextmanager
def in_its_checks(lab, *words):
    with started(lab, *checks(lab, SLEEP), *words) as process:
        assert any(line.startswith("Running") for line in process.stdout)
        yield process


def wait_for_findings(lab, **levels):
    def told():
        return {one["code"].removeprefix("backup_test_"): one["level"]
                for one in lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
                if one["code"].startswith("backup_test_")}

    lab.wait_for(lambda: told() == levels, f"the findings {levels}")


@contextlib.contextmanager
def with_free_room(lab, mebibytes):
    volume = os.statvfs(lab.tester.home)
    used = (volume.f_blocks - volume.f_bfree) * volume.f_frsize >> 20
    net.run("mount", "-o", f"remount,size={used + mebibytes}m", str(lab.tester.home))
    try:
        yield
    finally:
        net.run("mount", "-o", f"remount,size={VOLUME_MIB}m", str(lab.tester.home))


@contextlib.contextmanager
def damaged(lab, pattern, is_lost=False):
    """As damage_the_repository() of test_life.py."""
    file = max(lab.repository.path.glob(pattern), key=os.path.getsize)
    content = file.read_bytes()
    if is_lost:
        file.unlink()
    else:
        os.truncate(file, len(content) // 2)
    try:
        yield
    finally:
        file.write_bytes(content)
        own_by_postgres(file)


def test_bad_input_is_refused_and_is_no_result(lab):
    for words, error in [
        (("--sql", "/nowhere.sql"), "/nowhere.sql"),
        (checks(lab, " \n"), "is empty"),
        (checks(lab, "SELECT 1;\n\\set a 1", "psql.sql"), 'psql.sql": line 2 has a backslash'),
        (checks(lab, "-- SELECT true", "comment.sql"), "has no statement"),
        (("--database", "shop"), "one for each --sql"),
        (("--scratch", "here"), "an absolute path"),
        (("--scratch", lab.tester.data / "base"), "which the cluster uses"),
        (("--scratch", lab.repository.path), "must not be inside the repository"),
        (("--timeline", "0"), "a positive integer"),
        (("--stanza", "other"), "no result, because there is no backup yet"),
    ]:
        assert error in rehearse(lab, *words)
    assert not (lab.tester.raft / "backup-test.json").exists()
    for words in (("list", "--clean"), ("test", "--full"), ("test", "--clean", "--one-replica")):
        assert "Usage" in lab.ctl("backup", *words, on="n1", check=False).stderr


def test_a_lost_segment_is_a_warning_that_a_refusal_does_not_end(lab):
    with damaged(lab, f"archive/*/*/*/{lab.segment}-*", is_lost=True):
        assert f"a gap that starts at segment {lab.segment}" in rehearse(lab)
    with with_free_room(lab, 380):
        assert "not enough disk space" in rehearse(lab)
        said = lab.ctl("check", on=lab.tester.name, check=False).stdout
    assert "would be refused on this node" in said
    assert "--into on another volume" in said
    wait_for_findings(lab, failed="warning", refused="note")
    said = lab.ctl("check", "--details", on=lab.tester.name, check=False).stdout
    assert lab.segment in said
    assert "would be refused" not in said


def test_one_replica_restores_the_last_commit_and_each_view_shows_it(lab):
    for name in set(lab.nodes) - {lab.tester.name}:
        said = lab.ctl("backup", "test", "--one-replica", on=name).stdout
        assert f"leaves the test to {lab.tester.name}" in said
    assert "line 1" in rehearse(lab, "--one-replica", *checks(lab, "\\timing"))
    wait_for_findings(lab, failed="warning")
    sql = "SELECT count(*) = 2 FROM orders; SELECT 'f', 0; DROP TABLE orders -- Prüfung"
    said = rehearse(lab, "--one-replica", *checks(lab, sql), status=0)
    assert 'Reading from the database "template1"' in said
    assert lab.sql(None, "SELECT count(*) FROM orders") == [(2,)]
    tested = lab.wait_for(lambda: promise(lab).get("tested"), "the result")
    wait_for_findings(lab)
    assert (f"last successful restore test was at {tested['time']} on {lab.tester.name},"
            " and the restore took" in lab.ctl("list", on=lab.primary()).stdout)
    metrics = {line.split("{")[0]: line.split()[-1]
               for line in lab.rest(lab.primary(), "/metrics")[1].splitlines()}
    assert (int(metrics["pgbaton_backup_tested_timestamp_seconds"])
            == datetime.datetime.fromisoformat(tested["time"]).timestamp())
    seconds = float(metrics["pgbaton_backup_test_duration_seconds"])
    assert seconds == tested["duration_ms"] / 1000 > 0


def test_a_week_in_which_the_timer_is_refused_is_a_warning_that_names_another_machine(lab):
    def let_days_pass(days):
        file = lab.tester.raft / "backup-test.json"
        record = json.loads(file.read_text())
        for place, key in ((record, "passed_ms"), (record, "refused_since_ms"),
                           (record["refusal"], "at_ms")):
            if place.get(key):
                place[key] -= days * 86_400_000
        other = file.with_name("other.json")
        other.write_text(json.dumps(record))
        own_by_postgres(other)
        other.replace(file)

    def has_aged():
        tested = promise(lab).get("tested")
        last_week = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=6)
        return not tested or datetime.datetime.fromisoformat(tested["time"]) < last_week

    with with_free_room(lab, 380):
        assert "not enough disk space" in rehearse(lab, "--one-replica")
        wait_for_findings(lab, refused="note")
        let_days_pass(7)
        lab.wait_for(has_aged, "the age of the last pass")
        assert "not enough disk space" in rehearse(lab, "--one-replica")
    wait_for_findings(lab, refused="note", overdue="warning")
    assert "a machine outside the cluster" in " ".join(lab.ctl("list", check=False).stdout.split())
    let_days_pass(9)
    wait_for_findings(lab, refused="note")
    rehearse(lab, "--one-replica", status=0)
    wait_for_findings(lab)


@pytest.mark.parametrize("pattern", [
    "archive/*/*/*/{lab.segment}-*", "archive/*/*/*/{lab.last_segment}-*", "backup/*/*F/bundle/*"])
def test_a_file_that_is_cut_short_fails(lab, pattern):
    with damaged(lab, pattern.format(lab=lab)):
        assert "test failed, because the restore does not work" in rehearse(lab)


@pytest.mark.parametrize("sql, database, error", [
    ("SELECT true; SELECT false AS fine; SELECT true", "postgres", 'statement 2: "fine" is false'),
    ("VALUES (1), (NULL)", "postgres", "is NULL in row 2"),
    ("SELECT true; SELECT true WHERE false", "postgres", "the query returned no rows"),
    ("SELECT true; SELECT n < 3 FROM generate_series(1, 5) n", "postgres", "false in row 3"),
    ("SELECT 1 / (3 - n) FROM generate_series(1, 5) n", "postgres", "division by zero"),
    ("SELECT true", "shopp", 'database "shopp" does not exist'),
    ("SELECT true", "brand_new", "only what was archived"),
    ("SELECT item::int FROM orders", "postgres", '"secret"'),
])
def test_a_check_that_does_not_hold_fails(lab, sql, database, error):
    assert error in rehearse(lab, *checks(lab, sql), "--database", database)
    lab.wait_for(lambda: error in lab.ctl("check", "--details", check=False).stdout, "the detail")
    wait_for_findings(lab, failed="warning")
    assert error not in lab.ctl("check", check=False).stdout


def test_a_large_result_takes_no_memory(lab):
    """The last statement reads the peak of the process that has got the 800 MB."""
    sql = f"""SELECT true; SELECT repeat('x', 100000) FROM generate_series(1, 8000);
        CREATE TABLE peaks (kilobytes int);
        COPY peaks FROM PROGRAM 'for pid in $(pgrep -f {lab.dir}/checks[.]sql); do
            awk ''/^VmHWM/ {{print $2}}'' /proc/$pid/status; done';
        SELECT max(kilobytes) < 500000 AS is_small FROM peaks"""
    rehearse(lab, *checks(lab, sql), status=0)


def test_it_runs_alone_at_a_low_priority_and_gives_up_before_the_disk_is_full(lab):
    with in_its_checks(lab) as process:
        pid = (lab.tester.home / COPY / "data/postmaster.pid").read_text().split()[0]
        assert int(pid) in programs_of_the_copy(lab)
        assert os.getpriority(os.PRIO_PROCESS, int(pid)) >= 10
        assert "prio 7" in subprocess.check_output(["ionice", "-p", pid], text=True)
        for words in ((), ("--clean",)):
            second = lab.ctl("backup", "test", *words, on=lab.tester.name, check=False)
            assert "another `backup test`" in second.stderr
        with with_free_room(lab, 200):
            assert "no result, because there is not enough disk space" in finish(lab, process, 1)


@pytest.mark.parametrize("command", ["restore", "archive-get"])
def test_a_stop_ends_it_while_the_repository_hangs(lab, command):
    def hangs():
        pids = ",".join(map(str, [process.pid, *programs_of_the_copy(lab)]))
        lines = subprocess.check_output(["ps", "-ww", "-o", "args=", "-p", pids], text=True)
        return f" {command}" in lines

    (lab.tester.home / "hang").write_text(f" {command}")
    with started(lab) as process:
        lab.wait_for(hangs, command)
        process.terminate()
        assert "no result, because it was stopped" in finish(lab, process, 1)
    (lab.tester.home / "hang").unlink()


@pytest.mark.parametrize("words", [("--clean",), ()])
def test_what_a_killed_test_has_left_elsewhere_is_removed(lab, words):
    other = lab.tester.home / "it's elsewhere"
    other.mkdir()
    own_by_postgres(other)
    with in_its_checks(lab, "--scratch", other) as process:
        process.send_signal(signal.SIGKILL)
        process.communicate(timeout=PATIENCE)
    assert programs_of_the_copy(lab)
    assert "which was left by an earlier test" in rehearse(lab, *words, status=0)
    other.rmdir()


def test_a_machine_that_is_no_node_needs_only_to_read_the_repository(lab):
    home, view = lab.dir / "home", lab.dir / "read-only"
    home.mkdir()
    view.mkdir()
    net.mount_memory(home, VOLUME_MIB)
    own_by_postgres(home)
    net.run("mount", "--bind", "-o", "ro", str(lab.repository.path), str(view))
    net.run("install", str(BUILD / "pgbatonctl"), str(home))
    command = [*AS_POSTGRES, home / "pgbatonctl", "-c", "/dev/null", "backup", "test",
               "--stanza", "demo", "--repository", view, "--scratch", home,
               *checks(lab, "SELECT count(*) = 2 FROM orders")]
    environment = {**clean_environment(), "HOME": str(home), "PGBACKREST_CONFIG": "/dev/null"}
    assert lab.net.popen("client", command, env=environment).wait(5 * PATIENCE) == 0
    assert sorted(os.listdir(home)) == ["backup-test.lock", "pgbatonctl"]


def test_a_repository_that_has_become_empty_fails(lab):
    net.mount_memory(lab.repository.path, 1)
    try:
        assert "test failed, because the backups are missing" in rehearse(lab)
    finally:
        net.run("umount", "--lazy", str(lab.repository.path))


def test_a_damaged_result_is_named_and_replaced(lab):
    (lab.tester.raft / "backup-test.json").write_text('{"place": []}')
    wait_for_findings(lab, unreadable="note")
    assert "cannot write to" in rehearse(lab, "--scratch", lab.dir / "missing")
    wait_for_findings(lab, refused="note")


def test_it_borrows_no_history_from_the_node(lab):
    lab.patch_config({"pause": False})
    old = lab.primary()
    lab.wait_for(lambda: not lab.ctl("switchover", "--force", check=False).returncode, "a change")
    lab.wait_for_another_primary(old)
    lab.wait_until_healthy()
    lab.patch_config({"pause": True})
    archive_a_segment(lab, lab.repository)
    with damaged(lab, "archive/*/*/*.history", is_lost=True):
        assert "test failed" in rehearse(lab)
    assert "follows timeline 2" in rehearse(lab, status=0)


def test_a_tablespace_stays_in_the_copy_and_check_names_its_mount_point(lab):
    primary = lab.primary()
    for name in lab.replicas():  # They would replay into the same directory.
        lab.sql(name, "SELECT pg_wal_replay_pause()")
    place = lab.dir / "space"
    place.mkdir()
    net.mount_memory(place, 50)
    own_by_postgres(place)
    lab.sql(None, f"CREATE TABLESPACE space LOCATION '{place}'")
    lab.sql(None, "ALTER TABLE orders SET TABLESPACE space")
    archive_a_segment(lab, lab.repository)
    assert "was created after the backup" in rehearse(lab)
    lab.wait_for(lambda: not lab.ctl("backup", "now", on=primary, check=False).returncode,
                 "a backup")
    files = sorted(place.rglob("*"))
    rehearse(lab, *checks(lab, "CREATE TABLE more TABLESPACE space AS TABLE orders"), status=0)
    assert sorted(place.rglob("*")) == files
    assert "which is a mount point" in lab.ctl("check", on=primary, check=False).stdout


def test_an_older_backup_does_not_hide_a_damaged_one(lab):
    words = ("backup", "now", "--full")
    lab.wait_for(lambda: not lab.ctl(*words, on=lab.primary(), check=False).returncode, "a backup")
    *_, older, newest = lab.repository.labels()
    with damaged(lab, f"backup/*/{newest}/bundle/*"):
        assert f"{newest} cannot be restored, although {older} still can" in rehearse(lab)
        assert lab.ctl("backup", "verify", on=lab.primary(), check=False).returncode == 1
        assert "test failed, because the newest backup is damaged" in rehearse(lab)
