"""`ok-to-stop` in a real cluster. tests/unit/test_cli_stop_judge.c has the other layouts."""

import pytest

import repository as repositories

pytestmark = pytest.mark.rotates


def wait_for_no(lab, name, words):
    def is_refused():
        done = lab.ctl("ok-to-stop", on=name, check=False)
        return done.returncode == 1 and words in done.stdout

    lab.wait_for(is_refused, f"a no for {name}: {words}")


def test_each_node_of_a_healthy_cluster_may_stop(lab):
    for name in lab.nodes:
        assert f"{name} may stop" in lab.ctl("ok-to-stop", "--wait", on=name).stdout


def test_wrong_input_does_not_wait(lab):
    done = lab.ctl("ok-to-stop", "--wait", "n9", check=False)
    assert done.returncode == 1 and "no such member" in done.stdout
    for words, remedy in (("--timeout 5", "add --wait"), ("--wait --timeout soon", "such as 30m"),
                          ("--wait --timeout 0", "greater than 0"), ("n1 n2", "[MEMBER]")):
        done = lab.ctl("ok-to-stop", *words.split(), check=False)
        assert done.returncode == 2 and remedy in done.stderr, done


def test_no_second_node_may_stop_until_the_first_one_is_back(lab):
    down, other = lab.replicas()
    lab.stop_daemon(down)
    for name in (other, lab.wait_for_primary()):
        wait_for_no(lab, name, f"not have a majority; {down} is down")
    assert lab.ctl("ok-to-stop", "--wait", "--timeout", "1", on=other, check=False).returncode == 1
    lab.ctl("ok-to-stop", "--wait", on=down)
    lab.start(down)
    lab.ctl("ok-to-stop", "--wait", on=other)


def test_the_only_replica_that_streams_may_not_stop_until_the_other_one_does(lab):
    primary, (broken, last) = lab.wait_for_primary(), lab.replicas()
    lab.sql(primary, "ALTER ROLE replicator NOLOGIN")
    try:
        lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication"
                         " WHERE application_name = %s", broken)
        for name in (last, primary):
            wait_for_no(lab, name, f"on only one machine; {broken} is not streaming")
        lab.ctl("ok-to-stop", "--wait", on=broken)
    finally:
        lab.sql(primary, "ALTER ROLE replicator LOGIN")
    lab.ctl("ok-to-stop", "--wait", on=last)


def test_the_primary_may_not_stop_with_wal_that_only_it_can_archive(lab):
    lab.wait_until_archived()
    primary = lab.wait_for_primary()
    lab.patch_config({"postgresql": {"parameters": {"wal_keep_size": "32MB"}}})
    (lab.node(primary).home / "down").touch()
    for _ in range(3):
        lab.sql(primary, "SELECT pg_create_restore_point('test'), pg_switch_wal()")
    wait_for_no(lab, primary, "could get a gap")
    lab.ctl("ok-to-stop", "--wait", on=lab.replicas()[0])
    (lab.node(primary).home / "down").unlink()
    repositories.archive_a_segment(lab, lab.repository)
    lab.ctl("ok-to-stop", "--wait", on=primary)


def test_the_last_replica_that_streams_may_not_stop_in_strict_mode(lab):
    primary, (broken, last) = lab.wait_for_primary(), lab.replicas()
    lab.patch_config({"synchronous_mode_strict": True})
    lab.sql(primary, "ALTER ROLE replicator NOLOGIN")
    lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication"
                     " WHERE application_name = %s", broken)
    for name in (last, primary):
        wait_for_no(lab, name, "all commits on")
    lab.sql(primary, "ALTER ROLE replicator LOGIN")
    lab.ctl("ok-to-stop", "--wait", on=last)
    lab.stop_daemon(last)
    lab.sql(primary, "CREATE TABLE goes_on ()")
