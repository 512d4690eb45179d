/*
 * A cluster without a quorum: who asks the members, who may begin an era, and who joins it (rules
 * 42 to 44).
 */
#include <string.h>

#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "tests/lib/ha_lab.h"

#define OLD       1
#define CANDIDATE 2
#define KEPT      3

static struct lab *lab;

static void start(uint32_t count, enum ha_sync_mode mode)
{
    lab = lab_new(count);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run_long(lab, 4000);
    assert_int_equal(lab_primary(lab), OLD);
}

/* The primary served alone, and now all are off. */
static void stop_one_by_one(uint32_t count)
{
    start(count, HA_SYNC_OFF);
    lab_stop(lab, count == 3 ? "23" : "2345");
    lab_stop(lab, "1");
}

static void start_replicas(uint32_t count, uint64_t span_ms)
{
    stop_one_by_one(count);
    for (uint64_t id = CANDIDATE; id <= count; id++) {
        lab_daemon_starts(lab, id);
    }
    lab_run(lab, span_ms);
}

static struct ha *ha_of(uint64_t id)
{
    return lab_node(lab, id)->ha;
}

static void empty_store(uint64_t id)
{
    lab_daemon_dies(lab, id);
    lab_node(lab, id)->lost_its_store = true;
}

static void assert_refuses(bool is_failover, const char *words)
{
    struct ha_era era;
    const char *why_not = ha_plan_era(ha_of(CANDIDATE), is_failover, &era);

    assert_non_null(why_not);
    assert_non_null(strstr(why_not, words));
    assert_int_equal(era.is_early, strstr(why_not, "try this again") != NULL);
}

/* --- Rule 42. --- */

TEST(test_the_only_voter_decides_nothing_until_a_member_answers)
{
    static struct ha_view view;
    uint32_t entries;

    stop_one_by_one(3);
    entries = lab->log_count;
    lab_daemon_starts(lab, OLD);
    lab_run_long(lab, 30000);
    assert_int_equal(lab->leader, OLD);
    assert_int_equal(lab->log_count, entries);
    assert_false(ha_is_alone(ha_of(OLD)));
    ha_view(ha_of(OLD), lab->now_ms, &view);
    assert_non_null(strstr(view.problem, "recover"));
    assert_non_null(strstr(view.problem, "\"n2\", \"n3\""));
    lab_switchover(lab, OLD, OLD, CANDIDATE, 7);
    lab_run(lab, 1000);
    assert_non_null(strstr(lab_reply(lab, OLD, 7)->text, "too few members are reachable"));

    lab_daemon_starts(lab, KEPT);
    lab_until(lab, lab_somebody_serves, 5000);
}

static bool is_granted(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_GRANTED;
}

/* It needs no new entry, so only its own vote in the round holds it back. */
TEST(test_the_only_voter_takes_no_lease_for_a_grant_from_before_its_boot)
{
    start(3, HA_SYNC_OFF);
    lab_stop(lab, "23");
    lab_postgres_dies(lab, OLD);
    lab_until(lab, is_granted, 10000);
    lab_power_off(lab, OLD);
    lab_power_on(lab, OLD);
    for (uint32_t i = 0; i < 1000; i++) {
        lab_step(lab);
        assert_int_equal(lab_node(lab, OLD)->lease_from_ms, 0);
    }
}

TEST(test_an_emptied_store_and_a_member_that_hears_no_leader_do_not_answer)
{
    for (uint32_t is_deaf = 0; is_deaf < 2; is_deaf++) {
        start_replicas(3, 1000);
        lab_daemon_dies(lab, CANDIDATE);
        lab_node(lab, KEPT)->lost_its_store = !is_deaf;
        lab_node(lab, KEPT)->deaf = is_deaf;
        lab->log_stalled = is_deaf;
        lab_daemon_starts(lab, OLD);
        lab_run(lab, 5000);
        assert_true(ha_must_ask_members(ha_of(OLD)));
    }
}

TEST(test_a_new_daemon_need_not_ask_if_the_last_one_has_just_served)
{
    start(3, HA_SYNC_OFF);
    lab_stop(lab, "23");
    lab_daemon_dies(lab, OLD); /* PostgreSQL stays writable. */
    lab_daemon_starts(lab, OLD);
    lab_run(lab, 10000);
    assert_int_equal(lab_primary(lab), OLD);

    lab_stop(lab, "1");
    lab_node(lab, OLD)->settings.was_alone = true;
    lab_daemon_starts(lab, OLD);
    lab_until(lab, lab_somebody_serves, 1500);
}

