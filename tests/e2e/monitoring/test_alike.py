"""What people set by hand on one node is named, and the printed remedy makes it the cluster's."""

import pytest

import unlike
from lab import BUILD
from terminal import Terminal

pytestmark = pytest.mark.rotates

DCS = {"ttl": 10}


def alter(lab, name, words):
    lab.sql(name, f"ALTER SYSTEM {words}")
    lab.sql(name, "SELECT pg_reload_conf()")


def wait_for_value(lab, parameter, value):
    lab.wait_for(lambda: all(lab.try_sql(name, f"SHOW {parameter}") == [(value,)]
                             for name in lab.nodes), f"{parameter} on all nodes")


def add_rule(node, network):
    rule = f"hostssl all all {network} scram-sha-256"
    with open(node.data / "pg_hba.conf", "a") as file:
        file.write(rule + "\n")
    return rule


def has_rule(node, rule):
    return rule in (node.data / "pg_hba.conf").read_text()


def has_copy(node, rule):
    return any(rule in copy.read_text() for copy in node.raft.glob("pg_hba.conf.edited-????????"))


def test_alter_system_is_named_and_its_remedy_works(lab):
    primary = lab.wait_for_primary()
    alter(lab, primary, "SET timezone = 'Asia/Tokyo'")
    finding = unlike.wait_for(lab, "parameter_differs", primary)
    assert (finding["level"], finding["subject"]) == ("note", "timezone")
    assert "Tokyo" not in str(lab.rest(primary, "/cluster"))
    assert "timezone" not in lab.ctl("list").stdout  # Scripts read it through a pipe.
    with lab.net.inside("client"), Terminal(
            [BUILD / "pgbatonctl", "-c", lab.nodes[primary].settings_file, "list"]) as terminal:
        terminal.see(finding["remedy"])
    assert finding["remedy"] in lab.ctl("switchover", typed="", check=False).stdout
    told = lab.ctl("edit-config", "-p", "TimeZone=Europe/Rome", typed="n\n", check=False).stdout
    assert f"ALTER SYSTEM overrides TimeZone on {primary}" in told

    before = lab.rest(primary, "/config")[1]
    good = f"{primary}:timezone"
    for words, error in (
            (["timezone"], "MEMBER:PARAMETER"), (["n9:timezone"], "n9"),
            ([f"{primary}:time zone"], "only letters"), ([f"{primary}:geqo"], "-p geqo=VALUE"),
            ([f"{primary}:pg_hba"], "no manual edit"), ([good, "--take", good], "twice"),
            ([good, "-p", "geqo=off"], "other changes")):
        result = lab.ctl("edit-config", "--force", "--take", *words, check=False)
        assert result.returncode != 0 and error in result.stderr
    assert lab.ctl("edit-config", "--take", good, typed="n\n", check=False).returncode == 1
    assert lab.rest(primary, "/config")[1] == before

    unlike.follow(lab, finding)
    assert "Tokyo" not in (lab.nodes[primary].data / "postgresql.auto.conf").read_text()
    wait_for_value(lab, "timezone", "Asia/Tokyo")
    unlike.wait_for_none(lab)


def test_values_of_each_kind_are_taken_from_a_replica(lab):
    replica, other = lab.replicas()
    values = {"search_path": '"$user", shop', "shop.motto": "it's #1", "wal_keep_size": "1GB",
              "enable_sort": "off"}
    alter(lab, other, "SET search_path = other")
    with open(lab.nodes[replica].data / "postgresql.auto.conf", "a") as file:
        file.writelines("{} = '{}'\n".format(name, value.replace("'", "''"))
                        for name, value in values.items())
    for name in (replica, other):
        unlike.wait_for(lab, "parameter_differs", name)
    lab.ctl("edit-config", "--force", *(f"--take={replica}:{name}" for name in values))
    for name, value in values.items():
        wait_for_value(lab, name, value)
    unlike.wait_for_none(lab)


def test_an_edit_of_pg_hba_conf_is_named_and_its_remedy_works(lab):
    node = lab.nodes[lab.wait_for_primary()]
    before = lab.rest(node.name, "/config")[1]["postgresql"]["pg_hba"]
    rule = add_rule(node, "192.0.2.0/24")
    lab.sql(node.name, "SELECT pg_reload_conf()")
    finding = unlike.wait_for(lab, "hba_edited", node.name)
    unlike.wait_for(lab, "hba_differs", lab.replicas()[0])
    lab.wait_for(lambda: has_copy(node, rule), "a copy, once the file has rested")
    for words in (("edit-config", "-p", "geqo=off"), ("admit", "10.2.0.0/24")):
        told = lab.ctl(*words, on=node.name, typed="n\n", check=False).stdout
        assert f"--take {node.name}:pg_hba`" in told and f"reload {node.name}`" in told

    file = node.data / "pg_hba.conf"
    sound = file.read_text()
    add_rule(node, "192.0.2.0/99")
    result = lab.ctl("edit-config", "--force", "--take", f"{node.name}:pg_hba", check=False)
    assert result.returncode == 1 and "correct this line" in result.stderr
    file.write_text(sound)

    unlike.follow(lab, finding)
    assert lab.rest(node.name, "/config")[1]["postgresql"]["pg_hba"] == [*before, rule]
    lab.wait_for(lambda: all(has_rule(each, rule) for each in lab.nodes.values()), "the rule")
    unlike.wait_for_none(lab)


def test_rules_of_a_nodes_own_file_get_other_advice(lab):
    node = lab.nodes[lab.replicas()[0]]
    rules = lab.rest(node.name, "/config")[1]["postgresql"]["pg_hba"]
    own = "local all nobody reject"
    node.change_settings({"postgresql": {"pg_hba": [*rules, own]}})
    lab.ctl("reload", "--force", node.name)
    lab.wait_for(lambda: has_rule(node, own), "its own rules")
    add_rule(node, "203.0.113.0/24")
    assert "its settings file" in unlike.wait_for(lab, "own_hba_edited", node.name)["remedy"]


def test_no_password_is_sent_from_a_node_whose_daemon_is_down(lab):
    primary, replica = lab.wait_for_primary(), lab.replicas()[0]
    alter(lab, primary, "SET geqo_seed = 0.5")
    unlike.wait_for(lab, "parameter_differs", primary)
    lab.stop_daemon(replica)
    result = lab.ctl("edit-config", "--force", f"--take={primary}:geqo_seed", on=replica,
                     check=False)
    assert result.returncode == 1 and "and a running daemon" in result.stderr
