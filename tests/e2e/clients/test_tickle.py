"""The node that takes the floating address over ends the dead sessions of the old holder.

The clients have the defaults of driver and kernel, so without that they wait for two hours.
"""

import contextlib
import fcntl
import os
import pathlib
import re
import resource
import select
import signal
import socket
import termios
from collections.abc import Iterator
from typing import Any

import psycopg2
import psycopg2.extras
import pytest

from lab import POSTGRES_PORT, BareLab, Lab, dsn, now
from router import VIP6, add_ipv6, put_behind_router, run

pytestmark = pytest.mark.rotates

VIP = "10.77.0.50"
POOLER_PORT = 6432
TCP_REPAIR = 19  # Such a socket is closed without a packet.
EACH = 8  # More than `ufw limit` allows.


@pytest.fixture(name="cluster", scope="module")
def cluster_with_clients() -> Iterator[Lab]:
    # A busy machine must not decide how a suspension ends.
    with BareLab(outsiders=("router", "strict"), dcs={"retry_timeout": 300}) as lab:
        put_behind_router(lab)
        add_ipv6(lab)
        for node in lab.nodes.values():
            node.change_settings({
                "vip": [f"{VIP}/24", f"{VIP6}/64"],
                "postgresql": {"listen": f"*:{POSTGRES_PORT}"},
                "bootstrap": {"dcs": {"postgresql": {"pg_hba": [
                    "local all all peer",
                    *(f"host {kind} all all scram-sha-256" for kind in ("replication", "all"))]}}},
            })
        lab.start()
        yield lab


@pytest.fixture(name="lab")
def whole_again(cluster: Lab) -> Lab:
    cluster.recover()
    wait_until_reported(cluster, 0)
    return cluster


def tickle(lab: Lab, name: str) -> dict[str, Any]:
    return dict((lab.state(name) or {}).get("vip_tickle", {}))


def wait_until_reported(lab: Lab, count: int) -> None:
    lab.wait_for(lambda: all(tickle(lab, name).get("sessions") == count for name in lab.nodes),
                 f"all nodes to know of {count} sessions")


def wait_for_the_last_round(lab: Lab) -> None:
    lab.wait_for(lambda: not any(tickle(lab, name)["earlier_sessions"] for name in lab.nodes),
                 "the last round")


@contextlib.contextmanager
def waiting(lab: Lab, **ways: tuple[str, str]) -> Iterator[dict[str, list[Any]]]:
    """For each (host, address), sessions that wait for an answer and have nothing to send again."""

    def open_one(host: str, address: str) -> Any:
        with lab.net.inside(host):
            session = psycopg2.connect(dsn(address), async_=True)
            psycopg2.extras.wait_select(session)
        cursor = session.cursor()
        stack.callback(lambda: cursor.connection.close())  # The driver needs the cursor.
        cursor.execute("SELECT pg_sleep(3600)")
        lab.wait_for(lambda: not any(fcntl.ioctl(session, termios.TIOCOUTQ, bytes(4))), "the ACK")
        return session

    lab.wait_for(lambda: VIP6 in run(lab, lab.wait_for_primary(), "ip addr"), "the addresses")
    with contextlib.ExitStack() as stack:
        yield {name: [open_one(*way) for _ in range(EACH)] for name, way in ways.items()}


def count_hanging(sessions: list[Any]) -> int:
    poll = select.poll()
    for session in sessions:
        poll.register(session, select.POLLIN)
    return len(sessions) - len(poll.poll(0))


def assert_all_fail(lab: Lab, ways: dict[str, list[Any]]) -> None:
    for name, sessions in ways.items():
        lab.wait_for(lambda: count_hanging(sessions) == 0, f"the end of the sessions: {name}")
        for session in sessions:
            with pytest.raises(psycopg2.DatabaseError):
                psycopg2.extras.wait_select(session)


def cut_power(lab: Lab) -> str:
    """Not even a reset leaves the primary. Returns its successor."""
    old = lab.wait_for_primary()
    lab.net.cut(old)
    run(lab, old, "ip6tables -w -A OUTPUT -o eth0 -j DROP")
    lab.kill_node(old)
    for address in (f"{VIP}/32", f"{VIP6}/128"):
        run(lab, old, f"ip addr flush to {address}")
    run(lab, old, "ip6tables -w -F")
    return str(lab.wait_for_another_primary(old))


def drop_invalid(lab: Lab, host: str) -> None:
    """As ufw and firewalld do."""
    run(lab, host, "iptables -w -A INPUT -m conntrack --ctstate INVALID -j DROP")


def checked(lab: Lab) -> list[str]:
    """What `check` says of the address. None of it may change its exit status."""
    lines = [line for line in lab.ctl("check", "-f", "tsv", check=False).stdout.splitlines()
             if line.split("\t")[1:2] == ["vip"]]
    assert all(line.startswith("ok\t") for line in lines)
    return lines


