"""The Debian package on three machines with systemd, as docs/install.md tells people to use it.

`make e2e-install` runs this. It takes minutes, so `make check-all` does not.
"""

import contextlib
import csv
import json
import os
import pathlib
import re
import subprocess
import urllib.request
from concurrent import futures

import pytest

import net
from release import NEWEST
from whole_machine import Machine, make_debian

ROOT = pathlib.Path(__file__).parents[3]
PACKAGES = ROOT / "build/deb"
SUITE = "bookworm"  # The samples name its PostgreSQL.
EXAMPLES = "/usr/share/doc/pgbaton/examples"
SETTINGS = "/etc/pgbaton/pgbaton.yaml"
DATA = "/var/lib/postgresql/15/demo"
NAMES = ("n1", "n2", "n3")
MORE = "needrestart pgbackrest python3-apt rpm"  # Packages that some machines get.


def find_package(folder):
    [path] = folder.glob("pgbaton_*.deb")
    return path


def debian():
    """Made once; again if the package needs something else."""
    folder = ROOT / f"build/debian/{SUITE}"
    package = find_package(PACKAGES)
    needs = subprocess.run(["dpkg-deb", "-f", package, "Depends", "Recommends"],
                           capture_output=True, text=True, check=True).stdout + MORE
    made_for = folder.with_suffix(".needs")
    if not made_for.exists() or made_for.read_text() != needs:
        subprocess.run(["rm", "-rf", folder], check=True)
        folder.parent.mkdir(parents=True, exist_ok=True)
        make_debian(folder, SUITE, package, MORE)
        made_for.write_text(needs)
    return folder


class Cluster:
    def __init__(self, network, folder):
        self.net, self.folder = network, folder
        self.machines = {}
        (folder / "backup").mkdir()

    def add(self, name):
        self.machines[name] = Machine(self.net, name, debian(), self.folder / name, self.folder / "backup")
        return self[name]

    def __getitem__(self, name):
        return self.machines[name]

    def members(self):
        for machine in self.machines.values():
            with contextlib.suppress(json.JSONDecodeError):
                return {m["Member"]: m for m in json.loads(
                    machine.run("pgbatonctl", "list", "-f", "json", ok=None))}
        return {}

    def is_healthy(self, count=3):
        states = sorted(member["State"] for member in self.members().values())
        return states.count("running") == 1 and states.count("streaming") == count - 1

    def primary(self):
        return next(name for name, m in self.members().items() if m["Role"] == "Leader")

    def wait_until_healthy(self, count=3):
        self["n1"].wait_for(lambda: self.is_healthy(count), 60, f"cluster of {count}")


@contextlib.contextmanager
def new_machines(folder, names=NAMES, room=(*NAMES, "n4")):
    """The network has an address for each name of `room`."""
    cluster = Cluster(net.Net(room), folder)
    try:
        for name in names:
            cluster.add(name)
        yield cluster
    finally:
        for machine in cluster.machines.values():
            machine.stop()
        cluster.net.close()


@pytest.fixture(name="cluster", scope="module")
def make_cluster(tmp_path_factory):
    with new_machines(tmp_path_factory.mktemp("machines")) as cluster:
        yield cluster


def install(machine, path):
    (pathlib.Path(f"/proc/{machine.init}/root/packages") / path.name).write_bytes(path.read_bytes())
    return machine.run("apt-get", "install", "--yes", f"/packages/{path.name}")


def postmaster(machine):
    return machine.run("head", "-n", "1", f"{DATA}/postmaster.pid").strip()


def test_the_package_starts_nothing_by_itself(cluster):
    machines = cluster.machines.values()
    with futures.ThreadPoolExecutor() as pool:
        list(pool.map(install, machines, [NEWEST.package()] * len(machines)))
    for machine in machines:
        assert machine.service("ActiveState") == "inactive"
        assert machine.service("UnitFileState") == "disabled"
        assert machine.run("stat", "-c", "%U %a", "/etc/pgbaton").strip() == "postgres 700"


