"""With which nodes a node without a Raft store forms a cluster, and how a person ends its wait."""

import shutil

import pytest

from lab import PASSWORD, POSTGRES_PORT, BareLab, Lab, own_by_postgres
from quick_start import QuickStartLab, finish

pytestmark = pytest.mark.rotates

DCS = {"ttl": 10}
COMMAND = "pgbatonctl recover --new-cluster"


def empty(folder):
    for path in folder.iterdir():
        shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()


def recorded(lab, name):
    """The hosts that the data directory names."""
    path = lab.node(name).data / "pgbaton.record.members"
    lines = path.read_text().splitlines() if path.exists() else []
    return {line.split()[1].split(":")[0] for line in lines if line.startswith("member: ")}


def hosts(lab, *names):
    return {lab.node(name).address for name in names}


def partners(lab, name):
    listed = lab.node(name).read_settings()["raft"].get("partner_addrs") or []
    return {address.split(":")[0] for address in listed}


def wait_until_it_awaits(lab, name, *missing):
    def says():
        assert lab.status(name, "/primary") != 200, f"{name} has formed a cluster"
        said = lab.ctl("list", on=name, check=False).stdout if lab.state(name) else ""
        said = " ".join(said.split())
        return COMMAND in said and any(f"{host}:" in said for host in hosts(lab, *missing))

    lab.wait_for(says, f"{name} to name the node that it waits for")


def grow(lab):
    """`setup` with one node, and `member add` for each outsider."""
    first = lab.node("n1")
    setup = ("pgbatonctl", "setup", f"n1={first.address}", "--cluster", "demo", "--ttl", "10")
    status, said = first.machine.run(*setup)
    assert status == 0, said
    first.change_settings({"postgresql": {"authentication": {"superuser": {"password": PASSWORD}}}})
    lab.start()
    lab.wait_until_healthy()
    for name, node in list(lab.outsiders.items()):
        finish(lab.invite("n1", ["pgbatonctl", "member", "add", f"{name}={node.address}"], [name]))
        lab.admit(name)
        lab.start(name)
        lab.wait_until_healthy()
    lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for each node")
    status, said = first.machine.run(*setup)  # A script may run it again.
    assert status == 0 and "is already configured" in said, said


def test_the_first_node_of_a_grown_cluster_never_forms_another_one():
    with QuickStartLab(names=("n1",), outsiders=("n2", "n3")) as lab:
        grow(lab)
        first = lab.node("n1")
        lab.sql("n1", "CREATE TABLE kept AS SELECT 1")
        lab.wait_until_replicated(replayed=True)
        written = first.settings_file.read_text()
        assert "starts again" not in lab.ctl("reload", "--force", on="n1").stdout

        # As in a cluster that has grown under an earlier release, or by hand.
        first.change_settings({"raft": {"partner_addrs": None}})
        advice = lab.ctl("check", "-f", "json", on="n1", check=False).stdout
        lab.kill_node("n1")
        empty(first.raft)
        new = lab.wait_for_another_primary("n1")
        lab.start("n1")

        def follows():
            assert lab.status("n1", "/primary") != 200, "two primaries"
            return lab.status("n1", "/replica") == 200

        lab.wait_for(follows, "n1 as a replica")
        lab.wait_until_healthy()
        assert lab.primary() == new
        assert "the settings list no partners" in advice and "set raft.partner_addrs=" in advice

        # With the whole disk only the settings are left.
        lab.kill_node("n1")
        first.settings_file.write_text(written)
        assert partners(lab, "n1") == hosts(lab, "n2", "n3")
        empty(first.raft)
        empty(first.data)
        lab.start("n1")
        lab.wait_for(follows, "n1 as a clone")
        lab.wait_until_healthy()
        assert lab.sql("n1", "TABLE kept") == [(1,)]
        lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for each node")

        [gone] = {"n2", "n3"} - {new}
        lab.ctl("member", "remove", gone, "--force", on="n1")
        assert partners(lab, "n1") == hosts(lab, new)
        lab.wait_for(lambda: recorded(lab, "n1") == hosts(lab, "n1", new), "a shorter record")
        assert recorded(lab, gone) == hosts(lab, *lab.nodes)


