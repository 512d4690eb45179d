"""Clusters as their users deploy them, with all ways that lead an application to the primary."""

import abc
import contextlib
import os
import pathlib
import re
import secrets
import shlex
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import empty_machine
import lab
import net
import pgbouncers
import pooler
import pools
import repository
import scenarios
import shipped
import slow_archive
import systemctl
import systems

ADDRESS = f"{net.SUBNET}50"
MAX_CONNECTIONS = 2200  # The sessions of overhead.py need them.
PATRONI_HAPROXY = pathlib.Path("/usr/share/doc/patroni/examples/haproxy.cfg")
# Those with which conf/haproxy.cfg finds the primary.
OUR_CHECKS = "inter 200ms fastinter 50ms downinter 40ms fall 2 rise 1"
SHIPPED = "those of `setup --vip ADDRESS --tls --backup DIR --tune`, with quorum"
BARE = "those of `setup --vip ADDRESS`, with quorum"

WAYS = {
    "address": "virtual IP",
    "haproxy": "HAProxy",
    "pgbouncer": "PgBouncer",
    "pgbouncer-primary": "PgBouncer of the primary",
    "pgbouncer-client": "PgBouncer of the client",
}
DIRECT_WAYS = ("address", "haproxy")


class Deployment(abc.ABC):
    """A lab, and what the machines of its nodes do."""

    ways: tuple[str, ...]
    steady_seconds = 0

    def __init__(self, cluster: Any, settings: str) -> None:
        self.cluster = cluster
        self.settings = settings
        self.changed = time.monotonic()  # The primary has served since then, or longer.

    @abc.abstractmethod
    def version(self) -> str:
        """That of the daemon."""

    @abc.abstractmethod
    def install(self) -> None:
        """Makes the cluster, and returns when it has a primary."""

    @abc.abstractmethod
    def haproxy_file(self) -> str:
        """The settings that this system offers for HAProxy."""

    @abc.abstractmethod
    def switch_over(self, old: str) -> None:
        """Returns when the change is done."""

    @abc.abstractmethod
    def restart(self, name: str) -> None:
        """Returns when its PostgreSQL runs again."""

    @abc.abstractmethod
    def backup_command(self, name: str) -> list[str]:
        """Makes a full backup on this primary."""

    @abc.abstractmethod
    def stop_services(self, name: str) -> None:
        """Ends them in order, as before a reboot."""

    @abc.abstractmethod
    def start_services(self, name: str) -> None:
        """Boots a machine on which no process is left."""

    def open(self, ways: Iterable[str] = WAYS) -> None:
        """Only these ways need to work afterwards."""
        self.ways = tuple(way for way in self.ways if way in DIRECT_WAYS or way in ways)
        self.install()
        self.changed = time.monotonic()
        self.wait_until_ready()
        for role in pools.DRIVERS:
            self.cluster.sql(None, f"CREATE ROLE {role} LOGIN PASSWORD %s", pools.PASSWORD)
        self.cluster.sql(None, f"CREATE DATABASE {pools.DATABASE} OWNER psycopg")
        self.cluster.sql(
            f"host={ADDRESS} dbname={pools.DATABASE} user=psycopg password={pools.PASSWORD}",
            "CREATE TABLE orders (at timestamptz); GRANT INSERT ON orders TO PUBLIC")

    def ip(self, host: str, *words: str) -> str:
        return str(net.run("ip", "-n", self.cluster.net.prefix + host, *words))

    def has_address(self, name: str) -> bool:
        return f" {ADDRESS}/" in self.ip(name, "addr", "show", "dev", "eth0")

    def wait_until_ready(self) -> None:
        """Any replica may take over, and only the primary has the address."""
        cluster = self.cluster
        cluster.wait_until_ready()
        cluster.wait_for(lambda: [*filter(self.has_address, cluster.nodes)] == [cluster.primary()],
                         "the address on the primary")
        self.ip("client", "neigh", "flush", "all")

    def wait_until_served_for(self, seconds: float) -> None:
        time.sleep(max(0, self.changed + seconds - time.monotonic()))

    def target(self, way: str, primary: str) -> pools.Target:
        if way == "address":
            return pools.Target([ADDRESS], lab.POSTGRES_PORT)
        if way in ("haproxy", "pgbouncer-client"):
            port = lab.WRITE_PORT if way == "haproxy" else pooler.PORT
            return pools.Target([self.cluster.net.addresses["client"]], port)
        # The drivers take the first host that answers.
        others = [name for name in self.cluster.nodes if name != primary]
        names = [primary, *others] if way == "pgbouncer-primary" else [*others, primary]
        return pools.Target([self.cluster.nodes[name].address for name in names], pooler.PORT)

    def proxy(self, way: str) -> contextlib.AbstractContextManager[None]:
        """What this way needs on the machine of the application, until the end of the block."""
        return self.haproxy() if way == "haproxy" else contextlib.nullcontext()

    @contextlib.contextmanager
    def haproxy(self) -> Iterator[None]:
        file = self.cluster.dir / "haproxy.cfg"
        file.write_text(lab.open_to_the_network(self.haproxy_file()))
        with (self.cluster.dir / "haproxy.log").open("a") as log, self.cluster.running(
            "client", ["haproxy", "-db", "-f", str(file)], stdout=log, stderr=subprocess.STDOUT
        ):
            self.cluster.wait_for(self.cluster._haproxy_has_checked, "HAProxy's first checks")
            yield

    @contextlib.contextmanager
    def slow_archive(self, _primary: str) -> Iterator[None]:
        with self.cluster.slow_archive():
            yield

    @contextlib.contextmanager
    def backups(self, primary: str) -> Iterator[None]:
        """One follows the other, because the database is small. power_on() ends the last one."""
        if self.cluster.repository:
            before = self.cluster.repository.labels()
            loop = f"for i in $(seq 100); do {shlex.join(self.backup_command(primary))}; done"
            with (self.cluster.dir / "backups.log").open("a") as log:
                self.cluster.net.popen(primary, ["sh", "-c", loop], stdout=log, stderr=log)
            self.cluster.wait_for(lambda: self.cluster.repository.labels() != before, "a backup")
        yield

    # --- Faults, and their repair ---

    def cut_link(self, name: str) -> None:
        """A filter on the host would let ARP pass, and so the host would defend the address."""
        self.ip(net.SWITCH, "link", "set", name, "nomaster")

    def mend_link(self, name: str) -> None:
        self.ip(net.SWITCH, "link", "set", name, "master", "br0")

    def cut_power(self, name: str) -> None:
        """The processes only stand still until power_on(), because their end would take the cores
        from the other nodes."""
        self.cut_link(name)
        for pid in self.cluster.net.pids(name):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGSTOP)

    def crash(self, name: str) -> None:
        self.cluster.kill_postmaster(name)

    def end_sessions(self, name: str) -> None:
        """The primary stays healthy, so the application needs only the time to fill its pool."""
        self.cluster.sql(name, f"ALTER DATABASE {pools.DATABASE} SET {pools.GENERATION} = %s",
                         secrets.token_hex(4))
        self.cluster.sql(name, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                         " WHERE datname = %s", pools.DATABASE)

    def shut_down(self, name: str) -> None:
        self.stop_services(name)
        self.cut_power(name)

    def power_on(self, name: str) -> None:
        self.cluster.net.kill_all(name)
        if self.has_address(name):
            self.ip(name, "addr", "flush", "dev", "eth0", "to", f"{ADDRESS}/32")
        self.mend_link(name)
        self.start_services(name)

    def reboot(self, name: str) -> None:
        """Returns when the cluster is whole again."""
        self.shut_down(name)
        self.cluster.wait_for_another_primary(name)
        self.power_on(name)
        self.wait_until_ready()

    def reboot_replicas(self, primary: str) -> None:
        for name in self.cluster.nodes:
            if name != primary:
                self.reboot(name)


