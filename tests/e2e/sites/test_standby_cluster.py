"""Two sites, and a cluster on each: the second one follows the first, takes over, and gives back."""

import os
import re
import signal

import pytest

from backup_helpers import archive_command, make_dir
from lab import POSTGRES_PORT, BareLab, dsn
from standby_cluster_helpers import (
    SITE_A, SITE_B, follow, go_to_other_site, is_standby, join, start_other_site)

pytestmark = pytest.mark.rotates


@pytest.fixture
def sites():
    """Site A serves, and the nodes of site B do not run yet."""
    with BareLab(names=SITE_A, outsiders=SITE_B) as lab:
        join(lab, SITE_B, {"bootstrap": {"dcs": {"standby_cluster": follow(lab, SITE_A)}}})
        lab.start()
        lab.wait_until_healthy()
        yield lab


def count(lab):
    """Of the rows on each node of this site."""
    return [lab.try_sql(name, "SELECT count(*) FROM rows") for name in lab.nodes]


def write(lab, rows):
    lab.sql(lab.wait_for_primary(), "INSERT INTO rows SELECT generate_series(1, %s)", rows)


def test_a_site_takes_over_and_gives_back(sites):
    lab = sites
    lab.sql(lab.primary(), "CREATE TABLE rows (id int)")
    write(lab, 100)
    replica = lab.node(lab.replicas()[0])

    start_other_site(lab)
    lab.wait_for(lambda: count(lab) == 2 * [[(100,)]], "all rows on site B")
    leader = next(n for n, m in lab.members().items() if m["role"] == "standby_leader")
    checks = ("/standby-leader", "/leader", "/primary", "/replica", "/read-only")
    assert [lab.status(leader, path) for path in checks] == [200, 200, 503, 503, 200]
    assert lab.rest(leader, "/patroni")[1]["role"] == "standby_leader"

    for name in SITE_A:  # Site A is lost.
        lab.kill_node(name)
    lab.ctl("promote-cluster", "--force")
    write(lab, 20)
    lab.wait_until_healthy()

    go_to_other_site(lab)  # It comes back, and somebody writes there before it is demoted.
    replica.change_settings({"tags": {"nofailover": True}})  # The next test has a promotion here.
    lab.start()
    lab.wait_until_healthy()
    write(lab, 3)
    own = lab.node(SITE_A[0]).address
    for host in (own, own.replace(".0.", "."), "localhost"):  # 10.77.1 is short for 10.77.0.1.
        said = lab.ctl("demote-cluster", "--force", "--host", host, check=False).stderr
        assert "a1 is a node of this cluster" in said
    lab.ctl("demote-cluster", "--force", "--host", follow(lab, SITE_B)["host"])
    lab.wait_for(lambda: is_standby(lab), "site A behind site B")
    lab.wait_for(lambda: count(lab) == 2 * [[(120,)]], "the rows of site B on site A")

    go_to_other_site(lab)  # And home again. Nobody has to be lost for that.
    lab.ctl("demote-cluster", "--force", "--host", follow(lab, SITE_A)["host"])
    go_to_other_site(lab)
    lab.ctl("promote-cluster", "--force")
    write(lab, 1)
    lab.wait_until_healthy()
    go_to_other_site(lab)
    lab.wait_for(lambda: is_standby(lab), "site B behind site A")
    lab.wait_for(lambda: count(lab) == 2 * [[(121,)]], "the rows of site A on site B")


def test_a_site_that_has_begun_a_timeline_of_its_own_is_rewound(sites):
    lab = sites
    old = lab.primary()
    lab.sql(old, "CREATE TABLE rows (id int)")
    start_other_site(lab)
    for name in SITE_A:
        lab.kill_node(name)
    lab.ctl("promote-cluster", "--force")
    write(lab, 20)

    go_to_other_site(lab)
    lab.start()
    lab.wait_until_healthy()
    if lab.primary() == old:  # Either node may have won.
        lab.ctl("switchover", "--leader", old, "--candidate", lab.replicas()[0], "--force")
        lab.wait_until_healthy()
    write(lab, 3)
    lab.ctl("demote-cluster", "--force", "--host", follow(lab, SITE_B)["host"])  # It allows no clone.
    lab.wait_for(lambda: is_standby(lab), "site A behind site B")
    lab.wait_for(lambda: count(lab) == 2 * [[(20,)]], "the rows of site B on site A")


