"""A disk that runs low is explained, and a server that has filled it recovers without help."""

import shutil

import pytest

from lab import BareLab

pytestmark = pytest.mark.rotates

GROW = "INSERT INTO runaway SELECT 'x' FROM generate_series(1, 1000)"


@pytest.fixture(name="whole_lab", scope="module")
def small_lab():
    """Small segments give a small volume its reserve file."""
    dcs = {"postgresql": {"parameters": {"wal_keep_size": "1MB"}}}
    with BareLab(names=("n1",), dcs=dcs, volumes={"postgres": 500}) as lab:
        lab.node("n1").change_settings({"bootstrap": {"initdb": [{"wal-segsize": 1}]}})
        yield lab


def leave_free(node, mebibytes):
    ballast = node.home / "ballast"
    ballast.write_bytes(bytes(shutil.disk_usage(node.home).free - int(mebibytes * (1 << 20))))
    return ballast


def test_disk_low_says_what_grows_and_only_check_names_the_table(lab):
    def finding():
        found = lab.rest("n1", "/cluster")[1]["findings"]
        return next((each for each in found
                     if each["code"] == "disk_low" and "data_dir" in each["text"]
                     and "raft" not in each["text"]), {"text": ""})

    def grows():
        if shutil.disk_usage(lab.node("n1").home).free > 40 << 20:
            lab.sql("n1", GROW.replace("1000", "100"))
        return "because tables are growing" in (found := finding())["text"] and found

    lab.sql("n1", f"CREATE UNLOGGED TABLE runaway (filler char(1000)); {GROW}; {GROW}")
    ballast = leave_free(lab.node("n1"), 70)
    try:
        found = lab.wait_for(grows, "the cause")
        assert found["level"] == "warning" and "it will be full in" in found["text"]
        assert "runaway" not in str(lab.rest("n1", "/cluster")[1])
        assert 'runaway in database "postgres" uses' in lab.ctl("check", check=False).stdout
    finally:
        ballast.unlink()


def test_the_reserve_lets_a_crashed_server_recover_and_is_made_again(lab):
    node = lab.node("n1")
    reserve = node.home / "data.pgbaton-reserve"
    lab.wait_for(lambda: reserve.exists() and reserve.stat().st_size == 5 << 20, "the reserve")
    lab.sql("n1", "CREATE TABLE kept AS SELECT 1 AS id")
    postmaster, ballast = node.postmaster(), leave_free(node, 0.5)

    def has_crashed():
        lab.try_sql("n1", "SELECT pg_logical_emit_message(true, 'x', 'x'), pg_switch_wal()")
        return node.postmaster() != postmaster

    try:
        lab.wait_for(has_crashed, "a crash")
        lab.wait_for(lambda: reserve.stat().st_size < 5 << 20, "the release")
        lab.wait_for(lambda: "crashed, and the disk of" in node.log.read_text(), "the cause")
        lab.wait_for(lambda: lab.try_sql("n1", "SELECT 1"), "the recovery")
        lab.wait_until_healthy()
        lab.sql("n1", "INSERT INTO kept VALUES (2)")
        assert lab.sql("n1", "SELECT id FROM kept ORDER BY 1") == [(1,), (2,)]
    finally:
        ballast.unlink()
    lab.wait_for(lambda: reserve.stat().st_size == 5 << 20, "a whole reserve")
