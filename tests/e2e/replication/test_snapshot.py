"""A primary returns to a snapshot, and writes WAL at positions that the cluster has used.

A copy of its idle data directory stands for the snapshot, and single-user mode for its clients.
"""

import shutil
import subprocess

import pytest

from lab import POSTGRES_PROGRAMS, Lab

pytestmark = pytest.mark.rotates

FILL = "INSERT INTO words SELECT '{}' FROM generate_series(1, {})"
WORDS = "SELECT word, count(*) FROM words GROUP BY word"
PROGRESS = ("SELECT checkpoint_lsn, pg_walfile_name(pg_current_wal_lsn())"
            " FROM pg_control_checkpoint()")
TRUE_ROWS = 2000


def take_snapshot_and_go_on(lab):
    node = lab.node(lab.wait_for_primary())
    for query in "DROP TABLE IF EXISTS words", "CREATE TABLE words (word text)", "CHECKPOINT":
        lab.sql(node.name, query)

    def copy():  # A file may vanish meanwhile, and a backup may make a checkpoint.
        before = lab.sql(node.name, PROGRESS)
        shutil.rmtree(node.home / "snapshot", ignore_errors=True)
        status = subprocess.call(["cp", "-a", node.data, node.home / "snapshot"])
        return status == 0 and lab.sql(node.name, PROGRESS) == before

    lab.wait_for(copy, "a snapshot")
    lab.sql(node.name, FILL.format("true", TRUE_ROWS))
    return node


def write_past(lab, name, last="1"):
    """A query that writes more WAL than this node has got. A backup may have skipped segments."""
    ((lsn,),) = lab.sql(name, "SELECT pg_last_wal_receive_lsn()::text")
    return (f"DO $$ BEGIN WHILE pg_current_wal_insert_lsn() - '{lsn}' < 8192 LOOP"
            f" {FILL.format('fake', 10 * TRUE_ROWS)}; PERFORM {last}; END LOOP; END $$")


def return_to_snapshot(lab, node, query):
    shutil.rmtree(node.data)
    (node.home / "snapshot").rename(node.data)
    (node.data / "postmaster.pid").unlink()
    (mark,) = node.raft.glob("*high?water*")
    mark.unlink()
    (node.data / "standby.signal").rename(node.home / "standby.signal")
    single = lab.start_by_hand(
        node.name, "sh", "-c", 'echo "$0" | "$@"', query,
        POSTGRES_PROGRAMS / "postgres", "--single", "-D", node.data, "--wal_level=replica",
        "--synchronous_commit=local", "--exit_on_error=on", "postgres")
    assert single.wait() == 0, (node.dir / "by_hand.log").read_text()
    (node.home / "standby.signal").rename(node.data / "standby.signal")


def expect_no_reads_until_reinit(lab, node):
    def asks_for_reinit():
        assert lab.status(node.name, "/replica") != 200
        problem = (lab.members_seen_by(node.name) or {}).get(node.name, {}).get("problem", "")
        return "reinit" in problem and "lost WAL" in problem and node.postmaster() is None

    lab.wait_for(asks_for_reinit, "the advice to rebuild it")
    lab.ctl("reinit", node.name, "--force", "--wait")
    lab.wait_until_healthy()
    for name in lab.nodes:
        assert lab.sql(name, WORDS) == [("true", TRUE_ROWS)]


def test_a_power_cut_costs_one_comparison_and_no_clone(lab):
    node = take_snapshot_and_go_on(lab)
    lab.kill_node(node.name)
    lab.wait_for_another_primary(node.name)
    known = len(node.log.read_text())
    lab.recover()
    log = node.log.read_text()[known:]
    assert 'action="compare" done' in log
    assert 'action="clone"' not in log


@pytest.mark.parametrize("case", [
    "ends_before_the_fork", "reaches_the_fork",
    "both_switch_the_segment"])
def test_a_replaced_primary_with_wal_of_its_own_serves_no_reads(lab, case):
    last = "pg_switch_wal()" if case == "both_switch_the_segment" else "1"
    node = take_snapshot_and_go_on(lab)
    lab.sql(node.name, f"SELECT {last}")
    lab.wait_until_replicated()
    lab.kill_node(node.name)
    successor = lab.wait_for_another_primary(node.name)
    return_to_snapshot(lab, node, FILL.format("fake", 10) if case == "ends_before_the_fork"
                       else write_past(lab, successor, last))
    lab.start(node.name)
    expect_no_reads_until_reinit(lab, node)