def test_a_thaw_on_the_same_node_ends_no_session(lab: Lab) -> None:
    """This test comes first, because the probes after a power cut would count as segments."""
    primary, replicas = lab.wait_for_primary(), lab.replicas()
    with waiting(lab, plain=("client", VIP), ipv6=("client", VIP6)) as ways:
        wait_until_reported(lab, 2 * EACH)
        wait_for_the_last_round(lab)
        run(lab, "client", "iptables -w -A INPUT -p tcp --tcp-flags SYN,ACK SYN,ACK -s " + VIP)
        lab.net.cut(*replicas)
        for name in replicas:
            lab.net.cut(primary, name)
        lab.wait_for(lambda: VIP not in run(lab, primary, "ip addr"), "the suspension")
        run(lab, primary, "iptables -w -F")
        lab.wait_for(lambda: VIP in run(lab, primary, "ip addr"), "the thaw")
        lab.wait_while(lambda: " -c 0 0" in run(lab, "client", "iptables -w -v -S INPUT 1"), 2,
                       "no segment")
        assert [count_hanging(sessions) for sessions in ways.values()] == [EACH, EACH]


def test_probes_end_the_sessions_that_no_report_has(lab: Lab) -> None:
    """A plain socket stands at the port of PgBouncer. Sessions that it drops without a word are
    missing from the reports, like those that begin just before a power cut."""
    def connect(port: int) -> socket.socket:
        with lab.net.inside("strict"):
            client = stack.enter_context(socket.socket())
        client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        client.bind(("", port))
        client.connect((VIP, POOLER_PORT))
        return client

    def open_door(name: str) -> socket.socket:
        with lab.net.inside(name):
            return stack.enter_context(socket.create_server(("", POOLER_PORT)))

    def count_new_connections() -> int:
        [count] = re.findall(r"--ctstate NEW -c (\d+) ", run(lab, new, "iptables -w -v -S INPUT"))
        return int(count)

    for host in ("strict", *lab.replicas()):
        drop_invalid(lab, host)
    for name in lab.replicas():  # What `ufw limit` counts.
        run(lab, name,
            f"iptables -w -A INPUT -p tcp --dport {POOLER_PORT} -m conntrack --ctstate NEW")
    with contextlib.ExitStack() as stack:
        door = open_door(lab.wait_for_primary())
        near, far = connect(49500), connect(32770)
        for _ in (near, far):
            with door.accept()[0] as server:
                server.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
        wait_until_reported(lab, 0)
        known = connect(50000)
        wait_until_reported(lab, 1)
        new = cut_power(lab)
        lab.wait_for(lambda: count_hanging([known, near, far]) == 0, "the end of all three")
        assert count_new_connections() == 0
        # The entry that a probe has left lets no login pass the firewall's rules.
        open_door(new)
        connect(32770)
        assert count_new_connections() == 1
    assert tickle(lab, new)["state"] == "on"


def test_a_power_cut_ends_the_sessions_of_all_kinds_of_clients(lab: Lab) -> None:
    drop_invalid(lab, "strict")
    with waiting(lab, plain=("client", VIP), ipv6=("client", VIP6), nat=("behind", VIP),
                 drops_invalid=("strict", VIP), on_a_node=(lab.replicas()[0], VIP),
                 on_the_other=(lab.replicas()[1], VIP)) as ways:
        wait_until_reported(lab, len(ways) * EACH)
        assert "resets the old primary's dead sessions" in checked(lab)[0]
        new = cut_power(lab)
        assert_all_fail(lab, ways)
    assert tickle(lab, new)["state"] == "on"


def test_ufw_limit_on_the_new_holder_counts_none_of_the_answers(lab: Lab) -> None:
    new_ones = (f"-A INPUT -s {lab.net.addresses['router']} -p tcp --dport {POSTGRES_PORT} "
                "-m conntrack --ctstate NEW -m recent")
    for name in lab.replicas():
        drop_invalid(lab, name)
        run(lab, name, "iptables -w -A OUTPUT -m conntrack --ctstate INVALID -j DROP")
        run(lab, name, f"iptables -w {new_ones} --set")
        run(lab, name, f"iptables -w {new_ones} --update --seconds 30 --hitcount 6 -j REJECT")

    def counts() -> list[str]:
        return re.findall(r"-m recent .* -c (\d+) ", run(lab, new, "iptables -w -v -S INPUT"))

    with waiting(lab, nat=("behind", VIP)) as ways:
        wait_until_reported(lab, EACH)
        new = cut_power(lab)
        assert_all_fail(lab, ways)
    assert counts() == ["0", "0"]
    assert lab.sql(dsn(VIP), "SELECT 1", where="behind") == [(1,)]
    assert counts() == ["1", "0"]


def test_after_a_cut_link_a_daemon_that_was_restarted_ends_the_sessions(lab: Lab) -> None:
    with waiting(lab, plain=("client", VIP)) as ways:
        wait_until_reported(lab, EACH)
        for name in lab.replicas():
            lab.kill_daemon(name)
            lab.start(name)
            lab.wait_until_healthy()
            # The holder reports once more after its last round. That can serve only one restart.
            wait_until_reported(lab, EACH)
        lab.net.cut(lab.wait_for_primary())
        assert_all_fail(lab, ways)


