"""What a new cluster stores although its settings do not ask for it."""

import json
import pathlib
import shutil
import subprocess

import pytest

from empty_machine import empty_machines
from host import POSTGRES_PROGRAMS
from lab import AlwaysBareLab

OF_SETUP = {"synchronous_mode": "quorum", "strict_reads": True}
STORED = OF_SETUP | {"self_signed_tls": True}


def make_minimal(lab, **bootstrap):
    """The section `bootstrap` only admits the nodes and the client."""
    for node in lab.all_nodes():
        settings = node.read_settings()
        settings["bootstrap"] = {"pg_hba": settings["bootstrap"]["pg_hba"], **bootstrap}
        node.write_settings(settings)


def config_of(lab):
    return lab.rest(lab.wait_for_primary(), "/config")[1]


def test_a_minimal_file_commits_alone_and_is_protected_once_it_has_a_replica():
    with AlwaysBareLab(names=("n1",), outsiders=("n2",)) as lab:
        make_minimal(lab, dcs={"ttl": 10})
        lab.start()
        assert config_of(lab) == STORED | {"ttl": 10}
        assert lab.state("n1")["config_version"] == 1  # `state load` accepts no later one.
        lab.sql("n1", "CREATE TABLE alone ()")
        lab.wait_for(lambda: "sync" not in lab.ctl("list").stdout, "no warning of a lone primary")
        assert "no_synchronous_replica" not in lab.members()["n1"]
        lab.admit("n2")
        lab.start()
        lab.wait_until_synchronous()
        assert "n2" in lab.sql("n1", "SHOW synchronous_standby_names")[0][0]
        assert "of another node" not in lab.node("n2").log.read_text()


def test_a_file_without_dcs_and_a_witness_store_the_same():
    with AlwaysBareLab() as lab:
        make_minimal(lab)
        lab.node("n1").make_witness()
        lab.start()
        assert config_of(lab) == STORED


def test_a_cluster_that_forms_over_existing_data_keeps_its_configuration():
    def form_again(expected):
        copy = node.data / "patroni.dynamic.json"
        lab.wait_for(lambda: copy.exists() and json.loads(copy.read_text()) == expected, "a copy")
        lab.stop_daemon("n1")
        shutil.rmtree(node.raft)
        node.raft.mkdir()
        lab.start()
        assert config_of(lab) == expected

    with AlwaysBareLab(names=("n1",)) as lab:
        node = lab.node("n1")
        make_minimal(lab, dcs={"ttl": 10})
        lab.start()
        form_again(STORED | {"ttl": 10})
        lab.patch_config(dict.fromkeys(STORED))  # A cluster of an earlier release lacks them.
        form_again({"ttl": 10})
        backups = {"ttl": 10, "auto_backup": {"keep": 3}}
        lab.patch_config(backups)
        form_again(backups)

        # The data of another cluster make a new one, which must not take that one's repository.
        lab.stop_daemon("n1")
        members = node.data / "pgbaton.record.members"
        members.write_text(members.read_text().replace(node.address, "192.0.2.1"))
        shutil.rmtree(node.raft)
        node.raft.mkdir()
        lab.start()
        assert config_of(lab) == STORED | {"ttl": 10}
        assert json.loads((node.raft / "unused.dynamic.json").read_text()) == backups


# It has the options of version 18, on top of any version.
INITDB_18 = """#!/bin/sh
[ "$1" = --version ] && exec echo "initdb (PostgreSQL) 18.0"
case "$*" in *--no-data-checksums*) ;; *) set -- "$@" --data-checksums ;; esac
for word; do
    shift
    [ "$word" = --no-data-checksums ] && ! {program} --help | grep -q -e "$word" ||
        set -- "$@" "$word"
done
exec {program} "$@"
"""


@pytest.mark.parametrize("options, variables, is_18, encoding, checksums", [
    (None, {}, False, "UTF8", "on"),
    (["no-data-checksums"], {"LANG": "xx_XX.ISO-8859-1"}, False, "UTF8", "off"),
    ({"encoding": "SQL_ASCII", "data-checksums": False}, {}, True, "SQL_ASCII", "off"),
    ([{"locale": "latin"}], {}, False, "LATIN1", "on"),
])
def test_initdb_uses_utf8_and_checksums_unless_the_file_says_otherwise(
        options, variables, is_18, encoding, checksums):
    with AlwaysBareLab(names=("n1",)) as lab:
        node = lab.node("n1")
        make_minimal(lab, **{"initdb": options} if options else {})
        if encoding == "LATIN1":
            if not pathlib.Path("/usr/share/i18n/locales/de_DE").exists():
                pytest.skip("needs the package locales")
            subprocess.run(["localedef", "-i", "de_DE", "-f", "ISO-8859-1", node.home / "latin"],
                           check=True)
            variables = {"LOCPATH": str(node.home)}
        if is_18:
            script = node.home / "initdb"
            script.write_text(INITDB_18.format(program=POSTGRES_PROGRAMS / "initdb"))
            script.chmod(0o755)
            node.change_settings({"postgresql": {"bin_name": {"initdb": str(script)}}})
        lab.environment = lab.environment | {"LANG": "", "LC_ALL": "", "LC_CTYPE": ""} | variables
        lab.start()
        lab.wait_for_primary()
        assert lab.sql("n1", "SHOW server_encoding") == [(encoding,)]
        assert lab.sql("n1", "SHOW data_checksums") == [(checksums,)]


def test_setup_of_one_node_is_synchronous_and_keeps_the_long_ttl():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        status, said = machines["n1"].run("pgbatonctl", "setup", "n1=10.77.0.1")
        assert status == 0, said
        dcs = machines["n1"].settings()["bootstrap"]["dcs"]
        assert dcs.items() >= (OF_SETUP | {"ttl": 10}).items() and "self_signed_tls" not in dcs
