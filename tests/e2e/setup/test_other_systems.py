"""`setup`, `join` and `check` where PostgreSQL lies as another system has it.

Each machine has a /usr of its own, in which this machine's PostgreSQL has moved. `make e2e-systems`
has whole imitations of those systems.
"""

import json

import pytest

import systemctl
from empty_machine import SETTINGS, empty_machines, members, read_code
from lab import POSTGRES_PROGRAMS
from quick_start import major_version
from waiting import wait_for

pytestmark = pytest.mark.rotates

MAJOR = int(major_version())
ALONE = "n1=10.77.0.1"
THREE = (ALONE, "n2=10.77.0.2", "n3=10.77.0.3")

# The server looks for its libraries beside its directory, and for all else where it was compiled.
MOVE = """
mkdir /run/usr
mount -t tmpfs tmpfs /run/usr
mkdir /run/usr/upper /run/usr/work
mount -t overlay overlay -o lowerdir=/usr,upperdir=/run/usr/upper,workdir=/run/usr/work /usr
mkdir -p "$2" "$2/../lib"
cp --remove-destination "$1"/* "$2"
ln -s "${1%/bin}"/lib/*.so "$2/../lib"
rm -r /usr/lib/postgresql/*/bin
[ -z "$3" ] || touch "$3"
"""


def shell(machine, script, *arguments):
    assert machine.run("sh", "-ec", script, "sh", *map(str, arguments)) == (0, "")


def move_programs(machine, folder, system_file="/etc/redhat-release"):
    shell(machine, MOVE, POSTGRES_PROGRAMS, folder, system_file)


def pretend_version(machine, folder, major):
    shell(machine, 'mkdir -p "$1"; rm -f "$1/postgres"; echo "$2" >"$1/postgres"; '
          'chmod 755 "$1/postgres"', folder, f"#!/bin/sh\necho 'postgres (PostgreSQL) {major}.1'")


@pytest.fixture(name="machines")
def machines_without_daemons():
    with empty_machines(["n1", "n2"], starts_daemons=False) as machines:
        yield machines


def refusal(machine, *words, stdin=""):
    status, said = machine.run("pgbatonctl", *words, stdin=stdin)
    assert status == 1 and not (machine.root / SETTINGS).exists(), said
    return said


def finding(machine, code):
    """The line of `check` with this code, as text."""
    lines = json.loads(machine.run("pgbatonctl", "check", "-f", "json")[1])
    return "".join(json.dumps(line) for line in lines if line.get("Code") == code)


def test_the_server_of_red_hat_is_found_in_usr_bin_and_serves():
    with empty_machines(["n1"]) as machines:
        machine = machines["n1"]
        move_programs(machine, "/usr/bin")
        status, said = machine.run("pgbatonctl", "setup", ALONE, "--pgbouncer")
        assert status == 0, said
        assert "PgBouncer must run as postgres instead of its package's user pgbouncer" in said
        assert f"The cluster will use PostgreSQL {MAJOR} from /usr/bin.\n" in said
        assert "--postgresql" not in said
        assert machine.settings()["postgresql"]["data_dir"].endswith(f"/{MAJOR}/ha")
        wait_for(lambda: members(machine).get("n1", {}).get("Role") == "Leader", "primary")

        assert "postgresql_incomplete" not in machine.run("pgbatonctl", "check")[1]
        shell(machine, "rm /usr/bin/pg_waldump")
        line = wait_for(lambda: finding(machine, "postgresql_incomplete"), "note")
        assert "pg_waldump" in line and "dnf install postgresql-server postgresql-contrib" in line


def test_setup_names_the_option_if_it_has_chosen_among_several_versions(machines):
    for machine in machines.values():
        move_programs(machine, f"/usr/pgsql-{MAJOR}/bin")
        pretend_version(machine, "/usr/bin", 13)
    status, said = machines["n1"].run("pgbatonctl", "setup", ALONE)
    assert status == 0 and f"PostgreSQL {MAJOR} from /usr/pgsql-{MAJOR}/bin." in said, said
    assert "This machine also has 13." in said and "--postgresql VERSION" in said

    status, said = machines["n2"].run(
        "pgbatonctl", "setup", "n2=10.77.0.2", "--postgresql", str(MAJOR))
    assert status == 0 and f"will use PostgreSQL {MAJOR}" in said and "also has" not in said, said


def test_a_missing_version_or_program_is_named_with_its_packages(machines):
    own, pgdg = machines.values()
    move_programs(own, "/usr/bin")
    assert f"this machine has no PostgreSQL {MAJOR + 1}; install it first. " in refusal(
        own, "setup", ALONE, "--postgresql", str(MAJOR + 1))
    shell(own, "rm /usr/bin/pg_waldump")
    assert ("does not contain the program pg_waldump, which the daemon requires; install it: "
            "sudo dnf install postgresql-server postgresql-contrib") in refusal(own, "setup", ALONE)

    move_programs(pgdg, f"/usr/pgsql-{MAJOR}/bin")
    assert "sudo dnf install postgresql14-server postgresql14-contrib" in refusal(
        pgdg, "setup", "n2=10.77.0.2", "--postgresql", "14")


