"""Clients that reach the nodes by IPv6, or through NAT."""

import pathlib

import net
from lab import Lab

VIP6 = "fd77::50"


def run(lab: Lab, host: str, words: str) -> str:
    return str(net.run("ip", "netns", "exec", lab.net.prefix + host, *words.split()))


def put_behind_router(lab: Lab) -> None:
    """The host "behind" reaches the nodes only through the NAT of the outsider "router"."""
    net.run("ip", "netns", "add", lab.net.prefix + "behind")
    run(lab, "router", f"ip link add in0 type veth peer name eth0 netns {lab.net.prefix}behind")
    for host, link, number in (("router", "in0", 1), ("behind", "eth0", 2)):
        run(lab, host, f"ip addr add 10.79.0.{number}/24 dev {link}")
        run(lab, host, f"ip link set {link} up")
    run(lab, "behind", "ip route add default via 10.79.0.1")
    with lab.net.inside("router"):
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    run(lab, "router", "iptables -w -t nat -A POSTROUTING -o eth0 -j MASQUERADE --random")


def add_ipv6(lab: Lab) -> None:
    """Each host gets an address in the network of VIP6."""
    for host, address in lab.net.addresses.items():
        run(lab, host, f"ip addr add fd77::{address.split('.')[-1]}/64 dev eth0 nodad")
