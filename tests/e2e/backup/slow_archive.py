"""An archive that needs seconds for each segment, as a far object store does."""

import contextlib
import pathlib
import shutil
from collections.abc import Iterator

SECONDS = 3

WRAPPER = """#!/bin/sh
case "$*" in
*archive-push*.history | *archive-push*.backup) ;;
*archive-push*) [ ! -e {programs}/slow ] || sleep {seconds} ;;
esac
unset MALLOC_PERTURB_ # The lab sets it for the daemons, and it makes a backup slow.
exec {program} "$@"
"""


def install(programs: pathlib.Path) -> None:
    """This folder must come first in the PATH of the nodes. The archive is still quick."""
    wrapper = programs / "pgbackrest"
    wrapper.write_text(
        WRAPPER.format(programs=programs, seconds=SECONDS, program=shutil.which("pgbackrest")))
    wrapper.chmod(0o755)


@contextlib.contextmanager
def slow(programs: pathlib.Path) -> Iterator[None]:
    (programs / "slow").touch()
    try:
        yield
    finally:
        (programs / "slow").unlink()
