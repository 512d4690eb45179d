"""Restores with an old pgBackRest, and what counts if the calls of a restore cannot read a backup.

A wrapper takes from the installed program what Ubuntu 22.04's 2.37 lacks. With PG and PATH the
same tests run with a real old one.
"""

import contextlib
import re
import shutil

import pytest

import large_archive
import shipped
from empty_machine import empty_machines
from one_table_helpers import (
    COPY, ELSEWHERE, HOME, ask_copy, back_up, copy, drops, psql, restore, run)
from quick_start import QuickStartLab
from repository import archive_a_segment, least_version, own_major, skip_unless_it_knows_postgresql
from windows import promise

pytestmark = pytest.mark.rotates

ODD = '[a]={"b"}, c (1)'
COLD = f'{HOME}/cold "1"'

# It calls itself the oldest version that can back up this PostgreSQL. While the file `refuses`
# has a number, that is the exit status of each call for a manifest. The test may write or remove
# that file at any moment, so the wrapper reads it only once.
WRAPPER = r"""#!/bin/sh
fail() {{ echo "ERROR: [0$1]: $2" >&2; exit "$1"; }}
case "$*" in
version) exec echo pgBackRest 2.{version} ;;
*--set=*json\ info) fail 27 "option 'set' is currently only valid for text output" ;;
*json\ info)
    said=$({program} "$@") || exit
    printf '%s\n' "$said" | sed 's/"lsn":{{[^}}]*}},//g'
    exit ;;
*annotat* | *\ verify) [ {version} -ge 41 ] || fail 31 "invalid option" ;;
*backup.manifest*)
    status=$(cat {refuses} 2>/dev/null)
    [ -z "$status" ] || fail "$status" "the test refuses this" ;;
esac
exec {program} "$@"
"""


def make_old(programs, refuses):
    (programs / "pgbackrest").write_text(WRAPPER.format(
        program=shutil.which("pgbackrest"), version=least_version(own_major()), refuses=refuses))
    (programs / "pgbackrest").chmod(0o755)


def test_a_machine_that_is_no_node_finds_the_size_of_a_segment():
    skip_unless_it_knows_postgresql()
    with empty_machines(["n1"], starts_daemons=False) as machines:
        machine, data = machines["n1"], large_archive.DATA
        shipped.prepare_machine(machine)
        large_archive.run(machine, "initdb", "--no-sync", "--auth=trust", "--wal-segsize=1", data)
        with (machine.root / data[1:] / "postgresql.conf").open("a") as file:
            file.write(f"archive_mode=on\narchive_command='{large_archive.TOOL} archive-push %p'\n")
        large_archive.back_up(machine, "full", "CREATE TABLE later ()")
        control = large_archive.run(machine, "pg_controldata", data)
        lsn = re.search(r"Latest checkpoint location: +(\S+)", control)[1]
        make_old(machine.programs, machine.root / "refuses")
        said = restore(machine, "--check", "--to", lsn, "--into", COPY,
                       "--stanza", "ha", "--repository", shipped.BACKUP)
        assert "The restore uses backup" in said


def make_places(lab):
    for node in lab.nodes.values():
        run(node.machine, "install", "-d", "-o", "postgres", COLD)


@pytest.fixture(name="lab", scope="module")
def cluster_with_an_old_pgbackrest():
    skip_unless_it_knows_postgresql()
    with QuickStartLab() as lab:
        lab.refuses = lab.dir / "refuses"
        make_old(lab.programs, lab.refuses)
        lab.set_up()
        lab.machine = lab.node(lab.wait_for_primary()).machine
        lab.wait_for(lab.repository.backups, "the first backup")
        make_places(lab)
        psql(lab.machine, "postgres", f"CREATE TABLESPACE cold LOCATION '{COLD}'")
        psql(lab.machine, "postgres", 'CREATE DATABASE "%s"' % ODD.replace('"', '""'))
        lab.sql(None, "CREATE TABLE story TABLESPACE cold AS SELECT 1 AS i")
        back_up(lab)
        lab.sql(None, "INSERT INTO story VALUES (2)")
        lab.lsn = lab.sql(None, "SELECT pg_current_wal_insert_lsn()::text")[0][0]
        lab.sql(None, "INSERT INTO story VALUES (3)")
        back_up(lab)
        archive_a_segment(lab, lab.repository)
        yield lab


def total(machine):
    return int(ask_copy(machine, "postgres", "SELECT sum(i) FROM story"))


def listed(lab):
    return lab.ctl("list").stdout


