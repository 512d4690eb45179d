/*
 * A crowd of logins keeps no synchronous replica out of a new primary, and does not make it commit
 * alone. The cluster around it is that of tests/lib/ha_lab.h.
 */
#include "ha/crowd.h"

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define OLD       1
#define NEXT      2
#define THIRD     3
#define REQUEST   7
#define JOINED_MS 9000 /* Without a crowd, a replica that does not stream is left out by then. */

static struct lab *lab;

static void running(enum ha_sync_mode mode)
{
    lab = lab_new(3);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->settings.awaits_logins = true;
        lab_node(lab, id)->settings.holds_logins = true;
        lab_daemon_starts(lab, id);
    }
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 6000);
    assert_int_equal(lab_primary(lab), OLD);
}

static bool is_handed_over(const struct lab *any)
{
    return lab_cluster(any)->epoch == 2;
}

static bool next_serves(const struct lab *any)
{
    return lab_primary(any) == NEXT;
}

static void keep_out(uint64_t id, bool is_out)
{
    lab_node(lab, id)->pg.gets_no_wal = is_out;
}

static void switch_over_without_replicas(void)
{
    lab_switchover(lab, THIRD, OLD, NEXT, REQUEST);
    lab_until(lab, is_handed_over, 5000);
    keep_out(OLD, true);
    keep_out(THIRD, true);
    lab_until(lab, next_serves, 5000);
}

static bool logins_go_on(const struct lab *any)
{
    struct ha_waiting_logins found;

    ha_waiting_logins(any->nodes[OLD - 1].ha, &found);
    return found.ports[HA_PORT_SERVER].since_ms == 0 && found.have_left;
}

static bool balancers_wait(void)
{
    struct ha_health health;

    ha_health(lab_node(lab, NEXT)->ha, lab->now_ms, &health);
    return health.awaits_replicas;
}

static bool commits_alone(const struct lab *any)
{
    return any->nodes[NEXT - 1].pg.sync.wanted == 0;
}

static void assert_commits_wait_for(uint64_t span_ms)
{
    for (const uint64_t end_ms = lab->now_ms + span_ms; lab->now_ms < end_ms; lab_step(lab)) {
        assert_false(commits_alone(lab));
    }
}

TEST(test_many_logins_wait_until_a_replica_streams)
{
    running(HA_SYNC_QUORUM);
    lab_node(lab, OLD)->many_logins_wait = true;
    switch_over_without_replicas();
    lab_run(lab, CROWD_WAIT_MS / 2);
    assert_true(!logins_go_on(lab) && balancers_wait());
    keep_out(THIRD, false);
    lab_until(lab, logins_go_on, 100);
    assert_false(balancers_wait());
}

TEST(test_they_wait_for_a_second_at_most)
{
    running(HA_SYNC_QUORUM);
    lab_node(lab, OLD)->many_logins_wait = true;
    switch_over_without_replicas();
    lab_until(lab, logins_go_on, CROWD_WAIT_MS + 50);
    assert_false(balancers_wait());
}

TEST(test_few_logins_go_on_at_once)
{
    running(HA_SYNC_QUORUM);
    switch_over_without_replicas();
    lab_until(lab, logins_go_on, 50);
}

TEST(test_in_an_asynchronous_cluster_many_go_on_at_once)
{
    running(HA_SYNC_OFF);
    lab_node(lab, OLD)->many_logins_wait = true;
    switch_over_without_replicas();
    assert_false(balancers_wait());
    lab_until(lab, logins_go_on, 50);
}

TEST(test_a_restarted_daemon_and_a_failover_hold_no_balancer_off)
{
    running(HA_SYNC_QUORUM);
    switch_over_without_replicas();
    lab_run(lab, CROWD_WAIT_MS + 500);
    lab_daemon_dies(lab, NEXT);
    lab_daemon_starts(lab, NEXT);
    lab_until(lab, next_serves, 1000);
    assert_false(balancers_wait());

    running(HA_SYNC_QUORUM);
    lab_power_off(lab, OLD);
    lab_until(lab, is_handed_over, 10000);
    keep_out(THIRD, true);
    lab_until(lab, next_serves, 10000);
    assert_false(balancers_wait());
}

TEST(test_a_replica_that_a_crowd_keeps_out_stays_synchronous)
{
    for (enum ha_sync_mode mode = HA_SYNC_ON; mode <= HA_SYNC_QUORUM; mode++) {
        running(mode);
        lab_node(lab, NEXT)->is_crowded = true;
        switch_over_without_replicas();
        assert_commits_wait_for(CROWD_PATIENCE_MS - 1000);
        keep_out(THIRD, false);
        assert_commits_wait_for(CROWD_PATIENCE_MS);
    }
}

TEST(test_it_stays_only_for_a_bounded_time)
{
    running(HA_SYNC_QUORUM);
    lab_node(lab, NEXT)->is_crowded = true;
    switch_over_without_replicas();
    lab_until(lab, commits_alone, CROWD_PATIENCE_MS + 500);
}

TEST(test_without_a_crowd_it_is_left_out_as_before)
{
    running(HA_SYNC_QUORUM);
    switch_over_without_replicas();
    lab_until(lab, commits_alone, JOINED_MS);
}

TEST(test_a_replica_that_is_lost_does_not_stay)
{
    running(HA_SYNC_QUORUM);
    lab_node(lab, NEXT)->is_crowded = true;
    switch_over_without_replicas();
    lab_power_off(lab, THIRD);
    lab_until(lab, commits_alone, JOINED_MS);
}

TEST(test_a_replica_that_streams_takes_its_place)
{
    const struct pg_sync *sync;

    running(HA_SYNC_ON);
    sync = &lab_node(lab, NEXT)->pg.sync;
    lab_node(lab, NEXT)->is_crowded = true;
    switch_over_without_replicas();
    assert_int_equal(sync->standbys[0].node, THIRD);
    keep_out(OLD, false);
    assert_commits_wait_for(JOINED_MS);
    assert_int_equal(sync->standbys[0].node, OLD);
}
