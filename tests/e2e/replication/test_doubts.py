"""A replica that looks healthy and may have wrong rows is named, until it is cloned again."""

import concurrent.futures
import shutil
import subprocess

import pytest

from lab import POSTGRES_PROGRAMS, Lab, dsn, own_by_postgres
from restore_exact_helpers import copy_of

pytestmark = pytest.mark.rotates


def told(lab, code="rows_in_doubt"):
    """The members with this finding, and its text."""
    return {one["member"]: one["text"]
            for one in lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
            if one["code"] == code}


def expect(lab, name, words, code="rows_in_doubt"):
    lab.wait_for(lambda: words in told(lab, code).get(name, ""), f"{code} of {name}")


def rebuild(lab, *names, code="rows_in_doubt"):
    for name in names:
        lab.ctl("reinit", name, "--force", "--wait")
    lab.wait_for(lambda: not told(lab, code), "the end of the finding")


def test_a_replaced_standby_signal_is_named_also_after_a_restart(lab):
    node = lab.node(lab.replicas()[0])
    lab.stop_daemon(node.name)
    assert "pgbatonctl failover" in (node.data / "standby.signal").read_text()
    (node.data / "standby.signal").write_text("")
    lab.start(node.name)
    expect(lab, node.name, "standby.signal")
    lab.stop_daemon(node.name)
    lab.recover()
    expect(lab, node.name, "standby.signal")
    assert list(told(lab)) == [node.name] and not told(lab, "backup_met_file_copy")
    assert lab.status(node.name, "/replica") == 503
    rebuild(lab, node.name)
    lab.wait_for(lambda: lab.status(node.name, "/replica") == 200, "reads again")


@pytest.mark.parametrize("moment", ["during", "after"])
def test_a_copy_of_a_database_counts_only_during_the_backup(lab, moment):
    """The backup has no WAL, so only its recovery can show that."""
    primary, node = lab.node(lab.wait_for_primary()), lab.node(lab.replicas()[0])
    is_old = lab.sql(primary.name, "SHOW server_version_num")[0][0] < "15"
    create = f"CREATE DATABASE made_{moment}" + ("" if is_old else " STRATEGY file_copy")
    backup = node.home / f"backup_{moment}"
    lab.stop_daemon(node.name)
    session = lab.connect(primary.name)
    cursor = session.cursor()
    cursor.execute("SELECT " + ("pg_start_backup('x', true, false)" if is_old
                                else "pg_backup_start('x', true)"))
    if moment == "during":
        lab.sql(primary.name, create)

    def copy():  # A file may vanish meanwhile.
        shutil.rmtree(backup, ignore_errors=True)
        return subprocess.call(["cp", "-a", primary.data, backup]) == 0

    lab.wait_for(copy, "a backup")
    cursor.execute("SELECT labelfile FROM " + ("pg_stop_backup(false, false)" if is_old
                                               else "pg_backup_stop(false)"))
    (backup / "backup_label").write_text(cursor.fetchone()[0])
    own_by_postgres(backup / "backup_label")
    session.close()
    subprocess.run("rm -r postmaster.pid pg_replslot/* pg_wal/" + "?" * 24, shell=True, cwd=backup,
                   check=True)
    if moment == "after":
        lab.sql(primary.name, create)
    shutil.rmtree(node.data)
    before = node.settings_file.read_text()
    node.change_settings({"postgresql": {
        "create_replica_methods": ["copy"],
        "copy": {"command": f"cp -aT {backup} {node.data}", "no_params": True}}})
    lab.recover()
    node.settings_file.write_text(before)
    lab.ctl("reload", node.name, "--force")
    lab.wait_for(lambda: lab.try_sql(f"{dsn(node.address)} dbname=made_{moment}", "SELECT 1"), "it")
    if moment == "during":
        expect(lab, node.name, 'check the database "made_during"')
        lab.sql(primary.name, create.replace("made_during", "heir TEMPLATE made_during"))
        lab.sql(primary.name, "DROP DATABASE made_during")
        expect(lab, node.name, 'check the database "heir"')
        lab.sql(primary.name, "DROP DATABASE heir")
        lab.wait_for(lambda: not told(lab), "the end of the finding")
    lab.wait_while(lambda: not told(lab), 5, "no doubt")


