"""What `setup`, `join`, `check` and their siblings say about firewalld and ufw.

The kernel really rejects or drops, in the network namespace of each machine. Scripts stand for the
two programs: they list the rules, and take those that we print. The real ones are in
`make e2e-systems`.
"""

import configparser
import json
import re
from xml.etree import ElementTree

import pytest

import systemctl
from empty_machine import empty_machines, members
from lab import ROOT
from waiting import wait_for

pytestmark = pytest.mark.rotates

CODE = "abcdefghijklmnopqrstuvwx"
NODE_PORTS = {2222, 2223, 5432, 8008}
ADMIT = 'iptables -w -I INPUT -p tcp -s "$address" -m multiport --dports "$ports" -j ACCEPT'
FIREWALL_CMD = f"""#!/bin/sh
echo "$*" >>/etc/asked
[ ! -e /etc/broken ] || exit 1
case $1 in
--get-default-zone) exec echo public ;;
--list-all-zones) printf 'public\\nwork (active)\\n  interfaces: eth0\\n'; exec cat /etc/runtime ;;
--permanent) file=/etc/permanent; shift ;;
*) file=/etc/runtime ;;
esac
[ "$1" = --zone=work ] && shift || exit 1
for rule; do
    address=${{rule#*address=}} ports=${{rule#*port=}}
    address=${{address%% *}} ports=${{ports%% *}}
    printf '\\t%s\\n' "${{rule#*=}}" >>$file
    [ $file = /etc/permanent ] || {ADMIT}
done
"""
UFW = f"""#!/bin/sh
[ "$1" != status ] || {{ echo 'Status: active'; exec cat /etc/runtime; }}
address=$5 ports=$9
echo "$ports/tcp ALLOW IN $address" >>/etc/runtime
{ADMIT}
"""


def shell(machine, script, status=0, stdin=""):
    got, said = machine.run("bash", "-ec", script, stdin=stdin)
    assert status is None or got == status, said
    return said


def close(machine, action):
    shell(machine, f"""touch /etc/runtime /etc/asked; echo {CODE} >/etc/code; chmod 600 /etc/code
        iptables -w -A INPUT -i eth0 -p tcp --syn -j {action}""")


def turn_on_firewalld(machine):
    (machine.root / "etc/firewalld").mkdir()
    systemctl.install(machine.programs, systemctl.DAEMON, systemctl.unit("firewalld", "active"))
    (machine.programs / "firewall-cmd").write_text(FIREWALL_CMD)
    (machine.programs / "firewall-cmd").chmod(0o755)
    close(machine, "REJECT --reject-with icmp-admin-prohibited")


def turn_on_ufw(machine):
    shell(machine, """mkdir /etc/ufw /run/layer; echo ENABLED=yes >/etc/ufw/ufw.conf
        mount -t tmpfs tmpfs /run/layer; cat >/run/layer/ufw; chmod 755 /run/layer/ufw
        mount -t overlay overlay -o lowerdir=/run/layer:/usr/sbin /usr/sbin""", stdin=UFW)
    close(machine, "DROP")


def lend_iptables(machine):
    """Its name leads through /etc/alternatives, which such a machine lacks."""
    link = machine.programs / "iptables"
    if not link.is_symlink():
        link.symlink_to("/usr/sbin/xtables-nft-multi")


def commands(said):
    return re.findall(r"(?:^    |`)sudo ((?:firewall-cmd|ufw) [^`\n]*)", said, re.MULTILINE)


def paste(machine, said):
    assert commands(said), said
    shell(machine, "\n".join(commands(said)))


def rules(machine, file="runtime"):
    """The ports that firewalld opens to each host."""
    names = {address: name for name, address in machine.net.addresses.items()}
    found = {}
    for address, port in re.findall(r"address=(\S+) port port=(\d+)",
                                    (machine.root / "etc" / file).read_text()):
        found.setdefault(names[address], set()).add(int(port))
    return found


def begin(machine, words):
    """A command that waits for other machines, and what it says until then."""
    process, said = machine.popen("pgbatonctl", *words.split(), "--code-file", "/etc/code"), ""
    for line in process.stdout:
        said += line
        if "--code-file FILE" in line:
            return process, said
    raise AssertionError(said)


def notes(machine):
    rows = json.loads(shell(machine, "pgbatonctl check -f json 2>/dev/null", None))
    return [row for row in rows if row.get("Code") == "firewall_closed"]


@pytest.fixture(name="machines")
def make_machines():
    with empty_machines(["n1", "n2", "w3"]) as machines:
        lend_iptables(machines["n1"])
        yield *machines.values(), machines["n1"].net.addresses


