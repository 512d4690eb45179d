"""The checks of test_life.py can fail."""

import pytest

from ledger import Change, Ledger
from life_helpers import make_a_backup, new_life  # noqa: F401
from repository import archive_a_segment

pytestmark = pytest.mark.rotates


def lose_an_archived_segment(life):
    with life.ledger.writing(life.lab):
        segment = archive_a_segment(life.lab, life.lab.repository)
    [file] = life.lab.repository.path.glob(f"archive/*/*/*/{segment}-*")
    file.unlink()


def test_a_gap_in_the_archive_fails_the_life_even_if_a_backup_follows(life):
    words = "a gap that starts|the archive does not reach that time"
    life.earliest()  # Waits for the first backup.
    # This does not use live(), because its check would race with the daemon to find the gap.
    lose_an_archived_segment(life)
    with pytest.raises(AssertionError, match=words):
        make_a_backup(life)


@pytest.mark.parametrize("moment, right, wrong", [
    (25, [{1}], [set(), {1, 2}]),
    (35, [{1}, {1, 2}], [{2}]),
    (55, [{1, 2}, {3}], [{1, 3}, {1, 2, 3}]),  # A restore changes all its rows or none.
    (65, [{3}], [{1, 2}]),
])
def test_the_ledger_leaves_open_only_what_was_on_its_way(moment, right, wrong):
    ledger = Ledger()
    ledger.changes = [Change(10, 20, {1}), Change(30, 40, {2}), Change(50, 60, {3}, {1, 2})]
    for rows in right:
        ledger.assert_right(rows, moment, "the copy")
    for rows in wrong:
        with pytest.raises(AssertionError, match="the copy lacks"):
            ledger.assert_right(rows, moment, "the copy")
