"""Outages that no check knows of are named by what the application meets."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess

import pytest

import shop
from lab import POSTGRES_PROGRAMS, BareLab, clean_environment, dsn, files_below, full

pytestmark = pytest.mark.rotates

DCS = {"ttl": 10, "postgresql": {"copy_log": True}}
SHOPS = ("hba", "password", "locked", "damaged", "unindexed", "sound")
SECRETS = ("card-4111", "stranger")


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_one_node():
    """No other node could take over, so each incident stays as it is."""
    with BareLab(names=("n1",), dcs=DCS, volumes={"postgres": 300}) as lab:
        lab.start()
        lab.wait_for_primary()
        with lab.haproxy():
            yield lab


def findings(lab):
    return lab.rest("n1", "/cluster")[1]["findings"]


def effects(lab):
    return {each.get("subject", ""): each for each in findings(lab) if each["topic"] == "effects"}


def expect(lab, database, code, *words):
    def is_named():
        found = effects(lab).get(database, {})
        said = f"{found.get('text')}: {found.get('remedy')}"
        return found.get("code") == code and all(word in said for word in words) and found

    try:
        return lab.wait_for(is_named, code)
    except AssertionError as error:
        raise AssertionError(f"{database}: {effects(lab)}") from error


def wait_until_usual(lab, names):
    """Each session orders three times a second, so this is a quarter of a minute."""
    def has_ordered(name):
        return lab.sql(shop.target(lab, name), "SELECT count(*) >= 140 FROM orders")[0][0]

    for name in names:
        lab.wait_for(lambda name=name: has_ordered(name), "orders")


def as_owner(lab, name):
    return lab.connect(f"{dsn(lab.nodes['n1'].address)} dbname={name}")


@contextlib.contextmanager
def guesser(lab, name):
    login = f"{shop.target(lab, name, 'guess')} user=stranger"
    loop = f"while :; do {POSTGRES_PROGRAMS / 'psql'} '{login}'; sleep 1; done"
    with lab.running("client", ["sh", "-c", loop], stderr=subprocess.DEVNULL):
        yield


@pytest.fixture(name="incidents", scope="class")
def five_incidents_at_once(whole_lab):
    """Each strikes a database of its own. It gives the pid of the idle transaction."""
    lab, node = whole_lab, whole_lab.nodes["n1"]
    hba = node.data / "pg_hba.conf"
    lines = hba.read_text()
    with contextlib.ExitStack() as stack:
        for name in SHOPS:
            shop.make(lab, name)
        for name in SHOPS:
            options = "-c statement_timeout=5s" if name == "locked" else ""
            stack.enter_context(shop.running(lab, name, options=options))
        stack.enter_context(guesser(lab, "sound"))
        wait_until_usual(lab, SHOPS)
        assert effects(lab) == {}

        lab.sql(shop.target(lab, "unindexed"), "DROP INDEX by_code")
        (path,), = lab.sql(shop.target(lab, "damaged"), "SELECT pg_relation_filepath('prices')")
        with open(node.data / path, "ab") as file:  # The cache lacks this page.
            file.write(b"\x55" * 8192)
        idle = stack.enter_context(contextlib.closing(as_owner(lab, "locked")))
        idle.cursor().execute("BEGIN; TABLE prices")
        stack.enter_context(lab.running("client", [
            str(POSTGRES_PROGRAMS / "psql"), f"{dsn(node.address)} dbname=locked",
            "-cALTER TABLE prices ADD tax int"]))
        lab.sql("n1", "ALTER ROLE password PASSWORD 'another'")
        others = ",".join(name for name in ("postgres", *SHOPS) if name != "hba")
        hba.write_text(re.sub(r"(host(ssl)? all) all ", rf"\1 {others} ", lines))
        lab.sql("n1", "SELECT pg_reload_conf()")
        yield idle.get_backend_pid()
    hba.write_text(lines)
    lab.sql("n1", "SELECT pg_reload_conf()")


@pytest.mark.usefixtures("incidents")
class TestIncidents:
    def test_pg_hba_conf_loses_the_line_of_the_application(self, whole_lab):
        expect(whole_lab, "hba", "clients_refused", "28000", '"hba"', "pg_hba.conf was changed")

    def test_a_password_is_changed_in_the_database_only(self, whole_lab):
        expect(whole_lab, "password", "clients_refused", "28P01", 'role "password"')

    def test_alter_table_waits_behind_an_idle_transaction(self, whole_lab, incidents):
        expect(whole_lab, "locked", "clients_blocked", f"pid {incidents} of the role",
               "which is idle in a transaction that began")

    def test_a_page_is_damaged(self, whole_lab):
        expect(whole_lab, "damaged", "clients_fail", "XX001")

    def test_an_index_is_dropped(self, whole_lab):
        expect(whole_lab, "unindexed", "clients_slow", "times as many rows")

    def test_the_verdict_is_wrong_no_data_get_out_and_nothing_is_done(self, whole_lab):
        lab = whole_lab
        assert expect(lab, "damaged", "clients_fail")["level"] == "wrong"
        lab.wait_for(lambda: lab.rest("n1", "/cluster")[1]["verdict"]["level"] == "wrong", "wrong")
        assert "sound" not in effects(lab)
        assert "an outage was detected: clients_" in lab.ctl("why", "--all").stdout
        shown = json.dumps([lab.rest("n1", path) for path in ("/cluster", "/state", "/events")])
        for secret in SECRETS:
            assert secret in lab.nodes["n1"].log.read_text()
            assert secret not in shown
        assert lab.epoch() == 1


def test_the_disk_is_full(whole_lab):
    lab = whole_lab
    shop.make(lab, "filled")
    with shop.running(lab, "filled", lifetime=3600):
        wait_until_usual(lab, ["filled"])
        with full(lab.nodes["n1"].home):
            assert expect(lab, "filled", "clients_fail", "53100")["level"] == "wrong"
        lab.wait_for(lambda: "filled" not in effects(lab), "the end of the finding")


def test_two_jobs_that_each_wait_briefly_are_no_long_wait(whole_lab):
    lab = whole_lab
    lab.sql("n1", "CREATE TABLE turn AS SELECT 0 AS n")
    job = ("DO $$ BEGIN LOOP UPDATE turn SET n = n + 1; PERFORM pg_sleep(0.3); COMMIT; END LOOP;"
           " END $$")
    command = [str(POSTGRES_PROGRAMS / "psql"), dsn(lab.nodes["n1"].address), "-c", job]
    with lab.running("client", command), lab.running("client", command):
        def has_run_long():
            assert "postgres" not in effects(lab)
            return lab.sql("n1", "SELECT n > 130 FROM turn")[0][0]

        lab.wait_for(has_run_long, "the jobs")
    lab.sql("n1", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'DO%'")


# --- The way of the log. ---


def copiers(lab):
    """The processes that read the pipe into which this node's PostgreSQL logs."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.readlink(process / "fd/0").startswith(f"{lab.nodes['n1'].data}.log.in"):
                found.append(int(process.name))
    return found


