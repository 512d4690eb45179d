"""A node whose C library sorts text differently.

Each node finds the locale xx_XX through its own LOCPATH. The old library sorts by code point, and
the new one as en_US does.
"""

import contextlib
import pathlib
import re
import shutil
import subprocess

import pytest

import net
from lab import POSTGRES_PROGRAMS, BareLab, Lab, dsn

pytestmark = pytest.mark.rotates

LOCALE = "xx_XX.utf8"
OLD = pathlib.Path("/usr/lib/locale/C.utf8")
ROWS = 5000
OPTION = "--allow-different-sort-order"
CODES = ("sort_order_differs", "indexes_need_rebuild")
RECORDS = ("SELECT unnest(setconfig) FROM pg_db_role_setting"
           " JOIN pg_database d ON d.oid = setdatabase WHERE datname = 'template0'")


@pytest.fixture(scope="module")
def new():
    folder = pathlib.Path(net.make_dir())
    subprocess.run(["localedef", "-i", "en_US", "-f", "UTF-8", folder / LOCALE], check=True)
    yield folder / LOCALE
    net.remove_dir(folder)


def install(node, locale):
    shutil.copytree(locale, node.dir / "locales" / LOCALE, dirs_exist_ok=True)


@contextlib.contextmanager
def cluster(names=("n1", "n2", "n3"), kind=Lab):
    with kind(names, dcs={"ttl": 20}) as lab:
        for node in lab.nodes.values():
            install(node, OLD)
            node.command = ("env", f"LOCPATH={node.dir / 'locales'}", *node.command)
        lab.start()
        lab.wait_until_healthy()
        yield lab


def upgrade(lab, name, locale):
    lab.stop_daemon(name)
    install(lab.nodes[name], locale)
    lab.start(name)


def sql(lab, name, query, database="shop"):
    return lab.try_sql(f"{dsn(lab.nodes[name].address)} dbname={database}", query)


def make_shop(lab, primary):
    lab.sql(primary, f"CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8 LOCALE '{LOCALE}'")
    assert sql(lab, primary, (
        "CREATE TABLE words (word text PRIMARY KEY); INSERT INTO words SELECT"
        " CASE WHEN i % 2 = 0 THEN upper(md5(i::text)) ELSE md5(i::text) END"
        f" FROM generate_series(1, {ROWS}) i")) == []
    lab.wait_until_replicated(replayed=True)


def found_by_index(lab, name):
    query = ("SET enable_seqscan = off; SELECT count(*) FROM words a"
             " WHERE EXISTS (SELECT FROM words b WHERE b.word = a.word OFFSET 0)")
    return lab.wait_for(lambda: sql(lab, name, query), f"an answer of {name}")[0][0]


def findings(lab, name):
    return {each["member"]: each for each in lab.rest(name, "/cluster")[1]["findings"]
            if each["code"] in CODES}


def wait_for_findings(lab, primary, wanted):
    """`wanted` has the code of each member that has one of the two findings."""
    lab.wait_for(lambda: {member: each["code"] for member, each in findings(lab, primary).items()}
                 == wanted, f"the findings {wanted}")


def wait_for_reads(lab, name, status):
    lab.wait_for(lambda: lab.status(name, "/health") == 200
                 and lab.status(name, "/replica") == status, f"{status} from /replica of {name}")


def follow_the_remedy(lab, primary, database="shop"):
    """Returns the statement that has renewed the record."""
    lab.wait_for(lambda: findings(lab, primary).get(primary, {}).get("code") == CODES[1], CODES[1])
    statement = re.fullmatch(r"run REINDEX DATABASE in that database, and then (.*)",
                             findings(lab, primary)[primary]["remedy"])[1]
    assert sql(lab, primary, f"REINDEX DATABASE {database}", database) == []
    assert sql(lab, primary, statement, database) == []
    return statement


def has_versions(lab):
    return int(lab.sql(None, "SHOW server_version_num")[0][0]) >= 150000


