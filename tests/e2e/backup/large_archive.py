"""A repository with two real backups, and any number of segments between them.

pg_resetwal skips those segments. They have only their names, because no restore of the newer backup
reads them.
"""

import os
import pathlib
from typing import Any

import shipped
from host import POSTGRES_PROGRAMS
from repository import AS_POSTGRES

DATA = "/var/lib/postgresql/old"
TOOL = f"pgbackrest --stanza=ha --repo1-path={shipped.BACKUP} --pg1-path={DATA}"
PER_FOLDER = 256


def segment_name(number: int) -> str:
    return f"00000001{number // PER_FOLDER:08X}{number % PER_FOLDER:08X}"


def run(machine: Any, program: str, *words: str) -> str:
    path = f"PATH={POSTGRES_PROGRAMS}:{os.environ['PATH']}"
    status, said = machine.run(*AS_POSTGRES, "env", path, program, *words)
    assert status == 0, said
    return str(said).strip()


def back_up(machine: Any, kind: str, afterwards: str) -> None:
    run(machine, "pg_ctl", "-D", DATA, "-l", f"{DATA}.log", "start")
    run(machine, *TOOL.split(), "stanza-create")
    run(machine, *TOOL.split(), "--start-fast", f"--type={kind}", "backup")
    run(machine, "psql", "-Xc", afterwards)
    run(machine, "pg_ctl", "-D", DATA, "stop")


def make(machine: Any, segments: int) -> pathlib.Path:
    """Returns the folder of the archive. Only its last segment has the table `last`, with 42."""
    archive = pathlib.Path(shipped.prepare_machine(machine)) / "archive/ha"
    run(machine, "initdb", "--no-sync", "--auth=trust", DATA)
    with (machine.root / DATA[1:] / "postgresql.conf").open("a") as file:
        file.write(f"archive_mode = on\narchive_command = '{TOOL} archive-push %p'\n")
    back_up(machine, "full", "CREATE TABLE first ()")
    [archive] = archive.glob("*-1")
    first = max(int(path.name[16:24], 16) for path in archive.glob("*/*")) + 1
    run(machine, "pg_resetwal", "-l", segment_name(segments), DATA)
    back_up(machine, "diff", "CREATE TABLE last AS SELECT 42")
    for number in range(first, segments):
        name = segment_name(number)
        (archive / name[:16]).mkdir(exist_ok=True)
        with (archive / name[:16] / f"{name}-{'0' * 40}.gz").open("w") as file:
            file.truncate(1)
    return archive
