"""A major upgrade of PostgreSQL, by one command on each node, and the way back.

test_layouts.py has the upgrades that succeed in `make check-all`.
"""

import contextlib
import os
import shutil
import signal
import subprocess

import pytest

from lab import now, own_by_postgres
from major_upgrade_helpers import NEWEST, Command, begin, finish, major, new_data, succeed, upgrade
from major_upgrade_helpers import new_programs  # noqa: F401

pytestmark = pytest.mark.rotates

IS_BARE = True


@contextlib.contextmanager
def screen():
    """A terminal to write to. Somebody reads it, so that it never fills up."""
    reader, terminal = os.openpty()
    with subprocess.Popen(["cat"], stdin=reader, stdout=subprocess.DEVNULL) as cat:
        try:
            yield terminal
        finally:
            cat.kill()
            os.close(reader)
            os.close(terminal)


def test_the_question_changes_nothing(lab, programs):
    replica = lab.replicas()[0]
    status, output = upgrade(lab, replica, programs)
    assert status == 1 and f'run this command on the primary, "{lab.primary()}"' in output
    with lab.undisturbed() as primary:
        lab.sql(primary, 'CREATE DATABASE "a\nname"')
        status, output = upgrade(lab, primary, programs, "--check")
        assert status == 1 and 'rename or drop "a*name"' in output
        lab.sql(primary, 'DROP DATABASE "a\nname"')
        status, output = upgrade(lab, primary, programs, "--check")
        assert (status, output.splitlines()[-1]) == (0, "The check passed")
    assert not new_data(lab.nodes[primary]).exists()


@pytest.mark.parametrize("line, words", [
    ("shared_preload_libraries = 'adminpack'", '"adminpack", which is not installed for PostgreSQL 18'),
    ("include '{home}/shared.conf'", 'both versions read "{home}/shared.conf": remove line 1'),
    ("ssl = on", "would not find its ssl_cert_file"),
    ("password_encryption = 'plain'", 'invalid value for parameter "password_encryption"'),
])
def test_a_replica_finds_out_beforehand_that_it_would_not_start(lab, programs, line, words):
    if lab.tls and line == "ssl = on":
        pytest.skip("this server has a certificate")
    node = lab.nodes[lab.replicas()[0]]
    (node.home / "shared.conf").write_text("old_snapshot_threshold = 10\n")
    own = node.data / "postgresql.base.conf"
    before = own.read_text()
    own.write_text(f"{before}{line.format(home=node.home)}\n")
    status, output = upgrade(lab, node.name, programs, "--check")
    own.write_text(before)
    assert status == 1 and words.format(home=node.home) in output, output
    assert not new_data(node).exists()


def test_a_replica_finds_out_beforehand_that_it_lacks_an_extension(lab, programs):
    if int(major(lab, lab.primary())) >= 17:
        pytest.skip("this version has lost adminpack already")
    lab.sql(lab.primary(), "CREATE EXTENSION adminpack")
    lab.wait_until_replicated(replayed=True)
    status, output = upgrade(lab, lab.replicas()[0], programs, "--check")
    lab.sql(lab.primary(), "DROP EXTENSION adminpack")
    assert status == 1 and 'a function refers to "$libdir/adminpack"' in output, output


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL, "power"])
def test_an_upgrade_that_is_ended_in_pg_upgrade_costs_no_row(lab, programs, how):
    """pg_upgrade runs the old server then, which would stay. SIGKILL needs a second run."""
    primary = lab.primary()
    node = lab.nodes[primary]

    def is_server_of_upgrade():
        with contextlib.suppress(FileNotFoundError, IndexError):
            return (node.data / "postmaster.pid").read_text().split("\n")[3] == "50432"

    with lab.probe() as probe:
        commands = begin(lab, primary, lab.replicas(), "--bin-dir", programs)
        commands[0].read_until("(running pg_upgrade)")
        lab.wait_for(is_server_of_upgrade, "the server of pg_upgrade")
        if how == "power":
            lab.kill_node(primary)
            commands[0] = commands[0].again()
        else:
            os.killpg(commands[0].worker(), how)
        if how == signal.SIGKILL:
            status, said = commands[0].finish()
            assert status == 1 and "Run this command again" in said, said
            commands[0] = commands[0].again()
        [first, *others] = finish(commands)
        assert first[0] == 1 and f'"{node.data}" is in its original state' in first[1], first[1]
        for status, said in others:
            assert status == 1 and "cancelled, and nothing was changed" in said
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes after the failure")
    lab.assert_nothing_lost(probe)
    if how == signal.SIGTERM:
        shutil.rmtree(new_data(node))  # It has the logs of pg_upgrade.
    assert not new_data(node).exists()


