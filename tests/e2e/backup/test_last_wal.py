"""The last node that stops leaves no acknowledged row out of a slow archive."""

import signal

import pytest

from host import PATIENCE
from lab import Lab


@pytest.fixture(name="whole_lab", scope="module")
def single_node():
    with Lab(("n1",)) as lab:
        yield lab


def stop_until_the_daemon_archives(lab):
    """Returns the segment that PostgreSQL's own archiver did not get through."""
    node = lab.nodes["n1"]
    lab.wait_until_archived()
    known = len(node.log.read_text())
    (node.home / "hang").write_text("archive-push")
    [(segment,)] = lab.sql(None, "SELECT pg_walfile_name(pg_create_restore_point('last'))")
    lab.signal_daemon("n1", signal.SIGTERM)
    lab.wait_for(lambda: "is being archived" in node.log.read_text()[known:], "the daemon's call")
    assert not lab.repository.has(segment)
    return segment


def test_the_daemon_archives_what_the_shutdown_has_left(lab):
    node, segment = lab.nodes["n1"], stop_until_the_daemon_archives(lab)
    (node.home / "hang").unlink()
    assert node.daemon.wait(timeout=PATIENCE) == 0
    assert lab.repository.has(segment)


@pytest.mark.rotates
def test_a_second_signal_ends_the_wait_and_the_next_start_archives_the_rest(lab):
    node, segment = lab.nodes["n1"], stop_until_the_daemon_archives(lab)
    lab.signal_daemon("n1", signal.SIGTERM)
    assert node.daemon.wait(timeout=20) == 0  # The call's own limit is longer.
    assert not lab.repository.has(segment)
    (node.home / "hang").unlink()
    lab.start("n1")
    lab.wait_for(lambda: lab.repository.has(segment), "the last segment")
