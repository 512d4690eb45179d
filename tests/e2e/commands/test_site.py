"""The manual as a site: what fails its build, and its search in a browser, from a folder."""

import shutil
import subprocess

import pytest

import manual
import net
from browser import Browser
from lab import ROOT

SEARCHES = {
    "change a parameter": "configure.html",
    "max_connections": "configure.html",
    "reboot for a kernel": "reboot.html",
    "get a table back": "restore.html#get-a-table-back",
    "PITR": "restore.html",
    "lose all machines": "from-backup.html",
    "set up backups": "backup.html",
    "retention": "backup.html#schedule-and-retention",
    "restore test": "backup-test.html#test-a-restore",
    "switchover": "switchover.html",
    "How do I add a node?": "membership.html#add-a-node",
    "replace a machine": "membership.html#replace",
    "enable SSL": "tls.html",
    "upgrade PostgreSQL": "upgrades.html",
    "disk full": "troubleshooting.html#a-disk-is-full",
    "high availability": "concepts.html",
    "hardware requirements": "install.html#hardware-requirements",
    "node down": "troubleshooting.html#a-node-is-down",
    "failback": "switchover.html#failback",
    "arbiter": "membership.html#two-machines-and-a-witness",
    "connection pooling": "pgbouncer.html",
    "read replica": "read-replicas.html",
    "load balancing reads": "read-replicas.html",
    "install extension": "extensions.html",
    "larger disk": "larger-disk.html",
    "rebuild a lost site": "standby-cluster.html#rebuild-a-lost-site",
    "Debian 12 to 13": "debian-upgrade.html",
    "exporter": "monitoring.html#the-databases-own-metrics",
    "replication lag": "monitoring.html#replication-lag",
    "VIP": "floating-address.html",
    "floating address": "floating-address.html",
    "CA": "tls.html",
    "TLS": "tls.html",
    "HAProxy": "haproxy.html",
    "PgBouncer": "pgbouncer.html",
    "disk space": "troubleshooting.html#a-disk-is-full",
    "maintenance mode": "pause.html",
    "disaster recovery": "standby-cluster.html",
    "why": "why.html",
    "watchd": "watchdog.html",
}

MISTAKES = {
    "[a](gone.md)": "leads nowhere: gone.md",
    "[a](gone)": "leads nowhere: gone",
    "[a](/index.html)": "leads nowhere: /index.html",
    "[a](faq.md#gone)": "missing heading: faq.html#gone",
    "[a](#gone)": "missing heading: #gone",
    "![a](http://127.0.0.1/a.png)": "loads from the network",
}


def build(tree, out):
    return subprocess.run([tree / "docs/site/build.sh", out], capture_output=True, text=True)


@pytest.fixture(name="tree")
def tree_with_empty_pages(tmp_path):
    tree = tmp_path / "tree"
    for folder in ("docs", "conf"):
        shutil.copytree(ROOT / folder, tree / folder, ignore=shutil.ignore_patterns("0*.md"))
    for file in (ROOT / "LICENSE", *ROOT.glob("*.md")):
        shutil.copy(file, tree)
    for page in tree.rglob("*.md"):
        page.write_text("# Title\n")
    return tree


@pytest.fixture(name="site", scope="module")
def built_site(tmp_path_factory):
    site = tmp_path_factory.mktemp("site")
    result = build(ROOT, site)
    assert result.returncode == 0, result.stderr
    return site


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_wrong_link_fails_the_build(tree, mistake):
    (tree / "docs/install.md").write_text(f"# Install\n\n{mistake}\n")
    result = build(tree, tree / "out")
    assert result.returncode == 1 and MISTAKES[mistake] in result.stderr
    assert not (tree / "out").exists()


@pytest.mark.parametrize("page", ["docs/new.md", "docs/dev/decisions/9999-new.md"])
@pytest.mark.rotates
def test_a_page_outside_the_navigation_fails_the_build(tree, page):
    (tree / page).write_text("# New\n")
    result = build(tree, tree / "out")
    assert result.returncode == 1 and f"{page} is not in the navigation" in result.stderr


@pytest.mark.rotates
def test_the_build_replaces_a_manual_and_no_other_folder(tree):
    assert build(tree, tree / "out").returncode == 0
    (tree / "out/stale.html").touch()
    assert build(tree, tree / "out").returncode == 0
    assert not (tree / "out/stale.html").exists()
    assert build(tree, tree / "conf").returncode == 1
    assert (tree / "conf/pgbaton.yaml").exists()


@pytest.mark.parametrize("address", manual.ADDRESSES)
def test_the_site_has_what_a_release_has_promised(site, address):
    name = "index.html" if address == "README.md" else address.replace(".md", ".html")
    _, content = (site / name).read_text().split("<main")  # The navigation has all titles.
    assert not manual.missing_words(address, content)


def test_the_site_has_no_symbolic_links(site):
    assert not [path for path in site.rglob("*") if path.is_symlink()]


@pytest.fixture(name="page")
def browser_without_network():
    network = net.Net([])
    try:
        with Browser(network) as page:
            yield page
    finally:
        network.close()


def type_query(page, query):
    page.evaluate("document.querySelector('input').select()")
    page.call("Input.insertText", text=query)


def test_one_search_from_a_folder_finds_each_common_task(site, page):
    page.open((site / "docs/reference/cli.html").as_uri())
    page.see("h1", "Commands")
    type_query(page, "xyzzy:<b9>")
    page.submit("form")
    page.see("#count", "Nothing matches “xyzzy:<b9>”")
    misses = {}
    for query, place in SEARCHES.items():
        type_query(page, query)
        page.see("#count", query)
        first = page.evaluate("document.querySelector('#results a').getAttribute('href')")
        if not first.startswith(f"docs/{place}"):
            misses[query] = first
    assert not misses
    page.follow("#results a")
    page.see("nav [aria-current]", "The watchdog")
    assert not page.complaints
    assert not [url for url in page.requests if not url.startswith((site.as_uri(), "data:"))]
