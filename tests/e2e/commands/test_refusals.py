"""A command that cannot go on says why once, and names what helps. The nodes are canned."""

import pytest
import yaml

from cli_helpers import Cluster, refused


@pytest.fixture(name="cluster")
def make_cluster(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.answer_all("GET /config", 200, {"ttl": 10})
    yield cluster
    for node in cluster.nodes.values():
        node.close()


def test_tls_enable_leaves_settings_that_the_section_would_spoil(cluster):
    store = cluster.folder / ("long" * 40)
    store.mkdir()
    del cluster.view["members"][1:]
    cluster.answer_all("GET /state", 200, {"members": [{"name": "n1", "version": "0.5.0"}]})
    api = f"127.0.0.1:{cluster['n1'].port}"
    before = yaml.safe_dump({
        "scope": "demo", "name": "n1", "witness": True,
        "restapi": {"listen": api, "connect_address": api},
        "raft": {"self_addr": "127.0.0.1:2222", "data_dir": str(store), "password": "x" * 32}})
    cluster.settings.write_text(before)
    cluster.settings.chmod(0o600)
    said = refused(cluster.ctl("tls", "enable", "--force"), "requires a raft.data_dir of at most")
    assert said.count("the settings are unchanged") == 1, said
    assert cluster.settings.read_text() == before
    assert not list(cluster.folder.glob("*.new"))
    assert cluster.changes == []


@pytest.mark.parametrize(("setting", "names_option"), [
    ("work_mem=8MB", True),
    ("synchronous_mod=quorum", False),
    ("synchronous_mode=perhaps", False),
    ("postgresql.parameters.work_mem=much", False),
])
def test_edit_config_does_not_promise_to_keep_a_key_that_is_refused(cluster, setting, names_option):
    cluster.answer_all("PATCH /config", 400, "the reason of the cluster")
    said = refused(cluster.ctl("edit-config", "--force", "-s", setting), "reason of the cluster")
    assert "is kept" not in said
    assert (f"-p {setting}" in said) == names_option


@pytest.mark.parametrize("code", [401, 500])
def test_reload_names_the_signal_if_the_daemon_has_another_password(cluster, code):
    cluster.answer_all("POST /reload", code, "no")
    said = refused(cluster.ctl("reload", "demo", "n2", "--force"), f"status code={code}")
    assert ("systemctl reload pgbaton" in said) == (code == 401)
