"""The archive is sound, but clients write more quickly, and the volume has little room left."""

import os
import shutil

import pytest

from lab import Lab
from restore_exact_helpers import await_backup

pytestmark = pytest.mark.rotates

VOLUME_MIB = 3000  # The room is short below a tenth of it.
FREE_MIB = 480
WARNING = "WAL is written faster than it is archived"
GAP = "dropped before it"
DCS = {"ttl": 30, "postgresql": {"parameters": {
    "max_wal_size": "64MB", "min_wal_size": "32MB", "wal_keep_size": "32MB"}}}


@pytest.fixture(name="lab", scope="module")
def one_node_with_a_slow_archiver():
    with Lab(("n1",), dcs=DCS, volumes={"postgres": VOLUME_MIB}) as lab:
        lab.recover()
        await_backup(lab)
        lab.node1 = lab.nodes["n1"]
        lab.slow = lab.node1.home / "slow"
        program = lab.dir / "programs/pgbackrest"
        other = program.with_name("other")
        delay = f'case "$*" in *archive-push*) [ ! -e {lab.slow} ] || sleep 8 ;; esac'
        other.write_text(program.read_text().replace("\n", f"\n{delay}\n", 1))
        other.chmod(0o755)
        other.replace(program)
        lab.sql(None, "CREATE TABLE rows (line text)")
        with (lab.node1.home / "other data").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, (free_mib(lab) - FREE_MIB) << 20)
        yield lab


def free_mib(lab):
    return shutil.disk_usage(lab.node1.home).free >> 20


def told(lab):
    return " ".join(lab.ctl("list", check=False).stdout.split())


def write_a_segment(lab, seconds):
    lab.sql(None, "COPY rows FROM PROGRAM 'seq 1000'")
    [(name,)] = lab.sql(None, "SELECT pg_walfile_name(pg_switch_wal())")
    lab.wait_while(lambda: lab.status("n1", "/primary") == 200, seconds, "the primary")
    return name


def test_a_batch_gets_a_warning_and_leaves_no_gap(lab):
    segments = []
    lab.slow.touch()
    while free_mib(lab) > 220:
        assert len(segments) < 100 and GAP not in told(lab)
        segments.append(write_a_segment(lab, 1.5))
    assert WARNING in lab.node1.log.read_text()
    lab.slow.unlink()
    for segment in segments:
        lab.wait_for(lambda name=segment: lab.repository.has(name), segment)
    lab.wait_for(lambda: WARNING not in told(lab), "the end of the warning")
    assert GAP not in lab.node1.log.read_text()


def test_a_writer_that_never_stops_is_warned_first_and_crashes_nothing(lab):
    postmaster, before = lab.node1.postmaster(), len(lab.node1.log.read_text())
    lab.slow.touch()
    for _ in range(3 * FREE_MIB // 16):
        write_a_segment(lab, 0.5)
    log = lab.node1.log.read_text()[before:]
    assert log.index(WARNING) < log.index(GAP)
    assert lab.node1.postmaster() == postmaster and "WAL segments are removed" not in log
    lab.slow.unlink()
    lab.wait_for(lambda: GAP not in told(lab), "the backup that ends the gap")
