"""`pgbatonctl restart-daemon` with a stand-in for systemctl. install.py has the real one."""

import subprocess

import pytest

from lab import BUILD, ROOT

SYSTEMCTL = """#!/bin/sh
cd "$(dirname "$0")"
case $1 in
show) cat service ;;
kill) echo "$*" >killed && sed -i s/MainPID=7/MainPID=8/ service ;;
esac
"""
SHIPPED = "MainPID=7\nActiveState=active\nRestart=always\nKillMode=process\n"


def restart_daemon(folder, service=SHIPPED, more_settings=""):
    (folder / "systemctl").write_text(SYSTEMCTL)
    (folder / "systemctl").chmod(0o755)
    (folder / "service").write_text(service)
    settings = (ROOT / "conf/n1.yaml").read_text()
    file = folder / "pgbaton.yaml"
    file.touch(mode=0o600)
    file.write_text(settings.replace("change-me", "9f2c7d1e8b6a4035") + more_settings)
    return subprocess.run(
        [BUILD / "pgbatonctl", "-c", file, "restart-daemon"], capture_output=True, text=True,
        env={"PATH": f"{folder}:{BUILD}:/usr/bin:/bin"}, timeout=60, check=False)


def test_only_the_daemon_is_killed(tmp_path):
    result = restart_daemon(tmp_path)
    assert (result.returncode, result.stdout) == (0, "A new daemon runs on this node.\n"), result
    assert (tmp_path / "killed").read_text() == "kill --kill-who=main --signal=KILL pgbaton\n"


@pytest.mark.parametrize("service, more_settings, reason", [
    (SHIPPED.replace("=active", "=inactive"), "", "does not run"),
    (SHIPPED.replace("always", "no"), "", "PostgreSQL would end"),
    (SHIPPED.replace("process", "control-group"), "", "PostgreSQL would end"),
    (SHIPPED, "log: {level: loud}\n", "loud"),
])
def test_nothing_is_killed_if_no_new_daemon_would_take_over(
        tmp_path, service, more_settings, reason):
    result = restart_daemon(tmp_path, service, more_settings)
    assert result.returncode == 1 and reason in result.stderr, result
    assert not (tmp_path / "killed").exists()
