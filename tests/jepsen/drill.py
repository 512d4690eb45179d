"""Faults at random while clients write, and then a verdict on what they saw; see `make drill`.

SEED chooses the workloads, the faults, their victims and how long they last. HOURS says for how
long, REPLICATION is one of MODES, and NODES is their number, or "sites" (see sites.py). ORIGIN is
"quickstart", or a cluster of origins.py. TTL replaces the cluster's own `ttl`. With FAULTS, names
of faults or "create-a-slot", a run has just these, one after the other. What happens in between
depends on the machine too, so that a seed does not repeat a run exactly.

Each run leaves its history, its page and, if it failed, the logs of the nodes in build/drill.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import sys
import time

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e/lab"))

import calm  # noqa: E402
import client  # noqa: E402
import edn  # noqa: E402
import faults  # noqa: E402
import floating  # noqa: E402
import judge  # noqa: E402
import logical  # noqa: E402
import net  # noqa: E402
import origins  # noqa: E402
import page  # noqa: E402
import reader  # noqa: E402
import servers  # noqa: E402
import sites  # noqa: E402
from disk import Disk  # noqa: E402
from for_good import LabWithGaps, wait_for_a_commit  # noqa: E402
from hardware import Hardware  # noqa: E402
from lab import PATIENCE, ROOT, TTL, WRITE_PORT, dsn  # noqa: E402

HOURS = float(os.environ.get("HOURS", "0.1"))
SEED = int(os.environ.get("SEED", "1"))
MODE = os.environ.get("REPLICATION", "quorum")
NODES = os.environ.get("NODES", "3")
ORIGIN = os.environ.get("ORIGIN") or "quickstart"
HAS_SITES = NODES == "sites"
HAS_DEFAULTS = ORIGIN != "quickstart"
if HAS_DEFAULTS and (ORIGIN not in origins.LABS or HAS_SITES or MODE != "quorum"):
    raise ValueError(f"ORIGIN is quickstart, or one of {', '.join(origins.LABS)} without "
                     "REPLICATION and without sites")
NAMED = faults.NAMED | {fault.name: fault for fault in sites.FAULTS if HAS_SITES}
NEW_SLOT = "create-a-slot"  # A step that is no fault.
CHOSEN = [name if name == NEW_SLOT else [NAMED[name]]
          for name in os.environ.get("FAULTS", "").split()]

MODES = {"async": "off", "sync": "on", "quorum": "quorum", "control": "off"}  # synchronous_mode.
RUN_SECONDS = 60
RUNS = max(1, round(HOURS * 3600 / RUN_SECONDS))
OUT = ROOT / "build/drill"
VOLUMES = {"raft": 32, "postgres": 1000}  # MiB
FAST_PPM = [-4950, 4950, 0]  # Leases are safe if the rates of two clocks differ by at most 1 %.
# With an even seed the quick start's cluster gets `strict_reads: false`. With synchronous
# replication a primary that was replaced may then still be read for a moment.
STRICT_READS = HAS_DEFAULTS or MODES[MODE] == "off" or SEED % 2 == 1
SYNCHRONOUS = {
    "synchronous_mode": MODES[MODE],
    "synchronous_node_count": 1,
    "synchronous_mode_strict": False,
}
# With nodes that stay off, other faults could take the majority for good. So only FAULTS has them.
KINDS = [
    fault for fault in faults.FAULTS
    if fault.name != "leave-nodes-off"
    and not ("synchronous" in fault.name and (MODE == "async" or HAS_DEFAULTS))
]
# Each change of primary begins a file of WAL, so there are many. The consumers need the level.
PARAMETERS = {"max_wal_size": "128MB", "min_wal_size": "32MB", "wal_level": "logical"}
DCS = {"postgresql": {"parameters": PARAMETERS}}
if not HAS_DEFAULTS:
    DCS |= SYNCHRONOUS
if os.environ.get("TTL"):
    DCS["ttl"] = int(os.environ["TTL"])
if not STRICT_READS:
    DCS["strict_reads"] = False
if HAS_SITES:  # With the other values nobody takes over from a lost site.
    DCS["synchronous_cross_site"] = ["prefer_remote", "remote_only"][SEED // 2 % 2]

# A register does not show which writes are lost, so it says nothing if some may be.
WORKLOADS = ["list-append", "set", "bank", *(["rw-register"] if MODE != "async" else [])]
MAY_LOSE = 1 << 20  # maximum_lag_on_failover

# Before PostgreSQL 16 the replicas restart for a slot that is a minute old. By the end of this
# time, a restart that ignores the dump and the long query has ended them.
QUERIES_SECONDS = 80

READER = 10**9  # The process that reads everything at the end.

hits = collections.Counter()  # How often each kind of fault was chosen, in all runs.


class Notes:
    """What the drill itself did, as lines of the history."""

    def __init__(self):
        self.events = []
        self.reports = set()

    def add(self, f, process="nemesis", event="info", value=None, **more):
        time_ns = client.now_ns()
        self.events.append(
            {"process": process, "type": event, "f": f, "value": value, "time": time_ns, **more}
        )


class Client:
    """A running program that writes a log. It has what Lab knows of a probe, so that it survives a
    power cut."""

    def __init__(self, lab, program, log, where, target, *words):
        self.log = log
        with open(log.with_suffix(".err"), "w") as errors:
            command = (sys.executable, program.__file__, log, *words, target + client.OPTIONS)
            self.process = lab.net.popen(where, [*map(str, command)], stderr=errors)
        self.lab = lab
        lab.probes.append(self)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.lab.probes.remove(self)


def client_places(lab):
    """The pool has two with all hosts in their string, and two that use HAProxy.

    Each node has one more for itself, in case a primary continues to serve although it is cut off.
    """
    proxy = dsn(lab.net.addresses["client"], WRITE_PORT)
    places = [("client", logical.all_hosts(lab))] * 2 + [("client", proxy)] * 2
    return places + [(name, dsn(node.address)) for name, node in lab.nodes.items()]


@contextlib.contextmanager
def clients(lab, workload, table, places):
    """One client for each (host, connection string), until the end of the block."""
    with contextlib.ExitStack() as stack:
        yield [
            stack.enter_context(Client(lab, client, lab.dir / f"{table}-{number}.edn", where,
                                       target, workload, table, number, len(places)))
            for number, (where, target) in enumerate(places)
        ]


@contextlib.contextmanager
def readers(lab, table):
    """One on each node, for a primary that is replaced while clients still reach it."""
    with contextlib.ExitStack() as stack:
        yield [
            stack.enter_context(Client(lab, reader, lab.dir / f"{table}-reader-{name}.edn", name,
                                       dsn(node.address), name))
            for name, node in lab.nodes.items()
        ]


def assert_all_run(running):
    """A client ends only by a mistake in it."""
    for one in running:
        assert one.process.poll() is None, one.log.with_suffix(".err").read_text()


# --- Faults. ---


def may_follow(earlier, kinds):
    """People have to help if a majority loses its Raft stores, and that may be the primary alone."""
    is_weak = any(fault.forgets or fault.stops for fault in earlier)
    return [fault for fault in kinds if not (is_weak and fault.forgets)]


def stretch(lab):
    """The longest faults must outlast a lease, or else they would cause no failover."""
    return max(1, (lab.ttl + 2 * TTL) / 6)


def hit(lab, rng, notes, kinds):
    """One or two faults on different nodes, often one on the primary; some time; and their end.

    Returns the faults and the first victim.
    """
    primary = lab.primary()
    # Kinds that were rare up to now come first, so that a short drill has all of them.
    chosen = sorted(kinds, key=lambda fault: hits[fault] + 2 * rng.random())[: rng.choice([1, 1, 2])]
    if chosen[-1] not in may_follow(chosen[:1], kinds) or (chosen[0].forgets and chosen[-1].stops):
        chosen = chosen[:1]
    hits.update(chosen)
    victims = rng.sample(list(lab.nodes), len(lab.nodes))
    if primary and rng.random() < 0.5:
        victims.sort(key=lambda name: name != primary)
    ends = []
    with contextlib.ExitStack() as undo:
        for fault, name in zip(chosen, victims):
            notes.add(fault.name, on=name, role="primary" if name == primary else "standby")
            with contextlib.suppress(ProcessLookupError):  # It ended by the fault before.
                ends.append(fault.hit(lab, name, rng, undo))
        usual_end = time.monotonic() + rng.choice([0.0, 0.5, 1.5, 3.0, 6.0]) * stretch(lab)
        end = max(filter(None, ends), default=usual_end)
        time.sleep(max(0, end - time.monotonic()))  # The length of the fault is part of it.
        faults.heal(lab)
    notes.add("heal")
    return chosen, victims[0]


def note_reports(lab, notes):
    """Notes what is new in `pgbatonctl lost`. A node keeps only its last reports."""
    for report in json.loads(lab.ctl("lost", "-f", "json", check=False).stdout):
        folder = lab.path_on(report["member"], report["directory"])
        xids = servers.listed_xids((folder / "transactions").read_text())
        if (folder, xids) not in notes.reports:
            notes.reports.add((folder, xids))
            facts = {key: report[key] for key in ("timeline", "transactions")}
            notes.add("lost", "daemon", value=xids, on=report["member"], **facts)


def has_no_request(lab):
    primary = lab.primary()
    state = lab.state(primary) if primary else None
    return state is not None and state["request"] is None


def episode(lab, rng, notes, kinds):
    """Faults, in a third of all cases more before all is well again, and the way back."""
    primary = lab.wait_for_primary()
    before = lab.epoch(), lab.nodes[primary].postmaster()
    chosen, victim = hit(lab, rng, notes, kinds)
    is_alone = len(chosen) == 1 and (
        chosen[0].spares_primary or (chosen[0].hits_one and victim != primary)
    )
    more = kinds if kinds is KINDS and not is_alone else []
    while more and rng.random() < 0.3:
        more = may_follow(chosen, more)
        lab.start()
        chosen, _ = hit(lab, rng, notes, more)
    lab.recover()
    # A switchover can wait for a long time, and would then be blamed on the next fault.
    lab.wait_for(lambda: has_no_request(lab) and lab.is_healthy(), "the end of the switchover")
    lab.wait_for(lab.all_vote, "a vote for every node")
    if lab.off:
        wait_for_a_commit(lab)
    notes.add("whole")
    if not lab.off:  # An old primary reports what it has lost when it is back.
        note_reports(lab, notes)
    if is_alone:
        after = lab.epoch(), lab.nodes[primary].postmaster()
        assert after == before, f"{chosen[0].name} (drawn: {victim}) changed the primary"


# --- The steps of a run. ---


def new_calm(lab):
    return calm.watched(lab, is_synchronous=MODE != "async")


def get_copies(lab):
    """Until each replica has a ready copy of each slot."""
    if not lab.consumers.lacking():
        return
    if calm.COPIES_NEED_RESTART:
        lab.consumers.restart_for_copies()
    else:
        with new_calm(lab) as quiet:
            quiet.wait_for_copies(PATIENCE)
    lab.consumers.note_missing_copies()


def allow_automatic_restarts(lab, rng):
    """A replica restarts for copies once in ten minutes, but again under a new primary.

    False if the switchover was refused, or has left a replica that needs that restart already.
    False too if commits need every replica, so that none may restart.
    """
    config = lab.rest(lab.wait_for_primary(), "/config")[1]
    if MODE != "async" and config.get("synchronous_node_count", 1) >= len(lab.nodes) - 1:
        return False
    epoch = lab.epoch()
    episode(lab, rng, lab.notes, [NAMED["switch-over"]])
    slots = lab.consumers.slots()
    return lab.epoch() != epoch and all(slots <= logical.loaded(lab, name) for name in lab.nodes)


def create_a_slot(lab, rng, is_patient):
    """A new consumer begins, while a dump and a long query run on a replica.

    With `is_patient` the drill waits for the daemon's own restarts, if the copies need some.
    """
    def is_copied():
        return not lab.consumers.lacking()

    awaits_restarts = calm.COPIES_NEED_RESTART and is_patient and allow_automatic_restarts(lab, rng)
    with new_calm(lab) as quiet:
        quiet.start_queries(rng)
        lab.consumers.add(lab.consumers.newcomer)
        if awaits_restarts:
            quiet.watch(QUERIES_SECONDS)
        elif not calm.COPIES_NEED_RESTART:
            quiet.watch(PATIENCE, until=is_copied)
            lab.consumers.note_missing_copies()
    if awaits_restarts:
        with new_calm(lab) as quiet:  # The queries have ended, so their replica may restart too.
            quiet.watch(PATIENCE, until=is_copied)
            lab.consumers.note_missing_copies()
    get_copies(lab)


@contextlib.contextmanager
def some_peace(lab, rng):
    """It comes before the block. Its dump and its long query meet the faults of the block."""
    seconds = rng.uniform(0.5, 2.0)
    if lab.off:
        time.sleep(seconds)
        yield
        return
    with new_calm(lab) as quiet:
        quiet.start_queries(random.Random(seconds))
        quiet.watch(seconds)
        yield


# --- What is left at the end. ---


def prepare(lab, notes, workload, table):
    primary = lab.wait_for_primary()
    lab.sql(primary, f"CREATE TABLE {table} {client.TABLES[workload]}")
    lab.sql(primary, f"{client.OUTBOX}; TRUNCATE outbox")
    if workload == "bank":
        accounts = f"SELECT i, {client.BALANCE} FROM generate_series(0, {client.ACCOUNTS - 1}) i"
        lab.sql(primary, f"INSERT INTO {table} {accounts}")
        lab.sql(primary, f"CREATE TABLE {table}_receipts (id bigint)")
        read_all(lab, notes, workload, table, ())


def read_all(lab, notes, workload, table, keys):
    """Reads everything, while no client runs."""
    f = "txn" if workload in ("list-append", "rw-register") else "read"
    notes.add(f, READER, "invoke")
    columns = f"*, ARRAY(TABLE {table}_receipts)" if workload == "bank" else "*"
    rows = lab.sql(lab.wait_for_primary(), f"SELECT {columns} FROM {table}")
    more = {}
    if workload == "set":
        found = [value for value, in rows]
    elif workload == "bank":
        found = {key: value for key, value, _ in rows}
        more = {"receipts": rows[0][2]}
    else:
        present = dict(rows)
        found = [("r", key, present.get(key)) for key in keys]
    notes.add(f, READER, "ok", found, **more)


def assert_same_everywhere(lab, table):
    lab.wait_until_replayed()
    query = f"SELECT count(*), md5(string_agg(t::text, ' ' ORDER BY t::text)) FROM {table} t"

    def are_the_same():
        found = [lab.try_sql(name, query) for name in lab.nodes]  # A replica may be restarting.
        return found[0] and found.count(found[0]) == len(found)

    lab.wait_for(are_the_same, "the same rows on all nodes")


def write_history(path, notes, logs):
    """Joins what the clients and the drill have noted, by time."""
    lines = [edn.text(event) for event in notes.events]
    for log in logs:
        # The last line may be half written.
        lines += log.read_text().split("\n")[:-1]
    lines.sort(key=lambda line: int(line.partition(":time ")[2].partition("}")[0].split(",")[0]))
    numbered = (f"{{:index {i}, {line[1:]}\n" for i, line in enumerate(lines))
    path.write_text("".join(numbered))


def judge_and_show(path, workload, may_lose):
    """The verdict of the checkers, which the page shows, too."""
    words = [str(path), "--model", workload, "--every-write", "--reports", "--within", str(PATIENCE)]
    if not STRICT_READS:
        words.append("--old-reads")
    if may_lose:
        words += ["--may-lose", str(MAY_LOSE)]
    code, text = judge.verdict(words)
    path.with_suffix(".txt").write_text(text)
    page.write(path, text)
    assert code == 0, text


def plan(rng):
    """Kinds of faults to choose from, one list for each episode, and once NEW_SLOT."""
    if CHOSEN:
        yield from CHOSEN
        return
    # In a quarter of the runs nothing may be lost, whatever the mode is.
    harmless = [fault for fault in KINDS if not fault.costs_rows]
    kinds = harmless if rng.random() < 0.25 else KINDS

    def episodes(seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            # One at a time, because the forecast is for one site.
            yield [rng.choice(sites.FAULTS)] if HAS_SITES else kinds

    begun = time.monotonic()
    yield from episodes(rng.uniform(0, RUN_SECONDS / 2))
    left = RUN_SECONDS - (time.monotonic() - begun)
    yield NEW_SLOT
    yield from episodes(max(left, 1))


def run(lab, path, number):
    """One history: its clients, its faults and its verdict."""
    rng = random.Random(SEED * 1000 + number)
    workload = WORKLOADS[number % len(WORKLOADS)]
    table = f"drill{number}"
    notes = lab.notes = Notes()
    may_lose = False
    lets_copies_return = number % 3 != 2  # Else a fault may meet a replica that lacks the slot.
    first_key = client.some_key(rng) - client.KEYS
    prepare(lab, notes, workload, table)
    try:
        with (lab.consumers.reading(table),
              readers(lab, table) as reading,
              clients(lab, workload, table, client_places(lab)) as running):
            for step, kinds in enumerate(plan(rng)):
                if (lets_copies_return or step == 0 or kinds == NEW_SLOT) and not lab.off:
                    get_copies(lab)
                xid = calm.present_xid(lab)
                if kinds == NEW_SLOT:
                    create_a_slot(lab, rng, is_patient=number % 4 == 0)
                    continue
                may_lose |= MODE == "async" and any(fault.costs_rows for fault in kinds)
                with (some_peace(lab, rng),
                      floating.none_hangs(lab) if lab.is_shipped else contextlib.nullcontext()):
                    episode(lab, rng, notes, kinds)
            if not lab.off:  # The slot of a node that is off keeps its horizon.
                calm.note_what_holds_vacuum(lab, xid)
            assert_all_run(running + reading)
        keys = range(first_key, client.some_key(rng) + client.KEYS)
        read_all(lab, notes, workload, table, keys)
        if lab.off:
            lab.bring_back()
            lab.recover()
            note_reports(lab, notes)
    finally:
        write_history(path, notes, sorted(lab.dir.glob(f"{table}-*.edn")))
        page.write(path)  # For a run that ends here; else the verdict is added.
    judge_and_show(path, workload, may_lose)
    assert_same_everywhere(lab, table)
    lab.sql(lab.wait_for_primary(), f"DROP TABLE IF EXISTS {table}, {table}_receipts")


def keep_logs(lab, path):
    folder = path.with_suffix("")
    folder.mkdir(exist_ok=True)
    for node in lab.all_nodes():
        shutil.copy(node.log, folder / f"{node.name}.log")
    for log in lab.dir.glob("*.log"):
        shutil.copy(log, folder)


def make_disks(node):
    """They are in memory, so that other jobs of this machine do not slow them down."""
    images = node.dir / "images"
    images.mkdir()
    net.mount_memory(images, sum(VOLUMES.values()))
    folders = {"raft": node.raft, "postgres": node.home}
    return [Disk(folders[name], images / name, size) for name, size in VOLUMES.items()]


@contextlib.contextmanager
def new_lab():
    if HAS_SITES:
        lab = sites.LabWithSites(dcs=DCS)
    else:
        names = [f"n{i}" for i in range(1, int(NODES) + 1)]
        lab = origins.LABS.get(ORIGIN, LabWithGaps)(names, dcs=DCS)
    with lab:
        for number, node in enumerate(lab.all_nodes()):
            node.disks = make_disks(node)
            fast_ppm = FAST_PPM[(SEED + number) % len(FAST_PPM)]
            node.hardware = Hardware(node, uptime=1000 * number, fast_ppm=fast_ppm)
        lab.begin()
        lab.ttl = lab.state(lab.wait_for_primary())["lease"]["ttl_ms"] / 1000
        lab.sql(None, calm.REPORTS)
        lab.consumers = logical.Consumers(lab)
        with lab.haproxy():
            yield lab


def is_filling_up(lab):
    """Each new timeline copies a file of WAL, which stays until 128 MB more are written. Slow
    clients write less than that in fifty changes of the primary."""
    return any(shutil.disk_usage(node.home).used > VOLUMES["postgres"] * 2**20 / 2
               for node in lab.nodes.values())


class Labs:
    """One cluster for all runs, and another one after a run that has left it broken or full."""

    def __init__(self):
        self.open = contextlib.ExitStack()
        self.lab = None

    def whole(self):
        if self.lab is None or self.lab.is_broken or is_filling_up(self.lab):
            self.open.close()
            self.lab = self.open.enter_context(new_lab())
        self.lab.bring_back()
        self.lab.recover()
        if not HAS_DEFAULTS:
            self.lab.patch_config(SYNCHRONOUS)  # The run before may have changed them.
        return self.lab


@pytest.fixture(scope="module")
def labs():
    signal.signal(signal.SIGTERM, lambda *_: pytest.exit("terminated"))  # Nothing stays behind.
    OUT.mkdir(parents=True, exist_ok=True)
    labs = Labs()
    with labs.open:
        yield labs


@pytest.mark.parametrize("number", range(RUNS))
def test_a_drill_finds_nothing(labs, number):
    kind = ORIGIN if HAS_DEFAULTS else MODE
    path = OUT / f"{kind}-{NODES}-pg{calm.MAJOR}-{SEED}-{number:04}.edn"
    lab = labs.whole()
    try:
        run(lab, path, number)
    except BaseException:
        keep_logs(lab, path)
        raise
