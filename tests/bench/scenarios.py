"""Faults and planned changes, and what clients see of them."""

import collections
import contextlib
import itertools
import pathlib
import random
import re
import signal
import sys
import time
import traceback

import psycopg2

import breakdown
import lab
import systems
from waiting import wait_for

CLIENT = pathlib.Path(__file__).with_name("client.py")
WARM_UP_SECONDS = 2.0  # Of load before the fault.
QUIET_SECONDS = 3.0  # After a fault that clients must not notice.
POLL_SECONDS = 0.02
ROUND_SECONDS = lab.TTL / 10
OUTAGE_SECONDS = 5
GAP_DEADLINE = 90
WHOLE_DEADLINE = 90
PLANNED_RUNS = 3  # At least. A planned change is soon measured, and its tenths of a second count.

# What docs/clients.md gives a client with several hosts: its options, and those of its kernel.
MULTI_HOST_OPTIONS = ("target_session_attrs=read-write connect_timeout=2"
                      " keepalives_idle=1 keepalives_interval=1 keepalives_count=2")
CLIENT_KERNEL = re.findall(r"^(net\.ipv4\.\w+) = (\d+)$",
                           (lab.ROOT / "docs/clients.md").read_text(), re.MULTILINE)

# `heal` lets the old node in again; `lease`: the old primary's has to run out first;
# `unnoticed`: clients must not notice anything; `before` runs after the checkpoint;
# `lasts`: the fault is healed after this many seconds, whether clients write or not;
# `is_slow`: the archive is.
Scenario = collections.namedtuple(
    "Scenario", "name title fault load heal floor lease unnoticed before lasts is_slow",
    defaults=(False, None, (), False, False, None, 0, False),
)


def switch_over(cluster, old):
    status, text = cluster.rest(old, "/switchover", "POST", {"leader": old}, timeout=GAP_DEADLINE)
    assert status == 200, f"switchover refused: {status} {text}"


def restart(cluster, old):
    status, text = cluster.rest(old, "/restart", "POST", {}, timeout=GAP_DEADLINE)
    assert status == 200, f"restart refused: {status} {text}"


def kill_postmaster(cluster, old):
    cluster.kill_postmaster(old)


def write_much_wal(cluster, primary):
    """300 MB, which is not enough to begin a checkpoint."""
    cluster.sql(primary,
                "CREATE TABLE much AS SELECT repeat('x', 1000) FROM generate_series(1, 3e5)")
    cluster.sql(primary, "DROP TABLE much")


def kill_node(cluster, old):
    cluster.kill_node(old)


def cut_link(cluster, old):
    cluster.net.cut(old)


def stop_daemon(cluster, old):
    cluster.signal_daemon(old, signal.SIGTERM)


def restart_killed_daemon(cluster, old):
    cluster.kill_daemon(old)
    cluster.start(old)


def start_node(cluster, old):
    cluster.nodes[old].daemon.wait(30)
    cluster.start(old)


def mend_link(cluster, _):
    cluster.net.heal()


def cut_all_links(cluster, _):
    """Clients still reach the nodes. Otherwise the figure would be that of their own TCP timers."""
    for name, other in itertools.permutations(cluster.nodes, 2):
        cluster.net.cut_in(name, other)


def stop_replicas(cluster, old):
    for name in cluster.nodes.keys() - {old}:
        cluster.stop_daemon(name)


def start_all(cluster, _):
    cluster.start()


