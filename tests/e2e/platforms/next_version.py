"""An upgrade to the PostgreSQL that NEXT_MAJOR names. `make portable` runs it from each version."""

import os

import test_major_upgrade
from test_major_upgrade import (  # noqa: F401
    new_programs, test_one_command_on_each_node_upgrades_the_cluster,
)

test_major_upgrade.NEWEST = os.environ["NEXT_MAJOR"]
