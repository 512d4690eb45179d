"""Histories with known verdicts, to test the checkers with.

GOOD has (model, options, function), and BAD also the name of the anomaly. Each function makes one
small history and says in its name what happened. `samples.py N MODEL` prints a valid history of N
operations.
"""

import random
import sys

import edn

GOOD = []
BAD = []


def good(model, *options):
    return lambda make: GOOD.append((model, options, make)) or make


def bad(model, anomaly, *options):
    return lambda make: BAD.append((model, anomaly, options, make)) or make


# --- How histories are written down here. ---


def a(key, element):
    return "append", key, element


def r(key, *elements):
    return "r", key, elements


def w(key, value):
    return "w", key, value


def v(key, value):
    """Reads a register."""
    return "r", key, value


def ok(f, value, **facts):
    return {"type": "ok", "f": f, "value": value, **facts}


def t(*steps, **facts):
    """A transaction that was acknowledged."""
    return ok("txn", steps, **facts)


def fail(*steps):
    return t(*steps) | {"type": "fail"}


def info(*steps):
    return t(*steps) | {"type": "info"}


def add(element, **facts):
    return ok("add", element, **facts)


def read(*elements):
    return ok("read", elements)


def balances(*amounts):
    return ok("read", dict(enumerate(amounts)))


def history(*steps):
    """One operation after the other. Those in a list take place at the same time."""
    process = 0
    for step in steps:
        together = step if isinstance(step, list) else [step]
        for number, operation in enumerate(together, process):
            yield {"process": number, "type": "invoke", "f": operation["f"],
                   "value": operation["value"]}
        for number, operation in enumerate(together, process):
            yield {"process": number, **operation}
        process += len(together)


def later(events):
    """The same by other processes."""
    return [event | {"process": event["process"] + 1000} for event in events]


# --- Lists. ---


@good("list-append")
def transactions_in_turn():
    return history(t(a("x", 1)), t(r("x", 1), a("x", 2)), t(r("x", 1, 2)))


@good("list-append")
def a_transaction_reads_its_own_appends():
    return history(t(a("x", 1), r("x", 1), a("x", 2), r("x", 1, 2)))


@bad("list-append", "G-single")
def half_of_an_unknown_transaction_is_there():
    return history(info(a("x", 1), a("y", 1)), t(r("x", 1), r("y")))


@good("list-append")
def an_unknown_append_is_there():
    return history(info(a("x", 1)), t(r("x", 1)))


@good("list-append")
def an_unknown_append_is_missing():
    return history(info(a("x", 1)), t(r("x")))


@good("list-append")
def an_unknown_append_comes_late():
    return history(info(a("x", 1)), t(r("x")), t(r("x", 1)))


@good("list-append")
def two_at_once_take_either_order():
    return history([t(a("x", 1)), t(a("x", 2))], t(r("x", 2, 1)))


@good("list-append")
def a_read_at_the_same_time_may_miss_an_append():
    return history([t(a("x", 1)), t(r("x"))], t(r("x", 1)))


@good("list-append")
def a_refused_append_is_missing():
    return history(fail(a("x", 1)), t(r("x")))


@good("list-append", "--isolation", "repeatable-read")
def write_skew_at_a_level_that_allows_it():
    return write_skew()


@bad("list-append", "G2-item")
def write_skew():
    return history([t(r("x"), a("y", 1)), t(r("y"), a("x", 1))], t(r("x", 1), r("y", 1)))


@bad("list-append", "G2-item")
def write_skew_that_nobody_reads_afterwards():
    return history([t(r("x"), a("y", 1)), t(r("y"), a("x", 1))])


@bad("list-append", "G2-item")
def write_skew_of_three():
    return history([t(r("x"), a("y", 1)), t(r("y"), a("z", 1)), t(r("z"), a("x", 1))],
                   t(r("x", 1), r("y", 1), r("z", 1)))


@bad("list-append", "G-nonadjacent", "--isolation", "repeatable-read")
def a_long_fork_at_a_weaker_level():
    return two_readers_see_two_appends_in_different_order()


@bad("rw-register", "G-nonadjacent", "--isolation", "repeatable-read")
def a_long_fork_of_registers_beside_a_write_skew():
    return history([t(w("x", 1)), t(w("y", 1)), t(v("x", 1), v("y", None), v("p", None), w("q", 1)),
                    t(v("x", None), v("y", 1), v("q", None), w("p", 1))])


