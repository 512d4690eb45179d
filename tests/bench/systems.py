"""What is measured: a cluster under pgbaton, and the same three hosts under Patroni and etcd."""

import contextlib
import functools
import pathlib
import subprocess
import sys
import time

import psycopg2
import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e/lab"))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "e2e/backup"))

import lab  # noqa: E402
import repository  # noqa: E402
import shipped  # noqa: E402
import slow_archive  # noqa: E402

# The same for all. Checksums, rewind allowed.
PARAMETERS = {"max_connections": 200, "shared_buffers": "16MB"}
STREAMING = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
ETCD_CLIENT_PORT = 2379
ETCD_PEER_PORT = 2380
# 30 ttl: a primary that has served for this long is suspected after fewer missed rounds.
STEADY_SECONDS = 61
# 13 MB of WAL.
MOST_OF_A_SEGMENT = ("CREATE TABLE much AS SELECT repeat('x', 1000) FROM generate_series(1, 12000);"
                     " DROP TABLE much")
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups")


class BatonLab(lab.AlwaysBareLab):
    """Three nodes under pgbaton with ttl 2 and asynchronous replication."""

    programs = ("pgbaton", "pgbaton-guard")
    settings_text = "ttl 2, asynchronous, without TLS and backups"
    steady_seconds = STEADY_SECONDS
    environment = {}  # That of the tests fills all memory that a daemon or PostgreSQL allocates.
    dcs = {"synchronous_mode": "off"}
    wrappers = None  # The folder of slow_archive.py, if the cluster has an archive.

    def __init__(self, daemon=(str(lab.BUILD / "pgbaton"),)):
        super().__init__(dcs={**self.dcs, "ttl": int(lab.TTL)}, daemon=daemon)

    def is_whole(self):
        """Does every other node stream from the primary, as the primary's PostgreSQL sees it?"""
        primary = self.primary()
        if primary is None:
            return False
        rows = self.try_sql(primary, STREAMING)
        return rows == [(len(self.nodes) - 1,)]

    def checkpoint(self):
        """So that every run begins with nothing to write and nothing to replay."""
        self.sql(self.wait_for_primary(), "CHECKPOINT")

    def wait_until_ready(self):
        """Before each fault: any replica may take over."""
        self.wait_until_healthy()

    def settle(self):
        """Before a node is lost: waits until the cluster is as it is most of the time."""

    def configure(self, start_timeout):
        """Changes the settings of a running cluster. With None the timeout is the usual one."""
        self.patch_config({"primary_start_timeout": start_timeout})
        self.wait_until_ready()

    def use_pgbackrest(self):
        """With its own defaults, and not with those that make the tests quick."""
        self.wrappers = self.dir / "programs"
        slow_archive.install(self.wrappers)
        for node in self.nodes.values():
            (node.dir / "pgbackrest.conf").write_text("")

    def slow_archive(self):
        """Fills most of a new segment. In the block the archive is slow, if there is one."""
        self.sql(None, "SELECT pg_switch_wal()")
        self.sql(None, MOST_OF_A_SEGMENT)
        self.wait_until_archived()
        self.wait_until_replicated(replayed=True)
        return slow_archive.slow(self.wrappers) if self.wrappers else contextlib.nullcontext()

    def candidate(self):
        """For a switchover."""
        return self.replicas()[-1]

    def has_failed_over(self):
        """Was the last change of the primary anything but a switchover?"""
        _, history = self.rest(self.wait_for_primary(), "/history")
        return not history[-1][2].startswith("switchover")


class QuorumLab(BatonLab):
    """The same with synchronous commits and strict reads, as a new cluster has them."""

    settings_text = "ttl 2, synchronous_mode quorum, without TLS and backups"
    dcs = {"synchronous_mode": "quorum", "strict_reads": True}

    def wait_until_ready(self):
        self.wait_until_synchronous()
        self.wait_until_archived()

    def settle(self):
        time.sleep(STEADY_SECONDS)


class ShippedLab(QuorumLab):
    """The cluster of the quick start, with the same buffers as the others."""

    is_shipped = True
    settings_text = "those of the quick start: quorum, a virtual IP, TLS and backups"

    def __init__(self, daemon=(str(lab.BUILD / "pgbaton"),)):
        super().__init__(daemon)
        self.use_pgbackrest()
        for node in self.nodes.values():
            node.change_settings(
                {"postgresql": {"parameters": {"shared_buffers": PARAMETERS["shared_buffers"]}}})


