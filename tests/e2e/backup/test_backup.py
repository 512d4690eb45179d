"""All nodes have lost their data, and there are a backup and an archive."""

import re
import shutil

import pytest

from backup_helpers import archive_command, make_dir
from lab import POSTGRES_PORT, BareLab, Lab, own_by_postgres
from rejoin_helpers import diverge

pytestmark = pytest.mark.rotates


def use_backup(node, archive, backup):
    """Its settings have a method that needs no primary."""
    node.change_settings(
        {
            "postgresql": {
                "parameters": {"archive_mode": "on", "archive_command": archive_command(archive)},
                "recovery_conf": {"restore_command": f"cp {archive}/%f %p"},
                "create_replica_methods": ["basebackup", "restore"],
                "restore": {
                    "command": f"cp -a {backup}/. {node.data}",
                    "no_leader": True,
                    "no_params": True,
                },
            }
        }
    )


def is_restored(lab, name):
    rows = lab.try_sql(name, "SELECT i FROM story ORDER BY i")
    return rows == [(1,), (2,)]


def is_known_to_run(lab, name):
    """A session may see the server before its daemon has looked, and has told the others."""
    views = (lab.members_seen_by(asked) or {} for asked in lab.nodes)
    states = {view.get(name, {}).get("state") for view in views}
    return states <= {"running", "in archive recovery"}


def follow_the_archive(lab, name):
    """The tag nostream: no connection to the primary, and no slot there."""
    lab.nodes[name].change_settings({"tags": {"nostream": True}})
    lab.ctl("reload", "demo", name, "--force")
    lab.wait_for(
        lambda: lab.members()[name]["state"] == "in archive recovery", f"{name} without a stream"
    )
    slot = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s"
    lab.wait_for(lambda: not lab.sql(lab.primary(), slot, name), f"no slot of {name}")
    lab.sql(lab.primary(), "CREATE TABLE archived AS SELECT 1 AS i")
    lab.sql(lab.primary(), "SELECT pg_switch_wal()")
    there = "SELECT to_regclass('archived') IS NOT NULL"
    lab.wait_for(lambda: lab.sql(name, there) == [(True,)], "a table by the archive")
    assert lab.status(name, "/replica") == 200
    lab.nodes[name].change_settings({"tags": None})


def test_a_cluster_without_data_goes_on_with_a_backup():
    with BareLab() as lab:
        archive = make_dir(lab.dir / "archive")
        backup = make_dir(lab.dir / "backup")
        for node in lab.nodes.values():
            use_backup(node, archive, backup)
        lab.start()
        lab.wait_until_healthy()
        primary = lab.primary()
        lab.sql(primary, "CREATE TABLE story AS SELECT 1 AS i")
        lab.run_program(
            primary, "pg_basebackup", f"--pgdata={backup}", "--username=replicator",
            f"--host={lab.nodes[primary].address}", "--wal-method=none", "--checkpoint=fast",
        )
        lab.sql(primary, "INSERT INTO story VALUES (2)")
        segment = lab.sql(primary, "SELECT pg_walfile_name(pg_switch_wal())")[0][0]
        lab.wait_for((archive / segment).exists, "the last row in the archive")
        follow_the_archive(lab, lab.replicas()[0])
        for name, node in lab.nodes.items():
            lab.kill_node(name)
            shutil.rmtree(node.data)
        lab.start()
        for name in lab.nodes:
            lab.wait_for(lambda name=name: is_restored(lab, name), f"{name} from the backup")
        lab.wait_for(lambda: is_known_to_run(lab, "n2"), "n2 in the view of each node")
        assert lab.primary() is None
        lab.ctl("failover", "--candidate", "n2", "--force")
        lab.wait_until_healthy()
        assert lab.primary() == "n2"
        assert is_restored(lab, "n1")


@pytest.mark.parametrize("fault", [Lab.kill_node, Lab.kill_postmaster])
def test_a_restore_command_that_hangs_does_not_prevent_a_failover(fault):
    with BareLab() as lab:
        gone = lab.dir / "archive-is-gone"
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"recovery_conf": {
                "restore_command": f"test -e {gone} && sleep 600; false"}}})
        lab.start()
        lab.wait_until_healthy()
        lab.wait_until_archived()
        lab.make_asynchronous()
        old, epoch = lab.primary(), lab.epoch()
        gone.touch()
        if fault is Lab.kill_node:  # Here it hangs before the fault.
            lab.sql(old, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
            lab.wait_for(lambda: "restore_command is hung" in lab.ctl("list").stdout, "the advice")
        fault(lab, old)
        lab.wait_for(lambda: lab.primary() and lab.epoch() > epoch, "the next primary")


def test_a_slow_recovery_end_command_is_not_taken_for_a_restore_command():
    with BareLab(dcs={"postgresql": {"parameters": {"recovery_end_command": "sleep 5"}}}) as lab:
        lab.start()
        lab.wait_until_healthy()
        old, new, epoch = lab.primary(), lab.replicas()[0], lab.epoch()
        lab.ctl("switchover", "--leader", old, "--candidate", new, "--force", check=False)
        assert "restore_command is hung" not in lab.node(new).log.read_text()
        assert (lab.wait_for_primary(), lab.epoch()) == (new, epoch + 1)


def test_a_replica_streams_past_a_promotion_before_it_asks_the_archive():
    """The old primary may archive the segment in which the timelines part, with its own end."""
    with BareLab() as lab:
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"recovery_conf": {
                "restore_command": "echo the archive is asked >&2; false"}}})
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        lab.kill_node(old)
        [replica] = set(lab.nodes) - {old, lab.wait_for_another_primary(old)}
        log = lab.node(replica).log
        lab.wait_for(lambda: re.search("streaming .* on timeline 2", log.read_text()), "the stream")
        way = re.search("epoch 2: action: follow.*?streaming [^\n]* on timeline 2", log.read_text(), re.S)
        assert "\nthe archive is asked" not in way[0]
        lab.wait_for(lambda: lab.sql(replica, "SHOW restore_command") != [("",)], "the archive")


