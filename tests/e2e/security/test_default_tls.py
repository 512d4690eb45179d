"""TLS in a cluster from a minimal file, and certificates that PostgreSQL cannot load."""

import json
import ssl
import subprocess

import pytest

from empty_machine import empty_machines
from host import POSTGRES_PROGRAMS, own_by_postgres
from lab import AlwaysBareLab, dsn

STREAMS = "SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"
SESSION = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"

# It refuses `ssl = on` as PostgreSQL does, on its command line or in the file of self_signed_tls.
WITHOUT_SSL = """#!/bin/sh
for word; do [ "$before" = -D ] && conf=$word/postgresql.conf; before=$word; done
if echo "$*" | grep -q -e --ssl=on || grep -qs self-signed "$conf"; then
    echo 'FATAL:  SSL is not supported by this build' >&2
    exit 1
fi
exec {program} "$@"
"""


def make_minimal(lab):
    for node in lab.all_nodes():
        settings = node.read_settings()
        settings["bootstrap"] = {"pg_hba": settings["bootstrap"]["pg_hba"], "dcs": {"ttl": 10}}
        node.write_settings(settings)


def make_pair(folder, name):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=db", "-days", "90",
                    "-keyout", f"{name}.key", "-out", f"{name}.crt"],
                   cwd=folder, check=True, capture_output=True)
    own_by_postgres(folder / f"{name}.key")
    return folder / f"{name}.crt", folder / f"{name}.key"


def write_program(path):
    path.write_text(WITHOUT_SSL.format(program=POSTGRES_PROGRAMS / "postgres"))
    path.chmod(0o755)


def reload(lab, name):
    return lab.ctl("reload", "demo", name, "--force", check=False)


def warns(lab, code="tls_files_refused"):
    return code in json.dumps(lab.rest("n1", "/cluster")[1]["findings"])


class TestAMinimalFile:
    @pytest.fixture(name="lab", scope="class")
    def minimal_lab(self):
        with AlwaysBareLab(names=("n1", "n2", "n3")) as lab:
            make_minimal(lab)
            lab.node("n3").make_witness()
            lab.start()
            for name in "n1", "n2":
                lab.wait_for(lambda name=name: lab.try_sql(name, "SELECT 1"), name)
            lab.wait_for_primary()
            yield lab

    @pytest.fixture(name="replica")
    def the_replica(self, lab):
        return lab.node("n2" if lab.wait_for_primary() == "n1" else "n1")

    def test_it_encrypts_and_no_data_directory_has_a_key(self, lab):
        primary = lab.node(lab.wait_for_primary())
        lab.wait_for(lambda: lab.sql(primary.name, STREAMS) == [(True,)], "an encrypted stream")
        for mode, is_encrypted in ("prefer", True), ("disable", False):
            assert lab.sql(f"{dsn(primary.address)} sslmode={mode}", SESSION) == [(is_encrypted,)]
        keys = [(lab.node(name).home / "data.self-signed.pem") for name in ("n1", "n2")]
        assert keys[0].read_text() != keys[1].read_text()
        assert {key.stat().st_mode & 0o777 for key in keys} == {0o600}
        search = subprocess.run(["grep", "-rls", "--exclude-dir=base", "--exclude-dir=pg_wal",
                                 "PRIVATE KEY", primary.data], capture_output=True)
        assert not search.stdout

    def test_a_damaged_file_is_replaced_and_what_the_user_writes_wins(self, lab, replica):
        def shows(name, value):
            assert reload(lab, replica.name).returncode == 0
            lab.wait_for(lambda: lab.sql(replica.name, f"SHOW {name}") == [(value,)], name)

        pem, base = replica.home / "data.self-signed.pem", replica.data / "postgresql.base.conf"
        before = base.read_text()
        pem.write_text("damaged")
        base.write_text(f"{before}ssl = off\n")
        shows("ssl", "off")
        assert "PRIVATE KEY" in pem.read_text()
        base.write_text(before)
        files = make_pair(replica.data, "server")
        shows("ssl_cert_file", "server.crt")
        for file in files:
            file.unlink()
        shows("ssl_cert_file", str(pem))
        assert lab.sql(replica.name, SESSION) == [(True,)]


def test_tls_enable_replaces_a_self_signed_certificate():
    with AlwaysBareLab(names=("n1",)) as lab:
        make_minimal(lab)
        own_by_postgres(lab.node("n1").raft)
        lab.start()
        assert lab.sql(lab.wait_for_primary(), SESSION) == [(True,)]
        lab.ctl("tls", "enable", on="n1")
        assert lab.sql("n1", "SHOW ssl_cert_file") == [(f"{lab.node('n1').raft}/tls-node.pem",)]


