"""Three empty machines become a cluster by three commands, those of docs/quickstart.md."""

import contextlib
import re
import socket

import psycopg2
import pytest

import manual
import net
from empty_machine import SETTINGS, empty_machines, members, read_code
from host import OWN_MAJOR
from lab import ROOT, PATIENCE
from waiting import wait_for

NAMES = ("n1", "n2", "n3")
VIP = "10.77.0.50"

PAGE = manual.without_machine_options(manual.page("quickstart")) + manual.page("membership")


def command(begin, **places):
    """The first command of the page that begins so, with the addresses and names of this test."""
    [line, *_] = re.findall(rf"^sudo (pgbatonctl {begin}.*)$", PAGE, re.MULTILINE)
    for old, new in places.items():
        line = line.replace(old, new)
    return line.replace("10.0.0.", net.SUBNET).split()


@pytest.fixture(name="machines", scope="module")
def four_machines():
    with empty_machines([*NAMES, "stranger"]) as machines:
        yield machines


def write(machines, name="n1"):
    """Through the address that is always the primary's, with the login that a node has."""
    login = machines[name].settings()["postgresql"]["authentication"]["superuser"]
    with machines["stranger"].net.inside("client"), contextlib.suppress(psycopg2.Error):
        connection = psycopg2.connect(host=VIP, dbname="postgres", connect_timeout=10,
                                      user=login["username"], password=login["password"])
        with connection, connection.cursor() as cursor:
            cursor.execute("CREATE TABLE IF NOT EXISTS t (n int)")
            cursor.execute("INSERT INTO t VALUES (%s)", [1])
        connection.close()
        return True
    return False


def join(machine, code, address="10.0.0.1"):
    return machine.run(*command("join", **{"10.0.0.1": address}), stdin=f"{code}\n")


def test_three_commands_make_a_cluster_with_a_floating_address(machines):
    interrupted = machines["n1"].popen(*command("setup"))
    read_code(interrupted)
    interrupted.kill()
    interrupted.wait()
    setup = machines["n1"].popen(*command("setup"))
    code = read_code(setup)

    status, said = join(machines["n2"], "a" * 16)
    assert status == 1 and "the code is wrong" in said
    status, said = join(machines["stranger"], code)
    assert status == 1
    assert "connected from 10.77.0.4, but the expected nodes are n2 at 10.77.0.2" in said
    assert not (machines["stranger"].root / SETTINGS).exists()

    for name in ("n2", "n3"):
        status, said = join(machines[name], code)
        assert status == 0, said
    said, _ = setup.communicate(timeout=PATIENCE)
    assert setup.returncode == 0 and "n3 received its settings" in said
    assert "A connection from 10.77.0.2 was refused: wrong code" in said

    wait_for(lambda: write(machines), "write through the address")
    for name in NAMES:
        path = machines[name].root / SETTINGS
        assert path.owner() == "postgres" and path.stat().st_mode & 0o777 == 0o600
        assert machines[name].settings()["name"] == name
        rights = machines[name].root / "etc/systemd/system/pgbaton.service.d/vip.conf"
        assert rights.read_text() == (ROOT / "conf/vip.conf").read_text()
    status, said = machines["n1"].run("haproxy", "-c", "-f", "/etc/pgbaton/haproxy.cfg")
    assert status == 0, said


def test_check_says_where_the_details_of_the_other_nodes_are(machines):
    def is_complete():
        said = machines["n1"].run("pgbatonctl", "check", "--details", "--quiet")[1]
        assert "could not get details" not in said and "check --details` on n1" not in said, said
        return all(f"check --details` on {name}" in said for name in ("n2", "n3"))

    wait_for(is_complete, "line for each other node")


def test_a_burnt_machine_is_replaced(machines):
    def is_whole(role):
        found = members(machines["n1"])
        return [m["Role"] for m in found.values()].count(role) == 2

    wait_for(lambda: is_whole("Quorum Standby"), "cluster with two replicas")
    found = members(machines["n1"])
    [burnt] = [name for name, member in found.items() if member["Role"] == "Leader"]
    [helper, _] = [name for name in NAMES if name != burnt]
    status, said = machines[helper].run(*command("member replace", n2=burnt))
    assert status == 1 and "is still running" in said

    machines[burnt] = machines[burnt].lose()
    wait_for(lambda: write(machines, helper), "write after the failover")
    wait_for(lambda: members(machines[helper])[burnt]["State"] == "unknown", "loss")
    replace = machines[helper].popen(*command("member replace", n2=burnt))
    code = read_code(replace)
    status, said = join(machines[burnt], code, f"10.0.0.{helper[1]}")
    assert status == 0, said
    assert replace.wait(timeout=PATIENCE) == 0
    wait_for(lambda: is_whole("Quorum Standby"), "cluster with two replicas")


def start(machine):
    machine.boot()
    machine.run("systemctl", "enable", "--now", "pgbaton")


