"""Index builds and migrations at a planned change: the warnings, `--defer`, and `why`."""

import concurrent.futures
import contextlib
import os
import re
import signal
import subprocess

import psycopg2
import pytest

from cli_helpers import make_cluster  # noqa: F401
from lab import BUILD as PROGRAMS, clean_environment

pytestmark = pytest.mark.rotates

SECRET = "card-4111"
BUILD = r'CREATE INDEX CONCURRENTLY of the role "app" in the database "postgres" \(pid \d+, for \d'
INVALID = "SELECT indexrelid::regclass::text FROM pg_index WHERE NOT indisvalid"


def work(lab, name):
    members = lab.rest(name, "/cluster")[1]["members"]
    return next((each.get("long_work", {}) for each in members if each["role"] == "leader"), {})


def wait_for_count(lab, count):
    lab.wait_for(lambda: all(work(lab, name).get("count") == count for name in lab.nodes),
                 f"{count} sessions with long work")


def wait_for_story(lab, name, pattern):
    def tells():
        said = lab.ctl("why", on=name, check=False).stdout
        return re.search(pattern, said, re.DOTALL) and said

    return lab.wait_for(tells, f"{pattern} in `why`")


class Sessions(contextlib.ExitStack):
    """Sessions of the role `app` on the primary."""

    def __init__(self, lab):
        super().__init__()
        self.lab, self.primary = lab, lab.wait_for_primary()
        lab.sql(self.primary, """
            DROP TABLE IF EXISTS cards; DROP ROLE IF EXISTS app;
            CREATE ROLE app LOGIN PASSWORD 'app'; CREATE TABLE cards (number text);
            ALTER TABLE cards OWNER TO app; GRANT CREATE ON SCHEMA public TO PUBLIC""")
        self.threads = self.enter_context(concurrent.futures.ThreadPoolExecutor(10))
        self.callback(lambda: lab.try_sql(
            self.primary,
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"))
        self.connections = []

    def open(self, *statements):
        self.connections.append(self.lab.connect(
            f"host={self.lab.node(self.primary).address} dbname=postgres user=app password=app"))
        cursor = self.connections[-1].cursor()
        for statement in statements:
            cursor.execute(statement)
        return cursor

    def begin(self, statement, *before):
        return self.threads.submit(self.open(*before).execute, statement)

    def build_index(self):
        """The build waits until the transaction of the returned cursor ends."""
        gate = self.open("BEGIN", "LOCK cards IN ROW EXCLUSIVE MODE")
        return gate, self.begin(
            f"CREATE INDEX CONCURRENTLY by_number ON cards (number) WHERE number <> '{SECRET}'")


def test_a_wrong_defer_is_refused(lab):
    for words in ("ok-to-stop --defer soon", "switchover --defer -1", "restart --defer=",
                  "switchover --defer 5 --scheduled now", "restart --defer 5 --scheduled now"):
        done = lab.ctl(*words.split(), on="n1", check=False)
        assert done.returncode == 2 and "--defer" in done.stderr, words


def test_the_help_says_when_work_counts(lab):
    for command in ("switchover", "restart", "ok-to-stop"):
        assert "older than a minute" in " ".join(lab.ctl(command, "--help").stdout.split())


@pytest.mark.parametrize("primary, words", [
    ({"long_work": {"known": False}}, "has not checked the sessions recently"),
    ({"role": "replica"}, "no primary is known"),
    ({"long_work": {"known": True, "count": 1, "text": "of \x1b[2J"}}, r"of \x1b[2J")])
def test_defer_stops_no_primary_that_is_not_known_to_be_free(cluster, primary, words):
    cluster.view["members"][0].update(primary)
    done = cluster.ctl("restart", cluster.view["scope"], "n1", "--force", "--defer", "0")
    assert done.returncode == 1 and words in done.stderr
    assert "POST /restart" not in cluster["n1"].calls()


def test_an_index_build_is_named_and_why_tells_that_it_was_ended(lab):
    replica, epoch = lab.replicas()[0], lab.epoch()
    with Sessions(lab) as sessions:
        primary = sessions.primary
        _, build = sessions.build_index()
        wait_for_count(lab, 1)
        asked = [
            lab.ctl("switchover", "--candidate", replica, "--leader", primary, on=replica,
                    typed="now\nn\n", check=False),
            lab.ctl("restart", "demo", primary, on=replica, typed="now\nn\n", check=False),
            lab.ctl("ok-to-stop", "--wait", on=primary)]
        for done in asked:
            assert re.search(f"Warning: long-running work on {primary}: {BUILD}.*invalid index",
                             done.stdout), done
        done = lab.ctl("ok-to-stop", "--wait", "--defer", "0", on=replica)
        assert "long-running work" not in done.stdout
        assert not [each for each in lab.rest(primary, "/cluster")[1].get("findings", [])
                    if each["topic"] == "effects"]

        for words in ("switchover --force", f"restart demo {primary} --force",
                      f"ok-to-stop --wait {primary}"):
            done = lab.ctl(*words.split(), "--defer", "0.5", on=replica, check=False)
            assert done.returncode == 1 and re.search(BUILD, done.stdout + done.stderr), done
            assert "Waiting: long-running work" in done.stdout, done
            assert re.search("--defer 0.5 timed out: .*allow more time", done.stdout + done.stderr)
        assert lab.epoch() == epoch and not build.done()
        assert SECRET not in str(lab.rest(replica, "/cluster"))

        lab.ctl("switchover", "--force", on=replica)
        assert isinstance(build.exception(), psycopg2.Error)
    for name in lab.nodes:
        said = wait_for_story(lab, name, f"Ended: +{BUILD}.*Repair: .*stays invalid")
        assert SECRET not in said
    assert lab.sql(None, re.search("`(SELECT .*)`", said)[1]) == [("by_number",)]


def test_defer_sees_an_index_build_that_has_just_begun(lab):
    replica = lab.replicas()[0]
    with Sessions(lab) as sessions:
        wait_for_count(lab, 0)
        _, build = sessions.build_index()
        lab.wait_for(lambda: lab.sql(sessions.primary, INVALID), "the begin of the build")
        done = lab.ctl("switchover", "--force", "--defer", "0", on=replica, check=False)
        assert done.returncode == 1 and re.search(BUILD, done.stderr), done
        assert not build.done()


def test_defer_waits_for_a_young_lock_on_a_permanent_table(lab):
    old = ("SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"
           " AND xact_start < now() - interval '5 s'")
    with Sessions(lab) as sessions:
        primary = sessions.primary
        sessions.open("CREATE UNLOGGED TABLE scratch (i int)")
        sessions.open("BEGIN", "CREATE TEMP TABLE report (line text PRIMARY KEY)", "LOCK scratch")
        change = sessions.open("BEGIN", "ALTER TABLE cards ADD COLUMN holder text")
        lab.wait_for(lambda: lab.sql(primary, old) == [(2,)], "transactions of some age")
        done = lab.ctl("switchover", "--force", "--defer", "0", check=False)
        assert done.returncode == 1, done
        assert f"(pid {change.connection.get_backend_pid()}, " in done.stderr, done
        assert done.stderr.count("(pid ") == 1 or lab.sql(primary, old.replace("5 s", "1 min")) != [
            (0,)], done
        change.execute("COMMIT")
        wait_for_count(lab, 0)
    lab.sql(primary, "DROP TABLE scratch")


def test_a_deferred_switchover_lets_the_index_be_built(lab):
    replica = lab.replicas()[0]
    with Sessions(lab) as sessions:
        gate, build = sessions.build_index()
        wait_for_count(lab, 1)
        words = [str(PROGRAMS / "pgbatonctl"), "-c", str(lab.node(replica).settings_file),
                 "switchover", "--force", "--defer", "2min"]
        with lab.net.popen(replica, words, env=clean_environment(), text=True,
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as command:
            assert any(line.startswith("Waiting: long-running work") for line in command.stdout)
            gate.execute("COMMIT")
            assert command.wait() == 0, command.stdout.read()
        build.result()
    lab.wait_for_another_primary(sessions.primary)
    assert lab.sql(None, INVALID) == []
    assert "Ended" not in wait_for_story(lab, replica, f"Switchover from {sessions.primary}")


def test_why_says_when_unlogged_tables_were_emptied(lab):
    primary = lab.wait_for_primary()
    lab.sql(primary, "CREATE UNLOGGED TABLE cache AS SELECT 1")
    lab.ctl("restart", "demo", primary, "--force")
    assert "Unlogged" not in wait_for_story(lab, primary, "restarted.*Lost: +nothing")
    assert lab.sql(None, "TABLE cache") == [(1,)]
    lab.wait_until_healthy()
    lab.ctl("switchover", "--force")
    wait_for_story(lab, primary, r"Lost: +nothing[^\n]*Unlogged tables, if you have any, were emp")
    assert lab.sql(lab.wait_for_another_primary(primary), "TABLE cache") == []


def test_why_names_unlogged_tables_after_a_restart_that_needed_force(lab):
    lab.wait_until_healthy()
    with Sessions(lab) as sessions:
        primary = sessions.primary
        lab.sql(primary, "CREATE UNLOGGED TABLE visits AS SELECT 1")
        os.kill(sessions.open().connection.get_backend_pid(), signal.SIGSTOP)
        lab.ctl("restart", "demo", primary, "--force")
    wait_for_story(lab, primary, r"restarted.*Lost: +nothing[^\n]*Unlogged[^\n]*may have been emp")
    assert lab.sql(primary, "TABLE visits") == []


def test_a_migration_counts_after_a_minute_and_backups_and_idle_sessions_never(lab):
    with Sessions(lab) as sessions:
        sessions.open("SELECT pg_advisory_lock(1)")
        sessions.open("BEGIN", "INSERT INTO cards VALUES ('forgotten')")
        sessions.begin("SELECT pg_advisory_lock(1)")
        for name in ("pg_dump", "pgBackRest [backup]"):
            sessions.begin("SELECT pg_sleep(600)", f"SET application_name = '{name}'")
        sessions.begin(f"SELECT pg_sleep(600), '{SECRET}'")
        migration = sessions.open("BEGIN")

        def migrates_for(seconds):
            migration.execute("INSERT INTO cards VALUES ('moved')")
            migration.execute("SELECT clock_timestamp() - now() > %s * interval '1 s'", [seconds])
            return migration.fetchone()[0]

        lab.wait_for(lambda: migrates_for(10), "a young migration")
        assert not work(lab, sessions.primary).get("count") or migrates_for(55)
        for seconds in (30, 50):
            lab.wait_for(lambda seconds=seconds: migrates_for(seconds), "an older migration")
        lab.wait_for(lambda: migrates_for(60) and "a write" in work(lab, "n1").get("text", ""),
                     "the migration among the long work")
        told = work(lab, "n1")
        assert (told["count"], told["index_builds"]) == (2, 0) and SECRET not in told["text"]
        assert re.fullmatch('a write transaction of the role "app" .*; a statement of .*',
                            told["text"])
        lab.ctl("restart", "demo", sessions.primary, "--force")
    assert "Repair" not in wait_for_story(lab, "n1", "restarted.*Ended: +a write transaction")
