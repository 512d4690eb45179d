"""The PgBouncer of Debian 13 on an empty machine, where `pgbouncer enable` can set it up.

With PGBOUNCER=newest it is that of Debian's unstable suite.
"""

import functools
import os
import subprocess
from typing import Any

import lab
import pooler
import systemctl
import systems

PROGRAM = "/usr/sbin/pgbouncer"
UNIT = "pgbouncer.service"
PID_FILE = "run/pgbouncer.pid"
SOCKET = f"run/postgresql/.s.PGSQL.{pooler.PORT}"
WATCH_UNIT = "pgbaton-pgbouncer-watch.service"
WATCH_LOG = "var/log/pgbouncer-watch"
PORT_FILE = "run/pgbaton-pgbouncer/port.ini"

# What the `systemctl` of such a machine does for the daemon and for the watcher. That command
# replaces the daemon. Like systemd, the script reports a new daemon only when it listens.
DAEMON_AND_WATCHER = systemctl.DAEMON + f"""\
"show --property=MainPID,"*)
    echo "MainPID=$(cat /run/pgbaton.pid)"
    printf '%s\\n' ActiveState=active Restart=always KillMode=process
    ;;
"kill --kill-who=main --signal=KILL pgbaton")
    read -r pid </run/pgbaton.pid
    kill -KILL "$pid" && tail --pid="$pid" --sleep-interval=0.05 -f /dev/null
    "$0" enable --now pgbaton
    timeout {lab.PATIENCE} sh -c \\
        'until ss -Hltn sport = :{lab.REST_PORT} | grep -q .; do sleep 0.05; done'
    ;;
"stop {WATCH_UNIT}")
    if read -r pid 2>/dev/null </run/watch.pid && kill "$pid"; then
        tail --pid="$pid" --sleep-interval=0.05 -f /dev/null
    fi
    rm -f /run/watch.pid
    ;;
"restart {WATCH_UNIT}")
    "$0" stop {WATCH_UNIT}
    setsid sh -c "exec $(sed -n 's/^ExecStart=//p' /etc/systemd/system/{WATCH_UNIT})" \\
        </dev/null >>/{WATCH_LOG} 2>&1 &
    echo $! >/run/watch.pid
    ;;
"""

# The same, with a PgBouncer that starts again whenever it ends. After a boot, `boot` does what the
# drop-in does.
SERVICES = DAEMON_AND_WATCHER + f"""\
"show --value -p LoadState {UNIT}") echo loaded ;;
"show --value -p User {UNIT}") echo postgres ;;
"show --value -p MainPID {UNIT}") cat /{PID_FILE} 2>/dev/null || echo 0 ;;
"stop {UNIT}")
    if read -r pid 2>/dev/null </run/pgbouncer.loop; then
        rm /run/pgbouncer.loop
        while [ -e "/proc/$pid/cwd" ]; do kill -INT "$(cat /{PID_FILE})"; sleep 0.1; done
    fi
    rm -f /{PID_FILE}
    ;;
"reload {UNIT}") kill -HUP "$(cat /{PID_FILE})" ;;
"restart {UNIT}")
    "$0" stop {UNIT}
    rm -f /{SOCKET} /{SOCKET}.lock
    setsid "$0" keep {UNIT} </dev/null >>/var/log/pgbouncer 2>&1 &
    timeout {lab.PATIENCE} sh -c 'until [ -S /{SOCKET} ]; do sleep 0.02; done' ||
        {{ tail -n 5 /var/log/pgbouncer; exit 1; }}
    ;;
"keep {UNIT}")
    echo $$ >/run/pgbouncer.loop
    while [ -e /run/pgbouncer.loop ]; do
        sh -c 'echo $$ >/{PID_FILE}; exec "$@"' sh \\
            {" ".join(systems.AS_POSTGRES)} {PROGRAM} /etc/pgbouncer/pgbaton.ini
        [ ! -e /run/pgbouncer.loop ] || sleep 0.5
    done
    ;;
"boot {UNIT}")
    rm -f /run/pgbouncer.loop /run/watch.pid
    install -d -o postgres "$(dirname /{PORT_FILE})"
    install -o postgres /dev/null /{PORT_FILE}
    "$0" restart {UNIT} && "$0" restart {WATCH_UNIT}
    ;;
"""
# The unit was disabled before `pgbouncer enable`, so `disable` stops PgBouncer.
WAS_DISABLED = systemctl.answer("show --value -p UnitFileState *", "disabled")


@functools.cache
def program() -> str:
    script = lab.ROOT / "tests/get-program.sh"
    name = "pgbouncer" if os.environ.get("PGBOUNCER") == "newest" else "pgbouncer-13"
    return subprocess.check_output([script, name], text=True).strip() + "/pgbouncer"


def version() -> str:
    return subprocess.check_output([program(), "--version"], text=True).split()[1]


def install(machine: Any) -> None:
    """It lasts until the machine boots."""
    (machine.root / "etc/pgbouncer").mkdir(exist_ok=True)
    assert machine.run("mount", "--bind", program(), PROGRAM) == (0, "")
