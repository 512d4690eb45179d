"""The pages for users, for the tests that do what they say."""

import re
import sys

from lab import ROOT

sys.path.insert(0, str(ROOT / "docs/reference"))
import generate  # noqa: E402, F401

PAGES = [*sorted((ROOT / "docs").glob("*.md")), ROOT / "docs/reference/rest.md",
         ROOT / "CHANGELOG.md"]


def page(name):
    return (ROOT / f"docs/{name}.md").read_text()


def section(name, heading):
    return page(name).split(f"\n## {heading}\n")[1].split("\n## ")[0]


def blocks(text, kind):
    return re.findall(rf"^```{kind}\n(.*?)^```", text, re.DOTALL | re.MULTILINE)


def lines(text):
    """The commands of its blocks for the shell."""
    return [line for block in blocks(text, "sh") for line in block.splitlines()]
