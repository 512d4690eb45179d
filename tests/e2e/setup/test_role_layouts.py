"""Which layout the Ansible role takes a host for, and what it refuses before it installs anything.

tests/e2e/systems/role.py runs the whole role with each layout.
"""

import json
import os
import re
import shutil
import subprocess

import pytest
import yaml

from lab import PATIENCE, ROOT

pytestmark = pytest.mark.rotates

ROLE = ROOT / "deploy/ansible/roles/pgbaton"
needs_ansible = pytest.mark.skipif(not shutil.which("ansible-playbook"), reason="it needs Ansible")

# In the place of ssh. The files of the host lie above those of this machine.
ENTER = """#!/bin/sh
shift $(($# - 2))
exec unshare --mount sh -ec '
    for place in etc usr; do
        mount -t overlay -o "lowerdir=$0/$place:/$place" overlay /$place
    done
    exec env -i HOME="$0" PATH=/usr/bin:/bin sh -c "$1"' "$PWD/$1" "$2"
"""
HIDDEN = ("etc/debian_version", "etc/pgbaton", "usr/lib/postgresql")
DEBIAN, ROCKY = {"etc/debian_version": ""}, {"etc/redhat-release": ""}


def server(folder, major):
    return {f"{folder}/postgres": f"#!/bin/sh\necho 'postgres (PostgreSQL) {major}.4'\n"}


def node(bin_dir):
    return {"etc/pgbaton/pgbaton.yaml": yaml.safe_dump({"postgresql": {"bin_dir": bin_dir}})}


def play(folder, hosts, tasks):
    """`hosts` has the files and the variables of each. Returns the message of each host."""
    for name, (files, _) in hosts.items():
        for path in HIDDEN:
            (folder / name / path).parent.mkdir(parents=True, exist_ok=True)
            if not any(file.startswith(path) for file in files):
                os.mknod(folder / name / path, 0o020000)  # To the overlay it means "removed".
        for path, text in files.items():
            (folder / name / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / name / path).write_text(text)
            (folder / name / path).chmod(0o755)
    (folder / "enter").write_text(ENTER)
    (folder / "enter").chmod(0o755)
    (folder / "inventory.yml").write_text(yaml.safe_dump({"pgbaton": {
        "hosts": {name: variables for name, (_, variables) in hosts.items()},
        "vars": {"ansible_ssh_executable": str(folder / "enter"), "ansible_pipelining": True,
                 "ansible_python_interpreter": "/usr/bin/python3"}}}))
    (folder / "play.yml").write_text(yaml.safe_dump([{
        "hosts": "all", "gather_facts": False,
        "tasks": [{"import_role": {"name": str(ROLE), "tasks_from": task}} for task in tasks] + [
            {"debug": {"msg": "{{ pgbaton_row.programs }} {{ pgbaton_data_dir }}"}}]}]))
    done = subprocess.run(
        ["ansible-playbook", "--check", "-i", "inventory.yml", "play.yml"], cwd=folder, text=True,
        env={"PATH": "/usr/bin:/bin", "HOME": str(folder), "LC_ALL": "C.UTF-8"}, check=False,
        stdin=subprocess.DEVNULL, capture_output=True, timeout=5 * PATIENCE)
    print(done.stdout, done.stderr)
    found = re.findall(r'^(?:ok|fatal): \[(\w+)\][^{\n]*\{[^{]*?"msg": (".*")', done.stdout, re.M)
    return {name: json.loads(message) for name, message in found}


