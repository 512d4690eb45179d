"""Hooks of MkDocs for the places where its Markdown differs from that of GitHub."""

import re
from typing import Any


def anchor_of(heading: str, separator: str) -> str:
    """The rule of tests/lint/links.sh. MkDocs would join the dashes of `setup --undo`."""
    return re.sub(r"[^a-z0-9 _-]", "", heading.lower()).replace(" ", separator)


def on_config(config: Any) -> None:
    config.mdx_configs["toc"]["slugify"] = anchor_of


def on_page_markdown(markdown: str, **_: Any) -> str:
    """MkDocs nests a list only at four spaces. Blocks of code stay as they are."""
    return re.sub(r"(^```.*?^```)|^  - ", lambda match: match[1] or "    - ", markdown,
                  flags=re.DOTALL | re.MULTILINE)


def on_page_content(content: str, **_: Any) -> str:
    """MkDocs keeps the backslash of an escaped bar in the code of a table's cell."""
    return re.sub(r"<td.*?</td>", lambda cell: cell[0].replace("\\|", "|"), content)
