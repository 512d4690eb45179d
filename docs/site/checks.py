"""Hooks of MkDocs that fail the build. MkDocs 1.4 itself checks only that a linked file exists."""

import html.parser
import logging
import pathlib
import posixpath
import urllib.parse
from typing import Any

log = logging.getLogger("mkdocs.checks")  # With --strict each warning fails the build.

# MkDocs would list every decision as missing from the navigation. on_nav() names the true cases.
logging.getLogger("mkdocs.structure.nav").setLevel(logging.WARNING)


class Page(html.parser.HTMLParser):
    """The anchors of a built page, and each address in it with its tag."""

    def __init__(self, path: pathlib.Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.addresses: set[tuple[str, str]] = set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src", "action"):
                self.addresses.add((tag, value))


def on_nav(nav: Any, config: Any, files: Any) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        folder, _, name = file.src_uri.rpartition("/")
        if file.src_uri in listed:
            continue
        if folder not in config.extra["listed_by_readme"]:
            log.warning("%s is not in the navigation: add it to docs/site/mkdocs.yml", file.src_uri)
        elif f"]({name})" not in pathlib.Path(config.docs_dir, folder, "README.md").read_text():
            log.warning("%s is not in the navigation: add it to %s/README.md", file.src_uri, folder)


def on_post_build(config: Any) -> None:
    site = pathlib.Path(config.site_dir)
    files = {str(path.relative_to(site)): path for path in site.rglob("*") if path.is_file()}
    pages = {name: Page(path) for name, path in files.items() if path.suffix == ".html"}
    for name, page in sorted(pages.items()):
        for tag, address in sorted(page.addresses):
            url = urllib.parse.urlsplit(address)
            if url.scheme or url.netloc:
                if tag != "a":
                    log.warning("%s loads from the network: %s", name, address)
                continue
            path = urllib.parse.unquote(url.path)
            target = posixpath.normpath(posixpath.join(name, "..", path)) if path else name
            if target not in files:
                log.warning("%s has a link that leads nowhere: %s", name, address)
            elif url.fragment and not (target in pages and url.fragment in pages[target].anchors):
                log.warning("%s has a link to a missing heading: %s", name, address)
