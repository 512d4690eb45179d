"""Bootstrap, a logical slot, a failover and a rewind. `make portable` runs them for 13 to 19."""

import subscriber
from test_bootstrap import test_one_node_initialises_and_two_clone  # noqa: F401
from test_slots import reader, test_a_subscriber_goes_on_at_the_next_primary  # noqa: F401
from test_failover import (  # noqa: F401
    test_a_lost_node_is_replaced_and_only_its_last_moments_are_lost,
)
from test_rejoin import test_a_primary_with_wal_of_its_own_is_rewound  # noqa: F401

DCS = subscriber.DCS
