"""A PgBouncer on each node, as docs/pgbouncer.md has it, and pgbench through all of them."""

import contextlib
import subprocess

import pytest

from lab import (
    PASSWORD, PATIENCE, POSTGRES_PROGRAMS, ROOT, USER, clean_environment, own_by_postgres)

PORT = 6432
ROLE = "app"  # After `pgbouncer enable` no superuser gets in.

# Arguments for program(): the PgBouncer of Debian 13, and the newest one that Debian has.
VERSIONS = [pytest.param("pgbouncer-13", id="debian-13"),
            pytest.param("pgbouncer", id="newest", marks=pytest.mark.rotates)]

# The node through which each transaction came is in its row.
TRANSACTION = """\\set account random(1, 100000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = :account;
INSERT INTO came_through VALUES (:node);
END;
"""

SETTINGS = """{databases}
[pgbouncer]
listen_addr = *
listen_port = {port}
unix_socket_dir = {folder}
auth_type = scram-sha-256
auth_file = {folder}/users
pidfile = {folder}/pid
pool_mode = transaction
server_login_retry = 1
server_tls_sslmode = prefer
"""

# What `pgbouncer enable` writes beyond that. The last line for a key counts.
ENABLED = """auth_type = hba
auth_hba_file = {folder}/pg_hba.conf
auth_file = {folder}/userlist.txt
auth_user = pgbaton_pooler
auth_dbname = postgres
auth_query = SELECT username, secret FROM pgbaton_pooler.lookup($1)
server_reset_query_always = 1
server_connect_timeout = 2
server_login_retry = 0.1
tcp_keepidle = 1
tcp_keepintvl = 1
tcp_keepcnt = 2
client_tls_sslmode = allow
client_tls_cert_file = {raft}/tls-node.pem
client_tls_key_file = {raft}/tls-node.pem
client_tls_ca_file = {raft}/tls-ca.crt
"""


def program(version):
    folder = subprocess.check_output([ROOT / "tests/get-program.sh", version], text=True)
    return f"{folder.strip()}/pgbouncer"


def databases_file(node):
    return node.home / "databases.ini"


def lead_clients(lab):
    """From their next start on the daemons lead the clients of a PgBouncer on their node."""
    for node in lab.nodes.values():
        settings = {"hosts": str(node.home), "databases_file": str(databases_file(node))}
        node.change_settings({"pgbouncer": settings})


def start_enabled(lab):
    """Starts a shipped lab with the settings of `pgbouncer enable`, and makes ROLE."""
    lead_clients(lab)
    for node in lab.nodes.values():
        # The command sets 10 s, which a busy machine may need for a failover.
        node.change_settings({"pgbouncer": {"directory": str(node.home), "hold_after_crash": 60}})
    lab.start()
    lab.wait_until_healthy()
    lab.patch_config({"pgbouncer_nodes": list(lab.nodes)})
    lab.sql(None, f"CREATE ROLE {ROLE} LOGIN PASSWORD '{PASSWORD}'")
    for node in lab.nodes.values():
        lab.wait_for((node.home / "pg_hba.conf").exists, f"the rules of PgBouncer on {node.name}")


def as_role(address, port=PORT):
    """With the defaults of driver and kernel, which notice a dead server after two hours."""
    return f"host={address} port={port} user={ROLE} password={PASSWORD} dbname=postgres"


@contextlib.contextmanager
def pgbouncer(lab, host, folder, databases, more="", path="pgbouncer"):
    """PgBouncer on one host, with a folder of PostgreSQL's user, the text of [databases], and more
    lines for [pgbouncer]."""
    file = folder / "pgbouncer.ini"
    file.write_text(SETTINGS.format(databases=databases, port=PORT, folder=folder) + more)
    users = folder / "users"
    users.write_text(f'"{USER}" "{PASSWORD}"\n')
    own_by_postgres(file)
    own_by_postgres(users)
    # The daemons of a lab run as root, and so root owns the files that they write for PgBouncer.
    user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
            "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
    socket = folder / f".s.PGSQL.{PORT}"
    socket.unlink(missing_ok=True)  # One that was killed has left it.
    with lab.running(
        host, [*user, path, str(file)],
        stdout=open(lab.dir / f"pgbouncer-{host}.log", "a"), stderr=subprocess.STDOUT,
    ):
        lab.wait_for(socket.exists, f"PgBouncer on {host}")
        yield


