"""With update_process_title = off the titles of PostgreSQL's processes tell no activity."""

import contextlib

DCS = {"postgresql": {"parameters": {"update_process_title": "off"}}}


@contextlib.contextmanager
def replicas_that_let_nobody_in(lab):
    """They start during a transaction with many subtransactions. Then one row is committed."""
    primary, replicas = lab.primary(), lab.replicas()
    assert lab.sql(primary, "SHOW update_process_title") == [("off",)]
    lab.sql(primary, "DROP TABLE IF EXISTS rows; CREATE TABLE rows (id int)")
    with contextlib.closing(lab.connect(primary)) as session:
        session.cursor().execute("BEGIN;" + 100 * "SAVEPOINT s; INSERT INTO rows VALUES (0);")
        lab.sql(primary, "CHECKPOINT")
        lab.wait_until_replicated(replayed=True)
        for name in replicas:
            lab.sql(name, "CHECKPOINT")
            lab.kill_postmaster(name)
        lab.wait_for(lambda: lab.ctl("list").stdout.count("subtransactions") == len(replicas),
                     "replicas that say why they let nobody in")
        lab.sql(primary, "INSERT INTO rows VALUES (1)")
        behind = "SELECT 1 FROM pg_stat_replication WHERE flush_lsn < pg_current_wal_flush_lsn()"
        lab.wait_for(lambda: not lab.sql(primary, behind), "the row on the replicas")
        yield


def test_a_replica_that_lets_nobody_in_is_promoted(lab):
    old = lab.primary()
    with replicas_that_let_nobody_in(lab):
        lab.kill_node(old)
        new = lab.wait_for_another_primary(old)
    assert lab.sql(new, "SELECT id FROM rows") == [(1,)]
    assert lab.sql(new, "SHOW update_process_title") == [("off",)]
