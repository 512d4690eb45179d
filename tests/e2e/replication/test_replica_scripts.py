"""Replica methods that lie in the daemon's working directory, as users of each release wrote them.

These tests ask nothing of the daemon but a replica, so they run with any build (PGBATON_BUILD).
"""

import pytest

from lab import BareLab, own_by_postgres
from replica_scripts_helpers import ENTERS_IT, SCRIPTS, cloned_by, put_script, reinit_by_script

pytestmark = pytest.mark.rotates


@pytest.mark.parametrize("script", SCRIPTS)
def test_a_script_in_the_working_directory_makes_a_replica(script):
    lab = BareLab(names=("n1", "n2"))
    with cloned_by(SCRIPTS[script], lab) as node:
        reinit_by_script(lab, node)


def test_a_careless_script_that_fails_removes_nothing_in_the_working_directory():
    lab = BareLab(names=("n1", "n2"))
    with cloned_by(ENTERS_IT, lab) as node:
        put_script(node, ENTERS_IT.replace("copy .", "false"))
        kept = [node.dir / name for name in ("clone.sh", "settings/clone.env", "postgres/kept")]
        kept[-1].touch()
        for path in (node.dir, node.dir / "settings", *kept):
            own_by_postgres(path)
        assert lab.rest(node.name, "/reinitialize", "POST", {"force": True})[0] == 200
        lab.wait_for(lambda: "clone failed" in node.log.read_text(), "the failure")
        assert all(path.exists() for path in kept)
