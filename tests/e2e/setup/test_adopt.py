"""After `adopt` a cluster does what it did under a real Patroni, or nothing has been touched."""

import shutil

import pytest
import yaml

import layouts
from empty_machine import read_code
from lab import PATIENCE, POSTGRES_PROGRAMS
from machines import PATRONI_FILE, SETTINGS, Machines

if not shutil.which("patroni") or not POSTGRES_PROGRAMS.is_relative_to("/usr/lib/postgresql"):
    pytest.skip("this needs Debian's Patroni and PostgreSQL", allow_module_level=True)

PGPASS = "/var/lib/postgresql/.pgpass"
NO_PASSWORDS = {"superuser": {"password": None}, "replication": {"password": None}}


def finish(process, code=""):
    said, _ = process.communicate(f"{code}\n", PATIENCE)
    print(said)  # pytest shows it after a failure.
    return process.returncode, said


def votes(machine):
    return machine.run("pgbatonctl", "member", "list")


def postmasters(lab):
    return {name: lab.sql(name, "SELECT pg_postmaster_start_time()") for name in lab.nodes}


def diverge_and_fail_over(lab):
    """The old primary has a row that no other node gets. Returns its name."""
    old = lab.primary()
    lab.sql(old, "CREATE TABLE t AS SELECT 1 AS n")
    lab.wait_until_replicated()
    senders = [pid for pid, in lab.sql(old, "SELECT pid FROM pg_stat_replication")]
    lab[old].run("kill", "-STOP", *senders)
    lab.sql(old, "INSERT INTO t VALUES (2)")
    lab.net.kill_all(old)
    lab.wait_for_another_primary(old)
    lab[old].start_pgbaton()
    lab.wait_until_healthy()
    assert lab.sql(old, "SELECT n FROM t") == [(1,)]
    return old


def test_two_nodes_get_a_witness_and_keep_what_their_files_do_not_say():
    """The login of the API is in variables, and the passwords are in ~/.pgpass."""
    with Machines(("n1", "n2"), outsiders=("w",)) as lab:
        for name in lab.nodes:
            login = lab[name].settings["restapi"].pop("authentication")
            lab[name].variables = {
                "PATRONI_RESTAPI_USERNAME": login["username"],
                "PATRONI_RESTAPI_PASSWORD": login["password"],
                "WALG_PLACE": "/srv/shared",
            }
            lab[name].change({"postgresql": {"pgpass": PGPASS, "authentication": NO_PASSWORDS}})
            lab[name].change({"bootstrap": {"dcs": {"ttl": 20}, "post_bootstrap": (
                "psql -h /run/postgresql -c \"ALTER ROLE postgres PASSWORD 'super';"
                " CREATE ROLE replicator PASSWORD 'repl'\"")}})
            lab[name].change({"postgresql": {"use_unix_socket": True},
                              "restapi": {"connect_address": f"{name}.example:8008"}})
            hosts = lab[name].root / "hosts"  # As Debian's installer writes it.
            hosts.write_text(hosts.read_text().replace(f"{lab[name].address} ", "127.0.1.1 "))
            lab[name].shell(
                f"umask 077; printf '*:*:*:%s\\n' postgres:super replicator:repl >{PGPASS}")
        lab.start_patroni()
        before = postmasters(lab)
        adopt = ("pgbatonctl", "adopt", "--take-over")
        witness = ("--witness", "w=w.example")

        assert "Add --witness NAME=ADDRESS" in lab["n1"].run(*adopt, status=1)
        lab["n1"].shell(f"mv {PGPASS} {PGPASS}.away")
        said = lab["n1"].run(*adopt, *witness, status=1)
        assert "would not be able to replicate from n2" in said and "no password supplied" in said
        assert not lab["n1"].path(SETTINGS).exists() and "pause" not in lab.rest("n1", "/config")[1]
        lab["n1"].shell(f"mv {PGPASS}.away {PGPASS}")

        first = lab["n1"].popen(*adopt, *witness)
        code = read_code(first)
        assert finish(lab["w"].popen("pgbatonctl", "join", "n1.example"), code)[0] == 0
        assert finish(lab["n2"].popen("pgbatonctl", "adopt", "--from", "n1.example"), code)[0] == 0
        status, said = finish(first)
        assert status == 0 and "PostgreSQL was not restarted" in said
        lab.wait_until_healthy()
        assert postmasters(lab) == before
        assert lab.rest("n1", "/config")[1]["ttl"] == 20
        assert "bootstrap.dcs.ttl" not in (lab["n1"].root / "pgbaton.log").read_text()
        lab.wait_for(lambda: "3 of 3 voters" in votes(lab["n1"]), "vote of the witness")

        # Only a server that the daemon has started shows what the daemon gives it.
        lab["n2"].run("pgbatonctl", "reinit", "n2", "--force", "--wait")
        lab.wait_for(lambda: lab.members()["n2"]["state"] == "streaming", "n2 in the view of n1")
        lab["n2"].run("pgbatonctl", "switchover", "--force")
        lab.wait_until_healthy()
        lab.sql("n2", "COPY (SELECT 1) TO PROGRAM 'cat >$WALG_PLACE/seen'")
        assert (lab.dir / "shared/seen").exists()
        assert "replicator:repl" in lab["n1"].path(PGPASS).read_text()

        lab.net.kill_all("n1")
        lab.wait_for(lambda: "2 of 3 voters" in votes(lab["n2"]), "loss")
        assert lab.primary() == "n2"


