"""What the commands say of the PgBouncer of `pgbouncer enable`, and the size of its pools.

The tests share one cluster with eight databases, and build on each other. Each database has a role
of the same name. Those that rotate try each cure that docs/pgbouncer.md gives.
"""

import contextlib
import json
import re
import sys
from concurrent import futures

import psycopg2
import pytest
import yaml

import systemctl
from empty_machine import empty_machines, members, wait_until_whole
from lab import PATIENCE, ROOT
from one_server import AS_POSTGRES, finish, sql, succeed
from waiting import wait_for

sys.path.append(str(ROOT / "tests/bench"))

import pgbouncers  # noqa: E402

pytestmark = pytest.mark.rotates

NAMES = ["n1", "n2", "n3"]
DATABASES = [f"app{number}" for number in range(8)]
LOCAL_INI = "/etc/pgbouncer/pgbaton-local.ini"
GROUP_LINE = "host all +dba samenet scram-sha-256"
OPEN_LINE = "host all all samenet scram-sha-256"


class Site:
    def __init__(self, machines):
        self.machines = machines
        self.first = machines["n1"]
        self.net = self.first.net
        self.names = list(NAMES)

    def ctl(self, words, on="n1", stdin=""):
        return succeed(self.machines[on], f"pgbatonctl {words}", stdin)

    def invite(self, words, names):
        """What the first machine says before it shows the code, and what the last `join` says."""
        process = self.first.popen("pgbatonctl", *words.split())
        said = ""
        while not (code := re.search(r"this code: (\S{19})$", said, re.MULTILINE)):
            said += (line := process.stdout.readline())
            assert line, said
        for name in names:
            joined = self.ctl(f"join {self.net.addresses['n1']}", name, f"{code[1]}\n")
        finish(process)
        return said, joined

    def primary(self):
        return wait_until_whole([self.machines[name] for name in self.names])[0]

    def sql(self, text):
        return sql(self.primary(), text, "postgres")

    def enable(self, name):
        return self.ctl("pgbouncer enable", name)

    def console(self, name, words):
        psql = " ".join((*AS_POSTGRES, "psql -XAt -p 6432 -U pgbouncer"))
        return succeed(self.machines[name], psql, words)

    def target(self, name, database="app0", **more):
        return {"host": self.net.addresses[name], "port": 6432, "user": database,
                "dbname": database, "password": "secret", "connect_timeout": int(PATIENCE)} | more

    def connect(self, *words, **more):
        with self.net.inside("client"):
            return psycopg2.connect(**self.target(*words, **more))

    def serves(self, *words, **more):
        with contextlib.suppress(psycopg2.Error), \
                contextlib.closing(self.connect(*words, **more)) as session:
            session.autocommit = True  # PgBouncer drops the connection of an open transaction.
            session.cursor().execute("SELECT")
            return True
        return False

    def lines(self):
        return yaml.safe_load(self.ctl("show-config"))["postgresql"]["pg_hba"]

    def set_lines(self, lines):
        said = self.ctl("edit-config --force --apply -",
                        stdin=json.dumps({"postgresql": {"pg_hba": lines}}))
        wait_for(lambda: self.lines() == lines, "new pg_hba")
        return said

    def findings(self, name):
        """Those about the PgBouncer of this node, as `check` there tells them."""
        said = self.machines[name].run("pgbatonctl", "check", "-f", "json")[1]
        return {row["Code"]: row for row in json.loads(said)
                if row.get("Code", "").startswith("pooler_") and row.get("Member") in (name, "")}


@pytest.fixture(name="site", scope="module")
def make_site():
    with empty_machines([*NAMES, "n4", "client"]) as machines:
        site = Site(machines)
        systemctl.install(site.first.programs, pgbouncers.SERVICES)
        nodes = " ".join(f"{name}={site.net.addresses[name]}" for name in NAMES)
        site.invite(f"setup --ttl 20 {nodes}", NAMES[1:])
        site.sql("CREATE ROLE dba;" + "".join(
            f"CREATE ROLE {name} LOGIN PASSWORD 'secret'; CREATE DATABASE {name} OWNER {name};"
            for name in DATABASES))
        for name in NAMES:
            wait_for(lambda: DATABASES[-1] in sql(
                machines[name], "SELECT datname FROM pg_database", "postgres"), "databases")
            pgbouncers.install(machines[name])
            succeed(machines[name], f"echo server_connect_timeout = {PATIENCE} >{LOCAL_INI}")
            site.enable(name)
        yield site


