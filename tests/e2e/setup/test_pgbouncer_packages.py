"""`pgbouncer enable` and `disable` with the package of Debian, and with an rpm.

PgBouncer is real. A script stands for systemd: it knows the unit of the package, and reads the
drop-in at `daemon-reload`. `make e2e-pooling` and `make e2e-systems` have the real one.
"""

import contextlib
import re
import shutil
import sys

import pytest

import systemctl
from empty_machine import empty_machines, members
from lab import ROOT
from waiting import wait_for

sys.path.append(str(ROOT / "tests/bench"))

import pgbouncers  # noqa: E402

pytestmark = pytest.mark.rotates

DROP_IN = "etc/systemd/system/pgbouncer.service.d/pgbaton.conf"
UNIT_CASES = f"""\
daemon-reload) cat /etc/unit /etc/systemd/system/pgbouncer.service.d/* >/run/unit 2>&1 || : ;;
"show --value -p LoadState "*) echo loaded ;;
"show --value -p UnitFileState "*) cat /etc/state ;;
"show --value -p MainPID "*) cat /run/pgbouncer.pid 2>/dev/null || echo 0 ;;
"show --value -p "*) sed -n "s/^$4=//p" /run/unit | tail -n 1 ;;
"enable pgbouncer.service" | "disable pgbouncer.service") echo "$1d" >/etc/state ;;
"stop pgbouncer.service")
    [ ! -e /run/pgbouncer.pid ] || kill -KILL "$(cat /run/pgbouncer.pid)"
    rm -f /run/pgbouncer.pid /{pgbouncers.SOCKET} /{pgbouncers.SOCKET}.lock
    ;;
"reload pgbouncer.service")
    MAINPID=$(cat /run/pgbouncer.pid) sh -c "$("$0" show --value -p ExecReload)"
    ;;
"restart pgbouncer.service")
    "$0" stop pgbouncer.service
    setsid setpriv --reuid="$("$0" show --value -p User)" --regid="$("$0" show --value -p Group)" \\
        --clear-groups $("$0" show --value -p ExecStart) </dev/null >/var/log/pgbouncer 2>&1 &
    echo $! >/run/pgbouncer.pid
    timeout 60 sh -c 'until grep -q "process up" /var/log/pgbouncer; do sleep 0.02; done' ||
        {{ cat /var/log/pgbouncer; exit 1; }}
    ;;
"""
STOCK_INI = """\
;; database name = connect string
[databases]
;foodb =

[pgbouncer]
listen_addr = localhost
unix_socket_dir =
;%include /etc/pgbouncer/pgbouncer-other.ini
"""
OF_DEBIAN = """\
# Made by `pgbatonctl pgbouncer enable`.
[Unit]
# At a shutdown it stops after the daemon has handed the primary over.
Before=pgbaton.service
Wants=pgbaton-pgbouncer-watch.service
StartLimitIntervalSec=0

[Service]
RuntimeDirectory=pgbaton-pgbouncer
RuntimeDirectoryPreserve=yes
ExecStartPre=/bin/touch /run/pgbaton-pgbouncer/port.ini
ExecStart=
ExecStart=/usr/sbin/pgbouncer /etc/pgbouncer/pgbaton.ini
Restart=always
RestartSec=500ms
LimitNOFILE=65536
TimeoutStopSec=10
"""


def shell(machine, script, status=0):
    got, said = machine.run("sh", "-ec", script)
    assert got == status, said
    return said


def pgbouncer(machine, words, status=0):
    return shell(machine, f"pgbatonctl pgbouncer {words}", status)


def unit(machine, key):
    return shell(machine, f"systemctl show --value -p {key} pgbouncer.service").strip()


def state(machine):
    """What systemd would show, and the user of the process."""
    pid = unit(machine, "MainPID")
    user = None if pid == "0" else shell(machine, f"stat -c %U /proc/{pid}").strip()
    return unit(machine, "UnitFileState"), user


@pytest.fixture(name="node", scope="module")
def make_node():
    """Both folders of programs get a layer of their own, so that the tests can install there."""
    with empty_machines(["n1"]) as machines:
        node = machines["n1"]
        systemctl.install(node.programs, pgbouncers.DAEMON_AND_WATCHER, UNIT_CASES)
        shell(node, f"pgbatonctl setup --ttl 10 n1={node.net.addresses['n1']}")
        wait_for(lambda: members(node).get("n1", {}).get("State") == "running", "primary")
        shell(node, """mkdir /run/layers /etc/pgbouncer
            mount -t tmpfs tmpfs /run/layers
            for dir in bin sbin; do
                mkdir /run/layers/$dir /run/layers/$dir.work
                mount -t overlay overlay /usr/$dir \\
                    -o lowerdir=/usr/$dir,upperdir=/run/layers/$dir,workdir=/run/layers/$dir.work
            done
            sed -i -E '/^postgres:/s|:/var/lib/postgresql:|:/var/lib/elsewhere:|' /etc/passwd
            install -d -m 700 -o postgres -g postgres /var/lib/elsewhere
            echo pgbouncer:x:64321:64321::/:/bin/false >>/etc/passwd
            echo pgbouncer:x:64321: >>/etc/group""")
        yield node


