"""A planned stop leaves its last WAL to the next primary, and does not wait for the archive."""

import contextlib
import pathlib
import shutil
import signal

import pytest

import release
from lab import PASSWORD
from repository import archive_a_segment, own_major
from switchover import switch_over

pytestmark = pytest.mark.rotates

DCS = release.DCS

PAUSES = "the archiver pauses for the shutdown"
GAVE_UP = "hangs while sending or archiving WAL"
ALONE = "because no other node took over"

needs_15 = pytest.mark.skipif(own_major() < 15, reason="a stopped daemon waits for the archive")


@pytest.fixture(autouse=True)
def calm_archive(lab):
    lab.wait_until_synchronous()
    lab.sql(None, "CREATE TABLE IF NOT EXISTS rows (id serial)")
    lab.wait_for(lambda: "a restore can go back" in lab.ctl("list").stdout, "the first backup")
    archive_a_segment(lab, lab.repository)
    lab.wait_until_archived()
    wait_until_nobody_lags(lab)
    lab.said_before = {name: len(node.log.read_text()) for name, node in lab.nodes.items()}


def wait_until_nobody_lags(lab):
    """Otherwise a daemon that is stopped has no successor."""
    [(end,)] = lab.sql(None, "SELECT pg_current_wal_flush_lsn()")
    lab.wait_for(lambda: all(
        lab.sql(None, "SELECT %s::pg_lsn >= %s", member.get("replay_lsn", end), end)[0][0]
        for member in lab.members_seen_by(lab.wait_for_primary()).values()), "the replicas")


def said(lab, name):
    """In this test."""
    return lab.nodes[name].log.read_text()[lab.said_before[name]:]


def write(lab):
    """Returns the segment that has the row."""
    lab.wait_for_primary()
    lab.sql(None, "INSERT INTO rows DEFAULT VALUES")
    return lab.sql(None, "SELECT pg_walfile_name(pg_current_wal_lsn())")[0][0]


@contextlib.contextmanager
def held_back(lab, word="archive-push", file="hang"):
    for node in lab.nodes.values():
        (node.home / "new").write_text(word)
        (node.home / "new").rename(node.home / file)
    try:
        yield
    finally:
        for node in lab.nodes.values():
            (node.home / file).unlink()


def hand_over(lab, candidate=None):
    change = switch_over(lab, candidate or lab.replicas()[0])
    lab.wait_until_synchronous()
    return change


def command(lab, name=None):
    return lab.sql(name, "SHOW archive_command")[0][0]


def assert_a_restore_has_every_row(lab):
    write(lab)
    node = lab.nodes[lab.primary()]
    copy = node.home / "copy"
    [(moment, count)] = lab.sql(None, "SELECT now()::text, count(*) FROM rows")
    lab.ctl("restore", "--to", moment, "--into", str(copy), "--port", "15432", on=node.name)
    found = lab.sql(f"host={copy} port=15432 user=postgres password={PASSWORD}",
                    "SELECT count(*) FROM rows")
    lab.run_program(node.name, "pg_ctl", "-D", str(copy), "-m", "immediate", "stop")
    shutil.rmtree(copy)
    assert found == [(count,)]
    assert not any("the archive may be missing" in said(lab, name) for name in lab.nodes)


def test_a_switchover_and_a_restart_end_while_the_last_segment_is_held_back(lab):
    for change in (hand_over, lambda lab: lab.ctl("restart", "demo", lab.primary(), "--force")):
        archive_a_segment(lab, lab.repository)
        lab.wait_until_archived()
        old, segment = lab.primary(), write(lab)
        with held_back(lab, segment):
            change(lab)
            write(lab)
            assert PAUSES in said(lab, old) and GAVE_UP not in said(lab, old)
            assert not lab.repository.has(segment)
        lab.wait_until_synchronous()
    assert all("pgbackrest" in command(lab, name) for name in lab.nodes)
    assert_a_restore_has_every_row(lab)


def test_a_successor_keeps_the_last_segment_while_it_cannot_archive(lab):
    segment = write(lab)
    with held_back(lab, file="down"):
        _, new = hand_over(lab)
        ready = lab.nodes[new].data / f"pg_wal/archive_status/{segment}.ready"
        lab.wait_for(ready.exists, "a segment that waits")
        failures = "SELECT 1 FROM pg_stat_archiver WHERE failed_count > 2"
        lab.wait_for(lambda: lab.sql(new, failures), "an archiver that gives up")
        assert ready.exists()  # No checkpoint removes such a segment.
    archive_a_segment(lab, lab.repository)
    assert lab.repository.has(segment)


def test_all_nodes_stop_in_turn_and_the_archive_has_every_commit(lab):
    segments, running = [], set(lab.nodes)
    while running:
        primary = lab.wait_for_primary()
        segments.append(write(lab))
        lab.stop_daemon(primary)
        running.remove(primary)
        settings = (lab.nodes[primary].data / "postgresql.conf").read_text()
        assert "archive_command = ''" not in settings
        assert ALONE not in said(lab, primary)
    assert [segment for segment in segments if not lab.repository.has(segment)] == []
    assert own_major() < 15 or any(PAUSES in said(lab, name) for name in lab.nodes)


