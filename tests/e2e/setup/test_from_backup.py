"""A cluster begins with nothing but backups, by the commands of docs/from-backup.md."""

import os
import shutil
import signal
import time

import pytest

import net
import repository as repositories
import shipped
from empty_machine import SETTINGS, empty_machines, read_code, wait_until_whole
from from_backup_helpers import (
    COPY, HOME, JOIN, LOST, ROWS, SPACE, as_postgres, await_primary, config, refuse, sql)
from host import PATIENCE, POSTGRES_PROGRAMS
from operation_driver import steps_of
from tls_helpers import finish, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

NAMES = ("n1", "n2", "n3")
PUSH = "pgbackrest --stanza=ha --repo1-path=/srv/backup --pg1-path=$PWD archive-push %p"
CONNECTOR = ("--create-slot", "--if-not-exists", "--start", "--no-loop", "--endpos=0/1", "-f-",
             "-h/run/postgresql", "-dpostgres")
SUBSCRIPTION = "SELECT subenabled, subslotname FROM pg_subscription"


def files(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


def connect(machine, slot):
    """Like Debezium, this connector creates its slot if that is missing."""
    return machine.run(*repositories.AS_POSTGRES, str(POSTGRES_PROGRAMS / "pg_recvlogical"),
                       *CONNECTOR, f"-S{slot}")[0]


class World:
    """The machine `old` had a cluster with the rows 1 to 3. Only its backups are left."""

    def __init__(self, machines):
        self.machines = machines
        old = self.renew("old")
        self.repository = repositories.Repository(old.root.parent / "repository", "ha")
        succeed(old, f"pgbatonctl setup old={net.SUBNET}5 --tls --mode quorum --backup /srv/backup")
        await_primary(old)
        wait_for(self.repository.labels, "first backup")
        succeed(old, "pgbatonctl edit-config --force -p wal_level=logical")
        wait_for(lambda: sql(old, "SELECT setting = 'logical' OR pending_restart FROM pg_settings"
                                  " WHERE name = 'wal_level'") == "t", "reload")
        succeed(old, "pgbatonctl restart old --force")
        await_primary(old)
        succeed(old, "pgbatonctl edit-config --force -s ttl=7 -s auto_backup.keep=1 -p work_mem=5MB"
                     " -s slots.feed.type=physical -p shared_buffers=300MB"
                     " -s auto_backup.offsite_every=24h -s auto_backup.offsite_full_every=240h"
                     " -s slots.orders.database=postgres -s slots.orders.plugin=test_decoding")
        data = old.root / old.settings()["postgresql"]["data_dir"][1:]
        wait_for(lambda: "300MB" in (data / "patroni.dynamic.json").read_text(), "stored copy")
        (data / "conf.d").mkdir()
        (data / "conf.d/own.conf").write_text(
            f"Lock_Timeout 9min # Why not.\nmy.word = 'it''s'\narchive_command = '{PUSH}'\n")
        with (data / "postgresql.base.conf").open("a") as base:
            base.write("include_dir 'conf.d'\n")
        sql(old, f"CREATE TABLESPACE space LOCATION '{SPACE}'",
            "CREATE TABLE t TABLESPACE space AS SELECT 1 AS n",
            "CREATE ROLE app LOGIN PASSWORD 'app'",
            "CREATE ROLE pgbaton PASSWORD 'ours'; CREATE ROLE pgbaton_replicator PASSWORD 'theirs'",
            "COMMENT ON ROLE pgbaton IS 'Made by setup --from-server'",
            "CREATE SUBSCRIPTION sub CONNECTION 'host=/none' PUBLICATION p WITH (connect = false)",
            "ALTER SUBSCRIPTION sub ENABLE", "ALTER SYSTEM SET temp_buffers = '9MB'",
            "ALTER SYSTEM SET archive_mode = on", f"ALTER SYSTEM SET archive_command = '{PUSH}'")
        wait_for(lambda: old.run("pgbatonctl", "backup", "now")[0] == 0, "second backup")
        assert connect(old, "cdc") == 0
        wait_for(lambda: "cdc" in sql(old, "TABLE pg_db_role_setting"), "record of the slot")
        self.segment = self.write(old, 2)
        stop = self.repository.backups()[-1]["timestamp"]["stop"]
        wait_for(lambda: time.time() > stop + 1, "time that the backup reaches")
        self.moment = sql(old, "SELECT now()").replace(" ", "T")
        self.write(old, 3)
        self.after_last_commit = sql(old, "SELECT now()").replace(" ", "T")
        old.cut_power()

    def write(self, machine, row):
        segment = sql(machine, f"INSERT INTO t VALUES ({row})",
                      "SELECT pg_walfile_name(pg_switch_wal() - 1)")
        wait_for(lambda: self.repository.has(segment), "segment in the archive")
        return segment

    def renew(self, name):
        machine = self.machines[name] = self.machines[name].lose()
        for burnt in machine.root.parent.glob("*.burnt"):
            shutil.rmtree(burnt)
        shipped.prepare_machine(machine)
        as_postgres(machine, "mkdir", SPACE)
        return machine


@pytest.fixture(name="world", scope="module")
def world_with_backups():
    repositories.skip_unless_it_knows_postgresql()
    with empty_machines([*NAMES, "s1", "old"]) as machines:
        yield World(machines)


def assert_parameters(machine):
    names = ("work_mem", "temp_buffers", "lock_timeout", "my.word", "shared_buffers")
    assert sql(machine, *(f"SHOW {name}" for name in names)).split() == [
        "5MB", "9MB", "9min", "it's", "128MB"]


def test_bad_input_is_named_and_a_check_changes_nothing(world):
    machine = world.renew("n1")
    before = files(machine.root), files(world.repository.path)
    for line, reason in (
        (LOST.replace("--lost", ""), "either --lost"),
        (f"{LOST} --copy", "either --lost"),
        (LOST.replace("--lost", "--copy"), "needs its own name"),
        (f"{LOST} --stanza other", 'no stanza "other". Specify one of these with --stanza: ha\n'),
        (f"{LOST} --postgresql 12", "the backup is from PostgreSQL"),
        (f"{LOST} --to 2001-01-01T00:00Z", "do not go back"),
        (f"{LOST} --to {world.after_last_commit}", "not reach that time. It has commits up to"),
        (f"{LOST} --timeline x", "specify a positive integer"),
        (f"{LOST} --timeline 9", "timeline 9"),
        (f"{LOST} --data-dir /etc", "is not empty"),
        (f"{LOST} --data-dir data", "specify an absolute path"),
        (f"{LOST} --backup /srv/bakup", 'cannot find the backup directory "/srv/bakup"'),
    ):
        refuse(machine, f"{line} --check", reason)
    refuse(machine, LOST.replace("--from-backup", "--backup"), "only with --from-backup")
    refuse(machine, LOST, "WAL last arrived in stanza ha at 2", stdin="n\n")
    assert "nothing was changed" in succeed(machine, f"{LOST} --check")
    assert (files(machine.root), files(world.repository.path)) == before

    [segment] = world.repository.path.glob(f"archive/*/*/*/{world.segment}-*")
    away = segment.rename(machine.root / "segment")
    try:
        refuse(machine, f"{LOST} --check", f"a gap that starts at segment {world.segment}")
    finally:
        away.rename(segment)
    succeed(machine, f"mount -t tmpfs -o size=8m tmpfs {HOME}")
    refuse(machine, f"{LOST} --check", f'a tablespace in "{SPACE}"')
    as_postgres(machine, "mkdir", SPACE)
    refuse(machine, f"{LOST} --check", "has only 8 MB free")
    succeed(machine, f"mount -t tmpfs tmpfs {POSTGRES_PROGRAMS}")
    refuse(machine, f"{LOST} --check", "install")


def test_a_time_long_after_the_last_wal_is_refused_before_any_recovery(world):
    machine = world.renew("s1")
    times = {path: path.stat().st_mtime for path in world.repository.path.glob("archive/*/*/*/*")}
    try:
        for path, seconds in times.items():
            os.utime(path, (seconds - 3600, seconds - 3600))
        line = f"{COPY} --to {world.moment}"
        assert "Restoring" not in refuse(machine, line, "that time: its last WAL arrived at 2")
        succeed(machine, f"{line} --check --force")
    finally:
        for path, seconds in times.items():
            os.utime(path, (seconds, seconds))


def hang_before_the_link(machine):
    """Returns a PATH whose pgBackRest gets only as far as the first step of a real restore."""
    program = machine.root / "hanging/pgbackrest"
    program.parent.mkdir()
    program.write_text(f"""#!/bin/sh
        case "$*" in *--set=*" restore") mkdir {SPACE}/PG_15_1; exec sleep {PATIENCE};; esac
        exec {shutil.which("pgbackrest")} "$@"\n""")
    program.chmod(0o755)
    return f"PATH={program.parent}:{succeed(machine, 'printenv PATH').strip()}"


@pytest.mark.parametrize("number, is_linked", [
    (signal.SIGINT, False), (signal.SIGINT, True), (signal.SIGHUP, True), (signal.SIGTERM, True),
    (signal.SIGKILL, False), (signal.SIGKILL, True)])
def test_an_interrupted_check_leaves_nothing_or_the_next_run_names_it(world, number, is_linked):
    machine = world.renew("s1")
    path = [] if is_linked else [hang_before_the_link(machine)]
    before = files(machine.root)
    check = machine.popen("env", "--default-signal", *path, *COPY.split(), "--check")
    made = "PG_*/*" if is_linked else "PG_15_1"
    wait_for(lambda: any((machine.root / SPACE[1:]).glob(made)), "trial")
    os.killpg(check.pid, number)
    check.communicate(timeout=PATIENCE)
    if number == signal.SIGKILL:
        machine.cut_power()
        machine.boot()
        shipped.prepare_machine(machine)
        said = refuse(machine, COPY, f'another --check is using "{HOME}/pgbaton-check"')
        as_postgres(machine, "sh", "-c", said.split("run as postgres: ")[1].splitlines()[0])
    assert files(machine.root) == before


def test_a_check_names_each_missing_locale_extension_and_library(world):
    def equip(name, *locales):
        machine = world.renew(name)
        for each in locales:
            shutil.copytree("/usr/lib/locale/C.utf8", machine.root / f"locales/{each}.utf8")
        succeed(machine, f"mount --bind {machine.root}/locales /usr/lib/locale")
        return machine

    tool = f"pgbackrest --stanza=ha --repo1-path=/srv/backup/needs --pg1-path={HOME}/main"
    as_postgres(equip("old", "en_US", "de_DE", "sv_SE"), "sh", "-ec", f"""
        PATH={POSTGRES_PROGRAMS}:$PATH; cd
        initdb -N -A trust --locale en_US.utf8 main
        printf '%s\\n' archive_mode=on "archive_command='{tool} archive-push %p'" \
            >>main/postgresql.conf
        pg_ctl -D main -l log start
        {tool} stanza-create
        createdb -T template0 --locale de_DE.utf8 german
        echo "shared_preload_libraries = rare" >>main/postgresql.conf
        mv main/postgresql.conf main/postgresql.conf.backup
        {tool} --start-fast backup
        psql -c 'CREATE EXTENSION hstore; CREATE TABLE t (name text COLLATE "sv_SE")' \
            -c "CREATE TABLESPACE late LOCATION '{SPACE}'" -c 'CREATE TABLE u () TABLESPACE late'
        {tool} check; pg_ctl -D main stop""")
    line = COPY.replace("/srv/backup", "/srv/backup/needs") + " --check"
    assert "pg_hba.conf" not in refuse(equip("s1", "de_DE"), line, '"en_US.utf8"')
    machine = equip("s1", "en_US")
    shared = as_postgres(machine, POSTGRES_PROGRAMS / "pg_config", "--sharedir")
    succeed(machine, f"mount -t tmpfs tmpfs {shared}/extension")
    before = files(machine.root)
    said = refuse(machine, line, "install that first")
    for words in ('"german" has the locale "de_DE.utf8"', 'the locale "sv_SE.utf8"',
                  'the extension "hstore"', "a tablespace was created after the backup"):
        assert words in said, said
    version = as_postgres(machine, POSTGRES_PROGRAMS / "pg_config", "--version")
    assert '"rare"' in said or version < "PostgreSQL 15", said
    assert "en_US" not in said and files(machine.root) == before


def test_a_copy_leaves_production_alone_and_a_second_run_keeps_its_data(world):
    machine = world.renew("s1")
    before = files(world.repository.path)
    line = f"{COPY} --to {world.moment} --ttl 9"
    said = refuse(machine, line.replace("--tls", ""), "so add --tls")
    assert "The role pgbaton of the old cluster has no password" in said
    refuse(machine, COPY, "did not finish on this machine")
    assert "Restoring the backup" not in succeed(machine, line)
    await_primary(machine)
    assert "was missing" not in (machine.root / "var/log/pgbaton").read_text()
    assert sql(machine, ROWS, SUBSCRIPTION, "SHOW archive_mode").split() == ["1,2", "f|", "off"]
    assert sql(machine, "SELECT name FROM pg_file_settings WHERE setting ~ 'pgbackrest'") == ""
    assert_parameters(machine)
    assert not {"slots", "auto_backup"} & set(config(machine)) and config(machine)["ttl"] == 9
    status, said = machine.run(*COPY.split())
    assert status == 1 and "differs from what this command requests" in said, said
    sql(machine, "INSERT INTO t VALUES (9)", "SELECT pg_switch_wal()")
    assert sql(machine, "SELECT rolname FROM pg_authid WHERE rolname ~ 'pgbaton'"
                        " AND rolpassword IS NOT NULL") == "pgbaton_replicator"
    assert f"tablespace in {SPACE} stays" in succeed(machine, "pgbatonctl setup --undo --force")
    refuse(machine, COPY, "Move any files in it aside")
    assert files(world.repository.path) == before


def test_the_consumers_of_a_lost_cluster_get_an_error_and_its_subscriptions_stop(world):
    machine = world.renew("s1")
    as_postgres(machine, "cp", "-a", "/srv/backup", f"{HOME}/own")
    line = f"pgbatonctl setup s1={net.SUBNET}4 --tls --from-backup {HOME}/own --lost --force"
    file = machine.root / "etc/pgbackrest.conf"
    usual = file.read_text()
    file.write_text(f"{usual}repo2-path={HOME}/second\n")
    assert "offsite_every" not in succeed(machine, f"{line} --check")
    file.write_text(usual)
    assert {"cdc", "orders", "sub", "offsite_every"} <= set(succeed(machine, line).split())
    await_primary(machine)
    assert "offsite" not in str(config(machine)["auto_backup"])
    assert connect(machine, "cdc") == connect(machine, "orders") == 1
    assert sql(machine, ROWS, SUBSCRIPTION).split() == ["1,2,3", "f|"]
    wait_for(lambda: all(f'"{slot}"' in machine.run("pgbatonctl", "list")[1]
                         for slot in ("cdc", "orders")), "findings")
    sql(machine, "SELECT pg_drop_replication_slot('cdc')")
    assert connect(machine, "cdc") == 0
    machine.cut_power()


def test_a_newer_stanza_of_the_same_database_makes_the_user_choose(world):
    machine = world.renew("n1")
    line = LOST.replace("/srv/backup", f"{HOME}/both")
    as_postgres(machine, "sh", "-ec", "cd; cp -a /srv/backup both; cd both;"
                                      " cp -a archive/ha archive/b; cp -a backup/ha backup/b")
    ours, theirs = (sorted(machine.root.glob(f"{HOME[1:]}/both/archive/{name}/*/*/*-*"))
                    for name in ("ha", "b"))
    asks, refuses = "WAL last arrived in stanza ha", "as ha, with newer WAL: b. "
    refuse(machine, line, asks, "n\n")
    away = ours[-1].rename(machine.root / "segment")
    refuse(machine, f"{line} --force", refuses)
    refuse(machine, f"{line} --stanza ha", asks, "n\n")
    away.rename(ours[-1])
    theirs[-1].unlink()
    refuse(machine, line, asks, "n\n")
    os.utime(theirs[-2], (time.time() + 60,) * 2)
    refuse(machine, line, refuses, "n\n")


@pytest.mark.parametrize("step", steps_of("cli/setup/source.c", "backup_steps"))
@pytest.mark.parametrize("goes_on", [True, False])
def test_a_killed_run_goes_on_or_back_with_a_read_only_repository(world, step, goes_on):
    machine = world.renew("s1")
    succeed(machine, "mount -o remount,bind,ro /srv/backup")
    status, said = machine.run("env", f"PGBATONCTL_KILL_AT=after:{step}", *COPY.split())
    assert status == 1 and "exited before it finished" in said, said
    machine.cut_power()
    machine.boot()
    shipped.prepare_machine(machine)
    if goes_on:
        succeed(machine, COPY)
        await_primary(machine)
        assert sql(machine, ROWS) == "1,2,3"
    else:
        succeed(machine, "pgbatonctl setup --undo --force")
        assert not list(machine.root.glob(f"{HOME[1:]}/*/staging/*"))
        assert not (machine.root / SETTINGS).exists()
    assert not (machine.root / "var/lib/pgbaton/setup.json").exists()
    machine.cut_power()


@pytest.mark.parametrize("has_files", [True, False])
def test_an_encrypted_backup_of_one_server_with_another_superuser(world, has_files):
    """Without `has_files` the configuration lies elsewhere, as on Debian."""
    def equip(name, key):
        machine = world.renew(name)
        with (machine.root / "etc/pgbackrest.conf").open("a") as file:
            file.write(f"repo1-path=/srv/backup/{has_files}\nrepo1-cipher-type=aes-256-cbc\n"
                       f"repo1-cipher-pass={key}\n")
        return machine

    tool = f"pgbackrest --stanza=ha --pg1-path={HOME}/main"
    as_postgres(equip("old", "right"), "sh", "-ec", f"""
        PATH={POSTGRES_PROGRAMS}:$PATH; export PGUSER=boss PGDATABASE=postgres; cd
        initdb -N -U boss -A trust main
        printf '%s\\n' archive_mode=on "archive_command='{tool} archive-push %p'" \
            max_prepared_transactions=3 work_mem=6MB "data_directory='{HOME}/main'" \
            >>main/postgresql.conf
        {"ln -s main etc" if has_files else "mkdir etc; mv main/postgresql.conf main/pg_*.conf etc"}
        pg_ctl -D etc -l log start
        psql -c 'CREATE TABLE t AS SELECT 1 AS n' -c "BEGIN; PREPARE TRANSACTION 'open'"
        psql -c "CREATE EXTENSION hstore; UPDATE pg_extension SET extname = 'rare'
                 WHERE extname = 'hstore'"
        {tool} stanza-create; {tool} --start-fast backup; pg_ctl -D main stop""")
    line = COPY.replace("/srv/backup", "pgbackrest.conf")
    refuse(equip("s1", "wrong"), f"{line} --check", "and repo1-cipher-pass")
    machine = equip("s1", "right")
    refuse(machine, f"{line} --check", "--superuser")
    refuse(machine, line, "--superuser")
    assert 'the extension "rare"' in succeed(machine, f"{line} --superuser boss")
    await_primary(machine)
    password = machine.settings()["postgresql"]["authentication"]["superuser"]["password"]
    assert sql(machine, ROWS, "SELECT gid FROM pg_prepared_xacts", "SHOW work_mem",
               login=f"host={net.SUBNET}4 user=boss password={password} dbname=postgres"
               ).split() == ["1", "open", "6MB" if has_files else "4MB"]
    machine.cut_power()


def test_a_lost_cluster_comes_back_and_survives_a_failover_and_a_second_loss(world):
    nodes = [world.renew(name) for name in NAMES]
    labels = world.repository.labels()
    setup = nodes[0].popen(*LOST.split())
    setup.stdin.write("y\n")
    setup.stdin.flush()
    code = read_code(setup)
    wait_for(lambda: "cluster" in (nodes[0].log() or ""), "daemon")
    succeed(nodes[0], "systemctl stop pgbaton")
    for node in nodes[1:]:
        succeed(node, JOIN, f"{code}\n")
    finish(setup)
    wait_for(lambda: all("is waiting for its partner" in (node.log() or "") for node in nodes[1:]),
             "refusal to begin without the data")
    assert not [path for node in nodes[1:] for path in (node.root / "var").rglob("PG_VERSION")]
    assert "is already configured" in succeed(nodes[0], LOST)

    primary, *replicas = wait_until_whole(nodes)
    for node in nodes:
        assert sql(node, ROWS, SUBSCRIPTION).split() == ["1,2,3", "f|"]
        assert_parameters(node)
    assert sql(primary, "SELECT user",
               login=f"host={shipped.VIP} user=app password=app dbname=postgres") == "app"
    kept = config(primary)
    assert (kept["ttl"], kept["auto_backup"]["keep"], sorted(kept["slots"])) == (
        7, 1, ["feed", "orders"])
    wait_for(lambda: primary.run("pgbatonctl", "backup", "now", "--full")[0] == 0, "full backup")
    assert set(labels) < set(world.repository.labels())

    primary.cut_power()
    [primary] = wait_for(lambda: [node for node in replicas if sql(
        node, "SELECT pg_is_in_recovery()") == "f"], "failover")
    world.write(primary, 4)
    for node in replicas:
        node.cut_power()
    for options, rows in (("", "1,2,3,4"), (f"--to {world.moment}", "1,2")):
        machine = world.renew("s1")
        succeed(machine, f"{COPY} {options}")
        await_primary(machine)
        assert sql(machine, ROWS) == rows
