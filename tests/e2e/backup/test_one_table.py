"""A dropped table comes back without a known time, and a restore fetches only what it needs."""

import os
import pathlib
import re
import shutil
import signal

import pytest

import manual
from lab import PATIENCE
from one_table_helpers import (
    COPY, ELSEWHERE, HOME, ask_copy, back_up, copy, drops, psql, remove_copy, restore, run, shell)
from quick_start import QuickStartLab
from repository import AS_POSTGRES, archive_a_segment, skip_unless_it_knows_postgresql
from restore_exact_helpers import damaged, now

pytestmark = pytest.mark.rotates

PARTITIONS = "SELECT tableoid::regclass, count(*), sum(id) FROM orders GROUP BY 1 ORDER BY 3"
ORDERS = """
CREATE SCHEMA past;
CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE past."First Year" PARTITION OF orders FOR VALUES FROM (0) TO (100);
CREATE TABLE later PARTITION OF orders DEFAULT PARTITION BY HASH (id);
CREATE TABLE leaf PARTITION OF later FOR VALUES WITH (MODULUS 1, REMAINDER 0);
INSERT INTO orders SELECT generate_series(1, 500)"""


def write_segments(lab, count):
    """Each has one new row of the table `marks`. Returns their names."""
    names = []
    for _ in range(count):
        lab.sql(None, "INSERT INTO marks DEFAULT VALUES")
        names.append(lab.sql(None, "SELECT pg_walfile_name(pg_switch_wal())")[0][0])
    archive_a_segment(lab, lab.repository)
    return names


def has_all_marks(lab, machine):
    count = "SELECT count(*) FROM marks"
    return int(ask_copy(machine, "postgres", count)) == lab.sql(None, count)[0][0]


@pytest.fixture(name="lab", scope="module")
def cluster_with_two_databases():
    skip_unless_it_knows_postgresql()
    with QuickStartLab() as lab:
        lab.set_up()
        node = lab.node(lab.wait_for_primary()).machine
        lab.sql(None, "CREATE TABLE marks ()")
        for name in ("shop", "other"):
            lab.sql(None, f"CREATE DATABASE {name}")
            psql(node, name, ORDERS)
            psql(node, name, "VACUUM ANALYZE")  # Or autovacuum puts whole pages into the WAL.
        back_up(lab)
        lab.spare = lab.make_empty_machine()
        lab.spare.env.pop("TMPDIR", None)
        (lab.spare.root / "wrapper").mkdir()
        lab.spare.env["PATH"] = f"{lab.spare.root}/wrapper:{lab.spare.env['PATH']}"
        yield lab


@pytest.fixture(name="node")
def machine_of_the_primary(lab):
    return lab.node(lab.wait_for_primary()).machine


@pytest.fixture(name="spare")
def machine_that_is_no_node(lab):
    watch_calls(lab.spare)
    return lab.spare


def watch_calls(machine, before_batch=":"):
    (machine.root / HOME[1:] / "calls").unlink(missing_ok=True)
    program = machine.root / "wrapper/pgbackrest"
    program.write_text(f'#!/bin/sh\necho "$*" >>{HOME}/calls\n'
                       f'case "$*" in *archive-get:async*) {before_batch} ;; esac\n'
                       f'exec {shutil.which("pgbackrest")} "$@"\n')
    program.chmod(0o755)


def calls(machine):
    file = machine.root / HOME[1:] / "calls"
    return file.read_text() if file.exists() else ""


def assert_no_scratch_is_left(machine):
    used = set(re.findall(r"(?:/var)?/tmp/pgbaton\.\w+", calls(machine)))
    assert used and not [path for path in used if pathlib.Path(path).exists()]


def test_a_dropped_partitioned_table_comes_back_by_the_manual(lab, node):
    find, _, fetch, move, *_ = manual.blocks(
        manual.section("restore", "Get a table back from a copy"), "sh")
    psql(node, "shop", "INSERT INTO orders VALUES (501)")
    rows = psql(node, "shop", PARTITIONS)
    psql(node, "shop", "BEGIN; DROP TABLE orders; ROLLBACK")
    psql(node, "shop", "DROP TABLE orders")
    psql(node, "other", "TRUNCATE leaf")
    said = shell(node, find)
    found = [drop for drop in drops(said) if drop.database in ("shop", "other")]
    assert [drop[:2] for drop in found] == [("shop", "4"), ("other", "2")], said
    assert "VACUUM FULL" in said and "go back only to" in said

    said = shell(node, fetch.replace("0/5000060", found[0].lsn))
    whole, part = map(int, re.findall(r"(\d+) MB", said)[:2])
    assert part < whole
    shell(node, move)
    assert psql(node, "shop", PARTITIONS) == rows
    assert "invalid database" in ask_copy(node, "other", "SELECT", status=2)
    file = psql(node, "other", """SELECT pg_relation_filepath('past."First Year"')""")
    assert set((node.root / COPY[1:] / file).read_bytes()) == {0}
    lab.wait_for(lambda: ask_copy(node, "shop", "SHOW fsync") == "on", "a copy that syncs")
    assert not (node.root / COPY[1:] / "pg_wal/pgbaton.spool").exists()
    remove_copy(node)