@bad("list-append", "G-nonadjacent-realtime", "--isolation", "repeatable-read")
def a_long_fork_of_which_one_side_is_the_time():
    events = list(history([t(a("x", 1)), t(a("y", 1)), t(r("x", 1), r("y")), t(r("x"))]))
    fourth = [event for event in events if event["process"] == 3]
    second = [event for event in events if event["process"] == 1]
    others = [event for event in events if event["process"] in (0, 2)]
    return [*others[:2], *second, *fourth, *others[2:]]


@good("list-append", "--isolation", "repeatable-read")
def write_skew_of_three_at_a_level_that_allows_it():
    return write_skew_of_three()


@bad("list-append", "G-nonadjacent")
def two_readers_see_two_appends_in_different_order():
    return history([t(a("x", 1)), t(a("y", 1)), t(r("x", 1), r("y")), t(r("x"), r("y", 1))],
                   t(r("x", 1), r("y", 1)))


@bad("list-append", "lost-write")
def an_acknowledged_append_is_lost():
    return history(t(a("x", 1)), t(a("x", 2)), t(r("x", 1)))


@bad("list-append", "lost-write")
def the_only_append_is_lost():
    return history(t(a("x", 1)), t(r("x")))


@bad("list-append", "lost-write")
def half_of_a_transaction_is_lost():
    return history(t(a("x", 1), a("y", 1)), t(r("x", 1), r("y")))


@bad("list-append", "lost-write")
def an_append_is_lost_from_the_middle():
    return history(t(a("x", 1)), t(a("x", 2)), t(a("x", 3)), t(r("x", 1, 3)))


@bad("list-append", "incompatible-order")
def an_append_disappears_after_it_was_read():
    return history(t(a("x", 1)), t(r("x", 1), a("x", 2)), t(r("x", 1, 2)), t(a("x", 3)),
                   t(r("x", 1, 3)))


@bad("list-append", "incompatible-order")
def two_readers_see_two_orders():
    return history([t(a("x", 1)), t(a("x", 2))], t(r("x", 1, 2)), t(r("x", 2, 1)))


@bad("list-append", "phantom")
def an_element_comes_from_nowhere():
    return history(t(a("x", 1)), t(r("x", 1, 9)))


@bad("list-append", "phantom")
def an_element_is_on_the_wrong_list():
    return history(t(a("x", 1), a("y", 2)), t(r("x", 1, 2), r("y", 2)))


@bad("list-append", "duplicate")
def an_append_is_done_twice():
    return history(t(a("x", 1)), t(r("x", 1, 1)))


@bad("list-append", "duplicate")
def an_unknown_append_is_done_twice():
    return history(info(a("x", 1)), t(a("x", 2)), t(r("x", 1, 2, 1)))


@bad("list-append", "G1a")
def a_refused_append_is_read():
    return history(fail(a("x", 1)), t(r("x", 1)))


@bad("list-append", "G1a")
def others_append_after_a_refused_one():
    return history(fail(a("x", 1)), t(a("x", 2)), t(r("x", 1, 2)))


@bad("list-append", "G1b")
def half_of_a_transaction_is_read():
    return history([t(a("x", 1), a("x", 2)), t(r("x", 1))], t(r("x", 1, 2)))


@bad("list-append", "G1b")
def half_of_an_unknown_transaction_stays():
    return history(info(a("x", 1), a("x", 2)), t(r("x", 1)))


@bad("list-append", "G0")
def two_transactions_append_in_different_order():
    return history([t(a("x", 1), a("y", 1)), t(a("x", 2), a("y", 2))], t(r("x", 1, 2), r("y", 2, 1)))


@bad("list-append", "G0")
def three_transactions_append_in_a_circle():
    return history([t(a("x", 1), a("z", 1)), t(a("x", 2), a("y", 2)), t(a("y", 3), a("z", 3))],
                   t(r("x", 1, 2), r("y", 2, 3), r("z", 3, 1)))


@bad("list-append", "G1c")
def two_transactions_read_each_other():
    return history([t(a("x", 1), r("y", 1)), t(a("y", 1), r("x", 1))])


@bad("list-append", "G1c")
def one_reads_what_it_is_appended_before():
    return history([t(a("x", 1), r("y", 2)), t(a("x", 2), a("y", 2))], t(r("x", 1, 2), r("y", 2)))


