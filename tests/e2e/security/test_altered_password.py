"""Somebody runs ALTER ROLE ... PASSWORD for one of the cluster's own roles."""

import json
import re

import pytest

import manual
import one_server
import shipped
from empty_machine import members, wait_until_whole
from one_server import begin, finish, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates


def sql(machine, text):
    return one_server.sql(machine, text, "postgres")


def wait_for_note(machine, name, words):
    """All that `list` says of this member, once it has these words."""
    def find():
        notes = json.dumps(members(machine).get(name, {}).get("Notes"))
        return words in notes and notes

    return wait_for(find, words)


def remedy_in(note):
    return re.search("run `(.+?)` as root on the primary", note)[1]


@pytest.fixture(name="machines", scope="module")
def make_machines():
    with one_server.machines("n1", "n2", "n3") as machines:
        setup, code = begin(machines[0], " ".join(shipped.setup_command()) + " --ttl 10")
        for machine in machines[1:]:
            succeed(machine, manual.here("pgbatonctl join 10.0.0.1"), code)
        finish(setup)
        yield machines


@pytest.mark.parametrize(
    "role, section", [("postgres", "superuser"), ("replicator", "replication")])
def test_a_replica_names_a_key_of_its_file_and_the_repair(machines, role, section):
    primary, replica, _ = wait_until_whole(machines)
    sql(primary, f"ALTER ROLE {role} PASSWORD 'other'")
    sql(replica, "SELECT pg_reload_conf()")  # Otherwise it tries its logins once a minute.
    note = wait_for_note(primary, replica.name, "would fail")
    assert f"postgresql.authentication.{section}.password" in note
    assert replica.settings()["postgresql"]["authentication"][section]["password"] not in note
    succeed(primary, remedy_in(note), "y\n")
    wait_for(lambda: "would fail" not in succeed(primary, "pgbatonctl list"), "end of the warning")


def test_a_former_primary_waits_for_the_repair_and_is_rewound(machines):
    old, *others = wait_until_whole(machines)
    sql(old, "ALTER ROLE postgres PASSWORD 'other'; CREATE TABLE t AS SELECT 1")
    senders = sql(old, "SELECT pid FROM pg_stat_replication").split()
    succeed(old, f"kill -STOP {' '.join(senders)}")
    sql(old, "SET synchronous_commit = local; INSERT INTO t VALUES (2)")
    old.cut_power()
    primary = one_server.wait_for_role(others, "Leader")
    old.boot()
    shipped.prepare_machine(old)
    succeed(old, "systemctl enable --now pgbaton")
    log = old.root / "var/log/pgbaton"
    wait_for(lambda: log.read_text().count("pg_rewind cannot log in") >= 3, "third attempt")
    note = wait_for_note(primary, old.name, "pg_rewind cannot log in")
    assert "superuser.password" in note and "reinit" not in note
    succeed(primary, remedy_in(note), "y\n")
    wait_until_whole(machines)
    assert sql(old, "TABLE t") == "1"
