"""The status page in Chromium, with prepared answers for states that take long to cause.

SCREENSHOTS=folder keeps a picture of each state: wide and light, and on a phone and dark.
"""

import http.server
import json
import math
import os
import pathlib
import threading
import time

import pytest

import net
from browser import Browser
from lab import ROOT

MB = 1 << 20
MARKUP = "<img src=x onerror=alert(1)>"
UNHEARD = {"lsn": "unknown", "lag": 69 * MB}  # The view has the whole WAL as its lag.


def member(name, role="quorum_standby", state="streaming", **more):
    number = name[1:] if name[1:].isdigit() else 9
    lags = {} if role in ("leader", "witness") else {"lag": 0, "replay_lag": 0, "upstream": "n1"}
    return {"name": name, "role": role, "state": state, "host": f"10.0.0.{number}", "port": 5432,
            "api_url": f"http://10.0.0.{number}:8008/patroni", "timeline": 2, **lags, **more}


def down(name):
    return member(name, "replica", "unknown", **UNHEARD)


def finding(code, level, text, **more):
    return {"code": code, "level": level, "text": text, **more}


def pending(name):
    return [finding("restart_pending", "warning", "new settings wait", member=name)]


LEADER = member("n1", "leader", "running")
FORECAST = {
    "state": "ok", "primary": "n1", "successor": "n2", "reason": None, "help": None,
    "text": "If n1 is lost now, n2 takes over, and no commit is lost.", "bytes_at_risk": 0,
    "slots_at_risk": False, "unarchived_bytes": 0, "voters": 3, "nodes_may_fail": 1,
    "candidates": [{"name": "n2", "text": "takes over"}, {"name": "n3", "text": "may take over"}],
}
NOBODY = {**FORECAST, "state": "none", "successor": None, "reason": "all replicas lag too far",
          "text": "If n1 is lost now, nobody takes over.", "help": "let them catch up",
          "candidates": [{"name": name, "text": "is 45 MB behind"} for name in ("n2", "n3")]}
SITES = {**FORECAST, "voters": 5, "votes": 5, "sites": [
    {"name": "dc1", "votes": 2, "state": "none", "help": "let commits wait for `another` site",
     "text": "If dc1 is lost now, no node takes over: n3 may be missing commits."},
    {"name": MARKUP, "votes": 2, "state": "ok", "help": None,
     "text": f"If {MARKUP} is lost now, n1 remains the primary."}]}
NO_QUORUM = {**NOBODY, "state": "no_primary", "candidates": [],
             "text": "This node has no quorum and sees no primary."}
AFTER_FAILOVER = {
    "members": [LEADER, member("n2"), down("n3")], "forecast": NOBODY, "heard_ago_ms": 3600000,
    "findings": [finding("daemon_unreachable", "wrong", "is not reachable", member="n3")],
    "outlook": [finding("failover_impossible", "warning", "1 of 3 voters would be left")]}
LATER = "2031-03-15T12:00:00+00:00"


