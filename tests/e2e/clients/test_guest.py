"""What the daemon does inside PostgreSQL does not disturb the programs around it."""

import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from lab import POSTGRES_PROGRAMS, BareLab, own_by_postgres
from release import Release, install

pytestmark = pytest.mark.rotates

PLACEHOLDER = "__patroni_strict_sync_replica_placeholder__"
SLOT = "SELECT slot_name FROM pg_replication_slots WHERE confirmed_flush_lsn IS NOT NULL"

# It has the habit of `wal-g wal-fetch`: a process stays behind, and its files come and go.
FETCH = """#!/bin/sh
cp {archive}/"$1" "$2" 2>/dev/null || exit 1
[ "$WALG_DOWNLOAD_CONCURRENCY" = 1 ] && exit
place=${{WALG_PREFETCH_DIR:-$(dirname "$2")}}/.wal-g/prefetch
mkdir -p "$place" && touch "$place/0" || exit 0
for i in $(seq 1000); do mv "$place/$((i - 1))" "$place/$i" || break; done >/dev/null 2>&1 &
"""


def has_pgaudit():
    folder = subprocess.check_output([POSTGRES_PROGRAMS / "pg_config", "--pkglibdir"], text=True)
    return pathlib.Path(folder.strip(), "pgaudit.so").exists()


@pytest.fixture(name="lab", scope="module")
def watched_lab():
    with BareLab(dcs={"postgresql": {"parameters": {"wal_level": "logical"}}}) as lab:
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"parameters": {
                "shared_preload_libraries": "pg_stat_statements" + ",pgaudit" * has_pgaudit(),
                "pgaudit.log": "all",
                "logging_collector": "on",
                "log_directory": str(node.home),
                "log_filename": "server.log",
                "log_line_prefix": "%a: ",
            }}})
        lab.start()
        lab.wait_until_healthy()
        lab.sql(lab.primary(), "CREATE EXTENSION pg_stat_statements")
        yield lab


def test_the_polling_is_in_no_statistics(lab):
    polling = "SELECT query FROM pg_stat_statements WHERE query ~ 'wal_[s]enders|archive_[s]tatus'"
    assert lab.sql(lab.primary(), polling) == []


def test_the_audit_log_has_the_new_roles_and_none_of_the_polling(lab):
    def audited():
        return [line for node in lab.nodes.values()
                for line in (node.home / "server.log").read_text().splitlines()
                if line.startswith("pgbaton: LOG:  AUDIT")]

    if not has_pgaudit():
        pytest.skip(f"{POSTGRES_PROGRAMS} has no pgaudit")
    before = audited()
    assert any(",ROLE,CREATE ROLE," in line for line in before)
    lab.wait_while(lambda: audited() == before, 2, "the audit log stays as it is")


def test_no_hash_of_a_password_is_in_the_statistics_or_in_a_log(lab):
    """The bootstrap has made the roles, and `repair` sends what `rotate` sends."""
    primary = lab.primary()
    lab.ctl("secrets", "repair", on=primary)
    for name, node in lab.nodes.items():
        assert "SCRAM-SHA-256$" not in (node.home / "server.log").read_text(), name
    assert lab.sql(primary, "SELECT query FROM pg_stat_statements WHERE query ~ 'PASS[W]ORD'") == []
    if has_pgaudit():
        log = lab.node(primary).home / "server.log"
        lab.wait_for(lambda: any(line.startswith("pgbatonctl: ") and ",ROLE,ALTER ROLE," in line
                                 for line in log.read_text().splitlines()), "the audit's line")