def test_a_machine_that_fits_no_layout_is_told_the_option_for_it(machines):
    machine, folder = machines["n1"], "/usr/opt/postgresql/bin"
    move_programs(machine, folder, system_file="")
    said = refusal(machine, "setup", ALONE)
    assert "this machine has no PostgreSQL" in said and "with --bin-dir" in said

    assert "specify an absolute path" in refusal(machine, "setup", ALONE, "--bin-dir", "bin")
    assert 'the program "postgres" was not found' in refusal(
        machine, "setup", ALONE, "--bin-dir", "/usr")
    assert f"has PostgreSQL {MAJOR}; specify the directory of version 14" in refusal(
        machine, "setup", ALONE, "--bin-dir", folder, "--postgresql", "14")

    status, said = machine.run("pgbatonctl", "setup", ALONE, "--bin-dir", f"{folder}/")
    assert status == 0, said
    assert machine.settings()["postgresql"]["bin_dir"] == folder


def test_join_refuses_another_version_in_the_same_directory_and_another_system(machines):
    first, other = machines.values()
    move_programs(first, "/usr/bin")
    setup = first.popen("pgbatonctl", "setup", *THREE)
    code = f"{read_code(setup)}\n"
    shell(other, "touch /etc/debian_version")
    assert "because the other nodes run a different operating system" in refusal(
        other, "join", "10.77.0.1", stdin=code)

    shell(other, "rm /etc/debian_version")
    move_programs(other, "/usr/bin")
    shell(other, "mv /usr/bin/postgres /usr/bin/postgres.kept")
    assert "on the other nodes: sudo dnf install postgresql-server" in refusal(
        other, "join", "10.77.0.1", stdin=code)
    pretend_version(other, "/usr/bin", 13)
    assert f'"/usr/bin" has PostgreSQL 13 here, but {MAJOR} on the other nodes' in refusal(
        other, "join", "10.77.0.1", stdin=code)

    shell(other, "mv /usr/bin/postgres.kept /usr/bin/postgres")
    status, said = other.run("pgbatonctl", "join", "10.77.0.1", stdin=code)
    assert status == 0, said
    setup.kill()
    setup.communicate()


def test_check_names_the_service_of_pgdg_that_would_take_the_port(machines):
    machine = machines["n1"]
    move_programs(machine, f"/usr/pgsql-{MAJOR}/bin")
    assert machine.run("pgbatonctl", "setup", ALONE)[0] == 0
    systemctl.install(machine.programs, systemctl.unit(f"postgresql-{MAJOR}", "enabled"))
    assert f"`systemctl disable postgresql-{MAJOR}`" in finding(
        machine, "postgresql_service_enabled")
    assert f"sudo systemctl disable postgresql-{MAJOR}\n" in machine.run(
        "pgbatonctl", "setup", ALONE)[1]


def add_stopped_server(machine, unit, port=5432, start="auto"):
    """As Debian's package makes it. `unit` is the only one that is enabled."""
    folder = machine.root / f"etc/postgresql/{MAJOR}/main"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "postgresql.conf").write_text(f"port = {port}\t# (change requires restart)\n")
    (folder / "start.conf").write_text(f"# auto, manual or disabled\n\n{start}\n")
    systemctl.install(machine.programs, systemctl.unit(unit, "enabled"))


def test_setup_names_a_server_of_debian_only_if_a_boot_gives_it_the_port(machines):
    machine, own = machines["n1"], f"postgresql@{MAJOR}-main"
    for unit, port, start, is_named in (
            ("postgresql", 5432, "auto", True), (own, 5432, "manual", True),
            ("postgresql", 5433, "auto", False), ("postgresql", 5432, "manual", False),
            (own, 5432, "disabled", False), ("another", 5432, "auto", False)):
        add_stopped_server(machine, unit, port, start)
        status, said = machine.run("pgbatonctl", "setup", ALONE)
        assert status == 0 and ("next boot" in said) == is_named, said
        assert (f"sudo systemctl disable {unit}\n" in said) == is_named, said


def test_join_and_check_name_a_stopped_server_of_debian_that_is_enabled(machines):
    first, other = machines.values()
    add_stopped_server(other, "postgresql")
    with first.popen("pgbatonctl", "setup", *THREE) as setup:
        try:
            status, said = other.run("pgbatonctl", "join", "10.77.0.1",
                                     stdin=f"{read_code(setup)}\n")
        finally:
            setup.kill()
    assert status == 0 and "sudo systemctl disable postgresql\n" in said, said
    for unit in ("postgresql", f"postgresql@{MAJOR}-main"):
        add_stopped_server(other, unit)
        assert f"`systemctl disable {unit}`" in finding(other, "postgresql_service_enabled")


def test_a_directory_that_has_kept_the_former_uid_of_postgres_is_named(machines):
    machine = machines["n1"]
    shell(machine, "mkdir -m 700 /etc/pgbaton; chown 54321 /etc/pgbaton")
    assert ('is owned by uid 54321, which does not exist. If that was the uid of "postgres", run: '
            "sudo chown -R postgres /etc/pgbaton") in refusal(machine, "setup", ALONE)