def services() -> str:
    """Those of the tests, with all capabilities that the real service has when `vip` is set."""
    conf = lab.ROOT / "conf"
    units = (conf / "pgbaton.service").read_text() + (conf / "vip.conf").read_text()
    granted = " ".join(re.findall(r"^AmbientCapabilities=(.*)", units, re.MULTILINE)).lower()
    # A container may lack some of them.
    ours = re.search(r"^Capability bounding set: (.*)", net.run("setpriv", "--dump"), re.MULTILINE)
    assert ours, "setpriv --dump names no capabilities"
    names = [name for name in granted.replace("cap_", "").split() if name in ours[1].split(",")]
    return re.sub(r"caps=\+\S+", "caps=+" + ",+".join(names), pgbouncers.SERVICES)


def mount_repository(machine: Any) -> None:
    """pgBackRest has its own defaults, and not those that make the tests quick."""
    shipped.prepare_machine(machine)
    file = machine.root / "etc/pgbackrest.conf"
    file.write_text(file.read_text().replace(repository.OPTIONS, "[global]\n"))


class SetupLab(systems.QuorumLab):
    """Its superuser has the password that `setup` has chosen."""

    password = ""

    def connect(self, target: str | None, where: str = "client", patience: int = 10) -> Any:
        target = target or self.wait_for_primary()
        if target in self.nodes:
            target = f"{lab.dsn(self.nodes[target].address)} password='{self.password}'"
        return super().connect(target, where, patience)


