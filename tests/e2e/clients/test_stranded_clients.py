"""PgBouncer's clients at the floating address: what they have queued must not run later."""

import concurrent.futures
import re
import subprocess

import psycopg2
import pytest

import pooler
import shipped
from lab import PASSWORD, PATIENCE, USER, Lab
from switchover import switch_over

pytestmark = pytest.mark.rotates


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_pgbouncers():
    with Lab() as lab:
        pooler.lead_clients(lab)
        for node in lab.nodes.values():
            node.change_settings({"pgbouncer": {"pause_timeout": 30}})
        lab.start()
        lab.wait_until_healthy()
        lab.sql(lab.primary(), "CREATE TABLE queued (words text)")
        with pooler.pgbouncers(lab):
            yield lab


def through(address):
    """The keepalives end a session that was too young for the next holder to know it."""
    return (f"host={address} port={pooler.PORT} user={USER} password={PASSWORD} dbname=postgres "
            "keepalives_idle=2 keepalives_interval=2")


def console(lab, name, command):
    return subprocess.check_output(
        ["runuser", "-u", "postgres", "--", "psql", "-XAt", "-h", lab.nodes[name].home,
         "-p", str(pooler.PORT), "-U", "pgbouncer", "-c", command], text=True, cwd="/",
        timeout=PATIENCE)


@pytest.mark.parametrize("size", [10, 6000, 40000])
def test_a_statement_that_waits_in_a_switchover_does_not_run(lab, size):
    """PgBouncer's buffer has 4096 bytes."""
    old = lab.primary()
    own, floating = through(lab.nodes[old].address), through(shipped.VIP)
    lab.wait_for(lambda: lab.try_sql(floating, "SELECT 1"), "the floating address")
    brake, idle, waiting = (lab.connect(own).cursor() for _ in range(3))
    writer, beginner = (lab.connect(floating).cursor() for _ in range(2))
    brake.execute("BEGIN")
    pool = concurrent.futures.ThreadPoolExecutor()
    log = lab.dir / f"pgbouncer-{old}.log"
    pauses = log.read_text().count("PAUSE command")
    change = pool.submit(switch_over, lab)
    lab.wait_for(lambda: log.read_text().count("PAUSE command") > pauses, "the pause")
    pool.submit(writer.execute, f"INSERT INTO queued VALUES ('{'x' * size}')")
    pool.submit(beginner.execute, "BEGIN")
    bystander = pool.submit(waiting.execute, "SELECT 1")
    pool.shutdown(wait=False)
    lab.wait_for(lambda: console(lab, old, "SHOW CLIENTS").count("|waiting|") == 3, "the queue")
    brake.execute("COMMIT")
    change.result(PATIENCE)

    error = bystander.exception(PATIENCE)
    kernel_failed = "could not look up a connection in the kernel|the kernel could not close"
    may_end_all = size > 4096 or re.search(kernel_failed, lab.nodes[old].log.read_text())
    assert error is None or (may_end_all and isinstance(error, psycopg2.Error))
    lab.wait_for(lambda: lab.try_sql(own, "SELECT 1"), "the end of the pause")
    lab.wait_for(lambda: f"|{shipped.VIP}|" not in console(lab, old, "SHOW CLIENTS"), "their end")
    idle.execute("SELECT (SELECT count(*) FROM queued), count(*) FROM pg_stat_activity"
                 " WHERE state = 'idle in transaction' AND query = 'BEGIN'")
    assert idle.fetchall() == [(0, 0)]
    assert re.search(r"^query_wait_timeout\|120\|", console(lab, old, "SHOW CONFIG"), re.MULTILINE)


def test_a_restart_ends_no_client_of_the_floating_address(lab):
    lab.wait_for(lambda: lab.try_sql(through(shipped.VIP), "SELECT 1"), "the floating address")
    cursor = lab.connect(through(shipped.VIP)).cursor()
    pooler.restart(lab)
    cursor.execute("SELECT pg_is_in_recovery()")
    assert cursor.fetchall() == [(False,)]


def test_check_warns_if_statements_can_be_mixed_up(lab):
    name = lab.primary()
    tracks = re.search(r"max_prepared_statements\|[1-9]", console(lab, name, "SHOW CONFIG"))
    said = lab.ctl("check", "-f", "json", on=name, check=False).stdout
    assert ("pooler_mixes_statements" in said) == (not tracks)
    assert "pooler_lacks_tls" not in said and "pooler_pools_too_large" not in said
    session = lab.connect(through(lab.nodes[name].address))  # An idle database is not listed.
    console(lab, name, "SET default_pool_size = 5000")
    console(lab, name, "SET server_tls_sslmode = 'disable'")
    said = lab.ctl("check", "-f", "json", on=name, check=False).stdout
    session.close()
    console(lab, name, "RELOAD")
    assert "pooler_lacks_tls" in said
    assert "pooler_pools_too_large" in said
