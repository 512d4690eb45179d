"""Clients of the floating address that have no time-outs, and the check that none of them hangs.

Each waits for the answer to a long query, and so sends nothing. When the cluster is whole again,
it has got an error, or the primary still has its session.
"""

import contextlib
import select
from collections.abc import Iterator
from typing import Any

import psycopg2
import psycopg2.extras

from lab import Lab, dsn
from shipped import VIP

SESSIONS = 4
NAME = "floating"
OURS = f"FROM pg_stat_activity WHERE application_name = '{NAME}'"


def known(lab: Lab) -> set[int]:
    """How many sessions the nodes know of."""
    states = [lab.wait_for(lambda: lab.state(name), f"the state of {name}") for name in lab.nodes]
    return {state["vip_tickle"]["sessions"] for state in states}


def begin_to_wait(lab: Lab) -> Any:
    with lab.net.inside("client"):
        session = psycopg2.connect(dsn(VIP), application_name=NAME, async_=True)
        psycopg2.extras.wait_select(session)
    cursor = session.cursor()
    cursor.execute("SELECT pg_sleep(86400)")
    return cursor


def hanging(lab: Lab, sessions: list[Any]) -> set[int]:
    alive = {pid for pid, in lab.sql(lab.wait_for_primary(), f"SELECT pid {OURS}")}
    ended = select.select(sessions, [], [], 0)[0]
    return {session.get_backend_pid() for session in sessions if session not in ended} - alive


@contextlib.contextmanager
def none_hangs(lab: Lab) -> Iterator[None]:
    """The cluster is whole before and after the block."""
    lab.wait_for(lambda: lab.try_sql(dsn(VIP), "SELECT 1"), "the floating address")
    lab.wait_for(lambda: known(lab) == {0}, "an empty report")
    cursors = [begin_to_wait(lab) for _ in range(SESSIONS)]
    sessions = [cursor.connection for cursor in cursors]
    try:
        lab.wait_for(lambda: known(lab) == {SESSIONS}, "the report")
        daemons = {name: node.daemon for name, node in lab.nodes.items()}
        yield
        # Reports are only in memory, so a daemon must have lived through it.
        remembers = any(node.daemon is daemons.get(name) for name, node in lab.nodes.items())
        if remembers:
            lab.wait_for(lambda: not hanging(lab, sessions), "the end of the sessions that hang")
        lab.sql(lab.wait_for_primary(), f"SELECT pg_terminate_backend(pid) {OURS}")
    finally:
        for session in sessions:
            session.close()