def test_all_databases_can_be_busy_through_one_node_and_direct_logins_still_work(site):
    """Each client waits for a lock, and so keeps its connection to the server."""
    said = site.ctl("pgbouncer enable --check")
    assert "up to 2 connections to each database" in said and "up to 8 to a database" in said
    assert re.search("Warning: the pool size is only 2,.*max_connections=200", said)
    host = site.primary().name
    blocked = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'advisory'"

    def work(session):
        session.cursor().execute("SELECT pg_advisory_xact_lock_shared(1)")
        session.commit()

    def check():
        return site.first.run("pgbatonctl", "check", "-f", "json")[1]

    with contextlib.ExitStack() as stack, futures.ThreadPoolExecutor(14 * len(DATABASES)) as pool, \
            contextlib.ExitStack() as locks:
        sessions = [stack.enter_context(contextlib.closing(site.connect("n1", database)))
                    for database in DATABASES * 14]
        for database in DATABASES:
            holder = locks.enter_context(contextlib.closing(
                site.connect(host, database, port=5432)))
            holder.cursor().execute("SELECT pg_advisory_xact_lock(1)")
        clients = [pool.submit(work, session) for session in sessions]
        wait_for(lambda: site.sql(blocked) == str(8 * len(DATABASES)), "full pools and reserves")
        for _ in range(11):
            locks.enter_context(contextlib.closing(site.connect(host, port=5432)))
        assert "pooler_pools_too_large" not in check()
        assert site.sql(blocked) == str(8 * len(DATABASES))
    assert [client.exception() for client in clients if client.exception()] == []

    def with_sizes(lines):
        succeed(site.first, f"echo 'server_connect_timeout = {PATIENCE}\n{lines}' >{LOCAL_INI}")
        site.console("n1", "RELOAD")
        return check()

    assert "pooler_pools_too_large" in with_sizes("reserve_pool_size = 20\nmax_db_connections = 24")
    assert "pooler_pools_too_large" not in with_sizes("")
    site.console("n1", "RECONNECT")


def test_no_client_gets_the_statement_or_the_settings_of_another(site):
    with contextlib.closing(site.connect("n2", "app1")) as first, \
            contextlib.closing(site.connect("n2", "app1")) as second:
        first.autocommit = second.autocommit = True
        first.cursor().execute("PREPARE mine AS SELECT 'first'; SET search_path = first")
        with second.cursor() as cursor:
            with pytest.raises(psycopg2.DatabaseError, match='"mine" does not exist'):
                cursor.execute("EXECUTE mine")
            cursor.execute("SHOW search_path")
            assert cursor.fetchone() != ("first",)


def test_ok_to_stop_names_the_clients_and_still_says_yes(site):
    def ask(words=""):
        said = site.ctl(f"ok-to-stop --wait {words}", "n2")
        assert re.search(r"^n\d may stop", said, re.MULTILINE)
        return said

    wait_for(lambda: "PgBouncer" not in ask(), "answer without clients")
    client = site.net.addresses["client"]
    with contextlib.ExitStack() as stack:
        for database in ("app0", "app0", "app1"):
            stack.enter_context(contextlib.closing(site.connect("n2", database)))
        said = wait_for(lambda: re.search("Warning: PgBouncer on n2 has 3 clients.*", ask()),
                        "names of the clients")[0]
        assert f"2 as app0 from {client}" in said and f"1 as app1 from {client}" in said
    assert "PgBouncer on n3 may have clients" in ask("n3")


