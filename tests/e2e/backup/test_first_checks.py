"""What `setup --backup` and `backup enable` make of the user's pgBackRest, its file and share."""

import pytest
import yaml

import net
from empty_machine import SETTINGS, empty_machines
from repository import skip_unless_it_knows_postgresql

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
        (machines["n1"].root / "run/systemd/system").mkdir(parents=True)
        yield machines["n1"]


def test_the_retention_of_the_user_is_not_overridden_in_silence(machine):
    configure(machine, "repo1-retention-full=30", "repo1-retention-full-type=time")
    assert "as repo1-retention-full=30" in run(machine, 0, *SETUP, make_share(machine, "first"))
    settings = yaml.safe_load((machine.root / SETTINGS).read_text())
    assert not {"keep", "keep_days"} & set(settings["bootstrap"]["dcs"]["auto_backup"])
    said = run(machine, 0, *ENABLE, make_share(machine, "second"))
    assert "and not repo1-retention-full=30" in said and "repo2" not in said
    assert "keep_days" not in run(machine, 0, "pgbatonctl", "show-config")
    run(machine, 0, *said.split("`")[1].split(), "--force")
    assert "keep:" not in run(machine, 0, "pgbatonctl", "show-config")
