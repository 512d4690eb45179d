"""Five nodes may lose two at once, or `setup` and the Ansible role say what that would cost."""

import json
import re
import subprocess

import pytest
import yaml

import manual
import one_server
import shipped
from empty_machine import empty_machines, wait_until_whole
from lab import PATIENCE, ROOT
from one_server import begin, finish, sql, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

COUNT = "synchronous_node_count"


def nodes(*sites):
    return manual.here(" ".join(f"n{i}=10.0.0.{i}{site}" for i, site in enumerate(sites, 1)))


FIVE = nodes(*[""] * 5)


@pytest.mark.parametrize("words, count, sentence", [
    (FIVE, 2, "any 2 nodes may be lost at once"),
    (f"{FIVE} --witness n5", 2, "any 2 nodes may be lost at once"),
    (nodes(*[""] * 7), 3, "any 3 nodes may be lost at once"),
    (f"{FIVE} --witness n4 --witness n5", None, "would wait for all replicas"),
    (nodes("@a", "@a", "@b", "@b", "@c"), None, "in another site would delay"),
    (f"{FIVE} --mode async", None, None),
    (nodes(*[""] * 4), None, None),
])
def test_setup_sets_the_count_or_names_its_cost(words, count, sentence):
    with empty_machines(["n1"], starts_daemons=False) as machines:
        said = ""
        with machines["n1"].popen("pgbatonctl", "setup", *words.split()) as setup:
            while "this code" not in said and (more := setup.stdout.readline()):
                said += more
            setup.kill()
        assert machines["n1"].settings()["bootstrap"]["dcs"].get(COUNT) == count
        assert sentence in said if sentence else COUNT not in said
        assert (f"edit-config -s {COUNT}=2" in said) == bool(sentence and not count)


def test_the_role_begins_with_the_same_count(tmp_path):
    clusters = {  # The variables of the hosts, and the count.
        "five": ([{}] * 5, 2),
        "three": ([{}] * 3, None),
        "one_site": ([{"pgbaton_site": "a"}] * 5, 2),
        "sites": ([{"pgbaton_site": site} for site in "aabbc"], None),
        "readers": ([{}] * 3 + [{"pgbaton_settings": {"tags": {"novote": True}}}] * 2, None),
        "quick": ([{"pgbaton_dcs": {"synchronous_mode": False}}] * 5, None),
        "unnamed": ([{"pgbaton_dcs": {"ttl": 5}}] * 5, 2),
        "own": ([{"pgbaton_dcs": {"synchronous_mode": "quorum", COUNT: 1}}] * 5, 1),
    }
    role = ROOT / "deploy/ansible/roles/pgbaton"
    inventory = {name: {"hosts": {f"{name}{i}": dict(host) for i, host in enumerate(hosts)},
                        "vars": {"pgbaton_group": name}} for name, (hosts, _) in clusters.items()}
    inventory["all"] = {"vars": yaml.safe_load((role / "defaults/main.yml").read_text())}
    (tmp_path / "inventory.yml").write_text(yaml.safe_dump(inventory))
    (tmp_path / "play.yml").write_text(yaml.safe_dump([{
        "hosts": "*0", "gather_facts": False, "vars_files": [str(role / "vars/main.yml")],
        "tasks": [{"debug": {"msg": "{{ pgbaton_group }}={{ (pgbaton_dcs | combine("
                                    f"pgbaton_first_config)).get('{COUNT}') | to_json }}}}"}}]}]))
    said = subprocess.run(
        ["ansible-playbook", "-i", "inventory.yml", "play.yml"], cwd=tmp_path,
        env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3 * PATIENCE).stdout
    found = {name: json.loads(count) for name, count in re.findall(r'"msg": "(\w+)=(\w+)', said)}
    assert found == {name: count for name, (_, count) in clusters.items()}, said


def test_check_tells_the_truth_and_a_node_takes_over_when_two_are_lost():
    def check(words):
        return wait_for(
            lambda: words in (said := old.run("pgbatonctl", "check")[1]) and said, words)

    with one_server.machines("n1", "n2", "n3", "n4", "n5") as machines:
        setup, code = begin(machines[0], " ".join(shipped.setup_command() + FIVE.split()[3:])
                            + " --ttl 10")
        for machine in machines[1:]:
            succeed(machine, manual.here("pgbatonctl join 10.0.0.1"), code)
        finish(setup)
        old, replica, *left = wait_until_whole(machines)
        assert "sync_count_low" not in check("2 may fail\n")

        succeed(old, f"pgbatonctl edit-config --force -s {COUNT}=null")  # As older releases began.
        said = check("2 may fail one after the other, but not at the same time")
        succeed(old, re.search(r"`(.+)` \[sync_count_low", said)[1], "y\n")
        wait_for(lambda: "ANY 2" in sql(old, "SHOW synchronous_standby_names", "postgres"), "ANY 2")
        sql(old, "CREATE TABLE t AS SELECT 42", "postgres")
        check("2 may fail\n")
        old.cut_power()
        replica.cut_power()
        assert sql(one_server.wait_for_role(left, "Leader"), "TABLE t", "postgres") == "42"
