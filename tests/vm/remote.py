"""Runs a command in a virtual machine, with its input, output and exit status.

    remote.py ADDRESS COMMAND...

A shell at the other end takes it, see image.sh. An emulated machine would need a second for each
login by SSH, and only the test can reach its network.
"""

import shlex
import socket
import sys


def main():
    address, *command = sys.argv[1:]
    with socket.create_connection((address, 23), timeout=10) as shell:
        shell.settimeout(None)
        shell.sendall(f"{shlex.join(command)}\n".encode() + sys.stdin.buffer.read())
        shell.shutdown(socket.SHUT_WR)
        for line in shell.makefile("rb"):
            said, is_last, status = line.partition(b"\0")
            sys.stdout.buffer.write(said)
            sys.stdout.buffer.flush()
            if is_last:
                return int(status)
    return "the machine has ended the command"


if __name__ == "__main__":
    sys.exit(main())