class PatroniLab(BatonLab):
    """The same under Debian's Patroni, as user postgres, and an etcd on each node."""

    programs = ("patroni", "etcd")
    steady_seconds = 0
    etcd_options = {}

    def __init__(self, dcs, program="patroni"):
        self.etcd = {}
        self.start_timeout = dcs.get("master_start_timeout")
        super().__init__(daemon=(*AS_POSTGRES, program))
        self.settings_text = ", ".join(f"{key} {value}" for key, value in dcs.items())
        hosts = [f"{node.address}:{ETCD_CLIENT_PORT}" for node in self.nodes.values()]
        for node in self.nodes.values():
            settings = patroni_settings(node, yaml.safe_load(node.settings_file.read_text()), dcs)
            settings["etcd3"] = {"hosts": hosts}
            node.settings_file.write_text(yaml.safe_dump(settings, sort_keys=False))
            lab.own_by_postgres(node.settings_file)
            (node.dir / "etcd").mkdir()

    def start(self, *names):
        for name in names or self.nodes:
            if name not in self.etcd or self.etcd[name].poll() is not None:
                self.etcd[name] = self._start_etcd(self.nodes[name])
        super().start(*names)

    def _start_etcd(self, node):
        peers = {n.name: f"http://{n.address}:{ETCD_PEER_PORT}" for n in self.nodes.values()}
        client = f"http://{node.address}:{ETCD_CLIENT_PORT}"
        options = {
            "name": node.name,
            "data-dir": str(node.dir / "etcd"),
            "listen-peer-urls": peers[node.name],
            "initial-advertise-peer-urls": peers[node.name],
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "initial-cluster": ",".join(f"{name}={url}" for name, url in peers.items()),
            "initial-cluster-state": "new",
            "log-level": "warn",
            **self.etcd_options,
        }
        return self.net.popen(
            node.name,
            ["etcd", *(f"--{key}={value}" for key, value in options.items())],
            cwd=node.dir,
            stdin=subprocess.DEVNULL,
            stdout=open(node.dir / "etcd.log", "a"),
            stderr=subprocess.STDOUT,
        )

    def close(self):
        super().close()
        for process in self.etcd.values():
            process.wait()

    def configure(self, start_timeout):
        self.patch_config({"master_start_timeout": start_timeout or self.start_timeout})
        self.wait_until_ready()

    def has_failed_over(self):
        """Its history does not tell."""
        return False

    def is_healthy(self):
        """Patroni 3.0 does not say "streaming"; PostgreSQL does."""
        primary = self.primary()
        others = [name for name in self.nodes if name != primary]
        return self.is_whole() and all(self.status(n, "/replica") == 200 for n in others)


@functools.cache
def newest_patroni():
    return subprocess.check_output([lab.ROOT / "tests/bench/get-patroni.sh"], text=True).strip()


class FullPatroniLab(PatroniLab):
    """The newest Patroni of Debian, with the quorum, the TLS and the archive of ShippedLab."""

    def __init__(self, dcs):
        super().__init__({**dcs, "synchronous_mode": "quorum"}, newest_patroni())
        version = lab.net.run(newest_patroni(), "--version").split()[-1]
        self.settings_text = f"version {version}, {self.settings_text}, with TLS and the archive"
        self.repository = repository.Repository(self.dir / "repository", "demo")
        repository.equip(self)
        self.use_pgbackrest()
        hba = shipped.settings_of_setup()["bootstrap"]["dcs"]["postgresql"]["pg_hba"]
        self.variables = {}
        for name, node in self.nodes.items():
            variables = node.read_settings()["postgresql"]["environment"]
            self.variables[name] = ("env", f"HOME={node.home}", *map("=".join, variables.items()))
            node.command = (*self.variables[name], *node.command)
            node.change_settings({
                "bootstrap": {"pg_hba": None, "dcs": {"postgresql": {"pg_hba": hba}}},
                "postgresql": {"environment": None, "parameters": {
                    "archive_mode": "on", "archive_timeout": "5min",
                    "archive_command": " ".join([*self._pgbackrest(node), "archive-push %p"]),
                    **make_certificate(node),
                }},
            })
            lab.own_by_postgres(node.settings_file)

    def _pgbackrest(self, node):
        return ["pgbackrest", "--stanza=demo", f"--repo1-path={self.repository.path}",
                f"--pg1-path={node.data}"]

    def pgbackrest(self, name, *words):
        """The command line for this node."""
        node = self.nodes[name]
        return [*self.variables[name], *AS_POSTGRES, *self._pgbackrest(node),
                f"--pg1-socket-path={node.home}", *words]

    def backup_command(self, name):
        return self.pgbackrest(
            name, "--type=full", "--start-fast", "--repo1-retention-full=2", "backup")

    def wait_until_ready(self):
        self.wait_until_synchronous()
        if not self.repository.backups():
            primary = self.wait_for_primary()
            lab.net.run(*self.pgbackrest(primary, "stanza-create"))
            lab.net.run(*self.backup_command(primary))
        self.wait_until_archived()


