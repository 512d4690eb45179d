"""Who gets in, and who gets a password: at a second site, in a copy, and at a member's address."""

import contextlib
import shlex
import socket
import ssl
import struct
import subprocess

import pytest

import shipped
from empty_machine import read_code
from lab import PASSWORD, PATIENCE, POSTGRES_PORT, dsn
from net import SUBNET
from one_server import PSQL, refuse, succeed
from quick_start import QuickStartLab, finish
from repository import skip_unless_it_knows_postgresql

ODD = "o'd \\ $(x)"
ROLES = ("app", "intern", "guest", "temp", ODD)
COPY = "/var/lib/postgresql/copy"
SSL_REQUEST = struct.pack("!II", 8, 80877103)


class PlainLab(QuickStartLab):
    """The quick start without --tls."""

    def _invite_all(self, command):
        return super()._invite_all([word for word in command if word != "--tls"])


@pytest.fixture(name="lab", scope="module")
def cluster_of_a_plain_setup():
    skip_unless_it_knows_postgresql()
    with PlainLab(outsiders=["b1"]) as lab:
        lab.set_up()
        for role in ROLES:
            lab.sql(None, f"""CREATE ROLE "{role}" LOGIN PASSWORD '{PASSWORD}'""")
        yield lab


def admitted(machine, host, port=POSTGRES_PORT):
    target = f"host={host} port={port} dbname=postgres password={PASSWORD}"
    return {role for role in ROLES
            if machine.run(*PSQL, "-d", target, "-U", role, "-c", "")[0] == 0}


def ban(role):
    return f"pgbatonctl admit --force --reject --role {shlex.quote(role)}"


def test_a_copy_from_before_a_ban_rejects_the_role(lab):
    machine = lab.node(lab.wait_for_primary()).machine
    lab.wait_for(lab.repository.backups, "the first backup")
    [(position,)] = lab.sql(None, "SELECT pg_current_wal_insert_lsn()::text")
    lab.sql(None, "CREATE TABLE later ()")
    succeed(machine, ban("intern"))
    succeed(machine, f"pgbatonctl restore --to {position} --into {COPY}")
    assert admitted(machine, "127.0.0.1", 15432) == set(ROLES) - {"intern"}
    succeed(machine, f"kill -QUIT $(head -1 {COPY}/postmaster.pid)")

    for words in (f"--role app {SUBNET}0/24", "--remove samenet"):
        succeed(machine, f"pgbatonctl admit --force {words}")
    lab.wait_for(lambda: admitted(machine, lab.node(lab.wait_for_primary()).address) == {"app"},
                 "the allow-list")
    succeed(machine, f"pgbatonctl restore --to {position} --into {COPY}2")
    assert admitted(machine, "127.0.0.1", 15432) == {"app"}
    succeed(machine, f"kill -QUIT $(head -1 {COPY}2/postmaster.pid)")
    succeed(machine, "pgbatonctl admit --force --role all samenet")

    spare = lab.node("b1").machine
    succeed(spare, f"pgbatonctl restore --to {position} --into {COPY} --stanza demo"
                   f" --repository {shipped.BACKUP}")
    assert admitted(spare, "127.0.0.1", 15432) == set()
    succeed(spare, f"{PSQL[0]} -h {COPY} -p 15432 -U postgres -c ''")
    succeed(spare, f"kill -QUIT $(head -1 {COPY}/postmaster.pid)")
    succeed(machine, f"{ban('intern')} --remove")


def test_a_ban_reaches_the_other_site_or_the_command_fails(lab):
    def wait_until_admitted(names, roles):
        for node in map(lab.node, names):
            lab.wait_for(lambda at=node: admitted(at.machine, at.address) == roles, node.name)

    def wait_until_it_streams():
        query = "SELECT 1 FROM pg_stat_replication WHERE client_addr = %s AND replay_lsn > '0/0'"
        lab.wait_for(lambda: lab.sql(None, query, far.address), "the other site")

    def stop_other_site():
        far.daemon.terminate()
        assert far.daemon.wait(timeout=PATIENCE) == 0

    near, far = lab.node(lab.replicas()[0]), lab.node("b1")
    invitation = near.machine.popen("pgbatonctl", "invite-cluster", "b", f"b1={far.address}")
    setup = far.machine.popen("pgbatonctl", "setup", "--cluster", "b", f"b1={far.address}",
                              "--standby-of", near.address)
    setup.stdin.write(f"{read_code(invitation)}\n")
    setup.stdin.flush()
    finish(invitation)
    lab.wait_for(far.settings_file.exists, "the settings of the other site")
    lab.start("b1")
    finish(setup)
    wait_until_it_streams()
    everywhere = [*lab.nodes, "b1"]
    with lab.probe() as probe, contextlib.closing(lab.connect(dsn(far.address))) as session:
        wait_until_admitted(["b1"], set(ROLES))
        succeed(near.machine, ban(ODD))
        succeed(far.machine, ban("intern"))
        succeed(near.machine, f"{ban('app')} --check")
        wait_until_admitted(everywhere, {"app", "guest", "temp"})

        succeed(far.machine, f"{ban('temp')} --this-site")
        wait_until_admitted(["b1"], {"app", "guest"})
        assert "temp" not in succeed(near.machine, "pgbatonctl show-config")
        session.cursor().execute("SELECT 1")

        stop_other_site()
        assert "--this-site" in refuse(near.machine, ban("guest"))
        wait_until_admitted(lab.nodes, {"app", "temp"})
        lab.start("b1")
        wait_until_it_streams()
        succeed(near.machine, ban("guest"))
        wait_until_admitted(["b1"], {"app"})

        succeed(near.machine, f"{ban('app')} samenet")
        assert f"host all app {SUBNET}0/24 reject" in succeed(far.machine, "pgbatonctl show-config")
    probe.assert_unbroken()
    stop_other_site()


def ask_for_a_password(listener, context):
    """Plays a server with a certificate of its own for one login. Returns what it was sent."""
    received = b""
    with contextlib.suppress(ssl.SSLError, ConnectionError), listener.accept()[0] as plain:
        plain.settimeout(PATIENCE)
        assert plain.recv(len(SSL_REQUEST)) == SSL_REQUEST
        plain.sendall(b"S")
        with context.wrap_socket(plain, server_side=True) as secure:
            received += secure.recv(4096)
            secure.sendall(b"R" + struct.pack("!II", 8, 3))
            received += secure.recv(4096)
    return received


def test_another_server_at_the_address_of_a_lost_primary_gets_no_login(lab):
    pem = lab.dir / "stranger.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=db", "-keyout", pem,
                    "-out", pem], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    primary, other = lab.wait_for_primary(), lab.replicas()[0]
    with lab.probe() as probe:
        lab.kill_node(other)  # Without a majority, the last node keeps calling the old primary.
        lab.kill_node(primary)
    with lab.net.inside(primary):
        listener = socket.create_server((lab.node(primary).address, POSTGRES_PORT))
    with listener:
        listener.settimeout(PATIENCE)
        assert [ask_for_a_password(listener, context) for _ in range(2)] == [b"", b""]
    lab.start(other)
    lab.wait_for_another_primary(primary)
    lab.start(primary)
    lab.wait_until_healthy()
    lab.assert_nothing_lost(probe)
