"""The user has given PgBouncer an entry that leads to a replica."""

import pytest

import pooler
from lab import Lab
from stuck_pool_helpers import WHERE, ask, through


@pytest.mark.rotates
def test_a_new_daemon_ends_no_client_of_that_entry():
    with Lab(names=("n1", "n2"), dcs={"ttl": 10}) as lab:
        pooler.lead_clients(lab)
        for node in lab.nodes.values():
            node.change_settings({"pgbouncer": {"kill_on_failover": True}})
        lab.start()
        lab.wait_until_healthy()
        [name] = lab.replicas()
        node = lab.node(name)
        lab.wait_for(pooler.databases_file(node).exists, "the databases of PgBouncer")
        entries = (f"%include {pooler.databases_file(node)}\n"
                   f"[databases]\nreports = host={node.address} dbname=postgres")
        # With TLS each RELOAD marks all connections for closing.
        with pooler.pgbouncer(lab, name, node.home, entries, "server_tls_sslmode = require\n"):
            report = lab.connect(through(lab, name, "reports"))
            ask(report, f"BEGIN; {WHERE}")
            lab.kill_daemon(name)
            known = len(node.log.read_text())
            lab.start(name)
            lab.wait_for(lambda: "clients are routed to" in node.log.read_text()[known:],
                         "a RELOAD")
            lab.wait_while(lambda: ask(report, WHERE) == node.address, 3, "the report goes on")
