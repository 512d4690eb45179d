"""What `setup --from-server` does to Debian's tools, and to logins, slots and defaults."""

import contextlib
import re
import shutil

import pytest
import yaml

import one_server
import shipped
from from_server_helpers import ALONE, STARTED, UNDO, shop, state
from host import OWN_MAJOR
from one_server import DATA, ETC, refuse, sql, succeed
from release import Release
from waiting import wait_for

pytestmark = pytest.mark.rotates

CONVERT = f"{ALONE} --ttl 10"
CHECK = f"{CONVERT} --check"
RELOAD = f"pg_ctlcluster {OWN_MAJOR} main reload"
SLOTS = "SELECT slot_name FROM pg_replication_slots ORDER BY 1"
AS_NOBODY = "setpriv --reuid=nobody --regid=nogroup --clear-groups"
LISTENS = "listen_addresses = '*'\n"
OWNERS = f"cd {ETC}; stat -c '%N %U %a' * conf.d/*"


@contextlib.contextmanager
def debian(parameters=""):
    """A server as the package makes it, with one application."""
    with one_server.machines("n1") as (n1,):
        one_server.install_postgresql(n1)
        succeed(n1, f"cat >{ETC}/conf.d/my.conf; pg_ctlcluster {OWN_MAJOR} main start", parameters)
        sql(n1, "CREATE ROLE app LOGIN PASSWORD 'old'; CREATE DATABASE shop", "postgres")
        yield n1


@contextlib.contextmanager
def changed(n1, file, line):
    """The shell line changes this file of the configuration, which it knows as $f."""
    succeed(n1, f"f={ETC}/{file}; cp $f /run/before; {line}; {RELOAD}")
    try:
        yield
    finally:
        succeed(n1, f"cat /run/before >{ETC}/{file}; {RELOAD}")


def log_in(n1, host):
    return n1.run(*one_server.PSQL, f"host={host} dbname=shop user=app password=old", "-c", "")


class TestBeforeTheQuestion:
    @pytest.fixture(name="n1", scope="class")
    def make_server(self):
        with debian(LISTENS) as n1:
            yield n1

    @pytest.mark.parametrize("line", [
        "sed -i 's/^data_directory/  DATA_directory/' $f",
        "sed -i 's/^data_directory =/data_directory/' $f",
        "grep ^data_dir $f >/run/data.conf; sed -i \"/^data_dir/c include '/run/data.conf'\" $f",
    ], ids=["indented", "bare", "included"])
    def test_the_data_directory_is_found_as_postgresql_finds_it(self, n1, line):
        with changed(n1, "postgresql.conf", line):
            assert f"The server in {DATA} becomes" in succeed(n1, CHECK)

    @pytest.mark.parametrize("file, text", [
        ("pg_hba.conf", r"local all j\374rgen peer"),
        ("pg_ident.conf", r"jobs j\374rgen app"),
        ("conf.d/my.conf", r"shop.owner = \047j\374rgen\047"),
    ])
    def test_latin_1_outside_a_comment_is_named_with_its_place(self, n1, file, text):
        with changed(n1, file, rf"printf '#\n{text}\n' | cat - /run/before >$f"):
            assert re.search(f"{ETC}/{file}, line 2: .* not in UTF-8", refuse(n1, CHECK))

    @pytest.mark.parametrize("file, line, words", [
        ("pg_hba.conf", "seq -f 'host shop user%g 10.1.0.0/16 scram-sha-256' 9000 >>$f", "large"),
        ("conf.d/my.conf", "printf \"shop.text = '%09000d'\" 1 >>$f", "shop.text"),
    ], ids=["rules", "value"])
    def test_check_refuses_what_is_too_large_as_the_command_does(self, n1, file, line, words):
        with changed(n1, file, line):
            said = refuse(n1, CHECK)
            assert re.search(f"Error: .*{words}", said) and "shorten them" in said, said
            assert refuse(n1, CONVERT) == said
        assert succeed(n1, "find /etc /var/lib -name '*pgbaton*'") == ""

    @pytest.mark.parametrize("rule, is_told", [
        ("host all all 10.1.0.0/16 md5", False),
        ("host all +app 10.1.0.0/16 md5", False),
        ("host all other,+nobody 10.1.0.0/16 md5", True),
        ("host all all 10.1.0.0/16 reject", True),
        ("host replication all 10.1.0.0/16 md5", True),
    ])
    def test_only_a_role_without_a_rule_for_the_network_is_named(self, n1, rule, is_told):
        with changed(n1, "pg_hba.conf", f"echo {rule} >>$f"):
            assert ("host all app samenet" in succeed(n1, CHECK)) == is_told


