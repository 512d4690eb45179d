"""A logical subscriber: a PostgreSQL of its own on the client. It gets the rows of the probes."""

import contextlib
import signal
import subprocess

from lab import PATIENCE, PASSWORD, POSTGRES_PORT, POSTGRES_PROGRAMS, USER, environment_of_postgres
from lab import own_by_postgres

SLOT = "subscriber"
PORT = 6000

DCS = {
    "slots": {SLOT: {"type": "logical", "database": "postgres", "plugin": "pgoutput"}},
    "postgresql": {"parameters": {"wal_level": "logical"}},
}

COPIES = (
    "SELECT slot_type, confirmed_flush_lsn FROM pg_replication_slots "
    f"WHERE slot_name = '{SLOT}' AND slot_type = 'logical'"
)


class Subscriber:
    """It knows the addresses of all nodes, as a client does, and uses the one that is writable."""

    def __init__(self, lab, programs=POSTGRES_PROGRAMS):
        self.lab = lab
        self.programs = programs
        self.dir = lab.dir / "subscriber"
        self.dir.mkdir()
        own_by_postgres(self.dir)
        self._run("initdb", "-D", self.dir / "data", "-U", USER, "-N", "-A", "trust")
        self.server = self._popen(
            "postgres", "-D", self.dir / "data", "-p", PORT, "-F", "-k", self.dir,
            "-c", "listen_addresses=", "-c", "wal_retrieve_retry_interval=200ms",
            "-c", "max_prepared_transactions=4",
        )
        self.dsn = f"host={self.dir} port={PORT} user={USER} dbname=postgres"
        lab.wait_for(lambda: lab.try_sql(self.dsn, "SELECT 1"), "the subscriber")

    def _popen(self, program, *arguments):
        return self.lab.net.popen(
            "client",
            ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
             str(self.programs / program), *map(str, arguments)],
            cwd=self.dir,
            env=environment_of_postgres(),
            stdin=subprocess.DEVNULL,
            stdout=open(self.lab.dir / "subscriber.log", "a"),
            stderr=subprocess.STDOUT,
        )

    def _run(self, program, *arguments):
        assert self._popen(program, *arguments).wait(PATIENCE) == 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.send_signal(signal.SIGQUIT)
        self.server.wait()

    def subscribe(self, create_slot=False, failover=False):
        """To the rows that the probes write from now on. The slot is that of DCS, or its own."""
        lab = self.lab
        table = "CREATE TABLE IF NOT EXISTS probe (writer text, id bigint{})"
        lab.sql(lab.primary(), table.format(", PRIMARY KEY (writer, id)"))
        lab.sql(lab.primary(), "CREATE PUBLICATION probes FOR TABLE probe")
        lab.sql(self.dsn, table.format(""))  # A row that comes twice is there twice.
        hosts = ",".join(node.address for node in lab.nodes.values())
        lab.sql(
            self.dsn,
            f"CREATE SUBSCRIPTION probes CONNECTION 'host={hosts} port={POSTGRES_PORT} "
            f"user={USER} password={PASSWORD} dbname=postgres target_session_attrs=read-write "
            f"connect_timeout=2' PUBLICATION probes "
            f"WITH (slot_name = {SLOT}, create_slot = {create_slot}, copy_data = false"
            f"{', failover = true' if failover else ''})",
        )

    def rows(self):
        return sorted(self.lab.sql(self.dsn, "SELECT writer, id FROM probe"))

    def assert_has_each_row_once(self):
        """What is on the primary is here, once. More may be here: what a failover has lost."""
        lab = self.lab
        primary = lab.wait_for_primary()

        def committed():
            return set(lab.sql(primary, "SELECT writer, id FROM probe"))

        expected = committed()

        def has_all():
            return expected <= set(self.rows())

        with contextlib.suppress(AssertionError):
            lab.wait_for(has_all, "the last rows")
        rows = self.rows()
        lacks = sorted(expected - set(rows))
        assert not lacks, f"the subscriber lacks {len(lacks)} rows: {lacks[:10]}"
        assert len(rows) == len(set(rows)), "the subscriber has rows twice"
        # The last commit of a probe that was stopped may have ended since the first look.
        return len(set(rows) - committed())


def copies_are_ready(lab):
    """Each replica could take over without the subscriber noticing."""
    return all(
        lab.try_sql(name, COPIES) and not mark(lab, name).exists() for name in lab.replicas()
    )


def mark(lab, name):
    """The file that says that a copy must not be used."""
    return lab.nodes[name].data / "pg_replslot" / SLOT / "pgbaton.unready"
