"""Each primary archives to the same repositories, and no limit for clients ends a backup.

The tests are one story. It begins with auto_backup in bootstrap.dcs, and without a mark.
"""

import contextlib
import shutil

import pytest

from host import POSTGRES_PROGRAMS, own_by_postgres
from lab import Lab
from repository import Repository, archive_a_segment, own_major, skip_unless_it_knows_postgresql
from switchover import switch_over
from windows import look, promise

SWITCH = "SELECT pg_walfile_name(pg_create_restore_point('test')), pg_switch_wal()"


@pytest.fixture(name="whole_lab", scope="module")
def cluster_without_a_mark():
    skip_unless_it_knows_postgresql()
    with Lab(dcs={"ttl": 10, "auto_backup": {"require_mark": None}}) as lab:
        shutil.rmtree(lab.repository.path / "pgbaton")
        lab.offsite = Repository(lab.dir / "offsite", "demo")
        lab.recover()
        lab.wait_for(lambda: "verified" in promise(lab), "the verification of the first backup")
        yield lab


def has_finding(lab, name, code):
    told = lab.rest(name, "/cluster")[1]["findings"]
    return any(one["code"] == code and one.get("member") == name for one in told)


def on_primary(lab, *words):
    """The daemon may have the lock of pgBackRest."""
    def ended():
        done = lab.ctl(*words, on=lab.wait_for_primary(), check=False)
        return done if "[050]" not in done.stderr and "already working" not in done.stderr else None

    done = lab.wait_for(ended, " ".join(words))
    assert done.returncode == 0, done.stdout + done.stderr


def define_offsite(lab, name, is_defined):
    file = lab.nodes[name].dir / "pgbackrest.conf"
    lines = [line for line in file.read_text().splitlines() if not line.startswith("repo2-")]
    if is_defined:
        lines += [f"repo2-path={lab.offsite.path}", "repo2-bundle=y", "repo2-retention-full=2"]
    file.with_suffix(".new").write_text("\n".join(lines) + "\n")
    file.with_suffix(".new").replace(file)


@contextlib.contextmanager
def unmounted(lab):
    path = lab.repository.path
    volume = path.rename(lab.dir / "volume")
    path.mkdir()
    own_by_postgres(path)
    try:
        yield path
    finally:
        shutil.rmtree(path)
        volume.rename(path)
        look(lab)


def test_a_new_primary_leaves_the_mount_point_of_a_missing_volume_empty(lab):
    new = lab.replicas()[0]
    with lab.probe() as probe:
        with unmounted(lab) as mount_point:
            switch_over(lab, new)
            lab.wait_for(lambda: has_finding(lab, new, "backup_not_mounted")
                         or any(mount_point.iterdir()), "the warning")
            [(segment, _)] = lab.sql(new, SWITCH)
            assert not list(mount_point.iterdir())
        archive_a_segment(lab, lab.repository)
    assert lab.repository.has(segment)
    lab.assert_nothing_lost(probe)


def test_a_repository_with_backups_of_the_cluster_gets_its_mark(lab):
    marks = lab.repository.path / "pgbaton"
    shutil.rmtree(marks, ignore_errors=True)
    lab.patch_config({"auto_backup": {"require_mark": True}})  # As 0.8.0 has stored it.
    lab.wait_for((marks / "demo").is_dir, "the mark")


def test_no_limit_for_clients_ends_a_backup(lab):
    """transaction_timeout is left out, because one of 1 ms ends the login itself."""
    limits = ["statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout",
              *["idle_session_timeout"] * (own_major() >= 14)]
    primary, before = lab.primary(), lab.repository.labels()
    lab.patch_config({"postgresql": {"parameters": dict.fromkeys(limits, "1ms")}})
    try:
        lab.wait_for(lambda: lab.try_sql(primary, "SHOW lock_timeout") != [("0",)], "the limits")
        on_primary(lab, "backup", "now")
        on_primary(lab, "pgbackrest", "check")
        lab.patch_config({"auto_backup": {"every": 10}})
        lab.wait_for(lambda: len(set(lab.repository.labels()) - set(before)) > 1, "the daemon's")
    finally:
        lab.patch_config({"auto_backup": {"every": None},
                          "postgresql": {"parameters": dict.fromkeys(limits)}})
    lab.wait_for(lambda: all(lab.try_sql(name, "SHOW lock_timeout") == [("0",)]
                             for name in lab.nodes), "the end of the limits")


@pytest.mark.skipif(own_major() < 14, reason="idle_session_timeout is new in 14")
def test_pg_basebackup_has_no_limit_for_clients(lab):
    node = lab.nodes[lab.replicas()[0]]
    wrapper, noted = node.dir / "basebackup", node.home / "options"
    wrapper.write_text(f'#!/bin/sh\necho "$PGOPTIONS" >{noted}\n'
                       f'exec {POSTGRES_PROGRAMS}/pg_basebackup "$@"\n')
    wrapper.chmod(0o755)
    known = len(node.log.read_text())
    node.change_settings({"postgresql": {"bin_name": {"pg_basebackup": str(wrapper)}}})
    lab.ctl("reload", "demo", node.name, "--force")
    lab.wait_for(lambda: 'action="reload" done' in node.log.read_text()[known:], "the reload")
    lab.ctl("reinit", "demo", node.name, "--force", "--wait")
    assert "-c idle_session_timeout=0" in noted.read_text()


def test_a_switchover_to_a_node_without_the_second_repository_is_refused(lab):
    primary, (lacking, other) = lab.primary(), lab.replicas()
    for name in (other, primary):
        define_offsite(lab, name, True)
    on_primary(lab, "backup", "enable", "repo2")
    lab.wait_for(lambda: promise(lab).get("repositories", [{}])[-1].get("last"), "its backup")
    code, said = lab.rest(primary, "/switchover", "POST", {"leader": primary, "candidate": lacking})
    assert code == 412 and "repo2" in str(said), said


def test_after_a_failover_to_that_node_the_wal_waits_for_the_second_repository(lab):
    [lacking] = [name for name, node in lab.nodes.items()
                 if "repo2-" not in (node.dir / "pgbackrest.conf").read_text()]
    with lab.probe() as probe:
        if lab.primary() != lacking:
            lab.ctl("failover", "--candidate", lacking, "--force")
        lab.wait_for(lambda: lab.primary() == lacking, "the failover")
        segments = [lab.sql(lacking, SWITCH)[0][0] for _ in range(2)]
        lab.wait_for(lambda: all(map(lab.repository.has, segments)), "the WAL in repo1")
        assert has_finding(lab, lacking, "backup_repository_fails")
        define_offsite(lab, lacking, True)
        archive_a_segment(lab, lab.offsite)
    assert all(map(lab.offsite.has, segments))
    lab.assert_nothing_lost(probe)


def test_a_repository_is_retired_node_by_node_while_archiving_continues(lab):
    lab.patch_config({"auto_backup": {"offsite_every": 0}})
    lab.wait_until_applied()
    for name in (lab.primary(), *lab.replicas()):
        define_offsite(lab, name, False)
        look(lab)
        lab.sql(None, SWITCH)
        lab.wait_until_archived()
    lab.wait_for(lambda: "repositories" not in promise(lab), "a single repository")
    switch_over(lab, lab.replicas()[0])
