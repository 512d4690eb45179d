"""Backups are turned off, and nobody restarts PostgreSQL."""

import os
import shutil

import pytest

import release
from lab import Lab

SWITCH = "SELECT pg_create_restore_point('test'), pg_walfile_name(pg_switch_wal() - 1)"
LEFT_BYTES = 40 << 20  # Less than the three segments that wait.


@pytest.mark.rotates
def test_wal_waits_only_while_there_is_room_and_only_after_our_own_command():
    with Lab(["n1"], dcs=release.DCS, volumes={"postgres": 400}) as lab:
        def wait_for_list(text, is_there=True):
            lab.wait_for(lambda: (text in " ".join(lab.ctl("list").stdout.split())) == is_there,
                         text)

        lab.start()
        lab.wait_until_archived()
        node = lab.nodes["n1"]
        section = lab.rest("n1", "/config")[1]["auto_backup"]
        lab.patch_config({"auto_backup": None})
        lab.wait_for(lambda: lab.sql(None, "SHOW archive_command") == [("",)], "no command")
        segments = [lab.sql(None, SWITCH)[0][1] for _ in range(3)]
        ready = node.data / f"pg_wal/archive_status/{segments[0]}.ready"
        release.replace_daemon(lab, "n1")
        wait_for_list("backups are disabled")

        lab.patch_config({"postgresql": {"parameters": {"archive_command": ""}}})  # A pause.
        wait_for_list("backups are disabled", is_there=False)
        assert ready.exists()

        lab.patch_config({"postgresql": {"parameters": {"archive_command": None}}})
        with (node.home / "ballast").open("w") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(node.home).free - LEFT_BYTES)
        lab.wait_for(lambda: not ready.exists(), "the release of the WAL")
        (node.home / "ballast").unlink()
        lab.patch_config({"auto_backup": section})
        wait_for_list("a new backup starts automatically")
        wait_for_list("dropped before it was archived", is_there=False)
