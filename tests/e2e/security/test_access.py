"""Who gets in, and what those who do not, or may only log in, can do to the cluster: nothing."""

import contextlib
import os
import pathlib
import pwd
import signal
import subprocess
import sys

import pytest

from access_helpers import MAJOR
from lab import (
    PASSWORD, POSTGRES_PORT, POSTGRES_PROGRAMS, ROOT, USER, BareLab, clean_environment,
    own_by_postgres)

IS_BARE = True

# Past the traps, as the daemon's own sessions are.
UNTRAPPED = " ".join(
    f"-c {setting}"
    for setting in (
        "search_path=", "role=none", "local_preload_libraries=", "statement_timeout=0",
        "lock_timeout=0", "exit_on_error=off", "default_transaction_read_only=off",
        "default_transaction_isolation=read\\\\ committed",
        "idle_in_transaction_session_timeout=0",
        "synchronous_commit=local",
    ) + ("idle_session_timeout=0",) * (MAJOR >= 14)
)


def connect(lab, name, user=USER, password=PASSWORD):
    address = lab.nodes[name].address
    # Only a superuser may switch them off.
    options = UNTRAPPED + " -c event_triggers=off" * (user == USER and MAJOR >= 17)
    return lab.connect(
        f"host={address} user={user} password={password} dbname=postgres options='{options}'"
    )


def execute(connection, query):
    with connection.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchall() if cursor.description else []


def refusal(lab, name, system_user, host):
    """Why somebody on the node is no superuser of its PostgreSQL without a password; "" if he is."""
    psql = [POSTGRES_PROGRAMS / "psql", "-X", "-w", "-h", host, "-U", USER, "-c", "SELECT 1"]
    with lab.net.inside(name):
        done = subprocess.run(
            psql, user=system_user, env=clean_environment() | {"HOME": "/nonexistent"}, cwd="/",
            capture_output=True, text=True
        )
    assert (done.returncode == 0) == (done.stderr == ""), done.stderr
    return done.stderr


def test_a_user_of_the_machine_is_no_superuser_of_the_database(lab):
    for name, node in lab.nodes.items():
        assert "no password supplied" in refusal(lab, name, "nobody", "127.0.0.1")
        assert "Peer authentication failed" in refusal(lab, name, "nobody", node.home)
        assert refusal(lab, name, "postgres", node.home) == ""


def test_postgresql_has_all_groups_of_its_user(lab):
    user = pwd.getpwnam("postgres")
    for node in lab.nodes.values():
        status = pathlib.Path(f"/proc/{node.postmaster()}/status").read_text()
        groups = next(line for line in status.splitlines() if line.startswith("Groups:"))
        assert {int(group) for group in groups.split()[1:]} == set(
            os.getgrouplist(user.pw_name, user.pw_gid)
        )


def test_settings_with_which_postgresql_would_not_start_are_not_decided(lab):
    name = lab.primary()
    before = lab.rest(name, "/config")
    change = {"postgresql": {"pg_hba": ["loca all all trust"], "parameters": {"ssl": "on"}}}
    status, answer = lab.rest(name, "/config", "PATCH", change)
    assert status == 400
    assert "postgresql.pg_hba, line 1: invalid connection type" in str(answer)
    has_no_certificate = "postgresql.parameters.ssl: PostgreSQL says: could not load server certif"
    assert (has_no_certificate in str(answer)) == (lab.tls is None)
    assert lab.rest(name, "/config") == before


@pytest.mark.parametrize(
    ("file", "line", "told"),
    [
        ("pg_hba.conf", "loca all all trust", 'invalid connection type "loca"'),
        ("postgresql.base.conf", "work_men = 64MB", "work_men: unrecognized"),
    ],
)
def test_a_typo_in_a_file_refuses_a_restart_of_the_primary(lab, file, line, told):
    with lab.undisturbed() as name:
        path = lab.nodes[name].data / file
        text = path.read_text()
        path.write_text(text + line + "\n")
        number = text.count("\n") + 1
        status, answer = lab.rest(name, "/restart", "POST", {})
        if file == "pg_hba.conf":
            lab.sql(name, "SELECT pg_reload_conf()")
            lab.wait_for(lambda: f"{file}:{number}: " in lab.ctl("list").stdout, "the line in list")
        path.write_text(text)
    assert status == 503
    assert f"PostgreSQL would not start again: {file}, line {number}: {told}" in answer


