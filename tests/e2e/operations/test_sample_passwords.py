"""No new cluster gets a password of the samples, and an existing one can get rid of them."""

import base64
import contextlib
import json
import shutil
import subprocess

import pytest
import yaml

from chores_lab import BareChoresLab
from lab import API_USER, BUILD, Lab, clean_environment, merge
from settings_helpers import SAMPLE

COMPLAINT = "is a publicly known sample password"
ROLES = {"superuser": {"password": "change-me-superuser"},
         "replication": {"password": "change-me-replication"}}
SAMPLES = {"restapi": {"authentication": {"password": "change-me-api"}},
           "postgresql": {"authentication": ROLES}}
STANDBY = {"bootstrap": {"dcs": {"standby_cluster": {"host": "10.1.0.1"}}}}


def validate(folder, change, without=None, variables=None):
    settings = merge(yaml.safe_load(SAMPLE), change)
    settings["raft"]["data_dir"] = str(folder / "store")
    settings["postgresql"]["data_dir"] = str(folder / "data")
    settings.pop(without, None)
    file = folder / "pgbaton.yaml"
    file.touch(mode=0o600)
    file.write_text(yaml.safe_dump(settings))
    return subprocess.run([BUILD / "pgbaton", "--validate-config", file], text=True, check=False,
                          capture_output=True, env=clean_environment() | (variables or {}))


@pytest.mark.parametrize("key, password", [
    ("restapi.authentication.password", "change-me-api"),
    ("restapi.authentication.password", "choose-a-long-one"),
    ("restapi.authentication.next_password", "secret"),
    ("postgresql.authentication.superuser.password", "change-me-superuser"),
    ("postgresql.authentication.replication.password", "secret"),
    ("bootstrap.users.app.password", "choose-your-own")])
def test_the_settings_of_a_new_cluster_are_refused(tmp_path, key, password):
    change = password
    for part in reversed(key.split(".")):
        change = {part: change}
    done = validate(tmp_path, change)
    assert done.returncode == 1 and f"{key}: {COMPLAINT}" in done.stderr, done.stderr
    assert password not in done.stderr


def test_a_variable_and_the_older_form_of_the_login_count_too(tmp_path):
    done = validate(tmp_path, {}, variables={"PGBATON_SUPERUSER_PASSWORD": "secret"})
    assert done.returncode == 1 and COMPLAINT in done.stderr
    done = validate(tmp_path, {"restapi": {"authentication": None, "auth": "admin:secret"}})
    assert done.returncode == 1 and f"restapi.auth: {COMPLAINT}" in done.stderr


def test_a_node_that_cannot_choose_its_passwords_gets_only_a_warning(tmp_path):
    done = validate(tmp_path, SAMPLES, without="bootstrap")
    assert done.returncode == 0 and done.stderr.count(COMPLAINT) == 3, done.stderr
    done = validate(tmp_path, STANDBY | {"postgresql": {"authentication": ROLES}})
    assert done.returncode == 0 and done.stderr.count(COMPLAINT) == 2, done.stderr
    assert validate(tmp_path, STANDBY | SAMPLES).returncode == 1  # The API's is its own.


def patch_with_the_sample_login(lab, name="n1"):
    token = base64.b64encode(f"{API_USER}:change-me-api".encode()).decode()
    with contextlib.closing(lab.http(name)) as connection:
        connection.request("PATCH", "/config", json.dumps({"owner": "a stranger"}),
                           {"Authorization": f"Basic {token}"})
        return connection.getresponse().status


def restart_with(lab, change):
    for name in lab.nodes:
        lab.kill_daemon(name)
    for node in lab.all_nodes():
        node.change_settings(change)
    lab.recover()


def test_a_node_that_joins_with_the_sample_opens_no_way_in():
    with Lab(names=("n1", "n2"), outsiders=("n3",), dcs={"ttl": 10}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        with lab.probe() as probe:
            lab.admit("n3")
            lab.node("n3").change_settings({"restapi": SAMPLES["restapi"]})
            lab.start("n3")
            lab.wait_until_healthy()
            assert patch_with_the_sample_login(lab, "n3") == 403
            assert "owner" not in lab.rest("n1", "/config")[1]
            assert "secrets rotate" in lab.rest("n3", "/reload", "POST")[1]
            lab.ctl("reload", "demo", "n3", "--force")  # Another node passes it on.
        lab.assert_nothing_lost(probe)


def test_a_new_cluster_waits_for_other_passwords_and_an_existing_one_lives_on():
    with BareChoresLab(ttl=10) as lab:
        own = lab.node("n1").read_settings()
        corrected = {section: {"authentication": own[section]["authentication"]}
                     for section in SAMPLES}
        for node in lab.all_nodes():
            node.change_settings(SAMPLES)
        lab.start()
        lab.wait_for(lambda: lab.primary() or
                     COMPLAINT in lab.ctl("list", on="n1", check=False).stdout, "the refusal")
        assert not any((node.data / "PG_VERSION").exists() for node in lab.all_nodes())
        lab.wait_for(lambda: lab.status("n1", "/config") == 200, "the first configuration")
        assert patch_with_the_sample_login(lab) == 403
        restart_with(lab, corrected)
        lab.add_tester()

        # This is what 0.7.0 made of the samples.
        lab.sql(None, "ALTER ROLE postgres PASSWORD 'change-me-superuser';"
                      " ALTER ROLE replicator PASSWORD 'change-me-replication'")
        lab.wait_until_replicated(replayed=True)
        restart_with(lab, SAMPLES)
        assert lab.do("n1", "check", "-f", "json", status=2).count(COMPLAINT) == 3
        assert patch_with_the_sample_login(lab) == 403

        # Root on a node still reaches the others, through that node.
        lost, other = lab.wait_for_primary(), lab.replicas()[0]
        lab.do(other, "edit-config", "-s", "owner=root", "--force")
        lab.do(other, "reload", "demo", lost, "--force")
        lab.wait_until_replicated(replayed=True)
        lab.kill_node(lost)
        lab.wait_for_another_primary(lost)
        shutil.rmtree(lab.node(lost).data)
        shutil.rmtree(lab.node(lost).raft)
        lab.recover()

        primary = lab.primary()
        lab.rotate(primary, "superuser", "replication", "api")
        assert not lab.admits(primary, "postgres", "change-me-superuser")
        assert patch_with_the_sample_login(lab) == 401
        assert COMPLAINT not in lab.ctl("check", "-f", "json", on=primary, check=False).stdout
