/*
 * A replica whose replay hangs while it still receives WAL: what counts as a hang, and each
 * decision that must not count on such a replica.
 */
#include <string.h>

#include "api/health.h"
#include "ha/ha_impl.h"
#include "ha/request.h"
#include "tests/lib/found.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY  1
#define NOTED_MS (REPLAY_HANGS_MS + 2000)

static struct lab *lab;

static struct lab_pg *pg_of(uint64_t id)
{
    return &lab_node(lab, id)->pg;
}

static void start(enum ha_sync_mode mode)
{
    lab = lab_new(3);
    lab->dynamic.primary_start_timeout_ms = 300000;
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 6000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

/* `nodes` has their digits. */
static void hang(const char *nodes)
{
    for (const char *at = nodes; *at != '\0'; at++) {
        pg_of((uint64_t)(*at - '0'))->replay_hangs = true;
    }
    lab_run(lab, NOTED_MS);
}

static uint64_t serves_within(uint64_t span_ms)
{
    lab_until(lab, lab_somebody_serves, span_ms);
    return lab_primary(lab);
}

static uint32_t check(uint64_t id, const char *path)
{
    struct health_query query;
    struct ha_health health;

    ha_health(lab_node(lab, id)->ha, lab->now_ms, &health);
    health_query_init(&query, path);
    return health_check(&query, &health, NULL);
}

static const struct ha_view *view(void)
{
    static struct ha_view seen;

    ha_view(lab_node(lab, PRIMARY)->ha, lab->now_ms, &seen);
    return &seen;
}

/* --- The rule --- */

enum excuse {
    NONE,
    PAUSED,
    DELAYED,
    QUERY,
    WORKS,
    CRAWLS,
    HALF_RECORD,
    NO_SQL,
    EXCUSES
};

TEST(test_only_a_replay_without_an_excuse_hangs)
{
    for (enum excuse excuse = NONE; excuse < EXCUSES; excuse++) {
        static struct pg_facts facts;
        struct replay_pace pace = {0};

        facts = (struct pg_facts){.run = PG_RUN_UP, .in_recovery = true, .replayed_lsn = 8};
        facts.received_lsn = 8192;
        facts.sql_ok = excuse != NO_SQL;
        facts.replay_paused = excuse == PAUSED;
        facts.replay_delayed = excuse == DELAYED;
        facts.replay_conflicts = excuse == QUERY;
        for (uint64_t i = 1; i <= 100; i++) {
            /* Under load the received WAL often ends with a page. */
            facts.whole_lsn = excuse == HALF_RECORD || i % 2 == 0 ? facts.replayed_lsn : 8000;
            facts.worked_ms += excuse == WORKS && i % 9 == 0;
            facts.replayed_lsn += excuse == CRAWLS && i % 9 == 0;
            replay_measure(&pace, &facts, i * 1000);
            assert_int_equal(replay_hangs(&pace), excuse == NONE && i > 10);
        }
    }
}

TEST(test_a_daemon_that_stood_still_has_seen_no_hang)
{
    static const struct pg_facts facts = {
        .run = PG_RUN_UP, .sql_ok = true, .in_recovery = true, .replayed_lsn = 8, .whole_lsn = 80};
    struct replay_pace pace = {0};

    replay_measure(&pace, &facts, 1000);
    replay_measure(&pace, &facts, 3600000);
    assert_false(replay_hangs(&pace));
}

/* --- While the primary serves --- */

TEST(test_reads_end_after_a_minute_and_return_with_replay)
{
    start(HA_SYNC_OFF);
    pg_of(3)->replay_works = true;
    hang("23");
    assert_string_equal(found_codes(&view()->members[1].findings), "replay_stands");
    assert_int_equal(view()->verdict.level, VERDICT_WARNING);
    lab_run_long(lab, REPLAY_STALE_MS - NOTED_MS - 1000);
    assert_int_equal(check(2, "/replica"), 200);
    lab_run(lab, 2000);
    assert_int_equal(check(2, "/replica"), 503);
    assert_int_equal(check(2, "/read-only"), 503);
    assert_int_equal(check(2, "/async"), 503);
    assert_int_equal(check(3, "/replica"), 200);
    pg_of(2)->replay_hangs = false;
    lab_run(lab, 100);
    assert_int_equal(check(2, "/replica"), 200);
}

TEST(test_the_forecast_and_a_switchover_do_not_count_on_it)
{
    for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
        struct cluster_request request;
        char why[HA_WHY_SIZE];

        start(mode);
        hang("2");
        assert_int_equal(view()->forecast.successor, 3);
        assert_false(view()->members[1].candidate);
        assert_int_equal(
            ha_check_request(
                lab_node(lab, PRIMARY)->ha, CLUSTER_REQUEST_SWITCHOVER, "n1", "n2", "", 0, 0,
                &request, why, sizeof why),
            412);
        hang("3");
        assert_int_equal(view()->forecast.state, FORECAST_NONE);
    }
}

TEST(test_commits_wait_for_it_only_if_no_other_replica_is_left)
{
    for (enum ha_sync_mode mode = HA_SYNC_ON; mode <= HA_SYNC_QUORUM; mode++) {
        const struct ha *primary;

        start(mode);
        primary = lab_node(lab, PRIMARY)->ha;
        assert_true(sync_waits_for(primary, 2));
        hang("2");
        assert_true(sync_waits_for(primary, 3) && !sync_waits_for(primary, 2));
        lab_power_off(lab, 3);
        lab_run(lab, 8000);
        assert_true(sync_waits_for(primary, 2));
    }
}