def test_sites_that_began_a_timeline_at_the_same_position_are_not_joined_by_a_rewind(sites):
    def promote_and_write(table):
        lab.ctl("promote-cluster", "--force")
        lab.wait_until_healthy()
        # After the next stop a record begins at the same position on both sites.
        for query in (f"UPDATE {table} SET id = 2", "CHECKPOINT", "SELECT pg_switch_wal()"):
            lab.sql(lab.primary(), query)

    def demote():
        lab.patch_config({"standby_cluster": follow(lab, SITE_B),
                          "postgresql": {"remove_data_directory_on_diverged_timelines": True}})
        lab.wait_for(lambda: is_standby(lab), "site A behind site B")

    lab = sites
    lab.sql(lab.primary(), "CREATE TABLE a AS SELECT 1 AS id; CREATE TABLE b AS SELECT 1 AS id")
    start_other_site(lab)
    go_to_other_site(lab)
    lab.patch_config({"standby_cluster": {"restore_command": "false"}})
    lab.wait_for(lambda: any(m["role"] == "standby_leader" for m in lab.members().values()),
                 "the demotion of site A")

    go_to_other_site(lab)
    promote_and_write("b")
    lab.ctl("switchover", "--leader", lab.primary(), "--candidate", lab.replicas()[0], "--force")
    lab.wait_until_healthy()
    go_to_other_site(lab)
    promote_and_write("a")
    lab.ctl("restart", "--force", "demo", lab.primary())
    lab.wait_until_healthy()
    demote()
    for name in SITE_A:
        assert lab.sql(name, "SELECT * FROM a, b") == [(1, 2)]


def test_a_planned_change_of_the_site_loses_nothing(sites):
    lab = sites
    primary = lab.primary()
    slot = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'site_b'"
    lab.patch_config({"slots": {"site_b": {"type": "physical"}}})
    lab.wait_for(lambda: lab.sql(primary, slot), "a permanent slot")
    lab.sql(primary, "CREATE TABLE rows (id int)")
    start_other_site(lab)

    go_to_other_site(lab)
    for name in SITE_B:
        lab.net.cut_port(primary, name, POSTGRES_PORT)
    lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    write(lab, 5)
    lab.sql(primary, "ALTER SYSTEM SET default_transaction_read_only = on")
    lab.sql(primary, "SELECT pg_reload_conf()")
    lab.patch_config({"standby_cluster": follow(lab, SITE_B)})
    lab.wait_for(lambda: "would miss the last commits" in lab.ctl("list").stdout, "a refusal")
    lab.net.heal()
    lab.wait_for(lambda: lab.members()[primary]["role"] == "standby_leader", "the demotion")
    lab.wait_for(lambda: all(lab.try_sql(name, slot) == [] for name in SITE_A), "the slot's end")
    go_to_other_site(lab)
    lab.wait_for(lambda: count(lab) == 2 * [[(5,)]], "all rows on site B")


def test_a_demotion_that_is_refused_costs_no_logical_slot():
    with BareLab(names=SITE_A, dcs={"postgresql": {"parameters": {"wal_level": "logical"}}}) as lab:
        def has_slot(name, slot):
            query = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s"
            return bool(lab.try_sql(name, query, slot))

        lab.start()
        lab.wait_until_healthy()
        [replica] = lab.replicas()
        feed = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
        lab.patch_config({"slots": {"feed": feed, "spare": {"type": "physical"}}})
        lab.wait_for(lambda: has_slot(replica, "feed") and has_slot(replica, "spare"), "the slots")
        nobody = {"host": lab.net.addresses["client"], "port": "1"}
        lab.patch_config({"standby_cluster": nobody, "slots": {"spare": None, "late": feed}})
        lab.wait_for(lambda: not has_slot(replica, "spare"), "a look at the slots")
        lab.wait_for(lambda: has_slot(replica, "feed") and has_slot(replica, "late"), "both slots")
        assert "cannot follow the other cluster" in lab.ctl("list").stdout