def test_one_machine_goes_on_when_the_majority_is_lost(machines):
    """The lost ones come back later, and take no part."""
    found = members(machines["n1"])
    [survivor, *lost] = sorted(NAMES, key=lambda name: found[name]["Role"] == "Leader")
    refused = "is still reachable, and is a voter"  # Or it has no data yet.
    wait_for(lambda: refused in machines[survivor].run("pgbatonctl", "recover", "--force")[1],
             refused)

    for name in lost:
        machines[name].cut_power()
    wait_for(lambda: machines[survivor].run("pgbatonctl", "recover", "--force")[0] == 0, "recovery")
    wait_for(lambda: write(machines, survivor), "write after the recovery")
    status, said = machines[survivor].run("pgbatonctl", "history")
    assert status == 0 and "the majority was lost, and an operator ran `recover` without" in said
    status, said = machines[survivor].run("pgbatonctl", "recover", "--force")
    assert status == 0 and f"{survivor} is the primary" in said  # As if the first one had died.

    for name in lost:
        start(machines[name])
    for name in lost:
        wait_for(lambda: "continued without this node" in machines[name].log(),
                 f"refusal by {name}")
    assert list(members(machines[survivor])) == [survivor]
    assert write(machines, survivor)

    # Together they would be a majority, and nobody shall begin a second cluster with their data.
    for name in lost:
        record = machines[name].root / f"var/lib/postgresql/{OWN_MAJOR}/ha/pgbaton.record"
        wait_for(lambda: "left_behind: yes" in record.read_text(), f"a mark in the data of {name}")
    for name in NAMES:
        machines[name].cut_power()
    for name in lost:
        for store in (machines[name].root / "var/lib/pgbaton").iterdir():
            store.unlink()
        start(machines[name])
    for name in lost:
        wait_for(lambda: "continued without the data of this node" in machines[name].run(
            "pgbatonctl", "list")[1], f"{name} to wait")
    start(machines[survivor])
    wait_for(lambda: write(machines, survivor), "write when it is back")
    wait_for(lambda: set(members(machines[survivor])) == set(NAMES), "all members")


def test_nothing_is_overwritten(machines):
    before = (machines["n2"].root / SETTINGS).read_text()
    status, said = machines["n2"].run("pgbatonctl", "setup", "n2=10.77.0.2", "--cluster", "other")
    assert status == 1 and "pgbaton.yaml\" already exists and was not changed" in said
    assert (machines["n2"].root / SETTINGS).read_text() == before


def test_what_runs_or_is_left_on_a_machine_is_no_part_of_a_new_cluster(machines):
    stranger = machines["stranger"]
    words = ("pgbatonctl", "setup", "s=10.77.0.4")
    with stranger.net.inside("stranger"), socket.create_server(("127.0.0.1", 5432)):
        status, said = stranger.run(*words)
    assert status == 1 and "port 5432 is already in use on this machine" in said
    for path, answer in ((f"lib/postgresql/{OWN_MAJOR}/ha/base", "is not empty"),
                         ("lib/pgbaton/data.mdb", "this machine was a node before")):
        (stranger.root / "var" / path).mkdir(parents=True)
        status, said = stranger.run(*words, "--postgresql", OWN_MAJOR)
        assert status == 1 and answer in said
    assert not (stranger.root / SETTINGS).exists()


@pytest.mark.parametrize("words, answer", [
    (["s=10.77.0.4", "n2=10.77.0.2"], "two nodes cannot fail over"),
    (["n1=10.77.0.1", "n2=10.77.0.1", "n3=10.77.0.3"], "each node needs a unique name and address"),
    (["n2=10.77.0.2"], "no node has an address of this machine, such as 10.77.0.4"),
    (["n1=10.77.0"], "is not an IP address that other machines can reach"),
    (["n1=db1.invalid"], 'could not resolve host "db1.invalid"'),
    (["n1=localhost"], "which other machines cannot reach"),
    (["s=10.77.0.4", "--vip", "10.77.0.255/24"], "this is a network address"),
    (["s=10.77.0.4", "n2=127.0.0.1"], "is not an IP address that other machines can reach"),
    (["s=10.77.0.4", "a=10.77.0.5", "b=10.77.0.6", "--witness", "a", "--witness", "b"],
     "only s would run PostgreSQL"),
    (["s=10.77.0.4", "--vip", "10.77.0.1/24"], "a machine responds at this address"),
    (["s=10.77.0.4", "--data-dir", "/etc/pg"], 'the user "postgres" cannot write to "/etc"'),
    (["s=10.77.0.4", "--mode", "sync"], "specify quorum or async"),
    (["s=10.77.0.4", "--vip", "10.77.0.50"], "such as 10.0.0.100/24"),
    (["s=10.77.0.4", "--postgresql", "12"], "this machine has no PostgreSQL 12"),
    (["s x=10.77.0.4"], "is not a valid name; use letters from a to z, digits"),
    (["s=10.77.0.4", "--cluster", ".."], "is not a valid name"),
])
def test_wrong_input_is_refused_in_words(machines, words, answer):
    status, said = machines["stranger"].run("pgbatonctl", "setup", *words)
    assert status == 1 and answer in said, said
    assert not (machines["stranger"].root / SETTINGS).exists()
