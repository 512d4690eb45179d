"""Bootstrap, a logical slot, a failover and a rewind. `make portable` runs them for 13 to 19."""

import subscriber
import test_bootstrap
import test_failover
import test_rejoin
import test_slots

IS_BARE = True
DCS = subscriber.DCS


def test_bootstrap_makes_a_cluster(lab):
    test_bootstrap.test_one_node_initialises_and_two_clone(lab)


def test_a_logical_slot_follows_the_primary(lab):
    """The subscriber ends with the test, because the next ones would take it for a standby."""
    with subscriber.Subscriber(lab) as reader:
        lab.wait_for(lambda: lab.sql(lab.primary(), subscriber.COPIES), "the logical slot")
        reader.subscribe()
        test_slots.test_a_subscriber_goes_on_at_the_next_primary(lab, reader)


def test_a_lost_primary_is_replaced(lab):
    test_failover.test_a_lost_node_is_replaced_and_only_its_last_moments_are_lost(lab)


def test_an_old_primary_is_rewound(lab):
    test_rejoin.test_a_primary_with_wal_of_its_own_is_rewound(lab)