@pytest.mark.rotates
def test_a_diverged_primary_is_copied_if_the_superuser_may_not_come_over_the_network():
    with Machines() as lab:
        for name in lab.nodes:
            layouts.Debian().configure(lab[name])
        lab.start_patroni()
        assert all("a former primary on this node is cloned again" in said
                   for said in lab.adopt().values())
        lab["n1"].run("pgbatonctl", "edit-config", "-s", "ttl=6", "--force")
        old = diverge_and_fail_over(lab)
        assert "pg_rewind cannot log in" in (lab[old].root / "pgbaton.log").read_text()


@pytest.mark.rotates
def test_a_standby_cluster_goes_on_following_the_other_site():
    with Machines(outsiders=("far",)) as lab:
        far = lab["far"]
        far.shell(f"""
            PATH={POSTGRES_PROGRAMS}:$PATH; export PGDATA=/srv/data
            initdb --no-sync --data-checksums
            printf 'host %s all all md5\\n' all replication >>$PGDATA/pg_hba.conf
            pg_ctl start -l /srv/log -o '-h 0.0.0.0'
            psql -h /run/postgresql -c "CREATE ROLE tester LOGIN SUPERUSER PASSWORD 'tester';
                CREATE ROLE replicator LOGIN REPLICATION PASSWORD 'repl';
                ALTER ROLE postgres PASSWORD 'super'; CREATE TABLE t (n int)" """)
        for name in lab.nodes:
            lab[name].change({"bootstrap": {"dcs": {"standby_cluster": {"host": far.address}}},
                              "postgresql": {"basebackup": {"checkpoint": "fast"}}})

        def leader():
            return next((n for n in lab.nodes if lab.status(n, "/standby-leader") == 200), None)

        def states():
            return [member["state"] for member in lab.rest("n1", "/cluster")[1]["members"]]

        def follow(number):
            far.shell(f"psql -h /run/postgresql -c 'DELETE FROM t;INSERT INTO t VALUES ({number})'")
            for name in lab.nodes:
                lab.wait_for(lambda n=name: lab.try_sql(n, "TABLE t") == [(number,)], "row")

        url = f"http://{lab.net.addresses['client']}:2379"
        lab.etcd = lab.net.popen(
            "client", ["etcd", f"--data-dir={lab.dir}/etcd", f"--listen-client-urls={url}",
                       f"--advertise-client-urls={url}", "--log-level=error"])
        for name in lab.nodes:
            lab[name].start_patroni()
        follow(1)
        lab.wait_for(lambda: leader() and states() == ["running"] * 3, "three members")
        before, first = postmasters(lab), leader()
        said = lab.together(first, "adopt", "--take-over", PATRONI_FILE)
        assert "has taken over" in said[first] and leader()
        follow(2)
        assert postmasters(lab) == before


@pytest.mark.rotates
def test_patroni_goes_on_if_it_cannot_be_stopped():
    with Machines(("n1",)) as lab:
        lab["n1"].settings["postgresql"]["callbacks"] = {"on_start": "sudo ip address"}
        lab.start_patroni()
        adopt = ("pgbatonctl", "adopt", "--take-over", PATRONI_FILE)
        assert "on_start uses sudo" in lab["n1"].run(*adopt, status=1)
        (lab["n1"].root / "patroni.pid").unlink()  # Its service is another one than it seems.
        said = lab["n1"].run(*adopt, "--force", status=1)
        assert "is still running" in said and "Patroni continues as before" in said
        lab.wait_for(lambda: "pause" not in lab.rest("n1", "/config")[1], "end of the pause")
        settings = yaml.safe_load(lab["n1"].path(SETTINGS).read_text())
        assert settings["bootstrap"]["dcs"]["ttl"] == lab.rest("n1", "/config")[1]["ttl"]

        # The data are Patroni's, and stay.
        said = lab["n1"].run("pgbatonctl", "setup", "--undo", "--force")
        assert "No PostgreSQL data directory" in said
        assert not lab["n1"].path(SETTINGS).exists() and lab.primary() == "n1"
