"""The logical consumers of a drill, and what their operator does. consumers.py judges them.

All have ordinary slots, which nothing in the configuration names. They read the table `outbox`, in
which each write of a client leaves the name of the run and its value.
"""

import contextlib
import re
import subprocess
import sys
import time

import client
import connector
import subscriber
from lab import PATIENCE, POSTGRES_PROGRAMS, SLOW_POLL_SECONDS, clean_environment, dsn

END = -1  # The value with which the drill ends a run.
# The name of the slot is blocked, or the slot is invalid or missing, or its WAL is gone.
FOR_GOOD = re.compile(r"cannot use physical replication slot|cannot read from logical replication"
                      r"|can no longer (get changes from|access) replication slot"
                      r'|replication slot "\w+" does not exist|has already been removed')
USABLE = """
SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical' AND wal_status <> 'lost'"""
DROP = """
SELECT pg_terminate_backend(active_pid), pg_drop_replication_slot(slot_name)
FROM pg_replication_slots WHERE slot_name = %s"""


def all_hosts(lab):
    return dsn(",".join(node.address for node in lab.nodes.values())) + client.OPTIONS


def loaded(lab, name):
    """The logical slots of a node."""
    return {slot for slot, in lab.try_sql(name, USABLE) or []}


def ready(lab, name, slots):
    """Those of the loaded `slots` that the node could use as a primary."""
    folder = lab.nodes[name].data / "pg_replslot"
    return {slot for slot in slots if not (folder / slot / "pgbaton.unready").exists()}


class Consumer:
    """It keeps its slot from run to run. After an error it begins again with a new one."""

    name = None
    plugin = connector.PLUGIN

    def __init__(self, lab):
        self.lab = lab
        self.count = 0
        self.slot = None
        self.output = lab.dir / f"{self.name}.out"
        self.errors = lab.dir / f"{self.name}.log"
        self.errors.touch()
        self.old_errors = 0  # Bytes from before this run.

    def drop_slot(self):
        lab = self.lab
        lab.wait_for(lambda: lab.try_sql(None, DROP, self.slot) is not None, "the end of a slot")
        self.slot = None

    def create_slot(self):
        self.count += 1
        self.slot = f"{self.name}_{self.count}"
        limited = f"{all_hosts(self.lab)} options=-cstatement_timeout={PATIENCE:.0f}s"
        self.lab.sql(limited, "SELECT pg_create_logical_replication_slot(%s, %s)",
                     self.slot, self.plugin)

    def prepare(self):
        if self.error() or self.slot not in loaded(self.lab, None):
            self.drop_slot()
            self.create_slot()
        self.output.write_text("")
        self.old_errors = self.errors.stat().st_size

    def work(self):
        """The context in which it runs."""
        return contextlib.nullcontext()

    def poll(self):
        """Makes it read now, if it does not stream."""

    @contextlib.contextmanager
    def files(self):
        """The options for a program of this consumer."""
        with self.output.open("a") as output, self.errors.open("a") as errors:
            yield {"stdout": output, "stderr": errors, "env": clean_environment()}

    def received(self, run):
        row = rf"INSERT: run\[text\]:'{run}' value\[bigint\]:(-?\d+)\n"
        return [int(value) for value in re.findall(row, self.output.read_text())]

    def error(self):
        with self.errors.open(errors="replace") as errors:
            errors.seek(self.old_errors)
            return next((line.strip() for line in errors if FOR_GOOD.search(line)), None)

    def recvlogical(self, *options):
        return [str(POSTGRES_PROGRAMS / "pg_recvlogical"), "--start", "--slot", self.slot,
                "--file=-", "--dbname", all_hosts(self.lab), *options]


class Connector(Consumer):
    """It streams, and creates a missing slot again. See connector.py."""

    name = "connector"

    def command(self):
        return [sys.executable, connector.__file__, self.slot, all_hosts(self.lab)]

    @contextlib.contextmanager
    def work(self):
        with self.files() as files, self.lab.running("client", self.command(), **files):
            yield


class Newcomer(Connector):
    """A pg_recvlogical that streams. It begins in the middle of a run, and leaves at its end."""

    name = "newcomer"

    def command(self):
        return self.recvlogical("--status-interval=1", "--fsync-interval=1")

    @contextlib.contextmanager
    def work(self):
        with super().work():
            yield
        self.drop_slot()


