"""A primary that wrote what nobody else has comes back by rewinding, not by a new copy."""

import contextlib
import json
import os
import re
import signal
import subprocess

import psycopg2
import pytest

import net
from lab import ASYNC, POSTGRES_PORT, POSTGRES_PROGRAMS, BareLab, dsn, own_by_postgres
from rejoin_helpers import diverge, inodes

IS_BARE = True
DCS = ASYNC


def test_a_primary_with_wal_of_its_own_is_rewound(lab):
    old, new, inside, alone = diverge(lab)
    before = inodes(lab.nodes[old])

    lab.net.heal()
    lab.wait_until_healthy()
    assert lab.primary() == new
    assert lab.timeline(old) == lab.timeline(new)

    kept = [path for path, inode in inodes(lab.nodes[old]).items() if before.get(path) == inode]
    assert len(kept) > 0.9 * len(before), "the data directory was copied anew"

    # What only the old one had is gone everywhere; what the new one has, it has too.
    query = "SELECT count(*) FROM probe WHERE writer = %s AND id = ANY(%s)"
    for name in lab.nodes:
        assert lab.sql(name, query, inside.writer, alone) == [(0,)]
        lab.wait_for(
            lambda: lab.sql(name, "SELECT count(*) >= 1000 FROM elsewhere") == [(True,)],
            f"the rows of the new primary on {name}",
        )

    # The report names them all, and the WAL is there for whoever wants to have them back.
    reports = json.loads(lab.ctl("lost", "-f", "json", check=False).stdout)
    report = next(r for r in reports if r["member"] == old and r["transactions"] >= len(alone))
    assert report["wal_kept"]
    kept = max((lab.nodes[old].data.parent / f"{lab.nodes[old].data.name}.lost").iterdir())
    assert list(kept.glob("0000*"))
    # A commit like those of the daemon is not among them.
    listed = (kept / "transactions").read_text()
    assert "desc: MESSAGE" in listed or lab.sql(new, "SHOW server_version_num") < [("14",)]
    assert report["transactions"] == listed.count("desc: COMMIT") - listed.count("desc: MESSAGE")


@pytest.mark.rotates
@pytest.mark.parametrize("options", ["ro", "size=4k"], ids=["read-only", "full"])
def test_lost_transactions_are_reported_although_their_directory_takes_nothing(lab, options):
    old, _, _, _ = diverge(lab)
    folder = lab.nodes[old].data.with_name(f"{lab.nodes[old].data.name}.lost")
    folder.mkdir(exist_ok=True)
    own_by_postgres(folder)

    def count_spare():
        reports = json.loads(lab.ctl("lost", "-f", "json", check=False).stdout)
        return sum(r["directory"].startswith(str(lab.nodes[old].raft)) for r in reports)

    before = len(list(lab.nodes[old].raft.glob("lost/*")))
    net.run("mount", "-t", "tmpfs", "-o", options, "tmpfs", str(folder))
    try:
        lab.kill_daemon(old)  # The next one sees the volume.
        lab.net.heal()
        lab.start(old)
        lab.wait_until_healthy()
        assert count_spare() == before + 1
    finally:
        net.run("umount", str(folder))


def test_a_server_is_killed_if_other_files_are_mounted_over_its_own(lab):
    """It would write its control file into them, and then they would skip WAL."""
    name = lab.replicas()[0]
    node = lab.nodes[name]
    late = node.dir / "late"
    (late / "global").mkdir(parents=True)
    (late / "global/pg_control").write_text("of the real database")
    os.utime(late / "global/pg_control", (1, 1))
    own_by_postgres(late)
    postmaster = node.postmaster()
    net.run("mount", "--bind", str(late), str(node.data))
    try:
        lab.wait_for(lambda: not os.path.exists(f"/proc/{postmaster}"), "the end of the server")
        lab.wait_for(lambda: "a different data directory was mounted or copied"
                     in node.log.read_text(), "the reason")
        lab.wait_for(lambda: "cannot be used" in lab.ctl("list").stdout, "a look at the new files")
    finally:
        net.run("umount", "--lazy", str(node.data))
    assert (late / "global/pg_control").read_text() == "of the real database"
    lab.wait_until_healthy()


@pytest.mark.rotates
def test_a_copy_that_is_put_in_the_place_of_a_running_replica_is_not_started_as_it_is(lab):
    name = lab.replicas()[0]
    node = lab.nodes[name]
    copy, old = node.data.with_name("copy"), node.data.with_name("old")
    subprocess.run(["cp", "-a", node.data, copy], check=False)  # Some files may vanish meanwhile.
    node.data.rename(old)
    copy.rename(node.data)
    lab.wait_for(lambda: "must not be started" in node.log.read_text(), "a word about the copy")
    lab.ctl("reinit", "demo", name, "--force", "--wait")
    lab.wait_until_healthy()


