"""`make smoke` and the options of the demo. The packages here are made of the tests' own build."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

import pytest

import net
from lab import BUILD, POSTGRES_PROGRAMS
from waiting import wait_for

pytestmark = pytest.mark.rotates

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAMS = ("pgbaton", "pgbaton-guard", "pgbatonctl")
STEPS = ("scratch", "package", "installable", "programs", "start", "failover", "backup", "restore",
         "clean-up")
AS_POSTGRES = {"user": "postgres", "group": "postgres", "extra_groups": [], "cwd": "/"}
SECONDS = 900


def make_deb(folder, depends="", **lines):
    """A program that has a line runs that line of shell first."""
    tree = folder / "tree"
    programs = tree / "usr/bin"
    programs.mkdir(parents=True)
    for name in PROGRAMS:
        subprocess.run(["strip", "-o", programs / name, BUILD / name], check=True)
    for name, line in lines.items():
        (programs / name).rename(programs / f"{name}.real")
        (programs / name).write_text(f'#!/bin/sh\n{line}\nexec "$0.real" "$@"\n')
        (programs / name).chmod(0o755)
    (tree / "DEBIAN").mkdir()
    (tree / "DEBIAN/control").write_text(
        "Package: pgbaton\nVersion: 1\nArchitecture: all\nMaintainer: tests\nDescription: tests\n"
        + (f"Depends: {depends}\n" if depends else ""))
    subprocess.run(["dpkg-deb", "-Znone", "--build", tree, folder / "pgbaton.deb"], check=True)
    return folder / "pgbaton.deb"


def working_in(folder):
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.readlink(process / "cwd").startswith(f"{folder}/"):
                found.append(process.name)
    return found


@pytest.fixture(name="parent")
def make_parent():
    """For SCRATCH. Whatever happens in a test, `make smoke` must leave nothing there."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="smoke", dir="/var/tmp"))
    folder.chmod(0o755)
    yield folder
    processes, files = working_in(folder), os.listdir(folder)
    for pid in processes:
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)
    shutil.rmtree(folder)
    assert (processes, files) == ([], [])


def begin(package, parent, **variables):
    return net.popen_in_session(
        ["make", "--silent", "smoke", "DEPS=skip", f"PACKAGE={package}", f"SCRATCH={parent}",
         f"BIN_DIR={POSTGRES_PROGRAMS}", f"PYTHON={sys.executable}"],
        cwd=ROOT, env={"PATH": os.environ["PATH"], **variables}, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def finish(make):
    """The report, and the verdict of each step."""
    said = make.communicate(timeout=SECONDS)[0]
    print(said)
    report = re.search(r"^```text\n(.*)^```$", said, re.DOTALL | re.MULTILINE)[1]
    verdicts = {step: verdict for verdict, step in re.findall(
        r"^(ok|FAILED|STOPPED|not run) +(\S+)", report, re.MULTILINE)}
    assert tuple(verdicts) == STEPS
    assert (make.returncode == 0) == (set(verdicts.values()) == {"ok"})
    return report, {step: verdict for step, verdict in verdicts.items() if verdict != "ok"}


@pytest.fixture(name="database")
def run_a_database():
    """The folder of a PostgreSQL that trusts everybody, and logs each connection."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="neighbour", dir="/var/tmp"))
    shutil.chown(folder, "postgres")
    folder.chmod(0o755)
    control = [POSTGRES_PROGRAMS / "pg_ctl", "-D", folder / "data", "--silent"]
    subprocess.run([*control, "init", "-o", "--no-sync --auth=trust"], check=True, **AS_POSTGRES)
    subprocess.run([*control, "start", "-l", folder / "log", "-o",
                    f"-c listen_addresses= -c log_connections=on -k {folder}"], check=True,
                   **AS_POSTGRES)
    yield folder
    subprocess.run([*control, "stop", "-m", "immediate"], check=True, **AS_POSTGRES)
    shutil.rmtree(folder)


def test_all_steps_pass_beside_a_database_to_which_the_variables_lead(tmp_path, parent, database):
    log = (database / "log").read_text()
    report, others = finish(begin(
        make_deb(tmp_path), parent, PGHOST=str(database), PGDATA=f"{database}/data",
        PGPASSWORD="not-ours", PGSERVICE="production", PGBACKREST_REPO1_PATH=str(database),
        PATRONI_SCOPE="production", PGBATON_DEMO=str(database), http_proxy="http://127.0.0.1:1"))

    assert others == {}
    assert "all nodes have the 5000 rows" in report and "Not tried:" in report
    for fact in ("system", "kernel", "layout", "PostgreSQL", "SELinux", "FIPS mode", "firewall"):
        assert re.search(rf"^{fact} +\S", report, re.MULTILINE)
    assert (database / "log").read_text() == log
    assert {file.name for file in database.glob("[!.]*")} == {"data", "log"}


def test_a_failure_shows_the_end_of_the_logs_without_the_secrets_in_them(tmp_path, parent):
    tells_all = 'case $1 in *.yml) grep -E "password|secret" "$1"; exit 1 ;; esac'
    report, others = finish(begin(make_deb(tmp_path, "no-such-library", pgbaton=tells_all), parent))

    assert others == {"installable": "FAILED", "start": "FAILED", "failover": "not run",
                      "backup": "not run", "restore": "not run"}
    assert "no-such-library" in report and "--- The end of n1.log:" in report
    assert set(re.findall(r"(?:password|authority_secret): (\S+)", report)) == {"[hidden]"}


def test_ctrl_c_ends_the_cluster_and_gives_a_report(tmp_path, parent):
    make = begin(make_deb(tmp_path), parent)
    started = "*/home/demo/n?/postgres/data/postmaster.opts"
    wait_for(lambda: make.poll() is not None or any(parent.glob(started)), "a server", SECONDS,
             poll_seconds=0.05)
    assert make.poll() is None
    os.killpg(make.pid, signal.SIGINT)

    report, others = finish(make)
    assert "STOPPED" in others.values() and "by SIGINT" in report and "clean-up" not in others


def test_a_restore_that_only_claims_success_fails_by_its_rows(tmp_path, parent):
    lies = 'case $3 in restore) exit 0 ;; esac'
    report, others = finish(begin(make_deb(tmp_path, pgbatonctl=lies), parent))
    assert others == {"restore": "FAILED"} and 'the rows are "2000 ' in report


def test_a_place_that_the_cluster_cannot_reach_is_refused_with_the_way_on(tmp_path, parent):
    parent.chmod(0o700)
    report, others = finish(begin(tmp_path / "pgbaton.deb", parent))
    assert others["scratch"] == "FAILED"
    assert "is not accessible" in report and "SCRATCH=" in report


@pytest.mark.parametrize("options, error", [
    ([], "make demo BIN_DIR=DIRECTORY"),
    (["--bin-dir", "/nowhere"], "there is no /nowhere/postgres"),
    (["--bin-dir"], "--bin-dir needs a value"),
    (["--first-port", "80"], "--first-port takes a number from 1024"),
    (["--cluster", "a b"], "--cluster takes letters"),
    (["--tsl"], 'start has no option "--tsl"'),
])
def test_the_demo_says_what_is_wrong_before_it_makes_anything(tmp_path, parent, options, error):
    done = subprocess.run(
        [ROOT / "tests/demo.sh", "start", *options], capture_output=True, text=True,
        env={"PATH": os.environ["PATH"], "LAYOUT_ROOT": str(tmp_path),
             "PGBATON_BUILD": str(BUILD), "PGBATON_DEMO": f"{parent}/demo"})
    assert done.returncode == 1 and error in done.stderr