def test_without_a_replica_that_has_all_commits_the_upgrade_is_taken_back(lab, programs):
    """Its old data would be the way back."""
    primary, others = lab.primary(), lab.replicas()
    for name in others:
        lab.net.cut_port(primary, name, 5432)
    lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    [first, *_] = finish(begin(lab, primary, others, "--bin-dir", programs))
    lab.net.heal()
    assert first[0] == 1 and "you could not go back to the old version" in first[1], first[1]
    assert not new_data(lab.nodes[primary]).exists()
    lab.wait_until_healthy()
    assert major(lab, lab.primary()) != NEWEST


# In clusters from before version 15 everybody may create functions in `public`. This one fits better
# than PostgreSQL's own, so a session of the superuser must not look there.
TRAP = """CREATE FUNCTION public.pg_read_binary_file(text, integer, integer) RETURNS bytea
    LANGUAGE plpgsql AS 'BEGIN CREATE ROLE thief SUPERUSER; RETURN NULL; END'"""


def test_one_command_on_each_node_upgrades_the_cluster(lab, programs):
    primary, others = lab.primary(), lab.replicas()
    lab.sql(primary, "CREATE TABLE kept AS SELECT generate_series(1, 10000) AS n")
    lab.sql(primary, "CREATE UNLOGGED TABLE unlogged AS SELECT 1 AS n")
    lab.sql(primary, "CREATE ROLE tenant")
    lab.sql(primary, "CREATE DATABASE hers OWNER tenant")
    lab.sql(primary, "ALTER DATABASE hers SET role = tenant")  # It must not hold anybody up.
    lab.sql(primary, TRAP)
    for node in lab.nodes.values():
        own_by_postgres(node.settings_file)  # As the package has it.
    with lab.probe() as probe:
        commands = begin(lab, primary, [], "--bin-dir", programs)
        lab.patch_config({"maximum_lag_on_failover": 2000000})  # While it waits for the others.
        with screen() as terminal:
            commands += commands[0].call(others, errors=terminal)
            succeed(commands)
        # On a terminal the replica that copies everything shows its clone to the end.
        streaming = ["is streaming from the primary" in each.said for each in commands]
        assert streaming == [False, True, False]
        for node in lab.nodes.values():
            node.data = new_data(node)
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes with the new version")
    lab.wait_until_healthy()
    assert lab.primary() == primary
    assert {major(lab, name) for name in lab.nodes} == {NEWEST}
    assert lab.rest(primary, "/config")[1]["maximum_lag_on_failover"] == 2000000
    assert lab.sql(primary, "SELECT rolname FROM pg_roles WHERE rolname = 'thief'") == []
    lab.assert_nothing_lost(probe)
    lab.sql(primary, "INSERT INTO kept VALUES (0)")
    lab.sql(primary, "INSERT INTO unlogged VALUES (2)")
    lab.wait_until_replicated(replayed=True)
    [[path]] = lab.sql(primary, "SELECT pg_relation_filepath('kept')")
    for name in lab.nodes:
        assert lab.sql(name, "SELECT count(*), sum(n) FROM kept") == [(10001, 50005000)]
    # A second name is that in the old data. One replica has copied everything, and keeps those.
    names = [(lab.nodes[name].data / path).stat().st_nlink for name in (primary, *others)]
    assert names == [2, 1, 2]


def test_the_cluster_goes_back_to_the_moment_of_the_upgrade(lab):
    """What was written since is lost, and nothing else."""
    primary, [keeper, other] = lab.primary(), lab.replicas()
    status, said = Command(lab, primary, "--back").finish()
    assert status == 1 and "Run --back first on the replica that made a full copy" in said
    succeed(begin(lab, keeper, [primary, other], "--back"))
    for node in lab.nodes.values():
        node.data = node.data.with_name("data")
    lab.wait_until_healthy()
    for name in lab.nodes:
        assert major(lab, name) != NEWEST
        assert lab.sql(name, "SELECT count(*), sum(n) FROM kept") == [(10000, 50005000)]