@pytest.mark.rotates
def test_a_database_that_was_copied_meanwhile_has_its_rows_on_the_old_primary(lab):
    def sql(name, database, query):
        with lab.net.inside("client"):
            connection = psycopg2.connect(dsn(lab.node(name).address), dbname=database)
        with contextlib.closing(connection):
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(query)
            return cursor.description and cursor.fetchall()

    sql(lab.primary(), "template1", "CREATE TABLE copied AS SELECT 1")
    lab.sql(lab.primary(), "CHECKPOINT")
    lab.wait_until_replicated()
    old, new, _, _ = diverge(lab)
    version = int(lab.sql(new, "SHOW server_version_num")[0][0])
    lab.sql(new, "CREATE DATABASE copy" + (" STRATEGY file_copy" if version >= 150000 else ""))
    sql(new, "template1", "DROP TABLE copied")
    lab.sql(new, "CHECKPOINT")
    lab.net.heal()
    lab.wait_until_healthy()
    lab.wait_until_replicated(replayed=True)
    assert sql(old, "copy", "TABLE copied") == [(1,)]
    lab.sql(new, "DROP DATABASE copy")


@pytest.mark.rotates
def test_the_recovery_before_a_rewind_keeps_the_wal_since_the_last_checkpoint():
    with BareLab(dcs=ASYNC | {"postgresql": {"use_slots": False}}) as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        lab.sql(old, "CREATE TABLE rows (); CHECKPOINT")
        for _ in range(10):  # More than wal_keep_size.
            lab.sql(old, "INSERT INTO rows DEFAULT VALUES; SELECT pg_switch_wal()")
            lab.wait_until_replicated()
        for name in lab.replicas():
            lab.net.cut_port(old, name, 5432)
        lab.sql(old, "INSERT INTO rows DEFAULT VALUES")
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        lab.net.heal()
        lab.start(old)
        lab.wait_until_healthy()


def test_a_rewound_node_can_become_primary_again(lab):
    old, new, _, _ = diverge(lab)
    lab.net.heal()
    lab.wait_until_healthy()
    body = {"leader": new, "candidate": old}
    status, text = lab.rest(new, "/switchover", "POST", body)
    assert status == 200, text
    lab.wait_until_healthy()
    assert lab.primary() == old


@pytest.mark.rotates
def test_replicas_that_get_damaged_wal_from_the_primary_say_what_helps(lab):
    """Each new session makes the deleted segment anew, with zeros before its own records."""
    primary = lab.primary()
    lab.sql(primary, "CREATE TABLE holed AS SELECT generate_series(1, 3000) AS n")
    lab.wait_until_replicated(replayed=True)
    senders = [pid for (pid,) in lab.sql(primary, "SELECT pid FROM pg_stat_replication")]
    for sender in senders:
        os.kill(sender, signal.SIGSTOP)
    lab.sql(primary, "INSERT INTO holed SELECT generate_series(1, 30000)")
    [(segment,)] = lab.sql(primary, "SELECT pg_walfile_name(pg_current_wal_lsn())")
    (lab.nodes[primary].data / "pg_wal" / segment).unlink()
    lab.sql(primary, "INSERT INTO holed VALUES (0)")
    lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    for sender in senders:
        os.kill(sender, signal.SIGCONT)
    lab.wait_for(lambda: lab.ctl("list").stdout.count("cannot replay WAL") == 2, "a word about it")
    lab.sql(primary, "CHECKPOINT")
    for name in lab.replicas():
        lab.ctl("reinit", "demo", name, "--force")
        lab.wait_for(lambda: lab.try_sql(name, "SELECT count(*) FROM holed") == [(33001,)], name)
    lab.wait_until_healthy()


def test_a_standby_whose_data_is_gone_is_cloned_again(lab):
    name = lab.replicas()[0]
    node = lab.nodes[name]
    lab.kill_node(name)
    for path in sorted(node.data.rglob("*"), reverse=True):
        path.rmdir() if path.is_dir() and not path.is_symlink() else path.unlink()
    lab.start(name)
    lab.wait_until_healthy()
    assert lab.sql(name, "SELECT pg_is_in_recovery()") == [(True,)]


def test_a_replica_is_built_anew_when_asked_to(lab):
    name = lab.replicas()[0]
    node = lab.nodes[name]
    # Inode numbers are handed out again; a clone takes only what the primary has.
    left = node.data / "left_from_before"
    left.write_text("")
    postmaster = node.postmaster()
    status, text = lab.rest(name, "/reinitialize", "POST", {"force": True})
    assert (status, text) == (200, "reinitialize started")
    lab.wait_for(lambda: node.postmaster() not in (None, postmaster), "another postmaster")
    lab.wait_until_healthy()
    assert not left.exists(), "the old files are still there"