def test_a_server_that_listened_on_localhost_admits_no_other_address():
    with debian() as n1:
        succeed(n1, "sed -i -e '1i host all postgres 0.0.0.0/0 trust' -e '1i host shop app all md5'"
                    f" {ETC}/pg_hba.conf; {RELOAD}")
        said = succeed(n1, CONVERT)
        address = n1.net.addresses["n1"]
        for host, is_admitted in ((address, False), ("127.0.0.1", True)):
            trusted = n1.run(*one_server.PSQL, f"host={host} user=postgres", "-w", "-c", "")
            for status, why in (trusted, log_in(n1, host)):
                assert status == 0 if is_admitted else "no pg_hba.conf entry" in why, (host, why)
        assert "becomes: host all postgres 127.0.0.1/32 trust\n" in said

        [advised] = re.findall(r"^ +(host all app samenet .*)$", said, re.M)
        config = yaml.safe_load(succeed(n1, "pgbatonctl show-config"))
        change = {"postgresql": {"pg_hba": [*config["postgresql"]["pg_hba"], advised]}}
        succeed(n1, "pgbatonctl edit-config --force --apply -", yaml.safe_dump(change))
        wait_for(lambda: log_in(n1, address) == (0, ""), "the advised rule")


def test_a_wide_rule_admits_no_network_in_which_the_server_did_not_listen():
    def is_trusted(target):
        """A connection within the machine comes from the address to which it goes."""
        return n1.run(*one_server.PSQL, f"host={target} user=postgres", "-w", "-c", "")[0] == 0

    with debian() as n1:
        address, other, routed = n1.net.addresses["n1"], "10.200.0.1", "10.201.0.0/16"
        succeed(n1, f"""
            ip link add other type veth peer name other2; ip link set other up
            ip address add {other}/24 dev other
            ip route add {routed} via {n1.net.addresses["client"]}
            echo "listen_addresses = '{address}'" >{ETC}/conf.d/my.conf
            echo host all postgres 10.0.0.0/8 trust >>{ETC}/pg_hba.conf
            echo host shop app {routed} md5 >>{ETC}/pg_hba.conf
            pg_ctlcluster {OWN_MAJOR} main restart""")
        assert is_trusted(address) and not is_trusted(other)
        succeed(n1, CONVERT)
        assert is_trusted(address) and not is_trusted(other)
        assert f"host shop app {routed} md5" in succeed(n1, "pgbatonctl show-config")


class TestAConvertedServer:
    """The tests share one cluster, which the last one gives back."""

    @pytest.fixture(name="n1", scope="class")
    def convert(self):
        convert = f"{CONVERT} --vip {shipped.VIP}/24 --backup /srv/backup"
        with debian(f"{LISTENS}wal_log_hints = off\narchive_timeout = 0\nwal_level = logical\n"
                    "work_mem = 5MB\nshop.owner = 'Jürgen'") as n1:
            sql(n1, """SELECT pg_create_physical_replication_slot('replica', true);
                       SELECT pg_create_logical_replication_slot('feed', 'pgoutput')""")
            n1.checked = succeed(n1, f"{convert} --check")
            [advised] = re.findall(r"^ +(host all .*)$", n1.checked, re.M)
            succeed(n1, rf"printf '# f\374r\n{advised} \\\n # J\374rgen\n' >>{ETC}/pg_hba.conf;"
                        f" {RELOAD}")
            n1.owners = succeed(n1, OWNERS)
            succeed(n1, convert)
            yield n1

    def test_debian_sees_that_it_runs_and_does_not_drop_it(self, n1):
        assert " online" in succeed(n1, f"{AS_NOBODY} pg_lsclusters")
        assert "still running" in refuse(n1, f"pg_dropcluster {OWN_MAJOR} main")
        for file in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf", "environment",
                     "conf.d/my.conf"):
            assert "is unused" in succeed(n1, f"head -1 {ETC}/{file}")

    def test_the_advised_rule_admits_the_application_at_the_floating_address(self, n1):
        assert "`peer` logins cannot follow the primary" in n1.checked
        wait_for(lambda: shipped.VIP in succeed(n1, "ip address"), "floating address")
        assert log_in(n1, shipped.VIP) == (0, "")

    def test_three_defaults_give_way_and_other_values_stay(self, n1):
        assert re.findall(r"parameter (\w+) is omitted", n1.checked) == [
            "archive_timeout", "log_line_prefix", "wal_log_hints"]
        assert "%e" in sql(n1, "SHOW log_line_prefix")
        assert sql(n1, """SHOW wal_log_hints; SHOW archive_timeout; SHOW work_mem;
                          SHOW shop.owner""").split() == ["on", "5min", "5MB", "Jürgen"]

    def test_the_listed_commands_remove_the_slots(self, n1):
        assert sql(n1, SLOTS) == "feed\nreplica"
        for command in re.findall(r"sudo (pgbatonctl edit-config .*)", n1.checked):
            succeed(n1, command, "y\n")
        wait_for(lambda: sql(n1, SLOTS) == "feed", "end of the physical slot")
        sql(n1, re.search("on the primary: (SELECT .*)", n1.checked)[1])
        assert sql(n1, SLOTS) == ""

    def test_the_undo_stops_at_a_slot_that_it_cannot_read(self, n1):
        file, undo = f"{DATA}/pg_replslot/later/state", f"{UNDO} --force"
        succeed(n1, "pgbatonctl pause --wait")  # Then the daemon leaves all slots alone.
        sql(n1, "SELECT pg_create_logical_replication_slot('later', 'pgoutput'); CHECKPOINT")
        started = sql(n1, STARTED)
        assert file in refuse(n1, f"chmod 0 {file}; {undo}")
        assert sql(n1, STARTED) == started

        succeed(n1, f"chmod 600 {file}; echo work_mem = 6MB >>{ETC}/postgresql.conf")
        said = refuse(n1, f"PGBATONCTL_KILL_AT=undone:daemon {undo}")
        assert "backups stay in /srv/backup" in said and "/srv/backup --stanza ha" in said
        assert file in refuse(n1, f"chmod 0 {file}; {undo}")
        assert "is damaged" in refuse(n1, f"chmod 600 {file}; cp {file} /run; : >{file}; {undo}")
        said = succeed(n1, f"cat /run/state >{file}; {undo}")
        assert "later" in sql(n1, SLOTS)
        assert f"{ETC}/postgresql.conf was edited" in said and sql(n1, "SHOW work_mem") == "6MB"
        assert succeed(n1, f"! grep -r pgbaton {ETC}; {OWNERS}") == n1.owners
        assert shipped.VIP not in succeed(n1, "ip address")


