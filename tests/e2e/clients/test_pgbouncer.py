"""PgBouncer: led by the daemons, and as people run it without them."""

import contextlib

import psycopg2
import pytest

import pooler
from lab import PASSWORD, USER, WRITE_PORT, BareLab, own_by_postgres
from switchover import switch_over

pytestmark = pytest.mark.rotates

# As people have it for Patroni: it is called with the action, the role and the cluster.
CALLBACK = """#!/bin/sh
if [ "$3" = primary ]; then
    echo "led = host=$1 port=5432 dbname=postgres" >{folder}/led.ini
    kill -HUP $(cat {folder}/pid)
fi
"""


@pytest.fixture(name="lab", scope="module")
def lab_with_pgbouncers():
    with BareLab() as lab:
        pooler.lead_clients(lab)
        script = lab.dir / "on_role_change"
        script.write_text(CALLBACK.format(folder=folder_of_client(lab)))
        script.chmod(0o755)
        for node in lab.nodes.values():
            call = f"{script} {node.address}"
            node.change_settings({"postgresql": {"callbacks": {"on_role_change": call}}})
        lab.start()
        lab.wait_until_healthy()
        yield lab


def folder_of_client(lab):
    return lab.dir / "pooler"


def test_a_planned_change_is_no_error_to_any_client(lab):
    with pooler.pgbouncers(lab), pooler.Clients(lab, list(lab.nodes)) as clients:
        for change in (switch_over, pooler.restart, pooler.stop):
            clients.wait_until_all_go_on()
            change(lab)
        clients.wait_until_all_go_on()
        clients.assert_no_error()


def writes(session):
    """Can it write now? The session itself must stay."""
    with session.cursor() as cursor, contextlib.suppress(psycopg2.Error):
        cursor.execute("SELECT pg_current_xact_id()")
        return True
    assert not session.closed
    return False


def test_sessions_outlive_a_failover(lab):
    """Behind HAProxy, led by a callback, and led by a daemon."""
    lab.recover()
    client = lab.net.addresses["client"]
    primary = lab.primary()
    folder = folder_of_client(lab)
    folder.mkdir()
    own_by_postgres(folder)
    led = folder / "led.ini"
    led.write_text(f"led = host={lab.nodes[primary].address} port=5432 dbname=postgres\n")
    own_by_postgres(led)
    databases = f"[databases]\nproxied = host={client} port={WRITE_PORT} dbname=postgres\n%include {led}"
    login = f"port={pooler.PORT} user={USER} password={PASSWORD}"
    with lab.haproxy(), pooler.pgbouncers(lab), pooler.pgbouncer(lab, "client", folder, databases):
        said = lab.ctl("check", check=False).stdout
        assert "accepts commands from the daemon" in said and "without short TCP keepalives" in said
        assert "set up manually, so its port is not closed automatically" in " ".join(said.split())
        survivor = lab.nodes[lab.replicas()[0]].address
        sessions = [
            lab.connect(f"host={client} dbname=proxied {login}"),
            lab.connect(f"host={client} dbname=led {login}"),
            lab.connect(f"host={survivor} dbname=postgres {login}"),
        ]
        assert all(map(writes, sessions))
        lab.kill_node(primary)
        lab.wait_for_another_primary(primary)
        for session in sessions:
            lab.wait_for(lambda: writes(session), session.dsn)
            session.close()
