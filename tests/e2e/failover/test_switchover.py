"""What is planned: a change of the primary, quick and without loss, and restarts at their time."""

import datetime

import contextlib
import os
import signal
import struct
import threading

import pytest

from lab import now, reigns
from switchover import by_request, switch_over

IS_BARE = True


LONG_CHECKPOINT = 13.0  # Longer than a stop may take until its primary is suspected.


def test_a_switchover_on_an_idle_cluster_is_quick(lab):
    with lab.probe() as probe:
        switch_over(lab, ask=by_request)
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes after the switchover")
    lab.assert_nothing_lost(probe)


def test_a_switchover_under_load_loses_no_row(lab):
    with lab.haproxy(), lab.pgbench(), lab.probe() as probe:
        switch_over(lab, ask=by_request)
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes after the switchover")
    lab.assert_nothing_lost(probe)


@pytest.mark.rotates
def test_a_permanent_slot_goes_on_where_its_reader_was(lab):
    place = "SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'archive'"
    lab.patch_config({"slots": {"archive": {"type": "physical"}}})
    for name in lab.nodes:
        lab.wait_for(lambda: lab.sql(name, place), f"the slot on {name}")
    # What its reader does when it has received all.
    lab.sql(lab.primary(), "SELECT pg_replication_slot_advance('archive', pg_current_wal_lsn())")
    read = lab.sql(lab.primary(), place)
    for name in lab.nodes:
        lab.wait_for(lambda: lab.sql(name, place) == read, f"the place of the reader on {name}")
    with lab.probe():
        new = switch_over(lab, ask=by_request).new
    assert lab.sql(new, place) == read
    lab.patch_config({"slots": None})
    for name in lab.nodes:
        lab.wait_for(lambda: not lab.sql(name, place), f"the end of the slot on {name}")


@pytest.mark.rotates
def test_a_checkpoint_that_takes_long_is_no_outage(lab):
    old = lab.primary()
    epoch = lab.epoch()
    logged = len(lab.nodes[old].log.read_text())
    query = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
    checkpointer = lab.sql(old, query)[0][0]
    with lab.probe() as probe:
        os.kill(checkpointer, signal.SIGSTOP)
        asked = now()
        try:
            lab.ask(old, "/switchover", {"leader": old})
            lab.wait_for(
                lambda: probe.wrote_since(asked + LONG_CHECKPOINT, lab.nodes[old].address),
                "writes all the time",
            )
            assert lab.status(old, "/primary") == 200
        finally:
            os.kill(checkpointer, signal.SIGCONT)
        new = lab.wait_for_another_primary(old)
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes after the switchover")
    lab.assert_nothing_lost(probe)
    assert lab.epoch() == epoch + 1
    assert lab.state(new)["grants"][-1]["reason"] == "switchover"

    def log():
        return lab.nodes[old].log.read_text()[logged:]

    lab.wait_for(lambda: "database system was " in log(), "the old primary starts again")
    assert "database system was shut down" in log()
    assert "was not properly shut down" not in log() and "lease ended" not in log()


def test_the_primary_does_not_stop_for_a_candidate_whose_receiver_hangs(lab):
    old = lab.primary()
    candidate = lab.replicas()[-1]
    epoch = lab.epoch()
    receiver = lab.sql(candidate, "SELECT pid FROM pg_stat_wal_receiver")[0][0]
    os.kill(receiver, signal.SIGSTOP)
    try:
        lab.ask(old, "/switchover", {"leader": old, "candidate": candidate})
        lab.wait_for(lambda: "is not receiving WAL" in lab.nodes[old].log.read_text(), "the reason")
        assert lab.epoch() == epoch and lab.status(old, "/primary") == 200
    finally:
        os.kill(receiver, signal.SIGCONT)
    assert lab.wait_for_another_primary(old) == candidate


def test_the_candidate_that_was_asked_for_becomes_primary(lab):
    old = lab.primary()
    candidate = lab.replicas()[-1]
    before = lab.timeline(old)
    body = {"leader": old, "candidate": candidate}
    status, text = lab.rest(old, "/switchover", "POST", body)
    assert status == 200, text
    assert text == f'Successfully switched over to "{candidate}"'
    assert lab.wait_for_another_primary(old) == candidate
    assert lab.timeline(candidate) == before + 1


def test_the_old_primary_follows_without_a_new_copy(lab):
    old = lab.primary()
    created = (lab.nodes[old].data / "PG_VERSION").stat().st_mtime_ns
    new = switch_over(lab, ask=by_request).new
    lab.wait_until_healthy()
    assert (lab.nodes[old].data / "PG_VERSION").stat().st_mtime_ns == created
    assert lab.sql(old, "SELECT sender_host FROM pg_stat_wal_receiver") == [
        (lab.nodes[new].address,)
    ]


