"""Chooses the slice of the rotating cluster tests that one run of the checks takes.

The tests of a file are in parts. `folder/test_x` has those that always run, `folder/test_x+` those
marked `rotates`, and `folder/test_x+name` those marked `rotates("name")`.
"""

import itertools
import pathlib
import re
import subprocess
from collections.abc import Iterable

ROOT = pathlib.Path(__file__).resolve().parents[1]
DURATIONS = ROOT / "tests/e2e/durations.tsv"
NEWEST_COMMITS = 20


def read_durations(path: pathlib.Path = DURATIONS) -> dict[str, int]:
    """Seconds for each part."""
    rows = (line.split("\t") for line in path.read_text().splitlines() if not line.startswith("#"))
    return {part: int(seconds) for part, seconds in rows}


def write_durations(durations: dict[str, int], path: pathlib.Path = DURATIONS) -> None:
    path.write_text(
        "# Seconds for each part of the cluster tests, which only size and order a run.\n"
        "# A complete `make e2e` rewrites this file.\n"
        + "".join(f"{part}\t{durations[part]}\n" for part in sorted(durations)))


def file_of(part: str) -> str:
    return f"tests/e2e/{part.partition('+')[0]}.py"


def words(path: str) -> set[str]:
    return {word.removesuffix("s") for word in re.findall("[a-z]{3,}", path)} - {"test"}


def concerned(parts: list[str], changed: list[str]) -> list[str]:
    """The parts whose own file has changed, then those named like a changed source file."""
    own = [part for path in changed for part in parts if file_of(part) == path]
    sources = [words(path) for path in changed
               if path.endswith((".c", ".h")) and not path.startswith("tests/")]
    return own + [part for source in sources for part in parts
                  if source & words(part.partition("/")[2])]


def choose(durations: dict[str, int], seconds: int, changed: list[str], turn: int) -> list[str]:
    """Rotating parts that need about `seconds` together.

    Changes get at most half of that. The rest goes to a piece of the ring of all parts, and
    successive turns take successive pieces.
    """
    parts = sorted(part for part in durations if "+" in part)
    chosen: dict[str, int] = {}
    for part in concerned(parts, changed):
        if sum(chosen.values()) + durations[part] <= seconds / 2:
            chosen[part] = durations[part]
    *offsets, total = itertools.accumulate((durations[part] for part in parts), initial=0)
    start, length = turn * (seconds // 2), seconds - sum(chosen.values())
    return [part for part, offset in zip(parts, offsets)
            if part in chosen or (offset - start) % total < length]


def git(*arguments: str) -> list[str]:
    """The lines that git prints. A tree without its history has none."""
    if not (ROOT / ".git").exists():
        return []
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).split("\n")


def unique(lines: Iterable[str]) -> list[str]:
    return list(dict.fromkeys(filter(None, lines)))


def slice_of_this_tree(seconds: int) -> list[str]:
    """The same tree always gets the same slice."""
    changed = unique([*git("diff", "--name-only", "HEAD"),
                      *git("log", f"-{NEWEST_COMMITS}", "--name-only", "--format=")])
    return choose(read_durations(), seconds, changed, turn=len(unique(git("rev-list", "HEAD"))))
