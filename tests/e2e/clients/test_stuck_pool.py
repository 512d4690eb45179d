"""The daemons free the pools of PgBouncer from connections to a lost primary, and only from those.

Neither PgBouncer nor the clients have keepalives or time-outs here, so nothing else ends a session.
"""

import concurrent.futures
import re
import subprocess

import psycopg2
import pytest

import net
import pooler
from lab import PATIENCE, BareLab
from stuck_pool_helpers import WHERE, ask, through
from switchover import switch_over

pytestmark = pytest.mark.rotates

POOL_SIZE = 2
SLEEPERS = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_pgbouncers():
    # A busy machine must not decide how a suspension ends.
    with BareLab(dcs={"retry_timeout": 300}) as lab:
        pooler.lead_clients(lab)
        for node in lab.nodes.values():
            node.change_settings({"pgbouncer": {
                "kill_on_failover": True, "pause_timeout": 1,
                "databases": {"*": f"pool_size={POOL_SIZE}", "named": "dbname=postgres"}}})
        lab.start()
        lab.wait_until_healthy()
        with pooler.pgbouncers(lab):
            yield lab


@pytest.fixture(name="aside")
def run_aside():
    """Calls a function in another thread. A call that hangs ends with the lab."""
    pool = concurrent.futures.ThreadPoolExecutor(max_workers=8)
    yield pool.submit
    pool.shutdown(wait=False)


def ends_single_clients():
    said = subprocess.run(["pgbouncer", "--version"], capture_output=True, text=True, check=True)
    return tuple(map(int, re.search(r"(\d+)\.(\d+)", said.stdout).groups())) >= (1, 24)


def is_broken(call):
    return isinstance(call.exception(PATIENCE), psycopg2.DatabaseError)


def fill_pool(lab, name, aside):
    primary = lab.wait_for_primary()
    before = lab.sql(primary, SLEEPERS)[0][0]
    calls = [aside(ask, lab.connect(through(lab, name)), "SELECT pg_sleep(999)")
             for _ in range(POOL_SIZE)]
    lab.wait_for(lambda: lab.sql(primary, SLEEPERS) == [(before + POOL_SIZE,)], "a full pool")
    return calls


def wait_until_led(lab, name, primary, database="postgres"):
    at, way = [(lab.nodes[primary].address,)], through(lab, name, database)
    lab.wait_for(lambda: lab.try_sql(way, WHERE) == at, f"{primary} through {name}")


def test_a_pool_that_waits_for_a_lost_primary_is_freed(lab, aside):
    old, (asking, other) = lab.primary(), lab.replicas()
    lab.nodes[other].change_settings({"pgbouncer": {"kill_on_failover": False}})
    lab.ctl("reload", "demo", other, "--force")
    gentle = ends_single_clients()
    for name, words in ((asking, "idle clients of that database"), (other, "kill_on_failover")):
        said = " ".join(lab.ctl("check", on=name, check=False).stdout.split())
        assert ("disconnects only the sessions that are waiting" if gentle else words) in said
        assert ("keep PgBouncer's pool full" in said) == (name == other and not gentle)
    idle = {name: lab.connect(through(lab, name)) for name in (asking, other)}
    bystander = lab.connect(through(lab, asking, "template1"))
    stuck = {name: fill_pool(lab, name, aside) for name in (asking, other)}

    lab.net.link_down(old)
    new = lab.wait_for_another_primary(old)
    assert all(map(is_broken, stuck[asking]))
    wait_until_led(lab, asking, new)
    assert ask(bystander, WHERE) == lab.nodes[new].address
    if gentle:
        assert all(map(is_broken, stuck[other]))
        assert {ask(session, WHERE) for session in idle.values()} == {lab.nodes[new].address}
    else:
        lab.wait_for(lambda: "2 connections are still waiting" in lab.nodes[other].log.read_text(),
                     "the warning of a daemon that may not end them")
        assert not any(call.done() for call in stuck[other])
        lab.net.heal()
        assert ask(idle[other], WHERE) == lab.nodes[new].address
    lab.nodes[other].change_settings({"pgbouncer": {"kill_on_failover": True}})
    lab.ctl("reload", "demo", other, "--force")


def test_a_suspension_and_a_planned_change_end_no_bystander(lab, aside):
    old, replicas = lab.primary(), lab.replicas()
    wait_until_led(lab, replicas[0], old)
    idle = lab.connect(through(lab, replicas[0]))
    busy = fill_pool(lab, replicas[0], aside)
    lab.net.cut(*replicas)
    for peer in replicas:
        lab.net.cut(old, peer)
    lab.wait_for(lambda: lab.rest(old, "/patroni")[1]["state"] == "suspended", "a suspension")
    # Its links come back first, so that no other node takes over.
    net.run("ip", "netns", "exec", lab.net.prefix + old, "iptables", "-w", "-F")
    assert lab.wait_for_primary() == old
    lab.recover()
    assert not any(call.done() for call in busy)
    switch_over(lab)  # These transactions outlast pause_timeout.
    assert all(map(is_broken, busy))
    assert ask(idle, WHERE) == lab.nodes[lab.wait_for_primary()].address


def test_the_next_daemon_resumes_a_database_that_was_killed(lab):
    """It has a line of its own, because PgBouncer may not list an idle database of `*`."""
    name = lab.replicas()[0]
    lab.kill_daemon(name)
    lab.run_program(name, "psql", "-h", lab.nodes[name].home, "-p", pooler.PORT, "-U", "pgbouncer",
                    "-c", "KILL named", "pgbouncer")
    lab.start(name)
    wait_until_led(lab, name, lab.wait_for_primary(), "named")
    assert "if you paused them" in lab.nodes[name].log.read_text()
