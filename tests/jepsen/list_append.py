"""Lists to which transactions append unique elements.

Each read shows the order of all appends before it, so that nearly every anomaly can be proved.
"""

from transactions import Transaction, Versions


class Lists:
    """The longest list that was read of each key. All others have to be its beginning."""

    def __init__(self):
        self.longest = {}
        self.last_read = {}  # The start of the last read of each key.

    def add(self, key, elements, operation):
        """True if the elements contradict what others have read."""
        self.last_read[key] = max(self.last_read.get(key, -1), operation.start)
        known = self.longest.get(key, ())
        short, long = sorted((known, elements), key=len)
        self.longest[key] = long
        return long[: len(short)] != short


def read_transaction(operation, lists):
    """The transaction, and the (name, text) of what is wrong with it alone."""
    transaction = Transaction(operation)
    wrong = []
    seen = {}
    for f, key, value in operation.value:
        if f == "append":
            transaction.write(key, value)
            if key in seen:
                seen[key] += (value,)
        elif operation.type == "ok":
            elements = tuple(value or ())
            own = tuple(transaction.writes.get(key, ()))
            before = elements[: len(elements) - len(own)]
            if elements != seen.get(key, before + own):
                wrong.append(("internal", f"{operation} contradicts itself on {key}"))
            if lists.add(key, elements, operation):
                wrong.append(("incompatible-order", f"{operation}, others read {key} differently"))
            transaction.read(key, before[-1] if before else None)
            seen[key] = elements
    for key, version in transaction.reads.items():
        if version in transaction.writes.get(key, ()):
            wrong.append(("internal", f"{operation} reads {version} before it appends it"))
    return transaction, wrong


def order(versions, lists):
    """Tells `versions` the order of all elements; yields what is wrong with the lists."""
    for key, elements in lists.longest.items():
        if len(set(elements)) < len(elements):
            yield "duplicate", f"{key} has an element twice: {elements}"
        before = None
        for element in elements:
            versions.next[key, before].append(element)
            before = element
            number = versions.writer.get((key, element))
            if number is None:
                yield "phantom", f"{key} has {element}, which nobody appended"
            elif versions.transactions[number].operation.type == "fail":
                yield "G1a", f"{key} has {element}, which was refused"


def unseen(versions, lists):
    """Committed appends that no read shows come last. They are lost if a later read lacks them."""

    def has_committed(transaction):
        return transaction.is_ok or transaction.operation.type == "info" and any(
            value in present.get(key, ())
            for key, values in transaction.writes.items() for value in values)

    present = {key: set(elements) for key, elements in lists.longest.items()}
    for transaction in filter(has_committed, versions.transactions):
        for key, values in transaction.writes.items():
            for value in values if key in present else ():
                if value in present[key]:
                    continue
                last = lists.longest[key][-1] if lists.longest[key] else None
                versions.add_unordered(key, last, value)
                if transaction.is_ok and transaction.operation.end < lists.last_read[key]:
                    yield "lost-write", f"{transaction.operation}: {key} lacks {value}"


def check(operations, options):
    """Yields (name, text) of each anomaly."""
    lists = Lists()
    transactions = []
    for operation in operations:
        transaction, wrong = read_transaction(operation, lists)
        transactions.append(transaction)
        yield from wrong
    versions = Versions(transactions)
    yield from order(versions, lists)
    yield from unseen(versions, lists)
    yield from versions.wrong_reads()
    yield from versions.lost_updates()
    yield from versions.wrong_orders(options)
