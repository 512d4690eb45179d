"""Real drivers verify the shipped cluster, with the strings of the manual and of `dsn`."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess

import pytest

import manual
import net
import pooler
from lab import PASSWORD, PATIENCE, POSTGRES_PROGRAMS, USER, Lab
from switchover import switch_over

pytestmark = pytest.mark.rotates

QUERY = "SELECT 'encrypted' FROM pg_stat_ssl WHERE ssl AND pid = pg_backend_pid()"
NODE = """const client = new (require("pg").Client)(process.argv[1]);
client.connect().then(() => client.query({text: process.argv[2], rowMode: "array"}))
  .then(result => { console.log(result.rows[0][0]); return client.end(); });"""
COMMANDS = {
    "libpq": lambda string, _: [str(POSTGRES_PROGRAMS / "psql"), "-XAt", string],
    "jdbc": lambda string, _: ["java", "-cp", "/usr/share/java/postgresql.jar",
                               str(pathlib.Path(__file__).with_name("Ask.java")), string, USER,
                               PASSWORD],
    "node": lambda string, query: ["node", "-e", NODE, string, query],
}


@pytest.fixture(name="whole_lab", scope="module")
def shipped_lab():
    with Lab() as lab:
        pooler.lead_clients(lab)
        yield lab


@contextlib.contextmanager
def pgbouncers_with_tls(lab):
    """As with the file of `setup --tls --pgbouncer`, they take only encrypted connections."""
    with contextlib.ExitStack() as stack:
        for name, node in lab.nodes.items():
            lab.wait_for(pooler.databases_file(node).exists, f"the databases on {name}")
            stack.enter_context(pooler.pgbouncer(
                lab, name, node.home, f"%include {pooler.databases_file(node)}",
                "ignore_startup_parameters = extra_float_digits\nclient_tls_sslmode = require\n"
                f"client_tls_ca_file = {lab.authority_file}\n"
                f"client_tls_cert_file = {node.raft}/tls-node.pem\n"
                f"client_tls_key_file = {node.raft}/tls-node.pem\n"))
        yield


def asker(lab, driver, folder):
    def ask(string, query=QUERY):
        return lab.net.popen(
            "client", COMMANDS[driver](string, query), cwd=folder, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, env=os.environ | {"PGUSER": USER, "PGPASSWORD": PASSWORD},
        ).communicate(f"{query}\n", timeout=PATIENCE)[0].strip()

    if driver == "node":
        if not shutil.which("npm"):
            pytest.skip("node-postgres needs npm")
        net.run("npm", "install", "--ignore-scripts", "--prefix", str(folder), "pg")
    return ask


@pytest.mark.parametrize("driver", COMMANDS)
def test_a_driver_verifies_the_cluster(lab, driver, tmp_path):
    ask = asker(lab, driver, tmp_path)
    authority = shutil.copy(lab.authority_file, tmp_path / "it's a ca.crt")
    row = re.search(rf"(?im)^\| {driver}\S* \| `(.+)` \|$", manual.page("clients"))[1]
    strings = [manual.here(row).replace("/etc/ha/ca.crt", str(lab.authority_file))]
    for more in [[]] if driver == "node" else [[], ["--all", "--role", "replica"], ["--all"]]:
        strings.append(lab.ctl("dsn", "--driver", driver, "--sslrootcert", str(authority),
                               *more).stdout.strip())
    assert [ask(string) for string in strings] == ["encrypted"] * len(strings)
    net.run("openssl", "req", "-x509", "-nodes", "-subj", "/CN=other", "-keyout",
            str(tmp_path / "key"), "-out", str(authority))
    assert ask(strings[-1]) != "encrypted"


@pytest.mark.parametrize("driver", COMMANDS)
def test_a_string_for_an_application_still_writes_after_a_switchover(lab, driver, tmp_path):
    write = "SELECT 'written' WHERE pg_current_xact_id() IS NOT NULL"
    ask = asker(lab, driver, tmp_path)
    authority = shutil.copy(lab.authority_file, tmp_path / "it's a ca.crt")
    lab.wait_for(lambda: "vip" in lab.members()[lab.wait_for_primary()], "the floating address")
    with pgbouncers_with_tls(lab):
        strings = [lab.ctl("dsn", "--driver", driver, "--via", via, *more, on="n1").stdout.strip()
                   for more in ([], ["--sslrootcert", str(authority)])
                   for via in ("vip", "pgbouncer")]
        assert [f":{pooler.PORT}" in each or f"port={pooler.PORT}" in each
                for each in strings] == [False, True] * 2
        assert [ask(string, write) for string in strings] == ["written"] * 4
        switch_over(lab)
        for string in strings:
            lab.wait_for(lambda string=string: ask(string, write) == "written", string)
        net.run("openssl", "req", "-x509", "-nodes", "-subj", "/CN=other", "-keyout",
                str(tmp_path / "key"), "-out", str(authority))
        assert [ask(string, write) == "written" for string in strings] == [True, True, False, False]
