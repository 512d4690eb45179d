/*
 * Planned stops of a serving primary, for a switchover, a restart or because its daemon leaves:
 * what takes long is done while it serves, and the stop itself under its lease. The cluster around
 * it is that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS      2000
#define PRIMARY     1
#define CANDIDATE   3
#define SWITCHOVER  7
#define PATIENCE_MS 30000 /* With a fast stop, unless the settings say otherwise. */

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

AROUND_EACH_TEST(set_up, NULL);

static struct lab_pg *pg(void)
{
    return &lab_node(lab, PRIMARY)->pg;
}

static uint64_t epoch(void)
{
    return lab_cluster(lab)->epoch;
}

static bool is_prepared(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].pg.action.kind == PG_ACTION_PREPARE_STOP;
}

static bool is_stopped(const struct lab *any)
{
    const enum pg_action_kind kind = any->nodes[PRIMARY - 1].pg.action.kind;

    return kind == PG_ACTION_STOP || any->nodes[PRIMARY - 1].pg.facts.run == PG_RUN_STOPPED;
}

static bool another_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_primary(any) != PRIMARY;
}

static bool next_epoch_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_cluster(any)->epoch == 2;
}

static bool has_left(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].left;
}

/* The node answers /primary with 200 and is not asked to stop for so long. */
static void assert_serves_for(uint64_t span_ms)
{
    const uint64_t end_ms = lab->now_ms + span_ms;

    while (lab->now_ms < end_ms) {
        lab_step(lab);
        assert_int_equal(lab_primary(lab), PRIMARY);
        assert_false(is_stopped(lab));
    }
    assert_int_equal(epoch(), 1);
}

/* Nobody takes the lease of a stop that goes on for its loss, for so long. */
static void assert_stops_for(uint64_t span_ms)
{
    const uint64_t end_ms = lab->now_ms + span_ms;

    while (lab->now_ms < end_ms) {
        lab_step(lab);
        assert_int_equal(lab_primary(lab), 0);
        assert_int_equal(pg()->facts.run, PG_RUN_STOPPING);
        assert_true(pg()->deadline_ms > lab->now_ms);
    }
    assert_int_equal(epoch(), 1);
}

/* Nothing was revoked but before the first epoch, nobody fenced, and the change lost nothing. */
static void assert_was_planned(void)
{
    assert_int_equal(lab_count(lab, COMMAND_REVOKE), 1);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
    assert_int_equal(pg()->facts.guard_fenced, 0);
    assert_int_equal(lab_node(lab, PRIMARY)->noted[HA_NOTE_LEASE_LOST], 0);
}

static void withdraw(uint64_t id)
{
    struct command clear = {
        .kind = COMMAND_REQUEST_CLEAR,
        .id = id,
        .outcome = {.id = SWITCHOVER, .code = 503, .text = "taken back"},
    };

    clear.request = lab_cluster(lab)->request;
    clear.node = clear.request.id;
    lab_ask(lab, PRIMARY, &clear);
}

/* --- Before the stop. --- */

TEST(test_a_primary_serves_while_its_checkpoint_takes_a_minute)
{
    const struct cluster_outcome *outcome;
    uint64_t lsn;

    pg()->prepare_ms = 60000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lsn = pg()->lsn;
    assert_serves_for(59900);
    assert_true(pg()->lsn > lsn); /* Clients wrote on. */
    lab_until(lab, another_serves, 500);
    assert_int_equal(lab_primary(lab), CANDIDATE);
    assert_was_planned();
    assert_int_equal(lab_cluster(lab)->last.start.lsn, pg()->lsn);
    lab_run(lab, 100);
    outcome = cluster_outcome(lab_cluster(lab), SWITCHOVER);
    assert_non_null(outcome);
    assert_int_equal(outcome->code, 200);
    assert_int_equal(lab_node(lab, 2)->reply_count, 1); /* The caller has waited for it. */
    assert_int_equal(lab_node(lab, 2)->replies[0].code, 200);
}

TEST(test_a_checkpoint_that_hangs_holds_up_a_stop_for_five_minutes)
{
    pg()->prepare_ms = 100 * (uint64_t)HA_PREPARE_STOP_MS;
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    lab_until(lab, is_prepared, 100);
    assert_serves_for(299900);
    lab_until(lab, next_epoch_serves, 1000);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_was_planned();
}

TEST(test_a_switchover_that_is_withdrawn_stops_nothing)
{
    pg()->prepare_ms = 10000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_run(lab, 1000);
    withdraw(8);
    assert_serves_for(20000);
    /* What was written since is not in that checkpoint: the next wish has its own. */
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER + 2);
    lab_until(lab, is_prepared, 100);
    assert_serves_for(9900);
    lab_until(lab, another_serves, 500);
    assert_was_planned();
}

