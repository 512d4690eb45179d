"""Real drivers verify the shipped cluster, with the strings of the manual and of `dsn`."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

import manual
import net
from lab import PASSWORD, PATIENCE, POSTGRES_PROGRAMS, USER, Lab

pytestmark = pytest.mark.long

QUERY = "SELECT 'encrypted' FROM pg_stat_ssl WHERE ssl AND pid = pg_backend_pid()"
NODE = """const client = new (require("pg").Client)(process.argv[1]);
client.connect().then(() => client.query({text: process.argv[2], rowMode: "array"}))
  .then(result => { console.log(result.rows[0][0]); return client.end(); });"""
COMMANDS = {
    "libpq": lambda string: [str(POSTGRES_PROGRAMS / "psql"), "-XAt", string],
    "jdbc": lambda string: ["java", "-cp", "/usr/share/java/postgresql.jar",
                            str(pathlib.Path(__file__).with_name("Ask.java")), string, USER,
                            PASSWORD],
    "node": lambda string: ["node", "-e", NODE, string, QUERY],
}


@pytest.fixture(name="whole_lab", scope="module")
def shipped_lab():
    with Lab() as lab:
        yield lab


@pytest.mark.parametrize("driver", COMMANDS)
def test_a_driver_verifies_the_cluster(lab, driver, tmp_path):
    def ask(string):
        return lab.net.popen(
            "client", COMMANDS[driver](string), cwd=tmp_path, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, env=os.environ | {"PGUSER": USER, "PGPASSWORD": PASSWORD},
        ).communicate(f"{QUERY}\n", timeout=PATIENCE)[0].strip()

    if driver == "node":
        if not shutil.which("npm"):
            pytest.skip("node-postgres needs npm")
        net.run("npm", "install", "--ignore-scripts", "--prefix", str(tmp_path), "pg")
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
