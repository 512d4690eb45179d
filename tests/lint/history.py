"""Which files of a work tree are new since a revision, and which have changed last."""

import os
import pathlib
import shutil
import subprocess
import tempfile


def git(*arguments: str, index: str | None = None) -> list[str]:
    """The words that git prints, which must be separated by NUL or be a single line."""
    environment = {**os.environ, "GIT_INDEX_FILE": index} if index else None
    said = subprocess.run(["git", *arguments], env=environment, stdout=subprocess.PIPE, check=True)
    return [word.strip("\n") for word in os.fsdecode(said.stdout).split("\0") if word.strip("\n")]


def has(revision: str) -> bool:
    """Is the current folder the top of a clone that has the revision?"""
    if not pathlib.Path(".git").exists() or not shutil.which("git"):
        return False
    return not subprocess.run(["git", "rev-parse", "--quiet", "--verify", f"{revision}^{{commit}}"],
                              stdout=subprocess.DEVNULL).returncode


def follow(files: set[str], moves: list[str]) -> set[str]:
    """The names of the files after the moves, which are triples of status, old and new name."""
    files = set(files)
    for old, new in zip(moves[1::3], moves[2::3]):
        if old in files:
            files.remove(old)
            files.add(new)
    return files


def new_files(revision: str) -> list[str]:
    """Those that git does not ignore, committed or not. A file that was moved is not new.

    Moves are followed commit by commit, so a file stays old however much it changes afterwards.
    """
    moves = ["-z", "--name-status", "--find-renames", "-l0", "--diff-filter=R"]
    committed = git("log", "--reverse", "--topo-order", "--format=", *moves, f"{revision}..HEAD")
    with tempfile.TemporaryDirectory() as folder:
        index = f"{folder}/index"  # The user's own index stays as it is.
        git("read-tree", "HEAD", index=index)
        git("add", "--all", "--intent-to-add", index=index)
        present = set(git("ls-files", "-z", index=index))
        uncommitted = git("diff", *moves, "HEAD", index=index)
    old = follow(set(git("ls-tree", "-z", "-r", "--name-only", revision)), committed + uncommitted)
    return sorted(name for name in present - old
                  if os.path.isfile(name) and not os.path.islink(name))


def own_changes() -> set[str]:
    """The files with changes that are not committed, or that no remote branch has yet."""
    names = git("diff", "-z", "--name-only", "HEAD")
    names += git("ls-files", "-z", "--others", "--exclude-standard")
    if git("rev-list", "--max-count=1", "--remotes"):
        names += git("log", "-z", "--name-only", "--format=", "HEAD", "--not", "--remotes")
    return set(names)


def changed(files: set[str], revision: str, at_least: int) -> list[str]:
    """Those of the files that have own changes. The newest commits fill the list up."""
    chosen = own_changes() & files
    for name in git("log", "-z", "--name-only", "--no-renames", "--format=", f"{revision}..HEAD"):
        if name in files and len(chosen) < at_least:
            chosen.add(name)
    return sorted(chosen)
