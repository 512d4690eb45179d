"""`pgbatonctl restart-daemon` with a stand-in for systemctl, and a daemon that replaces itself.

install.py has the real systemd.
"""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

import systemctl
from cli_helpers import Node
from lab import BUILD, ROOT, BareLab

pytestmark = pytest.mark.rotates

# A daemon takes SIGUSR2 unless the file `hangs` is there. The file `answer` has its new status.
SERVICE = """\
"show --value"*) sed -n "s/^${3#*=}=//p" properties ;;
"show "*) cat service ;;
show-environment) echo LANG=C.UTF-8 ;;
cat*) cat unit ;;
kill*USR2*) [ -e hangs ] || sed -i "s/since 1/$(cat answer)/" service ;;
kill*) sed -i s/MainPID=7/MainPID=8/ service ;;
"""
SHIPPED = "MainPID=7\nActiveState=active\nRestart=always\nKillMode=process\n"
OFFERS = SHIPPED + "StatusText=running since 1\n"
PROPERTIES = """InvocationID=1
NeedDaemonReload=no
User=postgres
ExecStart={ path=/usr/bin/pgbaton ; argv[]=/usr/bin/pgbaton }
EnvironmentFiles=variables (ignore_errors=no)
"""
KILL = "kill --kill-who=main --signal=KILL pgbaton\n"
ASK = KILL.replace("KILL", "USR2")
[THIS_VERSION] = re.findall(r'PRODUCT_VERSION "(.*)"', (ROOT / "base/name.h").read_text())

# The note as release 0.5.0 makes it. An upgrade would kill the daemon if ours were another one.
OLD_NOTE = r"""
show() { systemctl show --value --property="$1" pgbaton; }
{
    set +e
    show InvocationID
    echo "$(systemctl cat pgbaton)" | grep -vE '^(#|$)'
    systemctl show-environment
    id "$(show User)"
    show EnvironmentFiles | sed 's/ (ignore_errors=.*//' |
        while IFS= read -r files; do (IFS=; cat $files </dev/null); done
} 2>&1 | sha256sum >/run/pgbaton-unit/sha256"""
MORE_FILES = r"printf 'EnvironmentFiles=%s (ignore_errors=yes)\n' 'var*' 'no such*' >>properties"


def restart_daemon(folder, service=SHIPPED, more_settings="", before=":", api=None):
    """`before` is a line of shell that runs first. Both have a /run of their own.

    `api` is the address of the running daemon. Without it they have no network.
    """
    systemctl.install(folder, SERVICE)
    (folder / "service").write_text(service)
    (folder / "answer").write_text("since 2")
    (folder / "properties").write_text(PROPERTIES)
    (folder / "variables").write_text("A=1\n")
    shutil.copy(ROOT / "conf/pgbaton.service", folder / "unit")
    settings = (ROOT / "conf/n1.yaml").read_text()
    if api:
        settings = re.sub(r"10\.0\.0\.(\d)", r"127.0.0.\1", re.sub(r"\S+:8008", api, settings))
    file = folder / "pgbaton.yaml"
    file.touch(mode=0o600)
    file.write_text(settings.replace("change-me", "9f2c7d1e8b6a4035") + more_settings)
    script = ('mount -t tmpfs tmpfs /run; mkdir /run/pgbaton-unit; note() { "$@" --note-unit; }; '
              f'{before}; exec "$@"')
    return subprocess.run(
        ["unshare", "--mount", *([] if api else ["--net"]), "sh", "-ec", script, "sh",
         "pgbatonctl", "-c", file, "restart-daemon"], capture_output=True, text=True, cwd=folder,
        env={"PATH": f"{folder}:{BUILD}:/usr/bin:/bin"}, timeout=60, check=False)


@pytest.mark.parametrize("service, before, signals", [
    (OFFERS, 'note "$@"', ASK),
    (OFFERS, 'note "$@"; echo "# Only a comment." >>unit', ASK),
    pytest.param(OFFERS, OLD_NOTE, ASK, id="old note"),
    pytest.param(OFFERS, MORE_FILES + OLD_NOTE, ASK, id="old note with patterns"),
    (OFFERS, 'echo LoadCredential=key >>unit; note "$@"', KILL),
    (SHIPPED, 'note "$@"', KILL),
    (OFFERS, ":", KILL),
    (OFFERS, 'note "$@"; echo Nice=5 >>unit', KILL),
    (OFFERS, 'note "$@"; echo A=2 >variables', KILL),
    (OFFERS, 'note "$@"; sed -i s/ID=1/ID=2/ properties', KILL),
    (OFFERS, 'sed -i s/Reload=no/Reload=yes/ properties; note "$@"', KILL),
    (OFFERS, 'sed -i s,bin/pgbaton,bin/wrapper, properties; note "$@"', KILL),
    (OFFERS, 'echo ExecStartPre=prepare >>unit; note "$@"', KILL),
    (OFFERS, 'note "$@"; touch hangs', ASK + KILL),
])
def test_the_daemon_is_killed_only_if_it_cannot_replace_itself(tmp_path, service, before, signals):
    result = restart_daemon(tmp_path, service, before=before)
    assert result.returncode == 0, result
    assert result.stdout == "A new daemon is running on this node.\n", result
    assert systemctl.calls(tmp_path, "kill") == signals
    assert ("warnings" in result.stderr) == (KILL in signals)


