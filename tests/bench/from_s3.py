"""Restores from S3 on a machine that is no node, beside pgBackRest by hand with its defaults.

One node fills an encrypted bucket. The other machine reaches it through a relay that delays each
request. Only `--list-changes` runs on the node, because it asks the server for the table.
"""

import contextlib
import re
import select
import shutil
import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from typing import Any

import empty_machine
import lab
import report
import s3
import systems
from timing import DEADLINE, Run, timed
from waiting import wait_for

DELAY_SECONDS = 0.03
RELAY_PORT = 9443
SEGMENT_BYTES = 16 << 20
STANZA = "--stanza=demo"
COPY = "/var/lib/postgresql/copy"
SEGMENT = "/var/lib/postgresql/segment"
SAMPLE = "/var/lib/postgresql/sample"
PG_CTL = (*systems.AS_POSTGRES, str(lab.POSTGRES_PROGRAMS / "pg_ctl"), "-D", COPY)
PGBACKREST = (*systems.AS_POSTGRES, "pgbackrest", STANZA)
RESTORE = ("pgbatonctl", "restore", STANZA)
DELETED = 1000
COUNT = "SELECT count(*) FROM orders0"
# Of the ten tables, which have the same size, the first one lies in the database `shop`.
DATABASES = ["shop", *["other"] * 9]


class Relay(socketserver.BaseRequestHandler):
    """TLS hides the requests, so each turn of the client counts as one, also in the handshake."""

    def handle(self) -> None:
        address = self.request.getsockname()[0]
        with contextlib.suppress(ConnectionError), \
                socket.create_connection((address, s3.PORT)) as store:
            peers = {self.request: store, store: self.request}
            for end in peers:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            last = store
            while ready := select.select(list(peers), [], [], DEADLINE)[0]:
                if not (data := ready[0].recv(1 << 20)):
                    return
                if last is store and ready[0] is self.request:
                    time.sleep(DELAY_SECONDS)
                last = ready[0]
                peers[last].sendall(data)


@contextlib.contextmanager
def relay(network: Any) -> Iterator[None]:
    with network.inside("store"):  # A thread stays in the network in which it has begun.
        server = socketserver.ThreadingTCPServer((network.addresses["store"], RELAY_PORT), Relay)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
    with server:
        try:
            yield
        finally:
            server.shutdown()


def psql(database: str, sql: str, *options: str) -> tuple[str, ...]:
    return (*systems.AS_POSTGRES, str(lab.POSTGRES_PROGRAMS / "psql"), "-XqAt", *options,
            "-c", sql, database)


