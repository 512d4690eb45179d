"""A switchover spares the WAL that waits for the archive only while a restore could use it."""

import pytest

from lab import Lab
from repository import archive_a_segment
from switchover import switch_over

pytestmark = pytest.mark.rotates

DISK_MB = 400
DCS = {"ttl": 30, "postgresql": {"parameters": {
    "max_wal_size": "64MB", "min_wal_size": "32MB", "wal_keep_size": "64MB"}}}


@pytest.fixture(name="whole_lab", scope="module")
def small_lab():
    with Lab(dcs=DCS, volumes={"postgres": DISK_MB}) as lab:
        yield lab


def write_segments(lab, primary, count):
    """The replicas keep up, so that their slots hold nothing."""
    for _ in range(count):
        lab.sql(primary, "INSERT INTO rows DEFAULT VALUES")
        lab.sql(primary, "SELECT pg_switch_wal()")
        lab.wait_until_replicated(replayed=True)
        lab.wait_while(lambda: lab.status(primary, "/primary") == 200, 0.6, "the same primary")


def test_a_switchover_is_refused_before_wal_is_given_up_and_goes_on_afterwards(lab):
    lab.wait_until_synchronous()
    lab.wait_for(lambda: "a restore can go back" in lab.ctl("list").stdout, "the first backup")
    old, backups = lab.wait_for_primary(), lab.repository.labels()
    log = lab.nodes[old].log
    lab.sql(old, "CREATE TABLE rows (id serial)")
    for node in lab.nodes.values():
        (node.home / "down").touch()
    write_segments(lab, old, 6)
    refused = lab.ctl("switchover", "--leader", old, "--force", check=False)
    assert "the archive would lose WAL" in " ".join((refused.stdout + refused.stderr).split())

    for _ in range(2 * DISK_MB // 16):
        if "dropped before it" not in log.read_text():
            write_segments(lab, old, 1)
    write_segments(lab, old, 1)
    assert "dropped before it" in log.read_text()
    switch_over(lab)
    assert "so no restore could use them" in log.read_text()

    for node in lab.nodes.values():
        (node.home / "down").unlink()
    archive_a_segment(lab, lab.repository)
    lab.wait_for(lambda: lab.repository.labels() != backups, "a backup by itself")