def test_a_crashed_primary_is_a_note_only_if_its_wal_could_not_be_compared(lab):
    old = lab.wait_for_primary()
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    lab.recover()
    lab.wait_while(lambda: not told(lab, "wal_not_compared"), 5, "no note")

    old = lab.wait_for_primary()
    lab.kill_node(old)
    new = lab.node(lab.wait_for_another_primary(old))
    switch = "SELECT pg_create_restore_point('x'), pg_walfile_name(pg_switch_wal())"
    last = lab.sql(new.name, switch)[0][1]
    lab.sql(new.name, "CREATE TABLE confirmed ()")
    lab.wait_for(lambda: not list(new.data.glob("pg_wal/*/*.ready")), "the archive")
    hidden = [path.rename(new.home / path.name)
              for path in new.data.glob("pg_wal/" + "?" * 24) if path.name <= last]
    lab.start(old)
    lab.wait_for(lambda: "continues without comparing its WAL" in lab.node(old).log.read_text(),
                 "the comparison")
    for path in hidden:
        path.rename(new.data / "pg_wal" / path.name)
    expect(lab, old, "could not be compared", "wal_not_compared")
    assert not told(lab)
    rebuild(lab, old, code="wal_not_compared")


def test_that_note_stays_if_the_node_takes_over_from_its_successor(lab):
    old = lab.wait_for_primary()
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    (third,) = set(lab.nodes) - {old, new}
    lab.kill_node(third)
    lab.kill_node(new)
    shutil.rmtree(lab.node(third).data)
    lab.start(third)
    lab.start(old)
    lab.wait_for(lambda: lab.primary() == old or lab.ctl(
        "failover", "--candidate", old, "--force", on=old, check=False).returncode == 0, "old")
    expect(lab, old, "could not be compared", "wal_not_compared")
    lab.recover()
    lab.ctl("switchover", "--candidate", third, "--force")
    rebuild(lab, old, new, code="wal_not_compared")


@pytest.mark.parametrize("switches", [False, True], ids=["within_a_segment", "at_its_end"])
def test_replicas_notice_an_old_copy_that_the_daemon_of_the_primary_has_missed(lab, switches):
    """At the end of a segment they get no WAL a second time, and the next record does not fit."""
    switch = "; SELECT pg_switch_wal()" if switches else ""
    node, replicas = lab.node(lab.wait_for_primary()), lab.replicas()
    lab.sql(node.name, "DROP TABLE IF EXISTS instead")  # Both cases use one cluster.
    lab.ctl("pause", "--wait")
    lab.stop_daemon(node.name)
    assert "only a running daemon can detect" in node.log.read_text()

    def pg_ctl(*words):
        lab.run_program(node.name, "pg_ctl", "-D", node.data, "-l", node.home / "log", *words)

    pg_ctl("stop")
    subprocess.run(["cp", "-a", node.data, node.home / "copy"], check=True)
    pg_ctl("start")
    lab.sql(node.name, "CREATE TABLE undone AS SELECT generate_series(1, 1000)")
    lab.sql(node.name, "SELECT" + switch)
    ((end,),) = lab.sql(node.name, "SELECT pg_current_wal_flush_lsn() - '0/0'")
    lab.wait_for(lambda: all(lab.rest(name, "/patroni")[1]["xlog"]["replayed_location"] >= end
                             for name in replicas), "their daemons have seen this WAL")
    pg_ctl("stop", "-m", "immediate")
    shutil.rmtree(node.data)
    (node.home / "copy").rename(node.data)
    single = lab.start_by_hand(
        node.name, "sh", "-c", 'echo "$0" | "$@"',
        "CREATE TABLE instead AS SELECT generate_series(1, 10000)" + switch,
        POSTGRES_PROGRAMS / "postgres", "--single", "-D", node.data, "--synchronous_commit=local",
        "--exit_on_error=on", "postgres")
    assert single.wait() == 0, (node.dir / "by_hand.log").read_text()
    pg_ctl("start")
    lab.start(node.name)
    for name in replicas:
        if switches:
            lab.wait_for(lambda: "cannot replay WAL" in lab.members()[name].get("problem", ""),
                         f"the problem of {name}")
        else:
            expect(lab, name, "sent WAL that differs")
    lab.ctl("resume", "--wait")
    rebuild(lab, *replicas)


