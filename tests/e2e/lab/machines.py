"""Machines under Debian's Patroni, as its users have them: all have the same paths.

Each machine has its own folders at the places of OWN, a volume at /srv/wal, and a small
`systemctl`. They share /srv/shared. etcd runs on the client. A machine sees only its own processes,
because a daemon ends those that work in a directory with the path of its own.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

import psycopg2
import yaml

import net
import systemctl
from lab import (API_PASSWORD, API_USER, BUILD, PATIENCE, POSTGRES_PROGRAMS, AlwaysBareLab,
                 clean_environment, merge, own_by_postgres)

MAJOR = POSTGRES_PROGRAMS.parent.name
NETWORK = f"{net.SUBNET}0/24"
PATRONI_FILE = "/etc/patroni/config.yml"
SETTINGS = "/etc/pgbaton/pgbaton.yaml"
OWN = ("etc/patroni", "etc/pgbaton", "etc/postgresql", "var/lib/pgbaton", "var/lib/postgresql",
       "var/log/postgresql", "run/postgresql", "srv")
FAST = {"loop_wait": 1, "ttl": 12, "retry_timeout": 5}
TESTER = "user=tester password=tester dbname=postgres"  # No program of a machine knows this role.

# What is made in /etc and /var/lib, such as the places for mounts, stays in this mount namespace.
LAYERS = """
mkdir -p "$MACHINE/layers"
mount -t tmpfs tmpfs "$MACHINE/layers"
for folder in etc var/lib; do
    layer="$MACHINE/layers/$folder"
    mkdir -p -m 755 "$layer/upper" "$layer/work"
    mount -t overlay overlay -o "lowerdir=/$folder,upperdir=$layer/upper,workdir=$layer/work" \\
        "/$folder"
done
"""
BOOT = LAYERS + f"""
for folder in {" ".join(OWN)}; do
    mkdir -p "/$folder"
    mount --rbind "$MACHINE/$folder" "/$folder"
