"""Remembers what clang-tidy has accepted, so that it reads a file again only after a change.

A key is a hash of all that the verdict depends on: the program, its rules, the flags, the source
and each header. No key has the path of the tree, so all clones of a user share the cache.
"""

import functools
import hashlib
import os
import pathlib
import shlex
import shutil
import subprocess
import sys

RULES_OPTION = "--config-file="


def folder() -> pathlib.Path:
    caches = os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache"
    return pathlib.Path(os.environ.get("CHECK_CACHE") or f"{caches}/pgbaton", "clang-tidy")


def digest(path: str) -> str:
    return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()


@functools.cache
def identity(program: str, clang: pathlib.Path) -> str:
    version = subprocess.check_output([clang, "--version"], text=True).split("\n")[0]
    return digest(program) + version


@functools.cache
def list_inputs(clang: pathlib.Path, source: str, *flags: str) -> list[str] | None:
    """Once for each run. The list changes only if one of its files does, which changes the key."""
    listed = subprocess.run([str(clang), *flags, "-M", "-MT", "object", source],
                            capture_output=True, text=True)
    if listed.returncode != 0:
        return None  # clang-tidy reports the same error.
    return shlex.split(listed.stdout.replace("\\\n", " "))[1:]


def key(command: list[str]) -> str | None:
    """For `clang-tidy OPTION... SOURCE -- FLAG...`. None if no clang can list the headers."""
    program = shutil.which(command[0])
    if program is None:
        return None
    # Only the compiler of the same installation is sure to include the same headers.
    clang = pathlib.Path(program).resolve().with_name("clang")
    if not clang.exists():
        return None
    source, _, *flags = command[command.index("--") - 1:]
    inputs = list_inputs(clang, source, *flags)
    if inputs is None:
        return None
    words = [digest(word.removeprefix(RULES_OPTION)) if word.startswith(RULES_OPTION) else word
             for word in command[1:]]
    parts = [identity(program, clang), *words, *inputs, *map(digest, inputs)]
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def has(name: str) -> bool:
    return os.path.exists(folder() / name)


def add(name: str, command: list[str]) -> None:
    """Adds nothing if somebody has edited one of the files while clang-tidy ran."""
    if key(command) != name:
        return
    try:
        folder().mkdir(parents=True, exist_ok=True)
        (folder() / name).touch()
    except OSError as error:
        print(f"the verdict of clang-tidy is not kept: {error}", file=sys.stderr)
