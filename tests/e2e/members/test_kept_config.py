"""A cluster that has lost all Raft stores continues with its last configuration."""

import json
import shutil

import pytest

from lab import Lab


@pytest.fixture(name="lab", scope="module")
def shipped_cluster():
    with Lab(dcs={"ttl": 10}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        yield lab


def copy_of(lab, name):
    return lab.node(name).data / "patroni.dynamic.json"


def config_of(lab):
    return lab.rest(lab.wait_for_primary(), "/config")[1]


def change(lab, patch, names):
    """Returns the whole configuration, once these nodes have their copy of it."""
    lab.patch_config(patch)
    config = config_of(lab)
    lab.wait_for(lambda: all(copy_of(lab, name).exists() and
                             json.loads(copy_of(lab, name).read_text()) == config
                             for name in names), "the copies")
    return config


def lose_stores(lab):
    lab.kill_all_nodes()
    for node in lab.all_nodes():
        for path in node.raft.iterdir():
            shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()


def test_a_ban_outlives_the_stores_although_one_node_has_missed_it(lab):
    def gets_in(name):
        login = f"host={lab.node(name).address} dbname=postgres user=banned password=known"
        return lab.try_sql(login, "SELECT 1") is not None

    lab.sql(None, "CREATE ROLE banned LOGIN PASSWORD 'known'")
    assert gets_in(lab.wait_for_primary())
    away = lab.replicas()[0]
    rules = change(lab, {"owner": "first"}, lab.nodes)["postgresql"]["pg_hba"]
    with lab.probe() as probe:
        lab.kill_node(away)
        last = change(lab, {"postgresql": {"pg_hba": ["host all banned all reject", *rules]}},
                      lab.nodes.keys() - {away})
        lose_stores(lab)
        lab.recover()
        assert config_of(lab) == last
        lab.wait_for(lambda: not any(map(gets_in, lab.nodes)), "the ban on each node")
    lab.assert_nothing_lost(probe)


def test_a_pause_outlives_remove_and_can_be_ended(lab):
    lab.wait_until_synchronous()
    last = change(lab, {"pause": True, "owner": "second"}, lab.nodes)
    lab.kill_all_nodes()
    for name in lab.nodes:
        lab.ctl("remove", "demo", "--force", on=name)
    lab.start()
    assert config_of(lab) == last
    lab.ctl("resume")
    lab.wait_until_healthy()


def test_without_an_intact_copy_the_cluster_waits_for_a_repair(lab):
    last = change(lab, {"owner": "third"}, lab.nodes)
    lose_stores(lab)
    for name in lab.nodes:
        copy_of(lab, name).write_text('{"ttl": 1')
    lab.start()
    lab.wait_for(lambda: "patroni.dynamic.json" in lab.ctl("list", check=False).stdout, "the cause")
    assert lab.rest("n1", "/config")[0] in (502, 503)

    copy_of(lab, "n2").write_text(json.dumps(last, indent=2))
    lab.kill_daemon("n2")
    lab.recover()
    assert config_of(lab) == last


def test_a_new_cluster_without_the_primary_takes_the_copy_of_a_replica(lab):
    lab.wait_until_synchronous()
    last = change(lab, {"owner": "fourth"}, lab.nodes)
    first, second = lab.replicas()
    lose_stores(lab)
    copy_of(lab, first).unlink()
    lab.start(first, second)
    lab.wait_for(lambda: lab.state(first) and lab.state(first)["raft"]["peers_up"] == 1, "a link")
    lab.wait_for(lambda: lab.rest(first, "/recover", "POST", {"new_cluster": True})[0] == 200,
                 "a new cluster")
    lab.wait_for(lambda: lab.rest(first, "/config") == (200, last), "the last configuration")
