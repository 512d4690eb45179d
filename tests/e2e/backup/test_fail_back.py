"""The backups of a cluster that has given its writes to another site, and has taken them back."""

import time

import pytest

from lab import dsn
from life_helpers import FAR, found_a_standby_cluster, give_the_writes_to_the_other_site
from life_helpers import new_life  # noqa: F401
from shipped import BACKUP


@pytest.mark.rotates
def test_a_backup_is_due_even_if_no_node_remembers_where_the_archive_ended(life):
    lab = life.lab
    life.earliest()
    before = lab.repository.labels()
    found_a_standby_cluster(lab)
    give_the_writes_to_the_other_site(lab)
    with life.ledger.writing(lab, lab.node(FAR).address):
        lab.sql(FAR, "SELECT pg_switch_wal()")
    for name, node in lab.outsiders.items():  # A rewind or a clone voids this note too.
        lab.kill_node(name)
        (node.raft / "unarchived").unlink()
    lab.start(*lab.outsiders)
    give_the_writes_to_the_other_site(lab)
    lab.wait_for(lambda: lab.repository.labels() != before, "a new backup")
    with life.ledger.writing(lab):
        ended = lab.repository.backups()[-1]["timestamp"]["stop"]
        lab.wait_for(lambda: time.time() > ended + 1, "the first moment that this backup reaches")
    life.check_all_wal()


@pytest.mark.rotates
def test_removed_wal_of_the_other_site_holds_up_no_demotion_to_an_archive(life):
    lab = life.lab
    life.earliest()
    found_a_standby_cluster(lab)
    give_the_writes_to_the_other_site(lab)
    switch = "SELECT pg_create_restore_point('test'), pg_walfile_name(pg_switch_wal() - 1)"
    segment = lab.sql(FAR, switch)[0][1]
    lab.sql(FAR, "CHECKPOINT")
    [(end,)] = lab.sql(FAR, "SELECT pg_current_wal_flush_lsn()")
    for name, node in lab.outsiders.items():
        lab.wait_for(lambda at=node.address: lab.sql(
            dsn(at), "SELECT pg_last_wal_replay_lsn() >= %s", end) == [(True,)], f"{name}'s replay")
        lab.sql(dsn(node.address), "CHECKPOINT")
    for node in lab.outsiders.values():
        (node.data / "pg_wal" / segment).unlink()
    give_the_writes_to_the_other_site(lab)
    primary = lab.node(lab.wait_for_primary())
    lab.wait_for(lambda: f"the archive may be missing {segment}" in primary.log.read_text(),
                 "the gap")
    lab.ctl("demote-cluster", "--force", "--restore-command",
            f"pgbackrest --stanza={FAR} --repo1-path={BACKUP} --pg1-path=$PWD archive-get %f %p")
    assert "would lose commits" not in primary.log.read_text()
