"""A postmaster needs a while to load, and has no handlers for signals until then."""

import pytest

from lab import POSTGRES_PROGRAMS, Lab

# Only the guard's child waits. The daemon also runs this program to try settings.
SLOW = f"""#!/bin/sh
grep -q guard /proc/$PPID/comm && echo >>"$0.starts" && sleep 3
exec {POSTGRES_PROGRAMS}/postgres "$@"
"""


@pytest.mark.rotates
def test_a_replica_that_loads_slowly_starts_once_and_follows():
    with Lab(names=("n1", "n2"), dcs={"ttl": 10}) as lab:
        lab.start()
        lab.wait_until_healthy()
        [name] = lab.replicas()
        programs = lab.node(name).home / "bin"
        programs.mkdir()
        for program in POSTGRES_PROGRAMS.iterdir():
            if program.name != "postgres":
                (programs / program.name).symlink_to(program)
        (programs / "postgres").write_text(SLOW)
        (programs / "postgres").chmod(0o755)
        starts = programs / "postgres.starts"
        starts.touch()
        starts.chmod(0o666)
        lab.stop_daemon(name)
        lab.node(name).change_settings({"postgresql": {"bin_dir": str(programs)}})
        lab.start(name)
        lab.wait_for(lambda: lab.is_healthy() or len(starts.read_text()) > 1, "a replica")
        assert starts.read_text() == "\n"
