"""Checks that no logical consumer has silently missed a change.

These lines have the :process :consumer, and its name in :on. From :subscribe on it is owed each
write. :receive has values that it got. With :caught-up it has read to the end of the WAL. With
:refused it has failed with an error, so its operator knows that the later changes are missing.
:no-copy says that a replica did not get a copy of its slot, although the cluster was whole.
"""

import collections

import bystanders
import servers

ENDS = ("caught-up", "refused")


def values(operation):
    if operation.f == "txn":
        return {value for f, _, value in operation.value if f != "r"}
    return {value for _, value in servers.written(operation)}


def check_one(survivors, notes, has_faults):
    """It may get a change twice, and changes that a failover has lost."""
    for note in notes:
        if note["f"] == "no-copy":
            yield "slot-not-copied", f"its slot has no ready copy on {', '.join(note['value'])}"
    begin = next(note for note in notes if note["f"] == "subscribe")
    end = next((note for note in notes if note["f"] in ENDS), None)
    if end is None:
        yield "consumer-stalls", "it has neither caught up nor got an error that lasts"
    elif end["f"] == "refused" and not has_faults:
        yield "slot-lost", f"there was no fault, but it got the error {end['value']}"
    received = {value for note in notes if note["f"] == "receive" for value in note["value"]}
    writes = [o for o in survivors if o.type == "ok" and o.start > begin["place"] and values(o)]
    if end is None or end["f"] == "refused":
        # It was owed only what came before the last write that it got.
        last = max((o.start for o in writes if values(o) & received), default=-1)
        writes = [o for o in writes if o.end < last]
    if missed := [o for o in writes if not values(o) <= received]:
        yield "missed-change", f"{len(missed)} of {len(writes)} writes, the first {missed[0]}"


def check(survivors, notes):
    """Yields (name, text)."""
    by_name = collections.defaultdict(list)
    for note in notes:
        if note.get("process") == "consumer":
            by_name[note["on"]].append(note)
    has_faults = any(map(bystanders.is_fault, notes))
    for name, own in by_name.items():
        for anomaly, text in check_one(survivors, own, has_faults):
            yield anomaly, f"{name}: {text}"
