"""The one directory that has all files of a run, and the user who runs the cluster in it."""

import os
import pathlib
import pwd
import re
import shutil
import tempfile
from typing import Optional

from commands import Failure, Runner, own_environment

USUAL_PARENTS = (pathlib.Path("/var/tmp"), pathlib.Path("/tmp"))
GIGABYTES = 2
LONGEST_PARENT = 30  # The demo below it may have a path of 64 characters, for its Unix sockets.
# Root gives up its rights, and not to postgres. So the kernel itself keeps the cluster away from
# the files and processes of every real one.
STRANGER = "nobody"


def objection(parent: pathlib.Path) -> Optional[str]:
    if not re.fullmatch(rf"[-_./a-zA-Z0-9]{{1,{LONGEST_PARENT}}}", str(parent)):
        return f"{parent} is not a plain path of at most {LONGEST_PARENT} characters"
    if not parent.is_dir() or not os.access(parent, os.W_OK | os.X_OK):
        return f"{parent} is not a directory that this user can write to"
    if os.statvfs(parent).f_flag & os.ST_NOEXEC:
        return f"{parent} is mounted with noexec"
    free = shutil.disk_usage(parent).free
    if free < GIGABYTES * 10**9:
        return f"{parent} has {free // 10**6} MB free, and a run needs {GIGABYTES} GB"
    if os.geteuid() == 0:
        for each in (parent, *parent.parents):
            if not each.stat().st_mode & 0o001:
                return f"{each} is not accessible to the user {STRANGER}, who runs the cluster"
    return None


def choose_parent(named: Optional[pathlib.Path]) -> pathlib.Path:
    objections = []
    for parent in (named,) if named else USUAL_PARENTS:
        if (found := objection(parent)) is None:
            return parent
        objections.append(found)
    raise Failure(f"{'; '.join(objections)}. Use another location: make smoke SCRATCH=DIRECTORY")


class Scratch:
    def __init__(self, parent: Optional[pathlib.Path]) -> None:
        self.user = pwd.getpwnam(STRANGER) if os.geteuid() == 0 else None
        parent = choose_parent(parent)
        self.path = pathlib.Path(tempfile.mkdtemp(prefix="pgbaton-smoke-", dir=parent))
        self.source = self.path / "source"
        self.home = self.path / "home"  # The cluster writes only here.
        environment = {**own_environment(), "TMPDIR": str(self.path / "tmp")}
        self.own = Runner(self.path, environment)
        self.guest = Runner(self.home, {
            "PATH": environment["PATH"], "LC_ALL": "C.UTF-8", "HOME": str(self.home),
            "TMPDIR": str(self.home)}, self.user)

    def fill(self, tree: pathlib.Path) -> None:
        """A build in a copy leaves the packages in the tree's build/ as they are."""
        (self.path / "tmp").mkdir()
        self.home.mkdir(mode=0o700)
        left_out = (tree / "build", tree / ".git", self.path)
        shutil.copytree(tree, self.source, symlinks=True, ignore=lambda folder, names: [
            name for name in names if pathlib.Path(folder, name) in left_out])
        self.own.run("chmod", "-R", "u+w,a+rX,go-w", self.source)
        revision = self.own.run(tree / "base/revision.sh")
        (self.source / "base/revision.txt").write_text(f"{revision}\n")
        if self.user:
            os.chown(self.home, self.user.pw_uid, self.user.pw_gid)
            self.path.chmod(0o755)

    def remove(self) -> None:
        shutil.rmtree(self.path)