def test_a_reject_that_hides_a_line_is_told_before_the_question_and_is_a_warning(site):
    old = site.lines()
    place = old.index(OPEN_LINE)
    hiding = [*old[:place], GROUP_LINE, *old[place:]]
    (site.first.root / "run/patch").write_text(json.dumps({"postgresql": {"pg_hba": hiding}}))
    said = site.first.run("pgbatonctl", "edit-config", "--apply", "/run/patch", stdin="n\n")[1]
    warning = f'Warning: PgBouncer will reject clients that "{OPEN_LINE}" allows'
    assert said.index(warning) < said.index("Apply these changes?") and site.lines() == old
    assert warning in site.set_lines(hiding)
    found = wait_for(lambda: site.findings("n1").get("pooler_rule_hides"), "finding")
    assert found["Level"] == "warning"
    wait_for(lambda: not site.serves("n1"), "rejected login")
    wait_for(lambda: "Warning: PgBouncer therefore rejects" in site.ctl("pgbouncer enable --check"),
             "warning")
    assert "PgBouncer" not in site.set_lines([*hiding, "host app1 app2 all reject"])

    site.set_lines([*old[:place + 1], GROUP_LINE, *old[place + 1:]])
    wait_for(lambda: set(site.findings("n1")) == {"pooler_rule_rejects"}, "note alone")
    wait_for(lambda: site.serves("n1"), "login")
    site.set_lines(old)
    said = site.set_lines([*old, GROUP_LINE])
    assert "PgBouncer will reject all clients" in said and "Warning: PgBouncer" not in said
    site.set_lines(old)


def test_a_silent_console_does_not_hold_ok_to_stop_up(site):
    succeed(site.first, f"kill -STOP $(cat /{pgbouncers.PID_FILE})")
    try:
        assert "could not check whether PgBouncer on" in site.ctl("ok-to-stop --wait")
    finally:
        succeed(site.first, f"kill -CONT $(cat /{pgbouncers.PID_FILE})")


def test_eight_busy_databases_wait_and_their_sessions_live_on(site):
    """The stated worst case fills the server. Without the reserve it keeps its free places."""
    def count():
        return int(site.sql("SELECT count(*) FROM pg_stat_activity WHERE usename LIKE 'app%'"))

    def work(session):
        with contextlib.closing(session):
            session.autocommit = True
            session.cursor().execute("SELECT pg_advisory_xact_lock_shared(1)")

    def load(is_reached):
        for name in NAMES:
            site.console(name, "RECONNECT")
        host = site.primary().name
        with futures.ThreadPoolExecutor(len(NAMES) * len(DATABASES) * 6) as pool, \
                contextlib.ExitStack() as locks:
            for database in DATABASES:
                holder = locks.enter_context(contextlib.closing(
                    site.connect(host, database, port=5432)))
                holder.cursor().execute("SELECT pg_advisory_xact_lock(1)")
            sessions = [site.connect(name, database)
                        for name in NAMES for database in DATABASES for _ in range(6)]
            for session in sessions:
                session.cursor().execute("SELECT")
                session.rollback()
            clients = [pool.submit(work, session) for session in sessions]
            wait_for(is_reached, "load")
        assert [client.exception() for client in clients if client.exception()] == []

    load(lambda: not site.serves(site.primary().name, port=5432))
    wait_for(lambda: count() < 70, "return of the reserves")
    for name in NAMES:
        succeed(site.machines[name], f"echo reserve_pool_size = 0 >>{LOCAL_INI}")
        assert "unless your pool sizes" in site.enable(name)
        wait_for(lambda: "reserve_pool_size|0|" in site.console(name, "SHOW CONFIG"), "reload")

    def all_wait():
        waiting = sum(site.console(name, "SHOW CLIENTS").count("|waiting|") for name in NAMES)
        return waiting == 4 * len(NAMES) * len(DATABASES) and count() == 2 * 24 + 8

    load(all_wait)


def test_the_advice_for_small_pools_makes_them_larger(site):
    site.ctl("edit-config -p max_connections=200 --force")
    wait_for(lambda: all(row.get("Pending restart") for row in members(site.first).values()),
             "pending restarts")
    site.ctl("restart --pending --force")
    site.primary()
    succeed(site.first, f"sed -i /reserve_pool_size/d {LOCAL_INI}")
    said = site.enable("n1")
    assert "up to 6 connections to each database" in said and "pool size is only" not in said


