"""The image and compose.yaml, with Podman: `make e2e-containers`.

It needs root and Debian's package servers, and the first build takes minutes, so `make check-all`
leaves it out. The base image comes from mmdebstrap. The images stay in build/containers, so that
the next run builds only what has changed. The containers run in a network that has no way out.
"""

import contextlib
import functools
import json
import os
import re
import shlex
import subprocess

import pytest
import yaml

import manual
import waiting
from lab import ROOT, clean_environment
from whole_machine import bootstrap, control_groups

FOLDER = ROOT / "build/containers"
BASE = "pgbaton-test-base"
PROJECT = "lab"
NAMES = ("n1", "n2", "n3")
PATIENCE = 180
wait_for = functools.partial(waiting.wait_for, seconds=PATIENCE, poll_seconds=0.3)
PRIMARY_PORT, REPLICA_PORT = 5000, 5001

# Podman's own limits may be higher than those that root has here. Not every machine has systemd,
# or controllers in its cgroup v2.
ENGINE = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
pids_limit = 0
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
volume_path = "/run/volumes"
"""
STORAGE = f"""
[storage]
driver = "overlay"
graphroot = "{FOLDER}/storage"
runroot = "/run/storage"
"""
# What Podman mounts, and its networks and volumes, end with these namespaces. It sees only cgroup
# v2, as on the machines of today, and only our group of it.
HOST = """
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
umount --recursive /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
ip link set lo up
echo ready
exec cat
"""


class Host:
    """A machine with Podman."""

    def __init__(self):
        FOLDER.mkdir(parents=True, exist_ok=True)
        (FOLDER / "containers.conf").write_text(ENGINE)
        (FOLDER / "storage.conf").write_text(STORAGE)
        self.environment = clean_environment() | {
            "CONTAINERS_CONF": f"{FOLDER}/containers.conf",
            "CONTAINERS_STORAGE_CONF": f"{FOLDER}/storage.conf",
            "BUILDAH_FORMAT": "docker", "BASE": BASE}
        self.group = control_groups() / f"pgbaton-containers-{os.getpid()}"
        self.group.mkdir()
        self.join = ["sh", "-ec", f'echo $$ >{self.group}/cgroup.procs; exec "$@"', "join"]
        self.process = subprocess.Popen(
            [*self.join, "unshare", "--cgroup", "--mount", "--net", "sh", "-ec", HOST],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline() == "ready\n", "the namespaces could not be made"

    def close(self):
        self.run("podman", "rm", "--all", "--force", "--volumes", "--time=0", check=False)
        self.run("podman", "volume", "rm", "--all", check=False)
        (self.group / "cgroup.kill").write_text("1")
        self.process.wait()
        wait_for(lambda: "populated 0" in (self.group / "cgroup.events").read_text(),
                 "end of Podman")
        for folder, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(folder)

    def run(self, *command, check=True, online=False, timeout=PATIENCE, **variables):
        done = subprocess.run(
            [*self.join, "nsenter", f"--target={self.process.pid}", "--cgroup", "--mount",
             *([] if online else ["--net"]), f"--wdns={ROOT}", *command],
            env=self.environment | variables, stdin=subprocess.DEVNULL, capture_output=True,
            text=True, timeout=timeout)
        assert not check or done.returncode == 0, \
            f"{command}: {done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done

    def compose(self, *arguments, **options):
        """podman-compose 1.0 ends with 0 whatever Podman does, and only prints its status."""
        done = self.run("podman-compose", f"--project-name={PROJECT}", *arguments, **options)
        assert not re.search(r"^exit code: [^0]", done.stdout, re.MULTILINE), \
            done.stdout + done.stderr
        return done.stdout

    def build(self):
        if self.run("podman", "image", "exists", BASE, check=False).returncode != 0:
            tar = FOLDER / "debian.tar"
            if not tar.exists():
                bootstrap(FOLDER / "new.tar", "bookworm")
                (FOLDER / "new.tar").rename(tar)
            self.run("podman", "import", "--change=ENV=PATH=/usr/sbin:/usr/bin:/sbin:/bin",
                     tar, BASE)
            tar.unlink()
        self.compose("--podman-build-args=--network=host --pull=never", "build",
                     online=True, timeout=3000)
        self.run("podman", "image", "prune", "--force", "--filter=until=24h")


class Cluster:
    def __init__(self, host):
        self.host = host
        self.rows = set()
        self.password = None

    def inside(self, name, *command, **options):
        return self.host.run(
            "podman", "exec", "--user=postgres", f"{PROJECT}_{name}_1", *command, **options)

    def podman(self, command, name, *options, **more):
        return self.host.run("podman", *command.split(), *options, f"{PROJECT}_{name}_1", **more)

    def inspect(self, name):
        return json.loads(self.podman("inspect", name).stdout)[0]

    def address(self, name):
        return self.inspect(name)["NetworkSettings"]["Networks"][f"{PROJECT}_default"]["IPAddress"]

    def log(self, name):
        done = self.podman("logs", name, check=False)
        return done.stdout + done.stderr

    def get(self, name, path):
        """Through the port that compose.yaml publishes. None without an answer."""
        done = self.host.run(
            "curl", "-fsS", "--max-time", "5", f"http://127.0.0.1:800{name[1]}{path}", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def whole(self):
        """Waits until commits wait for both replicas. Returns the primary, and then those."""
        def names():
            members = (self.get("n1", "/cluster") or {}).get("members", [])
            members.sort(key=lambda member: member["role"])
            states = [(member["role"], member.get("state")) for member in members]
            forecast = self.get("n1", "/forecast") or {}
            if states == [("leader", "running"), *[("quorum_standby", "streaming")] * 2] and \
                    forecast.get("nodes_may_fail") == 1:
                return [member["name"] for member in members]

        return wait_for(names, "whole cluster")

    def sql(self, query, port=PRIMARY_PORT, password=None):
        """Through HAProxy. None if it fails."""
        done = self.host.run(
            "psql", "-XqAt", f"host=127.0.0.1 port={port} user=postgres connect_timeout=5",
            "-c", query,
            check=False, PGPASSWORD=password or self.password)
        return done.stdout.strip() if done.returncode == 0 else None

    def write(self):
        """Waits until a row is acknowledged, and returns the address of the node that took it."""
        query = "INSERT INTO rows DEFAULT VALUES RETURNING id, host(inet_server_addr())"
        row, address = wait_for(lambda: self.sql(query), "write").split("|")
        assert row not in self.rows, "the row that had this number is lost"
        self.rows.add(row)
        return address

    def assert_all_rows(self):
        def rows(name):
            done = self.inside(name, "psql", "-XAtc", "SELECT id FROM rows", check=False)
            return set(done.stdout.split())

        self.write()
        for name in NAMES:
            wait_for(lambda: self.rows <= rows(name), f"rows on {name}")

    def processes(self, name):
        """The state and the program of each, by its number."""
        lines = self.inside(name, "ps", "-e", "-o", "pid=,stat=,comm=").stdout.splitlines()
        return {int(pid): (state, program) for pid, state, program, *_ in map(str.split, lines)}

    def postmaster(self, name):
        return self.inside(name, "head", "-n3", "pgdata/postmaster.pid").stdout

    def stopped_cleanly(self, name):
        """By what the volume has."""
        said = self.host.run("podman", "run", "--rm", "--network=none",
                             "-v", f"{PROJECT}_{name}:/var/lib/postgresql",
                             "pgbaton:pg15", "pg_controldata", "pgdata").stdout
        return re.search(r"cluster state: +shut down", said) is not None


@pytest.fixture(scope="module")
def host():
    with contextlib.closing(Host()) as host:
        host.build()
        yield host


@pytest.fixture(scope="module")
def first_cluster(host):
    cluster = Cluster(host)
    host.compose("up", "-d")
    try:
        cluster.whole()
    except AssertionError:
        print(*map(cluster.log, NAMES))
        raise
    settings = yaml.safe_load(cluster.inside("n1", "cat", "/passwords/passwords.yaml").stdout)
    cluster.password = settings["postgresql"]["authentication"]["superuser"]["password"]
    wait_for(lambda: cluster.sql("CREATE TABLE IF NOT EXISTS rows (id serial)") is not None,
             "table")
    return cluster


@pytest.fixture
def cluster(first_cluster):
    """Pytest shows the logs if the test fails."""
    yield first_cluster
    for name in (*NAMES, "haproxy"):
        print(f"--- {name}", *first_cluster.log(name).splitlines()[-60:], sep="\n")


def test_one_command_gives_a_cluster_without_root(cluster):
    primary, *replicas = cluster.whole()
    assert cluster.write() == cluster.address(primary)
    reader = wait_for(lambda: cluster.sql("SELECT host(inet_server_addr())", REPLICA_PORT), "read")
    assert reader in map(cluster.address, replicas)
    assert cluster.sql("SELECT 1", password="postgres") is None
    for name in (*NAMES, "haproxy"):
        users = cluster.podman("top", name).stdout.splitlines()[1:]
        assert users and not any(line.startswith("root") for line in users)
    for name in NAMES:
        assert cluster.processes(name)[1][1] == "pgbaton"
        wait_for(lambda: cluster.podman("healthcheck run", name, check=False).returncode == 0,
                 "health")
    assert cluster.inside("n1", "ls", "-A", "/passwords").stdout == "passwords.yaml\n"


def test_the_commands_of_the_page_work(cluster):
    lines = [line for line in manual.lines(manual.page("containers")) if " exec " in line]
    assert lines
    for line in lines:
        cluster.whole()
        cluster.host.compose("exec", "-T", *shlex.split(line)[3:])


def test_the_image_alone_names_the_settings_that_it_lacks_and_has_no_password(host):
    done = host.run("podman", "run", "--rm", "--network=none", "pgbaton:pg15", check=False)
    assert done.returncode == 1
    assert "raft.self_addr" in done.stderr and "raft.password" in done.stderr


def test_the_image_takes_its_settings_from_variables_and_has_a_health_check(host):
    """A node whose partners never come: it lives, and is not ready."""
    variables = {
        "NAME": "a", "SCOPE": "other", "RAFT_SELF_ADDR": "127.0.0.1:2222",
        "RAFT_PARTNER_ADDRS": "127.0.0.2:2223,127.0.0.3:2223", "RESTAPI_CONNECT_ADDRESS": "a:8008",
        "POSTGRESQL_CONNECT_ADDRESS": "a:5432", "RAFT_PASSWORD": os.urandom(16).hex(),
        "SUPERUSER_PASSWORD": os.urandom(16).hex(), "REPLICATION_PASSWORD": os.urandom(16).hex()}
    host.run("podman", "run", "-d", "--name=a", "--hostname=a", "--network=none",
             *(f"--env=PGBATON_{name}={value}" for name, value in variables.items()),
             "pgbaton:pg15")

    def is_healthy():
        return host.run("podman", "healthcheck", "run", "a", check=False).returncode == 0

    wait_for(is_healthy, "health")
    said = host.run("podman", "exec", "a", "curl", "-s", "127.0.0.1:8008/patroni").stdout
    assert json.loads(said)["patroni"]["scope"] == "other"
    host.run("podman", "exec", "a", "pkill", "-STOP", "-x", "pgbaton")
    assert not is_healthy()
    host.run("podman", "rm", "--force", "--volumes", "--time=0", "a")


def test_a_killed_primary_is_replaced_and_a_new_container_rejoins_at_a_new_address(cluster):
    old = cluster.whole()[0]
    address = cluster.write()
    cluster.inside(old, "touch", "same-volume")
    cluster.podman("rm", old, "--force", "--time=0")
    assert cluster.write() != address
    cluster.host.compose("up", "-d", old)
    assert cluster.address(old) != address
    assert cluster.whole()[0] != old
    cluster.inside(old, "rm", "same-volume")
    assert "action: clone" not in cluster.log(old)
    cluster.assert_all_rows()

    # The others and HAProxy have to find the new address.
    cluster.inside(old, "pgbatonctl", "switchover", "--candidate", old, "--force")
    assert cluster.whole()[0] == old
    assert cluster.write() == cluster.address(old)
    cluster.assert_all_rows()


def test_a_stopped_primary_hands_over(cluster):
    old = cluster.whole()[0]
    address = cluster.write()
    cluster.podman("stop", old, f"--time={PATIENCE}")
    assert cluster.inspect(old)["State"]["ExitCode"] == 0
    assert cluster.stopped_cleanly(old)
    assert cluster.write() != address
    container = cluster.inspect(old)["Id"]
    cluster.host.compose("up", "-d", "--force-recreate", old)
    assert cluster.inspect(old)["Id"] != container
    cluster.whole()
    cluster.assert_all_rows()


def test_a_killed_daemon_or_guard_ends_no_container_and_leaves_no_zombie(cluster):
    name = cluster.whole()[1]  # How soon the next daemon comes does not matter to a replica.
    started = cluster.inspect(name)["State"]["StartedAt"]

    def numbers(program):
        return {pid for pid, (_, runs) in cluster.processes(name).items() if runs == program} - {1}

    postmaster, daemon = cluster.postmaster(name), numbers("pgbaton")
    cluster.inside(name, "pkill", "-KILL", "-x", "pgbaton")
    wait_for(lambda: numbers("pgbaton") - daemon, "new daemon")
    wait_for(lambda: cluster.podman("healthcheck run", name, check=False).returncode == 0, "health")
    assert cluster.postmaster(name) == postmaster

    # The reaper is an orphan by now. It ends PostgreSQL, and process 1 has to collect it.
    servers, guards = numbers("postgres"), numbers("pgbaton-guard")
    cluster.inside(name, "kill", "-KILL", str(max(guards)))
    wait_for(lambda: not (servers | guards) & set(cluster.processes(name)),
             "end of the old processes")
    cluster.whole()
    cluster.assert_all_rows()
    assert cluster.inspect(name)["State"]["StartedAt"] == started


def test_a_container_that_is_stopped_in_a_pause_stops_its_postgresql_cleanly(cluster):
    primary, name, _ = cluster.whole()
    cluster.inside(primary, "pgbatonctl", "pause", "--wait")
    cluster.podman("stop", name, f"--time={PATIENCE}")
    assert cluster.stopped_cleanly(name)
    cluster.podman("start", name)
    cluster.inside(primary, "pgbatonctl", "resume")
    cluster.whole()


def test_a_node_without_its_volume_is_cloned(cluster):
    name = cluster.whole()[1]
    cluster.podman("rm", name, "--force", "--time=0")
    cluster.host.run("podman", "volume", "rm", f"{PROJECT}_{name}")
    cluster.host.compose("up", "-d", name)
    cluster.assert_all_rows()
    assert "action: clone" in cluster.log(name)
    cluster.whole()


def test_down_and_up_keep_all_rows_even_if_the_nodes_swap_their_addresses(cluster):
    def down(seconds):
        cluster.whole()
        cluster.write()
        cluster.host.compose("down", f"--timeout={seconds}")
        assert cluster.host.run("podman", "ps", "--all", "--quiet").stdout == ""
        # As Docker does. The next network hands out the same addresses.
        cluster.host.run("podman", "network", "rm", f"{PROJECT}_default")
        cluster.host.run("rm", "/run/containers/networks/ipam.db")

    down(PATIENCE)
    assert all(map(cluster.stopped_cleanly, NAMES))
    cluster.host.compose("up", "-d")
    cluster.whole()
    cluster.assert_all_rows()

    before = [cluster.address(name) for name in NAMES]
    down(0)
    order = ("n2", "n3", "n1")
    for name in (*order, "haproxy"):
        cluster.host.compose("up", "-d", name)
    assert [cluster.address(name) for name in order] == before
    cluster.whole()
    cluster.assert_all_rows()


def test_with_a_cgroup_the_primary_sits_out_a_silent_network(cluster):
    def guard(name):
        return cluster.get(name, "/state")["guard"]

    def state(name):
        return json.loads(
            cluster.inside(name, "curl", "-s", "127.0.0.1:8008/patroni").stdout)["state"]

    assert not guard(cluster.whole()[0])["can_freeze"]
    assert "PostgreSQL has no cgroup" in cluster.inside(
        "n1", "pgbatonctl", "check", check=False).stdout
    cluster.inside("n1", "pgbatonctl", "edit-config", "--force", "-s", f"retry_timeout={PATIENCE}")
    cluster.host.compose("down", f"--timeout={PATIENCE}")
    cluster.host.compose("up", "-d", "haproxy")  # It has to find nodes that come after it.
    cluster.host.compose(
        "-f", "compose.yaml", "-f", "deploy/container/suspension.yaml", "up", "-d", *NAMES)
    primary = cluster.whole()[0]
    assert guard(primary)["can_freeze"]
    assert re.search(r"FF +pgbaton-guard", cluster.inside(primary, "ps", "-eo", "cls,comm").stdout)
    assert "root" not in cluster.inside(primary, "ps", "-e", "-o", "user=").stdout
    postmaster = cluster.postmaster(primary)
    switch = cluster.host.run("podman", "network", "inspect", "--format={{.NetworkInterface}}",
                              f"{PROJECT}_default").stdout.strip()
    cluster.host.run("ip", "link", "set", switch, "down")
    wait_for(lambda: state(primary) == "suspended", "suspension")
    cluster.host.run("ip", "link", "set", switch, "up")
    assert cluster.whole()[0] == primary
    assert cluster.postmaster(primary) == postmaster
    cluster.assert_all_rows()


def test_down_with_volumes_leaves_nothing(cluster):
    cluster.host.compose("down", "--timeout=0", "-v")
    assert cluster.host.run("podman", "ps", "--all", "--quiet").stdout == ""
    assert cluster.host.run("podman", "volume", "ls", "--quiet").stdout == ""