@pytest.mark.parametrize("service, more_settings, reason", [
    (SHIPPED.replace("=active", "=inactive"), "", "is not running"),
    (SHIPPED.replace("always", "no"), "", "PostgreSQL would stop"),
    (SHIPPED.replace("process", "control-group"), "", "PostgreSQL would stop"),
    (SHIPPED, "log: {level: loud}\n", "loud"),
])
def test_nothing_is_killed_if_no_new_daemon_would_take_over(
        tmp_path, service, more_settings, reason):
    result = restart_daemon(tmp_path, service, more_settings)
    assert result.returncode == 1 and reason in result.stderr, result
    assert not systemctl.calls(tmp_path, "kill")


def test_a_daemon_that_refuses_the_installed_program_is_not_killed(tmp_path):
    before = 'note "$@"; echo "since 1; not replaced at 2" >answer'
    result = restart_daemon(tmp_path, OFFERS, before=before)
    assert result.returncode == 1 and "the old daemon keeps running" in result.stderr, result
    assert systemctl.calls(tmp_path, "kill") == ASK


@pytest.mark.parametrize("own, other, is_heard, too_old", [
    ("0.8.0", "0.8.0", True, None),
    ("0.8.0", "0.10.0", True, None),
    ("0.8.0", "0.7.0", False, None),
    (THIS_VERSION, "0.7.0", True, None),
    ("0.8.0", "0.7.0", True, "member n2 runs pgbaton 0.7.0"),
    ("0.7.0", "0.8.0", True, "member n1 runs pgbaton 0.7.0"),
])
def test_no_daemon_is_upgraded_while_it_hears_a_member_that_is_too_old(
        tmp_path, own, other, is_heard, too_old):
    with contextlib.closing(Node("n1", [])) as node:
        node.answers["GET /state"] = (200, {"name": "n1", "version": own, "members": [
            {"name": "n1", "fresh": True, "version": own},
            {"name": "n2", "fresh": is_heard, "version": other}]})
        result = restart_daemon(tmp_path, OFFERS, before='note "$@"', api=f"127.0.0.1:{node.port}")
    if too_old:
        assert result.returncode == 1 and too_old in result.stderr, result
        assert not systemctl.calls(tmp_path, "kill")
    else:
        assert (result.returncode, result.stderr) == (0, ""), result
        assert systemctl.calls(tmp_path, "kill") == ASK


