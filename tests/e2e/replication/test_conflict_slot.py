"""The slot that a subscriber of PostgreSQL 19 makes for itself."""

import pytest

from failover_slots_helpers import hand_over, kind, lab_with

SLOT = "pg_conflict_detection"
DCS = {
    "ttl": 10,
    "postgresql": {"parameters": {"hot_standby_feedback": "on", "track_commit_timestamp": "on"}},
}


@pytest.mark.rotates
def test_a_former_primary_does_not_hold_back_vacuum_on_its_successor():
    with lab_with("19", DCS) as lab:
        lab.wait_until_healthy()
        lab.sql(
            None,
            "CREATE SUBSCRIPTION other CONNECTION 'dbname=none' PUBLICATION other"
            " WITH (connect = false, retain_dead_tuples = true)",
        )
        lab.wait_for(lambda: kind(lab, None, SLOT), "the slot")
        new = lab.replicas()[0]
        old = hand_over(lab, new)
        lab.wait_for(lambda: kind(lab, new, SLOT), "the slot on the new primary")
        newer = int(lab.sql(new, "SELECT pg_current_xact_id()::text")[0][0])
        kept = "SELECT xmin::text::bigint > %s FROM pg_replication_slots WHERE slot_name = %s"
        lab.wait_for(lambda: lab.sql(new, kept, newer, old) == [(True,)], "newer feedback")
