"""What a node uses, and whether that levels off; for soak_life.py.

Work comes and goes, and a leak stays. So the level of a node in a calm time is the lowest of its
samples. A measure has levelled off if its highest level in the second half of the calm times
exceeds that of the first half by no more than its allowance. Primaries are compared with primaries,
and replicas with replicas.
"""

import collections
import contextlib
import os
import pathlib
import struct

from lab import files_below

Rule = collections.namedtuple("Rule", "allowance bound", defaults=[None, None])

MB = 1024
PROCESSES = {"daemon": "pgbaton", "guard": "pgbaton-guard", "log copier": "pgbaton-log"}
WAL_SETTINGS = {"max_wal_size": "128MB", "wal_keep_size": "128MB"}
CHANGES_KEPT = 64  # EVENT_CHANGES_MAX

# What may grow until it meets a bound of the design has only that bound.
RULES = {
    **{f"{kind}: {measure}": rule for kind in PROCESSES for measure, rule in {
        "processes": Rule(0), "memory, kB": Rule(256), "descriptors": Rule(1), "threads": Rule(0),
        "children": Rule(0)}.items()},
    # It gives its free heap back after an action, and touches a varying part of that again.
    "daemon: memory, kB": Rule(512),
    "Raft store in use, kB": Rule(128, 16 * MB),  # STORE_RESERVE_BYTES
    "other files beside it": Rule(0),
    "other files beside it, kB": Rule(4),
    "events": Rule(bound=CHANGES_KEPT + 96 + 32),  # EVENT_NOTES_MAX, EVENT_REPORTS_MAX
    "file of the events, kB": Rule(bound=512),  # EVENT_BYTES_MAX
    "lines of the log in a calm time": Rule(bound=40),
    "pg_wal, kB": Rule(bound=384 * MB),  # Both WAL_SETTINGS, and the first one is a soft limit.
    "beside the data directory, kB": Rule(bound=256 * MB),  # lost_wal_keep_size
    "replication slots": Rule(0),
    "full backups": Rule(bound=3),  # The third one lets the first one expire.
}


def kilobytes(files):
    total = 0
    for file in files:
        with contextlib.suppress(FileNotFoundError):
            total += file.lstat().st_size
    return total // 1024


def statuses():
    """The fields of /proc/PID/status for each process, zombies included."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            lines = pathlib.Path("/proc", pid, "status").read_text(errors="replace").splitlines()
            found[int(pid)] = dict(line.split(":\t", 1) for line in lines if ":\t" in line)
    return found


def of_processes(pids, everybody):
    """The sums over these processes. Pages of files are left out: they come and go by design."""
    def total(field):
        return sum(int(everybody[pid].get(field, "0").split()[0]) for pid in pids)

    return {
        "processes": len(pids),
        "memory, kB": total("RssAnon") + total("VmSwap"),
        "descriptors": sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in pids),
        "threads": total("Threads"),
        "children": sum(int(other["PPid"]) in pids for other in everybody.values()),
    }


def store_in_use(file):
    """The file has its reserve from the start. LMDB's two head pages tell the last page in use."""
    with file.open("rb") as store:
        heads = store.read(1 << 17)
    (page,) = struct.unpack_from("I", heads, 40)
    return (1 + max(struct.unpack_from("Q", heads, at + 136)[0] for at in (0, page))) * page // 1024


def measure(lab, node, everybody):
    """What the machine shows of a node. `everybody` is the result of statuses()."""
    here = [pid for pid in lab.net.pids(node.name) if pid in everybody]
    store, events = node.raft / "data.mdb", node.raft / "events"
    others = set(files_below(node.raft)) - {store, events}
    sample = {
        "Raft store in use, kB": store_in_use(store),
        "other files beside it": len(others),
        "other files beside it, kB": kilobytes(others),
        "file of the events, kB": kilobytes([events]),
        "pg_wal, kB": kilobytes(files_below(node.data / "pg_wal")),
        "beside the data directory, kB": sum(
            kilobytes(files_below(folder)) for folder in node.home.glob("data.*")),
        "replication slots": len(os.listdir(node.data / "pg_replslot")),
    }
    for kind, name in PROCESSES.items():
        # A child has the name of the daemon until it runs its program.
        pids = [node.daemon.pid] if kind == "daemon" else [
            pid for pid in here if everybody[pid]["Name"] == name]
        sample |= {f"{kind}: {key}": value for key, value in of_processes(pids, everybody).items()}
    return sample


def highest(calms, role, name):
    """`calms` has a list of pairs for each calm time: the role of a node, and its levels."""
    return max((levels[name] for calm in calms for its, levels in calm if its == role), default=0)


def beyond_bounds(levels):
    return [f"{name} is {level}, and its bound is {RULES[name].bound}"
            for name, level in levels.items()
            if RULES[name].bound is not None and level > RULES[name].bound]


def rising(calms):
    half = len(calms) // 2
    found = []
    for name, rule in RULES.items():
        for role in ("primary", "replica"):
            before, after = highest(calms[:half], role, name), highest(calms[half:], role, name)
            if rule.allowance is not None and after > before + rule.allowance:
                found.append(f"{name} of a {role} has risen from {before} to {after}")
    return found


def table(calms):
    quarters = [calms[len(calms) * i // 4:len(calms) * (i + 1) // 4] for i in range(4)]
    rows = [f"{'highest level in each quarter':32}{'primary':>32}  {'replica':>32}"]
    for name in RULES:
        rows.append(f"{name:32}" + "  ".join(
            "".join(f"{highest(quarter, role, name):8}" for quarter in quarters)
            for role in ("primary", "replica")))
    return "\n".join(rows)
