"""A failover warns of logical subscribers, unless the old primary shows that none was far ahead."""

import shutil

import pytest

import subscriber
from failover_slots_helpers import programs_of
from lab import Lab
from major_upgrade_helpers import NEWEST, major, upgrade

pytestmark = pytest.mark.rotates

DCS = {**subscriber.DCS, "ttl": 4, "synchronous_mode": "quorum"}
IS_BARE = True


def warners(lab: Lab) -> set[str]:
    findings = lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
    return {one["member"] for one in findings
            if one["code"] == "subscribers_may_lack" and not one.get("accepted")}


def test_the_warning_outlasts_the_replacement_of_the_lost_primary(lab: Lab) -> None:
    lab.wait_until_synchronous()
    old = lab.primary()
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    epoch = lab.epoch()
    lab.wait_for(lambda: warners(lab) == {lab.primary()}, "the warning of the new primary")

    shutil.rmtree(lab.nodes[old].data)
    shutil.rmtree(lab.nodes[old].raft)
    lab.nodes[old].raft.mkdir()
    lab.recover()
    lab.wait_while(lambda: warners(lab), 2.5, "the warning beside a new machine")
    if int(major(lab, None)) < int(NEWEST):
        status, said = upgrade(lab, lab.primary(), programs_of(NEWEST), "--check")
        assert status == 1 and f"subscribers_may_lack:{epoch}" in said, said

    lab.patch_config({"accept_findings": [f"subscribers_may_lack:{epoch}"]})
    lab.wait_for(lambda: not warners(lab), "its end")


@pytest.mark.parametrize("segments", [0, 4])
def test_the_warning_stays_only_if_the_lost_wal_passes_the_skip(lab: Lab, segments: int) -> None:
    lab.wait_until_synchronous()
    old = lab.primary()
    for name in lab.replicas():
        lab.net.cut_port(old, name, 5432)
    lab.kill_daemon(old)  # Nobody hears how far the WAL goes.
    lab.sql(old, f"""SET synchronous_commit = local; CREATE TABLE unheard AS
        SELECT pg_logical_emit_message(true, 'load', ''), pg_switch_wal()
        FROM generate_series(1, {segments})""")
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    lab.wait_for(lambda: warners(lab) == {lab.primary()}, "the warning of the new primary")
    lab.recover()
    expected = {lab.primary()} if segments else set()
    lab.wait_for(lambda: warners(lab) == expected, "the word of the old primary")
    lab.wait_while(lambda: warners(lab) == expected, 3, "that word stands")
    lab.patch_config({"accept_findings": [f"subscribers_may_lack:{lab.epoch()}"]})
    lab.wait_for(lambda: not warners(lab), "its end")
