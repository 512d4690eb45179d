"""The results as tables: a summary, and all of them for build/bench/details.md."""

import statistics

import breakdown
import client
import figures
import scenarios

TITLES = {scenario.name: scenario.title for scenario in scenarios.SCENARIOS}
BY_NAME = {scenario.name: scenario for scenario in scenarios.SCENARIOS}
FLOOR_TITLES = {
    "promote_idle": "promotion of a caught-up standby, until an open session writes",
    "promote_load": "the same after a stop under pgbench",
    "stop_idle": "fast stop, idle, one standby",
    "stop_load": "fast stop under pgbench, one standby",
    "crash_idle": "crash, start and first write, idle before",
    "crash_load": "crash, start and first write, pgbench before",
}
CLIENTS = {"each": "any host", "multi": "multi-host string", "haproxy": "HAProxy"}


def table(head, rows):
    lines = ["| " + " | ".join(head) + " |", "|" + "---|" * len(head)]
    lines += ["| " + " | ".join(str(cell) for cell in row) + " |" for row in rows]
    return "\n".join(lines) + "\n"


def seconds(value):
    return f"{value:.2f}" if value >= 1 else f"{value:.3f}"


def spread(values):
    """min / median / max"""
    if not values:
        return "-"
    return " / ".join(map(seconds, (min(values), statistics.median(values), max(values))))


def good(runs):
    return [run for run in runs if "gap" in run]


def has(results, *path):
    """The figure at the end of the path; None if it is missing or failed."""
    for key in path:
        results = results.get(key) if isinstance(results, dict) else None
    return None if isinstance(results, dict) and "error" in results else results


def floor_of(results, name, scenario):
    """What PostgreSQL needs in this scenario (the sum of the medians), and waiting for a lease."""
    floor = has(results, "floor") or {}
    parts = [floor.get(name) for name in BY_NAME[scenario].floor]
    if not parts or not all(parts):
        return "-"
    own = seconds(sum(statistics.median(part) for part in parts))
    return f"ttl + {own}" if BY_NAME[scenario].lease and name == "async" else own


def counted(runs):
    failed = sum("error" in run for run in runs)
    return f"{len(good(runs))}" + (f", {failed} failed" if failed else "")


def gap_table(results, name=None):
    """One line for each scenario of a system, the first one by default."""
    name = name or next(iter(results["systems"]))
    rows = []
    for scenario, runs in results["systems"][name].get("scenarios", {}).items():
        fine = good(runs)
        rows.append([
            TITLES[scenario],
            floor_of(results, name, scenario),
            *(spread([run["gap"][client] for run in fine]) for client in CLIENTS),
            spread([run["whole"] for run in fine]),
            max((run["lost"] for run in fine), default="-"),
            counted(runs),
        ])
    head = ["", "floor", *CLIENTS.values(), "all nodes stream again", "rows lost, max", "runs"]
    return table(head, rows)


def median_and_range(values):
    if len(values) < 2:
        return f"{values[0]:.2f}" if values else "-"
    return f"{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})"


def idle_cost(system, key, unit, digits):
    """The sum over the programs of a node, on the node where it is largest."""
    nodes = (has(system, "idle", "nodes") or {}).values()
    sums = [sum(program[key] for program in node["programs"].values()) for node in nodes]
    return f"{max(sums) / unit:.{digits}f}" if sums else "-"


def diverged_key(gigabytes):
    return f"diverged, {gigabytes:g} GB"


def diverged_row(results, gigabytes):
    key = diverged_key(gigabytes)
    by_hand = median_and_range(has(results, key) or [])
    return [
        f"until a diverged primary of {gigabytes:g} GB streams again; by hand {by_hand}",
        *(median_and_range(has(system, key) or []) for system in results["systems"].values()),
    ]


