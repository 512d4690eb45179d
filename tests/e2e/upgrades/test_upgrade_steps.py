"""A cluster that 0.7.0 made from a minimal file is upgraded under load, and takes the steps of
"Before you upgrade" in the changelog of 0.8.0. The tests continue one story.

The steps for scripts that create clusters are tested with the defaults that they concern.
"""

import re
import shlex
import shutil
import subprocess

import psycopg2.errors
import pytest

import manual
import repository as repositories
from lab import RAFT_PORT, READ_PORT, ROOT, dsn, own_by_postgres
from release import Release, primary_last, run, upgrade
from release_usage import wait_for_a_backup
from switchover import switch_over

RELEASE = Release("646dc439")

QUORUM = "pgbatonctl edit-config -s synchronous_mode=quorum -s strict_reads=true"
PARTNERS = "pgbatonctl settings set raft.partner_addrs='10.0.0.2:2222,10.0.0.3:2222'"
RETENTION = "pgbatonctl edit-config -s auto_backup.keep_days=7 -s auto_backup.verify=true"
IGNORE_A_SLOT = "pgbatonctl edit-config -s 'ignore_slots=[{name: NAME}]'"
DELAYED_READS = "pgbatonctl settings set tags.noloadbalance=false"
ACCEPT_DAMAGE = "pgbatonctl edit-config -s 'accept_findings=[pages_damaged@n2]'"
SELF_SIGNED = "pgbatonctl edit-config -s self_signed_tls=true"
TAKE_RULES = "pgbatonctl edit-config --take NODE:pg_hba"  # It comes before the upgrade.
NO_HOLD = "pgbatonctl settings set vip_hold_logins=false"
STEPS = {QUORUM, PARTNERS, RETENTION, IGNORE_A_SLOT, DELAYED_READS, ACCEPT_DAMAGE, SELF_SIGNED,
         TAKE_RULES, NO_HOLD}

PARAMETERS = {"wal_level": "logical", "archive_mode": "on"}  # Each would need a restart later.
SLOTS = ("orders", "audit")
LOCALE = "xx_XX.utf8"  # Each node has its own, which stands for its C library.


def test_these_are_the_commands_of_the_changelog_that_change_settings():
    release = (ROOT / "CHANGELOG.md").read_text().split("\n## 0.8.0\n")[1].split("\n## ")[0]
    steps = release.split("\n### Before you upgrade\n")[1].split("\n### ")[0]
    command = r"pgbatonctl (?:edit-config|settings set) "
    in_blocks = re.findall(rf"^ *(?:sudo )?({command}.*)", steps, re.MULTILINE)
    in_text = re.findall(rf"`(?:sudo )?({command}[^`]*)`", " ".join(steps.split()))
    assert {*in_blocks, *in_text} == STEPS


def take(lab, step, on="n1", **words):
    """As typed, with other names for `words`. It answers yes to the question of the command."""
    step = manual.here(step).replace(":2222", f":{RAFT_PORT}")
    for word, value in words.items():
        step = step.replace(word, value)
    lab.ctl(*shlex.split(step)[1:], on=on, typed="y\n")
    lab.wait_until_applied()


def config(lab):
    return lab.rest(lab.wait_for_primary(), "/config")[1]


def shown(lab, name, parameter):
    rows = lab.try_sql(name, f"SHOW {parameter}")
    return rows and rows[0][0]


@pytest.fixture(name="lab", scope="module")
def upgraded_cluster():
    """Its file names no mode, `ttl` or options of initdb. Its users have enabled backups and made
    logical slots, and n1 lists no partners, like a node that began alone."""
    repositories.skip_unless_it_knows_postgresql()
    with RELEASE.lab() as lab:
        repositories.equip(lab)
        for node in lab.nodes.values():
            own_by_postgres(node.raft)
            shutil.copytree("/usr/lib/locale/C.utf8", node.dir / LOCALE)
            node.change_settings({
                "bootstrap": {"dcs": None, "initdb": None},
                "postgresql": {"environment": {"LOCPATH": str(node.dir)}}})
            node.change_settings({"bootstrap": {"dcs": {"postgresql": {"parameters": PARAMETERS}}}})
        lab.start()
        lab.wait_until_healthy()
        lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for every node")
        lab.nodes["n1"].change_settings({"raft": {"partner_addrs": None}})
        lab.backups = repositories.Repository(lab.dir / "backup", "demo")
        for name, node in lab.nodes.items():
            done = run(lab, RELEASE.programs() / "pgbatonctl", "-c", node.settings_file,
                       "backup", "enable", lab.backups.path, where=name)
            assert done.returncode == 0, done.stdout + done.stderr
        wait_for_a_backup(lab)
        lab.sql(None, f"CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8 LOCALE '{LOCALE}'")
        lab.sql(f"{dsn(lab.node(lab.wait_for_primary()).address)} dbname=shop",
                "CREATE TABLE words (word text PRIMARY KEY)")
        for slot in SLOTS:
            lab.sql(None, "SELECT pg_create_logical_replication_slot(%s, 'test_decoding')", slot)
        lab.config_before = config(lab)
        with lab.haproxy(), lab.pgbench(clients=2), lab.undisturbed():
            for name in primary_last(lab):
                upgrade(lab, name)
        yield lab


