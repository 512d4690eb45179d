"""Checks that the cluster disturbs nobody while there is no fault.

These lines have the :process :bystander. A calm lasts from :calm to :calm-ends, or to the first
fault. A planned change is no fault, but a calm has at most one switchover. :calm names the :primary
and the :major version of PostgreSQL, and says whether commits are :synchronous.

A :look shows the node :on. It has the pid of its :postmaster, its :max-connections, and the slots
of which it :lacks a ready copy. Its :value has [pid, name, seconds in its transaction] for each
session that should last. A :forecast has the :successor of the primary, or nil, and its text.
:vacuum names what has held back VACUUM for longer than any query of the drill could.

A commit with the fact :alone was acknowledged by a primary that waited for no replica.
"""

import itertools

SWITCHOVER = "switch-over"
PLANNED = (SWITCHOVER, "change-the-configuration", "change-the-synchronous-count",
           "change-the-synchronous-mode", "change-the-synchronous-strictness")

FIRST_WITHOUT_RESTART = 16  # An older PostgreSQL loads the copy of a slot only when it starts.
LONG_SECONDS = 15  # The daemon's limit is 2 s. The rest is the time that a busy machine may need.
FORECASTS = 2  # A forecast has no successor while a status is late, so only a series counts.


def is_fault(note):
    return note.get("process") == "nemesis" and note["f"] not in (*PLANNED, "heal", "whole")


def calms(notes):
    """Yields the lines of each calm. The first and the last one are its bounds."""
    calm = []
    for note in notes:
        is_second = note["f"] == SWITCHOVER and any(each["f"] == SWITCHOVER for each in calm)
        if calm or note["f"] == "calm":
            calm.append(note)
        if calm and (note["f"] == "calm-ends" or is_fault(note) or is_second):
            yield calm
            calm = []


def check_node(begin, looks, switchover):
    """`looks` are those at one node. `switchover` is the place where one began, or None."""
    name = looks[0]["on"]
    has_restarted = False
    for before, after in zip(looks, looks[1:]):
        is_switched = switchover is not None and after["place"] > switchover
        if is_switched and name == begin["primary"]:
            return
        if is_switched and before["max-connections"] != after["max-connections"]:
            continue  # A replica needs at least the value of its new primary.
        is_for_copy = False
        if before["postmaster"] != after["postmaster"]:
            is_for_copy = (before["lacks"] and not has_restarted
                           and (begin["major"] < FIRST_WITHOUT_RESTART or is_switched))
            if not is_for_copy:
                yield "needless-restart", (
                    f"{name} restarted{' again' * has_restarted} with PostgreSQL {begin['major']}; "
                    f"it lacked {', '.join(before['lacks']) or 'no slot'}")
            has_restarted = True
        left = {pid for pid, _, _ in after["value"]}
        for pid, session, seconds in before["value"]:
            if pid not in left and (not is_for_copy or seconds >= LONG_SECONDS):
                yield "session-ended", f"{session} on {name}, {seconds} s into its transaction"


def check_calm(operations, calm):
    begin, end = calm[0], calm[-1]
    switchover = next((note["place"] for note in calm if note["f"] == SWITCHOVER), None)
    looks = sorted((note for note in calm if note["f"] == "look"), key=lambda note: note["on"])
    for _, own in itertools.groupby(looks, key=lambda note: note["on"]):
        yield from check_node(begin, list(own), switchover)
    alone = [o for o in operations if o.type == "ok" and o.facts.get("alone")
             and begin["place"] < o.start and o.end < end["place"]]
    if alone and begin["synchronous"]:
        yield "commits-alone", f"{len(alone)} commits on {alone[0].facts['node']}, from {alone[0]}"
    forecasts = (note for note in calm if note["f"] == "forecast")
    for successor, series in itertools.groupby(forecasts, key=lambda note: note["successor"]):
        texts = [note["value"] for note in series]
        if successor is None and len(texts) >= FORECASTS:
            yield "no-successor", f"in {len(texts)} forecasts: {texts[0]}"


def check(operations, notes):
    """Yields (name, text)."""
    for calm in calms(notes):
        yield from check_calm(operations, calm)
    for note in notes:
        if note["f"] == "vacuum":
            yield "vacuum-held-back", f"by {', '.join(note['value'])}"
