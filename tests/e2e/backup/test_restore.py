"""`pgbatonctl restore` with a real pgBackRest, on a cluster whose daemons make the backups."""

import re
import shlex
import shutil
import subprocess

import pytest

import manual
import net
import subscriber
from rare_connector_helpers import run_connector, slot_kinds, subjects
from lab import POSTGRES_PROGRAMS, clean_environment, own_by_postgres
from restore_helpers import (
    AS_POSTGRES, PATIENCE, ask_copy, await_archive, await_story, backups, codes, kept, make_dir,
    refused, remove_copy, restore, story, write)
from restore_helpers import lab_with_backups  # noqa: F401


def run_line(line, **more):
    """A line of the manual or of the command's output. The machines of the tests have no sudo."""
    line = line.replace("sudo -u postgres", " ".join(AS_POSTGRES))
    env = clean_environment() | {"PATH": f"{POSTGRES_PROGRAMS}:/usr/bin:/bin"} | more
    return subprocess.check_output(["bash", "-o", "pipefail", "-c", line], text=True, cwd="/",
                                   env=env, timeout=PATIENCE)


BERLIN = "TZ=CET-1CEST,M3.5.0,M10.5.0/3"


@pytest.mark.parametrize("words, variable, reason", [
    ("--to soon", "", "is not a time"),
    ("--to yesterday", "TZ=UTC", "00:00:00+00:00'"),
    ("--to 20_seconds_ago", "", "counts back from now; for that time, write --to '2"),
    ("--to 2999-01-01T00:00Z", "", "no archive can contain"),
    ("--to 2001-01-01T00:00Z", "", "The earliest time that you can restore to is"),
    ("--to 2001-01-01T00:00 --force", "", "you cannot confirm the time zone"),
    ("--to 2024-10-27T02:30", BERLIN, "twice or not at all"),
    ("--to 2024-03-31T02:30", BERLIN, "twice or not at all"),
    ("--to 2024-10-27T03:30", BERLIN, "03:30:00+01:00, which is 2024-10-27T02:30:00+00:00"),
    ("--to 2024-10-27_02:30:44.765_CEST", BERLIN, "which is 2024-10-27T00:30:44.765000+00:00"),
    ("--to 2024-10-27_02:30:44.765_CET", BERLIN, "which is 2024-10-27T01:30:44.765000+00:00"),
    ("--to 2024-07-01_12:00:00_CET", BERLIN, "this machine's time zone on that date"),
    ("--to 2024-12-31 10:05:44 CET", "", "as in --to '2024-12-31 10:05:44 CET'"),
    ("--to {now} --stanza other", "", 'no stanza "other"'),
    ("--to {now} --timeline 77", "", "the history of timeline 77"),
    ("--to {now}", "PATH=/nowhere", "pgBackRest is not installed"),
    ("--to {now}", "", "Aborted"),
    ("--to {now} --check --into copy", "", "specify the absolute path"),
    ("--to {now} --check --into {home}", "", "is not empty"),
    ("--to {now} --check --into {home}/data/copy", "", "which the cluster uses"),
    ("--to {now} --check --into {home}/no/copy", "", "is not a directory"),
    ("--to {now} --check --into {home}/../copy", "", "must own"),
    ("--to {now} --check --into {home}/copy --port 5432", "", "is not available"),
    ("--undo --force", "", "no data from before a restore"),
    ("--done --force", "", "no data kept from a restore"),
])
def test_what_cannot_work_is_refused_before_anything_changes(lab, words, variable, reason):
    name = lab.wait_for_primary()
    node = lab.nodes[name]
    now = lab.sql(name, "SELECT now()")[0][0].isoformat()
    words = [word.replace("_", " ").format(now=now, home=node.home) for word in words.split()]
    assert reason in refused(lab, name, *words, env=variable.split())
    assert not kept(node)


