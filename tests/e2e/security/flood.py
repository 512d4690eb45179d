"""Usage: flood.py HOST PORT. Callers that want too much of a node's HTTP, until the process is killed.

Half of them send a byte of a request now and then, the others ask for the longest view again and
again. Prints "begun" when all have been there once.
"""

import resource
import socket
import sys

CALLERS = 2000
LONGEST = b"GET /state HTTP/1.1\r\nHost: x\r\n\r\n"


def dial(address):
    caller = socket.create_connection(address, timeout=10)
    caller.setblocking(False)
    return caller


def be_a_nuisance(number, caller):
    """False if the node has hung up."""
    try:
        caller.send(b"G" if number % 2 else LONGEST)
        return caller.recv(1 << 16) != b""
    except BlockingIOError:
        return True
    except OSError:
        return False


def main():
    address = (sys.argv[1], int(sys.argv[2]))
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * CALLERS, 2 * CALLERS))
    callers = [dial(address) for _ in range(CALLERS)]
    print("begun", flush=True)
    while True:
        for number, caller in enumerate(callers):
            if not be_a_nuisance(number, caller):
                caller.close()
                callers[number] = dial(address)


if __name__ == "__main__":
    main()