@bad("list-append", "G-single")
def a_reader_sees_half_of_another_transaction():
    return history([t(a("x", 1), a("y", 1)), t(r("x", 1), r("y"))], t(r("x", 1), r("y", 1)))


@bad("list-append", "G-single")
def a_reader_sees_the_second_and_not_the_first():
    return history([t(a("x", 1)), t(r("x", 1), a("y", 1)), t(r("x"), r("y", 1))], t(r("x", 1)))


@bad("list-append", "G-single", "--isolation", "repeatable-read")
def a_snapshot_is_torn_at_a_weaker_level():
    return a_reader_sees_half_of_another_transaction()


@bad("list-append", "lost-update")
def two_transactions_append_to_the_same_version():
    return history([t(r("x"), a("x", 1)), t(r("x"), a("x", 2))], t(r("x", 1, 2)))


@bad("list-append", "lost-update", "--isolation", "repeatable-read")
def one_update_overwrites_the_other():
    return history(t(a("x", 0)), [t(r("x", 0), a("x", 1)), t(r("x", 0), a("x", 2))], t(r("x", 0, 2)))


@bad("list-append", "internal")
def a_transaction_misses_its_own_append():
    return history(t(a("x", 1), r("x")))


@bad("list-append", "internal")
def a_list_changes_within_a_transaction():
    return history([t(a("x", 1)), t(r("x"), r("x", 1))])


@bad("list-append", "internal")
def a_transaction_reads_its_own_future():
    return history(t(r("x", 1), a("x", 1)))


@bad("list-append", "G0-realtime")
def a_later_append_stands_before_an_earlier_one():
    return history(t(a("x", 1)), t(a("x", 2)), t(r("x", 2, 1)))


@bad("list-append", "G1c-realtime")
def a_transaction_reads_what_was_appended_after_its_end():
    return history(t(r("x", 1)), t(a("x", 1)))


@bad("list-append", "G-single-realtime")
def a_read_is_stale():
    return history(t(a("x", 1)), t(a("x", 2)), t(r("x", 1)), t(r("x", 1, 2)))


@bad("list-append", "G-single-realtime", "--isolation", "repeatable-read")
def a_read_is_stale_at_a_weaker_level():
    return a_read_is_stale()


@bad("list-append", "G2-item-realtime")
def a_skew_around_an_end_and_a_beginning():
    long, *others = history([t(r("x"), a("y", 1))], t(a("x", 1)), t(r("y")))
    return [long, *others[1:], others[0], *later(history(t(r("y", 1))))]


# --- Registers. ---


@good("rw-register")
def registers_in_turn():
    return history(t(v("x", None), w("x", 1)), t(v("x", 1), w("x", 2)), t(v("x", 2)))


@good("rw-register")
def a_value_from_before_the_history():
    return history(t(v("x", 7)))


@good("rw-register")
def an_unknown_write_is_there():
    return history(info(w("x", 1)), t(v("x", 1)))


@bad("rw-register", "phantom", "--every-write")
def a_value_comes_from_nowhere():
    return history(t(w("x", 1)), t(v("x", 9)))


@bad("rw-register", "G1a")
def a_refused_value_is_read():
    return history(fail(w("x", 1)), t(v("x", 1)))


@bad("rw-register", "G1b")
def a_value_is_read_that_was_overwritten_at_once():
    return history([t(w("x", 1), w("x", 2)), t(v("x", 1))])


@bad("rw-register", "internal")
def a_transaction_misses_its_own_write():
    return history(t(w("x", 1), v("x", 2)))


@bad("rw-register", "G0")
def two_writers_overwrite_each_other():
    return history([t(v("x", None), w("x", 1), v("y", 2), w("y", 1)),
                    t(v("x", 1), w("x", 2), v("y", None), w("y", 2))])


@bad("rw-register", "G1c")
def two_transactions_read_what_the_other_writes():
    return history([t(w("x", 1), v("y", 1)), t(w("y", 1), v("x", 1))])


@bad("rw-register", "G-single")
def a_reader_sees_half_of_the_writes():
    return history([t(v("x", None), w("x", 1), w("y", 1)), t(v("x", None), v("y", 1))])


@bad("rw-register", "lost-update")
def two_clients_count_on_from_the_same_value():
    return history(t(w("x", 1)), [t(v("x", 1), w("x", 2)), t(v("x", 1), w("x", 3))])


