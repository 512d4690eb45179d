"""`setup --from-server`, by the lines of docs/from-server.md."""

import itertools
import signal

import pytest
import yaml

import manual
import one_server
import shipped
from empty_machine import SETTINGS, members, wait_until_whole
from from_server_helpers import (
    ALONE, CHECK, JOIN, OF_THE_CLUSTER, SETUP, STARTED, UNDO, shop, state)
from host import OWN_MAJOR, OWN_POSTGRES, ROOT
from one_server import CONTENT, DATA, ETC, begin, finish, refuse, sql, succeed
from operation_driver import steps_of
from waiting import wait_for

pytestmark = pytest.mark.rotates


if int(OWN_MAJOR) >= 17:  # `setup` prepares these versions for slots that survive a failover.
    OF_THE_CLUSTER |= {"wal_level", "synchronized_standby_slots"}


def restart_with(n1, options):
    succeed(n1, f"pgbatonctl edit-config --force -s ttl=10 {options}")
    wait_for(lambda: members(n1)["n1"].get("Pending restart"), "new parameters")
    succeed(n1, "pgbatonctl restart ha n1 --force")
    one_server.wait_for_role([n1], "Leader")


def test_a_server_becomes_a_cluster_that_survives_its_loss():
    with shop("n2", "n3") as machines:
        n1, n2, n3 = machines
        one_server.install_postgresql(n2)
        debians = f"find {DATA} {ETC} -printf '%p %T@'"
        untouched = succeed(n2, debians)
        _, content, parameters, _ = state(n1)

        with one_server.writing(n1.net, manual.here("host=10.0.0.1 sslmode=disable")) as first:
            one_server.wait_for_an_order(n1)
            setup, code = begin(n1, f"env --default-signal=INT {SETUP}", "y\n")
            succeed(n2, JOIN, code)
            wait_for(lambda: "no connection to peer" in (n2.log() or ""), "daemon on n2")
            setup.send_signal(signal.SIGINT)
            setup.communicate(timeout=one_server.PATIENCE)
            setup, code = begin(n1, f"env PGBATONCTL_KILL_AT=before:stop {SETUP}")
            succeed(n3, JOIN, code)
            setup.communicate(timeout=one_server.PATIENCE)
            awaited = f"is waiting for its partner {n1.net.addresses['n1']}:"
            wait_for(lambda: awaited in n2.log() and awaited in (n3.log() or ""), "wait for n1")
            succeed(n1, SETUP)
            assert wait_until_whole(machines)[0] is n1
            one_server.wait_for_an_order(n1)
        assert first.count("broken") == 1
        assert sql(n1, "TABLE carts") == "7"
        assert sorted(one_server.differences(parameters, n1) - OF_THE_CLUSTER) == []
        assert "is disabled" in refuse(n1, f"pg_ctlcluster {OWN_MAJOR} main start")
        password = n1.settings()["postgresql"]["authentication"]["superuser"]["password"]
        assert password not in succeed(n1, f"cat /var/log/postgresql/* {DATA}/pg_stat_tmp/*")
        started = sql(n1, STARTED)
        succeed(n1, SETUP)
        assert sql(n1, STARTED) == started

        one_server.wait_for_a_backup(n1)
        with one_server.writing(n1.net, f"host={shipped.VIP}") as second:
            one_server.wait_for_an_order(n1)
            n1.net.cut("n1")
            n1.cut_power()
            primary = one_server.wait_for_role([n2, n3], "Leader")
            one_server.wait_for_an_order(primary)
        assert {*first, *second} - {"broken"} <= one_server.orders(primary)
        assert sql(primary, CONTENT) == content
        assert not one_server.differences(parameters, primary) - OF_THE_CLUSTER
        assert "barman" in sql(primary, "TABLE pg_replication_slots")
        succeed(primary, f"{one_server.PSQL[0]} -U app shop -c 'TABLE orders'")  # By pg_ident.
        assert succeed(n2, debians) == untouched
        one_server.check_a_restore(primary)


