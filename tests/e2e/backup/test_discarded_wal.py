"""An archive_command that only reports success, on a shipped node with backups."""

import pytest

from lab import Lab
from windows import promise, wait_for_warning, wait_for_windows

pytestmark = pytest.mark.rotates


def test_wal_that_is_called_archived_and_is_missing_ends_the_window():
    with Lab(("n1",)) as lab:
        lab.recover()
        wait_for_windows(lab, 1)
        done = lab.ctl("edit-config", "--force", "-p", "archive_command=/bin/true")
        assert "replaces that of auto_backup" in done.stdout + done.stderr
        lab.wait_for(lambda: lab.sql(None, "SHOW archive_command") == [("/bin/true",)], "it")
        lab.sql(None, "SELECT pg_create_restore_point('test'), pg_switch_wal()")
        wait_for_warning(lab, "backup_window_ended")
        assert not any(window["open"] for window in promise(lab)["windows"])
