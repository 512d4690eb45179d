"""What clients see with the settings of docs/clients.md, which these tests read from that page."""

import concurrent.futures
import contextlib
import io
import pathlib
import subprocess

import psycopg2
import pytest

import manual
import net
import pooler
from lab import PASSWORD, PATIENCE, READ_PORT, USER, WRITE_PORT, dsn, own_by_postgres

pytestmark = pytest.mark.rotates

IS_BARE = True

# A busy machine must not decide how a suspension ends.
DCS = {"retry_timeout": 300}

WHERE = "SELECT host(inet_server_addr())"
SLEEPERS = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
JDBC_DRIVER = pathlib.Path("/usr/share/java/postgresql.jar")

LIBPQ, JDBC, KERNEL = (
    " ".join(block.replace("10.0.0.", net.SUBNET).replace(" = ", "=").split())
    for block in manual.blocks(manual.page("clients"), "text"))
DIRECT = f"{LIBPQ} user={USER} password={PASSWORD} dbname=postgres"
POOLED = dsn("127.0.0.1", pooler.PORT)


@pytest.fixture(name="aside")
def run_aside():
    """Calls a function in another thread. A call that hangs ends with the lab."""
    pool = concurrent.futures.ThreadPoolExecutor(max_workers=8)
    yield pool.submit
    pool.shutdown(wait=False)


def ask(session, query):
    with session.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchone()[0]


def assert_broken(call):
    assert isinstance(call.exception(PATIENCE), psycopg2.DatabaseError)


def proxied(lab, port=WRITE_PORT):
    return dsn(lab.net.addresses["client"], port)


def isolate(lab, primary):
    """Clients still reach it."""
    for peer in set(lab.nodes) - {primary}:
        lab.net.cut(primary, peer)


def wait_until_suspended(lab, name):
    lab.wait_for(lambda: lab.rest(name, "/patroni")[1]["state"] == "suspended", "a suspension")


@pytest.fixture(name="kernel")
def set_kernel(lab):
    """The client has the page's settings of the kernel, for this test only."""
    sysctl = ("ip", "netns", "exec", lab.net.prefix + "client", "sysctl")
    before = net.run(*sysctl, *(setting.split("=")[0] for setting in KERNEL.split()))
    net.run(*sysctl, "-w", *KERNEL.split())
    yield
    net.run(*sysctl, "-w", *before.replace(" = ", "=").split())


@contextlib.contextmanager
def pgbouncer(lab):
    """On the client, before the present primary, with the page's settings for TCP."""
    [ini] = manual.blocks(manual.page("pgbouncer"), "ini")
    tcp = "".join(line for line in ini.splitlines(keepends=True) if line.startswith("tcp_"))
    folder = lab.dir / "pooler"
    folder.mkdir(exist_ok=True)
    own_by_postgres(folder)
    databases = f"[databases]\n* = host={lab.nodes[lab.primary()].address}"
    with pooler.pgbouncer(lab, "client", folder, databases, tcp):
        yield


def test_sessions_through_haproxy_outlive_a_suspension_and_new_ones_wait(lab, aside):
    primary, replicas = lab.primary(), lab.replicas()
    with lab.haproxy():
        writer, reader = lab.connect(proxied(lab)), lab.connect(proxied(lab, READ_PORT))
        lab.net.cut(*replicas)
        isolate(lab, primary)
        wait_until_suspended(lab, primary)
        lab.wait_while(lambda: lab.primary() is None, 1, "no primary, so that HAProxy notices")
        newcomer = aside(lab.connect, proxied(lab), patience=int(PATIENCE))
        lab.wait_while(lambda: not newcomer.done(), 1, "a new connection that waits")
        # Its links come back first, so that no other node takes over.
        net.run("ip", "netns", "exec", lab.net.prefix + primary, "iptables", "-w", "-F")
        for session in (writer, newcomer.result(PATIENCE)):
            assert ask(session, WHERE) == lab.nodes[primary].address
        assert ask(reader, "SELECT pg_is_in_recovery()")


def test_haproxy_keeps_sessions_while_it_reaches_no_node(lab):
    with lab.haproxy():
        session = lab.connect(proxied(lab))
        lab.net.cut("client")
        lab.wait_while(lambda: lab.try_sql(proxied(lab), WHERE) is None, 2, "no new session")
        lab.net.heal()
        assert ask(session, "SELECT true")


def test_haproxy_leaves_a_frozen_primary_for_its_successor_and_libpq_waits(lab, aside):
    old = lab.primary()
    with lab.haproxy():
        through, direct = lab.connect(proxied(lab)), lab.connect(DIRECT)
        isolate(lab, old)
        wait_until_suspended(lab, old)
        closed, waiting = aside(ask, through, WHERE), aside(ask, direct, WHERE)
        new = [(lab.nodes[lab.wait_for_another_primary(old)].address,)]
        assert_broken(closed)
        lab.wait_for(lambda: lab.try_sql(proxied(lab), WHERE) == new, "the new primary")
        assert lab.sql(DIRECT, WHERE) == new
        lab.wait_while(lambda: not waiting.done(), 2, "keepalives that are answered")
        lab.net.heal()
        assert_broken(waiting)


