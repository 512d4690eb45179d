"""Whether the Ansible role takes a cluster for new, and how a second one beside it is reported.

Real Ansible asks the daemons of a lab. playbook.py runs the whole role, on machines with systemd.
"""

import json
import re
import shutil
import subprocess

import pytest
import yaml

from lab import BareLab, PATIENCE, ROOT

pytestmark = pytest.mark.rotates

# In the place of ssh, whose last two arguments are the host and the command. The host gets its own
# /etc/pgbaton, and sees neither the store nor the systemd of the machine that runs the test.
ENTER = """#!/bin/sh
shift $(($# - 2))
[ ! -e "{folder}/$1/down" ] || exit 255
exec nsenter --net="/run/netns/{prefix}$1" unshare --mount sh -ec '
    mount -t overlay -o "lowerdir=$0/etc:/etc" overlay /etc
    mount -t tmpfs tmpfs /run
    mount -t tmpfs tmpfs /var/lib
    exec env -i HOME="$0" PATH=/usr/bin:/bin sh -c "$1"' "{folder}/$1" "$2"
"""

PLAY = [{"hosts": "pgbaton", "gather_facts": False, "any_errors_fatal": True, "tasks": [
    *({"import_role": {"name": str(ROOT / "deploy/ansible/roles/pgbaton"), "tasks_from": tasks}}
      for tasks in ("begin", "ask")),
    {"debug": {"msg": "it {{ 'begins' if pgbaton_is_new else 'joins' }}"}},
]}]


