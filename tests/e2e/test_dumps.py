"""A cluster that pgbaton has made is an ordinary one for PostgreSQL's own tools."""

import pytest

from lab import POSTGRES_PROGRAMS, Lab, dsn

FUNCTION = "pg_logical_emit_message"


def test_a_dump_has_no_right_that_a_later_version_would_refuse():
    """The right stays taken away. An earlier daemon has done that in a way that dumps showed."""

    def address(database):
        return dsn(node.address).replace("dbname=postgres", f"dbname={database}")

    def dump(database):
        path = node.home / "dump.sql"
        lab.run_program("n1", "pg_dump", "--file", path, address(database))
        return path.read_text()

    with Lab(names=("n1",)) as lab:
        node = lab.nodes["n1"]
        lab.start()
        lab.wait_for_primary()
        if int(lab.sql("n1", "SHOW server_version_num")[0][0]) >= 160000:
            pytest.skip(f"{POSTGRES_PROGRAMS} takes no harm from the function")
        lab.ctl("pause", "--wait")  # The daemon changes no database meanwhile.
        lab.sql("n1", "CREATE DATABASE earlier TEMPLATE template0")
        assert FUNCTION not in dump("earlier")
        lab.sql(address("earlier"), "DELETE FROM pg_init_privs WHERE objoid IN"
                f" (SELECT oid FROM pg_proc WHERE proname = '{FUNCTION}')")
        assert FUNCTION in dump("earlier")
        lab.ctl("resume")
        lab.wait_for(lambda: '"earlier" the REVOKE' in node.log.read_text(), "a word about it")
        assert FUNCTION not in dump("earlier")
        assert lab.sql(address("earlier"), "SELECT has_function_privilege('public', oid, 'execute')"
                       f" FROM pg_proc WHERE proname = '{FUNCTION}'") == [(False,), (False,)]
