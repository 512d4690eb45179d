/*
 * Synchronous commits: for whom the primary waits, and who may take over.
 */
#include "ha/sync_proof.h"
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "base/revision.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

#define TTL_MS 2000

static struct lab *lab;

static void settle(enum ha_sync_mode mode, bool strict)
{
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_strict = strict;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

static void running(uint32_t nodes, enum ha_sync_mode mode, bool strict)
{
    lab = lab_new(nodes);
    settle(mode, strict);
}

/* What lab->dynamic says now. */
static void configure(void)
{
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 100 + lab_cluster(lab)->config_version,
            .config = "{}",
            .config_size = 2,
            .config_version = lab_cluster(lab)->config_version,
        });
}

/* As PostgreSQL of this node has it. */
static void assert_names(uint64_t id, const char *wanted)
{
    char names[PG_SYNC_SIZE];
    struct text text;

    text_init(&text, names, sizeof names);
    pg_sync_names(&lab_node(lab, id)->pg.sync, &text);
    assert_string_equal(names, wanted);
}

static void name_in_a_failover(uint64_t id)
{
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = id}
    });
}

static bool one_rule_is_left(const struct lab *any)
{
    return lab_cluster(any)->sync_count == 1;
}

TEST(test_a_new_daemon_of_the_primary_waits_for_the_first_statuses)
{
    uint32_t changes;

    running(3, HA_SYNC_QUORUM, false);
    changes = lab_count(lab, COMMAND_SYNC_BESIDE);
    lab_daemon_dies(lab, 1);
    lab_node(lab, 1)->misses_statuses = true;
    lab_daemon_starts(lab, 1);
    lab_run(lab, 900);
    assert_int_equal(lab->leader, 1);
    lab_node(lab, 1)->misses_statuses = false;
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_SYNC_BESIDE), changes);
}

TEST(test_a_new_daemon_of_a_standby_has_time_to_look_at_its_data)
{
    struct pg_facts *facts;
    uint32_t changes;

    running(3, HA_SYNC_QUORUM, false);
    changes = lab_count(lab, COMMAND_SYNC_BESIDE);
    facts = &lab_node(lab, 2)->pg.facts;
    lab_daemon_dies(lab, 2);
    facts->data = PG_DATA_UNKNOWN;
    lab_daemon_starts(lab, 2);
    lab_run(lab, 300);
    facts->data = PG_DATA_VALID;
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_SYNC_BESIDE), changes);
}

TEST(test_the_mode_says_for_whom_commits_wait)
{
    static const struct {
        enum ha_sync_mode mode;
        const char *primary;
        const char *standby;
    } cases[] = {
        {HA_SYNC_OFF,    "",                      ""               },
        {HA_SYNC_ON,     "\"n2\"",                "\"not_primary\""},
        {HA_SYNC_QUORUM, "ANY 1 (\"n2\",\"n3\")", "\"not_primary\""},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        running(3, cases[i].mode, false);
        assert_names(1, cases[i].primary);
        assert_names(2, cases[i].standby);
        assert_int_equal(lab_cluster(lab)->sync_count, cases[i].mode == HA_SYNC_OFF ? 0 : 1);
        assert_int_equal(lab_count(lab, COMMAND_SYNC_BESIDE) == 0, cases[i].mode == HA_SYNC_OFF);
    }
}

TEST(test_commits_wait_for_nobody_who_is_not_there)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 2);
    lab_run(lab, 2 * TTL_MS);
    assert_names(1, "ANY 1 (\"n3\")");
    lab_power_off(lab, 3); /* The others are voters, too, so this is all that the lease allows. */
    lab_power_on(lab, 2);
    lab_run(lab, 4 * TTL_MS);
    assert_names(1, "ANY 1 (\"n2\")");
}

/* A machine that was let in, and whose daemon has ended before it said what it is. */
TEST(test_a_learner_that_says_nothing_does_not_matter)
{
    lab = lab_new(4);
    lab_node(lab, 4)->is_learner = true;
    lab_daemon_dies(lab, 4);
    settle(HA_SYNC_QUORUM, false);
    assert_names(1, "ANY 1 (\"n2\",\"n3\")");
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_newest(lab, COMMAND_GRANT)->command.sync.wanted, 1);
}

/* What `list` says of a member, as the primary n1 sees it. */
static const char *problem_of(uint64_t id)
{
    static struct ha_view view;

    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        if (view.members[i].id == id) {
            return view.members[i].problem;
        }
    }
    return NULL;
}

TEST(test_a_member_is_too_old_only_while_it_is_heard)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 3)->old_version = PRODUCT_PREVIOUS_VERSION;
    lab_node(lab, 3)->old_level = 7;
    lab_run(lab, 2 * TTL_MS);
    assert_string_equal(problem_of(3), "");
    assert_int_equal(lab_node(lab, 1)->noted[HA_NOTE_TOO_OLD], 0);

    lab_node(lab, 3)->old_version = "0.6.0";
    lab_run(lab, 2 * TTL_MS);
    assert_non_null(strstr(problem_of(3), "0.6.0"));
    assert_int_equal(lab_node(lab, 1)->noted[HA_NOTE_TOO_OLD], 1);
    assert_int_equal(lab_node(lab, 2)->noted[HA_NOTE_TOO_OLD], 1);
    assert_false(lab_node(lab, 3)->is_learner);

    lab_power_off(lab, 3);
    lab_run(lab, 4 * TTL_MS);
    assert_null(strstr(problem_of(3), "0.6.0"));
}

TEST(test_a_new_node_of_a_version_that_is_too_old_gets_no_vote)
{
    lab = lab_new(4);
    lab_node(lab, 4)->is_learner = true;
    lab_node(lab, 4)->old_version = "0.1.0";
    lab_daemon_dies(lab, 4);
    settle(HA_SYNC_QUORUM, false);
    lab_daemon_starts(lab, 4);
    lab_run(lab, 2 * TTL_MS);
    assert_true(lab_node(lab, 4)->is_learner);
    assert_true(lab_node(lab, 4)->noted[HA_NOTE_NOT_ADMITTED] > 0);
    assert_non_null(strstr(problem_of(4), "is about to join; if this persists, check its log"));
    assert_non_null(strstr(problem_of(4), "0.1.0"));
    lab_node(lab, 4)->old_version = NULL;
    lab_run(lab, 2 * TTL_MS);
    assert_false(lab_node(lab, 4)->is_learner);
    assert_string_equal(problem_of(4), "");
}

TEST(test_commits_do_not_wait_for_a_standby_that_hangs)
{
    running(3, HA_SYNC_ON, false);
    lab->write_bytes = 100;
    lab_node(lab, 2)->pg.stalled = true;
    lab_run(lab, 4 * TTL_MS);
    assert_names(1, "\"n3\"");
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 4 * TTL_MS);
    assert_names(1, "");
    lab_node(lab, 2)->pg.stalled = false;
    lab_run(lab, 2 * TTL_MS);
    assert_names(1, "\"n2\"");
}

/* The statuses are up to a second old, and clients write all the time. */
TEST(test_a_small_limit_leaves_out_only_a_standby_that_lags)
{
    running(3, HA_SYNC_QUORUM, false);
    lab->dynamic.maximum_sync_lag_bytes = 1;
    configure();
    lab->write_bytes = 1000;
    for (uint32_t i = 0; i < 100; i++) {
        lab_run(lab, 100);
        assert_names(1, "ANY 1 (\"n2\",\"n3\")");
    }
    lab_node(lab, 2)->pg.stalled = true;
    for (uint32_t i = 0; i < 500; i++) {
        lab_node(lab, 2)->pg.lsn += 100; /* It gets some of it. */
        lab_run(lab, LAB_STEP_MS);
    }
    assert_names(1, "ANY 1 (\"n3\")");
    lab_node(lab, 2)->pg.stalled = false;
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "ANY 1 (\"n2\",\"n3\")");
}

/* A daemon looks once in a second, and tells it up to a second later (seed 8278895). */
TEST(test_a_small_limit_allows_for_the_age_of_a_position)
{
    const uint64_t age_ms = 2100;
    uint32_t changes;

    running(2, HA_SYNC_ON, false);
    lab->dynamic.maximum_sync_lag_bytes = 1;
    configure();
    lab->write_bytes = 1000;
    lab_run(lab, 3 * TTL_MS);
    changes = lab_count(lab, COMMAND_SYNC_BESIDE);
    lab_node(lab, 2)->pg.stalled = true;
    lab_run(lab, age_ms);
    for (uint32_t i = 0; i < 1000; i++) {
        lab_node(lab, 2)->pg.lsn += lab->write_bytes;
        lab_step(lab);
    }
    assert_int_equal(lab_count(lab, COMMAND_SYNC_BESIDE), changes);
}

/* Seed 8800049. */
TEST(test_wal_that_is_on_its_way_is_no_lag)
{
    running(3, HA_SYNC_QUORUM, false);
    lab->dynamic.maximum_sync_lag_bytes = 1;
    configure();
    lab->write_bytes = 1000;
    lab_run(lab, 4 * TTL_MS);
    lab_node(lab, 2)->pg.stalled = true;
    lab_run(lab, 100);
    for (uint32_t i = 0; i < 1000; i++) {
        lab_node(lab, 2)->pg.lsn += lab->write_bytes;
        lab_step(lab);
    }
    assert_names(1, "ANY 1 (\"n2\",\"n3\")");
}

TEST(test_people_read_that_a_connected_standby_gets_nothing)
{
    running(3, HA_SYNC_ON, false);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 5000);
    assert_string_equal(problem_of(3), "");
    lab_run(lab, 7000);
    assert_non_null(strstr(problem_of(3), "connected, but receives no WAL"));
}

