"""The disk of the primary hangs in a pause, so its daemon can neither stop nor fence it."""

import contextlib
import subprocess

import pytest

from lab import Lab, own_by_postgres


@pytest.mark.rotates
def test_failover_names_the_way_out_and_that_way_works():
    with Lab() as lab, contextlib.ExitStack() as undo:
        node = lab.node("n1")
        subprocess.run(["mkfs.ext4", "-q", node.dir / "disk", "1G"], check=True)
        subprocess.run(["mount", "-o", "loop", node.dir / "disk", node.home], check=True)
        undo.callback(subprocess.run, ["umount", "-l", node.home], check=True)
        own_by_postgres(node.home)
        lab.start()
        lab.wait_until_healthy()
        if lab.primary() != "n1":
            lab.ctl("switchover", "--force", "--candidate", "n1")
            lab.wait_until_healthy()
        lab.ctl("pause", "--wait")
        subprocess.run(["fsfreeze", "-f", node.home], check=True)
        undo.callback(subprocess.run, ["fsfreeze", "-u", node.home], check=True)

        def fail_over():
            return lab.ctl("failover", "--force", "--candidate", "n2", on="n2", check=False)

        assert "power off its machine" in fail_over().stderr
        lab.net.link_down("n1")
        lab.wait_for(lambda: fail_over().returncode == 0, "the failover")
        lab.sql("n2", "CREATE TABLE written ()")