def test_a_library_that_is_gone_refuses_a_restart_of_a_replica(lab):
    """A restart of the cluster begins with the replicas, and commits may wait for them."""
    name = lab.replicas()[0]
    before = lab.nodes[name].postmaster()
    lab.sql(name, "ALTER SYSTEM SET shared_preload_libraries = 'gone'")
    status, answer = lab.rest(name, "/restart", "POST", {})
    lab.sql(name, "ALTER SYSTEM RESET shared_preload_libraries")
    assert (status, lab.nodes[name].postmaster()) == (503, before)
    assert 'PostgreSQL would not start again: could not access file "gone"' in answer
    assert lab.rest(name, "/restart", "POST", {})[0] == 200


def test_a_replica_can_be_restarted_when_its_files_have_their_owner_again(lab):
    name = lab.replicas()[0]
    data = lab.nodes[name].data
    os.chown(data / "pg_hba.conf", 0, 0)
    os.chown(data, 0, 0)
    data.chmod(0o755)  # So that PostgreSQL runs on.
    assert lab.rest(name, "/restart", "POST", {})[0] == 503
    for path in (data, data / "pg_hba.conf"):
        own_by_postgres(path)
    data.chmod(0o700)
    lab.wait_for(lambda: lab.rest(name, "/restart", "POST", {})[0] == 200, "its restart")


def test_a_pg_hba_that_postgresql_cannot_read_refuses_a_restart_of_the_primary(lab):
    """Somebody has edited it as root, or removed it."""
    with lab.undisturbed() as name:
        path = lab.nodes[name].data / "pg_hba.conf"
        os.chown(path, 0, 0)
        answers = [lab.rest(name, "/restart", "POST", {})]
        path.rename(path.with_suffix(".away"))
        answers.append(lab.rest(name, "/restart", "POST", {}))
        path.with_suffix(".away").rename(path)
        own_by_postgres(path)
    for status, answer in answers:
        assert status == 503
        assert "PostgreSQL would not start again: could not open" in answer


def test_prepared_transactions_refuse_a_restart_that_has_no_room_for_them(lab):
    def set_room(value):
        lab.patch_config({"postgresql": {"parameters": {"max_prepared_transactions": value}}})

    set_room(1)
    lab.wait_until_applied()
    lab.ctl("restart", "demo", "--force")
    lab.wait_until_healthy()
    with lab.undisturbed() as name:
        lab.sql(name, "BEGIN; PREPARE TRANSACTION 'kept'")
        set_room(None)
        status, answer = lab.rest(name, "/restart", "POST", {})
        lab.sql(name, "ROLLBACK PREPARED 'kept'")
    assert status == 503
    assert "there are 1 prepared transactions, and max_prepared_transactions is 0" in answer


def test_lines_that_let_no_replica_in_are_not_decided(lab):
    """PostgreSQL takes them: "all" does not mean replication."""
    lines = ["local all all peer", "host all all 0.0.0.0/0 scram-sha-256"]
    status, answer = lab.rest(lab.primary(), "/config", "PATCH", {"postgresql": {"pg_hba": lines}})
    assert status == 400
    for name, node in lab.nodes.items():
        assert f'no rule allows "{name}" to replicate from {node.address}; add "host repl' in answer


