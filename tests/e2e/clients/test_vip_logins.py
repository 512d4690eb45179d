"""Logins at the floating address wait while the primary changes, and reach the next one.

A change takes a fraction of a second. So these tests freeze the checkpointer just before the stop,
and let it go on when the logins have begun.
"""

import contextlib
import os
import pathlib
import re
import select
import signal
import socket
import struct
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import psycopg2
import psycopg2.extensions
import pytest

import pooler
from lab import POSTGRES_PORT, Lab, dsn
from release import NEWEST
from router import VIP6, add_ipv6, put_behind_router, run
from shipped import VIP
from switchover import switch_over

FIRST_QUEUE, QUEUES = 54320, 32
Way = tuple[str, str, int]  # The host of the client, and the address and port that it names.
PLAIN = ("client", VIP, POSTGRES_PORT)


@pytest.fixture(name="cluster", scope="module")
def cluster_with_clients() -> Iterator[Lab]:
    # A busy machine must not end the lease while a test has frozen the replicas' daemons.
    with Lab(outsiders=("router", "stranger"), dcs={"ttl": 8}) as lab:
        put_behind_router(lab)
        add_ipv6(lab)
        pooler.lead_clients(lab)
        for node in lab.nodes.values():
            note = node.home / "to-freeze"
            node.change_settings({
                "vip": [f"{VIP}/24", f"{VIP6}/64"],
                "vip_hold_logins": None,  # The default must do.
                "postgresql": {"before_stop": f"! test -e {note} || kill -STOP $(cat {note})"},
            })
        lab.start()
        lab.wait_until_healthy()
        with pooler.pgbouncers(lab):
            yield lab


@pytest.fixture(name="lab")
def whole_again(cluster: Lab) -> Lab:
    cluster.recover()
    run(cluster, "behind", "iptables -w -F")
    for host in cluster.net.addresses:
        run(cluster, host, "ip6tables -w -F")
    cluster.wait_for(lambda: VIP6 in run(cluster, cluster.wait_for_primary(), "ip addr"),
                     "the addresses")
    return cluster


def count_waiting(lab: Lab, name: str) -> int:
    """The packets in the queues of this node."""
    lines = run(lab, name, "cat /proc/net/netfilter/nfnetlink_queue").splitlines()
    return sum(int(line.split()[2]) for line in lines)


def rules(lab: Lab, name: str) -> str:
    """The tables of the daemon, if it has any."""
    tables = [line for line in run(lab, name, "nft list tables").splitlines() if "pgbaton" in line]
    with contextlib.suppress(RuntimeError):  # A table may go between the two calls.
        return "".join(run(lab, name, f"nft -n list {table}") for table in tables)
    return ""


def holds(lab: Lab, name: str) -> bool:
    return f"{POSTGRES_PORT} timeout" in rules(lab, name)


def backend(lab: Lab, name: str, kind: str) -> int:
    [(pid,)] = lab.sql(name, "SELECT pid FROM pg_stat_activity WHERE backend_type = %s", kind)
    return int(pid)


def thaw(pid: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGCONT)


def is_shutting_down(lab: Lab, name: str) -> bool:
    try:
        lab.connect(name).close()
    except psycopg2.OperationalError as error:
        return "shutting down" in str(error)
    return False


@contextlib.contextmanager
def in_the_middle_of(lab: Lab, change: Callable[[Lab], Any]) -> Iterator[str]:
    """The primary has begun its stop, and cannot end it before the block ends. Its own address
    refuses logins at once, so that a client with a list of hosts goes on to the next one."""
    old = lab.wait_for_primary()
    checkpointer = backend(lab, old, "checkpointer")
    note = lab.nodes[old].home / "to-freeze"
    note.write_text(str(checkpointer))
    with ThreadPoolExecutor() as threads:
        changed = threads.submit(change, lab)
        try:
            lab.wait_for(lambda: is_shutting_down(lab, old), "the stop")
            yield old
        finally:
            note.unlink()
            thaw(checkpointer)
        changed.result()


def begin_login(lab: Lab, way: Way) -> Any:
    host, address, port = way
    with lab.net.inside(host):
        return psycopg2.connect(dsn(address, port), async_=True)


