"""The faults that application.py causes, and the cases that docs/performance.md shows."""

import contextlib
from collections.abc import Callable
from typing import NamedTuple

from deployments import Deployment
from pools import DRIVERS


class Fault(NamedTuple):
    title: str
    cause: Callable[[Deployment, str], None]
    repair: Callable[[Deployment, str], None] | None = None
    is_planned: bool = False
    is_silent: bool = False  # The other nodes learn of it only because the primary says nothing.
    meanwhile: Callable[[Deployment, str], contextlib.AbstractContextManager[None]] | None = None
    before: Callable[[Deployment, str], None] | None = None  # When the application's pool is full.


class Case(NamedTuple):
    """One application goes through one fault, so that its driver has the cores to itself."""

    fault: str
    way: str
    load: str
    driver: str


FLOOR = "floor"
OVERHEAD = "overhead"
FAULTS = {
    "power": Fault("power cut", Deployment.cut_power, Deployment.power_on, is_silent=True),
    "link": Fault("cut link", Deployment.cut_link, Deployment.mend_link, is_silent=True),
    "crash": Fault("crash of PostgreSQL", Deployment.crash),
    "switchover": Fault("switchover", lambda system, old: system.switch_over(old), is_planned=True),
    "reboot": Fault("reboot", Deployment.shut_down, Deployment.power_on, is_planned=True),
    "restart": Fault("restart", lambda system, old: system.restart(old), is_planned=True),
}
FAULTS |= {
    f"{name}-slow": fault._replace(
        title=f"{fault.title}, slow archive", meanwhile=Deployment.slow_archive)
    for name, fault in FAULTS.items() if fault.is_planned
}
FAULTS["power-backup"] = FAULTS["power"]._replace(
    title="power cut in a backup", meanwhile=Deployment.backups)
FAULTS[FLOOR] = Fault("the floor", Deployment.end_sessions, is_planned=True,
                      before=Deployment.mark_later_sessions)


def cases(way: str, load: str, *faults: str) -> list[Case]:
    return [Case(fault, way, load, driver) for fault in faults for driver in DRIVERS]


# The rows of the README, and their floor.
HEADLINE = [
    *cases("haproxy", "ordinary", "power", "crash", "switchover", FLOOR),
    *cases("pgbouncer", "ordinary", "switchover"),
]
# Under the busy load all transactions are open, so there the errors of a failover tell nothing.
PUBLISHED = [
    *HEADLINE,
    *(case._replace(load="busy") for case in HEADLINE),
    *cases("haproxy", "ordinary", "restart"),
    *cases("pgbouncer", "ordinary", "power", "crash", "restart"),
]