def test_a_daemon_that_pg_hba_keeps_from_the_socket_logs_in_by_tcp(lab):
    lines = ["host replication replicator all scram-sha-256", "host all all all scram-sha-256"]
    lab.patch_config({"postgresql": {"pg_hba": lines}})
    for name, node in lab.nodes.items():
        lab.wait_for(
            lambda: "no pg_hba.conf entry" in refusal(lab, name, "postgres", node.home),
            f"the new lines on {name}",
        )
        lab.kill_daemon(name)
        lab.start(name)
        lab.wait_until_healthy()
    # And where the socket and TCP are both refused, the primary stays the primary.
    primary, epoch = lab.primary(), lab.epoch()
    lab.patch_config({"postgresql": {"pg_hba": ["host all all 127.0.0.1/32 reject", *lines]}})
    lab.wait_for(
        lambda: "rejects" in refusal(lab, primary, "postgres", "127.0.0.1"), "the refusal"
    )
    lab.kill_daemon(primary)
    lab.start(primary)
    lab.wait_for(
        lambda: refusal(lab, primary, "postgres", lab.nodes[primary].home) == "", "a way in"
    )
    lab.wait_until_healthy()
    assert (lab.primary(), lab.epoch()) == (primary, epoch)
    lab.patch_config({"postgresql": {"pg_hba": ["local all all peer", *lines]}})
    for name, node in lab.nodes.items():
        lab.wait_for(
            lambda: refusal(lab, name, "postgres", node.home) == "", f"the old lines on {name}"
        )
    lab.wait_for(lambda: lab.state(primary)["postgresql"]["answers"], "the session of its daemon")


def test_a_superuser_without_login_is_told_before_the_primary_restarts(lab):
    """The daemons have their sessions, and would get no other one."""
    with lab.undisturbed() as name:
        lab.sql(name, "CREATE ROLE other SUPERUSER LOGIN PASSWORD 'other'")
        with contextlib.closing(connect(lab, name, "other", "other")) as other:
            execute(other, f"ALTER ROLE {USER} NOLOGIN")
            try:
                status, answer = lab.rest(name, "/restart", "POST", {})
                execute(other, "SELECT pg_reload_conf()")
                told = f"{name}: the daemon could not log in again"
                lab.wait_for(lambda: told in lab.ctl("list").stdout, "a warning")
                answers = [answer, lab.rest(name, "/restart", "POST", {})[1]]
            finally:
                execute(other, f"ALTER ROLE {USER} LOGIN")
        lab.sql(name, "DROP ROLE other")
    assert status == 503
    assert (f'the daemon needs a superuser "{USER}" with LOGIN' in answers[0]
            or "is not permitted to log in" in answers[0])  # Its session was new.
    assert "could not log in again" in answers[1]


def test_an_expired_password_of_the_replicas_is_told_while_they_stream(lab):
    def change(until):
        lab.sql(name, f"ALTER ROLE replicator VALID UNTIL '{until}'")
        lab.sql(name, "SELECT pg_reload_conf()")

    def is_told():
        return 'the password of "replicator" has expired' in lab.ctl("list").stdout

    with lab.undisturbed() as name:
        change("2020-01-01")
        lab.wait_for(is_told, "a warning")
        change("infinity")
        lab.wait_for(lambda: not is_told(), "its end")


# Asks whoever connects for the password in clear text, and writes down what it gets.
IMPOSTOR = """
import socket, struct, sys
server = socket.create_server(("::", int(sys.argv[1])), family=socket.AF_INET6, dualstack_ipv6=True)
while True:
    client = server.accept()[0]
    client.settimeout(2)
    try:
        while True:
            length, code = struct.unpack("!II", client.recv(8, socket.MSG_WAITALL))
            if code not in (80877103, 80877104):
                break
            client.sendall(b"N")
        client.recv(length - 8, socket.MSG_WAITALL)
        client.sendall(struct.pack("!cII", b"R", 8, 3))
        print("got", client.recv(1000), flush=True)
    except (OSError, struct.error) as error:
        print("nothing:", error, flush=True)
    client.close()
"""


def test_who_listens_in_place_of_postgresql_gets_no_password(lab):
    name = lab.replicas()[0]
    lab.kill_node(name)
    heard = lab.dir / "impostor"
    with open(heard, "w") as out, lab.running(
        name, [sys.executable, "-c", IMPOSTOR, str(POSTGRES_PORT)], stdout=out
    ):
        lab.start(name)
        # It cannot start: its port is taken. That is tried again and again.
        lab.wait_for(
            lambda: lab.nodes[name].log.read_text().count("Address already in use") > 4,
            "some starts in vain",
        )
        lab.wait_for(
            lambda: "Address already in use; stop the program that uses port 5432"
            in lab.members()[name].get("problem", ""),
            "the reason and what helps",
        )
    assert PASSWORD not in heard.read_text()
    # After so many starts in vain, the daemon restarts it once more. That would hit the next test.
    lab.wait_for(
        lambda: 'action="start as standby" done'
        in lab.nodes[name].log.read_text().rpartition("Address already in use")[2]
        .partition("a restart restores its logging settings")[2],
        "the restart with its usual logging",
    )
    lab.wait_until_healthy()