# `floor` names what PostgreSQL itself has to do meanwhile, see floor.py.
SCENARIOS = [
    Scenario("switchover", "switchover, idle", switch_over, floor=("stop_idle", "promote_idle")),
    Scenario(
        "switchover_load", "switchover under pgbench", switch_over, load=True,
        floor=("stop_load", "promote_load"),
    ),
    Scenario("switchover_slow", "switchover, slow archive", switch_over, is_slow=True),
    Scenario("restart", "restart of the primary", restart),
    Scenario("restart_slow", "restart of the primary, slow archive", restart, is_slow=True),
    Scenario("postmaster", "postmaster killed, idle", kill_postmaster, floor=("crash_idle",)),
    Scenario(
        "postmaster_load", "postmaster killed under pgbench", kill_postmaster, load=True,
        floor=("crash_load",),
    ),
    Scenario(
        "postmaster_wal", "postmaster killed under pgbench, 300 MB after the checkpoint",
        kill_postmaster, load=True, before=write_much_wal,
    ),
    Scenario(
        "node", "node lost", kill_node, heal=start_node, floor=("promote_idle",), lease=True
    ),
    Scenario("link", "link cut", cut_link, heal=mend_link, floor=("promote_idle",), lease=True),
    Scenario(
        "daemon_stop", "daemon of the primary stopped", stop_daemon, heal=start_node,
        floor=("stop_idle", "promote_idle"),
    ),
    Scenario(
        "daemon_stop_slow", "daemon of the primary stopped, slow archive", stop_daemon,
        heal=start_node, is_slow=True,
    ),
    Scenario(
        "daemon_kill", "daemon of the primary killed -9 and restarted", restart_killed_daemon,
        unnoticed=True,
    ),
    Scenario(
        "outage", f"all links down for {OUTAGE_SECONDS} s", cut_all_links, heal=mend_link,
        lasts=OUTAGE_SECONDS,
    ),
    Scenario(
        "replicas_stop", "both replicas stopped in order", stop_replicas, heal=start_all,
        lasts=2 * lab.TTL,
    ),
]


def is_planned(scenario):
    return scenario.fault in (switch_over, restart, stop_daemon) and not scenario.load