def test_bad_input_is_named_and_changes_nothing():
    reload = f"pg_ctlcluster {OWN_MAJOR} main reload"
    restart = f"pg_ctlcluster {OWN_MAJOR} main restart"
    more = f"{ETC}/conf.d/z.conf"
    with shop() as (n1,):
        before = state(n1)
        for spoil, mend, words in (
            (f"pg_ctlcluster {OWN_MAJOR} main stop",
             f"pg_ctlcluster {OWN_MAJOR} main start", "created by a package is running"),
            (f"touch {DATA}/patroni.dynamic.json", f"rm {DATA}/patroni.dynamic.json", "`adopt`"),
            (f"echo work_mem=much >{more}; echo jit=7 >>{more}", f"rm {more}", "z.conf, line 2"),
            (f"echo jit=off >{more}; touch -d tomorrow {more}", f"rm {more}", "reload the server"),
            (f"echo app >{ETC}/users; echo local all @users peer >>{ETC}/pg_hba.conf; {reload}",
             f"sed -i /@users/d {ETC}/pg_hba.conf; {reload}", "replace the reference"),
            (f"sed -i '1i local all all reject' {ETC}/pg_hba.conf; {reload}",
             f"sed -i 1d {ETC}/pg_hba.conf; {reload}", "local all postgres peer"),
            (f"echo synchronous_standby_names=s >{more}; {reload}", f"rm {more}; {reload}",
             "empty synchronous_standby_names"),
            (f"echo \"ssl_key_file='server.key'\" >{more}; {reload}", f"rm {more}; {reload}",
             "move the key"),
            (f"printf 'archive_mode=on\\narchive_command=true' >{more}; {restart}",
             f"rm {more}; {restart}", "omit --backup"),
            (f"mount -t tmpfs none /usr/share/postgresql/{OWN_MAJOR}/extension",
             f"umount /usr/share/postgresql/{OWN_MAJOR}/extension", "hstore.control"),
            (f"touch {DATA}/standby.signal; {restart}", f"rm {DATA}/standby.signal; {restart}",
             "it is a standby"),
        ):
            succeed(n1, spoil)
            assert words in refuse(n1, CHECK)
            succeed(n1, mend)
        sql(n1, "CREATE ROLE pgbaton")
        assert "rename the role" in refuse(n1, CHECK)
        sql(n1, "DROP ROLE pgbaton")
        assert "PostgreSQL is not running in" in refuse(n1, f"{SETUP} /var/lib --check")
        assert "omit --postgresql" in refuse(n1, f"{CHECK} --postgresql {int(OWN_MAJOR) + 2}")
        assert 'cannot find the backup directory "/srv/bakup"' in refuse(
            n1, f"{CHECK} --backup /srv/bakup")
        assert "restarts once" in succeed(n1, CHECK)
        said = refuse(n1, f"{SETUP} {DATA}", "n\n")
        assert "restarts once" in said and "unlogged tables in shop" in said
        assert said.index("rows: public.carts\n") < said.index("Convert this server")
        assert succeed(n1, "find /srv/backup /etc /var/lib -name '*pgbaton*'") == ""
        assert f"{DATA} contains a database" in refuse(n1, SETUP.removesuffix("--from-server"))
        assert state(n1) == before


