"""The Ansible role reads what `settings` has noted. role_chores.py runs the whole role."""

import shutil
import subprocess
import sys

import pytest
import yaml

from lab import BUILD, PATIENCE, ROOT, clean_environment

ROLE = ROOT / "deploy/ansible/roles/pgbaton"
pytestmark = [pytest.mark.rotates,
              pytest.mark.skipif(not shutil.which("ansible-playbook"), reason="this needs Ansible")]


def play(folder, hosts, *words):
    return subprocess.run(
        ["ansible-playbook", "-i", hosts, "play.yml", *words], cwd=folder, text=True,
        env={"PATH": "/usr/bin:/bin", "HOME": str(folder), "LC_ALL": "C.UTF-8"}, check=False,
        stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE)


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
                if task["name"] == "Record the current settings")
    wanted = {"stale": old, "right": yaml.safe_load(file.read_text()) | {"on_event": "true"}}
    (tmp_path / "play.yml").write_text(yaml.safe_dump([{
        "hosts": "all", "gather_facts": False, "connection": "local",
        "vars": {"wanted": wanted, "pgbaton_up": []},
        "tasks": [
            {"set_fact": noting["ansible.builtin.set_fact"]
             | {"pgbaton_wanted": "{{ wanted[inventory_hostname] }}"},
             "loop": [{"content": "{{ lookup('file', 'pgbaton.yaml') | b64encode }}"}]},
            {"import_role": {"name": str(ROLE), "tasks_from": "changed"}}]}]))
    said = play(tmp_path, "stale,right").stdout
    assert "has changed site, tags.rack on stale" in said and "fatal: [right]" not in said, said


def copy_role(folder):
    """Its tasks `only_settings` read, refuse and write, with a file in `folder` for each host."""
    tasks = shutil.copytree(ROLE, folder / "role") / "tasks"
    reading = yaml.safe_load((tasks / "read.yml").read_text())
    reading[0]["ansible.builtin.slurp"]["src"] = f"{folder}/{{{{ item }}}}.yaml"
    writing = yaml.safe_load((tasks / "start.yml").read_text())[0]
    content = writing["ansible.builtin.copy"]["content"]
    (tasks / "only_settings.yml").write_text(yaml.safe_dump([
        *reading, {"import_tasks": "changed.yml"},
        {"copy": {"content": content, "dest": f"{folder}/{{{{ inventory_hostname }}}}.yaml"}}]))
    return str(tasks.parent)


def test_the_role_refuses_old_passwords_even_after_a_run_with_empty_ones(tmp_path):
    def run(password, *words):
        variables = {f"pgbaton_{kind}_password": password
                     for kind in ("raft", "superuser", "replication")}
        (tmp_path / "hosts.yml").write_text(yaml.safe_dump({"all": {
            "hosts": {"n1": None, "n2": None},
            "vars": variables | {"pgbaton_address": "127.0.0.1"}}}))
        (tmp_path / "play.yml").write_text(yaml.safe_dump([{
            "hosts": "all", "gather_facts": False, "connection": "local",
            "vars": {"ansible_python_interpreter": sys.executable},
            "tasks": [{"import_role": {"name": role, "tasks_from": "only_settings"}, "vars": {
                "pgbaton_group": "all", "pgbaton_up": list(files), "pgbaton_down": [],
                "pgbaton_row": {"programs": "/usr/bin"}, "pgbaton_data_dir": "/srv/data",
                "pgbaton_configured": [name for name in files if files[name].exists()]}}]}]))
        return play(tmp_path, "hosts.yml", *words)

    def passes(password):
        result = run(password)
        assert result.returncode == 0, result.stdout + result.stderr
        return [file.read_text() for file in files.values()]

    role, files = copy_role(tmp_path), {name: tmp_path / f"{name}.yaml" for name in ("n1", "n2")}
    old, new = "0123456789-earlier", "0123456789-rotated"
    passes(old)
    for file in files.values():
        file.write_text(file.read_text().replace(old, new) + "".join(
            f"# Changed by pgbatonctl: {key}\n" for key in (
                "raft.password", "raft.old_password", "site",
                "postgresql.authentication.superuser.password")))
    texts = passes("")
    assert "would revert that" in run(old).stdout
    assert passes("") == texts and not any("site" in text or old in text for text in texts)

    files["n2"].unlink()
    said = run(old, "--limit", "n2").stdout
    assert "raft.password on the other nodes" in said and new not in said, said
    assert not files["n2"].exists()
    assert passes("") == texts

    assert "Changed by" not in "".join(passes(new))
