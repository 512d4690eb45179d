"""tests/demo.sh, after its user has changed the cluster."""

import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest

import net
from lab import BUILD, PATIENCE, POSTGRES_PROGRAMS

SCRIPT = pathlib.Path(__file__).resolve().parents[3] / "tests/demo.sh"


@pytest.mark.parametrize("mode", ["false", pytest.param("true", marks=pytest.mark.rotates)])
def test_a_node_starts_again_in_another_synchronous_mode(mode):
    network = net.Net(["demo"])
    folder = pathlib.Path(tempfile.mkdtemp(prefix="demo", dir="/var/tmp"))
    env = {"PATH": os.environ["PATH"], "PGBATON_BUILD": str(BUILD), "PGBATON_DEMO": str(folder)}

    def run(*command):
        process = network.popen("demo", list(map(str, command)), env=env, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        said = process.communicate(timeout=PATIENCE + 120)[0]
        assert process.returncode == 0, said
        return said

    try:
        run(SCRIPT, "start", "--ttl", "10", "--bin-dir", POSTGRES_PROGRAMS)
        ctl = (BUILD / "pgbatonctl", "-c", folder / "n1.yml")
        run(*ctl, "edit-config", "--force", "-s", f"synchronous_mode={mode}")
        rows = [row.split("\t") for row in run(*ctl, "list", "-f", "tsv").splitlines()[1:]]
        replica = next(row[1] for row in rows if "Leader" not in row)
        run(SCRIPT, "kill", replica)
        assert "all members are running" in run(SCRIPT, "start-node", replica)
    finally:
        try:
            run(SCRIPT, "stop")
        finally:
            network.close()
            shutil.rmtree(folder, ignore_errors=True)
