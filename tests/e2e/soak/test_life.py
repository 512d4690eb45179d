"""The life of the cluster that the quick start makes; see `make life`.

After each step the cluster is whole, each node has each acknowledged row, and a restore to a random
moment that `list` promises has exactly the rows of that moment. That restore runs on an empty
machine, which has only the repository. In the end all machines are lost, and new ones take over.

SEED chooses the order, the nodes and the moments. With an odd SEED the backups begin only after a
switchover. With a multiple of three the cluster begins with PostgreSQL 13, and is upgraded once.
Each of the LAPS has every step once. STEPS names the steps of a lap, in order.
With ARCHIVE=slow the archive needs three seconds for each segment.

To add a command, write a function with @step.
"""

import contextlib
import datetime
import functools
import os
import random
import re
import shutil
import time

import pytest

import disturbances
import ledger
import shipped
import slow_archive
import upgrade_by_hand
from lab import POSTGRES_PROGRAMS, merge, own_by_postgres
from pgbackrest import back_up
from quick_start import QuickStartLab, finish, major_version
from repository import AS_POSTGRES, archive_a_segment
from test_backup_upgrade import programs_of
from test_standby_cluster import follow, go_to_other_site

SEED = int(os.environ.get("SEED") or 1)
LAPS = int(os.environ.get("LAPS") or 1)
OLDEST = "13"  # The version of PostgreSQL from which a life is upgraded.
COPY = "/var/lib/postgresql/copy"
IN_MEMORY = "X-mount.mkdir,size=1g,mode=700,uid=postgres,gid=postgres"
FAR = "far"  # The machine of the second site.
SEGMENT_BYTES = 16 << 20
WINDOW = re.compile(r"work from (\S+) to (?:(\d\S+)\.|the end of the archive)")

STEPS = {}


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


# --- The steps. ---

def step(take):
    STEPS[take.__name__.replace("_", "-")] = take
    return take


def under_writes(take):
    """Afterwards the links are healed, and the machines are switched on."""
    @functools.wraps(take)
    def with_a_client(life):
        with life.ledger.writing(life.lab):
            take(life)
            life.lab.recover()

    return with_a_client


def from_the_soak(disturb):
    @functools.wraps(disturb)
    def take(life):
        disturb(life.lab, life.lab.nodes[life.chance.choice(life.lab.replicas())])

    return step(under_writes(take))


from_the_soak(disturbances.switch_over)
from_the_soak(disturbances.cut_off_the_primary)
from_the_soak(disturbances.kill_the_primarys_postmaster)
from_the_soak(disturbances.rebuild_a_replica)
from_the_soak(disturbances.let_the_certificates_grow_old)


@step
@under_writes
def cut_the_power(life):
    old = life.lab.wait_for_primary()
    life.lab.kill_node(old)
    life.lab.wait_for_another_primary(old)


@step
@under_writes
def reboot(life):
    name = life.some_node()
    life.lab.stop_daemon(name)
    life.lab.kill_node(name)


@step
@under_writes
def black_out(life):
    names = list(life.lab.nodes)
    for name in life.chance.sample(names, len(names)):
        life.lab.kill_node(name)
    life.lab.start(*life.chance.sample(names, len(names)))


@step
@under_writes
def replace_a_machine(life):
    lab, lost = life.lab, life.some_node()
    lab.burn(lost)
    primary = lab.wait_for_another_primary(lost)
    lab.wait_for(lambda: lab.members_seen_by(primary)[lost]["state"] == "unknown", "its absence")
    finish(lab.invite(primary, ["pgbatonctl", "member", "replace", lost], [lost]))


@step
def make_a_backup(life):
    life.check_all_wal()
    before = life.lab.repository.labels()
    with life.ledger.writing(life.lab):
        back_up(life.lab)
    assert life.lab.repository.labels()[-1] not in before


