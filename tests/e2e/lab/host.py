"""The machine that runs the tests: its programs, its user `postgres`, and its patience."""

import os
import pathlib
import pwd
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("PGBATON_BUILD", ROOT / "build/debug")).absolute()
OWN_POSTGRES = subprocess.check_output([ROOT / "tests/find-postgres.sh"], text=True).strip()
OWN_MAJOR = pathlib.Path(OWN_POSTGRES).name  # That of Debian's packages, whatever PG names.
POSTGRES_PROGRAMS = pathlib.Path(os.environ.get("PG", OWN_POSTGRES)).absolute() / "bin"

# When a test gives up. How soon things happen is measured elsewhere, on a quiet machine.
PATIENCE = 90.0

POLL_SECONDS = 0.02
SLOW_POLL_SECONDS = 0.2


def clean_environment():
    """Ours without the variables that the programs take for settings, such as PGBATON_BUILD."""
    return {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("PGBATON", "PATRONI", "PG"))
    }


def environment_of_postgres():
    """libpq does without TLS if it may not look into the home directory, such as root's."""
    return clean_environment() | {"HOME": pwd.getpwnam("postgres").pw_dir}


def own_by_postgres(path):
    user = pwd.getpwnam("postgres")
    os.chown(path, user.pw_uid, user.pw_gid)


def merge(base, change):
    """As PATCH /config does: maps are merged, None deletes."""
    merged = dict(base)
    for key, value in change.items():
        if value is None:
            merged.pop(key, None)
        elif isinstance(value, dict) and isinstance(merged.get(key), dict):
            merged[key] = merge(merged[key], value)
        else:
            merged[key] = value
    return merged
