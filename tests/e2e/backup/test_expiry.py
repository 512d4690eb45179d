"""An expiry that had to wait for the judgement of its backup."""

import shutil

import pytest

from damage_helpers import fulls, lab_with_a_small_volume  # noqa: F401
from windows import look, promise, wait_for_warning

pytestmark = pytest.mark.rotates


def test_expiry_waits_for_the_listing_and_is_made_up_for_when_room_is_short(lab):
    program, broken = lab.dir / "programs/pgbackrest", lab.dir / "broken"
    fails = f'case "$*" in *repo-ls*) test ! -e {broken} || exit 49 ;; esac'
    other = program.with_name("other")
    other.write_text(program.read_text().replace("\n", f"\n{fails}\n", 1))
    other.chmod(0o755)
    other.replace(program)
    broken.touch()
    [first] = fulls(lab)
    lab.patch_config({"auto_backup": {"keep": 1, "keep_days": None, "every": 10, "full_every": 10,
                                      "verify": False}})
    lab.wait_for(lambda: len(found := fulls(lab)) >= 3 or first not in found, "two more backups")
    assert first in fulls(lab)
    lab.patch_config({"auto_backup": {"every": None, "full_every": None}})
    wait_for_warning(lab, "backup_fails")
    lab.wait_for(lambda: not promise(lab)["running"], "the end of the backup")

    lab.stop_daemon("n1")
    broken.unlink()
    room = shutil.disk_usage(lab.repository.path)
    (lab.repository.path / "filler").write_bytes(bytes(room.free - room.total // 100))
    lab.recover()
    look(lab)
    lab.wait_for(lambda: len(fulls(lab)) == 1, "the expiry")