def begin_waiting(lab: Lab, old: str, ways: list[Way]) -> list[Any]:
    logins = [begin_login(lab, way) for way in ways]
    lab.wait_for(lambda: count_waiting(lab, old) >= len(logins), "the SYNs in the queue")
    return logins


def repeat_no_syn(lab: Lab, ways: list[Way]) -> None:
    """So only a SYN that has waited can open the connection."""
    for host, address, port in set(ways):
        program = "ip6tables" if ":" in address else "iptables"
        run(lab, host, f"{program} -w -A OUTPUT -d {address} -p tcp --dport {port} --syn -j DROP")


def finish(lab: Lab, login: Any) -> None:
    """The login succeeds at a primary."""
    def is_done() -> bool:
        return bool(login.poll() == psycopg2.extensions.POLL_OK)

    with contextlib.closing(login):
        lab.wait_for(lambda: select.select([], [login], [], 0)[1], "the connection")
        lab.wait_for(is_done, "the login")
        cursor = login.cursor()
        cursor.execute("SELECT pg_is_in_recovery()")
        lab.wait_for(is_done, "the answer")
        assert cursor.fetchall() == [(False,)]


def finish_all(lab: Lab, logins: list[Any]) -> None:
    with ThreadPoolExecutor(16) as threads:
        list(threads.map(lambda login: finish(lab, login), logins))


def wait_until_no_rule_is_left(lab: Lab) -> None:
    lab.wait_for(lambda: not any(rules(lab, name) for name in lab.nodes), "the end of the rules")


def checked(lab: Lab) -> list[str]:
    """What `check` says of the logins. None of it may change its exit status."""
    lines = [line for line in lab.ctl("check", "-f", "tsv", check=False).stdout.splitlines()
             if line.split("\t")[1:2] == ["logins"]]
    assert all(line.startswith("ok\t") for line in lines)
    return lines


def hold_state(lab: Lab, name: str) -> str:
    return str((lab.state(name) or {}).get("vip_hold_logins", {}).get("state"))


def set_key(lab: Lab, name: str, value: bool | None, state: str) -> None:
    lab.nodes[name].change_settings({"vip_hold_logins": value})
    lab.signal_daemon(name, signal.SIGHUP)
    lab.wait_for(lambda: hold_state(lab, name) == state, state)


@pytest.mark.parametrize("change", [switch_over, pooler.restart, pooler.stop])
def test_logins_of_all_kinds_of_clients_reach_the_next_primary(
        lab: Lab, change: Callable[[Lab], None]) -> None:
    for name in lab.nodes:  # As ufw and firewalld do.
        run(lab, name, "iptables -w -A INPUT -m conntrack --ctstate INVALID -j DROP")
        run(lab, name, f"iptables -w -A INPUT -i eth0 -s {lab.net.addresses['stranger']} -p tcp "
                       "-m conntrack --ctstate NEW -j REJECT --reject-with tcp-reset")
    assert "wait for the new primary" in checked(lab)[0]
    outside = [PLAIN, ("client", VIP6, POSTGRES_PORT), ("behind", VIP, POSTGRES_PORT),
               ("client", VIP, pooler.PORT), ("stranger", VIP, POSTGRES_PORT)]
    on_nodes = [(name, VIP, POSTGRES_PORT) for name in lab.nodes]
    with in_the_middle_of(lab, change) as old:
        *logins, forbidden = begin_waiting(lab, old, on_nodes + outside)
        repeat_no_syn(lab, outside)
    finish_all(lab, logins)
    with pytest.raises(psycopg2.OperationalError, match="refused"):
        finish(lab, forbidden)
    wait_until_no_rule_is_left(lab)


def test_logins_that_have_waited_work_on_nodes_that_masquerade(lab: Lab) -> None:
    """As firewalld does after `--add-masquerade`."""
    def masquerade(how: str) -> None:
        for name in lab.nodes:
            for program in ("iptables", "ip6tables"):
                run(lab, name, f"{program} -w -t nat {how} POSTROUTING ! -o lo -j MASQUERADE")

    outside = [PLAIN, ("client", VIP6, POSTGRES_PORT), ("behind", VIP, POSTGRES_PORT)]
    masquerade("-A")
    try:
        with in_the_middle_of(lab, switch_over) as old:
            logins = begin_waiting(lab, old, [*outside, (old, VIP, POSTGRES_PORT)])
            repeat_no_syn(lab, outside)
        finish_all(lab, logins)
    finally:
        masquerade("-D")


