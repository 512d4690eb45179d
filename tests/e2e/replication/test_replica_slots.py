"""Logical slots that a user creates on a replica, which PostgreSQL 16 and later allow."""

import shutil

import pytest

from rare_connector_helpers import run_connector, slot_kinds, subjects
from failover_slots_helpers import hand_over, lab_with, programs_of

pytestmark = pytest.mark.rotates

BLOCKED = "replica_slot_blocked"
DCS = {
    "ttl": 10,
    "member_slots_ttl": "1s",
    "ignore_slots": [{"name": "leftover"}],
    "postgresql": {"parameters": {"wal_level": "logical"}},
}


def await_round(lab, name, stays):
    """An unknown physical slot goes after member_slots_ttl, and so would each older slot."""
    lab.sql(name, "SELECT pg_create_physical_replication_slot('unknown')")
    lab.wait_for(lambda: "unknown" not in slot_kinds(lab, name), "the drop of an unknown slot")
    assert slot_kinds(lab, name) == stays


def test_a_slot_on_a_replica_outlasts_its_consumers_absence_or_its_name_is_blocked():
    programs = programs_of("18")
    with lab_with("18", DCS) as lab:
        lab.wait_until_healthy()
        old, (new, replica) = lab.primary(), lab.replicas()
        node = lab.nodes[replica]

        def connect():
            return run_connector(lab, replica, "cdc", programs)

        lab.sql(old, "CREATE TABLE changes (id int)")
        lab.sql(old, "SELECT pg_create_logical_replication_slot('leftover', 'test_decoding')")
        assert connect() == []
        lab.sql(old, "INSERT INTO changes SELECT generate_series(1, 100)")
        hand_over(lab, new)
        lab.patch_config({"ignore_slots": None})
        await_round(lab, replica, {"cdc": "logical"})
        lab.wait_for(lambda: slot_kinds(lab, old) == {}, "the drop of the former primary's slot")
        lab.sql(new, "INSERT INTO changes VALUES (101)")
        assert connect() == list(range(1, 102))

        # The daemon has had no time to see this slot.
        assert run_connector(lab, replica, "young", programs) == []
        lab.ctl("reinit", replica, "--force", "--wait")
        blocked = {"cdc": "physical", "young": "physical"}
        assert lab.wait_for(lambda: slot_kinds(lab, replica), "the replica") == blocked
        assert connect() is None
        await_round(lab, replica, blocked)
        lab.wait_for(lambda: subjects(lab, new, BLOCKED) == ["cdc", "young"], "the findings")
        assert slot_kinds(lab, new) == {}

        lab.sql(replica, "SELECT pg_drop_replication_slot(name) FROM unnest('{cdc,young}'::name[])"
                         " AS name")
        assert connect() == []
        lab.wait_for(lambda: not subjects(lab, new, BLOCKED), "the end of the findings")

        note = node.raft / "replica-slots"
        lab.wait_for(lambda: note.exists() and note.read_text().split()[4:] == ["cdc"], "the note")
        lab.kill_node(replica)
        shutil.rmtree(node.data)
        lab.start(replica)
        lab.wait_until_healthy()
        assert slot_kinds(lab, replica) == {"cdc": "physical"}
        assert connect() is None