@needs_15
def test_a_daemon_archives_its_last_wal_itself_if_nobody_takes_over(lab):
    old, others, segment = lab.primary(), lab.replicas(), write(lab)
    for name in others:
        lab.nodes[name].change_settings({"postgresql": {"pre_promote": "false"}})
    lab.ctl("reload", "demo", "--force")
    lab.stop_daemon(old)
    for name in others:
        lab.nodes[name].change_settings({"postgresql": {"pre_promote": None}})
        lab.signal_daemon(name, signal.SIGHUP)
    assert f"archived {segment}, {ALONE}" in said(lab, old)
    assert lab.repository.has(segment)


@pytest.mark.parametrize("event", ["the daemon dies", "the candidate is lost"])
def test_a_pause_ends_if_no_stop_follows(lab, event):
    old, candidate, segment = lab.primary(), lab.replicas()[0], write(lab)
    postmaster = lab.nodes[old].postmaster()
    path, body = (("/restart", {}) if event == "the daemon dies"
                  else ("/switchover", {"leader": old, "candidate": candidate, "prewarm": True}))
    with held_back(lab, segment):
        lab.sql(old, "SELECT pg_switch_wal()")
        [(pid,)] = lab.sql(old, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'")
        lab.wait_for(lambda: segment in pathlib.Path(f"/proc/{pid}/cmdline").read_text(),
                     "a call for which the preparation has to wait")
        lab.ask(old, path, body)
        lab.wait_for(lambda: command(lab, old) == "", "the pause")
        if event == "the daemon dies":
            lab.kill_daemon(old)
            lab.start(old)
        else:
            lab.kill_node(candidate)
        lab.wait_for(lambda: command(lab, old) != "", "the end of the pause")
    lab.rest(old, "/switchover", "DELETE")
    assert lab.nodes[old].postmaster() == postmaster
    archive_a_segment(lab, lab.repository)


@pytest.mark.parametrize("source", ["settings", "settings with the key", "ALTER SYSTEM"])
def test_a_command_of_the_user_pauses_only_with_the_key(lab, source):
    old = lab.primary()
    ours = command(lab).replace(str(lab.nodes[old].data), '"$PWD"')
    theirs = f"exec {ours}"
    lab.patch_config({"hand_over_archiving": source != "settings",
                      "postgresql": {"parameters": {"archive_command": theirs}}})
    if source == "ALTER SYSTEM":
        theirs = f"nice {ours}"
        lab.sql(old, "ALTER SYSTEM SET archive_command = %s", theirs)
        lab.sql(old, "SELECT pg_reload_conf()")
    lab.wait_for(lambda: command(lab) == theirs, "the user's command")
    segment = write(lab)
    hand_over(lab)
    lab.wait_for(lambda: lab.repository.has(segment), "the last segment")
    lab.sql(old, "ALTER SYSTEM RESET archive_command")
    lab.patch_config({"hand_over_archiving": None,
                      "postgresql": {"parameters": {"archive_command": None}}})
    lab.wait_for(lambda: all("$PWD" not in command(lab, name) for name in lab.nodes), "our command")
    assert (PAUSES in said(lab, old)) == (source == "settings with the key")


def test_there_is_no_pause_during_a_backup(lab):
    with contextlib.closing(lab.connect(None)) as session:
        session.cursor().execute("SET application_name = 'pgBackRest [backup]'")
        old, _ = hand_over(lab)
    assert PAUSES not in said(lab, old)


def test_the_question_warns_of_a_running_backup(lab):
    primary, replica = lab.primary(), lab.replicas()[0]
    switchover = ("switchover", "--leader", primary, "--candidate", replica)

    def warns(*words):
        shown = lab.ctl(*words, "--scheduled", "now", typed="n\n", check=False, on=primary).stdout
        assert "Are you sure" in shown
        return "Warning: a backup is running" in shown

    with held_back(lab, "--start-fast"):
        lab.patch_config({"auto_backup": {"every": 10}})
        lab.wait_for(lambda: warns(*switchover), "the warning")
        assert warns("restart", "demo", primary) and not warns("restart", "demo", replica)
        lab.patch_config({"auto_backup": {"every": None}})
    lab.wait_for(lambda: not warns(*switchover), "the end of the backup")


def test_a_successor_of_the_last_release_archives_the_rest(lab):
    older = lab.replicas()[0]
    lab.nodes[older].command = (str(release.NEWEST.programs() / "pgbaton"),)
    lab.stop_daemon(older)
    lab.start(older)
    lab.wait_until_synchronous()
    segment = write(lab)
    with held_back(lab, segment):
        old, _ = hand_over(lab, older)
        assert PAUSES in said(lab, old) and GAVE_UP not in said(lab, old)
    lab.wait_for(lambda: lab.repository.has(segment), "the last segment")
    release.upgrade(lab, older)
    assert_a_restore_has_every_row(lab)


def test_a_last_segment_that_the_archive_refuses_is_a_gap_and_stops_no_archiver(lab):
    segment, node = write(lab), lab.nodes[lab.primary()]
    other = node.home / segment  # It lacks the end.
    shutil.copyfile(node.data / "pg_wal" / segment, other)
    lab.repository.run("archive-push", str(other))
    _, new = hand_over(lab)
    lab.wait_for(lambda: f"the archive may be missing {segment}" in said(lab, new), "the gap")
    archive_a_segment(lab, lab.repository)