def install(node, kind):
    """The rpm's unit is neither enabled nor started, and its reload is of no use with our file.

    The home of postgres is that of no layout.
    """
    is_rpm = kind == "rpm"
    program = "/usr/bin/pgbouncer" if is_rpm else "/usr/sbin/pgbouncer"
    user = "pgbouncer" if is_rpm else "postgres"
    (node.root / "etc/pgbouncer/pgbouncer.ini").write_text(STOCK_INI)
    (node.root / "etc/unit").write_text(
        f"Type=notify\nUser={user}\nGroup={user}\n"
        f"ExecReload={'false' if is_rpm else 'kill -HUP $MAINPID'}\n"
        f"ExecStart={program} /etc/pgbouncer/pgbouncer.ini\n")
    shell(node, f"""systemctl stop pgbouncer.service
        rm -f /usr/bin/pgbouncer /usr/sbin/pgbouncer /etc/redhat-release /etc/debian_version
        cp {pgbouncers.program()} {program}
        chown {user}: /etc/pgbouncer/pgbouncer.ini
        chmod 600 /etc/pgbouncer/pgbouncer.ini
        touch /etc/{"redhat-release" if is_rpm else "debian_version"}
        systemctl daemon-reload
        systemctl {"disable" if is_rpm else "enable"} pgbouncer.service""")
    return program


@contextlib.contextmanager
def changed(node, path, script):
    shell(node, f"cp -a {path} /run/kept; {script}; systemctl daemon-reload")
    try:
        yield
    finally:
        shell(node, f"cp -a /run/kept {path}; systemctl daemon-reload")


@pytest.mark.parametrize("before", [
    ("disabled", None), ("disabled", "pgbouncer"), ("enabled", None)], ids=str)
def test_the_pgbouncer_of_an_rpm_runs_as_postgres_and_is_given_back(node, before):
    install(node, "rpm")
    shell(node, f"echo {before[0]} >/etc/state")
    if before[1]:
        shell(node, "systemctl restart pgbouncer.service")
    settings = node.settings()
    assert "a login through it reached the primary" in pgbouncer(node, "enable")
    assert state(node) == ("enabled", "postgres")
    assert node.settings()["pgbouncer"]["directory"] == "/var/lib/elsewhere/pgbouncer"
    assert "Nothing was changed" in pgbouncer(node, "enable")
    pgbouncer(node, "disable")
    assert state(node) == before and unit(node, "User") == "pgbouncer"
    assert node.settings() == settings
    assert not list((node.root / "var/lib/elsewhere").iterdir())
    assert [file.name for file in (node.root / "etc/pgbouncer").iterdir()] == ["pgbouncer.ini"]


def test_debian_keeps_its_files_and_another_layout_takes_them_back(node):
    install(node, "deb")
    pgbouncer(node, "enable")
    assert (node.root / DROP_IN).read_text() == OF_DEBIAN
    assert node.settings()["pgbouncer"]["directory"] == "/var/lib/postgresql/pgbouncer"
    install(node, "rpm")
    assert "checks passed" in pgbouncer(node, "enable --check")
    shell(node, "PGBATONCTL_KILL_AT=after:settings pgbatonctl pgbouncer disable || :")
    assert "pgbouncer" not in node.settings()
    pgbouncer(node, "disable")
    assert not (node.root / "var/lib/postgresql/pgbouncer").exists()


@pytest.mark.parametrize("kind, installer", [("deb", "apt"), ("rpm", "dnf")])
def test_a_missing_or_old_pgbouncer_gets_the_advice_of_its_system(node, kind, installer):
    program = install(node, kind)
    shell(node, f"printf '#!/bin/sh\\necho PgBouncer 1.23.1\\n' >{program}")
    said = pgbouncer(node, "enable", 1)
    assert "requires 1.24" in said and f"sudo {installer} install" in said and "Debian" not in said
    shell(node, f"rm {program}")
    assert re.search(f"could not run {program}.*sudo {installer} install",
                     pgbouncer(node, "enable", 1))


@pytest.mark.parametrize("kind, path, script, words", [
    ("deb", "/etc/unit", "echo User=pgbouncer >>/etc/unit", "runs as pgbouncer"),
    ("rpm", "/etc/unit", "echo User=nobody >>/etc/unit", "runs as nobody"),
    ("rpm", "/etc/unit", "echo Type=forking >>/etc/unit", "Type=forking"),
    ("rpm", "/etc/pgbouncer/pgbouncer.ini",
     "sed -i 's/^;foodb/mine/' /etc/pgbouncer/pgbouncer.ini", "your own databases"),
])
def test_what_somebody_has_set_up_is_refused(node, kind, path, script, words):
    install(node, kind)
    with changed(node, path, script):
        assert words in pgbouncer(node, "enable", 1)
    assert "pgbouncer" not in node.settings()


def test_a_folder_that_postgres_cannot_enter_is_refused_and_keeps_its_owner(node):
    install(node, "rpm")
    folder = node.root / "etc/pgbouncer"
    shell(node, "chown pgbouncer: /etc/pgbouncer; chmod 700 /etc/pgbouncer")
    try:
        assert "cannot read /etc/pgbouncer" in pgbouncer(node, "enable", 1)
        assert folder.stat().st_uid == 64321 and "pgbouncer" not in node.settings()
    finally:
        shutil.chown(folder, "root", "root")
        folder.chmod(0o755)