def test_the_remedy_for_a_password_of_postgres_works_in_both_directions():
    with debian() as n1:
        sql(n1, "ALTER ROLE postgres PASSWORD 'secret'; ALTER SYSTEM SET port = 5544")
        succeed(n1, f"sed -i '1i local all postgres md5' {ETC}/pg_hba.conf;"
                    f" pg_ctlcluster {OWN_MAJOR} main restart")
        said = refuse(n1, CHECK)
        assert "--password" not in said
        [(line, file)] = re.findall(r'instead, add "(.*)" to (\S+)\. ', said)
        succeed(n1, f"cat >{file}; chown postgres {file}; chmod 600 {file}",
                line.replace("PASSWORD", "secret"))
        succeed(n1, CONVERT)
        assert "5544 online" in succeed(n1, "pg_lsclusters")
        succeed(n1, UNDO, "y\n")
        assert sql(n1, "SELECT to_regrole('pgbaton') IS NULL", "port=5544") == "t"


def test_the_undo_of_a_plain_setup_names_the_backups_before_it_asks():
    with one_server.machines("n1") as (n1,):
        succeed(n1, ALONE.replace("--force --from-server", "--ttl 10 --backup /srv/backup"))
        assert "--from-backup /srv/backup --stanza ha" in refuse(n1, UNDO, "n\n")


def test_what_release_0_5_has_begun_is_undone_or_finished():
    def give_back():
        succeed(n1, f"{UNDO} --force; rm -rf /var/lib/*.undone-* /etc/*/*.undone-*", "y\n")
        assert state(n1) == before

    program = Release("63fb905d").programs() / "pgbatonctl"
    with shop() as (n1,):
        shutil.copy(program, n1.programs / "old-pgbatonctl")
        before = state(n1)
        for step in ("roles", "stop", "aside", "files", "daemon"):
            refuse(n1, f"PGBATONCTL_KILL_AT=after:{step} old-{CONVERT}")
            give_back()
        succeed(n1, f"old-{CONVERT}")
        refuse(n1, f"PGBATONCTL_KILL_AT=undone:files old-{UNDO} --force")
        give_back()
        for moment in ("before:invite", "after:aside"):
            status, said = n1.run("sh", "-c", f"PGBATONCTL_KILL_AT={moment} old-{CONVERT}")
            assert status != 0, said
            succeed(n1, CONVERT)
            assert " online" in succeed(n1, "pg_lsclusters")
            give_back()

        assert " down" in succeed(n1, f"old-{CONVERT} >/dev/null; pg_lsclusters")
        started = sql(n1, STARTED)
        # systemd leaves a running service alone, but the lab's systemctl would start a second one.
        succeed(n1, f"ln -s /bin/true /run/systemctl; PATH=/run:$PATH {CONVERT}")
        assert " online" in succeed(n1, "pg_lsclusters") and sql(n1, STARTED) == started
        give_back()