def test_a_primary_that_is_back_in_time_with_the_most_wal_neither_goes_on_nor_passes_it_on():
    with Lab(dcs={"ttl": 60}) as lab:
        lab.start()
        lab.wait_until_healthy()
        # With WAL that waits for the archive, the node would compare before any successor does.
        lab.wait_for(lab.repository.backups, "the first backup")
        data = lab.node(lab.primary()).data
        lab.wait_for(lambda: not list(data.glob("pg_wal/*/*.ready")), "the archive")
        node = take_snapshot_and_go_on(lab)
        replica = lab.replicas()[0]
        lab.wait_until_replicated()
        lab.kill_node(node.name)
        return_to_snapshot(lab, node, write_past(lab, replica))
        lab.start(node.name)
        successor = lab.wait_for_primary()
        assert successor != node.name
        assert f'"{node.name}" has different WAL' in lab.node(successor).log.read_text()
        expect_no_reads_until_reinit(lab, node)


@pytest.mark.parametrize("case", ["rewind", "clone", "no_snapshot"])
def test_a_successor_keeps_the_commits_that_the_returned_primary_lacks(case):
    """With two nodes and a witness, nobody can compare while the successor is off."""
    with Lab(dcs={"postgresql": {
            "use_pg_rewind": case != "clone",
            "remove_data_directory_on_diverged_timelines": case == "clone"}}) as lab:
        *names, witness = lab.nodes

        def has_standby():
            return any(lab.status(name, "/quorum") == 200 for name in names)

        lab.node(witness).make_witness()
        lab.start()
        lab.wait_for(has_standby, "a synchronous standby")
        lab.wait_for(lab.repository.backups, "the first backup")
        node = take_snapshot_and_go_on(lab)
        (successor,) = set(names) - {node.name}
        lab.kill_node(node.name)
        lab.wait_for_another_primary(node.name)
        query = write_past(lab, successor)
        lab.kill_node(successor)
        if case != "no_snapshot":
            return_to_snapshot(lab, node, query)
        lab.start(node.name)
        lab.wait_for(lambda: lab.primary() == node.name or lab.ctl(
            "failover", "--candidate", node.name, "--force", on=node.name,
            check=False).returncode == 0, "the first primary")
        lab.start(successor)
        if case != "no_snapshot":
            expect_kept_files(lab, lab.node(successor))
            lab.ctl("reinit", successor, "--force", "--wait")
        lab.wait_for(has_standby, "that standby again")
        rows = lab.sql(node.name, WORDS)
        lab.wait_for(lambda: lab.sql(successor, WORDS) == rows, "the rows of the primary")
        for command in "list", "why", "lost":
            said = lab.ctl(command, on=node.name, check=False).stdout
            assert ("since a snapshot" in said) == (case != "no_snapshot"), said
        lab.ctl("lost", "--acknowledge", on=node.name)
        assert "since a snapshot" not in lab.ctl("list", on=node.name).stdout


def test_a_primary_that_has_handed_over_serves_reads_while_its_successor_is_lost():
    with Lab() as lab:
        *names, witness = lab.nodes
        lab.node(witness).make_witness()
        lab.start()
        lab.wait_for(lambda: any(lab.status(name, "/quorum") == 200 for name in names), "a standby")
        old = lab.wait_for_primary()
        lab.stop_daemon(old)
        successor = lab.wait_for_another_primary(old)
        lab.sql(successor, "CREATE TABLE alone ()")
        lab.kill_node(successor)
        for _ in range(2):  # The second start finds the files of a standby.
            lab.start(old)
            lab.wait_for(lambda: lab.status(old, "/read-only") == 200, "reads")
            assert lab.sql(old, "SELECT pg_is_in_recovery()") == [(True,)]
            lab.kill_node(old)


def expect_kept_files(lab, node):
    def is_named():
        assert lab.status(node.name, "/replica") != 200
        member = (lab.members_seen_by(node.name) or {}).get(node.name, {})
        return "only copy of commits" in member.get("problem", "")

    lab.wait_for(is_named, "the advice to save its data")
    lab.stop_daemon(node.name)
    known = len(node.log.read_text())
    lab.start(node.name)
    lab.wait_for(is_named, "that advice after a restart")
    assert "has different WAL" not in node.log.read_text()[known:]
    lab.wait_for(lambda: node.postmaster() is None, "the stop of its server")
    copy = node.home / "saved"
    subprocess.run(["cp", "-a", node.data, copy], check=True)
    (copy / "standby.signal").unlink(missing_ok=True)
    single = lab.start_by_hand(
        node.name, "sh", "-c", 'echo "$0" | "$@"', f"COPY ({WORDS}) TO '{copy}/words'",
        POSTGRES_PROGRAMS / "postgres", "--single", "-D", copy, "--wal_level=replica", "postgres")
    assert single.wait() == 0, (node.dir / "by_hand.log").read_text()
    assert (copy / "words").read_text() == f"true\t{TRUE_ROWS}\n"
