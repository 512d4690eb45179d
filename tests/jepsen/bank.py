"""Accounts between which clients transfer money: every read has the same sum.

The sum does not show a lost transfer. So in a drill each transfer has an :id and leaves a receipt.
The first read comes before all transfers, and the last one has the :receipts.
"""

import copy

import sets


def with_value(operation, value):
    changed = copy.copy(operation)
    changed.value = value
    return changed


def check_receipts(operations, first, read):
    """The receipts are a set to which transfers add, and they explain the balances."""
    transfers = [o for o in operations if o.f == "transfer"]
    adds = [with_value(o, o.value["id"]) for o in transfers]
    yield from sets.check_reads(adds, [with_value(read, read.facts["receipts"])])
    receipts = set(read.facts["receipts"])
    expected = dict(first)
    for order in (o.value for o in transfers if o.value["id"] in receipts):
        expected[order["from"]] -= order["amount"]
        expected[order["to"]] += order["amount"]
    if read.value != expected:
        yield "wrong-balance", f"{read}, but its receipts make {expected}"


def check(operations, options):
    """Yields (name, text) of each anomaly. The first read tells the accounts and the sum."""
    reads = [o for o in operations if o.f == "read" and o.type == "ok"]
    if not reads:
        raise ValueError("the history has no read that succeeded")
    first = min(reads, key=lambda read: read.start).value
    last = max(reads, key=lambda read: read.start)
    if "receipts" in last.facts:
        yield from check_receipts(operations, first, last)
    for read in reads:
        if read.value.keys() != first.keys():
            yield "other-accounts", f"{read}"
        elif None in read.value.values():
            yield "no-balance", f"{read}"
        elif sum(read.value.values()) != sum(first.values()):
            yield "wrong-total", f"{read} has {sum(read.value.values())}, not {sum(first.values())}"
        elif min(read.value.values()) < 0 and not options.negative:
            yield "negative", f"{read}"