def test_any_node_takes_the_request(lab):
    old = lab.primary()
    standby = lab.replicas()[0]
    status, text = lab.rest(standby, "/switchover", "POST", {"leader": old})
    assert status == 200, text
    lab.wait_for_another_primary(old)


def test_the_command_line_switches_over(lab):
    old = lab.primary()
    candidate = lab.replicas()[0]
    done = lab.ctl("switchover", "--leader", old, "--candidate", candidate, "--force")
    assert f'Successfully switched over to "{candidate}"' in done.stdout
    assert lab.wait_for_another_primary(old) == candidate


def test_a_rolling_restart_with_a_switchover_costs_one_gap_and_no_row(lab):
    """So PostgreSQL gets its new programs after a minor upgrade."""
    old = lab.primary()
    epoch = lab.epoch()
    before = {name: node.postmaster() for name, node in lab.nodes.items()}
    with lab.probe() as probe:
        lab.ctl("restart", "demo", "--switchover", "--force")
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes after the restart")
    lab.assert_nothing_lost(probe)
    assert len(reigns([probe])) == 2
    assert lab.wait_for_primary() != old and lab.epoch() == epoch + 1
    assert all(node.postmaster() != before[name] for name, node in lab.nodes.items())


@pytest.mark.parametrize(
    "body, status",
    [
        ({"leader": "n9"}, 412),
        ({"candidate": "n1"}, 400),
        ({"leader": "{primary}", "candidate": "{primary}"}, 400),
        ({"leader": "{primary}", "candidate": "n9"}, 412),
    ],
)
def test_a_switchover_that_makes_no_sense_is_refused(lab, body, status):
    primary = lab.primary()
    body = {key: value.format(primary=primary) for key, value in body.items()}
    assert lab.rest(primary, "/switchover", "POST", body)[0] == status
    assert lab.primary() == primary


@contextlib.contextmanager
def tagged_nofailover(lab, name):
    def tag(flag):
        lab.nodes[name].change_settings({"tags": {"nofailover": flag}})
        assert lab.rest(name, "/reload", "POST")[0] == 202
        wanted = "is tagged nofailover" if flag else "may take over"
        lab.wait_for(
            lambda: all(takeover(lab, each, name) == wanted for each in lab.nodes),
            "all to know of the tag"
        )

    tag(True)
    try:
        yield
    finally:
        lab.wait_until_healthy()
        if lab.primary() == name:
            switch_over(lab, ask=by_request)
            lab.wait_until_healthy()
        tag(False)


def takeover(lab, seen_from, name):
    members = lab.state(seen_from)["members"]
    return next(member["takeover"] for member in members if member["name"] == name)


def test_a_node_tagged_nofailover_takes_over_by_a_failover_alone(lab):
    primary = lab.primary()
    name = lab.replicas()[0]
    with tagged_nofailover(lab, name):
        body = {"leader": primary, "candidate": name}
        for more in ({}, {"scheduled_at": in_seconds(3600)}):
            status, text = lab.rest(primary, "/switchover", "POST", {**body, **more})
            assert status == 412 and f'"{name}" is tagged nofailover' in text
        assert lab.primary() == primary
        done = lab.ctl("failover", "--candidate", name, "--force")
        assert f'Successfully failed over to "{name}"' in done.stdout
        assert lab.wait_for_another_primary(primary) == name


@pytest.mark.rotates
def test_a_switchover_after_which_nobody_could_follow_is_refused(lab):
    """The streams that run are older than the change of the role."""
    primary = lab.primary()
    lab.sql(primary, "ALTER ROLE replicator NOLOGIN")
    try:
        lab.wait_until_replicated(replayed=True)
        status, text = lab.rest(primary, "/switchover", "POST", {"leader": primary})
        assert status == 503, text
        assert "could not follow" in text or "would have no replicas" in text
        assert lab.primary() == primary
    finally:
        lab.sql(lab.wait_for_primary(), "ALTER ROLE replicator LOGIN")
    switch_over(lab, ask=by_request)


def test_a_switchover_without_the_password_is_refused(lab):
    primary = lab.primary()
    body = {"leader": primary}
    assert lab.rest(primary, "/switchover", "POST", body, auth=False)[0] == 401
    assert lab.primary() == primary


def start_of(lab, name):
    return lab.rest(name, "/patroni")[1].get("postmaster_start_time")  # None while it is down.