class Bench:
    """Every copy must have the rows of the node, and every list its DROP or DELETE."""

    def __init__(self, node: Any, spare: Any) -> None:
        self.node, self.spare = node, spare
        self.found: dict[str, Run] = {}

    def sql(self, sql: str, database: str = "postgres") -> str:
        lines: dict[str, float] = {}
        timed(self.node, *psql(database, sql), lines=lines)
        return "\n".join(lines)

    def ask_copy(self, sql: str) -> str:
        return str(self.spare.run(*psql("shop", sql, "-h", COPY, "-p", "15432"))[1].strip())

    def note(self, case: str, run: Run) -> None:
        print(f"  S3, {case}: {run[0]:.2f} s", flush=True)
        self.found[case] = run

    def await_verification(self, before: str = "") -> str:
        def verified() -> str:
            said = self.node.run("pgbatonctl", "backup", "list")[1]
            line = "".join(re.findall(r"was verified at \S+", said))
            return line if line != before else ""

        wait_for(verified, "the verification of the backup", DEADLINE, poll_seconds=2)
        return verified()

    def mark(self) -> tuple[str, int]:
        """The present time, and the number of the present segment."""
        moment, position = self.sql("SELECT now(), pg_current_wal_insert_lsn() - '0/0'").split("|")
        return moment, int(position) // SEGMENT_BYTES

    @contextlib.contextmanager
    def small_commits(self) -> Iterator[None]:
        """An application commits meanwhile. Only commits tell the time of a segment."""
        client = self.node.popen(*systems.AS_POSTGRES, str(lab.POSTGRES_PROGRAMS / "psql"),
                                 "-Xq", "-o", "/dev/null", "postgres")
        client.stdin.write("SELECT pg_logical_emit_message(true, 'order', '') \\watch 0.02\n")
        client.stdin.flush()
        try:
            yield
            assert client.poll() is None, client.stdout.read()
        finally:
            client.kill()
            client.communicate()

    def fill(self, rows: str, segments: int) -> list[tuple[str, int]]:
        """Returns a mark before each table, and one at the end."""
        marks = [self.mark()]
        self.sql(f"COPY ({rows}) TO '{SAMPLE}' BINARY")
        for name in set(DATABASES):
            self.sql(f"CREATE DATABASE {name}")
        with self.small_commits():
            for n, database in enumerate(DATABASES):
                end = (marks[0][1] + segments * (n + 1) / len(DATABASES)) * SEGMENT_BYTES
                self.sql(f"""
                    CREATE TABLE orders{n} WITH (autovacuum_enabled = off) AS {rows} WITH NO DATA;
                    DO $$ BEGIN LOOP
                        COPY orders{n} FROM '{SAMPLE}' (FORMAT binary, FREEZE);
                        EXIT WHEN pg_current_wal_insert_lsn() - '0/0' >= {end};
                    END LOOP; END $$""", database)
                marks.append(self.mark())
        self.sql("CREATE TABLE gone (); DROP TABLE gone", "shop")
        self.sql(f"DELETE FROM orders0 WHERE ctid IN (SELECT ctid FROM orders0 LIMIT {DELETED})",
                 "shop")
        last = self.sql("SELECT pg_walfile_name(pg_switch_wal())")
        wait_for(lambda: self.sql("SELECT last_archived_wal FROM pg_stat_archiver") >= last,
                 "the archive", DEADLINE, poll_seconds=1)
        self.sql("CHECKPOINT")
        return marks

    def end_copy(self) -> None:
        assert self.ask_copy(COUNT) == self.sql(COUNT, "shop"), "the copy has other rows"
        timed(self.spare, *PG_CTL, "-m", "immediate", "stop")
        shutil.rmtree(self.spare.root / COPY[1:])

    def restore(self, case: str, *options: str) -> None:
        lines: dict[str, float] = {}
        self.note(case, timed(self.spare, *RESTORE, "--to", "latest", "--into", COPY, *options,
                              lines=lines))
        for line, seconds in lines.items():
            if line.startswith(("Restoring", "Replaying", "The last commit")):
                print(f"    after {seconds:.2f} s: {line}")
        self.end_copy()

    def restore_by_hand(self, case: str, *options: str) -> None:
        begun = time.monotonic()
        timed(self.spare, *PGBACKREST, f"--pg1-path={COPY}", "--archive-mode=off", *options,
              "restore")
        data = self.spare.root / COPY[1:]
        # The node's own file names certificates and other files that this machine lacks.
        (data / "postgresql.conf").write_text(
            f"port = 15432\nunix_socket_directories = '{COPY}'\nhot_standby = off\n")
        (data / "standby.signal").unlink(missing_ok=True)
        status, said = self.spare.run(*PG_CTL, "-l", f"{COPY}/log", "start")
        assert status == 0, said + (data / "log").read_text()
        state = data / "postmaster.pid"
        wait_for(lambda: "ready" in state.read_text(), "the end of the recovery", DEADLINE,
                 poll_seconds=0.05)
        self.note(case, (time.monotonic() - begun, 0))

    def fetch_by_hand(self, case: str, machine: Any, data: str, numbers: range) -> None:
        """pgBackRest needs the control file of the data directory `data` for this."""
        runs = [timed(machine, *PGBACKREST, f"--pg1-path={data}", "archive-get",
                      f"00000001{number // 256:08X}{number % 256:08X}", SEGMENT)
                for number in numbers]
        self.note(case, (sum(seconds for seconds, _ in runs), 0))

    def list_drops(self, case: str, since: str) -> None:
        lines: dict[str, float] = {}
        self.note(case, timed(self.spare, *RESTORE, "--list-drops", "--since", since, lines=lines))
        assert sum(bool(re.search(r" 1  \w+/\w+$", line)) for line in lines) == 1, lines

    def list_changes(self, case: str, since: tuple[str, int], last: int) -> None:
        """The fetch by hand follows, on the same node and for the same segments."""
        lines: dict[str, float] = {}
        self.note(case, timed(self.node, "pgbatonctl", "restore", "--list-changes", "orders0",
                              "--database", "shop", "--since", since[0], lines=lines))
        assert sum(bool(re.search(rf" {DELETED} +0  \w+/\w+$", line)) for line in lines) == 1, lines
        self.fetch_by_hand(f"{case} by hand", self.node, self.sql("SHOW data_directory"),
                           range(since[1], last + 1))

    def run(self, rows: str, segments: int) -> dict[str, Any]:
        timed(self.node, "pgbatonctl", "setup", f"n1={self.node.net.addresses['n1']}", "--tls",
              "--cluster", "demo", "--backup", "pgbackrest.conf")
        verified = self.await_verification()
        first, *_, late, tenth, last = self.fill(rows, segments)
        self.restore_by_hand("replay by hand")
        self.fetch_by_hand("fetch by hand", self.spare, COPY, range(late[1], last[1] + 1))
        self.end_copy()
        self.restore("replay")
        self.list_drops("short list", late[0])
        self.list_drops("long list", first[0])
        self.list_changes("few changes", tenth, last[1])
        self.list_changes("all changes", first, last[1])
        timed(self.node, "pgbatonctl", "backup", "now", "--full")
        self.await_verification(verified)
        self.restore("all databases")
        self.restore("one database", "--database", "shop")
        self.restore_by_hand("one database by hand", "--db-include=shop")
        self.end_copy()
        size = float(self.sql("SELECT sum(pg_database_size(oid)) / 1e9 FROM pg_database"))
        return {"runs": self.found, "gigabytes": size, "long": last[1] - first[1] + 1,
                "short": last[1] - late[1] + 1, "tenth": last[1] - tenth[1] + 1}