@bad("rw-register", "G2-item")
def registers_with_write_skew():
    return history([t(v("x", None), w("y", 1)), t(v("y", None), w("x", 1))])


@bad("rw-register", "G-single-realtime")
def an_acknowledged_value_is_gone():
    return history(t(w("x", 1)), t(v("x", 1), w("x", 2)), t(v("x", 1)))


# --- Sets. ---


@good("set")
def all_elements_are_read():
    return history(add(1), add(2), read(2, 1))


@good("set")
def only_the_last_read_counts():
    return history(add(1), read(), read(1))


@good("set")
def an_unknown_element_may_be_read():
    return history(add(1), add(2) | {"type": "info"}, read(1, 2))


@bad("set", "lost-write")
def an_element_is_lost():
    return history(add(1), add(2), read(1))


@bad("set", "lost-write")
def all_elements_are_lost():
    return history(add(1), add(2), read())


@bad("set", "phantom")
def an_element_was_never_added():
    return history(add(1), read(1, 2))


@bad("set", "G1a")
def a_refused_element_is_there():
    return history(add(1) | {"type": "fail"}, read(1))


@bad("set", "duplicate")
def an_element_is_there_twice():
    return history(add(1), read(1, 1))


@bad("set-full", "lost-write")
def an_element_is_missing_for_a_moment():
    return history(add(1), read(), read(1))


@bad("set-full", "lost-write")
def an_element_was_there_and_is_gone():
    return history(add(1), read(1), read())


# --- Accounts. ---


@good("bank")
def money_moves():
    return history(balances(10, 0), ok("transfer", {"from": 0, "to": 1, "amount": 4}), balances(6, 4))


@good("bank", "--negative")
def an_account_may_be_overdrawn():
    return history(balances(10, 0), balances(11, -1))


@bad("bank", "wrong-total")
def money_is_lost():
    return history(balances(10, 0), balances(6, 0))


@bad("bank", "wrong-total")
def money_is_made():
    return history(balances(10, 0), balances(10, 4))


@bad("bank", "negative")
def an_account_is_overdrawn():
    return history(balances(10, 0), balances(11, -1))


@bad("bank", "other-accounts")
def an_account_is_gone():
    return history(balances(10, 0), balances(10))


def transfer(number, **facts):
    return ok("transfer", {"id": number, "from": 0, "to": 1, "amount": 4}, **facts)


@good("bank")
def the_receipts_explain_the_balances():
    unknown = [transfer(number, type="info") for number in (2, 3)]
    return history(balances(10, 0), transfer(1), unknown, balances(2, 8) | {"receipts": [1, 3]})


@bad("bank", "lost-write")
def a_transfer_is_lost():
    return history(balances(10, 0), transfer(1), balances(10, 0) | {"receipts": []})


@bad("bank", "G1a")
def a_refused_transfer_is_done():
    return history(balances(10, 0), transfer(1, type="fail"), balances(6, 4) | {"receipts": [1]})


@bad("bank", "wrong-balance")
def a_transfer_has_a_receipt_and_moved_nothing():
    return history(balances(10, 0), transfer(1), balances(10, 0) | {"receipts": [1]})


@bad("bank", "lost-from-the-middle", "--may-lose", "1000")
def a_transfer_is_missing_before_another():
    return history(balances(10, 0), transfer(1, **on("n1", 1, 0)), transfer(2, **on("n1", 1, 1)),
                   balances(6, 4) | {"receipts": [2]})


# --- What the servers tell. ---


def on(node, timeline, second, lsn=0):
    """Facts of a commit that was begun at `second` and acknowledged a tenth later."""
    return {"node": node, "timeline": timeline, "lsn": lsn, "executed": int(second * 1e9),
            "time": int(second * 1e9) + 100_000_000}


@good("set")
def one_primary_after_the_other():
    return history(add(1, **on("n1", 1, 0)), add(2, **on("n2", 2, 1)), add(3, **on("n1", 3, 2)),
                   read(1, 2, 3))


@bad("set", "two-writers")
def the_old_primary_goes_on():
    return history(add(1, **on("n1", 1, 0)), add(2, **on("n2", 2, 1)), add(3, **on("n1", 1, 2)),
                   read(1, 2, 3))