def in_seconds(seconds):
    at = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)
    return at.isoformat()


def schedules(lab, seen_from):
    members = lab.rest(seen_from, "/cluster")[1]["members"]
    return {m["name"]: m["scheduled_restart"] for m in members if "scheduled_restart" in m}


def test_a_restart_can_be_scheduled_and_deleted(lab):
    standby, other = lab.replicas()
    body = {"schedule": in_seconds(3600), "restart_pending": True, "timeout": 90}
    assert lab.rest(standby, "/restart", "POST", body) == (202, "Restart scheduled")
    assert lab.rest(standby, "/restart", "POST", body)[0] == 409
    lab.wait_for(lambda: all(standby in schedules(lab, each) for each in lab.nodes), "all to know")
    assert schedules(lab, other)[standby]["restart_pending"] is True
    assert lab.rest(standby, "/patroni")[1]["scheduled_restart"]["timeout"] == 90
    lab.ctl("flush", "demo", standby, "restart", "--force")
    lab.wait_for(lambda: schedules(lab, other) == {}, "the others to know")
    assert lab.rest(standby, "/restart", "DELETE") == (404, "no restarts are scheduled")
    past = {"schedule": in_seconds(-60)}
    assert lab.rest(standby, "/restart", "POST", past)[0] == 422


def schedule_restart(lab, name):
    """Returns its time: soon, but not over before the node hears of it."""
    for seconds in (2, 10, 50):
        at = now() + seconds
        done = lab.ctl(
            "restart", "demo", name, "--scheduled", in_seconds(seconds), "--force", check=False
        )
        if done.returncode == 0:
            return at
    raise AssertionError(done.stdout + done.stderr)


def test_a_scheduled_restart_is_made_at_its_time(lab):
    primary = lab.primary()
    started = start_of(lab, primary)
    with lab.probe() as probe:
        at = schedule_restart(lab, primary)
        lab.wait_for(lambda: start_of(lab, primary) not in (None, started), "another server")
        assert now() >= at - 0.1, "too early"
        lab.wait_until_healthy()
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes after the restart")
    assert lab.primary() == primary
    lab.wait_for(lambda: schedules(lab, primary) == {}, "nothing more to be scheduled")
    lab.assert_nothing_lost(probe)


def test_log_ins_that_never_send_their_password_hold_up_no_replay(lab):
    """After DROP DATABASE replay waits for every process, and these answer only after a minute."""
    hello = struct.pack("!I", 196608) + b"user\0postgres\0\0"
    old = lab.primary()
    lab.sql(old, "CREATE DATABASE dropped")
    with contextlib.ExitStack() as stack:
        for name in lab.replicas():
            client = lab.socket_to_postgresql(name)
            stack.enter_context(client).sendall(struct.pack("!I", len(hello) + 4) + hello)
            assert client.recv(1) == b"R"  # It asks for the password.
        lab.sql(old, "DROP DATABASE dropped")
        lab.ctl("switchover", "--force")
        new = lab.wait_for_another_primary(old)
        if int(lab.sql(new, "SHOW server_version_num")[0][0]) >= 150000:  # Older ones do not wait.
            assert "incomplete logins are terminated" in lab.nodes[new].log.read_text()
        lab.wait_until_healthy()


@pytest.mark.rotates
def test_a_checkpoint_that_a_session_holds_up_is_told_and_delays_no_switchover(lab):
    """GiST calls this function while it has a page locked, and no signal ends the session then."""
    old = lab.primary()
    lab.sql(old, """
        CREATE FUNCTION sleeps(a float8, b float8) RETURNS float8 IMMUTABLE LANGUAGE sql
            AS 'SELECT a - b FROM pg_sleep(CASE current_user WHEN ''slow'' THEN 600 ELSE 0 END)';
        CREATE TYPE span AS RANGE (subtype = float8, subtype_diff = sleeps);
        CREATE TABLE spans (s span);
        CREATE INDEX ON spans USING gist (s);
        CREATE ROLE slow;
        GRANT INSERT ON spans TO slow""")
    insert = "SET ROLE slow; INSERT INTO spans SELECT span(i, i + 9) FROM generate_series(1, 999) i"
    session = threading.Thread(target=lab.try_sql, args=(old, insert), daemon=True)
    session.start()
    asleep = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    lab.wait_for(lambda: lab.sql(old, asleep), "its sleep")
    lab.ask(old, "/switchover", {"leader": old})
    lab.wait_for_another_primary(old)
    assert "a session holds a lock on a page" in lab.nodes[old].log.read_text()
    lab.wait_until_healthy()
    session.join(60)