TEST(test_a_preparation_has_as_long_as_it_moves_on)
{
    pg()->prepare_ms = 100 * (uint64_t)HA_PREPARE_STOP_MS;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_run_long(lab, HA_PREPARE_STOP_MS - 10000);
    pg()->facts.progress_ms = lab->now_ms;
    assert_serves_for(20000);
}

TEST(test_a_withdrawn_switchover_ends_its_preparation)
{
    pg()->prepare_ms = 60000;
    text_copy_cut(pg()->facts.preparing, sizeof pg()->facts.preparing, "a checkpoint");
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    withdraw(8);
    assert_serves_for(500);
    assert_false(is_prepared(lab));
}

TEST(test_a_lost_candidate_ends_its_preparation)
{
    pg()->prepare_ms = 60000;
    text_copy_cut(pg()->facts.preparing, sizeof pg()->facts.preparing, "a checkpoint");
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_power_off(lab, CANDIDATE);
    assert_serves_for(2 * (uint64_t)TTL_MS);
    assert_false(is_prepared(lab));
}

TEST(test_the_node_that_was_prepared_takes_over)
{
    lab_node(lab, CANDIDATE)->settings.failover_priority = 5;
    lab_daemon_dies(lab, CANDIDATE);
    lab_daemon_starts(lab, CANDIDATE);
    lab_node(lab, CANDIDATE)->cut = true;
    lab_run(lab, 2 * TTL_MS);
    pg()->prepare_ms = 10000;
    lab_switchover(lab, 2, PRIMARY, 0, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    assert_int_equal(pg()->action.successor.node, 2);
    lab_node(lab, CANDIDATE)->cut = false; /* It would be the better one now, but it is cold. */
    lab_until(lab, another_serves, 11000);
    assert_int_equal(lab_primary(lab), 2);
}

TEST(test_no_failover_waits_for_a_cache)
{
    struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = SWITCHOVER, .to = CANDIDATE},
    };

    lab_ask(lab, 2, &failover);
    lab_until(lab, is_prepared, 100);
    assert_int_equal(pg()->action.successor.node, 0);
}

/* Its status still says that it streams: it is a second old. */
TEST(test_a_primary_stops_only_when_its_wal_gets_to_the_candidate)
{
    pg()->prepare_ms = 1000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_node(lab, CANDIDATE)->pg.reconnects = true; /* The checkpoint is under way. */
    assert_serves_for(5000);
    lab_node(lab, CANDIDATE)->pg.reconnects = false;
    lab_until(lab, another_serves, 1500);
    assert_int_equal(lab_primary(lab), CANDIDATE);
    assert_was_planned();
}

TEST(test_a_checkpoint_holds_up_no_failover)
{
    pg()->prepare_ms = 60000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_node(lab, PRIMARY)->cut = true;
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_equal(pg()->facts.guard_fenced, 1);
    lab_node(lab, PRIMARY)->cut = false;
    lab_until(lab, lab_all_is_well, 5000);
}

TEST(test_a_checkpoint_holds_up_nobody_when_postgresql_dies)
{
    pg()->prepare_ms = 60000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_postgres_dies(lab, PRIMARY);
    lab_until(lab, another_serves, 1000);
    lab_until(lab, lab_all_is_well, 2000);
}

/* It could reach nobody, and had its grant revoked; then it was heard again before its lease ended.
 */
TEST(test_a_primary_that_is_granted_again_takes_the_grant_at_once)
{
    const uint64_t start_id = pg()->facts.start_id;

    pg()->prepare_ms = 60000;
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    lab_until(lab, is_prepared, 100);
    lab_node(lab, PRIMARY)->deaf = true;
    while (lab_cluster(lab)->phase == CLUSTER_SERVING) {
        lab_step(lab);
    }
    lab_node(lab, PRIMARY)->deaf = false;
    lab_until(lab, next_epoch_serves, 1000);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(pg()->facts.guard_fenced, 0);
    assert_int_equal(pg()->facts.start_id, start_id);
    lab_until(lab, is_prepared, 100); /* The restart is still wanted. */
}

TEST(test_settings_are_read_after_the_checkpoint)
{
    pg()->prepare_ms = 10000;
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    lab_until(lab, is_prepared, 100);
    lab_local(lab, PRIMARY, HA_LOCAL_RELOAD, 10);
    lab_run(lab, 9000);
    assert_true(is_prepared(lab));
    lab_until(lab, next_epoch_serves, 2000);
}