def make_certificate(node):
    """With the kind of key that pgbaton makes. Returns the parameters of PostgreSQL."""
    key, certificate = node.dir / "server.key", node.dir / "server.crt"
    lab.net.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                "-nodes", "-subj", f"/CN={node.name}", "-keyout", str(key), "-out", str(certificate))
    lab.own_by_postgres(key)
    return {"ssl": "on", "ssl_key_file": str(key), "ssl_cert_file": str(certificate)}


def patroni_settings(node, settings, dcs):
    """pgbaton's settings file in the shape that Patroni wants."""
    settings = {k: v for k, v in settings.items() if k in ("scope", "name", "restapi", "watchdog")}
    network = lab.net.SUBNET + "0/24"
    settings["bootstrap"] = {
        "dcs": {
            **dcs,
            "postgresql": {"use_pg_rewind": True, "parameters": PARAMETERS},
        },
        "initdb": [{"encoding": "UTF8"}, "data-checksums"],
        "pg_hba": [
            "local all all trust",
            "host all all 127.0.0.1/32 scram-sha-256",
            f"host replication replicator {network} scram-sha-256",
            f"host all all {network} scram-sha-256",
        ],
    }
    settings["postgresql"] = {
        "listen": f"0.0.0.0:{lab.POSTGRES_PORT}",
        "connect_address": f"{node.address}:{lab.POSTGRES_PORT}",
        "data_dir": str(node.data),
        "bin_dir": str(lab.POSTGRES_PROGRAMS),
        "pgpass": str(node.home / "pgpass"),
        "parameters": {"unix_socket_directories": str(node.home)},
        "authentication": {
            "superuser": {"username": lab.USER, "password": lab.PASSWORD},
            "replication": {"username": "replicator", "password": "lab-replication"},
        },
    }
    return settings


def make_table(cluster):
    with contextlib.suppress(psycopg2.errors.DuplicateTable):
        cluster.sql(
            cluster.wait_for_primary(),
            "CREATE TABLE bench (writer text, id bigint, PRIMARY KEY (writer, id))",
        )


PATRONI_DEFAULT = {
    "ttl": 30,
    "loop_wait": 10,
    "retry_timeout": 10,
    "maximum_lag_on_failover": 1048576,
}
PATRONI_FASTEST = {
    "ttl": 20,
    "loop_wait": 1,
    "retry_timeout": 3,
    "maximum_lag_on_failover": 1048576,
    "master_start_timeout": 0,
}
RELEASE = (lab.ROOT / "tests/releases/list.txt").read_text().split()[-1]


def release_daemon():
    """The daemon of the last release, optimised as ours is."""
    script = lab.ROOT / "tests/build-old.sh"
    path = subprocess.check_output([script, "--release", RELEASE], text=True).strip()
    assert path, f"{RELEASE} could not be built"
    return (path,)


# name -> (title, how to make one)
SYSTEMS = {
    "pgbaton": ("pgbaton", ShippedLab),
    "pgbaton-bare": ("pgbaton, bare", QuorumLab),
    "async": ("pgbaton, bare and asynchronous", BatonLab),
    "release": (RELEASE, lambda: ShippedLab(release_daemon())),
    "patroni": ("Patroni, defaults", lambda: FullPatroniLab(PATRONI_DEFAULT)),
    "patroni-fastest": ("Patroni, fastest", lambda: FullPatroniLab(PATRONI_FASTEST)),
}