def test_the_youngest_node_of_a_grown_cluster_recovers_it_beside_two_emptied_ones():
    with QuickStartLab(names=("n1",), outsiders=("n2", "n3")) as lab:
        grow(lab)
        lab.sql("n1", "CREATE TABLE kept AS SELECT 1")
        lab.wait_until_replicated(replayed=True)
        assert partners(lab, "n2") == hosts(lab, "n1"), "n2 is to know nothing of n3"
        for name in ("n1", "n2"):
            lab.kill_node(name)
        for name in ("n1", "n2"):
            empty(lab.node(name).raft)
            empty(lab.node(name).data)
        lab.start("n1", "n2")
        lab.wait_for(lambda: lab.state("n1") and lab.state("n2"), "their daemons")
        lab.wait_for(
            lambda: lab.ctl("recover", "--force", on="n3", check=False).returncode == 0, "recover")
        lab.wait_until_healthy()
        lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for each node")
        assert all(lab.sql(name, "TABLE kept") == [(1,)] for name in lab.nodes)


def test_a_first_start_waits_for_all_nodes_until_one_command_ends_that():
    with BareLab(dcs=DCS) as lab:
        lab.start("n1", "n2")
        for name in ("n1", "n2"):
            wait_until_it_awaits(lab, name, "n3")
            log = lab.node(name).log
            words = f"is waiting for its partner {lab.node('n3').address}:"
            lab.wait_for(lambda: words in log.read_text(), "the same in the log")
            assert COMMAND in log.read_text()
        refused = lab.ctl("recover", "--new-cluster", on="n2", typed="n\n", check=False)
        assert refused.returncode == 1 and f"{lab.node('n3').address}:" in refused.stdout
        assert not any(node.data.exists() for node in lab.nodes.values())

        lab.ctl("recover", "--new-cluster", "--force", on="n2")
        assert lab.voters() == {"n1", "n2"}
        refused = lab.ctl("recover", "--new-cluster", "--force", on="n1", check=False)
        assert refused.returncode == 1 and "already belongs to a cluster" in refused.stderr
        lab.start("n3")
        lab.wait_until_healthy()


def test_a_running_primary_is_adopted_with_a_majority_that_has_no_other_data():
    with BareLab(dcs=DCS) as lab:
        node = lab.node("n1")
        password = node.home / "password"
        password.write_text(PASSWORD)
        own_by_postgres(password)
        lab.run_program("n1", "initdb", "-D", node.data, "-N", f"--pwfile={password}")
        lab.run_program("n1", "pg_ctl", "-s", "-w", "-D", node.data, "-l", node.home / "pg.log",
                        "-o", f"-p {POSTGRES_PORT} -k {node.home}", "start")
        postmaster = node.postmaster()
        lab.node("n2").make_witness()
        lab.start("n1", "n2")
        assert lab.wait_for_primary() == "n1" and node.postmaster() == postmaster


def test_a_node_is_made_a_cluster_of_its_own_only_on_purpose():
    with Lab(names=("n1", "n2"), dcs=DCS) as lab:
        lab.start()
        lab.wait_until_healthy()
        name, [other] = lab.primary(), lab.replicas()
        node = lab.node(name)
        lab.sql(name, "CREATE TABLE kept AS SELECT 1")
        lab.wait_for(lambda: recorded(lab, name) == hosts(lab, *lab.nodes), "the record")
        lab.kill_all_nodes()
        record = node.data / "pgbaton.record.members"
        of_two = record.read_text()

        def start_emptied():
            empty(node.raft)
            (node.raft / "history.json").write_text("[]")  # As `adopt` and `upgrade` leave it.
            lab.start(name)

        node.change_settings({"raft": {"partner_addrs": None}})
        start_emptied()
        wait_until_it_awaits(lab, name, other)
        lab.ctl("recover", "--new-cluster", "--force", on=name)
        assert lab.sql(name, "TABLE kept") == [(1,)]
        lab.wait_for(lambda: recorded(lab, name) == hosts(lab, name), "a record of one")

        lab.kill_node(name)
        start_emptied()  # A single node waits for nobody.
        assert lab.wait_for_primary() == name

        # A copy of the machine, or the same one at another address.
        lab.kill_node(name)
        record.write_text(of_two)
        node.change_settings({"raft": {"self_addr": f"{node.address}:2390"}})
        start_emptied()
        lab.wait_for(lambda: not node.is_running(), "a refusal")
        assert "pgbatonctl remove demo" in node.log.read_text()
        lab.ctl("remove", "demo", "--force", on=name)
        lab.start(name)
        assert lab.wait_for_primary() == name
