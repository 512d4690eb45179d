"""A cluster that pgbaton has made is an ordinary one for PostgreSQL's own tools."""

import contextlib
import re
import subprocess

import psycopg2
import pytest

import manual
from lab import PATIENCE, POSTGRES_PROGRAMS, ROOT, BareLab, clean_environment, dsn, own_by_postgres
from release import RELEASES, install

pytestmark = pytest.mark.rotates

FUNCTION = "pg_logical_emit_message"
FORMS = f"FUNCTION {FUNCTION}(boolean, text, text), {FUNCTION}(boolean, text, bytea)"
RIGHTS = f"SELECT proacl::text FROM pg_proc WHERE proname = '{FUNCTION}' ORDER BY oid"
ROWS = f"pg_init_privs WHERE objoid IN (SELECT oid FROM pg_proc WHERE proname = '{FUNCTION}')"
CATALOGUE = """
    WITH f AS (SELECT * FROM pg_proc WHERE proname LIKE '%emit_message')
    SELECT f::text FROM f
    UNION ALL SELECT nspname::text FROM pg_namespace WHERE nspname !~ 'temp'
    UNION ALL SELECT i::text FROM pg_init_privs i JOIN f ON objoid = f.oid
    UNION ALL SELECT d::text FROM pg_depend d JOIN f ON f.oid IN (objid, refobjid)
    UNION ALL SELECT d::text FROM pg_shdepend d JOIN f ON f.oid = objid
    ORDER BY 1"""


def address(lab, database):
    return dsn(lab.nodes["n1"].address).replace("dbname=postgres", f"dbname={database}")


def dump(lab, database):
    path = lab.nodes["n1"].home / "dump.sql"
    lab.run_program("n1", "pg_dump", "--file", path, address(lab, database))
    return path.read_text()


def begin(lab):
    lab.start()
    lab.wait_for_primary()
    if int(lab.sql("n1", "SHOW server_version_num")[0][0]) >= 160000:
        pytest.skip(f"{POSTGRES_PROGRAMS} takes no harm from the function")
    lab.sql("n1", "CREATE ROLE connector")


def assert_limited(lab, database):
    def call(statement):
        return lab.sql(address(lab, database), f"SET SESSION AUTHORIZATION connector; {statement}")

    assert call(f"SELECT {FUNCTION}(false, 'heartbeat', now()::varchar)")[0][0]
    assert call(f"SELECT {FUNCTION}(true, 'heartbeat', 'a'::bytea)")[0][0]
    for arguments in ("'long', repeat(repeat('x', 1 << 20), 256)", "'pgbaton', 'probe'"):
        with pytest.raises(psycopg2.Error, match="at most 256 MB"):
            call(f"SELECT {FUNCTION}(true, {arguments})")
    lab.sql(address(lab, database), "GRANT USAGE ON SCHEMA pg_unlimited TO connector")
    with pytest.raises(psycopg2.errors.InsufficientPrivilege, match="function emit_message"):
        call("SELECT pg_unlimited.emit_message(true, 'a', 'b')")
    assert not re.search("emit_message|pg_unlimited", dump(lab, database))


def undo(lab):
    """Runs the commands of the manual, and returns what they print."""
    section = manual.section("upgrades", "Restore PostgreSQL's original catalog")
    node = lab.nodes["n1"]
    [script], [commands] = manual.blocks(section, "sql"), manual.blocks(section, "bash")
    (node.home / "undo.sql").write_text(script)
    own_by_postgres(node.home / "undo.sql")
    environment = clean_environment() | {"PGHOST": str(node.home)}
    environment["PATH"] = f"{POSTGRES_PROGRAMS}:{environment['PATH']}"
    return subprocess.run(
        ["bash", "-ec", commands.replace("/tmp/", f"{node.home}/")], user="postgres", cwd=node.home,
        env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True,
        timeout=PATIENCE).stdout


def assert_plain(lab, server_port, *databases):
    """They and template0 are as in a cluster that only initdb has made."""
    server = psycopg2.connect(host="127.0.0.1", port=server_port, user="dba", dbname="postgres")
    with contextlib.closing(server), server.cursor() as cursor:
        cursor.execute(CATALOGUE)
        plain = cursor.fetchall()
    lab.sql("n1", "CREATE DATABASE fresh TEMPLATE template0")
    for database in ("postgres", "template1", "fresh", *databases):
        assert lab.sql(address(lab, database), CATALOGUE) == plain, database
    closed = lab.sql("n1", "SELECT datname FROM pg_database WHERE NOT datallowconn")
    assert closed == [("template0",)]


def test_a_new_cluster_has_the_catalogue_of_postgresql(server_port):
    with BareLab(names=("n1",)) as lab:
        begin(lab)
        assert_plain(lab, server_port)
        assert not re.search("WARNING.*message", lab.node("n1").log.read_text())


@pytest.mark.parametrize("release", RELEASES, ids=str)
def test_the_manual_undoes_what_a_release_did_to_the_catalogue(release, server_port):
    with release.lab(names=("n1",)) as lab:
        begin(lab)
        lab.sql("n1", "CREATE DATABASE granted")
        lab.sql(address(lab, "granted"), f"GRANT EXECUTE ON {FORMS} TO connector")
        before = lab.sql(address(lab, "template1"), RIGHTS)
        lab.stop_daemon("n1")
        install(lab, "n1")
        lab.start()
        lab.wait_for_primary()
        assert lab.sql(address(lab, "template1"), RIGHTS) == before
        for _ in range(2):
            assert "not changed" not in undo(lab)
        assert_plain(lab, server_port, "granted")
        lab.sql("n1", "DROP ROLE connector")
        lab.stop_daemon("n1")
        lab.start()
        lab.wait_for_primary()  # Its first commit calls the function.


def test_a_key_limits_messages_and_the_manual_undoes_that(server_port):
    with BareLab(names=("n1",)) as lab:
        lab.nodes["n1"].change_settings({"bootstrap": {"limit_logical_messages": True}})
        begin(lab)
        lab.sql("n1", "CREATE DATABASE copy TEMPLATE template0")
        assert lab.sql(address(lab, "copy"), f"SELECT 1 FROM {ROWS}") == []
        lab.sql(address(lab, "copy"), f"GRANT EXECUTE ON {FORMS} TO PUBLIC")
        assert_limited(lab, "copy")

        lab.sql("n1", f"CREATE VIEW beat AS SELECT {FUNCTION}(true, 'a', 'b')")
        assert re.search("view public.beat depends.*not changed: postgres", undo(lab), re.DOTALL)
        lab.sql("n1", "DROP VIEW beat")
        assert "not changed" not in undo(lab)
        assert_plain(lab, server_port, "copy")

        page = (ROOT / "docs/dev/threat-model.md").read_text()
        lab.sql(address(lab, "copy"), re.search("```sql\n(.*?)```", page, re.DOTALL)[1])
        assert_limited(lab, "copy")
