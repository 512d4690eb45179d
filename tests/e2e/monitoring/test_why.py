"""Five incidents as an operator meets them. One command tells the cause, the duration and the loss.

With PGBATON_OUTPUTS=FILE the test appends these outputs to the file.
"""

import contextlib
import json
import os
import re
import shutil
import signal

import pytest

from lab import ASYNC, POSTGRES_PROGRAMS, TTL, USER, full
from why_helpers import wait_for_output

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = ASYNC
VOLUMES = {"postgres": 600}

LOST_ROWS = 1318
BEHIND_ROWS = 5000  # They make 5 MB of WAL, and maximum_lag_on_failover is 1 MB.


def why(lab, *arguments):
    return json.loads(lab.ctl("why", "-f", "json", *map(str, arguments)).stdout)


def announced(lab, name):
    return lab.rest(name, "/events")[1]["losses"]


def test_a_restart_of_the_primary_announces_no_loss(lab):
    primary = lab.primary()
    lab.ctl("restart", "demo", primary, "--force")
    wait_for_output(lab, "why", f"Lost: +nothing: {primary} continued with its own files")
    assert not any(announced(lab, name) for name in lab.nodes)
    assert why(lab)["candidates"] == []  # Their positions in the middle of a restart mean nothing.


def test_a_full_disk_is_named(lab):
    replica = lab.replicas()[0]
    with full(lab.nodes[replica].home):
        lab.sql(lab.primary(), "SELECT pg_logical_emit_message(false, 'x', repeat('x', 40000000))")
        wait_for_output(lab, "list", f"{replica}: the disk of its pg_wal is full: free disk space")


def test_replicas_that_lag_are_no_way_out(lab):
    old = lab.primary()
    replicas = lab.replicas()
    lab.sql(old, "CREATE TABLE filler (text text)")
    lab.wait_until_replicated()
    wait_for_output(lab, "list -f json", rf"If {old} is lost now, n\d takes over")
    for name in replicas:
        lab.net.cut_port(old, name, 5432)
    lab.sql(old, "INSERT INTO filler SELECT repeat('x', 1000) FROM generate_series(1, %s)",
            BEHIND_ROWS)
    forecast = rf"If {old} is lost now, no node takes over: the best replica, n\d, lags 5\d+ kB"
    wait_for_output(lab, "check", r"warning +failover +" + forecast)
    wait_for_output(lab, "list", forecast)
    for name in lab.nodes:
        lab.wait_for(lambda n=name: lab.rest(n, "/forecast")[1]["state"] == "none", "the forecast")

    lab.net.cut(old)
    lab.kill_node(old)
    wait_for_output(lab, "why", "No node is known to be primary",
                    f"{old}: no other node could reach it",
                    r"Writes: +stopped at .*, for \d+\.\d s so far",
                    r"n\d: +lags more than maximum_lag_on_failover .*5\d+ kB behind")
    asked = lab.ctl("failover", "--candidate", replicas[0], check=False)
    assert re.search(r"loses at least 5\d+ kB of WAL", asked.stdout), asked

    lab.recover()
    wait_for_output(lab, "why", f"{old}: its daemon was killed", r"for \d+\.\d s\n",
                    "Held up: .*lags more than", "Lost: +nothing")
    assert lab.sql(lab.primary(), "SELECT count(*) FROM filler") == [(BEHIND_ROWS,)]


def read_lost_rows(lab, name, backup, report):
    """As the manual says: a backup from before the failover replays the WAL of the report."""
    (backup / "recovery.signal").touch()
    (backup / "standby.signal").unlink(missing_ok=True)
    server = lab.start_by_hand(
        name, POSTGRES_PROGRAMS / "postgres", "-D", backup, "-p", "5599",
        "-c", "archive_mode=off", "-c", "synchronous_standby_names=",
        "-c", f"restore_command=cp {report['directory']}/%f %p",
        "-c", f"recovery_target_timeline={report['timeline']}")
    copy = f"host={lab.nodes[name].address} port=5599 user={USER} password=lab-superuser"
    try:
        lab.wait_for(lambda: lab.try_sql(copy, "SELECT pg_is_in_recovery()") == [(False,)], "end")
        return lab.sql(copy, "SELECT count(*) FROM orders")[0][0]
    finally:
        os.kill(int((backup / "postmaster.pid").read_text().split()[0]), signal.SIGQUIT)
        server.wait()
        shutil.rmtree(backup)