@pytest.mark.parametrize("closing, opening", [
    ("ALTER DATABASE app2 ALLOW_CONNECTIONS false", "ALTER DATABASE app2 ALLOW_CONNECTIONS true"),
    ("REVOKE CONNECT ON DATABASE app2 FROM PUBLIC, app2", "GRANT CONNECT ON DATABASE app2 TO app2"),
], ids=["alter", "revoke"])
def test_a_closed_database_is_served_until_its_pool_has_ended(site, closing, opening):
    wait_for(lambda: site.serves("n1", "app2"), "warm pool")
    site.sql(closing)
    assert site.serves("n1", "app2")
    site.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'app2'")
    wait_for(lambda: not site.serves("n1", "app2"), "refusal")
    site.sql(opening)
    wait_for(lambda: site.serves("n1", "app2"), "open database")


def test_a_new_password_needs_one_new_login_before_the_pool_connects_anew(site):
    old = {name: site.connect(name, "app3") for name in ("n1", "n2")}
    for session in old.values():
        session.autocommit = True
        session.cursor().execute("SELECT")
    site.sql("ALTER ROLE app3 PASSWORD 'new'")
    assert site.serves("n1", "app3", password="new")
    site.ctl("switchover --force")
    site.primary()
    old["n1"].cursor().execute("SELECT")
    with pytest.raises(psycopg2.Error):
        old["n2"].cursor().execute("SELECT")
    wait_for(lambda: site.serves("n2", "app3", password="new"), "new session")


def test_psycopg_sends_no_deallocate_with_the_setting_of_the_manual(site):
    psycopg = pytest.importorskip("psycopg")

    def prepare_many(**more):
        with site.net.inside("client"):
            session = psycopg.connect(**site.target("n1", "app4"), autocommit=True, **more)
        with session:
            for number in range(110):
                for _ in range(7):
                    session.execute(f"SELECT {number}")

    if psycopg.__version__.startswith("3.1."):
        with pytest.raises(psycopg.errors.InvalidSqlStatementName):
            prepare_many()
    prepare_many(prepare_threshold=None)


def test_a_new_member_is_told_what_it_lacks_and_gets_no_removed_partner(site):
    addresses, new = site.net.addresses, site.machines["n4"]
    gone = max({"n2", "n3"} - {site.primary().name})
    own = [f"host app0 app0 {addresses[name]}/32 scram-sha-256" for name in (*NAMES, "client")]
    site.set_lines([*(line for line in site.lines() if line != OPEN_LINE), *own])
    site.ctl(f"member remove {gone} --force")
    site.machines[gone].cut_power()
    site.names.remove(gone)
    wait_for(lambda: gone not in site.ctl("member list"), "removal")

    said, joined = site.invite(f"member add n4={addresses['n4']}", ["n4"])
    lacking = f"host app0 app0 {addresses['n4']}/32 scram-sha-256"
    assert "pgbouncer enable" in said and "sudo pgbatonctl pgbouncer enable" in joined
    assert lacking in said and lacking not in site.lines()
    assert sorted(new.settings()["raft"]["partner_addrs"]) == [
        f"{addresses[name]}:2222" for name in site.names]
    site.names.append("n4")
    site.primary()
    wait_for(lambda: set(site.findings("n4")) == {"pooler_not_enabled"}, "one finding")

    pgbouncers.install(new)
    assert lacking in site.enable("n4")
    assert not site.serves("n4")
    site.set_lines([*site.lines(), lacking])
    wait_for(lambda: site.serves("n4"), "login through n4")
    wait_for(lambda: lacking not in site.ctl("pgbouncer enable --check", "n4"), "end of the advice")
    wait_for(lambda: "pooler_not_enabled" not in site.findings("n4"), "end of the finding")


def test_a_machine_that_replaces_a_member_may_do_without_pgbouncer(site):
    assert site.primary().name != "n4"
    site.machines["n4"] = site.machines["n4"].lose()
    wait_for(lambda: members(site.first).get("n4", {}).get("State") == "unknown", "loss of n4")
    assert "pgbouncer enable" in site.invite("member replace n4", ["n4"])[1]
    site.primary()
    wait_for(lambda: set(site.findings("n4")) == {"pooler_not_enabled"}, "finding")
    site.ctl("pgbouncer disable", "n4")
    site.primary()
    wait_for(lambda: not site.findings("n4"), "end of the finding")
