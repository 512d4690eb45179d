/*
 * When the daemon thaws a frozen primary, and when it kills it.
 */
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS  UINT64_C(2000)
#define PRIMARY 1

static struct lab *lab;

/* The primary is cut off, and is frozen while its lease still runs. */
static struct lab_node *start_frozen(void)
{
    struct lab_node *node;

    lab = lab_new(3);
    lab->dynamic.retry_timeout_ms = 60000;
    node = lab_node(lab, PRIMARY);
    node->pg.facts.freeze.possible = true;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run_long(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
    node->cut = true;
    node->pg.facts.freeze = (struct pg_freeze){
        .possible = true,
        .is_frozen = true,
        .by_clock = true,
        .number = 1,
        .since_ms = lab->now_ms};
    return node;
}

/* Rule 37. */
TEST(test_only_a_round_from_after_the_freeze_thaws)
{
    struct lab_node *node = start_frozen();

    lab_run(lab, TTL_MS / 10);
    assert_true(lease_holder_runs(&node->ha->holder, lab->now_ms + TTL_MS / 2));
    assert_true(node->pg.facts.freeze.is_frozen);
    node->cut = false;
    lab_until(lab, lab_somebody_serves, TTL_MS / 5);
    assert_int_equal(node->ha->suspension.report.state, HA_SUSPENSION_RESUMED);
}

/* Rule 39. A grantee may have written even if the log does not say that it has served. */
TEST(test_a_frozen_server_is_not_held_after_another_node_was_granted)
{
    for (int serves = 0; serves <= 1; serves++) {
        struct lab_node *node = start_frozen();

        lab_node(lab, 2)->pg.fails_to_promote = lab_node(lab, 3)->pg.fails_to_promote = serves == 0;
        lab_run(lab, 3 * TTL_MS);
        assert_int_not_equal(lab_cluster(lab)->last.node, PRIMARY);
        assert_int_equal(lab_count(lab, COMMAND_SERVING), 1 + serves);
        assert_true(node->pg.facts.freeze.is_frozen);
        node->cut = false;
        lab_run(lab, TTL_MS / 10);
        assert_int_equal(node->ha->suspension.report.state, HA_SUSPENSION_REPLACED);
        assert_false(node->pg.facts.writable);
    }
}

static bool is_revoked(const struct lab *which)
{
    return lab_cluster(which)->phase == CLUSTER_REVOKED;
}

/* Rule 45. A new daemon that cannot log in reports the last checkpoint, which proves nothing. */
TEST(test_a_frozen_server_with_less_wal_than_before_is_replaced)
{
    enum {
        UNCHANGED,
        SNAPSHOT,
        NEW_DAEMON
    };

    for (int how = UNCHANGED; how <= NEW_DAEMON; how++) {
        struct lab_node *node = start_frozen();
        struct pg_freeze freeze = node->pg.facts.freeze;

        node->cut = false;
        lab->write_bytes = 100;
        lab_run(lab, TTL_MS);
        lab->write_bytes = 0;
        lab_run(lab, TTL_MS);

        node->cut = true;
        node->pg.facts.position.lsn = node->pg.lsn -= how == UNCHANGED ? 0 : 5000;
        if (how == NEW_DAEMON) {
            lab_daemon_dies(lab, PRIMARY);
            lab_daemon_starts(lab, PRIMARY);
        }
        freeze.number++;
        freeze.since_ms = lab->now_ms;
        node->pg.facts.freeze = freeze;
        lab_until(lab, is_revoked, TTL_MS);
        node->cut = false;
        lab_until(lab, lab_somebody_serves, 30 * TTL_MS);
        assert_int_equal(lab_cluster(lab)->last.node == PRIMARY, how != SNAPSHOT);
    }
}
