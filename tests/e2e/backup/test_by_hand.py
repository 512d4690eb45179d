"""Backups and restores by hand, with the shipped retention and a repository that falters."""

import pytest

from lab import Lab
from repository import skip_unless_it_knows_postgresql
from test_restore_exact import start_story


@pytest.fixture(name="lab", scope="module")
def one_node():
    skip_unless_it_knows_postgresql()
    with Lab(("n1",)) as lab:
        start_story(lab)
        yield lab


def test_edit_config_knows_the_days_that_setup_keeps(lab):
    def warnings(*settings):
        words = [f"--set=auto_backup.{one}" for one in settings]
        return lab.ctl("edit-config", *words, typed="n\n", check=False).stdout

    said = warnings("keep=1")
    assert "keep_days is 7, which keeps more" in said and "only up to" not in said
    assert "14 days now, and only up to 8 days" in warnings("full_every=1d")
    said = warnings("keep=1", "keep_days=0")
    assert "only up to 7 days" in said and "keeps more" not in said
