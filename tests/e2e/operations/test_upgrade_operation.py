"""What `upgrade` has from the kit: old journals, the operator's pause, and the cluster's TLS."""

import json
import os
import signal
import socket
import struct
import threading

import pytest
import yaml

from backup_upgrade_helpers import programs_of
from cli_helpers import make_cluster, make_upgraded, refused  # noqa: F401
from driver_upgrade import OLD, UpgradeOnThePrimary
from lab import PATIENCE, POSTGRES_PROGRAMS, own_by_postgres
from major_upgrade_helpers import Command, finish, succeed
from release import Release

pytestmark = pytest.mark.rotates

SSL_REQUEST = struct.pack("!II", 8, 80877103)
ASK_FOR_THE_PASSWORD = b"R" + struct.pack("!II", 8, 3)


def break_off_the_release(driver, line, step):
    """Kills the workers of release 0.4.0 when the first one has printed this line."""
    ctl = Release("dccefd6d").programs() / "pgbatonctl"
    driver.prepare()
    lab, others = driver.lab, driver.lab.replicas()
    first = Command(lab, driver.first, "--to", driver.new, "--bin-dir", POSTGRES_PROGRAMS, ctl=ctl)
    commands = [first, *first.call(others, ctl=ctl)]
    assert first.read_until(f"({line})"), first.said
    for command in commands:
        os.killpg(command.worker(), signal.SIGKILL)
    assert [status for status, _ in finish(commands)] == [1, 1, 1]
    journal = json.loads((lab.nodes[driver.first].raft / "upgrade.json").read_text())
    assert journal["step"] == step and "version" not in journal
    return commands


def test_the_journal_of_release_0_4_is_undone_or_finished():
    with UpgradeOnThePrimary() as driver:
        driver.names = ("n1", "n2", "n3")
        status, said = break_off_the_release(driver, "running pg_upgrade", "0")[0].again().finish()
        assert status == 1 and "continues with the old version" in said, said
        driver.assert_whole(OLD)

        commands = break_off_the_release(driver, "Stop the daemon", "1")
        succeed([command.again() for command in commands])
        driver.assert_whole(driver.new)
        # One replica has logged in with TLS, and kept its tables.
        [[path]] = driver.lab.sql(driver.first, "SELECT pg_relation_filepath('kept')")
        links = [(driver.new_data(name) / path).stat().st_nlink for name in driver.names]
        assert sorted(links) == [1, 2, 2]


