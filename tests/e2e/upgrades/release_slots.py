"""Logical slots of each kind, and their consumers, in a cluster of a release or of this build."""

import contextlib
import pathlib
import subprocess
from typing import Iterator

from lab import POSTGRES_PROGRAMS, Lab, Node, dsn

STREAMED, IDLE, CONFIGURED = ALL = ("streamed", "idle", "configured")
# The words in `pgbaton.care` when the ordinary slots are no longer new.
SETTLED = {STREAMED: "read", IDLE: "idle"}

DCS = {
    "ttl": 10,
    "synchronous_mode": "quorum",
    "strict_reads": True,
    "postgresql": {"parameters": {"wal_level": "logical"}},
}


def create_ordinary(lab: Lab, slot: str) -> None:
    lab.sql(None, "SELECT pg_create_logical_replication_slot(%s, 'test_decoding')", slot)


def create(lab: Lab) -> None:
    entry = {"type": "logical", "database": "postgres", "plugin": "test_decoding"}
    lab.patch_config({"slots": {CONFIGURED: entry}})
    create_ordinary(lab, STREAMED)
    create_ordinary(lab, IDLE)
    lab.wait_for(lambda: is_usable(lab, lab.wait_for_primary(), CONFIGURED), "the configured slot")


def is_usable(lab: Lab, name: str, slot: str) -> bool:
    """The node has the slot, or a copy with which it could take over."""
    query = ("SELECT 1 FROM pg_replication_slots WHERE slot_name = %s AND slot_type = 'logical'"
             " AND confirmed_flush_lsn IS NOT NULL")
    unready = lab.nodes[name].data / "pg_replslot" / slot / "pgbaton.unready"
    return bool(lab.try_sql(name, query, slot)) and not unready.exists()


def have_copies(lab: Lab) -> bool:
    return all(is_usable(lab, name, slot) for name in lab.nodes for slot in ALL)


def wait_for_copies(lab: Lab) -> None:
    lab.wait_for(lambda: have_copies(lab), "a copy of each slot on each replica")
    lab.wait_until_synchronous()


def wait_for_words(lab: Lab, expected: dict[str, str]) -> None:
    def words(node: Node) -> dict[str, str]:
        paths = node.data.glob("pg_replslot/*/pgbaton.care")
        return {path.parent.name: path.read_text() for path in paths}

    lab.wait_for(lambda: all(words(node) == expected for node in lab.nodes.values()),
                 f"the words {expected} on every node")


@contextlib.contextmanager
def consumer(lab: Lab, slot: str) -> Iterator[pathlib.Path]:
    """pg_recvlogical follows the primary, and appends to the file that is returned.

    It never creates the slot, so it cannot hide that the slot was lost.
    """
    output = lab.dir / f"{slot}.changes"
    output.touch()
    hosts = ",".join(node.address for node in lab.nodes.values())
    command = [str(POSTGRES_PROGRAMS / "pg_recvlogical"), "--start", "--no-loop", "-S", slot,
               "-F", "1", "-s", "1", "-f", str(output),
               "-d", f"{dsn(hosts)} target_session_attrs=read-write"]
    # Its own loop waits five seconds, and ends at an error of the first connection.
    loop = ["sh", "-c", 'for _ in $(seq 2000); do "$@"; sleep 0.3; done', "sh", *command]
    with (lab.dir / f"{slot}.log").open("a") as log, lab.running(
            "client", loop, stdin=subprocess.DEVNULL, stdout=log, stderr=log):
        yield output
