"""tests/as-root.sh in the tree of another user. tests/e2e/packages/fresh.py goes through sudo."""

import os
import pathlib
import shutil
import subprocess

import pytest

SCRIPT = """
command -v mkfs.ext4
mkdir "$PGBATON_BUILD"
echo built >"$PGBATON_BUILD/program"
touch "$CHECK_CACHE/entry"
ln -s "$OUTSIDE" build/link
setpriv --reuid=postgres --regid=postgres --clear-groups cat "$PGBATON_BUILD/program"
exit 3
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")
def test_postgres_reads_a_closed_tree_and_its_owner_gets_all_files_after_a_failure(tmp_path):
    home, outside = tmp_path / "home", tmp_path / "outside"
    tree = home / "tree"
    for folder in (home, home / "cache", tree, tree / "tests"):
        folder.mkdir(mode=0o700)
    shutil.copy(pathlib.Path(__file__).resolve().parents[1] / "as-root.sh", tree / "tests")
    subprocess.run(["chown", "-R", "nobody", home], check=True)
    outside.touch()
    done = subprocess.run(
        [tree / "tests/as-root.sh", "sh", "-ec", SCRIPT], stdout=subprocess.PIPE, text=True,
        umask=0o077, env={"PATH": "/usr/bin:/bin", "CHECK_CACHE": home / "cache",
                          "PGBATON_BUILD": tree / "build/debug", "OUTSIDE": outside})
    assert (done.returncode, done.stdout) == (3, "/usr/sbin/mkfs.ext4\nbuilt\n")
    assert (tree / "build/debug/program").exists()
    assert {path.lstat().st_uid for path in home.rglob("*")} == {home.stat().st_uid}
    assert outside.owner() == "root"
    assert tree.stat().st_mode & 0o777 == 0o700
