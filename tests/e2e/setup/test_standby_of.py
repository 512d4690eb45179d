"""`invite-cluster` and `setup --standby-of`, by the lines of docs/standby-cluster.md."""

import signal

import pytest

import manual
import one_server
from empty_machine import wait_for, wait_until_whole
from lab import BareLab
from one_server import CONTENT, begin, finish, line_of, refuse, sql, succeed
from test_from_server import OF_THE_CLUSTER, shop
from test_standby_cluster import SITE_B, follow, join, start_other_site

INVITE = line_of("standby-cluster", "invite-cluster")
SETUP = line_of("standby-cluster", "--standby-of")


@pytest.mark.long
def test_a_second_site_follows_and_takes_over():
    with shop("n2", "n3", "b1", "b2", "b3") as (a1, a2, a3, *site):
        b1 = site[0]
        setup, code = begin(a1, line_of("from-server", "--from-server") + " --tls-name db.example",
                            "y\n")
        for machine in (a2, a3):
            succeed(machine, line_of("from-server", "join"), code)
        finish(setup)
        wait_until_whole([a1, a2, a3])
        content, parameters = sql(a1, CONTENT), one_server.parameters(a1)
        authority = a1.root / "ca.crt"
        authority.write_text(succeed(a1, "pgbatonctl tls authority"))

        assert "a name of its own" in refuse(a1, INVITE.replace(" b ", " ha "))
        with one_server.writing(a1.net, manual.here("host=10.0.0.50")) as first:
            invitation, code = begin(a1, INVITE)
            check = f"{SETUP} --check"
            assert "code" in refuse(b1, check, "aaaa-aaaa-aaaa-aaaa\n")
            assert "--cluster b" in refuse(b1, f"{check} --cluster c", code)
            assert "PostgreSQL 15" in refuse(b1, f"{check} --postgresql 17", code)
            assert "b4" in refuse(b1, manual.here(f"{check} b4=10.0.0.9"), code)
            succeed(b1, "mount -t tmpfs none /usr/share/postgresql/15/extension")
            assert "hstore" in refuse(b1, check, code)
            succeed(b1, f"umount /usr/share/postgresql/15/extension; {check}", code)
            assert succeed(b1, "find /etc /var/lib -name '*pgbaton*' -o -name fast") == ""
            assert "cluster_b" not in succeed(a1, "pgbatonctl show-config")

            setup, _ = begin(b1, SETUP, code)
            finish(invitation)
            setup.send_signal(signal.SIGINT)
            setup.communicate(timeout=one_server.PATIENCE)
            b1.cut_power()
            b1.boot()
            one_server.shipped.prepare_machine(b1)
            setup, code = begin(b1, SETUP)
            for machine in site[1:]:
                succeed(machine, line_of("standby-cluster", "join"), code)
            finish(setup)
            leader = one_server.wait_for_role(site, "Standby Leader")
            one_server.wait_for_an_order(leader)
        assert "broken" not in first
        assert "verify-full" in sql(leader, "SHOW primary_conninfo")
        assert "cluster_b" in sql(a1, "SELECT slot_name FROM pg_replication_slots WHERE active")

        succeed(a1, line_of("standby-cluster", "demote-cluster"), "y\n")
        succeed(b1, line_of("standby-cluster", "promote-cluster"), "y\n")
        old, *others = wait_until_whole(site)
        follower = one_server.wait_for_role([a1, a2, a3], "Standby Leader")
        assert "verify-full" in sql(follower, "SHOW primary_conninfo")
        one_server.wait_for_a_backup(old)
        target = f"host=db.example hostaddr=10.0.0.51 sslmode=verify-full sslrootcert={authority}"
        with one_server.writing(a1.net, manual.here(target)) as second:
            one_server.wait_for_an_order(old)
            old.net.cut(old.name)
            old.cut_power()
            primary = one_server.wait_for_role(others, "Leader")
            one_server.wait_for_an_order(primary)
        assert {*first, *second} - {"broken"} <= one_server.orders(primary)
        wait_for(lambda: one_server.orders(a2) == one_server.orders(primary), "rows on site A")
        assert sql(primary, CONTENT) == content
        assert not one_server.differences(parameters, primary) - OF_THE_CLUSTER
        assert "--stanza=b " in sql(primary, "SHOW archive_command")
        one_server.check_a_restore(primary)


@pytest.mark.bare("the second site must have no pg_hba in its configuration")
def test_a_site_from_files_by_hand_gets_the_lines_of_its_source_after_its_own():
    theirs = ["local all all trust", "host all all all md5", "host replication all all md5"]
    with BareLab(names=["a1"], outsiders=SITE_B) as lab:
        lab.node("a1").change_settings({
            "bootstrap": {"pg_hba": None},
            "postgresql": {"pg_hba": theirs, "pg_ident": ["jobs root app"]}})
        join(lab, SITE_B, {
            "bootstrap": {"pg_hba": ["host shop guest all reject"],
                          "dcs": {"standby_cluster": follow(lab, ["a1"])}},
            "postgresql": {"pg_hba": None}})
        lab.start()
        lab.wait_until_healthy()
        start_other_site(lab)
        for node in lab.nodes.values():
            lines = (node.data / "pg_hba.conf").read_text().splitlines()
            assert [line for line in lines if line[:1] not in "#"] == [
                "host shop guest all reject", *theirs]
            assert "jobs root app" in (node.data / "pg_ident.conf").read_text()
