"""What ALTER SYSTEM has set on the primary passes to its successor, if it changes results."""

import concurrent.futures
import contextlib

import psycopg2

from lab import PATIENCE, Lab, now
from switchover import by_request, switch_over

DCS = {"ttl": 10}
TOKYO = "Asia/Tokyo"
SEARCH_PATH = '"$user", "it\'s #1 \\ 100%", "ä", public'
RECORD = ("SELECT s.xmin::text, setconfig::text FROM pg_db_role_setting s"
          " JOIN pg_database d ON d.oid = setdatabase WHERE datname = 'template0'")


def alter(lab: Lab, name: str, *changes: str) -> None:
    for change in changes:
        lab.sql(name, f"ALTER SYSTEM {change}")
    lab.sql(name, "SELECT pg_reload_conf()")


def show(lab: Lab, name: str, parameter: str) -> str:
    return str(lab.wait_for(lambda: lab.try_sql(name, f"SHOW {parameter}"), parameter)[0][0])


def wait_for_value(lab: Lab, name: str, parameter: str, value: str) -> None:
    lab.wait_for(lambda: show(lab, name, parameter) == value, f"{parameter} = {value} on {name}")


def wait_for_record(lab: Lab, value: str) -> None:
    lab.wait_for(lambda: value in str(lab.sql(None, RECORD)), f"{value} in the record")
    lab.wait_until_replicated()


def write_at_once(session: psycopg2.extensions.connection) -> str:
    """Returns the time zone of the first write that this session of a replica gets through."""
    deadline = now() + PATIENCE
    with session.cursor() as cursor:
        while now() < deadline:
            with contextlib.suppress(psycopg2.errors.ReadOnlySqlTransaction):
                cursor.execute("INSERT INTO zones VALUES (current_setting('timezone')) RETURNING *")
                return str(cursor.fetchall()[0][0])
    raise AssertionError("the session has not become writable")


def test_a_switchover_passes_values_on_and_a_reset_ends_them(lab: Lab) -> None:
    first, (second, third) = lab.wait_for_primary(), lab.replicas()
    default = show(lab, first, "timezone")
    lab.sql(first, "CREATE TABLE zones (zone text)")
    lab.wait_until_replicated(replayed=True)
    assert not lab.sql(first, RECORD)
    alter(lab, second, "SET timezone = 'Europe/Rome'", "SET bytea_output = escape")
    with (lab.probe() as probe, contextlib.closing(lab.connect(second)) as session,
          concurrent.futures.ThreadPoolExecutor() as pool):
        written = pool.submit(write_at_once, session)
        alter(lab, first, f"SET timezone = '{TOKYO}'", f"SET search_path = {SEARCH_PATH}",
              "SET work_mem = '7MB'")
        switch_over(lab, second, by_request)
        assert written.result() == TOKYO
        assert show(lab, second, "search_path") == SEARCH_PATH
        assert show(lab, second, "work_mem") != "7MB"
        assert show(lab, second, "bytea_output") == "escape"
        assert show(lab, third, "timezone") == default

        lab.wait_until_healthy()
        alter(lab, second, "RESET search_path", "RESET bytea_output")
        switch_over(lab, first, by_request)
        assert show(lab, first, "search_path") == show(lab, third, "search_path")
        assert show(lab, first, "timezone") == TOKYO
        wait_for_value(lab, second, "timezone", "Europe/Rome")
    lab.assert_nothing_lost(probe)
    for name in lab.nodes:
        alter(lab, name, "RESET ALL")


def test_a_failover_passes_values_on_that_no_daemon_remembers(lab: Lab) -> None:
    old, replicas = lab.wait_for_primary(), lab.replicas()
    with open(lab.nodes[old].data / "postgresql.auto.conf", "a") as file:
        file.write("lc_monetary = 'xx_XX'\n")  # As if only this machine had that locale.
        file.write("default_text_search_config = 'public.of_one_database'\n")
    alter(lab, old, "SET timezone = 'America/Lima'",
          "SET default_transaction_isolation = serializable")
    wait_for_record(lab, "serializable")
    lab.wait_until_synchronous()
    lab.kill_all_nodes()
    lab.start(*replicas)
    new = lab.wait_for_another_primary(old)
    assert show(lab, new, "timezone") == "America/Lima"
    assert show(lab, new, "default_transaction_isolation") == "serializable"
    assert show(lab, new, "default_text_search_config") == "public.of_one_database"
    assert "xx_XX" not in (lab.nodes[new].data / "postgresql.auto.conf").read_text()

    # A replica could answer no query with that isolation level, so it gives the value up.
    lab.wait_for(lambda: "xx_XX" not in str(lab.sql(new, RECORD)), "the record of the successor")
    steady = lab.sql(new, RECORD)
    last = switch_over(lab).new
    assert show(lab, last, "default_transaction_isolation") == "serializable"
    wait_for_value(lab, new, "default_transaction_isolation", "read committed")
    assert lab.sql(last, RECORD) == steady
