"""`reinit` deletes the old data only when it has new ones, or when there is no room for both."""

import shutil

import pytest

from lab import Lab

COUNT = "SELECT count(*) FROM cold"


def test_replicas_survive_reinit_from_a_damaged_primary_and_one_takes_over(lab):
    old, replicas = lab.wait_for_primary(), lab.replicas()
    lab.sql(old, "CREATE TABLE cold WITH (autovacuum_enabled = off)"
                 " AS SELECT generate_series(1, 1000)")
    lab.sql(old, "CHECKPOINT")
    lab.wait_until_replicated()
    ((file,),) = lab.sql(old, "SELECT pg_relation_filepath('cold')")
    with (lab.node(old).data / file).open("r+b") as table:
        table.seek(4000)
        table.write(b"damage")

    result = lab.ctl("reinit", *replicas, "--force", "--wait", check=False)
    assert result.returncode == 1
    assert f'"{old}" has a damaged page in {file}' in " ".join(result.stderr.split())
    assert "switchover" in result.stderr
    lab.wait_for(lambda: all(file in lab.members()[name].get("problem", "") for name in replicas),
                 "the end of both clones")
    lab.wait_until_healthy()

    lab.ctl("switchover", "--force")
    lab.wait_for_another_primary(old)
    lab.ctl("reinit", old, "--force", "--wait")
    lab.wait_for(lambda: "clone_source_damaged" not in lab.ctl("list", check=False).stdout,
                 "the end of the warning")
    for name, node in lab.nodes.items():
        assert lab.sql(name, COUNT) == [(1000,)]
        assert not list(node.home.glob("*pgbaton-old"))


@pytest.mark.long
def test_reinit_succeeds_without_room_for_both_copies():
    with Lab(names=("n1", "n2"), volumes={"postgres": 400}) as lab:
        lab.start()
        lab.wait_until_healthy()
        node = lab.node(*lab.replicas())
        (node.data / "base/ballast").write_bytes(bytes(shutil.disk_usage(node.home).free * 2 // 3))
        lab.ctl("reinit", node.name, "--force", "--wait")
        assert "the old files go before the clone" in node.log.read_text()
