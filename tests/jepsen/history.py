"""Histories as Jepsen writes them: what each client asked for, and what became of it.

A line is a map with :process, :type (invoke, ok, fail, info), :f and :value. The order of the lines
is the order in time. What is not a client, such as :nemesis, has no number as its process.
"""

import edn


class Operation:
    """A request and its outcome. `start` and `end` are places in the history."""

    __slots__ = ("process", "f", "value", "type", "start", "end", "facts")

    def __init__(self, event, start):
        self.process = event["process"]
        self.f = event.get("f")
        self.value = event.get("value")
        self.type = "info"  # Until something else is known.
        self.start = start
        self.end = None
        self.facts = {}

    def finish(self, event, place):
        """`facts` is the whole line: it may have more than Jepsen needs."""
        self.type = event["type"]
        if self.type == "ok":
            self.value = event.get("value")
        self.end = place
        self.facts = event

    def __str__(self):
        return f"T{self.start} {edn.text(self.value)}"


def read(path):
    """(the operations of all clients, the lines of all others, each with its `place`)."""
    operations, others = [], []
    pending = {}
    with open(path, encoding="utf-8-sig", errors="replace") as lines:
        for place, event in enumerate(edn.maps(lines)):
            process = event.get("process")
            if not isinstance(process, int):
                others.append({**event, "place": place})
            elif event["type"] == "invoke":
                if process in pending:
                    raise ValueError(f"process {process} begins before it has ended: {event}")
                pending[process] = Operation(event, place)
                operations.append(pending[process])
            elif process not in pending:
                raise ValueError(f"process {process} ends what it has not begun: {event}")
            else:
                pending.pop(process).finish(event, place)
    return operations, others