def test_a_new_cluster_has_not_warned_of_its_archive_and_the_time_in_list_is_taken(lab):
    assert not [name for name, node in lab.nodes.items()
                if "archive_command is failing" in node.log.read_text()]
    since = lab.wait_for(lambda: re.search(r"can go back to (\S+)\.", lab.ctl("list").stdout),
                         "the earliest time")[1]
    assert "The restore uses backup" in restore(lab, lab.primary(), "--to", since, "--check")


def test_it_needs_the_primary_and_room_and_says_what_will_be_gone(lab):
    name = lab.wait_for_primary()
    now = lab.sql(name, "SELECT now()::text")[0][0]
    said = refused(lab, lab.replicas()[0], "--to", now, "--check")
    assert "run this command on the primary" in said
    small = make_dir(lab.dir / "small")
    net.mount_memory(small, 64)
    own_by_postgres(small)
    assert "MB free" in refused(lab, name, "--to", now, "--into", small, "--check")
    assert "will be lost" in restore(lab, name, "--to", now, "--check")
    assert not kept(lab.nodes[name])


def test_a_dropped_table_comes_back_in_a_copy_that_reaches_out_to_nothing(lab):
    primary, name = lab.primary(), lab.replicas()[0]
    shop = {"PGHOST": str(lab.nodes[primary].home)}
    lab.sql(primary, "CREATE DATABASE shop")
    run_line("sudo -u postgres psql shop -c 'CREATE TABLE orders AS SELECT 7 AS i'", **shop)
    lab.sql(primary, "CREATE SUBSCRIPTION feed CONNECTION 'host=/nowhere' PUBLICATION p"
                     " WITH (connect = false)")
    moment = lab.sql(primary, "SELECT now()::text")[0][0]
    run_line("sudo -u postgres psql shop -c 'DROP TABLE orders'", **shop)
    folder = lab.nodes[name].home / "a copy"
    said = restore(lab, name, "--to", moment, "--into", folder)
    assert backups(lab)[0]["label"] in said
    [dump] = (each for each in manual.blocks(manual.page("restore"), "sh") if "pg_dump" in each)
    run_line(dump.replace("/var/lib/postgresql/copy", shlex.quote(str(folder))), **shop)
    assert run_line("sudo -u postgres psql -XAt shop -c 'TABLE orders'", **shop) == "7\n"
    assert ask_copy(folder, "SELECT setting FROM pg_settings WHERE name IN ('archive_mode',"
                            " 'max_worker_processes') ORDER BY name") == ["off", "0"]
    assert ask_copy(folder, "SHOW wal_level") == ["logical"]
    assert not (folder / "pgbaton.record").exists()
    run_line(said.splitlines()[-1])
    assert not (folder / "postmaster.pid").exists()
    shutil.rmtree(folder)
    assert not list((lab.dir / "backup/archive").rglob("*.history"))


def test_the_cluster_goes_back_tries_again_and_undoes_it(lab):
    name = lab.primary()
    node = lab.nodes[name]
    first, second = write(lab, 1), write(lab, 2)
    write(lab, 3)
    lab.sql(name, "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')")
    lab.sql(name, "ALTER SYSTEM SET work_mem = '7MB'")
    lab.patch_config({"maximum_lag_on_failover": 777777})
    verifier = "SELECT rolpassword FROM pg_authid WHERE rolname = 'replicator'"
    lab.sql(name, "ALTER ROLE replicator PASSWORD 'lab-replication'")  # It gets another salt.
    password = lab.sql(name, verifier)

    lab.wait_for(lambda: lab.rest(name, "/cluster")[1]["forecast"].get("successor"), "a successor")
    said = restore(lab, name, "--to", first, "--force")
    assert "takes over, and no commit is lost" in said
    assert "resynchronize them: reader" in said
    await_story(lab, [1])
    assert lab.primary() == name and kept(node) == ["before-restore"]
    assert (lab.sql(name, "SHOW work_mem"), lab.sql(name, verifier)) == ([("7MB",)], password)
    config = lab.rest(name, "/config")[1]
    assert config["maximum_lag_on_failover"] == 777777 and "pause" not in config
    write(lab, 10)

    assert "restore abandoned timeline" in restore(lab, name, "--to", second, "--force")
    await_story(lab, [1, 2])
    newer = max(node.home.glob("data.before-restore-*"),
                key=lambda path: int(path.name.rpartition("-")[2]))
    aside = newer.rename(node.home / "aside")  # As if the second restore had run elsewhere.
    assert f'The last restore ran on node "{name}"' in refused(lab, name, "--undo", "--force")
    aside.rename(newer)

    restore(lab, name, "--undo", "--force")
    await_story(lab, [1, 10])
    await_archive(lab)
    assert kept(node) == ["before-restore", "undone"]
    assert not lab.rest(name, "/cluster")[1].get("losses")
    assert "The undo uses" in restore(lab, name, "--undo", "--check")
    lab.wait_for(lambda: "restore_keeps_data" in codes(lab, name), "the note")


