"""A lab: daemons, PostgreSQL and HAProxy on hosts of their own, clients, and faults.

    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        with lab.probe() as probe:
            lab.kill_postmaster(lab.primary())
            lab.wait_for(lambda: probe.wrote_since(mark), "writes again")
        lab.assert_nothing_lost(probe)

Lab is the shipped cluster (see shipped.py), and BareLab is a quicker one.

Other jobs may have the machine at any moment. So how long something takes decides no test: it waits
for a condition, and gives up after PATIENCE.
"""

import base64
import collections
import contextlib
import csv
import errno
import fnmatch
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys
import time
import urllib.request
import uuid

import psycopg2
import psycopg2.errors
import yaml

import deaths
import net
import shipped
from host import (BUILD, PATIENCE, POLL_SECONDS, POSTGRES_PROGRAMS, ROOT, SLOW_POLL_SECONDS,
                  clean_environment, environment_of_postgres, merge, own_by_postgres)
from probe import ANSWER_SECONDS
from waiting import Timeout, wait_for

CLUSTER = os.environ.get("CLUSTER") or "bare"
if CLUSTER not in ("bare", "shipped"):
    raise ValueError(f'CLUSTER is bare or shipped, not "{CLUSTER}"')

REST_PORT = 8008
POSTGRES_PORT = 5432
RAFT_PORT = 2380
WRITE_PORT = 5000  # of HAProxy
READ_PORT = 5001
STATS_PORT = 7000

SSL_REQUEST = struct.pack("!II", 8, 80877103)

USER = "postgres"
PASSWORD = "lab-superuser"
API_USER = "admin"
API_PASSWORD = "lab-api"

ASYNC = {"synchronous_mode": "off"}  # For `dcs`, if commits must not wait in any cluster.

# A bare cluster declines what a new cluster stores. Its tests ask for these by `dcs`.
BARE = ASYNC | {"strict_reads": False, "self_signed_tls": False}

TTL = 2.0  # seconds, of the shipped settings

# The kernel answers this early, even for a program that has no processor. So there is nobody, or
# something swallows the packets.
REACH_SECONDS = 1.5

# A daemon that lives answers a question by then; one that is stopped never does.
ANSWER_LATEST = 10.0

# `executed` is when the server did it, by the same clock; None if it was not acknowledged. The
# probe may read the answer much later.
Write = collections.namedtuple("Write", "sent answered outcome row host executed", defaults=[None])


def now():
    """The clock of the probes' logs."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def open_to_the_network(haproxy_file):
    """HAProxy's settings as for a proxy machine, which tests reach at its address."""
    ports = f"{WRITE_PORT}|{READ_PORT}|{STATS_PORT}"
    return re.sub(rf"bind 127\.0\.0\.1:(?=({ports})\n)", "bind *:", haproxy_file)


def dsn(host, port=POSTGRES_PORT):
    return f"host={host} port={port} user={USER} password={PASSWORD} dbname=postgres"


def files_below(folder, pattern="*"):
    """Of a folder that is in use. Path.rglob() fails if a folder below it vanishes meanwhile."""
    return sorted(pathlib.Path(parent, name) for parent, _, names in os.walk(folder)
                  for name in fnmatch.filter(names, pattern))


def said(line):
    """A line of a log without its time and its process."""
    return re.sub(r"^[-\d]+ [\d:.,]+ (UTC \[\d+\] )?", "", line)


def tail(path, lines=100):
    """The last lines, without those that one of the six before them said as well."""
    kept = collections.deque(maxlen=lines)
    before = collections.deque(maxlen=6)
    with contextlib.suppress(FileNotFoundError):
        for line in open(path, errors="replace"):
            if said(line) not in before:
                kept.append(line)
            before.append(said(line))
    return "".join(kept)


@contextlib.contextmanager
def full(folder):
    """Nothing more fits on the folder's volume until the end of the block."""
    filler = folder / "filler"
    try:
        with open(filler, "wb", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 16))
            except OSError as error:
                assert error.errno == errno.ENOSPC
        yield
    finally:
        filler.unlink(missing_ok=True)  # A power cut may have taken it.


def reigns(probes):
    """What was acknowledged, in the order in which it was executed, cut where the host changes."""
    writes = sorted((w for probe in probes for w in probe.acknowledged()), key=lambda w: w.executed)
    return [list(reign) for _, reign in itertools.groupby(writes, key=lambda w: w.host)]


def living(pid_file):
    """The pid in the first line of a file, None if there is no such process."""
    with contextlib.suppress(FileNotFoundError, IndexError, ValueError):
        pid = int(pid_file.read_text().split()[0])
        return pid if os.path.exists(f"/proc/{pid}") else None
    return None


