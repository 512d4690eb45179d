"""What conf/haproxy.cfg does with a login, before stand-ins for the nodes that hold each state.

test_haproxy_logins.py has the same with a real cluster.
"""

import contextlib
import csv
import http.server
import os
import pathlib
import pwd
import re
import resource
import socket
import socketserver
import struct
import subprocess
import threading
import time
import urllib.request

import pytest

import net
from haproxy_helpers import CLOCK, SHIPPED
from lab import (
    PATIENCE, POLL_SECONDS, POSTGRES_PORT, READ_PORT, REST_PORT, ROOT, STATS_PORT, WRITE_PORT)
from waiting import wait_for

NAMES = ("n1", "n2", "n3")
IPV4, IPV6 = net.SUBNET, "fd77::"
# The paths to which a node answers 200. One that is "stopping" has announced a planned stop.
PATHS = {
    "primary": ("/primary", "/primary?new_sessions=true", "/leader"),
    "stopping": ("/primary", "/leader"),
    "standby_leader": ("/leader",),
    "replica": ("/replica", "/replica?allow_isolated=false", "/replica?allow_isolated=true"),
    "isolated": ("/replica?allow_isolated=true",),
    "suspended": (),
    "stopped": (),
}


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6  # It takes IPv4 too.
    daemon_threads = True
    request_queue_size = 1024

    def __init__(self, port, handler, name, states):
        super().__init__(("::", port), handler)
        self.name, self.states, self.requests = name, states, 0
        self.waiting = None  # The logins that HAProxy holds back, as it has last told this node.
        threading.Thread(target=self.serve_forever, args=(POLL_SECONDS,), daemon=True).start()


