"""A primary returns to a snapshot, and writes WAL at positions that the cluster has used.

A copy of its idle data directory stands for the snapshot, and single-user mode for its clients.
"""

import shutil
import subprocess

import pytest

from lab import POSTGRES_PROGRAMS, Lab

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
    pytest.param("both_switch_the_segment", marks=pytest.mark.long)])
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


@pytest.mark.long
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
        assert f'"{node.name}" has other WAL' in lab.node(successor).log.read_text()
        expect_no_reads_until_reinit(lab, node)
