"""This build takes over what `setup` of a release has made: a converted server, and its backups."""

import json
import os
import urllib.request

import pytest

import manual
import one_server
import repository as repositories
from empty_machine import wait_until_whole
from from_server_helpers import ALONE, STARTED, UNDO, shop, state
from host import PATIENCE
from one_server import CONTENT, begin, finish, refuse, sql, succeed
from release import WITH_SOURCES, rotating_but_newest
from upgrade_setup_helpers import install_release, install_this_build
from waiting import wait_for

pytestmark = [
    pytest.mark.rotates,
    pytest.mark.parametrize("release", rotating_but_newest(WITH_SOURCES), ids=str),
]

CONVERT = f"{ALONE} --ttl 10"
# The steps of `setup --from-server` that the journal of 0.5.0 names.
MOVES = ("roles", "stop", "aside", "files", "daemon")


def replace_daemon(machine):
    """PostgreSQL runs on."""
    started = sql(machine, STARTED, "postgres")
    succeed(machine, """read -r pid </run/pgbaton.pid; kill -KILL $pid
                        tail --pid=$pid --sleep-interval=0.05 -f /dev/null
                        systemctl enable --now pgbaton""")
    one_server.wait_for_role([machine], "Leader")
    program = succeed(machine, "readlink /proc/$(cat /run/pgbaton.pid)/exe")
    assert program == f"{machine.programs}/pgbaton\n"
    assert sql(machine, STARTED, "postgres") == started


def test_a_server_that_the_release_converted_runs_and_is_given_back(release):
    with shop() as (n1,):
        before = state(n1)
        install_release(n1, release)
        succeed(n1, CONVERT)
        converted = one_server.parameters(n1)
        install_this_build(n1)
        replace_daemon(n1)
        succeed(n1, "pgbatonctl restart ha n1 --force")
        one_server.wait_for_role([n1], "Leader")
        assert not one_server.differences(converted, n1)
        sql(n1, "INSERT INTO orders VALUES (42)")
        succeed(n1, UNDO, "y\n")
        assert (state(n1), one_server.orders(n1)) == (before, {"42"})


@pytest.mark.parametrize("way", ["on", "back"])
def test_a_conversion_that_the_release_left_unfinished_goes_on_and_back(release, way):
    with shop() as (n1,):
        before, content = state(n1), sql(n1, CONTENT)
        for step in MOVES:
            install_release(n1, release)
            refuse(n1, f"PGBATONCTL_KILL_AT=after:{step} {CONVERT}")
            install_this_build(n1)
            if way == "on":
                succeed(n1, CONVERT)
                one_server.wait_for_role([n1], "Leader")
                assert sql(n1, CONTENT) == content, step
            succeed(n1, f"{UNDO} --force; rm -rf /var/lib/*.undone-* /etc/*/*.undone-*", "y\n")
            assert state(n1) == before, step


def archive_a_row(machine, row):
    sql(machine, f"CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES ({row})", "postgres")
    succeed(machine, "pgbatonctl pgbackrest check")


def rows_from_backups(machine):
    """Begins a cluster of this build on an empty machine."""
    succeed(machine, f"pgbatonctl setup {machine.name}={machine.net.addresses[machine.name]} --tls"
                     " --ttl 10 --from-backup /srv/backup --lost --force")
    one_server.wait_for_role([machine], "Leader")
    return sql(machine, "SELECT n FROM t ORDER BY n", "postgres").split()


def promise(machine):
    """`backup` of GET /cluster."""
    url = f"http://{machine.net.addresses[machine.name]}:8008/cluster"
    web = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with machine.net.inside(machine.name), web.open(url, timeout=PATIENCE) as answer:
        return json.load(answer).get("backup", {})


def test_the_notes_of_the_release_tell_which_backup_is_damaged(release):
    repositories.skip_unless_it_knows_postgresql()
    with one_server.machines("n1", "new") as (n1, new):
        repository = repositories.Repository(n1.root.parent / "repository", "ha")
        install_release(n1, release)
        succeed(n1, manual.here("pgbatonctl setup n1=10.0.0.1 --tls --ttl 10 --backup /srv/backup"))
        one_server.wait_for_role([n1], "Leader")
        wait_for(lambda: "verified" in promise(n1), "verification")
        succeed(n1, "pgbatonctl pause --wait")  # Otherwise a new backup repairs the damage.
        archive_a_row(n1, 1)
        wait_for(lambda: n1.run("pgbatonctl", "backup", "now")[0] == 0, "second backup")
        archive_a_row(n1, 2)
        damaged = repository.labels()[-1]
        os.truncate(repository.path / "backup/ha" / damaged / "bundle/1", 0)
        assert damaged in refuse(n1, "pgbatonctl backup verify")
        wait_for(lambda: promise(n1).get("damaged"), "news of the damage")
        told = promise(n1)
        assert damaged in str([backup.get("annotation") for backup in repository.backups()])

        # Without this file, the next daemon has only the notes in the repository.
        data = n1.settings()["postgresql"]["data_dir"]
        succeed(n1, f"rm -f {data}/pg_stat_tmp/pgbaton.verified")
        install_this_build(n1)
        replace_daemon(n1)
        wait_for(lambda: promise(n1).get("windows"), "window")
        now = promise(n1)
        assert now["damaged"] and now["verified"] == told["verified"]
        assert [one["from"] for one in now["windows"]] == [told["restorable_since"]]
        # With another owner in the notes, the command would not read the repository.
        assert damaged in refuse(n1, "pgbatonctl backup verify")

        n1.cut_power()
        assert rows_from_backups(new) == ["1", "2"]


def test_backups_that_the_release_began_after_a_switchover_restore_on_an_empty_machine(release):
    repositories.skip_unless_it_knows_postgresql()
    with one_server.machines("n1", "n2", "n3", "new") as (*nodes, new):
        for machine in nodes:
            install_release(machine, release)
        setup, code = begin(nodes[0], manual.here(
            "pgbatonctl setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --tls --ttl 10 --mode quorum"))
        for machine in nodes[1:]:
            succeed(machine, manual.here("pgbatonctl join 10.0.0.1"), code)
        finish(setup)
        first, second, _ = wait_until_whole(nodes)
        succeed(first, f"pgbatonctl switchover --candidate {second.name} --force")
        for machine in wait_until_whole(nodes):
            succeed(machine, "pgbatonctl backup enable /srv/backup")
        succeed(second, "pgbatonctl backup enable /srv/backup --restart")
        primary = wait_until_whole(nodes)[0]
        one_server.wait_for_a_backup(primary)
        archive_a_row(primary, 1)
        for machine in nodes:
            machine.cut_power()

        archive = new.root.parent / "repository/archive/ha"
        assert any(archive.glob("*/0000000200*")) and not any(archive.glob("*/00000002.history"))
        assert rows_from_backups(new) == ["1"]
