"""What `why` and `lost` tell of a restore and of its undo."""

import json

import pytest

from lab import Lab
from restore_helpers import await_story, lab_with_backups, restore, write

__all__ = ["lab_with_backups"]


def listed(lab: Lab) -> list[int]:
    rows = json.loads(lab.ctl("lost", "-f", "json").stdout)
    return [row["transactions"] // 10 * 10 for row in rows]


def expect(lab: Lab, counts: list[int]) -> None:
    """Each report has the rows that were given up, and not the hundred that stay."""
    def lost() -> list[int]:
        reports = lab.rest(lab.primary(), "/events")[1]["reports"]
        return sorted(report["transactions"] // 10 * 10 for report in reports)

    lab.wait_for(lambda: len(lost()) == len(counts), "the reports")
    assert lost() == counts
    change = json.loads(lab.ctl("why", "-f", "json").stdout)
    assert (change["cause"], change["planned"]) == ("restore", True)
    assert change["loss"]["transactions"] // 10 * 10 == counts[-1]
    assert "Restore on" in lab.ctl("why").stdout
    assert "losses" not in lab.rest(lab.primary(), "/cluster")[1]


@pytest.mark.rotates
def test_a_restore_is_called_one_and_only_its_rows_are_lost(lab: Lab) -> None:
    primary, away = lab.primary(), lab.replicas()[0]
    times = [write(lab, row) for row in range(110)]
    await_story(lab, [*range(110)])
    lab.stop_daemon(away)
    restore(lab, primary, "--to", times[99], "--force")
    lab.start(away)
    await_story(lab, [*range(100)])
    expect(lab, [10, 10])
    assert listed(lab) == [10, 10]
    for row in range(100, 120):
        write(lab, row)
    await_story(lab, [*range(120)])
    restore(lab, primary, "--undo", "--force")
    expect(lab, [10, 10, 20, 20])
    lab.wait_for(lambda: listed(lab) == [20, 20], "a list without the rows that are back")