class Partner(subscriber.Subscriber):
    """It subscribes to the cluster, and it publishes too."""

    def _popen(self, program, *arguments):
        more = ("-c", "wal_level=logical") if program == "postgres" else ()
        return super()._popen(program, *arguments, *more)


def test_a_restore_stops_each_consumer_and_an_undo_frees_those_that_have_waited(lab):
    name = lab.primary()
    subscriptions = "SELECT subname, subenabled, subslotname FROM pg_subscription ORDER BY 1"

    def change(i):
        lab.sql(name, "INSERT INTO changes VALUES (%s); INSERT INTO probe VALUES ('', %s)", i, i)
        lab.sql(partner.dsn, "INSERT INTO waits VALUES (%s); INSERT INTO moves VALUES (%s)", i, i)

    def await_rows(table, rows):
        lab.wait_for(lambda: [i for i, in lab.sql(name, f"TABLE {table} ORDER BY 1")] == rows,
                     f"the rows {rows} in {table}")

    lab.sql(name, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                  " WHERE slot_name = 'reader'")
    lab.sql(name, "CREATE TABLE changes (id int)")
    lab.sql(name, "DELETE FROM pg_subscription")  # An earlier test has left one without a server.
    with Partner(lab) as partner:
        for each in ("waits", "moves"):
            lab.sql(partner.dsn, f"CREATE TABLE {each} (i int)")
            lab.sql(partner.dsn, f"CREATE PUBLICATION {each} FOR TABLE {each}")
            lab.sql(name, f"CREATE TABLE {each} (i int)")
            lab.sql(name, f"CREATE SUBSCRIPTION {each} CONNECTION '{partner.dsn}'"
                          f" PUBLICATION {each} WITH (copy_data = false)")
        partner.subscribe(create_slot=True)
        lab.patch_config({"slots": subscriber.DCS["slots"]})
        assert run_connector(lab, name, "waiting") == []
        change(1)
        await_rows("waits", [1])
        moment = lab.sql(name, "SELECT now()::text")[0][0]
        assert run_connector(lab, name, "moving") == []  # It is younger than the target.
        change(2)
        await_rows("waits", [1, 2])
        await_rows("moves", [1, 2])
        assert run_connector(lab, name, "waiting") == [1, 2]
        partner.assert_has_each_row_once()

        refused(lab, name, "--to", moment, "--force", env=["PGBATONCTL_KILL_AT=after:seal"])
        said = restore(lab, name, "--to", moment, "--force")
        blocked = dict.fromkeys(["moving", subscriber.SLOT, "waiting"], "physical")
        assert slot_kinds(lab, name) == blocked and set(blocked) <= set(said.split())
        assert lab.sql(name, subscriptions) == [("moves", False, None), ("waits", False, None)]
        change(3)
        assert run_connector(lab, name, "waiting") is None
        lab.wait_for(lambda: subjects(lab, name, "slot_lost_in_failover") == sorted(blocked),
                     "the findings")
        lab.wait_for(lambda: all({"moving", "waiting"} <= set(slot_kinds(lab, replica) or ())
                                 for replica in lab.replicas()), "the names on the replicas")

        lab.sql(name, "SELECT pg_drop_replication_slot('moving')")
        assert run_connector(lab, name, "moving") == []
        lab.sql(name, "ALTER SUBSCRIPTION moves SET (slot_name = moves)")
        lab.sql(name, "ALTER SUBSCRIPTION moves ENABLE")
        lab.wait_for(lambda: lab.sql(name, "SELECT 1 FROM moves WHERE i = 3"), "the new row")

        restore(lab, name, "--undo", "--force")
        assert lab.sql(name, subscriptions) == [("moves", False, None), ("waits", True, "waits")]
        change(4)
        assert run_connector(lab, name, "moving") is None
        assert run_connector(lab, name, "waiting") == [4]
        await_rows("waits", [1, 2, 3, 4])
        lab.wait_for(lambda: partner.rows() == [("", 1), ("", 2), ("", 4)], "the subscriber")

        lab.sql(name, "DROP SUBSCRIPTION waits")
        lab.patch_config({"slots": None})
        lab.sql(partner.dsn, "DROP SUBSCRIPTION probes")
    lab.sql(name, "SELECT pg_drop_replication_slot('waiting'), pg_drop_replication_slot('moving')")


