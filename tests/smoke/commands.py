"""Runs commands, and keeps all their descendants in hand, also those that detach themselves."""

import contextlib
import ctypes
import os
import pathlib
import pwd
import shlex
import signal
import subprocess
import tempfile
import time
from typing import Any, Iterable, Optional, Union

Word = Union[str, pathlib.Path]

PR_SET_CHILD_SUBREAPER = 36
LOOK_SECONDS = 0.05
END_SECONDS = 20
# These variables may lead to a real cluster, or tell a build of the make that has started us.
FOREIGN = ("PG", "PATRONI", "MAKE", "MFLAGS", "DEB_ARCH")


class Failure(Exception):
    """What a step has found wrong. `output` is that of the command that has shown it."""

    def __init__(self, what: str, output: str = "") -> None:
        super().__init__(what)
        self.output = output


def own_environment() -> dict[str, str]:
    kept = {name: value for name, value in os.environ.items() if not name.startswith(FOREIGN)}
    return {**kept, "PATH": f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin",
            "LC_ALL": "C.UTF-8"}


def adopt_orphans() -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "this process cannot adopt its orphans")


def reap(process: Optional["subprocess.Popen[bytes]"] = None) -> None:
    """A PostgreSQL does not start while the one before it is a zombie."""
    with contextlib.suppress(ChildProcessError):
        while (ended := os.waitpid(-1, os.WNOHANG))[0] != 0:
            if process is not None and ended[0] == process.pid:
                process.returncode = os.waitstatus_to_exitcode(ended[1])


def descendants() -> dict[int, str]:
    """The pid and the name of each one that still runs."""
    children: dict[int, list[int]] = {}
    names = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError, ValueError):  # It has ended meanwhile.
            stat = pathlib.Path(f"/proc/{pid}/stat").read_text(errors="replace")
            head, _, rest = stat.rpartition(")")
            state, parent = rest.split()[:2]
            children.setdefault(int(parent), []).append(pid)
            if state != "Z":
                names[pid] = head.partition("(")[2]
    found = children.pop(os.getpid(), [])
    for pid in found:
        found += children.pop(pid, [])
    return {pid: names[pid] for pid in found if pid in names}


def send(number: signal.Signals, pids: Iterable[int]) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def end_descendants() -> None:
    """Each PostgreSQL first frees its shared memory. Meanwhile nobody can start another one."""
    def servers() -> list[int]:
        return [pid for pid, name in descendants().items() if name == "postgres"]

    send(signal.SIGSTOP, [pid for pid, name in descendants().items() if name != "postgres"])
    send(signal.SIGQUIT, servers())
    deadline = time.monotonic() + END_SECONDS
    while servers() and time.monotonic() < deadline:
        time.sleep(LOOK_SECONDS)
    deadline = time.monotonic() + END_SECONDS
    while left := descendants():
        if time.monotonic() > deadline:
            raise Failure(f"these processes cannot be killed: {' '.join(map(str, left))}")
        send(signal.SIGKILL, left)
        time.sleep(LOOK_SECONDS)
    reap()


class Runner:
    """Runs commands in one directory with one environment, and as `user` if there is one."""

    def __init__(self, folder: pathlib.Path, environment: dict[str, str],
                 user: Optional[pwd.struct_passwd] = None) -> None:
        self.folder, self.environment = folder, environment
        self.identity: dict[str, Any] = {} if user is None else {
            "user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}

    def run(self, *command: Word, seconds: float = 600) -> str:
        """Returns all that the command has printed. It must succeed within `seconds`.

        A command that hangs or is interrupted runs on until end_descendants().
        """
        shown = shlex.join(map(str, command))
        deadline = time.monotonic() + seconds
        # No pipe, which a daemon would keep open. In a session of its own, Ctrl-C reaches only us.
        with tempfile.TemporaryFile() as file:
            try:
                process = subprocess.Popen(
                    command, cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                    stdout=file, stderr=file, start_new_session=True, **self.identity)
            except OSError as error:
                raise Failure(f"`{shown}` does not start: {error.strerror}") from error
            while process.returncode is None and time.monotonic() < deadline:
                time.sleep(LOOK_SECONDS)
                reap(process)
            status = process.returncode
            file.seek(0)
            output = file.read().decode(errors="replace").strip()
        if status is None:
            raise Failure(f"`{shown}` did not finish within {seconds:.0f} s", output)
        if status != 0:
            raise Failure(f"`{shown}` exited with status {status}", output)
        return output