def test_join_names_what_it_lacks_and_only_the_newest_data_are_given_back():
    german = "mount --bind /srv/backup/locale /usr/lib/locale"
    with shop("n2", "n3") as machines:
        n1, n2, n3 = machines
        succeed(n1, "cp -r /usr/lib/locale /srv/backup; cd /srv/backup/locale;"
                    f" cp -r C.utf8 de_DE.utf8; {german}")
        sql(n1, "CREATE COLLATION de (locale = 'de_DE.utf8'); CREATE TABLE t (t text COLLATE de)")
        chosen = f"ln -s {one_server.CERTIFICATE} /etc/ssl/certs/db.pem"  # It is kept.
        succeed(n1, f"{chosen}; sed -i s/ssl-cert-snakeoil.pem/db.pem/ {ETC}/conf.d/shop.conf;"
                    f" pg_ctlcluster {OWN_MAJOR} main restart")
        before = state(n1)
        setup, code = begin(n1, SETUP.replace(" --tls", ""), "y\n")
        hidden = f"/usr/share/postgresql/{OWN_MAJOR}/extension /var/lib/postgresql"
        succeed(n2, f"for d in {hidden}; do mount -t tmpfs -o size=1m none $d; done")
        said = refuse(n2, JOIN, code)
        for words in ("hstore.control", "locale de_DE.utf8", "enough disk space", one_server.KEY):
            assert words in said
        succeed(n2, f"umount {hidden}")
        for machine in (n2, n3):
            one_server.make_certificate(machine)
            succeed(machine, f"{german}; {chosen}; {JOIN}", code)
        finish(setup)
        assert n1.settings()["tls"]["verify"] is False
        wait_until_whole(machines)

        succeed(n1, "pgbatonctl switchover --candidate n2 --force")
        wait_until_whole(machines)
        sql(n2, "INSERT INTO orders VALUES (42)")
        assert "switchover --candidate n1" in refuse(n1, f"{UNDO} --force")
        succeed(n1, "pgbatonctl reinit ha n1 --force --wait")
        wait_until_whole(machines)
        succeed(n1, "pgbatonctl switchover --candidate n1 --force")
        wait_until_whole(machines)
        succeed(n1, UNDO, "y\n")
        sql(n1, "INSERT INTO orders VALUES (43)")
        assert (state(n1), one_server.orders(n1)) == (before, {"42", "43"})
        assert shipped.VIP not in succeed(n1, "ip address")
        wait_for(lambda: members(n2)["n1"]["State"] != "running", "news of the end")
        added_later = {key: value for key, value in n3.settings().items() if key != "bootstrap"}
        (n3.root / SETTINGS).write_text(yaml.safe_dump(added_later))
        for machine in (n2, n3):
            assert sql(machine, "SELECT pg_is_in_recovery()") == "t"
            succeed(machine, UNDO, "y\n")


def test_it_goes_on_or_back_after_a_power_cut_at_each_step():
    with shop() as (n1,):
        before = state(n1)
        for step in steps_of("cli/setup/from_server_move_sys.c", "table"):
            for goes_on in (True, False):
                refuse(n1, f"PGBATONCTL_KILL_AT=after:{step} {ALONE}")
                n1.cut_power()
                n1.boot()
                succeed(n1, "rm -f /run/postgresql/.s.*")
                has_started = n1.run("pg_ctlcluster", OWN_MAJOR, "main", "start")[0] == 0
                assert has_started == (step == "roles")
                if goes_on:
                    succeed(n1, ALONE)
                    assert members(n1)["n1"]["Role"] == "Leader"
                    refuse(n1, f"PGBATONCTL_KILL_AT=undone:{step} {UNDO} --force")
                elif step == "daemon":
                    assert "No primary responds" in refuse(n1, f"{UNDO} --force")
                succeed(n1, f"{UNDO} --force; rm -rf /var/lib/*.undone-* /etc/*/*.undone-*", "y\n")
                assert state(n1) == before, (step, goes_on)


