"""A program that a person talks to: it runs in a terminal of its own, a pseudo-terminal."""

import fcntl
import os
import pty
import select
import signal
import termios
import time

from lab import PATIENCE
from net import popen_in_session

CTRL_C, CTRL_D = "\x03", "\x04"


def take_terminal():
    """Standard input becomes the controlling terminal, so that Ctrl-C reaches the program. What runs
    in the background of a shell ignores Ctrl-C, and so does all that it starts."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)


class Terminal:
    """Use it as a context manager: what still runs at the end is killed."""

    def __init__(self, command, env=None):
        self.master, slave = pty.openpty()
        self.process = popen_in_session(
            command, stdin=slave, stdout=slave, stderr=slave, env=env, close_fds=True,
            preexec_fn=take_terminal)
        os.close(slave)
        self.screen = ""
        self.read = 0  # How much of the screen was looked at.

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.master)

    def more(self, end):
        """Waits for more on the screen; False if the program has ended."""
        if not select.select([self.master], [], [], max(0, end - time.monotonic()))[0]:
            raise AssertionError(f"nothing comes after: {self.screen}")
        try:
            data = os.read(self.master, 4096)
        except OSError:  # EIO: nobody has the terminal open any more.
            return False
        self.screen += data.decode().replace("\r\n", "\n")
        return data != b""

    def see(self, text):
        """Waits until this appears after what was seen before."""
        end = time.monotonic() + PATIENCE
        while text not in self.screen[self.read:]:
            assert self.more(end), f"{text!r} does not come after: {self.screen}"
        self.read = self.screen.index(text, self.read) + len(text)

    def answer(self, question, answer):
        """Types a line, or a key that ends it without one."""
        self.see(question)
        line = answer if answer in (CTRL_C, CTRL_D) else f"{answer}\n"
        os.write(self.master, line.encode())

    def end(self):
        """The exit status."""
        end = time.monotonic() + PATIENCE
        while self.more(end):
            pass
        return self.process.wait(PATIENCE)
