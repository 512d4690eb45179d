"""A set to which clients add unique elements: what was acknowledged has to be read, and no more."""

import itertools


def check_reads(adds, reads):
    """Yields what is wrong with some reads, in the order in which they began."""
    tried = {add.value for add in adds}
    refused = {add.value for add in adds if add.type == "fail"}
    acknowledged = sorted((add for add in adds if add.type == "ok"), key=lambda add: -add.end)
    expected = {}  # A dict finds its first keys at once.
    for read in reads:
        while acknowledged and acknowledged[-1].end < read.start:
            expected[acknowledged.pop().value] = None
        found = set(read.value or ())
        # The work depends only on the length of this read, even if it lacks a million elements.
        if missing := len(expected) - sum(element in expected for element in found):
            some = list(itertools.islice((e for e in expected if e not in found), 10))
            yield "lost-write", f"read T{read.start}, {missing} elements: {some}"
        for name, elements in (
            ("G1a", found & refused),
            ("phantom", found - tried),
            ("duplicate", {len(read.value or ()) - len(found)} - {0}),
        ):
            if elements:
                yield name, f"read T{read.start}, {len(elements)} elements: {sorted(elements)[:10]}"


def split(operations):
    operations = list(operations)
    reads = [o for o in operations if o.f == "read" and o.type == "ok"]
    return [o for o in operations if o.f == "add"], sorted(reads, key=lambda read: read.start)


def check(operations, _):
    """Only the last read counts."""
    adds, reads = split(operations)
    if not reads:
        raise ValueError("the history has no read that succeeded")
    yield from check_reads(adds, reads[-1:])


def check_full(operations, _):
    """Every read counts."""
    yield from check_reads(*split(operations))
