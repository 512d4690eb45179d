"""The files of debian/, with the real debhelper, lintian and apt, around a tree without programs.

That takes seconds. `make e2e-install` and `make e2e-systems` build and install the whole package.
"""

import os
import re
import shutil
import subprocess

import pytest

from host import ROOT

MAKEFILE = """
all:
install: TO = $(DESTDIR)$(PREFIX)
install:
\tinstall -D -m 644 -t $(TO)/lib/systemd/system conf/pgbaton*.service conf/pgbaton*.timer
\tinstall -D -m 644 -t $(TO)/share/doc/pgbaton LICENSE README.md
"""
# What Debian 11 prints. That version cannot read our mkdocs.yml.
OLD_MKDOCS = """#!/bin/sh
[ "$1" = --version ] || exit 1
echo 'mkdocs, version 1.1.2 from /usr/lib/python3/dist-packages/mkdocs (Python 3.9)'
"""
NEW_MKDOCS = """#!/bin/sh
[ "$1" = --version ] && exec echo 'mkdocs, version 1.10.0 from /usr/lib/python3 (Python 3.13)'
for site; do :; done
mkdir "$site" && echo '<p>The manual</p>' >"$site/index.html"
"""
AS_UBUNTU = """
mount -t tmpfs tmpfs /etc/dpkg/origins
echo 'Vendor: Debian' >/etc/dpkg/origins/debian
printf 'Vendor: Ubuntu\\nParent: Debian\\n' >/etc/dpkg/origins/ubuntu
ln -s ubuntu /etc/dpkg/origins/default
"""
SERVER = re.compile(r"postgresql-\d+")


def make_tree(tree):
    for folder in ("debian", "conf", "docs/site"):
        shutil.copytree(ROOT / folder, tree / folder)
    (tree / "base").mkdir()
    for file in (ROOT / "LICENSE", *ROOT.glob("*.md"), *ROOT.glob("base/revision.*"),
                 ROOT / "base/name.h"):
        shutil.copy(file, tree / file.relative_to(ROOT))
    (tree / "Makefile").write_text(MAKEFILE)
    return tree


def in_tree(tree, mkdocs, script):
    (tree / "mkdocs").write_text(mkdocs)
    (tree / "mkdocs").chmod(0o755)
    return subprocess.run(
        ["unshare", "--mount", "sh", "-ec", f"mount --bind mkdocs /usr/bin/mkdocs\n{script}"],
        cwd=tree, env={"PATH": os.environ["PATH"]}, text=True, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT)


def the_package(tree):
    [package] = tree.glob("build/deb/pgbaton_*.deb")
    return package


def dpkg_deb(*arguments):
    return subprocess.check_output(["dpkg-deb", *arguments], text=True)


@pytest.fixture(name="on_ubuntu", scope="module")
def build_as_on_ubuntu_22(tmp_path_factory):
    tree = make_tree(tmp_path_factory.mktemp("tree"))
    return tree, in_tree(tree, OLD_MKDOCS, f"{AS_UBUNTU}debian/build.sh")


def test_an_old_mkdocs_gives_a_package_without_the_site_and_the_build_says_so(on_ubuntu):
    tree, done = on_ubuntu
    assert re.search("no site, because .* MkDocs 1.4 .* has 1.1.2", done.stdout), done.stdout
    files = dpkg_deb("--contents", the_package(tree))
    assert "/README.md" in files and "/html/" not in files


def test_the_build_passes_lintian_with_its_profile_for_ubuntu(on_ubuntu):
    _, done = on_ubuntu
    assert done.returncode == 0 and not re.search("^E: ", done.stdout, re.M), done.stdout


def test_the_site_alone_names_the_mkdocs_that_it_needs(tmp_path):
    done = in_tree(make_tree(tmp_path), OLD_MKDOCS, "docs/site/build.sh out")
    assert done.returncode == 1 and "needs MkDocs 1.4 or later" in done.stdout


