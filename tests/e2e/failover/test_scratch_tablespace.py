"""A tablespace without tables lies on a scratch disk, which all nodes lose."""

import shutil

import pytest

from lab import Lab, own_by_postgres


@pytest.mark.long
def test_replicas_that_lack_what_the_primary_lacks_are_cloned_and_take_over():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 0}) as lab:
        (lab.dir / "scratch").mkdir()
        for node in lab.nodes.values():
            (node.home / "scratch").mkdir()
            own_by_postgres(node.home / "scratch")
            script = f'mount --bind {node.home}/scratch {lab.dir}/scratch && exec "$@"'
            node.command = ("unshare", "--mount", "sh", "-c", script, "sh", *node.command)
        lab.start()
        lab.wait_until_healthy()
        old, replicas = lab.primary(), lab.replicas()
        lab.sql(old, f"CREATE TABLESPACE scratch LOCATION '{lab.dir}/scratch'")
        lab.wait_until_replicated(replayed=True)
        for node in lab.nodes.values():
            shutil.rmtree(next((node.home / "scratch").iterdir()))

        for name in replicas:
            lab.ctl("reinit", "demo", name, "--force")
            lab.wait_for(lambda log=lab.node(name).log: "it lacks the files" in log.read_text()
                         and log.read_text().count('action="clone" done') > 1, "the clone")
        lab.wait_for(lambda: all(lab.status(name, "/replica") == 200 for name in replicas), "reads")
        lab.wait_until_synchronous()
        assert "lacks the files of the tablespace" in lab.ctl("list", check=False).stdout
        lab.kill_node(old)
        assert lab.wait_for_another_primary(old) in replicas