class Node(http.server.SimpleHTTPRequestHandler):
    """It is below a path, as behind a proxy."""

    cluster = {}
    name = "n2"
    heard_ago_ms = 83000
    newer = []  # Events that come before the usual ones.
    broken = ()  # The views that fail.

    def views(self):
        now = int(time.time() * 1000)
        members = self.cluster["members"]
        change = {"kind": "change", "time_ms": now // 60000 * 60000 - 900000, "node": "n1",
                  "epoch": 2, "from": "n3", "to": "n1", "planned": False,
                  "text": "n1 took over from n3",
                  "lines": [{"label": "Cause", "text": f"n3 was silent to all {MARKUP}"},
                            {"label": "Lost", "text": "nothing"}]}
        clone = {"kind": "clone", "time_ms": now - 3000000, "text": "n2 was cloned", "lines": []}
        lags = {"n2": [int(9 * MB * math.sin(i / 25) ** 8) for i in range(360)],
                "n3": [None if 260 < i < 280 else i % 90 * MB // 9 for i in range(300)]}
        return {
            "cluster": {"scope": "shop", "forecast": FORECAST, **self.cluster},
            "state": {"name": self.name, "version": "1", "time_ms": now, "epoch": {"number": 2},
                      "lease": {"runs": False},
                      "members": [{"name": each["name"], "voter": True,
                                   "heard_ago_ms": self.heard_ago_ms,
                                   "fresh": each["state"] != "unknown"} for each in members]},
            "events": {"events": [*self.newer, change, clone]},
            "lag": {"time_ms": now, "step_ms": 10000, "members": [
                {"name": name, "receive_lag": lag, "replay_lag": [*lag[:-1], 40 * MB]}
                for name, lag in lags.items()]},
        }

    def do_GET(self):
        name = self.path.removeprefix("/behind/")
        view = self.views().get(name)
        if name in self.broken:
            self.send_error(502)
            return
        if view is None:
            self.directory = str(ROOT / "api/ui")
            self.path = "/" if name == "ui" else name.removeprefix("ui")
            super().do_GET()
            return
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(view).encode())

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def show():
    """Opens the page for this answer to GET /cluster."""
    network = net.Net([])
    try:
        with network.inside("client"):
            server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        with server, Browser(network) as page:
            def opened(node="n2", heard_ago_ms=83000, newer=(), **cluster):
                Node.cluster, Node.name, Node.heard_ago_ms = cluster, node, heard_ago_ms
                Node.newer, Node.broken = newer, ()
                page.open("about:blank")
                page.open(f"http://127.0.0.1:{server.server_port}/behind/ui")
                page.see("#events", "n1 took over")
                return page
            yield opened
            server.shutdown()
            assert not page.complaints
    finally:
        network.close()


# The answer, the headline, and texts that the page must have.
STATES = {
    "well": ({"members": [LEADER, member("n2"), member("n3", lag=2048)]},
             "No problem found",
             ["2 replicas are streaming", "2 kB behind", "next in line", "1 of 3"]),
    "behind": ({"members": [LEADER, *(member(each, "replica", lag=45 * MB)
                                      for each in ("n2", "n3"))],
                "forecast": NOBODY, "outlook": [finding(
                    "failover_impossible", "warning", NOBODY["reason"], remedy=NOBODY["help"])]},
               "If n1 fails, no node will take over",
               ["45 MB behind", "let them catch up"]),
    "loss": ({"members": [LEADER, member("n2"), member("n3", "replica", "unknown", **UNHEARD)],
              "outlook": [finding("loss_unacknowledged", "warning", "1,318 commits", urgent=True)]},
             "Commits were lost", ["pgbatonctl lost --acknowledge", "unreachable for 1 min 23 s"]),
    "no_primary": ({"members": [member("n1", "replica", "unknown"), member("n2", state="running"),
                                member("n3", state="running")],
                    "problem": "no node is primary: run `pgbatonctl failover` to accept the loss",
                    "findings": [finding("no_primary", "wrong", "no node is primary")],
                    "forecast": {**NOBODY, "state": "no_primary", "text": "Nobody is primary."}},
                   "There is no primary", ["pgbatonctl failover"]),
    "address": ({"members": [{**LEADER, "vip": "10.0.0.100"}, member("n2")]},
                "No problem found", ["n1 holds the virtual IP 10.0.0.100", "VIP 10.0.0.100"]),
    "kept_out": ({"members": [{**LEADER, "problem": "is full", "problem_level": "wrong"},
                              member("n2")], "verdict": {"level": "wrong"},
                  "findings": [finding("disk_full", "wrong", "is full", member="n1", urgent=True)]},
                 "n1 is the primary, but clients are not served", ["is full"]),
    "findings": ({"members": [LEADER, member("n2", problem="both", problem_level="warning")],
                  "findings_left_out": 7, "findings": [
                      finding("fsync_off", "warning", "fsync is off", member="n2", remedy="mend"),
                      finding("of_a_later_version", "warning", MARKUP, member="n2"),
                      finding("disk_nearly_full", "note", "is full", member="n1", accepted=True)]},
                 "n1 is the primary, and 2 problems need attention",
                 ["fsync is off; mend [fsync_off]", f"{MARKUP} [of_a_later_version]",
                  "is full [disk_nearly_full, accepted]", "7 more findings"]),
    "notes": ({"members": [LEADER, member("n2")], "findings": [
        finding("clock_not_kept", "note", "no clock", member=name) for name in ("n1", "n2")]},
        "No problem found", ["n1, n2", "no clock [clock_not_kept]"]),
    "backup": ({"members": [LEADER, member("n2")], "backup": {
        "last": "2031-03-15T12:00:00+00:00", "restorable_since": "2031-02-15T12:00:00+00:00",
        "running": True}}, "No problem found", ["Mar 2031", "Feb 2031", "a backup is running"]),
    "tested": ({"members": [LEADER, member("n2")], "backup": {
        "last": "2031-03-15T12:00:00+00:00",
        "tested": {"time": "2031-07-15T12:00:00+00:00", "duration_ms": 725000, "member": "n2"}}},
        "No problem found", ["Jul 2031", "restored in 12"]),
    "windows": ({"members": [LEADER, member("n2")], "backup": {
        "last": "2031-04-15T12:00:00+00:00", "verified": "2031-05-15T12:00:00+00:00", "windows": [
            {"from": "2031-01-15T12:00:00+00:00", "to": "2031-02-15T12:00:00+00:00", "open": False},
            {"from": "2031-03-15T12:00:00+00:00", "to": "2031-06-15T12:00:00+00:00", "open": True},
        ]}}, "No problem found",
        ["Jan 2031", "Feb 2031", "after a gap", "Mar 2031", "newest archived WAL", "May 2031"]),
    "operation": ({"members": [LEADER, member("n2")], "pause": True, "outlook": [
        finding("operation_unfinished", "warning", "on n1", subject="upgrade", remedy="go back")]},
        "The cluster is paused for an unfinished upgrade", ["on n1; go back"]),
    "paused": ({"members": [LEADER, member("n2")], "pause": True, "scope": "it's; mine",
                "outlook": [finding("cluster_paused", "warning", "there is no failover")]},
               "The cluster is paused", ["pgbatonctl resume 'it'\\''s; mine'"]),
    "many": ({"members": [
        LEADER, member("n2", tags={"clonefrom": True, "site": "Paris"}),
        member("n3", "replica", upstream="n2", lag=MB, replay_lag=900 * MB, pending_restart=True,
               pending_restart_reason={"max_connections": {}}),
        member("n4", "replica", "creating replica", progress="1048576/4194304 kB (25%)"),
        member("n5", "replica", "start failed", problem="is damaged"),
        member("n6", "witness", "running")], "outlook": pending("n3"),
        "findings": [finding("wal_reset", "wrong", "`pgbatonctl reinit` helps", member="n5")]},
        "n1 is the primary, and 2 problems need attention",
        ["1 GB of 4 GB", "pgbatonctl reinit shop n5", "pgbatonctl restart shop --pending",
         "900 MB replay lag\n1 MB not received"]),
    "sites": ({"members": [{**LEADER, "site": "dc1"}, member("n2", site="dc1"),
                           member("n3", "replica", site=MARKUP),
                           member("n4", "replica", site=MARKUP, upstream="n3"),
                           member("n5", "witness", "running")], "forecast": SITES,
               "outlook": [finding("site_at_risk", "warning", "If dc1 is lost now", subject="dc1",
                                   remedy="let commits wait")]},
              "n1 is the primary, and 1 problem needs attention",
              ["2 of 5 votes", "If dc1 is lost now", "let commits wait", "from n3",
               "No site"]),
    "replicas_lost": ({"node": "n1", "forecast": NO_QUORUM, "members": [
        {**LEADER, "state": "stopped"}, down("n2"), down("n3")]},
        "No primary is reachable, and writes to n1 have stopped",
        ["Its PostgreSQL is stopped", "Last primary",
         "If n2 and n3 are down, there is no primary, and writes have stopped: start them"]),
    "cut_off": ({"forecast": NO_QUORUM, "members": [
        {**LEADER, "state": "unknown"}, member("n2", state="running"), down("n3")]},
        "No primary is reachable from n2", ["Another node may be the primary"]),
    "paused_alone": ({"node": "n1", "pause": True, "forecast": NOBODY,
                      "members": [LEADER, down("n2"), down("n3")]},
                     "n1 has no quorum", ["The primary n1 is still running"]),
    "outage": ({"members": [down("n1"), member("n2", state="running"), member("n3")],
                "problem": "no node is primary: all replicas lag too far",
                "forecast": {**NO_QUORUM, "text": "There is no primary."},
                "newer": [{"kind": "no_primary", "ongoing": True, "time_ms": 1, "lines": [],
                           "text": "No node is known to be primary"}]},
               "There is no primary, and writes have stopped", ["all replicas lag too far"]),
    "failover": (AFTER_FAILOVER, "n3 is down, and n1 took over",
                 ["What happened", "no node can take over if n1 fails: 1 of 3 voters"]),
    "down_again": ({**AFTER_FAILOVER, "heard_ago_ms": 83000},
                   "If n1 fails, no node will take over", ["unreachable for 1 min"]),
    "replay_paused": ({"members": [LEADER, member("n2", replay_lag=9 * MB)]},
                      "No problem found", ["9 MB replay lag\nall WAL received", "40 MB"]),
    "scheduled": ({"members": [LEADER, member("n2", scheduled_restart={"schedule": LATER})],
                   "scheduled_switchover": {"at": LATER, "to": "n2"}},
                  "No problem found",
                  ["A switchover to n2 is scheduled", "A restart is scheduled"]),
    "circle": ({"members": [LEADER, member("n2", upstream="n3"), member("n3", upstream="n2"),
                            member(MARKUP * 2, api_url="javascript:alert(1)")]},
               "No problem found", [MARKUP]),
}


@pytest.mark.parametrize("name", STATES)
def test_the_page_names_the_worst_and_fits_each_screen(show, name):
    cluster, headline, texts = STATES[name]
    page = show(**cluster)
    assert page.text("h1") == headline
    for text in texts:
        assert text in page.text("main")
    assert page.count(".node[data-name]") == len(cluster["members"])
    assert page.count("main img") == 0
    assert "69 MB" not in page.text("#nodes")  # The lag of a member that is not heard.
    for size in ((360, 740, "dark"), (1280, 800, "light")):
        page.look_like(*size)
        assert page.evaluate("document.documentElement.scrollWidth") <= size[0]
        if folder := os.environ.get("SCREENSHOTS"):
            page.screenshot(pathlib.Path(folder, f"{name}-{size[2]}.png"))


def test_the_page_does_not_contradict_itself(show):
    level = {**FORECAST, "unarchived_bytes": 16 * MB,
             "candidates": [{"name": "n2", "text": "takes over", "lag_bytes": 0}]}
    page = show(forecast=level, members=[
        LEADER, member("n2", lag=336), member("n3", "replica", "stopped", **UNHEARD),
        member("n4", "replica", "running"), member("n5", "witness", "stopped")])
    assert "behind" not in page.text("#nodes")
    assert page.count("#forecast .warning") == 0  # The archive always lacks the newest WAL.
    assert page.count(".node.busy[data-name=n4]") == 1  # It gets no WAL.
    assert page.count(".node.wrong[data-name=n5]") == 1 and "votes" not in page.text("#nodes")


def test_a_dead_site_has_no_green_tick_and_no_advice_assumes_systemd(show):
    sites = [{"name": name, "votes": 1, "state": "ok", "help": None, "text": "n1 stays."}
             for name in ("dc1", "dc2", "dc3")]
    page = show(forecast={**SITES, "sites": sites}, members=[
        {**LEADER, "site": "dc1"}, member("n2", site="dc2"),
        member("n3", "replica", "unknown", site="dc3", **UNHEARD)],
        findings=[finding("daemon_unreachable", "wrong", "is not reachable", member="n3")])
    assert page.count("[data-site=dc2] .answer .sign.good") == 1
    assert page.count("[data-site=dc3] .answer .sign.wrong") == 1
    assert "n3" in page.text("#problems") and "journalctl" not in page.text("main")


def test_an_update_keeps_what_the_reader_has_chosen(show):
    page = show(members=[LEADER, member("n2", pending_restart=True)], outlook=pending("n2"))
    page.see("#events", "n3 was silent to all")
    page.click("#events summary")
    page.click("button[value=receive_lag]")
    page.evaluate("getSelection().selectAllChildren(document.querySelector('.command'))")
    Node.cluster |= {"members": [LEADER, member("n2", pending_restart=True, lag=MB)]}
    page.see("#nodes", "1 MB behind")
    assert page.count("#events details[open]") == 0
    assert "40 MB" not in page.text(".legend")
    assert page.evaluate("String(getSelection())") == "pgbatonctl restart shop --pending"


def test_a_copy_shows_its_time_left(show):
    def copied(kilobytes):
        return [LEADER, member("n2", state="creating replica", progress=f"{kilobytes}/9000 kB")]

    page = show(members=copied(1000))
    Node.cluster = {"members": copied(2000)}
    page.see("#work", " left")


def test_one_command_restarts_all_members_that_need_it(show):
    names = ("n1", "n2", "n3")
    reason = {"pending_restart_reason": {"max_connections": {}}}
    page = show(members=[{**LEADER, **reason}, member("n2", **reason), member("n3", **reason)],
                outlook=[one for name in names for one in pending(name)])
    assert page.text(".command") == "pgbatonctl restart shop --pending"
    assert "n1, n2, n3" in page.text("#problems") and "max_connections" in page.text("#problems")


def test_a_pause_takes_back_what_is_scheduled(show):
    page = show(**STATES["scheduled"][0], pause=True)
    assert page.text("#work").count("will not happen, because the cluster is paused") == 2
    assert "is scheduled" not in page.text("#work")


def test_names_keep_their_backticks(show):
    text = 'the slot "a`b`c" of the role x`y`z has lost its WAL'
    page = show(members=[LEADER, member("n`2")], findings=[
        finding("slot_lost_wal", "warning", text, member="n1"),
        finding("wal_reset", "wrong", "`pgbatonctl reinit` helps", member="n`2")])
    assert text in page.text("#problems")
    assert page.text("#problems code").split("\n") == ["y", "pgbatonctl reinit"]


def later_events(count):
    now = int(time.time() * 1000)
    return [{"kind": "config", "time_ms": now - number, "text": f"change {number}",
             "lines": [{"label": "Key", "text": "ttl"}]} for number in range(count)]


def test_new_events_leave_the_focus_where_it_is(show):
    page = show(members=[LEADER, member("n2")])
    page.evaluate("document.querySelector('#events summary').focus()")
    Node.newer = later_events(15)
    page.see("#events", "change 14")
    assert page.evaluate("document.activeElement.innerText") == "n1 took over from n3"
    assert page.text("#events summary").split("\n")[:2] == ["change 0", "change 1"]


def test_the_link_in_the_headline_opens_the_explanation_of_a_failover(show):
    page = show(**AFTER_FAILOVER)
    Node.newer = later_events(15)
    page.see("#events", "change 11")
    assert "n3 was silent" not in page.text("#events")
    page.click("#verdict a[data-event]")
    page.see("#events :target details[open]", "n3 was silent")


@pytest.mark.parametrize("view", ["lag", "events"])
def test_a_view_that_fails_takes_nothing_away(show, view):
    page = show(members=[LEADER, member("n2")])
    Node.broken, Node.newer = (view,), later_events(1)
    page.see(f"#{view}", f"Could not load the {view}: HTTP status 502")
    assert "n1 took over" in page.text("#events") and page.count(".plot") == 1
    assert ("change 0" in page.text("#events")) == (view == "lag")
