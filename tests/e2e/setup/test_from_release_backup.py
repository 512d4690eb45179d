"""`setup --from-backup` with what a release has put into an encrypted bucket from a large node."""

import json
import shutil

import pytest

import net
import release
import repository as repositories
import shipped
from empty_machine import empty_machines
from from_backup_helpers import COPY, ROWS, as_postgres, await_primary, config, refuse, sql
from s3 import S3
from tls_helpers import succeed
from waiting import wait_for

FROM_BUCKET = COPY.replace("/srv/backup", "pgbackrest.conf")
LOST = f"pgbatonctl setup new={net.SUBNET}2 --tls --from-backup pgbackrest.conf --lost --force"
BUFFERS_KB = "SELECT setting::int * 8 FROM pg_settings WHERE name = 'shared_buffers'"


def labels(machine):
    info = as_postgres(machine, "pgbackrest", "--stanza=ha", "--output=json", "info")
    [stanza] = json.loads(info)
    return {backup["label"] for backup in stanza["backup"]}


def write(machine, row):
    sql(machine, f"INSERT INTO t VALUES ({row})")
    data = machine.settings()["postgresql"]["data_dir"]
    as_postgres(machine, "pgbackrest", "--stanza=ha", f"--pg1-path={data}", "check")


def live_and_burn(old, programs):
    (old.root / "bin").mkdir()
    for name in ("pgbaton", "pgbaton-guard", "pgbatonctl"):
        shutil.copy(programs / name, old.root / "bin")
    old.env["PATH"] = f"{old.root}/bin:{old.env['PATH']}"
    (old.root / "meminfo").write_text(f"MemTotal: {8 * shipped.MEMORY_KB} kB\n")
    succeed(old, f"pgbatonctl setup old={net.SUBNET}1 --tls --tune")
    await_primary(old)
    assert int(sql(old, BUFFERS_KB)) > shipped.MEMORY_KB
    sql(old, "CREATE TABLE t AS SELECT 1 AS n", "CREATE ROLE app LOGIN PASSWORD 'app'")
    succeed(old, "pgbatonctl edit-config --force -s ttl=10 -p lock_timeout=9min")
    succeed(old, "pgbatonctl backup enable --restart")
    wait_for(lambda: labels(old), "first backup")
    write(old, 2)
    old.cut_power()


@pytest.mark.rotates
@pytest.mark.parametrize("older", release.WITH_BACKUPS, ids=str)
def test_a_smaller_machine_takes_the_bucket_over_and_a_reader_makes_a_copy(older):
    repositories.skip_unless_it_knows_postgresql()
    with empty_machines(["old", "new", "store", "s1"]) as machines:
        old, new, store, copy = machines.values()
        bucket = S3(store.net, "store", store.net.addresses["store"], store.root / "s3")
        for machine in (old, new, copy):
            shipped.prepare_machine(machine)
            bucket.configure(machine)
        live_and_burn(old, older.programs())
        before = labels(new)

        for options, reason in (({"cipher_pass": "wrong"}, "repo1-cipher-pass"),
                                ({"cipher_type": None}, "repo1-cipher-type"),
                                ({"s3_key_secret": "wrong"}, "403"),
                                ({"path": "/typo"}, "or any other stanza")):
            bucket.configure(new, **options)
            refuse(new, f"{LOST} --check", reason)
        bucket.configure(new, s3_key="reader")
        refuse(new, LOST, "cannot write to the repository")
        bucket.configure(new)
        refuse(new, f"{LOST} --cluster shop --check", "with --stanza: ha\n")

        succeed(new, LOST)
        await_primary(new)
        assert sql(new, ROWS) == "1,2" and config(new)["ttl"] == 10
        assert int(sql(new, BUFFERS_KB)) < shipped.MEMORY_KB
        assert sql(new, "SHOW lock_timeout",
                   login=f"host={net.SUBNET}2 user=app password=app dbname=postgres") == "9min"
        wait_for(lambda: new.run("pgbatonctl", "backup", "now")[0] == 0, "new backup")
        assert before < labels(new)
        write(new, 3)

        bucket.configure(copy, s3_key="reader")
        succeed(copy, f"{FROM_BUCKET} --check")
        succeed(copy, FROM_BUCKET)
        await_primary(copy)
        assert sql(copy, ROWS) == "1,2,3"
