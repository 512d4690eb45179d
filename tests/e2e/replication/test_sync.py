"""Synchronous replication: no acknowledged row is lost, whatever happens to the primary."""

import contextlib
import json
import os
import re
import shutil
import signal

import psycopg2.extras
import pytest

from backup_helpers import make_dir
from lab import ASYNC, POSTGRES_PORT, POSTGRES_PROGRAMS, BareLab, dsn, now

IS_BARE = True
DCS = {"synchronous_mode": "quorum"}

UNPROVEN = "may be missing acknowledged commits"
WAL_ENDS_WITH_PAGE = "SELECT mod(pg_last_wal_receive_lsn() - '0/0', 8192) = 0"


def roles(lab):
    return sorted(member["role"] for member in lab.members().values())


def wait_for_roles(lab, *wanted):
    """Of members that run. A daemon that has just started shows the roles of its last run."""
    def have_them():
        members = lab.members().values()
        return (sorted(m["role"] for m in members) == sorted(wanted)
                and all(m["state"] in ("running", "streaming") for m in members))

    lab.wait_for(have_them, f"the roles {wanted}")


def wait_for_checks(lab, name, wanted):
    """A node may learn of its role later than the one that told of it."""
    lab.wait_for(lambda: {path: lab.status(name, path) for path in wanted} == wanted, wanted)


