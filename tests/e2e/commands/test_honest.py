"""A command reports success only if it had success, and `why` tells how long clients waited."""

import datetime
import json

import pytest

from lab import now
from why_helpers import wait_for_output

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"synchronous_mode": "quorum"}


def newest_change(lab):
    return json.loads(lab.ctl("why", "-f", "json").stdout)


@pytest.mark.parametrize("change, words", [
    ({"log": {"level": "loud"}}, 'log.level: "loud"'),
    ({"postgresql": {"authentication": {"replication": {
        "password": None, "password_file": "/no/password"}}}}, "/no/password"),
    ({"postgresql": {"parameters": {"work_mem": "much"}}}, 'parameter "work_mem": "much"'),
], ids=["setting", "password file", "parameter"])
def test_reload_fails_for_settings_that_are_not_taken(lab, change, words):
    node = lab.nodes["n3"]
    before = node.settings_file.read_text()
    node.change_settings(change)
    try:
        done = lab.ctl("reload", "--force", check=False)
        assert done.returncode == 1 and "Failed: reload for member n3: " in done.stdout, done
        assert words in done.stdout and "Reload request received for member n2" in done.stdout
        code, text = lab.rest("n1", "/members/n3/reload", "POST")
        assert code == 202 and words in text
    finally:
        node.settings_file.write_text(before)
    assert lab.rest("n3", "/reload", "POST") == (202, "reload scheduled")


def test_reload_fails_for_a_new_mistake_and_warns_of_an_old_one(lab):
    node = lab.nodes["n3"]
    before = node.settings_file.read_text()
    node.change_settings({"site": "a\nb"})
    try:
        done = lab.ctl("reload", "demo", "n3", "--force", check=False)
        assert done.returncode == 1 and "Failed: reload for member n3: " in done.stdout, done
        assert ": site: " in done.stdout
        node.settings_file.write_text("# The mistake moves.\n" + node.settings_file.read_text())
        out = lab.ctl("reload", "demo", "n3", "--force").stdout
        assert "Warning: on member n3" in out and ": site: " in out
    finally:
        node.settings_file.write_text(before)
    assert lab.rest("n3", "/reload", "POST") == (202, "reload scheduled")


def test_check_names_a_line_with_which_postgresql_would_not_start_again(lab):
    name = lab.replicas()[0]
    file = lab.nodes[name].data / "postgresql.auto.conf"
    before = file.read_text()

    def add(lines):
        file.write_text(before + lines)
        lab.sql(name, "SELECT pg_reload_conf()")

    try:
        add("work_mem = '64 megs'\n")
        for command in ("list", "check"):
            wait_for_output(lab, command, r"auto.conf:\d+: invalid value for work_mem; correct")
        add("shared_preload_libraries = 'plpgsql, no_such'\n")
        wait_for_output(lab, "check", '"no_such" is not installed', "PostgreSQL; first fix")
        # PostgreSQL calls these lines errors too, but starts with them.
        add("shared_preload_libraries = 'plpgsql'\ndefault_text_search_config = 'else.where'\n")
        wait_for_output(lab, "check", "restart of PostgreSQL; `pgbatonctl restart")
    finally:
        add("")
    lab.wait_for(lambda: "not in effect" not in lab.ctl("list").stdout, "no more complaint")


def test_one_mistake_in_edit_config_hides_no_other(lab):
    before = lab.rest("n1", "/config")
    done = lab.ctl("edit-config", "--force", "-s", "ttll=5", "-p", "max_connections=many",
                   "-p", "work_mem=much", "-p", "wrk_mem=8MB", check=False)
    assert done.returncode == 1
    for words in ('mean "ttl"', 'max_connections: "many"', '"work_mem": "much"', '"wrk_mem"'):
        assert words in done.stderr
    done = lab.ctl("edit-config", "--force", "-s", "ttll=5", "-p", "work_mem=8MB", check=False)
    assert done.returncode == 1 and "work_mem" not in done.stderr
    assert lab.rest("n1", "/config") == before


def test_why_tells_that_a_switchover_was_cancelled(lab):
    later = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    lab.ctl("switchover", "--force", "--scheduled", later.isoformat(timespec="seconds"))
    lab.wait_for(lambda: "scheduled_switchover" in lab.rest("n1", "/cluster")[1], "the schedule")
    lab.ctl("flush", "demo", "switchover")
    wait_for_output(lab, "why", "a switchover was requested, but it was not carried out: .*deleted")


def test_the_time_without_writes_includes_commits_that_wait_for_a_replica(lab):
    """The replicas stream on after a change of their password, and cannot connect again."""
    lab.wait_until_synchronous()
    lab.sql(lab.primary(), "ALTER ROLE replicator PASSWORD 'another'")
    try:
        with lab.probe() as probe:
            lab.ctl("restart", "demo", lab.wait_for_primary(), "--force")
            restarted = now()
            lab.wait_for(lambda: probe.wrote_since(restarted), "writes again")
        wait_for_output(lab, "why", r"Writes: +stopped at .*, for \d.*waited for a synchronous")
        told = newest_change(lab)["duration_ms"] / 1000
        print(f"why: {told} s, client: {probe.longest_gap():.3f} s")
        assert told >= 5  # For this long a new primary waits for its replicas.
    finally:
        lab.sql(lab.wait_for_primary(), "SET synchronous_commit = local;"
                "ALTER ROLE replicator PASSWORD 'lab-replication'")


def test_a_power_cut_of_all_nodes_lies_between_the_two_times_that_are_told(lab):
    lab.wait_until_synchronous()
    with lab.probe() as probe:
        lab.wait_until_replicated()
        lab.kill_all_nodes()
        cut = now()
        lab.wait_while(lambda: lab.primary() is None, 10, "no primary")
        off = now() - cut
        lab.recover()
        lab.wait_for(lambda: probe.wrote_since(cut), "writes again")
    wait_for_output(lab, "why", "for at least .* and at most .* the last known commit was at")
    wait_for_output(lab, "why --all", "at least .* and at most .* without writes")
    change = newest_change(lab)
    print(f"why: {change['duration_ms']} to {change['duration_max_ms']} ms, "
          f"client: {probe.longest_gap():.3f} s")
    assert change["duration_ms"] / 1000 < probe.longest_gap()
    assert change["duration_max_ms"] / 1000 > off
