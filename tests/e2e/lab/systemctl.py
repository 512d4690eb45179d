"""A fake `systemctl`. It is a shell script, and each of its behaviours is an arm of `case "$*"`."""

import pathlib
import shlex
import tempfile

AS_POSTGRES = "setpriv --reuid=postgres --regid=postgres --init-groups"
AS_THE_SERVICE = (f"env HOME=/var/lib/postgresql {AS_POSTGRES}"
                  " --inh-caps=+net_admin,+net_raw --ambient-caps=+net_admin,+net_raw")
NO_SYSTEMD = "*) exit 127 ;;"

# Starts and stops the daemon of an empty machine, and notes its exit status for deaths.py.
DAEMON = f"""\
"enable --now"*pgbaton)
    rm -f /run/pgbaton.status
    (setsid sh -c '
        first=$(cat /run/pgbaton.pid) # If it still runs, the second daemon is meant to fail.
        setsid {AS_THE_SERVICE} pgbaton /etc/pgbaton/pgbaton.yaml >>/var/log/pgbaton 2>&1 &
        echo $! >/run/pgbaton.pid
        exec >&-
        wait $!
        status=$?
        kill -0 "$first" || echo $status >/run/pgbaton.status' </dev/null 2>/dev/null &) | cat
    ;;
"stop pgbaton" | "disable --now pgbaton")
    rm -f /run/pgbaton.status
    read -r pid </run/pgbaton.pid
    kill "$pid" && timeout 90 tail --pid="$pid" --sleep-interval=0.05 -f /dev/null
    ;;
"""

# Starts and stops Patroni and the daemon. Each UNIT has its .pid, .env and .log in $MACHINE.
PATRONI_AND_DAEMON = f"""\
"disable --now "*)
    read -r pid 2>/dev/null <"$MACHINE/$3.pid" && kill "$pid" 2>/dev/null || exit 0
    while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.05; done ;;
"enable --now --no-block pgbaton" | "start patroni")
    set -- "${{4:-$2}}" /etc/pgbaton/pgbaton.yaml
    [ "$1" = pgbaton ] || set -- patroni /etc/patroni/config.yml
    read -r pid 2>/dev/null <"$MACHINE/$1.pid" && grep -qs '^State:.[^Z]' /proc/$pid/status && exit
    setsid {AS_POSTGRES} env -i PATH="$PATH" HOME=/var/lib/postgresql \\
        $(cat "$MACHINE/$1.env" 2>/dev/null) "$@" </dev/null >>"$MACHINE/$1.log" 2>&1 &
    echo $! >"$MACHINE/$1.pid" ;;
*) exit 1 ;;
"""


def install(folder, *behaviours):
    """Creates or replaces it in `folder`. The first match decides, and other calls do nothing."""
    folder.mkdir(exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=folder, delete=False) as file:
        print("#!/bin/sh", 'echo "$*" 2>/dev/null >>"$0.calls"', 'case "$*" in', *behaviours,
              "esac", sep="\n", file=file)
    pathlib.Path(file.name).chmod(0o755)
    pathlib.Path(file.name).rename(folder / "systemctl")  # The old script may be running.


def answer(call, *lines, status=0):
    """Prints `lines` and exits with `status`. A * in `call` matches any text."""
    pattern = "*".join(map(shlex.quote, call.split("*")))
    prints = "".join(f"echo {shlex.quote(line)}; " for line in lines)
    return f"{pattern}) {prints}exit {status} ;;"


def unit(name, state):
    """This unit is "active" or "enabled"."""
    return answer(f"is-{state} {name}", state)


def calls(folder, verb):
    """The arguments of root's calls with this verb, each on a line."""
    record = folder / "systemctl.calls"
    lines = record.read_text().splitlines(keepends=True) if record.exists() else []
    return "".join(line for line in lines if line.startswith(verb))
