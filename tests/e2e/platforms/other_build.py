"""What `make portable` asks of the programs that were built for another system."""

from lab import ROOT, BareLab
from test_bootstrap import test_the_command_line_lists_the_members  # noqa: F401
from test_failover import (  # noqa: F401
    test_a_lost_node_is_replaced_and_only_its_last_moments_are_lost,
)
from test_switchover import test_the_old_primary_follows_without_a_new_copy  # noqa: F401

IS_BARE = True
DCS = {"ttl": 10}  # An emulated daemon is slow.


def test_a_daemon_starts_and_serves_the_files_that_are_built_into_it():
    """It needs no PostgreSQL, so `make check-all` runs it for arm64."""
    with BareLab() as lab:
        lab.start("n1")

        def script():
            assert lab.nodes["n1"].is_running()
            try:
                return lab.rest("n1", "/ui/main.js")
            except OSError:
                return None

        assert lab.wait_for(script, "an answer") == (200, (ROOT / "api/ui/main.js").read_text())
