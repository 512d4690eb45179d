"""No loss of the name server stops a cluster that has run before."""

import contextlib
import shutil
import subprocess

import pytest

import net
from lab import BUILD, POSTGRES_PORT, RAFT_PORT, REST_PORT, BareLab, clean_environment
from name_server import DOMAIN, NameServer

pytestmark = pytest.mark.rotates

DCS = {"postgresql": {"use_pg_rewind": True}}


def use_names(node, others):
    host = f"{node.name}.{DOMAIN}"
    node.change_settings({
        "restapi": {
            "listen": f"{host}:{REST_PORT}",
            "connect_address": f"{host}:{REST_PORT}",
            "allowlist": [f"client.{DOMAIN}"],
        },
        "raft": {
            "self_addr": f"{host}:{RAFT_PORT}",
            "partner_addrs": [f"{other}.{DOMAIN}:{RAFT_PORT}" for other in others],
        },
        "postgresql": {
            "listen": f"{host}:{POSTGRES_PORT}",
            "connect_address": f"{host}:{POSTGRES_PORT}",
            "pg_hba": ["local all all trust"] + [
                f'host {database} "replicator", postgres {name}.{DOMAIN} scram-sha-256'
                for name in ("client", node.name, *others)
                for database in ("all", "replication")
            ],
        },
    })


def knows_all_names(node):
    file = node.raft / "hosts"
    return file.exists() and file.read_text().count(DOMAIN) == 4


@pytest.fixture(name="named", scope="module")
def make_lab():
    with BareLab(dcs=DCS) as lab, contextlib.closing(NameServer(lab)) as server:
        server.addresses[f"client.{DOMAIN}"] = lab.net.addresses["client"]
        for name, node in lab.nodes.items():
            use_names(node, [other for other in lab.nodes if other != name])
        lab.start()
        lab.wait_until_healthy()
        lab.wait_for(lambda: all(map(knows_all_names, lab.nodes.values())), "the names on disk")
        yield lab, server


def restart_all(lab):
    lab.kill_all_nodes()
    lab.recover()


def test_postgresql_keeps_its_names_while_the_name_server_answers(named):
    lab, _ = named
    for name in lab.nodes:
        assert lab.sql(name, "SHOW listen_addresses") == [(f"{name}.{DOMAIN}",)]


def test_a_replica_follows_a_name_to_its_new_address(named):
    lab, server = named
    primary = lab.wait_for_primary()
    replica = lab.replicas()[0]
    host = f"{primary}.{DOMAIN}"

    def has_address(address):
        lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        return f"hostaddr={address} " in lab.sql(replica, "SHOW primary_conninfo")[0][0]

    server.addresses[host] = f"{net.SUBNET}99"
    lab.wait_for(lambda: has_address(f"{net.SUBNET}99"), "the new address")
    server.addresses[host] = lab.nodes[primary].address
    lab.wait_for(lambda: has_address(server.addresses[host]), "the old address")
    lab.wait_for(
        lambda: all(".99" not in (node.raft / "hosts").read_text() for node in lab.nodes.values()),
        "the old address on all disks",
    )
    lab.wait_until_healthy()


def test_the_cluster_starts_while_the_name_server_refuses(named):
    lab, server = named
    server.mode = "refuses"
    restart_all(lab)
    file = lab.nodes[lab.wait_for_primary()].data / "pg_hba.conf"
    assert f"postgres {lab.net.addresses['client']}/32 scram-sha-256" in file.read_text()
    server.mode = "answers"
    lab.wait_for(lambda: "/32" not in file.read_text(), "the names in pg_hba.conf")


def test_the_cluster_starts_fails_over_rewinds_and_clones_while_the_name_server_is_silent(named):
    lab, server = named
    server.mode = "silent"
    restart_all(lab)

    primary = lab.wait_for_primary()
    lab.kill_daemon(primary)
    lab.recover()

    lab.make_asynchronous()
    old = lab.wait_for_primary()
    for replica in lab.replicas():
        lab.net.cut_port(old, replica, POSTGRES_PORT)
    lab.sql(old, "CREATE TABLE only_here AS SELECT 1")
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    lab.recover()
    assert lab.sql(old, "SELECT to_regclass('only_here')") == [(None,)]

    lab.kill_node(old)
    shutil.rmtree(lab.nodes[old].data)
    lab.recover()

    # This needs the names of the members, and that of the client in the allowlist.
    command = [BUILD / "pgbatonctl", "-c", lab.nodes[old].settings_file, "switchover"]
    with lab.net.popen(
        "client", [*server.enter, *command, "--leader", new, "--candidate", old, "--force"],
        env=clean_environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    ) as ctl:
        said = ctl.communicate()[0]
    assert ctl.returncode == 0, said
    lab.wait_until_healthy()
    assert lab.primary() == old
