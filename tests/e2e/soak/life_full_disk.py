"""A table fills the disks, the replicas' first, and is dropped; see `make life`.

Nobody runs a command of pgbaton, and the cluster becomes whole. Each story takes about seven
minutes, because a full replica waits for five before it is cloned.
"""

import contextlib
import os
import re
import shutil
import time

import psycopg2
import pytest

import net
from lab import BareLab, Lab

PRIMARY_MIB, REPLICA_MIB = 700, 400
STUCK_SECONDS = 300  # See ha/member/space_wait.h.
HEALING_SECONDS = 3 * STUCK_SECONDS
PARAMETERS = {"max_wal_size": "96MB", "min_wal_size": "32MB", "wal_keep_size": "32MB"}
DCS = {"ttl": 30, "synchronous_mode": "quorum", "postgresql": {"parameters": PARAMETERS}}
GROW = "INSERT INTO runaway SELECT 'x' FROM generate_series(1, 2000)"


def shipped_cluster():
    """It has backups, and volumes that are too small for a reserve file."""
    return Lab(dcs=DCS, volumes={"postgres": PRIMARY_MIB})


def cluster_without_backups():
    """Its small segments give it a reserve file."""
    lab = BareLab(dcs=DCS, volumes={"postgres": PRIMARY_MIB})
    for node in lab.nodes.values():
        node.change_settings({"bootstrap": {"initdb": ["data-checksums", {"wal-segsize": 2}]}})
    return lab


def codes(lab, primary, name):
    view = lab.rest(primary, "/cluster")[1]
    return {each["code"]: each["text"] for each in view["findings"] if each.get("member") == name}


def wait_long(lab, condition, seconds, what):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"waited in vain for {what}:\n{listed(lab)}"
        time.sleep(2)


def listed(lab):
    return lab.ctl("list", check=False).stdout


def fill(lab, primary):
    """The writer reconnects, as an application does, and gives up after ten errors."""
    errors = []

    def has_given_up():
        try:
            with contextlib.closing(lab.connect(primary)) as session:
                for _ in range(PRIMARY_MIB):
                    session.cursor().execute(GROW)
                    time.sleep(0.1)
        except psycopg2.Error as error:
            errors.append(str(error).strip())
        return len(errors) >= 10

    wait_long(lab, has_given_up, HEALING_SECONDS, "a full primary")
    print("The writer has met:", *sorted(set(errors)), listed(lab), sep="\n", flush=True)


def drop(lab, primary):
    def is_dropped():
        with contextlib.suppress(psycopg2.Error):
            return lab.sql(primary, "DROP TABLE IF EXISTS runaway") == []
        return False

    lab.wait_for(is_dropped, "the DROP")


def clones(lab, name):
    return lab.nodes[name].log.read_text().count("data directory has a new identity")


@pytest.mark.parametrize("make_lab, waits", [
    pytest.param(shipped_cluster, False, id="a-second-later"),
    pytest.param(cluster_without_backups, True, id="an-hour-later")])
def test_the_cluster_becomes_whole_after_the_drop(make_lab, waits):
    with make_lab() as lab:
        lab.start()
        lab.wait_until_synchronous()
        lab.wait_until_archived()
        primary, replicas = lab.wait_for_primary(), lab.replicas()
        before = [clones(lab, name) for name in replicas]
        for name in replicas:
            net.run("mount", "-o", f"remount,size={REPLICA_MIB}m", str(lab.nodes[name].home))
        lab.sql(primary, "CREATE TABLE runaway (filler char(1000))")
        with lab.probe() as probe:
            fill(lab, primary)
        said = listed(lab)
        assert not re.search("server_killed|backend_crashed|slot_forgotten", said), said
        assert "releases the WAL" in lab.nodes[primary].log.read_text()

        if waits:  # After this, no timer of a full replica runs any more.
            end = time.monotonic() + STUCK_SECONDS + 10
            wait_long(lab, lambda: time.monotonic() > end, HEALING_SECONDS, "the timers")
            lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1 FROM runaway LIMIT 1"), "reads")
            assert [clones(lab, name) for name in replicas] == before
            for name in replicas:
                assert (lab.nodes[name].data / "PG_VERSION").exists()
                lab.wait_for(lambda at=name: "would not fit" in codes(lab, primary, at).get(
                    "clone_held_back", ""), "the reason why it is not cloned")

        drop(lab, primary)
        dropped = time.monotonic()
        with lab.probe() as later:
            wait_long(lab, lab.is_healthy, HEALING_SECONDS, "a whole cluster")
            print(f"It is whole {time.monotonic() - dropped:.0f} s after the DROP.", flush=True)
            lab.wait_until_synchronous()
        assert [clones(lab, name) for name in replicas] == [count + 1 for count in before]
        lab.wait_until_replicated(replayed=True)
        for writer in (probe, later):
            lab.assert_nothing_lost(writer)
        rows = "SELECT writer, id FROM probe ORDER BY 1, 2"
        assert all(lab.sql(name, rows) == lab.sql(primary, rows) for name in replicas)


def test_a_full_replica_that_runs_on_an_older_timeline_is_cloned():
    """A file in a database's folder stands for the table, so that only the WAL receiver fails."""
    dcs = DCS | {"ttl": 10, "postgresql": {"parameters": {"wal_keep_size": "128MB"}}}
    with BareLab(dcs=dcs, volumes={"postgres": REPLICA_MIB}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        old, full = lab.wait_for_primary(), lab.replicas()[0]
        node, before = lab.nodes[full], clones(lab, full)
        with lab.probe() as probe:
            with open(node.data / "base/1/99999", "wb") as table:
                os.posix_fallocate(table.fileno(), 0, shutil.disk_usage(node.home).free - (1 << 20))
            lab.sql(old, "SELECT pg_logical_emit_message(true, 'x', repeat('x', 50000000))")
            lab.wait_for(lambda: "pg_wal is full" in listed(lab), "a full replica")
            postmaster = node.postmaster()
            lab.kill_node(old)
            lab.wait_for_another_primary(old)
            lab.boot(old)
        assert node.postmaster() == postmaster and lab.sql(full, "SELECT 1")
        wait_long(lab, lambda: clones(lab, full) > before, STUCK_SECONDS + 60, "the clone")
        lab.wait_until_healthy()
        lab.assert_nothing_lost(probe)
