"""The newest release and this build in one cluster. releases.py does the same for all releases."""

import shutil

import pytest
import yaml

from lab import Lab, now
from release import NEWEST, RELEASES, install, switch, upgrade


def upgrade_under_writes(lab):
    """On the way the primary goes from each version to the other one, and an old one is lost."""
    lab.start()
    lab.wait_until_healthy()
    first = lab.primary()
    new, last = lab.replicas()
    config = lab.rest(first, "/config")[1]
    with lab.undisturbed():
        upgrade(lab, new)
    with lab.probe() as probe:
        switch(lab, new)
        switch(lab, first)
    lab.assert_nothing_lost(probe)
    history = lab.rest(first, "/history")[1]

    with lab.probe() as probe:
        safe = lab.wait_until_replicated()
        lab.kill_node(first)
        lab.wait_for_another_primary(first)
        install(lab, first)
        lab.start(first)
        lab.wait_until_healthy()
        if lab.primary() != last:
            switch(lab, last)
        switched = now()
        lab.wait_for(lambda: probe.wrote_since(switched), "writes after the failover")
    lab.assert_only_tail_lost(probe, first, safe)

    with lab.undisturbed():
        upgrade(lab, last)  # It is the primary, and its old guard stays.
    assert lab.voters() == set(lab.nodes)
    assert lab.rest(last, "/config")[1] == config
    switches = [row[:2] for row in lab.rest(last, "/history")[1]]
    assert len(history) == 2 and switches[:2] == [row[:2] for row in history]


def test_a_cluster_of_the_newest_release_is_upgraded_node_by_node_under_writes():
    with NEWEST.lab() as lab:
        upgrade_under_writes(lab)


# The first release has no such command.
@pytest.mark.parametrize("release", RELEASES[1:], ids=str)
def test_a_new_cluster_takes_the_state_dump_of_a_release(release):
    with Lab(names=("n1",)) as lab:
        lab.start()
        lab.wait_until_healthy()
        dump = shutil.copy(release.folder / "state-dump.yaml", lab.dir)
        told = lab.ctl("state", "load", "--force", dump).stdout
        config = release.recorded("stored")["config"]
        config.pop("pause")  # A new cluster has no reason to pause.
        assert yaml.safe_load(lab.ctl("show-config").stdout) == config
        assert '"n2" at 10.77.0.2 was a member' in told
