"""A path is built with path_print(), and a statement with sql_print().

text_print() shortens a long text in the middle, and snprintf() cuts off its end. The result may be
the path of another file, or another valid statement.
"""

import pathlib
import re

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("api", "backup", "base", "cli", "conf", "daemon", "findings", "pgctl", "raft")
CALL = r"\b(?:text_print|snprintf)\(\s*"
# "%s/%d" is a network, and a URL names no file.
PATH = re.compile(CALL + r'(?!url,)[^,;]+,[^,;]+,\s*"%(?:\.\*)?s/(?!%d")[^" ]*"')
SQL = re.compile(CALL + r'(?:(?:sql|query|statement),|[^,;]+,[^,;]+,\s*"(?:SELECT|SET|UPDATE) )')


@pytest.mark.parametrize("pattern", [PATH, SQL], ids=["path", "sql"])
def test_no_source_shortens_it(pattern: re.Pattern[str]) -> None:
    assert [f"{path.relative_to(ROOT)}: {' '.join(call.split())}"
            for folder in FOLDERS for path in sorted((ROOT / folder).rglob("*.c"))
            for call in pattern.findall(path.read_text())] == []


def test_the_patterns_find_what_they_are_for() -> None:
    assert PATH.search('text_print(\n    path, sizeof path, "%s/" FILE_NAME, dir);')
    assert SQL.search('(void)snprintf(text, sizeof text, "SELECT %d", number);')
