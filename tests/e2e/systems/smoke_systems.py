"""`make smoke` of a user on Rocky with PGDG's rpms, beside a database that serves.

The compiler, the headers and HAProxy are Debian's, and are there from the start. Empty rpms stand
for them, so that dnf and rpmbuild see the names. So this cannot show that those names are right.
"""

import contextlib
import os
import re
import subprocess

import pytest

import debian_root
import imitation
import pgdg
import rocky
from debian_site import Servers
from host import ROOT
from repack import Rpm

ADD_COMPILER = """
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
apt-get install --yes --no-install-recommends cpio curl dwz elfutils file haproxy xz-utils {}
systemctl disable haproxy
rm /usr/sbin/policy-rc.d
"""
TREE = "/home/dba/pgbaton"


def empty(*names):
    """A name may have that of pkg-config after a colon."""
    return [Rpm(name, "1", "1.el9", f"Provides: pkgconfig({library})" if library else "")
            for name, _, library in (each.partition(":") for each in names)]


def base(_):
    turn_on = "%post\nsed -i /^enabled=/d /etc/yum.repos.d/extra.repo\n"
    return [[Rpm("epel-release", "9", "1.el9", scripts=turn_on), *empty(
        "gcc", "make", "pkgconf-pkg-config", "rpm-build", "redhat-rpm-config", "cpio", "python3",
        "haproxy", "curl", "findutils", "iproute", "util-linux", "gnutls-devel:gnutls",
        "jansson-devel:jansson", "libcurl-devel:libcurl", "libpq5-devel:libpq")]]


def crb(_):
    return [empty("glibc-static", "libuv-devel:libuv", "lmdb-devel:lmdb", "libyaml-devel:yaml-0.1",
                  "libmnl-devel:libmnl", "libunistring-devel")]


def extra(_):
    return [empty("msgpack-devel:msgpack")]


def root():
    names = re.sub("#.*", "", (ROOT / "packages/build.txt").read_text()).split()
    tools = debian_root.changed_by("rpm-tools", debian_root.root(rocky.VERSION), rocky.ADD_TOOLS)
    compiler = debian_root.changed_by("rpm-compiler", tools, ADD_COMPILER.format(" ".join(names)))
    repositories = {**pgdg.SYSTEM.repositories, "base": base, "crb": crb, "extra": extra}
    layers = [str(rocky.repository(*each)) for each in repositories.items()]
    builder = debian_root.changed_by("rocky-builder", compiler, rocky.BECOME_ROCKY)
    return ":".join([*layers, builder])


@pytest.fixture(name="machine")
def make_machine():
    """It has a user with the sources, and neither CRB nor EPEL."""
    if "pgdg" not in imitation.CHOSEN:
        pytest.skip("SYSTEM does not name pgdg")
    with contextlib.closing(Servers(pgdg.SYSTEM.debian, root())) as site:
        site.switch_on("n1")
        machine = site.machines["n1"]
        machine.run("sed", "-i", "$a enabled=0", "/etc/yum.repos.d/crb.repo",
                    "/etc/yum.repos.d/extra.repo")
        machine.run("useradd", "--create-home", "dba")
        os.mkdir(site.path("n1", TREE))
        subprocess.run(["sh", "-ec", debian_root.COPY_SOURCES, site.path("n1", TREE)], cwd=ROOT,
                       check=True)
        machine.run("chown", "-R", "dba:", TREE)
        yield machine


def make_smoke(machine):
    """The build may take longer than machine.run() waits."""
    line = f"make --silent -C {TREE} smoke"
    with machine.popen("runuser", "--login", "dba", "--command", line) as make:
        said = make.communicate()[0]
    print(said)
    return make.returncode, said


def test_make_smoke_passes_after_the_lines_that_it_prints_and_spares_the_database(machine):
    system, unit = pgdg.SYSTEM, f"postgresql-{pgdg.MAJOR}"
    system.install(machine, *system.server)
    machine.run("runuser", "--login", "postgres", "--command",
                f"{system.programs}/initdb -D {system.home}/{pgdg.MAJOR}/data")
    machine.run("systemctl", "start", unit)
    server = machine.service("MainPID", unit)
    machine.run("sh", "-c", "mv /usr/lib/*/pkgconfig/libpq.pc /srv")

    status, said = make_smoke(machine)
    assert status != 0 and "libpq5-devel" in said
    for line in re.findall(r"^ +sudo dnf (.*)", said, re.MULTILINE):
        machine.run("dnf", "--assumeyes", *line.split())
    machine.run("sh", "-c", "mv /srv/libpq.pc /usr/lib/*/pkgconfig")
    packages = machine.run("rpm", "--query", "--all")
    machine.run("touch", "/srv/before")

    status, said = make_smoke(machine)
    assert status == 0 and "All steps have passed." in said
    assert re.search(r"layout +pgdg\n", said) and "firewalld active" in said
    assert machine.service("MainPID", unit) == server != "0"
    assert machine.run("rpm", "--query", "--all") == packages
    assert machine.run("find", "/etc", "/var/log/pgbackrest", "/var/lib/pgbackrest", TREE,
                       "-newer", "/srv/before") == ""
    assert machine.run("find", "/var/tmp", "/tmp", "/dev/shm", "-user", "dba") == ""
    assert machine.run("pgrep", "--uid", "dba", "postgres|pgba|haproxy", ok=1) == ""
