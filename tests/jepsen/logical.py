"""What the operator of the connector does: make its slot, and replace one that is refused."""

import contextlib
import time

import connector
from lab import PATIENCE, SLOW_POLL_SECONDS

PREFIX = "connector_"
OURS = f"SELECT slot_name, slot_type FROM pg_replication_slots WHERE slot_name ~ '^{PREFIX}'"
CARE = "pgbaton.care"
FIRST_COPY_SECONDS = 60 + PATIENCE  # A slot is copied when it has lived for a minute.
COPY_SECONDS = 30  # After a rewind or a clone.


class Slot:
    """One for each cluster. Nothing in the configuration names it.

    With `is_patient` the first slot takes its whole minute. Every other one skips it.
    """

    def __init__(self, lab, is_patient):
        self.lab, self.is_patient = lab, is_patient
        self.count = 0
        self.name = None

    def renew(self):
        """A connector that has failed takes a new snapshot, and so begins with a new slot."""
        lab = self.lab
        drop = f"SELECT pg_drop_replication_slot(slot_name) FROM ({OURS}) AS ours"
        lab.wait_for(lambda: lab.try_sql(None, drop) is not None, "the end of the old slot")
        self.count += 1
        self.name = f"{PREFIX}{self.count}"
        lab.sql(None, "SELECT pg_create_logical_replication_slot(%s, %s)",
                self.name, connector.PLUGIN)

    def is_on(self, name):
        return (self.name, "logical") in (self.lab.try_sql(name, OURS) or [])

    def prepare(self):
        if not self.is_on(self.lab.wait_for_primary()):
            self.renew()

    def is_copied(self):
        marks = (node.data / "pg_replslot" / self.name / "pgbaton.unready"
                 for node in self.lab.nodes.values())
        return all(map(self.is_on, self.lab.nodes)) and not any(mark.exists() for mark in marks)

    def skip_its_first_minute(self):
        """The primary takes this word for a slot that is old enough, and has a reader."""
        care = self.lab.nodes[self.lab.wait_for_primary()].data / "pg_replslot" / self.name / CARE
        with contextlib.suppress(FileNotFoundError):
            if care.read_text().startswith("new"):
                care.write_text("read")

    def wait_for_copies(self, seconds):
        """A cluster that makes none is not refused here. The checker tells what that costs."""
        end = time.monotonic() + seconds
        while not (is_copied := self.is_copied()) and time.monotonic() < end:
            if self.count > 1 or not self.is_patient:
                self.skip_its_first_minute()
            self.lab.try_sql(None, "CHECKPOINT")  # A copy can begin only at such a place.
            time.sleep(1)
        self.lab.wait_until_healthy()
        return is_copied


def has_noted(log, *names):
    return log.exists() and any(f":f :{name}," in log.read_text() for name in names)


def drain(lab, log, table):
    """Until the connector has read everything, or has failed. The checker judges a stall."""
    end = time.monotonic() + PATIENCE
    while not has_noted(log, "caught-up", "refused") and time.monotonic() < end:
        # Again and again, because a connector without its slot misses this too.
        lab.try_sql(None, "SELECT pg_logical_emit_message(true, %s, '')",
                    f"{connector.END}-{table}")
        time.sleep(SLOW_POLL_SECONDS)
