"""The newest release and this build in one cluster. releases.py has the slower cases."""

import contextlib
import shutil
import tarfile

import pytest
import yaml

from lab import REST_PORT, AlwaysBareLab
from name_server import NameServer
from release import NEWEST, RELEASES
from upgrade_helpers import (
    ALONE, since_level_6, upgrade_a_lone_primary, upgrade_after_a_shutdown, upgrade_under_writes)

pytestmark = pytest.mark.rotates


def test_a_cluster_of_the_newest_release_is_upgraded_node_by_node_under_writes():
    with NEWEST.lab() as lab:
        upgrade_under_writes(lab)


def test_a_cluster_of_the_newest_release_is_shut_down_and_starts_with_all_rows_and_votes():
    with NEWEST.lab(ALONE) as lab:
        upgrade_after_a_shutdown(lab)


def test_a_lone_primary_of_the_newest_release_serves_through_its_upgrade():
    with NEWEST.lab(ALONE) as lab:
        upgrade_a_lone_primary(lab)


def unpack(release, lab, *paths):
    with tarfile.open(release.folder / "stored.tar.gz") as tar:
        for path in paths:
            tar.extract(path, lab.dir)


@since_level_6
def test_a_machine_that_a_release_found_to_be_a_copy_takes_no_part(release):
    with AlwaysBareLab(outsiders=("twin",)) as lab:
        unpack(release, lab, "twin/raft/data.mdb", "twin/raft/copy")
        twin = lab.node("twin")
        twin.change_settings({"name": release.recorded("stored")["copied"]})
        lab.start("twin")
        lab.wait_for(lambda: "was detected earlier" in twin.log.read_text(), "the old verdict")


@since_level_6
def test_a_name_that_a_release_has_looked_up_needs_no_name_server(release):
    with AlwaysBareLab() as lab, contextlib.closing(NameServer(lab)) as server:
        server.mode = "refuses"
        unpack(release, lab, "n1/raft/hosts")
        host = release.recorded("stored")["hosts"]["n1"]["name"]
        lab.nodes["n1"].change_settings({"restapi": {"listen": f"{host}:{REST_PORT}"}})
        lab.start("n1")
        lab.wait_for(lambda: lab.state("n1"), "an answer at the address of the name")


# The first release has no such command.
@pytest.mark.parametrize("release", RELEASES[1:], ids=str)
def test_a_new_cluster_takes_the_state_dump_of_a_release(release):
    with AlwaysBareLab(names=("n1",)) as lab:
        lab.start()
        lab.wait_until_healthy()
        dump = shutil.copy(release.folder / "state-dump.yaml", lab.dir)
        told = lab.ctl("state", "load", "--force", dump).stdout
        config = release.recorded("stored")["config"]
        config.pop("pause")  # A new cluster has no reason to pause.
        assert yaml.safe_load(lab.ctl("show-config").stdout) == config
        assert '"n2" at 10.77.0.2 was a member' in told