@pytest.fixture
def trapped(lab):
    """The maintenance database, where the daemons' sessions are, belongs to a hostile tenant."""
    primary = lab.primary()
    with contextlib.closing(lab.connect(primary)) as connection:
        if not execute(connection, "SELECT FROM pg_roles WHERE rolname = 'tenant'"):
            execute(connection, (ROOT / "tests/lib/traps.sql").read_text())
    return lab


def caught(lab):
    """Lines in the logs that tell of a trap that somebody fell into."""
    return [
        line
        for node in lab.nodes.values()
        for line in node.log.read_text(errors="replace").splitlines()
        if "TRAP" in line and "ERROR" in line
    ]


LOCKED = """
    SELECT pg_catalog.count(*) FROM pg_catalog.pg_lock_status()
    WHERE mode OPERATOR(pg_catalog.=) 'AccessExclusiveLock'
    AND relation OPERATOR(pg_catalog.=) 'pg_catalog.pg_settings'::pg_catalog.regclass
"""


def test_a_tenant_neither_becomes_superuser_nor_stops_a_failover(trapped):
    lab = trapped
    old = lab.primary()
    tenant = connect(lab, old, "tenant", "secret")
    tenant.autocommit = False
    execute(tenant, "LOCK TABLE pg_catalog.pg_settings")
    # The commit takes the lock along to the standbys.
    with contextlib.closing(connect(lab, old)) as connection:
        execute(connection, "CREATE ROLE later")
    for name in lab.nodes:
        with contextlib.closing(connect(lab, name)) as connection:
            lab.wait_for(lambda: execute(connection, LOCKED) == [(1,)], f"the lock on {name}")
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    with contextlib.closing(connect(lab, new)) as connection:
        assert execute(connection, "SELECT pg_catalog.pg_is_in_recovery()") == [(False,)]
    lab.start(old)
    lab.wait_until_healthy()
    lab.ctl("switchover", "--force")
    lab.wait_for_another_primary(new)
    lab.wait_until_healthy()
    assert not caught(lab)


@pytest.mark.rotates
@pytest.mark.parametrize("new_daemon", [False, True])
def test_a_standby_that_was_killed_for_a_session_lets_clients_in_when_it_is_promoted(new_daemon):
    parameters = {"max_standby_streaming_delay": -1, "work_mem": "5MB"}
    with BareLab(dcs={"postgresql": {"parameters": parameters}}) as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        lab.sql(old, "CREATE TABLE rows (id int)")
        lab.wait_until_replicated(replayed=True)
        readers = [lab.connect(name) for name in lab.replicas()]
        for reader in readers:
            execute(reader, "BEGIN; TABLE rows")
            os.kill(reader.get_backend_pid(), signal.SIGSTOP)  # As if it computed for hours.
        lab.sql(old, "TRUNCATE rows")
        lab.wait_until_replicated()
        lab.kill_node(old)
        if new_daemon:
            closed = lab.wait_for(lambda: [
                name for name, node in lab.nodes.items() if name != old and node.postmaster()
                and "lets no clients in" in (node.data / "postgresql.conf").read_text()], "it")[0]
            lab.kill_daemon(closed)
            lab.start(closed)
        new = lab.wait_for_another_primary(old)
        assert "clients cannot log in here" in lab.node(new).log.read_text()
        assert not any('"work_mem" removed' in node.log.read_text() for node in lab.nodes.values())
        lab.sql(new, "INSERT INTO rows VALUES (1)")


def test_a_password_in_the_environment_of_the_daemon_does_not_keep_replicas_out():
    with BareLab(names=("n1", "n2")) as lab:
        lab.environment = {"PGPASSWORD": PASSWORD}
        lab.start()
        lab.wait_until_healthy()
