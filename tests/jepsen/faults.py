"""Faults for the drills. Each is a function of the lab, a node, a source of chance, and `undo`.

What heal() and Lab.recover() do not undo is left to `undo`, an ExitStack that the drill closes when
the fault is over. A fault that has a length of its own returns when it ends, by time.monotonic().
"""

import collections
import contextlib
import http.client
import itertools
import os
import re
import shutil
import signal
import subprocess
import time

from for_good import leave_a_minority_off
from hardware import OTHER_BUILD
from lab import ANSWER_LATEST, BUILD, PATIENCE, POSTGRES_PORT, REST_PORT, SLOW_POLL_SECONDS, full

# `costs_rows`: without synchronous replication it may lose the last commits. `hits_one`: if the node
# is a standby, the primary must not notice anything. `forgets`: the node has lost its Raft store.
# If a majority has lost it, people have to help. `stops`: daemons end in order, so the primary may
# be left as the only voter. `spares_primary`: it must not notice anything, whichever node is drawn.
Fault = collections.namedtuple("Fault", "name hit costs_rows hits_one forgets stops spares_primary")

FAULTS = []

PAGE_BYTES = 4096  # of LMDB


def fault(costs_rows=True, hits_one=True, forgets=False, stops=False, spares_primary=False):
    def register(hit):
        name = hit.__name__.replace("_", "-")
        FAULTS.append(Fault(name, hit, costs_rows, hits_one, forgets, stops, spares_primary))
        return hit

    return register


# --- The network. ---


@fault()
def isolate(lab, name, rng, undo):
    lab.net.cut(name)


@fault()
def cut_what_it_hears(lab, name, rng, undo):
    lab.net.cut_in(name)


@fault()
def cut_what_it_says(lab, name, rng, undo):
    lab.net.cut_out(name)


@fault()
def pull_the_cable(lab, name, rng, undo):
    lab.net.link_down(name)


@fault()
def leave_only_clients(lab, name, rng, undo):
    """No other node reaches it, but clients do."""
    for other in lab.nodes.keys() - {name}:
        lab.net.cut(name, other)


@fault(hits_one=False)
def cut_off_the_primary(lab, name, rng, undo):
    """Only clients reach it, until another node has been the primary for a second."""
    old = lab.primary() or name
    leave_only_clients(lab, old, rng, undo)
    end = time.monotonic() + lab.ttl + ANSWER_LATEST  # Another fault may prevent a failover.
    while time.monotonic() < end:
        if any(lab.status(other, "/primary") == 200 for other in lab.nodes.keys() - {old}):
            return time.monotonic() + 1
        time.sleep(SLOW_POLL_SECONDS)
    return end


@fault(hits_one=False)
def cut_clients(lab, name, rng, undo):
    """The nodes reach each other, and clients do not reach this one."""
    for port in (POSTGRES_PORT, REST_PORT):
        lab.net.cut_port(name, "client", port)


def separate(lab, some, others):
    for name in some:
        for other in others:
            lab.net.cut(name, other)


@fault(hits_one=False)
def cut_into_halves(lab, name, rng, undo):
    names = rng.sample(list(lab.nodes), len(lab.nodes))
    middle = len(names) // 2
    separate(lab, names[:middle], names[middle:])


@fault(hits_one=False)
def leave_a_bridge(lab, name, rng, undo):
    """Two halves that only this node reaches."""
    others = sorted(lab.nodes.keys() - {name})
    rng.shuffle(others)
    middle = len(others) // 2
    separate(lab, others[:middle], others[middle:])


@fault(hits_one=False)
def cut_all_links(lab, name, rng, undo):
    """A switch reboots, for 1 to 30 s: less than a lease, less than a suspension, or longer.

    In half of the cases the clients are behind it too.
    """
    end = time.monotonic() + rng.uniform(*rng.choice([(1, 3), (3, 10), (10, 30)]))
    if rng.random() < 0.5:
        for each in lab.nodes:
            lab.net.cut(each)
    else:
        for each, other in itertools.combinations(lab.nodes, 2):
            lab.net.cut(each, other)
    return end


