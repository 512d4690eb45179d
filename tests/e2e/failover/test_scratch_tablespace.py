"""A tablespace without tables lies on a scratch disk, which all nodes lose."""

import shutil

import pytest

from lab import Lab, own_by_postgres

pytestmark = pytest.mark.long


def start_and_empty(lab):
    (lab.dir / "scratch").mkdir()
    for node in lab.nodes.values():
        (node.home / "scratch").mkdir()
        own_by_postgres(node.home / "scratch")
        script = f'mount --bind {node.home}/scratch {lab.dir}/scratch && exec "$@"'
        node.command = ("unshare", "--mount", "sh", "-c", script, "sh", *node.command)
    lab.start()
    lab.wait_until_healthy()
    lab.sql(None, f"CREATE TABLESPACE scratch LOCATION '{lab.dir}/scratch'")
    lists = [node.raft / "places" for node in lab.nodes.values()]
    lab.wait_for(lambda: all(file.exists() and "scratch" in file.read_text() for file in lists),
                 "that each daemon knows the tablespace")
    for node in lab.nodes.values():
        shutil.rmtree(next((node.home / "scratch").iterdir()))


def test_the_primary_serves_on_and_list_names_the_tablespace():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 2}) as lab:
        start_and_empty(lab)
        epoch = lab.epoch()
        lab.wait_for(lambda: "lacks the files" in lab.ctl("list", check=False).stdout, "finding")
        lab.wait_while(lambda: lab.epoch() == epoch, 5, "the same primary")
        lab.ctl("restart", "demo", "--force")
        lab.sql(None, "CREATE TABLE written ()")


def test_replicas_that_lack_what_the_primary_lacks_are_cloned_and_take_over():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 0}) as lab:
        start_and_empty(lab)
        old, replicas = lab.primary(), lab.replicas()
        for name in replicas:
            lab.ctl("reinit", "demo", name, "--force")
            lab.wait_for(lambda log=lab.node(name).log: "it lacks the files" in log.read_text()
                         and log.read_text().count('action="clone" done') > 1, "the clone")
        lab.wait_for(lambda: all(lab.status(name, "/replica") == 200 for name in replicas), "reads")
        lab.wait_until_synchronous()
        assert "lacks the files of the tablespace" in lab.ctl("list", check=False).stdout
        lab.kill_node(old)
        assert lab.wait_for_another_primary(old) in replicas
