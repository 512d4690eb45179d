"""This build takes over the certificates, the backups and the restores of a release.

The release writes them anew for each test, because certificates expire and backups are large.
"""

import json
import os
import re
import signal
import ssl
import subprocess
import urllib.request

import pytest

from lab import PATIENCE, POSTGRES_PROGRAMS, REST_PORT, clean_environment, dsn
from release import (
    NEWEST, WITH_BACKUPS, WITH_CHORES, install, rotating_but_newest, primary_last, run, switch,
    upgrade, upgrade_stopped)
from release_production import production_lab
from release_usage import wait_for_a_backup
from restore_helpers import await_archive, await_story, codes, kept, restore, write

pytestmark = pytest.mark.rotates

# A command that has the variable BREAK_IF hangs in this program once that condition holds.
BREAKER = f"""#!/bin/sh
has() {{ test -e "$1"; }}
if test -n "$BREAK_IF" && (cd "$BREAK_IN" && eval "$BREAK_IF" && touch reached); then
    exec sleep 600
fi
exec "{POSTGRES_PROGRAMS}/${{0##*/}}" "$@"
"""
# A clone waits while the file `no-clone` lies beside this program.
BASEBACKUP = f"""#!/bin/sh
while test -e "${{0%/*}}/no-clone"; do sleep 0.2; done
exec {POSTGRES_PROGRAMS}/pg_basebackup "$@"
"""

# The numbers of the steps in restore.json.
BESIDE, HELD, BACK, SERVED = range(4)

# Where a command of the release breaks off: the step of its note, and what the directories show.
BREAKS = {
    "beside the cluster": (BESIDE, "has data.restoring/postmaster.pid"),
    "after the stop": (HELD, "! has data/postmaster.pid"),
    "after the renames": (HELD, "has data && has data.before-restore-*"),
    "before the clones": (SERVED, "false"),
    "on the way back": (BACK, "has data && has data.restoring"),
    "in the undo": (HELD, "has data && has data.undone-*"),
}


