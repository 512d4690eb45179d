"""What keeps clients out, now or after a failover, is named by `list`, `check` and the metrics."""

import contextlib
import re
import subprocess

import psycopg2
import pytest

import pooler
from lab import (BUILD, POSTGRES_PORT, POSTGRES_PROGRAMS, REST_PORT, BareLab, dsn, files_below,
                 own_by_postgres)

pytestmark = pytest.mark.rotates

VIP = "10.77.0.50"
DCS = {"port_probe_interval": 2,
       "postgresql": {"parameters": {"max_connections": 25, "log_connections": "on"}}}
WAL = "SELECT pg_logical_emit_message(false, 'x', repeat('x', 1000000)) FROM generate_series(1, %s)"
NEW_FINDINGS = "vip|connect to|pg_hba|refused|PgBouncer|locks|is inactive|callback|cannot write"


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_address():
    with BareLab(dcs=DCS, volumes={"postgres": 400}) as lab:
        for node in lab.nodes.values():
            node.change_settings({"vip": [f"{VIP}/24"]})
        lab.start()
        lab.wait_until_healthy()
        lab.sql(None, "CREATE ROLE app LOGIN PASSWORD 'app'")
        yield lab


def cluster(lab):
    return lab.rest(lab.wait_for_primary(), "/cluster")[1]


def entry(lab, name):
    return next(each for each in cluster(lab)["members"] if each["name"] == name)


def expect(lab, name, words, level):
    """Waits for the problem. Then all views have to say the same."""
    lab.wait_for(lambda: words in entry(lab, name).get("problem", ""), words)
    assert cluster(lab)["verdict"]["level"] == level
    lab.wait_for(lambda: words in lab.ctl("list").stdout, "list")
    said = lab.ctl("check", "-q", check=False).stdout
    # It has always been stricter with a certificate.
    line = "wrong +certificate" if "certificate of" in words else f"{level} +member"
    assert re.search(rf"^{line} +{name} .*{re.escape(words)}", said, re.M), said
    return entry(lab, name)["problem"]


def expect_well(lab):
    lab.wait_for(lambda: cluster(lab)["verdict"] == {"level": "ok"}, "that all is well")


def log_in(lab, name):
    return lab.connect(f"host={lab.nodes[name].address} user=app password=app dbname=postgres")


def restart(lab, name, settings):
    lab.stop_daemon(name)
    lab.nodes[name].change_settings(settings)
    lab.start(name)
    lab.wait_until_healthy()


@contextlib.contextmanager
def closed(lab, name, port):
    """As most firewalls do it: connections that are open go on."""
    rule = ["INPUT", "-i", "eth0", "-p", "tcp", "--syn", "--dport", str(port), "!", "-s",
            lab.net.addresses["client"], "-j", "DROP"]
    assert lab.net.popen(name, ["iptables", "-w", "-A", *rule]).wait() == 0
    yield
    lab.net.heal()


def test_connections_that_are_used_up(lab):
    primary = lab.primary()
    with contextlib.ExitStack() as sessions:
        def is_named():
            with contextlib.suppress(psycopg2.OperationalError):
                for _ in range(25):
                    sessions.callback(log_in(lab, primary).close)
            return "are refused" in entry(lab, primary).get("problem", "")

        lab.wait_for(is_named, "a problem")
        said = expect(lab, primary, "new clients are refused", "wrong")
        assert 'the role "app" uses the most' in said
        assert lab.status(primary, "/primary") == 200
    expect_well(lab)


def test_a_firewall_before_the_primary(lab):
    primary = lab.primary()
    with closed(lab, primary, POSTGRES_PORT):
        said = expect(lab, primary, "no other node can connect to port", "wrong")
        assert not re.search(r"repair|\bfix\b", said), said
    expect_well(lab)
    # The knocks have started no process, not even with log_connections.
    replica = lab.nodes[lab.replicas()[0]]
    logs = "".join(path.read_text() for path in files_below(replica.dir, "*.log"))
    assert "connection received" in logs
    assert logs.count(f"connection received: host={lab.nodes[primary].address}") <= 1


def test_a_forgotten_slot_on_a_small_disk(lab):
    primary = lab.primary()
    lab.patch_config({"slots": {"forgotten": {"type": "physical"}}})
    made = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'forgotten'"
    lab.wait_for(lambda: lab.sql(primary, made), "the slot")
    lab.sql(primary, WAL, 45)
    expect(lab, primary, 'slot "forgotten" is inactive', "warning")
    lab.patch_config({"slots": None})
    expect_well(lab)


def test_a_replica_without_the_vip_or_the_right_to_set_it(lab):
    primary = lab.primary()
    flawed = lab.wait_for(lambda: cluster(lab)["forecast"]["successor"], "a successor")
    node = lab.nodes[flawed]
    assert [each.get("vip") for each in cluster(lab)["members"] if "vip" in each] == [VIP]
    restart(lab, flawed, {"vip": None})
    expect(lab, flawed, f"it has no vip, but {primary} has vip {VIP}", "warning")

    command, node.command = node.command, ("setpriv", "--bounding-set=-net_admin", *node.command)
    restart(lab, flawed, {"vip": [f"{VIP}/24"]})
    node.command = command
    expect(lab, flawed, "the service may not set addresses", "warning")
    lab.wait_until_replicated()
    lab.ctl("switchover", "--leader", primary, "--force")
    assert lab.wait_for_another_primary(primary) != flawed
    lab.wait_for(lambda: entry(lab, lab.wait_for_primary()).get("vip") == VIP, "the address")
    restart(lab, flawed, {})
    expect_well(lab)


