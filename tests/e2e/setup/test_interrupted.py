"""`adopt --take-over` and `upgrade` come to their end, whatever happens to the user's session."""

import concurrent.futures
import json
import os
import re
import shutil
import signal

import pytest

import systemctl
from cli_helpers import make_cluster, make_upgraded, refused  # noqa: F401
from empty_machine import read_code
from interrupted_helpers import FIRST, OTHER, assert_taken_over, needs_patroni, told_by
from lab import PATIENCE, BareLab, own_by_postgres
from machines import Machines
from major_upgrade_helpers import (  # noqa: F401
    NEWEST, Command, begin, finish, major, new_data, new_programs, succeed)
from major_upgrade_helpers import DCS

pytestmark = pytest.mark.rotates


# It holds up the verb for which there is a file /srv/hold-VERB.
HOLD = """*) touch "/srv/at-$1"
    while [ -e "/srv/hold-$1" ]; do sleep 0.05; done
    PATH=${PATH#*:} exec systemctl "$@" ;;"""


def adopt(machine, options):
    return machine.popen(
        "sh", "-c", f"PATH=/srv:$PATH exec env --default-signal pgbatonctl adopt {options}")


def read_until(process, pattern):
    said = ""
    for line in process.stdout:
        said += line
        if match := re.search(pattern, line):
            return match
    raise AssertionError(f"{pattern} is not in: {said}")


def rest_of(process, typed=""):
    said, _ = process.communicate(typed, PATIENCE)
    assert process.returncode == 0, said
    return said


def take_over_until(lab, verb):
    """n1 stands at this verb of systemctl. Returns both commands and the ids of their workers."""
    lab.start_patroni()
    lab.sql("n1", "CREATE TABLE t AS SELECT 1 AS n")
    systemctl.install(lab["n1"].path("/srv"), HOLD)
    lab["n1"].path(f"/srv/hold-{verb}").touch()
    first = adopt(lab["n1"], FIRST)
    code = read_code(first)
    other = adopt(lab["n2"], OTHER)
    other.stdin.write(f"{code}\n")
    other.stdin.flush()
    workers = [read_until(each, r"process (\d+) continues")[1] for each in (first, other)]
    lab.wait_for(lab["n1"].path(f"/srv/at-{verb}").exists, f"systemctl {verb}")
    return first, other, workers


@needs_patroni
def test_a_take_over_goes_on_after_ctrl_c_and_a_lost_connection():
    with Machines(("n1", "n2")) as lab:
        first, other, _ = take_over_until(lab, "disable")
        started = lab.sql("n1", "SELECT pg_postmaster_start_time()")
        other.stdout.close()
        os.killpg(other.pid, signal.SIGHUP)
        os.killpg(first.pid, signal.SIGINT)
        assert ("continues in the background. Its output is in /var/lib/pgbaton/adopt.log"
                in first.stdout.read())
        lab["n1"].path("/srv/hold-disable").unlink()

        log = lab["n1"].path("/var/lib/pgbaton/adopt.log")
        lab.wait_for(lambda: "The exit status is 0" in log.read_text(), "end of the work")
        assert_taken_over(lab)
        assert lab.sql("n1", "SELECT pg_postmaster_start_time()") == started
        assert re.search("has (already )?taken over", rest_of(adopt(lab["n1"], FIRST)))
        assert "has already taken over on this machine" in rest_of(adopt(lab["n2"], OTHER))


@needs_patroni
@pytest.mark.parametrize(
    "verb, cuts_power", [("disable", False), ("enable", False), ("enable", True)])
def test_a_second_run_goes_on_with_a_take_over(verb, cuts_power):
    """Patroni is paused, or the primary has no manager."""
    with Machines(("n1", "n2")) as lab:
        first, other, workers = take_over_until(lab, verb)
        for name, worker, process in zip(lab.nodes, workers, (first, other)):
            lab[name].run("kill", "-KILL", "--", f"-{worker}")
            assert "Run this command again" in process.stdout.read() and process.wait() == 1
        if cuts_power:
            lab.net.kill_all("n1")
            lab["n1"].power.wait()
        lab["n1"].path(f"/srv/hold-{verb}").unlink()

        first = adopt(lab["n1"], FIRST)
        read_until(first, "pgbaton is not running on n2 yet. .* run it there again")
        rest_of(adopt(lab["n2"], OTHER))  # It needs no code.
        assert "has taken over, and n1 is the leader" in rest_of(first)
        assert_taken_over(lab)


@needs_patroni
def test_a_take_over_begins_anew_if_patroni_has_gone_on():
    """The worker of n2 still waits, with the settings of the first try."""
    with Machines(("n1", "n2")) as lab:
        first, other, workers = take_over_until(lab, "enable")
        lab["n1"].run("kill", "-KILL", "--", f"-{workers[0]}")
        os.killpg(other.pid, signal.SIGHUP)
        lab["n1"].path("/srv/hold-enable").unlink()
        lab["n2"].run("patronictl", "-c", "/etc/patroni/config.yml", "resume")
        lab.wait_for(lambda: "pause" not in told_by(lab, "n2"), "end of the pause")
        first = adopt(lab["n1"], FIRST)
        assert "Patroni resumed on n2" in first.stdout.read() and first.wait() == 1

        lab["n1"].start_patroni()
        lab.wait_until_healthy()
        leader = lab.primary()
        said = lab.together(leader, "adopt", *FIRST.split())
        assert "has taken over" in said[leader]
        lab.wait_until_healthy()


