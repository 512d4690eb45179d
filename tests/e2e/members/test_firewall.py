"""The probe of the ports does not make a firewall ban the other nodes."""

import re

import pytest

import net
from lab import POSTGRES_PORT, REST_PORT, BareLab

pytestmark = pytest.mark.rotates


def iptables(lab, name, words):
    return net.run("ip", "netns", "exec", lab.net.prefix + name, "iptables", "-w", *words.split())


def limit(lab, name):
    """The rules of `ufw limit`, for both ports. They spare the client, which is the test."""
    new = (f"-A INPUT -i eth0 ! -s {lab.net.addresses['client']} -p tcp -m multiport --dports "
           f"{POSTGRES_PORT},{REST_PORT} -m conntrack --ctstate NEW -m recent")
    iptables(lab, name, f"{new} --set")
    iptables(lab, name, f"{new} --update --seconds 30 --hitcount 6 -j REJECT")


def counts(lab, name):
    """The new connections of other nodes, and how many of them were rejected."""
    rules = iptables(lab, name, "-v -S INPUT")
    return [int(count) for count in re.findall(r"-m recent .* -c (\d+) ", rules)]


def test_under_ufw_limit_the_replica_follows_after_a_failover():
    with BareLab() as lab:
        lab.start()
        lab.wait_until_healthy()
        old, replicas = lab.primary(), lab.replicas()
        for name in replicas:
            limit(lab, name)
        lab.wait_while(lambda: not any(counts(lab, name)[1] for name in replicas), 10, "no ban")
        lab.kill_node(old)
        new = lab.wait_for_another_primary(old)
        lab.wait_for(lambda: lab.sql(new, "SELECT 1 FROM pg_stat_replication"), "the replica")
        assert counts(lab, new)[1] == 0


def test_the_key_turns_the_probe_off_and_on():
    with BareLab(names=("n1", "n2"), dcs={"port_probe_interval": 0}) as lab:
        lab.start()
        lab.wait_until_healthy()
        [replica] = lab.replicas()
        limit(lab, replica)
        lab.wait_while(lambda: counts(lab, replica) == [0, 0], 5, "no probe")
        lab.patch_config({"port_probe_interval": 2})
        lab.wait_for(lambda: counts(lab, replica)[0] >= 2, "probes")


def test_by_default_a_closed_port_is_named_and_causes_no_ban():
    with BareLab(names=("n1", "n2")) as lab:
        lab.start()
        lab.wait_until_healthy()
        primary, [replica] = lab.primary(), lab.replicas()
        limit(lab, replica)
        iptables(lab, replica, f"-A INPUT -s {lab.nodes[primary].address} -p tcp --syn "
                               f"--dport {POSTGRES_PORT} -j DROP")
        lab.wait_while(lambda: counts(lab, replica)[1] == 0, 100, "no ban")
        lab.wait_for(lambda: "can connect to port" in lab.ctl("list").stdout, "the finding")
        assert counts(lab, replica)[1] == 0
