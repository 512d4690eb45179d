#!/usr/bin/python3
"""Fails if the code in cli/ starts a shell at a place that is not listed here.

These commands work on the user's only data, as root, and no linter reads a script in a C string.
Run this at the top of the tree.
"""

import pathlib
import re
import sys

# Each of these files may name a shell once.
ALLOWED = {
    "cli/editor_sys.c": "$EDITOR is a command of the user's, and may have arguments",
    "cli/setup/source.c": "it only writes the bootstrap command into the settings. That line prints"
                          " a sentence and fails, on a node of any release",
}

TOKEN = re.compile(r"""
    /\*.*?\*/ | //[^\n]* | '(?:[^'\\]|\\.)*'
    | "(?P<text>(?:[^"\\]|\\.)*)"
    | \b(?P<call>(?:system|popen|wordexp)\s*\(|_PATH_BSHELL)
    """, re.DOTALL | re.VERBOSE)
SHELL = re.compile(r"^(?:ba|da|k|z)sh$|bin/(?:ba|da|k|z)?sh\b|\b(?:ba|da|k|z)?sh -\w*c\b")


def is_shell(token: re.Match[str]) -> bool:
    """A bare "sh" is also a key of a journal, so it counts only in a list of arguments."""
    if token["text"] == "sh":
        before, after = token.string[:token.start()], token.string[token.end():]
        return before.rstrip().endswith("{") or re.match(r',\s*"-', after) is not None
    return bool(token["call"] or SHELL.search(token["text"] or ""))


def find_lines(source: str) -> list[int]:
    """The number of the line of each place that names a shell, or lets the C library start one."""
    return [source.count("\n", 0, token.start()) + 1 for token in TOKEN.finditer(source)
            if is_shell(token)]


def find_faults(root: pathlib.Path, allowed: dict[str, str]) -> list[str]:
    places = {str(path.relative_to(root)): find_lines(path.read_text(encoding="utf-8"))
              for path in sorted(root.glob("cli/**/*.[ch]"))}
    faults = [f"{name}: this starts no shell; take it out of tests/lint/shells.py"
              for name in allowed if not places.get(name)]
    for name, lines in places.items():
        if name not in allowed or len(lines) > 1:
            faults += [f"{name}:{line}: this starts a shell; write the logic in C, and give"
                       " run_process() a list of arguments" for line in lines]
    return faults


def main() -> int:
    faults = find_faults(pathlib.Path.cwd(), ALLOWED)
    for name, reason in ALLOWED.items():
        print(f"{name} may name a shell, because {reason}.")
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
