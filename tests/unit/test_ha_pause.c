/*
 * A paused cluster: no failover, and PostgreSQL belongs to its users. Then all is as before.
 */
#include "ha/ha.h"

#include <string.h>

#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/report/view.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS    2000
#define LONG_MS   (5 * TTL_MS)
#define PRIMARY   1
#define CANDIDATE 2
#define OTHER     3

static struct lab *lab;

static const struct command failover = {
    .kind = COMMAND_REQUEST_SET,
    .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = CANDIDATE}
};

static struct lab_pg *postgres(uint64_t id)
{
    return &lab_node(lab, id)->pg;
}

static void set_pause(bool pause)
{
    static uint64_t last_id = 100;
    const char *text = pause ? "{\"pause\":true}" : "{}";

    lab->dynamic.pause = pause;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = ++last_id,
            .config = text,
            .config_size = (uint32_t)strlen(text),
            .config_version = lab_cluster(lab)->config_version,
        });
}

static bool is_free(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].pg.is_free;
}

static bool is_over(const struct lab *any)
{
    return lab_cluster(any)->pause_index == 0 && !is_free(any);
}

static bool candidate_serves(const struct lab *any)
{
    return lab_primary(any) == CANDIDATE && lab_cluster(any)->phase == CLUSTER_SERVING;
}

static bool second_epoch_serves(const struct lab *any)
{
    return lab_cluster(any)->epoch == 2 && lab_somebody_serves(any);
}

static bool first_is_stopped(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].pg.facts.run == PG_RUN_STOPPED;
}

static bool says_primary(const struct lab *any)
{
    struct ha_health health;

    ha_health(any->nodes[PRIMARY - 1].ha, any->now_ms, &health);
    return health.primary;
}

static bool is_revoked(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_REVOKED;
}

static bool second_pause_is_decided(const struct lab *any)
{
    return lab_count(any, COMMAND_PAUSE) == 2;
}

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    assert_int_equal(lab_primary(lab), PRIMARY);
    set_pause(true);
    lab_until(lab, is_free, 1000);
}

AROUND_EACH_TEST(set_up, NULL);

TEST(test_a_primary_without_its_data_directory_keeps_the_pause)
{
    struct lab_pg *pg = postgres(PRIMARY);

    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, 100);
    pg->facts.data = PG_DATA_EMPTY;
    pg->facts.free_pause = 0;
    pg->is_free = false;
    pg->has_old_guard = true; /* A new guard without the record refuses in the same way. */
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    pg->facts.data = PG_DATA_VALID;
    pg->has_old_guard = false;
    lab_until(lab, is_free, 1000);
}

/* Seed 8442813. */
TEST(test_a_pause_that_comes_during_a_slow_stop_does_not_prolong_it)
{
    set_pause(false);
    lab_until(lab, is_over, 1000);
    lab->dynamic.primary_stop_timeout_ms = 3000;
    postgres(PRIMARY)->stop_ms = 60000;
    lab_switchover(lab, CANDIDATE, PRIMARY, CANDIDATE, 7);
    lab_run(lab, 500);
    assert_int_equal(postgres(PRIMARY)->action.kind, PG_ACTION_STOP);
    set_pause(true);
    lab_until(lab, second_pause_is_decided, 1000);
    lab_until(lab, second_epoch_serves, LONG_MS);
    assert_int_equal(postgres(PRIMARY)->facts.guard_fenced, 0);
}

/* The log comes piece by piece, and the pause is in a later one (seed 8493645). */
TEST(test_a_primary_with_an_emptied_store_does_not_say_that_it_has_ended)
{
    struct lab_node *node = lab_node(lab, PRIMARY);
    uint32_t pause_at = 0;

    while (lab->log[pause_at].command.kind != COMMAND_PAUSE) {
        pause_at++;
    }
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_daemon_dies(lab, PRIMARY);
    node->log_count = pause_at;
    node->unnamed = node->gets_no_log = true;
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, 500);
    assert_true(node->ha->cluster.phase == CLUSTER_SERVING && node->ha->cluster.pause_index == 0);
    assert_int_equal(node->ha->stopped.epoch, 0);
}