@pytest.mark.rotates
@pytest.mark.parametrize("vendor", ["", AS_UBUNTU], ids=["debian", "ubuntu"])
def test_a_warning_of_lintian_fails_the_build_only_on_debian(tmp_path, vendor):
    tree = make_tree(tmp_path)
    (tree / "debian/pgbaton.lintian-overrides").write_text("")
    done = in_tree(tree, NEW_MKDOCS, f"{vendor}debian/build.sh")
    assert "W: pgbaton: maintainer-script-calls-systemctl" in done.stdout, done.stdout
    assert (done.returncode == 0) == (vendor == AS_UBUNTU), done.stdout
    assert "/html/index.html" in dpkg_deb("--contents", the_package(tree))
    assert "no site" not in done.stdout


@pytest.mark.rotates
def test_a_site_that_fails_with_a_good_mkdocs_fails_the_build(tmp_path):
    tree = make_tree(tmp_path)
    done = in_tree(tree, NEW_MKDOCS + "echo a dead link; exit 1", "debian/build.sh")
    assert done.returncode != 0 and "a dead link" in done.stdout
    assert not list(tree.glob("build/deb/*.deb"))


def test_the_scripts_of_the_package_use_no_option_that_systemd_249_lacks():
    assert not any("--kill-whom" in path.read_text() for path in ROOT.glob("debian/pgbaton.p*"))


# --- What apt brings along. ---

def stanza(name, version, relations=""):
    return f"Package: {name}\nVersion: {version}\nArchitecture: all\n{relations}"


def wishes_of(name):
    """What this machine's package of that name wants of PostgreSQL."""
    lines = ""
    for field in ("Depends", "Recommends"):
        wishes = subprocess.check_output(["dpkg-query", "-Wf", f"${{{field}}}", name], text=True)
        if ours := [wish for wish in wishes.split(", ") if "postgresql" in wish]:
            lines += f"{field}: {', '.join(ours)}\n"
    return lines


def brought(folder, package, newest, installed, *more):
    """The packages that apt would install with ours, from an archive with many major versions."""
    archive = {f"postgresql-{major}": f"{major}.1" for major in range(12, newest + 1)}
    archive = {name: stanza(name, version) for name, version in archive.items()}
    archive |= {name: stanza(name, 1, wishes_of(name)) for name in ("pgbackrest", "pgbouncer")}
    archive["postgresql"] = stanza("postgresql", newest, f"Depends: postgresql-{newest}\n")
    archive["postgresql-common"] = stanza("postgresql-common", 999)
    archive["pgbaton"] = stanza("pgbaton", 1, dpkg_deb("--field", package, "Depends", "Recommends"))
    known = archive | {"old pgbaton": stanza(
        "pgbaton", 0, "Depends: postgresql-common\nRecommends: pgbackrest, postgresql (>= 13)\n")}
    (folder / "Packages").write_text(
        "".join(f"{each}Filename: none.deb\nSize: 1\n\n" for each in archive.values()))
    (folder / "status").write_text(
        "".join(f"{known[name]}Status: install ok installed\n\n" for name in installed))
    (folder / "settings").write_text(
        f'Dir "{folder}"; Dir::State::status "{folder}/status"; Dir::Cache "";\n')
    said = subprocess.check_output(
        ["apt-get", "--simulate", f"--with-source={folder}/Packages", "install", "pgbaton", *more],
        env=os.environ | {"APT_CONFIG": str(folder / "settings")}, text=True)
    return set(re.findall(r"^Inst (\S+)", said, re.M))


@pytest.mark.parametrize("newest, installed, more, servers", [
    (18, [], [], ["postgresql-18"]),
    (18, ["postgresql-15"], [], []),
    (18, ["postgresql-13"], ["pgbouncer"], []),
    (23, ["postgresql-22"], [], []),
    (18, [], ["postgresql-16"], ["postgresql-16"]),
    (18, ["postgresql-12"], [], ["postgresql-18"]),
], ids=["none", "15", "with-pgbouncer", "future", "in-one-command", "too-old"])
def test_apt_brings_a_server_only_to_a_machine_that_has_none(
        on_ubuntu, tmp_path, newest, installed, more, servers):
    new = brought(tmp_path, the_package(on_ubuntu[0]), newest, installed, *more)
    assert {"pgbaton", "pgbackrest"} <= new
    assert list(filter(SERVER.fullmatch, new)) == servers


def test_an_upgrade_brings_no_server_to_a_witness(on_ubuntu, tmp_path):
    installed = ["old pgbaton", "postgresql-common"]
    assert brought(tmp_path, the_package(on_ubuntu[0]), 18, installed) == {"pgbaton"}
