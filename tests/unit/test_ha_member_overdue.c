/*
 * Replay and recovery that take long: who goes on after a crash, and when a grantee gives up.
 */
#include <string.h>

#include "base/text.h"
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS     UINT64_C(2000)
#define START_MS   UINT64_C(10000)
#define NO_LIMIT   UINT64_C(300000)
#define PRIMARY    1
#define WRITE_RATE 100000 /* Bytes in a second, as in the lab. */

static struct lab *lab;

static struct lab_pg *pg_of(uint64_t id)
{
    return &lab_node(lab, id)->pg;
}

/* Afterwards n2 and n3 have all WAL, and need these times to replay it. */
static void start(enum ha_sync_mode mode, uint64_t start_ms, uint64_t n2_s, uint64_t n3_s)
{
    const uint64_t write_s = 10;

    lab = lab_new(3);
    lab->dynamic.primary_start_timeout_ms = start_ms;
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
    pg_of(2)->replay_rate = n2_s == 0 ? 0 : WRITE_RATE * write_s / (write_s + n2_s);
    pg_of(3)->replay_rate = n3_s == 0 ? 0 : WRITE_RATE * write_s / (write_s + n3_s);
    lab_run(lab, write_s * 1000);
    lab->write_bytes = 0;
    lab_run(lab, 100);
}

static void crash(uint64_t recovery_ms)
{
    pg_of(PRIMARY)->recovery_ms = recovery_ms;
    lab_postgres_dies(lab, PRIMARY);
    lab_run(lab, 50);
}

static uint64_t serves_within(uint64_t span_ms)
{
    lab_until(lab, lab_somebody_serves, span_ms);
    return lab_primary(lab);
}

static void assert_one_grant_since_the_first(void)
{
    assert_int_equal(lab_cluster(lab)->epoch, 2);
}

/* --- A planned stop --- */

static bool another_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_primary(any) != PRIMARY;
}

TEST(test_a_stop_in_a_switchover_to_a_slow_replica_takes_one_that_is_ready)
{
    for (uint64_t n3_s = 0; n3_s <= 40; n3_s += 40) {
        start(HA_SYNC_QUORUM, NO_LIMIT, 44, n3_s);
        pg_of(PRIMARY)->prepare_ms = 2000;
        lab_switchover(lab, PRIMARY, PRIMARY, 2, 1);
        lab_run(lab, 500);
        text_copy_cut(
            pg_of(PRIMARY)->facts.preparing, sizeof pg_of(PRIMARY)->facts.preparing, "the replay");
        lab_run(lab, 100);
        lab_stop(lab, "1");
        lab_until(lab, another_serves, 60000);
        assert_int_equal(lab_primary(lab), n3_s == 0 ? 3 : 2);
    }
}

/* --- After a crash --- */

TEST(test_the_primary_starts_in_place_if_the_replicas_would_replay_longer)
{
    for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
        start(mode, NO_LIMIT, 44, 44);
        pg_of(PRIMARY)->facts.redo_bytes = 100000000;
        crash(5000);
        assert_int_equal(serves_within(6000), PRIMARY);
        assert_non_null(strstr(lab_cluster(lab)->last.reason, "longer to replay WAL"));
    }
}

TEST(test_a_replica_takes_over_if_the_recovery_would_take_longer)
{
    start(HA_SYNC_OFF, NO_LIMIT, 44, 20);
    pg_of(PRIMARY)->facts.redo_bytes = 600000000;
    crash(30000);
    assert_int_equal(serves_within(21000), 3);
    assert_one_grant_since_the_first();
}

TEST(test_one_replica_that_is_ready_is_enough)
{
    start(HA_SYNC_OFF, NO_LIMIT, 44, 0);
    crash(0);
    assert_int_equal(serves_within(200), 3);
}

static bool third_fetches(const struct lab *any)
{
    return any->nodes[2].pg.action.kind == PG_ACTION_FETCH;
}

TEST(test_a_ready_replica_may_first_fetch_the_last_wal)
{
    start(HA_SYNC_OFF, 0, 44, 0);
    pg_of(3)->stalled = pg_of(3)->fetches = true;
    pg_of(PRIMARY)->lsn += 500;
    lab_run(lab, 100);
    lab_postgres_dies(lab, PRIMARY);
    lab_until(lab, third_fetches, 100);
    pg_of(3)->action_ends_ms += 1000; /* Longer than any preferred replica is waited for. */
    assert_int_equal(serves_within(1500), 3);
}

TEST(test_a_slow_replica_is_not_awaited_for_the_last_wal)
{
    start(HA_SYNC_OFF, NO_LIMIT, 44, 44);
    pg_of(2)->stalled = pg_of(3)->stalled = true;
    pg_of(2)->hangs = pg_of(3)->hangs = true; /* A fetch begins when replay has caught up. */
    pg_of(PRIMARY)->lsn += 500;
    crash(0);
    assert_int_equal(serves_within(500), PRIMARY);
}

TEST(test_with_no_time_to_start_a_slow_replica_takes_over)
{
    start(HA_SYNC_OFF, 0, 44, 30);
    crash(0);
    assert_int_equal(serves_within(31000), 3);
    assert_one_grant_since_the_first();
}

