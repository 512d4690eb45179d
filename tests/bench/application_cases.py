"""The faults that application.py causes, and the cases that docs/performance.md shows."""

import contextlib
import itertools
from collections.abc import Callable, Iterable
from typing import NamedTuple

from deployments import DIRECT_WAYS, Deployment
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
    """One application in one fault."""

    fault: str
    way: str
    load: str
    driver: str


class Trial(NamedTuple):
    """One fault. An application for each of its ways and drivers goes through it, all at once."""

    fault: str
    ways: tuple[str, ...]
    load: str = "ordinary"
    drivers: tuple[str, ...] = tuple(DRIVERS)

    def cases(self) -> list[Case]:
        return [Case(self.fault, way, self.load, driver)
                for way, driver in itertools.product(self.ways, self.drivers)]


FLOOR = "floor"
PATCH_DAY = "patch-day"
PLAIN = "plain"  # The faults with an aim, in PostgreSQL without a manager.
# Switchovers without an application, in which this many logins wait.
STORM, CALM = "storm", "one-login"
STORMS = {STORM: 1000, CALM: 1}
# These two are measurements without a fault.
IDLE = "idle"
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
FAULTS[PATCH_DAY] = Fault(
    "patch day", Deployment.reboot, is_planned=True, before=Deployment.reboot_replicas)
FAULTS[FLOOR] = Fault("the floor", Deployment.end_sessions, is_planned=True)
FAULTS |= {name: FAULTS["switchover"] for name in STORMS}

# The faults for which the project has an aim beside Patroni and the last release.
AIMED = ("switchover", "crash")


def trials_of(fault: str, way: str, load: str, drivers: Iterable[str]) -> list[Trial]:
    """One client at a time. A storm has a client of its own."""
    if fault in STORMS:
        return [Trial(fault, (way,), drivers=("login",))]
    return [Trial(fault, (way,), load, (driver,)) for driver in drivers]


TIMED = [
    *(trial for fault in (*AIMED, FLOOR, *STORMS) for way in DIRECT_WAYS
      for trial in trials_of(fault, way, "ordinary", DRIVERS)),
    *trials_of("switchover", "pgbouncer", "ordinary", DRIVERS),
]
# Its errors are counted, and its time is not shown.
COUNTED = Trial(PATCH_DAY, ("pgbouncer-client",))
# Each run needs a minute, so one serves both ways.
POWER_CUT = Trial("power", DIRECT_WAYS, drivers=("psycopg",))
