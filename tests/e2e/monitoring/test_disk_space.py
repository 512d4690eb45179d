"""A full disk is named and nothing else is blamed, and the daemon's own queries need no disk."""

import contextlib
import shutil

import pytest

from lab import BareLab

pytestmark = pytest.mark.rotates


@pytest.fixture(name="whole_lab", scope="module")
def small_lab():
    dcs = {"postgresql": {"parameters": {"track_activity_query_size": "1MB"}}}
    with BareLab(names=("n1",), dcs=dcs, volumes={"postgres": 300}) as lab:
        yield lab


@contextlib.contextmanager
def crashed_by_a_full_disk(lab):
    node = lab.node("n1")
    ballast, known = node.home / "ballast", len(node.log.read_text())
    ballast.write_bytes(bytes(shutil.disk_usage(node.home).free - (1 << 20)))

    def fails_to_start():
        lab.try_sql("n1", "SELECT pg_logical_emit_message(true, 'x', 'x'), pg_switch_wal()")
        return "exited during startup" in node.log.read_text()[known:]

    try:
        lab.wait_for(fails_to_start, "a start that fails")
        yield
    finally:
        ballast.unlink()


def test_long_statements_cost_the_daemon_no_temporary_files(lab):
    with contextlib.ExitStack() as stack:
        for _ in range(8):
            session = stack.enter_context(contextlib.closing(lab.connect("n1")))
            session.cursor().execute("SELECT 1 -- " + "x" * 1000000)
        files = "SELECT sum(temp_files) FROM pg_stat_database"
        lab.wait_while(lambda: lab.sql("n1", files) == [(0,)], 5, "no temporary file")


def test_a_full_disk_takes_no_setting_back(lab):
    lab.patch_config({"postgresql": {"parameters": {"timezone": "Asia/Tokyo"}}})
    lab.wait_for(lambda: lab.sql("n1", "SHOW timezone") == [("Asia/Tokyo",)], "the new zone")
    with crashed_by_a_full_disk(lab):
        assert "did not start with the new settings" not in lab.node("n1").log.read_text()
    lab.wait_until_healthy()
    assert lab.sql("n1", "SHOW timezone") == [("Asia/Tokyo",)]


def test_why_names_the_full_disk_and_no_signal(lab):
    with crashed_by_a_full_disk(lab):
        said = " ".join(lab.ctl("why", check=False).stdout.split())
        assert "the disk of its pg_wal was full" in said and "signal" not in said, said
