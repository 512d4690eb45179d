"""A primary commits while no replica streams, is lost, and returns after a manual failover."""

import contextlib
import shutil

from lab import POSTGRES_PORT, POSTGRES_PROGRAMS, now

DCS = {"postgresql": {"parameters": {"autovacuum": "off"}}}  # ANALYZE commits too.


def leave_alone(lab):
    old = lab.wait_for_primary()
    lab.wait_until_synchronous()
    for name in lab.replicas():
        lab.net.cut_port(old, name, POSTGRES_PORT)
    lab.sql(old, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    lab.wait_for(lambda: lab.sql(old, "SHOW synchronous_standby_names") == [("",)], "lone commits")
    return old


def fail_over(lab, old):
    new = next(name for name in lab.nodes if name != old)
    lab.kill_node(old)
    lab.wait_for(lambda: lab.ctl("failover", "--candidate", new, "--force", on=new,
                                 check=False).returncode == 0, "a failover")
    lab.net.heal()
    return lab.wait_for_another_primary(old)


def test_it_is_rewound_if_only_the_daemon_has_committed(lab):
    old = leave_alone(lab)
    lab.sql(old, "CHECKPOINT")
    if int(lab.sql(old, "SHOW server_version_num")[0][0]) >= 140000:  # 13 prints no prefix.
        lab.sql(old, "SELECT pg_logical_emit_message(true, 'pgbaton', 'probe')")
    fail_over(lab, old)
    lab.start(old)
    lab.wait_until_healthy()


def count_rows_in_a_copy(lab, name):
    """The recipe of docs/lost-transactions.md."""
    node = lab.nodes[name]
    copy = node.home / "copy"
    assert lab.start_by_hand(name, "cp", "-aL", node.data, copy).wait() == 0
    (copy / "standby.signal").unlink(missing_ok=True)
    server = lab.start_by_hand(name, POSTGRES_PROGRAMS / "postgres", "-D", copy, "-p", "5599",
                               "-k", copy, "-c", "archive_mode=off",
                               "-c", "synchronous_standby_names=")
    answer = node.home / "answer"

    def ask():
        assert server.poll() is None, (node.dir / "by_hand.log").read_text()
        return lab.start_by_hand(
            name, POSTGRES_PROGRAMS / "psql", "-XAtw", "-h", copy, "-p", "5599", "-o", answer,
            "-c", "SELECT count(*) FROM lone").wait() == 0

    try:
        lab.wait_for(ask, "an answer of the copy")
    finally:
        server.terminate()
        server.wait()
        shutil.rmtree(copy)
    return int(answer.read_text())


def test_it_keeps_the_only_copy_of_its_commits_until_reinit(lab):
    lab.sql(None, "CREATE TABLE lone (n int)")
    with lab.probe() as probe:
        old = leave_alone(lab)
        with contextlib.closing(lab.connect(old)) as session:
            for n in range(50):
                session.cursor().execute("INSERT INTO lone VALUES (%s)", (n,))
        new = fail_over(lab, old)
        assert lab.sql(new, "SELECT count(*) FROM lone") == [(0,)]

        def wait_until_it_asks():
            def asks():
                assert lab.status(old, "/replica") != 200, "it was rewound"
                return "reinit" in (lab.members_seen_by(old) or {}).get(old, {}).get("problem", "")

            lab.wait_for(asks, "a request for reinit")

        lab.start(old)
        wait_until_it_asks()
        assert lab.wait_for(lambda: lab.ctl("lost", "-f", "json", on=old, check=False).stdout.count(
            '"transactions"'), "a report")

        # Neither a new daemon nor the permission to clone ends the wait.
        lab.kill_daemon(old)
        lab.patch_config({"postgresql": {
            "use_pg_rewind": False, "remove_data_directory_on_diverged_timelines": True}})
        lab.start(old)
        wait_until_it_asks()
        assert count_rows_in_a_copy(lab, old) == 50

        lab.ctl("reinit", old, "--force", "--wait")
        lab.wait_until_healthy()
        done = now()
        lab.wait_for(lambda: probe.wrote_since(done), "writes")
    assert lab.sql(old, "SELECT count(*) FROM lone") == [(0,)]