def test_routine_raises_no_alarm(lab):
    expect_well(lab)
    for arguments in (("switchover", "--force"), ("restart", "demo", "--force")):
        command = [str(BUILD / "pgbatonctl"), "-c", str(lab.nodes["n1"].settings_file), *arguments]
        with lab.net.popen("client", command, stdout=subprocess.DEVNULL) as process:
            def is_done(process=process):
                for name in lab.nodes:
                    for member in lab.rest(name, "/cluster")[1]["members"]:
                        assert not re.search(NEW_FINDINGS, member.get("problem", "")), member
                return process.poll() is not None and lab.is_healthy()

            lab.wait_for(is_done, arguments[0])
            assert process.returncode == 0


def test_a_line_that_only_the_primary_has_in_pg_hba_conf(lab):
    primary, replica = lab.primary(), lab.replicas()[0]
    file = lab.nodes[primary].data / "pg_hba.conf"
    before = file.read_text()
    file.write_text(before + "host all app 192.0.2.0/24 scram-sha-256\n")
    lab.sql(primary, "SELECT pg_reload_conf()")
    expect(lab, replica, "(1 here, 2 there)", "warning")
    # The forecast says so only when the other replica has been found to lack the line too.
    lab.wait_for(lambda: "But clients may then be refused" in lab.ctl("list").stdout, "it")
    file.write_text(before)
    lab.sql(primary, "SELECT pg_reload_conf()")
    expect_well(lab)


def test_limits_locks_and_read_only(lab):
    primary = lab.primary()
    lab.sql(primary, "ALTER ROLE app CONNECTION LIMIT 2; CREATE TABLE busy ()")
    with contextlib.closing(log_in(lab, primary)), contextlib.closing(log_in(lab, primary)):
        expect(lab, primary, 'role "app" are refused', "warning")
    lab.sql(primary, "ALTER ROLE app CONNECTION LIMIT -1")

    with contextlib.closing(lab.connect(primary)) as holder:
        holder.cursor().execute("BEGIN; LOCK busy")
        reader = [str(POSTGRES_PROGRAMS / "psql"), dsn(lab.nodes[primary].address), "-cTABLE busy"]
        with lab.running("client", reader, stdout=subprocess.DEVNULL):
            expect(lab, primary, f"the session with pid {holder.get_backend_pid()}", "warning")

    lab.patch_config({"postgresql": {"parameters": {"default_transaction_read_only": "on"}}})
    expect(lab, primary, "clients cannot write", "wrong")
    lab.patch_config({"postgresql": {"parameters": {"default_transaction_read_only": None}}})
    expect_well(lab)


def test_a_closed_rest_port_a_dead_pgbouncer_and_a_failing_callback(lab):
    replica = lab.replicas()[0]
    with closed(lab, replica, REST_PORT):
        expect(lab, replica, "no longer connect to its REST API", "warning")

    restart(lab, replica, {"postgresql": {"callbacks": {"on_start": "false"}}})
    expect(lab, replica, "callback on_start failed with exit status 1", "warning")
    node = lab.nodes[replica]
    with pooler.pgbouncer(lab, replica, node.home, f"[databases]\n* = host={node.address}"):
        restart(lab, replica, {"postgresql": {"callbacks": None},
                               "pgbouncer": {"hosts": [str(node.home)]}})
        expect_well(lab)
        console = ["-h", node.home, "-p", pooler.PORT, "-U", "pgbouncer", "pgbouncer"]
        lab.run_program(replica, "psql", *console, "-cPAUSE")
        client = [str(POSTGRES_PROGRAMS / "psql"), dsn(node.address, pooler.PORT), "-cSELECT"]
        with lab.running("client", client, stdout=subprocess.DEVNULL):
            lab.wait_for(
                lambda: "PgBouncer is paused" in lab.ctl("check", check=False, on=replica).stdout,
                "the pause")
        assert "problem" not in entry(lab, replica)
    expect(lab, replica, "its PgBouncer is not listening", "warning")
    restart(lab, replica, {"pgbouncer": None})
    expect_well(lab)


@pytest.mark.bare("the server must have no certificate")
def test_a_missing_certificate_is_named_before_the_next_start(lab):
    replica = lab.replicas()[0]
    lab.sql(replica, "ALTER SYSTEM SET ssl = on")
    lab.sql(replica, "SELECT pg_reload_conf()")
    expect(lab, replica, 'ssl is on, but ssl_cert_file "server.crt" does not exist', "warning")
    lab.sql(replica, "ALTER SYSTEM RESET ssl")
    lab.sql(replica, "SELECT pg_reload_conf()")
    expect_well(lab)


def test_an_expired_certificate(lab):
    replica = lab.replicas()[0]
    home = lab.nodes[replica].home
    subprocess.run("openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key"
                   " -subj /CN=db -out request && openssl x509 -req -in request -key key -days 0"
                   " -out crt", shell=True, cwd=home, check=True, capture_output=True)
    own_by_postgres(home / "key")
    tls = {"ssl": "on", "ssl_cert_file": str(home / "crt"), "ssl_key_file": str(home / "key")}
    restart(lab, replica, {"postgresql": {"parameters": tls}})
    expect(lab, replica, "certificate of its PostgreSQL has expired", "warning")
    restart(lab, replica, {"postgresql": {"parameters": dict.fromkeys(tls)}})
    expect_well(lab)


def test_check_names_what_may_be_meant(lab):
    primary = lab.primary()
    lab.sql(primary, "CREATE DATABASE shop")
    lab.sql(primary, "ALTER ROLE app VALID UNTIL '2001-01-01';"
                     "ALTER DATABASE shop CONNECTION LIMIT 0;"
                     "ALTER DATABASE shop SET default_transaction_read_only = on")
    said = lab.ctl("check", check=False, on=primary).stdout
    for words in ('"shop" does not accept client connections',
                  '"shop" has default_transaction_read_only',
                  '"app" has expired'):
        assert words in said