def demote_while_the_line_stands_still(lab):
    """Returns the WAL receivers of site B, which are stopped."""
    primary = lab.primary()
    gate = lab.node(primary).home / "gate"
    lab.node(primary).change_settings({"postgresql": {
        "before_stop": f"touch {gate}; timeout 60 sh -c 'while [ -e {gate} ]; do sleep 0.1; done'"}})
    lab.rest(primary, "/reload", "POST")
    lab.sql(primary, "CREATE TABLE rows (id int)")
    start_other_site(lab)
    receivers = [lab.sql(name, "SELECT pid FROM pg_stat_wal_receiver")[0][0] for name in SITE_B]

    go_to_other_site(lab)
    lab.patch_config({"standby_cluster": follow(lab, SITE_B)})
    lab.wait_for(gate.exists, "the last moment before the stop")
    for pid in receivers:
        os.kill(pid, signal.SIGSTOP)
    write(lab, 300000)  # More than the sockets hold.
    gate.unlink()
    return receivers


def test_a_demotion_does_not_succeed_while_the_other_site_lacks_commits(sites):
    lab = sites
    lab.patch_config({"primary_stop_timeout": 2})
    demote_while_the_line_stands_still(lab)
    lab.wait_for(lambda: "is missing the last" in lab.ctl("list").stdout, "a warning")
    assert all(member["role"] != "standby_leader" for member in lab.members().values())
    lab.ctl("promote-cluster", "--force")
    lab.wait_for(lambda: count(lab) == 2 * [[(300000,)]], "all rows on site A")


def test_the_successor_of_a_primary_that_is_lost_in_a_demotion_makes_the_same_check():
    with BareLab(names=("a1", "a2", "a3"), outsiders=SITE_B) as lab:
        site_a = tuple(lab.nodes)
        join(lab, SITE_B, {"bootstrap": {"dcs": {"standby_cluster": follow(lab, site_a)}}})
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        lab.sql(old, "CREATE TABLE rows (id int)")
        start_other_site(lab)
        go_to_other_site(lab)
        for name in SITE_B:
            for other in site_a:
                lab.net.cut_port(other, name, POSTGRES_PORT)
        write(lab, 100)
        lab.wait_until_replicated()
        lab.patch_config({"standby_cluster": follow(lab, SITE_B)})
        lab.kill_node(old)
        lab.wait_for(lambda: "is missing the last" in lab.ctl("list").stdout, "a warning")
        lab.net.heal()
        lab.ctl("promote-cluster", "--force")
        go_to_other_site(lab)
        lab.wait_for(lambda: count(lab) == 2 * [[(100,)]], "all rows on site B")


def test_a_standby_leader_that_is_ahead_of_a_standby_of_the_other_site_has_not_diverged():
    with BareLab(names=SITE_A, outsiders=("b1",)) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, [lagging] = lab.primary(), lab.replicas()
        join(lab, ("b1",), {"bootstrap": {"dcs": {"standby_cluster": follow(lab, [primary])}}})
        lab.start("b1")
        lab.net.cut_port(primary, lagging, POSTGRES_PORT)
        lab.sql(primary, "CREATE TABLE rows AS SELECT 1")
        go_to_other_site(lab)
        lab.wait_for(lambda: lab.try_sql("b1", "TABLE rows"), "the table on site B")
        hosts = follow(lab, [lagging, lagging])["host"]
        lab.ctl("edit-config", "--force", "-s", f"standby_cluster.host={hosts}")
        log = lab.node("b1").log
        lab.wait_for(lambda: re.search("with less WAL|diverged", log.read_text()), "a verdict")
        assert "diverged" not in log.read_text()