def test_dsn_gives_the_string_of_the_manual(lab):
    printed = lab.ctl("dsn", "--all").stdout.split()
    assert sorted(printed) == sorted([*LIBPQ.split(), "port=5432,5432,5432"])
    login = f"user={USER} password={PASSWORD} dbname=postgres"
    assert lab.sql(" ".join([*printed, login]), WHERE) == [(lab.nodes[lab.primary()].address,)]


def test_a_large_copy_may_wait_for_a_lock(lab, kernel, aside):
    lab.sql(lab.primary(), "CREATE UNLOGGED TABLE copied (line text)")
    # The server has begun the COPY, and stops reading at its first row.
    lab.sql(lab.primary(), """
        CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';
        CREATE TRIGGER wait BEFORE INSERT ON copied FOR EACH ROW EXECUTE FUNCTION wait()""")

    def copy(target):
        with contextlib.closing(lab.connect(target)) as session:
            session.cursor().copy_from(io.StringIO(("x" * 9999 + "\n") * 3000), "copied")

    with pgbouncer(lab), contextlib.closing(lab.connect(lab.primary())) as holder:
        ask(holder, "SELECT pg_advisory_lock(1)")
        copies = [aside(copy, target) for target in (DIRECT, POOLED)]
        harmed = aside(copy, f"{DIRECT} tcp_user_timeout=1000")
        lab.wait_for(lambda: ask(holder, "SELECT count(*) >= 2 FROM pg_locks WHERE NOT granted"),
                     "copies that wait")
        # That is longer than the kernel tries to reach a lost node.
        lab.wait_while(lambda: not any(one.done() for one in copies), 15, "copies that live")
        assert_broken(harmed)
        ask(holder, "SELECT pg_advisory_unlock(1)")
        for one in copies:
            one.result(PATIENCE)


def test_libpq_and_pgbouncer_notice_a_lost_node(lab, kernel, aside):
    old = lab.primary()
    with pgbouncer(lab):
        calls = [aside(ask, lab.connect(to), "SELECT pg_sleep(999)") for to in (DIRECT, POOLED)]
        lab.wait_for(lambda: lab.sql(old, SLEEPERS) == [(2,)], "sessions that await an answer")
        senders = [lab.connect(to) for to in (DIRECT, POOLED)]
        assert all(ask(session, WHERE) for session in senders)
        lab.net.link_down(old)
        for call in calls + [aside(ask, session, WHERE) for session in senders]:
            assert_broken(call)
    assert lab.sql(DIRECT, WHERE) == [(lab.nodes[lab.wait_for_another_primary(old)].address,)]


def test_jdbc_notices_a_lost_node_and_finds_the_next_primary(lab, kernel, aside):
    assert JDBC_DRIVER.exists(), "install the packages of packages/jdbc.txt, as `make e2e` does"
    command = ["java", "-cp", str(JDBC_DRIVER), str(pathlib.Path(__file__).with_name("Ask.java")),
               JDBC, USER, PASSWORD]

    def send(program, query):
        print(query, file=program.stdin, flush=True)
        return aside(lambda: program.stdout.readline().strip())

    with contextlib.ExitStack() as stack:
        programs = [lab.net.popen("client", command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  text=True) for _ in range(2)]
        for program in programs:
            stack.callback(program.wait)
            stack.callback(program.kill)
            assert send(program, WHERE).result(PATIENCE) in (n.address for n in lab.nodes.values())
        old = lab.wait_for_primary()
        waiter, sender = programs
        awaited = send(waiter, "SELECT pg_sleep(999)")
        lab.wait_for(lambda: lab.sql(old, SLEEPERS) == [(1,)], "a session that awaits an answer")
        lab.net.link_down(old)
        sent = send(sender, WHERE)
        assert (awaited.result(PATIENCE), sent.result(PATIENCE)) == ("error", "error")
        new = lab.nodes[lab.wait_for_another_primary(old)].address
        assert [send(program, WHERE).result(PATIENCE) for program in programs] == [new, new]


def test_haproxy_gives_up_a_lost_primary_without_a_successor(lab, aside):
    with lab.haproxy():
        call = aside(ask, lab.connect(proxied(lab)), "SELECT pg_sleep(999)")
        lab.wait_for(lambda: lab.sql(None, SLEEPERS) == [(1,)], "a session that awaits an answer")
        lab.net.cut("client")
        assert_broken(call)


def test_with_a_retry_timeout_of_0_no_client_waits_at_an_isolated_primary(lab, aside):
    lab.patch_config({"retry_timeout": 0})
    old = lab.primary()
    lab.wait_for(lambda: lab.rest(old, "/config")[1]["retry_timeout"] == 0, "the setting")
    call = aside(ask, lab.connect(DIRECT), "SELECT pg_sleep(999)")
    isolate(lab, old)
    assert_broken(call)
    lab.recover()
    lab.patch_config(DCS)
