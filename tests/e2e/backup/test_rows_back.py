"""The lists find a mistake, and the manual's recipes undo it while the application goes on."""

import collections
import contextlib
import datetime
import itertools
import re
import threading

import psycopg2
import pytest

import manual
from lab import PATIENCE, dsn
from one_table_helpers import (
    COPY, ELSEWHERE, ask_copy, back_up, copy, drops, psql, remove_copy, restore, run, shell)
from quick_start import QuickStartLab
from repository import skip_unless_it_knows_postgresql
from restore_exact_helpers import now

pytestmark = pytest.mark.rotates

SECTION = manual.section("restore", "Get a table back from a copy")
ORDERS = """
DROP TABLE IF EXISTS orders, orders_conflicts;
CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, status text, note text,
                     details json DEFAULT '{}');
CREATE TRIGGER quiet BEFORE UPDATE ON orders
    FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
INSERT INTO orders (status, note)
    SELECT (ARRAY['open', 'paid', NULL])[1 + i % 3], E'old\\t' || chr(228) || i
    FROM generate_series(1, 1000) AS i"""
OLD_ROWS = "SELECT id, status, note FROM orders WHERE note LIKE 'old%' ORDER BY id"
# The first pg_dump in the PATH is not the server's, and is of no use.
OTHER_CLIENT = "mkdir -pm 755 /run/new; ln -sf /bin/false /run/new/pg_dump; PATH=/run/new:$PATH\n"

Change = collections.namedtuple("Change", "deleted updated lsn")


def changes(said):
    rows = re.findall(r"^\d{4}-\S+ +(~?\d+) +(~?\d+)  (\S+)$", said, re.M)
    return [Change(*row) for row in rows]


def tables(said):
    """The line below each commit that has one, by its position."""
    return dict(re.findall(r"  (\w+/\w+)\n    (.*)", said))


def list_changes(node, table, since, status=0):
    return restore(node, "--list-changes", table, "--database", "shop", "--since", since,
                   status=status)


def recipe(heading, kind):
    return manual.blocks(SECTION.split(f"\n### {heading}\n")[1].split("\n### ")[0], kind)


@pytest.fixture(name="lab", scope="module")
def cluster_with_a_shop():
    skip_unless_it_knows_postgresql()
    with QuickStartLab() as lab:
        lab.set_up()
        for name in ("shop", "other"):
            lab.sql(None, f"CREATE DATABASE {name}")
        psql(lab.node(lab.wait_for_primary()).machine, "shop", "CREATE TABLE import (i int)")
        back_up(lab)
        yield lab


@pytest.fixture(name="node")
def machine_of_the_primary(lab):
    return lab.node(lab.wait_for_primary()).machine


class Application:
    """It adds and changes orders, and truncates a table for imports."""

    def __init__(self, lab):
        address = lab.node(lab.wait_for_primary()).address
        self.connection = lab.connect(f"{dsn(address)} dbname=shop")
        self.added = []
        self.errors = []
        self.rounds = 0
        self.is_over = threading.Event()

    def work(self):
        cursor = self.connection.cursor()
        for i in itertools.count():
            try:
                cursor.execute("INSERT INTO orders (status, note) VALUES ('new', 'new')"
                               " RETURNING id")
                self.added.append(cursor.fetchone()[0])
                cursor.execute("UPDATE orders SET details = %s WHERE id = %s",
                               (f'{{"round": {i}}}', self.added[-1]))
                if i % 10 == 0:
                    cursor.execute("TRUNCATE import")
            except psycopg2.Error as error:
                self.errors.append(error.pgcode)
            self.rounds += 1
            if self.is_over.wait(0.05):
                return


@contextlib.contextmanager
def busy(lab):
    application = Application(lab)
    thread = threading.Thread(target=application.work)
    thread.start()
    try:
        yield application
    finally:
        application.is_over.set()
        thread.join(PATIENCE)
        application.connection.close()


