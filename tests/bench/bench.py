"""Measures a cluster; see docs/dev/benchmark.md for what, and `--help`.

Everything goes to build/bench/results.json as it is found, what the nodes logged during each run
to build/bench/logs; a whole run also writes all its figures to build/bench/details.md.
A scenario that fails is part of the result.

With --production it measures the conditions of a large server instead; see production.py.
With --application it measures what real drivers and pools see; see `--application --help`.
With --errors it counts the errors of each way in each event; see `--errors --help`.
With --backups it measures backups and restores; see `--backups --help`.
With --segments it measures a restore from large archives.
With --scale it measures commands, routes and an idle node on a large cluster; see `--scale --help`.
With --slots it measures how soon logical slots are copied, and a switchover with them.
With --tls it measures what TLS for replication costs under pgbench.
"""

import argparse
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
import traceback

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e/lab"))
sys.path.append(str(HERE.parent / "e2e/backup"))
# Before anything reads the clock or starts a server: breakdown.py compares their log lines.
os.environ["TZ"] = "UTC"
time.tzset()

import application  # noqa: E402
import backups  # noqa: E402
import diverged  # noqa: E402
import errors  # noqa: E402
import figures  # noqa: E402
import floor  # noqa: E402
import lab  # noqa: E402
import machine  # noqa: E402
import production  # noqa: E402
import report  # noqa: E402
import scale  # noqa: E402
import scenarios  # noqa: E402
import segments  # noqa: E402
import slot_copies  # noqa: E402
import systems  # noqa: E402
import tls_cost  # noqa: E402

OUT = lab.ROOT / "build/bench"
PAGE = lab.ROOT / "docs/dev/benchmark.md"
USERS_PAGE = lab.ROOT / "docs/performance.md"
CLIENTS_PAGE = lab.ROOT / "docs/clients.md"
IDLE = "idle"
PGBENCH = "pgbench"
IDLE_SECONDS = 60
PATRONI_IDLE_SECONDS = 30
# Seconds for the scenarios of one system; what does not fit is left out.
BUDGET_PER_RUN = 400
PATRONI_BUDGET_PER_RUN = 500


def arguments():
    small = [s.name for s in scenarios.SCENARIOS] + [diverged.NAME, IDLE, PGBENCH]
    large = [condition.name for condition in production.CONDITIONS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--production", action="store_true",
                        help="the conditions of a large server, beside "
                        "Patroni at its fastest; a run takes at most 15 minutes. Only --runs, "
                        "--only, --systems, --budget and --report apply")
    parser.add_argument("--runs", type=int,
                        help="of each scenario (default 5, and 1 with --production)")
    parser.add_argument("--with-patroni", action="store_true",
                        help="the same for Patroni and etcd, which are installed for it")
    parser.add_argument("--with-release", action="store_true",
                        help=f"the same for {systems.RELEASE}, which is built for it")
    parser.add_argument("--patroni-runs", type=int, default=3, help="(default 3)")
    parser.add_argument("--only", nargs="+", metavar="SCENARIO", default=[],
                        help="only these, without floor and figures; no report is written. "
                        f"They are {', '.join(small)}; with --production {', '.join(large)}")
    parser.add_argument("--gigabytes", nargs="+", type=float, default=[1.0], metavar="SIZE",
                        help=f"of the database for the scenario {diverged.NAME} (default 1); "
                        "the disk needs four times as much. Only the first is for all systems")
    parser.add_argument("--systems", nargs="+", choices=list(systems.SYSTEMS), default=None)
    parser.add_argument("--budget", type=int, help="seconds for our scenarios (default "
                        f"{BUDGET_PER_RUN} for each run); with --production for each system "
                        f"(default {production.BUDGET} for each run)")
    parser.add_argument("--patroni-budget", type=int, help="seconds for the scenarios of each "
                        f"setting of Patroni (default {PATRONI_BUDGET_PER_RUN} for each run)")
    parser.add_argument("--report", action="store_true",
                        help="only write the report again, from the results in build/bench")
    options = parser.parse_args()
    known = large if options.production else small
    for name in options.only:
        if name not in known:
            parser.error(f"--only: there is no scenario {name}; choose from {', '.join(known)}")
    if options.runs is None:
        options.runs = 1 if options.production else 5
    if options.runs < 1:
        parser.error("--runs: the least is 1")
    return options


def save(results):
    OUT.mkdir(parents=True, exist_ok=True)
    new = OUT / "results.json.new"
    new.write_text(json.dumps(results, indent=1))
    new.replace(OUT / "results.json")


def guarded(results, name, measure):
    """A figure, or the reason why there is none."""
    print(f"  {name}", flush=True)
    try:
        results[name] = measure()
    except Exception as error:
        results[name] = {"error": f"{type(error).__name__}: {error}"}
        print(f"  {name} FAILED: {error}", flush=True)
        traceback.print_exc()


def extras(found, name, only):
    """What is measured on a cluster before anything is done to it."""
    seconds = PATRONI_IDLE_SECONDS if name.startswith("patroni") else IDLE_SECONDS

    def measure(cluster):
        found["settings"] = cluster.settings_text
        if not only or IDLE in only:
            guarded(found, IDLE, lambda: figures.idle(cluster, seconds))
        if name == "pgbaton" and (not only or PGBENCH in only):
            guarded(found, PGBENCH, lambda: figures.pgbench(cluster))
        if only:
            return
        for request in figures.REQUESTS:
            guarded(found, request, lambda: figures.requests_per_second(cluster, request))
        if name == "pgbaton":
            guarded(found, "commits", lambda: figures.commits(cluster))
            guarded(found, "decisions", lambda: figures.decisions(cluster))
            guarded(found, "fdatasync", lambda: figures.plain_fdatasync(cluster.dir))

    return measure


