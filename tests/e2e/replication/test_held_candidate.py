"""A report holds the replay of the candidate, whose copy of a logical slot cannot pass replay."""

import psycopg2
import pytest

from connector_helpers import codes
from lab import Lab

DCS = {
    "ttl": 10,
    "slots": {"cdc": {"type": "logical", "database": "postgres", "plugin": "test_decoding"}},
    "postgresql": {"parameters": {"wal_level": "logical", "max_standby_streaming_delay": -1}},
}


def read_slot(lab, name):
    """A slot leaves old WAL behind when it passes a checkpoint."""
    lab.sql(name, "SELECT pg_current_xact_id()")
    lab.sql(name, "CHECKPOINT")
    return lab.try_sql(name, "SELECT data FROM pg_logical_slot_get_changes('cdc', NULL, NULL)")


@pytest.mark.rotates
def test_a_switchover_ends_the_report_and_the_connector_gets_no_row_twice():
    with Lab(names=("n1", "n2"), dcs=DCS) as lab:
        lab.start()
        lab.wait_until_healthy()
        old, [new] = lab.primary(), lab.replicas()
        lab.sql(old, "CREATE TABLE orders (n int)")

        def has_copy():
            read_slot(lab, old)
            copy = lab.node(new).data / "pg_replslot/cdc"
            return (lab.try_sql(new, "SELECT 1 FROM pg_replication_slots WHERE plugin IS NOT NULL")
                    and not (copy / "pgbaton.unready").exists())

        # The only synchronous replica is not restarted automatically.
        before = lab.node(new).postmaster()
        lab.wait_for(lambda: not has_copy() and "slot_restart_held" in codes(lab, new), "a word")
        assert lab.node(new).postmaster() == before
        lab.ctl("restart", new, "--force")
        lab.wait_for(has_copy, "a copy of the slot")
        lab.wait_until_healthy()
        lab.wait_until_replicated(replayed=True)
        report = lab.connect(new).cursor()
        report.execute("BEGIN; SELECT count(*) FROM orders")
        lab.sql(old, "TRUNCATE orders; INSERT INTO orders VALUES (1)")
        [(held,)] = lab.sql(old, "SELECT pg_current_wal_lsn()")
        passed = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'cdc' AND restart_lsn > %s"
        lab.wait_for(lambda: read_slot(lab, old) and lab.sql(old, passed, held), "the connector")

        lab.ctl("switchover", "--candidate", new, "--force")
        assert lab.wait_for_primary() == new
        with pytest.raises(psycopg2.Error):
            report.execute("SELECT 1")
        assert "orders" not in str(lab.wait_for(lambda: read_slot(lab, new), "the slot"))
