"""A cluster that serves gets backups, with a real pgBackRest. The tests are one story."""

import datetime
import os
import shutil

import pytest

import repository as repositories
from auto_backup_helpers import kept
from lab import AlwaysBareLab, own_by_postgres
from repository import Repository, archive_a_segment


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_pgbackrest():
    repositories.skip_unless_it_knows_postgresql()
    with AlwaysBareLab() as lab:
        repositories.equip(lab)
        yield lab


@pytest.fixture(name="repository", scope="module")
def shared_directory(whole_lab):
    return Repository(whole_lab.dir / "it's 100% shared", "demo")


def section(lab):
    return lab.rest(lab.wait_for_primary(), "/config")[1].get("auto_backup")


def findings(lab):
    """The level of each pair of a member and a code."""
    told = lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
    return {(one.get("member"), one["code"]): one["level"] for one in told}


def wait_for_finding(lab, code, *names):
    def levels():
        found = findings(lab)
        return [found.get((name, code)) for name in names or [lab.primary()]]

    return lab.wait_for(lambda: all(now := levels()) and now[0], code)


def wait_for_no_warning(lab):
    lab.wait_for(lambda: not any(code.startswith(("backup_", "archive_", "no_backup"))
                                 for _, code in findings(lab)), "no finding about backups")


