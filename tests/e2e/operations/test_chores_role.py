"""The Ansible role reads what `settings` has noted. role_chores.py runs the whole role."""

import shutil
import subprocess

import pytest
import yaml

from lab import BUILD, PATIENCE, ROOT, clean_environment

ROLE = ROOT / "deploy/ansible/roles/pgbaton"


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("ansible-playbook"), reason="this needs Ansible")
def test_the_role_stops_only_where_it_would_take_a_change_back(tmp_path):
    file = tmp_path / "pgbaton.yaml"
    old = yaml.safe_load((ROOT / "conf/n1.yaml").read_text()) | {"tags": {"rack": 7}}
    old["raft"]["data_dir"] = old["postgresql"]["data_dir"] = str(tmp_path / "missing")
    old["raft"]["data_dir"] += "-store"
    file.write_text(yaml.safe_dump(old))
    for words in (("set", "site=dc1"), ("set", "site=dc2"), ("unset", "tags")):
        subprocess.run([BUILD / "pgbatonctl", "-c", file, "settings", *words],
                       env=clean_environment(), check=True)
    assert file.read_text().count("# Changed by pgbatonctl: site\n") == 1
    [noting] = (task for task in yaml.safe_load((ROLE / "tasks/read.yml").read_text())
                if task["name"] == "Note them")
    wanted = {"stale": old, "right": yaml.safe_load(file.read_text()) | {"on_event": "true"}}
    (tmp_path / "play.yml").write_text(yaml.safe_dump([{
        "hosts": "all", "gather_facts": False, "connection": "local", "vars": {"wanted": wanted},
        "tasks": [
            {"set_fact": noting["ansible.builtin.set_fact"]
             | {"pgbaton_wanted": "{{ wanted[inventory_hostname] }}"},
             "loop": [{"content": "{{ lookup('file', 'pgbaton.yaml') | b64encode }}"}]},
            {"import_role": {"name": str(ROLE), "tasks_from": "changed"}}]}]))
    said = subprocess.run(
        ["ansible-playbook", "-i", "stale,right", "play.yml"], cwd=tmp_path, text=True,
        env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"}, check=False,
        stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE).stdout
    assert "has changed site, tags.rack on stale" in said and "fatal: [right]" not in said, said