@needs_ansible
def test_the_settings_decide_then_the_server_then_the_variable_and_then_the_family(tmp_path):
    debian = "/usr/lib/postgresql/15/bin /var/lib/postgresql/15/ha"
    pgdg, redhat = "/usr/pgsql-15/bin /var/lib/pgsql/15/ha", "/usr/bin /var/lib/pgsql/15/ha"
    asks_for_pgdg, both = {"pgbaton_layout": "pgdg"}, server("usr/bin", 15) | server(
        "usr/pgsql-15/bin", 15)
    cases = {
        "debian": (DEBIAN | ROCKY | both, asks_for_pgdg, debian),
        "empty": (ROCKY, {}, redhat),
        "chosen": (ROCKY | server("usr/bin", 13), asks_for_pgdg, pgdg),
        "installed": (ROCKY | server("usr/bin", 15), asks_for_pgdg, redhat),
        "older": (ROCKY | server("usr/pgsql-14/bin", 14), {}, pgdg),
        "running": (ROCKY | both | node("/usr/bin"), asks_for_pgdg, redhat),
        "amazon": ({}, {"pgbaton_layout": "redhat"}, redhat),
        "unknown": (server("usr/bin", 15), {}, "set pgbaton_layout to one of debian, pgdg, redhat"),
        "typo": (ROCKY, {"pgbaton_layout": "rocky"}, "must be one of debian, pgdg, redhat"),
    }
    said = play(tmp_path, {name: case[:2] for name, case in cases.items()}, ["begin", "layout"])
    assert not [name for name, (*_, wanted) in cases.items() if wanted not in said[name]], said


@needs_ansible
def test_a_host_that_does_not_fit_the_inventory_is_refused(tmp_path):
    def facts(**more):
        """What ask.yml would find."""
        return {"pgbaton_package": "x.rpm", "pgbaton_up": ["a"], "pgbaton_kin": ["a"],
                "pgbaton_configured": []} | more

    said = play(tmp_path, {
        "fits": (ROCKY | server("usr/bin", 15), facts()),
        "package": (ROCKY, facts(pgbaton_package="x.deb")),
        "version": (ROCKY | server("usr/bin", 13), facts()),
        "family": (ROCKY, facts(pgbaton_up=["a", "b"])),
    }, ["begin", "layout", "fit"])
    assert said["fits"].startswith("/usr/bin ")
    assert "pgbaton_package must be a .rpm file" in said["package"]
    assert "Set pgbaton_postgresql to 13" in said["version"]
    assert "The systems of a and of b belong to different OS families" in said["family"]


@needs_ansible
def test_an_ansible_that_is_too_old_is_refused(tmp_path):
    meta = yaml.safe_load((ROLE / "meta/main.yml").read_text())
    oldest = meta["galaxy_info"]["min_ansible_version"]
    assert f"Ansible {oldest} or later" in (ROOT / "docs/automation.md").read_text()
    shutil.copytree(ROLE, tmp_path / "roles/pgbaton")
    meta["galaxy_info"]["min_ansible_version"] = "2.100"
    (tmp_path / "roles/pgbaton/meta/main.yml").write_text(yaml.safe_dump(meta))
    for playbook in ("site.yml", "update.yml"):
        shutil.copy(ROLE.parents[1] / playbook, tmp_path)
        (tmp_path / "hosts.ini").write_text("[pgbaton]\nn1 ansible_ssh_executable=/bin/false\n")
        done = subprocess.run(
            ["ansible-playbook", "-i", "hosts.ini", playbook], cwd=tmp_path, text=True,
            env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"}, check=False,
            stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE)
        assert done.returncode == 2 and done.stdout.count("TASK") == 1, done.stdout
        assert "The role needs Ansible 2.100 or later, and this is 2." in done.stdout


def test_the_role_gives_the_service_the_rights_that_setup_gives():
    assert (ROLE / "files/vip.conf").read_text() == (ROOT / "conf/vip.conf").read_text()


@needs_ansible
def test_a_task_before_the_role_gets_debians_data_directory_and_no_wrong_one_elsewhere(tmp_path):
    (tmp_path / "play.yml").write_text(yaml.safe_dump([{
        "hosts": "localhost", "gather_facts": False,
        "pre_tasks": [{"debug": {"msg": "{{ pgbaton_data_dir }}"}}, {"meta": "end_play"}],
        "roles": [str(ROLE)]}]))

    def said(*words):
        return subprocess.run(
            ["ansible-playbook", "play.yml", *words], cwd=tmp_path, text=True, check=False,
            env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"},
            stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE).stdout

    assert '"msg": "/var/lib/postgresql/15/ha"' in said()
    assert "'pgbaton_row' is undefined" in said("-e", '{"ansible_facts": {"os_family": "RedHat"}}')