def kill(command):
    os.killpg(command.worker(), signal.SIGKILL)
    assert "Run this command again" in command.process.stdout.read()


def hang_up(command, how):
    command.worker()
    command.process.stdout.close()
    os.killpg(command.process.pid, how)
    command.process.wait(PATIENCE)


def test_an_upgrade_outlives_its_sessions_and_a_second_run_goes_on(programs):
    """Without systemd each command waits until we stop its daemon, so we know where it is."""
    stop = "(Stop the daemon on this node)"
    with BareLab(dcs=DCS) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, others = lab.primary(), lab.replicas()
        lab.sql(primary, "CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n")
        for node in lab.nodes.values():
            own_by_postgres(node.settings_file)
        first, keeper, other = begin(lab, primary, others, "--bin-dir", programs)

        first.read_until("(running pg_upgrade)")
        hang_up(first, signal.SIGINT)
        hang_up(keeper, signal.SIGHUP)
        other.worker()
        lab.net.kill_all(other.name)  # A power cut, which leaves postmaster.pid behind.

        worker, first = first.worker(), first.again()
        assert first.read_until(stop) and first.worker() == worker, first.said
        kill(first)
        first = first.again()
        assert first.read_until(stop), first.said
        lab.stop_daemon(primary)

        worker, keeper = keeper.worker(), keeper.again()
        assert keeper.read_until(stop) and keeper.worker() == worker, keeper.said
        kill(keeper)
        keeper = keeper.again()
        assert keeper.read_until(stop), keeper.said
        lab.stop_daemon(keeper.name)

        assert first.read_until(f"(Waiting for {other.name}). .* run it there again"), first.said
        kill(first)  # It holds the meeting again, although the keeper has been there.
        succeed([first.again(), keeper, other.again()])

        for node in lab.nodes.values():
            node.data = new_data(node)
        lab.wait_until_healthy()
        assert lab.primary() == primary
        for name in lab.nodes:
            assert major(lab, name) == NEWEST
            assert lab.sql(name, "SELECT count(*) FROM kept") == [(1000,)]


def test_the_way_back_ends_the_workers_that_wait_for_a_lost_one(programs):
    with BareLab(dcs=DCS) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, others = lab.primary(), lab.replicas()
        lab.sql(primary, "CREATE TABLE kept AS SELECT 1 AS n")
        for node in lab.nodes.values():
            own_by_postgres(node.settings_file)
        first, keeper, other = begin(lab, primary, others, "--bin-dir", programs)
        first.read_until("(running pg_upgrade)")
        kill(other)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            assert all(pool.map(lambda each, late: each.read_until(f"(Waiting for {late})"),
                                (first, keeper), (other.name, primary)))
        succeed([Command(lab, name, "--bin-dir", programs, "--back") for name in lab.nodes])
        lab.wait_for(lambda: all(lab.status(name, "/patroni") for name in lab.nodes), "daemons")
        assert [status for status, _ in finish([first, keeper])] == [1, 1]
        lab.start()  # finish() obeys a worker's last request to stop the daemon, however old it is.
        lab.wait_for(lambda: all(lab.status(name, "/patroni") for name in lab.nodes), "daemons")
        lab.wait_for(lambda: lab.rest(primary, "/config", "PATCH", {"pause": None})[0] == 200,
                     "end of the pause")
        lab.wait_until_healthy()
        for name in lab.nodes:
            assert major(lab, name) != NEWEST and lab.sql(name, "TABLE kept") == [(1,)]
            assert not new_data(lab.nodes[name]).exists()


def write_note(cluster, folder):
    """This node has left its old version, and was killed."""
    make_upgraded(folder, cluster.settings)
    note = folder / "raft/upgrade.json"
    note.write_text(json.dumps({"step": "2", "direction": "on", "to": "18", "first": "n1",
                                "cluster": cluster.view, "config": {}}))
    return note


@pytest.mark.parametrize("role, timeline", [("primary", 0), ("replica", 99)])
def test_an_upgrade_does_not_go_on_after_a_failover_of_the_old_version(
        cluster, tmp_path, role, timeline):
    write_note(cluster, tmp_path)
    cluster["n2"].answers["GET /patroni"] = (
        200, {"server_version": 150001, "role": role, "timeline": timeline})
    refused(cluster.ctl("upgrade", "--to", "18"), "n2 continued with the old version", "--back")


def test_root_does_not_follow_the_note_of_another_user(cluster, tmp_path):
    shutil.chown(write_note(cluster, tmp_path), "postgres")
    refused(cluster.ctl("upgrade", "--to", "18"), "was created by another user")
