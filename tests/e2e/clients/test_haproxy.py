"""The file for HAProxy ends no healthy session, whatever else happens on its machine."""

import concurrent.futures
import contextlib
import os
import re
import signal
import struct
import subprocess

import psycopg2
import pytest

import net
from haproxy_helpers import CLOCK, SHIPPED, servers
from lab import PATIENCE, READ_PORT, STATS_PORT, WRITE_PORT, dsn, open_to_the_network
from release import Release

pytestmark = pytest.mark.rotates

IS_BARE = True
SHIFT = 100  # Of the ports of a second HAProxy.


@contextlib.contextmanager
def haproxy(lab, text, shift=0, environment=None, options=()):
    """On the client. It yields the process, and a session through it to the primary."""
    settings = lab.dir / f"haproxy{shift}.cfg"
    settings.write_text(re.sub(r"10\.0\.0\.(?=\d+:)", net.SUBNET, open_to_the_network(text)))
    address = dsn(lab.net.addresses["client"], WRITE_PORT + shift)
    command = ["haproxy", "-db", "-f", str(settings), *options]
    with open(settings.with_suffix(".log"), "w") as log:
        process = lab.net.popen("client", command, stdout=log, stderr=subprocess.STDOUT,
                                env=os.environ | (environment or {}))
    try:
        lab.wait_for(lambda: lab.try_sql(address, "SELECT 1"), "a session through HAProxy")
        with contextlib.closing(lab.connect(address)) as session:
            yield process, session
    finally:
        process.kill()
        process.wait()


def for_another_cluster(path):
    """Its nodes have other names, and its clients other ports."""
    text = open_to_the_network(path.read_text()).replace("server n", "server other")
    return re.sub(f"(?<=:)({WRITE_PORT}|{READ_PORT}|{STATS_PORT})\n",
                  lambda port: f"{int(port[1]) + SHIFT}\n", text)


def assert_alive(lab, seconds, *sessions):
    def answer():
        for session in sessions:
            session.cursor().execute("SELECT 1")
        return True

    lab.wait_while(answer, seconds, "sessions that go on")


def test_a_second_haproxy_ends_no_session_even_if_it_hangs(lab):
    with haproxy(lab, SHIPPED.read_text()) as (_, ours):
        with haproxy(lab, for_another_cluster(SHIPPED), SHIFT) as (neighbour, theirs):
            assert_alive(lab, 2, ours, theirs)
            neighbour.send_signal(signal.SIGSTOP)
            assert_alive(lab, 2, ours)
            assert servers(lab)["primary", lab.primary()]["chkfail"] == "0"
        assert_alive(lab, 0.5, ours)


def test_it_shares_a_machine_with_the_file_that_asked_port_7001_for_a_verdict(lab):
    theirs = for_another_cluster(Release("fcc3b0b5").source() / "conf/haproxy.cfg")
    with haproxy(lab, theirs, SHIFT) as (_, old), haproxy(lab, SHIPPED.read_text()) as (_, new):
        assert_alive(lab, 3, old, new)


def test_a_reload_ends_no_session(lab):
    with haproxy(lab, SHIPPED.read_text()) as (old, session):
        with haproxy(lab, SHIPPED.read_text(), options=("-sf", str(old.pid))):
            lab.wait_for(lambda: "stopped" in (lab.dir / "haproxy0.log").read_text(), "the reload")
            assert_alive(lab, 1, session)


def test_keepalives_begin_soon_and_outlast_an_outage_of_30_seconds(lab):
    times = dict(re.findall(r"srvtcpka-(\w+) (\d+)", SHIPPED.read_text()))
    assert int(times["intvl"]) * (int(times["cnt"]) - 1) >= 30
    with haproxy(lab, SHIPPED.read_text()):
        lab.wait_for(lambda: re.search(r"keepalive,[\d.]+(sec|ms)", net.run(
            "ip", "netns", "exec", lab.net.prefix + "client", "ss", "-tno", "dport", "5432")),
            "a keepalive that is due in less than a minute")


def test_a_process_from_before_a_reload_outlives_an_outage_and_gives_up_a_lost_node(lab):
    sleepers = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    primary = lab.primary()
    with concurrent.futures.ThreadPoolExecutor(1) as thread, \
            haproxy(lab, SHIPPED.read_text()) as (old, session), \
            haproxy(lab, SHIPPED.read_text(), options=("-sf", str(old.pid))) as (_, current):
        lab.wait_for(lambda: "stopped" in (lab.dir / "haproxy0.log").read_text(), "the reload")
        lab.net.cut("client")
        lab.wait_while(lambda: old.poll() is None, 20, "an outage that ends no session")
        lab.net.heal()
        assert_alive(lab, 0.5, session, current)
        call = thread.submit(session.cursor().execute, "SELECT pg_sleep(999)")
        lab.wait_for(lambda: lab.sql(primary, sleepers) == [(1,)], "a session that waits")
        lab.wait_for(lambda: "timer:(on" not in net.run(
            "ip", "netns", "exec", lab.net.prefix + "client", "ss", "-tno", "dport", "5432"),
            "the acknowledgement of its query")
        lab.net.link_down(primary)
        assert isinstance(call.exception(PATIENCE), psycopg2.DatabaseError)


def test_a_step_of_the_wall_clock_ends_no_session(lab):
    clock = lab.dir / "clock"

    def step(seconds):
        with open(clock, "r+b") as file:
            file.write(struct.pack("=q", seconds * 10**9))

    assert CLOCK.exists()
    clock.write_bytes(bytes(32))
    preload = {"LD_PRELOAD": str(CLOCK), "HARDWARE": str(clock)}
    with haproxy(lab, SHIPPED.read_text(), environment=preload) as (_, session):
        step(3600)
        assert_alive(lab, 1, session)
        primary = lab.primary()
        lab.net.cut("client")
        lab.wait_for(lambda: "DOWN" in servers(lab)["serving", primary]["status"], "the outage")
        step(7200)
        lab.wait_while(lambda: servers(lab)["primary", primary]["status"] == "UP", 1, "patience")
        lab.net.heal()
        assert_alive(lab, 0.5, session)


def test_its_own_checks_are_not_in_the_log(lab):
    text = SHIPPED.read_text().replace("\nglobal\n", "\nglobal\n    log stdout format raw local0\n")
    with haproxy(lab, text) as (_, session):
        assert_alive(lab, 1, session)
    log = (lab.dir / "haproxy0.log").read_text()
    assert f":{WRITE_PORT} (primary/TCP)" in log
    assert "to 127.0.0.1:" not in log


def test_a_tag_does_not_pass_for_the_state(lab):
    name = lab.replicas()[0]
    lab.nodes[name].change_settings({"tags": {"state": "suspended"}})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: lab.rest(name, "/patroni")[1].get("tags"), "the tag")
    with haproxy(lab, SHIPPED.read_text()):
        lab.wait_for(lambda: servers(lab)["suspended", name]["check_status"] == "L7RSP",
                     "an answer that does not count as a suspension")
