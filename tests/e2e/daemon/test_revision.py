"""The programs tell which revision they were built from, wherever their sources came from."""

import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]
MAIN = """
#include <stdio.h>
#include "base/revision.h"
int main(void) { return puts(product_full_version()) < 0; }
"""
GIT = "git -c user.name=test -c user.email=test@pgbaton.invalid"


def shell(folder, script):
    return subprocess.run(["sh", "-ec", script], cwd=folder, stdout=subprocess.PIPE, text=True,
                          check=True).stdout


@pytest.fixture(name="clone")
def make_clone(tmp_path):
    """Our Makefile and what it needs for the revision, with a daemon that only prints it."""
    for name in ("Makefile", ".gitattributes", ".gitignore", "tests/lint/warnings.txt",
                 "base/name.h", "base/revision.c", "base/revision.h", "base/revision.sh"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "base/revision.txt").write_text("$Format:%H$\n")
    (tmp_path / "daemon").mkdir()
    (tmp_path / "daemon/main.c").write_text(MAIN)
    shell(tmp_path, f"git init -q; git add .; {GIT} commit -qm first")
    return tmp_path


def build(tree):
    """The files that were made, and what follows the version in the program."""
    said = shell(tree, "env -u MAKEFLAGS -u MODE -u OUT -u V make -s build/debug/pgbaton")
    made = {line.split("build/debug/")[1] for line in said.splitlines()}
    return made, "".join(shell(tree, "build/debug/pgbaton").strip().partition("+")[1:])


def head(clone):
    return "+" + shell(clone, "git rev-parse HEAD")[:7]


def test_a_commit_changes_the_revision_and_builds_nothing_else_anew(clone):
    assert build(clone)[1] == head(clone)
    assert build(clone) == (set(), head(clone))
    shell(clone, "echo '# More.' >>.gitignore")
    assert build(clone) == ({"revision.o", "pgbaton"}, head(clone) + ".modified")
    shell(clone, f"{GIT} commit -qam second")
    assert build(clone) == ({"revision.o", "pgbaton"}, head(clone))


@pytest.mark.rotates
def test_an_archive_keeps_its_revision_and_a_plain_copy_has_none(clone):
    archived = head(clone)
    shell(clone, "mkdir archive; git archive HEAD | tar -x -C archive; "
                 f"{GIT} commit -qm second --allow-empty")
    assert build(clone / "archive")[1] == archived
    shutil.copy(clone / "base/revision.txt", clone / "archive/base")
    assert build(clone / "archive")[1] == ""
