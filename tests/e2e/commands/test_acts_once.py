"""A command of pgbatonctl acts once, and on the node that it names."""

import contextlib
import http.client
import subprocess

import pytest
import yaml

from cli_helpers import BUILD, Cluster, dead_url
from waiting import wait_for


@pytest.fixture(name="cluster")
def make_cluster(tmp_path):
    cluster = Cluster(tmp_path)
    for name, node in cluster.nodes.items():
        # As with real nodes, a connection stays open after an answer.
        node.server.RequestHandlerClass.protocol_version = "HTTP/1.1"
        node.answers["GET /state"] = (200, {"name": name})
        node.answers["GET /config"] = (200, {"ttl": 2})
        node.answers["POST /recover"] = (412, "refused")
    yield cluster
    for node in cluster.nodes.values():
        node.close()


def write_settings(cluster, **more):
    hosts = [node.url for node in cluster.nodes.values()]
    cluster.settings.write_text(yaml.safe_dump({"scope": "demo", "ctl": {"hosts": hosts}} | more))


def own(cluster, name, answering):
    return {"name": name, "restapi": {"connect_address": f"127.0.0.1:{cluster[answering].port}"}}


def test_recover_acts_on_the_node_of_the_settings(cluster):
    write_settings(cluster, **own(cluster, "n3", "n3"))
    cluster.ctl("recover", "--force")
    assert cluster.changes == ["n3 /recover"]


def test_recover_acts_on_the_node_of_the_command_line(cluster):
    write_settings(cluster, **own(cluster, "n3", "n3"))
    cluster.ctl("-d", cluster["n2"].url, "recover", "--force")
    assert cluster.changes == ["n2 /recover"]


def test_recover_does_not_guess_among_several_nodes(cluster):
    write_settings(cluster)
    done = cluster.ctl("recover", "--force")
    assert done.returncode == 1 and "specify -d HOST" in done.stderr
    assert cluster.changes == []


def test_recover_refuses_another_node_at_the_address_of_its_own(cluster):
    write_settings(cluster, **own(cluster, "n3", "n1"))
    done = cluster.ctl("recover", "--force")
    assert done.returncode == 1 and 'belong to "n3", but "n1" responds' in done.stderr
    assert cluster.changes == []


def test_recover_does_not_turn_to_another_node_if_its_own_is_down(cluster):
    write_settings(cluster, name="n3", restapi={"connect_address": dead_url()})
    assert cluster.ctl("recover", "--force").returncode == 1
    assert cluster.changes == []


@pytest.mark.parametrize("words, call", [
    ("restart demo n1 --force", "POST /restart"),
    ("reload demo n1 --force", "POST /reload"),
    ("switchover demo --candidate n2 --force", "POST /switchover"),
    ("failover demo --candidate n2 --force", "POST /failover"),
    ("pause", "PATCH /config"),
    ("edit-config -s ttl=5 --force", "PATCH /config"),
    ("member remove n3 --force", "DELETE /members/n3"),
    ("recover --force", "POST /recover"),
])
def test_a_change_whose_answer_is_lost_is_not_sent_again(cluster, words, call):
    write_settings(cluster, **own(cluster, "n1", "n1"))
    for node in cluster.nodes.values():
        handler = node.server.RequestHandlerClass

        def hang_up(self, handle=handler.handle_any):
            handle(self)
            self.close_connection = True

        setattr(handler, f"do_{call.split()[0]}", hang_up)
        node.answers[call] = (None, "")
    done = cluster.ctl(*words.split())
    assert done.returncode == 1 and "no answer" in done.stdout + done.stderr
    assert cluster.changes == [f"n1 {call.split()[1]}"]


def test_the_name_of_a_member_is_no_part_of_the_syntax_of_a_url(cluster):
    cluster.view["members"][2]["name"] = "n2#old"
    cluster.ctl("member", "remove", "n2#old", "--force")
    assert cluster.changes == ["n1 /members/n2%23old"]


def test_a_change_is_passed_on_if_the_address_of_the_member_leads_to_another_node(cluster):
    cluster.view["members"][2]["api_url"] = cluster["n2"].url
    cluster["n2"].answers["POST /restart"] = (421, "")
    cluster["n1"].answers["POST /members/n3/restart"] = (200, "")
    assert cluster.ctl("restart", "demo", "n3", "--force").returncode == 0
    assert cluster.changes == ["n2 /restart", "n1 /members/n3/restart"]
    headers = cluster["n2"].requests[-1]["headers"]
    assert (headers["Pgbaton-Cluster"], headers["Pgbaton-Member"]) == ("demo", "n3")
    assert "Pgbaton-Member" not in cluster["n1"].requests[-1]["headers"]


def reload_status(address, headers):
    """Waits until the daemon listens."""
    def ask():
        with contextlib.suppress(ConnectionRefusedError), \
                contextlib.closing(http.client.HTTPConnection(address, timeout=90)) as connection:
            connection.request("POST", "/reload", headers=headers)
            return connection.getresponse().status

    return wait_for(ask, "the daemon's API")


def test_a_daemon_refuses_a_change_that_is_meant_for_another_node(tmp_path):
    api, raft = (dead_url().removeprefix("http://") for _ in range(2))
    file = tmp_path / "witness.yaml"
    file.touch(mode=0o600)
    file.write_text(yaml.safe_dump({
        "scope": "demo.1", "name": "n1", "witness": True,
        "restapi": {"listen": api, "connect_address": api},
        "raft": {"self_addr": raft, "data_dir": str(tmp_path / "raft"),
                 "password": "8c2f51d07be94a3617f0d2c95be8a640"},
    }))
    with subprocess.Popen([BUILD / "pgbaton", file], env={}) as daemon:
        try:
            assert reload_status(api, {"Pgbaton-Member": "n2"}) == 421
            assert reload_status(api, {"Pgbaton-Cluster": "demo"}) == 421
            meant = {"Pgbaton-Cluster": "demo%2e1", "Pgbaton-Member": "n1"}
            assert reload_status(api, meant) == 202
            assert reload_status(api, {}) == 202
        finally:
            daemon.kill()