def let_it_work(lab, application):
    rounds = application.rounds
    lab.wait_for(lambda: application.rounds > rounds + 11, "work of the application")


def find_by_the_manual(node, mistake, since):
    """The tests share a cluster, so each begins its list with its own time."""
    for_drops, for_changes = (line.replace("6 hours ago", since)
                              for line in recipe("Find the mistake", "sh"))
    if mistake.startswith(("DELETE", "UPDATE")):
        largest = changes(shell(node, for_changes))[0]
        counts = [int(largest.deleted), int(largest.updated)]
        assert counts.pop(mistake.startswith("UPDATE")) >= 1000 and counts == [0]
        return largest.lsn
    named = tables(shell(node, for_drops))
    assert "tables: public.import" in named.values()
    [lsn] = [lsn for lsn, line in named.items() if line != "tables: public.import"]
    assert named[lsn].startswith("gone: OID" if "DROP" in mistake else "tables: public.orders")
    return lsn


def copy_by_the_manual(node, lsn):
    [line] = recipe("Make a copy", "sh")
    assert shell(node, line.replace("0/5000060", lsn)).count("Restoring the") == 1


def type_recipe(node, *headings):
    [session] = recipe("Load the old rows", "sh")
    typed = "".join(block for heading in ("Load the old rows", *headings)
                    for block in recipe(heading, "sql"))
    assert "COMMIT" not in typed
    said = shell(node, f"{session.strip()} -At -v ON_ERROR_STOP=1 <<'END'\n{typed}COMMIT;\nEND")
    assert "\nquiet\n" in said and said.endswith("COMMIT\n"), said
    return said


@pytest.mark.parametrize("mistake, heading", [
    ("DELETE FROM orders", "After a DELETE or a TRUNCATE"),
    ("UPDATE orders SET status = 'cancelled'", "After an UPDATE"),
    ("TRUNCATE orders", "After a DELETE or a TRUNCATE"),
    ("DROP TABLE orders", "After a DROP"),
], ids=["DELETE", "UPDATE", "TRUNCATE", "DROP"])
def test_a_mistake_on_a_busy_database_is_undone_with_one_restore(lab, node, mistake, heading):
    psql(node, "shop", ORDERS)
    wanted = psql(node, "shop", OLD_ROWS)
    since = now(lab)
    with busy(lab) as application:
        let_it_work(lab, application)
        psql(node, "shop", mistake)
        let_it_work(lab, application)
        if mistake.startswith("UPDATE"):
            psql(node, "shop", "UPDATE orders SET status = 'sent' WHERE id = 1;"
                               "UPDATE orders SET note = 'old, and urgent' WHERE id = 3")
            wanted = wanted.replace("1|paid|", "1|sent|", 1)
            wanted = wanted.replace("old\tä3", "old, and urgent", 1)
        copy_by_the_manual(node, find_by_the_manual(node, mistake, since))
        try:
            said = (shell(node, OTHER_CLIENT + "".join(recipe(heading, "sh")))
                    if mistake.startswith("DROP") else type_recipe(node, heading))
        finally:
            remove_copy(node)
        let_it_work(lab, application)

    assert psql(node, "shop", OLD_ROWS) == wanted
    new_rows = psql(node, "shop", "SELECT id FROM orders WHERE status = 'new' ORDER BY id")
    assert list(map(int, new_rows.split())) == application.added
    assert set(application.errors) == ({"42P01"} if mistake.startswith("DROP") else set())
    if mistake.startswith("UPDATE"):
        assert re.search(r"^UPDATE \d{4}\n1\|paid\|sent\nCOMMIT", said, re.M), said
    elif not mistake.startswith("DROP"):
        assert re.search(r"^INSERT 0 \d{4}$", said, re.M), said


