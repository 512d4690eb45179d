"""A minor update of PostgreSQL is installed under running servers."""

import pytest

import unlike
from lab import Lab
from minor_update import Installation

pytestmark = pytest.mark.rotates


@pytest.fixture(scope="module")
def whole_lab():
    with Lab(dcs={"ttl": 10}) as lab:
        lab.installation = Installation(lab.dir / "programs")
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"bin_dir": str(lab.installation.bin)}})
        lab.start()
        yield lab


def update(lab):
    """Returns the note of the primary."""
    lab.wait_until_synchronous()
    lab.installation.update()
    notes = {name: unlike.wait_for(lab, "postgresql_update_pending", name) for name in lab.nodes}
    assert {note["level"] for note in notes.values()} == {"note"}
    return notes[lab.wait_for_primary()]


def end_streams(lab):
    lab.sql(None, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication"
            " WHERE state = 'streaming'")


def is_updated(lab, name):
    return lab.try_sql(name, "SHOW server_version_num") == [(str(lab.installation.number),)]


def wait_until_all_are_updated(lab):
    lab.wait_for(lambda: all(is_updated(lab, name) for name in lab.nodes), "the new version")
    lab.wait_until_healthy()
    unlike.wait_for_none(lab)


def test_after_a_failover_the_other_replica_is_restarted_and_streams(lab):
    update(lab)
    old = lab.wait_for_primary()
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    new = lab.wait_for_primary()
    other, = set(lab.nodes) - {old, new}
    lab.wait_for(lambda: is_updated(lab, other) and lab.status(other, "/quorum") == 200,
                 "a synchronous replica")
    assert "undefined symbol" in lab.nodes[other].log.read_text()
    assert not is_updated(lab, new)
    lab.recover()
    unlike.follow(lab, unlike.wait_for(lab, "postgresql_update_pending", new))
    wait_until_all_are_updated(lab)


def test_the_remedy_works_while_no_replica_can_stream(lab):
    note = update(lab)
    replica = lab.replicas()[0]
    end_streams(lab)
    lab.wait_for(lambda: lab.members_seen_by(note["member"])[replica]["state"] != "streaming",
                 "the end of the stream")
    assert "Waiting for replicas" in unlike.follow(lab, note)
    wait_until_all_are_updated(lab)


def test_in_a_pause_only_the_remedies_restart(lab):
    first, second = lab.replicas()
    lab.ctl("pause", "--wait")
    note = update(lab)
    assert "`pgbatonctl restart demo`" in lab.ctl("check", on=first, check=False).stdout
    end_streams(lab)
    unlike.wait_for(lab, "receiver_not_loaded", second)
    unlike.follow(lab, unlike.wait_for(lab, "receiver_not_loaded", first))
    lab.wait_for(lambda: lab.members()[first]["state"] == "streaming", "its stream")
    lab.wait_while(lambda: not is_updated(lab, second), 5, "no restart in a pause")
    unlike.follow(lab, note)
    lab.ctl("resume", "--wait")
    wait_until_all_are_updated(lab)


def test_replicas_that_cannot_load_their_receiver_are_restarted(lab):
    primary = lab.nodes[update(lab)["member"]]
    postmaster = primary.postmaster()
    end_streams(lab)
    for name in set(lab.nodes) - {primary.name}:
        lab.wait_for(lambda: is_updated(lab, name), f"the restart of {name}")
    lab.wait_until_healthy()
    assert primary.postmaster() == postmaster
