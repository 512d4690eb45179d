"""A member's problem names the cause, with what helps, and stays the same while the cause lasts."""

import contextlib
import os
import shutil
import signal

import pytest

from lab import full

pytestmark = pytest.mark.rotates

IS_BARE = True
VOLUMES = {"postgres": 400}
DCS = {"postgresql": {"parameters": {"max_standby_streaming_delay": -1}}}
WAL = "SELECT pg_logical_emit_message(false, 'x', repeat('x', 1000000)) FROM generate_series(1, %s)"


def problem(lab, name, asked):
    with contextlib.suppress(OSError):
        members = lab.rest(asked, "/cluster")[1]["members"]
        return next(each for each in members if each["name"] == name).get("problem", "")
    return ""


def assert_steady(lab, name, words, seconds):
    """The cause comes first and stays. Other findings may come and go behind it."""
    primary = lab.primary()

    def cause():
        return problem(lab, name, primary).split("; and ")[0]

    lab.wait_for(lambda: words in cause(), words)
    first = cause()
    lab.wait_while(lambda: cause() == first, seconds, f"no longer: {first}")
    return first


def test_a_full_disk_is_named(lab):
    replica = lab.replicas()[0]
    with full(lab.nodes[replica].home):
        lab.sql(lab.primary(), WAL, 40)
        assert "free disk space" in assert_steady(lab, replica, "the disk of its pg_wal is full", 4)
        assert "the disk of its pg_wal is full" in lab.ctl("list").stdout
    lab.wait_until_healthy()


def test_a_killed_process_is_named(lab):
    primary = lab.primary()
    first, second = lab.replicas()
    with contextlib.closing(lab.connect(second)) as session:
        # Without a new stream the cause stays in sight.
        lab.sql(primary, "ALTER ROLE replicator NOLOGIN")
        try:
            lab.kill_postmaster(first)
            os.kill(session.get_backend_pid(), signal.SIGKILL)
            assert "journalctl -k" in assert_steady(lab, first, "was killed by signal 9", 1)
            assert_steady(lab, second, "one of its processes was killed", 0)
        finally:
            lab.sql(primary, "ALTER ROLE replicator LOGIN")
    lab.wait_for(lambda: not problem(lab, first, primary), "the end of the problem")


def test_a_query_that_holds_up_replay_is_named(lab):
    primary, replica = lab.primary(), lab.replicas()[0]
    lab.sql(primary, "CREATE TABLE report (a int)")
    lab.wait_until_replicated(replayed=True)
    with contextlib.closing(lab.connect(replica)) as idle, \
            contextlib.closing(lab.connect(replica)) as reader:
        idle.cursor().execute("BEGIN; SELECT 1")
        reader.cursor().execute("BEGIN; SELECT * FROM report")
        lab.sql(primary, "DROP TABLE report")
        words = f"(pid {reader.get_backend_pid()}) is blocking WAL replay"
        said = assert_steady(lab, replica, words, 1)
        assert "max_standby_streaming_delay" in said
        assert "hot_standby_feedback" in said and "dead rows" in said
    lab.wait_for(lambda: not problem(lab, replica, primary), "the end of the problem")


def test_a_stray_file_and_a_wrong_option_are_named(lab):
    replica = lab.replicas()[0]
    node = lab.nodes[replica]
    lab.stop_daemon(replica)
    shutil.rmtree(node.data)
    node.data.mkdir(mode=0o700)
    shutil.chown(node.data, "postgres")
    (node.data / "notes.txt").write_text("somebody's")
    node.change_settings({"postgresql": {"basebackup": ["no-such-option"]}})
    lab.start(replica)
    assert_steady(lab, replica, '"notes.txt"', 0)

    (node.data / "notes.txt").unlink()
    assert "correct its options" in assert_steady(lab, replica, "--no-such-option", 4)

    lab.stop_daemon(replica)
    node.change_settings({"postgresql": {"basebackup": []}})


def test_a_replica_whose_wal_is_gone_takes_no_reads_from_its_start(lab):
    primary, replica = lab.primary(), lab.replicas()[0]
    lab.patch_config({"postgresql": {"remove_data_directory_on_missing_wal": False, "parameters": {
        "wal_keep_size": "16MB", "max_slot_wal_keep_size": "16MB"}}})
    lab.wait_for(lambda: lab.sql(primary, "SHOW max_slot_wal_keep_size") == [("16MB",)], "a reload")
    lab.wait_until_applied()
    lab.stop_daemon(replica)
    for _ in range(4):
        lab.sql(primary, WAL, 1)
        lab.sql(primary, "SELECT pg_switch_wal(); CHECKPOINT")
    # The replica goes by the position that the primary's daemon tells, which may be a second old.
    [(lsn,)] = lab.sql(primary, "SELECT pg_current_wal_flush_lsn() - '0/0'")
    lab.wait_for(lambda: lab.rest(primary, "/patroni")[1]["xlog"]["location"] >= lsn, "the LSN")
    lab.start(replica)

    def has_told():
        assert lab.status(replica, "/replica") != 200
        return "has removed WAL" in problem(lab, replica, primary)

    lab.wait_for(has_told, "the reason")
    lab.ctl("reinit", "demo", replica, "--force")


def test_every_node_names_two_emptied_raft_stores(lab):
    for name in lab.replicas():
        lab.kill_node(name)
        shutil.rmtree(lab.nodes[name].raft)
    lab.start()

    def is_told(name):
        with contextlib.suppress(OSError):
            return "pgbatonctl recover" in lab.rest(name, "/cluster")[1].get("problem", "")
        return False

    lab.wait_for(lambda: all(map(is_told, lab.nodes)), "the reason on every node")
