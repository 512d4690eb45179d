"""Checks that a logical consumer has not silently missed a change.

These lines have the :process :consumer. From :subscribe on it is owed each write. :receive has the
values that one transaction wrote. With :caught-up it has read to the end of the WAL. With :refused
it has failed with an error, so its operator knows that the later changes are missing. :unprotected
says that a node runs an older release from here on, which promises nothing for its slot.
"""

import servers

ENDS = ("caught-up", "refused", "unprotected")


def values(operation):
    if operation.f == "txn":
        return {value for f, _, value in operation.value if f != "r"}
    return {value for _, value in servers.written(operation)}


def check(survivors, notes):
    """Yields (name, text). It may get a change twice, and changes that a failover has lost."""
    notes = [note for note in notes if note.get("process") == "consumer"]
    begin = next((note for note in notes if note["f"] == "subscribe"), None)
    if begin is None:
        return
    end = next((note for note in notes if note["f"] in ENDS), None)
    if end is None:
        yield "consumer-stalls", "it has neither caught up nor got an error that lasts"
    received = {value for note in notes if note["f"] == "receive" for value in note["value"]}
    writes = [o for o in survivors if o.type == "ok" and o.start > begin["place"] and values(o)]
    if end is None or end["f"] != "caught-up":
        # It was owed only what came before the last write that it got.
        until = end["place"] if end and end["f"] == "unprotected" else float("inf")
        early = {value for note in notes if note["f"] == "receive" and note["place"] < until
                 for value in note["value"]}
        last = max((o.start for o in writes if values(o) & early), default=-1)
        writes = [o for o in writes if o.end < last]
    if missed := [o for o in writes if not values(o) <= received]:
        again = sum(note["f"] == "recreate" for note in notes)
        yield "missed-change", (
            f"{len(missed)} of {len(writes)} writes, the first {missed[0]}; "
            f"times that it found its slot missing: {again}")
