"""The clients and checkers of a drill on one plain PostgreSQL: `make drill REPLICATION=control`.

There is no daemon, no standby and no fault. So an anomaly here comes from PostgreSQL or from the
drill itself.
"""

import random
import time

import pytest

import client
import drill
from lab import AlwaysBareLab, dsn

CLIENTS = 7  # As many as three nodes have.


class Plain(AlwaysBareLab):
    def primary(self):
        return "n1" if self.try_sql("n1", "SELECT 1") else None


@pytest.fixture(scope="module", name="lab")
def plain_server():
    drill.OUT.mkdir(parents=True, exist_ok=True)
    with Plain(["n1"], volumes=drill.VOLUMES) as lab:
        node = lab.nodes["n1"]
        lab.run_program("n1", "initdb", node.data)
        (node.data / "pg_hba.conf").write_text("host all all samenet trust\n")
        lab.pg_ctl("n1", "start", "-o", f"-h {node.address} -k {node.home}")
        yield lab


@pytest.mark.parametrize("number, workload", enumerate(client.TABLES))
def test_a_plain_server_shows_no_anomaly(lab, number, workload):
    path = drill.OUT / f"control-{number:04}.edn"
    table = f"control{number}"
    notes = drill.Notes()
    first_key = client.some_key(random) - client.KEYS
    drill.prepare(lab, notes, workload, table)
    places = [("client", dsn(lab.nodes["n1"].address))] * CLIENTS
    with drill.clients(lab, workload, table, places) as running:
        time.sleep(drill.HOURS * 3600 / len(client.TABLES))
        lab.wait_for(lambda: all(map(has_succeeded, running)), "a success of each client")
        drill.assert_all_run(running)
    keys = range(first_key, client.some_key(random) + client.KEYS)
    drill.read_all(lab, notes, workload, table, keys)
    drill.write_history(path, notes, [one.log for one in running])
    drill.judge_and_show(path, workload, may_lose=False)


def has_succeeded(one):
    return one.log.exists() and ":type :ok" in one.log.read_text()