/* It holds the clients back, so it is never more than a moment behind. */
TEST(test_a_slow_standby_that_commits_wait_for_gives_way)
{
    running(3, HA_SYNC_ON, false);
    lab->dynamic.maximum_sync_lag_bytes = 10000;
    configure();
    lab->write_bytes = 1000;
    lab_node(lab, 2)->pg.stalled = true;
    lab_run(lab, 1000);
    for (uint32_t i = 0; i < 1500; i++) {
        lab_node(lab, 2)->pg.lsn += lab->write_bytes;
        lab_step(lab);
        if (i == 100 || i >= 700) {
            assert_names(1, i == 100 ? "\"n2\"" : "\"n3\"");
        }
    }
}

static bool first_node_waits_for_the_third(const struct lab *any)
{
    return any->nodes[0].pg.sync.count == 1 && any->nodes[0].pg.sync.standbys[0].node == 3;
}

TEST(test_the_proof_names_an_older_rule_that_still_counts)
{
    running(3, HA_SYNC_ON, false);
    lab_node(lab, 3)->pg.stalled = true;
    lab_node(lab, 2)->ha->settings.nosync = true;
    lab_until(lab, first_node_waits_for_the_third, TTL_MS);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_non_null(strstr(
        lab_cluster(lab)->last.proof, "commits of n1 waited for n3, and before that for n2;"));
}

TEST(test_the_next_primary_does_not_wait_for_a_standby_that_hangs)
{
    running(5, HA_SYNC_ON, false);
    assert_names(1, "\"n2\"");
    lab->write_bytes = 100;
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 2)->pg.hangs = true;
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "\"n3\"");
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
    assert_names(3, "\"n4\"");
}

TEST(test_commits_wait_for_a_standby_that_replays)
{
    running(3, HA_SYNC_ON, false);
    assert_names(1, "\"n2\"");
    lab_node(lab, 2)->pg.facts.replay_paused = true;
    lab_run(lab, TTL_MS);
    assert_names(1, "\"n3\"");
}

TEST(test_a_new_primary_does_not_wait_for_a_standby_whose_replay_is_paused)
{
    const struct cluster_sync *rule;

    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 3)->pg.facts.replay_paused = true;
    lab_run(lab, TTL_MS);
    lab_power_off(lab, 1);
    lab_run(lab, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    rule = &lab_newest(lab, COMMAND_GRANT)->command.sync;
    assert_int_equal(rule->count, 1);
    assert_int_equal(rule->standbys[0].node, 2); /* The primary itself: it waits for nobody. */
}

TEST(test_a_node_that_is_tagged_nosync_is_not_waited_for)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 2)->settings.nosync = true;
    lab_daemon_dies(lab, 2);
    lab_run(lab, 200);
    lab_daemon_starts(lab, 2);
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "ANY 1 (\"n3\")");
}

TEST(test_an_operator_is_told_which_node_has_the_commits)
{
    running(3, HA_SYNC_QUORUM, true);
    lab_node(lab, 3)->ha->settings.nofailover = true;
    lab_node(lab, 2)->pg.gets_no_wal = true;
    lab_node(lab, 1)->pg.lsn += 1000;
    lab_run(lab, 500);
    lab_power_off(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_non_null(strstr(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
        "fail over to \"n3\", which has the most WAL"));
    lab_node(lab, 3)->pg.facts.watchdog_failed = true;
    lab_run(lab, 2 * TTL_MS);
    assert_non_null(strstr(lab_node(lab, lab->leader)->ha->leader.no_grant_reason, "fix \"n3\""));
}

TEST(test_a_standby_that_is_cut_off_does_not_call_itself_synchronous)
{
    struct ha_health health;

    running(3, HA_SYNC_ON, false);
    ha_health(lab_node(lab, 2)->ha, lab->now_ms, &health);
    assert_true(health.sync_standby);
    lab_node(lab, 2)->cut = true;
    lab_run(lab, 3 * TTL_MS);
    ha_health(lab_node(lab, 2)->ha, lab->now_ms, &health);
    assert_false(health.sync_standby);
}

TEST(test_a_standby_that_keeps_clients_out_takes_no_reads)
{
    struct ha_health health;

    running(3, HA_SYNC_ON, false);
    lab_node(lab, 2)->ha->facts.keeps_clients_out = true;
    ha_health(lab_node(lab, 2)->ha, lab->now_ms, &health);
    assert_true(health.running && !health.replica);
}

TEST(test_commits_do_not_wait_for_a_standby_that_has_a_twin)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 2)->pg.has_twin = true;
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "ANY 1 (\"n3\")");
    lab_node(lab, 2)->pg.has_twin = false;
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "ANY 1 (\"n2\",\"n3\")");
}

TEST(test_a_node_that_was_removed_confirms_nothing)
{
    struct lab_node *node;

    running(3, HA_SYNC_QUORUM, true);
    node = lab_node(lab, 3);
    node->cut = node->left_out = true;
    lab_run(lab, TTL_MS);
    node->left_out = false; /* It hears nobody any more. */
    lab_run(lab, 3 * TTL_MS);
    assert_int_equal(node->pg.upstream, 0);
    node->cut = false; /* A node that has a leader is a member. */
    lab_until(lab, lab_all_is_well, 10000);
}

TEST(test_a_new_name_counts_only_after_a_pause)
{
    running(3, HA_SYNC_ON, false);
    lab->dynamic.pause = true;
    configure();
    lab_run(lab, TTL_MS);
    text_copy_cut(lab_node(lab, 2)->ha->settings.member.name, PG_NAME_SIZE, "db2");
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "\"n2\"");
    lab->dynamic.pause = false;
    configure();
    lab_run(lab, 3 * TTL_MS);
    assert_string_equal(cluster_find(lab_cluster(lab), 2)->name, "db2");
}

/* A new daemon cannot see whether the checkpointer has read the names. */
TEST(test_postgresql_is_told_that_commits_only_begin_to_wait)
{
    running(3, HA_SYNC_OFF, false);
    lab->dynamic.sync_mode = HA_SYNC_ON;
    configure();
    lab_run(lab, TTL_MS);
    assert_true(lab_node(lab, 1)->pg.sync.begins);
    lab_until(lab, one_rule_is_left, 10000);
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    configure();
    lab_run(lab, TTL_MS);
    assert_false(lab_node(lab, 1)->pg.sync.begins);
}

TEST(test_commits_rather_wait_for_a_standby_whose_watchdog_works)
{
    running(3, HA_SYNC_ON, false);
    lab_node(lab, 2)->pg.facts.watchdog_failed = true;
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "\"n3\"");
}

static void give_priority(uint64_t id, int32_t priority)
{
    lab_node(lab, id)->settings.sync_priority = priority;
    lab_daemon_dies(lab, id);
    lab_run(lab, 200);
    lab_daemon_starts(lab, id);
    lab_run(lab, 3 * TTL_MS);
}

TEST(test_commits_wait_for_the_standby_with_the_highest_priority)
{
    running(4, HA_SYNC_ON, false);
    assert_names(1, "\"n2\"");
    give_priority(4, 2);
    assert_names(1, "\"n4\"");
    give_priority(3, 2); /* The same priority is no reason for a change. */
    assert_names(1, "\"n4\"");
    lab_node(lab, 2)->settings.nofailover = true; /* This counts before the priority. */
    give_priority(2, 3);
    assert_names(1, "\"n4\"");
    lab_power_off(lab, 4);
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "\"n3\"");
}

/* What the old standby has may have been acknowledged, and the new one does not have it yet. */
TEST(test_the_old_rule_stays_until_the_new_standby_has_everything)
{
    running(3, HA_SYNC_ON, false);
    lab->write_bytes = 100;
    lab_node(lab, 3)->pg.stalled = true;
    lab_node(lab, 2)->settings.nosync = true;
    lab_daemon_dies(lab, 2);
    lab_run(lab, 200);
    lab_daemon_starts(lab, 2);
    lab_until(lab, first_node_waits_for_the_third, TTL_MS);
    lab_run(lab, 500);
    assert_int_equal(lab_cluster(lab)->sync_count, 2);
    assert_false(sync_waits_for(lab_node(lab, 1)->ha, 3)); /* Nobody is told that it is safe. */
    lab_node(lab, 3)->pg.stalled = false;
    lab_until(lab, one_rule_is_left, 2 * TTL_MS);
    lab_run(lab, 200);
    assert_true(sync_waits_for(lab_node(lab, 1)->ha, 3));
}

/* PostgreSQL is told at once, and may take its time. */
TEST(test_the_old_rule_stays_until_postgresql_follows_the_new_one)
{
    running(3, HA_SYNC_ON, false);
    lab_node(lab, 1)->pg.ignores_sync = true;
    lab_power_off(lab, 2);
    lab_run(lab, 3 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->sync_count, 2);
}

