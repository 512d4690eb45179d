"""A replica whose replay hangs while WAL arrives, and replicas that only look like one."""

import contextlib
import signal

from hung_replay_helpers import held
from lab import now

DCS = {"postgresql": {"parameters": {"max_standby_streaming_delay": -1}}}
STARTUP = "SELECT pid, wait_event FROM pg_stat_activity WHERE backend_type = 'startup'"


def startup_of(lab, name):
    return lab.sql(name, STARTUP)[0][0]


def hung(lab):
    return [name for name, member in lab.members().items() if member.get("replay_hangs")]


def delay(lab, name, value):
    setting = {"recovery_min_apply_delay": value}
    lab.node(name).change_settings({"postgresql": {"recovery_conf": setting}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: lab.sql(name, "SHOW recovery_min_apply_delay") == [(value,)], "the delay")


def test_nothing_counts_on_a_hung_replica_but_one_with_a_long_query_keeps_its_readers(lab):
    lab.wait_until_synchronous()
    primary, (stuck, reading) = lab.wait_for_primary(), lab.replicas()
    lab.sql(primary, "CREATE TABLE report ()")
    lab.wait_until_replicated(replayed=True)
    with lab.probe() as probe, contextlib.closing(lab.connect(reading)) as session:
        cursor = session.cursor()
        cursor.execute("BEGIN; SELECT FROM report")
        lab.sql(primary, "DROP TABLE report")
        lab.wait_for(lambda: lab.sql(reading, STARTUP)[0][1] == "relation", "the conflict")
        with held(startup_of(lab, stuck)):
            lab.wait_while(lambda: lab.status(stuck, "/replica") == 200, 30, "reads continue")
            lab.wait_for(lambda: lab.status(stuck, "/replica") == 503, "the end of its reads")
            assert (lab.status(reading, "/replica"), hung(lab)) == (200, [stuck])
            cursor.execute("COMMIT")
            lab.wait_for(lambda: lab.rest(primary, "/forecast")[1]["successor"] == reading,
                         "a forecast without it")
            request = {"leader": primary, "candidate": stuck}
            assert lab.rest(primary, "/switchover", "POST", request)[0] == 412
            assert lab.ctl("ok-to-stop", reading, check=False).returncode != 0
            lab.ctl("ok-to-stop", stuck)
            lab.ctl("restart", "--force", stuck)  # This is the advice of its finding.
            lab.wait_until_synchronous()
    lab.assert_nothing_lost(probe)


def test_neither_one_large_record_nor_a_delay_is_a_hang(lab):
    lab.wait_until_synchronous()
    primary, (copying, delayed) = lab.wait_for_primary(), lab.replicas()
    by_files = int(lab.sql(primary, "SHOW server_version_num")[0][0]) >= 150000
    delay(lab, delayed, "1h")

    def copies():
        return (lab.sql(copying, STARTUP)[0][1] or "").startswith("CopyFile")

    def readers():
        return lab.ctl("dsn", "--all", "--role", "replica").stdout.split()[0][5:].split(",")

    try:
        with held(startup_of(lab, copying), 0.02):
            lab.sql(primary, "CREATE DATABASE copied" + " STRATEGY FILE_COPY" * by_files)
            lab.wait_for(copies, "the replay of that record")
            position = lab.sql(copying, "SELECT pg_last_wal_replay_lsn()")
            with lab.probe():
                lab.wait_while(lambda: not hung(lab), 14, "no replay hangs")
            assert lab.sql(copying, "SELECT pg_last_wal_replay_lsn()") == position
        assert set(readers()) == {lab.node(name).address for name in (primary, copying)}
    finally:
        delay(lab, delayed, "0")


def test_a_promotion_that_hangs_gives_way_to_the_old_primary(lab):
    lab.wait_until_synchronous()
    primary, (one, other) = lab.wait_for_primary(), lab.replicas()
    with lab.probe() as probe:
        with held(startup_of(lab, one)), held(startup_of(lab, other)):
            stopped = now()
            lab.wait_for(lambda: probe.wrote_since(stopped), "commits that no replica replays")
            lab.kill_node(primary)
            lab.wait_for(lambda: lab.state(one)["epoch"]["phase"] == "granted", "the next grant")
            lab.start(primary)
            assert lab.wait_for_primary() == primary
        lab.wait_until_healthy()
        back = now()
        lab.wait_for(lambda: probe.wrote_since(back), "writes again")
    lab.assert_nothing_lost(probe)
