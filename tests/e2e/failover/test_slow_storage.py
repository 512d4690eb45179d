"""Syncs take seconds during a bulk load: on all machines, and then only on the primary's."""

import os
import subprocess
import sys

import pytest

from lab import PASSWORD, POSTGRES_PROGRAMS, ROOT, USER, Lab, now

sys.path.append(str(ROOT / "tests/jepsen"))
from hardware import Hardware  # noqa: E402

pytestmark = pytest.mark.rotates

SYNC_SECONDS = 3
PROBE_TIMEOUT = 12  # A new WAL segment takes longer than this, and stops all commits meanwhile.
LOAD = "COPY (SELECT pg_logical_emit_message(false, 'load', repeat('x', 1000000))" \
       " FROM generate_series(1, 100000)) TO '/dev/null'"


def test_a_slow_primary_is_replaced_only_if_another_disk_is_faster():
    with Lab(dcs={"primary_probe_timeout": PROBE_TIMEOUT}) as lab:
        for node in lab.nodes.values():
            node.hardware = Hardware(node)
        lab.start()
        lab.wait_until_synchronous()
        old, replicas, epoch = lab.wait_for_primary(), lab.replicas(), lab.epoch()
        primary = lab.nodes[old]
        postmaster = primary.postmaster()
        load = [POSTGRES_PROGRAMS / "psql", "-X", "-h", primary.address, "-U", USER, "postgres",
                "-c", LOAD]

        def is_excused():
            assert primary.postmaster() == postmaster, "it was stopped"
            return "it stays primary, because a sync" in primary.log.read_text()

        with lab.probe() as probe:
            for node in lab.nodes.values():
                node.hardware.behave(sync_seconds=SYNC_SECONDS)
            with lab.running("client", load, env={**os.environ, "PGPASSWORD": PASSWORD},
                             stderr=subprocess.DEVNULL):
                lab.wait_for(is_excused, "the end of primary_probe_timeout")
                assert (lab.wait_for_primary(), lab.epoch()) == (old, epoch)

                for name in replicas:
                    lab.nodes[name].hardware.behave()
                lab.wait_for(lambda: primary.postmaster() != postmaster, "the end of the primary")
                primary.hardware.behave()
                lab.wait_for_another_primary(old)
            moved = now()
            lab.wait_for(lambda: probe.wrote_since(moved), "writes elsewhere")
        lab.assert_nothing_lost(probe)
