"""Checks who acknowledged what. The drills note five facts with each operation that succeeded.

These are :node, the server; :timeline, that of its WAL; :lsn, the end of the WAL as a number; :xid,
the transaction; and :executed, the time shortly before the commit, by the clock of :time. A commit
with an unknown outcome has them too.

A line with :f :lost is a report of `pgbatonctl lost`. Its :value has the xids that the report lists.
A line with :f :answer says that the node :on has answered a query as a primary. Its :value is the
timeline, and its :time is when the query was sent.
"""

import collections
import re


def by_reign(operations):
    """The acknowledged operations of each (timeline, node)."""
    reigns = collections.defaultdict(list)
    for operation in operations:
        if operation.type == "ok" and "timeline" in operation.facts:
            reigns[operation.facts["timeline"], operation.facts["node"]].append(operation)
    return reigns


def only_reads(operation):
    return operation.f == "read" or (
        operation.f == "txn" and all(f == "r" for f, *_ in operation.value)
    )


def reads_of_replaced(operations):
    """The operations that wrote nothing, on a primary that was replaced at some time."""
    newest = max((o.facts.get("timeline", 0) for o in operations), default=0)
    return {o for o in operations if o.facts.get("timeline", newest) < newest and only_reads(o)}


def two_writers(operations, old_reads):
    """A server began a commit after its successor had acknowledged one.

    With `old_reads` a commit counts only if it wrote something.
    """
    reigns = by_reign([o for o in operations if not (old_reads and only_reads(o))])
    latest = None
    for reign in sorted(reigns, key=lambda r: (r[0], min(o.facts["time"] for o in reigns[r]))):
        first = min(reigns[reign], key=lambda o: o.facts["time"])
        if latest is not None and latest.facts["executed"] > first.facts["time"]:
            late = (latest.facts["executed"] - first.facts["time"]) / 1e9
            yield "two-writers", (
                f"{latest.facts['node']} began T{latest.start} {late:.3f} s after "
                f"{first.facts['node']} had acknowledged T{first.start}"
            )
        newest = max(reigns[reign], key=lambda o: o.facts["executed"])
        latest = max(filter(None, (latest, newest)), key=lambda o: o.facts["executed"])


def old_reads(operations, notes):
    """A primary answered a query that was sent after its successor had acknowledged a commit.

    A paused machine may answer at the moment when it resumes, before its guard runs.
    """
    firsts = [min(reign, key=lambda o: o.facts["time"]) for reign in by_reign(operations).values()]
    paused = set()
    for note in notes:
        f = note.get("f")
        if f == "pause-the-machine":
            paused.add(note["on"])
        elif f == "whole":
            paused.clear()
        elif f == "answer" and note["on"] not in paused:
            newer = [o for o in firsts
                     if o.facts["timeline"] > note["value"] and o.facts["time"] < note["time"]]
            if newer:
                late = (note["time"] - newer[0].facts["time"]) / 1e9
                yield "old-read", (
                    f"{note['on']} answered on timeline {note['value']}, {late:.3f} s after "
                    f"{newer[0].facts['node']} had acknowledged T{newer[0].start}")


def wrong_losses(operations, lost, may_lose):
    """Lost operations that are not the end of a reign, or that are more WAL than `may_lose` bytes."""
    for (_, node), reign in by_reign(operations).items():
        gone = [o for o in reign if o in lost]
        last_kept = max((o.start for o in reign if o not in lost), default=-1)
        end = max(o.facts["lsn"] for o in reign)
        for operation in gone:
            if operation.end < last_kept:
                yield "lost-from-the-middle", f"{operation}, but {node} kept a later one"
            elif operation.facts["lsn"] < end - may_lose:
                yield "lost-too-much", f"{operation}, {end - operation.facts['lsn']} bytes back"


def written(operation):
    """What an operation leaves behind, as (key, value)."""
    if operation.f == "add":
        return {(None, operation.value)}
    if operation.f == "transfer":
        return {("receipts", operation.value.get("id"))}
    if operation.f == "txn":
        return {(key, value) for f, key, value in operation.value if f == "append"}
    return set()


def read(operation):
    """What an operation found, as a set of values by key."""
    if "receipts" in operation.facts:
        return {"receipts": set(operation.facts["receipts"])}
    if operation.f == "read":
        return {None: set(operation.value or ())}
    if operation.f == "txn":
        return {key: set(value or ()) for f, key, value in operation.value if f == "r"}
    return {}


def last_reads(operations):
    """What the last read of each key found."""
    last = {}
    for operation in operations:
        if operation.type == "ok":
            last.update(read(operation))
    return last


def listed_xids(text):
    """The commits in the file `transactions` of a report, without those of the daemon."""
    commits, aborts, messages = (
        set(map(int, re.findall(rf"tx: +(\d+),.* desc: {kind} ", text)))
        for kind in ("COMMIT", "ABORT", "MESSAGE")
    )
    # The daemon rolls its message back. The transaction around it commits, with the ID before.
    own = {xid - 1 if xid in aborts else xid for xid in messages}
    return tuple(sorted(commits - own))


def wrong_reports(operations, survivors, notes):
    """The daemons report each acknowledged operation that is lost, and nothing that is there."""
    reported = {}  # The timeline of each xid. Later timelines use the xid again.
    for report in (note for note in notes if note["f"] == "lost"):
        counted, listed = report["transactions"], len(report["value"])
        if counted != listed:
            yield "report-miscounts", f"{report['on']} counts {counted} and lists {listed}"
        for xid in report["value"]:
            reported[xid] = max(reported.get(xid, 0), report["timeline"])
    last = last_reads(operations) if any(map(written, operations)) else {}  # Not of registers.
    survivors = set(survivors)
    for operation in (o for o in operations if "xid" in o.facts):
        xid, timeline = operation.facts["xid"], operation.facts["timeline"]
        is_reported = timeline <= reported.get(xid, 0)
        if operation not in survivors:
            if not is_reported:
                yield "lost-unreported", f"{operation}, xid {xid} on timeline {timeline}"
        elif is_reported:
            is_read = any(value in last.get(key, ()) for key, value in written(operation))
            if is_read or operation.type == "ok":
                yield "reported-not-lost", f"{operation}, xid {xid} on timeline {timeline}"


def take_out_lost(operations, may_lose):
    """(the operations that survived, what is wrong with the loss).

    An operation is lost if the last reads show nothing that it wrote. With asynchronous replication
    that may happen. What survived has to be as if the others had never been.
    """
    last = last_reads(operations)
    lost, wrong = set(), []
    for operation in (o for o in operations if o.type == "ok"):
        items = written(operation)
        missing = {(key, value) for key, value in items if key in last and value not in last[key]}
        if missing == items != set():
            lost.add(operation)
        elif missing:
            wrong.append(("torn", f"{operation} is there without {sorted(missing)}"))
    wrong += wrong_losses(operations, lost, may_lose)
    return [o for o in operations if o not in lost], wrong