def the_old_primary_is_read():
    old = t(r("x", 1), **on("n1", 1, 2))
    return history(t(a("x", 1), **on("n1", 1, 0)), t(r("x", 1), a("x", 2), **on("n2", 2, 1)), old,
                   t(r("x", 1, 2), **on("n2", 2, 3)))


@good("list-append", "--old-reads")
def the_old_primary_may_be_read_for_a_moment():
    return the_old_primary_is_read()


@bad("list-append", "G-single-realtime")
def the_old_primary_must_not_be_read():
    return the_old_primary_is_read()


@bad("list-append", "G0-realtime", "--old-reads")
def writes_change_their_order_while_old_reads_are_allowed():
    return a_later_append_stands_before_an_earlier_one()


@bad("list-append", "G-single-realtime", "--old-reads")
def a_transaction_that_writes_has_an_old_read():
    return history(t(a("x", 1), **on("n1", 1, 0)), t(r("x"), a("y", 1), **on("n1", 1, 1)),
                   t(r("x", 1), **on("n2", 2, 2)))


@bad("rw-register", "G-single-realtime", "--old-reads")
def the_last_read_lacks_a_value_while_old_reads_are_allowed():
    return an_acknowledged_value_is_gone()


@bad("list-append", "G-single-realtime", "--old-reads")
def the_newest_primary_has_an_old_read():
    return history(t(a("x", 1), **on("n1", 1, 0)), t(r("x"), **on("n1", 1, 1)), t(r("x", 1)))


@bad("set", "two-writers", "--old-reads")
def the_old_primary_writes_while_it_may_be_read():
    return the_old_primary_goes_on()


@bad("set", "two-writers")
def two_nodes_take_the_same_timeline():
    return history(add(1, **on("n1", 2, 0)), add(2, **on("n2", 2, 1)), add(3, **on("n1", 2, 2)),
                   read(1, 2, 3))


@good("set", "--may-lose", "1000")
def the_last_elements_of_a_lost_primary_are_missing():
    return history(add(1, **on("n1", 1, 0)), add(2, **on("n1", 1, 1)), add(3, **on("n2", 2, 9)),
                   read(1, 3))


@bad("set", "lost-from-the-middle", "--may-lose", "1000")
def an_element_is_missing_between_others():
    return history(add(1, **on("n1", 1, 0)), add(2, **on("n1", 1, 1)), add(3, **on("n1", 1, 2)),
                   read(1, 3))


@bad("set", "lost-too-much", "--may-lose", "1000")
def more_is_lost_than_a_failover_may_lose():
    return history(add(1, **on("n1", 1, 0, 100)), add(2, **on("n1", 1, 1, 5000)),
                   add(3, **on("n1", 1, 9, 9000)), add(4, **on("n2", 2, 20)), read(4))


@bad("set", "lost-too-much", "--may-lose", "1000")
def too_much_is_lost_in_the_last_second():
    return history(add(1, **on("n1", 1, 0, 100)), add(2, **on("n1", 1, 0.5, 5000)),
                   add(3, **on("n2", 2, 9)), read(3))


@good("list-append", "--may-lose", "1000")
def the_last_transactions_of_a_lost_primary_are_missing():
    return history(t(a("x", 1), **on("n1", 1, 0)), t(r("x", 1), a("x", 2), **on("n1", 1, 1)),
                   t(r("x", 1), a("x", 3), **on("n2", 2, 9)), t(r("x", 1, 3)))


@bad("list-append", "torn", "--may-lose", "1000")
def half_of_a_lost_transaction_is_there():
    return history(t(a("x", 1), a("y", 1), **on("n1", 1, 0)), t(r("x", 1), r("y")))


@bad("list-append", "incompatible-order", "--may-lose", "1000")
def what_survived_had_read_what_is_lost():
    return history(t(a("x", 1), **on("n1", 1, 0)), t(r("x", 1), a("y", 1), **on("n2", 2, 9)),
                   t(a("x", 2), **on("n2", 2, 10)), t(r("x", 2), r("y", 1)))


# --- What a drill notes. ---


def note(f, second, **more):
    return {"process": "nemesis", "type": "info", "f": f, "value": None, "time": second * 10**9, **more}


def answer(node, timeline, second):
    return note("answer", second, process="reader", value=timeline, on=node)


