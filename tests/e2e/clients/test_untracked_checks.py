"""The manual's rules keep HAProxy's checks out of a node's connection tracking."""

import contextlib
import pathlib
import socket

import pytest

import manual
import net
from lab import PATIENCE, REST_PORT

pytestmark = pytest.mark.rotates

CHECKS = 20


def test_the_checks_of_a_listed_machine_take_no_entries(tmp_path: pathlib.Path) -> None:
    def count_after_checks(host: str) -> int:
        for _ in range(CHECKS):
            with hosts.inside(host):
                socket.create_connection((hosts.addresses["n1"], REST_PORT), PATIENCE).close()
            door.accept()[0].close()
        return int(net.run(*on_node, "cat", "/proc/sys/net/netfilter/nf_conntrack_count"))

    [rules] = manual.blocks(manual.section("haproxy", "What the checks cost"), "text")
    (tmp_path / "rules").write_text(rules.replace("10.0.0.", net.SUBNET))
    with contextlib.closing(net.Net(["n1", "other"])) as hosts:
        on_node = ("ip", "netns", "exec", hosts.prefix + "n1")
        net.run(*on_node, *"iptables -w -A INPUT -m conntrack --ctstate INVALID -j DROP".split())
        net.run(*on_node, "nft", "-f", str(tmp_path / "rules"))
        with hosts.inside("n1"):
            door = socket.create_server(("", REST_PORT))
        with door:
            assert count_after_checks("client") == 0
            assert count_after_checks("other") > 0
