"""At its stop before wraparound PostgreSQL gives out no transaction ID. VACUUM needs a primary."""

import json
import re

import psycopg2
import pytest

from lab import PASSWORD, BareLab, dsn, own_by_postgres

DATABASES = ("postgres", "template0", "template1")
CLOG_XIDS = 1 << 20  # The transactions of one file in pg_xact, with two bits each.
BURN = "DO $$ BEGIN FOR i IN 1..2000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$"


def make_old_database(lab):
    """n1 gets a database that is 500 transactions before the stop. Returns the path of a table.

    The file of this table is missing, so autovacuum fails and does not end the stop by itself.
    """
    node = lab.nodes["n1"]
    password = node.home / "password"
    password.write_text(PASSWORD)
    own_by_postgres(password)
    lab.run_program("n1", "initdb", "-D", node.data, "-k", "-N", f"--pwfile={password}")
    with open(node.data / "pg_hba.conf", "a") as file:
        file.write("host replication all all md5\nhost all all all md5\n")
    lab.pg_ctl("n1", "-t", "60", "-o", f"-h {node.address} -k {node.home} -F", "start")
    lab.sql("n1", "CREATE ROLE replicator LOGIN REPLICATION PASSWORD 'lab-replication';"
                  " ALTER DATABASE template0 ALLOW_CONNECTIONS true;"
                  " CREATE TABLE kept (n int); CREATE TABLE damaged (n int)")
    [(table, version, oldest)] = lab.sql(
        "n1", "SELECT pg_relation_filepath('damaged'), current_setting('server_version_num')::int,"
        " min(datfrozenxid::text::int) FROM pg_database")
    lab.pg_ctl("n1", "-t", "60", "stop")
    xid = oldest + 2**31 - (3_000_000 if version >= 140000 else 1_000_000) - 500
    lab.run_program("n1", "pg_resetwal", "-x", xid, "-u", oldest, node.data)
    clog = node.data / "pg_xact" / f"{xid // CLOG_XIDS:04X}"
    clog.write_bytes(bytes(CLOG_XIDS // 4))
    own_by_postgres(clog)
    (node.data / table).unlink()
    return table


def assert_serves_at_the_stop(lab):
    lab.wait_until_synchronous()
    assert lab.sql(None, "SELECT n FROM kept") == [(1,)]
    with pytest.raises(psycopg2.errors.ProgramLimitExceeded, match="wraparound"):
        lab.sql(None, BURN)


def findings(lab):
    cluster = lab.rest(lab.wait_for_primary(), "/cluster")[1]
    return {each["code"]: each for each in cluster["findings"]}


def assert_all_views_name_the_stop(lab):
    primary = lab.wait_for_primary()
    lab.wait_for(lambda: findings(lab).get("wraparound_stop", {}).get("member") == primary,
                 "the stop")
    for command in ("list", "check"):
        lab.wait_for(lambda: "wraparound_stop" in lab.ctl(command, check=False).stdout, command)
    # ClientsAreNotServed fires on the first one, and quotes the second.
    for metric in (r"pgbaton_verdict{.*} 2", r'pgbaton_finding{.*"wraparound_stop".*"wrong".*} 1'):
        lab.wait_for(lambda: re.search(metric, lab.rest(primary, "/metrics")[1]), metric)


def assert_what_may_be_meant_is_a_note(lab):
    meant = {"database_closed", "database_read_only", "password_expired"}
    for statement in ("CREATE DATABASE shop CONNECTION LIMIT 0",
                      "ALTER DATABASE shop SET default_transaction_read_only = on",
                      *(f"CREATE ROLE {name} LOGIN PASSWORD 'x' VALID UNTIL '2001-01-01'"
                        for name in ("gone", "retired"))):
        lab.sql(None, statement)
    found = lab.wait_for(lambda: meant <= set(now := findings(lab)) and now, "the notes")
    assert {found[code]["level"] for code in meant} == {"note"}
    assert not {"wraparound_stop", "wraparound_near"} & set(found)
    assert '"gone" (and 1 more)' in found["password_expired"]["text"]
    rows = json.loads(lab.ctl("check", "-f", "json", check=False, on=lab.wait_for_primary()).stdout)
    assert sorted((row["State"], row["Subject"]) for row in rows if row.get("Code") in meant) == [
        ("ok", "gone"), ("ok", "retired"), ("ok", "shop"), ("ok", "shop")]


@pytest.mark.rotates
def test_a_cluster_at_the_stop_keeps_a_primary_until_vacuum_cures_it():
    with BareLab(dcs={"synchronous_mode": "quorum"}) as lab:
        table = make_old_database(lab)
        lab.start()
        lab.wait_until_synchronous()
        lab.sql(None, "INSERT INTO kept VALUES (1)")
        assert_serves_at_the_stop(lab)

        lab.ctl("restart", "--force", lab.wait_for_primary())
        assert_serves_at_the_stop(lab)

        lab.ctl("switchover", "--force")
        assert_serves_at_the_stop(lab)

        old = lab.wait_for_primary()
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        lab.start(old)
        assert_serves_at_the_stop(lab)
        assert_all_views_name_the_stop(lab)

        primary = lab.nodes[lab.wait_for_primary()]
        (primary.data / table).touch()
        own_by_postgres(primary.data / table)
        for database in DATABASES:
            lab.sql(dsn(primary.address).replace("dbname=postgres", f"dbname={database}"), "VACUUM")
        lab.sql(None, "INSERT INTO kept VALUES (2)")
        lab.wait_until_replicated(replayed=True)
        for name in lab.nodes:
            assert lab.sql(name, "SELECT sum(n) FROM kept") == [(3,)]
        assert_what_may_be_meant_is_a_note(lab)