def test_the_printed_commands_make_a_cluster_and_admit_only_its_nodes(machines):
    n1, n2, w3, at = machines
    turn_on_firewalld(n1)
    turn_on_ufw(n2)
    turn_on_firewalld(w3)
    setup, said = begin(n1, "setup --ttl 10 --port 5433 --witness w3 " +
                        " ".join(f"{name}={at[name]}" for name in ("n1", "n2", "w3")))
    join = f"pgbatonctl join {at['n1']}"
    refusal = shell(n2, join, 1, CODE)
    assert "No route to host; that machine may be down, or its firewalld" in refusal
    assert "run the following there" in refusal
    assert len(commands(refusal)) == 2 and all(
        f"address={at['n2']} port port=2223 " in line for line in commands(refusal))

    assert "firewalld" in said and not rules(n1)
    paste(n1, said)
    assert rules(n1) == rules(n1, "permanent") == {
        "n2": {2222, 2223, 5433, 8008}, "w3": {2222, 2223, 8008}}
    of_n2, of_w3 = (shell(machine, join, 0, CODE) for machine in (n2, w3))
    assert setup.wait() == 0
    assert commands(of_n2) == [
        f"ufw allow proto tcp from {at[name]} to any port 2222,2223,5433,8008"
        for name in ("n1", "w3")]
    paste(n2, of_n2)

    # The witness has not followed `join`, so `check` tells it again.
    found = notes(w3)
    assert [(row["State"], row["Level"]) for row in found] == [("ok", "note")] * 2
    assert "firewalld" in of_w3 and "firewalld" in found[0]["Text"]
    paste(w3, " ".join(row["Help"] for row in found))
    assert rules(w3) == rules(w3, "permanent") == dict.fromkeys(("n1", "n2"), {2222, 2223, 8008})
    wait_for(lambda: "streaming" in [row["State"] for row in members(n1).values()], "replica")

    # Rules that we cannot read may admit the nodes. While these get in, nobody asks or tells.
    shell(n1, ": >/etc/runtime")
    wait_for(lambda: not notes(n1), "silence")
    shell(n1, ": >/etc/asked")
    assert not notes(n1) and not (n1.root / "etc/asked").read_text()

    # A sibling needs only the port of the meeting.
    for machine in n1, n2, w3:
        shell(machine, "pgbatonctl settings unset tls --force")
    enabling, said = begin(n1, "tls enable")
    enabling.kill()
    paste(n1, said)
    assert rules(n1) == {"n2": {2223}, "w3": {2223}}


def test_a_firewall_that_is_open_off_or_broken_fails_no_command(machines):
    n1, _, _, at = machines
    turn_on_firewalld(n1)
    shell(n1, f"pgbatonctl setup --ttl 10 n1={at['n1']}")
    assert not (n1.root / "etc/asked").read_text()
    wait_for(lambda: members(n1).get("n1", {}).get("State") == "running", "primary")

    def advice():
        adding, said = begin(n1, f"member add n2={at['n2']}")
        adding.kill()
        adding.wait()
        return said

    said = advice()
    assert "Every other node" in said
    paste(n1, said)
    assert rules(n1) == {"n2": NODE_PORTS} and "firewall" not in advice()
    shell(n1, "touch /etc/broken")
    assert "could not be read" in advice()
    systemctl.install(n1.programs, systemctl.DAEMON)
    assert "firewall" not in advice()


def test_a_standby_cluster_gets_the_port_of_postgresql_and_its_first_node_the_meeting(machines):
    n1, _, _, at = machines
    turn_on_firewalld(n1)
    shell(n1, f"pgbatonctl setup --ttl 10 n1={at['n1']}")
    wait_for(lambda: members(n1).get("n1", {}).get("State") == "running", "primary")
    inviting, said = begin(n1, f"invite-cluster b b1={at['n2']} b2={at['w3']}")
    inviting.kill()
    paste(n1, said)
    assert rules(n1) == {"n2": {2223, 5432}, "w3": {5432}}


def test_a_join_that_gets_no_answer_names_ufw(machines):
    n1, n2, _, at = machines
    turn_on_ufw(n1)
    said = shell(n2, f"pgbatonctl join {at['n1']}", 1, CODE)
    assert commands(said) == [f"ufw allow proto tcp from {at['n2']} to any port 2223"]


def test_the_service_and_the_profile_have_the_ports_of_a_node():
    def numbers(ranges):
        ends = [[int(end) for end in re.split("[-:]", each)] for each in ranges]
        return {port for each in ends for port in range(each[0], each[-1] + 1)}

    service = ElementTree.parse(ROOT / "conf/firewalld.xml")
    profile = configparser.ConfigParser()
    profile.read(ROOT / "conf/ufw.ini")
    assert numbers(port.get("port") for port in service.iter("port")) == NODE_PORTS
    assert numbers(profile["pgbaton"]["ports"].removesuffix("/tcp").split(",")) == NODE_PORTS