def test_a_loss_announces_itself_until_it_is_acknowledged(lab):
    old = lab.primary()
    backup = lab.nodes[old].home / "backup"
    lab.sql(old, "CREATE TABLE orders (id int)")
    lab.run_program(old, "pg_basebackup", "-D", backup, "-c", "fast", "-N", "-d",
                    f"host={lab.nodes[old].address} user=replicator password=lab-replication")
    lab.wait_until_replicated()
    for name in lab.replicas():
        lab.net.cut_port(old, name, 5432)
    with contextlib.closing(lab.connect(old)) as connection, connection.cursor() as cursor:
        for row in range(LOST_ROWS):
            cursor.execute("INSERT INTO orders VALUES (%s)", (row,))
    lab.net.cut(old)
    new = lab.wait_for_another_primary(old)
    wait_for_output(lab, "list",
                    rf"Lost in the change to epoch \d+: possibly the last commits of {old}")
    assert lab.ctl("lost", "-f", "json", check=False).returncode == 1

    lab.recover()
    loss = f"{LOST_ROWS} transactions that only {old} had"
    wait_for_output(lab, "why", f"Failover from {old} to {new}",
                    f"{old}: it was running, but cut off",
                    r"Writes: +stopped at .*, for \d+\.\d s\n", f"{new}: +was chosen",
                    f"Lost: +{loss}", f"{old}: rewind.*done after")
    wait_for_output(lab, "check", rf"warning +loss .*{loss}")
    assert "but cut off" in lab.rest(new, "/history")[1][-1][2]
    assert re.search(rf"^pgbaton_lost_transactions\S* {LOST_ROWS}$", lab.rest(new, "/metrics")[1],
                     re.MULTILINE)
    report, = json.loads(lab.ctl("lost", "-f", "json").stdout)
    assert read_lost_rows(lab, old, backup, report) == LOST_ROWS

    lab.stop_daemon(old)
    assert json.loads(lab.ctl("lost", "-f", "json").stdout) == [report]
    assert loss in lab.ctl("list").stdout
    assert loss in lab.ctl("lost", "--acknowledge").stdout
    lab.recover()
    lab.wait_for(lambda: not any(announced(lab, name) for name in lab.nodes), "no loss anywhere")
    assert "Lost" not in lab.ctl("list").stdout
    assert why(lab)["loss"]["acknowledged"]


def test_a_frozen_daemon_and_a_killed_server_are_told_apart(lab):
    old = lab.primary()
    lab.wait_until_replicated()
    lab.signal_daemon(old, signal.SIGSTOP)
    try:
        lab.wait_for(lambda: any(lab.status(n, "/primary") == 200 for n in lab.nodes if n != old),
                     "another primary")
    finally:
        lab.signal_daemon(old, signal.SIGCONT)
    lab.recover()
    wait_for_output(lab, "why", rf"{old}: its daemon hung for \d+\.\d s; PostgreSQL was",
                    r"Writes: +stopped at .*, for \d+\.\d s\n", "Lost: +nothing")

    old = lab.primary()
    lab.kill_postmaster(old)
    wait_for_output(lab, "why", f"{old}: its PostgreSQL was killed by signal 9", "Lost: +nothing")
    lab.recover()
    lab.ctl("switchover", "--force")
    wait_for_output(lab, "why", "Switchover from", r"Asked by: .+ at [\d.]+, through n\d",
                    "Lost: +nothing")


def test_a_lost_node_loses_nothing_with_synchronous_commits(lab):
    lab.patch_config({"synchronous_mode": "quorum"})
    lab.wait_until_synchronous()
    old = lab.wait_for_primary()
    wait_for_output(lab, "list -f json",
                    rf"If {old} is lost now, n\d takes over, and no commit is lost")
    lab.net.cut(old)
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    wait_for_output(lab, "why", f"Failover from {old} to {new}",
                    f"{old}: no other node could reach it",
                    r"Writes: +stopped at .*, for \d+\.\d+ s[.\n]",
                    "Lost: +nothing that was acknowledged to a client: commits of")
    assert announced(lab, new) == []


def test_events_outlast_a_restart_of_all_nodes_and_rest_in_peace(lab):
    def changes(name):
        events = lab.rest(name, "/events")[1]["events"]
        return [event for event in events if event["kind"] == "change" and event["epoch"] <= epoch]

    def agreed():
        found = [changes(name) for name in lab.nodes]
        return found.count(found[0]) == len(found) and found[0]

    def files():
        return [(node.raft / "events").stat().st_mtime_ns for node in lab.nodes.values()]

    def is_at_rest():
        before = files()
        lab.wait_while(lambda: lab.epoch() == epoch, 1.5 * TTL, "the same primary")
        return files() == before

    epoch = lab.epoch()
    lab.wait_for(is_at_rest, "no more writes of events")
    before = lab.wait_for(agreed, "the same changes on all nodes")
    lab.kill_all_nodes()
    (lab.nodes["n2"].raft / "events").write_bytes(b"\xc1 damaged")
    lab.recover()
    assert lab.wait_for(agreed, "the same changes on all nodes") == before
    wait_for_output(lab, "why", "Writes: +stopped no later than .*, for at least")
    wait_for_output(lab, "why --all", "Switchover from", "clone", ", at least .* without writes")
    assert why(lab, epoch) == before[0]
    assert "no change to epoch 999" in lab.ctl("why", "999", check=False).stderr
