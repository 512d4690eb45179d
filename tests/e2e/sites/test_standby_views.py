"""Each command, view and monitor on a standby cluster of two nodes and a witness."""

import contextlib
import json
import os
import signal

import pytest

from browser import Browser
from lab import PASSWORD, BareLab
from standby_cluster_helpers import follow, go_to_other_site, join

pytestmark = pytest.mark.rotates

SITE = ("b1", "b2", "w")


def roles(lab):
    """The standby leader and its replica if both stream, else None."""
    found = {m["role"]: name for name, m in lab.members().items() if m["state"] == "streaming"}
    return (found["standby_leader"], found["replica"]) if len(found) == 2 else None


def settle(lab):
    def is_well():
        return (all(map(lab.state, SITE))
                and lab.rest("w", "/cluster")[1]["verdict"]["level"] == "ok")

    return lab.wait_for(lambda: is_well() and roles(lab), "a healthy standby cluster")


@pytest.fixture(name="sites", scope="module")
def make_sites():
    with BareLab(names=("a1",), outsiders=SITE,
                 dcs={"ttl": 6, "synchronous_mode": "quorum"}) as lab:
        join(lab, SITE, {"bootstrap": {"dcs": {"standby_cluster": follow(lab, ("a1",))}}})
        lab.node("w").change_settings({"witness": True, "postgresql": None, "vip": None})
        lab.start()
        lab.sql(lab.wait_for_primary(), "CREATE TABLE rows (id int)")
        go_to_other_site(lab)
        lab.start()
        yield lab


def check(lab, on):
    """The exit status, and the lines by what they check and the member."""
    done = lab.ctl("check", "-f", "json", on=on, check=False)
    rows = json.loads(done.stdout)
    return done.returncode, {(row["Check"], row.get("Member") or ""): row for row in rows}


def metrics(lab, name):
    lines = lab.rest(name, "/metrics")[1].splitlines()
    return {line.split("{")[0]: float(line.split()[-1]) for line in lines if line[0] != "#"}


def says(lab, command, *parts):
    def has_all():
        said = lab.ctl(*command.split()).stdout
        return all(part in said for part in parts)

    lab.wait_for(has_all, f"{parts} from {command}")


@contextlib.contextmanager
def page(lab):
    with Browser(lab.net) as browser:
        browser.open(f"{lab.url('w')}/ui")
        yield browser


def test_check_finds_nothing_wrong(sites):
    leader, replica = settle(sites)
    for on in (leader, "w"):
        status, rows = check(sites, on)
        assert status < 2, [row for row in rows.values() if row["State"] == "wrong"]
        assert rows["primary", leader]["Text"] == "leads this standby cluster"
        assert f"reads to {replica}, and no writes until" in rows["HAProxy", ""]["Text"]


def test_dsn_and_query_find_the_leader_and_no_primary(sites):
    leader, replica = settle(sites)
    for role, name in (((), leader), (("-r", "leader"), leader), (("-r", "replica"), replica),
                       (("-r", "primary"), None), (("-m", "w"), None)):
        query = ("query", "-U", "postgres", "--password", "-c", "SELECT inet_server_addr()")
        for done in (sites.ctl("dsn", *role, check=False),
                     sites.ctl(*query, *role, typed=PASSWORD + "\n", check=False)):
            assert done.returncode == (0 if name else 1), done
            assert name is None or sites.node(name).address in done.stdout


def test_tables_routes_and_metrics_tell_the_roles(sites):
    leader, replica = settle(sites)
    says(sites, "list", "Standby Leader", "Witness")
    says(sites, "topology", f"| + {replica}")
    says(sites, "member list", "3 of 3 voters")
    says(sites, "why --all", "became the standby leader")
    assert "cannot be paused" in sites.ctl("pause", check=False).stdout
    routes = {"primary", "read-write", "leader", "standby-leader", "replica", "read-only", "sync",
              "quorum", "async", "health", "readiness", "liveness"}
    for name, passes in (
            (leader, {"leader", "standby-leader", "read-only", "health", "readiness", "liveness"}),
            (replica, {"replica", "async", "read-only", "health", "readiness", "liveness"}),
            ("w", {"liveness"})):
        assert {route for route in routes if sites.status(name, f"/{route}") == 200} == passes
        found = metrics(sites, name)
        assert found["patroni_standby_leader"] == (name == leader)
        assert found["patroni_replica"] == (name == replica)
        assert found["patroni_failover_priority"] == (name != "w")
        assert found["pgbaton_failover_possible"] == 1
        assert found["pgbaton_no_synchronous_replica"] == found["patroni_primary"] == 0