def test_commits_do_not_wait_for_a_name_that_another_machine_uses_too(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary, (twin, other) = lab.wait_for_primary(), lab.replicas()
    folder = lab.dir / "twin"
    folder.mkdir()
    source = f"{dsn(lab.node(primary).address)} user=replicator password=lab-replication"
    source += f" application_name={twin}"
    receiver = lab.net.popen("client", [
        POSTGRES_PROGRAMS / "pg_receivewal", "--synchronous", "--no-loop", "-D", folder, "-d", source])
    try:
        only_other = [(f'ANY 1 ("{other}")',)]
        lab.wait_for(lambda: lab.sql(primary, "SHOW synchronous_standby_names") == only_other, "it")
        lab.wait_for(lambda: "two machines are streaming" in lab.ctl("list").stdout,
                     "a word about it")
    finally:
        receiver.kill()
        receiver.wait()
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")


def known_end(lab, replica):
    """Where the WAL of the primary ends, as far as this replica has heard."""
    _, cluster = lab.rest(replica, "/cluster")
    [own] = [one for one in cluster["members"] if one["name"] == replica]
    high, low = own["lsn"].split("/")
    return (int(high, 16) << 32) + int(low, 16) + own["lag"]


@pytest.mark.parametrize("has_slot", [False, True])
@pytest.mark.rotates
def test_what_a_stranger_has_confirmed_for_a_member_that_is_away_is_not_given_up(has_slot):
    with BareLab(dcs={"synchronous_mode": "quorum", "synchronous_mode_strict": True}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        primary, replicas = lab.wait_for_primary(), lab.replicas()
        for name in replicas:
            lab.net.cut_port(primary, name, POSTGRES_PORT)
        lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        lab.wait_for(lambda: not lab.sql(primary, "TABLE pg_stat_replication"), "free slots")
        source = f"{dsn(lab.node(primary).address)} user=replicator password=lab-replication"
        receiver = lab.net.popen("client", [
            POSTGRES_PROGRAMS / "pg_receivewal", "--synchronous", "--no-loop", "-D",
            make_dir(lab.dir / "stranger"), "-d", f"{source} application_name={replicas[0]}",
            *has_slot * [f"--slot={replicas[0]}"]])
        try:
            lab.sql(primary, "CREATE TABLE confirmed ()")
            told = f'terminate or rename the connection "{replicas[0]}" from'
            lab.wait_for(lambda: all(told in json.dumps(lab.rest(name, "/cluster")).replace("\\", "")
                                     for name in replicas), "a warning on all nodes")
            # The warning may be from a look before the commit, and a later position is not.
            lab.sql(primary, "CREATE TABLE later ()")
            [(end,)] = lab.sql(primary, "SELECT pg_current_wal_lsn() - '0/0'")
            lab.wait_for(lambda: all(known_end(lab, name) >= end for name in replicas), "news")
            lab.kill_node(primary)
        finally:
            receiver.kill()
            receiver.wait()
        lab.wait_for(lambda: UNPROVEN in lab.ctl("list", check=False).stdout, "no proof")
        lab.net.heal()
        lab.start(primary)
        lab.sql(lab.wait_for_primary(), "TABLE confirmed")


def pid_of(lab, name, kind):
    if kind == "postmaster":
        return lab.node(name).postmaster()
    return lab.sql(name, "SELECT pid FROM pg_stat_activity WHERE backend_type = %s", kind)[0][0]


@pytest.mark.rotates
@pytest.mark.parametrize("kind", ["walreceiver", "postmaster"])
def test_a_process_that_hangs_on_the_only_replica_with_all_commits_is_killed(lab, kind):
    lab.wait_until_synchronous()
    old, (ahead, behind) = lab.wait_for_primary(), lab.replicas()
    pid = pid_of(lab, ahead, kind)
    lab.net.cut_port(old, behind, POSTGRES_PORT)
    lab.sql(old, f"CREATE TABLE {kind} ()")
    os.kill(pid, signal.SIGSTOP)
    lab.kill_node(old)
    lab.sql(lab.wait_for_another_primary(old), f"TABLE {kind}")
    lab.recover()


def test_two_confirmations_without_slots_are_told_as_unsafe(lab):
    lab.patch_config({"synchronous_node_count": 2, "postgresql": {"use_slots": False}})
    lab.wait_for(lambda: "count as two synchronous" in lab.ctl("list").stdout, "a warning")
    lab.patch_config({"synchronous_node_count": None, "postgresql": {"use_slots": True}})
    lab.wait_for(lambda: "count as two" not in lab.ctl("list").stdout, "no warning")


def test_commits_that_wait_for_a_checkpointer_are_told(lab):
    lab.wait_until_synchronous()
    primary = lab.wait_for_primary()
    checkpointer = pid_of(lab, primary, "checkpointer")
    os.kill(checkpointer, signal.SIGSTOP)
    try:
        for name in lab.replicas():
            lab.net.cut_port(primary, name, POSTGRES_PORT)
        client = lab.net.popen("client", [
            POSTGRES_PROGRAMS / "psql", "-Xq", dsn(lab.node(primary).address), "-c", "CREATE TABLE waits ()"])
        lab.wait_for(lambda: "the checkpointer is hung" in lab.ctl("list").stdout, "the reason")
    finally:
        os.kill(checkpointer, signal.SIGCONT)
    assert client.wait(timeout=60) == 0
    lab.recover()


@pytest.mark.rotates
def test_a_new_daemon_does_not_count_on_names_that_the_checkpointer_has_not_read():
    with BareLab(dcs=ASYNC | {"ttl": 10}) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary = lab.wait_for_primary()
        checkpointer = pid_of(lab, primary, "checkpointer")
        os.kill(checkpointer, signal.SIGSTOP)
        lab.patch_config({"synchronous_mode": "quorum"})
        lab.wait_for(lambda: lab.sql(primary, "SHOW synchronous_standby_names") != [("",)], "names")
        lab.kill_daemon(primary)
        lab.start(primary)
        lab.wait_for(lambda: "until a checkpoint" in lab.ctl("list", check=False).stdout, "a word")
        assert "quorum_standby" not in roles(lab)
        os.kill(checkpointer, signal.SIGCONT)
        lab.wait_until_synchronous()


@pytest.mark.rotates
def test_the_connection_of_a_replica_that_has_vanished_does_not_keep_its_slot(lab):
    lab.patch_config({"postgresql": {"parameters": {"wal_sender_timeout": 0}}})
    lab.wait_until_synchronous()
    primary, gone = lab.wait_for_primary(), lab.replicas()[0]
    lab.wait_for(lambda: lab.sql(primary, "SHOW wal_sender_timeout") == [("0",)], "no timeout")
    lab.net.cut_port(primary, gone, POSTGRES_PORT)
    lab.sql(primary, "CREATE TABLE unheard ()")
    active = "SELECT active FROM pg_replication_slots WHERE slot_name = %s"
    lab.wait_for(lambda: lab.sql(primary, active, gone) == [(False,)], "a free slot")
    lab.patch_config({"postgresql": {"parameters": {"wal_sender_timeout": None}}})
    lab.recover()


def test_commits_do_not_wait_for_a_replica_that_lacks_its_required_watchdog(lab):
    lab.wait_until_synchronous()
    primary, (lacking, other) = lab.wait_for_primary(), lab.replicas()
    lab.node(lacking).change_settings({"watchdog": {"mode": "required", "device": "/nonexistent"}})
    lab.ctl("reload", "demo", lacking, "--force")
    only_other = [(f'ANY 1 ("{other}")',)]
    lab.wait_for(lambda: lab.sql(primary, "SHOW synchronous_standby_names") == only_other, "it")
    assert "its watchdog is required, but is not working" in lab.ctl("list").stdout
    lab.node(lacking).change_settings({"watchdog": {"mode": "off"}})
    lab.ctl("reload", "demo", lacking, "--force")
    lab.wait_until_synchronous()


@pytest.mark.rotates
def test_a_query_does_not_keep_a_replica_from_asking_for_a_new_stream(lab):
    lab.patch_config({"postgresql": {"parameters": {"max_standby_streaming_delay": -1}}})
    lab.wait_until_synchronous()
    primary, replica = lab.wait_for_primary(), lab.replicas()[0]
    lab.sql(primary, "CREATE ROLE analyst LOGIN PASSWORD 'secret';"
                     " CREATE TABLE read_for_long (); GRANT SELECT ON read_for_long TO analyst")
    lab.wait_until_replicated(replayed=True)
    lab.wait_for(lambda: lab.sql(replica, "SHOW max_standby_streaming_delay") == [("-1",)], "it")
    login = f"host={lab.node(replica).address} user=analyst password=secret dbname=postgres"
    with contextlib.closing(lab.connect(login)) as reader, \
            contextlib.closing(lab.connect(replica)) as dump:
        for session in (reader, dump):
            session.cursor().execute("BEGIN; TABLE read_for_long")
        lab.sql(primary, "DROP TABLE read_for_long")
        lab.wait_until_replicated()
        os.kill(pid_of(lab, replica, "walreceiver"), signal.SIGTERM)
        lab.wait_for(lambda: lab.members()[replica]["state"] != "streaming", "no stream")
        named = f"session {dump.get_backend_pid()} of postgres"
        lab.wait_for(lambda: named in lab.members()[replica].get("problem", ""), "the superuser")
        dump.cursor().execute("COMMIT")
        lab.wait_until_synchronous()
    lab.patch_config({"postgresql": {"parameters": {"max_standby_streaming_delay": None}}})


@pytest.mark.rotates
def test_names_that_were_empty_for_a_moment_while_commits_waited_end_the_proof():
    with BareLab(dcs={"synchronous_mode": "quorum", "synchronous_mode_strict": True}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        primary = lab.wait_for_primary()
        for name in lab.replicas():
            lab.net.cut_port(primary, name, POSTGRES_PORT)
        lab.sql(primary, "SET synchronous_commit = local; CREATE TABLE freed ()")
        log = lab.node(primary).log
        # The daemon cannot tell this from two reloads, between which the names were empty.
        lab.wait_for(lambda: lab.sql(primary, "SELECT pg_reload_conf()")
                     and "while commits were waiting" in log.read_text(), "a doubt")
        lab.wait_for(lambda: "every commit waits" in lab.ctl("list").stdout, "a later status")
        lab.kill_node(primary)
        lab.wait_for(lambda: UNPROVEN in lab.ctl("list", check=False).stdout, "no proof")


def test_a_subscription_whose_commits_do_not_wait_is_told(lab):
    lab.wait_until_synchronous()
    for query in ("CREATE SUBSCRIPTION s CONNECTION 'port=1' PUBLICATION p"
                  " WITH (connect = false, synchronous_commit = local)",
                  "ALTER SUBSCRIPTION s ENABLE"):
        lab.sql(lab.primary(), query)
    lab.wait_for(lambda: "database or subscription" in lab.ctl("list").stdout, "a warning")
    lab.sql(lab.primary(), "ALTER SUBSCRIPTION s SET (synchronous_commit = on)")
    lab.wait_for(lambda: "database or subscription" not in lab.ctl("list").stdout, "no warning")
    lab.sql(lab.primary(), "ALTER SUBSCRIPTION s DISABLE")


def test_a_replay_that_somebody_has_stopped_does_not_hold_up_a_failover(lab):
    """A switchover is refused, because the primary cannot tell this from a disk that hangs."""
    lab.wait_until_synchronous()
    candidate = lab.replicas()[0]
    lab.wait_until_replicated(replayed=True)
    os.kill(pid_of(lab, candidate, "startup"), signal.SIGSTOP)
    lab.ctl("failover", "--candidate", candidate, "--force")
    lab.wait_until_synchronous()


def test_a_lost_node_costs_no_row(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    old = lab.wait_for_primary()
    with lab.probe() as probe:
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        replaced = now()
        lab.wait_for(lambda: probe.wrote_since(replaced), "writes again")
        lab.start(old)
        wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    lab.assert_nothing_lost(probe)


@pytest.mark.rotates
def test_a_replica_says_that_its_log_ins_wait_for_a_lock_that_the_primary_has_released(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    replica = lab.replicas()[0]
    lock = "SELECT 1 FROM pg_lock_status() WHERE relation = 1260 AND mode = 'AccessExclusiveLock'"
    with contextlib.ExitStack() as stack:
        session, watcher = (stack.enter_context(contextlib.closing(lab.connect(name))).cursor()
                            for name in (lab.wait_for_primary(), replica))
        watcher.execute(f"PREPARE lock AS {lock}; EXECUTE lock; SELECT pg_wal_replay_resume()")
        session.execute("BEGIN; LOCK pg_authid; SELECT pg_switch_wal()")
        lab.wait_for(lambda: watcher.execute("EXECUTE lock") or watcher.fetchall(), "the lock")
        watcher.execute("SELECT pg_wal_replay_pause()")  # A tenant has other means to keep it.
        session.execute("ROLLBACK")
        watcher.execute("SELECT pg_reload_conf()")  # The daemon then tries a log-in at once.
        log = lab.node(replica).log
        lab.wait_for(lambda: "terminate the oldest transactions" in log.read_text(),
                     "a word about it")
        watcher.execute("SELECT pg_wal_replay_resume()")
    lab.wait_until_healthy()


@pytest.mark.rotates
@pytest.mark.parametrize(("table", "new_daemons"), [("pg_authid", False), ("pg_cast", True)])
def test_a_primary_that_is_lost_while_it_has_locked_the_catalogue_is_replaced(lab, table, new_daemons):
    """As in VACUUM FULL. The replicas have the lock too, until a promotion.

    With the first table nobody can log in. With the second one a new session can ask nothing.
    """
    lab.patch_config({"synchronous_mode_strict": True})  # Else commits stop waiting for such replicas.
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    old = lab.wait_for_primary()
    oid = lab.sql(old, "SELECT %s::regclass::oid", table)[0][0]
    lock = f"SELECT 1 FROM pg_lock_status() WHERE relation = {oid} AND mode = 'AccessExclusiveLock'"

    def has_lock(cursor):
        cursor.execute("EXECUTE lock")
        return cursor.fetchall()

    with contextlib.ExitStack() as stack:
        probe = stack.enter_context(lab.probe())
        session, *watchers = (
            stack.enter_context(contextlib.closing(lab.connect(name))).cursor()
            for name in [old, *lab.replicas()])
        for watcher in watchers:  # Later it could not read the catalogue for that.
            watcher.execute(f"PREPARE lock AS {lock}; EXECUTE lock")
        session.execute(f"SELECT pg_switch_wal(); BEGIN; LOCK {table}; SELECT pg_switch_wal()")
        lab.wait_for(lambda: all(map(has_lock, watchers)), "the lock on the replicas")
        for name in lab.replicas() if new_daemons else []:
            lab.kill_daemon(name)
            lab.start(name)
            lab.wait_for(lambda: (lab.state(name) or {}).get("epoch", {}).get("number"), "its daemon")
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        replaced = now()
        lab.wait_for(lambda: probe.wrote_since(replaced), "writes again")
    lab.recover()
    lab.assert_nothing_lost(probe)
    lab.patch_config({"synchronous_mode_strict": None})


def test_a_reader_on_the_other_replica_does_not_keep_it_from_the_next_primary(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    old = lab.wait_for_primary()
    waits = "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event = 'relation'"
    delay = {"postgresql": {"parameters": {"max_standby_streaming_delay": -1}}}
    lab.patch_config(delay)
    lab.sql(old, "CREATE TABLE read ()")
    lab.wait_until_replicated(replayed=True)
    with contextlib.ExitStack() as stack:
        for name in lab.replicas():
            lab.wait_for(lambda: lab.sql(name, "SHOW max_standby_streaming_delay") == [("-1",)], delay)
            stack.enter_context(contextlib.closing(lab.connect(name))).cursor().execute("BEGIN; TABLE read")
        lab.sql(old, "TRUNCATE read")
        lab.wait_for(lambda: all(lab.sql(name, waits) for name in lab.replicas()), "replay that waits")
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        lab.recover()


@pytest.mark.rotates
def test_a_replica_does_not_go_on_confirming_commits_into_a_deleted_file(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary = lab.wait_for_primary()
    lab.sql(primary, "SELECT pg_switch_wal()")
    lab.sql(primary, "CREATE TABLE confirmed AS SELECT 1 AS n")
    [(segment,)] = lab.sql(primary, "SELECT pg_walfile_name(pg_current_wal_lsn())")
    lab.wait_until_replicated(replayed=True)
    files = [lab.node(name).data / "pg_wal" / segment for name in lab.replicas()]
    for file in files:
        file.unlink()
    lab.wait_for(lambda: all(file.exists() for file in files), "the segment again")
    lab.sql(primary, "INSERT INTO confirmed VALUES (2)")
    lab.wait_until_synchronous()  # Both streams have ended, so it may have written alone.
    lab.kill_node(primary)
    assert lab.sql(lab.wait_for_another_primary(primary), "SELECT sum(n) FROM confirmed") == [(3,)]
    lab.recover()


def hold_next_promotion(lab, name):
    """At the end of its recovery PostgreSQL makes the file "held", and waits until that is gone."""
    node = lab.node(name)
    (node.home / "hold").touch()
    command = (f"cd {node.home}; mv hold held;"
               " for _ in $(seq 3000); do [ -e held ] && sleep 0.02; done; true")
    node.change_settings({"postgresql": {"recovery_conf": {"recovery_end_command": command}}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: command in lab.sql(name, "SHOW recovery_end_command")[0][0], command)


def is_watched(_lab, _name):
    pass


def lose_daemon_in_promotion(lab, name):
    held = lab.node(name).home / "held"
    lab.wait_for(held.exists, "the end of recovery")
    lab.kill_daemon(name)
    held.unlink()
    lab.wait_for(lambda: lab.try_sql(name, "SELECT NOT pg_is_in_recovery()") == [(True,)]
                 or lab.node(name).postmaster() is None, "the promotion")
    # Its own WAL then reaches further than what it has lost.
    lab.try_sql(name, "SET synchronous_commit = off; SELECT pg_switch_wal()")
    lab.try_sql(name, "SET synchronous_commit = local; CREATE TABLE own (n int)")


def daemon_comes_back_at_once(lab, name):
    lose_daemon_in_promotion(lab, name)
    lab.start(name)


def daemon_comes_back_after_the_fence(lab, name):
    lose_daemon_in_promotion(lab, name)
    lab.wait_for(lambda: lab.node(name).postmaster() is None, "the fence")
    lab.start(name)


def daemon_comes_back_and_hears_nobody(lab, name):
    """So it does not learn the synchronous mode before the fence."""
    lose_daemon_in_promotion(lab, name)
    lab.net.cut(name)
    lab.start(name)
    lab.wait_for(lambda: lab.node(name).postmaster() is None, "the fence")
    lab.net.heal()


@pytest.mark.rotates
@pytest.mark.parametrize("promotion", [
    is_watched, daemon_comes_back_at_once, daemon_comes_back_after_the_fence,
    daemon_comes_back_and_hears_nobody])
def test_a_replica_whose_wal_is_damaged_before_its_replay_does_not_take_over(lab, promotion):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    promote_with_damaged_wal(lab, promotion)
    assert lab.primary() is None
    lab.recover()
    assert lab.sql(lab.primary(), "SELECT count(*) FROM unreplayed") == [(5001,)]


@pytest.mark.rotates
def test_it_does_not_take_over_in_an_asynchronous_cluster_either():
    with BareLab(dcs=ASYNC) as lab:
        lab.start()
        lab.wait_until_healthy()
        promote_with_damaged_wal(lab, daemon_comes_back_after_the_fence)
        assert lab.sql(lab.wait_for_primary(), "SELECT count(*) FROM unreplayed") == [(5000,)]


def promote_with_damaged_wal(lab, promotion):
    primary, (damaged, behind) = lab.wait_for_primary(), lab.replicas()
    lab.sql(primary, "DROP TABLE IF EXISTS being_read, unreplayed;"
            " CREATE TABLE being_read (n int); CREATE TABLE unreplayed (n int)")
    if promotion is not is_watched:
        hold_next_promotion(lab, damaged)
    lab.wait_until_replicated(replayed=True)
    with contextlib.closing(lab.connect(damaged)) as reader:
        reader.cursor().execute("BEGIN; SELECT FROM being_read")
        lab.sql(primary, "TRUNCATE being_read")
        lab.sql(primary, "SELECT pg_switch_wal()")
        lab.sql(primary, "INSERT INTO unreplayed SELECT generate_series(1, 5000)")
        [(segment,)] = lab.sql(primary, "SELECT pg_walfile_name(pg_current_wal_lsn())")
        lab.wait_until_replicated()
        with open(lab.node(damaged).data / "pg_wal" / segment, "r+b") as file:
            file.seek(16384)
            file.write(bytes(4096))
        lab.net.cut_port(primary, behind, 5432)
        lab.sql(primary, "INSERT INTO unreplayed VALUES (0)")
        if promotion is is_watched:  # What it has received then ends with a page.
            lab.sql(primary, "SELECT pg_switch_wal()")
            lab.wait_for(lambda: lab.sql(damaged, WAL_ENDS_WITH_PAGE) == [(True,)], "the segment")
        lab.kill_node(primary)
        promotion(lab, damaged)
        lab.wait_for(lambda: re.search("has less WAL|(has|it) lost WAL", lab.ctl("list").stdout),
                     "a word")


@pytest.mark.rotates
def test_a_promotion_that_nobody_saw_to_its_end_is_not_taken_for_a_loss_of_wal(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary, (slow, behind) = lab.wait_for_primary(), lab.replicas()
    hold_next_promotion(lab, slow)
    [(startup,)] = lab.sql(slow, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")
    record = lab.node(slow).data / "pgbaton.record"
    lab.net.cut_port(primary, behind, 5432)
    os.kill(startup, signal.SIGSTOP)
    try:
        lab.sql(primary, "CREATE TABLE replayed_late AS SELECT generate_series(1, 5000)")
        lab.kill_node(primary)
        lab.wait_for(lambda: re.search(r"promised_lsn: (?!0/0\n)", record.read_text()), "a promise")
    finally:
        os.kill(startup, signal.SIGCONT)
    daemon_comes_back_after_the_fence(lab, slow)
    new = lab.wait_for_another_primary(primary)
    assert lab.sql(new, "SELECT count(*) FROM replayed_late") == [(5000,)]
    lab.recover()


@pytest.mark.rotates
def test_a_restored_backup_does_not_pass_for_the_files_that_confirmed_commits(lab):
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary, (restored, behind) = lab.wait_for_primary(), lab.replicas()
    node = lab.node(restored)
    backup = node.home / "backup"
    lab.run_program(
        restored, "pg_basebackup", f"--pgdata={backup}", "--username=replicator",
        f"--host={node.address}", "--checkpoint=fast")
    lab.net.cut_port(primary, behind, 5432)
    lab.sql(primary, "CREATE TABLE after_backup ()")
    lab.kill_node(restored)
    lab.kill_node(primary)
    shutil.rmtree(node.data)
    backup.rename(node.data)
    (node.raft / "high-water").unlink(missing_ok=True)  # As with a new raft.data_dir.
    lab.start(restored)
    lab.wait_for(lambda: lab.ctl("list").stdout.count(UNPROVEN) >= 2, "a word about it")
    assert lab.primary() is None
    lab.recover()
    assert lab.sql(lab.primary(), "TABLE after_backup") == []


def test_the_mode_is_changed_while_clients_write(lab):
    standby = lab.replicas()[0]
    with lab.probe() as probe:
        lab.patch_config({"synchronous_mode": True})
        wait_for_roles(lab, "leader", "sync_standby", "replica")
        lab.patch_config({"synchronous_mode": "off"})
        wait_for_roles(lab, "leader", "replica", "replica")
        wait_for_checks(lab, standby, {"/sync": 503, "/async": 200})
        lab.patch_config({"synchronous_mode": "quorum"})
        wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
        wait_for_checks(lab, standby, {"/quorum": 200, "/async": 503})
        changed = now()
        lab.wait_for(lambda: probe.wrote_since(changed), "writes all the time")
    lab.assert_nothing_lost(probe)


def test_a_forged_confirmation_is_told_until_postgresql_has_forgotten_it(lab):
    """PostgreSQL keeps the highest position that anybody has confirmed in the name of a standby."""
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary = lab.wait_for_primary()

    def says(words):
        return words in lab.members().get(primary, {}).get("problem", "")

    with lab.net.inside("client"):
        forger = psycopg2.connect(
            dsn(lab.nodes[primary].address), application_name=lab.replicas()[0],
            connection_factory=psycopg2.extras.LogicalReplicationConnection)
    with contextlib.closing(forger):
        stream = forger.cursor()
        lsn = lab.sql(primary, "SELECT pg_current_wal_flush_lsn()")[0][0]
        stream.start_replication_expert(f"START_REPLICATION PHYSICAL {lsn}")
        stream.send_feedback(write_lsn=1 << 50, flush_lsn=1 << 50, force=True)
        confirmed = "SELECT 1 FROM pg_stat_replication WHERE flush_lsn > pg_current_wal_lsn()"
        lab.wait_for(lambda: lab.sql(primary, confirmed), "the confirmation")
        lab.wait_for(lambda: says("had not written yet"), "a warning")
    lab.wait_for(lambda: not lab.sql(primary, confirmed), "the end of the connection")
    lab.wait_while(lambda: says("had not written yet"), 2, "the warning stays")
    lab.ctl("restart", "demo", primary, "--force")
    lab.wait_until_healthy()
    assert not says("had not written yet")


def warns_of_option(lab):
    return "its command line overrides" in lab.ctl("list").stdout


def start_primary_with_option(lab):
    primary = lab.wait_for_primary()
    lab.ctl("pause", "--wait")
    lab.pg_ctl(primary, "stop")
    lab.wait_for(lambda: lab.nodes[primary].postmaster() is None, "its end")
    lab.pg_ctl(primary, "start", "-o", "-c synchronous_standby_names=")
    lab.wait_for(lambda: lab.status(primary, "/primary") == 200, "it is the primary again")
    lab.ctl("resume", "--wait")
    lab.wait_for(lambda: warns_of_option(lab), "a warning")
    return primary


def test_an_option_that_overrides_the_mode_is_told_until_a_restart(lab):
    lab.ctl("restart", "demo", start_primary_with_option(lab), "--force")
    lab.wait_until_healthy()
    assert not warns_of_option(lab)


@pytest.mark.rotates
def test_replicas_prove_nothing_about_commits_that_such_an_option_let_through(lab):
    def knows_its_lag(name):
        members = lab.rest(name, "/cluster")[1]["members"]
        return any(m["name"] == name and m["lag"] not in (0, "unknown") for m in members)

    lab.patch_config({"synchronous_mode": "quorum", "synchronous_mode_strict": True})
    wait_for_roles(lab, "leader", "quorum_standby", "quorum_standby")
    primary = start_primary_with_option(lab)
    replicas = lab.replicas()
    lab.wait_until_replicated()
    lab.wait_for(lambda: not any(map(knows_its_lag, replicas)), "replicas without lag")
    for name in replicas:
        lab.net.cut_port(primary, name, 5432)
    lab.sql(primary, "CREATE TABLE unconfirmed ()")
    lab.wait_for(lambda: all(map(knows_its_lag, replicas)), "the next status of the primary")
    lab.kill_node(primary)
    lab.wait_for(lambda: lab.ctl("list").stdout.count(UNPROVEN) >= 2, "a word about it")
    lab.recover()
    assert lab.sql(lab.primary(), "TABLE unconfirmed") == []
    lab.patch_config({"synchronous_mode_strict": None})