@fault()
def flap(lab, name, rng, undo):
    """The cable comes and goes."""
    link = f"ip -n {lab.net.prefix}{name} link set eth0"
    loop = f"while :; do {link} down; sleep 0.3; {link} up; sleep 0.3; done"
    undo.callback(lab.net.link_up, name)
    undo.enter_context(lab.running("client", ["sh", "-c", loop]))


@fault(hits_one=False)
def lose_packets(lab, name, rng, undo):
    for other in lab.nodes.keys() - {name}:
        lab.net.lose(name, other, 0.2)


@fault(hits_one=False)
def starve_the_link(lab, name, rng, undo):
    lab.net.slow_down(name, kilobits=500)
    undo.callback(lab.net.full_speed, name)


@fault(hits_one=False)
def delay_packets(lab, name, rng, undo):
    delay_ms = rng.choice([10, 50, 200])
    undo.enter_context(lab.net.delayed(name, delay_ms, jitter_ms=delay_ms // 2))


# --- Processes. ---


def postgres_processes(lab, name, kind):
    """The pids of PostgreSQL's children whose title matches."""
    found = []
    for pid in lab.net.pids(name):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline") as title:
            if re.match("postgres: .*" + kind, title.read()):
                found.append(pid)
    return found


def send(number, *pids):
    """Whoever is gone already needs no signal."""
    for pid in filter(None, pids):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


@fault()
def kill_the_daemon(lab, name, rng, undo):
    lab.kill_daemon(name)


@fault(costs_rows=False)
def restart_the_daemon(lab, name, rng, undo):
    lab.kill_daemon(name)
    lab.start(name)


def stop_in_order(lab, names, rng, undo):
    """At the same time, or with pauses. Returns when they have had the time to end."""
    for name in names:
        lab.signal_daemon(name, signal.SIGTERM)
        undo.callback(lab.nodes[name].daemon.wait, PATIENCE)  # Only then can it be started again.
        time.sleep(rng.choice([0, 0, 0.05, 0.3, 2]))
    return time.monotonic() + rng.choice([0, 3, 6])


@fault(costs_rows=False, stops=True)
def stop_the_daemon(lab, name, rng, undo):
    stop_in_order(lab, [name], rng, undo)


# A replica that left early may take over at the next start, before the last primary is back.
@fault(hits_one=False, stops=True)
def stop_some_daemons(lab, name, rng, undo):
    """Any set of them, in any order."""
    return stop_in_order(lab, rng.sample(list(lab.nodes), rng.randint(2, len(lab.nodes))), rng, undo)


@fault(costs_rows=False, hits_one=False, spares_primary=True, stops=True)
def stop_all_replicas(lab, name, rng, undo):
    primary = lab.primary()  # After an earlier fault there may be none.
    names = [each for each in lab.nodes if each != primary]
    return stop_in_order(lab, rng.sample(names, len(names)), rng, undo)


@fault(hits_one=False, stops=True)
def shut_down_and_start(lab, name, rng, undo):
    """All nodes stop in one order and start in another one, the last of them late."""
    stop_in_order(lab, rng.sample(list(lab.nodes), len(lab.nodes)), rng, undo)
    for node in lab.nodes.values():
        with contextlib.suppress(subprocess.TimeoutExpired):  # Another fault may hold it up.
            node.daemon.wait(ANSWER_LATEST)
    for each in rng.sample(list(lab.nodes), len(lab.nodes) - 1):
        lab.start(each)
        time.sleep(rng.choice([0, 0.5, 3]))


@fault()
def freeze_the_daemon(lab, name, rng, undo):
    lab.signal_daemon(name, signal.SIGSTOP)


@fault()
def kill_the_guard(lab, name, rng, undo):
    send(signal.SIGKILL, lab.nodes[name].guard())


@fault()
def freeze_the_guard(lab, name, rng, undo):
    send(signal.SIGSTOP, lab.nodes[name].guard())


@fault(costs_rows=False)
def kill_the_postmaster(lab, name, rng, undo):
    send(signal.SIGKILL, lab.nodes[name].postmaster())


@fault()
def freeze_the_postmaster(lab, name, rng, undo):
    send(signal.SIGSTOP, lab.nodes[name].postmaster())


@fault(costs_rows=False, hits_one=False)
def kill_a_walsender(lab, name, rng, undo):
    send(signal.SIGKILL, *postgres_processes(lab, name, "walsender")[:1])


@fault(hits_one=False)
def freeze_the_walsenders(lab, name, rng, undo):
    send(signal.SIGSTOP, *postgres_processes(lab, name, "walsender"))


@fault(costs_rows=False, hits_one=False)
def kill_a_backend(lab, name, rng, undo):
    send(signal.SIGKILL, *postgres_processes(lab, name, r"postgres postgres .*\(")[:1])


@fault(hits_one=False)
def freeze_a_backend(lab, name, rng, undo):
    send(signal.SIGSTOP, *postgres_processes(lab, name, r"postgres postgres .*\(")[:1])


# --- Machines and disks. ---


def switch_off(lab, *names):
    """All processes end, and what they have not synced is lost."""
    for name in names:
        lab.kill_node(name)
    for name in names:
        for disk in lab.node(name).disks:
            disk.lose_power()


@fault()
def cut_the_power(lab, name, rng, undo):
    switch_off(lab, name)


@fault(hits_one=False)
def cut_all_power(lab, name, rng, undo):
    """All nodes come back in any order, and the last one late."""
    switch_off(lab, *lab.nodes)
    lab.start(*rng.sample(list(lab.nodes), len(lab.nodes) - 1))


@fault(hits_one=False, stops=True)
def leave_nodes_off(lab, name, rng, undo):
    """Stops, deaths and boots in any order. Then a minority stays off until the end of the run."""
    leave_a_minority_off(lab, rng, switch_off)


@fault()
def fill_the_raft_volume(lab, name, rng, undo):
    undo.enter_context(full(lab.nodes[name].raft))


@fault()
def fill_the_data_volume(lab, name, rng, undo):
    undo.enter_context(full(lab.nodes[name].home))


@fault()
def slow_the_disk(lab, name, rng, undo):
    lab.nodes[name].hardware.behave(sync_seconds=rng.choice([0.05, 0.3, 2.0]))


@fault()
def fail_the_disk(lab, name, rng, undo):
    lab.nodes[name].hardware.behave(sync_fails=True)


@fault()
def pause_the_machine(lab, name, rng, undo):
    """All but its clocks stand still."""
    send(signal.SIGSTOP, *lab.net.pids(name))


# --- The wall clock. ---


def some_step(rng):
    """Seconds, from what a careful NTP corrects to what a dead battery leaves behind."""
    return rng.choice([-1, 1]) * rng.choice([0.2, 3, 60, 3600, 20 * 365 * 86400])


@fault()
def set_the_clock(lab, name, rng, undo):
    lab.nodes[name].hardware.behave(clock_ahead=some_step(rng))


@fault()
def swing_the_clock(lab, name, rng, undo):
    """It jumps to and fro all the time."""
    undo.enter_context(lab.nodes[name].hardware.swinging(some_step(rng)))


# --- The Raft store. ---


def empty(folder):
    for path in folder.iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()


@fault(forgets=True)
def empty_the_raft_store(lab, name, rng, undo):
    lab.kill_node(name)
    empty(lab.nodes[name].raft)
    lab.start(name)


@fault(forgets=True)
def damage_the_raft_store(lab, name, rng, undo):
    """A third of its pages are garbage."""
    lab.kill_node(name)
    with open(lab.nodes[name].raft / "data.mdb", "r+b") as store:
        pages = len(store.read().rstrip(b"\0")) // PAGE_BYTES + 1
        for page in rng.sample(range(pages), pages // 3 + 1):
            store.seek(page * PAGE_BYTES)
            store.write(rng.randbytes(PAGE_BYTES))
    lab.start(name)


@fault(forgets=True)
def roll_back_the_raft_store(lab, name, rng, undo):
    """To where it was before it acknowledged some entries."""
    lab.kill_node(name)
    copy = (lab.nodes[name].raft / "data.mdb").read_bytes()
    lab.start(name)
    for _ in range(5):
        change_the_configuration(lab, name, rng, undo)
    lab.kill_node(name)
    (lab.nodes[name].raft / "data.mdb").write_bytes(copy)
    lab.start(name)


# --- What operators do. ---


def ask(lab, name, path, body, method="POST", timeout=0.5):
    """Whether it succeeds is not the point here."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        lab.rest(name, path, method, body, timeout)


@fault(costs_rows=False, hits_one=False)
def switch_over(lab, name, rng, undo):
    ask(lab, name, "/switchover", {"leader": lab.primary()})


@fault(costs_rows=False)
def restart_postgresql(lab, name, rng, undo):
    ask(lab, name, "/restart", {})


@fault(costs_rows=False)
def rebuild(lab, name, rng, undo):
    ask(lab, name, "/reinitialize", {"force": True})


@fault(costs_rows=False, hits_one=False)
def change_the_configuration(lab, name, rng, undo):
    parameters = {"work_mem": f"{rng.randint(4, 9)}MB", "max_connections": rng.randint(90, 110)}
    ask(lab, name, "/config", {"postgresql": {"parameters": parameters}}, "PATCH")


@fault(costs_rows=False, hits_one=False)
def change_the_synchronous_mode(lab, name, rng, undo):
    change_setting(lab, name, rng, "synchronous_mode", ["on", "quorum"])


@fault(costs_rows=False, hits_one=False)
def change_the_synchronous_count(lab, name, rng, undo):
    change_setting(lab, name, rng, "synchronous_node_count", range(1, len(lab.nodes)))


@fault(costs_rows=False, hits_one=False)
def change_the_synchronous_strictness(lab, name, rng, undo):
    change_setting(lab, name, rng, "synchronous_mode_strict", [False, True])


def change_setting(lab, name, rng, key, values):
    """Asks for another value than the present one. It stays until the end of the run."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        status, config = lab.rest(name, "/config", timeout=0.5)
        others = [value for value in values if status != 200 or value != config.get(key)]
        ask(lab, name, "/config", {key: rng.choice(others)}, "PATCH")


@fault(forgets=True)
def replace_a_member(lab, name, rng, undo):
    """The node is removed, and joins again as a new one."""
    lab.kill_node(name)
    if primary := lab.primary():
        ask(lab, primary, f"/members/{name}", None, "DELETE", ANSWER_LATEST)
    empty(lab.nodes[name].raft)
    lab.start(name)


def replace_programs(lab, names, build):
    """As the package does it: only the daemon is replaced. One node after the other."""
    for name in names:
        lab.nodes[name].hardware.install(build)
        lab.kill_daemon(name)
        lab.start(name)
        end = time.monotonic() + ANSWER_LATEST
        while lab.state(name) is None and time.monotonic() < end:
            time.sleep(0.05)  # Another fault may keep it from answering.


@fault(costs_rows=False, hits_one=False)
def upgrade(lab, name, rng, undo):
    """All nodes get another build, the primary last, and then this one again."""
    primary = lab.primary()
    names = sorted(lab.nodes, key=lambda each: (each == primary, each))
    undo.callback(replace_programs, lab, names[::-1], BUILD)
    replace_programs(lab, names, OTHER_BUILD)


def mix_versions(lab, rng, undo):
    """Some nodes, but not all, get another build for the time of the fault."""
    names = rng.sample(list(lab.nodes), rng.randint(1, len(lab.nodes) - 1))
    undo.callback(replace_programs, lab, names, BUILD)
    replace_programs(lab, names, OTHER_BUILD)
    time.sleep(rng.choice([0, 2]))  # The leader may not know their versions yet.


@fault(hits_one=False)
def cut_all_links_of_two_versions(lab, name, rng, undo):
    mix_versions(lab, rng, undo)
    return cut_all_links(lab, name, rng, undo)


@fault(hits_one=False, stops=True)
def stop_daemons_of_two_versions(lab, name, rng, undo):
    mix_versions(lab, rng, undo)
    return stop_some_daemons(lab, name, rng, undo)


NAMED = {fault.name: fault for fault in FAULTS}


def heal(lab):
    """Ends all that is not left to `undo`."""
    for name, node in lab.nodes.items():
        send(signal.SIGCONT, *lab.net.pids(name))
        node.hardware.behave()
    lab.net.heal()
