"""A clone that nobody has asked for keeps the old files, and a node keeps its own in any case."""

import contextlib
import os

import pytest

import net
import shipped
from lab import POSTGRES_PORT, BareLab, dsn, own_by_postgres
from rejoin_helpers import diverge, inodes

pytestmark = pytest.mark.rotates

ROWS = [(100,)]


@contextlib.contextmanager
def second_site(postgresql, volume=None):
    """One machine, b1, has the rows of a1 and lacks WAL that a1 has removed. It is stopped."""
    dcs = {"postgresql": {"parameters": {"wal_keep_size": "16MB"}}}
    with BareLab(names=("a1",), outsiders=("b1",), dcs=dcs) as lab:
        node = lab.node("b1")
        first = {"host": lab.node("a1").address, "port": str(POSTGRES_PORT)}
        shipped.set_apart(lab, ["b1"])
        node.change_settings(
            {"raft": {"partner_addrs": []}, "bootstrap": {"dcs": {"standby_cluster": first}}}
        )
        if volume is not None:
            (node.dir / volume).mkdir(exist_ok=True)
            net.mount_memory(node.dir / volume, 300)
            own_by_postgres(node.dir / volume)
        lab.start()
        lab.sql(lab.wait_for_primary(), "CREATE TABLE rows AS SELECT generate_series(1, 100)")
        lab.nodes, lab.outsiders = lab.outsiders, lab.nodes
        lab.start()
        lab.wait_for(lambda: count(lab) == ROWS, "the rows on the second site")
        lab.stop_daemon("b1")
        for query in 4 * ("INSERT INTO rows VALUES (0)", "SELECT pg_switch_wal()", "CHECKPOINT"):
            lab.sql(dsn(first["host"]), query)
        node.change_settings({"postgresql": postgresql})
        yield lab


def count(lab):
    return lab.try_sql("b1", "SELECT count(*) FROM rows")


def promote_and_expect_old_rows(lab):
    lab.wait_for(lambda: lab.members(), "the daemon")
    lab.ctl("promote-cluster", "--force")
    assert lab.wait_for_primary() == "b1"
    assert count(lab) == ROWS
    assert not list(lab.node("b1").home.glob("**/*pgbaton[.-]o[lw][dn]"))


def test_a_site_is_promoted_with_its_old_data_if_the_first_one_is_lost_during_the_copy():
    with second_site({"basebackup": {"max-rate": "100k"}}, volume="postgres/data") as lab:
        lab.start()
        lab.wait_for((lab.node("b1").data / "pgbaton.new/backup_label").exists, "the copy")
        lab.net.cut("a1")
        promote_and_expect_old_rows(lab)


def test_old_data_outlive_a_command_that_destroys_them_and_a_crash_of_the_machine():
    with second_site({"create_replica_methods": ["delta"]}) as lab:
        node = lab.node("b1")
        command = f"cd {node.data}; truncate -s 0 base/*/* && touch ../destroyed; sleep 100"
        method = {"command": command, "keep_data": True, "no_params": True}
        node.change_settings({"postgresql": {"delta": method}})
        lab.start()
        lab.wait_for((node.home / "destroyed").exists, "the command")
        lab.kill_node("a1")
        lab.kill_node("b1")
        lab.start()
        promote_and_expect_old_rows(lab)


@pytest.mark.parametrize("remedy", ["room", "reinit"])
def test_without_room_for_both_the_only_copy_of_a_site_waits_and_says_so(remedy):
    with second_site({}, volume="postgres") as lab:
        home = lab.node("b1").home
        volume = os.statvfs(home)
        with open(home / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, volume.f_bavail * volume.f_frsize - (40 << 20))
        lab.start()
        lab.wait_for(
            lambda: "not enough disk space to clone" in lab.ctl("list", check=False).stdout,
            "the reason"
        )
        lab.wait_for(lambda: count(lab) == ROWS, "the old rows")
        if remedy == "room":
            (home / "filler").unlink()
        else:
            lab.ctl("reinit", "--force", "--wait", "demo", "b1")
        lab.wait_for(lambda: count(lab) == [(104,)], "the new rows")


OWN = ("server.crt", "tls/root.crt", "conf.d/node.conf", "log/monday.log")


def put_own_files(node):
    for name in OWN:
        (node.data / name).parent.mkdir(exist_ok=True)
        (node.data / name).write_text(f"# {node.name}\n")
    with open(node.data / "conf.d/node.conf", "a") as conf:
        conf.write(f"ssl_ca_file = 'tls/root.crt'\nown.included = '{node.name}'\n")
    with open(node.data / "postgresql.base.conf", "a") as conf:
        conf.write("include_dir 'conf.d'\n")
    for name in (*OWN, "tls", "conf.d", "log"):
        own_by_postgres(node.data / name)


def assert_has_own_files(lab, name):
    for file in OWN:
        assert (lab.node(name).data / file).read_text().startswith(f"# {name}\n"), file
    query = "SELECT current_setting('own.included'), current_setting('event_source')"
    assert lab.sql(name, query) == [(name, name)]


@pytest.mark.bare("its files for TLS are dummies, which a server with TLS would load")
def test_the_files_of_a_node_survive_a_rewind_and_a_clone():
    with BareLab() as lab:
        lab.start()
        lab.wait_until_healthy()
        for name, node in lab.nodes.items():
            put_own_files(node)
            lab.sql(name, f"ALTER SYSTEM SET event_source = '{name}'")
        old, _, _, _ = diverge(lab)
        stray = lab.node(old).data / "notes"
        stray.touch()
        before = inodes(lab.node(old))
        lab.net.heal()
        lab.wait_until_healthy()
        assert len(before.items() & inodes(lab.node(old)).items()) > 0.9 * len(before)
        assert_has_own_files(lab, old)

        assert stray.exists()
        log, copied = lab.node(old).log, 'action="clone" done'
        clones = log.read_text().count(copied)
        assert lab.rest(old, "/reinitialize", "POST", {})[0] == 200
        lab.wait_for(lambda: log.read_text().count(copied) > clones, "the clone")
        assert not stray.exists()
        lab.wait_until_healthy()
        assert_has_own_files(lab, old)