def test_a_sequence_that_was_restarted_goes_past_the_old_keys(lab, node):
    psql(node, "shop", ORDERS)
    since = now(lab)
    psql(node, "shop", "TRUNCATE orders RESTART IDENTITY")
    psql(node, "shop", "INSERT INTO orders (note) VALUES ('new')")
    [drop] = drops(list_changes(node, "orders", since))
    with copy(node, drop.lsn, "--database", "shop"):
        said = type_recipe(node, "After a DELETE or a TRUNCATE", "Keep the conflicts")
    assert re.search(r"^INSERT 0 999\n\(1,paid,.*\|\(1,,new,.*\nSELECT 1\nCOMMIT", said, re.M)
    assert psql(node, "shop", "SELECT id, status FROM orders_conflicts") == "1|paid"
    assert psql(node, "shop", "INSERT INTO orders DEFAULT VALUES RETURNING id") == "1001"


def test_a_cascade_is_undone_beside_a_new_row_with_an_old_unique_value(lab, node):
    psql(node, "shop", ORDERS + """;
        CREATE UNIQUE INDEX ON orders (note);
        CREATE TABLE items (id int PRIMARY KEY, order_id int REFERENCES orders ON DELETE CASCADE);
        CREATE TABLE tickets (id int PRIMARY KEY,
                              order_id int REFERENCES orders ON DELETE SET NULL);
        CREATE INDEX ON items (order_id);
        INSERT INTO items SELECT i, 1 + i % 1000 FROM generate_series(1, 2000) AS i;
        INSERT INTO tickets SELECT i, i FROM generate_series(1, 10) AS i""")
    try:
        since = now(lab)
        psql(node, "shop", "DELETE FROM orders")
        psql(node, "shop", "INSERT INTO orders (note) VALUES (E'old\\t' || chr(228) || 7)")
        said = list_changes(node, "orders", since)
        [change] = changes(said)
        assert sorted(tables(said)[change.lsn].removeprefix("also: ").split(", ")) == [
            "public.items (2000 deleted)", "public.tickets (10 updated)"]
        with copy(node, change.lsn, "--database", "shop"):
            said = type_recipe(node, "After a DELETE or a TRUNCATE", "After a cascade",
                               "Keep the conflicts")
        assert re.search(r"^INSERT 0 999\n\(7,paid,.*\|\n", said, re.M), said
        assert psql(node, "shop", "SELECT id FROM orders_conflicts") == "7"
        assert psql(node, "shop", "SELECT count(*) FROM items") == "1998"
        lost = "SELECT id FROM tickets WHERE order_id IS DISTINCT FROM id"
        assert psql(node, "shop", lost) == "7"
    finally:
        psql(node, "shop", "DROP TABLE IF EXISTS items, tickets")


def test_many_small_commits_have_their_sum_and_their_first_one(lab, node):
    psql(node, "shop", ORDERS)
    since = now(lab)
    psql(node, "shop", """DO $$ BEGIN FOR i IN 0..249 LOOP
        SET LOCAL synchronous_commit = off;
        DELETE FROM orders WHERE id <= 1 + 4 * i; COMMIT; END LOOP; END $$""")
    psql(node, "shop", "UPDATE orders SET status = 'sent'")
    said = list_changes(node, "orders", since)
    assert "of 251 commits, which deleted 997 and updated 3 rows" in said
    assert [change[:2] for change in changes(said)] == [*[("4", "0")] * 20, ("1", "0"), ("0", "3")]


def test_each_exclusive_lock_is_listed_and_a_name_stays_text(lab, node):
    part = 'U&"part\\009B`2J`"'
    psql(node, "shop", f"""
        CREATE TABLE whole (id int, pad text) PARTITION BY RANGE (id);
        CREATE TABLE {part} PARTITION OF whole DEFAULT; INSERT INTO whole VALUES (1)""")
    since = now(lab)
    for sql in ("ALTER TABLE whole DROP COLUMN pad", "BEGIN; LOCK whole; ROLLBACK",
                "DELETE FROM whole", f"ALTER TABLE whole DETACH PARTITION {part}"):
        psql(node, "shop", sql)
    said = list_changes(node, "whole", since)
    assert [drop[:2] for drop in drops(said)] == [("shop", "0")] * 2, said
    assert set(tables(said).values()) == {r'tables: public.whole, public."part\x9b`2J`"'}
    assert "run --list-changes with its name" in said


