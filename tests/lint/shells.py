#!/usr/bin/python3
"""Fails if the product's C code starts a shell at a place that is not listed here.

That code works on the user's only data, often as root, and no linter reads a script in a C string.
Run this at the top of the tree.
"""

import pathlib
import re
import sys

# Every other folder holds source of the product.
NOT_PRODUCT = ("build", "tests")

# Each of these files may name a shell once.
ALLOWED = {
    # The users' own commands.
    "cli/editor_sys.c": "$EDITOR is a command of the user's, and may have arguments",
    "daemon/on_event_uv.c": "on_event is a command of the user's",
    "pgctl/local/action/bootstrap_uv.c": "post_bootstrap is a command of the user's",
    "pgctl/local/action/method_uv.c": "a method that makes a data directory is a command of the"
                                      " user's",
    "pgctl/local/action/promote_uv.c": "pre_promote is a command of the user's",
    "pgctl/local/action/stop_uv.c": "before_stop is a command of the user's",
    "pgctl/local/service/callback_uv.c": "a callback is a command of the user's",
    "pgctl/local/archive/command_uv.c": "archive_command and restore_command are commands of the"
                                        " user's. They begin in the data directory, as they do"
                                        " under PostgreSQL",
    # What starts them.
    "pgctl/os/run_uv.c": "it defines run_spec_shell()",
    "pgctl/os/spawn_sys.c": "a wrapper of one of PostgreSQL's programs may be a script without #!",
    # Lines of our own.
    "cli/setup/source.c": "it only writes the bootstrap command into the settings. That line prints"
                          " a sentence and fails, on a node of any release",
}

TOKEN = re.compile(r"""
    /\*.*?\*/ | //[^\n]* | '(?:[^'\\]|\\.)*'
    | "(?P<text>(?:[^"\\]|\\.)*)"
    | \bvoid\ run_spec_shell\b
    | \b(?P<call>(?:system|popen|wordexp)\s*\(|_PATH_BSHELL)
    | \b(?P<helper>run_spec_shell)\s*\(
    """, re.DOTALL | re.VERBOSE)
SHELL = re.compile(r"^(?:ba|da|k|z)sh$|bin/(?:ba|da|k|z)?sh\b|\b(?:ba|da|k|z)?sh -\w*c\b")


def is_shell(token: re.Match[str]) -> bool:
    """A bare "sh" is also a key of a journal, so it counts only in a list of arguments."""
    if token["text"] == "sh":
        before, after = token.string[:token.start()], token.string[token.end():]
        return before.rstrip().endswith("{") or re.match(r',\s*"-', after) is not None
    return bool(token["call"] or token["helper"] or SHELL.search(token["text"] or ""))


def find_lines(source: str) -> list[int]:
    """The number of the line of each statement that names a shell, or has one started."""
    lines = []
    end = 0
    for token in TOKEN.finditer(source):
        if is_shell(token):
            is_same_call = token["text"] and re.search(r"run_spec_shell\([^;{]*\Z",
                                                       source[end:token.start()])
            if not is_same_call:
                lines.append(source.count("\n", 0, token.start()) + 1)
            end = token.start()
    return lines


def find_sources(root: pathlib.Path) -> list[pathlib.Path]:
    return sorted(path for folder in root.iterdir()
                  if folder.name not in NOT_PRODUCT and not folder.name.startswith(".")
                  for path in folder.glob("**/*.[ch]"))


def find_faults(root: pathlib.Path, allowed: dict[str, str]) -> list[str]:
    places = {str(path.relative_to(root)): find_lines(path.read_text(encoding="utf-8"))
              for path in find_sources(root)}
    faults = [f"{name}: this starts no shell; take it out of tests/lint/shells.py"
              for name in allowed if not places.get(name)]
    for name, lines in places.items():
        if name not in allowed or len(lines) > 1:
            faults += [f"{name}:{line}: this starts a shell; write the logic in C, and give"
                       " the program a list of arguments" for line in lines]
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
