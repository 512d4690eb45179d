"""While the backup share is away, each node keeps the WAL that the archive lacks."""

import pytest

import windows
from lab import Lab
from repository import archive_a_segment
from switchover import switch_over

pytestmark = pytest.mark.rotates

DISK_MB = 600
DCS = {"ttl": 10, "auto_backup": {"allow_gap": False}, "postgresql": {"parameters": {
    "max_wal_size": "64MB", "min_wal_size": "32MB", "wal_keep_size": "96MB"}}}


@pytest.fixture(name="lab")
def lab_without_its_share():
    """Its own volumes make the free disk space the same on each machine."""
    with Lab(dcs=DCS, volumes={"postgres": DISK_MB}) as lab:
        lab.start()
        lab.wait_until_healthy()
        lab.wait_for(lambda: "verified" in windows.promise(lab), "the first backup")
        lab.sql(None, "CREATE TABLE rows (id serial)")
        archive_a_segment(lab, lab.repository)
        for node in lab.nodes.values():
            (node.home / "down").touch()
        yield lab


def bring_share_back(lab):
    for node in lab.nodes.values():
        (node.home / "down").unlink()
    archive_a_segment(lab, lab.repository)


def write_segments(lab, count):
    primary, names = lab.wait_for_primary(), []
    for _ in range(count):
        lab.sql(primary, "INSERT INTO rows DEFAULT VALUES")
        names.append(lab.sql(primary, "SELECT pg_walfile_name(pg_switch_wal())")[0][0])
        lab.wait_until_replicated(replayed=True)
    return names


def remove_old_wal(lab):
    """The slots have moved on, so only wal_keep_size keeps WAL on a replica."""
    primary = lab.wait_for_primary()
    [(end,)] = lab.sql(primary, "SELECT pg_current_wal_flush_lsn() - 16 * 1024 * 1024")
    for name in lab.nodes:
        lab.wait_for(lambda at=name: not lab.sql(
            at, "SELECT FROM pg_replication_slots WHERE restart_lsn < %s", end), "the slots")
    lab.sql(primary, "INSERT INTO rows DEFAULT VALUES; CHECKPOINT")
    lab.wait_until_replicated(replayed=True)
    for name in lab.replicas():
        lab.sql(name, "CHECKPOINT")


def keep_size(lab, name):
    return lab.sql(name, "SHOW wal_keep_size")[0][0]


def test_a_power_cut_of_the_primary_leaves_no_gap(lab):
    old = lab.primary()
    segments = write_segments(lab, 9)
    remove_old_wal(lab)
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    lab.start(old)
    lab.wait_until_healthy()
    remove_old_wal(lab)
    for node in lab.nodes.values():
        assert (node.data / "pg_wal" / segments[0]).exists(), node.name
    bring_share_back(lab)
    lab.wait_for(lambda: all(map(lab.repository.has, segments)), "each segment in the archive")
    lab.wait_for(lambda: {keep_size(lab, name) for name in lab.nodes} == {"96MB"}, "the old size")
    assert not any("the archive may be missing" in node.log.read_text()
                   for node in lab.nodes.values())


def test_a_replica_drops_it_in_time_and_the_gap_is_no_damage_after_a_change(lab):
    lab.patch_config({"auto_backup": {"allow_gap": True}})
    old, backups = lab.primary(), lab.repository.labels()
    postmasters = {name: node.postmaster() for name, node in lab.nodes.items()}
    for _ in range(2 * DISK_MB // 16):
        if "wal_given_up" not in str(lab.rest(old, "/cluster")[1]["findings"]):
            write_segments(lab, 1)
            lab.wait_while(lambda: lab.status(old, "/primary") == 200, 0.4, "the same primary")
    for name in lab.replicas():
        assert "no longer keeps WAL" in lab.nodes[name].log.read_text()
    assert {name: node.postmaster() for name, node in lab.nodes.items()} == postmasters
    switch_over(lab)
    windows.wait_for_warning(lab, "archive_gap")
    bring_share_back(lab)

    def has_new_backup():
        assert not windows.promise(lab).get("damaged")
        return lab.repository.labels() != backups

    lab.wait_for(has_new_backup, "an automatic backup")
    windows.wait_for_windows(lab, 2)
    windows.wait_for_calm(lab)
    assert not windows.promise(lab)["damaged"]