def measure(rows: str, segments: int) -> dict[str, Any]:
    """`rows` is a query, whose result fills the tables."""
    with empty_machine.empty_machines(["n1", "spare", "store"]) as machines:
        node, spare = machines["n1"], machines["spare"]
        store = s3.S3(node.net, "store", node.net.addresses["store"], node.root.parent / "s3")
        store.configure(node)
        store.configure(spare, s3_key="reader", s3_endpoint=f"{s3.HOST}:{RELAY_PORT}")
        with relay(node.net):
            return Bench(node, spare).run(rows, segments)


def summary(found: dict[str, Any]) -> str:
    def row(title: str, case: str, words: str = "", other: str = "") -> list[str]:
        seconds, memory = found["runs"][case]
        beside = ["", ""]
        if other:
            theirs = found["runs"][other][0]
            beside = [f"{words}: {theirs:.1f}", f"{seconds / theirs:.2f}"]
        return [title, f"{seconds:.1f}", *beside, f"{memory:.0f}"]

    one = f"`--database`, a tenth of {found['gigabytes']:.1f} GB"
    return str(report.table(["", "seconds", "beside", "ratio", "memory of `pgbatonctl`, MB"], [
        row(f"`restore --into`, {found['long']} segments", "replay", "by hand", "replay by hand"),
        row(one, "one database", "the whole copy", "all databases"),
        row(one, "one database", "`--db-include` by hand", "one database by hand"),
        row(f"`--list-drops`, {found['short']} segments", "short list", "`archive-get` of each",
            "fetch by hand"),
        row(f"`--list-drops`, {found['long']} segments", "long list"),
        row(f"`--list-changes` on the node, {found['tenth']} segments", "few changes",
            "`archive-get` of each", "few changes by hand"),
        row(f"`--list-changes` on the node, {found['long']} segments", "all changes",
            "`archive-get` of each", "all changes by hand")]))