def summary(results):
    """All systems side by side."""
    systems = list(results["systems"].values())

    def runs(system, scenario):
        return good(system.get("scenarios", {}).get(scenario, []))

    def times(title, scenario, of):
        return [title, *(median_and_range([of(run) for run in runs(s, scenario)]) for s in systems)]

    def every_run(system):
        return [run for scenario in TITLES for run in runs(system, scenario)]

    def sessions(scenario):
        def count(system):
            fine = runs(system, scenario)
            return f"{sum(run['session_lost'] for run in fine)} of {len(fine)}" if fine else "-"

        return [f"{TITLES[scenario]}: sessions lost", *map(count, systems)]

    def count_runs(system):
        counts = [len(runs(system, name)) for name in TITLES]
        return f"{min(counts)} to {max(counts)}" if min(counts) < max(counts) else max(counts)

    def share(system):
        turns = has(system, "pgbench") or []
        return median_and_range([100 * turn["with"] / turn["without"] for turn in turns])

    def checks(system):
        figure = has(system, "GET /primary")
        return f"{figure['per_second']:,.0f}" if figure else "-"

    rows = [times(title, name, lambda run: run["gap"]["haproxy"]) for name, title in TITLES.items()]
    rows += [
        times("link cut, with a multi-host string", "link", lambda run: run["gap"]["multi"]),
        times("from the return of all links to a write", "outage", lambda run: run["after_heal"]),
        *(sessions(scenario.name) for scenario in scenarios.SCENARIOS if scenario.lasts),
        times("until a lost node streams again", "node", lambda run: run["whole"]),
        *(diverged_row(results, size) for size in results.get("sizes", [])),
        ["most rows lost", *(max((r["lost"] for r in every_run(s)), default="-") for s in systems)],
        ["runs of each fault", *map(count_runs, systems)],
        ["idle: memory of a node, MB", *(idle_cost(s, "rss", 1e6, 0) for s in systems)],
        ["idle: % of a core", *(idle_cost(s, "cpu_percent", 1, 2) for s in systems)],
        ["pgbench: % of the throughput without the daemons", *map(share, systems)],
        ["`GET /primary` a second", *map(checks, systems)],
    ]
    measured = [row for row in rows if set(row[1:]) != {"-"}]
    return table(["", *(system["title"] for system in systems)], measured)


def steps_table(runs):
    """When each step was seen, and how long after the one before it: medians over the runs."""
    order = [name for name, _, _ in breakdown.STEPS] + ["first write"]
    times = {
        name: [run["steps"][name] for run in runs if name in run["steps"]] for name in order
    }
    medians = [(statistics.median(v), order.index(n), n, len(v)) for n, v in times.items() if v]
    rows, before = [], 0
    for moment, _, name, count in sorted(medians):
        seen = "" if count == len(runs) else f" ({count} of {len(runs)} runs)"
        rows.append([name + seen, f"{moment:.0f}", f"+{moment - before:.0f}"])
        before = moment
    return table(["step", "ms after the fault", "since the step before"], rows)


def breakdowns(system, mode=""):
    parts = []
    for scenario, runs in system.get("scenarios", {}).items():
        fine = good(runs)
        if fine and not BY_NAME[scenario].unnoticed and not BY_NAME[scenario].lasts:
            parts += [f"### {TITLES[scenario]}{mode}\n", steps_table(fine)]
    return "\n".join(parts)


def idle_table(results):
    rows = []
    for system in results["systems"].values():
        idle = has(system, "idle")
        for node, figure in (idle or {}).get("nodes", {}).items():
            for program, f in figure["programs"].items():
                rows.append([
                    system["title"], f"{node} ({figure['role']})", program,
                    f"{f['rss'] / 1e6:.1f}", f"{f['pss'] / 1e6:.1f}",
                    f"{f['cpu_percent']:.2f}", f"{f['written_per_minute'] / 1e3:.0f}",
                ])
    head = ["", "node", "program", "RSS, MB", "PSS, MB", "CPU, % of a core", "written, kB a minute"]
    return table(head, rows)


def http_table(results):
    rows = []
    for system in results["systems"].values():
        for request in figures.REQUESTS:
            f = has(system, request)
            if f:
                rows.append([
                    system["title"], request, f"{f['per_second']:.0f}",
                    f"{f['p50_us'] / 1000:.2f}", f"{f['p99_us'] / 1000:.2f}", f["errors"],
                ])
    return table(["", "request", "a second", "median, ms", "p99, ms", "errors"], rows)