/* Two nodes with PostgreSQL and a witness: the last one goes on alone, or waits. */
static void check_last_one(bool strict, const char *names)
{
    running(3, HA_SYNC_ON, strict);
    lab_node(lab, 2)->pg.gets_no_wal = lab_node(lab, 3)->pg.gets_no_wal = true;
    lab_postgres_dies(lab, 2);
    lab_postgres_dies(lab, 3);
    lab_run(lab, 4 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    assert_names(1, names);
}

TEST(test_without_a_standby_commits_go_on_or_wait)
{
    check_last_one(false, "");
    check_last_one(true, "ANY 1 (\"n2\",\"n3\")");
}

/* With synchronous_mode_strict they wait for one that is tagged nosync if there is no other. The
 * nodes that are lost by then prove nothing, so the rule does not name them. */
TEST(test_strict_commits_on_a_nosync_replica_survive_two_failures)
{
    running(5, HA_SYNC_ON, true);
    for (uint64_t id = 3; id <= 5; id++) {
        lab_daemon_dies(lab, id);
        lab_node(lab, id)->settings.nosync = true;
        lab_run(lab, 200);
        lab_daemon_starts(lab, id);
        lab_run(lab, TTL_MS);
    }
    assert_names(1, "\"n2\"");
    lab_power_off(lab, 2);
    lab_run(lab, 3 * TTL_MS);
    assert_names(1, "\"n3\"");
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
}

/* It lost power in between. If it told an older epoch, a node without these commits would seem to
 * have more. */
TEST(test_a_standby_tells_the_epoch_that_its_record_does_not_name_yet)
{
    struct ha_status status;
    struct pg_facts *facts;

    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_run(lab, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    facts = &lab_node(lab, 3)->ha->facts;
    assert_int_equal(facts->record.marker_epoch, 2);
    facts->record.marker_epoch = 1;
    status_fill(lab_node(lab, 3)->ha, &status);
    assert_int_equal(status.marker_epoch, 2);
}

static bool second_node_is_promoted(const struct lab *any)
{
    return any->nodes[1].pg.action.kind == PG_ACTION_PROMOTE;
}

/* If it loses power before its own first commit, its record alone tells whose commits it has. */
TEST(test_a_promotion_first_records_the_epoch_that_it_continues)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_until(lab, second_node_is_promoted, 3 * TTL_MS);
    assert_int_equal(lab_node(lab, 2)->pg.action.marker_epoch, 1);
}

static bool first_node_waits_for_nobody(const struct lab *any)
{
    return any->nodes[0].pg.sync.wanted == 0;
}

static bool second_node_is_up(const struct lab *any)
{
    return any->nodes[1].pg.facts.run == PG_RUN_UP;
}

/* They are on its disk only, and their client has been told that they are there. */
TEST(test_commits_that_waited_for_nobody_survive_the_primary)
{
    running(3, HA_SYNC_QUORUM, false);
    assert_string_equal(problem_of(1), "");
    lab_power_off(lab, 3);
    lab_node(lab, 2)->pg.gets_no_wal = true;
    lab_postgres_dies(lab, 2);
    lab_until(lab, first_node_waits_for_nobody, 3 * TTL_MS);
    assert_names(1, "");
    assert_non_null(strstr(problem_of(1), "there is no automatic failover"));
    lab->write_bytes = 0;
    lab_node(lab, 1)->pg.lsn += 100; /* Less than asynchronous replication may lose. */
    lab_run(lab, 200);
    lab_power_off(lab, 1);
    lab_power_on(lab, 3);
    lab_until(lab, second_node_is_up, 10 * TTL_MS);
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    lab_power_on(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

static void lose_data(uint64_t id)
{
    struct lab_pg *pg = &lab_node(lab, id)->pg;

    lab_postgres_dies(lab, id);
    pg->facts.data = PG_DATA_EMPTY;
    pg->facts.record.data_dir_id = 0;
    pg->facts.control_end.lsn = pg->facts.wal_end.lsn = 0;
}

/* The commit may have been acknowledged by the standby whose data is lost in the same moment. */
static void lose_primary_and_a_standby(void)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lose_data(3);
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_non_null(strstr(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
        "\"n2\" may be missing acknowledged commits"));
    assert_null(
        strstr(lab_node(lab, lab->leader)->ha->leader.no_grant_reason, "start the other nodes"));
}

static bool third_node_is_cloned(const struct lab *any)
{
    return any->nodes[2].pg.action.kind == PG_ACTION_CLONE;
}

/* Else a commit might be on the primary alone, and the loss of this one node would be one too many.
 */
TEST(test_a_replica_is_not_rebuilt_while_commits_wait_for_it)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_local(lab, 3, HA_LOCAL_REINIT, 1);
    lab_until(lab, third_node_is_cloned, TTL_MS);
    lose_data(3);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

/* With synchronous_mode_strict they wait for it until another one is there. */
TEST(test_the_last_replica_can_be_rebuilt)
{
    running(3, HA_SYNC_QUORUM, true);
    lab_node(lab, 2)->pg.gets_no_wal = true;
    lab_postgres_dies(lab, 2);
    lab_run(lab, 2 * TTL_MS);
    assert_names(1, "ANY 1 (\"n3\")");
    lab_local(lab, 3, HA_LOCAL_REINIT, 1);
    lab_until(lab, third_node_is_cloned, 5 * TTL_MS);
}

/* A copy made since may lack what the directory before it had. */
TEST(test_a_pledge_with_another_data_directory_does_not_count)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_node(lab, 3)->pg.facts.record.data_dir_id++;
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
}

/* The first node comes back without its data, and the third one is rewound. So nobody but the
 * second node has a data directory that the oldest rule names. */
TEST(test_a_second_failure_before_anybody_follows_needs_no_operator)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 200);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->sync_count, 2);
    lab_power_off(lab, 2);
    lose_data(1);
    lab_node(lab, 3)->pg.facts.record.data_dir_id++;
    lab_power_on(lab, 1);
    lab_run(lab, 4 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    lab_power_on(lab, 2);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

static bool third_grant_is_decided(const struct lab *any)
{
    return any->nodes[2].ha->cluster.last.epoch == 3;
}

/* As above, but the second node fails once more, before it has served again. */
TEST(test_a_grant_that_failed_does_not_undo_the_proof_of_one_that_served)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 200);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    lab_power_off(lab, 2);
    lose_data(1);
    lab_node(lab, 3)->pg.facts.record.data_dir_id++;
    lab_power_on(lab, 1);
    lab_run(lab, 4 * TTL_MS);
    lab_power_on(lab, 2);
    lab_until(lab, third_grant_is_decided, 5 * TTL_MS);
    lab_power_off(lab, 2);
    lab_run(lab, 4 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_int_equal(cluster_last_served(lab_cluster(lab))->epoch, 2);
    lab_power_on(lab, 2);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

/* The rule of the second primary names the third node, but this lacks commits of the first one. */
TEST(test_an_older_rule_is_not_proven_for_a_node_behind_the_last_grant)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 200);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->sync_count, 2);
    lab_power_off(lab, 2);
    lose_data(1);
    lab_power_on(lab, 1);
    lab_run(lab, 4 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->last.node, 2);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
}

static bool first_node_is_rewound(const struct lab *any)
{
    return any->nodes[0].pg.rewind_count > 0;
}

/* Decision 0039: no rule of the second primary names the old id of the first one. */
TEST(test_a_failover_soon_after_a_rewind_needs_no_operator)
{
    for (uint64_t after_ms = 0; after_ms <= TTL_MS; after_ms += 50) {
        uint64_t old_id;

        running(3, HA_SYNC_QUORUM, false);
        old_id = lab_node(lab, 1)->pg.facts.record.data_dir_id;
        lab_node(lab, 1)->pg.lsn += 1000;
        lab_power_off(lab, 1);
        lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
        lab_power_on(lab, 1);
        lab_until(lab, first_node_is_rewound, 10 * TTL_MS);
        assert_int_not_equal(lab_node(lab, 1)->pg.facts.record.data_dir_id, old_id);
        lab_run(lab, after_ms);
        lab_power_off(lab, lab_primary(lab));
        lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    }
}

static bool first_node_hears_of_its_successor(const struct lab *any)
{
    return any->nodes[0].ha->cluster.epoch == 2 &&
           any->nodes[0].ha->cluster.phase == CLUSTER_SERVING;
}

/* Its successor waits for nobody, which is no rule for the old one. */
TEST(test_a_primary_that_was_followed_acknowledges_nothing)
{
    running(3, HA_SYNC_ON, false);
    lab_node(lab, 3)->settings.nosync = true;
    lab_daemon_dies(lab, 3);
    lab_run(lab, 200);
    lab_daemon_starts(lab, 3);
    lab_run(lab, 2 * TTL_MS);
    lab_pause_machine(lab, 1, 3 * TTL_MS);
    lab_until(lab, first_node_hears_of_its_successor, 6 * TTL_MS);
    assert_names(1, "\"not_primary\"");
}

/* No rule is left then that could name another owner. */
TEST(test_it_acknowledges_nothing_without_synchronous_commits_either)
{
    running(3, HA_SYNC_OFF, false);
    lab_pause_machine(lab, 1, 3 * TTL_MS);
    lab_node(lab, 1)->pg.hangs = true; /* Its stop. */
    lab_until(lab, first_node_hears_of_its_successor, 6 * TTL_MS);
    assert_names(1, "\"not_primary\"");
}

/* The first rule in the log is that nobody is waited for. */
TEST(test_a_primary_follows_its_rule_while_its_daemon_reads_the_log_anew)
{
    running(3, HA_SYNC_ON, false);
    lab_daemon_dies(lab, 1);
    lab_run(lab, 200);
    lab_node(lab, 1)->applies_slowly = true;
    lab_daemon_starts(lab, 1);
    for (uint64_t end_ms = lab->now_ms + 2 * TTL_MS; lab->now_ms < end_ms; lab_step(lab)) {
        assert_names(1, "\"n2\"");
    }
    assert_int_equal(lab_primary(lab), 1);
}

/* The promotion goes on in the server, which would acknowledge commits under the rule of a standby.
 */
static bool second_epoch_serves(const struct lab *any)
{
    return lab_cluster(any)->epoch == 2 && lab_cluster(any)->phase == CLUSTER_SERVING;
}

