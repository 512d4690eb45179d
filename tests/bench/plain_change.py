"""A change of primary in plain PostgreSQL, by a manager that decides nothing and waits for nothing.

Three servers on loopback have TLS, SCRAM, checksums and quorum commits, and the primary has the
sessions of a pool. They have no archive, and the old primary does not return.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import select
import shutil
import signal
import tempfile
import threading
import time
import types
from collections.abc import Iterator
from typing import Any

import psycopg2

import breakdown
import floor
import lab
import pools
import systems
from pools import Result
from waiting import wait_for

PORTS = (25441, 25442, 25443)
STATEMENT = f"INSERT INTO orders SELECT now() FROM pg_sleep({pools.LOADS['ordinary']})"
RULES = """\
local all all trust
host all postgres 127.0.0.1/32 trust
host all,replication app 127.0.0.1/32 scram-sha-256
host replication postgres 127.0.0.1/32 trust
"""


def dsn(server: Any) -> str:
    """A WAL receiver may not look for a certificate in the home of the user who runs this."""
    return (f"host=127.0.0.1 port={server.port} dbname=postgres user=app password={pools.PASSWORD}"
            " sslmode=require sslcert=/nonexistent application_name=standby")


def follow(session: Any, primary: Any) -> None:
    session.execute("ALTER SYSTEM SET primary_conninfo = %s", [dsn(primary)])
    session.execute("SELECT pg_reload_conf()")


@contextlib.contextmanager
def session_of(server: Any) -> Iterator[Any]:
    with contextlib.closing(server.connect()) as connection:
        yield connection.cursor()


def make_template(root: pathlib.Path) -> pathlib.Path:
    """The data directory of a server that is shut down."""
    server = floor.Server(root / "template", PORTS[0])
    try:
        floor.make_primary(server)
        server.sql(f"CREATE ROLE app LOGIN REPLICATION PASSWORD '{pools.PASSWORD}'")
        server.sql("CREATE TABLE orders (at timestamptz); GRANT INSERT ON orders TO app")
        server.sql("SELECT pg_switch_wal()")  # A replica fetches the last segment from its start.
    finally:
        stop(server)
    tls = systems.make_certificate(types.SimpleNamespace(name="plain", dir=root))
    settings = {**tls, "synchronous_standby_names": "ANY 1 (standby)", "log_timezone": "UTC"}
    with (server.directory / "postgresql.conf").open("a") as file:
        file.writelines(f"{name} = '{value}'\n" for name, value in settings.items())
    (server.directory / "pg_hba.conf").write_text(RULES)
    return pathlib.Path(server.directory)


@contextlib.contextmanager
def three_servers(template: pathlib.Path) -> Iterator[list[Any]]:
    """The first is the primary, and the others stream from it."""
    servers = [floor.Server(template.with_name(str(port)), port) for port in PORTS]
    try:
        for server in servers:
            lab.net.run("cp", "-a", str(template), str(server.directory))
            if server is not servers[0]:
                (server.directory / "standby.signal").touch()
        lab.net.run("sync", "--file-system", str(template))
        for server in servers:
            server.start()
        for server in servers[1:]:
            server.wait_until("SELECT pg_is_in_recovery()", lab.PATIENCE)
            with session_of(server) as session:
                follow(session, servers[0])
        servers[0].wait_until(f"SELECT ({systems.STREAMING}) = 2", lab.PATIENCE)
        yield servers
    finally:
        for server in servers:
            if server.process is not None and server.process.poll() is None:
                server.kill()
            shutil.rmtree(server.directory, ignore_errors=True)
            server.log.unlink(missing_ok=True)


def work(session: Any, number: int, commits: list[float], done: threading.Event) -> None:
    """As a session of pool_psycopg.py, until the server ends it."""
    with contextlib.closing(session), contextlib.suppress(psycopg2.Error):
        while not done.wait((number / pools.SESSIONS * pools.PERIOD - time.monotonic())
                            % pools.PERIOD):
            session.cursor().execute(STATEMENT)
            session.commit()
            commits.append(time.monotonic())


def crash(server: Any) -> None:
    """Returns when no process of it is left."""
    pids = [server.process.pid, *server.children()]
    handles = [os.pidfd_open(pid) for pid in pids]
    for handle in handles:
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(handle, signal.SIGKILL)
    for handle in handles:
        assert select.select([handle], [], [], lab.PATIENCE)[0], "PostgreSQL does not end"
        os.close(handle)
    server.process.wait()


def stop(server: Any) -> None:
    server.process.send_signal(signal.SIGINT)
    server.wait_until_gone()


def ask(session: Any, query: str) -> Any:
    session.execute(query)
    return session.fetchone()[0]


def change(servers: list[Any], sessions: list[Any], fault: str) -> float:
    """Returns when the old primary was gone. `sessions` are open at the two replicas."""
    (crash if fault == "crash" else stop)(servers[0])
    gone = time.monotonic()
    received = [ask(session, "SELECT pg_last_wal_receive_lsn() - '0/0'") for session in sessions]
    best = received.index(max(received))
    new, at_new, at_third = servers[1 + best], sessions[best], sessions[1 - best]
    (new.directory / "promote").touch()
    new.process.send_signal(signal.SIGUSR1)
    wait_for(lambda: not ask(at_new, "SELECT pg_is_in_recovery()"), "the promotion",
             poll_seconds=0.001)
    follow(at_third, new)
    with contextlib.closing(psycopg2.connect(dsn(new))) as client:
        client.cursor().execute("INSERT INTO orders VALUES (now())")
        client.commit()
    return gone


def measure_once(template: pathlib.Path, fault: str) -> Result:
    """With the keys of an application's run that the tables of a change need."""
    commits: list[float] = []
    done = threading.Event()
    with contextlib.ExitStack() as undo:
        threads = undo.enter_context(concurrent.futures.ThreadPoolExecutor(pools.SESSIONS))
        servers = undo.enter_context(three_servers(template))
        undo.callback(done.set)
        sessions = [undo.enter_context(session_of(server)) for server in servers[1:]]
        for number in range(pools.SESSIONS):
            threads.submit(work, psycopg2.connect(dsn(servers[0])), number, commits, done)
        time.sleep(pools.WINDOW)
        servers[0].sql("CHECKPOINT")
        logs = breakdown.Logs(files=[server.log for server in servers])
        begun, wall = time.monotonic(), time.time()
        gone = change(servers, sessions, fault)
        first = time.monotonic()
        steps = {name: milliseconds / 1000 for name, milliseconds
                 in logs.steps(wall, (first - begun) * 1000).items()}
    return {
        "gap": first - max(commits),
        "steps": steps | ({"death seen": gone - begun} if fault == "crash" else {}),
        "moments": {pools.LAST_COMMIT: max(commits) - begun, pools.FIRST_COMMIT: first - begun},
    }


def measure(faults: list[str], runs: int) -> dict[str, list[Result]]:
    root = pathlib.Path(tempfile.mkdtemp(prefix="pgbaton-floor-", dir="/tmp"))
    lab.own_by_postgres(root)
    try:
        template = make_template(root)
        return {fault: [measure_once(template, fault) for _ in range(runs)] for fault in faults}
    finally:
        shutil.rmtree(root)
