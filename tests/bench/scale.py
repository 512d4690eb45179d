"""What the commands, the routes and an idle daemon cost on a small and on a large cluster.

`make bench BENCH=--scale` prints the tables of docs/dev/scale.md, and changes no page. The first
run builds the data, which takes a minute and 4 GB. The large cluster needs several GB of memory.
"""

import argparse
import base64
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import resource
import statistics
import time
from collections.abc import Callable, Iterator
from typing import Any

import figures
import lab
import machine
import report
import scale_data
import systems
from scale_data import Size
from waiting import wait_for

SIZES = {"small": Size(databases=1, tables=10, sessions=10, slots=2),
         "large": Size(databases=500, tables=100_000, sessions=2000, slots=256)}
RESULTS = lab.ROOT / "build/bench/scale.json"
ROLE = "visitor"
START_SECONDS = 600
CALLS = 50  # Of each route.
ROUTES = ("/primary", "/liveness", "/readiness", "/patroni", "/cluster", "/metrics", "/config",
          "/state", "/findings", "/forecast", "/lag", "/events", "/history", "/lost",
          "/ui")
# Each turn runs all of them, in this order.
COMMANDS = ("list", "topology", "check", "history", "why", "ok-to-stop", "dsn", "show-config",
            f"query -U {ROLE} -d postgres -c SELECT", "state dump", "lost", "version demo",
            "reload demo --force", "edit-config --force -p work_mem={turn}0MB", "pause --wait",
            "resume --wait", "support --output {folder}/support{turn}.txt")
JUDGES = ("check", "ok-to-stop")  # Status 1 is one of their answers.
# Each query of the daemon is a transaction, and so is each login.
COUNTS = ("SELECT sum(sessions)::int8, sum(xact_commit + xact_rollback - sessions)::int8"
          " FROM pg_stat_database")

Result = dict[str, Any]


def slots(size: Size) -> Result:
    """Every other one is logical, and those are in different databases."""
    names = scale_data.database_names(size)
    return {f"slot{number}": {"type": "physical"} if number % 2 else
            {"type": "logical", "plugin": "pgoutput", "database": names[number % len(names)]}
            for number in range(size.slots)}


