"""PostgreSQL of the primary ends. The primary moves only if nothing is lost by that."""

import pytest

from backup_helpers import archive_command, make_dir
from lab import BareLab, Lab, now
from stays_helpers import kill_a_backend, next_primary, switch_wal
from subscriber import Subscriber

pytestmark = pytest.mark.rotates


@pytest.fixture(scope="module")
def lab():
    parameters = {"wal_level": "logical", "wal_keep_size": "48MB",
                  "hot_standby_feedback": "off"}  # So no replica gets a copy of a logical slot.
    with BareLab(dcs={"postgresql": {"parameters": parameters}}) as lab:
        archive = make_dir(lab.dir / "archive")
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"parameters": {
                "archive_mode": "on",
                "archive_command": f"test ! -f {lab.dir}/down && {archive_command(archive)}"
                                   f" && (test ! -f {lab.dir}/slow || sleep 0.5)",
            }}})
        lab.start()
        lab.wait_until_healthy()
        yield lab


def wait_until_archived(lab, *names):
    lab.wait_for(lambda: all((lab.dir / "archive" / name).exists() for name in names), f"{names}")


def test_a_plain_subscription_outlives_a_crash_and_a_restart_by_hand(lab):
    primary = lab.primary()
    ends = [kill_a_backend, lambda lab, name: lab.pg_ctl(name, "restart", "-m", "fast")]
    with Subscriber(lab) as subscriber:
        subscriber.subscribe(create_slot=True)
        with lab.probe() as probe:
            for end in ends:
                assert next_primary(lab, end) == primary
                back = now()
                lab.wait_for(lambda: probe.wrote_since(back), "writes again")
        subscriber.assert_has_each_row_once()
        lab.sql(subscriber.dsn, "DROP SUBSCRIPTION probes")
    lab.assert_nothing_lost(probe)
    assert "because a failover would lose a replication slot" in lab.nodes[primary].log.read_text()


def test_wal_that_waits_for_the_archive_arrives_there(lab):
    primary = lab.primary()
    (lab.dir / "down").touch()
    segments = [switch_wal(lab) for _ in range(2)]
    assert next_primary(lab, kill_a_backend) == primary
    (lab.dir / "down").unlink()
    wait_until_archived(lab, switch_wal(lab), *segments)


def test_without_such_a_loss_only_the_setting_keeps_it(lab):
    primary = lab.primary()
    lab.patch_config({"keep_primary_after_crash": True})
    assert next_primary(lab, Lab.kill_postmaster) == primary
    lab.patch_config({"keep_primary_after_crash": None})
    wait_until_archived(lab, switch_wal(lab))
    status = lab.nodes[primary].data / "pg_wal" / "archive_status"
    lab.wait_for(lambda: not list(status.glob("*.ready")), "an idle archiver")
    lab.wait_until_replicated()
    assert next_primary(lab, Lab.kill_postmaster) != primary


def keeps_only_its_own_wal(lab, name):
    """While WAL of an earlier primary waits for the archive, the daemon raises wal_keep_size."""
    note = lab.nodes[name].raft / "unarchived"
    timeline = int(lab.sql(name, "SELECT pg_walfile_name(pg_current_wal_lsn())")[0][0][:8], 16)
    return (note.exists() and int(note.read_text().split()[1], 16) == timeline
            and lab.sql(name, "SHOW wal_keep_size") == [("48MB",)])


def test_a_switchover_waits_for_the_archiver_and_makes_no_gap(lab):
    lab.wait_until_healthy()
    old = lab.primary()
    wait_until_archived(lab, switch_wal(lab))
    lab.wait_for(lambda: keeps_only_its_own_wal(lab, old), "the configured wal_keep_size")
    (lab.dir / "down").touch()
    segments = [switch_wal(lab) for _ in range(6)]
    lab.wait_until_replicated()
    refused = lab.ctl("switchover", "--force", check=False)
    assert "the archive would lose WAL" in refused.stdout + refused.stderr
    assert lab.primary() == old

    (lab.dir / "slow").touch()
    (lab.dir / "down").unlink()
    segments.append(switch_wal(lab))  # The archiver wakes up.
    archived = "SELECT last_archived_time > last_failed_time FROM pg_stat_archiver"
    lab.wait_for(lambda: lab.sql(old, archived) == [(True,)], "an archiver that works")
    lab.ctl("switchover", "--force")
    (lab.dir / "slow").unlink()
    assert lab.wait_for_primary() != old
    wait_until_archived(lab, *segments)
