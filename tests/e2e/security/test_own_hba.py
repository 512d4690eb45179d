"""A manual reject on the primary reaches all nodes, even if the daemon generates no pg_hba.conf."""

import os

import pytest

import unlike
from hba_helpers import (REJECT, answer, await_all, await_answer, delete_line, hba, settings,
                         switch_to)

IS_BARE = True
DCS = {"ttl": 10}
pytestmark = pytest.mark.bare("the shipped cluster has postgresql.pg_hba")


def load(lab, name, text):
    hba(lab, name).write_text(text)
    lab.sql(name, "SELECT pg_reload_conf()")


def texts(lab):
    return {name: hba(lab, name).read_text() for name in lab.nodes}


def bans(lab):
    return [line.split()[2] for line in settings(lab).get("manual_rejects", [])]


@pytest.fixture(name="lab")
def restore_the_files_afterwards(lab):
    before = texts(lab)
    assert "pg_hba" not in settings(lab)["postgresql"]
    for name in lab.nodes:
        os.utime(hba(lab, name), (0, 0))  # The daemon would wait for a young file to rest.
    yield lab
    for name in lab.nodes:
        hba(lab, name).chmod(0o600)
        load(lab, name, before[name])
    lab.wait_for(lambda: not bans(lab), "no bans")
    await_all(lab, "banned", "password")


def test_a_reject_on_the_primary_survives_a_switchover_and_so_does_its_removal(lab):
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    local = "host all report all reject # On this node only.\n"
    before = texts(lab)
    with lab.probe() as probe:
        load(lab, old, f"{REJECT} # Ticket 7.\n{local}{before[old]}")
        switch_to(lab, new)
        assert answer(lab, new, "banned") == "rejects"
        await_all(lab, "banned", "rejects")
        assert answer(lab, new, "report") == "password"

        os.utime(hba(lab, old), (0, 0))  # Its edit may be less than 2 s old.
        delete_line(lab, new, REJECT)
        switch_to(lab, old)
        assert answer(lab, old, "banned") == "password"
        await_all(lab, "banned", "password")
    assert not lab.lost(probe) and not bans(lab)
    assert texts(lab) == before | {
        old: f"# This ban was lifted on the primary: {REJECT} # Ticket 7.\n{local}{before[old]}"}


def test_a_reject_of_a_replica_stays_local_when_it_becomes_the_primary(lab):
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    load(lab, new, f"{REJECT}\n{hba(lab, new).read_text()}")
    switch_to(lab, new)
    load(lab, new, f"host all guest all reject\n{hba(lab, new).read_text()}")
    await_all(lab, "guest", "rejects")
    assert bans(lab) == ["guest"] and answer(lab, old, "banned") == "password"
    unlike.wait_for(lab, "hba_differs", old)


def test_a_ban_that_is_lifted_while_nodes_are_away_does_not_come_back(lab):
    old = lab.wait_for_primary()
    load(lab, old, f"{REJECT}\n{hba(lab, old).read_text()}")
    await_all(lab, "banned", "rejects")
    clone = lab.replicas()[0]
    lab.ctl("reinit", clone, "--force", "--wait")
    lab.wait_until_healthy()
    assert hba(lab, clone).read_text().count(REJECT) == 1
    switch_to(lab, clone)
    lab.kill_node(old)
    delete_line(lab, clone, REJECT)
    lab.wait_for(lambda: not bans(lab), "no bans")
    lab.boot(old)
    lab.wait_until_healthy()
    switch_to(lab, old)
    await_all(lab, "banned", "password")
    assert not bans(lab)


def test_the_files_of_a_tool_are_not_written(lab):
    def stamps():
        return [(hba(lab, name).stat().st_ino, hba(lab, name).stat().st_mtime_ns)
                for name in lab.nodes]

    old, (new, other) = lab.wait_for_primary(), lab.replicas()
    rules = f"# Managed by a tool.\n{REJECT}\nhost all postgres 192.0.2.0/24 reject\n" \
            f"host all replicator,guest all reject\n{hba(lab, old).read_text()}" \
            "host all all all reject\n"
    for name in (new, other, old):
        load(lab, name, rules)
    written = stamps()
    lab.wait_for(lambda: bans(lab) == ["banned", "postgres"], "the bans")
    stored = settings(lab)
    switch_to(lab, new)
    unlike.wait_for_none(lab)
    assert stamps() == written and settings(lab) == stored

    hba(lab, other).chmod(0o400)
    load(lab, new, f"host all temp all reject\n{rules}")
    await_answer(lab, old, "temp", "rejects")
    lab.wait_for(lambda: "is read-only" in lab.nodes[other].log.read_text(), "the warning")
    unlike.wait_for(lab, "hba_differs", other)
    assert hba(lab, other).read_text() == rules