def test_logins_wait_as_soon_as_a_child_of_the_postmaster_has_crashed(lab: Lab) -> None:
    """The postmaster refuses logins, and waits five seconds for the frozen process."""
    old = lab.wait_for_primary()
    postmaster, checkpointer = lab.nodes[old].postmaster(), backend(lab, old, "checkpointer")
    victim = backend(lab, old, "background writer")
    os.kill(checkpointer, signal.SIGSTOP)
    os.kill(victim, signal.SIGKILL)
    lab.wait_for(lambda: holds(lab, old), "the rule")
    assert pathlib.Path(f"/proc/{postmaster}").exists()
    logins = begin_waiting(lab, old, [PLAIN])
    repeat_no_syn(lab, [PLAIN])
    thaw(checkpointer)
    finish_all(lab, logins)


@contextlib.contextmanager
def crashed_without_successor(lab: Lab) -> Iterator[str]:
    old, replicas = lab.wait_for_primary(), lab.replicas()
    for name in replicas:
        lab.signal_daemon(name, signal.SIGSTOP)
    try:
        lab.kill_postmaster(old)
        lab.wait_for(lambda: holds(lab, old), "the rule")
        yield old
    finally:
        for name in replicas:
            lab.signal_daemon(name, signal.SIGCONT)


def test_logins_wait_after_the_postmaster_was_killed(lab: Lab) -> None:
    with crashed_without_successor(lab) as old:
        logins = begin_waiting(lab, old, [PLAIN])
        repeat_no_syn(lab, [PLAIN])
    finish_all(lab, logins)


def test_the_rule_outlives_the_reload_of_a_firewall(lab: Lab) -> None:
    with in_the_middle_of(lab, switch_over) as old:
        run(lab, old, "nft add table inet filter")
        run(lab, old, "nft add chain inet filter input { type filter hook input priority 0 ; }")
        logins = begin_waiting(lab, old, [PLAIN])
        run(lab, old, "nft flush ruleset")
        assert holds(lab, old)
        logins += begin_waiting(lab, old, [PLAIN])
    finish_all(lab, logins)
    wait_until_no_rule_is_left(lab)


def test_the_rule_ends_with_a_daemon_that_is_killed(lab: Lab) -> None:
    def ask_for_a_switchover(lab: Lab) -> None:
        lab.ask(lab.replicas()[0], "/switchover", {"leader": lab.wait_for_primary()})

    with in_the_middle_of(lab, ask_for_a_switchover) as old:
        begin_waiting(lab, old, [PLAIN])[0].close()
        lab.kill_daemon(old)
        assert rules(lab, old) == "" and count_waiting(lab, old) == 0
        with pytest.raises(psycopg2.OperationalError, match="shutting down"):
            lab.connect(dsn(VIP))
    lab.recover()
    finish(lab, begin_login(lab, PLAIN))


@pytest.mark.rotates
def test_the_rule_ends_while_the_daemon_hangs(lab: Lab) -> None:
    """A plain socket stands for a server that outlives the daemon's rule."""
    with crashed_without_successor(lab) as old:
        lab.signal_daemon(old, signal.SIGSTOP)
        try:
            lab.wait_for(lambda: not holds(lab, old), "the time-out in the kernel")
            assert "hold_logins" in rules(lab, old)
            run(lab, old, f"ip addr replace {VIP}/24 dev eth0")
            with lab.net.inside(old), socket.create_server((VIP, POSTGRES_PORT)):
                with lab.net.inside("client"):
                    socket.create_connection((VIP, POSTGRES_PORT), timeout=60).close()
            run(lab, old, f"ip addr del {VIP}/24 dev eth0")
        finally:
            lab.signal_daemon(old, signal.SIGCONT)
    wait_until_no_rule_is_left(lab)


