"""The recipes of docs/backup*.md with a real pgBackRest; see `make e2e-backup`."""

import shutil

import pytest
import yaml

import manual
import repository as repositories
from lab import BareLab
from repository import Repository

BOOTSTRAP = """
bootstrap:
  method: pgbackrest
  pgbackrest:
    command: pgbackrest --stanza=ha --repo1-path=/srv/backup --pg1-path=/var/lib/postgresql/15/ha
      --type=time --target="2026-03-01 12:00:00+00" restore
    no_params: true
    keep_existing_recovery_conf: true
"""


def recipe(heading, kind, lab, node, page="backup-replicas"):
    """The block of code under this heading, with the paths of the node."""
    return with_paths(manual.blocks(manual.section(page, heading), kind)[0], lab, node)


def with_paths(text, lab, node):
    for path, ours in {"/srv/backup": lab.dir / "backup", "/var/lib/postgresql/15/ha": node.data,
                       "--stanza=ha": "--stanza=demo"}.items():
        text = text.replace(path, str(ours))
    return text


@pytest.fixture(name="lab", scope="module")
def lab_with_repository():
    with BareLab() as lab:
        repositories.equip(lab)
        lab.repository = Repository(lab.dir / "backup", "demo")
        lab.start()
        lab.wait_until_healthy()
        yield lab


def back_up(lab):
    """The daemon may have the lock of pgBackRest for a backup of its own."""
    lab.wait_for(
        lambda: lab.ctl("backup", "now", on=lab.wait_for_primary(), check=False).returncode == 0,
        "a backup")


def archive_a_segment(lab):
    repositories.archive_a_segment(lab, lab.repository)


def story(lab, name):
    return [i for i, in lab.try_sql(name, "SELECT i FROM story ORDER BY i") or []]


def test_the_primary_archives_and_is_backed_up(lab):
    lab.sql(lab.primary(), "CREATE TABLE story AS SELECT 1 AS i")
    for name, node in lab.nodes.items():
        _, _, *words = recipe("Set it up", "sh", lab, node, "backup").split()
        lab.ctl(*words, "--restart", on=name)
    lab.wait_until_healthy()
    lab.wait_for(lab.repository.backups, "the first backup")


def test_a_replica_is_made_from_the_backup(lab):
    heading = "Make replicas from a backup"
    for node in lab.nodes.values():
        node.change_settings(yaml.safe_load(recipe(heading, "yaml", lab, node)))
    lab.ctl("reload", "demo", "--force")
    name = lab.replicas()[0]
    lab.ctl("reinit", "demo", name, "--force", "--wait")
    lab.wait_until_healthy()
    assert story(lab, name) == [1]
    restored = (lab.nodes[name].home / "demo-restore.log").read_text()
    assert "restore command end: completed successfully" in restored


def test_archiving_and_backups_go_on_after_a_failover(lab):
    old = lab.primary()
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    lab.sql(new, "INSERT INTO story VALUES (2)")
    lab.start()
    lab.wait_until_healthy()
    archive_a_segment(lab)
    before = len(lab.repository.backups())
    back_up(lab)
    assert len(lab.repository.backups()) > before


@pytest.mark.parametrize("where", ["file", "command line"])
def test_with_archive_async_the_next_primary_sends_what_the_old_one_has_left(lab, where):
    old = lab.primary()
    option = "--archive-async" if where == "command line" else ""
    command = (f"test ! -e ../down && pgbackrest --stanza=demo --repo1-path={lab.repository.path} "
               f'--pg1-path="$PWD" {option} archive-push %p')
    before = {}
    for name, node in lab.nodes.items():
        path = node.dir / "pgbackrest.conf"
        before[path] = path.read_text()
        timeout = "archive-timeout=3" if option else "archive-async=y"
        path.write_text(f"{before[path]}spool-path={node.home}\n{timeout}\n")
        node.change_settings({"postgresql": {"parameters": {"archive_command": command}}})
    lab.ctl("reload", "demo", "--force")
    for name in lab.nodes:
        lab.wait_for(lambda name=name: lab.sql(name, "SHOW archive_command") == [(command,)], "it")
    (lab.nodes[old].home / "down").touch()
    switch = "SELECT pg_create_restore_point('test'), pg_walfile_name(pg_switch_wal() - 1)"
    segments = [lab.sql(old, switch)[0][1] for _ in range(2)]
    lab.sql(old, "UPDATE story SET i = i")
    lab.wait_until_replicated()
    lab.kill_node(old)
    (lab.nodes[old].home / "down").unlink()
    new = lab.nodes[lab.wait_for_another_primary(old)]
    lab.wait_for(lambda: all(lab.repository.has(name) for name in segments), f"{segments}")
    lab.wait_for(lambda: not any((new.data / "pg_wal/archive_status").glob("*.ready")), "no rest")
    assert "the archive may be missing" not in new.log.read_text()
    lab.start()
    lab.wait_until_healthy()
    for path, text in before.items():
        path.write_text(text)
    for node in lab.nodes.values():
        node.change_settings({"postgresql": {"parameters": {"archive_command": None}}})
    lab.ctl("reload", "demo", "--force")


def test_nodes_without_data_restore_the_backup(lab):
    lab.sql(lab.primary(), "INSERT INTO story VALUES (3)")
    archive_a_segment(lab)
    for name, node in lab.nodes.items():
        lab.kill_node(name)
        shutil.rmtree(node.data)
    lab.start()
    for name in lab.nodes:
        lab.wait_for(lambda name=name: story(lab, name) == [1, 2, 3], f"{name} from the backup")
    assert lab.primary() is None
    command = recipe("Every node has lost its data", "sh", lab, lab.nodes["n2"]).split()
    lab.ctl(*command[1:], "--force")
    lab.wait_until_healthy()
    assert lab.primary() == "n2"


def begin_again(lab, moment, *options):
    """By bootstrap.method; `options` are more of pgBackRest's."""
    for name, node in lab.nodes.items():
        lab.kill_node(name)
        shutil.rmtree(node.data)
        shutil.rmtree(node.raft)
        node.raft.mkdir()
        settings = with_paths(BOOTSTRAP, lab, node)
        settings = settings.replace("2026-03-01 12:00:00+00", moment)
        settings = settings.replace(" restore\n", f" {' '.join(options)} restore\n")
        node.change_settings(yaml.safe_load(settings))
        section = {"stanza": "demo", "directory": str(lab.repository.path)}
        node.change_settings({"bootstrap": {"dcs": {"auto_backup": section}}})
    lab.start()
    lab.wait_until_healthy()


def test_a_new_cluster_begins_at_a_point_in_time(lab):
    """There is a newer backup, and the first moment was not the right one."""
    first = story(lab, lab.primary())
    timeline = lab.timeline(lab.primary())
    moments = []
    for i in (4, 5):
        moments.append(lab.sql(lab.primary(), "SELECT now()::text")[0][0])
        lab.sql(lab.primary(), "INSERT INTO story VALUES (%s)", i)
    back_up(lab)
    archive_a_segment(lab)
    begin_again(lab, moments[0])
    for name in lab.nodes:
        assert story(lab, name) == first
    archive_a_segment(lab)
    begin_again(lab, moments[1], f"--target-timeline={timeline}")
    for name in lab.nodes:
        assert story(lab, name) == [*first, 4]
