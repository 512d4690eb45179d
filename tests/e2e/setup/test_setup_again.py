"""A cluster of host names: a setup is undone, and another machine replaces a node."""

import pytest
import yaml

from empty_machine import SETTINGS, empty_machines, members, read_code
from lab import PATIENCE
from waiting import wait_for

pytestmark = pytest.mark.rotates

HOSTS = ("n1", "n2", "n3", "new")
NODES = [f"{name}={name}.example" for name in HOSTS[:3]]


@pytest.fixture(name="machines", scope="module")
def machines_with_names():
    with empty_machines(HOSTS) as machines:
        for name, machine in machines.items():
            lines = [f"{machine.net.addresses[host]} {host}.example\n" for host in HOSTS]
            (machine.root / "etc/hosts").write_text(
                f"127.0.0.1 localhost\n127.0.1.1 {name}.example\n{''.join(lines)}")
            (machine.root / "etc/host.conf").write_text("multi on\n")
        yield machines


def states(machine):
    return sorted(member["State"] for member in members(machine).values())


def test_a_vip_outside_of_the_network_is_refused_before_anything_is_made(machines):
    status, said = machines["n1"].run("pgbatonctl", "setup", *NODES, "--vip", "10.78.0.50/24")
    assert status == 1 and "is not in any network of this machine" in said
    assert not (machines["n1"].root / SETTINGS).exists()


def test_one_command_undoes_a_setup_after_asking(machines):
    first = machines["n1"]
    for folder in ("etc/pgbaton", "var/lib/pgbaton"):  # Empty folders of root are no obstacle.
        first.run("rm", "-r", f"/{folder}")
        (first.root / folder).mkdir()
    assert first.run("pgbatonctl", "setup", "n1=10.77.0.1", "--vip", "10.77.0.50/24")[0] == 0
    wait_for(lambda: states(first) == ["running"], "primary")
    status, said = first.run("pgbatonctl", "setup", "--undo", stdin="n\n")
    assert status == 1 and "/var/lib/postgresql/" in said and states(first) == ["running"]

    settings = first.settings()
    passwords = [settings["raft"]["password"], *(
        role["password"] for role in settings["postgresql"]["authentication"].values())]
    words = [word for password in passwords for word in ("-e", password)]
    search = ("grep", "-rlF", "--devices=skip", *words, "/etc", "/var/lib", "/var/log", "/run")
    assert "/ha.pgpass" in first.run(*search)[1]

    status, said = first.run("pgbatonctl", "setup", "--undo", stdin="y\n")
    assert status == 0, said
    assert first.run(*search) == (1, "")
    [aside] = first.root.glob(f"{SETTINGS}.undone-*")
    assert yaml.safe_load(aside.read_text())["vip"] == settings["vip"]
    assert list(first.root.glob("var/lib/postgresql/*/ha.undone-*/PG_VERSION"))
    assert not list(first.root.glob("etc/systemd/system/*/vip.conf"))
    assert "nothing to undo" in first.run("pgbatonctl", "setup", "--undo")[1]


@pytest.mark.parametrize("text, stays", [
    ("# Written by pgbaton. Changes are lost.\n*:*:*:u:p\n", False), ("db:5432:*:u:p\n", True)])
def test_undo_removes_a_named_password_file_only_if_the_daemon_wrote_it(machines, text, stays):
    machine = machines["new"]
    passfile, settings = machine.root / "var/lib/postgresql/.pgpass", machine.root / SETTINGS
    passfile.write_text(text)
    settings.parent.mkdir(exist_ok=True)
    settings.write_text(
        "postgresql: {pgpass: /var/lib/postgresql/.pgpass}\nctl: {auth: 'a:hidden'}")
    settings.with_suffix(".yaml.before-upgrade").write_text("raft: {old_password: hidden} # hidden")
    status, said = machine.run("pgbatonctl", "setup", "--undo", "--force")
    assert status == 0 and passfile.exists() == stays, said
    assert machine.run("grep", "-r", "hidden", "/etc/pgbaton") == (1, "")
    machine.run("rm", "-r", "/etc/pgbaton", "/var/lib/postgresql/.pgpass")


def test_undo_also_moves_a_store_that_the_daemon_makes_during_the_question(machines):
    machine = machines["new"]
    settings, store = machine.root / SETTINGS, machine.root / "var/lib/pgbaton"
    settings.parent.mkdir(exist_ok=True)
    settings.write_text("name: new\n")
    undo = machine.popen("pgbatonctl", "setup", "--undo")
    next(line for line in undo.stdout if "data directory is changed" in line)
    assert machine.run("install", "-d", "-o", "postgres", "/var/lib/pgbaton")[0] == 0
    assert machine.run("mount", "--bind", "/var/lib/pgbaton", "/var/lib/pgbaton")[0] == 0
    (store / "data.mdb").write_text("store")
    said, _ = undo.communicate("y\n", PATIENCE)
    assert undo.returncode == 0 and "is a mount point" in said, said
    assert not (store / "data.mdb").exists() and list(store.glob(".undone-*/data.mdb"))
    machine.run("rm", "-r", "/etc/pgbaton")


def test_names_work_and_the_files_follow_a_new_address(machines):
    setup = machines["n1"].popen("pgbatonctl", "setup", *NODES, "--mode", "async")
    code = read_code(setup)
    for name in ("n2", "n3"):
        status, said = machines[name].run("pgbatonctl", "join", "n1.example", stdin=f"{code}\n")
        assert status == 0, said
    assert setup.wait(PATIENCE) == 0
    wait_for(lambda: states(machines["n1"]) == ["running", "streaming", "streaming"], "cluster")
    assert machines["n2"].settings()["raft"]["self_addr"] == "n2.example:2222"
    assert "the primary has not responded for 5 s; the longest gap in the last" in " ".join(
        machines["n2"].run("pgbatonctl", "check")[1].split())

    lost = next(name for name in ("n3", "n2") if members(machines["n1"])[name]["Role"] == "Replica")
    [other] = {"n2", "n3"} - {lost}
    addresses = machines["n1"].net.addresses
    machines[lost].cut_power()
    for helper, words in ((other, [lost]), ("n1", [f"{lost}=new.example", "--force"])):
        wait_for(lambda at=helper: members(machines[at])[lost]["State"] == "unknown", "loss")
        replace = machines[helper].popen("pgbatonctl", "member", "replace", *words)
        code = read_code(replace)
        if helper == other:  # The name of the lost machine would do as well.
            replace.kill()
            replace.wait()
    join = machines["new"].popen("script", "-qec", "pgbatonctl join n1.example", "/dev/null")
    assert join.stdout.read(len("Code: ")) == "Code: "
    said, _ = join.communicate(f"{code}\n", PATIENCE)
    assert f"{lost} is streaming from the primary" in said  # On a terminal it follows the clone.
    assert join.returncode == 0 and replace.wait(PATIENCE) == 0, said
    wait_for(lambda: states(machines["n1"]) == ["running", "streaming", "streaming"], "new node")

    config = machines["new"].run("pgbatonctl", "show-config")[1]
    assert config.count(f"{addresses['new']}/32") == 2 and f"{addresses[lost]}/32" not in config
    proxy = (machines["n1"].root / "etc/pgbaton/haproxy.cfg").read_text()
    assert proxy.count(f"server {lost} new.example:5432 ") == 6 and f"{lost}.example" not in proxy
    assert machines["n1"].run("haproxy", "-c", "-f", "/etc/pgbaton/haproxy.cfg")[0] == 0