def looks(pid):
    """What a process hands to the programs that it starts."""
    folder = pathlib.Path(f"/proc/{pid}")
    status = [line for line in (folder / "status").read_text().splitlines()
              if line.startswith(("SigBlk", "SigIgn", "Cap", "Uid", "Umask"))]
    files = set()
    for info in (folder / "fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if not int(info.read_text().split()[3], 8) & os.O_CLOEXEC:
                files.add(os.readlink(folder / "fd" / info.name))
    return status, files, (folder / "limits").read_text(), os.sched_getscheduler(pid)


def test_sigusr2_makes_the_daemon_the_installed_program(tmp_path):
    program = tmp_path / "pgbaton"

    def install():
        program.unlink(missing_ok=True)
        shutil.copy(BUILD / "pgbaton", program)

    install()
    (tmp_path / "pgbaton-guard").symlink_to(BUILD / "pgbaton-guard")
    with BareLab(names=("n1",), dcs={"ttl": 10}, daemon=(str(program),)) as lab:
        node = lab.nodes["n1"]
        node.change_settings({"postgresql": {"environment": {"OLD_SETTING": "1"}}})
        lab.start()
        lab.wait_until_healthy()
        node.change_settings({"postgresql": {"environment": None}})
        pid, guard = node.daemon.pid, node.guard()
        before = looks(pid)
        [child] = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        with lab.undisturbed():
            for count in (2, 3):
                install()
                lab.signal_daemon("n1", signal.SIGUSR2)
                lab.wait_for(lambda n=count: node.log.read_text().count(
                    "raft: became leader") == n, "the new daemon")
                lab.wait_until_healthy()
                assert program.samefile(f"/proc/{pid}/exe")
        assert (looks(pid), node.guard()) == (before, guard)
        assert b"OLD_SETTING" not in pathlib.Path(f"/proc/{pid}/environ").read_bytes()

        os.kill(guard, signal.SIGKILL)
        lab.wait_for(lambda: not os.path.exists(f"/proc/{child}"), "no zombie of the old guard")
        lab.wait_for(lambda: node.guard() not in (None, guard) and lab.is_healthy(), "a new guard")


@contextlib.contextmanager
def lone_primary(folder):
    """Its daemon runs from a copy of the program, which the test may replace."""
    shutil.copy(BUILD / "pgbaton", folder)
    (folder / "pgbaton-guard").symlink_to(BUILD / "pgbaton-guard")
    with BareLab(names=("n1",), dcs={"ttl": 10}, daemon=(str(folder / "pgbaton"),)) as lab:
        lab.start()
        lab.wait_until_healthy()
        yield lab, lab.nodes["n1"]


def wait_for_line(lab, node, words, count):
    lab.wait_for(lambda: not node.is_running() or node.log.read_text().count(words) >= count, words)
    assert node.is_running()


def test_the_daemon_goes_on_if_the_next_one_would_not_start(tmp_path):
    program = tmp_path / "pgbaton"
    whole = (BUILD / "pgbaton").read_bytes()
    # It passes the trial, and is gone when the daemon wants to become it.
    vanishes = b'#!/bin/sh\nrm "$0"; echo pgbaton 9.9.9\n'
    with lone_primary(tmp_path) as (lab, node):
        before = looks(node.daemon.pid)
        settings = node.settings_file.read_text()
        with lab.undisturbed():
            for count, content in enumerate((None, b"", whole[:20000], vanishes, whole), 1):
                program.unlink(missing_ok=True)
                if content is not None:
                    program.write_bytes(content)
                    program.chmod(0o755)
                if content == whole:
                    node.change_settings({"log": {"level": "loud"}})
                lab.signal_daemon("n1", signal.SIGUSR2)
                wait_for_line(lab, node, "this daemon keeps running", count)
            assert "loud" in node.log.read_text()
            assert looks(node.daemon.pid) == before
            node.settings_file.write_text(settings)
            lab.signal_daemon("n1", signal.SIGUSR2)
            wait_for_line(lab, node, "raft: became leader", 2)
            lab.wait_until_healthy()
        assert program.samefile(f"/proc/{node.daemon.pid}/exe")


def test_a_reload_right_behind_sigusr2_does_not_end_the_daemon(tmp_path):
    with lone_primary(tmp_path) as (lab, node):
        status = pathlib.Path(f"/proc/{node.daemon.pid}/status")
        program = tmp_path / "pgbaton"
        program.unlink()
        # The process waits between two execve(), where it has no handlers.
        program.write_text(
            f'#!/bin/bash\n[ "$1" = --version ] || kill -STOP $$\nexec {BUILD}/pgbaton "$@"\n')
        program.chmod(0o755)
        with lab.undisturbed():
            lab.signal_daemon("n1", signal.SIGUSR2)
            lab.wait_for(lambda: "(stopped)" in status.read_text(), "the next program")
            for number in (signal.SIGHUP, signal.SIGUSR2, signal.SIGCONT):
                lab.signal_daemon("n1", number)
            wait_for_line(lab, node, "raft: became leader", 2)
            lab.wait_until_healthy()
        node.change_settings({"tags": {"colour": "red"}})
        lab.signal_daemon("n1", signal.SIGHUP)
        wait_for_line(lab, node, "setting tags", 1)


def test_a_reload_during_the_start_does_not_end_the_daemon():
    with BareLab(names=("n1",)) as lab:
        node = lab.nodes["n1"]
        settings = node.settings_file.read_text()
        # The daemon waits for its settings, and has no handlers yet.
        node.settings_file.unlink()
        os.mkfifo(node.settings_file, 0o600)
        lab.start()
        with open(node.settings_file, "w") as pipe:
            lab.signal_daemon("n1", signal.SIGHUP)
            node.settings_file.unlink()
            node.settings_file.touch(mode=0o600)
            node.settings_file.write_text(settings)
            pipe.write(settings)
        wait_for_line(lab, node, "raft: became leader", 1)