def tags(lab, seen_from, name):
    members = lab.rest(seen_from, "/cluster")[1]["members"]
    return next(m.get("tags", {}) for m in members if m["name"] == name)


def test_a_replica_is_cloned_from_one_that_is_tagged_for_it(lab):
    primary = lab.primary()
    name, source = lab.replicas()
    node = lab.nodes[name]
    lab.nodes[source].change_settings({"tags": {"clonefrom": True}})
    assert lab.rest(source, "/reload", "POST")[0] == 202
    log_size = node.log.stat().st_size
    postmaster = node.postmaster()
    lab.wait_for(
        lambda: tags(lab, name, source).get("clonefrom") is True, "the others to know of the tag"
    )
    lab.sql(primary, "CREATE TABLE IF NOT EXISTS copied AS SELECT generate_series(1, 1000) n")
    lab.wait_until_replicated()
    assert lab.rest(name, "/reinitialize", "POST", {})[0] == 200
    lab.wait_for(lambda: node.postmaster() not in (None, postmaster), "another postmaster")
    lab.wait_until_healthy()
    assert f'clone: requested, from "{source}"' in node.log.read_text()[log_size:]

    # It is as good as any: it can be the primary.
    body = {"leader": primary, "candidate": name}
    status, text = lab.rest(primary, "/switchover", "POST", body)
    assert status == 200, text
    assert lab.sql(name, "SELECT count(*) FROM copied") == [(1000,)]
    lab.wait_until_healthy()


def test_the_primary_is_not_built_anew(lab):
    primary = lab.primary()
    status, text = lab.rest(primary, "/reinitialize", "POST", {"force": True})
    assert (status, text) == (503, "I am the leader, can not reinitialize")


# Without strictness, a primary whose standbys are cut off soon writes alone. Then none takes over.
STRICT = {"synchronous_mode": "quorum", "synchronous_mode_strict": True}


def write_after_checkpoint(lab, old):
    """Returns where the WAL of the table `kept` begins."""
    lab.sql(old, "CHECKPOINT")
    [(segment, offset)] = lab.sql(
        old, "SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())")
    lab.sql(old, "CREATE TABLE kept AS SELECT generate_series(1, 10000)")
    lab.sql(old, "SELECT pg_switch_wal()")
    lab.sql(old, "CREATE TABLE more AS SELECT generate_series(1, 10000)")
    return segment, offset


def damage_wal(lab, old, segment, offset):
    [(end,)] = lab.sql(old, "SELECT pg_current_wal_flush_lsn() - '0/0'")
    lab.wait_for(lambda: lab.rest(old, "/patroni")[1]["xlog"]["location"] >= end, "a status")
    with open(lab.node(old).data / "pg_wal" / segment, "r+b") as file:
        file.seek(offset + 4096)
        file.write(bytes(4096))


def promote_without_checkpoint(lab, old):
    """Returns the next primary. Its newest checkpoint stays on the timeline of `old`."""
    query = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
    checkpointers = {name: lab.sql(name, query)[0][0] for name in lab.replicas()}
    for pid in checkpointers.values():
        os.kill(pid, signal.SIGSTOP)
    lab.kill_postmaster(old)
    new = lab.wait_for_another_primary(old)
    for name in checkpointers.keys() - {new}:
        os.kill(checkpointers[name], signal.SIGCONT)
    lab.wait_until_synchronous()
    return new


@pytest.mark.parametrize("is_before_promotion", [False, True])
@pytest.mark.rotates
def test_a_primary_with_damaged_wal_is_not_rewound(is_before_promotion):
    with BareLab(dcs=STRICT) as lab:
        lab.start()
        lab.wait_until_synchronous()
        old = lab.wait_for_primary()
        place = write_after_checkpoint(lab, old)
        if is_before_promotion:
            old = promote_without_checkpoint(lab, old)
        damage_wal(lab, old, *place)
        for name in lab.replicas():
            lab.net.cut_port(old, name, POSTGRES_PORT)
        lab.try_sql(old, "SET synchronous_commit = local; CREATE TABLE own ()")
        lab.signal_daemon(old, signal.SIGSTOP)  # So it learns of the end and the successor at once.
        lab.kill_postmaster(old)
        lab.wait_for_another_primary(old)
        lab.net.heal()
        lab.signal_daemon(old, signal.SIGCONT)
        log = lab.node(old).log
        verdict = '(has|it) lost WAL|the lost WAL|WAL is damaged|"rewind" done'
        lab.wait_for(lambda: re.search(verdict, log.read_text()), "a verdict")
        assert '"rewind" done' not in log.read_text()