def runs_and_budget(name, options):
    if name.startswith("patroni"):
        runs = options.patroni_runs
        return runs, options.patroni_budget or PATRONI_BUDGET_PER_RUN * runs
    return options.runs, options.budget or BUDGET_PER_RUN * options.runs


def sizes(options):
    return options.gigabytes if not options.only or diverged.NAME in options.only else []


def sizes_for(name, options):
    """A rewind does not depend on the mode. Large databases take long, and only our time for them
    is held against that by hand."""
    if name in ("pgbaton-bare", "async"):
        return []
    return sizes(options) if name == "pgbaton" else sizes(options)[:1]


def run_system(name, options, results):
    title, make = systems.SYSTEMS[name]
    found = {"title": title}
    results["systems"][name] = found
    print(f"{title}:", flush=True)
    chosen = [s for s in scenarios.SCENARIOS if not options.only or s.name in options.only]
    runs, budget = runs_and_budget(name, options)
    rounds = scenarios.Rounds(make, chosen, runs, budget, OUT / "logs" / name)
    found["scenarios"] = rounds.results
    try:
        if options.only != [diverged.NAME]:
            rounds.run(extras(found, name, options.only))
    except Exception as error:  # No cluster at all. The others are measured none the less.
        found["error"] = f"{type(error).__name__}: {error}"
        print(f"  FAILED: {error}", flush=True)
        traceback.print_exc()
    for size in sizes_for(name, options):
        guarded(
            found, report.diverged_key(size),
            lambda: diverged.measure(make, size, min(runs, 3), OUT / "logs" / name),
        )
    save(results)


def install_patroni():
    subprocess.run(
        [str(lab.ROOT / "tests/install-packages.sh"), str(lab.ROOT / "packages/patroni.txt")],
        check=True,
    )
    systems.newest_patroni()


def failures(results):
    """(system, scenario, error) of all that went wrong."""
    for figure, value in results.items():
        if isinstance(value, dict) and "error" in value:
            yield "PostgreSQL alone", figure, value["error"]
    for name, system in results["systems"].items():
        if "error" in system:
            yield name, "the cluster", system["error"]
        for scenario, runs in system.get("scenarios", {}).items():
            for run in runs:
                if "error" in run:
                    yield name, scenario, run["error"]
        for figure, value in system.items():
            if isinstance(value, dict) and "error" in value:
                yield name, figure, value["error"]


def publish(results):
    (OUT / "details.md").write_text(report.details(results))


def at_production_size(options):
    if options.report:
        production.publish(PAGE, json.loads(production.RESULTS.read_text()))
        return 0
    names = options.systems or production.SYSTEMS
    if any(name.startswith("patroni") for name in names):
        install_patroni()
    page = None if options.only or options.systems else PAGE
    budget = options.budget or production.BUDGET * options.runs
    return production.main(names, options.only, options.runs, budget, page)


def main():
    # End with everything taken down when `timeout` or an operator wants so.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    if "--application" in sys.argv:
        return application.main(
            [word for word in sys.argv[1:] if word != "--application"], USERS_PAGE)
    if "--errors" in sys.argv:
        return errors.main([word for word in sys.argv[1:] if word != "--errors"], CLIENTS_PAGE)
    if "--segments" in sys.argv:
        return segments.main([word for word in sys.argv[1:] if word != "--segments"])
    if "--scale" in sys.argv:
        return scale.main([word for word in sys.argv[1:] if word != "--scale"])
    if "--slots" in sys.argv:
        return slot_copies.main([word for word in sys.argv[1:] if word != "--slots"])
    if "--tls" in sys.argv:
        return tls_cost.main([word for word in sys.argv[1:] if word != "--tls"])
    if "--backups" in sys.argv:
        return backups.main([word for word in sys.argv[1:] if word != "--backups"], PAGE)
    options = arguments()
    if options.production:
        return at_production_size(options)
    if options.report:
        publish(json.loads((OUT / "results.json").read_text()))
        return 0
    if options.with_patroni:
        install_patroni()
    asked = {"pgbaton": True, "release": options.with_release, "patroni": options.with_patroni}
    wanted = options.systems or [name for name in systems.SYSTEMS if asked.get(name.split("-")[0])]
    shutil.rmtree(OUT / "logs", ignore_errors=True)
    begun = time.monotonic()
    results = {"machine": machine.describe(), "systems": {}}
    if not options.only:
        print("floor:", flush=True)
        guarded(results, "floor", lambda: floor.measure(min(options.runs, 3)))
    results["sizes"] = sizes(options)
    for size in sizes(options):
        print("by hand:", flush=True)
        guarded(
            results, report.diverged_key(size),
            lambda: diverged.measure_by_hand(size, min(options.runs, 3)),
        )
    for name in wanted:
        run_system(name, options, results)
    results["took"] = time.monotonic() - begun
    results["failures"] = list(failures(results))
    save(results)
    if not options.only and not options.systems:
        publish(results)
    print(report.summary(results))
    print(f"{len(results['failures'])} failures, {results['took']:.0f} s; {OUT}/results.json")
    return 1 if results["failures"] else 0


if __name__ == "__main__":
    sys.exit(main())