class ScaleLab(systems.QuorumLab):
    """Each node has an overlay of the same data, so nothing is copied and nothing changes."""

    def __init__(self, programs: pathlib.Path, size: Size, data: pathlib.Path) -> None:
        network = f"{lab.net.SUBNET}0/24"
        self.size, self.ctl_program = size, programs / "pgbatonctl"
        dcs: Result = {"slots": slots(size), "postgresql": {
            "pg_hba": ["local all all trust", f"host all {ROLE} {network} trust",
                       f"host all,replication all {network} scram-sha-256",
                       "host all all 127.0.0.1/32 scram-sha-256"],
            "parameters": {
                "max_connections": size.sessions * 5 // 4 + 100, "wal_level": "logical",
                "max_replication_slots": size.slots + 20,
                # So all that an idle server does is caused by the daemon.
                "autovacuum": "off"}}}
        self.dcs = systems.QuorumLab.dcs | dcs
        super().__init__((str(programs / "pgbaton"),))
        for node in self.nodes.values():
            upper, work = node.dir / "upper", node.dir / "work"
            upper.mkdir()
            work.mkdir()
            lab.own_by_postgres(upper)
            lab.net.run("mount", "-t", "overlay", "overlay", str(node.home), "-o",
                        f"lowerdir={data},upperdir={upper},workdir={work},volatile")
            if node.name != "n1":
                (node.data / "standby.signal").touch()
                lab.own_by_postgres(node.data / "standby.signal")
            node.change_settings({"postgresql": {"parameters": {"shared_buffers": "128MB"}}})

    def _ctl_command(self, on: str) -> tuple[str, list[str]]:
        return on, [str(self.ctl_program), "-c", str(self.node(on).settings_file)]

    def wait_for_slots(self) -> None:
        """A replica restarts once for its copies of the logical slots."""
        query = ("SELECT count(*), count(plugin) FROM pg_replication_slots"
                 " WHERE slot_name LIKE 'slot%'")
        wanted = [(self.size.slots, self.size.slots // 2)]
        wait_for(lambda: all(self.try_sql(name, query) == wanted for name in self.nodes),
                 "the slots on each node", START_SECONDS, state=self.members, poll_seconds=1)
        self.wait_for_copies()

    def wait_for_copies(self) -> None:
        """Until each replica could take over with all logical slots."""
        self.wait_until_ready()
        self.wait_for(
            lambda: not any("logical slot" in member.get("problem", "") for name in self.nodes
                            for member in (self.members_seen_by(name) or {}).values()),
            "ready copies of the logical slots")

    @contextlib.contextmanager
    def sessions(self) -> Iterator[None]:
        """Idle ones at the primary, spread over the databases."""
        address = self.nodes[self.wait_for_primary()].address
        names = scale_data.database_names(self.size)
        targets = [f"host={address} user={ROLE} dbname={names[number % len(names)]}"
                   for number in range(self.size.sessions)]
        connect = functools.partial(self.connect, patience=60)
        with contextlib.ExitStack() as undo:
            with concurrent.futures.ThreadPoolExecutor(2) as threads:
                for session in threads.map(connect, targets):
                    undo.callback(session.close)
            yield


@contextlib.contextmanager
def running(programs: pathlib.Path, size: Size, store: pathlib.Path) -> Iterator[ScaleLab]:
    with ScaleLab(programs, size, scale_data.build(store, size)) as cluster:
        cluster.start()
        cluster.wait_until_ready()
        cluster.sql(None, f"CREATE ROLE {ROLE} LOGIN")
        cluster.wait_for_slots()
        with cluster.sessions():
            yield cluster


# --- Processor time ---


def daemon_seconds(cluster: ScaleLab, name: str) -> float:
    node = cluster.nodes[name]
    return float(figures.cpu_seconds(node.daemon.pid) + figures.cpu_seconds(node.guard()))


def server_seconds(cluster: ScaleLab, name: str) -> float:
    """Of all processes of PostgreSQL, including those that have exited."""
    postmaster = cluster.nodes[name].postmaster()
    folder = pathlib.Path(f"/proc/{postmaster}")
    while True:
        children = (folder / f"task/{postmaster}/children").read_text()
        exited = (folder / "stat").read_text().rpartition(")")[2].split()[13:15]
        with contextlib.suppress(OSError):  # A child has exited meanwhile, so its time has moved.
            living = sum(figures.cpu_seconds(int(pid)) for pid in (postmaster, *children.split()))
            return float(living + sum(map(int, exited)) / os.sysconf("SC_CLK_TCK"))


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


# --- The measurements ---


def idle(cluster: ScaleLab, seconds: int) -> Result:
    """For the primary and for a replica: the cost of each minute in which nobody asks anything."""
    names = {"primary": cluster.wait_for_primary(), "replica": cluster.replicas()[0]}
    with contextlib.ExitStack() as undo:
        cursors = {name: undo.enter_context(contextlib.closing(cluster.connect(name))).cursor()
                   for name in names.values()}

        def read(name: str) -> dict[str, float]:
            cursors[name].execute(COUNTS)
            logins, queries = cursors[name].fetchone()
            return {"logins": logins * 60, "queries": queries * 60,
                    "server": server_seconds(cluster, name) * 100,
                    "daemon": daemon_seconds(cluster, name) * 100}

        before = {name: read(name) for name in names.values()}
        time.sleep(seconds)
        found = {
            role: {key: (value - before[name][key]) / seconds for key, value in read(name).items()}
            | {"megabytes": figures.process_figures(cluster.nodes[name].daemon.pid)["rss"] / 1e6}
            for role, name in names.items()}
    return found


def routes(cluster: ScaleLab) -> Result:
    """Milliseconds for one call at the primary, each on a new connection."""
    primary = cluster.wait_for_primary()
    login = base64.b64encode(f"{lab.API_USER}:{lab.API_PASSWORD}".encode()).decode()
    found = {}
    for route in ROUTES:
        took, before = [], daemon_seconds(cluster, primary)
        for _ in range(CALLS):
            begun = time.monotonic()
            with contextlib.closing(cluster.http(primary)) as connection:
                connection.request("GET", route, headers={"Authorization": f"Basic {login}"})
                answer = connection.getresponse()
                body = answer.read()
            took.append(time.monotonic() - begun)
            if answer.status != 200:
                raise RuntimeError(f"GET {route}: {answer.status} {body[:300]!r}")
        found[route] = {"wall": statistics.median(took) * 1000, "kilobytes": len(body) / 1000,
                        "cpu": (daemon_seconds(cluster, primary) - before) * 1000 / CALLS}
    return found


def run(cluster: ScaleLab, primary: str, command: str) -> Result:
    """Milliseconds of one command on the primary's node, and of its own processor time."""
    before, begun = children_seconds(), time.monotonic()
    done = cluster.ctl(*command.split(), on=primary, check=False)
    took = time.monotonic() - begun
    if done.returncode not in ((0, 1) if command in JUDGES else (0,)):
        raise RuntimeError(f"{command}: {done.stdout}{done.stderr}")
    return {"wall": took * 1000, "cpu": (children_seconds() - before) * 1000}


def commands(cluster: ScaleLab, turns: int) -> Result:
    primary = cluster.wait_for_primary()
    runs: dict[str, list[Result]] = {command.split()[0]: [] for command in COMMANDS}
    for turn in range(1, turns + 1):
        for command in COMMANDS:
            runs[command.split()[0]].append(
                run(cluster, primary, command.format(turn=turn, folder=cluster.dir)))
    return {name: {key: statistics.median(one[key] for one in found) for key in found[0]}
            for name, found in runs.items()}


def changes(cluster: ScaleLab) -> Result:
    """Once each, and last, because a switchover ends the sessions."""
    primary, replica = cluster.wait_for_primary(), cluster.candidate()
    begun = time.monotonic()
    restart = run(cluster, primary, f"restart demo {replica} --force")
    cluster.wait_for_copies()
    return {"restart of a replica": restart,
            "the same, until its slots are ready":
            restart | {"wall": (time.monotonic() - begun) * 1000},
            "switchover": run(cluster, primary, f"switchover --candidate {replica} --force")}


def measure(programs: pathlib.Path, size: Size, options: argparse.Namespace) -> Result:
    with running(programs, size, options.data) as cluster:
        epoch = cluster.epoch()
        time.sleep(options.settle)
        found: Result = {"idle": idle(cluster, options.seconds), "load": os.getloadavg()[0]}
        if not options.only_idle:
            found |= {"routes": routes(cluster), "commands": commands(cluster, options.turns)}
        if cluster.epoch() != epoch:
            raise RuntimeError("the primary has changed during the measurement")
        if not options.only_idle:
            found["commands"] |= changes(cluster)
    return found


# --- The tables ---


def idle_table(results: dict[str, Result]) -> str:
    columns = {"daemon": ("daemon and guard, % of a core", 2), "megabytes": ("daemon, MB", 0),
               "server": ("PostgreSQL, % of a core", 2), "queries": ("queries a minute", 0),
               "logins": ("logins a minute", 0)}
    rows = [[title, role, *(f"{cost[key]:.{digits}f}" for key, (_, digits) in columns.items())]
            for title, found in results.items() for role, cost in found["idle"].items()]
    return str(report.table(["cluster", "node", *(head for head, _ in columns.values())], rows))


def time_table(results: dict[str, Result], kind: str, show: Callable[[float], str]) -> str:
    rows = [[name, *(f"{show(found[kind][name]['wall'])} ({show(found[kind][name]['cpu'])})"
                     for found in results.values())] for name in next(iter(results.values()))[kind]]
    return str(report.table([f"{kind}, ms (processor time)", *results], rows))


def release_programs() -> pathlib.Path:
    """Those of the last release, optimised only if ours are."""
    kind = [] if lab.BUILD.name == "debug" else ["--release"]
    daemon = lab.net.run(str(lab.ROOT / "tests/build-old.sh"), *kind, systems.RELEASE).strip()
    if not daemon:
        raise RuntimeError(f"{systems.RELEASE} could not be built")
    return pathlib.Path(daemon).parent


def arguments(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench.py --scale", description=__doc__)
    parser.add_argument("--sizes", nargs="+", choices=list(SIZES), default=list(SIZES))
    parser.add_argument("--with-release", action="store_true",
                        help=f"the same for {systems.RELEASE}, which is built for it")
    parser.add_argument("--only-idle", action="store_true", help="without routes and commands")
    parser.add_argument("--settle", type=int, default=60,
                        help="seconds between the start and the idle time (default 60)")
    parser.add_argument("--seconds", type=int, default=60, help="of the idle time (default 60)")
    parser.add_argument("--turns", type=int, default=5, help="of each command (default 5)")
    parser.add_argument("--data", type=pathlib.Path, default="/var/tmp/pgbaton-scale",
                        help="keeps the data for later runs; the user postgres must be able to "
                        "enter it (default %(default)s)")
    options = parser.parse_args(words)
    if min(options.seconds, options.turns) < 1 or options.settle < 0:
        parser.error("--seconds and --turns must be at least 1, and --settle at least 0")
    options.data = options.data.absolute()
    return options


def main(words: list[str]) -> int:
    options = arguments(words)
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    builds = {"": lab.BUILD}
    if options.with_release:
        builds[f", {systems.RELEASE}"] = release_programs()
    print(machine.describe(), flush=True)
    results: dict[str, Result] = {}
    RESULTS.parent.mkdir(parents=True, exist_ok=True)
    for size in options.sizes:
        for suffix, programs in builds.items():
            print(f"{size}{suffix}", flush=True)
            results[size + suffix] = measure(programs, SIZES[size], options)
            RESULTS.write_text(json.dumps(results, indent=1))
    print(idle_table(results))
    if not options.only_idle:
        print(f"\n{time_table(results, 'commands', '{:,.0f}'.format)}")
        print(f"\n{time_table(results, 'routes', '{:.1f}'.format)}")
    print(f"\n{RESULTS}")
    return 0
