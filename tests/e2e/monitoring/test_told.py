"""Trouble that no health check shows is named, with advice that fits."""

import contextlib
import os
import pathlib
import signal
import subprocess
from collections.abc import Iterator

import psycopg2
import pytest

from lab import POSTGRES_PORT, Lab, own_by_postgres
from waiting import wait_for

pytestmark = pytest.mark.rotates


@pytest.fixture(name="whole_lab", scope="module")
def lab_for_logical_slots() -> Iterator[Lab]:
    with Lab(dcs={"postgresql": {"parameters": {"wal_level": "logical"}}}) as lab:
        lab.start()
        lab.wait_until_healthy()
        yield lab


def warnings(lab: Lab) -> set[tuple[str, str | None]]:
    return {(one["code"], one.get("subject"))
            for one in lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
            if one["level"] != "note"}


def expect(lab: Lab, code: str, subject: str | None = None) -> None:
    lab.wait_for(lambda: (code, subject) in warnings(lab), f"{code} of {subject}")


def test_an_operation_is_named_and_nothing_advises_resume(lab: Lab) -> None:
    note = {"kind": "upgrade", "node": "n2", "back": "upgrade --to 18 --back"}
    replica = lab.replicas()[0]
    lab.patch_config({"pause": True, "pgbaton_operation": note})
    lab.wait_for(lambda: all(lab.rest(name, "/patroni")[1].get("pause") for name in lab.nodes),
                 "the pause")
    lab.pg_ctl(replica, "stop", "-m", "fast")
    expect(lab, "stopped_in_pause")
    for command in ("list", "check", "why"):
        said = lab.ctl(command, check=False).stdout
        assert "for the upgrade on n2" in said and "`pgbatonctl upgrade --to 18 --back`" in said
        assert "resume" not in said
    lab.patch_config({"pause": None})


def test_on_event_hears_of_a_forgotten_pause(lab: Lab) -> None:
    def told() -> str:
        return "".join(path.read_text() for node in lab.nodes.values()
                       for path in node.home.glob("told"))

    for node in lab.nodes.values():
        node.change_settings({"on_event": f"cat >>{node.home}/told", "on_event_delay": 1,
                              "on_event_risk_delay": 2})
    lab.ctl("reload", "demo", "--force")
    lab.ctl("pause")
    lab.wait_for(lambda: "No node would take over" in told() and "cluster_paused" in told(), "it")
    lab.ctl("resume", "--wait")


def test_an_accepted_subject_hides_no_other(lab: Lab) -> None:
    primary = lab.primary()
    slot = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
    lab.sql(primary, "SELECT pg_create_logical_replication_slot('debug', 'pgoutput')")
    lab.patch_config({"accept_findings": ["role_at_limit:batch", "slot_not_copied:debug"],
                      "slots": {"old": slot}})
    with contextlib.ExitStack() as sessions:
        for role in ("batch", "shop"):
            lab.sql(primary, f"CREATE ROLE {role} LOGIN PASSWORD 'x' CONNECTION LIMIT 2")
            login = f"host={lab.nodes[primary].address} user={role} password=x dbname=postgres"
            for _ in range(2):
                sessions.callback(lab.connect(login).close)
        expect(lab, "role_at_limit", "shop")
    made = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'old'"
    lab.wait_for(lambda: lab.sql(primary, made), "the slot")
    lab.patch_config({"slots": None})
    expect(lab, "slot_not_copied", "old")
    lab.sql(primary, "SELECT pg_drop_replication_slot('old'), pg_drop_replication_slot('debug')")


def make_certificate(folder: pathlib.Path, days: int) -> None:
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=db",
                    "-days", str(days), "-keyout", "key", "-out", "new"],
                   cwd=folder, check=True, capture_output=True)
    own_by_postgres(folder / "key")
    (folder / "new").rename(folder / "crt")


def test_an_address_that_is_not_bound_and_a_certificate_that_is_not_read(lab: Lab) -> None:
    def expires() -> bool:
        return any(one["code"] == "certificate_expires"
                   for one in lab.rest(node.name, "/cluster")[1]["findings"])

    node = lab.nodes[lab.replicas()[0]]
    before = node.settings_file.read_text()
    make_certificate(node.home, 3)
    lab.stop_daemon(node.name)
    node.change_settings({"postgresql": {
        "listen": f"{node.address},127.0.0.1,10.77.0.222:{POSTGRES_PORT}",
        "parameters": {"ssl": "on", "ssl_cert_file": f"{node.home}/crt",
                       "ssl_key_file": f"{node.home}/key"}}})
    lab.start(node.name)
    expect(lab, "address_not_bound", "10.77.0.222")
    lab.wait_for(expires, "the note")
    make_certificate(node.home, 300)
    lab.sql(node.name, "SELECT pg_reload_conf()")
    lab.wait_for(lambda: not expires(), "the end of the note")
    lab.stop_daemon(node.name)
    node.settings_file.write_text(before)
    lab.start(node.name)


def test_a_certificate_from_alter_system_is_judged(lab: Lab) -> None:
    def expires() -> bool:
        return "certificate_expires" in str(lab.rest(node.name, "/cluster")[1]["findings"])

    node = lab.nodes[lab.replicas()[0]]
    make_certificate(node.home, 3)
    for query in (f"ALTER SYSTEM SET ssl_cert_file = '{node.home}/crt'",
                  f"ALTER SYSTEM SET ssl_key_file = '{node.home}/key'", "SELECT pg_reload_conf()"):
        lab.sql(node.name, query)
    lab.wait_for(expires, "the note")
    for query in "ALTER SYSTEM RESET ALL", "SELECT pg_reload_conf()":
        lab.sql(node.name, query)
    lab.wait_for(lambda: not expires(), "the end of the note")


def test_a_client_that_stays_with_the_old_primary(lab: Lab) -> None:
    old = lab.primary()
    lab.sql(old, "CREATE ROLE stays LOGIN PASSWORD 'x'")
    lab.wait_for(lambda: lab.ctl("switchover", "--force", check=False).returncode == 0, "a way")
    lab.wait_until_healthy()
    login = f"host={lab.nodes[old].address} user=stays password=x dbname=postgres"
    with contextlib.closing(lab.connect(login)) as session:
        def is_named() -> bool:
            for _ in range(10):
                session.cursor().execute("SELECT pg_sleep(0.02)")
            with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
                session.cursor().execute("CREATE TABLE t ()")
            return ("transactions_fail", "postgres") in warnings(lab)

        wait_for(is_named, "the warning", 150, poll_seconds=0)  # The condition is the load.
        assert "execute CREATE TABLE" in lab.ctl("check", "--details", "-q", check=False).stdout
        is_named()
        said = lab.ctl("check", check=False).stdout
        assert "clients are writing to this replica" in said and "CREATE TABLE" not in said


def test_a_backend_that_crashes_again_and_again(lab: Lab) -> None:
    name = lab.replicas()[0]
    starts: list[object] = [None]
    query = "SELECT pg_postmaster_start_time()"
    for _ in range(3):
        starts.append(lab.sql(name, query))
        with contextlib.closing(lab.connect(name)) as session:
            os.kill(session.get_backend_pid(), signal.SIGKILL)
        lab.wait_for(lambda: lab.try_sql(name, query) not in starts, "the next start")
        lab.wait_until_healthy()
    expect(lab, "crash_loop")
