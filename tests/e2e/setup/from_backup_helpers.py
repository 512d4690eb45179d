"""What test_from_backup.py shares with other tests."""

import yaml

import manual
import repository as repositories
from empty_machine import SETTINGS, members
from host import POSTGRES_PROGRAMS
from tls_helpers import succeed
from waiting import wait_for

LOST, JOIN, COPY = map(manual.here, manual.lines(manual.page("from-backup")))

HOME = "/var/lib/postgresql"
SPACE = f"{HOME}/space"

ROWS = "SELECT string_agg(n::text, ',' ORDER BY n) FROM t"


def as_postgres(machine, *words):
    status, said = machine.run(*repositories.AS_POSTGRES, "env", f"HOME={HOME}", *map(str, words))
    assert status == 0, said
    return said.strip()


def sql(machine, *statements, login="host=/run/postgresql"):
    return as_postgres(machine, POSTGRES_PROGRAMS / "psql", "-XAtq", "-vON_ERROR_STOP=1", login,
                       *(f"-c{each}" for each in statements))


def config(machine):
    return yaml.safe_load(succeed(machine, "pgbatonctl show-config"))


def await_primary(machine):
    wait_for(lambda: ("Leader", "running") in [
        (row["Role"], row["State"]) for row in members(machine).values()], "primary")


def refuse(machine, line, reason, stdin=""):
    status, said = machine.run(*line.split(), stdin=stdin)
    assert status == 1 and reason in said, said
    assert not (machine.root / SETTINGS).exists()
    return said
