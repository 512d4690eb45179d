"""The backups of a cluster that has given its writes to another site, and has taken them back."""

import time

import pytest

from test_life import FAR, found_a_standby_cluster, give_the_writes_to_the_other_site
from test_life import new_life  # noqa: F401


@pytest.mark.long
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
