"""The first commit after a switchover in which many logins wait, or only one."""

import collections
import contextlib
import json
import pathlib
import subprocess
import sys
import time

import breakdown
import lab
import pools
from application_cases import STORMS, Trial
from deployments import Deployment
from pools import Result

CLIENT = pools.HERE / "storm_client.py"
COMMITS_ALONE = "synchronous_standby_names in effect: ''"


def measure(deployment: Deployment, trial: Trial, cap: int, folder: pathlib.Path) -> Result:
    """It returns what application.measure() does."""
    cluster, [case] = deployment.cluster, trial.cases()
    cluster.checkpoint()
    old = cluster.wait_for_primary()
    target = deployment.target(case.way, old)
    dsn = (f"host={target.hosts[0]} port={target.port} dbname={pools.DATABASE} user=login"
           f" password={pools.PASSWORD} gssencmode=disable")
    command = [sys.executable, "-B", str(CLIENT), dsn, str(STORMS[trial.fault])]
    with deployment.proxy(case.way), contextlib.ExitStack() as undo:
        client = undo.enter_context(cluster.net.popen(
            "client", command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        undo.callback(client.kill)
        if (said := client.stdout.readline()) != "ready\n":
            raise RuntimeError(f"the client does not begin: {said}{client.stdout.read()}")
        logs = breakdown.Logs(cluster)
        begun, wall = time.monotonic(), time.time()
        undo.callback(logs.keep, folder)
        deployment.switch_over(old)
        serves = time.monotonic()
        said = client.communicate(timeout=cap + lab.PATIENCE)[0]
    if client.returncode != 0:
        raise RuntimeError(f"the client has failed: {said}")
    deployment.changed = serves
    seen = json.loads(said)
    gap = seen["first"] - seen["last"]
    steps = logs.steps(wall, (seen["first"] - begun) * 1000)
    return {
        "old": old,
        "serves": serves - begun,
        "steps": {name: milliseconds / 1000 for name, milliseconds in steps.items()},
        "cases": {" ".join(case): {
            "gap": gap, "back": gap, "hung": 0,
            "errors": len(seen["errors"]), "failed logins": len(seen["errors"]),
            "alone": any(logs.count(name, COMMITS_ALONE) for name in cluster.nodes),
            "messages": dict(collections.Counter(seen["errors"]).most_common(4)),
            "moments": {pools.LAST_COMMIT: seen["last"] - begun,
                        pools.FIRST_COMMIT: seen["first"] - begun},
        }},
    }