class Job(Consumer):
    """A pg_recvlogical that runs rarely, up to the present. It creates a missing slot again."""

    name = "job"

    def poll(self):
        [(present,)] = self.lab.sql(None, "SELECT pg_current_wal_flush_lsn()")
        command = self.recvlogical("--create-slot", "--if-not-exists", "--no-loop", "-E", present)
        with self.files() as files, self.lab.net.popen("client", command, **files) as process:
            with contextlib.suppress(subprocess.TimeoutExpired):  # The checker judges a stall.
                process.wait(PATIENCE)
            process.kill()


class Subscription(Consumer):
    """Of another PostgreSQL, which runs as long as the lab."""

    name = "subscriber"
    plugin = "pgoutput"

    def __init__(self, lab):
        super().__init__(lab)
        self.server = subscriber.Subscriber(lab)
        self.sql(client.OUTBOX)
        lab.sql(None, client.OUTBOX)
        lab.sql(None, "CREATE PUBLICATION outbox FOR TABLE outbox WITH (publish = 'insert')")

    def sql(self, query, *values):
        return self.lab.sql(self.server.dsn, query, *values)

    def drop_slot(self):
        if self.slot:
            self.sql("ALTER SUBSCRIPTION outbox DISABLE")
            self.sql("ALTER SUBSCRIPTION outbox SET (slot_name = NONE)")
            self.sql("DROP SUBSCRIPTION outbox")
        super().drop_slot()

    def create_slot(self):
        super().create_slot()
        self.sql("CREATE SUBSCRIPTION outbox CONNECTION %s PUBLICATION outbox "
                 "WITH (slot_name = %s, create_slot = false, copy_data = false)",
                 all_hosts(self.lab), self.slot)

    def received(self, run):
        return [value for value, in self.sql("SELECT value FROM outbox WHERE run = %s", run)]


class Consumers:
    """Those of one cluster."""

    def __init__(self, lab):
        self.lab = lab
        self.lasting = [Connector(lab), Subscription(lab), Job(lab)]
        self.newcomer = Newcomer(lab)
        self.present = []
        self.working = contextlib.ExitStack()

    def note(self, f, consumer, value=None):
        self.lab.notes.add(f, "consumer", value=value, on=consumer.name)

    def add(self, consumer):
        """From now on it is owed each write."""
        consumer.prepare()
        self.working.enter_context(consumer.work())
        self.present.append(consumer)
        self.note("subscribe", consumer)

    @contextlib.contextmanager
    def reading(self, run):
        self.present = []
        with self.working:
            for consumer in self.lasting:
                self.add(consumer)
            yield
            self.drain(run)

    def poll(self):
        for consumer in self.present:
            consumer.poll()

    def slots(self):
        """Those that the primary still has."""
        return {consumer.slot for consumer in self.present} & loaded(self.lab, None)

    def lacking(self):
        """For each replica that lacks ready copies, their names."""
        lab, slots = self.lab, self.slots()
        lacks = {name: slots - ready(lab, name, loaded(lab, name)) for name in lab.replicas()}
        return {name: lacks[name] for name in lacks if lacks[name]}

    def note_missing_copies(self):
        lacking = self.lacking()
        for consumer in self.present:
            if nodes := [name for name in lacking if consumer.slot in lacking[name]]:
                self.note("no-copy", consumer, nodes)

    def restart_for_copies(self):
        """What an impatient operator does before PostgreSQL 16."""
        lab = self.lab
        end = time.monotonic() + PATIENCE
        while (lacking := self.lacking()) and time.monotonic() < end:
            lab.sql(None, "CHECKPOINT")  # A slot moves on only to such a place.
            self.poll()
            time.sleep(1)
            for name, slots in lacking.items():
                if slots - loaded(lab, name):
                    lab.rest(name, "/restart", "POST", {})
                    lab.wait_until_healthy()

    def drain(self, run):
        """Until each has read everything, or has failed. The checker judges a stall."""
        reading = list(self.present)
        end = time.monotonic() + PATIENCE
        while reading and time.monotonic() < end:
            # Again and again, because a consumer without its slot misses this too.
            self.lab.try_sql(None, "INSERT INTO outbox VALUES (%s, %s)", run, END)
            for consumer in reading:
                consumer.poll()
            time.sleep(SLOW_POLL_SECONDS)
            reading = [each for each in reading if not (END in each.received(run) or each.error())]
        for consumer in self.present:
            received = consumer.received(run)
            self.note("receive", consumer, received)
            if END in received:
                self.note("caught-up", consumer)
            elif error := consumer.error():
                self.note("refused", consumer, error)