/* Two voters of five, who both have run all the time, and neither of which can be the primary. */
TEST(test_a_few_voters_take_in_no_emptied_store)
{
    start(5, HA_SYNC_OFF);
    for (uint64_t id = 1; id <= 5; id++) {
        lab_node(lab, id)->pg.facts.data = PG_DATA_EMPTY;
        lab_postgres_dies(lab, id);
    }
    lab_run_long(lab, 20000);
    for (uint64_t id = 3; id <= 5; id++) {
        lab_daemon_dies(lab, id);
        lab_node(lab, id)->is_learner = true;
    }
    lab_run_long(lab, 5000);
    lab->visitor = (struct ha_stranger){.id = 9, .empty = true};
    lab_run_long(lab, 20000);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_false(lab->visitor_joined);
    lab_power_on(lab, 3);
    lab_run_long(lab, 20000);
    assert_true(lab->visitor_joined);
}

/* While they had no leader, an operator may have begun an era on one of the other three. */
TEST(test_a_few_voters_ask_again_after_a_time_without_a_leader)
{
    start(5, HA_SYNC_OFF);
    for (uint64_t id = 3; id <= 5; id++) {
        lab_daemon_dies(lab, id);
        lab_node(lab, id)->is_learner = true;
    }
    lab_power_off(lab, OLD);
    lab_run(lab, 100);
    assert_false(ha_must_ask_members(ha_of(CANDIDATE)));
    lab_run_long(lab, 10000);
    assert_true(ha_must_ask_members(ha_of(CANDIDATE)));
}

/* --- Who may begin an era. --- */

TEST(test_a_failover_needs_a_majority_that_is_stuck_and_quiet)
{
    struct ha_era era;

    start(3, HA_SYNC_OFF);
    assert_refuses(true, "may still elect a leader");
    start_replicas(3, 2500);
    assert_refuses(true, "has just started");
    assert_refuses(false, "has just started");
    lab_run(lab, 1000);
    assert_null(ha_plan_era(ha_of(CANDIDATE), true, &era));
    assert_int_equal(era.kept_count, 2);

    ha_of(CANDIDATE)->settings.novote = true;
    assert_refuses(true, "novote");
    lab_daemon_dies(lab, KEPT);
    lab_step(lab);
    assert_refuses(true, "cannot reach a majority");
}

TEST(test_the_candidate_refuses_if_only_another_member_hears_the_primary)
{
    start(5, HA_SYNC_OFF);
    lab_stop(lab, "345");
    lab_node(lab, OLD)->parted = 1U << CANDIDATE | 1U << 4;
    lab_run(lab, 3000);
    lab_daemon_starts(lab, KEPT);
    lab_daemon_starts(lab, 4);
    lab_run(lab, 15000);
    assert_int_equal(lab_primary(lab), OLD);
    assert_refuses(false, "in contact with that primary or a Raft leader");
    assert_refuses(true, "in contact with that primary or a Raft leader");
}

TEST(test_an_election_gets_ten_seconds)
{
    start(3, HA_SYNC_OFF);
    lab_power_off(lab, OLD);
    lab->log_stalled = true;
    lab_run(lab, 9000);
    assert_false(era_needs_failover(ha_of(CANDIDATE)));
    lab_run(lab, 2000);
    assert_true(era_needs_failover(ha_of(CANDIDATE)));
}

static void describe_recovery(struct command *command)
{
    struct ha_era era;

    *command = (struct command){.kind = COMMAND_RECOVERED, .id = 7};
    assert_null(ha_plan_era(ha_of(CANDIDATE), false, &era));
    ha_describe_era(ha_of(CANDIDATE), &era, command);
}

TEST(test_a_recovery_keeps_those_that_it_hears_and_names_the_lost_ones)
{
    struct command command;

    start_replicas(5, 4000);
    lab_daemon_dies(lab, 4);
    lab_daemon_dies(lab, 5);
    describe_recovery(&command);
    assert_non_null(strstr(command.reason, "`recover` without n1, n4, n5"));
    assert_int_equal(command.request.to, CANDIDATE);

    lab_daemon_dies(lab, KEPT);
    describe_recovery(&command);
    assert_non_null(strstr(command.reason, "`recover` without n1, n3, n4, n5"));
    assert_int_equal(command.request.kind, CLUSTER_REQUEST_NONE);

    memset(ha_of(CANDIDATE)->cluster.members, 0, sizeof ha_of(CANDIDATE)->cluster.members);
    describe_recovery(&command);
    assert_non_null(strstr(command.reason, "ran `recover` without the others"));
}