class Node:
    """One machine: its files, and the daemon that runs on it (or does not)."""

    def __init__(self, name, address, root):
        self.name = name
        self.address = address
        self.dir = root / name
        self.settings_file = self.dir / "pgbaton.yaml"
        self.log = self.dir / "daemon.log"
        # A folder of PostgreSQL's user: the data directory comes and goes in it.
        self.home = self.dir / "postgres"
        self.data = self.home / "data"
        self.command = None  # The next start runs it with the settings file.
        self.daemon = None
        self.was_off = False  # The next start is the first one after a boot.
        self.home.mkdir(parents=True)
        self.raft = self.dir / "raft"
        self.raft.mkdir()

    def is_running(self):
        return self.daemon is not None and self.daemon.poll() is None

    def postmaster(self):
        """The pid, None if there is none."""
        return living(self.data / "postmaster.pid")

    def guard(self):
        """The pid, None if there is none."""
        return living(self.raft / "guard.sock.lock")

    def change_boot(self):
        """All hosts share the kernel's boot. So the note of a lone primary gets another boot's id."""
        note = self.raft / "alone"
        if note.is_symlink():
            _, moment = os.readlink(note).split()
            note.unlink()
            note.symlink_to(f"{uuid.uuid4()} {moment}")

    def read_settings(self):
        return yaml.safe_load(self.settings_file.read_text())

    def write_settings(self, settings):
        self.settings_file.touch(mode=0o600)
        self.settings_file.write_text(yaml.safe_dump(settings, sort_keys=False))

    def make_witness(self):
        self.change_settings({"witness": True, "postgresql": None, "bootstrap": None, "vip": None})

    def change_settings(self, change):
        """Merges into the settings file; the next start or reload reads it."""
        self.write_settings(merge(self.read_settings(), change))

    def settings(self, names_to_addresses, dcs):
        """Those of a bare cluster: the sample of conf/, with what differs in a lab."""
        settings = yaml.safe_load((ROOT / "conf/n1.yaml").read_text())
        subnet = net.SUBNET + "0/24"
        settings["name"] = self.name
        settings["restapi"] = {
            "listen": f"0.0.0.0:{REST_PORT}",
            "connect_address": f"{self.address}:{REST_PORT}",
            "authentication": {"username": API_USER, "password": API_PASSWORD},
        }
        settings["raft"] = {
            "self_addr": f"{self.address}:{RAFT_PORT}",
            "partner_addrs": [
                f"{address}:{RAFT_PORT}"
                for name, address in names_to_addresses.items()
                if name != self.name
            ],
            "data_dir": str(self.raft),
            "password": "lab-raft-password-of-some-length",
        }
        settings["bootstrap"]["dcs"] = merge(settings["bootstrap"]["dcs"] | BARE, dcs)
        settings["bootstrap"]["pg_hba"] = [
            f"host replication replicator {subnet} scram-sha-256",
            f"host all all {subnet} scram-sha-256",
        ]
        settings["postgresql"] |= {
            "listen": f"0.0.0.0:{POSTGRES_PORT}",
            "connect_address": f"{self.address}:{POSTGRES_PORT}",
            "data_dir": str(self.data),
            "bin_dir": str(POSTGRES_PROGRAMS),
            # The hosts share a file system, so the usual folder is not theirs alone.
            "parameters": {"unix_socket_directories": str(self.home), "shared_buffers": "16MB"},
        }
        settings["postgresql"]["authentication"] = {
            "superuser": {"username": USER, "password": PASSWORD},
            "replication": {"username": "replicator", "password": "lab-replication"},
        }
        settings["watchdog"] = {"mode": "off"}  # The device is the whole machine's.
        return settings