class Role:
    """The inventory does not tell where the nodes keep their stores and their data."""

    def __init__(self, lab, folder):
        self.lab, self.folder = lab, folder
        self.hosts = {name: {"pgbaton_address": node.address} for name, node in lab.nodes.items()}
        for name in lab.nodes:
            (folder / name / "etc/pgbaton").mkdir(parents=True)
        (folder / "enter").write_text(ENTER.format(prefix=lab.net.prefix, folder=folder))
        (folder / "enter").chmod(0o755)
        (folder / "play.yml").write_text(yaml.safe_dump(PLAY))
        self.said = ""

    def give_settings(self, *names):
        for name in names:
            shutil.copy(self.lab.node(name).settings_file, self.folder / name / "etc/pgbaton")

    def decision(self):
        """Of a run for n1 alone: "begins", "joins" or "refuses"."""
        variables = {
            "ansible_ssh_executable": str(self.folder / "enter"), "ansible_pipelining": True,
            "ansible_ssh_transfer_method": "piped",
            "ansible_python_interpreter": "/usr/bin/python3"}
        (self.folder / "inventory.yml").write_text(
            yaml.safe_dump({"pgbaton": {"hosts": self.hosts, "vars": variables}}))
        done = subprocess.run(
            ["ansible-playbook", "-i", "inventory.yml", "--limit", "n1", "play.yml"],
            cwd=self.folder,
            env={"PATH": "/usr/sbin:/usr/bin:/bin", "HOME": str(self.folder), "LC_ALL": "C.UTF-8"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=3 * PATIENCE, check=False)
        self.said = done.stdout
        if done.returncode != 0:
            assert re.search("(the cluster|It) may exist", self.said), self.said
            return "refuses"
        return re.search(r'"msg": "it (\w+)', self.said)[1]


def rebuild(lab, name):
    lab.kill_node(name)
    node = lab.node(name)
    shutil.rmtree(node.data)
    shutil.rmtree(node.raft)
    node.raft.mkdir()


def test_a_rebuilt_first_machine_begins_no_cluster_beside_nodes_that_run_or_are_silent(tmp_path):
    with BareLab() as lab:
        role = Role(lab, tmp_path)
        lab.start()
        lab.wait_until_healthy()
        rebuild(lab, "n1")
        assert role.decision() == "joins"  # It finds no file at all, and the daemons answer.

        role.give_settings("n2")
        for name in ("n2", "n3"):
            lab.kill_node(name)
        assert role.decision() == "refuses" and "a database on n2." in role.said


def test_a_cluster_is_new_only_if_the_other_machines_were_never_used(tmp_path):
    with BareLab() as lab:
        role = Role(lab, tmp_path)
        assert role.decision() == "begins"
        (tmp_path / "n2/down").touch()
        assert role.decision() == "refuses" and "Ansible cannot reach n2" in role.said
        (tmp_path / "n2/down").unlink()

        for name, host in role.hosts.items():
            host.update(pgbaton_data_dir=str(tmp_path / name),
                        pgbaton_settings={"raft": {"data_dir": str(lab.node(name).raft)}})
        (tmp_path / "n3/PG_VERSION").touch()
        assert role.decision() == "refuses" and "a database on n3." in role.said
        (tmp_path / "n1/PG_VERSION").touch()  # A primary and its replica, from before pgbaton.
        assert role.decision() == "begins"
        (lab.node("n2").raft / "data.mdb").touch()
        assert role.decision() == "joins"


def test_a_new_cluster_gets_an_authority_and_verifies_and_an_old_one_keeps_its_choice(tmp_path):
    def task(expected, **variables):
        checks = ["pgbaton_tls_settings.tls | default({}) == expected",
                  "pgbaton_wants_tls == (expected | length > 0)", "not pgbaton_lacks_certificates"]
        return {"assert": {"that": checks},
                "vars": {"expected": expected, "pgbaton_is_new": False, "pgbaton_down": [],
                         "pgbaton_up": ["localhost"]} | variables}

    def note(**facts):
        return {"set_fact": facts}

    verifies = {"authority_secret": "key"}
    encrypts = verifies | {"verify": False}
    role = ROOT / "deploy/ansible/roles/pgbaton"
    play = {"hosts": "localhost", "gather_facts": False, "vars": {}, "tasks": [
        {"assert": {"that": "pgbaton_wants_tls"}, "vars": task({}, pgbaton_is_new=True)["vars"]},
        note(pgbaton_had={"name": "n1"}), task({}),
        note(pgbaton_had={"tls": verifies}), task(verifies),
        task(verifies, pgbaton_is_new=True), task(verifies, pgbaton_is_new=True, pgbaton_tls=True),
        note(pgbaton_had={"tls": encrypts}), task(encrypts), task(encrypts, pgbaton_down=["n2"]),
        task(verifies, pgbaton_tls=True)]}
    for name in "defaults", "vars":
        play["vars"] |= yaml.safe_load((role / name / "main.yml").read_text())
    play["vars"]["pgbaton_plain"] = {"postgresql": {"pg_hba": []}}
    (tmp_path / "play.yml").write_text(yaml.safe_dump([play]))
    done = subprocess.run(
        ["ansible-playbook", "play.yml"], cwd=tmp_path,
        env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3 * PATIENCE,
        check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_two_primaries_with_one_name_are_wrong():
    with BareLab() as lab:
        lab.start()
        lab.wait_until_healthy()
        rebuild(lab, "n1")
        lab.wait_for_another_primary("n1")
        first = lab.node("n1")
        settings = first.settings_file.read_text()
        first.change_settings({"raft": {"partner_addrs": None}})
        for other in ("n2", "n3"):
            lab.net.cut_port("n1", other, 2380)
            lab.net.cut_port(other, "n1", 2380)
        lab.start("n1")
        lab.wait_for(lambda: lab.status("n1", "/primary") == 200, "a second primary")

        def haproxy_line():
            rows = json.loads(lab.ctl("check", "-f", "json", on="n2", check=False).stdout)
            return next((row for row in rows if "more than one node" in row["Text"]), None)

        assert lab.wait_for(haproxy_line, "two primaries in check")["State"] == "wrong"

        lab.kill_daemon("n1")
        first.settings_file.write_text(settings)
        lab.net.heal()
        lab.start("n1")
        for name in lab.nodes:
            def view(at=name):
                cluster = lab.state(at) and lab.rest(at, "/cluster")[1]
                return cluster and "another cluster" in cluster.get("problem", "") and cluster

            seen = lab.wait_for(view, f"the other cluster, seen by {name}")
            assert seen["verdict"]["level"] == "wrong"