def test_a_switchover_ends_the_old_sessions_and_none_of_the_new_ones(lab: Lab) -> None:
    with waiting(lab, plain=("client", VIP)) as ways:
        wait_until_reported(lab, EACH)
        old, new = lab.wait_for_primary(), lab.replicas()[0]
        logged = len(lab.nodes[new].log.read_text())
        lab.ctl("switchover", "--leader", old, "--candidate", new, "--force")
        assert_all_fail(lab, ways)
    with waiting(lab, plain=("client", VIP), ipv6=("client", VIP6)) as ways:
        wait_until_reported(lab, 2 * EACH)
        wait_for_the_last_round(lab)
        assert [count_hanging(sessions) for sessions in ways.values()] == [EACH, EACH]
    assert "vip: probing" not in lab.nodes[new].log.read_text()[logged:]


def test_sessions_end_when_the_old_holder_no_longer_answers_for_the_address(lab: Lab) -> None:
    """Its programs stand still, and its kernel has the address and the sessions."""
    old = lab.wait_for_primary()
    mac = run(lab, old, "cat /sys/class/net/eth0/address")
    with waiting(lab, misled=("strict", VIP), plain=("client", VIP)) as ways:
        wait_until_reported(lab, 2 * EACH)
        run(lab, "strict", f"ip neigh replace {VIP} lladdr {mac} dev eth0 nud permanent")
        for pid in lab.net.pids(old):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGSTOP)
        assert_all_fail(lab, {"plain": ways.pop("plain")})
        assert count_hanging(ways["misled"]) == EACH and VIP in run(lab, old, "ip addr")
        lab.net.cut(old)
        run(lab, old, f"ip addr flush to {VIP}/32")
        run(lab, "strict", f"ip neigh del {VIP} dev eth0")
        lab.kill_node(old)
        assert_all_fail(lab, ways)


def test_a_failover_goes_on_if_the_segments_cannot_be_sent(lab: Lab) -> None:
    for name in lab.replicas():
        run(lab, name, f"iptables -w -A OUTPUT -d {lab.net.addresses['strict']} -j DROP")
    with waiting(lab, plain=("strict", VIP)):
        wait_until_reported(lab, EACH)
        new = cut_power(lab)
        lab.wait_for(lambda: tickle(lab, new)["state"] == "failing", "the failure")
        assert lab.sql(dsn(VIP), "SELECT pg_is_in_recovery()") == [(False,)]
        [line] = checked(lab)
        assert new in line and "check the firewall" in line and "may hang" in line


def test_the_key_turns_it_off(lab: Lab) -> None:
    def set_key(value: bool | None, state: str) -> None:
        for name in replicas:
            lab.nodes[name].change_settings({"vip_tickle": value})
            lab.signal_daemon(name, signal.SIGHUP)
            lab.wait_for(lambda: (tickle(lab, name)["state"] == "off") == (state == "off"), state)

    replicas = lab.replicas()
    with waiting(lab, plain=("client", VIP)) as ways:
        wait_until_reported(lab, EACH)
        set_key(False, "off")
        assert sum("vip_tickle: false" in line for line in checked(lab)) == 2
        cut_power(lab)
        lab.wait_while(lambda: count_hanging(ways["plain"]) == EACH, 3, "no segment")
        set_key(None, "on")
        assert_all_fail(lab, ways)


def used(pid: int) -> tuple[float, int]:
    """Seconds of a processor, and KiB of private memory."""
    tasks = pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return (sum(int(path.read_text().split()[0]) for path in tasks) / 1e9,
            int(re.findall(r"RssAnon:\s+(\d+)", status)[0]))


def test_two_thousand_clients_of_the_pooler_are_ended(lab: Lab) -> None:
    """It also prints what they cost the daemon. A plain socket stands at the port of PgBouncer."""
    primary = lab.wait_for_primary()
    pid = lab.nodes[primary].daemon.pid
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

    def connect() -> tuple[socket.socket, socket.socket]:
        with lab.net.inside("client"):
            return socket.create_connection((VIP, POOLER_PORT)), door.accept()[0]

    def measure(what: str, each_second: int) -> None:
        began, before, done = now(), used(pid)[0], 0
        while now() < began + 10:
            for done in range(done + 1, int((now() - began) * each_second) + 1):
                pairs.append(connect())
                for end in reversed(pairs.pop(0)):
                    end.close()
            select.select([], [], [], 0.01)
        print(f"{what}: {(used(pid)[0] - before) * 10:.2f} % of a core, {used(pid)[1]} KiB")

    with lab.net.inside(primary):
        door = socket.create_server(("", POOLER_PORT))
    pairs: list[tuple[socket.socket, socket.socket]] = []
    try:
        measure("idle", 0)
        pairs += [connect() for _ in range(2000)]
        measure("2,000 sessions", 0)
        measure("and 500 new ones a second", 500)
        pairs += [connect() for _ in range(500)]  # No earlier report has this number.
        wait_until_reported(lab, len(pairs))
        cut_power(lab)
        lab.wait_for(lambda: count_hanging([near for near, _ in pairs]) == 0, "their end")
    finally:
        for end in [door, *(end for pair in pairs for end in pair)]:
            end.close()