def flood(lab, word, lines):
    """One commit for each error. It returns when all are done, and the log has all the lines."""
    script = lab.dir / "flood.sql"
    script.write_text(f"SELECT '{word}{'x' * 200}'::int;\nSELECT txid_current();\n" * lines)
    command = [str(POSTGRES_PROGRAMS / "psql"), dsn(lab.nodes["n1"].address), "-qf", str(script)]
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    assert lab.net.popen("client", command, env=clean_environment(), **quiet).wait(90) == 0
    said = f'ERROR:  invalid input syntax for type integer: "{word}'
    lab.wait_for(lambda: lab.nodes["n1"].log.read_text().count(said) == lines, "all lines")


def test_a_flood_keeps_its_lines_and_fills_no_disk_even_if_the_copier_is_stopped(whole_lab):
    lab = whole_lab
    copier, = copiers(lab)
    os.kill(copier, signal.SIGSTOP)
    flood(lab, "flood", 3000)
    assert copiers(lab) == [copier]
    assert not any(b"floodxxx" in file.read_bytes() for file in files_below(lab.nodes["n1"].raft)
                   if file.is_file())
    assert not (lab.nodes["n1"].data / "log").exists()


def test_a_copier_that_is_killed_is_replaced(whole_lab):
    lab = whole_lab
    copier, = copiers(lab)
    os.kill(copier, signal.SIGKILL)
    lab.wait_for(lambda: "exited, and was restarted" in lab.nodes["n1"].log.read_text(),
                 "another one")
    flood(lab, "again", 10)


def test_the_event_of_a_crash_has_the_signal_from_the_copy(whole_lab):
    lab = whole_lab
    with contextlib.closing(lab.connect("n1")) as session:
        pid = session.get_backend_pid()
        os.kill(pid, signal.SIGKILL)
    said = f"its process {pid} was killed by signal 9"
    lab.wait_for(lambda: said in json.dumps(lab.rest("n1", "/events")), "the event")
    lab.wait_for(lambda: lab.try_sql(None, "SELECT 1"), "the restart")


def test_the_log_needs_no_daemon_and_its_copier_ends_with_postgresql(whole_lab):
    lab, node = whole_lab, whole_lab.nodes["n1"]
    lab.ctl("pause", "--wait")
    lab.kill_daemon("n1")
    flood(lab, "alone", 1000)
    lab.start()
    lab.wait_for_primary()
    lab.ctl("resume", "--wait")
    lab.stop_daemon("n1")
    lab.wait_for(lambda: not copiers(lab), "the end of the copier")
    assert "database system is shut down" in node.log.read_text()

    # PostgreSQL starts even if there can be no pipe, and the verdict says that it sees less.
    inlet = pathlib.Path(f"{node.data}.log.in")
    inlet.unlink()
    inlet.mkdir()
    lab.start()
    lab.wait_for_primary()
    assert expect(lab, "", "log_not_read")["level"] == "note"
    flood(lab, "direct", 10)


def test_the_files_of_the_collector_are_counted_across_a_rotation(whole_lab):
    lab = whole_lab
    lab.patch_config({"postgresql": {"copy_log": False, "parameters": {"logging_collector": "on"}}})
    lab.wait_for(lambda: lab.rest("n1", "/patroni")[1].get("pending_restart"), "the parameter")
    lab.ctl("restart", "demo", "--force")
    expect(lab, "", "log_not_countable")
    lab.patch_config({"postgresql": {"parameters": {"log_destination": "stderr,csvlog"}}})
    lab.wait_for(lambda: not effects(lab), "the end of the note")
    lab.wait_for(lambda: lab.try_sql(dsn(lab.net.addresses["client"], 5000), "SELECT 1"), "HAProxy")
    shop.make(lab, "collected")
    with shop.running(lab, "collected"):
        wait_until_usual(lab, ["collected"])
        lab.sql("n1", "SELECT pg_rotate_logfile(); ALTER ROLE collected PASSWORD 'another'")
        expect(lab, "collected", "clients_refused", "28P01", 'the role "collected" was')