class Daemon(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests += 1
        state = self.server.states[self.server.name]
        body = f'{{"state": "{state}"}}'.encode()
        path, _, waiting = self.path.partition("&waiting=")
        if waiting:
            self.server.waiting = int(waiting)
        self.send_response(200 if path in (*PATHS[state], "/patroni") else 503)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_OPTIONS = do_GET

    def handle(self):
        with contextlib.suppress(ConnectionError):  # HAProxy ends a check with a reset.
            super().handle()

    def log_message(self, *_):
        pass


class Database(socketserver.BaseRequestHandler):
    """It answers each byte with the name of its node."""

    def handle(self):
        with contextlib.suppress(ConnectionError):
            while self.request.recv(1):
                self.request.sendall(self.server.name.encode())


class Site:
    """Three stand-ins, of which n1 is the primary, and the machine of HAProxy."""

    def __init__(self, undo):
        self.undo = undo
        self.net = net.Net(NAMES)
        undo.callback(self.net.close)
        self.dir = pathlib.Path(net.make_dir())
        undo.callback(net.remove_dir, self.dir)
        self.states = {"n1": "primary", "n2": "replica", "n3": "replica"}
        for host, address in self.net.addresses.items():
            net.run("ip", "-n", self.net.prefix + host, "addr", "add",
                    f"{address.replace(IPV4, IPV6)}/64", "dev", "eth0", "nodad")
        self.servers = {}
        for name in NAMES:
            for port, handler in ((REST_PORT, Daemon), (POSTGRES_PORT, Database)):
                with self.net.inside(name):
                    server = undo.enter_context(Server(port, handler, name, self.states))
                undo.callback(server.shutdown)
                self.servers[name, port] = server

    def start(self, text=None, subnet=IPV4, before=(), options=()):
        file = self.dir / "haproxy.cfg"
        file.write_text(re.sub(r"10\.0\.0\.(?=\d+:)", subnet, text or SHIPPED.read_text()))
        with open(self.dir / "haproxy.log", "a") as log:
            command = [*before, "haproxy", "-db", "-f", str(file), *options]
            process = self.net.popen("client", command, stdout=log, stderr=subprocess.STDOUT)
        self.undo.callback(process.wait)
        self.undo.callback(process.kill)
        wait_for(lambda: process.poll() is not None or self.has_checked(), "the first checks")
        assert process.poll() is None, (self.dir / "haproxy.log").read_text()
        if "primary" in self.states.values():
            self.wait_until("waiting", "not-yet1", status="DOWN")
        return process

    def statistics(self):
        with self.net.inside("client"), contextlib.suppress(OSError):
            with urllib.request.urlopen(f"http://127.0.0.1:{STATS_PORT}/;csv", timeout=5) as answer:
                rows = csv.DictReader(answer.read().decode().lstrip("# ").splitlines())
            return {(row["pxname"], row["svname"]): row for row in rows}
        return {}

    def has_checked(self):
        checks = [row["check_status"] for row in self.statistics().values()]
        return any(checks) and not any("INI" in check for check in checks)

    def wait_until(self, section, server, **fields):
        def holds():
            row = self.statistics().get((section, server), {})
            return all(row.get(field) == str(value) for field, value in fields.items())

        wait_for(holds, f"{fields} of {section}/{server}")

    def checks_of(self, name):
        return self.servers[name, REST_PORT].requests

    def set_primary(self, name):
        self.states.update({other: "replica" for other in NAMES if other != name})
        self.states[name] = "primary"

    def lose_primary(self, state="stopped"):
        self.states["n1"] = state
        self.wait_until("waiting", "not-yet1", status="UP")

    def log_in(self, port=WRITE_PORT, address="127.0.0.1"):
        with self.net.inside("client"):
            session = self.undo.enter_context(socket.create_connection((address, port), PATIENCE))
        with contextlib.suppress(ConnectionError):  # answer() tells of it.
            session.sendall(b"?")
        return session

    def hold(self, count=1):
        """Logins of which HAProxy says that they wait."""
        logins = [self.log_in() for _ in range(count)]
        self.wait_until("waiting", "BACKEND", scur=count)
        return logins


def answer(session):
    """The node that answers, or "" if HAProxy has closed the connection."""
    with contextlib.suppress(ConnectionError):
        return session.recv(2, socket.MSG_WAITALL).decode()
    return ""


def ask(session):
    session.sendall(b"?")
    return answer(session)


@pytest.fixture(name="site")
def site_with_stand_ins():
    with contextlib.ExitStack() as undo:
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        undo.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        yield Site(undo)


@pytest.mark.parametrize("subnet", [IPV4, IPV6])
def test_from_the_announcement_of_a_stop_logins_wait_for_the_next_primary(site, subnet):
    site.start(subnet=subnet)
    session = site.log_in()
    assert answer(session) == "n1"
    site.lose_primary("stopping")
    [login] = site.hold()
    site.wait_until("serving", "n1", status="DOWN")
    assert ask(session) == "n1"
    site.set_primary("n2")
    assert answer(login) == "n2"
    assert answer(session) == ""
    # The session that has waited ends with its primary, as each other one does.
    site.wait_until("primary", "n2", status="UP")
    site.set_primary("n3")
    assert answer(login) == ""


def test_the_nodes_hear_how_many_logins_wait(site):
    site.start()
    wait_for(lambda: site.servers["n2", REST_PORT].waiting == 0, "a check")
    site.lose_primary()
    site.hold(60)
    wait_for(lambda: site.servers["n2", REST_PORT].waiting == 60, "their number")


def test_the_first_refusal_is_enough_and_a_stop_may_be_called_off(site):
    # In this file `serving` never takes a node for down.
    site.start(SHIPPED.read_text().replace("downinter 40ms", "downinter 40ms fall 99999"))
    for name in NAMES:
        site.set_primary(name)
        site.wait_until("serving", name, status="UP")
    site.set_primary("n1")
    wait_for(lambda: answer(site.log_in()) == "n1", "the first primary")
    site.wait_until("primary", "n1", status="UP")
    site.wait_until("waiting", "not-yet1", status="DOWN")
    session = site.log_in()
    assert answer(session) == "n1"
    site.lose_primary("stopping")
    login = site.log_in()
    wait_for(lambda: site.statistics()["waiting", "BACKEND"]["wretr"] != "0"
             or site.statistics()["waiting", "BACKEND"]["wredis"] != "0", "a login that waits")
    site.set_primary("n1")
    assert (answer(login), ask(session)) == ("n1", "n1")


def test_the_wait_counts_from_the_loss_of_the_primary_and_then_logins_fail_at_once(site):
    site.start()
    session = site.log_in()
    assert answer(session) == "n1"
    lost = time.monotonic()
    site.lose_primary()
    [first] = site.hold()
    wait_for(lambda: time.monotonic() > lost + 5, "the middle of the wait")
    late = site.log_in()
    assert answer(first) == "" and time.monotonic() > lost + 9
    assert answer(late) == ""

    def tries():
        counts = site.statistics()
        row = counts["waiting", "BACKEND"]
        return int(row["wretr"]) + int(row["wredis"]), int(counts["primary", "FRONTEND"]["dreq"])

    before, denied = tries()
    assert denied > 0, "the end of the wait has ended the late login, and not its own retries"
    assert answer(site.log_in()) == "" and tries() == (before, denied + 1)
    site.set_primary("n2")
    site.wait_until("serving", "n2", status="UP")
    assert answer(site.log_in()) == "n2"
    # The next loss has a wait of its own.
    first.close()
    late.close()
    site.wait_until("waiting", "BACKEND", scur=0)
    site.set_primary("n1")
    site.wait_until("serving", "n1", status="UP")
    site.wait_until("waiting", "not-yet1", status="DOWN")
    site.lose_primary()
    [login] = site.hold()
    site.set_primary("n3")
    assert answer(login) == "n3"


@pytest.mark.rotates
def test_the_wait_ends_if_no_node_was_ever_the_primary_as_in_a_standby_cluster(site):
    site.states["n1"] = "replica"
    site.start()
    [login] = site.hold()
    assert answer(login) == "" and site.statistics()["waiting", "not-yet1"]["status"] == "DOWN"
    assert answer(site.log_in(READ_PORT)) in NAMES


@pytest.mark.parametrize("seconds", [3600, -3600])
def test_a_step_of_the_wall_clock_does_not_end_the_wait(site, seconds):
    clock = site.dir / "clock"
    clock.write_bytes(bytes(32))
    assert CLOCK.exists()
    site.start(before=("env", f"LD_PRELOAD={CLOCK}", f"HARDWARE={clock}"))
    site.lose_primary()
    [login] = site.hold()
    with open(clock, "r+b") as file:
        file.write(struct.pack("=q", seconds * 10**9))
    checks = site.checks_of("n2")
    wait_for(lambda: site.checks_of("n2") > checks + 10, "checks after the step")
    assert site.statistics()["waiting", "not-yet1"]["status"] == "UP"
    site.set_primary("n2")
    assert answer(login) == "n2"


def test_a_waiting_login_goes_to_a_primary_that_turns_out_to_be_suspended(site):
    site.start()
    site.lose_primary()
    [login] = site.hold()
    site.states["n1"] = "suspended"
    assert answer(login) == "n1"


def test_logins_wait_for_the_first_primary(site):
    site.states["n1"] = "stopped"
    site.start()
    [login] = site.hold()
    site.set_primary("n2")
    assert answer(login) == "n2"


def test_a_thousand_sessions_fit_on_each_port_even_if_all_have_waited(site):
    site.start()
    site.lose_primary()
    logins = site.hold(1000)
    site.set_primary("n2")
    assert {answer(login) for login in logins} == {"n2"}
    site.wait_until("replicas", "n2", status="DOWN")
    site.wait_until("replicas", "n1", status="UP")
    assert {answer(site.log_in(READ_PORT)) for _ in range(1000)} == {"n1", "n3"}
    # A login that has waited passes the port twice, so that port must have no limit of its own.
    counts = site.statistics()
    assert counts["primary", "n2"]["scur"] == "1000" and counts["primary", "n2"]["slim"] == ""
    assert counts["primary", "FRONTEND"]["slim"] == counts["open", "FRONTEND"]["slim"]


@pytest.mark.parametrize("leader", ["primary", "standby_leader"])
def test_an_isolated_replica_gets_reads_only_as_the_last_survivor(site, leader):
    site.states.update(n1="stopped", n2="stopped")
    site.start()
    site.wait_until("leading", "BACKEND", status="DOWN")
    session = site.log_in(READ_PORT)
    assert answer(session) == "n3"
    site.states["n3"] = "isolated"
    checks = site.checks_of("n3")
    wait_for(lambda: site.checks_of("n3") > checks + 60, "several checks of each list")
    assert ask(session) == "n3"

    site.states.update(n1=leader, n2="replica")
    site.wait_until("replicas", "n3", status="DOWN")
    site.wait_until("replicas", "n2", status="UP")
    assert answer(session) == ""
    assert {answer(site.log_in(READ_PORT)) for _ in range(4)} == {"n2"}

    site.lose_primary()  # A failover does not bring it back.
    assert site.statistics()["replicas", "n3"]["status"] == "DOWN"


def test_more_clients_than_it_has_files_for_end_no_session(site):
    site.start(before=("prlimit", "--nofile=400"))
    session = site.log_in()
    assert answer(session) == "n1"
    crowd = [site.log_in() for _ in range(250)]
    checks = site.checks_of("n1")
    wait_for(lambda: site.checks_of("n1") > checks + 100, "some seconds of checks")
    assert ask(session) == "n1"
    for login in crowd:
        assert answer(login) == "n1"
        login.close()


def test_a_client_that_gives_up_leaves_nothing_behind(site):
    site.start()
    site.lose_primary()
    for login in site.hold(10):
        login.close()
    site.wait_until("waiting", "BACKEND", scur=0)
    assert site.statistics()["waiting", "not-yet1"]["status"] == "UP"


@pytest.mark.parametrize("address", ["127.0.0.1", "::1", f"{IPV4}100"])
def test_logins_wait_wherever_the_port_is_bound(site, address):
    site.start(SHIPPED.read_text().replace(f"127.0.0.1:{WRITE_PORT}", f"{address}:6000"))
    site.lose_primary()
    login = site.log_in(6000, address)
    site.wait_until("waiting", "BACKEND", scur=1)
    site.set_primary("n2")
    assert answer(login) == "n2"


@pytest.mark.rotates
def test_a_login_that_waits_during_a_reload_gets_an_end_and_later_ones_their_primary(site):
    old = site.start()
    session = site.log_in()
    assert answer(session) == "n1"
    site.lose_primary("stopping")
    [before] = site.hold()
    site.start(options=("-sf", str(old.pid)))
    site.wait_until("waiting", "BACKEND", stot=0)  # These are the counters of the new process.
    [after] = site.hold()
    site.set_primary("n1")
    assert (answer(after), ask(session)) == ("n1", "n1")
    assert answer(before) == ""  # The old process makes no checks, so it learns of no primary.
    before.close()
    session.close()
    assert old.wait(PATIENCE) == 0


def test_a_primary_that_is_far_away_gets_logins(site):
    with site.net.delayed("n1", 40, 0):
        site.start()
        assert answer(site.log_in()) == "n1"
        site.wait_until("refusing", "n1", check_status="L7STS")


def test_it_runs_as_its_own_user_and_logs_a_lost_primary(site):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as syslog:
        syslog.bind(str(site.dir / "log"))
        os.chmod(site.dir / "log", 0o666)
        syslog.settimeout(PATIENCE)
        process = site.start(SHIPPED.read_text().replace("/dev/log", str(site.dir / "log")))
        status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
        assert re.search(r"Uid:\s+(\d+)", status)[1] == str(pwd.getpwnam("haproxy").pw_uid)
        site.lose_primary()
        lines = [b""]
        while b"Server serving/n1 is DOWN" not in lines[-1]:
            lines.append(syslog.recv(4096))
    # A line of the level `emerg` would go to each terminal.
    assert {int(re.match(rb"<(\d+)>", line)[1]) % 8 for line in lines[1:]} <= {4, 5}


def test_it_starts_without_root_and_with_few_files_as_in_the_container(site):
    text = subprocess.check_output(
        ["sed", "-E", "-f", ROOT / "deploy/container/haproxy-names.sed", SHIPPED], text=True)
    assert text.count("server n2 n2:5432") == 6
    assert re.findall(r"bind \*:(\d+)", text) == ["7000", "5000", "5001"]
    site.start(re.sub(r" n(\d):", r" 10.0.0.\1:", text),
               before=("prlimit", "--nofile=1024", "setpriv", "--reuid=haproxy", "--regid=haproxy",
                       "--clear-groups", "--no-new-privs"))
    site.lose_primary()
    [login] = site.hold()
    site.set_primary("n2")
    assert answer(login) == "n2"
    log = site.dir / "haproxy.log"
    wait_for(lambda: "\nServer serving/n2 is UP" in log.read_text(), "the line in its output")
