"""What was set or begun, and then left alone, does not go wrong in silence."""

import pytest

from lab import Lab

DCS = {"ttl": 10}
pytestmark = pytest.mark.long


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