def test_the_counts_are_those_of_commits_with_partitions_and_savepoints(lab, node):
    psql(node, "shop", """
        CREATE SCHEMA past;
        CREATE TABLE past."Big Parts" (id int, pad text) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF past."Big Parts" FOR VALUES FROM (0) TO (500);
        CREATE TABLE high PARTITION OF past."Big Parts" DEFAULT;
        INSERT INTO past."Big Parts" SELECT generate_series(0, 999);
        CREATE TABLE beside AS SELECT generate_series(1, 2000) AS id""")
    table = 'past."Big Parts"'
    psql(node, "shop", f"DELETE FROM {table} WHERE id >= 900")
    since = now(lab)
    for sql in ("CHECKPOINT",
                "DELETE FROM beside",
                f"BEGIN; DELETE FROM {table}; ROLLBACK",
                f"SET wal_compression = on; UPDATE {table} SET id = id + 10 WHERE id >= 400",
                "CHECKPOINT",
                f"SET wal_compression = on; BEGIN; DELETE FROM {table} WHERE id < 7;"
                f" SAVEPOINT a; DELETE FROM {table}; ROLLBACK TO a;"
                f" SAVEPOINT b; UPDATE {table} SET pad = 'b' WHERE id < 10; COMMIT",
                "DO $$ BEGIN FOR i IN 100..299 LOOP BEGIN DELETE FROM low WHERE id = i;"
                " PERFORM 1 / (i % 2); EXCEPTION WHEN division_by_zero THEN END; END LOOP; END $$",
                "VACUUM FULL low"):
        psql(node, "shop", sql)
    wanted = [("0", "500"), ("100", "0"), ("7", "3")]
    said = list_changes(lab.node(lab.replicas()[0]).machine, table, since)
    assert [change[:2] for change in changes(said)] == wanted, said
    assert list(tables(said).values()) == ["tables: public.low"] and "Warning" not in said

    psql(node, "shop", "VACUUM FULL low")
    assert "earlier deletes and updates may be missing" in list_changes(node, table, since)


def test_a_prepared_transaction_counts_at_its_commit(lab, node):
    lab.ctl("edit-config", "--pg", "max_prepared_transactions=2", "--force")
    pending = "SELECT pending_restart FROM pg_settings WHERE name = 'max_prepared_transactions'"
    lab.wait_for(lambda: all(lab.sql(name, pending) == [(True,)] for name in lab.nodes),
                 "the setting on each node")
    lab.ctl("restart", "demo", "--force")
    lab.wait_until_synchronous()
    node = lab.node(lab.wait_for_primary()).machine
    psql(node, "shop", ORDERS + "; CREATE TABLE doomed ()")
    since = now(lab)
    for end, last in (("ROLLBACK", 900), ("COMMIT", 40)):
        psql(node, "shop", f"BEGIN; DELETE FROM orders WHERE id <= {last}; DROP TABLE doomed;"
                           " PREPARE TRANSACTION 'one'")
        psql(node, "shop", f"{end} PREPARED 'one'")
    [change] = changes(list_changes(node, "orders", since))
    assert change[:2] == ("40", "0")
    with copy(node, change.lsn, "--database", "shop") as said:
        [(database, sql)] = re.findall(r"^    in database (\w+): (.*)", said, re.M)
        assert (database, sql) == ("shop", "ROLLBACK PREPARED 'one';")
        ask_copy(node, database, sql)
        assert ask_copy(node, "shop", "SELECT count(*) FROM doomed") == "0"


