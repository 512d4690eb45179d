"""A logical consumer of a drill, which behaves as the connectors of CDC tools do.

    connector.py LOG SLOT TABLE DSN

Its slot is an ordinary one. It follows the primary, resumes after the last commit that it has seen,
and creates the slot again if it is missing. If the server refuses the slot for good, it notes
:refused and reads no more. The log has lines of a history, see consumers.py.
"""

import os
import re
import signal
import sys
import time

import psycopg2
import psycopg2.errors
import psycopg2.extras

import client
import edn

PLUGIN = "test_decoding"
RETRY_SECONDS = 0.2
END = "end"  # The prefix of the logical message with which the drill ends a run.
# The slot is blocked or invalid, or its WAL is gone.
FOR_GOOD = (psycopg2.errors.ObjectNotInPrerequisiteState, psycopg2.errors.UndefinedFile)


class Connector:
    def __init__(self, log_path, slot, table):
        self.log = os.open(log_path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
        self.slot, self.table = slot, table
        self.offset = 0
        self.values = []  # Of the transaction that is arriving.

    def note(self, f, value=None):
        line = {"process": "consumer", "type": "info", "f": f, "value": value,
                "time": client.now_ns()}
        os.write(self.log, f"{edn.text(line)}\n".encode())

    def take(self, message):
        """In each table the unique value of a write is the last number of its row."""
        text = message.payload
        if text.startswith("BEGIN"):
            self.values = []
        elif text.startswith(f"table public.{self.table}:"):
            self.values.append(int(re.findall(r"\d+", text)[-1]))
        elif text.startswith("message:") and f"prefix: {END}-{self.table}," in text:
            self.note("caught-up")
        elif text.startswith("COMMIT"):
            if self.values:
                self.note("receive", self.values)
            self.offset = message.data_start
            message.cursor.send_feedback(flush_lsn=self.offset)

    def read(self, dsn):
        factory = psycopg2.extras.LogicalReplicationConnection
        connection = psycopg2.connect(dsn, connection_factory=factory)
        try:
            cursor = connection.cursor()
            try:
                cursor.start_replication(
                    self.slot, start_lsn=self.offset, decode=True, status_interval=1)
            except psycopg2.errors.UndefinedObject:
                cursor.create_replication_slot(self.slot, output_plugin=PLUGIN)
                self.note("recreate", self.slot)
            else:
                cursor.consume_stream(self.take)
        finally:
            connection.close()


def main():
    log_path, slot, table, dsn = sys.argv[1:]
    connector = Connector(log_path, slot, table)
    while True:
        try:
            connector.read(dsn)
        except FOR_GOOD as error:
            connector.note("refused", str(error).strip())
            signal.pause()
        except psycopg2.Error as error:
            print(error, file=sys.stderr)
            time.sleep(RETRY_SECONDS)


if __name__ == "__main__":
    main()
