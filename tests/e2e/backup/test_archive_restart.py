"""What a restart of a daemon waits for, and what it says about the archive afterwards."""

import signal

import pytest

import systemctl
from lab import Lab
from repository import archive_a_segment
from switchover import switch_over

pytestmark = pytest.mark.rotates

CALL = "is being archived"
LATER = "is archived when the daemon starts again"
RESTART = "41 pgbaton.service restart running\n"
REBOOT = "41 pgbaton.service stop running\n7 reboot.target start waiting\n"
STOP = "41 pgbaton.service stop running\n"


@pytest.fixture(name="whole_lab", scope="module")
def lab_under_systemd():
    """A stand-in for systemctl prints the file `jobs`, and fails without it."""
    lab = Lab(dcs={"ttl": 8})
    lab.environment = lab.environment | {"INVOCATION_ID": "0123"}
    systemctl.install(lab.dir / "programs", f"list-jobs*) cat {lab.dir}/jobs ;;")
    with lab:
        yield lab


@pytest.fixture(autouse=True)
def calm_archive(lab):
    lab.wait_until_synchronous()
    lab.wait_for(lambda: "a restore can go back" in lab.ctl("list").stdout, "the first backup")
    archive_a_segment(lab, lab.repository)
    lab.wait_until_archived()
    (lab.dir / "jobs").unlink(missing_ok=True)
    lab.said_before = {name: len(node.log.read_text()) for name, node in lab.nodes.items()}


def said(lab, name):
    """In this test."""
    return lab.nodes[name].log.read_text()[lab.said_before[name]:]


def hold_back_a_segment(lab, name):
    """The archive of this node hangs from now on. Returns the segment that is being written."""
    (lab.nodes[name].home / "new").write_text("archive-push")
    (lab.nodes[name].home / "new").rename(lab.nodes[name].home / "hang")
    return lab.sql(name, "SELECT pg_walfile_name(pg_create_restore_point('last'))")[0][0]


def leave_the_primary_alone(lab):
    primary = lab.wait_for_primary()
    for name in lab.replicas():
        lab.stop_daemon(name)
    return primary


def test_a_former_primary_that_restarts_tells_of_no_gap(lab):
    old = lab.wait_for_primary()
    segment = hold_back_a_segment(lab, old)
    node, new = lab.nodes[old], switch_over(lab).new
    lab.wait_until_synchronous()
    lab.wait_for(lambda: lab.repository.has(segment), "the last segment")
    timeline = f"{lab.timeline(new):x}"
    lab.wait_for(lambda: (node.raft / "unarchived").read_text().split()[1] == timeline, "the note")
    mark = node.data / f"pg_wal/archive_status/{segment}.ready"
    assert mark.exists()
    lab.said_before[old] = len(node.log.read_text())
    lab.kill_daemon(old)
    lab.start(old)
    (node.home / "hang").unlink()
    lab.wait_for(lambda: not mark.exists(), "a look at the old WAL")
    assert "WAL from when it was the primary is not archived" not in said(lab, old)
    assert "WAL from when it was the primary was not archived" not in said(lab, old)


@pytest.mark.parametrize("jobs", [RESTART, REBOOT], ids=["restart", "reboot"])
def test_the_last_node_does_not_wait_for_the_archive_if_it_comes_back(lab, jobs):
    last = leave_the_primary_alone(lab)
    (lab.dir / "jobs").write_text(jobs)
    segment = hold_back_a_segment(lab, last)
    lab.stop_daemon(last)
    (lab.nodes[last].home / "hang").unlink()
    assert LATER in said(lab, last) and CALL not in said(lab, last)
    assert not lab.repository.has(segment)
    lab.start(last)
    lab.wait_for(lambda: lab.repository.has(segment), "the last segment")


@pytest.mark.parametrize("jobs", [STOP, None], ids=["stop", "systemd does not answer"])
def test_each_other_stop_of_the_last_node_waits(lab, jobs):
    last = leave_the_primary_alone(lab)
    if jobs:
        (lab.dir / "jobs").write_text(jobs)
    segment = hold_back_a_segment(lab, last)
    lab.signal_daemon(last, signal.SIGTERM)
    lab.wait_for(lambda: CALL in said(lab, last), "the daemon's call")
    (lab.nodes[last].home / "hang").unlink()
    lab.wait_for(lambda: not lab.nodes[last].is_running(), "the end of the daemon")
    assert lab.repository.has(segment)


def test_a_node_that_comes_back_without_a_majority_archives_what_it_owes(lab):
    last, others = lab.wait_for_primary(), lab.replicas()
    (lab.dir / "jobs").write_text(REBOOT)
    segment = hold_back_a_segment(lab, last)
    lab.sql(last, "SELECT pg_switch_wal()")
    for name in others:
        lab.nodes[name].change_settings({"postgresql": {"pre_promote": "false"}})
    lab.ctl("reload", "demo", "--force")
    lab.stop_daemon(last)
    for name in others:
        lab.kill_node(name)
        lab.nodes[name].change_settings({"postgresql": {"pre_promote": None}})
    (lab.nodes[last].home / "hang").unlink()
    assert LATER in said(lab, last) and not lab.repository.has(segment)
    lab.start(last)
    lab.wait_for(lambda: lab.repository.has(segment), "the last segment")
    assert not lab.primary()


def test_a_stop_does_not_call_an_archive_again_that_has_hung(lab):
    last = leave_the_primary_alone(lab)
    (lab.dir / "jobs").write_text(STOP)
    hold_back_a_segment(lab, last)
    lab.sql(last, "SELECT pg_switch_wal()")
    lab.wait_while(lambda: lab.status(last, "/primary") == 200, 45, "a call that hangs")
    lab.wait_for(lambda: "archive_command is hung; check" in said(lab, last), "the finding")
    lab.stop_daemon(last)
    (lab.nodes[last].home / "hang").unlink()
    assert "to archive: archive_command is hung" in said(lab, last)
    assert CALL not in said(lab, last)