/* What was not acknowledged before a crash can be read after it, and be lost by the next one. */
static void check_reads_after_crash(bool strict_reads, bool role_commits_alone)
{
    running(3, HA_SYNC_QUORUM, false);
    lab->dynamic.strict_reads = strict_reads;
    lab_node(lab, 3)->pg.facts.commits_alone = role_commits_alone;
    configure();
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_node(lab, 1)->pg.lsn += 1000;
    lab_run(lab, 50);
    lab_postgres_dies(lab, 1);
    lab_until(lab, second_epoch_serves, 10000);
    assert_int_equal(lab_cluster(lab)->last.node, 1);
    lab_run(lab, 500);
    assert_int_equal(lab_primary(lab), 0);
    lab_node(lab, 3)->pg.stalled = false;
    lab_run(lab, 500);
    assert_int_equal(lab_primary(lab), 1);
}

TEST(test_a_primary_that_crashed_is_read_when_a_standby_has_everything)
{
    check_reads_after_crash(false, false);
    check_reads_after_crash(true, false);
    check_reads_after_crash(false, true);
}

TEST(test_a_daemon_without_its_log_tells_a_server_that_is_promoted_nothing)
{
    struct lab_node *node;

    running(3, HA_SYNC_ON, false);
    node = lab_node(lab, 2);
    lab_daemon_dies(lab, 2);
    node->pg.facts.writable_start = true;
    node->pg.facts.start_epoch = 2;
    node->pg.sync = (struct pg_sync){.id = 9, .wanted = 1, .count = 1, .standbys = {{.node = 3}}};
    node->gets_no_log = true;
    node->log_count = node->applied_count = 0;
    lab_daemon_starts(lab, 2);
    lab_run(lab, 200);
    assert_int_equal(node->pg.sync.wanted, 1);
}

TEST(test_nobody_takes_over_who_may_lack_a_commit)
{
    lose_primary_and_a_standby();
    lab_power_on(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
}

/* What `history --verbose` says of the last change. */
static void assert_proof(const char *begin)
{
    const struct cluster *cluster = lab_cluster(lab);
    struct cluster_grant grant = cluster->history[cluster->history_count - 1];
    struct cluster_grant older = grant;

    assert_int_equal(strncmp(grant.proof, begin, strlen(begin)), 0);
    /* The code says the same as the sentence, and needs none of its words. */
    assert_int_not_equal(grant.cover, CLUSTER_COVER_UNTOLD);
    older.cover = CLUSTER_COVER_UNTOLD;
    grant.proof[0] = '?';
    assert_int_equal(sync_proof_holds(&grant), sync_proof_holds(&older));
}

TEST(test_an_operator_may_name_one_that_may_lack_a_commit)
{
    lose_primary_and_a_standby();
    lab_ask(
        lab, 2,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 2},
    });
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    assert_proof("none, commits may be lost: commits of n1 waited for n2 or n3");
}

/* The standbys lack what was acknowledged before the mode was changed. */
static void begin_the_mode_while_standbys_hang(void)
{
    running(3, HA_SYNC_OFF, false);
    lab->dynamic.sync_strict = true;
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    configure();
    lab_run(lab, 500);
    assert_int_equal(lab_cluster(lab)->sync_count, 2);
}

TEST(test_commits_from_before_the_synchronous_mode_have_no_proof)
{
    begin_the_mode_while_standbys_hang();
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_proof("none, commits may be lost: commits of n1 waited for n2 or n3");
}

TEST(test_the_last_primary_itself_proves_commits_from_before_the_mode)
{
    begin_the_mode_while_standbys_hang();
    lab_power_off(lab, 1);
    lab_power_off(lab, 3);
    lab_run(lab, TTL_MS);
    lab_power_on(lab, 1);
    lab_until(lab, second_epoch_serves, 20000);
    assert_proof("commits of n1 waited for n2 or n3");
}

/* An operator may give commits up, and does not thereby make the old primary stop any sooner. */
TEST(test_who_may_lack_a_commit_waits_for_the_lease)
{
    uint64_t lost_ms;
    uint64_t behind;

    running(3, HA_SYNC_ON, false);
    behind = cluster_newest_sync(lab_cluster(lab))->standbys[0].node == 2 ? 3 : 2;
    lab_node(lab, behind)->pg.stalled = true;
    lab_run(lab, 100);
    lost_ms = lab->now_ms;
    lab_power_off(lab, 1);
    lab_ask(
        lab, behind,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = behind},
    });
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), behind);
    assert_false(lab_cluster(lab)->last.proven);
    assert_true(lab->now_ms - lost_ms >= TTL_MS * 9 / 10);
}

/* It lags more than asynchronous replication allows, and lacks nothing that was acknowledged. */
TEST(test_a_lag_does_not_matter_if_all_commits_were_synchronous)
{
    running(3, HA_SYNC_QUORUM, false);
    lab->write_bytes = 0;
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_node(lab, 1)->pg.lsn += 45u << 20;
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
}

TEST(test_after_a_failover_one_rule_is_left)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_proof("commits of n1 waited for n2 or n3");
    lab_until(lab, one_rule_is_left, 5 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->sync[0].owner, lab_primary(lab));
}

static bool older_is_over(const struct lab *any)
{
    return cluster_older_is_over(lab_cluster(any));
}

/* Whoever can acknowledge nothing any more need not be waited for. */
TEST(test_with_a_proof_a_lost_primary_is_replaced_before_its_lease_ends)
{
    uint64_t lost_ms;

    running(3, HA_SYNC_QUORUM, false);
    lost_ms = lab->now_ms;
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_in_range(lab->now_ms - lost_ms, TTL_MS / 4, TTL_MS * 3 / 4);
    assert_true(lab_cluster(lab)->last.proven);
    assert_false(older_is_over(lab));
    lab_until(lab, older_is_over, TTL_MS + 100);
    assert_int_equal(lab_count(lab, COMMAND_OVER), 1);
    assert_int_equal(lab->overlap_ms, 0);
}

/* Its users could still read there, and it says at once that it is no primary. */
TEST(test_a_primary_that_is_cut_off_and_replaced_ends_with_its_lease)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 1)->cut = true;
    lab_run(lab, TTL_MS / 2 + 200);
    assert_int_not_equal(lab_primary(lab), 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    lab_until(lab, older_is_over, TTL_MS + 100);
    assert_in_range(lab->overlap_ms, 100, TTL_MS);
    lab_node(lab, 1)->cut = false;
    lab_until(lab, lab_all_is_well, 5 * TTL_MS);
}

static void reads_strictly(void)
{
    lab->dynamic.strict_reads = true;
    configure();
}

static void role_commits_alone(void)
{
    lab_node(lab, 3)->pg.facts.commits_alone = true;
}

TEST(test_without_a_proof_the_next_primary_waits_for_the_lease)
{
    static void (*const reasons[])(void) = {reads_strictly, role_commits_alone};

    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        uint64_t lost_ms;

        running(3, HA_SYNC_QUORUM, false);
        reasons[i]();
        lab_run(lab, 2 * TTL_MS);
        lost_ms = lab->now_ms;
        lab_power_off(lab, 1);
        lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
        assert_true(lab->now_ms - lost_ms >= TTL_MS * 9 / 10);
        assert_false(lab_cluster(lab)->last.proven);
        assert_true(older_is_over(lab));
    }
}

static void cut_off(void)
{
    lab_power_off(lab, 1);
}

/* Its machine lives, and closes the connections of all that was killed. */
static void kill_node(void)
{
    lab_daemon_dies(lab, 1);
    lab_power_off(lab, 1);
}

/* Nobody writes, so no WAL shows that the primary lives. */
static void restart_daemon(void)
{
    lab->write_bytes = 0;
    lab_daemon_dies(lab, 1);
}

/* Its daemon gets no processor, and its PostgreSQL is busy. */
static void starve_daemon(void)
{
    lab->write_bytes = 1000;
    lab_node(lab, 1)->deaf = true;
}

/* Rule 26. Three missed rounds are enough, if nothing says that the primary still lives. */
TEST(test_a_steady_primary_is_suspected_sooner_if_nothing_comes_from_it)
{
    static const struct {
        void (*fault)(void);
        uint32_t steady_ttls;
        uint64_t from_ms;
        uint64_t to_ms;
    } cases[] = {
        {cut_off,        40, TTL_MS * 3 / 10, TTL_MS * 4 / 10},
        {cut_off,        20, TTL_MS / 2,      TTL_MS * 6 / 10}, /* All clients have just come. */

        {kill_node,      40, TTL_MS * 3 / 10, TTL_MS * 4 / 10},
        {restart_daemon, 40, TTL_MS / 2,      TTL_MS * 6 / 10},
        {starve_daemon,  40, TTL_MS / 2,      TTL_MS * 6 / 10},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        uint64_t begin_ms;

        running(3, HA_SYNC_QUORUM, false);
        lab_run(lab, cases[i].steady_ttls * TTL_MS);
        begin_ms = lab->now_ms;
        cases[i].fault();
        lab_run(lab, TTL_MS);
        assert_in_range(
            lab_newest(lab, COMMAND_REVOKE)->at_ms - begin_ms, cases[i].from_ms - TTL_MS / 10,
            cases[i].to_ms);
    }
}

TEST(test_nobody_waits_for_the_pledge_of_a_lost_primary)
{
    static void (*const faults[])(void) = {cut_off, kill_node};

    for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
        running(3, HA_SYNC_QUORUM, false);
        lab_run(lab, 40 * TTL_MS);
        faults[i]();
        lab_run(lab, TTL_MS);
        assert_true(lab_cluster(lab)->last.proven);
        assert_in_range(
            lab_newest(lab, COMMAND_GRANT)->at_ms - lab_newest(lab, COMMAND_REVOKE)->at_ms, 0, 60);
    }
}

/* Raft chooses a leader as soon as it has lost the connection. If that one hands over to the lost
 * primary, nothing can be decided until it gives up. */