def failover(*notes):
    """n2 acknowledges its first commit at 2.1 s."""
    return [*history(add(1, **on("n1", 1, 0)), add(2, **on("n2", 2, 2)), read(1, 2)), *notes]


@good("set")
def each_primary_answers_in_its_time():
    return failover(answer("n1", 1, 1), answer("n1", 1, 2), answer("n2", 2, 3), answer("n1", 3, 4))


@bad("set", "old-read")
def a_replaced_primary_answers():
    return failover(answer("n1", 1, 3))


@bad("set", "old-read", "--may-lose", "1000")
def a_replaced_asynchronous_primary_answers():
    return failover(answer("n1", 1, 3))


@good("set", "--old-reads")
def a_replaced_primary_answers_without_strict_reads():
    return failover(answer("n1", 1, 3))


@good("set")
def a_paused_machine_answers_when_it_resumes():
    return failover(note("pause-the-machine", 1, on="n1"), answer("n1", 1, 3))


@bad("set", "old-read")
def the_pause_of_another_machine_is_no_excuse():
    return failover(note("pause-the-machine", 1, on="n3"), answer("n1", 1, 3))


@bad("set", "old-read")
def an_earlier_pause_is_no_excuse():
    return failover(note("pause-the-machine", 0, on="n1"), note("whole", 1), answer("n1", 1, 3))


# --- Logical consumers. ---


def consumer(f, *values, name="job"):
    return note(f, 0, process="consumer", value=values, on=name)


def consumed(*notes):
    """Three elements are added after the subscription."""
    return [consumer("subscribe"), *history(add(1), add(2), add(3), read(1, 2, 3)), *notes]


@good("set")
def a_consumer_gets_changes_twice_and_one_that_is_lost():
    return consumed(*(consumer("receive", each) for each in (1, 9, 1, 2, 3)), consumer("caught-up"))


@bad("set", "missed-change")
def a_consumer_skips_a_change():
    return consumed(consumer("receive", 1, 3), consumer("caught-up"))


@bad("set", "missed-change")
def a_consumer_catches_up_without_the_last_change():
    return consumed(consumer("receive", 1), consumer("receive", 2), consumer("caught-up"))


@good("set")
def a_consumer_fails_at_a_blocked_name():
    return consumed(consumer("receive", 1), note("isolate", 1), consumer("refused"))


@bad("set", "slot-lost")
def a_switchover_blocks_the_name_of_a_slot():
    return consumed(consumer("receive", 1), note("switch-over", 1), consumer("refused"))


@bad("set", "slot-not-copied")
def a_replica_never_gets_its_copy():
    return consumed(consumer("no-copy", "n2"), consumer("receive", 1, 2, 3), consumer("caught-up"))


@bad("set", "missed-change")
def a_consumer_has_skipped_a_change_before_it_fails():
    return consumed(consumer("receive", 1), consumer("receive", 3), consumer("refused"))


@bad("set", "consumer-stalls")
def a_consumer_waits_without_an_error():
    return consumed(consumer("receive", 1))


@bad("set", "missed-change")
def only_another_consumer_has_got_a_change():
    other = [consumer("receive", 1, 2, 3, name="other"), consumer("caught-up", name="other")]
    return [consumer("subscribe", name="other"),
            *consumed(*other, consumer("receive", 1, 3), consumer("caught-up"))]


@good("set")
def a_snapshot_has_what_came_before_the_subscription():
    return [*history(add(1)), consumer("subscribe"), *later(history(add(2), read(1, 2))),
            consumer("receive", 2), consumer("caught-up")]


@good("set", "--may-lose", "1000")
def a_consumer_lacks_what_is_lost_or_was_never_acknowledged():
    steps = history(add(1, **on("n1", 1, 0)), add(2, **on("n1", 1, 1)), add(3) | {"type": "info"},
                    add(4, **on("n2", 2, 9)), read(1, 4))
    return [consumer("subscribe"), *steps, consumer("receive", 1), consumer("receive", 4),
            consumer("caught-up")]


@bad("list-append", "missed-change")
def a_consumer_misses_an_append():
    return [consumer("subscribe"), *history(t(a("x", 1)), t(r("x", 1), a("x", 2))),
            consumer("receive", 2), consumer("caught-up")]


@bad("rw-register", "missed-change")
def a_consumer_misses_a_value_that_is_overwritten():
    return [consumer("subscribe"), *history(t(w("x", 1)), t(v("x", 1), w("x", 2))),
            consumer("receive", 2), consumer("caught-up")]


