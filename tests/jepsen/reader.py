"""A client that only reads, on a node and from that node. It notes each answer of a primary.

    reader.py LOG NODE DSN

A commit on a replaced primary waits for a replica in vain, so the other clients get stuck there.
This one does not. Its :time is when it has sent the query.
"""

import os
import sys
import time

import psycopg2

import client
import edn

PACE_SECONDS = 0.05
TIMELINE = """
SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8) WHERE NOT pg_is_in_recovery()"""


def main():
    log_path, node, dsn = sys.argv[1:]
    log = os.open(log_path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    while True:
        connection = client.connect(f"{dsn} target_session_attrs=any")
        connection.autocommit = True
        try:
            while True:
                sent = client.now_ns()
                with connection.cursor() as cursor:
                    cursor.execute(TIMELINE)
                    rows = cursor.fetchall()
                for timeline, in rows:
                    line = {"process": "reader", "type": "ok", "f": "answer",
                            "value": int(timeline, 16), "time": sent, "on": node}
                    os.write(log, f"{edn.text(line)}\n".encode())
                time.sleep(PACE_SECONDS)
        except (psycopg2.Error, TimeoutError):
            connection.close()


if __name__ == "__main__":
    main()
