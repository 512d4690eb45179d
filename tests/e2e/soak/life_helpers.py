"""What test_life.py shares with other tests."""

import contextlib
import datetime
import os
import random
import re
import time

import pytest

import disturbances
import ledger
import shipped
import slow_archive
from lab import POSTGRES_PROGRAMS, merge, own_by_postgres
from pgbackrest import back_up
from quick_start import QuickStartLab
from repository import AS_POSTGRES, archive_a_segment
from standby_cluster_helpers import follow, go_to_other_site

SEED = int(os.environ.get("SEED") or 1)

COPY = "/var/lib/postgresql/copy"
IN_MEMORY = "X-mount.mkdir,size=1g,mode=700,uid=postgres,gid=postgres"
FAR = "far"  # The machine of the second site.
SEGMENT_BYTES = 16 << 20
WINDOW = re.compile(r"restore to any time from (\S+) to (?:(\d\S+)\.|the end of the archive)")


def text_of(moment):
    return datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).isoformat()


def moment_of(text):
    return datetime.datetime.fromisoformat(text).timestamp()


class Life:
    def __init__(self, lab, has_backups):
        self.lab, self.ledger, self.chance = lab, ledger.Ledger(), random.Random(SEED)
        self.restores = self.damages = 0
        self.empty_machine = lab.make_empty_machine()
        lab.set_up(has_backups=has_backups)
        lab.sql(None, "CREATE TABLE ledger (id bigint PRIMARY KEY)")
        self.born = self.checked = self.archived = time.time()
        self.accept_findings_of_the_machine()

    def accept_findings_of_the_machine(self):
        self.lab.ctl("edit-config", "--force", "-s",
                     f"accept_findings={disturbances.OF_THE_MACHINE}")

    def live(self, steps):
        self.whole_since = self.earliest()  # No gap may end after this time.
        for take in steps:
            print(f"{text_of(time.time())} {take.__name__}, while {self.lab.wait_for_primary()} "
                  "is the primary", flush=True)
            take(self)
            self.check()
        self.check_copy(self.earliest())
        self.check_all_wal()

    def some_node(self):
        """The primary in two of three cases, because its faults matter most."""
        primary = self.lab.wait_for_primary()
        return self.chance.choice([primary] * 4 + self.lab.replicas())

    def listed(self):
        return self.lab.ctl("list", on=self.lab.wait_for_primary()).stdout

    def windows(self):
        """What `list` promises, as soon as that includes the present."""
        def promised():
            found, now = WINDOW.findall(self.listed()), time.time()
            spans = [(max(moment_of(since), self.born), moment_of(until) if until else now)
                     for since, until in found]
            is_open = found and not found[-1][1] and spans[-1][0] < now
            return is_open and [span for span in spans if span[0] <= span[1]]

        return self.lab.wait_for(promised, "a window of restores that reaches the present")

    def earliest(self):
        return self.windows()[0][0]

    def some_moment(self):
        """Half of the moments lie in the last step, which no restore has crossed yet."""
        least = self.chance.choice([0, self.checked])
        since, until = self.chance.choice([span for span in self.windows() if span[1] >= least])
        return self.chance.uniform(max(since, least), until)

    def check(self):
        lab = self.lab
        lab.wait_until_synchronous()
        lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for every node")
        lab.wait_until_replicated(replayed=True)
        for name in lab.nodes:
            self.ledger.assert_right(ledger.read(lab, name), time.time(), name)
        lab.wait_for(self.has_archived, "the segments that an earlier primary has left")
        gaps = [since for since, _ in self.windows()[1:] if since > self.whole_since]
        assert not gaps, f"the archive has a new gap: {self.listed()}"
        self.check_copy(self.some_moment())
        disturbances.wait_until_ok(lab)
        self.checked = time.time()

    def has_archived(self):
        behind = self.lab.rest(self.lab.wait_for_primary(), "/forecast")[1]["unarchived_bytes"]
        return (behind or 0) < SEGMENT_BYTES

    def check_all_wal(self):
        """A random moment may lie before a gap. The present needs all WAL since the last backup."""
        self.check_copy(time.time())

    def archive_the_present(self):
        """Recovery knows that it has reached a moment only when it meets a later commit."""
        self.archived = time.time()
        self.lab.sql(None, "SELECT pg_current_xact_id()")
        archive_a_segment(self.lab, self.lab.repository)
        self.lab.wait_for(self.has_archived, "the segments that an earlier primary has left")

    def check_copy(self, moment):
        print(f"{text_of(time.time())}     restore to {text_of(moment)}", flush=True)
        if moment >= self.archived:  # The empty machine cannot ask the primary for its newest WAL.
            self.archive_the_present()
        # On a disk, the syncs and the removal of each copy would take most of the test's time.
        self.run("mount", "-t", "tmpfs", "-o", IN_MEMORY, "copy", COPY)
        self.run("pgbatonctl", "restore", "--to", text_of(moment), "--into", COPY,
                 "--port", "15432", "--stanza", "demo", "--repository", shipped.BACKUP)
        said = self.run_as_postgres("psql", "-XAt", "-h", COPY, "-p", "15432", "-c", ledger.ROWS)
        self.run_as_postgres("pg_ctl", "-D", COPY, "-m", "immediate", "stop")
        self.run("umount", "--lazy", COPY)
        self.ledger.assert_right(set(map(int, said.split())), moment,
                                 f"the restore to {text_of(moment)}")
        self.restores += 1

    def run_as_postgres(self, program, *words):
        return self.run(*AS_POSTGRES, str(POSTGRES_PROGRAMS / program), *words)

    def run(self, *command):
        status, said = self.empty_machine.run(*command)
        assert status == 0, said
        return said


