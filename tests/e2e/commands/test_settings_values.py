"""`settings set` writes no value that the daemon would pass over. These tests need no daemon."""

import subprocess

import pytest
import yaml

from lab import BUILD, PATIENCE, ROOT, clean_environment


def make_file(folder, **more):
    settings = yaml.safe_load((ROOT / "conf/n1.yaml").read_text()) | more
    settings["raft"]["data_dir"] = str(folder / "store")
    settings["postgresql"]["data_dir"] = str(folder / "data")
    file = folder / "pgbaton.yaml"
    file.write_text(yaml.safe_dump(settings))
    return file


def run(file, *words, typed=""):
    return subprocess.run([BUILD / "pgbatonctl", "-c", file, "settings", *words], input=typed,
                          env=clean_environment(), text=True, capture_output=True, check=False,
                          timeout=PATIENCE)


@pytest.mark.parametrize("check", [[], ["--check"]])
@pytest.mark.parametrize(("words", "typed", "error"), [
    ("vip_hold_logins=maybe", "", 'vip_hold_logins: "maybe" is not valid'),
    ("tags.rack=7 vip_switchover=maybe", "", 'vip_switchover: "maybe" is not valid'),
    ("--apply -", "tls: {names: [{a: b}]}", "tls.names[0]: a map is not valid"),
    ("--apply -", "site: [dc1]", "site: a list is not allowed")])
def test_a_wrong_value_of_a_newer_key_changes_nothing(tmp_path, words, typed, error, check):
    file = make_file(tmp_path)
    before = file.read_text()
    result = run(file, "set", *words.split(), *check, typed=typed)
    assert result.returncode == 1 and error in result.stderr, result.stdout + result.stderr
    assert f"Warning: {error}" not in result.stderr
    assert file.read_text() == before


def test_a_wrong_value_in_the_file_bars_only_itself(tmp_path):
    file = make_file(tmp_path, vip_hold_logins="maybe", on_event_delay="soon")
    result = run(file, "set", "vip_switchover=true", "on_event=true")
    assert result.returncode == 0, result.stderr
    assert 'Warning: vip_hold_logins: "maybe"' in result.stderr
    assert run(file, "set", "vip_hold_logins=perhaps").returncode == 1
    assert run(file, "set", "vip_hold_logins=true").returncode == 0
    assert run(file, "unset", "on_event_delay").returncode == 0
    now = yaml.safe_load(file.read_text())
    assert now["vip_switchover"] is now["vip_hold_logins"] is True and "on_event_delay" not in now