def test_neither_a_connector_nor_an_event_trigger_sees_a_switchover(lab):
    old = lab.primary()
    lab.sql(old, "CREATE SEQUENCE fired; CREATE FUNCTION note() RETURNS event_trigger"
            " LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('public.fired'); END $$;"
            " CREATE EVENT TRIGGER note ON ddl_command_start EXECUTE FUNCTION note();"
            " ALTER EVENT TRIGGER note ENABLE ALWAYS")
    slot = {"type": "logical", "database": "postgres", "plugin": "test_decoding"}
    lab.patch_config({"slots": {"connector": slot}})
    lab.wait_for(lambda: lab.sql(old, SLOT), "the slot")
    lab.patch_config({"synchronous_mode": "quorum"})
    lab.wait_until_synchronous()
    new = lab.replicas()[0]
    lab.wait_for(lambda: lab.try_sql(new, SLOT) and "problem" not in lab.members()[new], "a copy")
    lab.wait_until_healthy()
    lab.ctl("switchover", "--candidate", new, "--force")
    lab.wait_until_healthy()
    lab.sql(new, "SELECT pg_logical_emit_message(true, 'heartbeat', '')")
    messages = lab.sql(new, "SELECT data FROM pg_logical_slot_peek_changes('connector', NULL, NULL)"
                       " WHERE data ~ '^message'")
    assert len(messages) == 1 and "heartbeat" in messages[0][0], messages
    assert lab.sql(new, "SELECT is_called FROM fired") == [(False,)]
    lab.patch_config({"synchronous_mode": None, "slots": None})


def test_a_restore_command_that_prefetches_does_not_break_a_rewind(lab):
    """The command sets the number of downloads itself, as envdir does."""
    lab.wait_until_healthy()
    old, archive = lab.node(lab.primary()), lab.dir / "archive"
    archive.mkdir()
    own_by_postgres(archive)
    fetch = lab.dir / "fetch"
    fetch.write_text(FETCH.format(archive=archive))
    fetch.chmod(0o755)
    lab.sql(old.name, "CHECKPOINT")
    needed = lab.sql(old.name, "SELECT pg_walfile_name(pg_switch_wal() - 1)")[0][0]
    lab.sql(old.name, "CREATE TABLE everywhere ()")
    lab.wait_until_replicated()
    for pid, in lab.sql(old.name, "SELECT pid FROM pg_stat_replication"):
        os.kill(pid, signal.SIGSTOP)
    lab.sql(old.name, "SET synchronous_commit = local; CREATE TABLE only_here ()")
    lab.sql(old.name, "CHECKPOINT")
    lab.kill_node(old.name)
    shutil.move(old.data / "pg_wal" / needed, archive)
    own_by_postgres(archive / needed)
    old.change_settings({"postgresql": {"recovery_conf": {
        "restore_command": f"WALG_DOWNLOAD_CONCURRENCY=10 {fetch} %f %p"}}})
    lab.wait_for_another_primary(old.name)
    start = len(old.log.read_text())
    lab.start(old.name)
    lab.wait_until_healthy()
    log = old.log.read_text()[start:]
    assert 'action="rewind" done' in log and "pg_rewind failed" not in log
    assert [report["transactions"] for report in lost_reports(old)] == ["1"]


def lost_reports(node):
    return [dict(line.split(": ", 1) for line in path.read_text().splitlines())
            for path in node.home.glob("data.lost/*/report")]


def test_strict_mode_without_a_replica_has_patronis_name_even_after_a_release():
    def wait_for_names(names):
        query = "SHOW synchronous_standby_names"
        lab.wait_for(lambda: lab.try_sql("n1", query) == [(names,)], names)

    with Release("8b6b8be8").lab(names=("n1",)) as lab:
        lab.start()
        lab.wait_for_primary()
        lab.patch_config({"synchronous_mode": True, "synchronous_mode_strict": True})
        wait_for_names('"not_primary"')
        server = lab.node("n1").postmaster()
        lab.ctl("pause", "--wait")
        lab.stop_daemon("n1")
        install(lab, "n1")
        lab.start()
        lab.wait_for_primary()
        lab.ctl("resume")
        wait_for_names(PLACEHOLDER)
        lab.patch_config({"synchronous_mode": "quorum"})
        wait_for_names(f"ANY 1 ({PLACEHOLDER})")
        assert lab.node("n1").postmaster() == server
        log = lab.node("n1").log.read_text()
        assert "the change is reverted" not in log and "acknowledged without a standby" not in log