@step
def damage_the_repository(life):
    """A segment is lost or cut short, or a file of the last backup is cut short."""
    lab, repository = life.lab, life.lab.repository
    life.check_all_wal()
    with life.ledger.writing(lab):
        segment, _ = (archive_a_segment(lab, repository) for _ in range(2))
    kind = life.chance.choice(["lost segment", "cut segment", "cut backup"])
    label = repository.labels()[-1]
    pattern = f"backup/*/{label}/bundle/*" if kind == "cut backup" else f"archive/*/*/*/{segment}-*"
    file = max(repository.path.glob(pattern), key=os.path.getsize)
    print(f"{text_of(time.time())}     {kind}: {file.relative_to(repository.path)}", flush=True)
    if kind == "lost segment":
        file.unlink()
    else:
        os.truncate(file, file.stat().st_size // 2)
    damaged = int(time.time())
    done = lab.ctl("backup", "verify", on=lab.wait_for_primary(), check=False)
    assert done.returncode == 1 and "damaged or missing" in done.stderr, done.stdout + done.stderr
    life.damages += 1
    if life.damages > 1:  # The daemon repairs only once a day.
        lab.wait_for(lambda: not lab.ctl("backup", "now", "--full", on=lab.primary(),
                                         check=False).returncode, "a full backup")
    lab.ctl("reload", "--force")  # A new primary would wait for a minute.
    lab.wait_for(lambda: repository.labels()[-1] != label, "a new backup")
    if kind != "cut backup":
        lab.wait_for(lambda: life.windows()[-1][0] >= damaged, "a window after the gap")
    disturbances.wait_until_ok(lab)
    life.whole_since = life.windows()[-1][0]
    for window in life.windows()[-2:]:
        life.check_copy(window[1])


@step
def restore_and_undo(life):
    lab = life.lab
    name, before = lab.wait_for_primary(), life.ledger.rows()
    moment, begun = life.some_moment(), time.time()
    lab.ctl("restore", "--to", text_of(moment), "--force", on=name)
    rows = ledger.read(lab)
    life.ledger.assert_right(rows, moment, f"the cluster, restored to {text_of(moment)},")
    life.ledger.replace(begun, rows)
    with life.ledger.writing(lab):
        lab.wait_until_synchronous()
    life.check()

    begun = time.time()
    lab.ctl("restore", "--undo", "--force", on=name)
    life.ledger.replace(begun, before)
    with life.ledger.writing(lab):
        lab.ctl("restore", "--done", "--force", on=name)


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
        "auto_backup": {"stanza": FAR, "require_mark": None},
    }})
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


@step
def fail_back(life):
    """The other site fills segments that only its own stanza gets."""
    lab = life.lab
    with life.ledger.writing(lab):
        found_a_standby_cluster(lab)
    give_the_writes_to_the_other_site(lab)
    for _ in range(2):
        with life.ledger.writing(lab, lab.node(FAR).address):
            lab.sql(FAR, "SELECT pg_switch_wal()")
    give_the_writes_to_the_other_site(lab)
    with life.ledger.writing(lab):
        lab.burn(FAR)
    for folder in lab.repository.path.glob(f"*/{FAR}"):
        shutil.rmtree(folder)
    lab.wait_for(life.has_archived, "the segments of the other site")
    life.check_all_wal()  # The daemon soon makes a backup, which would hide a gap.


# --- What happens at most once in a life. ---

def get_backups_late(life):
    """The cluster has left its first timeline before anything is archived."""
    lab = life.lab
    STEPS["switch-over"](life)
    with life.ledger.writing(lab):
        for name in lab.nodes:
            lab.ctl("backup", "enable", shipped.BACKUP, "--restart", on=name)
        lab.wait_until_synchronous()


def upgrade_postgresql(life):
    lab = life.lab
    life.check_all_wal()
    begun = time.time()
    with life.ledger.writing(lab):
        upgrade_by_hand.upgrade(lab, major_version())
    for name in lab.nodes:
        [(version,)] = lab.sql(name, "SHOW server_version_num")
        assert version[:2] == major_version()
        lab.ctl("upgrade", "--to", major_version(), "--done", "--force", on=name)
    lab.ctl("reload", "--force")  # A new primary would wait for a minute.
    with life.ledger.writing(lab):
        assert life.earliest() > begun, f"no restore crosses an upgrade: {life.listed()}"


def lose_all_machines(life):
    """The archive has every commit, so the new cluster must have every row."""
    lab = life.lab
    life.archive_the_present()
    for name in [*lab.replicas(), lab.wait_for_primary()]:
        lab.burn(name)
    lab.set_up_from_backup()
    life.whole_since = time.time()  # `list` shows the time without a cluster as a gap.
    with life.ledger.writing(lab):
        life.accept_findings_of_the_machine()  # The last backup may be older than that setting.


# --- The tests. ---

@pytest.fixture(name="named")
def named_steps():
    names = os.environ.get("STEPS", "").split()
    assert set(names) <= STEPS.keys(), f"STEPS takes these names: {' '.join(STEPS)}"
    return [STEPS[name] for name in names]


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


def test_each_step_leaves_a_whole_cluster_whose_promised_moments_restore(named):
    is_late = SEED % 2 == 1
    is_upgraded = SEED % 3 == 0 and major_version() != OLDEST
    postgresql = programs_of(OLDEST) if is_upgraded else POSTGRES_PROGRAMS
    with begin_life(has_backups=not is_late, postgresql=postgresql) as life:
        steps = [take for _ in range(LAPS)
                 for take in named or life.chance.sample(list(STEPS.values()), len(STEPS))]
        if is_upgraded:
            steps.insert(life.chance.randrange(len(steps)), upgrade_postgresql)
        steps.append(lose_all_machines)
        if is_late:
            get_backups_late(life)
        life.live(steps)
    print(f"{len(steps)} steps, {len(life.ledger.rows())} rows, {life.restores} exact restores")