done
mount --bind "$MACHINE/../../shared" /srv/shared
mount --bind "$MACHINE/hosts" /etc/hosts
mount --bind "$MACHINE/pgbackrest.conf" /etc/pgbackrest.conf 2>/dev/null || true
rm -f "$MACHINE"/*.pid
echo
while :; do sleep 1000 & wait; done
"""


class Machine:
    def __init__(self, lab, name):
        self.lab, self.name = lab, name
        self.address = lab.net.addresses[name]
        self.root = lab.node(name).dir / "machine"
        for folder in (*OWN, "srv/shared", "srv/wal"):
            self.path(folder).mkdir(parents=True, exist_ok=True)
        net.mount_memory(self.path("srv/wal"), 1024)
        for folder in (*OWN, "srv/wal"):
            own_by_postgres(self.path(folder))
        hosts = "".join(f"{at} {host}.example\n" for host, at in lab.net.addresses.items())
        (self.root / "hosts").write_text(f"127.0.0.1 localhost\n{hosts}")
        (self.root / "pgbackrest.conf").touch()
        self.power = None  # The machine runs as long as this process does. A command starts it.
        self.variables = {}  # Of Patroni's service.
        self.settings = self._usual_settings()  # Patroni's. They are written when it starts.

    def _usual_settings(self):
        return {
            "scope": "demo",
            "name": self.name,
            "restapi": {
                "listen": "0.0.0.0:8008",
                "connect_address": f"{self.address}:8008",
                "authentication": {"username": API_USER, "password": API_PASSWORD},
            },
            "etcd3": {"hosts": f"{self.lab.net.addresses['client']}:2379"},
            "watchdog": {"mode": "off"},
            "bootstrap": {
                "dcs": FAST | {"postgresql": {
                    "use_pg_rewind": True,
                    "parameters": {"shared_buffers": "16MB", "work_mem": "5MB"},
                    "pg_hba": ["local all all trust", "local replication all trust",
                               "host all all all md5", "host replication all all md5"],
                }},
                "initdb": [{"encoding": "UTF8"}, "data-checksums", "no-sync"],
            },
            "postgresql": {
                "listen": "0.0.0.0:5432",
                "connect_address": f"{self.address}:5432",
                "data_dir": f"/var/lib/postgresql/{MAJOR}/demo",
                "bin_dir": str(POSTGRES_PROGRAMS),
                "pgpass": "/var/lib/postgresql/patroni.pgpass",
                "parameters": {"unix_socket_directories": "/run/postgresql"},
                "authentication": {
                    "superuser": {"username": "postgres", "password": "super"},
                    "replication": {"username": "replicator", "password": "repl"},
                },
            },
        }

    def change(self, change):
        """Merges into the settings of Patroni."""
        self.settings = merge(self.settings, change)

    def path(self, path):
        """Where we find a file of the machine."""
        return self.root / str(path).lstrip("/")

    def popen(self, *command):
        """A command of root, with which one can speak."""
        env = clean_environment() | {
            "MACHINE": str(self.root), "PATH": f"{self.lab.dir}/bin:/usr/bin:/bin:/usr/sbin:/sbin"}
        if self.power is None or self.power.poll() is not None:
            boot = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", BOOT]
            self.power = self.lab.net.popen(self.name, boot, env=env, stdout=subprocess.PIPE)
            assert self.power.stdout.readline(), f"{self.name} does not boot"
        children = pathlib.Path(f"/proc/{self.power.pid}/task/{self.power.pid}/children")
        enter = ["nsenter", "--target", children.read_text().strip(), "--mount", "--pid", "--"]
        return self.lab.net.popen(
            self.name, [*enter, *map(str, command)], env=env,
            text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, *command, status=0):
        """Returns what it has said."""
        process = self.popen(*command)
        said, _ = process.communicate(timeout=PATIENCE)
        assert process.returncode == status, f"{self.name}: {command}: {said}"
        return said

    def shell(self, script):
        """As PostgreSQL's user types it."""
        return self.run("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups",
                        "env", "HOME=/var/lib/postgresql", "sh", "-ec", script)

    def start_patroni(self):
        self.path(PATRONI_FILE).write_text(yaml.safe_dump(self.settings))
        lines = [f"{name}={value}\n" for name, value in self.variables.items()]
        (self.root / "patroni.env").write_text("".join(lines))
        self.run("systemctl", "start", "patroni")

    def start_pgbaton(self):
        self.run("systemctl", "enable", "--now", "--no-block", "pgbaton")


class Machines(AlwaysBareLab):
    """`lab[name]` is a machine. Change its settings, and then call start_patroni()."""

    def __init__(self, names=("n1", "n2", "n3"), outsiders=()):
        super().__init__(names=names, outsiders=outsiders)
        self.etcd = None
        for folder in ("shared", "bin"):
            (self.dir / folder).mkdir()
        own_by_postgres(self.dir / "shared")
        for program in ("pgbaton", "pgbaton-guard", "pgbatonctl"):  # Where its user can read them.
            shutil.copy(BUILD / program, self.dir / "bin")
        systemctl.install(self.dir / "bin", systemctl.PATRONI_AND_DAEMON)
        self.machines = {name: Machine(self, name) for name in (*names, *outsiders)}

    def __getitem__(self, name):
        return self.machines[name]

    def close(self):
        super().close()
        if self.etcd:
            self.etcd.wait()

    def start_patroni(self, superuser="postgres"):
        """The first machine gets the primary."""
        url = f"http://{self.net.addresses['client']}:2379"
        self.etcd = self.net.popen(
            "client", ["etcd", f"--data-dir={self.dir}/etcd", f"--listen-client-urls={url}",
                       f"--advertise-client-urls={url}"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        first, *others = (self[name] for name in self.nodes)
        first.start_patroni()
        self.wait_for_primary()
        first.shell(f"psql -h /run/postgresql -U {superuser} postgres"
                    " -c \"CREATE ROLE tester LOGIN SUPERUSER PASSWORD 'tester'\"")
        for machine in others:
            machine.start_patroni()
        self.wait_until_healthy()

    def connect(self, target, where="client", patience=10):
        if target in self.nodes:
            target = f"host={self.nodes[target].address} {TESTER}"
        return super().connect(target, where, patience)

    def is_healthy(self):
        """Patroni 3.0 does not say "streaming"; PostgreSQL does."""
        primary = self.primary()
        others = [name for name in self.nodes if name != primary]
        query = "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'"
        with contextlib.suppress(psycopg2.OperationalError):
            return (primary is not None
                    and {name for name, in self.sql(primary, query)} >= {*others}
                    and all(self.status(name, "/replica") == 200 for name in others))
        return False

    def together(self, first, *words, others=None, more=()):
        """Runs pgbatonctl on one machine, and on the others the command that it shows.

        Their command gets `more` in addition. Returns what each machine has said.
        """
        running = {first: self[first].popen("pgbatonctl", *words)}
        begun = ""
        for line in running[first].stdout:
            begun += line
            if code := re.search(r"this code: (\S+)$", line):
                break
        else:
            raise AssertionError(begun)
        shown = re.search(r"sudo (pgbatonctl .*--from.*)", begun)[1]
        for name in others or self.nodes.keys() - {first}:
            running[name] = self[name].popen("sh", "-c", " ".join([shown, *more]))

        def finish(name):
            typed = f"{code[1]}\n" if name != first else ""
            said, _ = running[name].communicate(typed, 2 * PATIENCE)
            said = begun + said if name == first else said
            print(f"--- {name} ---\n{said}")  # pytest shows it after a failure.
            if running[name].returncode != 0:
                for process in running.values():
                    if process.poll() is None:  # The others would wait for it.
                        os.killpg(process.pid, signal.SIGKILL)
            return said

        with concurrent.futures.ThreadPoolExecutor() as pool:
            said = dict(zip(running, pool.map(finish, running)))
        assert {name: 0 for name in running} == {n: p.returncode for n, p in running.items()}
        return said

    def adopt(self):
        said = self.together(self.primary(), "adopt", "--take-over", PATRONI_FILE)
        self.wait_until_healthy()
        return said