/* --- No command discards what it can see. --- */

static struct ha_status *heard_of(uint64_t id)
{
    struct ha *ha = ha_of(CANDIDATE);
    uint32_t place = 0;

    while (ha->peers[place].id != id) {
        place++;
    }
    return &ha->peers[place].status;
}

static bool discards(bool is_failover)
{
    struct ha_era era;

    assert_null(ha_plan_era(ha_of(CANDIDATE), is_failover, &era));
    assert_true(!era.discards || strstr(era.why, "--discard-newer-data") != NULL);
    return era.discards;
}

static void assert_list_says(const char *words)
{
    static struct ha_view view;

    ha_view(ha_of(CANDIDATE), lab->now_ms, &view);
    if (strstr(view.problem, words) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", view.problem, words);
    }
}

TEST(test_a_later_epoch_needs_the_option_and_more_wal_of_a_replica_does_not)
{
    start_replicas(3, 4000);
    heard_of(KEPT)->position.lsn = heard_of(CANDIDATE)->position.lsn + 1;
    assert_false(discards(true) || discards(false));
    assert_list_says("`pgbatonctl failover --candidate n3`");

    heard_of(KEPT)->position.lsn -= 2;
    assert_list_says("`pgbatonctl failover --candidate n2`");
    heard_of(KEPT)->may_have_more = true;
    assert_list_says("but \"n3\" has not reported yet");
    heard_of(KEPT)->run = PG_RUN_STOPPED;
    assert_list_says("if you can, unless its log says");

    heard_of(KEPT)->marker_epoch++;
    assert_true(discards(true) && discards(false));
    assert_list_says("`pgbatonctl failover --candidate n3`");
    heard_of(KEPT)->novote = true;
    assert_list_says("`pgbatonctl recover` on \"n3\"");

    heard_of(KEPT)->marker_epoch = cluster_next_era(1, 0); /* Its own log has given that era up. */
    assert_false(discards(true));
}

TEST(test_more_wal_on_the_primary_that_wrote_it_needs_the_option)
{
    start_replicas(3, 4000);
    ha_of(CANDIDATE)->cluster.last.node = KEPT;
    heard_of(KEPT)->position.lsn = heard_of(CANDIDATE)->position.lsn;
    assert_false(discards(false));
    heard_of(KEPT)->position.lsn++;
    assert_true(discards(false));
}

TEST(test_list_names_the_newest_of_several_nodes_that_are_no_majority)
{
    start(5, HA_SYNC_OFF);
    lab_power_off(lab, OLD);
    lab_power_off(lab, 4);
    lab_power_off(lab, 5);
    lab_run(lab, 5000);
    heard_of(KEPT)->position.lsn = heard_of(CANDIDATE)->position.lsn + 1;
    assert_list_says("`pgbatonctl recover` on \"n3\"");
}

TEST(test_a_retired_node_ends_only_an_era_that_has_never_served_by_itself)
{
    struct ha_raft *raft;
    struct ha_era era;

    start_replicas(3, 4000);
    raft = &ha_of(CANDIDATE)->raft;
    raft->retired = true;
    assert_true(discards(false));

    strcpy(raft->successor, "n3:2222");
    assert_refuses(false, "runs at n3:2222");

    heard_of(KEPT)->era_unserved = true;
    heard_of(KEPT)->log_epoch = cluster_next_era(1, 7);
    assert_false(discards(false));
    assert_null(ha_plan_era(ha_of(CANDIDATE), false, &era));
    assert_int_equal(era.after_epoch, heard_of(KEPT)->log_epoch);
}

TEST(test_a_member_of_an_era_with_older_data_needs_the_option)
{
    struct ha *ha;

    start_replicas(3, 4000);
    ha = ha_of(CANDIDATE);
    ha->log.tail[ha->log.tail_count++] =
        (struct ha_tail_entry){.kind = COMMAND_SERVING, .epoch = cluster_next_era(1, 0)};
    assert_true(discards(false));
}