TEST(test_a_lost_primary_is_not_made_leader)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_run(lab, 40 * TTL_MS);
    assert_int_equal(lab->leader, 1);
    kill_node();
    lab->leader = 2;
    lab->term++;
    lab_run(lab, TTL_MS / 4);
    assert_int_equal(lab_node(lab, 2)->noted[HA_NOTE_TRANSFER], 0);
}

/* A node that gets no message wakes up by itself when the silence means more than before. */
TEST(test_a_silent_primary_is_doubted_in_time)
{
    uint64_t silent_since_ms;

    running(3, HA_SYNC_QUORUM, false);
    lab_run(lab, 40 * TTL_MS);
    silent_since_ms = lab->now_ms;
    cut_off();
    while (!lab_node(lab, 2)->update.watch_closely) {
        assert_in_range(
            lab_node(lab, 2)->update.wake_ms, lab->now_ms, silent_since_ms + TTL_MS / 5);
        lab_step(lab);
    }
    assert_in_range(
        lab_node(lab, 2)->update.wake_ms, lab->now_ms, silent_since_ms + TTL_MS * 3 / 10);
}

static bool first_node_was_replaced(const struct lab *any)
{
    return lab_primary(any) == 2 || lab_primary(any) == 3;
}

/* People go back at once when the node is there again. */
TEST(test_a_switchover_need_not_wait_for_the_lease_before)
{
    running(3, HA_SYNC_QUORUM, false);
    lab->dynamic.ttl_ms = 20000;
    configure();
    lab_run(lab, 25000); /* The longer ttl stands alone. */
    lab_power_off(lab, 1);
    lab_until(lab, first_node_was_replaced, 30000);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 10000);
    assert_false(older_is_over(lab));
    lab_switchover(lab, 2, 2, 1, 7);
    lab_run(lab, 3000);
    assert_int_equal(lab_primary(lab), 1);
    assert_true(lab_cluster(lab)->last.proven);
    lab_until(lab, older_is_over, 25000);
}

/* The leader is asked to remove a lost node, and does it in the same step or not yet. */
static uint64_t removed_now(void)
{
    static uint64_t last_id = 7;
    const uint64_t primary = lab_primary(lab);

    lab_ask(
        lab, primary, &(struct command){.kind = COMMAND_MEMBER_REMOVE, .id = ++last_id, .node = 1});
    return lab_node(lab, primary)->update.remove_member;
}

TEST(test_the_membership_changes_when_the_old_lease_is_over)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_until(lab, first_node_was_replaced, 5 * TTL_MS);
    lab_run(lab, 200); /* The new primary leads by then. */
    assert_false(older_is_over(lab));
    assert_int_equal(removed_now(), 0);
    lab_until(lab, older_is_over, TTL_MS);
    lab_run(lab, 100);
    assert_int_equal(removed_now(), 1);
}

static bool visitor_has_joined(const struct lab *any)
{
    return any->visitor_joined;
}

TEST(test_a_node_joins_when_the_old_lease_is_over)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_until(lab, first_node_was_replaced, 5 * TTL_MS);
    lab->visitor = (struct ha_stranger){.id = 9, .empty = true};
    assert_false(older_is_over(lab));
    lab_until(lab, visitor_has_joined, 2 * TTL_MS);
    assert_true(older_is_over(lab));
}

/* Rule 24: without a rule that keeps the old primary from it, both could acknowledge commits. */
TEST(test_the_mode_is_switched_off_when_the_old_lease_is_over)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_power_off(lab, 1);
    lab_until(lab, first_node_was_replaced, 5 * TTL_MS);
    lab->dynamic.sync_mode = HA_SYNC_OFF;
    configure();
    lab_run(lab, TTL_MS / 4);
    assert_false(older_is_over(lab));
    assert_true(lab_cluster(lab)->sync_count > 0);
    lab_until(lab, older_is_over, TTL_MS);
    lab_run(lab, TTL_MS / 2);
    assert_int_equal(lab_cluster(lab)->sync_count, 0);
}

/* Only n2 has the last commits. The old copy of n1's files has even less than n3. */
TEST(test_a_primary_whose_files_were_rolled_back_proves_nothing)
{
    struct lab_pg *primary;

    running(3, HA_SYNC_QUORUM, false);
    primary = &lab_node(lab, 1)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 200);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    primary->lsn = lab_node(lab, 3)->pg.lsn - 200;
    primary->facts.wal_end.lsn = primary->facts.control_end.lsn = primary->lsn;
    lab_power_on(lab, 1);
    lab_power_on(lab, 3);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    lab_power_on(lab, 2);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

/* Somebody has emptied synchronous_standby_names while no standby got WAL. */
TEST(test_standbys_prove_nothing_about_commits_that_did_not_wait)
{
    for (int has_arrived = 0; has_arrived <= 1; has_arrived++) {
        struct lab_pg *primary;

        running(3, HA_SYNC_QUORUM, true);
        primary = &lab_node(lab, 1)->pg;
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
        lab_run(lab, 200);
        primary->facts.bypassed_lsn = primary->lsn;
        lab_node(lab, 3)->pg.stalled = !has_arrived;
        lab_run(lab, 200);
        lab_power_off(lab, 1);
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
        lab_run(lab, 5 * TTL_MS);
        assert_int_equal(lab_primary(lab), has_arrived ? 3 : 0);
        lab_power_on(lab, 1);
        lab_until(lab, lab_all_is_well, 10 * TTL_MS);
        assert_int_equal(lab_primary(lab), has_arrived ? 3 : 1);
    }
}

/* It told of these commits under its old epoch, when it had the new grant already (seed 4264936).
 */
TEST(test_commits_that_did_not_wait_count_after_a_grant_to_the_same_primary)
{
    running(3, HA_SYNC_QUORUM, true);
    lab_local(lab, 1, HA_LOCAL_RESTART, 7);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->last.epoch, 2);
    assert_int_equal(lab_primary(lab), 1);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 200);
    for (uint64_t id = 2; id <= 3; id++) {
        struct ha *ha = lab_node(lab, id)->ha;
        struct ha_peer *primary = &ha->peers[ha_peer(ha, 1) - ha->peers];

        primary->bypassed_epoch = 1;
        primary->bypassed_lsn = lab_node(lab, 1)->pg.lsn;
    }
    lab_power_off(lab, 1);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
}

/* A block of its WAL is damaged, and replay ends there after the power cut. */
TEST(test_a_standby_that_has_lost_wal_proves_nothing)
{
    static struct ha_view view;
    struct lab_pg *standby;

    running(3, HA_SYNC_QUORUM, true);
    standby = &lab_node(lab, 2)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 2000);
    lab_power_off(lab, 1);
    lab_power_off(lab, 2);
    standby->facts.high_water = (struct pg_high_water){
        .data_dir_id = standby->facts.record.data_dir_id, .lsn = standby->lsn};
    standby->lsn = lab_node(lab, 3)->pg.lsn;
    standby->facts.wal_end.lsn = standby->facts.control_end.lsn = standby->lsn;
    lab_node(lab, 3)->pg.stalled = false;
    lab_power_on(lab, 2);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[1].problem, "has less WAL than it had before"));
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

TEST(test_a_backup_of_the_primary_makes_no_standby_complete)
{
    struct lab_pg *primary;

    running(3, HA_SYNC_QUORUM, true);
    primary = &lab_node(lab, 1)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 2000);
    lab_power_off(lab, 1);
    lab_power_off(lab, 2);
    primary->lsn = lab_node(lab, 3)->pg.lsn;
    primary->facts.wal_end.lsn = primary->facts.control_end.lsn = primary->lsn;
    primary->facts.is_backup = true;
    lab_power_on(lab, 1);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
}

/* The replica that has all commits has not replayed them, so nothing else shows what is missing. */
TEST(test_other_files_do_not_go_on_in_the_place_of_the_primary)
{
    struct lab_pg *primary;
    struct lab_pg *standby;

    running(3, HA_SYNC_QUORUM, true);
    primary = &lab_node(lab, 1)->pg;
    standby = &lab_node(lab, 2)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 2000);
    lab_power_off(lab, 1);
    primary->lsn = lab_node(lab, 3)->pg.lsn;
    primary->facts.wal_end.lsn = primary->facts.control_end.lsn = primary->lsn;
    primary->facts.record.data_dir_id++;
    primary->facts.was_primary = false;
    standby->unreplayed_bytes = standby->lsn - primary->lsn;
    lab_run(lab, 300);
    lab_power_on(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
}

/* Its standbys lag, so no other node shows the loss. People have to decide. */
TEST(test_a_primary_that_has_lost_wal_does_not_go_on_by_itself)
{
    static struct ha_view view;
    struct lab_pg *primary;

    running(3, HA_SYNC_QUORUM, false);
    primary = &lab_node(lab, 1)->pg;
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    primary->facts.high_water = (struct pg_high_water){
        .data_dir_id = primary->facts.record.data_dir_id, .lsn = primary->lsn};
    primary->lsn -= 1000;
    primary->facts.wal_end.lsn = primary->facts.control_end.lsn = primary->lsn;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_non_null(
        strstr(view.problem, "primary: run a failover with a candidate")); /* All are there. */
}

static bool second_is_granted(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_GRANTED && lab_cluster(any)->last.node == 2;
}

