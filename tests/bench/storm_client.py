"""storm_client.py DSN COUNT: as soon as its session ends, it begins COUNT logins at once.

Until then it commits in a loop, and prints `ready` after the first commit. It ends with a line of
JSON when one of those logins has committed. The times are those of CLOCK_MONOTONIC.
"""

import heapq
import json
import select
import sys
import time
from typing import Any

import psycopg2
from psycopg2.extensions import POLL_OK, POLL_READ

STATEMENT = "INSERT INTO orders VALUES (now())"
PAUSE = 0.005


def commit_until_the_end(dsn: str) -> float:
    """Returns when the last commit ended."""
    session = psycopg2.connect(dsn)
    session.autocommit = True
    cursor = session.cursor()
    cursor.execute(STATEMENT)
    print("ready", flush=True)
    while True:
        last = time.monotonic()
        time.sleep(PAUSE)
        try:
            cursor.execute(STATEMENT)
        except psycopg2.Error:
            return last


def first_commit(dsn: str, count: int) -> tuple[float, list[str]]:
    """When it ended, and the errors before it.

    Of the logins that can continue, the one that has come furthest goes first. If they took turns,
    this one process would do the handshakes of all before it finishes any, which would measure the
    client.
    """
    logins = [psycopg2.connect(dsn, async_=True) for _ in range(count)]
    numbers = {login.fileno(): number for number, login in enumerate(logins)}
    cursors: dict[int, Any] = {}
    steps = [0] * count
    ready: list[tuple[int, int]] = []
    errors: list[str] = []
    sockets = select.epoll()
    for socket in numbers:
        sockets.register(socket, select.EPOLLOUT)
    while numbers or ready:
        for socket, _ in sockets.poll(0 if ready else -1):
            sockets.unregister(socket)
            number = numbers.pop(socket)
            heapq.heappush(ready, (-steps[number], number))
        if not ready:
            continue
        _, number = heapq.heappop(ready)
        login = logins[number]
        steps[number] += 1
        try:
            state = login.poll()
            if state == POLL_OK and number in cursors:
                return time.monotonic(), errors
            if state == POLL_OK:
                cursors[number] = login.cursor()
                cursors[number].execute(STATEMENT)
                state = POLL_READ
        except psycopg2.Error as error:
            errors.append(" ".join(str(error).split()))
            continue
        numbers[login.fileno()] = number  # libpq may have taken another socket.
        sockets.register(login.fileno(), select.EPOLLIN if state == POLL_READ else select.EPOLLOUT)
    sys.exit(f"no login has committed: {errors[0]}")


def main(dsn: str, count: str) -> None:
    last = commit_until_the_end(dsn)
    first, errors = first_commit(dsn, int(count))
    print(json.dumps({"last": last, "first": first, "errors": errors}), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
