"""The PgBouncer of Debian 13 on an empty machine, where `pgbouncer enable` can set it up."""

import functools
import subprocess
from typing import Any

import lab
import pooler
import systems

PROGRAM = "/usr/sbin/pgbouncer"
UNIT = "pgbouncer.service"
PID_FILE = "run/pgbouncer.pid"
SOCKET = f"run/postgresql/.s.PGSQL.{pooler.PORT}"

# What the `systemctl` of such a machine does for that command, which also replaces the daemon.
SYSTEMCTL_CASES = f"""\
"show --property=MainPID,"*)
    echo "MainPID=$(cat /run/pgbaton.pid)"
    printf '%s\\n' ActiveState=active Restart=always KillMode=process
    ;;
"kill --kill-who=main --signal=KILL pgbaton")
    kill -KILL "$(cat /run/pgbaton.pid)" && "$0" enable --now pgbaton
    ;;
"show --value -p LoadState {UNIT}") echo loaded ;;
"show --value -p User {UNIT}") echo postgres ;;
"show --value -p MainPID {UNIT}") cat /{PID_FILE} 2>/dev/null || echo 0 ;;
"restart {UNIT}")
    rm -f /{SOCKET} /{SOCKET}.lock
    setsid {" ".join(systems.AS_POSTGRES)} {PROGRAM} /etc/pgbouncer/pgbaton.ini \\
        </dev/null >>/var/log/pgbouncer 2>&1 &
    echo $! >/{PID_FILE}
    timeout 10 sh -c 'until [ -S /{SOCKET} ]; do sleep 0.02; done' ||
        {{ tail -n 5 /var/log/pgbouncer; exit 1; }}
    ;;
"""


@functools.cache
def program() -> str:
    script = lab.ROOT / "tests/get-program.sh"
    return subprocess.check_output([script, "pgbouncer-13"], text=True).strip() + "/pgbouncer"


def version() -> str:
    return subprocess.check_output([program(), "--version"], text=True).split()[1]


def install(machine: Any) -> None:
    """It lasts until the machine boots."""
    (machine.root / "etc/pgbouncer").mkdir(exist_ok=True)
    assert machine.run("mount", "--bind", program(), PROGRAM) == (0, "")
