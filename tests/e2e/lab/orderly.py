"""Steps of the tests that stop nodes in order, and leave some of them off."""

import contextlib
import re
import signal
import time

from lab import PATIENCE, TTL, now

QUORUM = {"synchronous_mode": "quorum"}

LATE_LINK_SECONDS = 10


def wait_for_all_votes(lab):
    lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for every node")


def whole(lab, mode="quorum"):
    """The primary and the other nodes, once all vote and stream in this synchronous_mode."""
    lab.wait_until_healthy()
    lab.patch_config({"synchronous_mode": mode})
    wait_for_all_votes(lab)
    primary = lab.wait_for_primary()
    others = [name for name in lab.nodes if name != primary]
    wait_for_followers(lab, others, mode)
    return primary, *others


def wait_for_followers(lab, names, mode="quorum"):
    """Until they stream from the primary, and its commits wait for them as the mode says."""

    def follows(name):
        members = lab.members()
        return (
            members.get(name, {}).get("state") == "streaming"
            and members[name].get("timeline") == members.get(lab.primary(), {}).get("timeline")
            and lab.status(name, "/quorum" if mode == "quorum" else "/async") == 200
        )

    for name in names:
        lab.wait_for(lambda name=name: follows(name), f"{name} to follow")


def wait_for_writes(lab, probe, name):
    moment, host = now(), lab.nodes[name].address
    lab.wait_for(lambda: probe.wrote_since(moment, host), f"writes on {name}")


def stop_together(lab, names, pause=0):
    """`pause` is the time between two signals, in seconds."""
    for name in names:
        lab.signal_daemon(name, signal.SIGTERM)
        time.sleep(pause)
    for name in names:
        assert lab.nodes[name].daemon.wait(PATIENCE) == 0


def stop_in_turn(lab, names):
    for name in names:
        lab.stop_daemon(name)


def flat(done):
    """All that pgbatonctl has printed, in one line."""
    return " ".join((done.stdout + done.stderr).split())


def go_on(lab, *command, **how):
    """A failover without a quorum, or `recover`. Nodes refuse both right after their start."""
    def attempt():
        done = lab.ctl(*command, check=False, **how)
        assert done.returncode == 0 or "a member has just started" in flat(done), flat(done)
        return done if done.returncode == 0 else None

    return lab.wait_for(attempt, f"`{command[0]}` to succeed")


def wait_for_words(lab, name, command, *patterns):
    """Until the command, typed on this node, prints all of them."""
    said = ""

    def says_all():
        nonlocal said
        said = flat(lab.ctl(*command.split(), on=name, check=False))
        return all(re.search(pattern, said) for pattern in patterns)

    try:
        lab.wait_for(says_all, f"{patterns} from `{command}` on {name}")
    finally:
        print(f"`{command}` on {name}: {said}")
    return said


def assert_nobody_serves(lab, seconds=1.5 * TTL):
    """Neither a health check nor a PostgreSQL says that it takes writes."""
    running = [name for name, node in lab.nodes.items() if node.is_running()]

    def takes_writes(name):
        return lab.try_sql(name, "SELECT pg_is_in_recovery()", where=name) == [(False,)]

    lab.wait_while(
        lambda: lab.primary() is None and not any(map(takes_writes, running)),
        seconds,
        "nobody may serve",
    )


def assert_waits_for_others(lab, name):
    """The node runs alone after a boot. It does not serve, and `list` says what helps."""
    # A node that no leader has told what is decided knows only the addresses.
    named = [f'start.*("{n}"|{node.address}:)' for n, node in lab.nodes.items() if n != name]
    wait_for_words(lab, name, "list", "pgbatonctl recover", *named)
    assert_nobody_serves(lab)


def leave_alone_and_stop(lab, primary, replicas):
    """The replicas stop in turn. Each has a row more than the one before; the primary has all."""
    lab.sql(primary, "DROP TABLE IF EXISTS steps; CREATE TABLE steps (name text)")
    for gone, name in enumerate(replicas):
        lab.sql(primary, "INSERT INTO steps VALUES (%s)", name)
        lab.wait_until_replicated(standbys=len(replicas) - gone)
        lab.stop_daemon(name)
    lab.sql(primary, "INSERT INTO steps VALUES (%s)", primary)
    lab.stop_daemon(primary)


def assert_all_have(lab, primary, names, steps):
    """The primary takes a write, and then these nodes have just that row and the given ones."""
    lab.sql(primary, "INSERT INTO steps VALUES ('new')")
    rows = {(step,) for step in [*steps, "new"]}
    for name in [primary, *names]:
        lab.wait_for(lambda name=name: set(lab.try_sql(name, "TABLE steps") or ()) == rows,
                     f"{rows} on {name}")


@contextlib.contextmanager
def booted_with_a_late_link(lab, old):
    """The old primary acknowledges nothing to a client on its machine until the block ends."""
    lab.net.link_down(old)
    with lab.probe(where=old, nodes=[old], wait=False) as inside:
        lab.boot(old)
        wait_for_words(lab, old, "list", "pgbatonctl recover")  # Its own machine reaches it.
        lab.wait_while(lambda: not inside.acknowledged(), LATE_LINK_SECONDS, f"{old} serves")
        assert lab.nodes[old].is_running() and inside.process.poll() is None
        lab.net.link_up(old)
        yield
    assert not inside.acknowledged()


@contextlib.contextmanager
def no_crash(lab):
    """No server ends other than by a fast shutdown."""
    offsets = {node.log: node.log.stat().st_size for node in lab.nodes.values()}
    yield
    for log, offset in offsets.items():
        text = log.read_bytes()[offset:].decode()
        assert not re.search("immediate shutdown|was interrupted|not properly shut down", text), log
