"""A node that comes back with a new address joins again. A copy of a running node does not."""

import shutil

import pytest

import net
from lab import PATIENCE, POSTGRES_PORT, RAFT_PORT, REST_PORT

pytestmark = pytest.mark.rotates

IS_BARE = True
OUTSIDERS = ("twin",)
DCS = {"postgresql": {"use_pg_rewind": True}}


def give_address(lab, name, address):
    node = lab.nodes[name]
    host = ("ip", "-n", lab.net.prefix + name, "addr")
    net.run(*host, "del", f"{node.address}/24", "dev", "eth0")
    net.run(*host, "add", f"{address}/24", "dev", "eth0")
    node.address = lab.net.addresses[name] = address
    node.change_settings({
        "restapi": {"connect_address": f"{address}:{REST_PORT}"},
        "raft": {"self_addr": f"{address}:{RAFT_PORT}"},
        "postgresql": {"connect_address": f"{address}:{POSTGRES_PORT}"},
    })


def test_a_copy_beside_its_original_takes_no_part_even_after_a_restart(lab):
    original = lab.nodes[lab.replicas()[0]]
    twin = lab.node("twin")
    lab.kill_node(original.name)
    shutil.copy(original.raft / "data.mdb", twin.raft)
    twin.change_settings({"name": original.name})
    lab.recover()

    lab.start("twin")
    lab.wait_for(lambda: "that member is still running" in twin.log.read_text(), "the verdict")
    twin.daemon.terminate()
    assert twin.daemon.wait() == 0
    lab.kill_node(original.name)
    lab.start("twin")
    lab.wait_for(lambda: "this was detected earlier" in twin.log.read_text(), "the old verdict")
    lab.recover()
    assert lab.members()[original.name]["host"] == original.address
    assert lab.voters() == set(lab.nodes)
    assert not twin.data.exists()
    lab.kill_node("twin")


def test_a_primary_that_comes_back_with_a_new_address_joins_with_its_data(lab):
    name = lab.wait_for_primary()
    node = lab.nodes[name]
    lab.sql(name, "CREATE TABLE kept AS SELECT 1")
    lab.wait_until_replicated()
    table = node.data / lab.sql(name, "SELECT pg_relation_filepath('kept')")[0][0]
    with table.open("rb"):  # While it is open, no other file gets its inode.
        inode = table.stat().st_ino
        lab.kill_node(name)
        give_address(lab, name, f"{net.SUBNET}40")
        settings = node.settings_file.read_text()
        node.change_settings({"raft": {"partner_addrs": [f"{net.SUBNET}60:{RAFT_PORT}"]}})
        lab.start(name)
        assert node.daemon.wait(PATIENCE) == 1
        # Each node is in this state if all have new addresses, and it cannot tell the two apart.
        refusal = node.log.read_text().partition("raft.partner_addrs lists none of the")[2]
        assert "list the new addresses in raft.moved_addrs" in refusal
        node.settings_file.write_text(settings)
        lab.recover()
        assert table.stat().st_ino == inode
    lab.wait_for(lambda: lab.voters() == set(lab.nodes), "its vote")
    assert lab.members()[name]["host"] == node.address
    assert any("only a clone of that member" in other.log.read_text()
               for other in lab.nodes.values())

    lab.ctl("switchover", "--leader", lab.primary(), "--candidate", name, "--force")
    lab.wait_until_healthy()
    assert lab.primary() == name
    assert lab.sql(name, "TABLE kept") == [(1,)]