def test_the_upgrade_leaves_the_stored_configuration_and_its_meaning_alone(lab):
    assert not {"synchronous_mode", "strict_reads"} & lab.config_before.keys()
    assert config(lab) == lab.config_before
    assert shown(lab, None, "synchronous_standby_names") == ""
    assert all(lab.status(name, "/async") == 200 for name in lab.replicas())


def test_a_node_without_partners_gets_them_and_ends_no_session(lab):
    def checked():
        return lab.ctl("check", on="n1", check=False).stdout

    assert "partners_unlisted" in checked()
    with lab.undisturbed():
        take(lab, PARTNERS)
    assert "partners_unlisted" not in checked()


def test_the_step_that_holds_no_logins_ends_no_session(lab):
    with lab.undisturbed():
        take(lab, NO_HOLD)
    assert lab.nodes["n1"].read_settings()["vip_hold_logins"] is False


def copies(lab, slot):
    """The replicas that could take over with this slot."""
    query = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s AND slot_type = 'logical'"
    return [name for name in lab.replicas() if lab.try_sql(name, query, slot)
            and not (lab.nodes[name].data / "pg_replslot" / slot / "pgbaton.unready").exists()]


@pytest.mark.long
def test_the_old_slots_are_copied_unless_a_step_declines_that(lab):
    lab.sql(None, "CREATE TABLE waiting AS SELECT 42 AS n")
    with lab.undisturbed():
        for slot in SLOTS:
            lab.wait_for(lambda: len(copies(lab, slot)) == 2 and lab.is_healthy(), "the copies")
    switch_over(lab)
    lab.wait_until_healthy()
    waiting = ("SELECT count(*) FROM pg_logical_slot_peek_changes('orders', NULL, NULL)"
               " WHERE data = 'table public.waiting: INSERT: n[integer]:42'")
    assert lab.sql(None, waiting) == [(1,)]

    take(lab, IGNORE_A_SLOT, NAME="audit")
    lab.wait_for(lambda: [len(copies(lab, slot)) for slot in SLOTS] == [2, 0],
                 "copies of only the other slot")


@pytest.mark.long
def test_two_manual_backups_expire_none_after_the_step_for_retention(lab):
    first = lab.backups.labels()[0]
    assert "verified" not in wait_for_a_backup(lab)
    take(lab, RETENTION)
    for _ in range(2):
        lab.wait_for(lambda: lab.ctl("backup", "now", "--full", on=lab.wait_for_primary(),
                                     check=False).returncode == 0, "a manual backup")
    lab.wait_for(lambda: wait_for_a_backup(lab).get("verified"), "a verification")
    assert lab.backups.labels()[0] == first and len(lab.backups.labels()) >= 3


def test_a_failover_loses_no_commit_and_serves_no_old_read_after_the_step_for_quorum(lab):
    before = config(lab)
    for name in ("plain", "exempt"):
        lab.sql(None, f"CREATE SUBSCRIPTION {name} CONNECTION '' PUBLICATION none"
                      " WITH (connect = false, slot_name = NONE)")
    lab.sql(None, "ALTER SUBSCRIPTION exempt SET (synchronous_commit = local)")
    with lab.undisturbed():
        take(lab, QUORUM)
        lab.wait_until_synchronous()
    commits = "SELECT subname, subsynccommit FROM pg_subscription ORDER BY 1"
    lab.wait_for(lambda: lab.sql(None, commits) == [("exempt", "local"), ("plain", "on")],
                 "a synchronous subscription")
    assert config(lab) == before | {"synchronous_mode": "quorum", "strict_reads": True}
    old, others = lab.wait_for_primary(), lab.replicas()
    with lab.probe(nodes=[old]) as cut_off, lab.probe(nodes=others, wait=False) as successor:
        for name in others:
            lab.net.cut(old, name)
        lab.wait_for(successor.acknowledged, "a commit of the next primary")
        assert lab.try_sql(old, "SELECT pg_is_in_recovery()") != [(False,)]
    lab.recover()
    lab.wait_until_synchronous()
    lab.assert_nothing_lost(cut_off)
    lab.assert_nothing_lost(successor)


