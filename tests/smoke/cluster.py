"""The demo on ports of its own, and what happens to it. Each step ends with a look at the rows."""

import hashlib
import json
import pathlib
import random
import re
import socket
import time
from typing import Callable, Optional

from commands import Failure, Runner, Word
from scratch import Scratch

NODES = ("n1", "n2", "n3")
PORTS = 13  # The demo takes this many. HAProxy has the first one for writes.
QUIET_PORTS = range(20000, 32000, PORTS)  # Above those of servers, and below the kernel's own.
TTL = 10  # The machine may be busy with its real work.
PATIENCE_SECONDS = 180
BATCH = 1000
LOG_LINES = 15
# FIPS mode has no md5().
ROWS = ("SELECT count(*) || ' ' || encode(sha256(string_agg(word, '' ORDER BY id)::bytea), 'hex') "
        "FROM smoke")


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def find_ports() -> int:
    for first in random.sample(QUIET_PORTS, len(QUIET_PORTS)):
        if all(map(is_free, range(first, first + PORTS))):
            return first
    raise Failure(f"127.0.0.1 has no {PORTS} free ports in a row")


def patiently(ask: Callable[[], str]) -> str:
    """Asks again while the cluster changes. The last failure is the one that counts."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return ask()
        except Failure:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.5)


class Cluster:
    def __init__(self, scratch: Scratch, programs: pathlib.Path, bin_dir: Optional[pathlib.Path]):
        if bin_dir is None:
            raise Failure("PostgreSQL was not found in the usual places. Specify it: "
                          "make smoke BIN_DIR=DIRECTORY")
        self.scratch, self.programs, self.bin_dir = scratch, programs, bin_dir
        self.folder = scratch.home / "demo"
        self.authority = scratch.path / "ca.crt"
        self.first_port = find_ports()
        self.rows = 0  # Those that a client was told of have the ids from 1 to this one.
        self.runner = Runner(scratch.home, {
            **scratch.guest.environment, "PGBATON_DEMO": str(self.folder),
            "PGBATON_BUILD": str(programs)}, scratch.user)

    # --- Asking ---

    def demo(self, *arguments: Word) -> str:
        return self.runner.run(self.scratch.source / "tests/demo.sh", *arguments)

    def ctl(self, node: str, *arguments: Word) -> str:
        settings = self.folder / f"{node}.yml"
        return self.scratch.guest.run(self.programs / "pgbatonctl", "-c", settings, *arguments)

    def sql(self, statement: str, port: Optional[int] = None) -> str:
        """Through HAProxy on the primary, unless there is a port."""
        target = (f"host=127.0.0.1 port={port or self.first_port} user=postgres dbname=postgres "
                  f"passfile={self.folder}/pgpass sslmode=verify-full sslrootcert={self.authority} "
                  "connect_timeout=10")
        return self.scratch.guest.run(self.bin_dir / "psql", "-XAtqw", "-c", statement, target,
                                      seconds=60)

    def members(self) -> list[dict[str, str]]:
        said = self.ctl(NODES[0], "list", "-f", "json")
        try:
            return list(json.loads(said))
        except ValueError as error:
            raise Failure("`pgbatonctl list -f json` has printed more than JSON", said) from error

    def primary(self) -> str:
        def ask() -> str:
            members = self.members()
            for member in members:
                if member["Role"] == "Leader" and member["State"] == "running":
                    return member["Member"]
            raise Failure("the cluster has no primary", json.dumps(members))
        return patiently(ask)

    def expect(self, statement: str, wanted: str, what: str, port: Optional[int] = None) -> str:
        if (found := self.sql(statement, port)) != wanted:
            raise Failure(f'{what}: "{found}", and not "{wanted}"')
        return found

    # --- Rows ---

    def write_rows(self) -> None:
        """A write whose answer was lost can be repeated."""
        patiently(lambda: self.sql(
            "SET client_min_messages = warning; "
            "CREATE TABLE IF NOT EXISTS smoke (id int PRIMARY KEY, word text NOT NULL); "
            "INSERT INTO smoke SELECT id, 'row ' || id FROM generate_series("
            f"{self.rows + 1}, {self.rows + BATCH}) AS id ON CONFLICT DO NOTHING"))
        self.rows += BATCH

    def right_rows(self) -> str:
        words = "".join(f"row {number}" for number in range(1, self.rows + 1))
        return f"{self.rows} {digest(words)}"

    def check_rows_of_primary(self) -> None:
        """The first answer decides, because a primary has no rows that are still to come."""
        found, right = patiently(lambda: self.sql(ROWS)), self.right_rows()
        if found != right:
            raise Failure(f'the count and hash of the rows are "{found}", and not "{right}"')

    def check_rows_of_all(self) -> str:
        self.check_rows_of_primary()
        ports = {member["Member"]: member["Host"].rpartition(":")[2] for member in self.members()}
        for node in NODES:
            what = f"the count and hash of the rows on {node}"
            patiently(lambda: self.expect(ROWS, self.right_rows(), what, int(ports[node])))
        return f"all nodes have the {self.rows} rows"

    # --- Steps ---

    def start(self) -> str:
        self.demo("start", "--tls", "--backup", "--ttl", str(TTL), "--bin-dir", self.bin_dir,
                  "--first-port", str(self.first_port), "--cluster", self.scratch.path.name)
        self.authority.write_text(self.ctl(NODES[0], "tls", "authority") + "\n")
        patiently(lambda: self.expect(
            "SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) "
            "WHERE ssl AND sync_state = 'quorum'", "2", "replicas in the quorum with TLS"))
        self.write_rows()
        return f"three nodes and HAProxy, quorum, verified TLS; {self.check_rows_of_all()}"

    def fail_over(self) -> str:
        old = self.primary()
        self.write_rows()
        self.demo("kill", old)
        self.check_rows_of_primary()
        self.write_rows()
        new = self.primary()
        if new == old:
            raise Failure(f"{old} was killed, and is still shown as the primary")
        self.demo("start-node", old)
        return f"{old} was killed, {new} took over, and {old} came back; {self.check_rows_of_all()}"

    def back_up(self) -> str:
        primary = self.primary()
        # The daemon's own first backup may still run.
        patiently(lambda: self.ctl(primary, "backup", "now", "--full"))
        check = self.scratch.path / "rows.sql"
        check.write_text(f"SELECT ({ROWS}) = '{self.right_rows()}';\n")
        self.ctl(primary, "backup", "test", "--sql", check, "--scratch", self.scratch.home)
        return f"a copy from the new backup has the {self.rows} rows"

    def restore(self) -> str:
        self.write_rows()  # Only the archive has these.
        moment = patiently(lambda: self.sql(
            "SELECT to_char(now() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US') || '+00:00'"))
        patiently(lambda: self.sql("DELETE FROM smoke WHERE id % 2 = 0"))
        self.expect("SELECT count(*) FROM smoke", str(self.rows // 2), "rows after the DELETE")
        self.ctl(self.primary(), "restore", "--to", moment, "--force")
        self.check_rows_of_primary()
        self.write_rows()
        return f"a DELETE was undone, and writes continue; {self.check_rows_of_all()}"

    # --- The end ---

    def secrets(self) -> list[str]:
        texts = [self.scratch.guest.run("cat", file) for file in self.folder.glob("n?.yml")]
        return re.findall(r"(?:password|authority_secret): (\S+)", "\n".join(texts))

    def logs(self) -> dict[str, str]:
        """The rpms let PostgreSQL log into its data directory."""
        files = [*self.folder.glob("*.log"), *self.folder.glob("n?/postgres/data/log/*")]
        tail = ("tail", "-n", str(LOG_LINES))
        return {str(file.relative_to(self.folder)): self.scratch.guest.run(*tail, file)
                for file in sorted(files)}

    def stop(self) -> None:
        """This also removes what the kernel has kept of a node that was killed."""
        self.demo("stop")
