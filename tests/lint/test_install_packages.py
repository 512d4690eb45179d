"""What make says of missing packages in each family, with stand-ins for rpm, dnf, dpkg and apt."""

import os
import pathlib
import platform
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIBRARIES = ("gcc glibc-static make pkgconf-pkg-config libuv-devel lmdb-devel gnutls-devel "
             "jansson-devel libcurl-devel libyaml-devel msgpack-devel libmnl-devel "
             "libunistring-devel")
DEMO = "haproxy curl findutils iproute util-linux"
RPM = "rpm-build redhat-rpm-config"


class Machine:
    """A folder that stands for /. Each installer, and sudo, only notes that it was called."""

    def __init__(self, root):
        self.root = root
        for name in ("dnf", "apt-get", "sudo"):
            self.program(f"stand-ins/{name}", f'echo {name} "$@" >>{root}/calls')
        self.program("stand-ins/id", "echo 1000")
        self.program("stand-ins/pkg-config", "exit 1")
        self.program("stand-ins/rpm", f'grep -qx -- "$4" {root}/installed')
        self.program("stand-ins/dpkg-query", f"sed 's/^/installed /' {root}/installed")
        self.write("calls", "")
        self.install("")

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def program(self, path, line):
        self.write(path, f"#!/bin/sh\n{line}\n")
        (self.root / path).chmod(0o755)

    def install(self, names):
        self.write("installed", "".join(f"{name}\n" for name in names.split()))

    def be_red_hat(self, name="rocky"):
        self.write("etc/redhat-release", "")
        self.write("etc/os-release", f'ID="{name}"\nID_LIKE="rhel"\nVERSION_ID="9.6"\n')

    def be_debian(self):
        self.write("etc/debian_version", "12.11\n")

    def add_server(self, folder, *tools):
        for name in ("postgres", *tools):
            self.program(f"{folder}/{name}", "echo 'postgres (PostgreSQL) 16.4'")

    def run(self, *command):
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=120, env={
            "LAYOUT_ROOT": str(self.root), "PATH": f"{self.root}/stand-ins:{os.environ['PATH']}"})

    def refusal(self, *arguments):
        """Of a make that must stop before it installs or builds anything."""
        done = self.run("make", *arguments)
        assert done.returncode == 2 and done.stdout == "" and self.calls() == "", done
        return done.stderr

    def calls(self):
        return (self.root / "calls").read_text()


@pytest.fixture(name="machine")
def make_machine(tmp_path):
    return Machine(tmp_path)


def lines_to_paste(said):
    return [line.strip() for line in said.splitlines() if line.startswith("    ")]


def test_make_rpm_names_crb_epel_and_the_libpq_of_pgdg(machine):
    machine.be_red_hat()
    machine.add_server("usr/pgsql-16/bin", "pg_waldump")
    assert lines_to_paste(machine.refusal("rpm")) == [
        "sudo dnf install epel-release",
        f"sudo dnf install --enablerepo=crb libpq5-devel {LIBRARIES} {RPM}"]


def test_make_demo_names_a_server_where_there_is_none_and_the_way_to_pgdg(machine):
    machine.be_red_hat()
    machine.install(f"epel-release {LIBRARIES}")
    said = machine.refusal("demo")
    assert lines_to_paste(said) == [
        "sudo dnf install --enablerepo=crb libpq-devel postgresql-server postgresql-contrib "
        + DEMO]
    assert "postgresqlNN-server" in said and "libpq5-devel" in said


def test_beside_red_hats_server_only_its_pg_waldump_is_missing(machine):
    machine.be_red_hat()
    machine.add_server("usr/bin")
    machine.install(f"epel-release {LIBRARIES} {DEMO}")
    machine.program("stand-ins/pkg-config", "exit 0")
    assert lines_to_paste(machine.refusal("demo")) == [
        "sudo dnf install --enablerepo=crb postgresql-contrib"]

    machine.add_server("usr/bin", "pg_waldump")
    done = machine.run("make", "deps-server")
    assert (done.returncode, done.stdout + done.stderr) == (0, "")


@pytest.mark.parametrize("name, first, option", [
    ("almalinux", "sudo dnf install epel-release", "--enablerepo=crb"),
    ("rhel", "# First add EPEL",
     f"--enablerepo=codeready-builder-for-rhel-9-{platform.machine()}-rpms"),
    ("ol", "sudo dnf install oracle-epel-release-el9", "--enablerepo=ol9_codeready_builder"),
    ("fedora", "sudo dnf install libpq-devel", "libpq-devel"),
])
def test_each_distribution_gets_its_own_names_of_crb_and_epel(machine, name, first, option):
    machine.be_red_hat(name)
    lines = lines_to_paste(machine.refusal("rpm"))
    assert lines[0].startswith(first) and lines[-1].split()[3] == option


def test_make_smoke_names_what_an_rpm_needs_and_not_what_a_deb_needs(machine):
    machine.be_red_hat()
    machine.add_server("usr/pgsql-16/bin", "pg_waldump")
    machine.install(f"epel-release {LIBRARIES} {DEMO} python3")
    assert lines_to_paste(machine.refusal("smoke")) == [
        f"sudo dnf install --enablerepo=crb libpq5-devel {RPM} cpio pgbackrest"]


def test_a_list_that_only_debian_has_is_refused_in_red_hats_family(machine):
    machine.be_red_hat()
    assert "packages/check.txt names packages of Debian" in machine.refusal("deps-check")


def test_make_rpm_builds_on_a_machine_of_neither_family_with_what_is_there(machine):
    assert machine.run("make", "--dry-run", "rpm").stdout.split() == ["rpm/build.sh"]


def test_a_machine_of_neither_family_is_told_the_way_on_and_that_way_works(machine):
    said = machine.refusal("demo")
    assert "packages/build.txt" in said and "DEPS=skip" in said and "BIN_DIR=" in said
    assert machine.run("make", "deps-server", "DEPS=skip").returncode == 0


@pytest.mark.parametrize("way", ["programs", "process", "named"])
def test_make_smoke_installs_nothing_beside_a_postgresql(machine, way):
    machine.be_debian()
    if way == "programs":
        machine.add_server("usr/lib/postgresql/16/bin")
    elif way == "process":
        machine.write("proc/77/comm", "postgres\n")
    variables = ["BIN_DIR=/opt/pg"] if way == "named" else []
    [line] = lines_to_paste(machine.refusal("smoke", *variables))
    assert line.startswith("sudo apt-get install ")
    assert {"debhelper", "pgbackrest"} <= set(line.split())
    assert way == "process" or "postgresql" not in line.split()


def test_a_debian_without_postgresql_gets_the_packages_from_apt_even_if_it_has_dnf(machine):
    machine.be_debian()
    machine.write("proc/77/comm", "sshd\n")
    done = machine.run("tests/install-packages.sh", "--spare-postgresql", "packages/smoke.txt")
    assert done.stdout == "sudo is needed to install: pgbackrest python3\n"
    assert machine.calls() == "sudo tests/install-packages.sh packages/smoke.txt\n"