def test_wrong_options_are_named(node):
    into = ("--to", "latest", "--into", COPY)
    for words, error in [
        (("--list-drops",), "--list-drops and --since together"),
        (("--list-drops", "--since", "latest"), '--since: "latest" is not a time'),
        (("--list-drops", "--since", "2099-01-01 00:00+00"), "--since: no archive can contain"),
        (("--list-drops", "--since", "2020-01-01", "03:00"), "in quotes"),
        (("--to", "latest", "--database", "shop"), "only for a copy"),
        ((*into, "--database", ""), "1 to 63 bytes"),
        ((*into, "--database", "shop", "--database", "other"), "specify one database"),
        ((*into, "--st", "a/b"), "--stanza:"),
        (("--do",), "no data kept from a restore"),
    ]:
        assert error in restore(node, *words, status=1)
    assert "is ambiguous" in restore(node, "--d", status=2)


def test_an_unknown_database_is_named_and_leaves_nothing(spare):
    said = restore(spare, "--to", "latest", "--into", COPY, "--database", "shpo", *ELSEWHERE,
                   status=1)
    assert said.index('no database "shpo"') < said.index("Restoring")
    assert "The databases were: other, postgres, shop" in said
    assert calls(spare).count("--db-exclude=") == 2 and not (spare.root / COPY[1:]).exists()


def test_a_machine_that_is_no_node_reads_each_segment_once(lab, spare):
    names = write_segments(lab, 8)
    with copy(spare, "latest", "--database", "postgres", *ELSEWHERE) as said:
        assert has_all_marks(lab, spare) and "one file at a time" not in said
    assert [calls(spare).count(name) for name in names[:-1]] == [1] * 7


def test_a_replay_goes_on_if_each_batch_fails(lab, spare):
    write_segments(lab, 8)
    watch_calls(spare, "exit 48")
    with copy(spare, "latest", *ELSEWHERE) as said:
        assert has_all_marks(lab, spare) and said.count("one file at a time") == 1
    assert f"--lock-path={COPY}/pg_wal/" in calls(spare)


@pytest.mark.parametrize("words", [("--to", "latest", "--into", COPY),
                                   ("--list-drops", "--since", "2020-01-01 00:00+00")])
def test_ctrl_c_ends_a_batch_that_hangs_and_leaves_nothing(lab, spare, words):
    write_segments(lab, 8)
    before = set(lab.net.pids(spare.name))
    watch_calls(spare, "sleep 300")
    process = spare.popen("pgbatonctl", "restore", *words, *ELSEWHERE)
    lab.wait_for(lambda: "archive-get:async" in calls(spare), "a batch")
    os.killpg(process.pid, signal.SIGINT)
    assert "interrupted" in process.communicate(timeout=PATIENCE)[0] and process.returncode == 1
    lab.wait_for(lambda: set(lab.net.pids(spare.name)) <= before, "the end of each process")
    assert not (spare.root / COPY[1:]).exists()
    if "--list-drops" in words:
        assert_no_scratch_is_left(spare)


def test_the_list_skips_early_wal_and_crosses_a_switchover(lab, node, spare):
    psql(node, "other", "TRUNCATE leaf")
    early = write_segments(lab, 24)
    since = now(lab)
    psql(node, "other", "VACUUM FULL leaf")
    [(last,)] = lab.sql(None, "SELECT pg_walfile_name(pg_current_wal_lsn())")
    lab.ctl("switchover", "--candidate", lab.replicas()[0], "--force")
    lab.wait_until_synchronous()
    lab.wait_for(lambda: lab.repository.has(last), "the segment that the next primary archives")
    lab.sql(None, "TRUNCATE marks")
    write_segments(lab, 2)
    found = drops(restore(spare, "--list-drops", "--since", since, *ELSEWHERE))
    assert [drop[:2] for drop in found] == [("other", "2"), ("postgres", "1")]
    assert sum(name in calls(spare) for name in early) < 12
    assert_no_scratch_is_left(spare)
    assert drops(restore(node, "--list-drops", "--since", since)) == found
    with copy(spare, "latest", *ELSEWHERE) as said:
        assert has_all_marks(lab, spare) and "one file at a time" not in said