def look_again(lab, words):
    lab.ctl("reload", "--force")
    return lab.wait_for(lambda: words in (said := listed(lab)) and said, f'"{words}" in the list')


@contextlib.contextmanager
def without(lab, label, *names):
    paths = [lab.repository.path / "backup/demo" / label / name for name in names]
    for path in paths:
        path.rename(f"{path}.aside")
    try:
        yield
    finally:
        for path in paths:
            path.with_name(f"{path.name}.aside").rename(path)


def test_a_copy_begins_before_its_lsn_and_has_its_own_tablespace(lab):
    with copy(lab.machine, lab.lsn):
        assert total(lab.machine) == 1 + 2
        place = "SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname = 'cold'"
        assert COLD not in ask_copy(lab.machine, "postgres", place)


def test_a_backup_counts_only_if_a_restore_can_read_it(lab):
    labels = lab.repository.labels()
    look_again(lab, "You can restore to any time")
    lab.refuses.write_text("31")
    try:
        assert "the test refuses this" in look_again(lab, "No restore is possible")
        said = restore(lab.machine, "--to", "latest", "--into", COPY, status=1)
        assert f"the backup {labels[-1]} cannot be read" in said and "the test refuses" in said
    finally:
        lab.refuses.unlink()
    assert "damaged" not in look_again(lab, "You can restore to any time")
    assert lab.repository.labels() == labels


def test_a_repository_that_is_away_makes_no_backup_unreadable(lab):
    look_again(lab, "You can restore to any time")
    lab.refuses.write_text("49")
    try:
        assert "You can restore to any time" in look_again(lab, "the test refuses this")
    finally:
        lab.refuses.unlink()


def test_the_windows_begin_with_the_oldest_backup_that_can_be_read(lab):
    def beginning():
        return [window["from"] for window in promise(lab).get("windows", [])][:1]

    def is_noted():
        said = lab.ctl("check", check=False).stdout
        return f"the backup {oldest} cannot be read for a restore" in said

    oldest = lab.repository.labels()[0]
    look_again(lab, "You can restore to any time")
    lab.wait_for(lambda: not is_noted(), "the end of what the tests before have caused")
    before = beginning()
    with without(lab, oldest, "backup.manifest", "backup.manifest.copy"):
        lab.ctl("reload", "--force")
        lab.wait_for(lambda: beginning() > before, "a later beginning")
        lab.wait_for(is_noted, "the note")
    lab.wait_for(lambda: beginning() == before, "the old beginning")


def test_the_copy_of_a_manifest_and_then_an_older_backup_take_its_place(lab):
    newest = lab.repository.labels()[-1]
    with without(lab, newest, "backup.manifest"):
        with copy(lab.machine, "latest") as said:
            assert f"The restore uses backup {newest}" in said
        with without(lab, newest, "backup.manifest.copy"):
            with copy(lab.machine, "latest") as said:
                assert f"the backup {newest} cannot be read" in said
                assert total(lab.machine) == 1 + 2 + 3
            said = run(lab.machine, "pgbatonctl", "backup", "test", status=1)
            assert "only an older backup can be read" in said


def test_one_database_and_the_drops_come_to_a_machine_that_is_no_node(lab):
    spare = lab.make_empty_machine()
    psql(lab.machine, f"dbname='{ODD}'",
         "CREATE TABLE gone (); COMMIT; DROP TABLE gone")
    archive_a_segment(lab, lab.repository)
    said = restore(spare, "--list-drops", "--since", "2020-01-01 00:00+00", *ELSEWHERE)
    assert ODD in [drop.database for drop in drops(said)], said
    for database in (ODD, "postgres"):
        with copy(spare, "latest", "--database", database, *ELSEWHERE) as said:
            assert re.search(r"the restore fetches \d+ MB", said) and total(spare) == 1 + 2 + 3


def test_the_restore_test_passes(lab):
    assert "the restore worked" in run(lab.machine, "pgbatonctl", "backup", "test")


def test_the_cluster_goes_back_and_is_made_anew_from_its_backups(lab):
    restore(lab.machine, "--to", lab.lsn, "--force")
    lab.wait_for_primary()
    lab.sql(None, "INSERT INTO story VALUES (10)")
    archive_a_segment(lab, lab.repository)
    for name in lab.nodes:
        lab.burn(name)
    make_places(lab)
    lab.set_up_from_backup()
    assert lab.sql(None, "SELECT sum(i) FROM story") == [(1 + 2 + 10,)]