TEST(test_the_sound_replica_does_not_restart_for_a_slot)
{
    uint64_t starts;

    start(HA_SYNC_OFF);
    hang("2");
    starts = pg_of(3)->start_count;
    pg_of(3)->facts.slots_wait = true;
    lab_run_long(lab, 90000);
    assert_int_equal(pg_of(3)->start_count, starts);
    pg_of(2)->replay_hangs = false;
    lab_run(lab, 10000);
    assert_int_equal(pg_of(3)->start_count, starts + 1);
}

static bool third_is_cloned(const struct lab *any)
{
    return any->nodes[2].pg.action.kind == PG_ACTION_CLONE;
}

TEST(test_it_is_no_source_of_a_clone)
{
    for (int hangs = 0; hangs <= 1; hangs++) {
        start(HA_SYNC_OFF);
        lab_node(lab, 2)->ha->settings.clonefrom = true;
        hang(hangs ? "2" : "");
        lab_local(lab, 3, HA_LOCAL_REINIT, 1);
        lab_until(lab, third_is_cloned, 10000);
        assert_int_equal(pg_of(3)->action.upstream.node, hangs ? PRIMARY : 2);
    }
}

TEST(test_it_replaces_only_a_primary_that_serves_nobody)
{
    struct ha *primary;

    start(HA_SYNC_OFF);
    hang("23");
    primary = lab_node(lab, PRIMARY)->ha;
    primary->facts.unfit = PG_UNFIT_REFUSING;
    assert_false(candidates_have_replacement(primary));
    primary->facts.unfit = PG_UNFIT_SILENT;
    assert_true(candidates_have_replacement(primary));
}

static bool second_stops(const struct lab *any)
{
    return any->nodes[1].pg.action.kind == PG_ACTION_STOP;
}

TEST(test_its_restart_does_not_wait_for_replay)
{
    start(HA_SYNC_OFF);
    hang("2");
    lab_local(lab, 2, HA_LOCAL_RESTART, 1);
    lab_until(lab, second_stops, 10000);
    assert_int_equal(pg_of(2)->action.stop, PG_STOP_IMMEDIATE);
}

/* --- When the primary ends --- */

TEST(test_a_crashed_primary_starts_again_instead)
{
    for (uint64_t start_ms = 0; start_ms <= 300000; start_ms += 300000) {
        start(HA_SYNC_QUORUM);
        for (uint64_t id = 1; id <= 3; id++) {
            lab_node(lab, id)->ha->dynamic.primary_start_timeout_ms = start_ms;
        }
        hang("23");
        pg_of(PRIMARY)->facts.redo_bytes = 2000000000; /* The replicas look quicker. */
        lab_postgres_dies(lab, PRIMARY);
        lab_run(lab, 50);
        assert_int_equal(serves_within(start_ms == 0 ? 8000 : 1000), PRIMARY);
    }
}

TEST(test_of_equal_nodes_even_a_slow_one_goes_first)
{
    start(HA_SYNC_OFF);
    pg_of(3)->replay_rate = 30000;
    hang("2");
    lab_power_off(lab, PRIMARY);
    assert_int_equal(serves_within(60000), 3);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
}

static bool is_granted_again(const struct lab *any)
{
    return lab_cluster(any)->epoch > 1 && lab_cluster(any)->phase == CLUSTER_GRANTED;
}

static void lose_primary(void)
{
    lab_power_off(lab, PRIMARY);
    lab_until(lab, is_granted_again, 10000);
}

TEST(test_a_hung_promotion_gives_way_to_the_old_primary)
{
    for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
        for (int is_only_reader = 0; is_only_reader <= 1; is_only_reader++) {
            start(mode);
            lab_node(lab, 3)->ha->settings.nosync = is_only_reader;
            lab_node(lab, 3)->ha->settings.nofailover = is_only_reader;
            hang("23");
            lose_primary();
            lab_run(lab, 20000);
            assert_int_equal(lab_cluster(lab)->epoch, 2); /* There is no better node. */
            lab_power_on(lab, PRIMARY);
            assert_int_equal(serves_within(8000), PRIMARY);
            assert_int_equal(lab_cluster(lab)->epoch, 3);
        }
    }
}

/* n2 has more WAL than n3, and its replay stops only with that WAL. */
static void lose_primary_before_the_hang_is_known(void)
{
    pg_of(2)->replay_hangs = pg_of(3)->stalled = true;
    lab_run(lab, 100);
    lose_primary();
    assert_int_equal(lab_cluster(lab)->last.node, 2);
    pg_of(3)->stalled = false;
}

TEST(test_it_does_not_give_way_to_a_node_that_may_lack_a_commit)
{
    for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
        start(mode);
        lose_primary_before_the_hang_is_known();
        lab_run_long(lab, 100000);
        assert_int_equal(lab_cluster(lab)->epoch, 2);
    }
}

TEST(test_it_gives_way_to_the_replica_that_confirmed_all_commits)
{
    start(HA_SYNC_ON);
    lab_node(lab, 3)->ha->settings.sync_priority = 9;
    lab_run(lab, 3000);
    lose_primary_before_the_hang_is_known();
    assert_int_equal(serves_within(NOTED_MS + 6000), 3);
}

TEST(test_a_promotion_that_works_on_one_record_is_not_given_up)
{
    start(HA_SYNC_QUORUM);
    pg_of(2)->replay_works = pg_of(3)->replay_works = true;
    hang("23");
    lose_primary();
    lab_power_on(lab, PRIMARY);
    lab_run_long(lab, 100000);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
    pg_of(2)->replay_hangs = pg_of(3)->replay_hangs = false;
    assert_int_not_equal(serves_within(1000), PRIMARY);
}
