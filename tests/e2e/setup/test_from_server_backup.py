"""`setup --from-backup` with the backups of a single server, and a copy that is made each night."""

import pytest

import manual
import one_server
import repository as repositories
import shipped
from from_backup_helpers import COPY, SPACE, as_postgres, await_primary, config, sql
from host import OWN_MAJOR, OWN_POSTGRES, POSTGRES_PROGRAMS
from one_server import DATA, ETC, refuse, succeed

SETUP = manual.here("pgbatonctl setup s1=10.0.0.4")
LOST = f"{SETUP} --tls --from-backup /srv/backup --lost --force"
TOOL = f"pgbackrest --stanza=ha --repo1-path=/srv/backup --pg1-path={DATA}"
OLD_PORT = "host=/run/postgresql port=5433"
SEARCH = "SELECT count(*) FROM t WHERE words @@ to_tsquery('running')"

pytestmark = [
    pytest.mark.rotates,
    pytest.mark.skipif(
        str(POSTGRES_PROGRAMS) != f"{OWN_POSTGRES}/bin", reason="this needs Debian's PostgreSQL"),
]


@pytest.fixture(name="machines")
def old_and_new_machine():
    repositories.skip_unless_it_knows_postgresql()
    with one_server.machines("old", "n2", "n3", "s1") as machines:
        one_server.install_postgresql(machines[0])
        yield machines[0], machines[-1]


def start(old, lines=""):
    with (old.root / ETC[1:] / "postgresql.conf").open("a") as file:
        file.write(f"ssl = off\n  port 5433\narchive_mode = on\n"
                   f"archive_command = '{TOOL} archive-push %p'\n{lines}")
    succeed(old, f"pg_ctlcluster {OWN_MAJOR} main start")
    sql(old, "CREATE TABLE t AS SELECT to_tsvector('running') AS words", login=OLD_PORT)


def back_up(old):
    tool = f"{TOOL} --pg1-port=5433"
    as_postgres(old, "sh", "-ec", f"{tool} stanza-create; {tool} --start-fast backup")


def show(machine, names, **login):
    return sql(machine, *(f"SHOW {name}" for name in names.split()), **login).splitlines()


def test_a_server_of_debian_gets_the_defaults_of_initdb(machines):
    old, new = machines
    start(old, "max_connections = 130\nmax_locks_per_transaction = 99\nmax_wal_senders = 0\n"
               "wal_level = logical\ntrack_commit_timestamp = on\n")
    back_up(old)
    old.cut_power()
    (new.root / "etc/localtime").symlink_to("/usr/share/zoneinfo/Europe/Berlin")
    said = succeed(new, f"TZ=Asia/Tokyo {LOST}")
    await_primary(new)
    assert sql(new, SEARCH, "SHOW timezone").split() == ["1", "Europe/Berlin"]
    assert show(new, "max_connections max_locks_per_transaction max_wal_senders wal_level"
                     " track_commit_timestamp") == ["130", "99", "10", "logical", "on"]
    for words in ("are unknown", "timezone = 'Europe/Berlin'", "no client authentication rules",
                  "not record the old port"):
        assert words in said, said
    assert not list(new.root.glob("var/lib/postgresql/*/ha/*initdb"))


def test_a_lost_server_keeps_its_port_and_its_rules_in_any_encoding(machines):
    old, new = machines
    start(old, "wal_log_hints = off\narchive_timeout = 0\nwork_mem = 6MB\n")
    succeed(old, f"cp -a {ETC}/* {DATA}")
    (old.root / DATA[1:] / "pg_hba.conf").write_bytes(
        b'# B\xfcro\r\nlocal all \\\r\n all peer\r\nhost all "a#b" all reject # B\xfcro\r\n'
        b"host all j\xf6rg all reject\r\n")
    back_up(old)
    old.cut_power()
    assert "NOT UTF-8 in pg_hba.conf, line 5" in refuse(new, f"{LOST} --check")
    said = refuse(new, LOST)
    for name in ("wal_log_hints", "archive_timeout", "log_line_prefix"):
        assert f"{name} is omitted, because the cluster" in said, said
    succeed(new, "sed -i 's/NOT UTF.*j?rg/host all joerg/'"
                 f" /var/lib/postgresql/{OWN_MAJOR}/ha/patroni*.json")
    said = succeed(new, LOST)
    assert "will use port 5433" in said and "Restoring" not in said, said
    await_primary(new)
    *values, prefix = show(new, "wal_log_hints archive_timeout work_mem log_line_prefix",
                           login=OLD_PORT)
    assert values == ["on", "5min", "6MB"] and "%e" in prefix
    assert config(new)["postgresql"]["pg_hba"][-4:-1] == [
        "local all  all peer", 'host all "a#b" all reject', "host all joerg all reject"]
    assert ":5433 check" in (new.root / "etc/pgbaton/haproxy.cfg").read_text()


def test_a_check_refuses_the_settings_that_the_command_would_refuse(machines):
    old, new = machines
    start(old)
    (old.root / DATA[1:] / "pg_hba.conf").write_text("".join(
        f"host shop customer_{number} 10.0.0.0/8 scram-sha-256\n" for number in range(9000)))
    back_up(old)
    for line in (f"{LOST} --check", LOST):
        assert "Error: bootstrap.dcs" in refuse(new, line)


def test_a_lost_cluster_keeps_its_port_unless_the_user_names_one(machines):
    old, new = machines
    succeed(old, manual.here("pgbatonctl setup old=10.0.0.1 --port 5433 --backup /srv/backup"))
    one_server.wait_for_a_backup(old)
    old.cut_power()
    assert "used port 5433. PostgreSQL will use port 5432" in succeed(new, f"{COPY} --check")
    assert "port 5433" not in succeed(new, f"{LOST} --port 5434 --check")
    succeed(new, f"{LOST} --vip {shipped.VIP}/24")
    await_primary(new)
    assert show(new, "port", login=OLD_PORT) == ["5433"]


def test_the_script_of_the_manual_refreshes_staging_each_night(machines):
    old, new = machines
    [script] = manual.blocks(manual.page("from-backup"), "bash")
    script = manual.here(script)
    for machine in machines:
        as_postgres(machine, "mkdir", SPACE)
    start(old, "log_line_prefix = '%t mine'\n")
    succeed(old, f"cp -a {ETC}/* {DATA}")
    sql(old, f"CREATE TABLESPACE space LOCATION '{SPACE}'", "ALTER TABLE t SET TABLESPACE space",
        login=OLD_PORT)
    for night in ("1", "2"):
        back_up(old)
        succeed(new, script)
        assert sql(new, SEARCH, "DELETE FROM t") == night
        sql(old, "INSERT INTO t TABLE t", login=OLD_PORT)
    assert not list(new.root.rglob("*.undone-*"))
    assert show(new, "log_line_prefix") == ["%t mine"]

    succeed(new, "sed -i 's/^scope:.*/scope: ha/' /etc/pgbaton/pgbaton.yaml")
    assert "another cluster" in refuse(new, script)
    assert sql(new, SEARCH) == "0"