def test_the_nodes_get_a_library_with_another_order_in_turn(new):
    with cluster() as lab:
        old, (first, second) = lab.primary(), lab.replicas()
        make_shop(lab, old)
        upgrade(lab, first, new)
        print(f"the index of {first} finds {found_by_index(lab, first)} of {ROWS} rows")
        assert found_by_index(lab, first) < ROWS
        wait_for_reads(lab, first, 503)
        wait_for_findings(lab, old, {first: "sort_order_differs"})
        assert lab.status(second, "/replica") == 200
        refused = lab.ctl("switchover", "--force", "--candidate", first, check=False)
        assert refused.returncode == 1 and OPTION in refused.stdout and lab.primary() == old

        lab.ctl("ok-to-stop", "--wait", on=second)
        upgrade(lab, second, new)
        wait_for_findings(lab, old, {first: "sort_order_differs", second: "sort_order_differs"})
        assert OPTION in lab.ctl("switchover", "--force", check=False).stdout
        lab.ctl("switchover", "--force", OPTION, "--candidate", first)
        wait_for_findings(lab, first, {first: "indexes_need_rebuild", old: "sort_order_differs",
                                       second: "sort_order_differs"})

        follow_the_remedy(lab, first)
        wait_for_reads(lab, second, 200)
        wait_for_findings(lab, first, {old: "sort_order_differs"})
        assert found_by_index(lab, second) == ROWS
        assert found_by_index(lab, old) < ROWS and lab.status(old, "/replica") == 503

        lab.ctl("ok-to-stop", "--wait", on=old)
        upgrade(lab, old, new)
        wait_for_findings(lab, first, {})
        wait_for_reads(lab, old, 200)
        assert found_by_index(lab, old) == ROWS


def order_of_0_8_0(lab, keys):
    """Its probe, with these sort keys. Some minor versions of PostgreSQL ignore the second one."""
    source = (pathlib.Path(__file__).parents[3] / "pgctl/sql/sort_order.c").read_text()
    source = re.sub(r"/\*.*?\*/", "", source, flags=re.S)
    probes = "".join(re.findall(r'"(.*?)"', re.search(r"probes\[\] =(.*?);\n", source, re.S)[1]))
    return lab.sql(None, "SELECT (hashtext(string_agg(probe, ' ')) & 2147483647)::int8 * 2 + 1"
                   f" FROM (SELECT * FROM ({probes}) AS p (probe) ORDER BY {keys}) AS s")[0][0]


def test_another_minor_version_is_no_other_order_of_a_nondeterministic_collation():
    with cluster() as lab:
        primary = lab.wait_for_primary()
        lab.sql(primary, "CREATE COLLATION ci (provider = icu, locale = '@colStrength=secondary',"
                " deterministic = false); CREATE TABLE names (name text COLLATE ci PRIMARY KEY)")
        lab.sql(primary, "SELECT pg_reload_conf()")
        [(recorded,)] = lab.wait_for(lambda: lab.sql(primary, RECORDS), "the record")
        setting, collation = re.fullmatch(r"(.*)=\D*(\d+:\d+):\d+:0", recorded).groups()
        loose = order_of_0_8_0(lab, "probe COLLATE ci")
        sound = order_of_0_8_0(lab, 'probe COLLATE ci, probe COLLATE "C"')
        assert loose != sound

        def store(built, written=0):
            lab.sql(primary, f"ALTER DATABASE template0 SET {setting} = %s",
                    f"{collation}:{built}:{written}")

        def assert_no_difference():
            lab.wait_for(lambda: findings(lab, primary) or lab.sql(primary, RECORDS)
                         == [(f"{setting}=n{collation}:{sound}:0",)], "a verdict")
            assert not findings(lab, primary)

        # Replicas judge the record as it is, because a paused cluster does not renew it.
        lab.ctl("pause", "--wait")
        store(1)
        wanted = {primary: CODES[1]} | dict.fromkeys(lab.replicas(), CODES[0])
        wait_for_findings(lab, primary, wanted)
        other = sound if recorded.endswith(f":{loose}:0") else loose
        store(other)
        wait_for_findings(lab, primary, {})
        for name in lab.replicas():
            wait_for_reads(lab, name, 200)
        lab.ctl("resume", "--wait")
        assert_no_difference()
        store(loose, sound)  # A primary with the other minor version has served.
        assert_no_difference()


