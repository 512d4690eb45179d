"""pool_psycopg.py pool|login DSN SESSIONS PERIOD PAUSE STATEMENT: an application on psycopg 3.

It takes its sessions from psycopg's pool, or logs in for each request, as PHP and Django do.
It sets no time-out and no keepalive, and the driver prepares the statement as it does by default.
pools.py describes the lines that it prints.
"""

import os
import sys
import threading
import time
from collections.abc import Callable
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


class TellingConnection(psycopg.Connection[Any]):
    """The pool hides the logins that fail."""

    @classmethod
    def connect(cls, *arguments: Any, **options: Any) -> Any:
        try:
            return super().connect(*arguments, **options)
        except psycopg.Error as error:
            say(-1, "refused", error)
            raise


def with_pool(dsn: str, sessions: int, statement: str) -> Callable[[int], object]:
    pool = psycopg_pool.ConnectionPool(dsn, min_size=sessions, connection_class=TellingConnection)
    pool.wait()

    def request(session: int) -> object:
        with pool.connection() as connection:
            say(session, "begin")
            return connection.execute(statement).fetchall()[0][0]

    return request


def with_login(dsn: str, statement: str) -> Callable[[int], object]:
    def request(session: int) -> object:
        say(session, "begin")
        with TellingConnection.connect(dsn) as connection:
            return connection.execute(statement).fetchall()[0][0]

    return request


def main(kind: str, dsn: str, count: str, period: str, pause: str, statement: str) -> None:
    sessions = int(count)
    request = with_pool(dsn, sessions, statement) if kind == "pool" else with_login(dsn, statement)

    def work(session: int) -> None:
        """Without a pool, requests come at their times, whatever has become of earlier ones."""
        has_failed = False
        while True:
            if has_failed and kind == "pool":
                time.sleep(float(pause))
            else:
                await_turn(session / sessions, float(period))
            try:
                say(session, "ok", request(session))
                has_failed = False
            except psycopg.Error as error:
                say(session, "error", error)
                has_failed = True

    threads = [threading.Thread(target=work, args=(session,)) for session in range(sessions)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


if __name__ == "__main__":
    main(*sys.argv[1:])
