"""The quick start's cluster loses its off-site repository for a while, and then its whole site.

One run has that repository in a directory, and one on S3. `make life` runs both.
"""

import contextlib
import re
import shutil
import time

import pytest

import ledger
import shipped
from host import PATIENCE, own_by_postgres
from life_helpers import Life, moment_of
from quick_start import QuickStartLab
from repository import skip_unless_it_knows_postgresql
from s3 import S3
from waiting import wait_for

STORE = "store"
PROMISE = re.compile(r"repo2 \(encrypted\): .* to at least (\S+)\.")


class Directory:
    def __init__(self, lab):
        self.path = lab.dir / "offsite"
        self.path.mkdir()
        own_by_postgres(self.path)

    def configure(self, machine):
        with (machine.root / "etc/pgbackrest.conf").open("a") as file:
            file.write(f"repo2-path={self.path}\nrepo2-bundle=y\nrepo2-retention-full=2\n"
                       "repo2-cipher-type=aes-256-cbc\nrepo2-cipher-pass=of-this-test\n")

    def leave(self):
        self.path.chmod(0)

    def come_back(self):
        self.path.chmod(0o750)


class Bucket:
    def __init__(self, lab):
        self.lab = lab
        self.s3 = S3(lab.net, STORE, lab.node(STORE).address, lab.dir / "s3")

    def configure(self, machine):
        file = machine.root / "etc/pgbackrest.conf"
        local = file.read_text()
        self.s3.configure(machine, retention_full="2")
        file.write_text(local + "".join(
            line.replace("repo1-", "repo2-", 1)
            for line in file.read_text().splitlines(keepends=True) if line.startswith("repo1-")))

    def change_route(self, verb):
        route = ["ip", "route", verb, "unreachable", self.s3.address]
        for name in self.lab.nodes:
            assert self.lab.net.popen(name, route).wait() == 0

    def leave(self):
        self.change_route("add")

    def come_back(self):
        self.change_route("del")


def look(lab):
    """Spares the primary the pause between two looks."""
    primary = lab.wait_for_primary()
    lab.ctl("reload", "demo", primary, "--force", on=primary)


@contextlib.contextmanager
def away(life, offsite):
    offsite.leave()
    yield
    offsite.come_back()
    look(life.lab)


def write_a_segment(life):
    with life.ledger.writing(life.lab):
        pass
    life.lab.sql(None, "SELECT pg_switch_wal()")


def check_local_repository(life):
    """An empty machine that has only that one restores the present."""
    moment = time.time()
    life.lab.sql(None, "SELECT pg_current_xact_id()")
    [(segment, _)] = life.lab.sql(
        None, "SELECT pg_walfile_name(pg_create_restore_point('test')), pg_switch_wal()")
    # Calls to a lost bucket hang, for several files in turn.
    wait_for(lambda: life.lab.repository.has(segment), f"{segment} in repo1", 3 * PATIENCE,
             poll_seconds=0.5)
    life.archived = time.time()
    life.check_copy(moment)


def promised_moment(life, least):
    def reached():
        look(life.lab)
        said = life.lab.ctl("backup", "list", on=life.lab.wait_for_primary()).stdout
        found = PROMISE.search(said)
        return found and moment_of(found[1]) >= least and moment_of(found[1])

    return life.lab.wait_for(reached, "the promise of repo2")


@pytest.mark.parametrize("kind", [Directory, Bucket])
def test_a_new_cluster_has_each_promised_row_after_the_loss_of_the_site(kind):
    skip_unless_it_knows_postgresql()
    with QuickStartLab(outsiders=[STORE]) as lab:
        offsite = kind(lab)
        life = Life(lab, has_backups=True)
        life.windows()
        for node in lab.nodes.values():
            offsite.configure(node.machine)
        lab.wait_for(lambda: lab.ctl("backup", "enable", "repo2", on=lab.wait_for_primary(),
                                     check=False).returncode == 0, "the first backup in repo2")
        promised_moment(life, life.born)

        with away(life, offsite):
            write_a_segment(life)
            write_a_segment(life)
            old = lab.wait_for_primary()
            look(lab)
            lab.wait_for(lambda: "repo2 (last backup" in str(lab.rest(old, "/cluster")[1]),
                         "the warning")
            with life.ledger.writing(lab):
                lab.kill_node(old)
                lab.wait_for_another_primary(old)
            check_local_repository(life)

        write_a_segment(life)
        written = int(time.time()) + 1
        lab.wait_for(life.has_archived, "repo2 to catch up")
        lab.wait_for(lambda: time.time() > written, "the next second")
        lab.sql(None, "SELECT pg_create_restore_point('test'), pg_switch_wal()")
        promised = promised_moment(life, written)
        assert life.ledger.possible_at(promised) == [life.ledger.rows()]

        for name in lab.nodes:
            lab.burn(name)
            offsite.configure(lab.node(name).machine)
        for path in lab.repository.path.iterdir():
            shutil.rmtree(path)
        lab.set_up_from_backup("repo2", "--backup", shipped.BACKUP)
        life.ledger.assert_right(ledger.read(lab), promised, "the new cluster")

        assert "offsite_every" in lab.rest(lab.wait_for_primary(), "/config")[1]["auto_backup"]
        born = int(time.time())
        write_a_segment(life)
        lab.wait_for(lab.repository.labels, "a backup in the new local repository")
        promised_moment(life, born)
