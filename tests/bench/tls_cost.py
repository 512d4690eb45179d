"""What TLS for replication costs under pgbench: `make bench BENCH=--tls`.

One cluster with quorum commits takes turns with and without TLS for its WAL streams. pgbench never
uses TLS, so only the replication differs. The result is printed, and no page is changed.
"""

import argparse
import re
import statistics

import lab
import machine
import systems

MODES = {"with TLS": "require", "without TLS": "disable"}
STREAMS = ("SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"
           " WHERE sync_state = 'quorum'")


class SelfSignedLab(systems.QuorumLab):
    dcs = systems.QuorumLab.dcs | {"self_signed_tls": "true"}

    def stream_with(self, sslmode: str) -> None:
        for node in self.nodes.values():
            node.change_settings(
                {"postgresql": {"authentication": {"replication": {"sslmode": sslmode}}}})
        self.ctl("reload", "demo", "--force")
        wanted = [(sslmode == "require",)] * (len(self.nodes) - 1)
        self.wait_for(lambda: self.try_sql(None, STREAMS) == wanted, f"sslmode={sslmode}")

    def run_pgbench(self, *options: str) -> str:
        target = lab.dsn(self.nodes[self.wait_for_primary()].address) + " sslmode=disable"
        with self.net.inside("client"):
            return str(lab.net.run(str(lab.POSTGRES_PROGRAMS / "pgbench"), *options, target))


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="bench.py --tls", description=__doc__)
    parser.add_argument("--turns", type=int, default=8, help="of each kind (default 8)")
    parser.add_argument("--seconds", type=int, default=8, help="of each turn (default 8)")
    options = parser.parse_args(words)
    if min(options.turns, options.seconds) < 1:
        parser.error("--turns and --seconds must be at least 1")
    print(machine.describe(), flush=True)
    rates: dict[str, list[float]] = {kind: [] for kind in MODES}
    with SelfSignedLab() as cluster:
        cluster.start()
        cluster.wait_until_ready()
        cluster.run_pgbench("--initialize", "--quiet", "--scale=4")
        for turn in range(options.turns):
            # The tables age, so each kind comes first in every other turn.
            for kind in sorted(MODES, reverse=turn % 2 == 1):
                cluster.stream_with(MODES[kind])
                cluster.checkpoint()
                said = cluster.run_pgbench("-c4", f"-T{options.seconds}")
                rates[kind].append(float(re.findall(r"tps = (\S+)", said)[0]))
    for kind, found in rates.items():
        print(f"{kind}: median {statistics.median(found):.0f} transactions a second "
              f"({min(found):.0f} to {max(found):.0f})")
    shares = [100 * with_tls / without for with_tls, without in zip(*rates.values())]
    print(f"with TLS, turn by turn: median {statistics.median(shares):.1f} % of the throughput "
          f"without ({min(shares):.1f} to {max(shares):.1f})")
    return 0
