"""What Debian's own tools do around a major upgrade."""

import json
import subprocess

import pytest

import manual
import one_server
from empty_machine import empty_machines
from host import POSTGRES_PROGRAMS, ROOT
from one_server import sql, succeed
from waiting import wait_for

SETUP = manual.here("pgbatonctl setup n1=10.0.0.1 --postgresql 15 --ttl 10")
UPGRADE = "pgbatonctl upgrade --to 18 --force"

pytestmark = [
    pytest.mark.rotates,
    pytest.mark.skipif(
        str(POSTGRES_PROGRAMS) != "/usr/lib/postgresql/15/bin",
        reason="this needs Debian's PostgreSQL"),
]


@pytest.fixture(name="machine")
def machine_with_debians_server():
    with empty_machines(["n1"]) as machines:
        machine = machines["n1"]
        one_server.install_postgresql(machine)
        yield machine


@pytest.mark.parametrize("is_converted", [False, True])
def test_only_done_advises_to_drop_a_server_and_only_an_unused_one(machine, is_converted):
    found = subprocess.run(
        [ROOT / "tests/get-postgres.sh", "18"], capture_output=True, text=True, check=True)
    programs = (found.stdout.strip() or pytest.skip(found.stderr)) + "/bin"
    for name in ("used", "away", "runs"):
        succeed(machine, f"pg_createcluster --locale C.UTF-8 --start 15 {name} -- --no-sync")
    sql(machine, "CREATE TABLE t ()", "port=5433")
    succeed(machine, "pg_ctlcluster 15 used stop; pg_ctlcluster 15 away stop;"
                     " mv /var/lib/postgresql/15/away /var/lib")
    if is_converted:
        succeed(machine, "pg_conftool 15 main set archive_mode on; pg_conftool 15 main set"
                         " archive_command /bin/true; pg_ctlcluster 15 main start")
        succeed(machine, f"{SETUP} --force --from-server {one_server.DATA}")
    else:
        succeed(machine, SETUP)
    one_server.wait_for_role([machine], "Leader")

    said = succeed(machine, f"{UPGRADE} --bin-dir {programs}")
    assert "The server 15/main" in said and f"{programs}/pg_dump" in said, said
    assert "pg_dropcluster" not in said
    said = succeed(machine, f"{UPGRADE} --done")
    [advice] = [line.split("sudo ")[1] for line in said.splitlines() if "pg_dropcluster" in line]
    assert said.count("so keep it") == 3, said
    login = "host=/run/postgresql" if is_converted else "host=/tmp,/run/postgresql"
    started = sql(machine, "SELECT pg_postmaster_start_time()", login)
    succeed(machine, advice)
    assert " main " not in succeed(machine, "pg_lsclusters")
    assert sql(machine, "SELECT pg_postmaster_start_time()", login) == started


def test_check_names_a_package_that_autoremove_could_take(machine):
    def notes():
        rows = json.loads(machine.run("pgbatonctl", "check", "-f", "json")[1])
        return [row for row in rows if row.get("Code") == "package_removable"]

    def mark(package):
        (machine.root / "var/lib/apt/extended_states").write_text(
            f"Package: {package}\nArchitecture: amd64\nAuto-Installed: 1\n\n")

    succeed(machine, "mkdir -p /etc/apt/apt.conf.d /var/lib/apt; pg_dropcluster 15 main")
    succeed(machine, SETUP)
    mark("postgresql-15")
    one_server.wait_for_role([machine], "Leader")
    [note] = wait_for(notes, "note")
    assert note["State"] == "ok" and "apt-mark manual postgresql-15" in note["Help"]
    mark("postgresql-15-cron")
    assert not notes()
    mark("postgresql-15")
    succeed(machine, "pg_createcluster --locale C.UTF-8 15 main -- --no-sync")
    assert not notes()
