"""What `setup --backup` and `backup enable` make of the user's pgBackRest, its file and share."""

import pytest
import yaml

import net
from empty_machine import SETTINGS, empty_machines
from lab import POSTGRES_PROGRAMS
from repository import AS_POSTGRES, skip_unless_it_knows_postgresql
from waiting import wait_for

pytestmark = pytest.mark.rotates

SETUP = ("pgbatonctl", "setup", f"n1={net.SUBNET}1", "--backup")
ENABLE = ("pgbatonctl", "backup", "enable")


def configure(machine, *lines):
    (machine.root / "etc/pgbackrest.conf").write_text(
        "\n".join(["[global]", "lock-path=/run/postgresql", "log-level-file=off", *lines, ""]))


def run(machine, wanted, *command):
    status, said = machine.run(*command)
    assert status == wanted, said
    return said


def make_share(machine, name):
    run(machine, 0, "install", "-d", "-o", "postgres", f"/var/lib/{name}")
    return f"/var/lib/{name}"


@pytest.fixture(name="machine", scope="module")
def one_machine():
    skip_unless_it_knows_postgresql()
    with empty_machines(["n1"]) as machines:
        yield machines["n1"]


@pytest.fixture(name="linkless", scope="module")
def share_without_links(machine):
    """This file system takes no folders either, so a command that accepts it fails at its mark."""
    share = make_share(machine, "linkless")
    run(machine, 0, "unshare", "--ipc", "mount", "-t", "mqueue", "none", share)
    return share


def test_setup_names_a_share_without_links(machine, linkless):
    configure(machine)
    assert "set repo1-type=cifs" in run(machine, 1, *SETUP, linkless)
    ways = ["repo1-type=cifs"]
    if "--repo-symlink" in run(machine, 0, "pgbackrest", "help", "backup"):
        ways.append("repo1-symlink=n")
    for way in ways:
        configure(machine, way)
        assert "cannot write to the repository" in run(machine, 1, *SETUP, linkless)


def test_setup_beside_old_backups_names_the_way_back_and_a_wrong_passphrase(machine):
    share, data = make_share(machine, "old"), make_share(machine, "old-data")
    configure(machine, "repo1-cipher-type=aes-256-cbc", "repo1-cipher-pass=right")
    run(machine, 0, *AS_POSTGRES, str(POSTGRES_PROGRAMS / "initdb"), "--no-sync", data)
    run(machine, 0, *AS_POSTGRES, "pgbackrest", "--stanza=ha", f"--repo1-path={share}",
        f"--pg1-path={data}", "--no-online", "stanza-create")
    assert "--from-backup" in run(machine, 1, *SETUP, share)
    configure(machine, "repo1-cipher-type=aes-256-cbc", "repo1-cipher-pass=wrong")
    assert "cannot be decrypted; set repo1-cipher-pass" in run(machine, 1, *SETUP, share)


def test_the_retention_of_the_user_is_not_overridden_in_silence(machine):
    configure(machine, "repo1-retention-full=30", "repo1-retention-full-type=time")
    said = run(machine, 0, *SETUP, make_share(machine, "first"))
    assert "according to repo1-retention-full=30" in said
    settings = yaml.safe_load((machine.root / SETTINGS).read_text())
    assert not {"keep", "keep_days"} & set(settings["bootstrap"]["dcs"]["auto_backup"])
    wait_for(lambda: machine.run(*ENABLE)[0] == 0, "a node that serves")
    assert "according to pgbackrest.conf" in run(machine, 0, *ENABLE, make_share(machine, "second"))
    assert "keep" not in run(machine, 0, "pgbatonctl", "show-config")
    run(machine, 0, "pgbatonctl", "edit-config", "--force",
        "-s", "auto_backup.keep=3", "-s", "auto_backup.verify=false")
    said = run(machine, 0, *ENABLE, make_share(machine, "third"))
    assert "overrides repo1-retention-full=30" in said and "repo2" not in said
    section = yaml.safe_load(run(machine, 0, "pgbatonctl", "show-config"))["auto_backup"]
    assert (section["keep"], section["keep_days"], section["verify"]) == (3, 7, False)
    run(machine, 0, *said.split("`")[1].split(), "--force")
    assert "keep:" not in run(machine, 0, "pgbatonctl", "show-config")


def test_backup_enable_names_a_share_without_links_and_a_second_repository(machine, linkless):
    assert "set repo1-type=cifs" in run(machine, 1, *ENABLE, linkless)
    configure(machine, f"repo2-path={make_share(machine, 'other')}")
    said = run(machine, 0, *ENABLE)
    assert "backup enable repo2" in said and "repo3" not in said
