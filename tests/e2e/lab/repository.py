"""A repository of pgBackRest, for the tests of auto_backup."""

import json
import os
import re
import shutil
import subprocess

import pytest

from host import POSTGRES_PROGRAMS, own_by_postgres

AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups")

OPTIONS = "[global]\ncompress-level=1\nrepo1-bundle=y\n"  # Both only save time.

# The real program. A command hangs while the file `hang` of the node names it, or is empty. Each
# command fails while the node has the file `down`.
WRAPPER = """#!/bin/sh
while word=$(cat "$PGBACKREST_LOCK_PATH/hang" 2>/dev/null); do
    case "$*" in *"$word"*) sleep 0.3 ;; *) break ;; esac
done
[ ! -e "$PGBACKREST_LOCK_PATH/down" ] || exit 49
unset MALLOC_PERTURB_ # The lab sets it for the daemons, and it makes a backup slow.
exec {program} "$@"
"""


def version(*command):
    return subprocess.run(command, capture_output=True, text=True).stdout.split()


def own_major():
    return int(re.match(r"\d+", version(POSTGRES_PROGRAMS / "postgres", "--version")[2])[0])


def least_version(major):
    """Of pgBackRest; 45 stands for 2.45."""
    return {13: 33, 14: 34, 15: 39, 16: 46, 17: 52}.get(major, 55)


def knows(major):
    return int(version("pgbackrest", "version")[1].split(".")[1]) >= least_version(major)


def skip_unless_it_knows_postgresql():
    if not knows(own_major()):
        pytest.skip("this pgBackRest is too old for this PostgreSQL")


class Repository:
    def __init__(self, path, stanza):
        self.path, self.stanza = path, stanza
        path.mkdir(exist_ok=True)
        own_by_postgres(path)

    def run(self, *words):
        command = [*AS_POSTGRES, "pgbackrest", "--config=/dev/null", f"--stanza={self.stanza}",
                   f"--repo1-path={self.path}", *words]
        done = subprocess.run(command, capture_output=True, text=True, cwd="/")
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def info(self):
        return json.loads(self.run("--output=json", "info"))[0]

    def backups(self):
        return self.info()["backup"]

    def labels(self):
        return [backup["label"] for backup in self.backups()]

    def has(self, segment):
        return any(self.path.glob(f"archive/*/*/*/{segment}-*.gz"))


def equip(lab):
    """The nodes share /etc, /tmp and /var/log, so each gets its own places for pgBackRest."""
    programs = lab.dir / "programs"
    programs.mkdir(exist_ok=True)
    (programs / "pgbackrest").write_text(WRAPPER.format(program=shutil.which("pgbackrest")))
    (programs / "pgbackrest").chmod(0o755)
    for node in lab.all_nodes():
        (node.dir / "pgbackrest.conf").write_text(OPTIONS)
        node.change_settings({"postgresql": {"environment": {
            "PATH": f"{programs}:{os.environ['PATH']}",
            "PGBACKREST_CONFIG": str(node.dir / "pgbackrest.conf"),
            "PGBACKREST_LOCK_PATH": str(node.home),
            "PGBACKREST_LOG_PATH": str(node.home),
        }}})


def archive_a_segment(lab, repository):
    """Waits until all that has been written is in the repository. Returns the last segment."""
    switch = "SELECT pg_walfile_name(pg_create_restore_point('test')), pg_switch_wal()"
    segment = lab.sql(None, switch)[0][0]
    lab.wait_for(lambda: repository.has(segment), f"{segment} in the repository")
    return segment
