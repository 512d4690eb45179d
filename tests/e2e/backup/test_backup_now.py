"""`backup now` builds on no backup that is known to be damaged, and says why it has failed."""

import fcntl
import os

import pytest

from lab import Lab
from restore_exact_helpers import await_backup, copy_of
from windows import promise, wait_for_calm, wait_for_warning

pytestmark = pytest.mark.rotates


def test_another_backup_that_has_the_lock_is_named_as_the_cause():
    with Lab(("n1",)) as lab:
        lab.recover()
        await_backup(lab)
        # Later versions of pgBackRest have a lock for each repository.
        locks = [lab.nodes["n1"].home / f"demo-backup{repo}.lock" for repo in ("", "-1")]

        def refusal():
            """pgBackRest removes its lock file, so the daemon's own work may undo a try."""
            with locks[0].open("a") as first, locks[1].open("a") as second:
                for lock in (first, second):
                    os.fchmod(lock.fileno(), 0o666)
                    fcntl.flock(lock, fcntl.LOCK_EX)
                return lab.ctl("backup", "now", on="n1", check=False).stderr

        said = lab.wait_for(refusal, "a refusal")
        assert "already working on this stanza" in said and "primary stopped" not in said


def test_a_damaged_full_backup_gets_no_differential_one():
    with Lab(("n1",)) as lab:
        lab.recover()
        lab.wait_for(lambda: "verified" in promise(lab), "the verification of the first backup")
        lab.patch_config({"pause": True})  # Otherwise the daemon would make the full backup.
        [first] = lab.repository.labels()
        os.truncate(lab.repository.path / "backup/demo" / first / "bundle/1", 0)
        assert lab.ctl("backup", "verify", on="n1", check=False).returncode == 1
        lab.wait_for(lambda: first in str(lab.repository.backups()[0]["annotation"]), "its note")
        lab.wait_for(lambda: not lab.ctl("backup", "now", on="n1", check=False).returncode,
                     "a backup")
        assert [one["type"] for one in lab.repository.backups()] == ["full", "full"]
        lab.ctl("backup", "now", "--full", on="n1")
        last = await_backup(lab)
        os.truncate(lab.repository.path / "backup/demo" / last / "bundle/1", 0)
        assert lab.ctl("backup", "verify", on="n1", check=False).returncode == 1
        lab.wait_for(lambda: last in str(lab.repository.backups()[1]["annotation"]), "its note")
        assert f"{last} is damaged, so an older" in copy_of(lab, "latest", query="SELECT 1")[0]


def test_it_ends_the_warning_of_an_annotate_that_has_failed():
    with Lab(("n1",)) as lab:
        program, broken = lab.dir / "programs/pgbackrest", lab.dir / "broken"
        fails = f'case "$*" in *" annotate") test ! -e {broken} || exit 64 ;; esac'
        program.write_text(program.read_text().replace("\n", f"\n{fails}\n", 1))
        broken.touch()
        lab.recover()
        assert "annotate" in wait_for_warning(lab, "backup_fails")
        broken.unlink()
        lab.wait_for(lambda: not lab.ctl("backup", "now", on="n1", check=False).returncode,
                     "a backup")
        wait_for_calm(lab)
        assert any("pgbaton-verified" in one["annotation"] for one in lab.repository.backups())
