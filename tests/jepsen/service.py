"""What the faults of a drill meant to clients: the longest time without a write around each.

A drill notes in its history when faults begin (:f is the name, :on the node and :role its role), when all are over
(:heal), and when the cluster has a primary again from which all others stream (:whole).
"""

import bisect
import collections

# Times are in ns. `whole` and `gap` are None if the cluster did not become whole again.
Episode = collections.namedtuple("Episode", "faults begin heal whole gap")


def write_times(operations):
    return sorted(o.facts["time"] for o in operations if o.type == "ok" and "node" in o.facts)


def longest_gap(times, begin, end):
    """Between the last write before `begin` and the first one after `end`."""
    first = max(bisect.bisect(times, begin) - 1, 0)
    marks = times[first : bisect.bisect(times, end) + 1]
    return max((after - before for before, after in zip(marks, marks[1:])), default=end - begin)


def episodes(operations, notes):
    """Faults until the cluster is whole again, or until the history ends."""
    times = write_times(operations)
    found = []
    faults, begin, heal = [], None, None
    for note in notes:
        if note["f"] == "heal":
            heal = note["time"]
        elif note["f"] == "whole":
            gap = longest_gap(times, begin, note["time"])
            found.append(Episode(faults, begin, heal, note["time"], gap))
            faults, begin, heal = [], None, None
        elif note["process"] == "nemesis":
            faults.append((note["f"], f"{note['role']} {note['on']}"))
            begin = begin or note["time"]
    return found + ([Episode(faults, begin, heal, None, None)] if faults else [])


def describe(episode):
    return ", ".join(f"{name} on {node}" for name, node in episode.faults)


def check(operations, notes, seconds):
    """Yields (name, text) if a member did not stream again so many seconds after a fault."""
    for episode in episodes(operations, notes):
        if episode.whole is None:
            yield "not-whole", f"after {describe(episode)}"
        elif episode.whole - episode.heal > seconds * 1e9:
            late = (episode.whole - episode.heal) / 1e9
            yield "late", f"whole {late:.1f} s after {describe(episode)}"