class Client:
    """A running client.py; stopped at the end of its `with` block."""

    def __init__(self, cluster, writer, kind, dsns):
        self.writer = writer
        self.log = cluster.dir / f"{writer}.rows"
        self.log.touch()
        self.process = cluster.net.popen(
            "client", [sys.executable, str(CLIENT), str(self.log), writer, kind, *dsns]
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def writes(self):
        """(sent, answered, outcome, row), oldest first; the last line may be half written."""
        lines = (line.split() for line in self.log.read_text().split("\n")[:-1])
        return [(float(s), float(a), outcome, int(row)) for s, a, outcome, row in lines]

    def has_written(self):
        return any(outcome == "ok" for _, _, outcome, _ in self.writes())

    def first_write_after(self, moment):
        """When that was acknowledged; None if there is none yet."""
        times = (answered for _, answered, outcome, _ in self.writes() if outcome == "ok")
        return next((answered for answered in times if answered > moment), None)

    def has_recovered(self, moment):
        """Was the client interrupted after `moment`, and does it write again?"""
        after = [outcome for _, answered, outcome, _ in self.writes() if answered > moment]
        return after[-1:] == ["ok"] and any(outcome != "ok" for outcome in after)

    def gap(self, moment):
        """(seconds, end) of the longest time without an acknowledgement that ended after it."""
        times = [answered for _, answered, outcome, _ in self.writes() if outcome == "ok"]
        gaps = [(b - a, b) for a, b in zip(times, times[1:]) if b > moment]
        return max(gaps)

    def lost(self, cluster):
        """How many acknowledged rows the cluster does not have."""
        query = "SELECT id FROM bench WHERE writer = %s"
        rows = {row for row, in cluster.sql(cluster.wait_for_primary(), query, self.writer)}
        return sum(outcome == "ok" and row not in rows for _, _, outcome, row in self.writes())


def clients(cluster, run):
    """One of each kind; they run side by side, so that they see the same fault."""
    addresses = [node.address for node in cluster.nodes.values()]
    many = lab.dsn(",".join(addresses), ",".join([str(lab.POSTGRES_PORT)] * len(addresses)))
    proxy = lab.dsn(cluster.net.addresses["client"], lab.WRITE_PORT)
    return {
        "each": Client(cluster, f"each{run}", "each", [lab.dsn(a) for a in addresses]),
        "multi": Client(cluster, f"multi{run}", "libpq", [f"{many} {MULTI_HOST_OPTIONS}"]),
        "haproxy": Client(cluster, f"haproxy{run}", "libpq", [f"{proxy} connect_timeout=2"]),
    }


def watch(cluster, scenario, old, writers, moment):
    """Waits until all clients write and all nodes stream again; when the latter was, and from
    when on it was possible, is returned."""
    let_in = None if scenario.heal else moment
    whole = None
    ends = lab.now() + GAP_DEADLINE
    while True:
        may_ask = scenario.unnoticed or writers["each"].has_recovered(moment)
        recovered = may_ask and (
            lab.now() > moment + QUIET_SECONDS if scenario.unnoticed
            else all(writer.has_recovered(moment) for writer in writers.values())
        )
        if recovered and let_in is None:
            let_in = lab.now()
            scenario.heal(cluster, old)
            ends = lab.now() + WHOLE_DEADLINE
        # The question costs a log-in, for which the first commit would have to wait.
        if let_in is not None and whole is None and may_ask and cluster.is_whole():
            whole = lab.now()
        if recovered and whole is not None:
            return whole, let_in
        if lab.now() > ends:
            stuck = [name for name, writer in writers.items() if not writer.has_recovered(moment)]
            raise TimeoutError(
                f"clients without writes: {stuck or 'none'}, "
                f"all nodes stream: {whole is not None}, members: {cluster.members()}"
            )
        time.sleep(POLL_SECONDS)


def sit_out(cluster, scenario, old, writers):
    """As watch(), for a fault that ends by the clock."""
    time.sleep(scenario.lasts)
    scenario.heal(cluster, old)
    let_in = lab.now()
    wait_for(
        lambda: all(writer.first_write_after(let_in) for writer in writers.values()),
        "writes after the fault", GAP_DEADLINE, poll_seconds=POLL_SECONDS,
    )
    wait_for(cluster.is_whole, "all nodes to stream", WHOLE_DEADLINE, poll_seconds=POLL_SECONDS)
    return lab.now(), let_in


def is_alive(session):
    try:
        session.cursor().execute("SELECT")
    except psycopg2.Error:
        return False
    return True


def measure(cluster, scenario, number, log_folder):
    """One run; the cluster is healthy and HAProxy runs. Seconds, but for the steps (ms)."""
    if scenario.lease:
        cluster.settle()
    cluster.wait_until_ready()
    cluster.checkpoint()
    old = cluster.wait_for_primary()
    if scenario.before:
        scenario.before(cluster, old)
    with contextlib.ExitStack() as stack:
        if scenario.is_slow:
            stack.enter_context(cluster.slow_archive())
        if scenario.load:
            stack.enter_context(cluster.pgbench())
        writers = clients(cluster, f"-{scenario.name}-{number}")
        for writer in writers.values():
            stack.enter_context(writer)
        wait_for(lambda: all(w.has_written() for w in writers.values()), "first writes of clients",
                 20, poll_seconds=POLL_SECONDS)
        if scenario.load:
            time.sleep(WARM_UP_SECONDS)
        if scenario.lease:  # The gap depends on how old the last lease round is.
            time.sleep(random.uniform(0, ROUND_SECONDS))
        logs = breakdown.Logs(cluster)
        stack.callback(logs.keep, log_folder)
        if scenario.lasts:
            session = stack.enter_context(contextlib.closing(cluster.connect(old)))
        moment, wall = lab.now(), time.time()
        scenario.fault(cluster, old)
        if scenario.lasts:
            whole, let_in = sit_out(cluster, scenario, old, writers)
            more = {
                "session_lost": not is_alive(session),
                "after_heal": writers["each"].first_write_after(let_in) - let_in,
            }
        else:
            whole, let_in = watch(cluster, scenario, old, writers, moment)
            more = {}
    gaps = {name: writer.gap(moment) for name, writer in writers.items()}
    first_write = (gaps["each"][1] - moment) * 1000
    return {
        **more,
        "old": old,
        "new": cluster.wait_for_primary(),
        "gap": {name: seconds for name, (seconds, _) in gaps.items()},
        "whole": whole - let_in,
        "lost": sum(writer.lost(cluster) for writer in writers.values()),
        "steps": {**logs.steps(wall, first_write), "first write": first_write},
    }


def keep_logs(cluster, folder):
    """All that the logs say, for a run that failed."""
    folder.mkdir(parents=True, exist_ok=True)
    for path in lab.files_below(cluster.dir, "*.log"):
        name = "-".join(path.relative_to(cluster.dir).parts)
        (folder / name).write_bytes(path.read_bytes())


def attempt(cluster, scenario, number, log_folder):
    """One run, or why there is none. A failure is a result."""
    begun = time.monotonic()
    folder = log_folder / f"{scenario.name}-{number}"
    try:
        result = measure(cluster, scenario, number, folder)
    except Exception as error:  # Whatever it is: reported, and the other scenarios go on.
        keep_logs(cluster, folder / "all")
        result = {"error": f"{type(error).__name__}: {error}", "trace": traceback.format_exc()}
    result["took"] = time.monotonic() - begun
    return result


def set_client_kernel(cluster):
    lab.net.run("ip", "netns", "exec", f"{cluster.net.prefix}client", "sysctl", "-w",
                *map("=".join, CLIENT_KERNEL))


@contextlib.contextmanager
def fresh(make):
    """A cluster that is healthy, with the table of the clients."""
    with make() as cluster:
        set_client_kernel(cluster)
        cluster.start()
        cluster.wait_until_ready()
        systems.make_table(cluster)
        yield cluster


def describe(result):
    if "error" in result:
        return "FAILED: " + result["error"]
    gaps = ", ".join(f"{name} {seconds:.3f}" for name, seconds in result["gap"].items())
    healed = ""
    if "after_heal" in result:
        session = "lost" if result["session_lost"] else "kept"
        healed = f"writes {result['after_heal']:.2f} s after the fault; session {session}; "
    return (
        f"gap {gaps} s; {healed}all stream after {result['whole']:.2f} s; lost {result['lost']}; "
        f"{result['old']} -> {result['new']}"
    )


class Rounds:
    """Every scenario once, then every scenario again, until there are enough or time is up.

    So a budget that is too short costs runs of each scenario, never a whole scenario.
    """

    def __init__(self, make, chosen, runs, budget, log_folder):
        self.make = make
        self.work = [(s, number) for number in range(1, max(runs, PLANNED_RUNS) + 1)
                     for s in chosen if number <= runs or is_planned(s)]
        self.budget = budget
        self.log_folder = log_folder
        self.results = {scenario.name: [] for scenario in chosen}

    def run(self, extras):
        """The results; `extras(cluster)` is called first, before HAProxy begins to ask."""
        ends = time.monotonic() + self.budget
        first = True
        while first or (self.work and time.monotonic() < ends):
            with fresh(self.make) as cluster:
                if first:
                    extras(cluster)
                    first = False
                    ends = time.monotonic() + self.budget
                with cluster.haproxy():
                    self._on(cluster, ends)
        for scenario, number in self.work:
            print(f"  {scenario.name} {number}: left out, time is up", flush=True)
        return self.results

    def _on(self, cluster, ends):
        """As much as this cluster can do: one that does not recover from a failure is given up."""
        while self.work and time.monotonic() < ends:
            scenario, number = self.work.pop(0)
            result = attempt(cluster, scenario, number, self.log_folder)
            self.results[scenario.name].append(result)
            print(f"  {scenario.name} {number}: {describe(result)}", flush=True)
            try:
                cluster.recover()
            except Exception as error:
                keep_logs(cluster, self.log_folder / f"{scenario.name}-{number}" / "recovery")
                result.setdefault("error", f"the cluster did not recover: {error}")
                print(f"  {result['error']}", flush=True)
                return
