/*
 * A node has a grant, and its rounds get no majority.
 */
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS      UINT64_C(2000)
#define LONG_TTL_MS UINT64_C(30000)
#define GRANTEE     3

static struct lab *lab;

static void start(uint32_t count, enum ha_sync_mode mode, uint64_t ttl_ms)
{
    lab = lab_new(count);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.ttl_ms = ttl_ms;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * ttl_ms);
    assert_int_equal(lab_primary(lab), 1);
}

TEST(test_a_new_daemon_repeats_a_first_round_that_was_lost)
{
    struct lab_node *node;

    start(3, HA_SYNC_OFF, LONG_TTL_MS);
    node = lab_node(lab, 1);
    lab_daemon_dies(lab, 1);
    lab_daemon_starts(lab, 1);
    node->deaf = true;
    lab_run(lab, 200);
    assert_true(node->ha->holder.number > 0 && lab_primary(lab) == 0);
    node->deaf = false;
    lab_until(lab, lab_somebody_serves, 100);
    assert_int_equal(lab_primary(lab), 1);
}

/* The primary is lost. Only n3 has all its WAL, and it reaches no node but the Raft leader, n2. */
static void strand_the_grantee(void)
{
    start(5, HA_SYNC_QUORUM, TTL_MS);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 4)->pg.stalled = true;
    lab_node(lab, 5)->pg.stalled = true;
    lab->write_bytes = 100;
    lab_run(lab, 100);
    lab_node(lab, GRANTEE)->parted = 1U << 4 | 1U << 5;
    lab_power_off(lab, 1);
    lab_run(lab, 40000);
    assert_int_equal(lab_primary(lab), 0);
    assert_int_equal(cluster_grantee(lab_cluster(lab)), GRANTEE);
}

TEST(test_a_grant_without_a_lease_is_repeated_less_and_less_often)
{
    strand_the_grantee();
    assert_in_range(lab_cluster(lab)->epoch, 3, 10);
    lab_node(lab, GRANTEE)->parted = 0;
    lab_run(lab, TTL_MS / 4);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_SERVING);
    assert_int_equal(cluster_grantee(lab_cluster(lab)), GRANTEE);
}

TEST(test_nobody_waits_for_such_a_grantee_when_it_is_lost)
{
    strand_the_grantee();
    lab_power_off(lab, GRANTEE);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
}

TEST(test_an_operator_does_not_wait_for_such_a_grantee)
{
    const struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 2}
    };

    strand_the_grantee();
    lab_ask(lab, 2, &failover);
    lab_until(lab, lab_somebody_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}