@pytest.mark.rotates
def test_the_data_of_before_return_if_the_restored_ones_do_not_start(lab):
    name = lab.primary()
    moment, before = write(lab, 11), kept(lab.nodes[name])
    write(lab, 12)
    rows = story(lab, name)
    lab.wait_until_synchronous()
    refused(lab, name, "--to", moment, "--force", env=["PGBATONCTL_KILL_AT=before:pause"])
    (lab.nodes[name].home / "data.restoring/pg_notify").rmdir()
    assert "was cancelled" in refused(lab, name, "--to", moment, "--force")
    await_story(lab, rows)
    await_archive(lab)
    assert kept(lab.nodes[name]) == before
    assert "pause" not in lab.rest(name, "/config")[1]


@pytest.mark.rotates
def test_an_undo_after_a_failover_gives_all_rows_and_each_time_stays_reachable(lab):
    name = lab.primary()
    node = lab.nodes[name]
    before = story(lab, name)
    moment = write(lab, 20)
    write(lab, 21)
    away = lab.replicas()[0]
    lab.stop_daemon(away)
    assert f"{away} is not responding" in restore(lab, name, "--to", moment, "--force")
    abandoned = write(lab, 22)
    write(lab, 23)
    lab.start(away)
    await_story(lab, [*before, 20, 22, 23])
    lab.wait_until_synchronous()
    lab.kill_node(name)
    lab.wait_for_another_primary(name)
    lab.start(name)
    await_story(lab, [*before, 20, 22, 23])

    assert "A switchover first" in restore(lab, name, "--undo", "--force")
    await_story(lab, [*before, 20, 21])
    later = write(lab, 24)
    lab.wait_until_synchronous()
    lab.kill_node(name)
    lab.wait_for_another_primary(name)
    lab.start(name)
    await_story(lab, [*before, 20, 21, 24])
    await_archive(lab)
    for time, rows in ((abandoned, [20, 22]), (later, [20, 21, 24])):
        restore(lab, name, "--to", time, "--into", node.home / "copy")
        assert ask_copy(node.home / "copy", "SELECT i FROM story WHERE i >= 20 ORDER BY i") == [
            str(i) for i in rows]
        remove_copy(node.home / "copy")
    assert "Aborted" in refused(lab, name, "--done") and kept(node)
    restore(lab, name, "--done", "--force")
    assert not kept(node)

    for other in lab.nodes:
        lab.kill_node(other)
    said = restore(lab, name, "--to", abandoned, "--into", node.home / "copy")
    assert "without information from the cluster" in said
    assert ask_copy(node.home / "copy", "SELECT max(i) FROM story") == ["22"]
    remove_copy(node.home / "copy")
