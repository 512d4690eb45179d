"""A copy of an idle logical slot costs no login, so hundreds of them are soon ready again."""

import pytest

from failover_slots_helpers import hand_over, kind
from lab import dsn

pytestmark = pytest.mark.rotates

IS_BARE = True
DCS = {"ttl": 10, "postgresql": {"parameters": {"wal_level": "logical"}}}
READY = 'the copy of the logical slot "feed" is ready'


def shop(lab, name):
    return f"{dsn(lab.nodes[name].address)} dbname=shop"


def test_after_a_restart_a_copy_is_ready_without_a_login_in_its_database(lab):
    primary, replica = lab.wait_for_primary(), lab.replicas()[0]
    log = lab.nodes[replica].log
    position = ("SELECT confirmed_flush_lsn, catalog_xmin FROM pg_replication_slots"
                " WHERE slot_name = 'feed'")
    lab.sql(primary, "CREATE DATABASE shop")
    lab.patch_config(
        {"slots": {"feed": {"type": "logical", "database": "shop", "plugin": "test_decoding"}}})
    lab.wait_for(lambda: all(kind(lab, name, "feed") == "logical" for name in lab.nodes) and
                 READY in log.read_text() and
                 lab.try_sql(replica, position) == lab.sql(primary, position), "the copies")
    lab.sql(shop(lab, primary), "CREATE TABLE orders AS SELECT 4711 AS id")
    lab.sql(primary, "ALTER DATABASE shop ALLOW_CONNECTIONS false")
    lab.wait_until_replicated(replayed=True)

    before = log.read_text().count(READY)
    lab.ctl("restart", "demo", replica, "--force")
    lab.wait_for(lambda: log.read_text().count(READY) > before, "a ready copy after the restart")
    lab.wait_until_healthy()
    lab.wait_for(lambda: "slot_copy_unready" not in lab.ctl("list", on=primary).stdout,
                 "no warning")
    hand_over(lab, replica)
    lab.sql(replica, "ALTER DATABASE shop ALLOW_CONNECTIONS true")
    changes = lab.sql(shop(lab, replica),
                      "SELECT data FROM pg_logical_slot_peek_changes('feed', NULL, NULL)")
    assert ("table public.orders: INSERT: id[integer]:4711",) in changes
