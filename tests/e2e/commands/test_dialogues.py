"""Each dialogue of pgbatonctl in a real terminal: answered wrongly and rightly, and broken off.

tests/e2e/commands/test_cli.py has the rest, with answers from a pipe.
"""

import contextlib
import pathlib
import re
import shutil

import pytest
import yaml

import systemctl
from cli_helpers import CTL, Cluster, dead_url
from lab import POSTGRES_PROGRAMS
from net import Net, make_dir, remove_dir
from terminal import CTRL_C, CTRL_D, Terminal

# In an editor Ctrl-C is a key like any other.
EDITOR = """#!/usr/bin/python3
import pathlib, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
print("Edit: ", flush=True)
signal.sigwait({signal.SIGINT})
pathlib.Path(sys.argv[1]).write_text(f"ttl: {input('ttl: ')}\\n")
"""


@pytest.fixture(name="cluster", scope="module")
def make_cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("dialogues"))
    cluster.view["members"][1]["scheduled_restart"] = {"schedule": "2030-08-01T03:00:00+00:00"}
    host, port = dead_url().removeprefix("http://").split(":")
    cluster.view["members"][0].update(host=host, port=int(port))
    cluster.answer_all("GET /config", 200, {"ttl": 30}, ("ETag", '"7"'))
    cluster.answer_all("GET /state", 200, {"name": "n2", "members": []})
    (cluster.folder / "editor").write_text(EDITOR)
    (cluster.folder / "editor").chmod(0o755)
    systemctl.install(cluster.folder)
    yield cluster
    for node in cluster.nodes.values():
        node.close()


def talk(cluster, *words, settings="ctl.yaml", machine=()):
    """`machine` is the beginning of a command that ends with ours."""
    folder = cluster.folder
    environment = {"PATH": f"{folder}:/usr/bin:/bin", "HOME": str(folder), "TMPDIR": str(folder),
                   "TZ": "UTC", "EDITOR": f"{folder}/editor"}
    return Terminal([*machine, CTL, "-c", folder / settings, *words], environment)


# The questions in their order, each with an answer. If one comes again, the answer was wrong. Then
# what the cluster is asked to do.
SURE = "Are you sure you want to "
DIALOGUES = {
    "switchover": (
        ["switchover"],
        [("Primary [n1]: ", "n2"), ('the leader is "n1"\nPrimary [n1]: ', ""),
         ("Candidate ['n2', 'n3'] []: ", "n1"), ("is already the leader\nCandidate", "n3"),
         ("When should the switchover take place (e.g. ", "some day"),
         ("is not a valid time; use the form 2026-08-01T03:00+00:00\nWhen", "now"),
         (SURE + "switchover cluster demo, demoting current leader n1? [y/N]: ", "ja"),
         ('"ja" is neither yes nor no.\n' + SURE, "y")],
        "POST /switchover", {"leader": "n1", "candidate": "n3", "prewarm": True}),
    "failover": (
        ["failover"],
        [("Candidate ['n2', 'n3'] []: ", ""), ("requires a candidate", "n3"),
         (SURE + "fail over to the asynchronous node n3? [y/N]: ", "yes"),
         (SURE + "failover cluster demo, demoting current leader n1? [y/N]: ", "Y")],
        "POST /failover", {"candidate": "n3"}),
    "restart": (
        ["restart", "demo", "n2"],
        [("When should the restart take place (e.g. ", "2030-08-01 03:00"),
         (SURE + "schedule restart of members n2 at 2030-08-01T03:00:00+00:00? [y/N]: ", "y"),
         ("version is below (e.g. 16.4) []: ", "new"), ("is not a valid version", "16.4")],
        "POST /restart", {"schedule": "2030-08-01T03:00:00+00:00", "postgres_version": "16.4"}),
    "reload": (
        ["reload", "demo", "n2"], [(SURE + "reload members n2? [y/N]: ", "y")],
        "POST /reload", None),
    "reinit": (
        ["reinit", "demo"],
        [("Which member do you want to reinitialize (n2, n3)? []: ", "n1"),
         ('"n1" is not a replica', "n3"), (SURE + "reinitialize members n3? [y/N]: ", "y"),
         ("Do you want to cancel it and reinitialize anyway? [y/N]: ", "y")],
        "POST /reinitialize", {"force": True, "from_leader": False}),
    "flush": (
        ["flush", "demo", "restart"],
        [(SURE + "flush the scheduled restart of members n2? [y/N]: ", "y")],
        "DELETE /restart", None),
    "edit-config": (
        ["edit-config"],
        [("Edit: ", CTRL_C), ("ttl: ", "["), ("Edit: ", CTRL_C), ("ttl: ", "20"),
         ("Apply these changes? [y/N]: ", "y")],
        "PATCH /config", {"ttl": 20}),
    "member remove": (
        ["member", "remove", "n3"], [(SURE + "remove member n3 from the cluster? [y/N]: ", "y")],
        "DELETE /members/n3", None),
    "demote-cluster": (
        ["demote-cluster", "--host", "10.0.1.1"], [(SURE + "demote cluster demo? [y/N]: ", "y")],
        "PATCH /config", {"standby_cluster": {"host": "10.0.1.1"}}),
    "recover": (
        ["recover"], [("Are both true, and should n2 continue alone? [y/N]: ", "y")],
        "POST /recover", None),
}