def test_a_switchover_is_not_told_as_a_time_without_writes(sites):
    leader, replica = settle(sites)
    sites.ctl("switchover", "--force")
    says(sites, "why", f"Switchover from {leader} to {replica}", "a standby cluster accepts none")
    says(sites, "why --all", "without a leader")


def test_a_leader_that_is_set_to_read_only_keeps_no_client_out(sites):
    leader, _ = settle(sites)
    try:
        sites.sql(leader, "ALTER SYSTEM SET default_transaction_read_only = on")
        sites.sql(leader, "SELECT pg_reload_conf()")
        sites.wait_for(lambda: "read_only" in sites.members()[leader].get("problem", ""),
                       "a warning")
        assert sites.members()[leader]["problem_level"] == "warning"
    finally:
        sites.sql(leader, "ALTER SYSTEM RESET default_transaction_read_only")
        sites.sql(leader, "SELECT pg_reload_conf()")


def test_a_replica_that_gets_no_wal_from_its_leader_takes_no_reads(sites):
    leader, replica = settle(sites)
    [(sender,)] = sites.sql(leader, "SELECT pid FROM pg_stat_replication")
    os.kill(sender, signal.SIGSTOP)
    try:
        sites.sql(f"host={sites.node('a1').address} user=postgres password={PASSWORD}",
                  "INSERT INTO rows VALUES (1)")
        sites.wait_for(lambda: sites.status(replica, "/replica") == 503, "a failing health check")
        assert sites.status(leader, "/read-only") == 200
    finally:
        os.kill(sender, signal.SIGCONT)
    sites.wait_for(lambda: sites.status(replica, "/replica") == 200, "reads again")


def test_restart_reinit_and_failover_leave_a_healthy_cluster(sites):
    settle(sites)
    sites.ctl("restart", "demo", "--force")
    leader, replica = settle(sites)
    assert sites.ctl("reinit", "demo", leader, "--force", check=False).returncode == 1
    sites.ctl("reinit", "demo", replica, "--force", "--wait")
    settle(sites)
    refusal = sites.ctl("failover", "--force", "--candidate", "w", check=False)
    assert "is a witness" in refusal.stdout
    sites.ctl("failover", "--force", "--candidate", replica)
    assert settle(sites) == (replica, leader)
    sites.kill_node(replica)
    says(sites, "why", f"Failover from {replica} to {leader}", "nothing:")
    sites.start()
    settle(sites)
    with page(sites) as browser:
        browser.see("body", f"{leader} is the standby leader, and 1 replica is streaming")


def test_the_loss_of_the_other_cluster_and_the_promotion_are_told(sites):
    """It is the last one, because it ends the standby cluster."""
    leader, replica = settle(sites)
    sites.kill_node("a1")
    sites.wait_for(lambda: sites.members()[leader].get("problem_level") == "wrong", "an alarm")
    sites.wait_for(lambda: check(sites, "w")[1]["primary", leader]["State"] == "wrong",
                   "the same on the witness")
    assert metrics(sites, leader)["pgbaton_verdict"] == 1  # Clients can still read.
    assert sites.status(replica, "/replica") == sites.status(leader, "/read-only") == 200
    asked = sites.ctl("switchover", typed="\n\n\nn\n", check=False).stdout
    assert f"{replica} takes over only if it can reach the other cluster" in asked
    with page(sites) as browser:
        browser.see("h1", f"{leader} is the standby leader, but it is not receiving WAL")

    sites.ctl("promote-cluster", "--force")
    says(sites, "why", "The cluster was promoted", "the promotion of its cluster was requested",
         "commits that the other cluster had not sent")


def test_a_demotion_is_told_as_one():
    with BareLab(names=("a1",), outsiders=("b1",)) as lab:
        join(lab, ("b1",), {"bootstrap": {"dcs": {"standby_cluster": follow(lab, ("a1",))}}})
        lab.start()
        lab.wait_for_primary()
        lab.start("b1")
        lab.wait_for(lambda: lab.status("b1", "/standby-leader") == 200, "a standby cluster")
        lab.ctl("demote-cluster", "--force", "--host", lab.node("b1").address)
        says(lab, "why", "The cluster was demoted, and a1 became the standby leader",
             "ended with the demotion")
