"""A primary with WAL of its own comes back: how long it takes until it streams again.

The same is done by hand, with pg_rewind and a start, on two plain servers in the same network.
"""

import contextlib
import pathlib
import shutil
import time
from collections.abc import Callable, Iterator
from typing import Any

import breakdown
import floor
import lab
import net
import scenarios
import systems
from waiting import wait_for

NAME = "diverged"
PORTS = dict(zip(("n1", "n2"), floor.PORTS))  # They differ, because the sockets share a folder.
ROWS_PER_GIGABYTE = 7 * 2**17  # Seven rows fill a page.
ROWS_AT_ONCE = 100_000
CHANGED_ROWS = 10_000  # On each side, after the two have parted.
DEADLINE = 1800  # A system may copy the node anew.
TABLE = "CREATE TABLE big (id int, filler text) WITH (autovacuum_enabled = off)"
STREAMS = "SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'"

Sql = Callable[[str], Any]


def fill(gigabytes: float) -> Iterator[str]:
    """The statements that make the table. Between them the replicas can catch up."""
    yield TABLE
    for _ in range(max(1, round(gigabytes * ROWS_PER_GIGABYTE / ROWS_AT_ONCE))):
        yield f"INSERT INTO big SELECT 0, repeat('x', 1000) FROM generate_series(1, {ROWS_AT_ONCE})"


def change(sql: Sql) -> None:
    """Updates the first rows, without a scan of the table and without a wait for a replica."""
    sql(
        "SET synchronous_commit = local; UPDATE big SET id = id + 1 WHERE ctid = ANY (ARRAY("
        f"SELECT ctid FROM big LIMIT {CHANGED_ROWS}))"
    )


def tell_wal(sql: Sql) -> None:
    """pg_rewind copies all WAL files of its source, and their number differs from run to run."""
    size = sql("SELECT pg_size_pretty(sum(size)) FROM pg_ls_waldir()")[0][0]
    print(f"  the source has {size} in pg_wal", flush=True)


def rejoin(cluster: systems.BatonLab, log_folder: pathlib.Path) -> float:
    """Seconds from the start of the old primary's daemon until all nodes stream."""
    old = cluster.wait_for_primary()
    cluster.checkpoint()
    cluster.wait_until_replicated(replayed=True)
    for name in cluster.replicas():  # The daemons still hear each other, so it keeps its lease.
        cluster.net.cut_port(old, name, lab.POSTGRES_PORT)
    change(lambda query: cluster.sql(old, query))
    cluster.kill_node(old)
    cluster.net.heal()
    new = cluster.wait_for_another_primary(old)
    wait_for(  # Patroni names the primary before its promotion is over.
        lambda: cluster.try_sql(new, "SELECT pg_is_in_recovery()") == [(False,)],
        f"{new} to take writes", DEADLINE, poll_seconds=scenarios.POLL_SECONDS)
    change(lambda query: cluster.sql(new, query))
    tell_wal(lambda query: cluster.sql(new, query))
    logs = breakdown.Logs(cluster)
    begun = time.monotonic()
    cluster.start(old)
    try:
        wait_for(cluster.is_whole, f"{old} to stream again", DEADLINE, poll_seconds=0.05)
        return time.monotonic() - begun
    finally:
        logs.keep(log_folder)


def measure(
    make: Callable[[], systems.BatonLab], gigabytes: float, runs: int, log_folder: pathlib.Path
) -> list[float]:
    """The seconds of each run, on one cluster of this size."""
    found = []
    with scenarios.fresh(make) as cluster:
        primary = cluster.wait_for_primary()
        cluster.patch_config({"maximum_lag_on_failover": 2**30})  # The old primary is far ahead.
        for statement in fill(gigabytes):
            cluster.sql(primary, statement)
            cluster.wait_until_replicated(replayed=True)
            cluster.wait_until_archived()
        for number in range(1, runs + 1):
            cluster.wait_until_ready()
            found.append(rejoin(cluster, log_folder / f"{NAME}-{gigabytes:g}-{number}"))
            print(f"  {NAME} {gigabytes:g} GB {number}: {found[-1]:.2f} s", flush=True)
    return found


class Host(floor.Server):
    """A plain server on a host of the lab's network. It copies as fast as a node there."""

    def __init__(self, network: net.Net, name: str, root: pathlib.Path) -> None:
        super().__init__(root / name, PORTS[name], network.addresses[name])
        self.inside = lambda: network.inside(name)

    def start(self) -> None:
        with self.inside():
            super().start()


def wait_until_replayed(primary: floor.Server, standby: floor.Server) -> None:
    lsn = primary.sql("SELECT pg_current_wal_lsn()")[0][0]
    standby.wait_until(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'")


def rejoin_by_hand(old: Host, new: Host) -> float:
    """Seconds for the checkpoint that pg_rewind needs, for pg_rewind, and for the start."""
    old.sql("CHECKPOINT")
    wait_until_replayed(old, new)
    new.sql("SELECT pg_promote()")
    change(old.sql)
    old.kill()
    change(new.sql)
    tell_wal(new.sql)
    source = f"host={new.address} port={new.port} user=postgres dbname=postgres"
    begun = time.monotonic()
    new.sql("CHECKPOINT")
    with old.inside():
        floor.run("pg_rewind", "-D", str(old.directory), "--source-server", source, "-R")
    old.start()
    new.wait_until(STREAMS)
    return time.monotonic() - begun


def make_pair(servers: list[Host], gigabytes: float) -> None:
    floor.make_primary(servers[0])
    # pg_rewind reads the WAL back to the last checkpoint that both have.
    servers[0].sql("ALTER SYSTEM SET wal_keep_size = '128MB'")
    servers[0].sql("SELECT pg_reload_conf()")
    # The standby streams from the start, as in a cluster. A later copy would have an empty
    # pg_wal, and copying that folder is most of pg_rewind's work.
    floor.clone(*servers)
    for statement in fill(gigabytes):
        servers[0].sql(statement)
        wait_until_replayed(*servers)


def measure_by_hand(gigabytes: float, runs: int) -> list[float]:
    root = pathlib.Path(net.make_dir())
    lab.own_by_postgres(root)
    found = []
    try:
        with contextlib.closing(net.Net(PORTS)) as network, network.inside("client"):
            servers = [Host(network, name, root) for name in PORTS]
            make_pair(servers, gigabytes)
            for number in range(1, runs + 1):
                found.append(rejoin_by_hand(*servers))
                print(f"  by hand {gigabytes:g} GB {number}: {found[-1]:.2f} s", flush=True)
                servers.reverse()
        return found
    finally:
        shutil.rmtree(root)