def refusal(lab, *words, on="n1"):
    done = lab.ctl("backup", *words, on=on, check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def test_what_would_not_work_is_refused_before_anything_changes(lab, repository):
    node, path = lab.nodes["n1"], str(repository.path)
    assert wait_for_finding(lab, "no_backup") == "note"
    log = lab.node(lab.primary()).log
    lab.wait_for(lambda: "INFO: the cluster archives no WAL" in log.read_text(), "the note's line")
    assert "backups are disabled" in refusal(lab, "list")
    assert "specify an absolute path" in refusal(lab, "enable", "srv/backup")
    assert "is not a valid stanza name" in refusal(lab, "enable", path, "--stanza", "a;b")
    assert "cannot find the backup directory" in refusal(lab, "enable", f"{path}/missing")
    assert "postgres cannot write to" in refusal(lab, "enable", "/usr")
    with kept(node.settings_file):
        node.change_settings({"postgresql": {"environment": {"PATH": str(node.home)}}})
        assert "pgBackRest is not installed" in refusal(lab, "enable", path)
    for line, words in [("archive_command = 'cp %p /elsewhere'", "is never overwritten"),
                        ("archive_mode = off", "archive_mode = off")]:
        with kept(node.data / "postgresql.base.conf") as file:
            file.write_text(f"{file.read_text()}\n{line}\n")
            assert words in refusal(lab, "enable", path)
    assert not any(repository.path.iterdir())
    assert section(lab) is None


def test_nodes_with_a_repository_each_get_no_backups(lab):
    for name, node in lab.nodes.items():
        with kept(node.dir / "pgbackrest.conf") as file:
            file.write_text(f"[global]\nrepo1-path={node.home}/local\n")
            said = lab.ctl("backup", "enable", on=name).stdout
        assert "Nothing has changed yet" in said and "not share the same repository" in said
    assert section(lab) is None


def test_backups_are_turned_on_without_a_restart(lab, repository):
    servers = [node.postmaster() for node in lab.nodes.values()]
    said = [lab.ctl("backup", "enable", str(repository.path), on=name).stdout for name in lab.nodes]
    assert "run the same command on n3." in said[1]
    assert "Success" in said[2] and "restart --pending" in said[2]
    assert section(lab) == {"stanza": "demo", "directory": str(repository.path), "keep": 2,
                            "keep_days": 7, "verify": True, "fast": True}
    lab.wait_for(lambda: repository.info()["db"], "the stanza")
    lab.wait_for(lambda: all("pending_restart" in member for member in lab.members().values()),
                 "a restart that is pending")
    assert wait_for_finding(lab, "backup_needs_archive_mode", *lab.nodes) == "warning"
    assert wait_for_finding(lab, "no_backup_yet") == "note"
    assert "restart --pending" in refusal(lab, "now", on=lab.wait_for_primary())
    assert [node.postmaster() for node in lab.nodes.values()] == servers


def test_the_next_primary_makes_up_for_a_backup_that_a_failover_has_cut_off(lab, repository):
    hangs = [node.home / "hang" for node in lab.nodes.values()]
    for file in hangs:
        file.write_text("archive-push")
    assert "already enabled" in lab.ctl("backup", "enable", "--restart", on="n1").stdout
    lab.wait_until_healthy()
    old = lab.primary()
    log = lab.nodes[old].home / "demo-backup.log"
    lab.wait_for(lambda: log.exists() and "backup start archive" in log.read_text(), "a backup")
    lab.wait_until_replicated()
    assert not repository.backups()
    lab.kill_node(old)
    for file in hangs:
        file.unlink()
    new = lab.wait_for_another_primary(old)
    [backup] = lab.wait_for(repository.backups, "the first backup")
    assert backup["type"] == "full"
    assert int(backup["archive"]["start"][:8], 16) == lab.timeline(new)
    archive_a_segment(lab, repository)


def test_a_backup_is_made_by_hand_on_the_primary(lab, repository):
    assert f'on node "{lab.primary()}"' in refusal(lab, "now", on=lab.replicas()[0])
    before = repository.labels()
    # The daemon holds the lock of pgBackRest for a moment after its own backup.
    lab.wait_for(lambda: lab.ctl("backup", "now", on=lab.primary(), check=False).returncode == 0,
                 "a backup by hand")
    [label, *_] = set(repository.labels()) - set(before)
    assert label in lab.ctl("backup", "list", on=lab.replicas()[0]).stdout


def test_the_views_show_the_last_backup_and_the_oldest_one(lab, repository):
    replica = lab.replicas()[0]

    def are_right():
        first, *_, last = (backup["timestamp"]["stop"] for backup in repository.backups())
        first += 1  # pgBackRest drops the part of a second.
        since, at = (datetime.datetime.fromtimestamp(time, datetime.timezone.utc).isoformat()
                     for time in (first, last))
        labels = f'timestamp_seconds{{scope="demo",name="{replica}"}}'
        metrics = lab.rest(replica, "/metrics")[1]
        return (f"pgbaton_backup_last_{labels} {last}\n" in metrics and
                f"pgbaton_backup_restorable_since_{labels} {first}\n" in metrics and
                f"is from {at}, and a restore can go back to {since}." in lab.ctl("list").stdout)

    lab.wait_for(are_right, "both times in the metrics and in list")
    wait_for_no_warning(lab)


def test_only_the_primary_uses_the_archive_and_an_own_command_wins(lab):
    replica = lab.nodes[lab.replicas()[0]]
    show = "SELECT current_setting('archive_command'), current_setting('restore_command')"
    [(archive, restore)] = lab.sql(replica.name, show)
    assert "archive-push" in archive and restore == ""
    with kept(replica.data / "postgresql.base.conf") as file:
        file.write_text(f"{file.read_text()}\narchive_command = 'own'\n")
        lab.sql(replica.name, "SELECT pg_reload_conf()")
        lab.wait_for(lambda: lab.sql(replica.name, show) == [("own", "")], "the own command")
    lab.sql(replica.name, "SELECT pg_reload_conf()")


def test_a_mount_point_without_its_volume_gets_no_stanza(lab, repository):
    volume = repository.path.rename(lab.dir / "volume")
    repository.path.mkdir()
    own_by_postgres(repository.path)
    try:
        lab.ctl("reload", "demo", "--force")
        assert wait_for_finding(lab, "backup_not_mounted", *lab.nodes) == "warning"
        assert not list(repository.path.rglob("*.info"))
    finally:
        shutil.rmtree(repository.path)
        volume.rename(repository.path)
    lab.ctl("reload", "demo", "--force")


def test_the_stanza_of_another_cluster_is_left_alone(lab, repository):
    node = lab.nodes["n1"]
    other = Repository(lab.dir / "other", "demo")
    lab.run_program("n1", "initdb", "--no-sync", "-D", node.home / "other")
    other.run(f"--pg1-path={node.home}/other", f"--lock-path={node.home}/other",
              "--log-level-file=off", "--no-online", "stanza-create")
    assert "belongs to another cluster" in refusal(lab, "enable", str(other.path))
    before = other.info()
    lab.patch_config({"auto_backup": {"directory": str(other.path)}})
    wait_for_finding(lab, "backup_stanza_foreign", *lab.nodes)
    lab.patch_config({"auto_backup": {"directory": "/usr"}})
    wait_for_finding(lab, "backup_read_only", *lab.nodes)
    lab.patch_config({"auto_backup": {"directory": str(other.path / "missing")}})
    wait_for_finding(lab, "backup_directory_missing", *lab.nodes)
    lab.patch_config({"auto_backup": {"directory": str(repository.path)}})
    assert other.info() == before


def test_a_pause_makes_backups_overdue_and_afterwards_they_follow_the_schedule(lab, repository):
    first = set(repository.labels())
    lab.patch_config({"pause": True, "auto_backup": {
        "every": 10, "full_every": 0, "keep": 1, "keep_days": 0}})
    assert wait_for_finding(lab, "backup_overdue") == "warning"
    lab.patch_config({"pause": None})
    lab.wait_for(lambda: (now := set(repository.labels())) and not now & first, "only new backups")
    lab.patch_config({"auto_backup": {"every": None, "full_every": None}})


@pytest.mark.rotates
def test_a_backup_that_fails_is_named_and_tried_again(lab, repository):
    with kept(lab.nodes[lab.primary()].dir / "pgbackrest.conf") as file:
        file.write_text("[global:backup]\nprocess-max=many\n")
        lab.patch_config({"auto_backup": {"every": 10}})
        assert wait_for_finding(lab, "backup_fails") == "warning"
        assert "process-max" not in str(lab.rest(lab.primary(), "/cluster"))
        assert "process-max" in lab.nodes[lab.primary()].log.read_text()
        before = repository.labels()
    lab.wait_for(lambda: repository.labels() != before, "another backup")
    lab.patch_config({"auto_backup": {"every": None}})
    wait_for_no_warning(lab)


@pytest.mark.rotates
def test_a_repository_that_hangs_is_named_and_holds_up_no_failover(lab, repository):
    old = lab.nodes[lab.primary()]
    made, expired = (old.home / f"demo-{command}.log" for command in ("backup", "expire"))
    # A backup and an expiry may be silent for an hour.
    lab.wait_for(lambda: expired.stat().st_mtime >= made.stat().st_mtime, "the end of the expiry")
    hangs = [node.home / "hang" for node in lab.nodes.values()]
    for file in hangs:
        file.touch()
    lab.ctl("reload", "demo", "--force")
    lab.sql(old.name, "SELECT pg_create_restore_point('test'), pg_switch_wal()")
    waiting = lab.wait_for(lambda: list(old.data.glob("pg_wal/archive_status/*.ready")), "WAL")
    os.utime(waiting[0], (0, 0))
    wait_for_finding(lab, "archive_overdue")
    wait_for_finding(lab, "backup_repository_hangs", *lab.nodes)
    lab.kill_node(old.name)
    new = lab.wait_for_another_primary(old.name)
    lab.sql(new, "CREATE TABLE written ()")
    for file in hangs:
        file.unlink()
    lab.wait_for(lambda: repository.has(waiting[0].stem), "the WAL of the old primary")
    lab.recover()
    wait_for_no_warning(lab)


@pytest.mark.rotates
def test_a_rewind_fetches_from_the_archive_the_wal_that_it_lacks(lab, repository):
    old = lab.nodes[lab.primary()]
    [(segment,)] = lab.sql(old.name, "CHECKPOINT; SELECT pg_walfile_name(pg_current_wal_lsn())")
    archive_a_segment(lab, repository)
    lab.wait_until_replicated()
    for name in lab.replicas():
        lab.net.cut_port(old.name, name, 5432)
    lab.sql(old.name, "CREATE TABLE lost ()")
    lab.sql(old.name, "CHECKPOINT")
    lab.kill_node(old.name)
    (old.data / "pg_wal" / segment).unlink(missing_ok=True)
    lab.wait_for_another_primary(old.name)  # The cut stays, or the kernel delivers the last WAL.
    begin = len(old.log.read_text())
    lab.recover()
    log = old.log.read_text()[begin:]
    assert 'action="rewind" done' in log and "action: clone" not in log
