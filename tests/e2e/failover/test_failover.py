"""A primary that fails is replaced, soon, once, and at the cost of its last moments at most."""

import contextlib
import os
import signal

import psycopg2.extras
import pytest

from lab import TTL, dsn, now

IS_BARE = True


def test_a_killed_postmaster_costs_a_moment_and_no_row(lab):
    epoch = lab.epoch()
    with lab.probe() as probe:
        lab.kill_postmaster(lab.primary())
        # The backends of the old server write on for a moment.
        lab.wait_for(lambda: lab.epoch() > epoch, "the next grant")
        killed = now()
        lab.wait_for(lambda: probe.wrote_since(killed), "writes again")
    lab.assert_nothing_lost(probe)


@pytest.mark.rotates
def test_a_client_that_reads_nothing_does_not_hold_up_a_promotion_for_long(lab):
    """PostgreSQL sends this error while it has a lock that the promotion needs."""
    name = lab.replicas()[0]
    with lab.net.inside("client"):
        client = psycopg2.connect(dsn(lab.nodes[name].address), async_=True)
        psycopg2.extras.wait_select(client)
    with contextlib.closing(client):
        cursor = client.cursor()
        cursor.execute(
            "DO $$BEGIN EXECUTE 'SELECT pg_last_committed_xact() /*' || repeat('x', 30000000)"
            " || '*/'; END$$"
        )
        waits = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'ClientWrite'"
        lab.wait_for(lambda: lab.sql(name, waits), "the session that waits for its client")
        lab.ctl("switchover", "--candidate", name, "--force", check=False)
        lab.wait_for(lambda: "a session does not exit" in lab.nodes[name].log.read_text(),
                     "its end")
        lab.wait_until_healthy()


def stop_senders(lab, primary):
    lab.make_asynchronous()
    lab.wait_until_replicated(replayed=True)
    for (sender,) in lab.sql(primary, "SELECT pid FROM pg_stat_replication"):
        os.kill(sender, signal.SIGSTOP)


def test_a_standby_fetches_what_a_killed_postmaster_has_not_sent(lab):
    old = lab.primary()
    lab.wait_until_archived()
    lab.sql(old, "CREATE TABLE unsent (n int)")
    lab.sql(old, "SELECT pg_switch_wal()")  # So that a segment ends in what follows, too.
    lab.sql(old, "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 14000000))")
    stop_senders(lab, old)
    lab.sql(old, "INSERT INTO unsent SELECT generate_series(1, 50000)")
    lab.wait_until_archived()
    lab.kill_postmaster(old)
    new = lab.wait_for_another_primary(old)
    assert lab.sql(new, "SELECT count(*) FROM unsent") == [(50000,)]
    lab.wait_until_healthy()
    assert "rewind" not in lab.node(old).log.read_text()