def test_a_demotion_waits_for_a_line_that_stands_still_for_a_moment(sites):
    lab = sites
    primary = lab.primary()
    receivers = demote_while_the_line_stands_still(lab)
    log = lab.node(primary).log
    lab.wait_while(lambda: not re.search("hangs|is hung", log.read_text()), 3, "its patience")
    for pid in receivers:
        os.kill(pid, signal.SIGCONT)
    go_to_other_site(lab)
    lab.wait_for(lambda: count(lab) == 2 * [[(300000,)]], "all rows on site B")


def test_a_standby_of_the_other_site_that_lags_does_not_make_this_one_diverge():
    with BareLab(names=("a1", "a2", "a3"), outsiders=("b1",)) as lab:
        lab.start()
        lab.wait_until_healthy()
        old, (new, lagging) = lab.primary(), lab.replicas()
        hosts = follow(lab, (lagging, old, new))
        join(lab, ("b1",), {"bootstrap": {"dcs": {"standby_cluster": hosts}}})
        lab.start("b1")
        log = lab.node("b1").log
        lab.wait_for(lambda: "started streaming" in log.read_text(), "the stream of site B")
        lab.kill_daemon(lagging)  # Its PostgreSQL stays on the old timeline.
        for name in (old, new):
            lab.net.cut_port(name, lagging, POSTGRES_PORT)
        lab.ctl("switchover", "--leader", old, "--candidate", new, "--force")
        lab.wait_for(lambda: re.search("trying the next host|diverged", log.read_text()),
                     "a verdict")
        lab.sql(new, "CREATE TABLE rows (id int)")
        go_to_other_site(lab)
        is_there = "SELECT to_regclass('rows') IS NOT NULL"
        lab.wait_for(lambda: lab.try_sql("b1", is_there) == [(True,)], "the table on site B")
        assert "diverged" not in log.read_text()


@pytest.fixture
def archived():
    """Site A is one node with an archive. The nodes of site B know this archive, and no server."""
    with BareLab(names=SITE_A[:1], outsiders=SITE_B) as lab:
        archive, backup = (make_dir(lab.dir / name) for name in ("archive", "backup"))
        join(lab, SITE_A[:1], {"postgresql": {"parameters": {
            "archive_mode": "on", "archive_command": archive_command(archive)}}})
        for name in SITE_B:
            join(lab, [name], {"postgresql": {"restore": {
                "command": f"cp -a {backup}/. {lab.node(name).data}", "no_params": True,
                "no_leader": True}}})
        join(lab, SITE_B, {"bootstrap": {"dcs": {"standby_cluster": {
            "restore_command": f"cp {archive}/%f %p", "create_replica_methods": ["restore"]}}}})
        lab.start()
        lab.wait_until_healthy()
        yield lab


def make_backup(lab):
    lab.run_program(
        "a1", "pg_basebackup", f"--pgdata={lab.dir / 'backup'}", "--username=replicator",
        f"--host={lab.node('a1').address}", "--checkpoint=fast")


def archive_ten_rows(lab):
    write(lab, 10)
    segment = lab.sql("a1", "SELECT pg_walfile_name(pg_switch_wal())")[0][0]
    lab.wait_for((lab.dir / "archive" / segment).exists, "the last rows in the archive")


