"""The daemon comes and goes; PostgreSQL does not notice."""

import contextlib
import os
import signal

import yaml

import net
from lab import PATIENCE, now

IS_BARE = True
TTL = 4  # A daemon has half of it to come back, on a machine that others use as well.
DCS = {"ttl": TTL}


def kill_and_start(lab, name):
    lab.kill_daemon(name)
    lab.start(name)


def receivers(lab):
    """The processes that stream: another pid is a stream that was interrupted."""
    query = "SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'"
    return {name: lab.sql(name, query) for name in lab.replicas()}


def assert_untouched(lab, name, kill):
    """Whatever `kill` does to the daemon of `name`: same server, same primary, same streams."""
    primary = lab.primary()
    streams = receivers(lab)
    assert all(streams.values())
    postmaster = lab.nodes[name].postmaster()
    timeline = lab.timeline(primary)
    with lab.probe() as probe:
        kill(lab, name)
        restarted = now()
        lab.wait_until_healthy()
        lab.wait_for(lambda: probe.wrote_since(restarted + TTL), "writes all the time")
    assert lab.nodes[name].postmaster() == postmaster
    assert lab.primary() == primary
    assert lab.timeline(primary) == timeline
    assert receivers(lab) == streams
    probe.assert_unbroken()
    lab.assert_nothing_lost(probe)


def test_a_killed_daemon_of_the_primary_that_comes_back_changes_nothing(lab):
    assert_untouched(lab, lab.primary(), kill_and_start)


def test_a_daemon_that_is_back_only_after_a_pause_has_ended_keeps_its_server(lab):
    def stay_away(lab, name):
        lab.ctl("pause", "--wait")
        lab.kill_daemon(name)
        gone = now()
        other = next(node for node in lab.nodes if node != name)
        lab.wait_for(lambda: now() > gone + TTL, "the end of its lease")
        lab.wait_for(
            lambda: lab.rest(other, "/config", "PATCH", {"pause": None})[0] == 200, "the resume")
        lab.start(name)
        lab.wait_for(lambda: "resumed" in lab.nodes[other].log.read_text(), "the end of the pause")

    epoch = lab.epoch()
    assert_untouched(lab, lab.primary(), stay_away)
    assert lab.epoch() == epoch


def test_a_killed_daemon_of_a_standby_that_comes_back_changes_nothing(lab):
    assert_untouched(lab, lab.replicas()[0], kill_and_start)


def test_daemons_killed_one_after_the_other_change_nothing(lab):
    def kill_all_in_turn(lab, _):
        for name in lab.nodes:
            kill_and_start(lab, name)
            lab.wait_until_healthy()

    assert_untouched(lab, lab.primary(), kill_all_in_turn)


def test_all_daemons_killed_at_once_change_nothing(lab):
    def kill_all(lab, _):
        for name in lab.nodes:
            lab.kill_daemon(name)
        lab.start()

    assert_untouched(lab, lab.primary(), kill_all)


def test_with_one_node_down_the_daemon_of_the_primary_can_be_restarted(lab):
    def restart(lab, name):
        kill_and_start(lab, name)
        lab.wait_for(lambda: lab.status(name, "/primary") == 200, f"a lease of {name}")

    down = lab.replicas()[0]
    lab.kill_node(down)
    with lab.undisturbed() as primary:
        restart(lab, primary)
        lab.net.cut(down)  # As if its machine were off: nobody even refuses a connection.
        restart(lab, primary)


def test_a_killed_daemon_that_stays_away_is_replaced(lab):
    old = lab.primary()
    with lab.probe(where=old, nodes=[old]) as inside, lab.probe() as probe:
        safe = lab.wait_until_replicated()
        lab.kill_daemon(old)
        killed = now()
        lab.wait_for_another_primary(old)
        lab.wait_for(lambda: probe.wrote_since(killed + TTL), "writes elsewhere")
    # The guard ended PostgreSQL when the lease did.
    lab.assert_no_overlap(inside, probe, old)
    lab.assert_ended_with_its_lease(inside, killed, TTL)
    assert lab.nodes[old].postmaster() is None
    lab.assert_only_tail_lost(probe, old, safe)


def test_a_reload_of_the_settings_changes_nothing(lab):
    def reload(lab, name):
        lab.signal_daemon(name, signal.SIGHUP)

    assert_untouched(lab, lab.primary(), reload)


def test_a_reload_takes_no_directory_without_the_programs(lab):
    name = lab.replicas()[0]
    node = lab.node(name)
    before = node.settings_file.read_text()
    node.change_settings({"postgresql": {"bin_dir": "/usr/lib/postgresql/99/bin"}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: "postgresql.bin_dir" in lab.ctl("list").stdout, "the hint of list")
    assert lab.rest(name, "/restart", "POST", {})[0] == 200
    node.settings_file.write_text(before)
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: "postgresql.bin_dir" not in lab.ctl("list").stdout, "its end")
    lab.wait_until_healthy()


