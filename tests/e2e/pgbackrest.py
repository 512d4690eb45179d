"""The recipes of docs/backup.md with a real pgBackRest; see `make e2e-backup`."""

import json
import re
import shlex
import shutil

import pytest
import yaml

from lab import ROOT, Lab, own_by_postgres

STANZA = "--stanza=main"


def recipe(heading, kind, lab, node):
    """The block of code under this heading, with the paths of the node."""
    page = (ROOT / "docs/backup.md").read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    text = re.search(rf"```{kind}\n(.*?)```", section, re.DOTALL)[1]
    for path, ours in {
        "/srv/backup": lab.dir / "backup",
        "/var/lib/postgresql/15/ha": node.data,
        "/var/run/postgresql": node.home,
    }.items():
        text = text.replace(path, str(ours))
    return text


def config_file(node):
    return f"PGBACKREST_CONFIG={node.dir}/pgbackrest.conf"


@pytest.fixture(name="lab", scope="module")
def lab_with_repository():
    with Lab() as lab:
        (lab.dir / "backup").mkdir()
        own_by_postgres(lab.dir / "backup")
        for node in lab.nodes.values():
            conf = recipe("Set it up", "ini", lab, node)
            (node.dir / "pgbackrest.conf").write_text(f"{conf}\n[global]\nlog-path={node.home}\n"
                                                      f"lock-path={node.home}\n")
            node.command = ("env", config_file(node), *node.command)
        lab.start()
        lab.wait_until_healthy()
        yield lab


def run(lab, name, script):
    """A script, as PostgreSQL's user types it; returns its exit status."""
    return lab.start_by_hand(name, "env", config_file(lab.nodes[name]), "sh", "-c", script).wait(90)


def back_up(lab, name):
    """With the script of the timer."""
    script = recipe("Make backups", "bash", lab, lab.nodes[name])
    return run(lab, name, f"bash -c {shlex.quote(script)}")


def info(lab):
    """What the repository has: (number of backups, last segment)."""
    node = lab.nodes["n1"]
    assert run(lab, "n1", f"pgbackrest info --output=json >{node.home}/info") == 0
    stanza = json.loads((node.home / "info").read_text())[0]
    return len(stanza["backup"]), stanza["archive"][-1]["max"]


def archive_a_segment(lab):
    """Waits until all that has been written up to now is in the repository."""
    segment = lab.sql(lab.primary(), "SELECT pg_walfile_name(pg_switch_wal())")[0][0]
    lab.wait_for(lambda: info(lab)[1] >= segment, f"{segment} in the repository")


def story(lab, name):
    return [i for i, in lab.try_sql(name, "SELECT i FROM story ORDER BY i") or []]


def test_the_primary_archives_and_is_backed_up(lab):
    first = lab.primary()
    for node in lab.nodes.values():
        node.change_settings(yaml.safe_load(recipe("Set it up", "yaml", lab, node)))
    lab.ctl("reload", "demo", "--force")
    lab.wait_for(
        lambda: all("pending_restart" in member for member in lab.members().values()),
        "a restart that is pending",
    )
    lab.ctl("restart", "demo", "--pending", "--force")
    lab.wait_until_healthy()
    assert run(lab, lab.primary(), recipe("Set it up", "sh", lab, lab.nodes[first])) == 0
    lab.sql(lab.primary(), "CREATE TABLE story AS SELECT 1 AS i")
    assert [back_up(lab, name) for name in lab.nodes] == [0, 0, 0]
    assert info(lab)[0] == 2


def test_a_replica_is_made_from_the_backup(lab):
    heading = "Make replicas from a backup"
    for node in lab.nodes.values():
        node.change_settings(yaml.safe_load(recipe(heading, "yaml", lab, node)))
    lab.ctl("reload", "demo", "--force")
    name = lab.replicas()[0]
    lab.ctl("reinit", "demo", name, "--force", "--wait")
    lab.wait_until_healthy()
    assert story(lab, name) == [1]
    restored = (lab.nodes[name].home / "main-restore.log").read_text()
    assert "restore command end: completed successfully" in restored


def test_archiving_and_backups_go_on_after_a_failover(lab):
    old = lab.primary()
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    lab.sql(new, "INSERT INTO story VALUES (2)")
    lab.start()
    lab.wait_until_healthy()
    archive_a_segment(lab)
    assert back_up(lab, new) == 0
    assert info(lab)[0] == 3


def is_archived(lab, segment):
    return any((lab.dir / "backup/archive").rglob(f"{segment}-*.gz"))


@pytest.mark.parametrize("where", ["file", "command line"])
def test_with_archive_async_the_next_primary_sends_what_the_old_one_has_left(lab, where):
    old = lab.primary()
    option = "--archive-async" if where == "command line" else ""
    command = f"test ! -e ../down && pgbackrest {STANZA} {option} archive-push %p"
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
    lab.wait_for(lambda: all(is_archived(lab, name) for name in segments), f"{segments}")
    lab.wait_for(lambda: not any((new.data / "pg_wal/archive_status").glob("*.ready")), "no rest")
    assert "the archive may lack" not in new.log.read_text()
    lab.start()
    lab.wait_until_healthy()
    for path, text in before.items():
        path.write_text(text)
    for node in lab.nodes.values():
        node.change_settings(yaml.safe_load(recipe("Set it up", "yaml", lab, node)))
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
    """With the recipe; `options` are more of pgBackRest's."""
    for name, node in lab.nodes.items():
        lab.kill_node(name)
        shutil.rmtree(node.data)
        shutil.rmtree(node.raft)
        node.raft.mkdir()
        settings = recipe("Begin again at a point in time", "yaml", lab, node)
        settings = settings.replace("2026-03-01 12:00:00+00", moment)
        settings = settings.replace(" restore\n", f" {' '.join(options)} restore\n")
        node.change_settings(yaml.safe_load(settings))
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
    assert back_up(lab, lab.primary()) == 0
    archive_a_segment(lab)
    begin_again(lab, moments[0])
    for name in lab.nodes:
        assert story(lab, name) == first
    archive_a_segment(lab)
    begin_again(lab, moments[1], f"--target-timeline={timeline}")
    for name in lab.nodes:
        assert story(lab, name) == [*first, 4]