@pytest.mark.rotates
@pytest.mark.parametrize("is_before_promotion", [False, True])
def test_a_primary_with_damaged_wal_is_not_started_in_place(is_before_promotion):
    """The search for the end of its WAL begins behind the damage, and recovery would end there."""
    with BareLab(names=("n1", "n2"), dcs=STRICT) as lab:
        lab.start()
        lab.wait_until_synchronous()
        old, other = lab.wait_for_primary(), lab.replicas()[0]
        place = write_after_checkpoint(lab, old)
        if is_before_promotion:
            old, other = promote_without_checkpoint(lab, old), old
        lab.wait_until_replicated(replayed=True)
        damage_wal(lab, old, *place)
        epoch = lab.epoch()
        lab.kill_postmaster(other)
        lab.kill_postmaster(old)
        lab.wait_for(lambda: lab.primary() and lab.epoch() > epoch, "the next primary")
        assert lab.sql(lab.wait_for_primary(), "SELECT count(*) FROM kept") == [(10000,)]


@pytest.mark.rotates
def test_a_read_error_before_a_rewind_costs_no_data_directory():
    with BareLab(dcs=ASYNC) as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        for name in lab.replicas():
            lab.net.cut_port(old, name, POSTGRES_PORT)
        lab.sql(old, "CREATE TABLE own ()")
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        unreadable = lab.node(old).data / "pg_wal" / "000000010000000100000000"
        unreadable.mkdir()
        lab.start(old)
        log = lab.node(old).log
        lab.wait_for(lambda: "action failed: rewind" in log.read_text(), "the error")
        assert unreadable.name in log.read_text() and "must be cloned" not in log.read_text()
        unreadable.rmdir()
        lab.wait_until_healthy()
        assert "action: clone" not in log.read_text().split("action failed: rewind", 1)[1]


@pytest.mark.rotates
def test_lost_transactions_of_two_timelines_are_reported():
    with BareLab(dcs=ASYNC) as lab:
        lab.start()
        lab.wait_until_healthy()
        first, (second, behind) = lab.primary(), lab.replicas()
        for name in (first, second):
            lab.net.cut_port(name, behind, POSTGRES_PORT)
        lab.sql(first, "CREATE TABLE one ()")
        lab.sql(first, "SELECT pg_switch_wal()")
        lab.sql(first, "CREATE TABLE two ()")
        lab.ctl("switchover", "--leader", first, "--candidate", second, "--force")
        lab.sql(second, "CREATE TABLE three ()")
        lab.node(first).change_settings({"tags": {"nofailover": True}})
        lab.kill_node(first)
        lab.kill_node(second)
        lab.start(first)
        lab.wait_for(lambda: "lags more" in lab.ctl("list").stdout, "a cluster without a primary")
        lab.ctl("failover", "--candidate", behind, "--force")
        lab.net.heal()
        lab.start()
        lab.wait_until_healthy()
        reports = lab.node(second).data.with_suffix(".lost").glob("*/report")
        counts = [re.search(r"timeline: (\d+).*transactions: (\d+)", report.read_text(), re.S).groups()
                  for report in reports]
        # With an archive the switchover ends the segment, so no commit moves to the next timeline.
        expected = [("1", "2"), ("2", "1")] if lab.is_shipped else [("1", "1"), ("2", "2")]
        assert sorted(counts) == expected


@pytest.mark.parametrize("is_database", [False, True])
@pytest.mark.rotates
def test_a_rewind_keeps_no_blocks_that_were_written_without_wal(is_database):
    """They would appear in a table of the new primary that has got the same file."""
    with BareLab(dcs=ASYNC) as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        lab.sql(old, "CREATE UNLOGGED TABLE ghosts AS SELECT 1")
        [(path,)] = lab.sql(old, "SELECT pg_relation_filepath('ghosts')")
        seen, program = lab.node(old).home / "seen", lab.node(old).home / "rewind"
        program.write_text(f"#!/bin/sh\ncat {lab.node(old).data / path} >{seen}\n"
                           f'exec {POSTGRES_PROGRAMS}/pg_rewind "$@"\n')
        program.chmod(0o755)
        lab.wait_until_replicated()
        for name in lab.replicas():
            lab.net.cut_port(old, name, POSTGRES_PORT)
        lab.sql(old, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        lab.sql(old, "CREATE DATABASE copied STRATEGY file_copy" if is_database else "CHECKPOINT")
        lab.net.cut(old)
        lab.stop_daemon(old)
        lab.wait_for_another_primary(old)
        lab.net.heal()
        lab.node(old).change_settings({"postgresql": {"bin_name": {
            "pg_rewind": os.path.relpath(program, POSTGRES_PROGRAMS)}}})
        lab.start()
        lab.wait_until_healthy()
        if is_database:
            assert "this node must be cloned instead" in lab.node(old).log.read_text()
        else:
            assert seen.stat().st_size == 0