TEST(test_a_recovery_beyond_the_limit_is_begun_if_it_is_still_the_quickest)
{
    start(HA_SYNC_OFF, START_MS, 90, 90);
    pg_of(PRIMARY)->facts.redo_bytes = 400000000;
    crash(20000);
    assert_int_equal(serves_within(21000), PRIMARY);
    assert_one_grant_since_the_first();
}

TEST(test_a_recovery_that_was_misjudged_gives_way_when_a_replica_is_ready)
{
    start(HA_SYNC_OFF, NO_LIMIT, 20, 44);
    crash(200000);
    lab_run(lab, 15000);
    assert_one_grant_since_the_first();
    assert_int_equal(serves_within(6000), 2);
}

TEST(test_it_does_not_give_way_so_soon_if_something_would_be_lost)
{
    for (int loss = 0; loss < 3; loss++) {
        start(HA_SYNC_OFF, NO_LIMIT, 5, 5);
        pg_of(PRIMARY)->facts.wal_waits = loss == 0;
        pg_of(2)->facts.slots_unready = pg_of(3)->facts.slots_unready = loss == 1;
        pg_of(2)->stalled = pg_of(3)->stalled = loss == 2;
        pg_of(PRIMARY)->lsn += 500;
        lab_run(lab, 1000);
        crash(30000);
        assert_int_equal(serves_within(34000), PRIMARY);
        assert_one_grant_since_the_first();
    }
}

/* It has opened for clients in the moment in which it gave way. */
TEST(test_what_a_recovery_has_written_before_it_gave_way_is_kept)
{
    start(HA_SYNC_OFF, NO_LIMIT, 10, 10);
    crash(200000);
    lab_run(lab, 1000);
    pg_of(PRIMARY)->lsn += 500;
    assert_int_equal(serves_within(12000), PRIMARY);
}

/* --- After primary_start_timeout --- */

static void crash_without_a_successor(uint64_t recovery_ms)
{
    start(HA_SYNC_OFF, START_MS, 0, 0);
    lab_node(lab, 2)->ha->settings.nofailover = lab_node(lab, 3)->ha->settings.nofailover = true;
    lab_run(lab, 100);
    crash(recovery_ms);
}

TEST(test_a_long_recovery_without_a_successor_goes_on)
{
    crash_without_a_successor(4 * START_MS);
    assert_int_equal(serves_within(5 * START_MS), PRIMARY);
    assert_one_grant_since_the_first();
}

TEST(test_the_search_of_the_wal_before_a_recovery_is_progress_too)
{
    crash_without_a_successor(3 * START_MS);
    lab_run(lab, 200);
    pg_of(PRIMARY)->facts.run = PG_RUN_STOPPED;
    for (uint64_t i = 0; i < 2 * START_MS / 1000; i++) {
        pg_of(PRIMARY)->facts.worked_ms = lab->now_ms;
        lab_run(lab, 1000);
    }
    assert_one_grant_since_the_first();
}

TEST(test_it_gives_way_as_soon_as_there_is_one)
{
    crash_without_a_successor(10 * START_MS);
    lab_run(lab, 2 * START_MS);
    lab_node(lab, 3)->ha->settings.nofailover = false;
    assert_int_equal(serves_within(TTL_MS / 2), 3);
}

TEST(test_a_recovery_that_stands_still_is_begun_again)
{
    crash_without_a_successor(10 * START_MS);
    lab_run(lab, 2 * START_MS);
    pg_of(PRIMARY)->recovery_stands = true;
    lab_run(lab, START_MS - 500);
    assert_one_grant_since_the_first();
    assert_int_equal(serves_within(START_MS), PRIMARY);
}

TEST(test_a_replica_whose_replay_is_held_is_not_waited_for)
{
    start(HA_SYNC_OFF, START_MS, 8, 8);
    pg_of(2)->facts.replay_paused = pg_of(3)->facts.replay_paused = true;
    crash(10 * START_MS);
    lab_run(lab, START_MS - 500);
    assert_one_grant_since_the_first();
    assert_int_not_equal(serves_within(START_MS), PRIMARY);
}

TEST(test_a_long_replay_before_a_promotion_goes_on)
{
    start(HA_SYNC_OFF, START_MS, 60, 40);
    lab_power_off(lab, PRIMARY);
    assert_int_equal(serves_within(42000), 3);
    assert_one_grant_since_the_first();
}

/* --- Synchronous commits, and what people see --- */

TEST(test_commits_of_a_new_primary_wait_for_a_replica_that_is_ready)
{
    start(HA_SYNC_ON, NO_LIMIT, 44, 0);
    lab->dynamic.keeps_primary = lab_node(lab, PRIMARY)->ha->dynamic.keeps_primary = true;
    crash(0);
    assert_int_equal(serves_within(1000), PRIMARY);
    assert_int_equal(lab_newest(lab, COMMAND_HANDOVER)->command.sync.standbys[0].node, 3);
}

TEST(test_the_forecast_tells_how_long_the_successor_would_replay)
{
    struct forecast forecast;

    start(HA_SYNC_OFF, NO_LIMIT, 90, 40);
    forecast_make(lab_node(lab, PRIMARY)->ha, &forecast);
    assert_int_equal(forecast.successor, 3);
    assert_in_range(forecast.replay_ms, 38000, 41000);
    assert_in_range(forecast.candidates[0].replay_ms, 86000, 91000);
    assert_non_null(strstr(forecast.text, "It first has to replay 7"));
}
