"""A cluster with as many sessions as large installations have.

SESSIONS=2000 in the environment sets their number. With `-s` each test prints its write gap and the
slow turns that the daemons have logged. These figures decide no test.
"""

import contextlib
import os
import re
import resource
import signal

import pytest

import net
from lab import BareLab, now
from switchover import request_for, switch_over

pytestmark = pytest.mark.rotates

SESSIONS = int(os.environ.get("SESSIONS", "1000"))
DCS = {
    "retry_timeout": 300,
    "postgresql": {
        "parameters": {"max_connections": SESSIONS + 50},
        # A thousand checks of a password would take most of the test's time.
        "pg_hba": [
            "local all all trust",
            f"host all all {net.SUBNET}0/24 trust",
            f"host replication replicator {net.SUBNET}0/24 scram-sha-256",
        ],
    },
}


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_room():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with BareLab(dcs=DCS) as lab:
        lab.start()
        yield lab


@contextlib.contextmanager
def crowd(lab, name):
    """Idle sessions on this node, and a client that writes to the primary. It loses no row."""
    with contextlib.ExitStack() as stack:
        sessions = [
            stack.enter_context(contextlib.closing(lab.connect(name))) for _ in range(SESSIONS)
        ]
        sizes = {node.log: node.log.stat().st_size for node in lab.nodes.values()}
        with lab.probe() as probe:
            yield sessions
            done = now()
            lab.wait_for(lambda: probe.wrote_since(done), "writes")
    logs = b"".join(log.read_bytes()[size:] for log, size in sizes.items()).decode()
    turns = [int(ms) for ms in re.findall(r"not scheduled for (\d+) ms", logs)]
    print(f"gap {probe.longest_gap():.2f} s; slow turns in the logs: {sorted(turns)}")
    assert "cannot serve" not in logs
    assert "a session does not exit" not in logs
    lab.assert_nothing_lost(probe)


def request(lab, name, path, body):
    """On a busy machine the end of the sessions may take longer than the API waits."""
    status, text = lab.rest(name, path, "POST", body)
    assert status == 200 or "status unknown" in text, text


def by_patient_request(lab, old, candidate):
    request(lab, old, "/switchover", request_for(old, candidate))


def switch_over_in_one_epoch(lab, candidate):
    epoch = lab.epoch()
    old = switch_over(lab, candidate, by_patient_request).old
    assert lab.epoch() == epoch + 1
    assert "was not renewed in time" not in lab.nodes[old].log.read_text()


def test_a_switchover_from_a_crowded_primary_ends_at_the_named_node(lab):
    with crowd(lab, lab.primary()):
        switch_over_in_one_epoch(lab, lab.replicas()[-1])


def test_a_crowded_replica_is_promoted_and_keeps_its_sessions(lab):
    candidate = lab.replicas()[-1]
    with crowd(lab, candidate) as sessions:
        switch_over_in_one_epoch(lab, candidate)
        sessions[0].cursor().execute("SELECT 1")


def test_a_crowded_primary_stays_the_primary_through_a_restart(lab):
    primary = lab.primary()
    with crowd(lab, primary):
        request(lab, primary, "/restart", {})
        assert lab.wait_for_primary() == primary


def test_a_crowded_primary_is_suspended_and_keeps_its_sessions(lab):
    primary, replicas = lab.primary(), lab.replicas()
    with crowd(lab, primary) as sessions:
        lab.net.cut(*replicas)
        for peer in replicas:
            lab.net.cut(primary, peer)
        lab.wait_for(lambda: "is frozen" in lab.nodes[primary].log.read_text(), "the suspension")
        net.run("ip", "netns", "exec", lab.net.prefix + primary, "iptables", "-w", "-F")
        assert lab.wait_for_primary() == primary
        sessions[0].cursor().execute("SELECT 1")


def test_a_killed_backend_among_many_costs_no_row(lab):
    epoch = lab.epoch()
    with crowd(lab, lab.primary()) as sessions:
        os.kill(sessions[0].get_backend_pid(), signal.SIGKILL)
        lab.wait_for(lambda: lab.epoch() > epoch, "the next epoch")