def test_a_wrong_table_is_named_before_any_wal_is_read(node):
    psql(node, "shop", "CREATE SCHEMA twin; CREATE TABLE twin.import ();"
                       "CREATE UNLOGGED TABLE cache (); CREATE TABLE customers ()")
    for table, error in [("custmers", 'no table "custmers". Similar names are: public.customers'),
                         ("it's gone", "as an SQL name"),
                         ("nothing", "For a table that was dropped, use --list-drops"),
                         ("import", "specify one of: public.import, twin.import"),
                         ("cache", "public.cache is unlogged")]:
        said = list_changes(node, table, "1h", status=1)
        assert error in said and "archive" not in said, said
    for words, error in [(("--since", "1h"), "requires one --database and --since"),
                         (("--database", "shop"), "requires one --database and --since"),
                         (("--database", "shpo", "--since", "1h"), '"shpo" does not exist'),
                         (("--database", "shop", "--since", "6", "hours", "ago"), "in quotes")]:
        said = restore(node, "--list-changes", "orders", *words, status=1)
        assert error in said and "pg_hba" not in said, said
    assert "--list-drops and --since together" in restore(node, "--list-drops", status=1)


def test_a_machine_that_is_no_node_lists_drops_without_names(lab, node):
    since = now(lab)
    psql(node, "shop", "TRUNCATE import")
    with_names = restore(node, "--list-drops", "--since", since)
    spare = lab.make_empty_machine()
    said = restore(spare, "--list-drops", "--since", since, *ELSEWHERE)
    assert drops(said) == drops(with_names) and tables(with_names) and not tables(said)
    assert "must run on a node of a running cluster" in restore(
        spare, "--list-changes", "orders", "--database", "shop", "--since", since, *ELSEWHERE,
        status=1)


def test_since_counts_back_from_now_and_prints_the_time(node):
    zone = datetime.timezone(datetime.timedelta(hours=9))

    def hours_ago(hours):
        return lambda: datetime.datetime.now(zone).replace(microsecond=0) - datetime.timedelta(
            hours=hours)

    def yesterday():
        return hours_ago(24)().replace(hour=0, minute=0, second=0)

    for typed, meant in (("6 hours ago", hours_ago(6)), ("1h", hours_ago(1)),
                         ("yesterday", yesterday)):
        earliest = meant()
        said = run(node, "env", "TZ=JST-9", "pgbatonctl", "restore", "--list-drops", "--since",
                   typed)
        taken = re.search(f'"{typed}" is (\\S+\\+09:00)\n', said)[1]
        assert earliest <= datetime.datetime.fromisoformat(taken) <= meant()


def break_a_hash_index(lab, node):
    psql(node, "other", "CREATE TABLE hashed AS SELECT i % 5 AS k, i FROM generate_series(1, 20000)"
                        " AS i; CREATE INDEX ON hashed USING hash (k)")
    back_up(lab)
    psql(node, "other", "DELETE FROM hashed WHERE i > 10000")
    psql(node, "other", "VACUUM hashed")


def write_without_images(lab, node):
    def set_images(value):
        lab.ctl("edit-config", "--pg", f"full_page_writes={value}", "--force")
        lab.wait_for(lambda: lab.sql(None, "SHOW full_page_writes") == [(value,)], "the setting")

    psql(node, "other", "CREATE TABLE plain AS SELECT generate_series(1, 20000) AS i")
    psql(node, "other", "VACUUM plain")
    set_images("off")
    back_up(lab)
    psql(node, "other", "UPDATE plain SET i = -i WHERE i % 100 = 0")
    set_images("on")


@pytest.mark.parametrize("cause", [break_a_hash_index, write_without_images])
def test_a_copy_of_one_database_begins_again_if_replay_needs_the_others(lab, node, cause):
    cause(lab, node)
    psql(node, "shop", "TRUNCATE import; INSERT INTO import VALUES (7)")
    with copy(node, "latest", "--database", "shop") as said:
        assert "starts again and now includes all databases, because replay failed" in said
        assert "PANIC" not in said
        assert said.count("Restoring the") == 2
        assert ask_copy(node, "shop", "TABLE import") == "7"
        assert ask_copy(node, "other", "SELECT 1") == "1"
    assert not (node.root / COPY[1:]).exists()