class Cluster:
    """Three nodes of a release. Row 1 is in their backup, and rows 2 and 3 are only in WAL."""

    def __init__(self, release, lab, repository):
        self.lab, self.repository = lab, repository
        self.is_rolling = release == NEWEST
        self.old_ctl = release.programs() / "pgbatonctl"
        self.wrap_programs()
        lab.start()
        lab.wait_until_synchronous()
        self.node = lab.nodes[lab.wait_for_primary()]
        lab.sql(self.node.name, "CREATE TABLE story AS SELECT 1 AS i")
        for name in lab.nodes:
            self.old("backup", "enable", repository.path, where=name)
        wait_for_a_backup(lab)
        self.to_row_2 = ("--to", write(lab, 2), "--force")
        self.to_row_3 = ("--to", write(lab, 3), "--force")

    def wrap_programs(self):
        folder = self.lab.dir / "bin"
        folder.mkdir()
        wrappers = {"pg_controldata": BREAKER, "pg_ctl": BREAKER, "pg_basebackup": BASEBACKUP}
        for program in POSTGRES_PROGRAMS.iterdir():
            if program.name in wrappers:
                (folder / program.name).write_text(wrappers[program.name])
                (folder / program.name).chmod(0o755)
            else:
                (folder / program.name).symlink_to(program)
        for node in self.lab.nodes.values():
            # With archive_mode from the beginning, the backups need no restart.
            node.change_settings({
                "postgresql": {"bin_dir": str(folder), "parameters": {"archive_mode": "on"}}})

    def old(self, *words, where=None):
        """Runs the pgbatonctl of the release, by default on the node of the first primary."""
        node = self.lab.nodes[where or self.node.name]
        done = run(self.lab, self.old_ctl, "-c", node.settings_file, *words, where=node.name)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def restore(self, *words):
        return restore(self.lab, self.node.name, *words)

    def break_off(self, place, *words):
        """Runs `restore` of the release, and kills its worker at this place."""
        lab, node = self.lab, self.node
        step, condition = BREAKS[place]
        reached, no_clone = node.home / "reached", lab.dir / "bin/no-clone"
        output = node.dir / "broken.log"
        reached.unlink(missing_ok=True)
        no_clone.touch()
        with output.open("w") as file:
            process = lab.net.popen(
                node.name, [self.old_ctl, "-c", node.settings_file, "restore", *words],
                env=clean_environment() | {"BREAK_IF": condition, "BREAK_IN": str(node.home)},
                stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT)

        def hangs():
            assert process.poll() is None, output.read_text()
            return reached.exists() or re.search(
                "The replicas are being (copied|rebuilt)", output.read_text())

        lab.wait_for(hangs, f"a restore that hangs {place}")
        log = (node.raft / "restore.log").read_text()
        workers = re.findall(r"process (\d+) (?:goes on|continues)", log)
        os.killpg(int(workers[-1]), signal.SIGKILL)
        assert process.wait(PATIENCE) != 0
        assert json.loads((node.raft / "restore.json").read_text())["step"] == str(step)
        no_clone.unlink()

    def upgrade(self, after_each=lambda: None):
        """Only the last release runs beside this build."""
        if self.is_rolling:
            for name in primary_last(self.lab):
                upgrade(self.lab, name)
                after_each()
        else:
            upgrade_stopped(self.lab)
            after_each()

    def replace_daemons(self, end="kill_daemon"):
        """All nodes get this build, which finds that a restore has not ended."""
        lab = self.lab
        names = sorted(lab.nodes, key=lambda name: name == self.node.name)
        for group in [[name] for name in names] if self.is_rolling else [names]:
            for name in group:
                install(lab, name)
                getattr(lab, end)(name)
            lab.start(*group)
            for name in group:
                lab.wait_for(lambda at=name: len(lab.members_seen_by(at) or ()) == len(lab.nodes),
                             f"the new daemon of {name}")
        lab.wait_for(lambda: "restore_unfinished" in codes(lab, self.node.name), "the finding")

    def assert_whole(self, rows):
        """All nodes have just these rows, no restore is open, and the cluster writes again."""
        lab = self.lab
        await_story(lab, rows)
        lab.wait_for(lambda: "restore_unfinished" not in codes(lab, self.node.name), "no finding")
        assert not lab.rest(self.node.name, "/config")[1].get("pause")
        lab.wait_until_synchronous()
        lab.sql(lab.wait_for_primary(), "UPDATE story SET i = i")
        await_archive(lab)


@pytest.fixture(name="cluster", ids=str, params=rotating_but_newest(WITH_BACKUPS))
def cluster_of_a_release(request):
    with production_lab(request.param.programs()) as (lab, repository):
        yield Cluster(request.param, lab, repository)


def certificates(lab):
    return [(node.raft / name).read_text()
            for node in lab.nodes.values() for name in ("tls-ca.crt", "tls-node.pem")]


def assert_all_verify(lab, ca_file):
    """Clients with this file accept PostgreSQL and HTTP of each node, and replicas verify too."""
    context = ssl.create_default_context(cafile=ca_file)
    web = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    query = "SELECT conninfo ~ 'sslmode=verify-full' FROM pg_stat_wal_receiver"
    replicas = lab.replicas()
    for name, node in lab.nodes.items():
        target = f"{dsn(node.address)} sslmode=verify-full sslrootcert={ca_file}"
        assert lab.sql(target, query) == ([(True,)] if name in replicas else [])
        url = f"https://{node.address}:{REST_PORT}/patroni"
        with lab.net.inside("client"), web.open(url, timeout=PATIENCE) as answer:
            assert json.load(answer)["patroni"]["name"] == name


def test_the_certificates_stay_and_the_repository_is_listed_extended_and_restored(cluster):
    lab, ca_file = cluster.lab, cluster.lab.dir / "ca.crt"
    ca_file.write_text(cluster.old("tls", "authority"))
    await_archive(lab)
    issued, since = certificates(lab), wait_for_a_backup(lab)["restorable_since"]
    [full] = cluster.repository.labels()
    cluster.upgrade(lambda: assert_all_verify(lab, ca_file))
    assert lab.ctl("tls", "authority").stdout == ca_file.read_text()

    # This node has made no backup, so all that it knows of them comes from the repository.
    primary = lab.replicas()[0]
    lab.wait_until_synchronous()
    switch(lab, primary)
    assert wait_for_a_backup(lab)["restorable_since"] == since
    assert full in lab.ctl("backup", "list", on=primary).stdout
    write(lab, 4)
    lab.ctl("backup", "now", on=primary)
    added = cluster.repository.backups()[-1]
    assert (added["type"], added["prior"]) == ("diff", full)
    wait_for_a_backup(lab)
    moment = write(lab, 5)
    write(lab, 6)

    assert added["label"] in restore(lab, primary, "--to", moment, "--force")
    cluster.assert_whole([1, 2, 3, 4, 5])
    restore(lab, primary, *cluster.to_row_2)
    cluster.assert_whole([1, 2])
    assert_all_verify(lab, ca_file)
    assert certificates(lab) == issued


