"""Backups go on through a major upgrade and the way back, with a real pgBackRest."""

import pytest

import major_upgrade_helpers as upgrades
import repository as repositories
from backup_upgrade_helpers import programs_of
from lab import POSTGRES_PROGRAMS, BareLab
from repository import Repository, archive_a_segment

pytestmark = pytest.mark.rotates


def databases_of_the_backups(repository):
    return [backup["database"]["id"] for backup in repository.backups()]


def test_the_stanza_follows_the_cluster_to_the_new_version_and_back(monkeypatch):
    repositories.skip_unless_it_knows_postgresql()
    old, new = programs_of("13"), str(repositories.own_major())
    if new == "13":
        pytest.skip("there is no older version")
    with BareLab() as lab:
        repositories.equip(lab)
        repository = Repository(lab.dir / "backup", "demo")
        section = {"stanza": "demo", "directory": str(repository.path), "keep": 5}
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"bin_dir": str(old)},
                                  "bootstrap": {"dcs": {"auto_backup": section}}})
        lab.recover()
        lab.wait_for(repository.backups, "the first backup")
        primary, others = lab.primary(), lab.replicas()
        if not repositories.knows(int(upgrades.NEWEST)):
            status, said = upgrades.upgrade(lab, primary, programs_of(upgrades.NEWEST), "--check")
            assert status == 1 and "which is too old for PostgreSQL" in said, said

        monkeypatch.setattr(upgrades, "NEWEST", new)
        commands = upgrades.begin(lab, primary, others, "--bin-dir", POSTGRES_PROGRAMS)
        upgrades.succeed(commands)
        assert "stanza-upgrade" not in commands[0].said
        lab.wait_until_healthy()
        lab.wait_for(lambda: 2 in databases_of_the_backups(repository), "a backup of the new one")
        archive_a_segment(lab, repository)

        upgrades.succeed(upgrades.begin(lab, others[0], [primary, others[1]], "--back"))
        lab.wait_until_healthy()
        lab.wait_for(lambda: 3 in databases_of_the_backups(repository), "a backup of the old one")
        assert databases_of_the_backups(repository)[0] == 1


@pytest.mark.parametrize("goes_back", [True, False])
def test_the_cluster_knows_its_backups_if_they_were_off_for_the_upgrade(monkeypatch, goes_back):
    repositories.skip_unless_it_knows_postgresql()
    old, new = programs_of("13"), str(repositories.own_major())
    if new == "13":
        pytest.skip("there is no older version")
    with BareLab() as lab:
        def enable(name, check=True):
            return lab.ctl("backup", "enable", str(repository.path), on=name, check=check)

        def makers():
            return [one["annotation"]["pgbaton-cluster"] for one in repository.backups()]

        def give_the_backup_to(cluster):
            repository.run(f"--lock-path={lab.nodes['n1'].home}/by-hand", "--log-level-file=off",
                           f"--set={repository.labels()[0]}",
                           f"--annotation=pgbaton-cluster={cluster}", "annotate")

        repositories.equip(lab)
        repository = Repository(lab.dir / "backup", "demo")
        section = {"stanza": "demo", "directory": str(repository.path)}
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"bin_dir": str(old)},
                                  "bootstrap": {"dcs": {"auto_backup": section}}})
        lab.recover()
        [first] = lab.wait_for(makers, "the first backup")
        lab.patch_config({"auto_backup": None})
        primary, others = lab.primary(), lab.replicas()
        monkeypatch.setattr(upgrades, "NEWEST", new)
        upgrades.succeed(upgrades.begin(lab, primary, others, "--bin-dir", POSTGRES_PROGRAMS))
        lab.wait_until_healthy()
        if goes_back:
            upgrades.succeed(upgrades.begin(lab, others[0], [primary, others[1]], "--back"))
            lab.wait_until_healthy()

        give_the_backup_to("0000abcd")  # A copy of the database.
        assert "another cluster" in enable(lab.primary(), check=False).stderr
        give_the_backup_to(first)
        for name in lab.replicas():
            assert "Nothing has changed yet" in enable(name).stdout
        assert makers() == [first]
        said = enable(lab.primary()).stdout
        assert "took over its backups" in said and "backups are enabled" in said, said
        own = lab.rest(lab.primary(), "/state")[1]["raft"]["cluster_id"][:8]
        assert makers()[0] == own != first
        lab.ctl("restart", "demo", "--pending", "--force")
        lab.wait_for(lambda: not lab.ctl("backup", "now", on=lab.primary(), check=False).returncode,
                     "a backup")
        assert set(makers()) == {own}
        assert "backup_stanza" not in lab.ctl("list", check=False).stdout


def test_an_upgrade_warns_of_an_own_command_that_names_the_old_data_directory(monkeypatch):
    old = programs_of("13")
    if repositories.own_major() == 13:
        pytest.skip("there is no older version")
    monkeypatch.setattr(upgrades, "NEWEST", str(repositories.own_major()))
    with BareLab() as lab:
        parameters = {"archive_mode": "on", "archive_command": "true pgbackrest --pg1-path=/old"}
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"bin_dir": str(old), "parameters": parameters}})
        lab.recover()
        status, said = upgrades.upgrade(lab, lab.primary(), POSTGRES_PROGRAMS, "--check")
        assert status == 0 and "run stanza-upgrade" in said, said
