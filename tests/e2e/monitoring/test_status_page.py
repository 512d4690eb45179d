"""The status page of real daemons, in Chromium."""

import signal
import urllib.request

import pytest

from browser import Browser

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"synchronous_mode": "quorum"}
MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"


@pytest.fixture(scope="module")
def page(whole_lab):
    with Browser(whole_lab.net) as browser:
        yield browser


def address(lab, name):
    return f"{lab.url(name)}/"


def test_the_page_has_a_strict_policy_and_only_its_own_files(lab):
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=lab.tls))
    with lab.net.inside("client"), opener.open(address(lab, "n1") + "ui") as answer:
        policy = answer.headers["Content-Security-Policy"]
    assert policy.startswith("default-src 'none';") and "unsafe" not in policy
    for path in ("/ui/nothing.js", "/ui/../config", "/ui/ui.c"):
        assert lab.rest("n1", path)[0] == 404


def test_markup_in_a_tag_stays_text(lab, page):
    node = lab.nodes[lab.replicas()[0]]
    node.change_settings({"tags": {"site": MARKUP}})
    lab.signal_daemon(node.name, signal.SIGHUP)
    page.open(address(lab, node.name) + "ui/")
    page.see(".tags", f"site: {MARKUP}")
    assert page.count("main img, main b") == 0
    assert not page.complaints
    # The policy would stop a mistake in our own scripts, too.
    mistake = "try { document.body.innerHTML = '<b>'; 'taken' } catch (error) { error.name }"
    assert page.evaluate(mistake) == "TypeError"
    page.evaluate("new Promise((done) => setTimeout(done))")
    page.complaints.clear()


def test_one_open_page_sees_a_failover_and_then_the_end_of_its_own_node(lab, page):
    lab.wait_until_synchronous()
    old = lab.wait_for_primary()
    watched, other = lab.replicas()
    page.open("about:blank")
    page.requests.clear()
    page.open(address(lab, watched) + "ui")
    page.see("h1", "No problem found")
    page.see("#forecast", f"If {old} is lost now")
    page.see(".legend", other)

    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    page.see(".node.leader", new)
    assert "running" not in page.text(f".node[data-name={old}]")
    page.see("h1", f"{old} is down, and {new} took over")
    page.see("#events details[open]", "Cause")
    page.see(".changes", f"{new} took over")
    page.see("#problems", old)

    lab.kill_node(other)
    page.see("#verdict", "there is no primary, and writes have stopped: start them")
    assert f"Open {other}" in page.text("#verdict a")

    lab.kill_node(watched)
    page.see("h1", f"{watched} is not responding")
    assert "is not responding" in page.evaluate("document.title")
    assert page.count("#views.stale") == 1

    lab.start()
    page.see(".node.leader", "running")
    lab.wait_for(lambda: page.count("#views.stale") == 0, "the page to be live again")
    assert not page.complaints
    assert all(url.startswith(address(lab, watched)) for url in page.requests)