def test_a_standby_whose_replay_stands_still_for_a_moment_does_not_give_up_the_last_wal(lab):
    old, slow = lab.primary(), lab.replicas()[0]
    lab.sql(old, "CREATE TABLE late (n int)")
    stop_senders(lab, old)
    [(startup,)] = lab.sql(slow, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")
    lab.sql(old, "INSERT INTO late VALUES (1)")
    logged = len(lab.node(slow).log.read_text())

    def says(words):
        return words in lab.node(slow).log.read_text()[logged:]

    os.kill(startup, signal.SIGSTOP)  # As if it waited for its disk.
    try:
        lab.kill_postmaster(old)
        lab.wait_for(lambda: says("action: fetch"), "the fetch")
        lab.wait_while(lambda: not says('action="fetch"'), 0.8, "the fetch goes on")
    finally:
        os.kill(startup, signal.SIGCONT)
    lab.wait_for(lambda: says('action="fetch" done'), "the end of the fetch")


@contextlib.contextmanager
def settings_changed(lab, name, key, value):
    def change(to):
        node = lab.node(name)
        logged = len(node.log.read_text())
        node.change_settings({"postgresql": {key: to}})
        lab.signal_daemon(name, signal.SIGHUP)
        lab.wait_for(lambda: 'action="reload" done' in node.log.read_text()[logged:], "the reload")

    change(value)
    try:
        yield
    finally:
        change(None)


def test_the_candidate_of_a_switchover_fetches_what_the_stopped_primary_has_not_sent(lab):
    old, candidate = lab.primary(), lab.replicas()[0]
    lab.sql(old, "CREATE TABLE kept_back (n int)")
    # The stream breaks when the primary has already seen that it works.
    held = lab.node(old).home / "held"
    wait = f"touch {held}; for _ in $(seq 3000); do [ -e {held} ] && sleep 0.02; done; true"
    with settings_changed(lab, old, "before_stop", wait):
        lab.ask(old, "/switchover", {"leader": old, "candidate": candidate})
        lab.wait_for(held.exists, "the script before the stop")
        lab.net.cut_port(old, candidate, 5432)
        lab.sql(old, "INSERT INTO kept_back VALUES (1)")
        held.unlink()
        assert lab.wait_for_another_primary(old) == candidate
    assert lab.sql(candidate, "SELECT n FROM kept_back") == [(1,)]


def test_a_record_that_the_last_segment_cuts_off_is_not_waited_for(lab):
    """So the WAL ends if the disk has no room for the next segment."""
    old = lab.primary()
    lab.sql(old, "SELECT pg_switch_wal()")
    stop_senders(lab, old)
    [(last,)] = lab.sql(
        old, "SELECT pg_walfile_name(pg_logical_emit_message(true, 'long', repeat('x', 17000000)))"
    )
    lab.wait_until_archived()
    for segment in (lab.node(old).data / "pg_wal").glob(last[:8] + "?" * 16):
        if segment.name >= last:
            segment.unlink()
    lab.kill_postmaster(old)
    lab.wait_for_another_primary(old)
    lab.wait_until_healthy()


def test_a_query_that_holds_up_fetched_wal_does_not_prevent_a_failover(lab):
    old = lab.primary()
    lab.patch_config({"postgresql": {"parameters": {"max_standby_archive_delay": -1}}})
    lab.sql(old, "CREATE TABLE held (n int)")
    lab.sql(old, "CREATE TABLE before (n int)")
    stop_senders(lab, old)
    standbys = lab.replicas()
    with contextlib.ExitStack() as readers:
        for name in standbys:
            lab.wait_for(
                lambda: lab.sql(name, "SHOW max_standby_archive_delay") == [("-1",)], "the setting"
            )
            reader = readers.enter_context(contextlib.closing(lab.connect(name)))
            reader.cursor().execute("BEGIN; SELECT FROM held")
        lab.sql(old, "INSERT INTO before VALUES (1)")
        lab.sql(old, "TRUNCATE held")
        lab.kill_postmaster(old)
        lab.wait_for(
            lambda: all(lab.sql(name, "SELECT n FROM before") for name in standbys), "fetched WAL"
        )
        lab.kill_node(old)
        lab.wait_for_another_primary(old)


def test_a_lost_node_is_replaced_and_only_its_last_moments_are_lost(lab):
    old = lab.primary()
    with lab.probe() as probe:
        safe = lab.wait_until_replicated()
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        killed = now()
        lab.wait_for(lambda: probe.wrote_since(killed), "writes again")
    lab.assert_only_tail_lost(probe, old, safe)


def test_the_lost_node_comes_back_as_a_standby(lab):
    old = lab.primary()
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    lab.start(old)
    lab.wait_until_healthy()
    assert lab.primary() == new


def test_a_lost_standby_costs_nothing(lab):
    primary = lab.primary()
    with lab.probe() as probe:
        lab.kill_node(lab.replicas()[0])
        killed = now()
        lab.wait_for(lambda: probe.wrote_since(killed + TTL), "writes all the time")
    assert lab.primary() == primary
    probe.assert_unbroken()
    lab.assert_nothing_lost(probe)


def cut_off(lab, cut):
    """Cuts the primary off, with writers inside it and outside; returns when, and the one inside."""
    old = lab.primary()
    with lab.probe(where=old, nodes=[old]) as inside, lab.probe() as probe:
        safe = lab.wait_until_replicated()
        cut(old)
        moment = now()
        lab.wait_for_another_primary(old)
        # Long enough for a primary that does not stop to be seen.
        lab.wait_for(lambda: probe.wrote_since(moment + 2 * TTL), "writes that go on")
    lab.assert_no_overlap(inside, probe, old)
    lab.assert_ended_with_its_lease(inside, moment)
    for writer in (inside, probe):
        lab.assert_only_tail_lost(writer, old, safe)
    return moment, inside


def test_a_primary_that_is_cut_off_stops_before_another_one_starts(lab):
    moment, inside = cut_off(lab, lab.net.cut)
    # It served on under its lease, for those who reach it; what it wrote alone is lost.
    alone = [w for w in inside.acknowledged() if w.sent > moment]
    assert alone, "it stopped before its lease had ended"
    assert set(alone) <= set(lab.lost(inside))


@pytest.mark.rotates
@pytest.mark.parametrize("direction", ["cut_in", "cut_out"])
def test_a_primary_that_is_half_cut_off_is_replaced_too(lab, direction):
    cut_off(lab, getattr(lab.net, direction))


def test_a_pulled_cable_is_a_cut_like_any_other(lab):
    cut_off(lab, lab.net.link_down)


def test_a_primary_that_sees_only_one_other_node_stays(lab):
    primary = lab.primary()
    with lab.probe() as probe:
        lab.net.cut(primary, lab.replicas()[0])
        moment = now()
        lab.wait_for(lambda: probe.wrote_since(moment + 2 * TTL), "writes all the time")
    assert lab.primary() == primary
    probe.assert_unbroken()


def test_without_a_majority_nobody_is_primary(lab):
    first, second = lab.replicas()
    primary = lab.primary()
    for name in (first, second):
        lab.kill_node(name)
    lab.wait_for(lambda: lab.primary() is None, "the primary to give up")
    # Writes end, not only the health check: a session that is open is ended as well.
    lab.wait_for(
        lambda: lab.try_sql(primary, "SELECT pg_is_in_recovery()") in (None, [(True,)]),
        "no writable PostgreSQL",
    )


def test_all_nodes_down_at_once_come_back_with_every_row(lab):
    with lab.probe() as probe:
        pass
    lab.wait_until_replicated()  # The old primary may be the last one to return.
    lab.kill_all_nodes()
    lab.start()
    lab.wait_until_healthy()
    lab.assert_nothing_lost(probe)
