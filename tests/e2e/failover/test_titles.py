"""With update_process_title = off the titles of PostgreSQL's processes tell no activity."""

import contextlib
import subprocess

import pytest

from lab import POSTGRES_PROGRAMS, own_by_postgres

IS_BARE = True
DCS = {"postgresql": {"parameters": {
    "update_process_title": "off", "archive_mode": "on", "archive_command": "true"}}}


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
        lab.wait_until_replicated()
        yield


@pytest.mark.rotates
def test_a_replica_that_lets_nobody_in_is_promoted(lab):
    old = lab.primary()
    with replicas_that_let_nobody_in(lab):
        if lab.is_shipped:  # Commits have done without the replicas while those were down.
            lab.wait_for(lambda: lab.rest(old, "/forecast")[1].get("successor"), "a successor")
        lab.kill_node(old)
        new = lab.wait_for_another_primary(old)
    assert lab.sql(new, "SELECT id FROM rows") == [(1,)]
    assert lab.sql(new, "SHOW update_process_title") == [("off",)]


@pytest.mark.rotates
def test_a_stop_waits_for_an_archiver_that_moves_on(lab):
    """Each file takes less time than a stop bears an archiver that stands still. All take more."""
    primary = lab.primary()
    archive = lab.node(primary).home / "archive"
    archive.mkdir()
    own_by_postgres(archive)
    lab.sql(primary, f"ALTER SYSTEM SET archive_command = 'sleep 2; touch {archive}/%f'")
    lab.sql(primary, "SELECT pg_reload_conf()")
    switch = "SELECT pg_logical_emit_message(true, 'test', ''), pg_walfile_name(pg_switch_wal())"
    names = {lab.sql(primary, switch)[0][1] for _ in range(5)}
    lab.ctl("restart", "demo", primary, "--force")
    assert "hangs while sending or archiving" not in lab.node(primary).log.read_text()
    assert names <= {path.name for path in archive.iterdir()}


@pytest.mark.rotates
def test_clients_that_are_refused_do_not_make_a_stop_wait_for_an_archiver_that_hangs(lab):
    """On a lossy link the server always has some answer that a client has not yet received."""
    primary = lab.node(lab.primary())
    lab.patch_config({"primary_stop_timeout": 3600})
    lab.sql(primary.name, "ALTER SYSTEM SET archive_command = 'sleep 3600'")
    lab.sql(primary.name, "SELECT pg_reload_conf()")
    knock = f"{POSTGRES_PROGRAMS}/pg_isready -t 2 -h {primary.address}"
    clients = 8 * f"while :; do {knock}; sleep 0.2; done & " + "wait"
    lab.net.lose("client", primary.name, 0.3)
    with lab.running("client", ["sh", "-c", clients], stdout=subprocess.DEVNULL):
        lab.ctl("switchover", "--force", on=primary.name)
    assert "hangs while sending or archiving" in primary.log.read_text()