def test_each_node_offers_tls_after_the_step_for_self_signed_certificates(lab):
    def is_encrypted(name):
        return lab.try_sql(name, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")

    assert all(is_encrypted(name) == [(False,)] for name in lab.nodes)
    with lab.undisturbed():
        take(lab, SELF_SIGNED)
        for name in lab.nodes:
            lab.wait_for(lambda: is_encrypted(name) == [(True,)], f"TLS on {name}")


def wait_for_reads(lab, name, status):
    lab.wait_for(lambda: (lab.status(name, "/health"), lab.status(name, "/replica"))
                 == (200, status), f"{status} from /replica of {name}")


@pytest.mark.long
def test_a_delayed_replica_takes_reads_again_after_the_step_for_its_tag(lab):
    name = lab.replicas()[0]
    take(lab, "pgbatonctl settings set postgresql.recovery_conf.recovery_min_apply_delay=1s", name)
    wait_for_reads(lab, name, 503)
    take(lab, DELAYED_READS, name)
    wait_for_reads(lab, name, 200)
    take(lab, "pgbatonctl settings unset postgresql.recovery_conf tags.noloadbalance", name)


@pytest.mark.long
def test_a_replica_with_a_checksum_failure_takes_reads_again_after_the_step_that_accepts_it(lab):
    name = lab.replicas()[0]
    lab.sql(None, "CREATE TABLE pages AS SELECT generate_series(1, 100)")
    [(file,)] = lab.sql(None, "SELECT pg_relation_filepath('pages')")
    for statement in ("VACUUM (FREEZE, ANALYZE) pages", "CHECKPOINT", "CREATE TABLE later ()"):
        lab.sql(None, statement)  # No WAL that the replica replays again replaces the page.
    lab.wait_until_replicated(replayed=True)
    lab.stop_daemon(name)
    lab.run_program(name, "pg_checksums", "--enable", "--no-sync", lab.node(name).data)
    with (lab.node(name).data / file).open("r+b") as table:
        table.seek(4000)
        table.write(b"damage")
    lab.recover()
    with pytest.raises(psycopg2.errors.DataCorrupted):
        lab.sql(name, "TABLE pages")
    wait_for_reads(lab, name, 503)
    take(lab, ACCEPT_DAMAGE, n2=name)
    wait_for_reads(lab, name, 200)


@pytest.mark.long
def test_a_replica_that_sorts_differently_takes_reads_again_when_that_is_accepted(lab):
    name = lab.replicas()[-1]
    lab.stop_daemon(name)
    subprocess.run(["localedef", "-i", "en_US", "-f", "UTF-8", lab.node(name).dir / LOCALE],
                   check=True)
    lab.start(name)
    lab.wait_for(lambda: "sort_order_differs" in lab.ctl("list", check=False).stdout, "a finding")
    wait_for_reads(lab, name, 503)
    accepted = config(lab).get("accept_findings", [])
    lab.patch_config({"accept_findings": [*accepted, "sort_order_differs"]})
    wait_for_reads(lab, name, 200)


def with_the_new_sections(old):
    """The file of the release, with `backend leading` and `listen replicas` of the sample,
    and its own `bind` line."""
    section = r"^{}\n(?:[ \t].*\n)+"
    sample = (ROOT / "conf/haproxy.cfg").read_text().replace("127.0.0.1:5001", "*:5001")
    new = [re.search(section.format(name), sample, re.MULTILINE)[0]
           for name in ("backend leading", "listen replicas")]
    text, count = re.subn(section.format("listen replicas"), lambda _: "\n".join(new), old,
                          flags=re.MULTILINE)
    assert count == 1
    return text


@pytest.mark.long
def test_the_last_replica_keeps_its_reads_after_the_step_for_haproxy(lab):
    file = lab.dir / "upgraded-haproxy.cfg"
    old = (RELEASE.source() / "conf/haproxy.cfg").read_text()
    file.write_text(manual.here(with_the_new_sections(old)))
    last = lab.replicas()[0]
    others = lab.nodes.keys() - {last}
    balancer = dsn(lab.net.addresses["client"], READ_PORT)

    def reaches_it():
        found = lab.try_sql(balancer, "SELECT host(inet_server_addr())")
        return found == [(lab.node(last).address,)]

    with lab.running("client", ["haproxy", "-db", "-q", "-f", str(file)]):
        lab.wait_for(reaches_it, "reads through HAProxy")
        lab.net.stop_all(others)
        for name in others:
            lab.kill_node(name)
        wait_for_reads(lab, last, 503)
        lab.wait_while(reaches_it, 5, "reads at the last replica")