class Baton(Deployment):
    """What `setup` and `join` of one build make on empty machines."""

    ways: tuple[str, ...] = tuple(WAYS)
    steady_seconds = systems.STEADY_SECONDS

    def __init__(
        self, build: pathlib.Path, is_shipped: bool = True,
        max_connections: int | None = MAX_CONNECTIONS,
    ) -> None:
        super().__init__(SetupLab(), SHIPPED if is_shipped else BARE)
        self.is_shipped = is_shipped
        self.build = build
        self.max_connections = max_connections  # With None it stays as `setup` has chosen it.
        self.machines: dict[str, Any] = {}
        self.client: Any = None  # The machine of the application, once it needs files of its own.

    def run(self, name: str, *command: str) -> str:
        status, said = self.machines[name].run(*command)
        if status != 0:
            raise RuntimeError(f"{' '.join(command)} on {name}: {said}")
        return str(said)

    def version(self) -> str:
        return str(net.run(str(self.build / "pgbaton"), "--version").split()[1].split("+")[0])

    def install(self) -> None:
        self._make_machines()
        self._set_up()
        first = self.machines["n1"]
        settings = first.settings()
        if self.is_shipped:
            shipped.trust(self.cluster, first.run("pgbatonctl", "tls", "authority")[1])
            self.cluster.repository = repository.Repository(
                self.cluster.dir / "repository", settings["scope"])
        self.cluster.password = settings["postgresql"]["authentication"]["superuser"]["password"]
        for name, node in self.cluster.nodes.items():
            root = self.machines[name].root
            node.data = root / settings["postgresql"]["data_dir"].lstrip("/")
            node.log.symlink_to(root / "var/log/pgbaton")
        self.cluster.wait_until_ready()
        if self.max_connections is not None:
            self._set_max_connections(settings["scope"])
        if self.has_pgbouncers():
            self._enable_pgbouncers()

    def has_pgbouncers(self) -> bool:
        """The cluster of the quick start has none."""
        return self.ways != DIRECT_WAYS

    def _enable_pgbouncers(self) -> None:
        for name, machine in self.machines.items():
            self.cluster.wait_until_ready()
            pgbouncers.install(machine)
            self.run(name, "pgbatonctl", "pgbouncer", "enable")
            (self.cluster.nodes[name].dir / "pgbouncer.log").symlink_to(
                machine.root / "var/log/pgbouncer")

    def _set_max_connections(self, scope: str) -> None:
        change = f"max_connections={self.max_connections}"
        self.run("n1", "pgbatonctl", "edit-config", "--pg", change, "--force")
        self.cluster.wait_for(
            lambda: sum(m.get("pending_restart", 0) for m in self.cluster.members().values())
            == len(self.machines), "a pending restart of all nodes")
        self.run("n1", "pgbatonctl", "restart", scope, "--force")

    def _make_machines(self) -> None:
        programs = self.cluster.dir / "bin"
        programs.mkdir()
        for program in ("pgbaton", "pgbaton-guard", "pgbatonctl"):
            shutil.copy(self.build / program, programs)
        systemctl.install(programs, services())
        slow_archive.install(programs)
        self.cluster.wrappers = programs
        code = secrets.token_hex(16)
        for name in self.cluster.nodes:
            machine = self.new_machine(name)
            (machine.root / "run/code").write_text(code)
            self.machines[name] = machine

    def new_machine(self, host: str) -> Any:
        root = self.cluster.dir / f"{host}-machine"
        machine = empty_machine.Machine(self.cluster.net, host, root, self.cluster.dir / "bin")
        mount_repository(machine)
        return machine

    def _set_up(self) -> None:
        nodes = self.cluster.nodes
        code = ("--code-file", "/run/code")
        parts = ("--tls", "--backup", shipped.BACKUP, "--tune") if self.is_shipped else ()
        setup = self.machines["n1"].popen(
            "pgbatonctl", "setup", *(f"{name}={node.address}" for name, node in nodes.items()),
            "--vip", f"{ADDRESS}/24", *parts, *code)
        said = ""
        for line in setup.stdout:
            said += line
            if "pgbatonctl join" in line:
                for name in list(nodes)[1:]:
                    self.run(name, "pgbatonctl", "join", nodes["n1"].address, *code)
        if setup.wait() != 0:
            raise RuntimeError(f"setup: {said}")

    def haproxy_file(self) -> str:
        return str((self.machines["n1"].root / "etc/pgbaton/haproxy.cfg").read_text())

    def proxy(self, way: str) -> contextlib.AbstractContextManager[None]:
        return self.pgbouncer_of_client() if way == "pgbouncer-client" else super().proxy(way)

    @contextlib.contextmanager
    def pgbouncer_of_client(self) -> Iterator[None]:
        """With the file that `setup` writes for it, but transaction pooling at the address of its
        machine, and with the two files that this names."""
        self.client = self.client or self.new_machine("client")
        pgbouncers.install(self.client)
        folder = self.client.root / "etc/pgbouncer"
        ini = (self.machines["n1"].root / "etc/pgbaton/pgbouncer.ini").read_text()
        (folder / "pgbouncer.ini").write_text(
            ini.replace("listen_addr = localhost", "listen_addr = *").replace(
                "pool_mode = session\ndefault_pool_size = 100", "pool_mode = transaction"))
        roles = self.cluster.sql(None, "SELECT rolname, rolpassword FROM pg_authid"
                                 " WHERE rolname = ANY(%s)", list(pools.DRIVERS))
        (folder / "userlist.txt").write_text(
            "".join(f'"{role}" "{secret}"\n' for role, secret in roles))
        if self.is_shipped:
            shutil.copyfile(self.cluster.authority_file, folder / "ca.crt")
        socket = self.client.root / pgbouncers.SOCKET
        socket.unlink(missing_ok=True)  # One that was killed has left it.
        socket.with_name("pgbouncer.pid").unlink(missing_ok=True)
        command = self.client.inside(
            *systems.AS_POSTGRES, pgbouncers.PROGRAM, "/etc/pgbouncer/pgbouncer.ini")
        with (self.cluster.dir / "pgbouncer-client.log").open("a") as log, self.cluster.running(
            "client", command, stdout=log, stderr=subprocess.STDOUT
        ):
            self.cluster.wait_for(socket.exists, "the PgBouncer of the client")
            yield

    def switch_over(self, old: str) -> None:
        self.run(old, "pgbatonctl", "switchover", "--leader", old, "--force")

    def restart(self, name: str) -> None:
        scope = self.machines[name].settings()["scope"]
        self.run(name, "pgbatonctl", "restart", scope, name, "--force")

    def backup_command(self, name: str) -> list[str]:
        program = str(self.cluster.dir / "bin/pgbatonctl")
        return list(self.machines[name].inside(program, "backup", "now", "--full"))

    def stop_daemon(self, name: str) -> None:
        self.run(name, "systemctl", "stop", "pgbaton")

    def start_daemon(self, name: str) -> None:
        self.run(name, "systemctl", "enable", "--now", "pgbaton")

    def stop_services(self, name: str) -> None:
        if self.has_pgbouncers():
            self.run(name, "systemctl", "stop", pgbouncers.WATCH_UNIT)
        self.stop_daemon(name)
        if self.has_pgbouncers():
            self.run(name, "systemctl", "stop", pgbouncers.UNIT)

    def start_services(self, name: str) -> None:
        machine = self.machines[name]
        machine.cut_power()
        machine.boot()
        mount_repository(machine)
        if self.has_pgbouncers():
            pgbouncers.install(machine)
            self.run(name, "systemctl", "boot", pgbouncers.UNIT)
        self.start_daemon(name)