def make_a_backup(life):
    life.check_all_wal()
    before = life.lab.repository.labels()
    with life.ledger.writing(life.lab):
        back_up(life.lab)
    assert life.lab.repository.labels()[-1] not in before


def found_a_standby_cluster(lab):
    """With settings by hand, as the manual says. The authority is that of the first site."""
    far = lab.node(FAR)
    first = next(iter(lab.nodes.values()))
    settings = merge(first.read_settings(), {
        "scope": FAR, "name": FAR, "vip": None,
        "restapi": {"connect_address": f"{far.address}:8008"},
        "raft": {"self_addr": f"{far.address}:2222", "partner_addrs": []},
        "postgresql": {"connect_address": f"{far.address}:5432"},
    })
    settings["bootstrap"] = merge(shipped.settings_of_setup()["bootstrap"], {"dcs": {
        "standby_cluster": follow(lab, lab.nodes),
        "auto_backup": {"stanza": FAR},
    }})
    mark = lab.repository.path / "pgbaton" / FAR
    mark.mkdir(exist_ok=True)
    own_by_postgres(mark)
    for folder in (far.settings_file.parent, lab.outside(FAR, settings["raft"]["data_dir"])):
        folder.mkdir()
        own_by_postgres(folder)
    far.write_settings(settings)
    own_by_postgres(far.settings_file)
    lab.start(FAR)


def give_the_writes_to_the_other_site(lab):
    def follows(name):
        members = (lab.members_seen_by(name) or {}).values()
        return (any(member["role"] == "standby_leader" for member in members)
                and all(member["state"] == "streaming" for member in members))

    lab.wait_for(lambda: all(map(follows, lab.outsiders)), "a standby cluster that streams")
    lab.ctl("demote-cluster", "--force", "--host", follow(lab, lab.outsiders)["host"])
    go_to_other_site(lab)
    lab.ctl("promote-cluster", "--force")
    lab.wait_until_healthy()


@contextlib.contextmanager
def begin_life(has_backups=True, postgresql=POSTGRES_PROGRAMS):
    archive = os.environ.get("ARCHIVE") or "quick"
    assert archive in ("quick", "slow"), "ARCHIVE is quick or slow"
    with QuickStartLab(outsiders=[FAR], postgresql=postgresql) as lab, \
            contextlib.ExitStack() as undo:
        if archive == "slow":
            slow_archive.install(lab.programs)
            undo.enter_context(slow_archive.slow(lab.programs))
        print(f"\nSEED={SEED}; the lab is in {lab.dir}")
        yield Life(lab, has_backups)


@pytest.fixture(name="life")
def new_life():
    """For other tests. Whatever the seed is, it has backups from the start, and one version."""
    with begin_life() as life:
        yield life