def test_a_copy_of_a_database_during_a_backup_is_named():
    with Lab() as lab:
        for node in lab.nodes.values():
            (node.home / "hang").write_text("archive-push")
        lab.start()
        lab.wait_until_healthy()
        node = lab.node(lab.primary())
        log = node.home / "demo-backup.log"

        def has_begun():
            return log.exists() and "backup start archive" in log.read_text()

        lab.wait_for(has_begun, "the backup")
        is_old = lab.sql(node.name, "SHOW server_version_num")[0][0] < "15"
        lab.sql(node.name, "CREATE DATABASE made" + ("" if is_old else " STRATEGY file_copy"))
        lab.ctl("pause", "--wait")  # The daemon repeats the backup only after the pause.
        (node.home / "hang").unlink()
        expect(lab, node.name, "during the backup", "backup_met_file_copy")
        lab.sql(node.name, "CREATE DATABASE harmless")
        said, (made, _) = copy_of(lab, "latest", name=node.name, query=(
            "SELECT oid FROM pg_database WHERE datname IN ('made', 'harmless') ORDER BY oid"))
        assert f"check its rows (OID {made} in" in said, said

        lab.ctl("resume", "--wait")
        lab.wait_for(lambda: not told(lab, "backup_met_file_copy"), "a second backup")
        assert "Warning" not in copy_of(lab, "latest", name=node.name, query="SELECT 1")[0]

        def back_up():  # The daemon holds the lock of pgBackRest for a moment after its own backup.
            said = lab.ctl("backup", "now", on=node.name, check=False).stdout
            return "Success" in said and said

        assert "Warning" not in lab.wait_for(back_up, "a backup by hand")
        log.unlink()
        (node.home / "hang").write_text("archive-push")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            said = pool.submit(lab.wait_for, back_up, "another one")
            lab.wait_for(has_begun, "that backup")
            lab.sql(node.name, "CREATE DATABASE later")
            (node.home / "hang").unlink()
            assert "a database was created" in said.result()


@pytest.mark.parametrize("goes_back", [True, False], ids=["an_old_copy", "the_same_files"])
def test_replicas_that_rest_at_the_end_of_a_segment_compare_its_wal(goes_back):
    """Both histories end that segment with records of the same sizes, so PostgreSQL goes on."""
    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        lab.wait_for(lab.repository.backups, "the first backup")
        node, replicas = lab.node(lab.primary()), lab.replicas()
        lab.sql(node.name, "CREATE TABLE words (word text)")
        lab.ctl("pause", "--wait")
        lab.stop_daemon(node.name)

        def pg_ctl(*words):
            lab.run_program(node.name, "pg_ctl", "-D", node.data, "-l", node.home / "log", *words)

        def write(word):
            lab.sql(node.name, "SET synchronous_commit = local;"
                    f" INSERT INTO words SELECT '{word}' FROM generate_series(1, 5000)")
            return lab.sql(node.name, "SELECT pg_switch_wal() - '0/0'")[0][0]

        def states():
            return [lab.rest(name, "/patroni")[1] for name in replicas]

        pg_ctl("stop")
        subprocess.run(["cp", "-a", node.data, node.home / "copy"], check=True)
        pg_ctl("start")
        end = write("true")
        lab.wait_for(lambda: all(one["xlog"]["replayed_location"] >= end for one in states()),
                     "the replay of that segment")
        pg_ctl("stop", "-m", "immediate")
        lab.wait_for(lambda: all(one.get("replication_state") != "streaming" for one in states()),
                     "the end of the streams")
        if goes_back:
            shutil.rmtree(node.data)
            (node.home / "copy").rename(node.data)
        pg_ctl("start")
        write("fake")
        lab.start(node.name)
        lab.ctl("resume", "--wait")
        if goes_back:
            for name in replicas:
                expect(lab, name, "sent WAL that differs")
        else:
            lab.wait_until_healthy()
            lab.wait_while(lambda: not told(lab), 15, "no doubt")