def test_wal_that_waits_for_the_archive_fails_the_list_and_is_no_damage(lab, node):
    since = now(lab)
    write_segments(lab, 1)
    folder = max(lab.repository.path.glob("archive/*/*/0000000?00000000"))
    folder.chmod(0o550)
    try:
        said = restore(node, "--list-drops", "--since", since, status=1)
    finally:
        folder.chmod(0o750)
    assert "WAL is not archived yet" in said and "damage" not in said


def test_a_gap_fails_the_list_and_hides_no_later_drop(lab, spare):
    since = now(lab)
    lost = write_segments(lab, 3)[1]
    file = f"archive/*/*/*/{lost}-*"
    with damaged(lab, file, "garbage"):
        said = restore(spare, "--to", "latest", "--into", COPY, *ELSEWHERE, status=1)
        assert "missing or damaged" in said and not (spare.root / COPY[1:]).exists()
    back_up(lab)
    lab.sql(None, "TRUNCATE marks")
    write_segments(lab, 1)
    for text in (None, "garbage"):
        with damaged(lab, file, text):
            said = restore(spare, "--list-drops", "--since", since, *ELSEWHERE, status=1)
        assert f"{lost} is missing or damaged" in said and len(drops(said)) == 1


def test_a_younger_database_takes_all_and_a_dropped_one_comes_back(lab, node):
    rows = psql(node, "shop", PARTITIONS)
    former = psql(node, "other", PARTITIONS)
    since = now(lab)
    lab.sql(None, "DROP DATABASE other")
    for name, fetches in (("young", 1), ("other", 2)):
        lab.sql(None, f"CREATE DATABASE {name} TEMPLATE shop")
        with copy(node, "latest", "--database", name) as said:
            assert "includes all databases" in said
            assert said.count("Restoring the") == fetches
            assert ask_copy(node, name, PARTITIONS) == ask_copy(node, "shop", PARTITIONS) == rows
    [drop] = drops(restore(node, "--list-drops", "--since", since))
    assert drop[:2] == ("other", "all")
    with copy(node, drop.lsn, "--database", "other"):
        assert ask_copy(node, "other", PARTITIONS) == former


def test_a_database_that_was_dropped_during_the_backup_spoils_no_restore(lab, node, spare):
    """Such a backup lists the database, and lacks the files that were removed before their turn."""
    lab.sql(None, "CREATE DATABASE nightly")
    [(oid,)] = lab.sql(None, "SELECT oid FROM pg_database WHERE datname = 'nightly'")
    (lab.node(lab.primary()).data / f"base/{oid}/PG_VERSION").unlink()
    back_up(lab)
    write_segments(lab, 1)
    since = now(lab)
    lab.sql(None, "DROP DATABASE nightly")
    lab.sql(None, "CREATE DATABASE nightly TEMPLATE shop")
    write_segments(lab, 1)
    [drop] = drops(restore(spare, "--list-drops", "--since", since, *ELSEWHERE))
    assert drop[:2] == ("nightly", "all")
    with copy(node, "latest", "--database", "nightly"):
        assert ask_copy(node, "nightly", PARTITIONS) == psql(node, "shop", PARTITIONS)


def test_a_machine_that_is_no_node_stops_before_a_new_tablespace(lab, spare):
    for machine in (spare, *(each.machine for each in lab.nodes.values())):
        run(machine, *AS_POSTGRES, "mkdir", f"{HOME}/far")
    write_segments(lab, 4)
    lab.sql(None, "INSERT INTO marks DEFAULT VALUES")
    moment = now(lab)
    lab.sql(None, f"CREATE TABLESPACE far LOCATION '{HOME}/far'")
    later = now(lab)
    lab.sql(None, "CREATE TABLE distant () TABLESPACE far")
    archive_a_segment(lab, lab.repository)
    with copy(spare, moment, *ELSEWHERE) as said:
        assert has_all_marks(lab, spare) and said.count("Restoring the") == 1
    said = restore(spare, "--to", later, "--into", COPY, *ELSEWHERE, status=1)
    assert "was created after the backup" in said and not os.listdir(spare.root / HOME[1:] / "far")