/* It lost power after its first commits and before SERVING. It still has the grant's position. */
TEST(test_a_grantee_that_has_lost_wal_does_not_start_again)
{
    struct lab_pg *grantee;

    running(3, HA_SYNC_QUORUM, true);
    grantee = &lab_node(lab, 2)->pg;
    lab_power_off(lab, 1);
    lab_until(lab, second_is_granted, 10 * TTL_MS);
    lab_power_off(lab, 2);
    grantee->facts.high_water = (struct pg_high_water){
        .data_dir_id = grantee->facts.record.data_dir_id, .lsn = grantee->lsn + 1000};
    lab_power_on(lab, 2);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    name_in_a_failover(2);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS); /* An operator may want it all the same. */
    assert_int_equal(lab_primary(lab), 2);
}

/* Such a cluster has a mark only after a promotion that ended too early. */
TEST(test_an_asynchronous_grantee_with_damaged_wal_does_not_start_again)
{
    struct lab_pg *grantee;

    running(3, HA_SYNC_OFF, false);
    grantee = &lab_node(lab, 2)->pg;
    lab_power_off(lab, 1);
    lab_until(lab, second_is_granted, 10 * TTL_MS);
    lab_power_off(lab, 2);
    grantee->facts.high_water = (struct pg_high_water){
        .data_dir_id = grantee->facts.record.data_dir_id, .lsn = PG_OUT_OF_REACH_LSN};
    lab_power_on(lab, 2);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_nobody_is_rebuilt_while_the_primary_of_a_paused_cluster_is_lost)
{
    running(3, HA_SYNC_ON, true);
    lab->dynamic.pause = true;
    configure();
    lab_run(lab, TTL_MS);
    lab_power_off(lab, 1);
    lab_run(lab, TTL_MS);
    lab_local(lab, 2, HA_LOCAL_REINIT, 7);
    assert_int_equal(lab_reply(lab, 2, 7)->code, 503);
}

TEST(test_the_next_primary_does_not_wait_for_a_silent_node_if_there_is_another)
{
    lab = lab_new(4);
    lab->dynamic.ttl_ms = 20000;
    settle(HA_SYNC_ON, false);
    lab_power_off(lab, 3);
    lab_run(lab, 2000);
    lab_switchover(lab, 1, 1, 2, 7);
    lab_until(lab, second_is_granted, 5000);
    assert_int_equal(lab_newest(lab, COMMAND_HANDOVER)->command.sync.standbys[0].node, 4);
}

TEST(test_people_are_told_to_wait_for_a_last_primary_that_recovers)
{
    static struct ha_view view;

    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 10000);
    lab_power_off(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    lab_node(lab, 1)->pg.hangs = true;
    lab_power_on(lab, 1);
    lab_run(lab, TTL_MS);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.problem, "wait for \"n1\", the last primary"));
}

static bool second_is_writable(const struct lab *any)
{
    return any->nodes[1].pg.facts.writable;
}

TEST(test_a_new_daemon_keeps_a_grant_whose_promotion_has_dropped_half_a_record)
{
    struct lab_pg *grantee;

    running(3, HA_SYNC_QUORUM, true);
    grantee = &lab_node(lab, 2)->pg;
    grantee->promote_ms = 300;
    lab_power_off(lab, 1);
    lab_until(lab, second_is_granted, 10 * TTL_MS);
    lab_run(lab, 100);
    lab->log_stalled = true;
    lab->write_bytes = 0;
    lab_until(lab, second_is_writable, TTL_MS);
    lab_daemon_dies(lab, 2);
    grantee->lsn = grantee->facts.position.lsn = lab_cluster(lab)->last.start.lsn - 1000;
    lab_daemon_starts(lab, 2);
    lab_run(lab, 100);
    assert_true(ha_is_mine(lab_node(lab, 2)->ha));
    assert_int_equal(lab_node(lab, 2)->ha->grant.refused_epoch, 0);
}

static bool first_waits_for_a_person(const struct lab *any)
{
    return strstr(any->nodes[0].ha->why_failed, "lost WAL") != NULL;
}

/* What is left of its WAL is on the line of the next primary, or goes past it. */
TEST(test_a_primary_that_has_lost_wal_neither_follows_nor_is_rewound)
{
    for (uint32_t i = 0; i < 4; i++) {
        const bool goes_past = i % 2 == 1;
        const bool hides_end = i / 2 == 1;
        struct lab_pg *old;

        running(3, HA_SYNC_QUORUM, true);
        old = &lab_node(lab, 1)->pg;
        lab->write_bytes = 0;
        lab_run(lab, 100);
        old->lsn += goes_past ? 5000 : 0;
        old->hides_end = hides_end;
        lab_power_off(lab, 1);
        old->facts.high_water = (struct pg_high_water){
            .data_dir_id = old->facts.record.data_dir_id, .lsn = old->lsn + 1000};
        lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
        lab->dynamic.clone_diverged = lab->dynamic.clone_after_failed_rewind = false;
        configure();
        lab_run(lab, 100);
        lab_power_on(lab, 1);
        lab_until(lab, first_waits_for_a_person, 5 * TTL_MS);
        assert_false(old->facts.conninfo_set);
        assert_int_equal(old->rewind_count, 0);
        lab_local(lab, 1, HA_LOCAL_REINIT, 7);
        lab_until(lab, lab_all_is_well, 10 * TTL_MS);
    }
}

/* All lose power. The primary loses WAL, and the only replica that has all of it stays down. */
static void lose_wal_and_the_best_replica(void)
{
    struct lab_pg *primary;

    running(3, HA_SYNC_QUORUM, false);
    lab->dynamic.clone_diverged = lab->dynamic.clone_after_failed_rewind = false;
    configure();
    primary = &lab_node(lab, 1)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    primary->facts.high_water = (struct pg_high_water){
        .data_dir_id = primary->facts.record.data_dir_id, .lsn = primary->lsn};
    primary->facts.wal_end.lsn = primary->facts.control_end.lsn = primary->lsn -= 1000;
    lab_node(lab, 3)->pg.stalled = false;
    lab_power_on(lab, 1);
    lab_power_on(lab, 3);
    lab_run(lab, 5 * TTL_MS);
}

TEST(test_no_replica_follows_a_named_primary_that_had_lost_wal)
{
    static struct ha_view view;

    lose_wal_and_the_best_replica();
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.problem, "\"n1\" has lost WAL, so its tables may be damaged"));
    name_in_a_failover(1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_non_null(strstr(lab_cluster(lab)->last.reason, "its tables may be damaged"));
    lab_local(lab, 1, HA_LOCAL_RESTART, 9); /* Its next epoch has the same tables. */
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->served.epoch, 3);
    lab_power_on(lab, 2);
    lab_run(lab, 5 * TTL_MS);
    for (uint64_t id = 2; id <= 3; id++) { /* One has more WAL than the primary, and one less. */
        assert_false(lab_node(lab, id)->pg.facts.receiver_running);
        assert_int_equal(lab_node(lab, id)->pg.rewind_count, 0);
        assert_non_null(strstr(lab_node(lab, id)->ha->why_failed, "a primary lost WAL"));
        lab_local(lab, id, HA_LOCAL_REINIT, 8);
    }
    lab_until(lab, lab_all_is_well, 10 * TTL_MS);
}

