"""What transactions on lists and on registers have in common, as in Elle.

The last element of a list names its version. So a list is a register whose versions have a known
order. What was read and written makes a graph, in which a cycle is an error.
"""

import collections

import cycles
import servers

# Of the versions that come after another one in an unknown order, so many are looked at.
UNORDERED = 8


class Transaction:
    """What others can see: the version that it read of each key, and all values it wrote there."""

    __slots__ = ("operation", "reads", "writes")

    def __init__(self, operation):
        self.operation = operation
        self.reads = {}
        self.writes = {}

    @property
    def is_ok(self):
        return self.operation.type == "ok"

    def write(self, key, value):
        self.writes.setdefault(key, []).append(value)

    def read(self, key, version):
        self.reads.setdefault(key, version)


class Versions:
    """Which transaction wrote each version, and which versions came next."""

    def __init__(self, transactions):
        self.transactions = transactions
        self.writer = {}
        self.next = collections.defaultdict(list)
        for number, transaction in enumerate(transactions):
            for key, values in transaction.writes.items():
                for value in values:
                    if self.writer.setdefault((key, value), number) != number:
                        raise ValueError(f"two transactions write {value} to {key}")

    def add_unordered(self, key, version, follower):
        if len(self.next[key, version]) < UNORDERED:
            self.next[key, version].append(follower)

    def why_wrong(self, key, version, reader):
        """(name, reason) if the transaction may not read this version, else None."""
        number = self.writer.get((key, version))
        if number is None:
            return "phantom", "nobody wrote"
        writer = self.transactions[number]
        if writer.operation.type == "fail":
            return "G1a", "was refused"
        if writer is not reader and writer.writes[key][-1] != version:
            return "G1b", "its writer had changed again"
        return None

    def wrong_reads(self, has_all_writes=True):
        for reader in self.transactions:
            for key, version in reader.reads.items():
                if version is None or not (has_all_writes or (key, version) in self.writer):
                    continue
                if wrong := self.why_wrong(key, version, reader):
                    name, reason = wrong
                    yield name, f"{reader.operation} reads {version} of {key}, which {reason}"

    def lost_updates(self):
        """Two transactions read the same version, and both wrote the next one."""
        first = {}
        for transaction in filter(lambda t: t.is_ok, self.transactions):
            for key in transaction.reads.keys() & transaction.writes.keys():
                other = first.setdefault((key, transaction.reads[key]), transaction)
                if other is not transaction:
                    yield "lost-update", f"{other.operation} and {transaction.operation} on {key}"

    def graph(self, old_reads):
        edges = [[] for _ in self.transactions]

        def link(kind, first, second):
            if first is not None and second is not None and first != second:
                edges[first].append((second, kind))

        for (key, version), followers in self.next.items():
            for follower in followers:
                link("ww", self.writer.get((key, version)), self.writer.get((key, follower)))
        for number, transaction in enumerate(self.transactions):
            for key, version in transaction.reads.items():
                link("wr", self.writer.get((key, version)), number)
                for follower in self.next.get((key, version), ()):
                    link("rw", number, self.writer.get((key, follower)))
        operations = [t.operation for t in self.transactions]
        old = servers.reads_of_replaced(operations) if old_reads else ()
        # An old read counts as if it had begun before everything else.
        spans = [(-1 if o in old else o.start, o.end if o.type == "ok" else None) for o in operations]
        cycles.order_in_time(edges, spans)
        return edges

    def wrong_orders(self, options):
        """A cycle of each group of transactions that no order explains."""
        edges = self.graph(options.old_reads)
        for name, steps in cycles.find(edges, len(self.transactions), options.allowed):
            shown = [
                f"-{step}->" if isinstance(step, str) else str(self.transactions[step].operation)
                for step in steps
            ]
            yield name, " ".join([*shown[-1:], *shown])