TEST(test_an_era_says_that_it_has_never_served_only_before_its_first_grant)
{
    start_replicas(3, 4000);
    assert_null(lab_fail_over_without_quorum(lab, CANDIDATE));
    lab_run(lab, 1000);
    assert_true(era_waits_unserved(ha_of(CANDIDATE)));
    empty_store(KEPT);
    lab_until(lab, lab_somebody_serves, 30000);
    ha_of(CANDIDATE)->alone.has_asked = false; /* As after a boot. */
    assert_true(ha_must_ask_members(ha_of(CANDIDATE)));
    assert_false(era_waits_unserved(ha_of(CANDIDATE)));
}

TEST(test_damaged_files_of_an_older_era_are_not_cloned_by_the_settings)
{
    struct ha *ha;

    start_replicas(3, 4000);
    ha = ha_of(CANDIDATE);
    ha->facts.lost = PG_LOST_FILES;
    ha->cluster.phase = CLUSTER_GRANTED;
    assert_true(ha->dynamic.clone_diverged && damage_is_found(ha));
    ha->cluster.last.epoch = cluster_next_era(1, 0);
    assert_false(damage_is_found(ha));
}

/* --- Rules 43 and 44. --- */

TEST(test_an_era_decides_nothing_until_a_majority_has_empty_stores)
{
    uint32_t entries;
    uint64_t emptied_ms;

    start_replicas(5, 4000);
    assert_null(lab_fail_over_without_quorum(lab, CANDIDATE));
    entries = lab->log_count;
    lab_run(lab, 5000);
    assert_true(lab_node(lab, KEPT)->starts_over && lab_node(lab, 4)->starts_over);
    empty_store(KEPT);
    lab_run_long(lab, 20000);
    assert_int_equal(lab->log_count, entries);

    empty_store(4);
    emptied_ms = lab->now_ms;
    lab_until(lab, lab_somebody_serves, 30000);
    assert_int_equal(lab_primary(lab), CANDIDATE);
    assert_true(lab_node(lab, CANDIDATE)->lease_from_ms >= emptied_ms + lab->dynamic.ttl_ms);
}

/* It may have answered the old primary, and its last daemon has left no word of that. */
TEST(test_a_member_that_has_started_since_keeps_its_store_until_the_era_serves)
{
    start_replicas(3, 4000);
    lab_node(lab, OLD)->cut = true;
    assert_null(lab_fail_over_without_quorum(lab, CANDIDATE));
    lab_daemon_dies(lab, KEPT);
    lab_daemon_starts(lab, KEPT);
    lab_run_long(lab, 30000);
    assert_false(lab_node(lab, KEPT)->starts_over);

    lab_node(lab, OLD)->lost_its_store = true;
    lab_until(lab, lab_somebody_serves, 30000);
    lab_run(lab, 2000);
    assert_true(lab_node(lab, KEPT)->starts_over);
}

/* The old primary boots, and reaches this member before the news of the era does. */
TEST(test_a_member_that_has_heard_the_old_primary_since_keeps_its_store)
{
    struct ha *kept;

    start_replicas(3, 4000);
    kept = ha_of(KEPT);
    assert_null(lab_fail_over_without_quorum(lab, CANDIDATE));
    kept->raft.leader_id = OLD;
    ha_step(
        kept, &(struct ha_event){.kind = HA_EVENT_TICK, .now_ms = lab->now_ms},
        &lab_node(lab, KEPT)->update);
    lab_run_long(lab, 30000);
    assert_false(lab_node(lab, KEPT)->starts_over);
}

/* By the rules in its log the candidate has every commit. The old primary may have had newer rules.
 */
TEST(test_the_first_grant_of_an_era_is_never_proven)
{
    const struct cluster_grant *grant;

    start(3, HA_SYNC_QUORUM);
    lab_power_off(lab, OLD);
    lab->log_stalled = true;
    lab_run(lab, 11000);
    assert_true(sync_may_be_proven(ha_of(CANDIDATE), cluster_newest_sync(lab_cluster(lab))));
    lab->log_stalled = false;
    assert_null(lab_fail_over_without_quorum(lab, CANDIDATE));
    lab_run(lab, 100);
    assert_false(sync_may_be_proven(ha_of(CANDIDATE), cluster_newest_sync(lab_cluster(lab))));
    empty_store(KEPT);
    lab_until(lab, lab_somebody_serves, 30000);
    grant = &lab_cluster(lab)->last;
    assert_false(grant->proven || grant->fenced);
    assert_non_null(strstr(grant->proof, "what only \"n1\" had is lost"));
}
