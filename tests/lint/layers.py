"""Fails for a circle of calls that crosses folders, and for a call that goes up in pgctl/local/
or from backup/.

It reads the objects with nm, because the includes do not show a call that a shared header declares.
A file calls another one if it names a function or a variable of it. A call through a pointer that
was handed down does not count.

Usage: layers.py OUT SOURCE...   after a build into OUT
"""

import collections
import itertools
import os
import subprocess
import sys

LOCAL = "pgctl/local"
LAYERS = {LOCAL: 6, f"{LOCAL}/action": 5, f"{LOCAL}/scan": 4, f"{LOCAL}/monitor": 3,
          f"{LOCAL}/slots": 3, f"{LOCAL}/archive": 3,
          f"{LOCAL}/service": 2, f"{LOCAL}/core": 1}
SUBJECTS = ("backup", "drift", "health", "integrity", "replication")
LAYERS |= {f"{LOCAL}/monitor/{subject}": 3 for subject in SUBJECTS}

# backup/ lies below pgctl/ and cli/. Of pgctl/ it uses only PostgreSQL's pure formats.
BELOW_BACKUP = ("backup/", "base/", "conf/", "findings/list.c", "findings/render.c",
                "pgctl/format/", "pgfiles/")

# For each file: the files that it calls, with the names that it uses of each.
Calls = dict[str, dict[str, list[str]]]
folder = os.path.dirname


def read_calls(out: str, sources: list[str]) -> Calls:
    objects = {f"{out}/{source.removesuffix('.c')}.o": source for source in sorted(sources)}
    command = ["nm", "--portability", "--print-file-name", "--extern-only", *objects]
    listing = subprocess.run(command, stdout=subprocess.PIPE, text=True)
    if listing.returncode != 0:
        sys.exit(f"nm cannot read the objects in {out}: build them first")
    homes = collections.defaultdict(list)
    uses = []
    for line in listing.stdout.splitlines():
        path, symbol = line.rsplit(": ", 1)
        name, kind = symbol.split()[:2]
        if kind == "U":
            uses.append((objects[path], name))
        else:
            homes[name].append(objects[path])
    calls: Calls = {source: {} for source in objects.values()}
    for caller, name in uses:
        for callee in homes[name]:
            calls[caller].setdefault(callee, []).append(name)
    return calls


def ways_from(calls: Calls, start: str) -> dict[str, list[str]]:
    """The shortest way to each file that `start` reaches, with both ends."""
    ways = {start: [start]}
    queue = collections.deque([start])
    while queue:
        file = queue.popleft()
        for callee in calls[file]:
            if callee not in ways:
                ways[callee] = [*ways[file], callee]
                queue.append(callee)
    return ways


def largest_circle(calls: Calls) -> list[str]:
    """The most files of which each one reaches all others."""
    ways = {file: ways_from(calls, file) for file in calls}
    return max((sorted(other for other in ways[file] if file in ways[other]) for file in calls),
               key=len)


def take_out(calls: Calls, caller: str, callee: str) -> str:
    return f"{caller} calls {', '.join(calls[caller].pop(callee))} of {callee}"


def take_calls_up(calls: Calls) -> list[str]:
    faults = [f"{name} has no layer: give it one in tests/lint/layers.py"
              for name in sorted({folder(file) for file in calls} - LAYERS.keys())
              if name.startswith(f"{LOCAL}/")]
    for caller, callees in calls.items():
        for callee in list(callees):
            low, high = LAYERS.get(folder(caller)), LAYERS.get(folder(callee))
            if low and high and low < high:
                faults.append(f"{take_out(calls, caller, callee)}, up from layer {low} to {high}")
            elif caller.startswith("backup/") and not callee.startswith(BELOW_BACKUP):
                faults.append(f"{take_out(calls, caller, callee)}, up from backup/")
    return faults


def take_circles(calls: Calls) -> list[str]:
    """Blames the call that most circles go through, until no circle crosses folders."""
    faults: list[str] = []
    while True:
        ways = {file: ways_from(calls, file) for file in calls}
        circles = [[caller, *ways[callee][caller]] for caller in calls for callee in calls[caller]
                   if folder(caller) != folder(callee) and caller in ways[callee]]
        if not circles:
            return faults
        counts = collections.Counter(call for way in circles for call in itertools.pairwise(way))
        blamed = max(counts, key=lambda call: (counts[call], -len(calls[call[0]][call[1]])))
        shortest = min((way for way in circles if blamed in itertools.pairwise(way)), key=len)
        faults.append(f"{take_out(calls, *blamed)}, in a circle across folders: "
                      + " > ".join(shortest))


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    calls = read_calls(sys.argv[1], sys.argv[2:])
    circle = largest_circle(calls)
    faults = take_calls_up(calls) + take_circles(calls)
    for fault in faults:
        print(fault)
    if len(circle) > 1:
        print(f"The largest circle has {len(circle)} files: {' '.join(circle)}")
    else:
        print("There is no circle.")
    if faults:
        sys.exit("Move what is called below its callers, or hand it down from above.")


if __name__ == "__main__":
    main()