/* Its daemon stood still, so nobody has cut its stream from the same node. */
TEST(test_a_replica_that_has_streamed_from_torn_tables_is_no_candidate)
{
    struct lab_node *node;

    lose_wal_and_the_best_replica();
    name_in_a_failover(1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    lab_run(lab, TTL_MS);
    node = lab_node(lab, 3);
    node->pg.upstream = 1;
    node->pg.facts.conninfo_set = true;
    node->pg.timeline = lab_node(lab, 1)->pg.timeline;
    node->pg.lsn = lab_node(lab, 1)->pg.lsn;
    lab_run(lab, TTL_MS);
    assert_false(node->pg.facts.conninfo_set);
    assert_int_equal(ha_known_status(node->ha, 3)->data, PG_DATA_PARTIAL);
    lab_power_off(lab, 1);
    lab_power_on(lab, 2);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(node->ha->pledged.epoch, 2);
}

static bool first_is_promoted(const struct lab *any)
{
    return any->nodes[0].pg.action.kind == PG_ACTION_PROMOTE;
}

static bool first_is_writable(const struct lab *any)
{
    return any->nodes[0].pg.facts.writable;
}

/* It lost power before it served, and the node with all commits is back since. Returns what the
 * operator is told. */
static const char *fail_to_promote_the_named_node(uint64_t outage_ms)
{
    lose_wal_and_the_best_replica();
    lab->write_bytes = 0;
    lab_node(lab, 1)->pg.promote_ms = 300;
    name_in_a_failover(1);
    lab_until(lab, first_is_promoted, 5 * TTL_MS);
    lab->log_stalled = true;
    lab_until(lab, first_is_writable, TTL_MS);
    lab_power_off(lab, 3);
    lab_power_off(lab, 1);
    lab->log_stalled = false;
    lab_run(lab, outage_ms);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_until(lab, lab_somebody_serves, 15 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    return cluster_outcome(lab_cluster(lab), 7)->text;
}

TEST(test_a_named_node_that_has_failed_gives_way_to_one_with_a_proof)
{
    assert_non_null(strstr(fail_to_promote_the_named_node(100), "instead of \"n1\""));
    assert_non_null(strstr(fail_to_promote_the_named_node(10 * TTL_MS), "retry"));
}

/* The request waits for the named node to catch up, and the primary is lost meanwhile. */
TEST(test_a_failover_from_a_healthy_primary_is_no_leave_to_lose_commits)
{
    running(3, HA_SYNC_ON, false);
    assert_names(1, "\"n2\"");
    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 1000000;
    lab_run(lab, 1000);
    name_in_a_failover(3);
    lab_run(lab, 2000);
    assert_int_equal(lab_cluster(lab)->request.to, 3);
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

/* It moves the end of the WAL to the next segment. */
static void reset_wal(uint64_t id)
{
    struct lab_pg *pg = &lab_node(lab, id)->pg;

    pg->lsn += UINT64_C(16) << 20;
    pg->facts.wal_end.lsn = pg->facts.control_end.lsn = pg->lsn;
    pg->facts.was_reset = true;
    pg->facts.is_minimal = pg->facts.was_primary = pg->facts.shut_down_cleanly = true;
}

TEST(test_a_replica_takes_over_from_a_primary_whose_wal_was_reset)
{
    for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
        running(3, mode, false);
        for (uint64_t id = 1; id <= 3; id++) {
            lab_power_off(lab, id);
        }
        reset_wal(1);
        for (uint64_t id = 1; id <= 3; id++) {
            lab_power_on(lab, id);
        }
        lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
        assert_int_not_equal(lab_primary(lab), 1);
        assert_int_equal(lab_cluster(lab)->epoch, 2);
        lab_until(lab, lab_all_is_well, 10 * TTL_MS);
        assert_int_equal(lab_node(lab, 1)->pg.rewind_count, 0);
    }
}

TEST(test_a_node_whose_wal_was_reset_serves_only_if_it_is_named)
{
    running(1, HA_SYNC_OFF, false);
    lab_power_off(lab, 1);
    reset_wal(1);
    lab_power_on(lab, 1);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
    assert_non_null(strstr(problem_of(1), "pg_resetwal"));
    name_in_a_failover(1);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
}

/* Somebody had emptied pg_wal, so the reset has moved the end back. */
TEST(test_no_replica_follows_a_primary_whose_wal_was_reset)
{
    struct lab_pg *primary;

    running(3, HA_SYNC_OFF, false);
    primary = &lab_node(lab, 1)->pg;
    lab_power_off(lab, 3);
    lab_power_off(lab, 1);
    lab_node(lab, 2)->settings.nofailover = true;
    lab_daemon_dies(lab, 2);
    primary->lsn -= 1000 + (UINT64_C(16) << 20);
    reset_wal(1);
    lab_power_on(lab, 1);
    lab_daemon_starts(lab, 2);
    lab_run(lab, 5 * TTL_MS);
    name_in_a_failover(1);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
    lab_run(lab, TTL_MS); /* It has written past the end of the third node. */
    lab_power_on(lab, 3);
    lab_until(lab, lab_all_is_well, 10 * TTL_MS);
    assert_int_equal(lab_node(lab, 3)->pg.clone_count, 2); /* The first one had made it. */
}

TEST(test_a_grantee_whose_wal_was_reset_refuses)
{
    running(3, HA_SYNC_OFF, false);
    lab_power_off(lab, 1);
    lab_until(lab, second_is_granted, 10 * TTL_MS);
    lab_power_off(lab, 2);
    reset_wal(2);
    lab_node(lab, 2)->pg.facts.record.follow_epoch = 0; /* As after a start in place. */
    lab_node(lab, 2)->pg.facts.record.marker_epoch = 0;
    lab_power_on(lab, 2);
    lab_run(lab, TTL_MS);
    assert_string_equal(lab_node(lab, 2)->ha->why_failed, "pg_resetwal was run here");
}

/* It has the id of the files that were granted, and as much WAL as the grant asks for. */
TEST(test_a_backup_in_the_place_of_the_grantee_is_not_promoted)
{
    running(3, HA_SYNC_QUORUM, true);
    lab_power_off(lab, 1);
    lab_until(lab, second_is_granted, 10 * TTL_MS);
    lab_power_off(lab, 2);
    lab_node(lab, 2)->pg.facts.is_backup = true;
    lab_power_on(lab, 2);
    lab_run(lab, TTL_MS);
    assert_int_equal(lab_node(lab, 2)->noted[HA_NOTE_REFUSES_GRANT], 1);
    assert_string_equal(lab_node(lab, 2)->ha->why_failed, "a backup was restored here");
}

/* It has lost WAL, and replay has still to show where its WAL ends. */
TEST(test_a_grantee_is_not_promoted_before_its_replay_has_reached_the_mark)
{
    for (uint64_t lost_bytes = 0; lost_bytes <= 1000; lost_bytes += 1000) {
        struct lab_pg *grantee;

        running(3, HA_SYNC_QUORUM, true);
        grantee = &lab_node(lab, 2)->pg;
        lab_power_off(lab, 1);
        lab_until(lab, second_is_granted, 10 * TTL_MS);
        grantee->hides_end = true;
        grantee->lsn += grantee->unreplayed_bytes = 500;
        lab_power_off(lab, 2);
        grantee->facts.received_lsn = 0;
        grantee->facts.high_water = (struct pg_high_water){
            .data_dir_id = grantee->facts.record.data_dir_id, .lsn = grantee->lsn + lost_bytes};
        lab_power_on(lab, 2);
        lab_run(lab, 2 * TTL_MS);
        assert_true(second_is_granted(lab) && grantee->facts.in_recovery);
        grantee->unreplayed_bytes = 0;
        lab_run(lab, 2 * TTL_MS);
        assert_int_equal(lab_primary(lab), lost_bytes == 0 ? 2 : 0);
    }
}

/* pg_waldump does not find the end of its damaged WAL. Its standbys lag, and do not show the loss.
 */
TEST(test_a_primary_whose_end_of_wal_is_not_known_does_not_start_in_place)
{
    for (uint64_t lost_bytes = 0; lost_bytes <= 1000; lost_bytes += 1000) {
        struct lab_pg *primary;

        running(3, HA_SYNC_QUORUM, false);
        primary = &lab_node(lab, 1)->pg;
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
        lab_run(lab, 10000);
        primary->facts.high_water = (struct pg_high_water){
            .data_dir_id = primary->facts.record.data_dir_id, .lsn = primary->lsn};
        primary->lsn -= lost_bytes;
        primary->hides_end = true;
        lab_postgres_dies(lab, 1);
        lab_run(lab, 3 * TTL_MS);
        assert_int_equal(lab_node(lab, 1)->noted[HA_NOTE_REFUSES_GRANT], 0); /* It may be slow. */
        lab_run(lab, 15 * TTL_MS);
        assert_int_equal(lab_primary(lab), lost_bytes == 0 ? 1 : 0);
    }
}

/* The standby that is missing may have more WAL. On another timeline this would show. */
TEST(test_a_primary_that_was_down_begins_a_timeline_if_a_node_is_missing)
{
    uint32_t timeline;

    running(3, HA_SYNC_OFF, false);
    timeline = lab_node(lab, 1)->pg.timeline;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_node(lab, 2)->pg.lsn -= 200; /* So that the primary is the best node. */
    lab_node(lab, 2)->pg.facts.wal_end.lsn = lab_node(lab, 2)->pg.lsn;
    lab_power_on(lab, 1);
    lab_power_on(lab, 2);
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    assert_true(lab_node(lab, 1)->pg.timeline > timeline);
}

static bool second_epoch_is_granted(const struct lab *any)
{
    return lab_cluster(any)->last.epoch == 2;
}

/* The primary comes back with less WAL than a standby that is still down (seed 665). */
TEST(test_old_wal_behind_a_promotion_is_not_of_its_epoch)
{
    struct pg_position end;

    running(3, HA_SYNC_OFF, false);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    end = lab_node(lab, 3)->pg.facts.wal_end;
    lab_node(lab, 1)->pg.facts.wal_end.lsn = lab_node(lab, 1)->pg.lsn = end.lsn - 100;
    lab_node(lab, 2)->pg.facts.wal_end.lsn = lab_node(lab, 2)->pg.lsn = end.lsn - 200;
    lab_power_on(lab, 1);
    lab_power_on(lab, 2);
    lab_until(lab, second_epoch_is_granted, 10 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->last.node, 1);
    assert_int_equal(cluster_marker_at(lab_cluster(lab), 1, NULL, end), 1);
}

/* Its WAL senders end some seconds before its postmaster. */
TEST(test_standbys_take_over_from_a_primary_whose_disk_has_failed)
{
    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 1)->pg.facts.disk_in_doubt = true;
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 10000);
    lab_power_off(lab, 1);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
}

TEST(test_a_candidate_that_does_not_take_its_rule_gives_way)
{
    for (int is_disk_full = 0; is_disk_full <= 1; is_disk_full++) {
        struct lab_pg *pg;

        running(3, HA_SYNC_QUORUM, false);
        pg = &lab_node(lab, 2)->pg;
        pg->ignores_sync = true;
        pg->facts.sync_failed = is_disk_full;
        text_copy_cut(pg->facts.progress, sizeof pg->facts.progress, "No space left on device");
        lab_switchover(lab, 1, 1, 2, 7);
        lab_run(lab, is_disk_full ? 2 * TTL_MS : 15000);
        assert_int_equal(lab_cluster(lab)->epoch, 3);
        assert_int_not_equal(lab_primary(lab), 0);
    }
}

TEST(test_people_read_why_a_standby_does_not_pledge)
{
    static struct ha_view view;

    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 2)->pg.fails_to_cut = true;
    lab_power_off(lab, 1);
    lab_run(lab, 3 * TTL_MS);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_string_equal(view.members[1].problem, "cannot determine where its WAL ends: it failed");
}

TEST(test_people_read_that_commits_wait_for_no_standby_in_spite_of_the_mode)
{
    static struct ha_view view;

    running(3, HA_SYNC_QUORUM, false);
    lab_node(lab, 1)->pg.facts.commits_alone = lab_node(lab, 1)->pg.facts.files_commit_alone = true;
    lab_run(lab, TTL_MS);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[0].problem, "does not wait for replicas"));
    lab_power_off(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_proof("with a lower synchronous_commit, commits may be lost; other commits of n1");
}