def test_a_site_follows_an_archive_alone(archived):
    lab = archived
    lab.sql("a1", "CREATE TABLE rows (id int)")
    make_backup(lab)
    write(lab, 100)
    lab.sql("a1", "SELECT pg_switch_wal()")

    go_to_other_site(lab)
    lab.start()
    lab.wait_for(lambda: count(lab) == 2 * [[(100,)]], "all rows on site B")
    expected = {"standby_leader": "in archive recovery", "replica": "streaming"}
    lab.wait_for(lambda: {m["role"]: m["state"] for m in lab.members().values()} == expected,
                 "a leader that reads the archive, and a replica behind it")

    # What only the archive has is not lost, even if the leader has not come to it yet.
    for name in SITE_B:
        lab.sql(name, "SELECT pg_wal_replay_pause()")
    go_to_other_site(lab)
    for _ in range(3):
        archive_ten_rows(lab)
    lab.kill_node("a1")
    go_to_other_site(lab)
    lab.ctl("promote-cluster", "--force")
    write(lab, 1)
    lab.sql(lab.replicas()[0], "SELECT pg_wal_replay_resume()")
    lab.wait_for(lambda: count(lab) == 2 * [[(131,)]], "all rows")


@pytest.mark.parametrize("is_planned, is_clean", [(True, True), (True, False), (False, True)])
def test_a_site_that_is_demoted_to_an_archive_follows_it_or_says_why_not(
        archived, is_planned, is_clean):
    def demote():
        lab.ctl("demote-cluster", "--force", "--restore-command", f"cp {archive}/%f %p")

    lab = archived
    archive = lab.dir / "archive"
    join(lab, SITE_B, {"postgresql": {"parameters": {
        "archive_mode": "on", "archive_command": archive_command(archive)}}})
    lab.sql("a1", "CREATE TABLE rows (id int)")
    make_backup(lab)
    write(lab, 1)
    if not is_clean:  # A session that does not end makes the stop an immediate one.
        session = lab.connect("a1")
        os.kill(session.get_backend_pid(), signal.SIGSTOP)
    if is_planned:
        demote()

    go_to_other_site(lab)
    lab.start()
    lab.wait_for(lambda: all(count(lab)), "site B")
    lab.ctl("promote-cluster", "--force")
    write(lab, 2)
    lab.sql(lab.primary(), "SELECT pg_switch_wal()")

    go_to_other_site(lab)
    if is_planned:
        lab.wait_for(lambda: count(lab) == [[(3,)]], "all rows on site A")
        lab.wait_for(lambda: "has received no WAL" not in lab.ctl("list").stdout,
                     "the end of the warning")
    else:
        demote()
        lab.wait_for(lambda: "diverged from timeline 10" in lab.ctl("list").stdout, "a word about it")


def test_a_site_that_was_promoted_for_a_test_says_that_it_follows_no_more(archived):
    lab = archived
    make_backup(lab)
    go_to_other_site(lab)
    lab.start()
    lab.wait_for(lambda: all(lab.try_sql(name, "SELECT 1") for name in SITE_B), "site B")
    lab.ctl("promote-cluster", "--force")
    lab.wait_until_healthy()
    lab.ctl("demote-cluster", "--force", "--restore-command", f"cp {lab.dir}/archive/%f %p")
    lab.wait_for(lambda: "rebuild this cluster" in lab.ctl("list").stdout, "a word about it")
    said = lab.ctl("promote-cluster", "--force").stdout
    assert "has received no WAL from the other cluster" in said


def test_a_demotion_to_an_archive_ends_only_when_that_has_all_wal(archived):
    lab = archived
    archive = lab.dir / "archive"
    lab.sql("a1", "CREATE TABLE rows (id int)")
    make_backup(lab)
    archive.chmod(0o500)
    lab.nodes["a1"].change_settings({"postgresql": {"parameters": {
        "archive_command": archive_command(archive) + " && : --archive-async"}}})
    lab.ctl("reload", "a1", "--force")
    for _ in range(3):
        write(lab, 1)
        lab.sql("a1", "SELECT pg_switch_wal()")
    write(lab, 1)
    lab.patch_config({"standby_cluster": {"restore_command": f"cp {archive}/%f %p"}})
    lab.wait_for(lambda: "promoting the other cluster would lose" in lab.ctl("list").stdout,
                 "a warning")
    lab.wait_for(lambda: "move --archive-async" in lab.ctl("list").stdout, "the advice")
    lab.kill_daemon("a1")  # The next one knows that the work is not done.
    archive.chmod(0o700)
    lab.start("a1")
    lab.wait_for(lambda: lab.members().get("a1", {}).get("role") == "standby_leader", "its role")
    go_to_other_site(lab)
    lab.start()
    lab.wait_for(lambda: count(lab) == 2 * [[(4,)]], "all rows on site B")


