"""A mistake in the settings of PostgreSQL is on all nodes. It must not fail each promotion."""

import signal

import pytest

from access_helpers import MAJOR
from lab import PASSWORD, BareLab

pytestmark = pytest.mark.rotates


def test_a_recovery_end_command_that_fails_runs_and_does_not_prevent_the_promotion():
    command = "echo %r 100%% '%s' > ended; no_such_program  # PostgreSQL would end at both."
    dcs = {"postgresql": {"recovery_conf": {"recovery_end_command": command}}}
    with BareLab(names=("n1", "n2"), dcs=dcs) as lab:
        lab.start()
        lab.wait_until_healthy()
        new = lab.nodes[lab.replicas()[0]]
        lab.ctl("switchover", "--force")
        assert lab.wait_for_primary() == new.name
        segment, *rest = (new.data / "ended").read_text().split()
        assert (len(segment), rest) == (24, ["100%", "%s"])
        assert "no_such_program: " in new.log.read_text()


def test_a_recovery_end_command_in_postgresqls_own_files_does_not_prevent_a_failover():
    line = "recovery_end_command = 'echo %r > ended; no_such_program'\n"
    with BareLab() as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.wait_for_primary()
        for name in lab.replicas():
            data = lab.nodes[name].data
            (data / "more.conf").write_text(line)
            with open(data / "postgresql.base.conf", "a") as base:
                base.write("include 'more.conf'\n")
            lab.sql(name, "SELECT pg_reload_conf()")
            lab.wait_for(lambda n=name: lab.sql(n, "SHOW recovery_end_command")[0][0], "a reload")
        servers = {name: lab.nodes[name].postmaster() for name in lab.replicas()}
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        new = lab.nodes[lab.wait_for_primary()]
        assert new.postmaster() == servers[new.name]
        assert len((new.data / "ended").read_text().strip()) == 24
        # No copy of the command is left, which would hide a later change of the file.
        lab.wait_for(lambda: "no_such_program" not in (new.data / "postgresql.conf").read_text(),
                     "the files of a primary")


def test_a_delay_of_all_logins_does_not_keep_the_daemon_out():
    with BareLab(names=("n1",)) as lab:
        lab.start()
        lab.patch_config({"postgresql": {"parameters": {"post_auth_delay": 600}}})
        lab.ctl("restart", "demo", "n1", "--force")
        assert "post_auth_delay = '600'" in (lab.nodes["n1"].data / "postgresql.conf").read_text()
        lab.wait_for_primary()


def test_a_role_that_is_no_superuser_any_more_is_named_and_another_one_takes_its_place():
    if MAJOR >= 16:
        pytest.skip("the first superuser stays one")
    with BareLab() as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.wait_for_primary()
        lab.sql(old, f"CREATE ROLE dba SUPERUSER LOGIN PASSWORD '{PASSWORD}'")
        lab.sql(old, "ALTER ROLE postgres NOSUPERUSER")
        for name in lab.replicas():
            lab.wait_for(lambda name=name: lab.sql(name, "SELECT usesuper FROM pg_user WHERE"
                                                   " usename = user") == [(False,)], "the replay")
        lab.kill_node(old)
        lab.start(old)
        lab.wait_for(lambda: lab.primary() is None and all(
            f' {name}: "postgres" is not a superuser' in lab.ctl("list", check=False).stdout
            for name in lab.nodes), "the cause in `list`")
        for name, node in lab.nodes.items():
            node.change_settings(
                {"postgresql": {"authentication": {"superuser": {"username": "dba"}}}})
            lab.signal_daemon(name, signal.SIGHUP)
        lab.wait_until_healthy()


def test_a_restore_command_with_a_wrong_placeholder_does_not_keep_the_replicas_down():
    if MAJOR < 16:
        pytest.skip("PostgreSQL passes it on to the shell")
    dcs = {"postgresql": {"recovery_conf": {"restore_command": "cp /wal/$(date +%Y)/%f %p"}}}
    with BareLab(names=("n1", "n2"), dcs=dcs) as lab:
        lab.start()
        lab.wait_for(lambda: "it makes PostgreSQL exit" in lab.ctl("list", check=False).stdout,
                     "a word")
        lab.wait_until_healthy()
        lab.ctl("switchover", "--force")
