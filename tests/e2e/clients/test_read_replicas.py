"""docs/read-replicas.md and docs/extensions.md, on the shipped cluster."""

import contextlib
import re

import psycopg2
import pytest

import manual
from lab import PASSWORD, READ_PORT, USER, dsn

pytestmark = pytest.mark.rotates

PAGE = manual.page("read-replicas")
WHERE = "SELECT host(inet_server_addr())"


def words_of(page, part):
    """The arguments of the page's command, for the lab's cluster."""
    line = next(line for line in manual.lines(manual.page(page)) if part in line)
    return line.replace(" ha ", " demo ").split()[2:]


def balancer(lab):
    return dsn(lab.net.addresses["client"], READ_PORT)


def reached(lab, target):
    """The nodes of six sessions that are open together; None if one of them fails."""
    names = {node.address: name for name, node in lab.nodes.items()}
    found = set()
    with contextlib.suppress(psycopg2.OperationalError), contextlib.ExitStack() as undo:
        for _ in range(6):
            cursor = undo.enter_context(contextlib.closing(lab.connect(target))).cursor()
            cursor.execute(WHERE)
            found.add(names[cursor.fetchone()[0]])
        return found
    return None


def expect(lab, target, names):
    lab.wait_for(lambda: reached(lab, target) == set(names), f"sessions on {names}")


def set_tag(lab, name, value):
    lab.node(name).change_settings({"tags": {"noloadbalance": value}})
    lab.ctl("reload", "demo", name, "--force")


def test_haproxy_spreads_reads_and_follows_a_switchover_and_the_tag(lab):
    assert f"port {READ_PORT}" in PAGE
    with lab.haproxy():
        expect(lab, balancer(lab), lab.replicas())
        with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
            lab.sql(balancer(lab), "CREATE TABLE refused ()")
        lab.ctl("switchover", "--force")
        lab.wait_until_healthy()
        first, second = lab.replicas()
        expect(lab, balancer(lab), [first, second])
        set_tag(lab, first, True)
        expect(lab, balancer(lab), [second])
        set_tag(lab, first, None)
        expect(lab, balancer(lab), [first, second])


def test_the_other_checks_of_the_page_choose_their_nodes(lab):
    by_lag, with_primary = re.findall(r"^\| `(/\S+)` \|", PAGE, re.MULTILINE)
    slow, quick = lab.replicas()
    with lab.haproxy(replica_check=with_primary):
        expect(lab, balancer(lab), lab.nodes)
    with lab.haproxy(replica_check=by_lag):
        lab.sql(slow, "SELECT pg_wal_replay_pause()")
        lab.sql(None, "SELECT pg_logical_emit_message(true, 'x', repeat('x', 20000000))")
        expect(lab, balancer(lab), [quick])
        lab.sql(slow, "SELECT pg_wal_replay_resume()")
        expect(lab, balancer(lab), [slow, quick])


def test_the_string_takes_the_first_replica_and_the_primary_last(lab):
    string = lab.ctl(*words_of("read-replicas", " dsn ")).stdout.strip()
    target = f"{string} user={USER} password={PASSWORD} dbname=postgres"
    primary, replicas = lab.primary(), lab.replicas()
    for name in replicas:
        expect(lab, target, [name])
        lab.stop_daemon(name)
    expect(lab, target, [primary])
    lab.start(*replicas)


def test_an_extension_comes_by_its_page_with_one_switchover(lab):
    lab.wait_until_synchronous()
    epoch = lab.epoch()
    for part in ("edit-config", "restart"):
        lab.ctl(*words_of("extensions", part), "--force")
    lab.sql(None, *manual.blocks(manual.page("extensions"), "sql"))
    lab.wait_until_replicated(replayed=True)
    assert lab.epoch() == epoch + 1
    for name in lab.nodes:
        assert lab.sql(name, "SELECT current_setting('pgaudit.log') FROM pg_extension"
                       " WHERE extname = 'pgaudit'") == [("none",)]