def test_a_server_by_hand_keeps_its_port_and_its_command_line():
    data, there = "/var/lib/postgresql/db", "port=5544 dbname=postgres"
    pg_ctl = " ".join((*one_server.AS_POSTGRES, f"{OWN_POSTGRES}/bin/pg_ctl -D {data}"))
    with one_server.machines("n1") as (n1,):
        succeed(n1, f"{pg_ctl} init -o -N; {pg_ctl} start -l {data}.log"
                    " -o '-p 5544 -c work_mem=5MB -c wal_level=minimal -c max_wal_senders=0'")
        files = succeed(n1, f"md5sum {data}/*.conf*")
        succeed(n1, f"{ALONE} {data}")
        assert sql(n1, "SHOW work_mem; SHOW wal_level", there) == "5MB\nreplica"
        assert ":5544" in succeed(n1, "cat /etc/pgbaton/haproxy.cfg")
        succeed(n1, UNDO, "y\n")
        assert sql(n1, "SHOW work_mem; SHOW wal_level", there) == "5MB\nminimal"
        assert succeed(n1, f"md5sum {data}/*.conf*") == files

        succeed(n1, f"{ALONE} {data}")
        restart_with(n1, "-p wal_level=logical")
        sql(n1, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')", there)
        succeed(n1, UNDO, "y\n")
        assert sql(n1, "SHOW work_mem; SHOW wal_level", there) == "5MB\nlogical"


def test_a_server_that_is_given_back_starts_with_what_it_has_got_since():
    with shop() as (n1,):
        succeed(n1, ALONE)
        restart_with(
            n1, "-p wal_level=logical -p max_replication_slots=20 -p max_prepared_transactions=3")
        sql(n1, """SELECT pg_create_logical_replication_slot('s' || i, 'pgoutput')
                   FROM generate_series(1, 11) i;
                   SELECT pg_replication_origin_create('o' || i),
                       pg_replication_origin_advance('o' || i, '1/1') FROM generate_series(1, 13) i;
                   ALTER SYSTEM SET lock_timeout = '77s';
                   BEGIN; INSERT INTO orders VALUES (42); PREPARE TRANSACTION 'open'""")
        said = succeed(n1, UNDO, "y\n")
        assert "require wal_level = logical" in said and "has set lock_timeout" in said, said
        assert "has set wal_level" not in said
        assert sql(n1, """COMMIT PREPARED 'open'; TABLE orders; SHOW work_mem;
                          SELECT count(*) FROM pg_replication_slots""") == "42\n9MB\n12"
        assert "77s" in succeed(n1, f"cat {DATA}/conf.of-pgbaton/postgresql.auto.conf")


def test_the_server_runs_on_until_its_daemon_could_speak_with_all_others():
    def await_words(words):
        assert any(words in line for line in itertools.islice(setup.stdout, 8))
        assert sql(n1, STARTED) == started

    rule = "dport 2222 prohibit"
    start = "systemctl enable --now pgbaton"
    with shop("n2", "n3") as machines:
        n1, n2, n3 = machines
        started = sql(n1, STARTED)
        setup, code = begin(n1, f"{SETUP} --ttl 10", "y\n")
        succeed(n2, JOIN, code)
        wait_for(lambda: "no connection to peer" in (n2.log() or ""), "daemon on n2")
        succeed(n2, f"systemctl stop pgbaton; PATRONI_RAFT_PASSWORD=of-an-earlier-try-4711 {start}")
        succeed(n3, f"ip rule add {rule}; {JOIN}", code)
        await_words("n2 has another program or cluster")
        succeed(n2, f"systemctl stop pgbaton; {start}")
        await_words("n3 cannot reach port 2222 on this machine")
        succeed(n3, f"ip rule del {rule}")
        assert "accepts writes again" in finish(setup)


def test_after_a_purge_the_server_starts_and_takes_writes():
    with one_server.machines("n1") as (n1,):
        succeed(n1, manual.here("pgbatonctl setup n1=10.0.0.1 --tls"))
        one_server.wait_for_role([n1], "Leader")
        succeed(n1, "systemctl stop pgbaton; sh -s purge",
                next(ROOT.glob("debian/*postrm")).read_text())
        way_out = [line.replace("/15/", f"/{OWN_MAJOR}/")
                   for line in manual.lines(manual.section("install", "Remove pgbaton"))]
        succeed(n1, " ".join((*one_server.AS_POSTGRES, "sh -e")),
                "\n".join((f"cd /var/lib/postgresql/{OWN_MAJOR}/ha", *way_out)))
        assert sql(n1, "CREATE TABLE t (); SHOW ssl", "postgres") == "on"


def test_a_copy_from_the_backups_has_no_password_of_the_roles_that_setup_made():
    with shop("s1") as (n1, s1):
        succeed(n1, f"{ALONE} --ttl 10 --backup /srv/backup")
        one_server.wait_for_a_backup(n1)
        n1.cut_power()
        succeed(s1, "install -d -o postgres /var/lib/fast")
        said = succeed(s1, manual.here("pgbatonctl setup s1=10.0.0.2 --tls --from-backup"
                                       " /srv/backup --copy --stanza ha --cluster staging"))
        for role in ("pgbaton", "pgbaton_replicator"):
            assert f"The role {role} of the old cluster has no password" in said
        one_server.wait_for_role([s1], "Leader")
        assert sql(s1, "SELECT count(*), count(rolpassword) FROM pg_authid"
                       " WHERE rolname ~ 'pgbaton'") == "2|0"