class Probe:
    """A running probe.py. Stopped at the end of its `with` block; its log stays readable."""

    def __init__(self, lab, writer, where, addresses):
        self.writer = writer
        self.log = lab.dir / f"{writer}.log"
        self.log.touch()
        self.stopped = None
        self._writes = []
        self._read_bytes = 0
        self.process = lab.net.popen(
            where,
            [
                *(sys.executable, str(pathlib.Path(__file__).with_name("probe.py"))),
                *(str(self.log), writer, *(dsn(address) for address in addresses)),
            ],
            stderr=open(lab.dir / f"{writer}.err", "w"),
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        if self.stopped is None:
            self.stopped = now()
            self.process.kill()
            self.process.wait()

    def writes(self):
        """What the log says up to now, oldest first."""
        with self.log.open("rb") as log:
            log.seek(self._read_bytes)
            lines = log.read().split(b"\n")[:-1]  # The last line may be half written.
        for line in lines:
            sent, answered, outcome, row, host, *executed = line.decode().split()
            times = [float(time) for time in executed]
            self._writes.append(Write(float(sent), float(answered), outcome, int(row), host, *times))
            self._read_bytes += len(line) + 1
        return list(self._writes)

    def acknowledged(self, host=None):
        return [w for w in self.writes() if w.outcome == "ok" and host in (None, w.host)]

    def wrote_since(self, moment, host=None):
        """Has a write that was sent after `moment` been acknowledged?"""
        newest = (w for w in reversed(self.writes()) if w.outcome == "ok" and host in (None, w.host))
        last = next(newest, None)
        return last is not None and last.sent > moment

    def assert_unbroken(self):
        """No server has refused a write or ended the session. It may have been slow to answer."""
        broken = [
            w for w in self.writes() if w.outcome != "ok" and w.answered - w.sent < ANSWER_SECONDS
        ]
        assert not broken, f"disturbed: {broken[:5]}"

    def longest_gap(self):
        """Seconds between two acknowledged writes, or from the last one to the end."""
        times = [w.answered for w in self.acknowledged()]
        assert times, f"{self.writer} never wrote anything"
        times.append(self.stopped or now())
        return max(after - before for before, after in zip(times, times[1:]))


class Lab:
    """Nodes n1, n2, ... and a client on one network, with the settings that `setup` writes.

    `dcs` is merged into bootstrap.dcs. `daemon` is the command that is given a settings file; a
    node can get another one (`node.command`).
    `volumes` are folders of each node ("raft", "postgres") that get a volume of their own, and
    its size in MiB.
    `outsiders` are nodes that know the others and are not known to them, nor to this class until
    admit() or from dismiss() on: what is said of "all nodes" does not mean them.
    """

    current = None  # The one that is open, for the report of a test that failed.
    # What the daemons have freed is overwritten, so that its use shows.
    environment = {"MALLOC_PERTURB_": "165"}

    primary_checks = 0

    is_shipped = True
    repository = None  # Of the backups.
    tls = None  # The context with which the lab verifies the HTTPS of its nodes.

    def __init__(
        self,
        names=("n1", "n2", "n3"),
        dcs=None,
        outsiders=(),
        daemon=(str(BUILD / "pgbaton"),),
        volumes=None,
    ):
        if self.is_shipped:
            shipped.settings_of_setup()  # This may skip the test, so nothing exists yet.
        self.volumes = volumes or {}
        self.net = net.Net([*names, *outsiders])
        self.dir = pathlib.Path(net.make_dir())
        self.nodes = self._make_nodes(names)
        self.outsiders = self._make_nodes(outsiders)
        self.probes = []
        self.is_broken = False
        self._configure(daemon, dcs or {})

    def _configure(self, daemon, dcs):
        addresses = {name: node.address for name, node in self.nodes.items()}
        for node in self.all_nodes():
            node.command = daemon
            node.write_settings(node.settings(addresses, dcs))
        if self.is_shipped:
            shipped.equip(self, dcs)

    def _make_nodes(self, names):
        nodes = {name: Node(name, self.net.addresses[name], self.dir) for name in names}
        for node in nodes.values():
            for folder, mebibytes in self.volumes.items():
                net.mount_memory(node.dir / folder, mebibytes)
            own_by_postgres(node.home)
        return nodes

    def __enter__(self):
        Lab.current = self
        return self

    def __exit__(self, failure, *_):
        # A lab of a single test is gone before pytest reports. It shows what the test has printed.
        for name, lines in self.logs() if failure else []:
            print(f"--- {name} ---\n{lines}")
        self.close()

    def close(self):
        Lab.current = None
        deaths.forget(self.dir)
        self.net.close()
        for node in self.all_nodes():
            if node.daemon is not None:
                node.daemon.wait()
        if "PGBATON_KEEP" not in os.environ:
            net.remove_dir(self.dir)

    def logs(self):
        """(name, last lines) of every log, for the report of a test that failed."""
        return [(str(path.relative_to(self.dir)), tail(path)) for path in self._log_files()]

    def _log_files(self):
        return [path for path in files_below(self.dir, "*.log") if not self._is_probe(path)]

    def _is_probe(self, path):
        return any(probe.log == path for probe in self.probes)

    def node(self, name):
        """Also one that is an outsider."""
        return self.nodes.get(name) or self.outsiders[name]

    def all_nodes(self):
        return [*self.nodes.values(), *self.outsiders.values()]

    # --- Daemons ---

    def start(self, *names):
        """Starts the daemons that do not run: all of them, or those named."""
        for name in names or self.nodes:
            node = self.node(name)
            if not node.is_running():
                if node.was_off:
                    node.change_boot()
                node.was_off = False
                node.daemon = self.net.popen(
                    name,
                    [*node.command, str(node.settings_file)],
                    cwd=node.dir,
                    env=clean_environment() | self.environment,
                    stdin=subprocess.DEVNULL,
                    stdout=open(node.log, "a"),
                    stderr=subprocess.STDOUT,
                )
                deaths.watch(node.log, node.daemon.poll)

    def boot(self, *names):
        """Starts daemons that were stopped, as after a boot of their machines."""
        for name in names:
            assert not self.node(name).is_running()
            self.node(name).was_off = True
        self.start(*names)

    def admit(self, name):
        """From now on the outsider is one of the nodes."""
        self.nodes[name] = self.outsiders.pop(name)

    def dismiss(self, name):
        """From now on the node is an outsider."""
        self.outsiders[name] = self.nodes.pop(name)

    def signal_daemon(self, name, number):
        self.nodes[name].daemon.send_signal(number)

    def kill_daemon(self, name):
        """SIGKILL to the daemon alone: its guard and PostgreSQL stay."""
        daemon = self.nodes[name].daemon
        daemon.kill()
        daemon.wait()

    def stop_daemon(self, name):
        """An orderly end, of PostgreSQL too."""
        self.signal_daemon(name, signal.SIGTERM)
        assert self.nodes[name].daemon.wait(timeout=PATIENCE) == 0

    def kill_postmaster(self, name):
        os.kill(self.nodes[name].postmaster(), signal.SIGKILL)

    def kill_node(self, name):
        """A power cut: SIGKILL to daemon, guard and every process of PostgreSQL; probes live on."""
        with self._losing_its_address(name) if self.is_shipped else contextlib.nullcontext():
            self.net.kill_all(name, spare=[probe.process.pid for probe in self.probes])
        self.node(name).daemon.wait()
        self.node(name).was_off = True

    def kill_all_nodes(self):
        """A power cut of all at once.

        All stand still first, because on a busy machine the death of one node may take so long
        that the others fail over.
        """
        self.net.stop_all(self.nodes, spare=[probe.process.pid for probe in self.probes])
        for name in self.nodes:
            self.kill_node(name)

    @contextlib.contextmanager
    def _losing_its_address(self, name):
        """The kernel outlives a power cut. It would keep the address, and close its connections."""
        there = ("ip", "netns", "exec", self.net.prefix + name)
        rule = ("OUTPUT", "-s", shipped.NETWORK_OF_VIPS, "-j", "DROP")
        net.run(*there, "iptables", "-w", "-I", *rule)
        yield
        net.run(*there, "ip", "addr", "flush", "to", shipped.NETWORK_OF_VIPS)
        net.run(*there, "iptables", "-w", "-D", *rule)

    def recover(self):
        """Ends every fault, and waits until the cluster is whole again.

        Fails at once if it was not so before: the tests that follow need not wait as well.
        """
        if self.is_broken:
            raise Timeout("the cluster has not become whole after an earlier test")
        self.is_broken = True
        self.net.heal()
        self.start()
        self.wait_until_healthy()
        self.is_broken = False

    # --- What the cluster says ---

    def http(self, name, timeout=PATIENCE):
        """A connection from the client to the API of a node, with TLS if the cluster has it."""
        address = self.node(name).address
        connection = http.client.HTTPConnection(address, REST_PORT, timeout=REACH_SECONDS)
        with self.net.inside("client"):
            connection.connect()
        connection.sock.settimeout(timeout)
        if self.tls:
            connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=address)
        return connection

    def url(self, name):
        return f"{'https' if self.tls else 'http'}://{self.node(name).address}:{REST_PORT}"

    def rest(self, name, path, method="GET", body=None, timeout=PATIENCE, auth=True):
        """(status, body) of a call from the client; JSON is parsed. OSError if nobody answers.

        `timeout` is that of the answer, once somebody has taken the connection.
        """
        headers = {}
        if auth and (method not in ("GET", "HEAD", "OPTIONS") or path == "/config"):
            token = base64.b64encode(f"{API_USER}:{API_PASSWORD}".encode()).decode()
            headers["Authorization"] = f"Basic {token}"
        with contextlib.closing(self.http(name, timeout)) as connection:
            data = json.dumps(body) if body is not None else None
            connection.request(method, path, data, headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        with contextlib.suppress(ValueError):
            return answer.status, json.loads(text)
        return answer.status, text

    def ask(self, name, path, body):
        """Asks for something that takes longer than anybody waits here."""
        with contextlib.suppress(TimeoutError):
            self.rest(name, path, "POST", body, timeout=0.5)

    def status(self, name, path, method="GET"):
        """The status code, None if the node does not answer.

        Tests ask this all the time, and http.client would need more time than the daemon.
        """
        with self.net.inside("client"):
            connection = socket.socket()
        with connection, contextlib.suppress(OSError):
            connection.settimeout(REACH_SECONDS)
            connection.connect((self.node(name).address, REST_PORT))
            connection.settimeout(ANSWER_LATEST)
            connection.sendall(f"{method} {path} HTTP/1.0\r\n\r\n".encode())
            with connection.makefile("rb") as answer:
                found = re.match(rb"HTTP/1\.[01] (\d{3}) ", answer.read())
            return int(found[1]) if found else None
        return None

    def primary(self):
        """The node that says it is the primary, None if there is none. Two are a failure.

        This is one look. With synchronous commits a primary says no while its rounds are late by a
        third of `ttl`, so take wait_for_primary() there.
        """
        self.primary_checks += 1
        found = [name for name in self.nodes if self.status(name, "/primary") == 200]
        if len(found) > 1:
            # The first ones may have handed over before the last one was asked.
            last = found.pop()
            found = [name for name in found if self.status(name, "/primary") == 200] + [last]
        assert len(found) < 2, f"several primaries: {found}"
        return found[0] if found else None

    def members(self):
        """Name to member of GET /cluster, as the first node that answers sees it."""
        views = map(self.members_seen_by, self.nodes)
        return next((view for view in views if view is not None), {})

    def members_seen_by(self, name):
        """The same as this node sees it, None if it does not answer."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            status, cluster = self.rest(name, "/cluster", timeout=ANSWER_LATEST)
            if status == 200:
                return {member["name"]: member for member in cluster["members"]}
        return None

    def state(self, name):
        """GET /state of a node, None if it does not answer."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            return self.rest(name, "/state", timeout=ANSWER_LATEST)[1]
        return None

    def voters(self):
        """The names of the members that count in a majority, as the primary sees them."""
        return {m["name"] for m in self._state_of_the_primary()["members"] if m["voter"]}

    def epoch(self):
        return self._state_of_the_primary()["epoch"]["number"]

    def _state_of_the_primary(self):
        return self.wait_for(lambda: (name := self.primary()) and self.state(name), "a primary")

    def wait_until_applied(self):
        """Until all nodes have applied what the primary has, such as a change of the settings."""
        index = self._state_of_the_primary()["raft"]["applied_index"]

        def has_applied(name):
            return (state := self.state(name)) and state["raft"]["applied_index"] >= index

        self.wait_for(lambda: all(map(has_applied, self.nodes)), f"entry {index} everywhere")

    def wait_until_replicated(self, standbys=None, replayed=False):
        """Until the standbys have on their disks what the primary has written up to now.

        `standbys` is their number, if not all other nodes are. With `replayed`, their queries see
        it too. Returns a moment: whatever was acknowledged before it, no failover loses.
        """
        primary = self.wait_for_primary()
        moment = now()
        lsn = self.sql(primary, "SELECT pg_current_wal_lsn()")[0][0]
        position = "least(flush_lsn, replay_lsn)" if replayed else "flush_lsn"
        query = f"SELECT count(*) FROM pg_stat_replication WHERE {position} >= %s"
        others = standbys or len(self.nodes) - 1
        self.wait_for(lambda: self.sql(primary, query, lsn) == [(others,)], f"{lsn} everywhere")
        return moment

    def wait_until_archived(self):
        """Until no whole segment waits for the archive. Before that, a crashed primary stays."""
        waiting = "SELECT name FROM pg_ls_archive_statusdir() WHERE name ~ '[.]ready$'"
        if self.repository:
            self.wait_for(self.repository.backups, "the first backup")
            self.wait_for(lambda: not self.sql(None, waiting), "the archiver")

    def timeline(self, name):
        return self.rest(name, "/patroni")[1].get("timeline")

    def is_healthy(self):
        """One primary, and every other member streams from it on its timeline."""
        primary = self.primary()
        members = self.members() if primary else {}
        return (
            set(members) == set(self.nodes)
            and self._all_follow(members, primary)
            # Tests send it their requests, and it may hear of a replica later than the first node.
            and self._all_follow(self.members_seen_by(primary) or {}, primary)
            # HTTP says what a member reported last; the health check, what it is now.
            and all(self._passes(n, "/replica") for n in members if n != primary)
        )

    def _passes(self, replica, check):
        """One that may have wrong rows fails the checks for reads, so its own view tells."""
        if self.status(replica, check) == 200:
            return True
        own = (self.members_seen_by(replica) or {}).get(replica, {})
        problem = own.get("problem", "")
        return (any(words in problem for words in ("incorrect rows", "damaged pages"))
                and self.status(replica, "/readiness") == 200
                and (check == "/replica" or own["role"] == "quorum_standby"))

    def _all_follow(self, members, primary):
        return (
            members.keys() >= self.nodes.keys()
            and members[primary]["role"] == "leader"
            and all(self._streams(members[n], members[primary]) for n in self.nodes if n != primary)
        )

    @staticmethod
    def _streams(member, leader):
        return member["state"] == "streaming" and member.get("timeline") == leader.get("timeline")

    def wait_until_healthy(self):
        self.wait_for(self.is_healthy, "a primary and all others streaming")
        if self.is_shipped:
            self.wait_for(self._has_its_quorum, "commits that wait for the replicas")

    def _has_its_quorum(self):
        """With `quorum` a replica that streams may take over only when commits wait for it."""
        if not (primary := self.primary()) or not (members := self.members_seen_by(primary)):
            return False
        config = self.rest(primary, "/config")[1]
        if (config.get("synchronous_mode") != "quorum" or config.get("pause")
                or "synchronous_cross_site" in config):
            return True
        return all(self._passes(name, "/quorum") for name in self.nodes
                   if name != primary and not members.get(name, {}).get("tags"))

    def wait_until_synchronous(self):
        """With `quorum`: commits wait for all replicas. Before that, none of them may take over."""
        self.wait_until_healthy()
        self.wait_for(
            lambda: all(self._passes(name, "/quorum") for name in self.replicas()),
            "synchronous standbys",
        )

    def make_asynchronous(self):
        """For a test that needs commits which no replica has. A bare cluster begins so."""
        if self.is_shipped:
            self.patch_config(ASYNC)
            self.wait_for(lambda: self.sql(None, "SHOW synchronous_standby_names") == [("",)],
                          "asynchronous commits")
            self.wait_until_applied()

    def wait_for_primary(self):
        return self.wait_for(self.primary, "a primary")

    def wait_for_another_primary(self, old):
        """The node that is the primary once it is not `old` any more."""
        return self.wait_for(
            lambda: (found := self.primary()) not in (None, old) and found,
            f"a primary other than {old}",
        )

    def patch_config(self, change):
        status, answer = self.rest(self.wait_for_primary(), "/config", "PATCH", change)
        assert status == 200, answer

    def replicas(self):
        """It waits for a primary. Without one, every node would pass for a replica."""
        primary = self.wait_for_primary()
        return [name for name in self.nodes if name != primary]

    def wait_for(self, condition, what):
        """A condition that calls primary() also checks that there are not two, so it keeps its pace."""
        checks = self.primary_checks
        return wait_for(condition, what, state=lambda: f"members: {self.members()}",
                        keeps_pace=lambda: self.primary_checks != checks)

    def wait_while(self, condition, seconds, what):
        """The condition must hold all the time."""
        end = time.monotonic() + seconds
        while not deaths.unless_dead(lambda: time.monotonic() >= end, what):
            assert condition(), f"{what}; members: {self.members()}"
            time.sleep(POLL_SECONDS)

    def ctl(self, *arguments, check=True, on=None, typed=None):
        """pgbatonctl on the client with the settings of some node, or `on` a node with its own.

        `check`: it must succeed. `typed` are the answers to its questions.
        """
        host, command = self._ctl_command(on)
        process = self.net.popen(
            host,
            [*command, *arguments],
            env=clean_environment(),
            stdin=subprocess.DEVNULL if typed is None else subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        out, err = process.communicate(typed, timeout=PATIENCE)
        assert not check or process.returncode == 0, f"ctl {arguments}: {out}{err}"
        return subprocess.CompletedProcess(arguments, process.returncode, out, err)

    def _ctl_command(self, on):
        settings = self.node(on or next(iter(self.nodes))).settings_file
        return on or "client", [str(BUILD / "pgbatonctl"), "-c", str(settings)]

    def start_by_hand(self, name, *command):
        """A command on the host of a node, as PostgreSQL's user types it."""
        node = self.nodes[name]
        return self.net.popen(
            name,
            ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
             *map(str, command)],
            cwd=node.home,
            env=environment_of_postgres() | {"PGPASSWORD": "lab-replication"},
            stdin=subprocess.DEVNULL,
            stdout=open(node.dir / "by_hand.log", "a"),
            stderr=subprocess.STDOUT,
        )

    def pg_ctl(self, name, *arguments):
        """As typed; it may fail, for the daemon acts at the same time."""
        node = self.nodes[name]
        log = node.home / "by_hand.log"  # Else the server would hold the file of the lab.
        program = POSTGRES_PROGRAMS / "pg_ctl"
        command = (program, "-D", node.data, "-l", log, "-t", "5", *arguments)
        self.start_by_hand(name, *command).wait(60)

    def run_program(self, name, program, *arguments):
        """One of PostgreSQL's programs, to its end; it must succeed."""
        log = self.nodes[name].dir / "by_hand.log"
        code = self.start_by_hand(name, POSTGRES_PROGRAMS / program, *arguments).wait(PATIENCE)
        assert code == 0, (program, log.read_text())

    # --- SQL ---

    def socket_to_postgresql(self, name):
        """From the client, and ready for the first message of a login."""
        address = self.node(name).address
        with self.net.inside("client"):
            plain = socket.create_connection((address, POSTGRES_PORT), PATIENCE)
        if not self.tls:
            return plain
        plain.sendall(SSL_REQUEST)
        assert plain.recv(1) == b"S"
        return self.tls.wrap_socket(plain, server_hostname=address)

    def connect(self, target, where="client", patience=10):
        """A connection from `where` to a node, or to whatever a connection string says.

        None waits for the primary. primary() returns None until a new primary has applied that it
        serves, and while its rounds are late on a busy machine.
        """
        target = target or self.wait_for_primary()
        node = self.nodes.get(target)
        with self.net.inside(where):
            connection = psycopg2.connect(
                dsn(node.address) if node else target, connect_timeout=patience
            )
        connection.autocommit = True
        return connection

    def sql(self, target, query, *values, where="client"):
        """The rows of a query; [] if it returns none."""
        with contextlib.closing(self.connect(target, where)) as connection:
            with connection.cursor() as cursor:
                cursor.execute(query, values or None)
                return cursor.fetchall() if cursor.description else []

    def try_sql(self, target, query, *values, where="client"):
        """The same, None if there is no connection, it breaks, or a table is not there yet."""
        with contextlib.suppress(psycopg2.OperationalError, psycopg2.errors.UndefinedTable):
            return self.sql(target, query, *values, where=where)
        return None

    # --- Clients ---

    def probe(self, where="client", nodes=None, wait=True):
        """Starts to write from `where` to the primary among `nodes` (all).

        `wait`: it has written. Else there may be no primary among them yet.
        """
        self.sql(
            self.wait_for_primary(),
            "CREATE TABLE IF NOT EXISTS probe (writer text, id bigint, PRIMARY KEY (writer, id))",
        )
        addresses = [self.nodes[name].address for name in nodes or self.nodes]
        probe = Probe(self, f"probe{len(self.probes) + 1}", where, addresses)
        self.probes.append(probe)
        if wait:
            self.wait_for(probe.acknowledged, f"the first write of {probe.writer}")
        return probe

    def lost(self, probe):
        """The acknowledged writes that the primary lacks. A row that nobody sent is a failure."""
        writes = probe.writes()
        # The probe may have been stopped after it sent a row and before it logged it.
        possible = {w.row for w in writes if w.outcome != "refused"} | {writes[-1].row + 1}
        primary = self.wait_for_primary()
        rows = self.sql(primary, "SELECT id FROM probe WHERE writer = %s", probe.writer)
        present = {row for row, in rows}
        assert present <= possible, f"never sent: {sorted(present - possible)[:20]}"
        return [w for w in writes if w.outcome == "ok" and w.row not in present]

    def assert_nothing_lost(self, probe):
        """Every acknowledged row is on the primary, and none that was never sent or refused."""
        lost = self.lost(probe)
        assert not lost, f"lost: {[w.row for w in lost[:20]]}"

    def assert_only_tail_lost(self, probe, old, safe):
        """What asynchronous replication may lose when the primary `old` is gone.

        Only rows that `old` itself acknowledged, only its last ones without a hole, and none
        from before `safe`, when the standbys had them. Returns how many they are.
        """
        host = self.nodes[old].address
        lost = self.lost(probe)
        elsewhere = [w for w in lost if w.host != host]
        assert not elsewhere, f"lost, acknowledged by another node: {elsewhere[:5]}"
        early = [w for w in lost if w.answered < safe]
        assert not early, f"lost, although all standbys had them: {early[:5]}"
        tail = probe.acknowledged(host)[-len(lost) :] if lost else []
        assert lost == tail, f"lost from the middle: {[w for w in lost if w not in tail][:5]}"
        return len(lost)

    def assert_one_writer_at_a_time(self, probes, epoch_before):
        """There is another host only after another grant; two that serve at once would alternate."""
        hosts = [reign[0].host for reign in reigns(probes)]
        grants = self.epoch() - epoch_before
        assert len(hosts) - 1 <= grants, f"{hosts} under {grants} new grants"

    def assert_only_tails_lost(self, probe, safe):
        """What is lost is the end of a reign, and from after `safe`. Returns how many rows."""
        lost = {w.row for w in self.lost(probe)}
        for reign in reigns([probe]):
            gone = [w.row in lost for w in reign]
            assert gone == sorted(gone), f"lost from the middle of a reign: {sorted(lost)[:20]}"
            early = [w for w in reign if w.row in lost and w.answered < safe]
            assert not early, f"lost, although all standbys had them: {early[:5]}"
        return len(lost)

    def assert_no_overlap(self, inside, probe, old):
        """`old`, seen by `inside`, acknowledged its last write before another node its first."""
        host = self.nodes[old].address
        last = inside.acknowledged(host)[-1].executed
        first = next(w for w in probe.acknowledged() if w.host != host)
        # The answer of the first write, not its sending: until then nothing is promised.
        assert last < first.answered, f"two writers for {last - first.answered:.3f} s"

    @staticmethod
    def assert_ended_with_its_lease(probe, gone, ttl=TTL):
        """The server executed nothing later than one lease after `gone`."""
        late = probe.acknowledged()[-1].executed - gone - ttl
        assert late < 0, f"it wrote for {late:.3f} s after the end of its lease"

    @contextlib.contextmanager
    def undisturbed(self):
        """Whatever happens in the block costs the primary nothing, and no row."""
        primary = self.wait_for_primary()
        epoch = self.epoch()
        postmaster = self.nodes[primary].postmaster()
        with self.probe() as probe:
            yield primary
            done = now()
            self.wait_for(lambda: probe.wrote_since(done), "writes all the time")
        assert (self.wait_for_primary(), self.epoch()) == (primary, epoch)
        assert self.nodes[primary].postmaster() == postmaster
        probe.assert_unbroken()
        self.assert_nothing_lost(probe)

    @contextlib.contextmanager
    def running(self, host, command, **options):
        """A command and its children, killed at the end of the block."""
        process = self.net.popen(host, command, **options)
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    @contextlib.contextmanager
    def pgbench(self, clients=4):
        """Load through HAProxy's write port for as long as the block lasts."""
        host = self.net.addresses["client"]
        target = f"host={host} port={WRITE_PORT} user={USER} dbname=postgres"
        environment = {**clean_environment(), "PGPASSWORD": PASSWORD}
        program = POSTGRES_PROGRAMS / "pgbench"
        with self.net.inside("client"):
            subprocess.run(
                [program, "--initialize", "--quiet", target],
                env=environment, check=True, capture_output=True, timeout=PATIENCE,
            )
        # It ends when a connection breaks, so it is started again and again.
        loop = f"while :; do {program} -n -c {clients} -T 3600 '{target}'; sleep 0.05; done"
        with self.running(
            "client", ["sh", "-c", loop], env=environment,
            stdout=subprocess.DEVNULL, stderr=open(self.dir / "pgbench.log", "a"),
        ):
            yield

    @contextlib.contextmanager
    def haproxy(self, primary_check="/primary", replica_check="/replica?"):
        """HAProxy on the client, with the shipped settings, until the end of the block."""
        text = open_to_the_network((ROOT / "conf/haproxy.cfg").read_text())
        text = re.sub(r"10\.0\.0\.(?=\d+:)", net.SUBNET, text)
        text = text.replace(" /primary?", f" {primary_check}?")
        text = text.replace("uri-lf /replica?", f"uri-lf {replica_check}")
        text = re.sub(r" *server n3 .*\n", self._servers_from_the_third_on, text)
        settings = self.dir / "haproxy.cfg"
        settings.write_text(text)
        with self.running(
            "client", ["haproxy", "-db", "-f", str(settings)],
            stdout=open(self.dir / "haproxy.log", "a"), stderr=subprocess.STDOUT,
        ):
            # Until it has asked, it takes every server for a good one.
            self.wait_for(self._haproxy_has_checked, "HAProxy's first checks")
            yield

    def _servers_from_the_third_on(self, line):
        nodes = list(self.nodes.values())[2:]
        names = [line[0].replace("n3", node.name) for node in nodes]
        return "".join(n.replace(f"{net.SUBNET}3", node.address) for n, node in zip(names, nodes))

    def _haproxy_has_checked(self):
        address = self.net.addresses["client"]
        with self.net.inside("client"), contextlib.suppress(OSError):
            with urllib.request.urlopen(f"http://{address}:{STATS_PORT}/;csv", timeout=1) as answer:
                lines = answer.read().decode().lstrip("# ").splitlines()
            checks = [row["check_status"] for row in csv.DictReader(lines)]
            return any(checks) and not any("INI" in check for check in checks)
        return False


class BareLab(Lab):
    """A quicker cluster, without quorum, floating address, TLS, backups, tuning and `copy_log`.

    CLUSTER=shipped in the environment makes it the shipped one.
    """

    is_shipped = CLUSTER == "shipped"

    def start(self, *names):
        for name in (names or self.nodes) if self.is_shipped else ():
            shipped.fit_to_a_bare_test(self, self.node(name))
        super().start(*names)


class AlwaysBareLab(Lab):
    """For older releases, Patroni, a stand-in for the daemon, and tests that add a part later."""

    is_shipped = False
