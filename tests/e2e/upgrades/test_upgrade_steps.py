"""A cluster of the last release with logical slots is upgraded node by node under write load."""

import re

import release_slots as slots
import release_sort_order as sort_order
from lab import ROOT, now
from release import NEWEST, primary_last, switch, upgrade

# The commands of "Before you upgrade" that this file runs.
STEPS = {"pgbatonctl edit-config -s strict_reads=true",
         "pgbatonctl edit-config -s shared_authority=null"}


def test_these_are_the_commands_of_the_changelog_that_change_settings():
    release = (ROOT / "CHANGELOG.md").read_text().split("\n## ")[1]
    steps = release.partition("\n### Before you upgrade\n")[2].split("\n### ")[0]
    command = r"pgbatonctl (?:edit-config|settings set) "
    in_blocks = re.findall(rf"^ *(?:sudo )?({command}.*)", steps, re.MULTILINE)
    in_text = re.findall(rf"`(?:sudo )?({command}[^`]*)`", " ".join(steps.split()))
    assert {*in_blocks, *in_text} == STEPS


def rows_in(changes, probe):
    insert = rf"INSERT: writer\[text\]:'{probe.writer}' id\[bigint\]:(\d+)\n"
    return set(map(int, re.findall(insert, changes)))


def postmasters(lab):
    return {name: node.postmaster() for name, node in lab.nodes.items()}


def wait_for_a_change(lab, probe, streamed):
    """A row is written from now on, and the consumer receives it."""
    begun = now()
    lab.wait_for(lambda: probe.wrote_since(begun), "a write")
    row = probe.acknowledged()[-1].row
    lab.wait_for(lambda: row in rows_in(streamed.read_text(), probe), "a change for the consumer")


def test_logical_slots_and_their_copies_miss_no_row_in_a_rolling_upgrade():
    def upgrade_without_a_restart(*names):
        before = postmasters(lab)
        for name in names:
            upgrade(lab, name)
            wait_for_a_change(lab, probe, streamed)
        slots.wait_for_copies(lab)
        assert postmasters(lab) == before

    def hand_over(candidate):
        switch(lab, candidate)
        assert [slot for slot in slots.ALL if not slots.is_usable(lab, candidate, slot)] == []
        wait_for_a_change(lab, probe, streamed)
        slots.wait_for_copies(lab)

    with NEWEST.lab(slots.DCS) as lab:
        lab.start()
        lab.wait_until_synchronous()
        sort_order.create_index(lab)
        slots.create(lab)
        with slots.consumer(lab, slots.STREAMED) as streamed:
            slots.wait_for_copies(lab)
            slots.wait_for_words(lab, slots.SETTLED)
            new, last, first = primary_last(lab)
            config, record = lab.rest(first, "/config")[1], sort_order.wait_for_record(lab)
            with lab.probe() as probe:
                upgrade_without_a_restart(new)
                hand_over(new)  # From the release to this build,
                hand_over(last)  # and back.
                upgrade_without_a_restart(first, last)
                hand_over(first)
            lab.assert_nothing_lost(probe)
            rows = {row for row, in lab.sql(None, "SELECT id FROM probe")}
            lab.wait_for(lambda: max(rows) in rows_in(streamed.read_text(), probe), "the last row")
            assert rows - rows_in(streamed.read_text(), probe) == set()

        for slot in (slots.IDLE, slots.CONFIGURED):
            query = "SELECT data FROM pg_logical_slot_get_changes(%s, NULL, NULL)"
            changes = lab.sql(None, query, slot)
            assert rows - rows_in("".join(f"{data}\n" for data, in changes), probe) == set(), slot
        assert lab.rest(first, "/config")[1] == config
        assert sort_order.wait_for_record(lab) == record
        codes = {finding["code"] for finding in lab.rest(first, "/cluster")[1]["findings"]}
        assert not codes & {"slot_lost_in_failover", "sort_order_differs", "indexes_need_rebuild"}

        for step in STEPS:
            lab.ctl(*step.split()[1:], "--force")
        assert lab.rest(first, "/config")[1] == {**config, "strict_reads": True}
