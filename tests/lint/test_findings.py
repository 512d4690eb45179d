"""Each call gives a finding as many arguments as its row names. The compiler cannot count them.

A call whose code is a variable is not checked. One that chooses among several codes must give as
many arguments as the row with the most.
"""

import pathlib
import re
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("api", "backup", "cli", "daemon", "findings", "ha", "node", "pgctl")
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'""", re.DOTALL)
MACRO = re.compile(r"#define (\w+)\(([^)]*)\.\.\.\)[\s\\]*\w+\([^\n]*FINDING_CALL")


def count_names() -> dict[str, int]:
    tables = "".join(path.read_text() for path in ROOT.glob("findings/table*.h"))
    return {f"FINDING_{code}": len(set(re.findall(r"\{\*?(\w+)\}", row)))
            for code, row in re.findall(r"^(?:ROW|SHARED)\((\w+),(.*(?:\n .*)*)", tables,
                                        re.MULTILINE)}


def split_arguments(source: str, start: int) -> list[str]:
    arguments, depth = [""], 0
    for letter in source[start:]:
        depth += (letter in "([{") - (letter in ")]}")
        if depth < 0:
            break
        if letter == "," and depth == 0:
            arguments.append("")
        else:
            arguments[-1] += letter
    return arguments


def find_calls(source: str, macros: dict[str, int]) -> Iterator[tuple[list[str], int]]:
    """The codes of each call, and the number of arguments after them."""
    source = COMMENT_OR_LITERAL.sub('""', source)
    for call in re.finditer(rf"\b({'|'.join(macros)})\(", source):
        code, *given = split_arguments(source, call.end())[macros[call[1]]:] or [""]
        yield re.findall(r"FINDING_\w+", code), len(given)


def test_each_call_gives_as_many_arguments_as_its_row_names() -> None:
    names = count_names()
    sources = {path: path.read_text()
               for folder in FOLDERS for path in (ROOT / folder).rglob("*.[ch]")}
    macros = {name: before.count(",")
              for source in sources.values() for name, before in MACRO.findall(source)}
    calls = [(path, codes, given, max(names[code] for code in codes))
             for path, source in sources.items() if "FINDING_" in source
             for codes, given in find_calls(source, macros) if codes]
    assert len(calls) > len(names) / 2
    assert [f"{path.relative_to(ROOT)}: {codes} needs {needed}, and gets {given}"
            for path, codes, given, needed in calls if given != needed] == []