def test_a_new_port_waits_for_the_daemon_and_then_for_postgresql(lab):
    name = lab.primary()
    node = lab.node(name)
    before = node.settings_file.read_text()
    streams = receivers(lab)
    node.change_settings({"postgresql": {"listen": "0.0.0.0:5433"}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: "postgresql.listen has changed" in lab.ctl("list").stdout, "the hint of list")
    node.change_settings({"postgresql": {"connect_address": f"{node.address}:5433"}})
    kill_and_start(lab, name)
    lab.wait_for(lambda: lab.members().get(name, {}).get("pending_restart"), "a pending restart")
    lab.wait_until_healthy()
    assert lab.primary() == name
    assert lab.members()[name]["port"] == 5432
    assert receivers(lab) == streams
    node.settings_file.write_text(before)
    kill_and_start(lab, name)
    lab.wait_until_healthy()


def test_a_reload_brings_changed_settings_to_postgresql(lab):
    """Parameters, pg_hba and a rotated password, on SIGHUP alone, as `systemctl reload` sends it."""
    before = {node: node.settings_file.read_text() for node in lab.nodes.values()}
    password = "lab-replication-rotated"
    rule = f"host reloaded all {net.SUBNET}0/24 scram-sha-256"
    lab.sql(lab.primary(), f"ALTER ROLE replicator PASSWORD '{password}'")
    for name, node in lab.nodes.items():
        hba = yaml.safe_load(before[node])["bootstrap"]["pg_hba"]
        node.change_settings({"postgresql": {
            "authentication": {"replication": {"password": password}},
            "parameters": {"work_mem": "5MB"},
            "pg_hba": ["local all all trust", *hba, rule],
        }})
        lab.signal_daemon(name, signal.SIGHUP)
    for name in lab.nodes:
        lab.wait_for(lambda: lab.sql(name, "SHOW work_mem") == [("5MB",)], f"work_mem of {name}")
        rules = "SELECT count(*) FROM pg_hba_file_rules WHERE database = '{reloaded}'"
        lab.wait_for(lambda: lab.sql(name, rules) == [(1,)], f"pg_hba of {name}")
    streams = receivers(lab)
    lab.sql(lab.primary(), "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    lab.wait_for(
        lambda: all(new and new != streams[name] for name, new in receivers(lab).items()),
        "new streams with the new password",
    )
    lab.sql(lab.primary(), "ALTER ROLE replicator PASSWORD 'lab-replication'")
    for name, node in lab.nodes.items():
        node.settings_file.write_text(before[node])
        lab.signal_daemon(name, signal.SIGHUP)


def has_open(pid, path):
    descriptors = f"/proc/{pid}/fd"
    return any(os.path.realpath(f"{descriptors}/{fd}") == str(path) for fd in os.listdir(descriptors))


@contextlib.contextmanager
def full_pipe(path):
    """A named pipe that takes nothing more, until the end of the block, where it breaks."""
    os.mkfifo(path)
    pipe = os.open(path, os.O_RDWR | os.O_NONBLOCK)
    try:
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(pipe, b"#")
        yield
    finally:
        path.unlink()
        os.close(pipe)


def test_a_log_that_nobody_reads_changes_nothing(lab):
    name = lab.primary()
    node = lab.nodes[name]
    before = node.settings_file.read_text()
    folder = node.dir / "unread"
    folder.mkdir()
    pipe = folder / "pgbaton.log"

    def get_stuck(lab, name):
        node.change_settings({"log": {"dir": str(folder)}})
        lab.signal_daemon(name, signal.SIGHUP)
        lab.wait_for(lambda: has_open(node.daemon.pid, pipe), "the pipe is the log")
        node.change_settings({"log": {"file_num": 7}})  # It logs that.
        lab.signal_daemon(name, signal.SIGHUP)

    with full_pipe(pipe):
        assert_untouched(lab, name, get_stuck)
    # What waited goes to standard error now, and the daemon is asked to go on there.
    lab.wait_for(lambda: "setting log.file_num" in node.log.read_text(), "the line it waited with")
    node.settings_file.write_text(before)
    lab.signal_daemon(name, signal.SIGHUP)


def test_a_daemon_that_is_told_to_end_hands_over_first(lab):
    old = lab.primary()
    with lab.probe() as probe:
        asked = now()
        lab.stop_daemon(old)
        lab.wait_for_another_primary(old)
        lab.wait_for(lambda: probe.wrote_since(asked), "writes elsewhere")
    assert lab.nodes[old].postmaster() is None
    lab.assert_nothing_lost(probe)


def test_a_daemon_that_is_told_to_end_while_its_disk_is_slow_ends_in_order(lab):
    name = lab.replicas()[0]
    node = lab.nodes[name]

    def has_closed():
        return lab.status(name, "/liveness") is None

    with net.thread_held(node.daemon.pid, "raft-store"):
        before = lab.state(name)["raft"]["last_index"]
        lab.patch_config({"loop_wait": 8})
        lab.wait_for(lambda: lab.state(name)["raft"]["last_index"] > before, "an entry to write")
        lab.signal_daemon(name, signal.SIGTERM)
        lab.wait_for(has_closed, "all but the writing has ended")
        assert node.is_running()
    assert node.daemon.wait(timeout=PATIENCE) == 0


def test_a_daemon_of_a_standby_that_is_told_to_end_stops_only_its_own_postgresql(lab):
    primary = lab.primary()
    standby = lab.replicas()[0]
    with lab.probe() as probe:
        lab.stop_daemon(standby)
        stopped = now()
        assert lab.nodes[standby].postmaster() is None
        lab.wait_for(lambda: probe.wrote_since(stopped), "writes all the time")
    assert lab.primary() == primary
    probe.assert_unbroken()
    lab.assert_nothing_lost(probe)