@pytest.mark.rotates
def test_if_no_primary_comes_the_login_gets_its_error(lab: Lab) -> None:
    with in_the_middle_of(lab, switch_over) as old:
        [login] = begin_waiting(lab, old, [PLAIN])
        with pytest.raises(psycopg2.OperationalError, match="shutting down"):
            finish(lab, login)
        lab.wait_for(lambda: rules(lab, old) == "", "the end of the rule")
        with pytest.raises(psycopg2.OperationalError, match="shutting down"):
            lab.connect(dsn(VIP))


@pytest.mark.rotates
def test_a_thousand_connections_wait_and_go_on(lab: Lab) -> None:
    def begin() -> socket.socket:
        with lab.net.inside("client"):
            client = sockets.enter_context(socket.socket())
        client.setblocking(False)
        client.connect_ex((VIP, POSTGRES_PORT))
        return client

    with contextlib.ExitStack() as sockets:
        with in_the_middle_of(lab, switch_over) as old:
            for _ in range(1000):
                begin()
            lab.wait_for(lambda: count_waiting(lab, old) >= 1000, "the SYNs in the queue")
        lab.wait_for(lambda: "vip: 1000 logins were held" in lab.nodes[old].log.read_text(),
                     "their release")
    finish(lab, begin_login(lab, PLAIN))


@pytest.mark.rotates
def test_with_the_key_off_nothing_is_held_and_check_names_it(lab: Lab) -> None:
    name = lab.wait_for_primary()
    set_key(lab, name, False, "off")
    try:
        [line] = checked(lab)
        assert f"vip_hold_logins is off on {name}" in line
        with in_the_middle_of(lab, switch_over):
            assert rules(lab, name) == ""
            with pytest.raises(psycopg2.OperationalError, match="shutting down"):
                lab.connect(dsn(VIP))
        [remedy] = re.findall(r"`pgbatonctl (.+?)`", line)
        lab.ctl(*remedy.split(), on=name)
        assert hold_state(lab, name) == "on"
    finally:
        set_key(lab, name, None, "on")


@contextlib.contextmanager
def all_queues_taken(lab: Lab, name: str) -> Iterator[None]:
    netfilter, configure, bind = 12, 3 << 8 | 2, struct.pack("=HHBBH", 8, 1, 1, 0, 0)
    with lab.net.inside(name):
        other = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, netfilter)
    with other:
        for number in range(FIRST_QUEUE, FIRST_QUEUE + QUEUES):
            other.send(struct.pack("=IHHII", 28, configure, 1, 0, 0)
                       + struct.pack("!BBH", 0, 0, number) + bind)
        yield


@pytest.mark.rotates
def test_if_the_kernel_refuses_the_switchover_goes_on_and_check_says_why(lab: Lab) -> None:
    name = lab.wait_for_primary()
    set_key(lab, name, False, "off")
    with all_queues_taken(lab, name):
        set_key(lab, name, None, "failing")
        [line] = checked(lab)
        assert name in line and "could not create a packet queue" in line
        switch_over(lab)
    set_key(lab, name, False, "off")
    set_key(lab, name, None, "on")


@pytest.mark.rotates
def test_if_the_firewall_stops_the_syn_the_client_repeats_it(lab: Lab) -> None:
    with in_the_middle_of(lab, switch_over) as old:
        run(lab, old, f"iptables -w -A OUTPUT -d {VIP} -j DROP")
        logins = begin_waiting(lab, old, [PLAIN])
    finish_all(lab, logins)
    lab.wait_for(lambda: hold_state(lab, old) == "failing", "the failure")
    assert any("allow outgoing packets for the VIP" in line for line in checked(lab))
    lab.kill_daemon(old)


@pytest.mark.rotates
def test_logins_reach_a_successor_of_the_last_release(lab: Lab) -> None:
    name = lab.replicas()[0]
    node, command = lab.nodes[name], lab.nodes[name].command
    try:
        node.command = (str(NEWEST.programs() / "pgbaton"),)
        lab.kill_daemon(name)
        lab.recover()
        with in_the_middle_of(
                lab, lambda lab: lab.ctl("switchover", "--candidate", name, "--force")) as old:
            logins = begin_waiting(lab, old, [PLAIN])
            repeat_no_syn(lab, [PLAIN])
        finish_all(lab, logins)
        lab.recover()
        switch_over(lab)
    finally:
        node.command = command
        lab.kill_daemon(name)
