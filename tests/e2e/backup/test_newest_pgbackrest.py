"""What the newest pgBackRest refuses by default, and Debian 12's does not."""

import fcntl
import os
import subprocess

import pytest

from damage_helpers import back_up_fully, fulls, hurried
from host import own_by_postgres
from lab import ROOT, Lab
from restore_exact_helpers import await_backup, copy_of, start_story
from restore_helpers import write
from windows import promise, warnings

pytestmark = pytest.mark.rotates


@pytest.fixture(name="lab", scope="module")
def node_with_a_damaged_page_in_each_backup():
    with pytest.MonkeyPatch.context() as patch:
        folder = subprocess.check_output([ROOT / "tests/get-program.sh", "pgbackrest"])
        patch.setenv("PATH", folder.decode().strip(), prepend=os.pathsep)
        with Lab(("n1",), dcs={"ttl": 10, "auto_backup": {"keep_days": 0}}) as lab:
            start_story(lab)
            lab.wait_for(lambda: "verified" in promise(lab), "the first verification")
            [sound] = fulls(lab)
            lab.sql(None, "CREATE TABLE cold WITH (autovacuum_enabled = off) AS SELECT 42 AS n")
            [(file,)] = lab.sql(None, "SELECT pg_relation_filepath('cold')")
            lab.sql(None, "CHECKPOINT")
            with (lab.nodes["n1"].data / file).open("r+b") as table:
                table.seek(5000)
                table.write(b"damage")
            back_up_fully(lab)
            expiry = ("pgbackrest", "expire", f"--set={sound}")
            lab.wait_for(lambda: lab.ctl(*expiry, on="n1", check=False).returncode == 0, "expiry")
            await_backup(lab)
            yield lab


def test_a_backup_with_a_damaged_page_is_restored_with_a_warning(lab):
    said, rows = copy_of(lab, write(lab, 1))
    assert rows == [1] and "damaged pages" in said


def test_a_restore_does_not_wait_for_another_one_on_this_machine(lab):
    with (lab.nodes["n1"].home / "demo-restore-1.lock").open("w") as lock:
        own_by_postgres(lab.nodes["n1"].home / "demo-restore-1.lock")
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert 2 in copy_of(lab, write(lab, 2))[1]


def test_backups_expire_although_each_has_a_damaged_page(lab):
    [first] = fulls(lab)
    lab.patch_config({"auto_backup": {"keep": 1, "full_every": 0}})
    with hurried(lab):
        lab.wait_for(lambda: first not in fulls(lab) or "backup_fails" in warnings(lab), "expiry")
    assert first not in fulls(lab)
