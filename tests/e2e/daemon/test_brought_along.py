"""Settings as people bring them from Patroni and from their tools. One cluster has all of them."""

import contextlib
import json
import shutil
import signal

import pytest
import yaml

from lab import RAFT_PORT, REST_PORT, BareLab, merge
from name_server import DOMAIN, NameServer

pytestmark = pytest.mark.rotates

MAN = "\U0001F468"
BESIDE_PGPASS = (".new", ".initdb", ".pgbaton.trial")


def write_json(node, change):
    text = node.settings_file.read_text()
    settings = json.loads(text) if text.startswith("{") else yaml.safe_load(text)
    node.settings_file.write_text(json.dumps(merge(settings, change)))


def move_to_file(node, section, name):
    """The change that takes the password of this section from a file."""
    file = node.dir / name
    file.write_text(section["password"] + "\n")
    return {"password": None, "password_file": str(file)}


def bring_along(lab, node):
    shared = node.dir / "tmp"
    shared.mkdir()
    shared.chmod(0o1777)
    for ending in BESIDE_PGPASS:  # Even root cannot simply unlink a folder.
        (shared / f"pgpass{ending}").mkdir()
        (shared / f"pgpass{ending}/kept").touch()
        shutil.chown(shared / f"pgpass{ending}", "nobody")
    settings = yaml.safe_load(node.settings_file.read_text())
    roles = settings["postgresql"]["authentication"]
    write_json(node, {
        "tags": {"owner": MAN},
        "restapi": {
            "connect_address": f"127.0.0.1:{REST_PORT}",
            "authentication": move_to_file(node, settings["restapi"]["authentication"], "api"),
        },
        "raft": {
            "self_addr": f"{node.name}.{DOMAIN}.:{RAFT_PORT}".upper(),
            "partner_addrs": [f"{name}.{DOMAIN}:{RAFT_PORT}" for name in lab.nodes],
            **move_to_file(node, settings["raft"], "peers"),
        },
        "postgresql": {
            "pgpass": str(shared / "pgpass"),
            "authentication": {role: move_to_file(node, roles[role], role) for role in roles},
        },
    })


@pytest.fixture(name="lab", scope="module")
def make_lab():
    with BareLab() as lab, contextlib.closing(NameServer(lab)):
        for node in lab.nodes.values():
            bring_along(lab, node)
        lab.start()
        lab.wait_until_healthy()
        yield lab


def test_the_api_of_each_node_gets_its_other_address(lab):
    for name, member in lab.members().items():
        host = f"{name.upper()}.{DOMAIN.upper()}."
        assert member["api_url"] == f"{'https' if lab.tls else 'http'}://{host}:{REST_PORT}/patroni"
        assert '"127.0.0.1" is not reachable from other nodes' in lab.nodes[name].log.read_text()


def test_a_pair_of_json_is_one_letter(lab):
    assert "\\ud83d\\udc68" in lab.nodes["n1"].settings_file.read_text()
    assert lab.members()["n1"]["tags"] == {"owner": MAN}


def test_the_files_of_another_user_beside_pgpass_stay_and_do_not_matter(lab):
    lab.patch_config({"postgresql": {"parameters": {"work_mem": "5MB"}}})
    for name, node in lab.nodes.items():
        lab.wait_for(lambda: lab.sql(name, "SHOW work_mem") == [("5MB",)], "the new setting")
        assert all((node.dir / f"tmp/pgpass{ending}/kept").exists() for ending in BESIDE_PGPASS)
        assert "pgpass.pgbaton.trial" not in node.log.read_text()


def test_a_member_keeps_its_id_if_its_address_is_spelt_anew(lab):
    name = lab.replicas()[0]
    before = lab.state(name)["node"]
    lab.stop_daemon(name)
    write_json(lab.nodes[name], {"raft": {"self_addr": f"{name}.{DOMAIN}:{RAFT_PORT}"}})
    lab.recover()
    assert lab.state(name)["node"] == before


def test_a_reload_reads_the_file_of_a_password_again(lab):
    node = lab.nodes["n1"]
    file = node.dir / "api"

    def reload_with(text):
        file.write_text(text)
        lab.signal_daemon("n1", signal.SIGHUP)

    def takes_old_password():
        return lab.rest("n1", "/config", "PATCH", {})[0] != 401

    reload_with("")
    lab.wait_for(lambda: f'file "{file}" is empty' in node.log.read_text(), "the error")
    assert takes_old_password()
    reload_with("another\n")
    lab.wait_for(lambda: not takes_old_password(), "the new password")
