"""The quick start with an encrypted repository on S3. The tests are one story."""

import json

import pytest

import shipped
from lab import POSTGRES_PROGRAMS
from quick_start import QuickStartLab
from repository import AS_POSTGRES, skip_unless_it_knows_postgresql, version
from s3 import S3

pytestmark = pytest.mark.rotates

OF_THE_FILE = ("--backup", "pgbackrest.conf")
COPY = "/var/lib/postgresql/copy"


@pytest.fixture(name="lab", scope="module")
def machines_with_a_bucket():
    skip_unless_it_knows_postgresql()
    with QuickStartLab(outsiders=["store"]) as lab:
        lab.s3 = S3(lab.net, "store", lab.node("store").address, lab.dir / "s3")
        yield lab


@pytest.fixture(autouse=True)
def right_options(lab):
    for node in lab.nodes.values():
        lab.s3.configure(node.machine)


def info(lab, name=None):
    return json.loads(lab.ctl("pgbackrest", "info", "--output=json", on=name).stdout)[0]


def as_postgres(machine, program, *words):
    status, said = machine.run(*AS_POSTGRES, str(POSTGRES_PROGRAMS / program), *words)
    assert status == 0, said
    return said


@pytest.mark.parametrize("options, place, words", [
    ({"s3_key": "reader"}, OF_THE_FILE, "cannot write to the repository"),
    ({"s3_key_secret": "wrong"}, OF_THE_FILE, "403"),
    ({}, (), "specify the word pgbackrest.conf"),
    ({"host": "localhost"}, OF_THE_FILE, "install version 2.55"),
])
def test_a_repository_that_would_not_work_is_refused_first(lab, options, place, words):
    if "host" in options and int(version("pgbackrest", "version")[1].split(".")[1]) >= 55:
        pytest.skip("this pgBackRest makes backups for a repository host")
    node = lab.node("n1")
    lab.s3.configure(node.machine, **options)
    status, said = node.machine.run(*shipped.setup_command(), *place)
    assert status == 1 and words in said and not node.settings_file.exists(), said


def test_a_new_cluster_makes_an_encrypted_backup(lab):
    lab.set_up(*OF_THE_FILE)
    section = lab.rest("n1", "/config")[1]["auto_backup"]
    assert "directory" not in section and section["keep"] == 2
    lab.wait_for(lambda: "You can restore to any time from" in lab.ctl("list").stdout,
                 "the first backup")
    assert info(lab)["cipher"] == "aes-256-cbc"
    assert b"db-system-id" not in lab.s3.request("/ha/backup/demo/backup.info")
    assert "Success" in lab.ctl("backup", "verify", on=lab.primary()).stdout


def test_enable_proves_again_that_a_node_can_write(lab):
    name = lab.replicas()[0]
    assert "can write" in lab.ctl("backup", "enable", on=name).stdout
    lab.s3.configure(lab.node(name).machine, s3_key="reader")
    assert "cannot write" in lab.ctl("backup", "enable", on=name, check=False).stderr


def test_check_names_a_passphrase_without_a_cipher(lab):
    name = lab.replicas()[0]
    assert "not encrypted" not in lab.ctl("check", on=name, check=False).stdout
    lab.s3.configure(lab.node(name).machine, cipher_type=None)
    assert "not encrypted" in lab.ctl("check", on=name, check=False).stdout


def test_a_restore_across_a_failover_has_the_rows_of_its_moment(lab):
    lab.sql(None, "CREATE TABLE kept AS SELECT 1 AS id")
    old = lab.primary()
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    lab.node(old).machine.holder.wait()
    lab.node(old).machine.boot()
    lab.start(old)
    lab.wait_until_synchronous()
    lab.sql(None, "INSERT INTO kept VALUES (2)")
    [(moment,)] = lab.sql(None, "SELECT clock_timestamp()::text")
    lab.sql(None, "DELETE FROM kept")
    lab.ctl("restore", "--to", moment, "--force", on=new)
    assert lab.sql(None, "SELECT id FROM kept ORDER BY id") == [(1,), (2,)]
    said = lab.ctl("backup", "verify", on=lab.wait_for_primary()).stdout
    assert "to the end of the archive" in said and "After a gap" not in said


def test_a_dba_uses_pgbackrest_directly_even_while_the_cluster_is_down(lab):
    name = lab.wait_for_primary()
    machine = lab.node(name).machine
    lab.ctl("pgbackrest", "check", on=name)
    for each in [*lab.replicas(), name]:
        lab.stop_daemon(each)
    assert info(lab, name)["backup"]
    refused = lab.ctl("pgbackrest", "restore", "--delta", on=name, check=False)
    assert refused.returncode == 37 and "pg1-path" in refused.stdout + refused.stderr
    lab.ctl("pgbackrest", "restore", f"--pg1-path={COPY}", on=name)
    as_postgres(machine, "pg_ctl", "-D", COPY, "-l", f"{COPY}/copy.log", "start")
    assert as_postgres(machine, "psql", "-XAtc", "SHOW archive_mode") == "off\n"
