"""PgBouncer runs on through a major upgrade, while each daemon is stopped for a time."""

import contextlib

import psycopg2
import pytest

import pooler
from lab import Lab, own_by_postgres
from major_upgrade_helpers import DCS, NEWEST, begin, new_data, succeed
from major_upgrade_helpers import new_programs  # noqa: F401

pytestmark = pytest.mark.rotates


def told_version(lab, node):
    with contextlib.suppress(psycopg2.OperationalError):
        with contextlib.closing(lab.connect(pooler.as_role(node.address))) as session:
            return session.get_parameter_status("server_version").split(".")[0]
    return None


@pytest.mark.parametrize("version", pooler.VERSIONS)
def test_new_clients_are_told_the_new_version(programs, version):
    with Lab(dcs={**DCS, "ttl": 10}) as lab:
        pooler.start_enabled(lab)
        with pooler.pgbouncers(lab, version):
            for node in lab.nodes.values():
                own_by_postgres(node.settings_file)  # As the package has it.
                assert lab.wait_for(lambda: told_version(lab, node), node.name) != NEWEST
                lab.wait_for((node.home / "greeting").exists, f"the first look of {node.name}")
            succeed(begin(lab, lab.wait_for_primary(), lab.replicas(), "--bin-dir", programs))
            for node in lab.nodes.values():
                node.data = new_data(node)
                lab.wait_for(lambda: told_version(lab, node) == NEWEST, f"{NEWEST} at {node.name}")
