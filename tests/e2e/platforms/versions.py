"""The central scenarios in one lab. `make check-all` runs them with other versions of PostgreSQL."""

from test_failover import (
    test_a_lost_node_is_replaced_and_only_its_last_moments_are_lost,
    test_a_standby_fetches_what_a_killed_postmaster_has_not_sent,
)
from test_prepare import test_the_candidate_reads_what_the_primary_has_cached_and_nothing_else
from test_rejoin import (
    test_a_database_that_was_copied_meanwhile_has_its_rows_on_the_old_primary,
    test_a_primary_with_wal_of_its_own_is_rewound,
    test_a_standby_whose_data_is_gone_is_cloned_again,
)
from test_switchover import test_the_old_primary_follows_without_a_new_copy

IS_BARE = True