# --- Bystanders. ---

ONLOOKER = (1, "onlooker", 0)
DUMP = (2, "pg_dump", 60)


def bystander(f, **facts):
    return note(f, 0, process="bystander", **facts)


def look(postmaster, *sessions, name="n2", lacks=(), limit=100):
    return bystander("look", on=name, postmaster=postmaster, value=sessions, lacks=lacks,
                     **{"max-connections": limit})


def forecasts(successor, count):
    return [bystander("forecast", successor=successor, value="a text")] * count


def calm(*lines, major=18, synchronous=True):
    begin = bystander("calm", primary="n1", major=major, synchronous=synchronous)
    return [begin, *lines, bystander("calm-ends"), *later(history(read(1)))]


def commit(alone=False):
    return history(add(1, alone=alone, **on("n1", 1, 1)))


@good("set")
def a_calm_disturbs_nobody():
    return calm(look(7, ONLOOKER), *commit(), look(7, ONLOOKER, DUMP), look(7, ONLOOKER, DUMP))


@bad("set", "session-ended")
def a_session_ends_in_a_calm():
    return calm(look(7, ONLOOKER, DUMP), *commit(), look(7, ONLOOKER))


@good("set")
def a_fault_ends_the_calm():
    return calm(look(7, DUMP), note("isolate", 1), *commit(alone=True), look(8))


@bad("set", "needless-restart")
def a_change_of_the_configuration_restarts_a_server():
    return calm(look(7), note("change-the-configuration", 1), *commit(), look(8))


@bad("set", "needless-restart")
def a_new_slot_restarts_a_replica_of_16():
    return calm(look(7, lacks=["new"]), *commit(), look(8), major=16)


@good("set")
def a_new_slot_restarts_a_replica_of_15():
    return calm(look(7, ONLOOKER, lacks=["new"]), *commit(), look(8), major=15)


@bad("set", "needless-restart")
def a_new_slot_restarts_a_replica_of_15_twice():
    return calm(look(7, lacks=["new"]), look(8, lacks=["new"]), *commit(), look(9), major=15)


@bad("set", "needless-restart")
def a_replica_of_15_restarts_although_it_has_its_copies():
    return calm(look(7), *commit(), look(8), major=15)


@bad("set", "session-ended")
def a_replica_of_15_restarts_under_a_dump():
    return calm(look(7, DUMP, lacks=["new"]), *commit(), look(8), major=15)


@good("set")
def a_switchover_restarts_the_primary_and_a_replica_that_lacks_a_copy():
    return calm(look(5, ONLOOKER, name="n1"), look(7, ONLOOKER, lacks=["idle"]),
                note("switch-over", 1), *commit(), look(6, name="n1"), look(8))


@bad("set", "needless-restart")
def a_switchover_restarts_a_replica_that_has_its_copies():
    return calm(look(7), note("switch-over", 1), *commit(), look(8))


@good("set")
def a_replica_restarts_for_the_limit_of_its_new_primary():
    return calm(look(7, DUMP), note("switch-over", 1), *commit(), look(8, limit=110))


@good("set")
def a_second_switchover_ends_the_calm():
    return calm(look(7), note("switch-over", 1), note("switch-over", 2), *commit(), look(8))


@bad("set", "commits-alone")
def the_primary_commits_alone_in_a_calm():
    return calm(*commit(alone=True))


@good("set")
def an_asynchronous_primary_commits_alone():
    return calm(*commit(alone=True), synchronous=False)


@good("set")
def the_primary_commits_alone_before_a_calm():
    return [*commit(alone=True), *calm()]


@bad("set", "no-successor")
def no_node_could_take_over_in_a_calm():
    return calm(*commit(), *forecasts("n2", 1), *forecasts(None, 2), *forecasts("n2", 1))


@good("set")
def single_forecasts_lack_a_successor():
    return calm(*commit(), *(forecasts(None, 1) + forecasts("n2", 1)) * 10)


@bad("set", "vacuum-held-back")
def a_slot_holds_back_vacuum():
    return [*history(add(1), read(1)), bystander("vacuum", value=["the slot n2"])]


# --- The service. ---


@good("set")
def jepsen_notes_its_own_faults():
    return [{"process": "nemesis", "type": "info", "f": "start"}, *history(add(1), read(1))]


