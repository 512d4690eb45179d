"""A failover warns of logical subscribers, unless the old primary shows that none was far ahead."""

import pytest

import subscriber
from lab import Lab

DCS = {**subscriber.DCS, "ttl": 10}
pytestmark = pytest.mark.long


def warners(lab: Lab) -> set[str]:
    return {name for name, member in (lab.members() or {}).items()
            if "subscribers may miss" in member.get("problem", "")}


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
    expected = {old} if segments else set()
    lab.wait_for(lambda: warners(lab) == expected, "the word of the old primary")
    lab.wait_while(lambda: warners(lab) == expected, 3, "that word stands")
    lab.patch_config({"accept_findings": [f"subscribers_may_lack:{lab.epoch()}"]})
    lab.wait_for(lambda: not warners(lab), "its end")