def test_a_broken_renewal_is_reported_and_no_fallback_gives_up_tls():
    def fails_and_names(file):
        done = reload(lab, "n1")
        assert done.returncode == 1 and str(file) in done.stdout + done.stderr, done

    def starts():
        return node.log.read_text().count("PostgreSQL exited during startup")

    with AlwaysBareLab(names=("n1",), dcs={"ttl": 10}) as lab:
        node = lab.node("n1")
        certificate, key = make_pair(node.home, "node")
        good, other = key.read_text(), make_pair(node.home, "other")[1].read_text()
        lab.start()
        lab.wait_for_primary()
        # So the last start, to which the daemon may fall back, had no TLS.
        node.change_settings({"postgresql": {"parameters": {
            "ssl": "on", "ssl_cert_file": str(certificate), "ssl_key_file": str(key)}}})
        assert reload(lab, "n1").returncode == 0
        lab.wait_for(lambda: lab.sql("n1", SESSION) == [(True,)], "TLS")

        key.write_text(other)
        fails_and_names(key)
        fails_and_names(key)
        lab.wait_for(lambda: "will not start again" in lab.ctl("list").stdout, "the warning")
        assert lab.sql("n1", SESSION) == [(True,)]

        lab.kill_postmaster("n1")
        lab.wait_for(lambda: starts() >= 2 or lab.try_sql("n1", "SHOW ssl"), "two starts")
        assert lab.try_sql("n1", "SHOW ssl") is None
        key.write_text(good)
        lab.wait_for(lambda: lab.try_sql("n1", "SHOW ssl"), "the server")
        assert lab.sql("n1", SESSION) == [(True,)]
        lab.wait_for(lambda: not warns(lab), "the end of the warning")

        certificate.write_text("damaged")
        lab.wait_for(lambda: warns(lab), "a warning without a reload")


def test_a_broken_key_of_alter_system_or_of_the_api_is_reported():
    with AlwaysBareLab(names=("n1",), dcs={"ttl": 10}) as lab:
        node = lab.node("n1")
        certificate, key = make_pair(node.home, "node")
        node.change_settings({"restapi": {"certfile": str(certificate), "keyfile": str(key)},
                              "ctl": {"insecure": True}})
        lab.tls = ssl._create_unverified_context()
        lab.start()
        lab.wait_for(lambda: lab.try_sql("n1", "SELECT 1"), "the server")
        for name, value in ("ssl_cert_file", certificate), ("ssl_key_file", key), ("ssl", "on"):
            lab.sql("n1", f"ALTER SYSTEM SET {name} = '{value}'")
        assert reload(lab, "n1").returncode == 0
        lab.wait_for(lambda: lab.sql("n1", SESSION) == [(True,)], "TLS")
        key.write_text("damaged")
        done = reload(lab, "n1")
        assert done.returncode == 1 and str(key) in done.stdout, done
        lab.wait_for(lambda: warns(lab, "reload_failed"), "the warning for the API")
        lab.wait_for(lambda: warns(lab), "the warning for PostgreSQL")


def test_a_postgresql_without_ssl_starts_all_the_same():
    with AlwaysBareLab(names=("n1",)) as lab:
        node = lab.node("n1")
        make_minimal(lab)
        write_program(node.home / "postgres")
        node.change_settings({"postgresql": {"bin_name": {"postgres": f"{node.home}/postgres"}}})
        lab.start()
        assert lab.sql(lab.wait_for_primary(), "SHOW ssl") == [("off",)]
        assert "was built without SSL" in node.log.read_text()


def test_setup_makes_no_authority_for_a_postgresql_without_ssl():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        machine = machines["n1"]
        folder = machine.root / "var/lib/bin"
        folder.mkdir()
        for program in POSTGRES_PROGRAMS.iterdir():
            if program.name != "postgres":
                (folder / program.name).symlink_to(program)
        write_program(folder / "postgres")
        setup = ("pgbatonctl", "setup", "n1=10.77.0.1", "--bin-dir", "/var/lib/bin")
        status, said = machine.run(*setup, "--tls")
        assert status == 1 and "was built without SSL" in said, said
        status, said = machine.run(*setup)
        assert status == 0 and "are not encrypted" in said, said
        assert "tls" not in machine.settings()
