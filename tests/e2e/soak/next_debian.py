"""The quick start on Debian 12, and then docs/debian-upgrade.md; see `make e2e-next-debian`.

The application of life_debian.py is the judge. PACKAGE and NEXT_PACKAGE save the two builds.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess

import debian_root
import manual
from debian_site import Site, at_once, eventually, line_of, say
from life_debian import Life

PAGE = "debian-upgrade"
LOCALE = "en_US.UTF-8"


def fetch_debian_13(site, package):
    """What apt would download for that page, because the machines are offline."""
    folder = site.folder / "next"
    for part in ("lists/partial", "archives/partial"):
        (folder / part).mkdir(parents=True)
    sources = site.path("n1", "/etc/apt/sources.list").read_text()
    (folder / "sources.list").write_text(sources.replace("bookworm", "trixie"))
    for state in ("/var/lib/dpkg/status", "/var/lib/apt/extended_states"):
        shutil.copy(site.path("n1", state), folder)
    places = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "none", "State": "",
              "State::status": "status", "Cache": ""}
    apt = ["apt-get", "--yes", "-oAPT::Sandbox::User=root", "-oAPT::Install-Recommends=true",
           *(f"-oDir::{key}={folder}/{name}" for key, name in places.items())]
    for words in (["update", "--error-on=any"], ["--download-only", "full-upgrade"],
                  ["--download-only", "install", os.path.abspath(package)]):
        subprocess.run([*apt, *words], check=True, stdout=subprocess.DEVNULL, timeout=900)
    return folder


def upgrade_the_system(life, name, downloads, package):
    site = life.site
    shutil.copy(package, site.path(name, "/" + line_of(PAGE, "apt install").split()[-1]))
    for line in map(manual.here, manual.lines(manual.section(PAGE, "Upgrade the replicas"))):
        if line == "apt update":
            shutil.copytree(downloads / "lists", site.path(name, "/var/lib/apt/lists"),
                            dirs_exist_ok=True)
            for file in downloads.glob("archives/*.deb"):
                shutil.copy(file, site.path(name, "/var/cache/apt/archives"))
        elif line == "reboot":
            site.reboot(name)
        else:
            site.type(name, line)
    site.type(name, "apt-get autoremove --yes")
    assert site.path(name, "/etc/debian_version").read_text().startswith("13.")
    site.primary()
    life.application.assert_served()


def rebuild_the_indexes(site):
    """Returns the databases that `check` has named. It names one at a time."""
    primary, named = site.primary(), []
    statements, _ = manual.blocks(manual.page(PAGE), "sql")

    def find_database():
        lines = json.loads(site.machines[primary].run("pgbatonctl", "check", "-f", "json", ok=None))
        texts = [str(line) for line in lines if line.get("Code") == "collation_changed"]
        return re.search(r'database "(\w+)"', texts[0])[1] if texts else None

    def is_no_longer_named():
        assert find_database() not in named

    while database := find_database():
        named.append(database)
        for statement in statements.replace("app", database).splitlines():
            say(f"    {database}=# {statement}")
            site.sql(primary, statement, database)
        eventually(is_no_longer_named)
    return named


def rebuild_for_the_collation_of_a_column(site, database):
    """PostgreSQL's own warning is the judge. It comes when a session first compares text."""
    primary = site.primary()
    _, query = manual.blocks(manual.page(PAGE), "sql")

    def warns():
        comparison = "SELECT name < upper(name) FROM names"
        return "version mismatch" in site.type(
            primary, f"cd /; runuser -u postgres -- psql -Xc '{comparison}' {database}")

    assert warns()
    [statement] = site.sql(primary, query, database).splitlines()
    site.sql(primary, f"REINDEX DATABASE {database}", database)
    site.sql(primary, statement, database)
    assert not warns() and not site.sql(primary, query, database)


def change_the_major_version(life):
    site, primary = life.site, life.site.primary()
    at_once(lambda name: site.type(name, line_of("major-upgrade", "--check").replace("18", "17")))
    site.invite(primary, "pgbatonctl upgrade --to 17")
    site.debian = debian_root.VERSIONS["13"]
    site.primary()
    life.application.assert_served()
    assert life.application.ask("SHOW server_version")[0][0].startswith("17.")


def find_package(site, variable, version):
    return pathlib.Path(os.environ.get(variable)
                        or debian_root.build_package(version, site.folder / f"builder-{version}"))


def test_the_cluster_serves_while_its_nodes_go_from_debian_12_to_13():
    with contextlib.closing(Site("12")) as site:
        life, package = Life(site), find_package(site, "NEXT_PACKAGE", "13")
        life.install(find_package(site, "PACKAGE", "12"))
        at_once(lambda name: site.type(name, f"echo {LOCALE} UTF-8 >>/etc/locale.gen; locale-gen"))
        life.follow_the_quick_start()
        life.add_the_poolers()
        old, downloads = site.primary(), fetch_debian_13(site, package)
        site.sql(old, f"CREATE DATABASE words TEMPLATE template0 LOCALE '{LOCALE}'")
        site.sql(old, "CREATE DATABASE plain TEMPLATE template0 LOCALE 'C.UTF-8'")
        site.sql(old, f"CREATE COLLATION english (LOCALE = '{LOCALE}');"
                      "CREATE TABLE names (name text COLLATE english PRIMARY KEY);"
                      "INSERT INTO names VALUES ('b'), ('A')", "plain")
        with life.application.running():
            for name in site.others(old):
                upgrade_the_system(life, name, downloads, package)
            assert "c_libraries_differ" in site.type(old, "pgbatonctl list")
            site.type(old, line_of(PAGE, "switchover"))
            life.application.assert_served()
            assert "words" in rebuild_the_indexes(site)
            rebuild_for_the_collation_of_a_column(site, "plain")
            upgrade_the_system(life, old, downloads, package)
            life.change_the_primary(["power cut"])
            site.type(site.primary(), "pgbatonctl backup test")
            change_the_major_version(life)
            life.change_the_primary(["switchover"])
            eventually(life.assert_calm)
