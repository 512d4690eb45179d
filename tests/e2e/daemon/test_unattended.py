"""What was set or begun, and then left alone, does not go wrong in silence."""

import contextlib
import datetime
import time

import pytest

import pooler
from lab import Lab, dsn

DCS = {"ttl": 10}
pytestmark = pytest.mark.rotates


def codes(lab: Lab, name: str) -> set[str]:
    if lab.members_seen_by(name) is None:
        return set()
    return {one["code"] for one in lab.rest(name, "/cluster")[1].get("findings", [])}


def test_an_archive_command_that_archives_nothing_is_named(lab: Lab) -> None:
    primary = lab.primary()
    for change, is_named in (("SET archive_command = '/bin/true'", True),
                             ("RESET archive_command", False)):
        lab.sql(primary, f"ALTER SYSTEM {change}")
        lab.sql(primary, "SELECT pg_reload_conf()")
        lab.wait_for(lambda want=is_named: ("archive_discards" in codes(lab, primary)) == want,
                     f"the findings after {change}")


def test_only_a_watchdog_rounds_the_ttl_up(lab: Lab) -> None:
    node = lab.nodes[lab.primary()]
    lab.patch_config({"ttl": 9.5})
    lab.wait_for(lambda: lab.state(node.name)["lease"]["ttl_ms"] == 9500, "the fraction")
    device = node.home / "watchdog"
    device.touch()
    node.change_settings(
        {"watchdog": {"mode": "automatic", "driver": "testing", "device": str(device)}})
    lab.ctl("reload", "demo", node.name, "--force")
    lab.wait_for(lambda: lab.state(node.name)["lease"]["ttl_ms"] == 10000, "whole seconds")
    assert device.read_text().startswith("Ctimeout=10\n")
    lab.patch_config(DCS)


def test_the_next_daemon_makes_a_scheduled_restart_unless_it_is_overdue(lab: Lab) -> None:
    name = lab.replicas()[0]
    node = lab.nodes[name]
    before = node.postmaster()

    def schedule_and_die(seconds: int, **conditions: object) -> float:
        at = time.time() + seconds
        stamp = datetime.datetime.fromtimestamp(at, datetime.timezone.utc).isoformat()
        lab.wait_for(lambda: not (node.raft / "restart").exists(), "no schedule on the disk")
        lab.wait_until_healthy()
        assert lab.rest(name, "/restart", "POST", {"schedule": stamp, **conditions})[0] == 202
        lab.wait_for((node.raft / "restart").exists, "the schedule on the disk")
        lab.kill_daemon(name)
        return at

    conditions = {"role": "replica", "restart_pending": True, "timeout": 77}
    schedule_and_die(3600, **conditions)
    lab.start(name)
    lab.wait_for(lambda: lab.status(name, "/replica") == 200, "the next daemon")
    assert conditions.items() <= lab.rest(name, "/patroni")[1]["scheduled_restart"].items()
    assert lab.rest(name, "/restart", "DELETE")[0] == 200

    at = schedule_and_die(8)
    lab.wait_for(lambda: time.time() > at, "its time")
    lab.start(name)
    lab.wait_for(lambda: "restart_missed" in codes(lab, name), "the note")
    lab.wait_for(lambda: lab.status(name, "/replica") == 200, "the next daemon")
    assert node.postmaster() == before

    at = schedule_and_die(15)
    lab.start(name)
    started = "SELECT 1 WHERE pg_postmaster_start_time() >= to_timestamp(%s)"
    lab.wait_for(lambda: lab.try_sql(name, started, at), "the restart")
    assert "restart_missed" not in codes(lab, name)


def test_pgbouncer_goes_on_if_its_daemon_dies_in_a_planned_change(lab: Lab) -> None:
    primary, name = lab.primary(), lab.replicas()[0]
    node = lab.nodes[name]
    lab.nodes[primary].change_settings({"pgbouncer": {"pause_timeout": 30}})
    node.change_settings({"pgbouncer": {"hosts": str(node.home)}})
    log = lab.dir / f"pgbouncer-{name}.log"
    pooled = dsn(node.address, pooler.PORT)
    with pooler.pgbouncer(lab, name, node.home, f"[databases]\n* = host={node.address}"):
        for each in (name, primary):
            lab.kill_daemon(each)
            lab.start(each)
            lab.wait_until_healthy()
        with contextlib.closing(lab.connect(pooled)) as slow:
            slow.cursor().execute("BEGIN; SELECT 1")  # The change waits for this transaction.
            with contextlib.suppress(TimeoutError):
                lab.rest(primary, "/restart", "POST", {}, timeout=1)
            lab.wait_for(lambda: "PAUSE command" in log.read_text(), "the pause")
            assert "RESUME" not in log.read_text().split("PAUSE command")[-1]
            lab.kill_daemon(name)
        lab.wait_for(lambda: "RESUME" in log.read_text().split("PAUSE command")[-1], "its end")
        assert lab.sql(pooled, "SELECT 1") == [(1,)]
