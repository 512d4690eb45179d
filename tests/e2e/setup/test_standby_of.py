"""`invite-cluster` and `setup --standby-of`, by the lines of docs/standby-cluster.md."""

import json
import signal

import pytest
import yaml

import manual
import one_server
from empty_machine import SETTINGS, wait_until_whole
from from_server_helpers import OF_THE_CLUSTER, shop
from host import OWN_MAJOR
from lab import PASSWORD, POSTGRES_PROGRAMS, BareLab, dsn
from net import SUBNET
from one_server import CONTENT, begin, finish, line_of, refuse, sql, succeed
from standby_cluster_helpers import SITE_B, follow, join, start_other_site
from waiting import wait_for

pytestmark = pytest.mark.rotates

INVITE = line_of("standby-cluster", "invite-cluster b")
SETUP = line_of("standby-cluster", "--standby-of")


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

        assert "specify a different name" in refuse(a1, INVITE.replace(" b ", " ha "))
        with one_server.writing(a1.net, manual.here("host=10.0.0.50")) as first:
            invitation, code = begin(a1, INVITE)
            check = f"{SETUP} --check"
            assert "code" in refuse(b1, check, "aaaa-aaaa-aaaa-aaaa\n")
            assert "--cluster b" in refuse(b1, f"{check} --cluster c", code)
            other = f"--postgresql {int(OWN_MAJOR) + 2}"
            assert f"PostgreSQL {OWN_MAJOR}" in refuse(b1, f"{check} {other}", code)
            assert "b4" in refuse(b1, manual.here(f"{check} b4=10.0.0.9"), code)
            succeed(b1, f"mount -t tmpfs none /usr/share/postgresql/{OWN_MAJOR}/extension")
            assert "hstore" in refuse(b1, check, code)
            succeed(b1, f"umount /usr/share/postgresql/{OWN_MAJOR}/extension; {check}", code)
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


def test_an_invitation_hides_no_line_by_which_nodes_log_in_without_a_password():
    def lines_of(machine):
        return yaml.safe_load(succeed(machine, "pgbatonctl show-config"))["postgresql"]["pg_hba"]

    with one_server.machines("a1", "b1", "c1") as (a1, b1, c1):
        succeed(a1, manual.here("pgbatonctl setup a1=10.0.0.1 --ttl 10"))
        one_server.wait_for_role([a1], "Leader")
        own = ["local all all peer", manual.here("host replication replicator 10.0.0.0/30 trust")]
        succeed(a1, f"pgbatonctl edit-config --force -s 'postgresql.pg_hba={json.dumps(own)}'")
        sql(a1, "ALTER ROLE replicator PASSWORD NULL", "postgres")
        invitation, code = begin(a1, manual.here("pgbatonctl invite-cluster b b1=10.0.0.2"))
        succeed(b1, manual.here("pgbatonctl setup --cluster b b1=10.0.0.2 --standby-of 10.0.0.1"),
                code)
        finish(invitation)
        for_a, for_b = (manual.here(f"hostssl all postgres 10.0.0.{i}/32 scram-sha-256")
                        for i in "12")
        assert lines_of(a1) == [for_b, *own]
        one_server.wait_for_role([b1], "Standby Leader")
        assert lines_of(b1) == [for_a, for_b, *own]

        demote = manual.here("pgbatonctl demote-cluster --host 10.0.0.2")
        assert "No replication slot will retain WAL" in refuse(a1, demote, "n\n")
        said = refuse(a1, f"{demote} --primary-slot-name cluster_a", "n\n")
        assert "cancel it with `promote-cluster`" in said and "No replication slot" not in said

        settings = a1.settings()
        settings["postgresql"]["pg_hba"] = own
        settings["tls"]["verify"] = False
        (a1.root / SETTINGS).write_text(yaml.safe_dump(settings))
        invite = manual.here("pgbatonctl invite-cluster c c1=10.0.0.3")
        [for_c] = [line for line in refuse(a1, invite).splitlines() if line.startswith("host")]
        settings["postgresql"]["pg_hba"] = [for_c, *own]
        (a1.root / SETTINGS).write_text(yaml.safe_dump(settings))
        invitation, code = begin(a1, invite)
        succeed(c1, manual.here("pgbatonctl setup --cluster c c1=10.0.0.3 --standby-of 10.0.0.1"
                                " --pgbouncer"), code)
        finish(invitation)
        assert c1.settings()["bootstrap"]["dcs"]["postgresql"]["pg_hba"] == [
            for_a.replace("hostssl", "host"), for_c, *own]
        ini = (c1.root / SETTINGS).with_name("pgbouncer.ini").read_text()
        assert "\nserver_tls_sslmode = prefer\n" in ini

        del settings["postgresql"]["authentication"]["replication"]["password"]
        (a1.root / SETTINGS).write_text(yaml.safe_dump(settings))
        said = refuse(a1, manual.here("pgbatonctl invite-cluster c c=10.0.0.9"))
        assert "your own pg_hba rules" in said
        assert lines_of(a1) == [for_b, *own]


ROLES = ("app", "guest", "intern")


def admitted(lab, name):
    target = dsn(lab.node(name).address)
    return [role for role in ROLES if lab.try_sql(f"{target} user={role}", "SELECT 1")]


@pytest.mark.bare("the second site must have no pg_hba in its configuration")
def test_a_site_from_files_by_hand_rejects_the_roles_that_its_source_rejects():
    theirs = ["host all intern all reject", "local all all trust",
              "host all guest,postgres all md5", "host replication all all md5"]
    ours = ["host all guest all reject", "host replication replicator samenet md5",
            f"host all all {SUBNET}0/24 md5"]
    with BareLab(names=["a1"], outsiders=SITE_B) as lab:
        lab.node("a1").change_settings({
            "bootstrap": {"pg_hba": None},
            "postgresql": {"pg_hba": theirs, "pg_ident": ["jobs root app"]}})
        join(lab, SITE_B, {
            "bootstrap": {"pg_hba": ours, "dcs": {"standby_cluster": follow(lab, ["a1"])}},
            "postgresql": {"pg_hba": None}})
        lab.start()
        lab.wait_until_healthy()
        for role in ROLES:
            lab.sql("a1", f"CREATE ROLE {role} LOGIN PASSWORD '{PASSWORD}'")
        assert admitted(lab, "a1") == ["guest"]
        start_other_site(lab)
        for name, node in lab.nodes.items():
            assert lab.wait_for(lambda at=name: admitted(lab, at), "a login") == ["app"]
            assert "jobs root app" in (node.data / "pg_ident.conf").read_text()
        assert any(f'"{ours[-1]}" in bootstrap.pg_hba also allows' in node.log.read_text()
                   for node in lab.nodes.values())


@pytest.mark.bare("the cluster must have no pg_hba in its configuration")
def test_a_bootstrap_method_keeps_the_rejects_of_the_data_that_it_brings():
    with BareLab(names=["n1"]) as lab:
        node = lab.node("n1")
        script = node.dir / "restore.sh"
        script.write_text(f"{POSTGRES_PROGRAMS}/initdb --no-sync -U postgres {node.data} &&\n"
                          f"echo host all intern all reject >>{node.data}/pg_hba.conf\n")
        node.change_settings({"bootstrap": {"method": "own", "own": {"command": f"sh {script}"}}})
        lab.start()
        lab.wait_until_healthy()
        for role in ROLES:
            lab.sql("n1", f"CREATE ROLE {role} LOGIN PASSWORD '{PASSWORD}'")
        assert admitted(lab, "n1") == ["app", "guest"]
