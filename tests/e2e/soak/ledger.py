"""Which rows a cluster had at each moment, by the word of its client; for test_life.py.

The ledger never asks a backup or the WAL. It asks the primary only for the fate of a write whose
answer was lost. Times are those of the wall clock, which the client shares with the servers.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import threading
import time

import psycopg2

from lab import dsn
from shipped import VIP

ROWS = "SELECT id FROM ledger"
PAUSE_SECONDS = 0.02

# After a black-out no node is left that could end the session.
OPTIONS = "keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=5000 sslmode=verify-full"

# At some instant between the two times, the cluster has gained and lost these rows together.
Change = collections.namedtuple("Change", "begun ended gained lost", defaults=[frozenset()])


class Ledger:
    def __init__(self):
        self.changes = []
        self.numbers = itertools.count(1)

    def possible_at(self, moment):
        """The sets of rows that are right. Only a change that was on its way makes a second one."""
        rows, on_their_way = set(), []
        for change in self.changes:
            if change.ended <= moment:
                rows |= change.gained
                rows -= change.lost
            elif change.begun <= moment:
                on_their_way.append(change)
        possible = [rows]
        for change in on_their_way:
            possible += [(each | change.gained) - change.lost for each in possible]
        return possible

    def rows(self):
        [rows] = self.possible_at(time.time())
        return rows

    def assert_right(self, rows, moment, what):
        nearest = min(self.possible_at(moment), key=lambda possible: len(possible ^ rows))
        lacking, extra = sorted(nearest - rows), sorted(rows - nearest)
        if lacking or extra:
            raise AssertionError(f"{what} lacks {len(lacking)} rows {lacking[:10]}, and has "
                                 f"{len(extra)} too many {extra[:10]}")

    def replace(self, begun, rows):
        """A restore that began at that time has left these rows."""
        before = self.rows()
        self.changes.append(Change(begun, time.time(), rows - before, before - rows))

    @contextlib.contextmanager
    def writing(self, lab, address=VIP):
        """A client writes before, during and after the block, at whose end a primary serves."""
        over, unanswered = threading.Event(), {}
        target = f"{dsn(address)} {OPTIONS} sslrootcert={lab.authority_file}"

        def wait_for_rows():
            wanted = len(self.changes) + 3
            lab.wait_for(lambda: len(self.changes) >= wanted or client.done(), "commits")

        # The client may hang in a broken cluster, so a failure in the block does not wait for it.
        pool = concurrent.futures.ThreadPoolExecutor()
        client = pool.submit(self._write, lab, target, over, unanswered)
        try:
            wait_for_rows()
            yield
            wait_for_rows()
        finally:
            over.set()
            pool.shutdown(wait=False)
        lab.wait_for(client.done, "the last commit")
        client.result()
        for row in sorted(read(lab, target) & unanswered.keys()):
            self.changes.append(Change(unanswered[row], time.time(), {row}))

    def _write(self, lab, target, over, unanswered):
        while not over.wait(PAUSE_SECONDS):
            with contextlib.suppress(psycopg2.Error), \
                    contextlib.closing(lab.connect(target)) as session:
                while not over.wait(PAUSE_SECONDS):
                    row = next(self.numbers)
                    unanswered[row] = time.time()
                    session.cursor().execute("INSERT INTO ledger VALUES (%s)", [row])
                    if session.notices:  # A cancelled wait for the replicas ends in a warning.
                        break
                    self.changes.append(Change(unanswered.pop(row), time.time(), {row}))


def read(lab, target=None):
    return {row for row, in lab.sql(target, ROWS)}