@pytest.mark.parametrize("cluster", WITH_CHORES, ids=str, indirect=True)
def test_the_results_of_the_restore_tests_of_the_release_stay(cluster):
    lab, node = cluster.lab, cluster.node
    test = ("backup", "test", "--scratch", node.home)
    cluster.old(*test)
    check = lab.dir / "check.sql"
    check.write_text("SELECT false")
    failed = run(lab, cluster.old_ctl, "-c", node.settings_file, *test, "--sql", check,
                 where=node.name)
    assert failed.returncode == 1, failed.stdout + failed.stderr

    def told():
        """The last success, while the later failure is a finding."""
        is_failed = "backup_test_failed" in codes(lab, node.name)
        return is_failed and lab.rest(node.name, "/cluster")[1].get("backup", {}).get("tested")

    before = lab.wait_for(told, "both results")
    cluster.upgrade()
    assert before.items() <= lab.wait_for(told, "both results from this build").items()
    lab.ctl(*map(str, test), on=node.name)
    lab.wait_for(lambda: "backup_test_failed" not in codes(lab, node.name), "no finding")


each_break = pytest.mark.parametrize("place, end", [
    ("beside the cluster", "kill_daemon"),
    ("after the stop", "kill_daemon"),
    pytest.param("after the renames", "kill_daemon"),
    ("after the renames", "kill_node"),
    ("before the clones", "kill_daemon"),
])


@each_break
def test_a_restore_that_the_release_left_unfinished_is_finished(cluster, place, end):
    cluster.break_off(place, *cluster.to_row_2)
    cluster.replace_daemons(end)
    cluster.restore(*cluster.to_row_2)
    cluster.assert_whole([1, 2])
    assert kept(cluster.node) == ["before-restore"]


@each_break
def test_a_restore_that_the_release_left_unfinished_is_undone(cluster, place, end):
    cluster.break_off(place, *cluster.to_row_2)
    cluster.replace_daemons(end)
    cluster.restore("--undo", "--force")
    cluster.assert_whole([1, 2, 3])
    # Restored data that have served may have new rows, so they stay.
    assert kept(cluster.node) == (["undone"] if place == "before the clones" else [])


@pytest.mark.parametrize("place", ["on the way back", "in the undo"])
def test_an_undo_that_the_release_left_unfinished_is_finished(cluster, place):
    if place == "in the undo":
        cluster.old("restore", *cluster.to_row_2)
    else:
        cluster.break_off("after the renames", *cluster.to_row_2)
        # The release's undo refuses while its daemon tells the marker of the other files.
        cluster.lab.wait_for(
            lambda: not cluster.lab.state(cluster.node.name)["postgresql"].get("marker_epoch"),
            "a daemon that has read the restored data")
    cluster.break_off(place, "--undo", "--force")
    cluster.replace_daemons()
    cluster.restore("--undo", "--force")
    cluster.assert_whole([1, 2, 3])
    assert kept(cluster.node) == (["undone"] if place == "in the undo" else [])


@pytest.mark.parametrize("way", ["the kept data", "the abandoned timeline"])
def test_the_rows_that_a_finished_restore_of_the_release_gave_up_come_back(cluster, way):
    cluster.old("restore", *cluster.to_row_2)
    write(cluster.lab, 4)
    cluster.upgrade()
    cluster.restore(*(("--undo", "--force") if way == "the kept data" else cluster.to_row_3))
    cluster.restore("--done", "--force")
    cluster.assert_whole([1, 2, 3])
    assert kept(cluster.node) == []
