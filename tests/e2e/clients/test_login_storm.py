"""A thousand logins wait in a switchover. They let the replicas go first, and if they are in their
way all the same, the next primary does not commit alone.

On a quick machine the replicas would win that race. So a filter drops their SYNs, as a full accept
queue does. tests/unit/test_ha_crowd.c has the other cases.
"""

import contextlib
import datetime
import os
import re
import resource
import signal
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab import POSTGRES_PORT, BareLab, Lab
from router import run
from shipped import VIP
from switchover import switch_over

pytestmark = pytest.mark.rotates

LOGINS = 1000
JOINED = 7  # Seconds. Without a crowd, a replica that does not stream is left out after 5.


@pytest.fixture(name="lab")
def cluster_with_a_gate() -> Iterator[Lab]:
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
    with BareLab(dcs={"ttl": 8, "synchronous_mode": "quorum"}) as lab:
        for node in lab.nodes.values():
            note = node.home / "to-freeze"
            node.change_settings({
                "vip": f"{VIP}/24", "vip_hold_logins": True,
                "postgresql": {"before_stop": f"! test -e {note} || kill -STOP $(cat {note})"},
            })
        lab.start()
        lab.wait_until_synchronous()
        yield lab
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)


@contextlib.contextmanager
def in_a_switchover(lab: Lab, old: str, new: str) -> Iterator[None]:
    """The stop of the old primary cannot end before the block does."""
    [(checkpointer,)] = lab.sql(
        old, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    (lab.nodes[old].home / "to-freeze").write_text(str(checkpointer))
    with ThreadPoolExecutor(1) as thread:
        changed = thread.submit(switch_over, lab, new)
        try:
            lab.wait_for(lambda: "action: stop" in lab.nodes[old].log.read_text(), "the stop")
            yield
        finally:
            os.kill(checkpointer, signal.SIGCONT)
        changed.result()


def logged_at(lab: Lab, name: str, words: str) -> float:
    line = re.compile(rf"^(\S+ \S+) INFO: .*{words}", re.MULTILINE)
    found = lab.wait_for(lambda: line.findall(lab.nodes[name].log.read_text()), words)
    return datetime.datetime.strptime(found[-1], "%Y-%m-%d %H:%M:%S,%f").timestamp()


def commits_alone(lab: Lab, name: str) -> bool:
    """By the log, because the server may take no session."""
    log = lab.nodes[name].log.read_text()
    return re.findall(r"synchronous_standby_names in effect: '(.*)'", log)[-1:] == [""]


def test_a_storm_lets_the_replicas_go_first_and_no_commit_ends_without_them(lab: Lab) -> None:
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    with contextlib.ExitStack() as undo:
        with in_a_switchover(lab, old, new):
            for node in lab.nodes.values():
                run(lab, new, f"iptables -w -A INPUT -i eth0 -s {node.address} -p tcp"
                    f" --dport {POSTGRES_PORT} --syn -j DROP")
            with lab.net.inside("client"):
                logins = [undo.enter_context(socket.socket()) for _ in range(LOGINS)]
            for login in logins:
                login.setblocking(False)
                login.connect_ex((VIP, POSTGRES_PORT))
        released = logged_at(lab, old, r"vip: \d+ logins were held")
        assert released - logged_at(lab, old, f'primary is serving: "{new}"') > 0.9

        lab.wait_while(lambda: not commits_alone(lab, new), JOINED, "commits that wait")
        assert "are queued ahead of a synchronous replica" in lab.nodes[new].log.read_text()
    run(lab, new, "iptables -w -F INPUT")
    lab.wait_for(lambda: lab.try_sql(new, "SELECT pg_current_xact_id()"), "a commit")
    lab.wait_until_synchronous()
