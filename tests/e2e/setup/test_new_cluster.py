"""What a new cluster stores although its settings do not ask for it."""

import shutil

from empty_machine import empty_machines
from lab import AlwaysBareLab

STORED = {"synchronous_mode": "quorum", "strict_reads": True}


def make_minimal(lab, **bootstrap):
    """The section `bootstrap` only admits the nodes and the client."""
    for node in lab.all_nodes():
        settings = node.read_settings()
        settings["bootstrap"] = {"pg_hba": settings["bootstrap"]["pg_hba"], **bootstrap}
        node.write_settings(settings)


def config_of(lab):
    return lab.rest(lab.wait_for_primary(), "/config")[1]


def test_a_minimal_file_commits_alone_and_is_protected_once_it_has_a_replica():
    with AlwaysBareLab(names=("n1",), outsiders=("n2",)) as lab:
        make_minimal(lab, dcs={"ttl": 10})
        lab.start()
        assert config_of(lab) == STORED | {"ttl": 10}
        assert lab.state("n1")["config_version"] == 1  # `state load` accepts no later one.
        lab.sql("n1", "CREATE TABLE alone ()")
        lab.admit("n2")
        lab.start()
        lab.wait_until_synchronous()
        assert "n2" in lab.sql("n1", "SHOW synchronous_standby_names")[0][0]
        assert "of another node" not in lab.node("n2").log.read_text()


def test_a_file_without_dcs_and_a_witness_store_the_same():
    with AlwaysBareLab() as lab:
        make_minimal(lab)
        lab.node("n1").make_witness()
        lab.start()
        assert config_of(lab) == STORED


def test_a_cluster_that_forms_over_existing_data_keeps_its_configuration():
    with AlwaysBareLab(names=("n1",)) as lab:
        make_minimal(lab, dcs={"ttl": 10, "synchronous_mode": False})
        lab.start()
        assert config_of(lab) == {"ttl": 10, "synchronous_mode": False, "strict_reads": True}
        lab.stop_daemon("n1")
        shutil.rmtree(lab.node("n1").raft)
        lab.node("n1").raft.mkdir()
        make_minimal(lab, dcs={"ttl": 10})
        lab.start()
        assert config_of(lab) == {"ttl": 10}


def test_setup_of_one_node_is_synchronous_and_keeps_the_long_ttl():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        status, said = machines["n1"].run("pgbatonctl", "setup", "n1=10.77.0.1")
        assert status == 0, said
        dcs = machines["n1"].settings()["bootstrap"]["dcs"]
        assert dcs.items() >= (STORED | {"ttl": 10}).items()