@contextlib.contextmanager
def pgbouncers(lab, enabled=None):
    """One beside each PostgreSQL, led by the daemons. After start_enabled(), `enabled` is one of
    VERSIONS."""
    path = program(enabled) if enabled else "pgbouncer"
    with contextlib.ExitStack() as stack:
        for name, node in lab.nodes.items():
            lab.wait_for(databases_file(node).exists, f"the databases of PgBouncer on {name}")
            databases = f"%include {databases_file(node)}"
            more = ENABLED.format(folder=node.home, raft=node.raft) if enabled else ""
            stack.enter_context(pgbouncer(lab, name, node.home, databases, more, path))
        yield


def console(lab, name, command):
    return subprocess.check_output(
        ["runuser", "-u", "postgres", "--", "psql", "-XAt", "-h", lab.nodes[name].home,
         "-p", str(PORT), "-U", "pgbouncer", "-c", command], text=True, cwd="/", timeout=PATIENCE)


# Planned changes of the primary. Each returns when a primary serves again.


def change(lab, how):
    old = lab.wait_for_primary()
    epoch = lab.epoch()
    how(old)
    lab.wait_for(lambda: lab.primary() and lab.epoch() > epoch, "the next epoch")


def restart(lab):
    change(lab, lambda old: lab.ctl("restart", "demo", old, "--force"))


def stop(lab):
    change(lab, lab.stop_daemon)


class Clients:
    """pgbench through the PgBouncer of each of these nodes, for as long as the block lasts."""

    def __init__(self, lab, names, clients=3):
        self.lab = lab
        self.names = names
        self.clients = clients
        self.stack = contextlib.ExitStack()
        lab.sql(lab.primary(), "CREATE TABLE IF NOT EXISTS came_through (node int)")
        with lab.net.inside("client"):
            subprocess.run(
                [POSTGRES_PROGRAMS / "pgbench", "--initialize", "--quiet", self._target(names[0])],
                env=self._environment(), check=True, capture_output=True, timeout=PATIENCE,
            )
        self.script = lab.dir / "transaction.sql"
        self.script.write_text(TRANSACTION)

    def _target(self, name):
        return f"host={self.lab.nodes[name].address} port={PORT} user={USER} dbname=postgres"

    def _environment(self):
        return {**clean_environment(), "PGPASSWORD": PASSWORD}

    def _errors(self, name):
        return self.lab.dir / f"pgbench-{name}.err"

    def __enter__(self):
        for number, name in enumerate(self.names):
            command = [
                POSTGRES_PROGRAMS / "pgbench", "-n", "-c", str(self.clients), "-T", "36000",
                "-f", self.script, "-D", f"node={number}", "--log",
                f"--log-prefix={self.lab.dir}/pgbench-{name}", self._target(name),
            ]
            self.stack.enter_context(self.lab.running(
                "client", command, env=self._environment(),
                stdout=subprocess.DEVNULL, stderr=open(self._errors(name), "w"),
            ))
        return self

    def __exit__(self, *_):
        self.stack.close()

    def _counts(self):
        rows = self.lab.sql(
            self.lab.primary(), "SELECT node, count(*) FROM came_through GROUP BY node")
        return dict(rows)

    def wait_until_all_go_on(self):
        before = self._counts()

        def all_went_on():
            self.assert_no_error()
            now = self._counts()
            return all(now.get(i, 0) > before.get(i, 0) for i, _ in enumerate(self.names))

        self.lab.wait_for(all_went_on, "transactions through each PgBouncer")

    def assert_no_error(self):
        """pgbench gives a client up at its first error, and says so."""
        for name in self.names:
            errors = [
                line for line in self._errors(name).read_text().splitlines()
                if "pgbench (" not in line
            ]
            assert not errors, f"through {name}: {errors[:5]}"

    def waits(self):
        """Of all transactions: when each ended, and how many seconds it took."""
        found = []
        for log in self.lab.dir.glob("pgbench-*.*[0-9]"):
            for line in log.read_text().split("\n")[:-1]:
                _, _, took, _, second, microsecond = line.split()[:6]
                found.append((int(second) + int(microsecond) / 1e6, int(took) / 1e6))
        return sorted(found)
