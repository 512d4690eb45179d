"""The quick start on three machines with systemd: each command stands in the manual.

`make e2e-install` runs this after install.py. test_setup.py covers more, without systemd.
"""

import contextlib
import json
import pathlib
import re
import subprocess
from concurrent import futures

import pytest

import manual
import net
from install import NAMES, PACKAGES, ROOT, debian, find_package, install
from whole_machine import Machine

VIP = "10.77.0.50"
PAGE = "".join(map(manual.page, ("quickstart", "membership", "upgrades", "major-upgrade")))
SECONDS = 120
SITE = "/usr/share/doc/pgbaton/html/index.html"


def command(begin, **places):
    """The first command of the page that begins so, with the addresses and names of this test."""
    [line, *_] = re.findall(rf"^(?:sudo )?({begin}.*)$", PAGE, re.MULTILINE)
    for old, new in places.items():
        line = line.replace(old, new)
    return line.replace("10.0.0.", net.SUBNET)


class Appliance:
    def __init__(self, folder):
        self.folder = folder
        self.net = net.Net([*NAMES, "n4"])
        self.machines = {}
        (folder / "backup").mkdir()

    def __getitem__(self, name):
        return self.machines[name]

    def add(self, name):
        """An empty machine. If there is one of this name, it has burnt."""
        folder = self.folder / f"{name}-{len(list(self.folder.iterdir()))}"
        self.machines[name] = Machine(self.net, name, debian(), folder, self.folder / "backup")
        return self[name]

    def begin(self, name, *words):
        """A command that shows the code for other machines, and then waits for them."""
        process = self[name].popen(*words, stdin=subprocess.DEVNULL)
        said = ""
        for line in process.stdout:
            said += line
            if match := re.search(r"this code: ([a-z0-9-]{19})$", line):
                return process, match[1]
        raise AssertionError(said)

    def members(self, name):
        with contextlib.suppress(json.JSONDecodeError):
            found = json.loads(self[name].run("pgbatonctl", "list", "-f", "json", ok=None))
            return {member["Member"]: member for member in found}
        return {}

    def wait_until_whole(self, name):
        """Two replicas stream, and commits wait for them."""
        def is_whole():
            roles = [member["Role"] for member in self.members(name).values()]
            return sorted(roles) == ["Leader", "Quorum Standby", "Quorum Standby"]
        self[name].wait_for(is_whole, SECONDS, "cluster with two replicas")

    def leader(self, name):
        return next(n for n, m in self.members(name).items() if m["Role"] == "Leader")

    def sql(self, *commands, **variables):
        """As a client, at the address that is always the primary's. None if that fails."""
        password = self.password()
        words = [word for text in commands for word in ("-c", text)]
        process = self.net.popen(
            "client", ["psql", "-h", VIP, "-U", "postgres", "-XAtq", "-v", "ON_ERROR_STOP=1", *words],
            env={"PATH": "/usr/bin:/bin", "PGPASSWORD": password, "PGCONNECT_TIMEOUT": "30"} | variables,
            text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        said, _ = process.communicate(timeout=SECONDS)
        return said if process.returncode == 0 else None

    def password(self):
        """Below `superuser` in the settings of any machine."""
        for machine in self.machines.values():
            text = machine.run("cat", "/etc/pgbaton/pgbaton.yaml", ok=None)
            if match := re.search(r"superuser:.*?password: (\S+)", text, re.DOTALL):
                return match[1]
        raise AssertionError("no machine has settings")

    def close(self):
        for machine in self.machines.values():
            machine.stop()
        self.net.close()


@pytest.fixture(name="appliance", scope="module")
def make_appliance(tmp_path_factory):
    appliance = Appliance(tmp_path_factory.mktemp("machines"))
    try:
        yield appliance
    finally:
        appliance.close()


def prepare(machine, package=None):
    install(machine, package or find_package(PACKAGES))
    machine.run(*command("systemctl disable").split())
    machine.run("chown", "postgres:", "/srv/backup")


def test_three_commands_make_a_cluster(appliance):
    with futures.ThreadPoolExecutor() as pool:
        list(pool.map(prepare, [appliance.add(name) for name in NAMES]))
    setup, code = appliance.begin("n1", *command("pgbatonctl setup").split())
    for name in ("n2", "n3"):
        appliance[name].run(*command("pgbatonctl join").split(), typed=f"{code}\n")
    said, _ = setup.communicate(timeout=SECONDS)
    assert setup.returncode == 0, said
    appliance.wait_until_whole("n1")
    for name in NAMES:
        said = appliance[name].run(*command("pgbatonctl check").split(), "-f", "json", ok=None)
        assert not [line for line in json.loads(said) if line["State"] == "wrong"], said
        assert appliance[name].service("UnitFileState") == "enabled"


def test_a_client_connects_through_the_address_of_the_primary(appliance):
    words = re.findall('"([^"]*)"', command("psql -h"))
    assert len(words) == 2 and appliance.sql(*words) is not None
    assert appliance.sql("SELECT count(*) FROM pg_database WHERE datname = 'app'") == "1\n"


def test_another_machine_gets_the_address_when_the_power_of_the_first_is_cut(appliance):
    assert appliance.sql("CREATE TABLE t AS SELECT 1 AS n") == ""
    burnt = appliance.leader("n1")
    [helper, _] = [name for name in NAMES if name != burnt]
    appliance.machines.pop(burnt).stop()
    appliance[helper].wait_for(lambda: appliance.sql("INSERT INTO t VALUES (2)") is not None,
                               SECONDS, "primary with the address")


def test_a_new_machine_takes_the_place_of_one_that_burns(appliance):
    [burnt] = set(NAMES) - set(appliance.machines)
    helper = min(appliance.machines)
    prepare(appliance.add(burnt))
    replace, code = appliance.begin(helper, *command("pgbatonctl member replace", n2=burnt).split())
    appliance[burnt].run("pgbatonctl", "join", appliance.net.addresses[helper], typed=f"{code}\n")
    said, _ = replace.communicate(timeout=SECONDS)
    assert replace.returncode == 0, said
    appliance.wait_until_whole(helper)
    assert appliance.sql("SELECT sum(n) > 2 FROM t") == "t\n"


def test_one_command_on_each_machine_upgrades_postgresql(appliance):
    """With the version that tests/get-postgres.sh finds; Debian's packages have only one."""
    found = subprocess.run([ROOT / "tests/get-postgres.sh", "18"], capture_output=True, text=True, check=True)
    folder = pathlib.Path(found.stdout.strip() or pytest.skip(found.stderr)).resolve()
    for machine in appliance.machines.values():  # It works only at this path.
        parent = f"/proc/{machine.init}/root{folder.parent}"
        subprocess.run(["sh", "-ec", 'mkdir -p "$1"; cp -a "$0" "$1"', folder, parent], check=True)
    words = command("pgbatonctl upgrade --to 18$").split() + ["--bin-dir", f"{folder}/bin", "--force"]
    # Debian 12 has a pgBackRest that does not know this version, so the cluster must go without backups.
    assert "too old for PostgreSQL 18" in appliance[appliance.leader("n1")].run(*words, ok=1)
    appliance["n1"].run("pgbatonctl", "edit-config", "--force", "-s", "auto_backup=null")
    appliance["n1"].run("pgbatonctl", "restart", "--force")
    appliance.wait_until_whole("n1")
    primary = appliance.leader("n1")
    assert appliance.sql("CREATE TABLE upgraded AS SELECT 15 AS n") == ""
    upgrade, code = appliance.begin(primary, *words)
    options = ["--from", appliance.net.addresses[primary]]
    with futures.ThreadPoolExecutor() as pool:
        others = [appliance[name] for name in NAMES if name != primary]
        runs = [pool.submit(one.run, *words, *options, typed=f"{code}\n") for one in others]
        said, _ = upgrade.communicate(timeout=SECONDS)
    assert upgrade.returncode == 0, said
    for run in runs:
        run.result()
    appliance.wait_until_whole(primary)
    assert appliance.sql("SHOW server_version_num").startswith("18")
    assert "Settings, files and volumes are as before" in said, said
    assert appliance.sql("INSERT INTO upgraded VALUES (18)", "SELECT sum(n) FROM upgraded") == "33\n"
    for machine in appliance.machines.values():
        assert machine.service("UnitFileState") == "enabled"
        machine.run(*command("pgbatonctl upgrade --to 18 --done").split(), "--force")
        machine.run("systemctl", "reload", "pgbaton")
        assert not machine.has("/var/lib/postgresql/15/ha")
    appliance.wait_until_whole(primary)


def test_the_rpm_package_replaces_only_the_daemon(tmp_path):
    """On Debian, which lacks the names of the packages that it needs. So they come with the other one."""
    network = net.Net(["n1"])
    machine = None
    try:
        machine = Machine(network, "n1", debian(), tmp_path)
        install(machine, find_package(PACKAGES))
        assert machine.has(SITE)
        machine.run(*command("systemctl disable").split())
        machine.run("apt-get", "purge", "--yes", "pgbaton")
        assert not machine.has(SITE)
        machine.run("apt-get", "install", "--yes", "rpm")
        [package] = (ROOT / "build/rpm").glob("pgbaton-[0-9]*.rpm")
        (pathlib.Path(f"/proc/{machine.init}/root/packages") / package.name).write_bytes(
            package.read_bytes())
        path = f"/packages/{package.name}"
        machine.run("rpm", "--install", "--nodeps", path)
        assert machine.has(SITE)
        assert machine.service("UnitFileState") == "disabled"
        assert machine.run("stat", "-c", "%U %a", "/etc/pgbaton").strip() == "postgres 700"
        machine.run("pgbatonctl", "setup", f"n1={network.addresses['n1']}")
        machine.wait_for(lambda: '"running"' in machine.run("pgbatonctl", "list", "-f", "json", ok=None),
                         SECONDS, "primary")
        daemon, server = machine.service("MainPID"), machine.run("pgrep", "-o", "postgres$")
        since = machine.service("StatusText")
        said = machine.run("rpm", "--upgrade", "--nodeps", "--force", path)
        assert "A new daemon is running" in said
        assert machine.service("MainPID") == daemon and machine.service("StatusText") != since
        assert machine.run("pgrep", "-o", "postgres$") == server
        machine.run("rpm", "--erase", "pgbaton")
        assert machine.run("pgrep", "postgres$", ok=1) == ""
        assert machine.has("/etc/pgbaton/pgbaton.yaml") and not machine.has("/usr/bin/pgbaton")
    finally:
        if machine:
            machine.stop()
        network.close()