def test_a_standby_leader_that_lets_nobody_in_reads_the_archive_before_its_promotion(archived):
    lab = archived
    join(lab, SITE_B, {"bootstrap": {"dcs": {"standby_cluster": follow(lab, SITE_A[:1])}}})
    lab.sql("a1", "CREATE TABLE rows (id int)")
    session = lab.connect("a1")
    session.cursor().execute("BEGIN;" + 80 * "SAVEPOINT s; INSERT INTO rows VALUES (0);")
    make_backup(lab)
    write(lab, 1)
    go_to_other_site(lab)
    lab.start()
    lab.wait_for(lambda: any((m["role"], m["state"]) == ("standby_leader", "streaming")
                             for m in lab.members().values()), "a standby leader")
    go_to_other_site(lab)
    for name in SITE_B:
        lab.net.cut_port("a1", name, POSTGRES_PORT)
    archive_ten_rows(lab)
    lab.kill_node("a1")
    go_to_other_site(lab)
    lab.ctl("promote-cluster", "--force")
    assert lab.sql(lab.primary(), "SELECT count(*) FROM rows") == [(11,)]
    foreign = "started outside of pgbaton|started externally"
    assert not any(re.search(foreign, node.log.read_text()) for node in lab.nodes.values())


def test_a_demotion_to_an_archive_does_not_end_without_the_primary():
    with BareLab() as lab:
        archive = make_dir(lab.dir / "archive")
        for node in lab.nodes.values():
            node.change_settings({"postgresql": {"before_stop": "sleep 60", "parameters": {
                "archive_mode": "on", "archive_command": archive_command(archive)}}})
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        lab.patch_config({"standby_cluster": {"restore_command": f"cp {archive}/%f %p"}})
        lab.kill_node(old)
        lab.wait_for(lambda: "its last commits may be missing" in lab.ctl("list").stdout,
                     "a warning")
        assert all(member["role"] != "standby_leader" for member in lab.members().values())
        lab.ctl("promote-cluster", "--force")


def test_a_site_that_stands_before_a_gap_in_the_archive_says_so(archived):
    lab = archived
    lab.sql("a1", "CREATE TABLE rows (id int)")
    make_backup(lab)
    write(lab, 1)
    # The next primary of site A has archived its history, and the one before not its last WAL.
    end = lab.sql("a1", "SELECT pg_current_wal_lsn()")[0][0]
    (lab.dir / "archive" / "00000002.history").write_text(f"1\t{end}\tfailover\n")
    lab.kill_node("a1")
    go_to_other_site(lab)
    lab.start()
    lab.wait_for(lambda: "is missing WAL before timeline 2" in lab.ctl("list", check=False).stdout,
                 "it")
    assert "--lose-commits" in lab.ctl("promote-cluster", "--force", check=False).stderr
    said = lab.ctl("promote-cluster", "--force", "--lose-commits").stdout
    assert "a promotion here would lose commits" in said


def test_the_leader_of_a_synchronous_site_has_a_name_there_that_no_member_can_have(sites):
    lab = sites
    primary = dsn(lab.node(lab.primary()).address)
    start_other_site(lab)
    lab.ctl("edit-config", "-s", "synchronous_mode=quorum", "--force")
    names = "SELECT application_name FROM pg_stat_replication WHERE application_name ~ 'b.$'"
    lab.wait_for(lambda: lab.sql(primary, names) in ([("demo/b1",)], [("demo/b2",)]), "its name")
