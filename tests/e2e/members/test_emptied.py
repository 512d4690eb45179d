"""Two emptied nodes of three begin no second cluster while the third is away."""

import shutil

import pytest

from lab import Lab, own_by_postgres

DCS = {"ttl": 10}
pytestmark = pytest.mark.rotates


@pytest.mark.parametrize("keep_data", [True, False])
def test_they_wait_and_recover_on_the_third_makes_all_whole(lab: Lab, keep_data: bool) -> None:
    third, emptied = lab.primary(), lab.replicas()
    lab.sql(third, f"CREATE TABLE kept_{keep_data} AS SELECT 1")
    lab.wait_until_replicated(replayed=True)
    for name in (*emptied, third):
        lab.kill_node(name)
    for node in map(lab.node, emptied):
        shutil.rmtree(node.raft)
        node.raft.mkdir()
        own_by_postgres(node.raft)
        if not keep_data:
            shutil.rmtree(node.data)

    def says(name: str, words: str) -> bool:
        return (lab.members_seen_by(name) is not None
                and words in lab.rest(name, "/cluster")[1].get("problem", ""))

    def both_wait() -> bool:
        return all(says(name, f"{lab.node(third).address}:") for name in emptied)

    lab.start(*emptied)
    lab.wait_for(both_wait, "the reason")
    lab.wait_while(both_wait, 8, "no cluster begins")
    lab.start(third)
    lab.wait_for(lambda: says(third, "too many voters are lost"), "the advice")
    lab.wait_for(lambda: not says(emptied[0], "is not responding"), "the third to be heard")
    refused = lab.ctl("recover", "--new-cluster", "--force", on=emptied[0], check=False)
    assert refused.returncode == 1 and "is reachable and has a Raft store" in refused.stdout
    lab.ctl("recover", "--force", on=third)
    lab.wait_until_healthy()
    for name in lab.nodes:
        assert lab.sql(name, f"TABLE kept_{keep_data}") == [(1,)]


def test_without_the_wait_a_majority_serves_if_all_stores_and_one_machine_are_lost() -> None:
    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, (replica, lost) = lab.primary(), lab.replicas()
        lab.sql(primary, "CREATE TABLE kept AS SELECT 1")
        lab.kill_all_nodes()
        for name in (primary, replica, lost):
            shutil.rmtree(lab.node(name).raft)  # PostgreSQL's certificate was there too.
            lab.node(name).log.write_text("")
            lab.node(name).change_settings({"raft": {"wait_for_partners": False}})
        lab.start(primary, replica)
        lab.wait_while(lambda: lab.primary() is None, 45, "they wait for the third")
        assert lab.sql(lab.wait_for_primary(), "TABLE kept") == [(1,)]
        assert lab.sql(lab.wait_for_primary(), "SHOW ssl") == [("on",)]
        assert any("a new cluster is starting without" in node.log.read_text()
                   for node in lab.nodes.values())
