"""A cluster in use, for the tests of logical slots: a write load, a connector, and jobs.

The connector is pg_recvlogical. Like Debezium, it creates its slot whenever that is missing.
"""

import contextlib
import re
import subprocess

from failover_slots_helpers import kind
from lab import PATIENCE, POSTGRES_PROGRAMS, dsn
from switchover import request_for


def without_slots(lab):
    """Each test begins without logical slots, and with an empty table."""
    lab.recover()
    others = "FROM pg_replication_slots WHERE slot_name !~ '^n[0-9]$'"

    def has_none():
        lab.try_sql(None, f"SELECT pg_drop_replication_slot(slot_name) {others} AND NOT active")
        return all(lab.try_sql(name, f"SELECT 1 {others}") == [] for name in lab.nodes)

    lab.wait_for(has_none, "the end of all slots and their copies")
    lab.sql(None, "DROP TABLE IF EXISTS changes; CREATE TABLE changes (id serial)")
    lab.wait_until_synchronous()
    return lab


def of_primary(lab):
    return dsn(lab.nodes[lab.wait_for_primary()].address)


def running(lab, *command):
    """It runs on the present primary, until the block ends."""
    return lab.running("client", [*map(str, command), of_primary(lab)],
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def load(lab, rate):
    script = lab.dir / "load.sql"
    script.write_text("INSERT INTO changes DEFAULT VALUES")
    return running(
        lab, POSTGRES_PROGRAMS / "pgbench", "-n", "-T", 600, "-c", 4, "-R", rate, "-f", script)


def jobs(lab):
    """Each second a job creates a slot, streams from it for three seconds, and drops it."""
    return running(lab, "sh", "-c", """
        for job in $(seq 300); do
            (timeout 3 "$0" --create-slot --start --no-loop -S job$job -f - -d "$1"
             for try in 1 2 3; do sleep 0.2; "$0" --drop-slot -S job$job -d "$1" && break; done) &
            sleep 1
        done""", POSTGRES_PROGRAMS / "pg_recvlogical")


def start_connector(lab, slot):
    return lab.net.popen(
        "client",
        [str(POSTGRES_PROGRAMS / "pg_recvlogical"), "--create-slot", "--if-not-exists", "--start",
         "--no-loop", "-S", slot, "-F", "1", "-s", "1", "-f", str(lab.dir / slot),
         "-d", of_primary(lab)],
        stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)


@contextlib.contextmanager
def connector(lab, slot):
    reads = ("SELECT 1 FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid"
             " WHERE slot_name = %s AND state IN ('catchup', 'streaming')")
    with start_connector(lab, slot) as process:
        try:
            lab.wait_for(lambda: lab.sql(None, reads, slot), "the connector")
            yield
        finally:
            process.kill()


def assert_connector_fails(lab, slot):
    assert kind(lab, lab.wait_for_primary(), slot) == "physical"
    with start_connector(lab, slot) as process:
        assert "replication slot" in process.communicate(timeout=PATIENCE)[1]
        assert process.returncode != 0


def insert(lab, first, last):
    lab.sql(None, "INSERT INTO changes SELECT generate_series(%s, %s)", first, last)


def received(lab, slot):
    text = (lab.dir / slot).read_text() if (lab.dir / slot).exists() else ""
    return set(map(int, re.findall(r"changes: INSERT: id\[integer\]:(-?\d+)\n", text)))


def wait_for_changes(lab, slot, last):
    lab.wait_for(lambda: last in received(lab, slot), "the last change")
    assert received(lab, slot) == set(range(1, last + 1))


def wait_for_all_changes(lab, slot):
    """The slot must be older than the first row."""
    insert(lab, -1, -1)
    lab.wait_for(lambda: -1 in received(lab, slot), "the last change")
    rows = {row for (row,) in lab.sql(None, "SELECT id FROM changes")}
    assert len(rows) > 1 and not rows - received(lab, slot)


def make_slot(lab, slot):
    lab.sql(None, "SELECT pg_create_logical_replication_slot(%s, 'test_decoding')", slot)


def has_copy(lab, name, slot):
    slots = lab.nodes[name].data / "pg_replslot"
    return (kind(lab, name, slot) == "logical" and not (slots / f"{slot}.claim").exists()
            and not (slots / slot / "pgbaton.unready").exists())


def wait_for_copies(lab, slot):
    """A slot leaves old WAL behind when it passes a checkpoint."""
    def are_ready():
        lab.sql(None, "SELECT pg_current_xact_id(); CHECKPOINT")
        return all(has_copy(lab, name, slot) for name in lab.replicas())

    lab.wait_for(are_ready, "the copies")
    lab.wait_until_healthy()


def until_accepted(lab, old, candidate):
    """A busy machine may need longer for the copy than one request waits."""
    lab.wait_for(
        lambda: lab.rest(old, "/switchover", "POST", request_for(old, candidate))[0] == 200
        or lab.primary() == candidate, f"a switchover to {candidate}")


def keeps_wal(lab, name, slot):
    query = "SELECT restart_lsn IS NOT NULL FROM pg_replication_slots WHERE slot_name = %s"
    rows = lab.try_sql(name, query, slot)
    return rows[0][0] if rows else None


def postmasters(lab):
    return {name: node.postmaster() for name, node in lab.nodes.items()}


def codes(lab, name):
    findings = lab.rest(name, "/cluster")[1]["findings"]
    return {one["code"] for one in findings if one.get("member") == name}
