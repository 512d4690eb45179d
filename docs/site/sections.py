"""Hooks of MkDocs that write sections.js, the text that theme/search.js searches.

The search of MkDocs needs a worker and a request, and a browser allows neither to a page from a
folder. A script may be loaded from there.
"""

import html
import json
import pathlib
import re
from typing import Any

sections: list[dict[str, str | float]] = []


def text_of(markup: str) -> str:
    markup = re.sub(r'<a class="headerlink".*?</a>|<!--.*?-->', "", markup, flags=re.DOTALL)
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


def on_page_content(content: str, page: Any, config: Any, **_: Any) -> None:
    weight = next((weight for prefix, weight in config.extra["search_weights"].items()
                   if page.file.src_uri.startswith(prefix)), 1)
    for anchor, title, body in re.findall(r'<h\d id="(.*?)">(.*?)</h\d>(.*?)(?=<h\d id=|\Z)',
                                          content, re.DOTALL):
        sections.append({
            "url": f"{page.file.dest_uri}#{anchor}", "page": page.title, "title": text_of(title),
            "keywords": " ".join(re.findall(r"<!-- search: (.*?) -->", body)),
            "text": text_of(body), "weight": weight})


def on_post_build(config: Any) -> None:
    script = f"window.sections = {json.dumps(sections)};\n"
    pathlib.Path(config.site_dir, "sections.js").write_text(script)