def test_a_stop_and_a_failover_prefer_the_same_order_and_are_never_refused(new):
    with cluster() as lab:
        old, (odd, sound) = lab.primary(), lab.replicas()
        make_shop(lab, old)
        lab.nodes[odd].change_settings({"tags": {"failover_priority": 9}})
        upgrade(lab, odd, new)
        wait_for_findings(lab, old, {odd: "sort_order_differs"})
        lab.stop_daemon(old)
        assert lab.wait_for_another_primary(old) == sound
        lab.start(old)
        lab.wait_for(lambda: lab.status(old, "/quorum") == 200, "the old primary as a replica")
        lab.ctl("switchover", "--force")
        assert lab.wait_for_primary() == old

        upgrade(lab, sound, new)
        wait_for_findings(lab, old, {odd: "sort_order_differs", sound: "sort_order_differs"})
        lab.ctl("edit-config", "--force", "-s", "accept_findings=[sort_order_differs]")
        wait_for_reads(lab, sound, 200)
        lab.wait_until_synchronous()
        lab.patch_config({"accept_findings": None})
        wait_for_reads(lab, sound, 503)
        lab.kill_node(old)
        primary = lab.wait_for_another_primary(old)
        follow_the_remedy(lab, primary)
        wait_for_findings(lab, primary, {})


def test_a_single_node_keeps_the_record_of_many_databases(new):
    with cluster(["n1"], BareLab) as lab:
        def records():
            return [row[0] for row in lab.try_sql("n1", RECORDS) or []]

        def wait_for_another_record(before):
            lab.wait_for(lambda: records() not in ([], before), "a new record")

        make_shop(lab, "n1")
        wait_for_another_record([])
        if has_versions(lab):
            # Another version with the same order.
            before = records()
            lab.sql("n1", "UPDATE pg_database SET datcollversion = '2.1' WHERE datname = 'shop'")
            lab.wait_for(lambda: "collation_changed" in str(lab.rest("n1", "/cluster")), "the note")
            wait_for_another_record(before)
            assert not findings(lab, "n1")
        upgrade(lab, "n1", new)
        lab.wait_for_primary()
        assert ("REFRESH COLLATION VERSION" in follow_the_remedy(lab, "n1")) == has_versions(lab)
        wait_for_findings(lab, "n1", {})

        # ICU, for one column of a database in LATIN1. Its upgrade is simulated in the catalog.
        before = records()
        lab.sql("n1", "CREATE DATABASE icu TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'")
        assert sql(lab, "n1", """CREATE COLLATION "it's" (provider = icu, locale = 'de');
                   UPDATE pg_collation SET collversion = '1' WHERE collname = 'it''s';
                   CREATE TABLE names (name text COLLATE "it's" PRIMARY KEY)""", "icu") == []
        lab.ctl("reload", "demo", "--force")
        wait_for_another_record(before)
        [(column,)] = lab.sql("n1", (
            "SELECT attname FROM pg_attribute WHERE attrelid = 'pg_collation'::regclass AND attname"
            " IN ('colllocale', 'colliculocale', 'collcollate') ORDER BY attname DESC LIMIT 1"))
        also = ", collctype = 'sv'" if column == "collcollate" else ""
        assert sql(lab, "n1", f"UPDATE pg_collation SET {column} = 'sv'{also}"
                              " WHERE collname = 'it''s'", "icu") == []
        lab.ctl("reload", "demo", "--force")
        assert "ALTER COLLATION" in follow_the_remedy(lab, "n1", "icu")
        wait_for_findings(lab, "n1", {})

        # A long record is no lower synchronous_commit, and no dump has it.
        lab.sql("n1", "DO $$ BEGIN EXECUTE format('ALTER DATABASE template0 SET app.long = %L',"
                " (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)); END $$")
        for number in range(10):
            lab.sql("n1", f"CREATE DATABASE d{number} TEMPLATE template0 LOCALE '{LOCALE}'")
        lab.wait_for(lambda: len(records()) == 13, "a record of each database")
        node = lab.nodes["n1"]
        dump = node.home / "dump.sql"
        assert lab.start_by_hand("n1", POSTGRES_PROGRAMS / "pg_dumpall", "-s", "-h", node.home,
                                 "-f", dump).wait(90) == 0
        assert "CREATE DATABASE d9" in dump.read_text() and "sort_order" not in dump.read_text()
        for number in range(10):
            lab.sql("n1", f"DROP DATABASE d{number}")
        lab.wait_for(lambda: len(records()) == 3, "the end of the records of dropped databases")

        row = RECORDS.replace("unnest(setconfig)", "pg_db_role_setting.xmin::text")
        steady = lab.sql("n1", row)
        lab.ctl("reload", "demo", "--force")
        lab.wait_while(lambda: lab.sql("n1", row) == steady, 20, "a record that stays as it is")
        assert "some_commits_async" not in str(lab.rest("n1", "/cluster"))
