"""One open status page through each outage of the cluster that `setup` makes, over TLS.

SCREENSHOTS=folder keeps a picture of each step.
"""

import datetime
import os
import pathlib

import pytest

from browser import Browser
from lab import ROOT

pytestmark = pytest.mark.rotates

DCS = {"retry_timeout": 6}  # For this long a primary without a quorum is only frozen.


@pytest.fixture(scope="module")
def page(whole_lab):
    with Browser(whole_lab.net) as browser:
        yield browser
        assert not browser.complaints


def watch(lab, page, name):
    lab.wait_until_synchronous()
    assert lab.url(name).startswith("https://")
    page.open("about:blank")
    page.open(f"{lab.url(name)}/ui")
    page.see(".node.leader", "running")


def keep(page, name):
    if folder := os.environ.get("SCREENSHOTS"):
        page.screenshot(pathlib.Path(folder, f"real-{name}.png"))


def test_the_manual_names_the_roles_that_a_script_finds(lab):
    lab.wait_until_synchronous()
    roles = {member["role"] for member in lab.rest("n1", "/cluster")[1]["members"]}
    assert "quorum_standby" in roles
    assert all(f"| `{role}` |" in (ROOT / "docs/monitoring.md").read_text() for role in roles)


def test_wal_that_waits_for_replay_is_lag(lab, page):
    primary, replica = lab.wait_for_primary(), lab.replicas()[0]
    watch(lab, page, primary)
    lab.sql(replica, "SELECT pg_wal_replay_pause()")
    try:
        lab.sql(primary, "CREATE TABLE waits AS SELECT generate_series(1, 150000)")
        page.see(f".branch:has([data-name={replica}]) .lag", "MB replay lag\nall WAL received")
        page.see(".legend", "MB")
        keep(page, "replay")
    finally:
        lab.sql(replica, "SELECT pg_wal_replay_resume()")


def test_a_pause_is_seen_to_cancel_a_scheduled_switchover(lab, page):
    primary = lab.wait_for_primary()
    watch(lab, page, primary)
    later = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    lab.ctl("switchover", "--scheduled", later.isoformat(timespec="seconds"), "--force")
    page.see("#work", "A switchover is scheduled")
    lab.ctl("pause", "--wait")
    try:
        page.see("#work", "will not happen")
        page.see("#events", "the cluster was paused by")
        keep(page, "paused")
    finally:
        lab.ctl("resume", "--wait")
        assert lab.rest(primary, "/switchover", "DELETE")[0] == 200
    page.see("#events", "the cluster was resumed by")


def test_the_primary_says_that_writes_have_stopped_when_both_replicas_are_lost(lab, page):
    primary, replicas = lab.wait_for_primary(), lab.replicas()
    watch(lab, page, primary)
    for name in replicas:
        lab.kill_node(name)
    page.see("h1", f"No primary is reachable, and writes to {primary} have stopped")
    page.see("#verdict", "Its PostgreSQL is stopped")
    assert "there is no primary, and writes have stopped: start them" in page.text("#verdict")
    assert "Writes have stopped" in page.text("#forecast")
    listed = lab.ctl("list", on=primary, check=False).stdout
    assert "Writes have stopped" in listed and "is lost now" not in listed + page.text("main")
    keep(page, "replicas-lost")


def test_each_side_of_a_partition_says_only_what_it_knows(lab, page):
    old, replicas = lab.wait_for_primary(), lab.replicas()
    watch(lab, page, old)
    for name in replicas:
        lab.net.cut(old, name)
    new = lab.wait_for_another_primary(old)
    page.see("h1", f"No primary is reachable, and writes to {old} have stopped")
    page.see("#verdict", "Another node may be the primary")
    keep(page, "partition-minority")

    page.follow(f"#verdict a[href^='{lab.url(new)}/']")
    page.see("h1", f"{old} is down, and {new} took over")
    page.see("#problems", f"no node can take over if {new} fails")
    assert "running" not in page.text(f".node[data-name={old}]")
    keep(page, "partition-majority")