def test_a_failed_upgrade_leaves_the_pause_of_the_operator():
    with UpgradeOnThePrimary() as driver:
        driver.prepare()
        lab = driver.lab
        lab.ctl("pause", "--wait")
        lab.net.cut_port(driver.first, driver.other, 5432)
        lab.sql(driver.first, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        driver.start(driver.other)
        status, said = driver.command(driver.first).finish()
        assert status == 1 and "could not go back" in said and "stays paused" in said, said
        driver.assert_others_end(1)
        lab.net.heal()
        lab.ctl("resume")  # This fails without a pause, and with a note.
        driver.assert_whole(OLD)


@pytest.fixture(name="old", scope="module")
def cluster_that_keeps_its_version():
    with UpgradeOnThePrimary() as driver:
        driver.prepare()
        yield driver


def test_a_waiting_node_does_not_join_a_try_with_another_version(old):
    version = "15" if old.new == "14" else "14"
    follower = old.command(old.other)
    old.run_until_killed(old.first, {"PGBATONCTL_KILL_AT": "after:gather"})
    first = old.command(old.first, "--to", version, "--bin-dir", programs_of(version),
                        variables={"PGBATONCTL_KILL_AT": "after:gather"})
    assert follower.read_until(r"(node uses --to \d+|process \d+)") == f"node uses --to {version}"
    assert follower.finish()[0] == 1
    first.process.send_signal(signal.SIGINT)
    assert "is ready" not in first.finish()[1]
    old.assert_whole(OLD)


def test_a_directory_that_appears_while_the_command_waits_is_left_alone(old):
    first, directory = old.command(old.first), old.new_data(old.first)
    assert first.read_until("(Run this on)"), first.said
    directory.mkdir()
    assert [status for status, _ in finish([first, old.command(old.other)])] == [1, 1]
    assert "already exists" in first.said
    directory.rmdir()


def test_the_check_finds_a_password_file_that_a_replica_would_lack(old):
    node = old.lab.nodes[old.other]
    before, file = node.settings_file.read_text(), node.data / "secret"
    settings = yaml.safe_load(before)
    user = settings["postgresql"]["authentication"]["superuser"]
    file.write_text(user.pop("password"))
    own_by_postgres(file)
    user["password_file"] = str(file)
    node.settings_file.write_text(yaml.safe_dump(settings))
    status, said = old.command(old.other, "--check").finish()
    node.settings_file.write_text(before)
    assert status == 1 and "password_file" in said and "move that file out" in said, said
    assert file.exists() and not list(node.data.parent.glob(f"data-{old.new}*"))


def serve_without_tls(server, heard):
    connection, _ = server.accept()
    with connection:
        connection.settimeout(PATIENCE)
        for answer in (b"N", ASK_FOR_THE_PASSWORD, b""):
            heard.append(connection.recv(8192))
            if not heard[-1]:
                return
            connection.sendall(answer)


def test_a_server_without_tls_never_gets_the_password(cluster, tmp_path):
    make_upgraded(tmp_path, cluster.settings)
    settings = yaml.safe_load(cluster.settings.read_text())
    settings["tls"] = {"authority_secret": cluster.ctl("tls", "new-secret").stdout.strip()}
    settings["postgresql"]["authentication"] = {
        "superuser": {"username": "postgres", "password": "of-the-superuser"}}
    cluster.settings.write_text(yaml.safe_dump(settings))
    cluster.answer_all("GET /config", 200, {})
    cluster.answer_all("GET /history", 200, [])
    heard = []
    with socket.create_server(("127.0.0.1", 0)) as server:
        cluster.view["members"][0].update(host="127.0.0.1", port=server.getsockname()[1])
        thread = threading.Thread(target=serve_without_tls, args=(server, heard), daemon=True)
        thread.start()
        done = cluster.ctl("-d", cluster["n1"].url, "upgrade", "--reuse", str(tmp_path / "15/data"))
        refused(done, "server does not support SSL")
        thread.join(PATIENCE)
    assert heard == [SSL_REQUEST, b""]


@pytest.mark.parametrize("journal, words", [
    ({"version": "2", "at": "leave"}, "was written by a newer release"),
    ({"version": "1", "at": "nowhere"}, "does not contain a step"),
    ({"step": "7"}, "does not contain a step"),
    ({"version": "1", "at": "leave"}, "is damaged, so go back"),
])
def test_a_journal_that_cannot_be_followed_is_refused(cluster, tmp_path, journal, words):
    make_upgraded(tmp_path, cluster.settings)
    (tmp_path / "raft/upgrade.json").write_text(json.dumps(journal))
    refused(cluster.ctl("upgrade", "--to", "18"), words)


def test_a_waiting_node_takes_the_new_code_of_a_repeated_way_back():
    with UpgradeOnThePrimary() as driver:
        driver.prepare()
        succeed([driver.command(name) for name in driver.names])
        driver.assert_whole(driver.new)
        words = (driver.lab, driver.other, "--to", driver.new, "--back")
        killed = Command(*words, variables={"PGBATONCTL_KILL_AT": "after:pause"})
        [waiting] = killed.call([driver.first])
        assert "exited before it finished" in killed.finish()[1]
        assert waiting.worker()
        waiting.process.kill()  # Its worker still waits, with the first code.
        again = Command(*words)
        [follower] = again.call([driver.first])
        assert again.code != killed.code
        succeed([again, follower])
        driver.assert_whole(OLD)
