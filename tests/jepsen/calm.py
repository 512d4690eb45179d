"""The time between two faults, and what a drill notes in it. bystanders.py judges that."""

import contextlib
import subprocess
import time

import psycopg2

import bystanders
import logical
from lab import PASSWORD, PATIENCE, POSTGRES_PROGRAMS, SLOW_POLL_SECONDS, clean_environment, dsn
from quick_start import major_version

MAJOR = int(major_version())
COPIES_NEED_RESTART = MAJOR < bystanders.FIRST_WITHOUT_RESTART

# A dump of this table does not fit into a pipe. So it lasts while nobody reads its output.
REPORTS = f"""
CREATE ROLE analyst LOGIN PASSWORD '{PASSWORD}';
CREATE TABLE sales AS SELECT repeat('x', 100) FROM generate_series(1, 5000);
GRANT SELECT ON sales TO analyst"""
QUERIES = {
    "pg_dump": ["--table=sales"],
    "psql": ["--no-psqlrc", "--command", f"SELECT count(*), pg_sleep({10 * PATIENCE}) FROM sales"],
}
ANALYST = "FROM pg_stat_activity WHERE usename = 'analyst'"

LOOK = f"""
SELECT current_setting('max_connections')::int, ARRAY({logical.USABLE})::text[], (
    SELECT json_agg(json_build_array(
        pid, application_name, coalesce(extract(epoch FROM now() - xact_start)::int, 0)))
    {ANALYST} AND application_name <> '' OR pid = pg_backend_pid())"""

# catalog_xmin is left out, because it keeps only rows of the catalogs.
HOLDERS = """
SELECT name FROM (
    SELECT 'the slot ' || slot_name, xmin FROM pg_replication_slots UNION ALL
    SELECT concat_ws(' ', backend_type, application_name, left(query, 80)),
           coalesce(backend_xmin, backend_xid) FROM pg_stat_activity
) AS holders (name, horizon) WHERE age(horizon) > txid_current() - %s"""


def present_xid(lab):
    return lab.sql(None, "SELECT txid_current()")[0][0]


def note_what_holds_vacuum(lab, xid):
    """All queries that began before this transaction have ended."""
    end = time.monotonic() + PATIENCE
    while (holders := lab.sql(None, HOLDERS, xid)) and time.monotonic() < end:
        time.sleep(SLOW_POLL_SECONDS)
    if holders:
        lab.notes.add("vacuum", "bystander", value=[name for name, in holders])


class Calm:
    """It keeps a session on each node, and looks at the cluster whenever the drill waits."""

    def __init__(self, lab):
        self.lab = lab
        self.sessions = {}
        self.queries = contextlib.ExitStack()

    def note(self, f, **facts):
        self.lab.notes.add(f, "bystander", **facts)

    def forecast(self):
        return self.lab.rest(self.lab.wait_for_primary(), "/forecast")[1]

    def begin(self, is_synchronous):
        """When the cluster has got over the last fault."""
        lab = self.lab
        lab.wait_until_replayed()
        if is_synchronous:
            lab.wait_for(lambda: lab.sql(None, "SHOW synchronous_standby_names") != [("",)],
                         "synchronous commits")
        lab.wait_for(lambda: self.forecast()["successor"], "a successor")
        self.note("calm", primary=lab.wait_for_primary(), major=MAJOR, synchronous=is_synchronous)
        self.look_at_all()

    def end(self):
        self.look_at_all()
        self.note("calm-ends")

    def close(self):
        self.queries.close()
        while self.sessions:
            self.sessions.popitem()[1].close()

    def look_at(self, name, slots):
        """False if the node does not answer."""
        node = self.lab.nodes[name]
        try:
            if name not in self.sessions:
                session = self.lab.connect(f"{dsn(node.address)} application_name=onlooker")
                self.sessions[name] = session
            postmaster = node.postmaster()
            with self.sessions[name].cursor() as cursor:
                cursor.execute(LOOK)
                limit, loaded, sessions = cursor.fetchone()
        except psycopg2.Error:
            if name in self.sessions:
                self.sessions.pop(name).close()
            return False
        lacks = sorted(slots - logical.ready(self.lab, name, loaded))
        self.note("look", on=name, value=sessions, postmaster=postmaster, lacks=lacks,
                  **{"max-connections": limit})
        return True

    def look(self):
        """True if all nodes have answered."""
        forecast, slots = self.forecast(), self.lab.consumers.slots()
        self.note("forecast", value=forecast["text"], successor=forecast["successor"])
        return all([self.look_at(name, slots) for name in self.lab.nodes])

    def look_at_all(self):
        self.lab.wait_for(self.look, "an answer from each node")

    def watch(self, seconds, until=lambda: False):
        end = time.monotonic() + seconds
        while not until() and time.monotonic() < end:
            time.sleep(SLOW_POLL_SECONDS)
            self.look()

    def wait_for_copies(self, seconds):
        """The job runs meanwhile, because a copy may have to wait for its consumer."""
        consumers = self.lab.consumers
        end = time.monotonic() + seconds
        while consumers.lacking() and time.monotonic() < end:
            consumers.poll()
            self.watch(1, until=lambda: not consumers.lacking())

    def start_queries(self, rng):
        """A dump and a long query, until the calm is closed.

        They run on a replica with copies. On another one, PostgreSQL may cancel them.
        """
        lab = self.lab
        if not lab.consumers.slots():
            return
        if not (replicas := sorted(set(lab.replicas()) - lab.consumers.lacking().keys())):
            return
        name = rng.choice(replicas)
        self.queries.callback(lab.try_sql, name, f"SELECT pg_terminate_backend(pid) {ANALYST}")
        for program, options in QUERIES.items():
            command = [str(POSTGRES_PROGRAMS / program), *options,
                       f"--dbname={dsn(lab.nodes[name].address)} user=analyst"]
            errors = self.queries.enter_context(open(lab.dir / f"{program}.log", "a"))
            process = self.queries.enter_context(lab.net.popen(
                "client", command, env=clean_environment(), stdout=subprocess.PIPE, stderr=errors))
            self.queries.callback(process.kill)
        begun = f"SELECT count(*) {ANALYST} AND query ~ '^COPY|pg_sleep'"
        lab.wait_for(lambda: lab.try_sql(name, begun) == [(len(QUERIES),)], "a dump and a query")
        self.look_at_all()


@contextlib.contextmanager
def watched(lab, is_synchronous):
    """The cluster is whole before and after the block."""
    with contextlib.closing(Calm(lab)) as calm:
        calm.begin(is_synchronous)
        yield calm
        calm.end()
