"""A restore lists only the part of the archive that it needs, for as long as the listing flows."""

import shutil

import pytest

import large_archive
import repository as repositories
import shipped
from empty_machine import empty_machines

pytestmark = pytest.mark.rotates

SEGMENTS = 20 * large_archive.PER_FOLDER + 5
CHECK = ("pgbatonctl", "restore", "--check", "--stanza", "ha", "--repository", shipped.BACKUP,
         "--into", "/var/lib/postgresql/copy", "--to")
CALLS = "var/lib/postgresql/calls"
SLOW = "var/lib/postgresql/slow"

# With the file `slow`, the next listing first prints a blank every 10 s, for 330 s.
WRAPPER = f"""#!/bin/sh
case "$*" in *repo-ls*)
    echo "$*" >>/{CALLS}
    if rm /{SLOW} 2>/dev/null; then for _ in $(seq 33); do printf ' '; sleep 10; done; fi ;;
esac
exec {shutil.which("pgbackrest")} "$@"
"""


@pytest.fixture(name="machine", scope="module")
def machine_with_a_large_archive():
    repositories.skip_unless_it_knows_postgresql()
    with empty_machines(["n1"], starts_daemons=False) as machines:
        machine = machines["n1"]
        machine.archive = large_archive.make(machine, SEGMENTS)
        (machine.programs / "pgbackrest").write_text(WRAPPER)
        (machine.programs / "pgbackrest").chmod(0o755)
        yield machine


def listed_for(machine, target):
    """The numbers of the folders."""
    (machine.root / CALLS).unlink(missing_ok=True)
    status, said = machine.run(*CHECK, target)
    calls = (machine.root / CALLS).read_text()
    assert status == 0 and "--recurse" not in calls, said + calls
    return [int(call[-8:], 16) for call in calls.splitlines()[1:]]


def test_only_the_folders_from_the_backup_to_the_target_are_listed(machine):
    assert listed_for(machine, "latest") == [20]
    assert listed_for(machine, "1/5000000") == [0, 1, 2]


def test_a_folder_that_is_gone_is_a_gap(machine):
    shutil.rmtree(machine.archive / "0000000100000001")
    status, said = machine.run(*CHECK, "1/5000000")
    assert status == 1 and "a gap that starts at segment 000000010000000100000000" in said, said
    shutil.rmtree(machine.archive / "0000000100000002")
    status, said = machine.run(*CHECK, "1/5000000")
    assert status == 1 and "a gap that starts" in said, said


def test_a_listing_that_flows_has_no_limit(machine):
    (machine.root / SLOW).touch()
    process = machine.popen(*CHECK, "latest")
    said, _ = process.communicate(timeout=900)
    assert process.returncode == 0 and not (machine.root / SLOW).exists(), said
