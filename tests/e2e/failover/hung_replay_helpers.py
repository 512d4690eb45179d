"""Holds a process as a debugger does. SIGSTOP would not do, because a promotion sends SIGCONT."""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator

PTRACE_SYSCALL, PTRACE_SEIZE, PTRACE_INTERRUPT = 24, 0x4206, 0x4207
TRACE_SYSGOOD = 1
WAIT_FOR_ALL = 0x40000000


@contextlib.contextmanager
def held(pid: int, step_seconds: float = 0) -> Iterator[None]:
    """The process stands still, or waits so long before and after each system call.

    It continues at the end of the block, unless it was killed.
    """
    command = [sys.executable, __file__, str(pid), str(step_seconds)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as tracer:
        try:
            assert tracer.stdout is not None and tracer.stdout.readline(), "it could not be held"
            yield
        finally:
            tracer.kill()


def trace(pid: int, step_seconds: float) -> None:
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    ptrace.argtypes = [ctypes.c_long] * 4
    if ptrace(PTRACE_SEIZE, pid, 0, TRACE_SYSGOOD) != 0 or ptrace(PTRACE_INTERRUPT, pid, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")
    status = os.waitpid(pid, WAIT_FOR_ALL)[1]
    print("held", flush=True)
    while os.WIFSTOPPED(status):  # Its parent sees its end only after this process has.
        if step_seconds:
            number = os.WSTOPSIG(status)
            time.sleep(step_seconds)
            ptrace(PTRACE_SYSCALL, pid, 0, 0 if number & 0x7F == signal.SIGTRAP else number)
        status = os.waitpid(pid, WAIT_FOR_ALL)[1]


if __name__ == "__main__":
    trace(int(sys.argv[1]), float(sys.argv[2]))