TEST(test_a_primary_whose_daemon_leaves_has_its_checkpoint)
{
    pg()->prepare_ms = 60000;
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_until(lab, is_prepared, 100);
    assert_serves_for(59900);
    lab_until(lab, another_serves, 500);
    assert_was_planned();
    lab_until(lab, has_left, 1000);
}

static void begin_switchover(bool is_patient, uint64_t scheduled_ms)
{
    const struct command command = {
        .kind = COMMAND_REQUEST_SET,
        .is_patient = is_patient,
        .request =
            {.kind = CLUSTER_REQUEST_SWITCHOVER,
                      .id = SWITCHOVER,
                      .from = PRIMARY,
                      .scheduled_wall_ms = scheduled_ms},
    };

    pg()->prepare_ms = 60000;
    text_copy_cut(pg()->facts.preparing, sizeof pg()->facts.preparing, "a checkpoint");
    lab_ask(lab, 2, &command);
    lab_until(lab, is_prepared, 2000);
    lab_run(lab, 1000);
}

TEST(test_a_switchover_is_prepared_within_the_time_of_its_caller)
{
    const uint64_t asked_ms = lab->now_ms;

    begin_switchover(false, 0);
    assert_in_range(pg()->action.until_ms, asked_ms + 12000, asked_ms + 12100);
    set_up();
    begin_switchover(true, 0);
    assert_int_equal(pg()->action.until_ms, 0);
    set_up();
    begin_switchover(false, lab->now_ms + 1000);
    assert_int_equal(pg()->action.until_ms, 0);
}

TEST(test_a_daemon_that_leaves_shortens_the_preparation_of_a_switchover)
{
    uint64_t told_ms;

    for (int is_patient = 0; is_patient <= 1; is_patient++) {
        set_up();
        begin_switchover(is_patient != 0, 0);
        told_ms = lab->now_ms;
        lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
        lab_run(lab, 1000);
        assert_int_equal(pg()->action.until_ms, told_ms + 5000);
    }
}

TEST(test_a_second_signal_ends_the_preparation_unless_it_is_an_echo)
{
    pg()->prepare_ms = 60000;
    text_copy_cut(pg()->facts.preparing, sizeof pg()->facts.preparing, "a checkpoint");
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_run(lab, 1000);
    assert_true(is_prepared(lab) && !pg()->action.hurries);
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_run(lab, 100);
    assert_true(is_prepared(lab) && pg()->action.hurries);
}

/* --- The stop. --- */

TEST(test_a_stop_that_takes_long_keeps_its_lease)
{
    pg()->stop_ms = 25000; /* A far replica fetches WAL, say. */
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_stopped, 100);
    assert_stops_for(24900);
    lab_until(lab, another_serves, 500);
    assert_int_equal(lab_primary(lab), CANDIDATE);
    assert_was_planned();
    assert_true(pg()->facts.shut_down_cleanly);
}

TEST(test_a_stop_that_takes_too_long_is_made_an_immediate_one)
{
    static const struct {
        uint64_t setting_ms;
        uint64_t expected_ms;
    } cases[] = {
        {0,     PATIENCE_MS},
        {5000,  5000       },
        {60000, 60000      },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        set_up();
        lab->dynamic.primary_stop_timeout_ms = cases[i].setting_ms;
        lab_node(lab, PRIMARY)->ha->dynamic = lab->dynamic;
        lab->write_bytes = 0; /* What the candidate lacks it does not get any more. */
        pg()->stop_ms = 10 * PATIENCE_MS;
        lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
        lab_until(lab, is_stopped, 100);
        assert_stops_for(cases[i].expected_ms - 100);
        lab_until(lab, another_serves, 1000);
        assert_was_planned();
        assert_false(pg()->facts.shut_down_cleanly);
    }
}

/* Not even an immediate stop ends it: the guard does, when the rounds have ended. */
TEST(test_a_stop_that_never_ends_ends_with_the_lease)
{
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_prepared, 100);
    lab_run(lab, 20);
    pg()->stop_ms = 10 * PATIENCE_MS;
    lab_until(lab, is_stopped, 100);
    pg()->hangs = true;
    lab_until(lab, another_serves, PATIENCE_MS + 10000 + 2 * TTL_MS);
    assert_int_equal(pg()->facts.guard_fenced, 1);
}

/* Else a node that was not asked for may take over, and who asked be told that nobody could. */
TEST(test_the_request_stays_while_the_primary_stops)
{
    lab->dynamic.primary_stop_timeout_ms = 60000;
    lab_node(lab, PRIMARY)->ha->dynamic = lab->dynamic;
    pg()->stop_ms = 50000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_stopped, 100);
    assert_stops_for(49000);
    assert_int_equal(lab_cluster(lab)->request.id, SWITCHOVER);
}

