"""A logical consumer of a drill, which behaves as the connectors of CDC tools do.

    connector.py SLOT DSN

It follows the primary, resumes after the last commit that it has seen, and creates its slot again
if that is missing. It prints the changes and the errors as pg_recvlogical does.
"""

import sys
import time

import psycopg2
import psycopg2.errors
import psycopg2.extras

PLUGIN = "test_decoding"
RETRY_SECONDS = 0.2


class Connector:
    def __init__(self, slot):
        self.slot = slot
        self.offset = 0

    def take(self, message):
        is_commit = message.payload.startswith("COMMIT")
        print(message.payload, flush=is_commit)
        if is_commit:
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
                print("the slot was missing, and has been created again", file=sys.stderr)
            else:
                cursor.consume_stream(self.take)
        finally:
            connection.close()


def main():
    slot, dsn = sys.argv[1:]
    connector = Connector(slot)
    while True:
        try:
            connector.read(dsn)
        except psycopg2.Error as error:
            print(error, file=sys.stderr)
            time.sleep(RETRY_SECONDS)


if __name__ == "__main__":
    main()