TEST(test_a_paused_primary_needs_no_majority)
{
    lab_node(lab, PRIMARY)->cut = true;
    lab_run(lab, LONG_MS);
    assert_true(says_primary(lab));
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    lab_node(lab, PRIMARY)->cut = false;
    lab_run(lab, 1000);
    set_pause(false);
    lab_until(lab, is_over, 1000);
    assert_int_equal(postgres(PRIMARY)->start_count, 1);
    assert_int_equal(postgres(PRIMARY)->armed_epoch, 1);
    lab_power_off(lab, PRIMARY); /* The usual life goes on. */
    lab_until(lab, lab_somebody_serves, LONG_MS);
}

/* Another node went on alone, and so there would be two primaries until a person comes by. */
TEST(test_a_paused_primary_ends_when_its_cluster_went_on_without_it)
{
    lab_node(lab, PRIMARY)->retired = true;
    lab_run(lab, 100);
    assert_false(says_primary(lab));
    lab_until(lab, first_is_stopped, 1000);
    lab_run(lab, 1000);
    assert_false(is_free(lab)); /* As long as it is, it keeps the addresses of the primary. */
}

TEST(test_it_also_ends_if_somebody_has_started_it)
{
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, 1000);
    lab_starts_by_hand(lab, PRIMARY);
    lab_node(lab, PRIMARY)->retired = true;
    lab_until(lab, first_is_stopped, 1000);
}

/* It writes other WAL where the replicas have some already. */
TEST(test_replicas_give_up_their_files_for_an_old_copy_of_the_primary)
{
    lab_run(lab, 1000);
    assert_false(postgres(CANDIDATE)->facts.record.forked);
    postgres(PRIMARY)->facts.old_copy_wall_ms = 1;
    lab_run(lab, 2000);
    assert_true(postgres(CANDIDATE)->facts.record.forked && postgres(OTHER)->facts.record.forked);
    assert_false(postgres(PRIMARY)->facts.record.forked);
}

static enum ha_member_state state_of(uint64_t id)
{
    static struct ha_view view;

    ha_view(lab_node(lab, OTHER)->ha, lab->now_ms, &view);
    return view.members[id - 1].status.state;
}

