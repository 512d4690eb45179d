"""Judges a history.

The first line of the answer is "valid" or "invalid". Then come the anomalies: how often each was
found, and an example. The exit code is 0 for a valid history, 1 for an invalid one, and 2 if there
is no verdict.
"""

import argparse
import collections
import sys

import bank
import bystanders
import consumers
import history
import list_append
import rw_register
import servers
import service
import sets

MODELS = {
    "bank": bank.check,
    "list-append": list_append.check,
    "rw-register": rw_register.check,
    "set": sets.check,
    "set-full": sets.check_full,
}


def arguments(words):
    parser = argparse.ArgumentParser(prog="check", description="Judges a history.")
    parser.add_argument("file")
    parser.add_argument("--model", required=True, choices=MODELS)
    parser.add_argument("--isolation", choices=("serializable", "repeatable-read"),
                        default="serializable",
                        help="repeatable-read is snapshot isolation, which allows G2-item")
    parser.add_argument("--may-lose", type=int, metavar="BYTES",
                        help="the end of what a lost primary acknowledged may be missing")
    parser.add_argument("--reports", action="store_true",
                        help="the loss has to be what the daemons report in the history")
    parser.add_argument("--every-write", action="store_true",
                        help="rw-register: the history has all writes, so others are phantoms")
    parser.add_argument("--old-reads", action="store_true",
                        help="a primary that was replaced may still be read for a moment")
    parser.add_argument("--negative", action="store_true", help="bank: balances may be negative")
    parser.add_argument("--within", type=float, metavar="SECONDS",
                        help="all members have to stream again so soon after the faults of a drill")
    options = parser.parse_args(words)
    is_weak = options.isolation == "repeatable-read"
    options.allowed = ("G2-item", "G2-item-realtime") if is_weak else ()
    return options


def anomalies(operations, notes, options):
    """Yields (name, text)."""
    if not operations:
        raise ValueError("the history is empty")
    yield from servers.two_writers(operations, options.old_reads)
    if not options.old_reads:
        yield from servers.old_reads(operations, notes)
    if options.within is not None:
        yield from service.check(operations, notes, options.within)
    survivors = operations
    if options.may_lose is not None:
        survivors, wrong = servers.take_out_lost(operations, options.may_lose)
        yield from wrong
    if options.reports:
        yield from servers.wrong_reports(operations, survivors, notes)
    yield from consumers.check(survivors, notes)
    yield from bystanders.check(operations, notes)
    yield from MODELS[options.model](survivors, options)


def verdict(words):
    """(exit code, text) for the arguments of the program."""
    options = arguments(words)
    found = collections.defaultdict(list)
    try:
        for name, text in anomalies(*history.read(options.file), options):
            found[name].append(text)
    except (OSError, ValueError, KeyError, TypeError) as error:
        return 2, f"{options.file} cannot be judged: {type(error).__name__}: {error}"
    lines = [f"{name} ({len(texts)}): {texts[0][:1000]}" for name, texts in found.items()]
    return (1, "\n".join(["invalid", *lines])) if found else (0, "valid")


def main(words):
    code, text = verdict(words)
    print(text, file=sys.stderr if code == 2 else sys.stdout)
    return code
