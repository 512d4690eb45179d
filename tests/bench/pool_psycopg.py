"""pool_psycopg.py DSN SESSIONS PERIOD PAUSE STATEMENT: an application on psycopg 3 and its pool.

It sets no time-out and no keepalive, and the driver prepares the statement as it does by default.
pools.py describes the lines that it prints.
"""

import os
import sys
import threading
import time
from typing import Any

import psycopg
import psycopg_pool


def say(session: int, event: str, text: object = "") -> None:
    words = " ".join(str(text).split())
    os.write(1, f"{time.monotonic():.6f} {session} {event} {words}\n".encode())


def await_turn(share: float, period: float) -> None:
    """Each session has its own moment in the period. Without a period none rests."""
    if period > 0:
        time.sleep((share * period - time.monotonic()) % period)


def work(pool: Any, session: int, period: float, pause: float, statement: str) -> None:
    while True:
        try:
            with pool.connection() as connection:
                say(session, "begin")
                [server] = connection.execute(statement).fetchone()
            say(session, "ok", server)
            await_turn(session / pool.min_size, period)
        except psycopg.Error as error:
            say(session, "error", error)
            time.sleep(pause)


def main(dsn: str, sessions: str, period: str, pause: str, statement: str) -> None:
    pool = psycopg_pool.ConnectionPool(dsn, min_size=int(sessions))
    pool.wait()
    threads = [
        threading.Thread(target=work, args=(pool, session, float(period), float(pause), statement))
        for session in range(int(sessions))
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


if __name__ == "__main__":
    main(*sys.argv[1:])