/* A budget that is longer than the lease would end each lease as it begins. */
static struct pg_action wait_for_action(uint64_t id, enum pg_action_kind kind)
{
    const struct pg_action *action = &lab_node(lab, id)->pg.action;

    while (action->kind != kind) {
        lab_step(lab);
    }
    return *action;
}

TEST(test_a_new_primary_knows_how_far_subscribers_may_have_read)
{
    uint64_t told_lsn;

    lab->write_bytes = 100;
    lab_run(lab, 2000);
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    /* It has all that it sent. */
    assert_int_equal(wait_for_action(PRIMARY, PG_ACTION_START_PRIMARY).passed_lsn, 0);
    lab_run(lab, 2000);
    told_lsn = ha_known_status(lab_node(lab, CANDIDATE)->ha, PRIMARY)->position.lsn;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    assert_true(wait_for_action(CANDIDATE, PG_ACTION_PROMOTE).passed_lsn >= told_lsn);
}

TEST(test_a_successor_inherits_parameters)
{
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    assert_true(wait_for_action(CANDIDATE, PG_ACTION_PROMOTE).inherits);
}

TEST(test_nothing_is_inherited_from_a_primary_that_keeps_no_record)
{
    struct lab_node *candidate = lab_node(lab, CANDIDATE);

    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    while (candidate->pg.action.kind != PG_ACTION_PROMOTE) {
        for (size_t i = 0; i < ARRAY_SIZE(candidate->ha->peers); i++) {
            candidate->ha->peers[i].status.clients.records_parameters = false;
        }
        lab_step(lab);
    }
    assert_false(candidate->pg.action.inherits);
}

TEST(test_a_primary_serves_with_every_kill_budget)
{
    static const struct {
        uint64_t setting_ms;
        uint64_t expected_ms;
    } cases[] = {
        {0,     TTL_MS / 8},
        {10,    10        },
        {500,   TTL_MS / 4},
        {2000,  TTL_MS / 4},
        {60000, TTL_MS / 4},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        set_up();
        lab_node(lab, PRIMARY)->ha->settings.kill_budget_ms = cases[i].setting_ms;
        assert_serves_for(3 * TTL_MS);
        assert_int_equal(pg()->deadline_ms - pg()->fence_at_ms, cases[i].expected_ms);
    }
}

/* Seed 7523585. */
TEST(test_a_grantee_that_leaves_does_not_start_again_what_it_has_stopped)
{
    struct lab_node *candidate = lab_node(lab, CANDIDATE);
    const uint64_t starts = candidate->pg.start_count;

    candidate->pg.promote_ms = 100000;
    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_run(lab, TTL_MS);
    assert_int_equal(candidate->pg.action.kind, PG_ACTION_PROMOTE);
    lab_local(lab, CANDIDATE, HA_LOCAL_LEAVE, 0);
    lab_run(lab, PATIENCE_MS);
    assert_int_equal(candidate->pg.start_count, starts);
    assert_true(candidate->left && lab_somebody_serves(lab));
}

/* --- Before a grantee becomes writable. --- */

static bool next_epoch_is_granted(const struct lab *any)
{
    return lab_cluster(any)->last.epoch == 2;
}

/* Rule 14: it has lost power before SERVING was on its own disk. */
TEST(test_a_grantee_is_not_promoted_if_a_voter_says_that_its_epoch_has_served)
{
    struct lab_node *grantee = lab_node(lab, CANDIDATE);
    const struct ha_message answer = {
        .kind = HA_MESSAGE_ANSWER, .from = 2, .round.epoch = 2, .served = true};

    lab_switchover(lab, 2, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, next_epoch_is_granted, TTL_MS);
    rounds_answer(grantee->ha, &answer);
    lab_run(lab, TTL_MS / 2);
    assert_true(grantee_has_lease(grantee->ha));
    assert_true(grantee->pg.facts.in_recovery);
}

/* Rule 16: with failsafe_mode the lease of the old primary may run on its answer. */
TEST(test_a_grantee_takes_no_lease_before_its_own_wait_is_over)
{
    struct lab_node *grantee;

    lab = lab_new(5); /* The others are a majority without it. */
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    lab_power_off(lab, PRIMARY);
    lab_until(lab, next_epoch_is_granted, 2 * TTL_MS);
    grantee = lab_node(lab, lab_cluster(lab)->last.node);
    lab_daemon_dies(lab, grantee->id); /* Now it does not know what it has answered. */
    lab_daemon_starts(lab, grantee->id);
    lab_run(lab, TTL_MS / 2);
    assert_false(grantee_has_lease(grantee->ha));
    lab_until(lab, lab_somebody_serves, 2 * TTL_MS);
}