@pytest.mark.parametrize("has_tag", [True, False])
def test_a_replica_without_a_stream_replays_nothing_that_the_old_primary_wrote_alone(has_tag):
    with BareLab() as lab:
        archive, gate = make_dir(lab.dir / "archive"), lab.dir / "archive-is-open"
        restore = f"echo asks for %f >&2; test -e {gate} && cp {archive}/%f %p"
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {
                "parameters": {"archive_mode": "on", "archive_command": archive_command(archive)},
                "recovery_conf": {"restore_command": restore}}})
        lab.start()
        lab.wait_until_healthy()
        lab.make_asynchronous()
        old, (new, replica) = lab.primary(), lab.replicas()
        lab.sql(old, "CREATE TABLE story AS SELECT 1 AS i")
        lab.wait_until_replicated()
        lab.node(replica).change_settings({"tags": {"nofailover": True, "nostream": has_tag}})
        lab.ctl("reload", "demo", replica, "--force")
        lab.wait_for(lambda: "nofailover" in lab.members()[replica].get("tags", {}), "its tags")
        for source, name in ((old, new), (old, replica), (new, replica)):
            lab.net.cut_port(source, name, POSTGRES_PORT)
        lab.patch_config({"maximum_lag_on_failover": 1 << 30})
        lab.sql(old, "INSERT INTO story VALUES (0)")
        segment = lab.sql(old, "SELECT pg_walfile_name(pg_switch_wal())")[0][0]
        lab.wait_for((archive / segment).exists, "the row that will be lost in the archive")
        lab.kill_node(old)
        assert lab.wait_for_another_primary(old) == new

        log = lab.node(replica).log
        lab.wait_for(lambda: "epoch 2: action: follow" in log.read_text(), "its new upstream")
        gate.touch()
        asked = log.read_text().count("asks for")
        lab.wait_for(lambda: log.read_text().count("asks for") > asked + 5, "some attempts")
        assert lab.sql(replica, "SELECT i FROM story") == [(1,)]
        lab.sql(new, "INSERT INTO story VALUES (2)")
        lab.sql(new, "SELECT pg_switch_wal()")
        lab.wait_for(lambda: is_restored(lab, replica), "the row of the new primary")
        lab.wait_for(lambda: lab.sql(replica, "SHOW restore_command") == [(restore,)], "its command")
        assert "diverged" not in log.read_text()


def test_a_recovery_by_hand_in_a_pause_keeps_its_restore_command():
    with BareLab(dcs={"synchronous_mode": "quorum"}) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary = lab.wait_for_primary()
        data, gate = lab.node(primary).data, lab.dir / "archive-is-slow"
        lab.ctl("pause", "--wait")
        lab.pg_ctl(primary, "stop")
        lab.wait_for(lambda: lab.node(primary).postmaster() is None, "the stop")
        gate.touch()
        (data / "recovery.signal").touch()
        own_by_postgres(data / "recovery.signal")
        # PostgreSQL looks for a later timeline at its start, and again at the end of its recovery.
        # The second time the command waits. A backup may have any names of standbys.
        (data / "postgresql.auto.conf").write_text(
            "synchronous_standby_names = 'former'\n"
            "restore_command = 'test %f = 00000002.history && ! mkdir ../asked &&"
            f" while test -e {gate}; do sleep 0.1; done; false'\n")
        lab.pg_ctl(primary, "start")
        lab.wait_for(lambda: lab.try_sql(primary, "SELECT 1"), "the start")
        query = "SELECT pg_is_in_recovery() AND current_setting('restore_command') <> ''"
        lab.wait_while(lambda: lab.sql(primary, query) == [(True,)], 4, "its recovery")
        gate.unlink()
        lab.wait_for(lambda: lab.sql(primary, "SHOW synchronous_standby_names") != [("former",)],
                     "the names of the daemon")


def test_a_rewound_node_does_not_replay_its_own_wal_if_only_the_archive_has_the_fork():
    with BareLab() as lab:
        archive = make_dir(lab.dir / "archive")
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {
                "parameters": {"archive_mode": "on", "archive_command": archive_command(archive)},
                "recovery_conf": {"restore_command": f"cp {archive}/%f %p"}}})
        lab.start()
        lab.wait_until_healthy()
        old, new, inside, alone = diverge(lab)
        fork = lab.sql(new, "SELECT pg_walfile_name(pg_switch_wal() - 1)")[0][0]
        lab.sql(new, "CHECKPOINT")
        lab.wait_for(lambda: (archive / fork).exists(), "the segment in the archive")
        (lab.node(new).data / "pg_wal" / fork).unlink(missing_ok=True)  # As if it were recycled.
        before = lab.node(old).log.stat().st_size

        lab.net.heal()
        lab.wait_until_healthy()
        log = lab.node(old).log.read_bytes()[before:].decode()
        assert 'action="rewind" done' in log and "action: clone" not in log
        query = "SELECT count(*) FROM probe WHERE writer = %s AND id = ANY(%s)"
        assert lab.sql(old, query, inside.writer, alone) == [(0,)]
        # With archive_mode=always it would be offered, and the archive may have another copy.
        own = lab.node(old).data / "pg_wal" / f"00000001{fork[8:]}"
        assert (own.parent / "archive_status" / f"{own.name}.done").exists() or not own.exists()
