"""A primary of 0.7.0 would ignore the schedule of a second repository."""

import pytest

import repository as repositories
from lab import own_by_postgres
from release import Release, primary_last, run, upgrade
from release_usage import wait_for_a_backup

RELEASE = Release("646dc439")


@pytest.mark.long
def test_backups_in_a_second_repository_begin_only_after_the_whole_upgrade():
    repositories.skip_unless_it_knows_postgresql()
    with RELEASE.lab({"postgresql": {"parameters": {"archive_mode": "on"}}}) as lab:
        repositories.equip(lab)
        for node in lab.nodes.values():
            own_by_postgres(node.raft)
        lab.start()
        lab.wait_until_healthy()
        local, offsite = (repositories.Repository(lab.dir / name, "demo")
                          for name in ("backup", "offsite"))
        for name, node in lab.nodes.items():
            done = run(lab, RELEASE.programs() / "pgbatonctl", "-c", node.settings_file,
                       "backup", "enable", local.path, where=name)
            assert done.returncode == 0, done.stdout + done.stderr
        wait_for_a_backup(lab)
        old, new, primary = primary_last(lab)
        upgrade(lab, new)
        upgrade(lab, primary)
        for node in lab.nodes.values():
            with (node.dir / "pgbackrest.conf").open("a") as file:
                file.write(f"repo2-path={offsite.path}\n")

        def enable():
            return lab.ctl("backup", "enable", "repo2", on=primary, check=False)

        def is_scheduled():
            return "offsite_every" in lab.rest(primary, "/config")[1]["auto_backup"]

        done = enable()
        assert done.returncode == 1 and f"{old} runs pgbaton 0.7.0" in done.stderr, done.stderr
        assert "upgrade all nodes" in done.stderr and not is_scheduled()

        upgrade(lab, old)
        lab.wait_for(lambda: enable().returncode == 0, "the first backup in repo2")
        assert is_scheduled()