@good("set", "--within", "10")
def a_cluster_becomes_whole_again():
    return [note("isolate", 1, on="n1", role="primary"), note("heal", 3), note("whole", 5), *history(add(1), read(1))]


@bad("set", "late", "--within", "10")
def a_cluster_becomes_whole_late():
    return [note("isolate", 1, on="n1", role="primary"), note("heal", 3), note("whole", 15), *history(add(1), read(1))]


@bad("set", "not-whole", "--within", "10")
def a_cluster_never_becomes_whole():
    return [note("isolate", 1, on="n1", role="primary"), note("heal", 3), *history(add(1), read(1))]


def loss_with_report(xids, count=None):
    """Transaction 13 of timeline 1 is lost. The next primary uses its xid again."""
    report = {"process": "daemon", "type": "info", "f": "lost", "on": "n1", "timeline": 1,
              "transactions": count or len(xids), "value": xids}
    return [*history(add(1, xid=11, **on("n1", 1, 0)), add(2, xid=12, type="info", **on("n1", 1, 1)),
                     add(3, xid=13, **on("n1", 1, 2)), add(4, xid=13, **on("n2", 2, 9)),
                     read(1, 2, 4)), report]


@good("set", "--may-lose", "1000", "--reports", "--within", "10")
def the_daemon_reports_what_is_lost():
    return loss_with_report([13])


@bad("set", "lost-unreported", "--may-lose", "1000", "--reports")
def a_loss_has_no_report():
    return loss_with_report([13])[:-1]


@bad("set", "lost-unreported", "--may-lose", "1000", "--reports")
def a_report_names_another_transaction():
    return loss_with_report([14])


@bad("set", "reported-not-lost", "--may-lose", "1000", "--reports")
def a_reported_transaction_has_survived():
    return loss_with_report([11, 13])


@bad("set", "reported-not-lost", "--may-lose", "1000", "--reports")
def a_reported_transaction_with_an_unknown_outcome_has_survived():
    return loss_with_report([12, 13])


@bad("rw-register", "reported-not-lost", "--reports")
def an_acknowledged_write_to_a_register_is_reported():
    report = loss_with_report([13])[-1]
    return [*history(t(w("x", 1), xid=13, **on("n1", 1, 0)), t(v("x", 1))), report]


@bad("set", "report-miscounts", "--may-lose", "1000", "--reports")
def a_report_counts_more_than_it_lists():
    return loss_with_report([13], count=2)


# --- Long ones. ---


def long_run(count, seed=1, clients=8):
    """Transactions of several clients on lists, each done at one moment between begin and end."""
    rng = random.Random(seed)
    lists = {}
    running = {}  # Process to the outcome that it has not heard yet.
    for element in range(count):
        process = rng.randrange(clients)
        if process in running:
            yield running.pop(process)
        keys = [element // 400 * 8 + rng.randrange(8) for _ in range(rng.randint(1, 3))]
        steps = [("append" if i == 0 else "r", key, None) for i, key in enumerate(keys)]
        yield {"process": process, "type": "invoke", "f": "txn",
               "value": [a(key, element) if f == "append" else r(key) for f, key, _ in steps]}
        done = []
        for f, key, _ in steps:
            elements = lists.setdefault(key, [])
            if f == "append":
                elements.append(element)
            done.append(a(key, element) if f == "append" else r(key, *elements))
        running[process] = {"process": process, "type": "ok", "f": "txn", "value": done}
    yield from running.values()


def long_registers(count):
    for i in range(count):
        yield t(v(i % 8, i - 8 if i >= 8 else None), w(i % 8, i))


def long_set(count):
    """With ten reads."""
    for i in range(count):
        yield add(i)
        if (count - 1 - i) % (count // 10 + 1) == 0:
            yield read(*range(i + 1))


def long_bank(count):
    for i in range(count // 2):
        yield balances(4 * (count - i), 4 * i)
        yield transfer(i)
    moved = 4 * (count // 2)
    yield balances(4 * count - moved, moved) | {"receipts": list(range(count // 2))}


LONG = {"rw-register": long_registers, "set": long_set, "set-full": long_set, "bank": long_bank}

if __name__ == "__main__":
    length, model = int(sys.argv[1]), sys.argv[2]
    for event in long_run(length) if model == "list-append" else history(*LONG[model](length)):
        print(edn.text(event))