static void assert_primary_says(const char *words)
{
    static struct ha_view view;

    lab_run(lab, 3 * TTL_MS);
    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    if (words[0] == '\0') {
        assert_string_equal(view.members[0].problem, "");
    }
    assert_non_null(strstr(view.members[0].problem, words));
}

TEST(test_people_read_when_commits_are_less_safe_than_the_settings_say)
{
    running(3, HA_SYNC_OFF, false);
    lab->dynamic.sync_only_in_file = true;
    configure();
    assert_primary_says("bootstrap.dcs applies only to a new cluster");
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 100;
    lab->dynamic.sync_only_in_file = false;
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    lab->dynamic.sync_strict = true;
    configure();
    assert_primary_says("does not protect all commits yet");
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    assert_primary_says("");
    lab_node(lab, 1)->pg.facts.commits_alone = true;
    lab_node(lab, 1)->pg.facts.checkpoint_stuck = true; /* Any user can cause this. */
    assert_primary_says("a role, database or subscription lowers synchronous_commit");
    lab->dynamic.sync_node_count = 3;
    configure();
    assert_primary_says("only 2 of the 3 replicas");
    assert_primary_says("checkpoint");
    lab_node(lab, 1)->pg.facts.checkpoint_stuck = false;
    lab_node(lab, 1)->pg.facts.commits_alone = false;
    lab_node(lab, 2)->pg.gets_no_wal = lab_node(lab, 3)->pg.gets_no_wal = true;
    assert_primary_says("");
}

/* Somebody has copied the settings file of the synchronous standby. */
TEST(test_a_member_with_the_name_of_another_one_does_not_acknowledge_for_it)
{
    static struct ha_view view;
    struct lab_node *copy;

    running(3, HA_SYNC_ON, false);
    copy = lab_node(lab, 3);
    lab_daemon_dies(lab, 3);
    text_copy_cut(copy->settings.member.name, sizeof copy->settings.member.name, "n2");
    lab_daemon_starts(lab, 3);
    lab_run(lab, 2 * TTL_MS);
    assert_string_equal(copy->ha->done.followed.own_name, "n3");
    assert_string_equal(copy->ha->done.followed.slot, "n3");
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[2].problem, "use the same name as member \"n2\""));

    lab->leader = 3; /* It refuses itself, and goes on. */
    lab->term++;
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

TEST(test_nobody_waits_for_an_old_primary_whose_guard_does_not_come_up)
{
    static struct ha_view view;
    struct pg_facts *facts;

    running(3, HA_SYNC_QUORUM, false);
    facts = &lab_node(lab, 1)->pg.facts;
    lab_power_off(lab, 1);
    facts->run = PG_RUN_UNKNOWN;
    facts->guard_ok = facts->crashed = false;
    lab_daemon_starts(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_true(lab_primary(lab) > 1);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[0].problem, "its guard is not responding"));
}

TEST(test_a_primary_that_comes_back_with_a_slow_log_waits_for_no_lease)
{
    lab = lab_new(3);
    for (uint64_t id = 2; id <= 3; id++) {
        lab_daemon_dies(lab, id);
        lab_node(lab, id)->settings.nofailover = true;
        lab_daemon_starts(lab, id);
    }
    settle(HA_SYNC_ON, false);
    lab_power_off(lab, 1);
    lab_run(lab, 3 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    lab_power_on(lab, 1);
    lab_node(lab, 1)->syncs_no_log = true;
    lab_run(lab, TTL_MS * 6 / 10);
    lab_node(lab, 1)->syncs_no_log = false;
    lab_until(lab, lab_somebody_serves, TTL_MS / 4);
    assert_true(lab_cluster(lab)->last.fenced);
}

TEST(test_a_long_ttl_does_not_hide_a_lost_node_from_people)
{
    lab = lab_new(3);
    lab->dynamic.ttl_ms = 30000;
    settle(HA_SYNC_ON, false);
    lab_power_off(lab, 2);
    lab_run(lab, 3000);
    assert_string_equal(problem_of(2), "");
    lab_run(lab, 2500);
    assert_non_null(strstr(problem_of(2), "its daemon is not reachable"));
}

TEST(test_commits_wait_until_a_demotion_really_happens)
{
    running(3, HA_SYNC_ON, true);
    lab->outside.cut = lab->dynamic.standby_cluster = true;
    configure();
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    assert_names(1, "\"n2\"");
}

/* Somebody has tried a backup, and the copy has written its timeline 2 to our archive. */
TEST(test_a_replica_with_a_timeline_from_outside_does_not_take_over)
{
    static const struct {
        enum ha_sync_mode mode;
        uint32_t named_by;
    } cases[] = {
        {HA_SYNC_OFF, 0              },
        {HA_SYNC_ON,  0              },
        {HA_SYNC_ON,  LAB_CLUSTER + 2},
        {HA_SYNC_OFF, LAB_CLUSTER    }, /* A copy of whole machines. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct lab_pg *pg;

        running(3, cases[i].mode, false);
        pg = &lab_node(lab, 3)->pg;
        pg->clone_count = 0;
        lab_power_off(lab, 1);
        pg->named_by = cases[i].named_by;
        pg->facts.restores_wal = true;
        pg->timeline = 2;
        pg->lsn += 1000000;
        lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
        assert_int_equal(lab_primary(lab), 2);
        lab_until(lab, lab_all_is_well, 10 * TTL_MS);
        assert_int_equal(pg->clone_count, 1); /* Our own timeline has this number too. */
    }
}

static void get_a_timeline_before_its_grant(bool has_archive, uint32_t named_by)
{
    struct lab_pg *pg;

    running(3, HA_SYNC_OFF, false);
    pg = &lab_node(lab, 3)->pg;
    pg->clone_count = 0;
    lab_power_off(lab, 1);
    lab_run(lab, 3 * TTL_MS / 4);
    assert_true(lab_cluster(lab)->phase == CLUSTER_REVOKED && pg->facts.conninfo_set);
    pg->named_by = named_by;
    pg->facts.restores_wal = has_archive;
    pg->timeline = 2;
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_false(pg->facts.record.forked);
    assert_int_equal(pg->clone_count, 0);
}

/* Seed 7335194. */
TEST(test_a_timeline_that_a_stream_brings_before_its_grant_is_no_fork)
{
    get_a_timeline_before_its_grant(false, 0);
}

/* To a daemon that hears old words of the leader, the grant seems to come after its timeline (seeds
 * 8257719, 8453950 and 8504049). */
TEST(test_a_timeline_with_our_name_is_no_fork_if_its_grant_comes_late)
{
    get_a_timeline_before_its_grant(true, LAB_CLUSTER);
}

/* A hand-over needs no pledge, so restore_command works until the promotion. */
TEST(test_a_grantee_refuses_if_a_timeline_from_outside_comes_after_the_choice)
{
    running(3, HA_SYNC_OFF, false);
    lab_switchover(lab, 1, 1, 2, 7);
    lab_until(lab, second_epoch_is_granted, TTL_MS);
    for (uint64_t id = 2; id <= 3; id++) { /* And it does not vouch for the other replica. */
        struct lab_pg *pg = &lab_node(lab, id)->pg;

        pg->facts.restores_wal = true;
        pg->timeline = 7;
        pg->lsn += 1000000;
    }
    lab_until(lab, lab_somebody_serves, 10 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_cluster(lab)->epoch, 3);
    assert_int_equal(lab_node(lab, 2)->noted[HA_NOTE_REFUSES_GRANT], 1);
}

/* Seed 9549761: the grantee came back with a copy of the files of such a replica. */
TEST(test_a_grantee_that_never_began_vouches_for_no_timeline)
{
    struct ha *ha;

    running(3, HA_SYNC_OFF, false);
    ha = lab_node(lab, 3)->ha;
    ha->facts.position.timeline = 7;
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        struct ha_status *status = &ha->peers[i].status;

        status->position.timeline = 7;
        status->writable_epoch = status->marker_epoch = 0;
    }
    assert_false(
        datadir_has(ha, FLAW_FOREIGN_TIMELINE)); /* People may have recovered the primary. */
    ha->cluster.last.served = false;
    assert_true(datadir_has(ha, FLAW_FOREIGN_TIMELINE));
}

/* The replica judges its own timeline only while it has applied all of its log. */
TEST(test_the_leader_hands_over_to_no_replica_with_a_later_timeline)
{
    struct ha *ha;
    struct choose_input input;

    running(3, HA_SYNC_ON, false);
    ha = lab_node(lab, 1)->ha;
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        struct ha_status *status = &ha->peers[i].status;

        status->stopped =
            (struct ha_stopped){.epoch = 1, .end = status->position, .end_final = true};
        status->position.lsn += ha->peers[i].id == 1 ? 0 : 1000000;
        status->position.timeline += ha->peers[i].id == 2;
    }
    for (uint64_t id = 2; id <= 3; id++) {
        candidates_begin(ha, CHOOSE_STOPPED, &input);
        candidates_add(ha, &input, id);
        assert_int_equal(
            choose_judge(&input, &input.candidates[0]),
            id == 2 ? CHOOSE_OTHER_LINE : CHOOSE_ELIGIBLE);
    }
}

/* The other site has never answered, so it does not have these commits either. */
TEST(test_a_demotion_that_has_not_begun_does_not_replace_the_proof)
{
    running(3, HA_SYNC_ON, true);
    lab->outside.cut = lab->dynamic.standby_cluster = true;
    configure();
    lab_node(lab, 2)->ha->settings.nofailover = true;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, TTL_MS / 4);
    lab_power_off(lab, 1);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->last.epoch, 1);
    lab_power_on(lab, 1);
    lab_until(lab, second_epoch_is_granted, 10 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->last.node, 1);
}