def disk_table(results):
    rows = []
    for system in results["systems"].values():
        for title, f in (
            ("PATCH /config: a decided entry", has(system, "decisions", "patch")),
            ("GET /config: HTTP alone", has(system, "decisions", "get")),
            ("plain fdatasync of one page", has(system, "fdatasync")),
            ("a commit", has(system, "commits", "with")),
            ("a commit while all daemons stand still", has(system, "commits", "without")),
        ):
            if f:
                cells = (f"{f[key] * 1000:.2f}" for key in ("min", "median", "p99", "max"))
                rows.append([system["title"], title, *cells])
    return table(["", "ms", "min", "median", "p99", "max"], rows)


def floor_table(results):
    floor = has(results, "floor") or {}
    rows = [[FLOOR_TITLES[name], spread(values)] for name, values in sorted(floor.items())]
    return table(["PostgreSQL alone", "seconds, min / median / max"], rows)


def machine_text(results):
    m = results["machine"]
    versions = ", ".join(
        f"{title} {m[key]}" for title, key in (
            ("PostgreSQL", "postgresql"), ("HAProxy", "haproxy"), ("wrk", "wrk"),
            ("pgBackRest", "pgbackrest"), ("etcd", "etcd"),
        ) if m.get(key)
    )
    settings = "".join(
        f"  - {s['title']}: {s['settings']}\n"
        for s in results["systems"].values() if "settings" in s
    )
    return (
        f"- A release build of revision {m['revision']}.\n"
        f"- {m['cores']} cores ({m['cpu']}), {m['memory']} of memory, Linux {m['kernel']}, "
        f"{m['filesystem']}; load average at the start {m['load']:.2f}.\n"
        f"- {versions}.\n"
        f"- Data checksums, and these settings:\n{settings}"
    )


METHOD = f"""\
docs/dev/benchmark.md has the method. Times are in seconds, min / median / max, unless a table
says otherwise.

- *Any host* tries all hosts at the same time and shows what the cluster itself needs. It gives up a
  connection that has not answered for {client.ANSWER_SECONDS} s. *Multi-host string* is
  libpq with `{scenarios.MULTI_HOST_OPTIONS}`.
- *All nodes stream again* is the time until the new primary shows all other nodes in state `streaming`. It begins with
  the fault, or when the lost node is started or the link repaired.
- *Floor* is what PostgreSQL alone needs for the same steps (the sum of the medians below), plus the lease if the old
  primary may still serve.
- HTTP is measured with {figures.WRK_CONNECTIONS} connections for {figures.WRK_SECONDS} s. A decided entry is measured
  by {figures.COMMITS} calls to the leader, one after the other.
"""


def failure_text(results):
    if not results["failures"]:
        return "None.\n"
    return "".join(f"- {name}, {what}: {error}\n" for name, what, error in results["failures"])


def replace(path, begin, end, text):
    before, rest = path.read_text().split(begin)
    _, after = rest.split(end)
    path.write_text(f"{before}{begin}\n{text}\n{end}{after}")


def details(results):
    ours = results["systems"].get("pgbaton", {})
    parts = ["# Measurements\n", machine_text(results), "## Method\n", METHOD]
    parts += ["## Write gap under pgbaton\n", gap_table(results, "pgbaton")]
    others = [name for name in results["systems"] if name != "pgbaton"]
    for name in others:
        parts += [f"## {results['systems'][name]['title']}\n", gap_table(results, name)]
    parts += ["## PostgreSQL's floor\n", floor_table(results)]
    parts += ["## In normal operation\n", idle_table(results)]
    parts += ["## Health checks\n", http_table(results)]
    parts += ["## Decisions, commits and the disk\n", disk_table(results)]
    parts += ["## Where the time goes\n",
              "Medians, from the logs of all nodes. Each step is the first line of its kind after the\n"
              "fault. The first write is that of the client *any host*.\n", breakdowns(ours)]
    if bare := results["systems"].get("pgbaton-bare"):
        parts.append(breakdowns(bare, ", bare"))
    parts += ["## Failures\n", failure_text(results)]
    return "\n".join(parts)