def test_three_machines_become_a_cluster_by_the_steps_of_the_documentation(cluster):
    for name, machine in cluster.machines.items():
        machine.run("systemctl", "disable", "--now", "postgresql")
        machine.run("install", "-o", "postgres", "-g", "postgres", "-m", "600",
                    f"{EXAMPLES}/{name}.yaml", SETTINGS)
        machine.run("sed", "-i", "-e", f"s/10[.]0[.]0[.]/{net.SUBNET}/g",
                    "-e", "s/change-me/9f2c7d1e8b6a4035/",
                    "-e", "s/ttl: 2 /ttl: 8 /", SETTINGS)  # Others use this machine as well.
        machine.run("runuser", "-u", "postgres", "--", "pgbaton", "--validate-config", SETTINGS)
        machine.run("systemctl", "enable", "--now", "pgbaton")
    cluster.wait_until_healthy()


def test_systemd_replaces_a_daemon_that_hangs_and_postgresql_runs_on(cluster):
    name = next(name for name in NAMES if name != cluster.primary())
    machine = cluster[name]
    daemon, server = machine.service("MainPID"), postmaster(machine)
    machine.run("systemctl", "kill", "--kill-whom=main", "--signal=STOP", "pgbaton")
    machine.wait_for(lambda: machine.service("MainPID") not in (daemon, "0"), 60, "new daemon")
    cluster.wait_until_healthy()
    assert postmaster(machine) == server


def times_down(cluster):
    """How often HAProxy has taken each node for down; empty until it has checked all of them."""
    with cluster.net.inside("client"), contextlib.suppress(OSError):
        with urllib.request.urlopen("http://127.0.0.1:7000/;csv", timeout=5) as answer:
            rows = list(csv.DictReader(answer.read().decode().lstrip("# ").splitlines()))
        nodes = [row for row in rows if row["svname"] in NAMES]
        if all(row["check_status"] not in ("", "INI") for row in nodes):
            return {(row["pxname"], row["svname"]): row["chkdown"] for row in nodes}
    return {}