@pytest.mark.parametrize("name", DIALOGUES)
def test_a_person_answers_until_the_cluster_is_asked(cluster, name):
    words, dialogue, call, body = DIALOGUES[name]
    cluster.answer_all(call, 503, "restart already in progress")
    with talk(cluster, *words) as terminal:
        for question, answer in dialogue:
            terminal.answer(question, answer)
        assert terminal.end() == 1, terminal.screen  # The stand-in refuses everything.
    asked = [request for node in cluster.nodes.values() for request in node.requests
             if request["call"] == call]
    assert asked[-1]["body"] == body


@pytest.mark.parametrize("key", [CTRL_C, CTRL_D])
@pytest.mark.parametrize("name", DIALOGUES)
def test_a_person_breaks_off_and_nothing_happens(cluster, name, key):
    words, dialogue, *_ = DIALOGUES[name]
    cluster.changes.clear()
    before_the_last = len(dialogue) - 1 if name == "edit-config" else 0
    with talk(cluster, *words) as terminal:
        for question, answer in dialogue[:before_the_last]:
            terminal.answer(question, answer)
        terminal.answer(dialogue[before_the_last][0], key)
        assert terminal.end() == 1
    assert "\nAborted!\n" in terminal.screen
    assert cluster.changes == []


def test_a_password_is_not_shown(cluster):
    with talk(cluster, "query", "--command", "SELECT 1", "--password") as terminal:
        terminal.answer("Password: ", "sesame")
        terminal.see("No connection to role=leader is available")
        assert terminal.end() == 1
    assert "sesame" not in terminal.screen


@pytest.fixture(name="machine")
def make_machine():
    """A command that runs another one with an empty /var/lib."""
    folder = make_dir()
    (pathlib.Path(folder) / "postgresql").mkdir()
    shutil.chown(f"{folder}/postgresql", "postgres")
    yield ["unshare", "--mount", "sh", "-ec", f'mount --bind {folder} /var/lib; exec "$@"', folder]
    remove_dir(folder)


def test_a_cluster_is_set_up_by_questions(cluster, machine):
    with contextlib.closing(Net(("n1", "n2"))) as net, net.inside("n1"), \
            talk(cluster, "setup", settings="/var/lib/n1/pgbaton.yaml", machine=machine) as first:
        first.answer("Nodes [n1=10.77.0.1]: ", "n1 n2")
        first.answer('"n1" is not a valid node; specify NAME=ADDRESS',
                     "n1=10.77.0.1 n2=10.77.0.2")
        first.answer("Add a third node", "n1=10.77.0.1 n2=10.77.0.2 n3=10.77.0.3")
        first.answer("quorum or async [quorum]: ", "fast")
        first.answer("quorum or async [quorum]: ", "")
        first.see("Ctrl-C revokes it.\n")
        code = re.search(r"this code: (\S+)", first.screen)[1]
        with talk(cluster, "join", "10.77.0.1", settings="/var/lib/n2/pgbaton.yaml",
                  machine=machine) as second:
            second.answer("Code: ", "0000-0000-0000-0000")
            second.see("the code is wrong")
            assert second.end() == 1 and "0000" not in second.screen
        with talk(cluster, "join", "10.77.0.1", settings="/var/lib/n2/pgbaton.yaml",
                  machine=machine) as second:
            second.answer("Code: ", code)
            second.see("expected nodes are n2 at 10.77.0.2")  # Both terminals are on one machine.
        first.answer("", CTRL_C)
        first.end()
    settings = pathlib.Path(machine[-1]) / "n1/pgbaton.yaml"
    assert "synchronous_mode: quorum" in settings.read_text()


@pytest.mark.parametrize("key", [CTRL_C, CTRL_D])
@pytest.mark.parametrize("words, question", [
    (["setup"], "Nodes [n1="), (["join", "127.0.0.1"], "Code: ")])
def test_a_machine_that_is_not_set_up_stays_as_it_is(cluster, words, question, key):
    with talk(cluster, *words, settings="n3.yaml") as terminal:
        terminal.answer(question, key)
        assert terminal.end() == 1
    assert terminal.screen.endswith("\nAborted!\n")
    assert not (cluster.folder / "n3.yaml").exists()


def test_adopt_names_the_parameters_that_postgresql_refuses(cluster, machine):
    own = f"127.0.0.1:{cluster['n1'].port}"
    for member in cluster.view["members"][1:]:
        member["api_url"] = f"http://127.0.0.{member['name'][1]}:8008/patroni"
    cluster.answer_all("GET /config", 200, {"postgresql": {"parameters": {
        "work_memory": "1MB", "wal_keep_segments": 8}}})
    login = {"username": "postgres", "password": "secret"}
    data = pathlib.Path(machine[-1]) / "data/patroni"
    data.mkdir(parents=True)  # The directory above belongs to root, as in most tutorials.
    shutil.chown(data, "postgres")
    (cluster.folder / "patroni.yml").write_text(yaml.safe_dump({
        "scope": "demo", "name": "n1", "restapi": {"listen": own, "connect_address": own},
        "postgresql": {
            "listen": "127.0.0.1:5432", "connect_address": "127.0.0.1:5432",
            "data_dir": "/var/lib/data/patroni", "bin_dir": str(POSTGRES_PROGRAMS),
            "parameters": {"max_conections": 100},
            "authentication": {"superuser": login, "replication": login}}}))
    with talk(cluster, "adopt", f"{cluster.folder}/patroni.yml",
              settings="/var/lib/new/pgbaton.yaml", machine=machine) as terminal:
        terminal.see("PostgreSQL rejects the following, so pgbaton omits it:\n")
        terminal.answer("Ctrl-C revokes it.", CTRL_C)
    assert "max_conections" in terminal.screen and "work_memory" in terminal.screen
    assert "wal_keep_segments" not in terminal.screen  # It still works.
