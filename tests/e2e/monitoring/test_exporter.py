"""Debian's exporter reads a node's database as docs/monitoring.md says."""

import re
import subprocess

import pytest

import manual
from quick_start import QuickStartLab

SECTION = manual.section("monitoring", "The database's own metrics")


@pytest.mark.rotates
def test_the_exporter_reads_each_node():
    [source] = re.findall(r"DATA_SOURCE_NAME='(.*)'", SECTION)
    command = ("setpriv", "--reuid=prometheus", "--regid=prometheus", "--clear-groups", "env",
               f"DATA_SOURCE_NAME={source}", "prometheus-postgres-exporter")
    with QuickStartLab() as lab:
        lab.set_up()
        lab.sql(None, *manual.blocks(SECTION, "sql"))
        lab.wait_until_replicated(replayed=True)
        for name, node in lab.nodes.items():
            def metrics(machine=node.machine):
                return machine.run("curl", "-s", "http://localhost:9187/metrics")[1]

            with lab.running(name, node.machine.inside(*command), stderr=subprocess.DEVNULL):
                lab.wait_for(lambda: "\npg_up 1\n" in metrics(), f"the exporter of {name}")
                if name == lab.primary():
                    assert "\npg_exporter_last_scrape_error 0\n" in metrics()
                assert "\npg_stat_database_xact_commit{" in metrics()
