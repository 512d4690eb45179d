"""A copy of a cluster in another network, where `samenet` does not mean the application's."""

import re
import signal

import pytest

import manual
import net
import one_server
from one_server import begin, finish, refuse, sql, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

HOME = manual.here("10.0.0.0/24")
FIRST = manual.here("10.0.0.1")
FAR = {"b1": "10.78.0.1", "c1": "10.78.0.2", "lost": "10.78.0.3"}
LINE = f"hostssl all all {HOME} scram-sha-256"
WARNING = f"does not admit clients in the network of {FIRST}"


@pytest.fixture(name="machines", scope="module")
def make_machines():
    """Both networks share the switch. `near` is the machine of the application too."""
    with one_server.machines("a1", "near", *FAR) as made:
        for machine in made:
            ip = ("ip", "-n", machine.net.prefix + machine.name)
            if machine.name in FAR:
                net.run(*ip, "-4", "addr", "flush", "dev", "eth0")
                net.run(*ip, "addr", "add", f"{FAR[machine.name]}/24", "dev", "eth0")
            net.run(*ip, "route", "add", "10.76.0.0/14", "dev", "eth0")
        succeed(made[0], f"pgbatonctl setup a1={FIRST} --tls --backup /srv/backup --ttl 10")
        one_server.wait_for_a_backup(made[0])
        sql(made[0], "CREATE ROLE app LOGIN PASSWORD 'app'; SELECT pg_switch_wal()", "postgres")
        yield {machine.name: machine for machine in made}


def login(machines, name):
    target = f"host={FAR[name]} user=app password=app dbname=postgres"
    return machines["near"].run(*one_server.PSQL, target, "-c", "SELECT 'admitted'")[1]


def read_invitation(machine, line):
    """What the command says up to its code. Then the user presses Ctrl-C."""
    said = ""
    with machine.popen(*line.split()) as process:
        while "this code" not in said and (more := process.stdout.readline()):
            said += more
        process.send_signal(signal.SIGINT)
    assert "this code" in said, said
    return said


def make_site(machines, name, address, options=""):
    site = f"{name} {name}={address}"
    invitation, code = begin(machines["a1"], f"pgbatonctl invite-cluster {site} {options}")
    succeed(machines[name], f"pgbatonctl setup --cluster {site} --standby-of {FIRST} --ttl 10",
            code)
    finish(invitation)
    return one_server.wait_for_role([machines[name]], "Standby Leader")


def assert_no_word(site):
    assert "samenet" not in site.run("pgbatonctl", "check")[1]
    assert "samenet" not in refuse(site, "pgbatonctl promote-cluster", "n\n")


def follow_the_remedy(machines, name, said):
    assert WARNING in said and "no pg_hba.conf entry" in login(machines, name)
    remedy = re.search("`(pgbatonctl admit NET)`", said)[1].replace("NET", HOME)
    assert LINE in succeed(machines[name], f"{remedy} --check")
    assert LINE in refuse(machines[name], remedy, "n\n")
    assert "Success" in succeed(machines[name], remedy, "y\n")
    wait_for(lambda: login(machines, name) == "admitted\n", "login of the application")
    assert "already" in succeed(machines[name], remedy)


def test_a_wrong_network_changes_nothing(machines):
    before = succeed(machines["a1"], "pgbatonctl show-config")
    for wrong in ("10.1.0.0", "10.1.0.0/33", "10.1.0/24", "all", "'10.1.0.0/24 trust'"):
        for command in (f"invite-cluster b1 b1={FAR['b1']} --admit", "admit --force"):
            said = refuse(machines["a1"], f"pgbatonctl {command} {wrong}")
            assert "is not a valid network" in said
    assert succeed(machines["a1"], "pgbatonctl show-config") == before


def test_a_site_in_the_same_network_gets_no_warning(machines):
    address = manual.here("10.0.0.2")
    invite = f"pgbatonctl invite-cluster near near={address}"
    assert "samenet" not in read_invitation(machines["a1"], invite)
    assert_no_word(make_site(machines, "near", address))


def test_the_invitation_names_the_lines_and_the_option_that_adds_them(machines):
    said = read_invitation(machines["a1"], f"pgbatonctl invite-cluster b1 b1={FAR['b1']}")
    assert f"will be missing these lines for clients at this site:\n    {LINE}\n" in said
    site = make_site(machines, "b1", FAR["b1"], re.search("again with: (.+)", said)[1])
    assert_no_word(site)
    succeed(site, "pgbatonctl promote-cluster --force")
    assert login(machines, "b1") == "admitted\n"
    assert LINE not in succeed(machines["a1"], "pgbatonctl show-config")


def test_without_the_option_check_and_the_promotion_say_it(machines):
    site = make_site(machines, "c1", FAR["c1"])
    assert re.search(f"^note .*{WARNING}.*samenet_moved", site.run("pgbatonctl", "check")[1], re.M)
    follow_the_remedy(machines, "c1", succeed(site, "pgbatonctl promote-cluster --force"))


def test_a_cluster_that_comes_back_from_its_backups_says_it(machines):
    succeed(machines["a1"], "pgbatonctl backup now")  # It has lines for the far network too.
    machines["a1"].cut_power()
    said = succeed(machines["lost"], f"pgbatonctl setup lost={FAR['lost']} --tls"
                                     " --from-backup /srv/backup --lost --force")
    one_server.wait_for_role([machines["lost"]], "Leader")
    follow_the_remedy(machines, "lost", said)