TEST(test_nobody_starts_what_users_have_stopped)
{
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_postgres_dies(lab, CANDIDATE);
    lab_run(lab, LONG_MS);
    assert_true(first_is_stopped(lab));
    assert_int_equal(postgres(CANDIDATE)->facts.run, PG_RUN_STOPPED);
    assert_int_equal(state_of(PRIMARY), HA_STATE_STOPPED);
    assert_int_equal(state_of(CANDIDATE), HA_STATE_STOPPED);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    lab_starts_by_hand(lab, PRIMARY);
    lab_until(lab, says_primary, 1000);
    set_pause(false);
    lab_until(lab, is_over, 1000);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

TEST(test_what_is_stopped_when_the_pause_ends_is_started)
{
    lab_postgres_dies(lab, PRIMARY);
    lab_run(lab, 1000);
    set_pause(false);
    lab_until(lab, lab_somebody_serves, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

TEST(test_an_operator_moves_a_paused_primary)
{
    lab_switchover(lab, PRIMARY, PRIMARY, CANDIDATE, 7);
    lab_until(lab, candidate_serves, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
    assert_int_not_equal(lab_cluster(lab)->pause_index, 0);
    lab_run(lab, 1000);
    assert_true(postgres(CANDIDATE)->is_free);
}

static void fail_over(void)
{
    lab_run(lab, LONG_MS);
    lab_ask(lab, lab->leader, &failover);
    lab_until(lab, candidate_serves, LONG_MS);
}

/* Its log says for a moment that the pause ends. */
TEST(test_a_replica_started_by_hand_goes_on_when_the_primary_is_restarted)
{
    uint64_t start_id;

    lab_restart_by_hand(lab, OTHER);
    lab_run(lab, 1000);
    start_id = postgres(OTHER)->facts.start_id;
    lab_node(lab, OTHER)->applies_slowly = true;
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 7);
    lab_run(lab, 2000);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
    assert_int_equal(postgres(OTHER)->facts.start_id, start_id);
}

TEST(test_only_an_operator_replaces_a_lost_primary)
{
    lab_power_off(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    fail_over();
}

/* The node that was asked is cut off, and reaches a leader only in the pause (seed 8985372). */
TEST(test_a_failover_from_before_a_pause_does_not_overrule_it)
{
    set_pause(false);
    lab_until(lab, is_over, 1000);
    lab_run(lab, 100);
    lab_node(lab, OTHER)->cut = true;
    lab_ask(lab, OTHER, &failover);
    set_pause(true);
    lab_until(lab, is_free, 1000);
    lab_daemon_dies(lab, PRIMARY);
    lab_node(lab, OTHER)->cut = false;
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    assert_int_equal(lab_reply(lab, OTHER, 7)->code, 412);
}

/* Whoever asked for it did not know of the pause, and has not looked whether the primary runs. */
TEST(test_a_failover_that_was_asked_for_before_a_pause_comes_first)
{
    set_pause(false);
    lab_until(lab, is_over, 1000);
    lab_run(lab, 1000);
    lab_ask(lab, lab->leader, &failover);
    set_pause(true);
    lab_until(lab, candidate_serves, LONG_MS);
    lab_run(lab, 1000);
    assert_true(postgres(CANDIDATE)->is_free);
    assert_int_equal(lab_count(lab, COMMAND_PAUSE), 2); /* Of epoch 1, and then of epoch 2. */
}

TEST(test_the_history_names_a_node_that_had_more_than_the_one_asked_for)
{
    postgres(CANDIDATE)->stalled = true;
    lab->write_bytes = 1000;
    lab_run(lab, 2000);
    lab_power_off(lab, PRIMARY);
    fail_over();
    assert_non_null(strstr(
        lab_newest(lab, COMMAND_GRANT)->command.reason,
        "named by an operator although \"n3\" has more WAL; "));
}

/* People have stopped it for their work on that machine. */
TEST(test_a_failover_does_not_start_the_stopped_primary_again)
{
    postgres(CANDIDATE)->gets_no_wal = postgres(OTHER)->gets_no_wal = true;
    lab->write_bytes = 1000;
    lab_run(lab, 2000);
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, 1000);
    lab_ask(lab, OTHER, &failover);
    lab_until(lab, second_epoch_serves, LONG_MS);
    assert_int_equal(lab_primary(lab), CANDIDATE);
}

TEST(test_a_named_node_fetches_the_last_wal_of_the_stopped_primary)
{
    postgres(CANDIDATE)->stalled = postgres(OTHER)->stalled = true;
    postgres(CANDIDATE)->fetches = true;
    lab->write_bytes = 1000;
    lab_run(lab, 2000);
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, 1000);
    lab_ask(lab, OTHER, &failover);
    lab_until(lab, candidate_serves, LONG_MS);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1); /* So it had all WAL. */
}

/* The operator has read the warning that another node has more WAL. */
TEST(test_a_second_failover_replaces_one_that_has_no_grant_yet)
{
    struct command second = failover;

    lab_power_off(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    postgres(CANDIDATE)->fails_to_cut = true;
    lab_ask(lab, OTHER, &failover);
    lab_run(lab, 1000);
    assert_true(is_revoked(lab));
    second.request.id = 8;
    second.request.to = OTHER;
    lab_ask(lab, OTHER, &second);
    lab_until(lab, second_epoch_serves, LONG_MS);
    lab_run(lab, 100);
    assert_string_equal(lab_reply(lab, OTHER, 7)->text, "replaced by another request");
    assert_int_equal(lab_reply(lab, OTHER, 8)->code, 200);
    assert_int_equal(lab_primary(lab), OTHER);
}

TEST(test_a_failover_replaces_a_switchover_whose_primary_is_lost)
{
    postgres(OTHER)->stalled = true; /* So the switchover waits. */
    lab->write_bytes = 1000000;
    lab_run(lab, 1000);
    lab_switchover(lab, OTHER, PRIMARY, OTHER, 8);
    lab_run(lab, 100);
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 2 * TTL_MS);
    lab_ask(lab, OTHER, &failover);
    lab_until(lab, candidate_serves, LONG_MS);
    assert_int_equal(lab_reply(lab, OTHER, 8)->code, 409);
}

/* The request waits for the named node to catch up. The primary may only be cut off, and write on.
 */
TEST(test_a_failover_from_a_healthy_primary_does_not_overrule_the_pause)
{
    postgres(CANDIDATE)->stalled = true;
    lab->write_bytes = 1000000;
    lab_run(lab, 1000);
    lab_ask(lab, OTHER, &failover);
    lab_run(lab, 2000);
    lab_daemon_dies(lab, PRIMARY);
    lab_run(lab, 2 * LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    assert_int_equal(lab_reply(lab, OTHER, 7)->code, 503);
}

/* The operator starts the node with all commits next, and does not expect this request any more. */
TEST(test_a_failover_does_not_wait_for_a_majority)
{
    lab_power_off(lab, PRIMARY);
    lab_power_off(lab, OTHER);
    lab_run(lab, LONG_MS);
    lab_ask(lab, CANDIDATE, &failover);
    lab_run(lab, 100);
    assert_non_null(lab_reply(lab, CANDIDATE, 7));
    assert_non_null(strstr(lab_reply(lab, CANDIDATE, 7)->text, "nothing was changed"));
}

TEST(test_a_failover_is_not_made_when_the_majority_is_back_much_later)
{
    postgres(CANDIDATE)->stalled = true;
    lab->write_bytes = 1000;
    lab_run(lab, 2000);
    lab_power_off(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    postgres(CANDIDATE)->fails_to_cut = true;
    lab_ask(lab, OTHER, &failover);
    lab_until(lab, is_revoked, LONG_MS);
    lab_power_off(lab, CANDIDATE);
    lab_run(lab, 30000);
    postgres(CANDIDATE)->fails_to_cut = false;
    lab_power_on(lab, CANDIDATE);
    lab_until(lab, second_epoch_serves, 2 * LONG_MS);
    assert_int_equal(lab_primary(lab), OTHER);
    assert_non_null(strstr(cluster_outcome(lab_cluster(lab), 7)->text, "retry"));
}

/* Its node has said that it is gone, and the leader may have handed over because of that. */
TEST(test_what_ended_before_a_pause_is_not_left_to_users)
{
    set_pause(false);
    lab_until(lab, is_over, 1000);
    lab_node(lab, CANDIDATE)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 1000;
    lab_run(lab, 200);
    lab_postgres_dies(lab, PRIMARY);
    set_pause(true);
    lab_until(lab, second_epoch_serves, LONG_MS);
}

TEST(test_a_daemon_that_is_stopped_leaves_postgresql_running)
{
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 7);
    lab_run(lab, 1000);
    assert_true(lab_node(lab, PRIMARY)->left);
    assert_false(first_is_stopped(lab));
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

static bool candidate_streams(const struct lab *any)
{
    return text_equal(any->nodes[CANDIDATE - 1].pg.facts.receiver_state, "streaming");
}

TEST(test_a_replica_streams_after_each_start)
{
    lab_local(lab, CANDIDATE, HA_LOCAL_RESTART, 7);
    lab_run(lab, 1000);
    assert_true(candidate_streams(lab));
    lab_local(lab, CANDIDATE, HA_LOCAL_REINIT, 8);
    lab_run(lab, 2000);
    assert_int_equal(postgres(CANDIDATE)->clone_count, 2);
    assert_true(candidate_streams(lab));
    lab_restart_by_hand(lab, CANDIDATE);
    lab_run(lab, 1000);
    assert_true(candidate_streams(lab));
    assert_true(postgres(CANDIDATE)->facts.foreign); /* Nobody has started it again. */
}

/* The files are closed to others until the daemon knows of the pause. */
TEST(test_a_primary_that_was_started_as_a_standby_comes_back)
{
    lab_restart_by_hand(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_true(postgres(PRIMARY)->facts.in_recovery); /* Whoever has started it wants it so. */
    set_pause(false);
    lab_until(lab, lab_somebody_serves, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

/* A restart would not end its recovery. */
TEST(test_a_primary_at_the_target_of_a_recovery_says_what_ends_it)
{
    static struct ha_view view;

    lab_restart_by_hand(lab, PRIMARY);
    postgres(PRIMARY)->facts.replay_paused = true;
    lab_run(lab, 2000);
    ha_view(lab_node(lab, OTHER)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[PRIMARY - 1].problem, "pg_wal_replay_resume()"));
}

TEST(test_nobody_is_told_to_promote_a_replica_at_its_recovery_target)
{
    static struct ha_view view;

    postgres(OTHER)->facts.replay_paused = true;
    lab_run(lab, 2000);
    ha_view(lab_node(lab, PRIMARY)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[OTHER - 1].problem, "would promote it"));
}

/* A WAL sender waits for ever for a standby that is ahead of it. Nobody can log in meanwhile. */
TEST(test_a_pause_ends_although_the_shutdown_of_such_a_standby_hangs)
{
    struct pg_facts *facts = &postgres(PRIMARY)->facts;

    lab_restart_by_hand(lab, PRIMARY);
    facts->sql_ok = false;
    facts->unfit = PG_UNFIT_SHUTTING;
    lab_run(lab, LONG_MS);
    assert_int_equal(facts->run, PG_RUN_UP);
    set_pause(false);
    lab_until(lab, is_over, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

TEST(test_it_is_restarted_as_a_primary_if_somebody_asks)
{
    lab_restart_by_hand(lab, PRIMARY);
    lab_run(lab, 1000);
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 7);
    lab_until(lab, says_primary, LONG_MS);
}

TEST(test_a_restart_starts_what_users_have_stopped)
{
    for (uint64_t id = CANDIDATE; id >= PRIMARY; id--) {
        lab_shut_down_by_hand(lab, id);
        lab_run(lab, 1000);
        lab_local(lab, id, HA_LOCAL_RESTART, 7);
        lab_run(lab, 3000);
        assert_int_equal(lab_reply(lab, id, 7)->code, 200);
        assert_true(lab_all_is_well(lab));
        assert_int_equal(lab_primary(lab), PRIMARY);
    }
    lab_until(lab, is_free, 1000);
}

TEST(test_what_was_scheduled_does_not_happen_in_a_pause)
{
    const uint64_t at_ms = lab->now_ms + 5000;
    const uint64_t start_id = postgres(OTHER)->facts.start_id;

    set_pause(false);
    lab_until(lab, is_over, 1000);
    lab_local_with(
        lab, OTHER,
        &(struct ha_local){.kind = HA_LOCAL_RESTART, .id = 7, .restart.at_wall_ms = at_ms});
    lab_ask(
        lab, PRIMARY,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {
                        .kind = CLUSTER_REQUEST_SWITCHOVER,
                        .id = 8,
                        .from = PRIMARY,
                        .scheduled_wall_ms = at_ms}
    });
    lab_run(lab, 1000);
    assert_int_equal(lab_reply(lab, OTHER, 7)->code, 202);
    set_pause(true);
    lab_run(lab, 10000);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    assert_int_equal(postgres(OTHER)->facts.start_id, start_id);
    assert_string_equal(
        cluster_outcome(lab_cluster(lab), 8)->text, "Switchover failed: the cluster is paused");
}

TEST(test_a_daemon_that_starts_in_a_pause_leaves_postgresql_alone)
{
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 1000);
    lab_power_on(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_true(is_free(lab));
    assert_true(first_is_stopped(lab));
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

TEST(test_a_daemon_that_starts_apart_leaves_postgresql_alone)
{
    lab_daemon_dies(lab, PRIMARY);
    lab_guard_dies(lab, PRIMARY);
    lab_node(lab, PRIMARY)->cut = true;
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_false(first_is_stopped(lab));
    lab_node(lab, PRIMARY)->cut = false;
    lab_until(lab, says_primary, 1000);
    assert_int_equal(postgres(PRIMARY)->start_count, 1);
}

/* People who type `resume` at that moment must not be told that there is no pause. */
TEST(test_a_daemon_that_has_not_applied_its_log_knows_of_the_pause)
{
    static struct ha_view view;
    struct ha_health health;

    lab_daemon_dies(lab, OTHER);
    lab_node(lab, OTHER)->cut = true;
    lab_daemon_starts(lab, OTHER);
    lab_run(lab, LONG_MS);
    ha_health(lab_node(lab, OTHER)->ha, lab->now_ms, &health);
    ha_view(lab_node(lab, OTHER)->ha, lab->now_ms, &view);
    assert_true(health.pause_wanted);
    assert_true(view.config_may_be_old);
    lab_node(lab, OTHER)->cut = false;
    lab_run(lab, 1000);
    ha_view(lab_node(lab, OTHER)->ha, lab->now_ms, &view);
    assert_false(view.config_may_be_old);
}

/* It has the server of an epoch whose grant it is still to read. */
TEST(test_a_daemon_that_applies_its_log_slowly_says_nothing_too_early)
{
    set_pause(false);
    lab_until(lab, is_over, LONG_MS);
    lab_node(lab, PRIMARY)->deaf = true;
    lab_until(lab, is_revoked, LONG_MS);
    lab_node(lab, PRIMARY)->deaf = false;
    lab_until(lab, second_epoch_serves, LONG_MS);
    assert_int_equal(lab_primary(lab), PRIMARY); /* It has the most WAL. */
    set_pause(true);
    lab_until(lab, second_pause_is_decided, 1000);
    lab_daemon_dies(lab, PRIMARY);
    lab_node(lab, PRIMARY)->applies_slowly = true;
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, 1000); /* The daemon checks each step of its own. */
    assert_true(says_primary(lab));
}

TEST(test_a_stopped_replica_is_started_when_it_is_built_anew)
{
    lab_shut_down_by_hand(lab, CANDIDATE);
    lab_run(lab, 1000);
    lab_local(lab, CANDIDATE, HA_LOCAL_REINIT, 7);
    lab_run(lab, 2000);
    assert_true(candidate_streams(lab));
}

TEST(test_a_daemon_that_starts_when_the_pause_ends)
{
    lab_daemon_dies(lab, PRIMARY);
    lab_guard_dies(lab, PRIMARY);
    set_pause(false);
    lab_run(lab, 1000);
    lab_daemon_starts(lab, PRIMARY);
    lab_until(lab, is_over, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

/* Its postmaster was killed together with the guard. */
TEST(test_what_is_left_of_a_killed_primary_does_not_hold_up_the_end)
{
    postgres(PRIMARY)->facts.run = PG_RUN_DYING;
    postgres(PRIMARY)->facts.sql_ok = false;
    lab_run(lab, 1000);
    set_pause(false);
    lab_until(lab, lab_somebody_serves, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

TEST(test_a_pause_without_its_primary_does_not_end_and_says_so)
{
    static struct ha_view view;

    lab_power_off(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    set_pause(false);
    lab_run(lab, 1000);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_true(text_starts_with(
        view.problem, "the pause cannot end, because the primary \"n1\" is not responding"));
    lab_power_on(lab, PRIMARY);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

/* The whole machine room loses its power in the pause, and the machine of the primary is lost. */
TEST(test_replicas_start_when_the_pause_is_to_end_without_its_primary)
{
    lab_power_off(lab, PRIMARY);
    lab_power_off(lab, CANDIDATE);
    lab_power_off(lab, OTHER);
    lab_power_on(lab, CANDIDATE);
    lab_power_on(lab, OTHER);
    lab_run(lab, LONG_MS);
    assert_int_equal(postgres(CANDIDATE)->facts.run, PG_RUN_STOPPED);
    set_pause(false);
    lab_run(lab, LONG_MS);
    assert_int_equal(postgres(CANDIDATE)->facts.run, PG_RUN_UP);
    fail_over();
    lab_until(lab, candidate_serves, LONG_MS);
}

TEST(test_people_read_why_a_pause_does_not_begin)
{
    static struct ha_view view;

    set_pause(false);
    lab_until(lab, is_over, 1000);
    postgres(PRIMARY)->fails_to_record = true;
    set_pause(true);
    lab_run(lab, LONG_MS);
    assert_true(says_primary(lab));
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_true(text_starts_with(view.members[PRIMARY - 1].problem, "the pause cannot begin"));
    postgres(PRIMARY)->fails_to_record = false;
    lab_until(lab, is_free, LONG_MS);
    lab_run(lab, 2000);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_string_equal(view.members[PRIMARY - 1].problem, "");
}

TEST(test_the_primary_is_left_to_users_again_if_a_switchover_fails)
{
    postgres(PRIMARY)->fails_to_prepare = true;
    lab_switchover(lab, PRIMARY, PRIMARY, CANDIDATE, 7);
    lab_until(lab, second_pause_is_decided, 3 * LONG_MS); /* It is tried for a while. */
    lab_until(lab, is_free, LONG_MS);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_count(lab, COMMAND_PAUSE), 2);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

TEST(test_people_read_why_a_pause_does_not_end_at_a_stopped_primary)
{
    static struct ha_view view;

    lab_shut_down_by_hand(lab, PRIMARY);
    postgres(PRIMARY)->port_is_taken = true;
    set_pause(false);
    lab_run(lab, LONG_MS);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_true(text_starts_with(view.members[PRIMARY - 1].problem, "the pause cannot end"));
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    postgres(PRIMARY)->port_is_taken = false;
    lab_until(lab, lab_all_is_well, 3 * LONG_MS);
}

TEST(test_people_read_that_the_guard_keeps_its_deadline_in_a_pause)
{
    static struct ha_view view;

    set_pause(false);
    lab_until(lab, is_over, 1000);
    postgres(PRIMARY)->has_old_guard = true;
    set_pause(true);
    lab_run(lab, LONG_MS);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_true(text_starts_with(view.members[PRIMARY - 1].problem, "the pause cannot begin"));
    assert_int_equal(lab_count(lab, COMMAND_PAUSE), 3); /* It is not tried for ever. */
}

/* By their positions the replicas have more than the primary. */
TEST(test_a_backup_that_was_restored_in_a_pause_is_what_all_go_on_with)
{
    const uint32_t timeline = 5;

    lab_shut_down_by_hand(lab, PRIMARY);
    postgres(PRIMARY)->timeline = timeline;
    postgres(PRIMARY)->history |= UINT64_C(1) << timeline;
    postgres(PRIMARY)->lsn /= 2;
    lab_starts_by_hand(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    set_pause(false);
    lab_until(lab, second_epoch_serves, LONG_MS);
    lab_run(lab, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(postgres(CANDIDATE)->timeline, postgres(PRIMARY)->timeline);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
}

TEST(test_a_primary_that_was_stopped_by_hand_can_be_replaced)
{
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    fail_over();
    lab_until(lab, candidate_serves, 2000);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
    assert_true(first_is_stopped(lab));
}

/* Its operator was wrong: it still runs. */
TEST(test_a_replaced_primary_does_not_write_on)
{
    lab_daemon_dies(lab, PRIMARY);
    lab_guard_dies(lab, PRIMARY);
    fail_over();
    assert_false(first_is_stopped(lab));
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    assert_true(postgres(PRIMARY)->facts.in_recovery || first_is_stopped(lab));
}

/* Its clients have all connections, so only its files say that it is a primary. */
TEST(test_it_does_not_write_on_if_the_daemon_cannot_log_in)
{
    lab_daemon_dies(lab, PRIMARY);
    lab_guard_dies(lab, PRIMARY);
    fail_over();
    lab_run(lab, TTL_MS);
    postgres(PRIMARY)->facts.sql_ok = false;
    postgres(PRIMARY)->facts.in_production = true;
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    assert_true(postgres(PRIMARY)->facts.in_recovery || first_is_stopped(lab));
}

TEST(test_a_replaced_primary_cannot_be_started_as_one)
{
    lab_postgres_dies(lab, PRIMARY);
    lab_run(lab, 1000);
    lab_node(lab, PRIMARY)->cut = true;
    fail_over();
    assert_true(postgres(PRIMARY)->is_free);
    lab_node(lab, PRIMARY)->cut = false;
    lab_run(lab, 1000);
    assert_false(postgres(PRIMARY)->is_free);
    assert_true(first_is_stopped(lab));
}

TEST(test_people_read_that_resume_discards_a_promotion_by_hand)
{
    static struct ha_view view;

    lab_shut_down_by_hand(lab, PRIMARY);
    postgres(OTHER)->timeline++;
    lab_shut_down_by_hand(lab, OTHER);
    lab_run(lab, 2000);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[OTHER - 1].problem, "resume --force` discards"));
    assert_non_null(strstr(view.members[PRIMARY - 1].problem, "directory of \"n3\""));
}

/* Somebody has recovered the primary by hand, and the replicas have followed. */
TEST(test_a_timeline_that_the_primary_began_in_a_pause_is_ours)
{
    for (uint64_t id = 1; id <= 3; id++) {
        postgres(id)->timeline = 5;
        postgres(id)->history |= 1U << 5;
        lab_run(lab, TTL_MS / 2);
    }
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, 7);
    lab_until(lab, candidate_serves, LONG_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
    assert_false(postgres(OTHER)->facts.record.forked);
}