@contextlib.contextmanager
def clients(cluster, folder):
    """HAProxy, and sessions through it that must not see any error; some are always new ones."""
    settings = re.sub(r"10\.0\.0\.(?=\d+:)", net.SUBNET, (ROOT / "conf/haproxy.cfg").read_text())
    (folder / "haproxy.cfg").write_text(settings)
    target = "host=127.0.0.1 port=5000 user=postgres dbname=postgres"
    environment = {**os.environ, "PGPASSWORD": "9f2c7d1e8b6a4035-superuser"}
    pgbench = ["/usr/lib/postgresql/15/bin/pgbench", "--no-vacuum"]

    def start(*command):
        return cluster.net.popen("client", command, env=environment, text=True,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    proxy = start("haproxy", "-db", "-f", str(folder / "haproxy.cfg"))
    cluster["n1"].wait_for(lambda: times_down(cluster), 60, "HAProxy that has checked all nodes")
    assert start(*pgbench, "--initialize", "--quiet", target).wait(timeout=60) == 0
    benches = [start(*pgbench, "--time=3600", "--client=4", *more, target)
               for more in ([], ["--connect"])]
    before = times_down(cluster)
    try:
        yield
        for bench in benches:
            assert bench.poll() is None, bench.stdout.read()
        assert times_down(cluster) == before
    finally:
        for process in (*benches, proxy):
            process.kill()
            process.wait()


def test_an_upgrade_costs_no_failover_and_no_error_that_a_client_sees(cluster, tmp_path):
    primary = cluster.primary()
    history = cluster[primary].run("pgbatonctl", "history", "-f", "json")
    servers = {name: postmaster(machine) for name, machine in cluster.machines.items()}
    with clients(cluster, tmp_path):
        for name in sorted(NAMES, key=lambda name: name == primary):
            assert "A new daemon is running" in install(cluster[name], find_package(PACKAGES))
            daemon = cluster[name].service("MainPID")
            cluster[name].run("test", f"/proc/{daemon}/exe", "-ef", "/usr/bin/pgbaton")
            cluster.wait_until_healthy()
    assert {name: postmaster(machine) for name, machine in cluster.machines.items()} == servers
    assert cluster[primary].run("pgbatonctl", "history", "-f", "json") == history


def test_an_upgrade_leaves_the_old_daemon_running_if_the_new_one_would_not_start(cluster):
    machine = cluster[cluster.primary()]
    daemon = machine.service("StatusText")
    machine.run("cp", "--preserve", SETTINGS, "/root/settings")
    machine.run("sh", "-c", f"echo 'log: {{level: loud}}' >>{SETTINGS}")
    machine.run("dpkg-reconfigure", "pgbaton")
    assert machine.service("StatusText") == daemon
    machine.run("cp", "--preserve", "/root/settings", SETTINGS)
    machine.run("dpkg-reconfigure", "pgbaton")
    assert machine.service("StatusText") != daemon
    cluster.wait_until_healthy()


def cursor(machine):
    return machine.run("journalctl", "--quiet", "--lines=0", "--show-cursor").split()[-1]


def warnings(machine, after):
    """A busy machine is no fault of the product."""
    machine.run("journalctl", "--sync")
    said = machine.run("journalctl", "--quiet", "--priority=warning", f"--after-cursor={after}")
    return [line for line in said.splitlines() if "the loop was busy" not in line]


def test_the_next_upgrade_and_restart_daemon_leave_no_warning_in_the_journal(cluster, tmp_path):
    primary, package = cluster.primary(), f"/packages/{find_package(PACKAGES).name}"
    history = cluster[primary].run("pgbatonctl", "history", "-f", "json")
    cursors = {name: cursor(machine) for name, machine in cluster.machines.items()}
    with clients(cluster, tmp_path):
        for machine in cluster.machines.values():
            daemon, server = machine.service("MainPID"), postmaster(machine)
            for command in (["dpkg", "--install", package], ["pgbatonctl", "restart-daemon"]):
                since = machine.service("StatusText")
                said = machine.run(*command)
                assert "A new daemon is running" in said and "are expected" not in said, said
                assert machine.service("StatusText") != since
                machine.run("test", f"/proc/{daemon}/exe", "-ef", "/usr/bin/pgbaton")
                cluster.wait_until_healthy()
            assert (machine.service("MainPID"), postmaster(machine)) == (daemon, server)
    assert cluster[primary].run("pgbatonctl", "history", "-f", "json") == history
    for name, machine in cluster.machines.items():
        assert not warnings(machine, cursors[name])


def test_restart_daemon_kills_the_daemon_if_a_variable_of_the_unit_has_changed(cluster):
    name = cluster.primary()
    machine, folder = cluster[name], "/etc/systemd/system/pgbaton.service.d"
    server = postmaster(machine)
    machine.run("mkdir", "-p", folder)
    machine.run("tee", f"{folder}/file.conf", typed="[Service]\nEnvironmentFile=/etc/colour\n")
    machine.run("systemctl", "daemon-reload")
    for colour, is_killed in (("red", True), ("red", False), ("blue", True)):
        machine.run("tee", "/etc/colour", typed=f"COLOUR={colour}\n")
        daemon, before = machine.service("MainPID"), cursor(machine)
        assert ("are expected" in machine.run("pgbatonctl", "restart-daemon")) == is_killed
        assert (machine.service("MainPID") != daemon) == is_killed
        assert any("left-over" in line for line in warnings(machine, before)) == is_killed
        variables = machine.run("cat", f"/proc/{machine.service('MainPID')}/environ")
        assert f"COLOUR={colour}" in variables
        cluster.wait_until_healthy()
    assert (cluster.primary(), postmaster(machine)) == (name, server)


def test_needrestart_leaves_the_service_alone(cluster):
    machine = cluster[cluster.primary()]
    machine.run("apt-get", "install", "--yes", "needrestart")
    daemon = machine.service("MainPID")
    # The guard is still that of the old package, so its file is gone.
    assert "pgbaton.service" in machine.run("needrestart", "-b")
    machine.run("needrestart", "-r", "a")
    assert machine.service("MainPID") == daemon


def test_the_guard_of_the_service_can_freeze_postgresql(cluster):
    machine = cluster[next(name for name in NAMES if name != cluster.primary())]
    machine.run("systemctl", "restart", "pgbaton")  # Until now it had the guard of the old package.
    cluster.wait_until_healthy()
    group = machine.run("cat", f"/proc/{int(postmaster(machine))}/cgroup").split("0::")[1].strip()
    assert "/pgbaton.service/pgbaton-" in group
    machine.run("runuser", "-u", "postgres", "--", "test", "-w", f"/sys/fs/cgroup{group}/cgroup.freeze")


def a_replica(cluster):
    return next(name for name in NAMES if name != cluster.primary())


def restart_postgresql(cluster, name):
    cluster[name].run("pgbatonctl", "restart", "--force", "demo", name)
    cluster.wait_until_healthy()


def test_postgresql_has_its_cgroup_although_systemd_has_removed_the_empty_one(cluster):
    name = a_replica(cluster)
    machine = cluster[name]
    group = machine.run("cat", f"/proc/{int(postmaster(machine))}/cgroup").split("0::")[1].strip()
    machine.run("pgbatonctl", "pause", "--wait")
    machine.run("kill", "-INT", postmaster(machine))
    machine.wait_for(
        lambda: machine.run("cat", f"/sys/fs/cgroup{group}/cgroup.procs") == "", 60, "stop")
    daemon = machine.service("MainPID")
    machine.run("systemctl", "kill", "--kill-whom=main", "--signal=KILL", "pgbaton")
    machine.wait_for(lambda: machine.service("MainPID") not in (daemon, "0")
                     and machine.service("ActiveState") == "active", 60, "new daemon")
    assert not machine.has(f"/sys/fs/cgroup{group}")
    machine.run("pgbatonctl", "resume", "--wait")
    cluster.wait_until_healthy()
    assert "/pgbaton.service/pgbaton-" in machine.run("cat", f"/proc/{postmaster(machine)}/cgroup")
    assert "no cgroup" not in machine.run("pgbatonctl", "check", "-f", "json", ok=None)


TUNING = """[Service]
Environment=WALG_S3_PREFIX=s3://b LISTEN_ADDRESS=a WATCHDOG_URL=w
LimitNOFILE=2000:9000
LimitCORE=4096
LimitSTACK=16M
Nice={nice}
CPUSchedulingPolicy=batch
CPUAffinity=0
IOSchedulingClass=best-effort
IOSchedulingPriority=6
OOMScoreAdjust=200
TimerSlackNSec=70000
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
"""
# PostgreSQL sets its umask itself.
LOOK = """cd /proc/$1
grep -E 'open files|core file|stack' limits
tr '\\0' '\\n' <environ | grep -E '^(WALG|LISTEN|WATCHDOG|_PGBATON)' | sort
grep -E 'CapAmb|Cpus_allowed_list' status
cat oom_score_adj timerslack_ns
ps -o ni=,cls= -p $1
ionice -p $1
"""


@pytest.mark.parametrize("nice", [5, -15])
def test_what_the_unit_sets_reaches_postgresql_as_it_reaches_a_plain_service(cluster, nice):
    """Even if the guard is still that of the unit before."""
    name = a_replica(cluster)
    machine = cluster[name]
    tuning, units = TUNING.format(nice=nice), "/etc/systemd/system"
    machine.run("mkdir", "-p", f"{units}/pgbaton.service.d")
    machine.run("tee", f"{units}/pgbaton.service.d/tuning.conf", typed=tuning)
    machine.run("tee", f"{units}/plain.service",
                typed=f"{tuning}Type=exec\nUser=postgres\nExecStart=sleep infinity\n")
    machine.run("systemctl", "daemon-reload")
    machine.run("systemctl", "restart", "plain")
    wanted = machine.run("sh", "-ec", LOOK, "look", machine.service("MainPID", "plain"))
    machine.run("systemctl", "stop", "plain")
    assert f"{nice} B" in " ".join(wanted.split()) and "LISTEN_ADDRESS=a" in wanted

    machine.run("pgbatonctl", "restart-daemon")
    cluster.wait_until_healthy()
    restart_postgresql(cluster, name)
    assert machine.run("sh", "-ec", LOOK, "look", postmaster(machine)) == wanted
    assert int(machine.run("ps", "-o", "ni=", "-p", machine.service("MainPID"))) < nice


def test_removing_the_package_hands_over_and_purging_it_leaves_the_data(cluster):
    old = cluster.primary()
    machine = cluster[old]
    machine.run("apt-get", "remove", "--yes", "pgbaton")
    assert machine.run("pgrep", "-u", "postgres", "-l", ok=1) == ""
    assert machine.has(SETTINGS)
    other = next(name for name in NAMES if name != old)
    cluster[other].wait_for(lambda: any(member["Role"] == "Leader" and name != old
                                        for name, member in cluster.members().items()),
                            60, "primary")
    search = ("grep", "-rlF", "--devices=skip", "9f2c7d1e8b6a4035-",
              "/etc", "/var/lib", "/var/log", "/run")
    assert f"{DATA}.pgpass" in machine.run(*search)
    machine.run("cp", f"{DATA}.pgpass", "/var/lib/postgresql/15/earlier.pgpass")
    machine.run("tee", "/var/lib/postgresql/15/own.pgpass", typed="*:*:*:app:own\n")
    machine.run("apt-get", "purge", "--yes", "pgbaton")
    assert machine.run(*search, ok=1) == "" and machine.has("/var/lib/postgresql/15/own.pgpass")
    assert not machine.has("/etc/pgbaton") and not machine.has("/var/lib/pgbaton")
    assert machine.has(f"{DATA}/PG_VERSION")


def test_a_start_under_setup_logs_no_refusal(tmp_path):
    network = net.Net(["n1"])
    with contextlib.ExitStack() as stack:
        stack.callback(network.close)
        machine = Machine(network, "n1", debian(), tmp_path)
        stack.callback(machine.stop)
        install(machine, find_package(PACKAGES))
        machine.run("systemctl", "disable", "--now", "postgresql")
        for command in (["pgbatonctl", "setup", f"n1={network.addresses['n1']}"],
                        ["systemctl", "restart", "pgbaton"], ["pgbatonctl", "restart-daemon"]):
            machine.run(*command)
            machine.wait_for(
                lambda: '"running"' in machine.run("pgbatonctl", "list", "-f", "json", ok=None),
                120, "primary")
        machine.run("journalctl", "--sync")
        said = machine.run("journalctl", "--unit=pgbaton")
        assert "replacing this daemon" in said and "access is denied" not in said.lower(), said


@pytest.mark.parametrize("installer, folder, pattern", [
    (["dpkg", "--install"], PACKAGES, "pgbaton_*.deb"),
    (["rpm", "--upgrade", "--nodeps", "--force"], ROOT / "build/rpm", "pgbaton-[0-9]*.rpm"),
], ids=["deb", "rpm"])
def test_no_package_is_unpacked_while_a_release_runs_that_is_too_old(
        tmp_path, installer, folder, pattern):
    [package] = folder.glob(pattern)
    with new_machines(tmp_path, names=["n1"]) as cluster:
        machine, path = cluster["n1"], f"/packages/{package.name}"
        pathlib.Path(f"/proc/{machine.init}/root{path}").write_bytes(package.read_bytes())
        machine.run("apt-get", "install", "--yes", "rpm")
        install(machine, find_package(PACKAGES))  # For the libraries.
        machine.run(*installer, path)
        machine.run("systemctl", "disable", "--now", "postgresql")
        machine.run("pgbatonctl", "setup", f"n1={cluster.net.addresses['n1']}")
        cluster.wait_until_healthy(1)
        daemon = machine.service("MainPID")
        old = "#!/bin/sh\necho pgbaton 0.7.0\n"
        machine.run("install", "/dev/stdin", "/usr/bin/pgbaton", typed=old)

        assert "needs 0.8.0 or later" in machine.run(*installer, path, ok=1)
        assert machine.run("cat", "/usr/bin/pgbaton") == old
        assert machine.service("MainPID") == daemon

        machine.run("systemctl", "stop", "pgbaton")
        machine.run(*installer, path)
        machine.run("systemctl", "start", "pgbaton")
        cluster.wait_until_healthy(1)
