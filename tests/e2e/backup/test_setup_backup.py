"""`setup --backup`, and the nodes that join such a cluster, with a real pgBackRest."""

import contextlib
import os
import pwd

import pytest

import net
from empty_machine import SETTINGS, empty_machines, members
from lab import PATIENCE, own_by_postgres
from repository import Repository, skip_unless_it_knows_postgresql
from waiting import wait_for

pytestmark = pytest.mark.rotates

NODES = [f"n{i}={net.SUBNET}{i}" for i in (1, 2, 3)]
CODE = ("--code-file", "/run/code")
JOIN = ("pgbatonctl", "join", f"{net.SUBNET}1", *CODE)
DIRECTORY = "/var/lib/backup"
ORDER = "etc/systemd/system/pgbaton.service.d/pgbatonctl-backup.conf"


@pytest.fixture(name="machines", scope="module")
def machines_with_a_directory_each():
    skip_unless_it_knows_postgresql()
    with empty_machines(["n1", "n2", "n3", "n4"]) as machines:
        for machine in machines.values():
            (machine.root / "run/code").write_text("the-code-of-this-test-0123456789\n")
            (machine.root / "run/systemd/system").mkdir(parents=True)
            # They share /tmp, where the locks would be.
            (machine.root / "etc/pgbackrest.conf").write_text(
                "[global]\nlock-path=/run/postgresql\nlog-level-file=off\nrepo1-bundle=y\n")
            (machine.root / DIRECTORY[1:]).mkdir()
            own_by_postgres(machine.root / DIRECTORY[1:])
        yield machines


@pytest.fixture(name="repository", scope="module")
def shared_volume(machines):
    return Repository(machines["n1"].root.parent / "volume", "ha")


def mount(machine, repository):
    assert machine.run("mount", "--bind", str(repository.path), DIRECTORY) == (0, "")


def refuse(machine, *command):
    status, said = machine.run(*command)
    assert status == 1 and not (machine.root / SETTINGS).exists(), said
    return said


def finish(process):
    said, _ = process.communicate(timeout=PATIENCE)
    assert process.returncode == 0, said


def join_with_and_without_the_volume(machine, repository):
    assert "is not the backup directory that the other nodes use" in refuse(machine, *JOIN)
    mount(machine, repository)
    finish(machine.popen(*JOIN))


def test_a_directory_that_cannot_be_used_is_refused_before_anything_is_made(machines):
    for directory, words in [("backup", "specify an absolute path"),
                             ("/usr", "postgres cannot write to"),
                             ("/var/lib/missing", "cannot find the backup directory")]:
        assert words in refuse(machines["n1"], "pgbatonctl", "setup", *NODES, "--backup", directory)


def test_a_new_cluster_makes_its_first_backup_by_itself(machines, repository):
    for name in ("n1", "n3"):
        mount(machines[name], repository)
    setup = machines["n1"].popen("pgbatonctl", "setup", *NODES, *CODE, "--backup", DIRECTORY)
    join_with_and_without_the_volume(machines["n2"], repository)
    finish(machines["n3"].popen(*JOIN))
    finish(setup)
    wait_for(repository.backups, "first backup")
    assert not any(member.get("Pending restart") for member in members(machines["n1"]).values())


def test_each_service_stops_before_the_volume_is_unmounted(machines):
    (machines["n3"].root / ORDER).unlink()
    own = (machines["n3"].root / ORDER).with_name("backup.conf")
    own.write_text("# The owner's.\n")
    finish(machines["n3"].popen("pgbatonctl", "backup", "enable"))
    assert own.read_text() == "# The owner's.\n"
    for name in ("n1", "n2", "n3"):
        assert "[Unit]\nAfter=remote-fs.target\n" in (machines[name].root / ORDER).read_text()
    assert not (machines["n4"].root / ORDER).exists()


def test_a_second_cluster_of_that_name_is_refused(machines, repository):
    setup = ("pgbatonctl", "setup", f"n4={net.SUBNET}4", "--backup", str(repository.path))
    assert "contains the backups of another cluster" in refuse(machines["n4"], *setup)


@contextlib.contextmanager
def with_folders_of(machine, uid, top_mode):
    """The machine sees a repository that a node with this uid has made."""
    volume = machine.root.parent / f"volume-of-{uid}-{top_mode:o}"
    for folder in ("", "archive", "archive/ha", "backup", "backup/ha", "pgbaton", "pgbaton/ha"):
        (volume / folder).mkdir(exist_ok=True)
        (volume / folder).chmod(0o750 if folder else top_mode)
        os.chown(volume / folder, uid, uid)
    assert machine.run("mount", "--bind", str(volume), DIRECTORY) == (0, "")
    try:
        yield
    finally:
        assert machine.run("umount", DIRECTORY) == (0, "")


def names_both(said, uid):
    own = pwd.getpwnam("postgres").pw_uid
    return any(f"{has} uid {uid}," in said for has in ("owned by", "belong to")) and (
        f"uid {own} here" in said)


@pytest.mark.parametrize("uid, top_mode, refusal, remedy", [
    (26, 0o755, "postgres cannot write to", "usermod -u 26 postgres"),
    (26, 0o777, "Permission denied", "usermod -u 26 postgres"),
    (65534, 0o750, "postgres cannot write to", "NFS")])
def test_each_command_names_both_uids_of_a_share_that_refuses_it(
        machines, uid, top_mode, refusal, remedy):
    new, member = machines["n4"], machines["n3"]
    add = machines["n1"].popen("pgbatonctl", "member", "add", f"n4={net.SUBNET}4", *CODE)
    setup = ("pgbatonctl", "setup", f"n4={net.SUBNET}4")
    try:
        with with_folders_of(new, uid, top_mode), with_folders_of(member, uid, top_mode):
            for said in (refuse(new, *JOIN), refuse(new, *setup, "--backup", DIRECTORY),
                         member.run("pgbatonctl", "backup", "enable")[1]):
                assert names_both(said, uid) and refusal in said and remedy in said, said
                # The share keeps its owner.
                assert "chown" not in said.replace("chown -R --from=", "")
            assert names_both(refuse(new, *setup, "--from-backup", DIRECTORY, "--lost"), uid)
    finally:
        add.terminate()
        add.communicate(timeout=PATIENCE)


@pytest.mark.parametrize("top_mode", [0o755, 0o777])
def test_the_daemon_names_both_uids_until_the_share_is_mended(machines, top_mode):
    def check():
        return machines["n3"].run("pgbatonctl", "check")[1]

    with with_folders_of(machines["n3"], 26, top_mode):
        finish(machines["n3"].popen("pgbatonctl", "reload", "--force"))
        wait_for(lambda: names_both(check(), 26), "both uids")
    finish(machines["n3"].popen("pgbatonctl", "reload", "--force"))
    wait_for(lambda: not names_both(check(), 26), "the end of the note")


def test_a_node_that_joins_later_needs_the_same_directory(machines, repository):
    add = machines["n1"].popen("pgbatonctl", "member", "add", f"n4={net.SUBNET}4", *CODE)
    join_with_and_without_the_volume(machines["n4"], repository)
    finish(add)
    wait_for(lambda: members(machines["n1"]).get("n4", {}).get("State") == "streaming", "n4")
    finish(machines["n4"].popen("pgbatonctl", "setup", "--undo", "--force"))
    assert not (machines["n4"].root / ORDER).exists()
