"""Takes docs/status-page.png from a real cluster that has had a slow replica and a failover.

SCREENSHOTS=folder also keeps pictures of the page in trouble.
"""

import os
import pathlib
import signal
import time

from browser import Browser
from lab import ROOT, Lab

DCS = {"synchronous_mode": "quorum"}


def write(lab: Lab, seconds: int) -> None:
    """About 100 kB each second. The time only gives the plot its width."""
    primary = lab.wait_for_primary()
    lab.sql(primary, "CREATE TABLE IF NOT EXISTS orders (note text)")
    for _ in range(seconds):
        lab.sql(primary, "INSERT INTO orders SELECT md5(n::text) FROM generate_series(1, 1000) n")
        time.sleep(1)


def keep(page: Browser, name: str) -> None:
    if folder := os.environ.get("SCREENSHOTS"):
        page.look_like(390, 844)
        page.screenshot(pathlib.Path(folder, f"{name}-phone.png"))
        page.look_like(1200, 800, "dark")
        page.screenshot(pathlib.Path(folder, f"{name}-wide.png"))


def test_take_the_picture(lab: Lab) -> None:
    lab.wait_until_synchronous()
    old = lab.primary()
    watched, slow = lab.replicas()
    write(lab, 20)
    [(receiver,)] = lab.sql(slow, "SELECT pid FROM pg_stat_wal_receiver")
    os.kill(receiver, signal.SIGSTOP)
    write(lab, 20)
    os.kill(receiver, signal.SIGCONT)
    write(lab, 20)
    with Browser(lab.net) as page:
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        page.open(f"{lab.url(watched)}/ui")
        page.see("#problems", old)
        page.see("#events details[open]", "Cause")
        keep(page, "failover")

        lab.recover()
        write(lab, 15)
        lab.wait_until_replicated()
        page.see("#forecast", "may take over")
        page.look_like(1200, 800)
        page.see("h1", "No problem found")
        page.screenshot(ROOT / "docs/status-page.png")

        lab.kill_node(old)
        lab.kill_node(slow)
        page.see("h1", "No primary is reachable")
        keep(page, "cut-off")
