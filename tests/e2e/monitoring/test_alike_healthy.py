"""Nodes that differ on purpose, and ordinary changes, give no finding at any moment."""

import pytest

import unlike
from lab import Lab
from release import NEWEST

pytestmark = pytest.mark.rotates


def they_run(lab, names):
    members = lab.members()
    return (sorted(members.get(name, {}).get("state", "") for name in names)
            == ["running"] + ["streaming"] * (len(names) - 1))


def wait_until_they_run(lab, names):
    lab.wait_for(lambda: they_run(lab, names), "the servers")


def stay_healthy(lab, names, seconds):
    """Meanwhile the watcher sees what the next statuses bring."""
    lab.wait_while(lambda: they_run(lab, names), seconds, "the servers must go on running")


def add_networks(lab, names):
    for number in range(5):
        rule = f"hostssl all all 192.0.2.{number}/32 scram-sha-256"
        rules = lab.rest(lab.wait_for_primary(), "/config")[1]["postgresql"]["pg_hba"]
        lab.patch_config({"postgresql": {"pg_hba": [*rules, rule]}})
        lab.wait_for(lambda: all(rule in (lab.nodes[name].data / "pg_hba.conf").read_text()
                                 for name in names), "the new rule")
        stay_healthy(lab, names, 2)


def roll(lab, names):
    lab.ctl("edit-config", "--force", "-p", "timezone=Asia/Tokyo", "-p", "max_connections=120")
    lab.ctl("restart", "--force", "--pending", "--switchover")
    wait_until_they_run(lab, names)
    stay_healthy(lab, names, 5)


def alter(lab, name, parameter):
    lab.sql(name, f"ALTER SYSTEM SET {parameter} = '9MB'")
    lab.wait_for(lambda: parameter in lab.members_seen_by(name)[name].get("alter_system", []),
                 "its status")


def test_unequal_machines_a_witness_and_a_node_for_reports():
    servers = ("n1", "n2", "reports")
    with Lab(names=(*servers, "witness"), dcs={"ttl": 10}) as lab:
        lab.nodes["witness"].make_witness()
        lab.nodes["reports"].change_settings({"tags": {"nofailover": True, "nosync": True}})
        lab.nodes["n2"].change_settings(
            {"postgresql": {"parameters": {"shared_buffers": "20MB", "Work_Mem": "1MB"}}})
        lab.start()
        wait_until_they_run(lab, servers)
        with unlike.never(lab, ("n1", "witness")):
            alter(lab, "reports", "temp_buffers")
            alter(lab, "n1", "work_mem")
            add_networks(lab, servers)
            roll(lab, servers)
        assert not list(lab.dir.glob("*/raft/pg_hba*"))


def test_a_node_of_the_last_release_and_its_upgrade():
    with Lab(dcs={"ttl": 10}) as lab:
        older = lab.nodes["n3"]
        current, older.command = older.command, (str(NEWEST.programs() / "pgbaton"),)
        lab.start()
        lab.wait_until_healthy()
        with unlike.never(lab, ("n1", "n2")):
            add_networks(lab, lab.nodes)
            roll(lab, lab.nodes)
            lab.kill_daemon("n3")
            older.command = current
            lab.start("n3")
            lab.wait_for(lambda: "checksum" in (older.data / "pg_hba.conf").read_text(), "its file")
            lab.wait_until_healthy()
        assert not list(lab.dir.glob("*/raft/pg_hba*"))