class Patroni(Deployment):
    """At its fastest, with vip-manager and its own file for HAProxy, which checks as ours does."""

    ways = DIRECT_WAYS

    def __init__(self, max_connections: int | None) -> None:
        cluster = systems.FullPatroniLab(systems.PATRONI_FASTEST)
        super().__init__(cluster, cluster.settings_text)
        self.max_connections = max_connections
        self.vip_managers: dict[str, Any] = {}

    def version(self) -> str:
        return str(net.run(systems.newest_patroni(), "--version").split()[-1])

    def install(self) -> None:
        # The vip-manager of Debian 12 knows only version 2 of etcd's API.
        self.cluster.etcd_options = {"enable-v2": "true"}
        nodes = self.cluster.nodes
        hosts = [f"{node.address}:{systems.ETCD_CLIENT_PORT}" for node in nodes.values()]
        parameters = {"max_connections": self.max_connections, "shared_buffers": None}
        for name, node in nodes.items():
            node.change_settings({
                "scope": "bench", "etcd3": None, "etcd": {"hosts": hosts},
                "bootstrap": {"dcs": {"postgresql": {"parameters": parameters}}},
            })
            self.start_services(name)
        self.cluster.wait_for_primary()

    def haproxy_file(self) -> str:
        text = PATRONI_HAPROXY.read_text()
        for old, new in ((r"inter \S+ fall \d+ rise \d+", OUR_CHECKS),
                         (r"timeout check \S+", "timeout check 1s"),
                         (r"timeout connect \S+", "timeout connect 2s")):
            text, count = re.subn(old, new, text)
            assert count == 1, f"{PATRONI_HAPROXY} has no line with {old}"
        lines = list(re.finditer(r"^ *server \S+ \S+ (.*) port \d+\n?", text, re.MULTILINE))
        options = f"{lines[0][1]} port {lab.REST_PORT}"
        servers = "".join(f"    server {name} {node.address}:{lab.POSTGRES_PORT} {options}\n"
                          for name, node in self.cluster.nodes.items())
        return text[:lines[0].start()] + servers + text[lines[-1].end():]

    def switch_over(self, old: str) -> None:
        scenarios.switch_over(self.cluster, old)

    def restart(self, name: str) -> None:
        scenarios.restart(self.cluster, name)

    def backup_command(self, name: str) -> list[str]:
        return list(self.cluster.backup_command(name))

    def stop_services(self, name: str) -> None:
        for process in (self.cluster.nodes[name].daemon, self.vip_managers[name],
                        self.cluster.etcd[name]):
            process.terminate()
            process.wait(lab.PATIENCE)

    def start_services(self, name: str) -> None:
        self.cluster.start(name)
        node = self.cluster.nodes[name]
        options = {
            "ip": ADDRESS, "netmask": 24, "interface": "eth0",
            "trigger-key": "/service/bench/leader", "trigger-value": name,
            "dcs-endpoints": f"http://{node.address}:{systems.ETCD_CLIENT_PORT}",
        }
        with (node.dir / "vip-manager.log").open("a") as log:
            self.vip_managers[name] = self.cluster.net.popen(
                name, ["vip-manager", *(f"--{key}={value}" for key, value in options.items())],
                stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)


# The names are those of systems.SYSTEMS, which has their titles. Each takes max_connections, or
# None for the system's default.
SYSTEMS: dict[str, Callable[[int | None], Deployment]] = {
    "pgbaton": lambda most: Baton(lab.BUILD, max_connections=most),
    "pgbaton-bare": lambda most: Baton(lab.BUILD, is_shipped=False, max_connections=most),
    "release": lambda most: Baton(
        pathlib.Path(systems.release_daemon()[0]).parent, max_connections=most),
    "patroni-fastest": Patroni,
}
