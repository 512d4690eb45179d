"""What a switchover prepares while the primary serves: replay, cache, checkpoints and WAL."""

import contextlib
import ctypes
import mmap
import os
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab import BUILD, POSTGRES_PROGRAMS, BareLab, clean_environment
from prepare_helpers import log_from_now, preparing
from switchover import by_request, switch_over
from terminal import CTRL_C, Terminal

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"synchronous_mode": "quorum", "postgresql": {"parameters": {"wal_level": "logical"}}}

SEGMENT = 16 << 20
TABLES = ("buffered", "cached", "unread")


@contextlib.contextmanager
def stopped(lab, name, backend_type):
    query = "SELECT pid FROM pg_stat_activity WHERE backend_type = %s"
    pid = lab.sql(name, query, backend_type)[0][0]
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def cached_share(path):
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as memory:
        pages = (ctypes.c_ubyte * (len(memory) // mmap.PAGESIZE))()
        address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(memory)))
        assert ctypes.CDLL(None).mincore(address, ctypes.c_size_t(len(memory)), pages) == 0
        return sum(page & 1 for page in pages) / len(pages)


def evict(path):
    with open(path, "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    if cached_share(path) > 0:
        pytest.skip("the lab's files are on a file system that keeps them in memory")


def make_cold_candidate(lab):
    """The primary has one table only in its buffers, one only in the kernel, and one nowhere."""
    first = lab.wait_for_primary()
    for table in TABLES:
        lab.sql(first, f"CREATE TABLE IF NOT EXISTS {table} WITH (autovacuum_enabled = off) AS"
                       " SELECT n, repeat('x', 500) FROM generate_series(1, 2000) n")
    lab.ctl("restart", "--force", first)  # That empties its buffers.
    lab.wait_until_healthy()
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    lab.sql(old, "SELECT count(*) FROM buffered")
    lab.sql(old, "CHECKPOINT")
    lab.wait_until_replicated(replayed=True)
    lab.sql(candidate, "CHECKPOINT")
    paths = {name: lab.sql(old, "SELECT pg_relation_filepath(%s)", name)[0][0] for name in TABLES}
    for name in (old, candidate):
        for path in paths.values():
            evict(lab.nodes[name].data / path)
    (lab.nodes[old].data / paths["cached"]).read_bytes()
    return old, candidate, {table: lab.nodes[candidate].data / paths[table] for table in TABLES}


def test_the_candidate_reads_what_the_primary_has_cached_and_nothing_else(lab):
    old, candidate, files = make_cold_candidate(lab)
    switch_over(lab, candidate, by_request)
    shares = {table: cached_share(path) for table, path in files.items()}
    # The kernel may drop any clean page at any time, also while it has free memory.
    assert min(shares["buffered"], shares["cached"]) > 0.5 and shares["unread"] < 0.1, shares
    assert not lab.sql(candidate, "SELECT proname FROM pg_proc WHERE proname = 'buffers'")


def test_a_prewarm_timeout_of_zero_leaves_the_cache_cold(lab):
    lab.patch_config({"prewarm_timeout": 0})
    try:
        old, candidate, files = make_cold_candidate(lab)
        switch_over(lab, candidate, by_request)
        assert all(cached_share(path) < 0.1 for path in files.values())
    finally:
        lab.patch_config({"prewarm_timeout": None})


def test_the_primary_serves_while_the_candidate_replays(lab):
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    with ThreadPoolExecutor() as pool:
        with stopped(lab, candidate, "startup"):
            lab.sql(old, "CREATE TABLE behind AS SELECT generate_series(1, 50000)")
            done = pool.submit(switch_over, lab, candidate, by_request)
            lab.wait_for(lambda: "of WAL to replay" in preparing(lab, old), "the wait for replay")
            lab.sql(old, "INSERT INTO behind VALUES (0)")
        done.result()
    assert lab.sql(candidate, "SELECT count(*) FROM behind") == [(50001,)]


def test_the_primary_serves_while_another_replica_gets_its_wal(lab):
    lab.wait_until_synchronous()  # Else commits may wait for the other replica alone.
    old, (candidate, other) = lab.wait_for_primary(), lab.replicas()
    with ThreadPoolExecutor() as pool:
        with stopped(lab, other, "walreceiver"):
            done = pool.submit(switch_over, lab, candidate, by_request)
            lab.wait_for(lambda: "another replica" in preparing(lab, old), "the wait for it")
            lab.sql(old, "CREATE TABLE meanwhile ()")
        done.result()


def test_a_replay_that_is_paused_does_not_hold_up_a_switchover_for_ever(lab):
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    log = log_from_now(lab, old)
    lab.sql(candidate, "SELECT pg_wal_replay_pause()")
    switch_over(lab, candidate, by_request)
    assert f'replay on "{candidate}" is not catching up' in log()


def assert_refused(lab, old, candidate, reason):
    epoch, postmaster = lab.epoch(), lab.nodes[old].postmaster()
    status, text = lab.rest(old, "/switchover", "POST", {"leader": old, "candidate": candidate})
    assert status == 503 and reason in text, text
    assert lab.wait_for_primary() == old
    assert (lab.epoch(), lab.nodes[old].postmaster()) == (epoch, postmaster)


def test_a_candidate_that_never_catches_up_is_refused(lab):
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    with stopped(lab, candidate, "startup"):
        assert_refused(lab, old, candidate, f'"{candidate}" has stopped replaying WAL')
    lab.wait_for(lambda: not any(lab.members_seen_by(name)[candidate].get("replay_hangs")
                                 for name in lab.nodes), "a candidate that replays again")


def test_a_paused_candidate_with_much_to_replay_is_refused(lab):
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    lab.sql(candidate, "SELECT pg_wal_replay_pause()")
    try:
        lab.sql(old, "SELECT pg_logical_emit_message(true, 'test', repeat('x', 1000000))"
                     " FROM generate_series(1, 200)")
        lab.wait_until_replicated()
        assert_refused(lab, old, candidate, f'replay on "{candidate}" is not catching up')
    finally:
        lab.try_sql(candidate, "SELECT pg_wal_replay_resume()")


def test_a_primary_without_its_programs_is_refused_until_its_daemon_is_stopped():
    with BareLab() as lab:
        for node in lab.nodes.values():
            (node.dir / "bin").mkdir()
            for program in POSTGRES_PROGRAMS.iterdir():
                (node.dir / "bin" / program.name).symlink_to(program)
            node.change_settings({"postgresql": {"bin_dir": str(node.dir / "bin")}})
        lab.start()
        lab.wait_until_healthy()
        old, candidate = lab.wait_for_primary(), lab.replicas()[0]
        for program in (lab.nodes[old].dir / "bin").iterdir():
            program.unlink()
        assert_refused(lab, old, candidate, "pg_controldata fails on the primary")
        lab.stop_daemon(old)
        lab.wait_for_another_primary(old)


def test_a_long_checkpoint_is_followed_by_another_one_before_the_stop(lab):
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    log = log_from_now(lab, old)
    with ThreadPoolExecutor() as pool:
        with stopped(lab, old, "checkpointer"):
            done = pool.submit(switch_over, lab, candidate, by_request)
            lab.wait_for(lambda: done.result() if done.done() else
                         "checkpoint 1" in preparing(lab, old), "the first checkpoint")
            lab.wait_while(lambda: lab.status(old, "/primary") == 200, 1, "the primary serves")
        done.result()
    assert log().split('action="prepare stop" done')[0].count("checkpoint done") >= 2


def switch_over_in_segment(lab, used):
    """Returns the place in its segment at which the new timeline begins."""
    lab.wait_until_synchronous()
    old, candidate = lab.wait_for_primary(), lab.replicas()[0]
    lab.sql(old, "SELECT pg_switch_wal()")
    lab.sql(old, "SELECT pg_logical_emit_message(true, 'test', repeat('x', %s))", used)
    switch_over(lab, candidate, by_request)
    name = f"{lab.timeline(candidate):08X}.history"
    fork = (lab.nodes[candidate].data / "pg_wal" / name).read_text().split("\t")[-2]
    return int(fork.split("/")[1], 16) % SEGMENT


def test_the_new_timeline_begins_early_in_a_segment(lab):
    """Synchronous commits wait while a replica fetches the segment up to there, twice."""
    assert switch_over_in_segment(lab, 5_000_000) < 300_000


@pytest.mark.bare("with an archive each stop ends the segment")
def test_a_segment_is_not_padded_if_that_costs_more_than_it_saves(lab):
    assert switch_over_in_segment(lab, 1_000_000) > 1_000_000


@pytest.mark.bare("with an archive each stop ends the segment")
def test_a_connector_that_streams_transactions_gets_no_padding(lab):
    with contextlib.closing(lab.connect(lab.primary())) as session:
        session.cursor().execute(
            "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput', temporary => true)")
        assert switch_over_in_segment(lab, 5_000_000) > 5_000_000


def test_ctrl_c_leaves_the_primary_as_it_was(lab):
    old, epoch = lab.wait_for_primary(), lab.epoch()
    node = lab.nodes[old]
    ran = node.home / "before_stop_ran"
    node.change_settings({"postgresql": {"before_stop": f"touch {ran}"}})
    log = log_from_now(lab, old)
    lab.rest(old, "/reload", "POST")
    lab.wait_for(lambda: 'action="reload" done' in log(), "the reload")
    command = [str(BUILD / "pgbatonctl"), "-c", str(node.settings_file), "switchover", "--force"]
    with contextlib.closing(lab.connect(old)) as session, stopped(lab, old, "checkpointer"):
        with lab.net.inside("client"), Terminal(command, clean_environment()) as terminal:
            terminal.see("Clients can write: the primary is running checkpoint 1")
            assert "is preparing to stop" in lab.ctl("list").stdout
            terminal.answer("", CTRL_C)
            terminal.see("Switchover called off: the primary has not changed")
            assert terminal.end() == -signal.SIGINT and "failed" not in terminal.screen
        lab.wait_for(lambda: 'action="call off" done' in log(), "the end of the preparation")
        session.cursor().execute("CREATE TABLE goes_on ()")
    assert (lab.wait_for_primary(), lab.epoch()) == (old, epoch) and not ran.exists()
    switch_over(lab, lab.replicas()[0], by_request)
    assert ran.exists()


def test_with_an_archive_the_stop_has_little_of_a_segment_left_to_send():
    with BareLab() as lab, ThreadPoolExecutor() as pool:
        for node in lab.nodes.values():
            gate = node.home / "gate"
            wait = f"timeout 60 sh -c 'while [ -e {gate} ]; do sleep 0.1; done'"
            node.change_settings({"postgresql": {
                "before_stop": f"touch {gate}; {wait}",
                "parameters": {"archive_mode": "on", "archive_command": "true"}}})
        lab.start()
        lab.wait_until_healthy()
        old, candidate = lab.wait_for_primary(), lab.replicas()[0]
        gate = lab.nodes[old].home / "gate"
        lab.sql(old, "SELECT pg_switch_wal()")
        done = pool.submit(switch_over, lab, candidate, by_request)
        lab.wait_for(gate.exists, "the last moment before the stop")
        (end,), = lab.sql(old, "SELECT pg_current_wal_lsn() - '0/0'")
        gate.unlink()
        done.result()
        assert SEGMENT - end % SEGMENT < 1 << 20
