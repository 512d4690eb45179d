"""Each problem is a finding with a code, also beside a node that knows no codes."""

import base64
import re
from collections.abc import Iterator
from typing import Any

import pytest

from lab import API_PASSWORD, API_USER, ROOT, BareLab, Lab

pytestmark = pytest.mark.rotates

BROKEN = {"archive_command": "false", "fsync": "off"}
MENDED = {"archive_command": "true", "fsync": "on"}
DCS = {"postgresql": {"parameters": {"archive_mode": "on", **MENDED}}}


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_archive() -> Iterator[Lab]:
    with BareLab(dcs=DCS) as lab:
        lab.start()
        lab.wait_until_healthy()
        yield lab


def cluster(lab: Lab, asked: str) -> Any:
    return lab.rest(asked, "/cluster")[1]


def levels(lab: Lab, asked: str, member: str) -> dict[str, str]:
    return {one["code"]: one["level"] for one in cluster(lab, asked)["findings"]
            if one.get("member") == member}


def problem(lab: Lab, asked: str, member: str) -> str:
    members = cluster(lab, asked)["members"]
    return "".join(one.get("problem", "") for one in members if one["name"] == member)


def set_parameters(lab: Lab, parameters: dict[str, str]) -> None:
    lab.patch_config({"postgresql": {"parameters": parameters}})


def test_one_problem_does_not_erase_another_and_each_can_be_accepted(lab: Lab) -> None:
    primary, asked = lab.primary(), lab.replicas()[0]

    def expect(**wanted: str) -> None:
        lab.wait_for(lambda: wanted.items() <= levels(lab, asked, primary).items(), str(wanted))

    set_parameters(lab, BROKEN)
    expect(fsync_off="warning")
    lab.sql(primary, "SELECT pg_logical_emit_message(false, 'x', 'x'), pg_switch_wal()")
    expect(archive_fails="warning", fsync_off="warning")
    lab.wait_for(lambda: re.search("archive_command is failing.*; and fsync is off",
                                   problem(lab, asked, primary)), "both sentences")

    lab.ctl("edit-config", "--force", "-s", f"accept_findings=[fsync_off, archive_fails@{primary}]")
    expect(archive_fails="note", fsync_off="note")
    lab.wait_for(lambda: cluster(lab, asked)["verdict"]["level"] == "ok", "the verdict ok")
    series = f'member="{primary}",code="fsync_off",level="note"}} 1\n'
    lab.wait_for(lambda: series in lab.rest(asked, "/metrics")[1], "the series")
    lab.patch_config({"accept_findings": None, "postgresql": {"parameters": MENDED}})
    lab.wait_for(lambda: "fsync_off" not in levels(lab, asked, primary), "the end of the finding")


def test_the_route_with_the_details_needs_the_login(lab: Lab) -> None:
    assert lab.rest("n1", "/findings")[0] == 401
    token = base64.b64encode(f"{API_USER}:{API_PASSWORD}".encode()).decode()
    connection = lab.http("n1")
    with lab.net.inside("client"):
        connection.request("GET", "/findings", headers={"Authorization": f"Basic {token}"})
        answer = connection.getresponse()
        assert (answer.status, b'"findings_left_out"' in answer.read()) == (200, True)
    connection.close()


def test_each_row_has_a_collector() -> None:
    tables = "".join(path.read_text() for path in ROOT.glob("findings/table*.h"))
    sources = "".join(path.read_text()
                      for folder in ("backup", "cli", "daemon", "findings", "ha", "pgctl")
                      for path in (ROOT / folder).rglob("*.c"))
    codes = set(re.findall(r"^(?:ROW|SHARED)\((\w+),", tables, re.MULTILINE))
    assert codes and not codes - set(re.findall(r"\bFINDING_(\w+)", sources))
