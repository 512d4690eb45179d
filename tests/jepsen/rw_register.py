"""Registers to which transactions write unique values.

The order of two values is known only if the transaction that wrote the second one had read the
first. So clients should read before they write.
"""

from transactions import Transaction, Versions


def read_transaction(operation):
    """The transaction, and the (name, text) of what is wrong with it alone."""
    transaction = Transaction(operation)
    wrong = []
    seen = {}
    for f, key, value in operation.value:
        if f == "w":
            transaction.write(key, value)
        elif operation.type != "ok":
            continue
        elif seen.get(key, value) != value:
            wrong.append(("internal", f"{operation} contradicts itself on {key}"))
        elif key not in transaction.writes:
            transaction.read(key, value)
        seen[key] = value
    for key, version in transaction.reads.items():
        if version in transaction.writes.get(key, ()):
            wrong.append(("internal", f"{operation} reads {version} before it writes it"))
    return transaction, wrong


def order(versions):
    """Tells `versions` what is known of their order."""
    changed = set()  # A second change of a version is a lost update, and is found anyway.
    for transaction in versions.transactions:
        for key, values in transaction.writes.items():
            version = transaction.reads.get(key)
            if key in transaction.reads and (key, version) not in changed:
                changed.add((key, version))
                versions.next[key, version].append(values[0])
            elif transaction.is_ok:
                versions.add_unordered(key, version, values[0])
            for before, after in zip(values, values[1:]):
                versions.next[key, before].append(after)


def check(operations, options):
    """Yields (name, text) of each anomaly."""
    transactions = []
    for operation in operations:
        transaction, wrong = read_transaction(operation)
        transactions.append(transaction)
        yield from wrong
    versions = Versions(transactions)
    order(versions)
    yield from versions.wrong_reads(options.every_write)
    yield from versions.lost_updates()
    yield from versions.wrong_orders(options)
