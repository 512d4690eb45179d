/*
 * What a cluster does, from outside. tests/lib/ha_lab.h has the toys it does it with; that no two
 * nodes are ever writable, and none without a guard, is checked there after every step.
 */
#include "tests/lib/ha_lab.h"

#include <stddef.h>
#include <string.h>

#include "base/text.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "tests/lib/found.h"

#define TTL_MS 2000

static struct lab *lab;

static void settle(void)
{
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_true(lab_all_is_well(lab));
}

static void running(uint32_t nodes)
{
    lab = lab_new(nodes);
    settle();
}

static uint64_t epoch(void)
{
    return lab_cluster(lab)->epoch;
}

/* A replica that got some of that grant's WAL would else seem to lack nothing. */
TEST(test_a_grant_that_went_on_in_place_hides_no_lag)
{
    struct choose_input input;
    struct cluster *cluster;
    struct command again;
    struct ha *ha;

    running(3);
    ha = lab_node(lab, lab->leader)->ha;
    cluster = &ha->cluster;
    again = (struct command){
        .kind = COMMAND_GRANT,
        .epoch = 2,
        .node = cluster->last.node,
        .data_dir_id = cluster->last.data_dir_id,
        .parent = 1,
        .position = cluster->last.served_at,
    };
    again.position.lsn = candidates_last_lsn(ha) - 1;
    assert_true(
        cluster_apply(cluster, &(struct command){.kind = COMMAND_REVOKE, .epoch = 2}, 1, 1));
    assert_true(cluster_apply(cluster, &again, 1, 2));
    candidates_begin(ha, CHOOSE_REVOKED, &input);
    assert_int_equal(input.last_marker, 2);
}

static uint32_t membership_changes(void)
{
    return lab_node(lab, lab->leader)->noted[HA_NOTE_MEMBER_CHANGE];
}

static bool another_serves(const struct lab *any)
{
    const struct cluster *cluster = lab_cluster(any);

    return cluster->epoch >= 2 && cluster->phase == CLUSTER_SERVING &&
           lab_primary(any) == cluster->last.node;
}

/* In the log, whatever its primary knows. */
static bool second_epoch_serves(const struct lab *any)
{
    return lab_cluster(any)->epoch == 2 && lab_cluster(any)->phase == CLUSTER_SERVING;
}

static bool third_epoch_serves(const struct lab *any)
{
    return another_serves(any) && lab_cluster(any)->epoch == 3;
}

static bool first_server_stops(const struct lab *any)
{
    return any->nodes[0].pg.action.kind == PG_ACTION_STOP;
}

static bool first_server_is_stopped(const struct lab *any)
{
    return any->nodes[0].pg.facts.run == PG_RUN_STOPPED;
}

static bool a_standby_is_being_cut(const struct lab *any)
{
    return any->nodes[1].pg.action.kind == PG_ACTION_CUT ||
           any->nodes[2].pg.action.kind == PG_ACTION_CUT;
}

static bool second_grant_is_decided(const struct lab *any)
{
    return lab_count(any, COMMAND_GRANT) == 2;
}

static bool second_node_has_failed(const struct lab *any)
{
    return any->nodes[1].noted[HA_NOTE_ACTION_FAILED] > 0;
}

static bool is_handed_over(const struct lab *any)
{
    return lab_count(any, COMMAND_HANDOVER) == 1;
}

static void assert_reply(uint64_t at, uint64_t id, uint32_t code)
{
    const struct ha_reply *reply = lab_reply(lab, at, id);

    assert_non_null(reply);
    if (reply->code != code) {
        fail_msg("answered %u: %s", reply->code, reply->text);
    }
}

/* --- Beginnings. --- */

TEST(test_exactly_one_node_initialises_the_cluster)
{
    running(3);
    assert_int_equal(lab_count(lab, COMMAND_INIT), 1);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
    assert_int_equal(lab_cluster(lab)->last.node, lab_cluster(lab)->init_node);
    assert_int_equal(epoch(), 1);
}

static bool somebody_initialises(const struct lab *any)
{
    for (uint32_t i = 0; i < any->node_count; i++) {
        if (any->nodes[i].pg.action.kind == PG_ACTION_INITDB) {
            return true;
        }
    }
    return false;
}

static bool says_that_initdb_failed(const struct lab *any)
{
    const struct lab_node *leader = &any->nodes[any->leader - 1];

    return any->leader != 0 &&
           strstr(leader->ha->leader.no_grant_reason, "tried and failed, and retries") != NULL;
}

/* In the middle of its initdb; returns who it was. */
static uint64_t cut_initdb_off(void)
{
    uint64_t id;

    lab_until(lab, somebody_initialises, 10000);
    id = lab_newest(lab, COMMAND_INIT)->command.node;
    lab_power_off(lab, id);
    assert_int_equal(lab_node(lab, id)->pg.facts.data, PG_DATA_PARTIAL);
    return id;
}

TEST(test_an_initdb_that_was_cut_off_is_made_again)
{
    uint64_t id;

    lab = lab_new(3);
    id = cut_initdb_off();
    lab_run(lab, 1000);
    lab_power_on(lab, id);
    settle();
    assert_int_equal(lab_primary(lab), id);
    assert_int_equal(lab_count(lab, COMMAND_INIT), 1);
    lab = lab_new(1);
    lab_power_on(lab, cut_initdb_off());
    settle();
}

/* The operator has done what the message said. */
TEST(test_an_initdb_that_failed_is_tried_again)
{
    for (uint32_t count = 1; count <= 3; count++) {
        lab = lab_new(count);
        for (uint64_t id = 1; id <= count; id++) {
            lab_node(lab, id)->pg.fails_to_initialise = true;
        }
        lab_run(lab, 60000);
        assert_false(lab_somebody_serves(lab));
        lab_until(lab, says_that_initdb_failed, 15000);
        lab_node(lab, count)->pg.fails_to_initialise = false;
        lab_until(lab, lab_somebody_serves, 60000);
    }
}

TEST(test_if_no_node_can_make_the_cluster_each_one_says_why)
{
    lab = lab_new(3);
    lab_node(lab, 1)->settings.can_bootstrap = false;
    lab_node(lab, 2)->settings.nofailover = true;
    for (uint64_t id = 1; id <= 2; id++) {
        lab_daemon_dies(lab, id);
        lab_daemon_starts(lab, id);
    }
    lab_node(lab, 3)->pg.facts.data = PG_DATA_BROKEN;
    lab_run(lab, 10000);
    assert_string_equal(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
        "start a node that has an empty data directory and a bootstrap section in its settings: "
        "\"n1\" has no bootstrap section in its settings; \"n2\" is tagged nofailover; \"n3\" has "
        "a "
        "data directory that is not empty");
}

TEST(test_who_was_to_initialise_and_comes_too_late_follows)
{
    lab = lab_new(3);
    assert_int_equal(cut_initdb_off(), 1);
    lab_run(lab, 5000);
    assert_string_equal(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
        "start \"n1\", which was chosen to initialize the cluster, or wait a minute for another "
        "node");
    lab_run(lab, 70000);
    assert_int_not_equal(lab_newest(lab, COMMAND_INIT)->command.node, 1);
    assert_true(lab_somebody_serves(lab));
    lab_node(lab, 1)->gets_no_log = true; /* It hears of all that later. */
    lab_power_on(lab, 1);
    lab_run(lab, 1000);
    assert_int_equal(lab_node(lab, 1)->pg.facts.data, PG_DATA_PARTIAL);
    lab_node(lab, 1)->gets_no_log = false;
    settle();
    assert_int_not_equal(lab_primary(lab), 1);
}

TEST(test_a_node_alone_is_a_cluster)
{
    running(1);
    lab_postgres_dies(lab, 1);
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 1);
}

TEST(test_clusters_of_two_and_of_five_form)
{
    running(2);
    running(5);
}

TEST(test_in_peace_nothing_is_written_to_the_log)
{
    uint32_t entries;

    running(3);
    entries = lab->log_count;
    lab_run(lab, 60000);
    assert_int_equal(lab->log_count, entries);
}

/* Settings that are given anew with the same values, and other bytes behind the end of a text. */
static uint32_t count_statuses(struct ha_settings *settings, uint32_t steps, bool new_tags)
{
    uint8_t *padding = (uint8_t *)&settings->member.name[sizeof settings->member.name - 2];
    struct lab_node *node = lab_node(lab, 2);
    uint32_t count = 0;

    for (uint32_t i = 0; i < steps; i++) {
        const struct ha_event event = {
            .kind = HA_EVENT_SETTINGS, .now_ms = lab->now_ms += 1, .settings = settings};

        node->ha->rounds.seen_ms = lab->now_ms; /* A node that misses rounds sends more. */
        *padding ^= 0xff;
        settings->tags[0] = new_tags && i == steps - 1 ? 'x' : settings->tags[0];
        ha_step(node->ha, &event, &node->update);
        for (uint32_t j = 0; j < node->update.message_count; j++) {
            count += node->update.messages[j].kind == HA_MESSAGE_STATUS ? 1 : 0;
        }
    }
    return count;
}

TEST(test_a_status_is_sent_at_once_when_something_changes_and_only_then)
{
    struct ha_settings settings;

    running(3);
    settings = lab_node(lab, 2)->settings;
    assert_in_range(count_statuses(&settings, 100, false), 0, 1);
    while (count_statuses(&settings, 1, false) == 0) { /* Now the next regular one is far. */
    }
    assert_int_equal(count_statuses(&settings, 20, true), 1);
}

TEST(test_news_that_comes_just_after_a_status_leaves_a_moment_later)
{
    struct ha_settings settings;

    running(3);
    settings = lab_node(lab, 2)->settings;
    while (count_statuses(&settings, 1, false) == 0) {
    }
    assert_int_equal(count_statuses(&settings, 1, true), 0);
    assert_in_range(lab_node(lab, 2)->update.wake_ms, lab->now_ms + 1, lab->now_ms + 5);
}

/* The daemon's newest status on its way to another node, with all messages of a step. */
static struct ha_message catch_status(uint64_t from, uint64_t to)
{
    for (uint32_t steps = 0; steps < 200; steps++) {
        for (uint32_t i = 0; i < lab->message_count; i++) {
            const struct ha_message *message = &lab->messages[i];

            if (message->kind == HA_MESSAGE_STATUS && message->from == from && message->to == to) {
                return *message;
            }
        }
        lab_step(lab);
    }
    fail_msg("n%llu says nothing", (unsigned long long)from);
    return (struct ha_message){.kind = HA_MESSAGE_NONE};
}

static uint64_t start_known_after(const struct ha_message *message)
{
    struct lab_node *node = lab_node(lab, message->to);

    ha_step(
        node->ha,
        &(struct ha_event){
            .kind = HA_EVENT_MESSAGE, .now_ms = lab->now_ms += 1, .message = message},
        &node->update);
    return ha_known_status(node->ha, message->from)->start_id;
}

TEST(test_a_late_status_of_an_earlier_start_is_not_believed)
{
    struct ha_message early;
    struct ha_message late;

    running(3);
    early = catch_status(2, 1);
    lab_run(lab, 200);
    lab_daemon_dies(lab, 2);
    lab_node(lab, 2)->settings.start_wall_ms = lab->now_ms;
    lab_daemon_starts(lab, 2);
    late = catch_status(2, 1);
    assert_int_not_equal(early.status.start_id, late.status.start_id);
    assert_int_equal(start_known_after(&late), late.status.start_id);
    early.status.number += 1000;
    assert_int_equal(start_known_after(&early), late.status.start_id);
}

TEST(test_a_daemon_whose_clock_was_set_back_is_heard_when_its_last_start_is_silent)
{
    struct ha_message message;

    running(3);
    lab_daemon_dies(lab, 2);
    lab_node(lab, 2)->settings.start_wall_ms = lab->now_ms;
    lab_daemon_starts(lab, 2);
    lab_run(lab, 1000);
    lab_daemon_dies(lab, 2);
    lab_node(lab, 2)->settings.start_wall_ms = 1000;
    lab_daemon_starts(lab, 2);
    lab_run(lab, TTL_MS / 2 + 500);
    message = catch_status(2, 1);
    assert_int_equal(message.status.start_wall_ms, 1000);
    assert_int_equal(start_known_after(&message), message.status.start_id);
    lab_until(lab, lab_all_is_well, 1000);
}

TEST(test_data_of_another_cluster_is_left_alone)
{
    static struct ha_view view;
    struct lab_pg *pg;

    lab = lab_new(3);
    pg = &lab_node(lab, 3)->pg;
    lab_daemon_dies(lab, 3);
    lab_until(lab, lab_all_is_well, 10000);
    pg->facts.data = PG_DATA_VALID;
    pg->facts.system_identifier = 42;
    lab_daemon_starts(lab, 3);
    lab_run(lab, 1000);
    assert_false(lab_node(lab, 3)->fatal); /* Its connections may still be coming up. */
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[2].problem, "belongs to another cluster"));
    lab_run(lab, 2000);
    assert_true(lab_node(lab, 3)->fatal);
    assert_int_equal(lab_node(lab, 3)->noted[HA_NOTE_WRONG_SYSTEM], 1);
    assert_int_equal(lab_node(lab, 3)->noted[HA_NOTE_ACTION], 0);
    lab_daemon_dies(lab, 3);
    lab_run(lab, 5000);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[2].problem, "belongs to another cluster"));
}

TEST(test_a_primary_with_data_of_another_cluster_ends_at_once)
{
    uint64_t primary;

    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    primary = lab_primary(lab);
    lab_power_off(lab, primary);
    lab_node(lab, primary)->pg.facts.system_identifier = 42;
    lab_power_on(lab, primary);
    lab_run(lab, 500);
    assert_true(lab_node(lab, primary)->fatal);
}

/* A server that was there before its daemon. What it is nobody told yet. */
static struct lab_pg *server_from_before(uint64_t id, uint64_t upstream)
{
    struct lab_pg *pg = &lab_node(lab, id)->pg;

    pg->facts.data = PG_DATA_VALID;
    pg->facts.system_identifier = 4711;
    pg->facts.record.data_dir_id = id;
    pg->facts.run = PG_RUN_UP;
    pg->facts.in_recovery = true;
    pg->facts.sql_ok = true;
    pg->facts.conninfo_set = upstream != 0;
    pg->upstream = upstream;
    pg->lsn = 100;
    pg->timeline = 1;
    return pg;
}

TEST(test_nobody_is_granted_while_a_primary_without_a_daemon_is_streamed_from)
{
    lab = lab_new(3);
    (void)server_from_before(1, 3);
    (void)server_from_before(2, 3);
    (void)server_from_before(3, 0);
    lab_daemon_dies(lab, 3);
    lab_run(lab, 20000);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_NONE);
    assert_true(lab_node(lab, 1)->pg.facts.conninfo_set);
    assert_int_equal(
        lab_node(lab, 1)->noted[HA_NOTE_NO_CANDIDATE] +
            lab_node(lab, 2)->noted[HA_NOTE_NO_CANDIDATE],
        1);
    lab_node(lab, 3)->lost_its_store = true; /* It comes as a stranger, and is let in. */
    lab_run(lab, TTL_MS);
    assert_true(membership_changes() > 0);
    lab_postgres_dies(lab, 3);
    lab_run(lab, 5000);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 0); /* It may have WAL that nobody else has. */
    lab_daemon_starts(lab, 3);
    lab_until(lab, lab_somebody_serves, 5000);
}

TEST(test_nobody_is_granted_before_each_server_has_told_what_it_is)
{
    struct lab_pg *silent;

    lab = lab_new(3);
    (void)server_from_before(1, 0);
    (void)server_from_before(2, 0);
    silent = server_from_before(3, 0);
    silent->facts.run = PG_RUN_STARTING;
    silent->facts.in_recovery = silent->facts.sql_ok = false;
    lab_run(lab, 20000);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_NONE);
    silent->facts.run = PG_RUN_UP;
    silent->facts.in_recovery = silent->facts.sql_ok = true;
    lab_until(lab, lab_somebody_serves, 5000);
}

/* Its postmaster was killed, and its backends do not notice. */
TEST(test_what_is_left_of_a_server_does_not_hold_up_the_first_epoch)
{
    struct lab_pg *dying;

    lab = lab_new(3);
    dying = server_from_before(3, 0);
    dying->facts.run = PG_RUN_DYING;
    dying->facts.in_recovery = dying->facts.sql_ok = false;
    lab_until(lab, lab_somebody_serves, 20000);
}

TEST(test_a_primary_that_is_taken_over_is_never_called_a_replica)
{
    struct lab_node *node;
    struct pg_facts facts;
    struct ha_event event = {.kind = HA_EVENT_FACTS, .facts = &facts};

    running(1);
    node = lab_node(lab, 1);
    node->ha->callbacks.start_id = 0; /* Nobody heard of this server yet. */
    facts = node->pg.facts;
    facts.writable_start = false;
    event.now_ms = lab->now_ms += 1;
    ha_step(node->ha, &event, &node->update);
    assert_int_equal(node->update.callback, PG_CALLBACK_NONE);
    facts.writable_start = true;
    node->ha->action.kind = PG_ACTION_PROMOTE;
    event.now_ms = lab->now_ms += 1;
    ha_step(node->ha, &event, &node->update);
    assert_int_equal(node->update.callback, PG_CALLBACK_NONE);
    node->ha->action.kind = PG_ACTION_NONE;
    event.now_ms = lab->now_ms += 1;
    ha_step(node->ha, &event, &node->update);
    assert_int_equal(node->update.callback, PG_CALLBACK_START);
    assert_string_equal(node->update.callback_role, "primary");
}

/* --- The primary's node is gone. --- */

TEST(test_when_the_primarys_node_is_gone_nobody_is_granted_before_the_wait)
{
    uint64_t old_deadline_ms;
    uint64_t gone_ms;

    running(3);
    old_deadline_ms = lab_node(lab, 1)->pg.deadline_ms;
    gone_ms = lab->now_ms;
    lab_power_off(lab, 1);
    /* Till then they could still have got what it had written. */
    lab_until(lab, a_standby_is_being_cut, 2 * TTL_MS);
    assert_true(lab->now_ms >= old_deadline_ms);
    assert_true(rounds_wait_left(lab_node(lab, 2)->ha) >= 20); /* The pledge uses this time. */
    lab_until(lab, another_serves, TTL_MS + 500);

    assert_int_equal(epoch(), 2);
    assert_false(lab_cluster(lab)->last.fenced);
    /* Suspicion after half a ttl, the grant when the waits are over. */
    assert_true(lab_newest(lab, COMMAND_REVOKE)->at_ms >= gone_ms + TTL_MS / 2 - TTL_MS / 10);
    assert_true(lab_newest(lab, COMMAND_GRANT)->at_ms + 50 >= old_deadline_ms);
    assert_true(lab_node(lab, lab_primary(lab))->lease_from_ms >= old_deadline_ms);
}

TEST(test_a_voter_wakes_when_the_old_lease_ends_and_when_its_wait_ends)
{
    struct lab_node *node;
    uint64_t lease_end_ms;
    uint64_t wait_end_ms;
    uint32_t hits = 0;

    running(3);
    lab_power_off(lab, 1);
    lab_run(lab, TTL_MS * 3 / 4);
    node = lab_node(lab, 2);
    lease_end_ms = node->ha->now_ms + rounds_lease_left(node->ha);
    wait_end_ms = node->ha->now_ms + rounds_wait_left(node->ha);
    for (uint64_t at_ms = node->ha->now_ms + 3; at_ms <= wait_end_ms;
         at_ms = node->update.wake_ms) {
        hits += at_ms == lease_end_ms || at_ms == wait_end_ms ? 1 : 0;
        ha_step(
            node->ha, &(struct ha_event){.kind = HA_EVENT_TICK, .now_ms = at_ms}, &node->update);
    }
    assert_int_equal(hits, 2);
}

/* --- A writable server that no guard would end. --- */

static bool first_grant_is_decided(const struct lab *any)
{
    return lab_count(any, COMMAND_GRANT) == 1;
}

/* It may still serve those that it served before there was a cluster. But its node, if it has lost
 * its Raft store, must be able to come and say that it has ended. */
TEST(test_a_primary_from_before_is_waited_for_and_members_may_come)
{
    lab = lab_new(3);
    (void)server_from_before(2, 1);
    (void)server_from_before(3, 1);
    server_from_before(1, 0)->facts.in_recovery = false;
    lab_node(lab, 1)->pg.unguarded_ms = lab->now_ms;
    lab_until(lab, first_grant_is_decided, 5000);
    lab_power_off(lab, 1);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
    assert_true(lab_node(lab, lab->leader)->ha->leader.nobody_ms != 0);
    assert_string_equal(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
        "start the daemon of \"n1\", or stop its PostgreSQL, which may still accept writes and "
        "cannot be fenced automatically");
}

static bool first_revoke_is_decided(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_REVOKED;
}

TEST(test_a_primary_from_before_that_falls_silent_is_named)
{
    lab = lab_new(3);
    (void)server_from_before(2, 1);
    (void)server_from_before(3, 1);
    server_from_before(1, 0)->facts.in_recovery = false;
    lab_node(lab, 1)->pg.unguarded_ms = lab->now_ms;
    lab_until(lab, first_revoke_is_decided, 5000);
    lab_power_off(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 0);
    assert_string_equal(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
        "start the daemon of \"n1\", or fix the network to it: the primary is running on that "
        "node");
}

/* All nodes lose power; on the first one the system starts PostgreSQL before the daemon comes. */
TEST(test_a_server_that_a_service_starts_after_a_power_cut_is_guarded_again)
{
    uint64_t start_id;

    running(3);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_run(lab, 1000);
    lab_starts_by_hand(lab, 1);
    start_id = lab_node(lab, 1)->pg.facts.start_id;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_until(lab, lab_all_is_well, 3000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_node(lab, 1)->pg.facts.start_id, start_id); /* It ran on. */
}

TEST(test_a_server_that_was_taken_over_outlives_its_guard_and_is_guarded_again)
{
    uint64_t start_id;

    running(3);
    start_id = lab_node(lab, 1)->pg.facts.start_id;
    for (uint64_t again = 2; again <= 3; again++) {
        lab_guard_dies(lab, 1);
        lab_run(lab, 500);
        assert_int_equal(epoch(), again);
        assert_int_equal(lab_primary(lab), 1);
    }
    assert_int_equal(lab_node(lab, 1)->pg.facts.start_id, start_id);
}

TEST(test_a_server_without_a_guard_is_ended_when_nobody_can_grant_it)
{
    running(3);
    lab_daemon_dies(lab, 2);
    lab_daemon_dies(lab, 3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_guard_dies(lab, 1);
    lab_run(lab, LAB_UNGUARDED_MS);
    assert_int_equal(lab_node(lab, 1)->pg.facts.run, PG_RUN_STOPPED);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    lab_daemon_starts(lab, 2);
    lab_daemon_starts(lab, 3);
    lab_until(lab, lab_all_is_well, 10000);
    assert_int_equal(lab_primary(lab), 1); /* It has the most. */
}

static void start_beside_another_primary(bool takes_connections)
{
    struct pg_facts *facts;

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 3 * TTL_MS);
    lab_starts_by_hand(lab, 1);
    facts = &lab_node(lab, 1)->pg.facts;
    facts->sql_ok = takes_connections;
    facts->in_production = !takes_connections;
    facts->foreign = true;
    lab_power_on(lab, 1);
    lab_run(lab, 200);
    assert_true(lab_node(lab, 1)->pg.unguarded_ms == 0);
    lab_until(lab, lab_all_is_well, 10000);
    assert_int_not_equal(lab_primary(lab), 1);
    assert_int_equal(epoch(), 2);
}

TEST(test_a_server_that_is_started_beside_another_primary_is_ended)
{
    start_beside_another_primary(true);
}

static bool third_node_serves(const struct lab *any)
{
    return lab_primary(any) == 3;
}

/* It was told to follow the new primary, and had got nothing from it. */
TEST(test_a_replica_that_somebody_made_writable_does_not_just_follow)
{
    struct lab_pg *pg;
    uint32_t copies;

    running(3);
    pg = &lab_node(lab, 1)->pg;
    lab_switchover(lab, 1, 1, 2, 7);
    lab_run(lab, 2000);
    lab_until(lab, lab_all_is_well, 10000);
    lab_power_off(lab, 1);
    lab_switchover(lab, 2, 2, 3, 8);
    lab_until(lab, third_node_serves, 10000);
    copies = pg->rewind_count + pg->clone_count;
    pg->facts.record.follow_epoch = epoch();
    pg->facts.record.follow_timeline = lab_node(lab, 3)->pg.timeline;
    lab_starts_by_hand(lab, 1);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(pg->rewind_count + pg->clone_count, copies + 1);
}

/* All of them are taken, by clients that write. */
TEST(test_the_same_server_is_ended_if_it_takes_no_connection)
{
    start_beside_another_primary(false);
}

/* Its daemon would have ended it by then. If that is dead too, nothing protects from it. */
TEST(test_a_server_without_a_guard_does_not_block_the_cluster_when_its_node_is_lost)
{
    running(3);
    lab_guard_dies(lab, 1);
    lab_run(lab, 2 * LAB_STEP_MS); /* It says so, and has no time for more. */
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 4 * TTL_MS);
    assert_true(
        lab_newest(lab, COMMAND_GRANT)->at_ms >= lab_newest(lab, COMMAND_REVOKE)->at_ms + TTL_MS);
}

TEST(test_a_failover_goes_before_a_server_without_a_guard)
{
    running(3);
    lab_ask(
        lab, 2,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 3},
    });
    lab_guard_dies(lab, 1);
    lab_until(lab, another_serves, 4 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

static const struct command revoke = {.kind = COMMAND_REVOKE, .epoch = 2};

/* An entry that is in the node's log and not decided yet; returns its index. */
static uint64_t append_revoke(struct ha *ha)
{
    const uint64_t next = lab->log_count + 1;

    ha_log_appended(ha, next, lab->log[next - 2].term, &revoke);
    return next;
}

TEST(test_a_newer_epoch_in_the_log_ends_a_grant_before_it_is_decided)
{
    struct ha *ha;

    running(3);
    ha = lab_node(lab, lab_primary(lab))->ha;
    assert_true(ha_is_mine(ha));
    (void)append_revoke(ha);
    assert_false(ha_is_mine(ha));
}

/* A version that does not know a command must not miss the epoch in it. */
TEST(test_a_command_of_a_newer_version_counts_until_it_is_skipped)
{
    const struct command newer = {.kind = COMMAND_NONE, .epoch = 2};
    struct lab_node *primary;
    uint64_t index;

    running(3);
    primary = lab_node(lab, lab_primary(lab));
    index = ha_applied_index(primary->ha) + 1;
    ha_log_appended(primary->ha, index, lab->term, &newer);
    assert_int_equal(ha_log_epoch(primary->ha), 2);
    assert_false(ha_settled(primary->ha));
    ha_apply(primary->ha, index, lab->term, &newer);
    assert_int_equal(ha_log_epoch(primary->ha), 1);
    assert_true(ha_settled(primary->ha));
    ha_step(
        primary->ha, &(struct ha_event){.kind = HA_EVENT_TICK, .now_ms = lab->now_ms},
        &primary->update);
    assert_int_equal(primary->update.notes[0].kind, HA_NOTE_UNKNOWN_COMMAND);
}

TEST(test_a_pledge_counts_from_when_it_is_on_disk)
{
    struct ha_status status;
    uint64_t index;
    struct ha *ha;

    running(3);
    ha = lab_node(lab, 2)->ha;
    index = append_revoke(ha);
    status_fill(ha, &status);
    assert_int_equal(status.log_epoch, 1);
    ha_apply(ha, index, lab->term, &revoke); /* The disks of the others were quicker. */
    status_fill(ha, &status);
    assert_int_equal(status.log_epoch, 1);
    ha_log_durable(ha, index);
    status_fill(ha, &status);
    assert_int_equal(status.log_epoch, 2);
}

/* Else its synchronous commits would be given up for those of a node that has less. */
TEST(test_a_server_that_restarts_after_its_pledge_keeps_its_rank)
{
    uint64_t first;
    struct ha *ha;

    running(3);
    first = lab_primary(lab);
    lab_power_off(lab, first);
    lab_until(lab, another_serves, 20000);
    lab_run(lab, TTL_MS);
    ha = lab_node(lab, 1 + 2 + 3 - first - lab_primary(lab))->ha;
    assert_int_equal(postgres_marker(ha), 2);
    ha->facts.record.marker_epoch = 1; /* The record on disk is a little late. */
    ha->facts.record.follow_epoch = 1;
    assert_true(
        cluster_apply(&ha->cluster, &(struct command){.kind = COMMAND_REVOKE, .epoch = 3}, 1, 100));
    ha->pledged.epoch = 3;
    ha->pledged.position = ha->facts.position;
    ha->facts.run = PG_RUN_STARTING;
    ha->facts.position = (struct pg_position){.lsn = 0};
    assert_int_equal(postgres_marker(ha), 2);
}

TEST(test_an_old_primary_that_comes_back_follows_the_new_one)
{
    running(3);
    lab_node(lab, 1)->cut = true;
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), 1);
    lab_node(lab, 1)->cut = false;
    lab_until(lab, lab_all_is_well, 5000);
    assert_int_equal(epoch(), 2);
    assert_true(lab_node(lab, 1)->noted[HA_NOTE_DIVERGED] > 0); /* It wrote until its fence. */
}

TEST(test_a_paused_machine_that_wakes_stops_writing_at_the_first_word_of_the_others)
{
    /* Whenever it wakes between two statuses of the others: its next round asks for one. */
    for (uint64_t phase_ms = 0; phase_ms < TTL_MS / 5; phase_ms += 5 * LAB_STEP_MS) {
        running(3);
        lab_pause_machine(lab, 1, 3 * TTL_MS + phase_ms);
        assert_true(second_epoch_serves(lab));
        assert_int_equal(lab->overlap_ms, 0);
        /* What it hears is no entry of the log: that may take longer to come. */
        lab_node(lab, 1)->gets_no_log = true;
        lab_run(lab, TTL_MS);
        assert_in_range(lab->overlap_ms, 1, TTL_MS / 10 + 5 * LAB_STEP_MS);
        lab_node(lab, 1)->gets_no_log = false;
        lab_until(lab, lab_all_is_well, 5000);
    }
}

TEST(test_a_paused_machine_that_wakes_alone_does_not_trust_its_lease)
{
    struct lab_node *node;
    struct ha_health health;

    running(3);
    node = lab_node(lab, 1);
    node->cut = true;
    lab_pause_machine(lab, 1, 3 * TTL_MS);
    node->wall_is_right = true;
    lab_step(lab);
    ha_health(node->ha, lab->now_ms - node->lag_ms, &health);
    assert_false(health.primary);
    lab_run(lab, TTL_MS);
    assert_in_range(lab->overlap_ms, 1, TTL_MS / 5 + 5 * LAB_STEP_MS);
    assert_int_equal(node->pg.facts.run, PG_RUN_STOPPED);
}

TEST(test_a_wall_clock_that_is_set_costs_a_primary_nothing)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, 1);
    lab_pause_machine(lab, 1, TTL_MS / 4); /* Nobody suspects it yet. */
    node->wall_is_right = true;
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(node->noted[HA_NOTE_LEASE_IN_DOUBT], 1);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(epoch(), 1);
    assert_int_equal(node->pg.start_count, 1);
}

static bool third_has_seen_a_new_timeline(const struct lab *any)
{
    return any->nodes[2].pg.aim == 2;
}

static bool third_is_told_to_follow(const struct lab *any)
{
    return any->nodes[2].pg.action.kind == PG_ACTION_FOLLOW;
}

TEST(test_what_an_old_upstream_still_sent_is_seen_when_nothing_comes_from_the_new_one)
{
    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, third_is_told_to_follow, 3 * TTL_MS);
    assert_int_equal(lab_node(lab, 3)->noted[HA_NOTE_DIVERGED], 0);
    lab_node(lab, 3)->pg.lsn += 1U << 20;
    lab_run(lab, 5000);
    assert_true(lab_node(lab, 3)->noted[HA_NOTE_DIVERGED] > 0);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 5000);
}

/* It has connected to a primary that was lost before anybody had WAL of it. */
TEST(test_a_standby_forgets_the_timeline_of_a_primary_that_nobody_continues)
{
    running(3);
    lab->write_bytes = 0;
    lab_node(lab, 1)->settings.failover_priority = 2;
    lab_node(lab, 1)->pg.gets_no_wal = true;
    lab_node(lab, 3)->pg.stalled = true;
    lab_switchover(lab, 2, 1, 2, 7);
    lab_until(lab, third_has_seen_a_new_timeline, 5000);
    lab_power_off(lab, 2);
    lab_until(lab, third_epoch_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    lab_node(lab, 1)->pg.gets_no_wal = lab_node(lab, 3)->pg.stalled = false;
    lab_until(lab, lab_all_is_well, 2000);
    assert_int_equal(lab_node(lab, 3)->noted[HA_NOTE_DIVERGED], 0);
}

static bool second_is_promoted(const struct lab *any)
{
    return any->nodes[1].pg.action.kind == PG_ACTION_PROMOTE;
}

/* A hand-over cuts no standby, so restore_command brings the history of that timeline. */
TEST(test_a_standby_forgets_a_lost_timeline_that_it_has_from_the_archive)
{
    struct lab_pg *pg;
    uint64_t starts;

    running(3);
    pg = &lab_node(lab, 3)->pg;
    starts = pg->start_count;
    lab_node(lab, 1)->settings.failover_priority = 2;
    lab_switchover(lab, 1, 1, 2, 7);
    lab_until(lab, second_is_promoted, 5000);
    assert_int_equal(lab_node(lab, 2)->pg.action.cluster, LAB_CLUSTER);
    lab_power_off(lab, 2);
    pg->aim = 2;
    pg->gets_no_wal = true;
    lab_until(lab, third_epoch_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    lab_run(lab, 10 * TTL_MS);
    assert_int_equal(pg->start_count, starts + 1); /* A second restart would not help. */
    pg->gets_no_wal = false;
    lab_until(lab, lab_all_is_well, 2000);
}

/* After a standstill its daemon hears of PostgreSQL first, and of the later grants after that. */
TEST(test_a_standby_on_a_later_timeline_of_ours_waits_for_that_grant)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, 3);
    node->pg.gets_no_wal = true;
    node->pg.named_by = LAB_CLUSTER;
    node->pg.timeline = 3;
    lab_run(lab, 500);
    assert_int_equal(node->noted[HA_NOTE_DIVERGED], 0);
    lab_run(lab, 1000);
    assert_int_not_equal(node->noted[HA_NOTE_DIVERGED], 0); /* It was a copy of whole machines. */
}

TEST(test_no_grant_is_late_while_the_leader_is_not_heard)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, 3);
    node->cut = true;
    lab_run(lab, TTL_MS);
    node->pg.gets_no_wal = true;
    node->pg.named_by = LAB_CLUSTER;
    node->pg.timeline = 3;
    lab_run(lab, 5000);
    assert_int_equal(node->noted[HA_NOTE_DIVERGED], 0);
    node->cut = false;
    lab_run(lab, 5000);
    assert_int_not_equal(node->noted[HA_NOTE_DIVERGED], 0);
}

/* The server has been down for long, and its files are looked at only now. */
TEST(test_a_new_daemon_waits_until_it_knows_where_wal_ends)
{
    struct pg_position end;
    struct lab_pg *pg;

    running(3);
    pg = &lab_node(lab, 3)->pg;
    lab_daemon_dies(lab, 3);
    lab_postgres_dies(lab, 3);
    lab_run(lab, 5000);
    end = pg->facts.wal_end;
    pg->facts.wal_end = (struct pg_position){.lsn = 0};
    lab_daemon_starts(lab, 3);
    lab_run(lab, 1000);
    assert_int_equal(pg->facts.run, PG_RUN_STOPPED);
    pg->facts.wal_end = end;
    lab_until(lab, lab_all_is_well, 5000);
}

/* Two failovers within one restart point: the control files still name the first timeline. */
TEST(test_a_standby_that_tells_an_old_timeline_is_not_taken_for_diverged)
{
    uint64_t second;

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 2 * TTL_MS);
    second = lab_primary(lab);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->pg.control_timeline = 1;
        lab_node(lab, id)->noted[HA_NOTE_DIVERGED] = 0;
    }
    lab->write_bytes = 0;
    lab_power_off(lab, second);
    lab_until(lab, third_epoch_serves, 2 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->last.start.timeline, 2);
    lab_until(lab, lab_all_is_well, 5000);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(lab_node(lab, id)->noted[HA_NOTE_DIVERGED], 0);
    }
}

/* It is heard again, and its server neither starts nor fails. */
TEST(test_an_old_primary_that_hangs_is_not_waited_for_by_who_has_all_of_it)
{
    running(3);
    lab->write_bytes = 0;
    lab_run(lab, 100);
    lab_node(lab, 1)->cut = true;
    lab_until(lab, first_server_is_stopped, 2 * TTL_MS);
    lab_node(lab, 1)->pg.hangs = true;
    lab_node(lab, 1)->cut = false;
    lab_until(lab, another_serves, TTL_MS);
    assert_int_not_equal(lab_primary(lab), 1);
    assert_true(lab_cluster(lab)->last.fenced); /* That it was heard is what fenced it. */
}

TEST(test_an_old_primary_that_has_more_is_waited_for)
{
    running(3);
    lab_node(lab, 1)->cut = true; /* It writes until its fence. */
    lab_until(lab, first_server_is_stopped, 2 * TTL_MS);
    lab_node(lab, 1)->pg.hangs = true;
    lab_node(lab, 1)->cut = false;
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
    lab_node(lab, 1)->pg.action_ends_ms = lab->now_ms; /* It has come up after all. */
    lab_node(lab, 1)->pg.hangs = false;
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 1);
}

/* Its volume is full: it did not start as a primary, and as a standby it lets nobody in. */
TEST(test_an_old_primary_that_cannot_tell_its_end_is_not_waited_for_long)
{
    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    lab_node(lab, 1)->pg.start_deaths = 1;
    lab_node(lab, 1)->pg.shuts_out = true;
    lab_postgres_dies(lab, 1);
    lab_until(lab, another_serves, 4 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), 1);
}

TEST(test_a_cut_that_ends_in_time_changes_nothing)
{
    uint32_t entries;

    running(3);
    entries = lab->log_count;
    lab_node(lab, 1)->cut = true;
    lab_run(lab, TTL_MS / 2 - 300);
    lab_node(lab, 1)->cut = false;
    lab_run(lab, 5000);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(epoch(), 1);
    assert_int_equal(lab->log_count, entries);
}

TEST(test_a_primary_that_is_heard_but_hears_nothing_is_replaced)
{
    running(3);
    lab_node(lab, 1)->deaf = true;
    lab_run(lab, TTL_MS / 2 + 300);
    assert_int_equal(lab_newest(lab, COMMAND_REVOKE)->command.epoch, 2);
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), 1);
}

TEST(test_a_primary_serves_on_while_the_log_decides_nothing)
{
    const struct command waiting = {.kind = COMMAND_MEMBER_SET, .member = {.id = 3}};

    running(3);
    lab->log_stalled = true;
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), 1);
    /* Also with an entry in its log that waits for a decision. */
    ha_log_appended(lab_node(lab, 1)->ha, lab->log_count + 1, lab->term, &waiting);
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), 1);
    ha_log_truncated(lab_node(lab, 1)->ha, lab->log_count + 1);
    lab->log_stalled = false;
    lab_until(lab, lab_all_is_well, 5000);
    assert_int_equal(epoch(), 1);
}

/* Suspected for a moment only: the others could not hear it, and now they do. */
TEST(test_a_primary_that_still_serves_is_granted_again)
{
    uint64_t old_start;

    running(3);
    old_start = lab_node(lab, 1)->pg.facts.start_id;
    lab_node(lab, 1)->cut = true;
    while (lab_newest(lab, COMMAND_REVOKE)->command.epoch < 2) {
        lab_step(lab);
    }
    lab_node(lab, 1)->cut = false;
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_node(lab, 1)->pg.facts.start_id, old_start);
    assert_int_equal(epoch(), 2);
    lab_until(lab, lab_all_is_well, 3000);
}

TEST(test_after_a_power_cut_of_all_the_old_primary_goes_on_without_a_loss)
{
    uint64_t end_lsn;

    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 100);
    end_lsn = lab_node(lab, 1)->pg.lsn;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_run(lab, 1000);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_primary(lab), 1);
    assert_true(lab_cluster(lab)->last.fenced);
    assert_true(lab_cluster(lab)->last.start.lsn >= end_lsn);
}

/* Its PostgreSQL may have streamed on, and nobody asks it where its WAL ends (seed 3905590). */
TEST(test_after_a_removal_a_primary_that_was_down_begins_a_timeline)
{
    running(3);
    lab->log[lab->log_count++] = (struct lab_entry){
        .term = lab->term,
        .command = {.kind = COMMAND_MEMBER_REMOVE, .node = 3},
    };
    settle();
    for (uint32_t cuts = 1; cuts <= 2; cuts++) {
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
        lab_run(lab, 100);
        for (uint64_t id = 1; id <= 3; id++) {
            lab_power_off(lab, id);
        }
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
        for (uint64_t id = 1; id <= 3; id++) {
            lab_power_on(lab, id);
        }
        lab_until(lab, lab_all_is_well, 20000);
        assert_int_equal(lab_primary(lab), 1);
        assert_int_equal(lab_cluster(lab)->last.served_at.timeline, 1 + cuts); /* Seed 4100539. */
    }
}

/* Somebody puts an old copy of its files there while all nodes are off. */
static void power_cut_with_old_files(const struct lab_pg *old)
{
    struct lab_pg *pg = &lab_node(lab, 1)->pg;

    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_run(lab, 1000);
    pg->lsn = old->lsn;
    pg->facts.record = old->facts.record;
    pg->facts.wal_end.lsn = pg->facts.control_end.lsn = old->lsn;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
}

TEST(test_a_last_primary_whose_files_were_rolled_back_gives_way)
{
    for (uint32_t is_of_epoch_before = 0; is_of_epoch_before <= 1; is_of_epoch_before++) {
        struct lab_pg old;
        uint64_t end_lsn;

        running(3);
        old = lab_node(lab, 1)->pg;
        if (is_of_epoch_before) {
            lab_local(lab, 1, HA_LOCAL_RESTART, 7);
            lab_until(lab, second_epoch_serves, 5000);
            assert_int_equal(lab_primary(lab), 1);
        }
        settle();
        end_lsn = lab_node(lab, 2)->pg.lsn;
        assert_true(end_lsn > old.lsn);
        power_cut_with_old_files(&old);
        lab_until(lab, lab_all_is_well, 20000);
        assert_int_not_equal(lab_primary(lab), 1);
        assert_true(lab_cluster(lab)->last.start.lsn >= end_lsn);
    }
}

/* The leader stays up, and remembers only an older position of the standby (seed 3919781). */
TEST(test_a_standby_that_was_heard_before_the_power_cut_has_not_told)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    lab_node(lab, 2)->pg.gets_no_wal = true; /* So it said last, and may have streamed again. */
    lab_run(lab, 50);
    lab_power_off(lab, 2);
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    lab_power_on(lab, 1);
    lab->leader = 3;
    lab->term++;
    lab_until(lab, another_serves, 10000);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
}

/* The network has held up what the standby said while it still got WAL (seed 8581713). */
TEST(test_a_late_status_of_a_standby_that_streams_tells_no_end)
{
    struct ha_message late;

    running(3);
    lab_node(lab, 3)->pg.stalled = true;
    late = catch_status(2, 3);
    lab_run(lab, 1000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_power_on(lab, 1);
    lab_power_on(lab, 3);
    lab_run(lab, 1500);
    assert_true(late.status.streaming && lab_cluster(lab)->epoch == 1);
    late.to = lab->leader;
    (void)start_known_after(&late);
    lab_until(lab, another_serves, 10000);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
}

/* The primary has lost WAL, and the standbys have not yet replayed that far (seed 4233780). */
TEST(test_a_standby_that_still_replays_has_not_told)
{
    struct lab_pg *pg;
    uint64_t end_lsn;

    running(3);
    settle();
    pg = &lab_node(lab, 1)->pg;
    end_lsn = lab_node(lab, 2)->pg.lsn;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    pg->lsn = pg->facts.wal_end.lsn = pg->facts.control_end.lsn = end_lsn - 8;
    for (uint64_t id = 2; id <= 3; id++) {
        lab_node(lab, id)->pg.hides_end = true;
        lab_node(lab, id)->pg.unreplayed_bytes = 16;
        lab_node(lab, id)->pg.facts.wal_end.lsn = 0;
        lab_node(lab, id)->pg.facts.control_end.lsn = end_lsn - 16;
    }
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_run(lab, 6000);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    lab_node(lab, 2)->pg.unreplayed_bytes = lab_node(lab, 3)->pg.unreplayed_bytes = 0;
    lab_until(lab, lab_all_is_well, 20000);
    assert_true(lab_cluster(lab)->last.served_at.timeline > 1);
}

/* Somebody has put the files of a replica there. The one that has all is down (seed 3921744). */
TEST(test_other_files_of_the_primary_make_no_standby_complete)
{
    struct lab_pg *pg;

    running(3);
    pg = &lab_node(lab, 1)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_power_off(lab, 2);
    lab_run(lab, 1000);
    lab_power_off(lab, 1);
    pg->facts.record.data_dir_id++;
    pg->lsn = pg->facts.wal_end.lsn = pg->facts.control_end.lsn = lab_node(lab, 3)->pg.lsn;
    lab_power_on(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
}

/* It streams again after a start in place, although its daemon has not heard of it (seed 3700230).
 */
TEST(test_a_standby_that_has_missed_an_epoch_shows_old_files)
{
    struct lab_pg old;

    running(3);
    lab_node(lab, 2)->gets_no_log = true;
    lab_local(lab, 1, HA_LOCAL_RESTART, 7);
    lab_run(lab, 2 * TTL_MS);
    old = lab_node(lab, 1)->pg;
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, TTL_MS);
    assert_true(lab_node(lab, 2)->pg.lsn > old.lsn);
    power_cut_with_old_files(&old);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1); /* That of the restart. */
    assert_non_null(
        strstr(lab_newest(lab, COMMAND_REVOKE)->command.reason, "less WAL than a replica"));
}

TEST(test_it_gives_way_even_if_it_lacks_only_a_few_commits)
{
    struct lab_pg old;

    running(3);
    settle();
    old = lab_node(lab, 1)->pg;
    old.lsn -= 200;
    power_cut_with_old_files(&old);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_not_equal(lab_primary(lab), 1);
}

/* --- PostgreSQL alone. --- */

TEST(test_when_postgres_dies_a_complete_standby_takes_over)
{
    uint64_t died_ms;

    running(3);
    lab->write_bytes = 0;
    lab_run(lab, 1000);
    died_ms = lab->now_ms;
    lab_postgres_dies(lab, 1);
    lab_until(lab, is_handed_over, 300);
    lab_until(lab, another_serves, 300);
    assert_int_not_equal(lab_primary(lab), 1);
    assert_true(lab_cluster(lab)->last.fenced); /* It waits for no clock. */
    assert_true(lab->now_ms - died_ms < TTL_MS / 4);
    lab_until(lab, lab_all_is_well, 5000);
}

TEST(test_when_postgres_dies_and_nobody_has_all_of_it_it_starts_in_place)
{
    uint64_t died_ms;

    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    lab_postgres_dies(lab, 1);
    died_ms = lab->now_ms;
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_cluster(lab)->last.node, 1);
    assert_int_equal(epoch(), 2); /* One start per epoch. */
    /* Nothing comes in any more at either of them, so nothing is waited for. */
    assert_in_range(lab_newest(lab, COMMAND_HANDOVER)->at_ms - died_ms, 0, 120);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    lab_until(lab, lab_all_is_well, 5000);
}

/* The standbys get nothing while the primary writes so much, and then PostgreSQL dies there. */
static uint64_t dies_ahead_of_standbys(uint64_t bytes)
{
    running(3);
    lab->write_bytes = 0;
    lab_run(lab, 1000);
    for (uint64_t id = 2; id <= 3; id++) {
        lab_node(lab, id)->pg.stalled = lab_node(lab, id)->pg.fetches = true;
    }
    lab_node(lab, 1)->pg.lsn += bytes;
    lab_run(lab, 1000);
    lab_postgres_dies(lab, 1);
    return lab_node(lab, 1)->pg.lsn;
}

TEST(test_when_postgres_dies_a_standby_fetches_the_rest_and_takes_over)
{
    const uint64_t end_lsn = dies_ahead_of_standbys(100000);

    lab_until(lab, another_serves, 1000);
    assert_int_not_equal(lab_primary(lab), 1);
    assert_true(lab_cluster(lab)->last.fenced);
    assert_int_equal(lab_cluster(lab)->last.start.lsn, end_lsn);
}

/* The pieces would not continue what it has. */
TEST(test_a_standby_with_wal_of_its_own_fetches_nothing)
{
    for (int forked = 0; forked <= 1; forked++) {
        const uint64_t end_lsn = dies_ahead_of_standbys(100000);
        struct lab_pg *pg = &lab_node(lab, 2)->pg;

        lab_node(lab, 3)->pg.hangs = true; /* So the leader waits. */
        pg->facts.replay_paused = true;    /* It hears of the end first. */
        lab_run(lab, 200);
        assert_true(pg->lsn < end_lsn);
        pg->facts.replay_paused = false;
        pg->facts.record.forked = forked == 1;
        lab_step(lab);
        assert_int_equal(pg->action.kind, forked == 1 ? PG_ACTION_STOP : PG_ACTION_FETCH);
    }
}

/* Nothing says that its WAL is that of this primary, even if the timeline has the same number. */
TEST(test_a_standby_without_the_first_commit_of_the_epoch_fetches_nothing)
{
    const uint64_t end_lsn = dies_ahead_of_standbys(100000);
    struct lab_pg *pg = &lab_node(lab, 2)->pg;

    lab_node(lab, 3)->pg.hangs = true; /* So the leader waits. */
    pg->facts.replay_paused = true;    /* It hears of the end first. */
    lab_run(lab, 200);
    assert_true(pg->lsn < end_lsn);
    pg->facts.replay_paused = false;
    pg->facts.record.marker_epoch = pg->facts.record.follow_epoch = 0;
    lab_step(lab);
    assert_int_not_equal(pg->action.kind, PG_ACTION_FETCH);
}

TEST(test_much_wal_is_not_fetched_because_a_start_in_place_is_as_fast)
{
    (void)dies_ahead_of_standbys(17 << 20);
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 1);
}

TEST(test_a_fetch_that_hangs_only_delays_the_start_in_place)
{
    (void)dies_ahead_of_standbys(100000);
    lab_node(lab, 2)->pg.hangs = lab_node(lab, 3)->pg.hangs = true;
    lab_run(lab, 1000);
    assert_int_equal(epoch(), 1); /* The leader waits for them. */
    lab_until(lab, another_serves, 3000);
    assert_int_equal(lab_primary(lab), 1);
}

/* No program can be started there: the limit of open files is reached, say. */
TEST(test_a_dead_primary_whose_control_file_cannot_be_read_gives_way)
{
    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    lab_postgres_dies(lab, 1);
    lab_node(lab, 1)->pg.facts.wal_end = lab_node(lab, 1)->pg.facts.control_end =
        (struct pg_position){.lsn = 0};
    lab_until(lab, another_serves, 20000);
    assert_int_not_equal(lab_primary(lab), 1);
}

/* Clients have the word of the first primary for rows that no other node has. */
TEST(test_a_primary_that_dies_again_while_it_starts_is_tried_again)
{
    static const struct {
        uint32_t start_deaths;
        bool stays;
    } cases[] = {
        {1, true },
        {2, true },
        {3, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        running(3);
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
        lab_run(lab, 1000);
        lab_node(lab, 1)->pg.start_deaths = cases[i].start_deaths;
        lab_postgres_dies(lab, 1);
        lab_until(lab, another_serves, 3 * TTL_MS);
        assert_int_equal(lab_primary(lab) == 1, cases[i].stays);
        assert_int_equal(lab_node(lab, 1)->pg.start_deaths, 0);
    }
}

/* Its node is about to exit, or could not start it: what the others lack is little. */
TEST(test_when_postgres_dies_on_a_node_that_may_not_be_primary_another_takes_over)
{
    for (int leaves = 0; leaves <= 1; leaves++) {
        running(3);
        lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
        lab_run(lab, 1000);
        if (leaves) {
            lab_local(lab, 1, HA_LOCAL_LEAVE, 0);
        } else {
            lab_node(lab, 1)->pg.facts.watchdog_failed = true;
        }
        lab_run(lab, 2 * LAB_STEP_MS);
        lab_postgres_dies(lab, 1);
        lab_until(lab, another_serves, 2 * TTL_MS);
        assert_int_not_equal(lab_cluster(lab)->last.node, 1);
        assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    }
}

/* 7 GB are more than 20 MB/s get through in 300 s. */
TEST(test_a_start_that_would_take_too_long_is_not_begun)
{
    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    lab_node(lab, 1)->pg.facts.redo_bytes = 7000000000;
    lab_node(lab, 1)->pg.hangs = true; /* So long does it replay. */
    lab_postgres_dies(lab, 1);
    lab_until(lab, another_serves, 1000);
    assert_int_not_equal(lab_primary(lab), 1);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    assert_int_equal(lab_newest(lab, COMMAND_REVOKE)->command.epoch, 2);
    assert_true(lab_cluster(lab)->last.fenced);
}

TEST(test_a_long_start_is_begun_when_the_others_lack_too_much)
{
    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 11000); /* More than maximum_lag_on_failover. */
    lab_node(lab, 1)->pg.facts.redo_bytes = 7000000000;
    lab_postgres_dies(lab, 1);
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
}

TEST(test_with_no_time_to_start_a_standby_takes_over_whatever_it_lacks)
{
    lab = lab_new(3);
    lab->dynamic.primary_start_timeout_ms = 0;
    settle();
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 100);
    lab_postgres_dies(lab, 1);
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_REVOKE), 2);
}

TEST(test_a_restart_is_a_new_epoch_of_the_same_node)
{
    uint64_t old_start;

    running(3);
    old_start = lab_node(lab, 1)->pg.facts.start_id;
    lab_local(lab, 1, HA_LOCAL_RESTART, 7);
    lab_until(lab, is_handed_over, 1000);
    lab_until(lab, lab_all_is_well, 2000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(epoch(), 2);
    assert_int_not_equal(lab_node(lab, 1)->pg.facts.start_id, old_start);
    assert_reply(1, 7, 200);
}

TEST(test_a_restart_is_told_as_one)
{
    running(3);
    lab_local(lab, 1, HA_LOCAL_RESTART, 7);
    lab_until(lab, is_handed_over, 1000);
    lab_until(lab, lab_all_is_well, 2000);
    lab_run(lab, 1000);
    assert_string_equal(lab_node(lab, 1)->callbacks, "start primary, restart primary");
}

TEST(test_a_crash_that_is_mended_in_place_is_a_start)
{
    running(1);
    lab_postgres_dies(lab, 1);
    lab_run(lab, 2 * LAB_STEP_MS);
    lab_until(lab, lab_somebody_serves, 5000);
    assert_string_equal(lab_node(lab, 1)->callbacks, "start primary, start primary");
}

TEST(test_a_primary_that_crashed_and_lost_the_grant_is_told_that_it_is_demoted)
{
    lab = lab_new(3);
    lab->dynamic.primary_start_timeout_ms = 0;
    settle();
    lab_postgres_dies(lab, 1);
    lab_until(lab, another_serves, 2 * TTL_MS);
    lab_until(lab, lab_all_is_well, 5000);
    assert_string_equal(
        lab_node(lab, 1)->callbacks, "start primary, role_change demoted, role_change replica");
}

TEST(test_who_loses_its_address_is_told_of_the_stop)
{
    running(3);
    lab_switchover(lab, 2, 1, 3, 7);
    lab_until(lab, another_serves, 500);
    lab_until(lab, lab_all_is_well, 3000);
    assert_string_equal(
        lab_node(lab, 1)->callbacks, "start primary, stop primary, role_change replica");
    assert_string_equal(lab_node(lab, 3)->callbacks, "start replica, role_change primary");
}

TEST(test_a_fenced_primary_that_stays_down_is_told_of_the_stop)
{
    running(3);
    lab_node(lab, 1)->cut = true;
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_string_equal(lab_node(lab, 1)->callbacks, "start primary, stop primary");
}

TEST(test_a_daemon_that_restarts_adopts_its_server)
{
    uint64_t old_start;

    running(3);
    old_start = lab_node(lab, 1)->pg.facts.start_id;
    lab_daemon_dies(lab, 1);
    lab_run(lab, TTL_MS / 2 - 300);
    lab_daemon_starts(lab, 1);
    lab_until(lab, lab_all_is_well, 3000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_node(lab, 1)->pg.facts.start_id, old_start);
    assert_int_equal(epoch(), 1);
    assert_int_equal(lab_node(lab, 1)->noted[HA_NOTE_ADOPTED], 1);
}

TEST(test_a_server_that_somebody_else_has_started_gives_way_to_ours)
{
    for (uint64_t id = 1; id <= 2; id++) { /* The primary; a replica. */
        running(3);
        lab_restart_by_hand(lab, id);
        lab_until(lab, lab_all_is_well, 3000);
        assert_false(lab_node(lab, id)->pg.facts.foreign);
    }
}

TEST(test_the_only_node_serves_again_after_a_restart_by_hand)
{
    running(1);
    lab_restart_by_hand(lab, 1);
    lab_until(lab, lab_somebody_serves, 3000);
    assert_false(lab_node(lab, 1)->pg.facts.foreign);
}

/* With the last one cut off: the primary has more than its status can tell. */
TEST(test_a_standby_keeps_wal_for_the_readers_of_permanent_slots)
{
    const struct pg_slots *slots;

    running(3);
    text_copy_cut(
        lab_node(lab, 1)->pg.facts.permanent_slots, PG_PERMANENT_SIZE,
        "barman 0/5000000,archive 1/60,backup 1/");
    lab_node(lab, 1)->pg.facts.unarchived = (struct pg_position){.timeline = 1, .lsn = 0x4000000};
    lab_run(lab, 7000);
    slots = &lab_node(lab, 2)->ha->slots;
    assert_int_equal(slots->unarchived.lsn, 0x4000000);
    assert_int_equal(slots->count, 4); /* Two members and two readers. */
    assert_string_equal(slots->items[2].name, "barman");
    assert_int_equal(slots->items[2].lsn, 0x5000000);
    assert_string_equal(slots->items[3].name, "archive");
    assert_int_equal(slots->items[3].lsn, UINT64_C(0x100000060));
    assert_int_equal(lab_node(lab, 1)->ha->slots.count, 2);
}

/* Older settings may not name a slot that has to stay. */
TEST(test_a_daemon_that_starts_touches_no_slot_before_it_has_read_its_log)
{
    struct lab_node *node;

    running(3);
    lab_switchover(lab, 2, 1, 2, 7);
    settle();
    node = lab_node(lab, 3);
    node->applies_slowly = true;
    lab_daemon_dies(lab, 3);
    lab_daemon_starts(lab, 3);
    while (node->applied_count < node->log_count) {
        assert_int_equal(node->ha->slots.count, 0);
        lab_step(lab);
    }
    lab_run(lab, 100);
    assert_int_equal(node->ha->slots.count, 2);
}

static uint64_t slot_absent_ms(uint64_t at, const char *member)
{
    const struct pg_slots *slots = &lab_node(lab, at)->ha->slots;

    for (uint32_t i = 0; i < slots->count; i++) {
        if (text_equal(slots->items[i].name, member)) {
            return slots->items[i].absent_ms;
        }
    }
    fail_msg("there is no slot for %s", member);
    return 0;
}

TEST(test_the_cluster_counts_for_how_long_a_member_is_absent)
{
    running(3);
    lab_power_off(lab, 3);
    lab_run(lab, 60000);
    assert_in_range(slot_absent_ms(1, "n3"), 40000, 60000);

    /* All daemons are replaced, one after the other. */
    for (uint64_t i = 1; i <= 2; i++) {
        lab_daemon_dies(lab, i);
        lab_run(lab, 100);
        lab_daemon_starts(lab, i);
        lab_until(lab, lab_somebody_serves, 10000);
        lab_run(lab, 1000);
    }
    lab_run(lab, 15000);
    assert_true(slot_absent_ms(1, "n3") > 60000 && slot_absent_ms(2, "n3") > 60000);

    lab_power_on(lab, 3);
    settle();
    assert_int_equal(slot_absent_ms(1, "n3"), 0);
    assert_int_equal(slot_absent_ms(2, "n3"), 0);
}

/* It is consistent only with WAL from after its backup, and the primary has changed since. */
TEST(test_a_node_restored_from_before_a_switchover_follows_the_new_primary)
{
    running(3);
    lab_power_off(lab, 3);
    lab_switchover(lab, 2, 1, 2, 7);
    lab_until(lab, another_serves, 3 * TTL_MS);
    lab_node(lab, 3)->pg.needs_wal = true;
    lab_power_on(lab, 3);
    lab_until(lab, lab_all_is_well, 10000);
}

/* Its role was renamed on the primary, and got its name back while this node was away. */
TEST(test_a_replica_that_shuts_the_daemon_out_gets_the_wal_that_lets_it_in)
{
    running(3);
    lab_node(lab, 1)->pg.shuts_out = true;
    lab_switchover(lab, 2, 1, 2, 7);
    lab_until(lab, another_serves, 3 * TTL_MS);
    lab_until(lab, lab_all_is_well, 10000);
}

/* The first node has WAL that nobody got, and pg_rewind does not work there. */
static void come_back_diverged(bool clone_after_failed_rewind, bool clone_diverged)
{
    running(3);
    lab->write_bytes = 100;
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 3 * TTL_MS);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = false;
    lab_node(lab, 1)->pg.refuses_rewind = true;
    lab->dynamic.clone_after_failed_rewind = clone_after_failed_rewind;
    lab->dynamic.clone_diverged = clone_diverged;
    lab_power_on(lab, 1);
}

static bool first_has_failed(const struct lab *any)
{
    return any->nodes[0].ha->why_failed[0] != '\0';
}

TEST(test_a_node_that_cannot_be_rewound_is_cloned_if_that_is_allowed)
{
    static const struct {
        bool after_failed_rewind;
        bool diverged;
        bool is_cloned;
    } cases[] = {
        {false, false, false},
        {true,  false, true },
        {false, true,  true },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct lab_node *node;

        come_back_diverged(cases[i].after_failed_rewind, cases[i].diverged);
        node = lab_node(lab, 1);
        if (cases[i].is_cloned) {
            lab_until(lab, lab_all_is_well, 20000);
            continue;
        }
        lab_until(lab, first_has_failed, 20000);
        assert_non_null(strstr(node->ha->why_failed, "pgbatonctl reinit")); /* At once. */
        lab_run(lab, 60000);
        assert_int_equal(node->pg.facts.run, PG_RUN_STOPPED);
        assert_int_equal(node->pg.facts.data, PG_DATA_VALID);
        assert_in_range(node->pg.rewind_count, 3, 7); /* With longer and longer pauses. */
        assert_non_null(strstr(node->ha->why_failed, "pgbatonctl reinit"));
        lab_run_long(lab, 10 * 60000);
        assert_in_range(node->pg.rewind_count, 10, 17);
        lab_node(lab, 1)->pg.refuses_rewind = false; /* Its disk has room again, say. */
        lab_until(lab, lab_all_is_well, 70000);
    }
}

static bool second_is_writable(const struct lab *lab_)
{
    return lab_->nodes[1].pg.facts.writable;
}

static bool third_serves(const struct lab *lab_)
{
    return lab_primary(lab_) == 3;
}

/* Nobody has heard of the timeline that it began. If the next primary began the same one, pg_rewind
 * would see no difference. */
TEST(test_a_node_killed_right_after_its_promotion_is_rewound)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = true;
    lab_power_off(lab, 1);
    lab_until(lab, second_is_writable, 3 * TTL_MS);
    lab_power_off(lab, 2);
    lab_node(lab, 3)->pg.stalled = false;
    lab_node(lab, 1)->pg.fails_to_promote = true;
    lab_power_on(lab, 1);
    lab_until(lab, third_serves, 20 * TTL_MS);
    lab_power_on(lab, 2);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_node(lab, 2)->pg.rewind_count, 1);
    assert_int_equal(lab_node(lab, 2)->pg.clone_count, 1); /* When the cluster was made. */
}

/* It never accepts a connection, so nobody can ask it. */
TEST(test_a_restored_backup_whose_wal_is_removed_is_cloned)
{
    struct lab_pg *pg;

    running(3);
    pg = &lab_node(lab, 3)->pg;
    lab_power_off(lab, 3);
    pg->needs_wal = pg->wal_removed = true;
    pg->clone_count = 0;
    lab_power_on(lab, 3);
    lab_run(lab, 20000);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(pg->clone_count, 1);
}

/* The cluster was begun anew since, at a point in time, and counts its epochs from 1 again. */
TEST(test_a_backup_with_epochs_that_have_not_been_is_cloned)
{
    struct lab_pg *pg;

    running(3);
    pg = &lab_node(lab, 3)->pg;
    lab_power_off(lab, 3);
    pg->needs_wal = true;
    pg->facts.record = (struct pg_record){.data_dir_id = 77, .marker_epoch = 9};
    pg->facts.wal_end.lsn = 0; /* A backup may come without WAL. */
    pg->clone_count = 0;
    lab_power_on(lab, 3);
    lab_run(lab, 20000);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(pg->clone_count, 1);
}

/* The archive also has the WAL of a timeline that the cluster has left. */
TEST(test_a_copy_that_the_archive_leads_astray_is_cloned)
{
    static const struct {
        bool is_allowed;
        bool was_primary;
        bool is_cloned;
    } cases[] = {
        {true,  false, true },
        {true,  true,  false},
        {false, false, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct lab_pg *pg;

        running(3);
        pg = &lab_node(lab, 3)->pg;
        lab->dynamic.clone_diverged = false;
        lab->dynamic.clone_without_wal = cases[i].is_allowed;
        lab_power_off(lab, 3);
        lab_switchover(lab, 2, 1, 2, 7);
        lab_until(lab, another_serves, 3 * TTL_MS);
        if (!cases[i].was_primary) {
            pg->facts.record = (struct pg_record){.data_dir_id = 77};
        } else {
            pg->facts.record.data_dir_id = lab_cluster(lab)->history[0].data_dir_id;
        }
        pg->gets_no_wal = pg->facts.restores_wal = true;
        pg->clone_count = 0;
        lab_power_on(lab, 3);
        lab_run(lab, 1000);
        assert_int_equal(pg->facts.record.follow_epoch, 2);
        pg->lsn += 1000000;
        pg->gets_no_wal = false;
        lab_run(lab, 10000);
        assert_int_equal(pg->clone_count, cases[i].is_cloned);
        assert_true(lab_all_is_well(lab) || !cases[i].is_cloned);
    }
}

/* Its only method restores a backup that does not fit. Each copy may take hours. */
TEST(test_a_node_is_not_copied_for_ever)
{
    uint32_t count;

    come_back_diverged(false, true);
    lab_node(lab, 1)->pg.brings_branch = true;
    lab_run(lab, 30000);
    assert_int_equal(lab_node(lab, 1)->pg.clone_count, 2);
    assert_non_null(strstr(lab_node(lab, 1)->ha->why_failed, "create_replica_methods"));
    lab_run_long(lab, 60 * 60000);
    count = lab_node(lab, 1)->pg.clone_count;
    assert_in_range(count, 5, 9);
    lab_node(lab, 1)->pg.brings_branch = false;
    lab_run_long(lab, 15 * 60000);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(lab_node(lab, 1)->pg.clone_count, count + 1);
}

/* Seed 4255076: after three of these, the next copy that was needed waited for four minutes. */
TEST(test_a_copy_that_an_operator_asks_for_makes_no_pause_longer)
{
    come_back_diverged(false, true);
    lab_node(lab, 1)->pg.brings_branch = true;
    lab_run(lab, 30000);
    assert_int_equal(lab_node(lab, 1)->pg.clone_count, 2);
    lab_local(lab, 1, HA_LOCAL_REINIT, 7);
    lab_run(lab, 30000);
    assert_int_equal(lab_node(lab, 1)->pg.clone_count, 4);
}

/* --- Replicas that get no WAL. --- */

static bool is_healthy_replica(uint64_t id)
{
    struct ha_health health;

    ha_health(lab_node(lab, id)->ha, lab->now_ms, &health);
    return health.replica && health.running && !health.cut_off;
}

static void lose_wal(uint64_t id)
{
    lab_node(lab, id)->pg.wal_removed = true;
}

/* Since the cluster was formed. */
static void forget_clones(void)
{
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].pg.clone_count = 0;
    }
}

TEST(test_replicas_whose_wal_is_removed_are_cloned_one_after_the_other)
{
    running(4);
    forget_clones();
    for (uint64_t id = 1; id <= 4; id++) {
        if (id != lab_primary(lab)) {
            lose_wal(id);
        }
    }
    for (uint64_t end_ms = lab->now_ms + 20000; lab->now_ms < end_ms; lab_step(lab)) {
        uint32_t down = 0;

        for (uint64_t id = 1; id <= 4; id++) {
            down += lab_node(lab, id)->pg.facts.run != PG_RUN_UP ? 1 : 0;
        }
        assert_true(down <= 1);
    }
    assert_true(lab_all_is_well(lab));
    for (uint64_t id = 1; id <= 4; id++) {
        assert_int_equal(lab_node(lab, id)->pg.clone_count, id == lab_primary(lab) ? 0 : 1);
    }
    assert_int_equal(epoch(), 1);
}

static uint64_t a_replica(void)
{
    return lab_primary(lab) == 1 ? 2 : 1;
}

TEST(test_a_replica_without_wal_is_not_cloned_in_a_circle)
{
    uint64_t id;

    running(3);
    forget_clones();
    id = a_replica();
    for (uint64_t end_ms = lab->now_ms + 1800000; lab->now_ms < end_ms; lab_run_long(lab, 1000)) {
        lose_wal(id); /* It is removed faster than it can be copied. */
    }
    assert_in_range(lab_node(lab, id)->pg.clone_count, 3, 6);
    assert_non_null(
        strstr(lab_node(lab, id)->ha->why_failed, "min, unless you run `pgbatonctl reinit`"));
}

TEST(test_a_replica_without_wal_is_left_alone_if_the_settings_say_so)
{
    running(3);
    forget_clones();
    lab->dynamic.clone_without_wal = false;
    lab_node(lab, a_replica())->ha->dynamic.clone_without_wal = false;
    lose_wal(a_replica());
    lab_run(lab, 120000);
    assert_int_equal(lab_node(lab, a_replica())->pg.clone_count, 0);
    assert_int_equal(lab_node(lab, a_replica())->pg.facts.run, PG_RUN_UP);
    assert_non_null(strstr(lab_node(lab, a_replica())->ha->why_failed, "pgbatonctl reinit"));
}

/* Another start does not help, so the daemon looks for the reason. */
TEST(test_a_replica_whose_files_are_damaged_is_cloned)
{
    uint64_t id;

    running(3);
    forget_clones();
    id = a_replica();
    lab_node(lab, id)->pg.is_damaged = true;
    lab_postgres_dies(lab, id);
    lab_run(lab, 1000);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_node(lab, id)->pg.clone_count, 1);
    assert_false(lab_node(lab, id)->pg.facts.observed);
    assert_int_equal(epoch(), 1);
}

TEST(test_a_node_that_ends_is_not_cloned_if_that_loses_data_or_does_not_help)
{
    static const struct {
        bool machine_at_fault;
        bool is_forbidden;
        bool wrote_last;
        const char *why;
    } cases[] = {
        {true,  false, false, "no space left"      },
        {false, true,  false, "`pgbatonctl reinit`"},
        {false, false, true,  "`pgbatonctl reinit`"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct lab_node *node;
        uint64_t starts;

        running(3);
        forget_clones();
        node = lab_node(lab, cases[i].wrote_last ? lab_primary(lab) : a_replica());
        lab->dynamic.clone_without_wal = !cases[i].is_forbidden;
        node->ha->dynamic.clone_without_wal = !cases[i].is_forbidden;
        if (cases[i].wrote_last) {
            lab_power_off(lab, node->id);
            lab_until(lab, another_serves, 3 * TTL_MS);
            lab_power_on(lab, node->id);
        } else {
            lab_postgres_dies(lab, node->id);
        }
        node->pg.machine_at_fault = cases[i].machine_at_fault;
        node->pg.is_damaged = !cases[i].machine_at_fault;
        lab_run(lab, 60000);
        assert_int_equal(node->pg.clone_count, 0);
        assert_non_null(strstr(node->ha->why_failed, cases[i].why));
        starts = node->pg.start_count;
        lab_run_long(lab, 10 * 60000);
        assert_in_range(node->pg.start_count - starts, 10, 40); /* With longer pauses. */
        node->pg.is_damaged = node->pg.machine_at_fault = false;
        lab_until(lab, lab_all_is_well, 70000);
        lab_run(lab, 10000);
        assert_true(lab_all_is_well(lab));
        assert_false(node->pg.facts.observed);
    }
}

/* Else it would wait for hours when it is to be copied again some day. */
TEST(test_copies_that_became_the_primary_are_not_counted_as_failures)
{
    running(3);
    lab_node(lab, lab_primary(lab))->ha->supply.copy_count = 5;
    lab_run(lab, 1000);
    assert_int_equal(lab_node(lab, lab_primary(lab))->ha->supply.copy_count, 0);
}

/* Without its only replica a primary that is being stopped would end with commits of its own. */
TEST(test_a_replica_does_not_restart_for_its_log_while_the_primary_is_moved)
{
    struct ha *ha;

    running(3);
    lab_run(lab, 10000);
    ha = lab_node(lab, a_replica())->ha;
    ha->facts.observed = true;
    assert_true(damage_ends_observation(ha));
    ha->cluster.request = (struct cluster_request){.kind = CLUSTER_REQUEST_SWITCHOVER, .id = 7};
    assert_false(damage_ends_observation(ha));
}

/* Its log could tell nothing, and the restart for the usual one would end all its sessions again.
 */
TEST(test_a_replica_that_somebody_stops_again_and_again_is_not_observed)
{
    struct lab_node *node;
    uint64_t starts;

    running(3);
    node = lab_node(lab, a_replica());
    starts = node->pg.start_count;
    for (int i = 0; i < 2; i++) {
        lab_shut_down_by_hand(lab, node->id);
        lab_run(lab, 1000);
    }
    lab_run(lab, 20000);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(node->pg.start_count, starts + 2);
}

/* Another program has its port, for example. */
TEST(test_a_replica_that_failed_to_start_is_not_said_to_have_crashed)
{
    for (int comes_up = 0; comes_up < 2; comes_up++) {
        struct findings found = {0};
        struct lab_node *node;

        running(3);
        node = lab_node(lab, a_replica());
        node->pg.needs_wal = node->pg.stalled = !comes_up;
        lab_postgres_dies(lab, node->id);
        lab_run(lab, 2000);
        assert_int_equal(node->pg.facts.run, comes_up ? PG_RUN_UP : PG_RUN_STARTING);
        node->pg.needs_wal = node->pg.stalled = false;
        lab_postgres_dies(lab, node->id);
        lab_run(lab, 3000);
        collect_own(node->ha, false, &found);
        assert_non_null(strstr(
            found_of(&found, TOPIC_SERVER),
            comes_up ? "observed_standby: its PostgreSQL exited several times, so"
                     : "observed_standby: its PostgreSQL failed to start, so"));
    }
}

/* Its usual log may be what ends it. */
TEST(test_a_replica_restarts_for_its_log_only_once_while_nobody_is_primary)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, a_replica());
    node->ha->facts.observed = true;
    node->ha->cluster.phase = CLUSTER_REVOKED;
    assert_true(damage_ends_observation(node->ha));
    damage_note_unobserved(node->ha);
    assert_false(damage_ends_observation(node->ha));
}

/* The cluster before had an epoch 1 too, and this replica has not followed the new one yet. */
TEST(test_wal_of_a_cluster_before_is_not_taken_for_that_of_a_new_epoch)
{
    struct ha *ha;

    running(3);
    ha = lab_node(lab, a_replica())->ha;
    ha->cluster.history[0].parent = 1;
    ha->cluster.history[0].start.timeline = 1;
    ha->cluster.history[0].served_at.timeline = 2;
    ha->facts.position.timeline = ha->facts.record.follow_timeline = 1;
    assert_int_equal(postgres_position(ha).timeline, 1);
    ha->facts.record.follow_timeline = 2;
    assert_int_equal(postgres_position(ha).timeline, 2);
}

static void fork_wal(struct lab_node *node)
{
    node->pg.facts.record.forked = true;
    node->pg.lsn += 10000000;
}

static bool all_is_well_without_a_fork(const struct lab *any)
{
    for (uint32_t i = 0; i < any->node_count; i++) {
        if (any->nodes[i].pg.facts.record.forked) {
            return false;
        }
    }
    return lab_all_is_well(any);
}

TEST(test_a_replica_that_streams_and_may_not_follow_says_so_once_and_for_good)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, a_replica());
    lab->dynamic.clone_diverged = node->ha->dynamic.clone_diverged = false;
    lab->dynamic.clone_without_wal = node->ha->dynamic.clone_without_wal = false;
    node->pg.facts.record.marker_epoch = 9; /* No grant tells of it. */
    node->pg.facts.record.follow_epoch = 0;
    lab_run(lab, 5000);
    assert_string_equal(node->pg.facts.receiver_state, "streaming");
    assert_non_null(strstr(node->ha->why_failed, "pgbatonctl reinit"));
    assert_int_equal(node->noted[HA_NOTE_ACTION_FAILED], 1);
    node->pg.facts.record.marker_epoch = 1;
    lab_until(lab, lab_all_is_well, 5000);
    lab_run(lab, 1000);
    assert_string_equal(node->ha->why_failed, "");
}

/* By its position it would be the best one, and it lacks rows. */
TEST(test_a_replica_with_wal_of_its_own_is_never_chosen_but_mended)
{
    struct lab_node *node;
    uint64_t primary;

    running(3);
    forget_clones();
    primary = lab_primary(lab);
    node = lab_node(lab, a_replica());
    lab->dynamic.clone_diverged = node->ha->dynamic.clone_diverged = false;
    lab->dynamic.clone_without_wal = node->ha->dynamic.clone_without_wal = false;
    fork_wal(node);
    lab_run(lab, 5000);
    assert_int_equal(node->pg.clone_count, 0);
    assert_non_null(strstr(node->ha->why_failed, "pgbatonctl reinit"));
    lab_power_off(lab, primary);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), node->id);
    lab_power_on(lab, primary);
    lab_until(lab, all_is_well_without_a_fork, 60000); /* On a new timeline it can be rewound. */
    assert_int_equal(node->pg.clone_count, 0);
    lab->dynamic.clone_without_wal = node->ha->dynamic.clone_without_wal = true;
    node->pg.facts.record.forked = node->pg.facts.record.fork_has_data = true; /* It streams. */
    node->noted[HA_NOTE_ACTION_FAILED] = 0;
    lab_run(lab, 5000);
    assert_int_equal(node->pg.clone_count, 0);
    assert_int_equal(node->noted[HA_NOTE_ACTION_FAILED], 1);
    node->pg.facts.record.fork_has_data = false;
    lab_until(lab, all_is_well_without_a_fork, 60000);
    assert_int_equal(node->pg.clone_count, 1);
}

/* Its server followed the next primary while its daemon was away. So its record names the timeline
 * before, and it looked like a node that has nothing of its own. */
TEST(test_a_replica_that_somebody_has_started_on_the_next_timeline_is_cloned)
{
    struct lab_node *node;
    const struct lab_pg *next;
    uint64_t primary;

    running(3);
    forget_clones();
    primary = lab_primary(lab);
    node = lab_node(lab, a_replica());
    lab_power_off(lab, node->id);
    lab_switchover(lab, primary, primary, 6 - primary - node->id, 7);
    lab_until(lab, another_serves, 20000);
    next = &lab_node(lab, lab_primary(lab))->pg;
    node->pg.timeline = next->timeline;
    node->pg.lsn = next->lsn;
    node->pg.facts.was_primary = true;
    node->pg.facts.wal_end = node->pg.facts.control_end =
        (struct pg_position){.timeline = next->timeline, .lsn = next->lsn};
    lab_run(lab, 5000); /* The primary has written more meanwhile. */
    lab_power_on(lab, node->id);
    lab_until(lab, lab_all_is_well, 60000);
    assert_int_equal(node->pg.clone_count, 1);
}

/* A base backup of the primary has the primary's record, so the two data directories have one id.
 */
TEST(test_a_copy_of_the_primary_that_somebody_has_started_does_not_follow)
{
    struct lab_node *node;

    running(3);
    forget_clones();
    node = lab_node(lab, a_replica());
    lab->dynamic.clone_diverged = node->ha->dynamic.clone_diverged = false;
    lab_power_off(lab, node->id);
    node->pg.facts.record = lab_node(lab, lab_primary(lab))->pg.facts.record;
    node->pg.facts.was_primary = true;
    lab_run(lab, 5000); /* The primary has written more meanwhile. */
    lab_power_on(lab, node->id);
    lab_run(lab, 5000);
    assert_int_equal(node->pg.facts.run, PG_RUN_STOPPED);
    assert_non_null(strstr(node->ha->why_failed, "pgbatonctl reinit"));
    lab->dynamic.clone_diverged = node->ha->dynamic.clone_diverged = true;
    lab_until(lab, lab_all_is_well, 60000);
    assert_int_equal(node->pg.clone_count, 1);
}

/* WAL is gone after a power cut, or its disk is not mounted. */
TEST(test_a_node_that_lost_files_gives_way_and_is_cloned_if_that_is_allowed)
{
    static const struct {
        enum pg_lost lost;
        bool runs_on;
        bool is_primary;
        bool may_lose; /* What only this node had. */
        bool is_cloned;
    } cases[] = {
        {PG_LOST_FILES, false, false, false, true },
        {PG_LOST_FILES, true,  false, false, true },
        {PG_LOST_FILES, false, true,  false, false},
        {PG_LOST_FILES, false, true,  true,  true },
        {PG_LOST_DISK,  false, true,  true,  false},
        {PG_LOST_DISK,  false, false, true,  false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct lab_node *node;

        running(3);
        forget_clones();
        node = lab_node(lab, cases[i].is_primary ? lab_primary(lab) : a_replica());
        node->ha->dynamic.clone_diverged = cases[i].may_lose;
        if (!cases[i].runs_on) {
            lab_postgres_dies(lab, node->id);
        }
        node->pg.facts.data = PG_DATA_BROKEN;
        node->pg.facts.lost = cases[i].lost;
        node->pg.facts.was_primary = false;
        node->pg.facts.wal_end = node->pg.facts.control_end = (struct pg_position){.lsn = 0};
        lab_until(lab, lab_somebody_serves, 2 * TTL_MS);
        lab_run(lab, 60000);
        assert_int_not_equal(lab_primary(lab), node->id);
        assert_int_equal(node->pg.clone_count, cases[i].is_cloned);
        assert_int_equal(lab_all_is_well(lab), cases[i].is_cloned);
    }
}

/* A password that is wrong, a network that is cut. */
TEST(test_a_replica_that_gets_nothing_is_unhealthy_but_never_cloned)
{
    const uint64_t write_bytes = 1000;
    uint64_t id;

    running(3);
    forget_clones();
    id = a_replica();
    lab->write_bytes = 0;
    lab_run(lab, 2000);
    lab_node(lab, id)->pg.gets_no_wal = true;
    lab_run(lab, 60000);
    assert_true(is_healthy_replica(id)); /* It lacks nothing. */
    lab->write_bytes = write_bytes;
    lab_run(lab, 5000);
    assert_true(is_healthy_replica(id));
    lab_run(lab, 10000);
    assert_false(is_healthy_replica(id));
    lab_run(lab, 120000);
    assert_int_equal(lab_node(lab, id)->pg.clone_count, 0);
    lab_node(lab, id)->pg.gets_no_wal = false;
    lab_run(lab, 2000);
    assert_true(is_healthy_replica(id));
}

TEST(test_without_a_primary_replicas_go_on_serving_reads)
{
    uint64_t primary;

    running(3);
    primary = lab_primary(lab);
    lab_node(lab, a_replica())->settings.nofailover = true;
    lab_power_off(lab, primary);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->pg.fails_to_promote = true;
    }
    lab_run(lab, 60000);
    assert_int_equal(lab_primary(lab), 0);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_true(id == primary || is_healthy_replica(id));
    }
}

/* --- Replicas whose replay is blocked, because the primary got a higher max_connections. --- */

static void block_replay(uint64_t id)
{
    struct pg_facts *facts = &lab_node(lab, id)->pg.facts;

    facts->replay_paused = facts->replay_blocked = true;
}

TEST(test_a_replica_whose_replay_is_blocked_is_started_again)
{
    uint64_t start_id;

    running(3);
    start_id = lab_node(lab, a_replica())->pg.facts.start_id;
    lab_node(lab, a_replica())->pg.facts.replay_paused = true; /* By hand: it stays. */
    lab_run(lab, 10000);
    assert_int_equal(lab_node(lab, a_replica())->pg.facts.start_id, start_id);
    block_replay(a_replica());
    lab_run(lab, 2000);
    assert_int_not_equal(lab_node(lab, a_replica())->pg.facts.start_id, start_id);
    assert_false(lab_node(lab, a_replica())->pg.facts.replay_blocked);
    assert_true(lab_all_is_well(lab));
}

static bool a_standby_is_granted(const struct lab *any)
{
    return lab_cluster(any)->epoch == 2 && lab_cluster(any)->phase == CLUSTER_GRANTED;
}

TEST(test_a_grantee_whose_replay_is_blocked_is_started_again_first)
{
    running(3);
    lab_power_off(lab, lab_primary(lab));
    lab_until(lab, a_standby_is_granted, 3 * TTL_MS);
    block_replay(lab_cluster(lab)->last.node);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(epoch(), 2);
}

TEST(test_a_dead_daemon_ends_its_server_by_the_deadline)
{
    uint64_t deadline_ms;

    running(3);
    deadline_ms = lab_node(lab, 1)->pg.deadline_ms;
    lab_daemon_dies(lab, 1);
    while (lab->now_ms + LAB_STEP_MS < deadline_ms) {
        lab_step(lab);
    }
    assert_int_equal(lab_node(lab, 1)->pg.facts.run, PG_RUN_STOPPED);
    lab_until(lab, another_serves, TTL_MS);
}

/* --- What people ask for. --- */

TEST(test_a_switchover_loses_nothing)
{
    const struct cluster_grant *grant;

    running(3);
    lab_switchover(lab, 2, 1, 3, 7);
    lab_until(lab, another_serves, 500);
    assert_int_equal(lab_primary(lab), 3);
    grant = &lab_cluster(lab)->last;
    assert_true(grant->start.lsn == lab_node(lab, 1)->pg.lsn);
    lab_until(lab, lab_all_is_well, 3000);
    assert_reply(2, 7, 200);
    assert_int_equal(lab_count(lab, COMMAND_REVOKE), 1); /* The first epoch's alone. */
    assert_int_equal(lab_node(lab, 1)->noted[HA_NOTE_DIVERGED], 0);
}

TEST(test_a_switchover_goes_to_nobody_who_has_more_than_the_primary_wrote)
{
    running(2);
    lab_switchover(lab, 1, 1, 2, 7);
    lab_until(lab, first_server_stops, 100);
    lab_node(lab, 2)->pg.lsn += 1u << 20;
    lab_node(lab, 2)->pg.facts.received_lsn = lab_node(lab, 2)->pg.lsn;
    lab_until(lab, another_serves, 20000);
    assert_int_equal(lab_primary(lab), 1);
    assert_reply(1, 7, 503);
}

TEST(test_a_switchover_that_is_broken_off_leaves_the_old_primary_under_a_new_epoch)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = true; /* It streams, and never gets the last of it. */
    lab_switchover(lab, 1, 1, 3, 7);
    lab_until(lab, is_handed_over, 6000);
    lab_until(lab, lab_somebody_serves, 500);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(epoch(), 2);
    lab_run(lab, 300);
    assert_reply(1, 7, 503);
}

/* Its stream has ended just before the stop, or the replica above it has not passed on all WAL. */
TEST(test_the_candidate_of_a_switchover_fetches_what_it_has_not_received)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = lab_node(lab, 3)->pg.fetches = true;
    lab_switchover(lab, 1, 1, 3, 7);
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(epoch(), 2);
}

TEST(test_after_a_planned_stop_a_fetch_that_has_failed_is_tried_again)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = true;
    lab_switchover(lab, 1, 1, 3, 7);
    lab_run(lab, 1500);
    assert_int_equal(lab_node(lab, 3)->ha->done.fetched_epoch, 1);
    lab_node(lab, 3)->pg.fetches = true;
    lab_until(lab, another_serves, 2000);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(epoch(), 2);
}

static bool first_node_prepares_its_stop(const struct lab *any)
{
    return any->nodes[0].pg.action.kind == PG_ACTION_PREPARE_STOP;
}

TEST(test_only_a_switchover_that_begins_makes_the_primary_log_in_elsewhere)
{
    for (int restarts = 0; restarts <= 1; restarts++) {
        struct lab_node *primary;

        running(3);
        primary = lab_node(lab, 1);
        primary->pg.prepare_ms = 1000;
        lab_node(lab, 3)->pg.facts.slots_unready = restarts == 1; /* Then the request waits. */
        lab_run(lab, 2000);
        lab_switchover(lab, 1, 1, 3, 7);
        if (restarts == 1) {
            lab_run(lab, 500);
            primary->ha->restart.wanted = true;
            primary->ha->restart.start_id = primary->pg.facts.start_id;
        }
        lab_until(lab, first_node_prepares_its_stop, 500);
        assert_int_equal(primary->pg.action.upstream.node, restarts == 1 ? 0 : 3);
    }
}

/* The other one can follow. */
TEST(test_one_replica_that_could_not_log_in_again_holds_up_no_switchover)
{
    running(3);
    lab_node(lab, 3)->pg.facts.stream_refused = true;
    lab_run(lab, 2000);
    lab_switchover(lab, 1, 1, 3, 7);
    lab_until(lab, another_serves, 1000);
}

/* Raft has the revocation on a majority of the disks. But the leader goes by what they tell it. */
TEST(test_nobody_is_granted_before_a_majority_has_told_of_its_pledge)
{
    struct ha *ha;

    running(3);
    ha = lab_node(lab, lab->leader)->ha;
    assert_true(cluster_apply(
        &ha->cluster, &(struct command){.kind = COMMAND_REVOKE, .epoch = 2}, lab->term,
        ha->log.applied_index));
    lab_run(lab, TTL_MS / 4);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
    assert_non_null(strstr(
        ha->leader.no_grant_reason, "no majority of the voters has agreed to a new primary"));
}

static bool second_epoch_is_granted(const struct lab *any)
{
    return lab_cluster(any)->epoch == 2 && lab_cluster(any)->phase == CLUSTER_GRANTED;
}

/* Rule 11: the lease of the primary before may still run. No grantee says such a thing, and the
 * leader does not rely on that. */
TEST(test_the_end_of_a_grantee_that_never_served_is_no_reason_to_hand_over)
{
    struct ha *leader;

    running(3);
    lab_node(lab, 3)->ha->settings.failover_priority = 9;
    lab_node(lab, 3)->pg.promote_ms = 10 * TTL_MS;
    lab_power_off(lab, 1);
    lab_until(lab, second_epoch_is_granted, 3 * TTL_MS);
    lab_run(lab, 100);
    assert_false(lab_cluster(lab)->last.fenced);
    leader = lab_node(lab, lab->leader)->ha;
    for (uint32_t i = 0; i < leader->peer_count; i++) {
        struct ha_status *status = &leader->peers[i].status;

        if (leader->peers[i].id == lab_cluster(lab)->last.node) {
            status->stopped =
                (struct ha_stopped){.epoch = 2, .end = status->position, .end_final = true};
        }
    }
    lab_run(lab, 100);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    assert_non_null(strstr(lab_newest(lab, COMMAND_REVOKE)->command.reason, "before it served"));
}

/* The stop then tells a position from the control file, and there may be commits behind it. */
TEST(test_no_standby_takes_over_while_nobody_knows_where_the_wal_ends)
{
    running(3);
    lab_node(lab, 1)->pg.hides_end = true;
    lab_switchover(lab, 1, 1, 3, 7);
    lab_run(lab, 2000);
    assert_int_equal(lab_node(lab, 1)->pg.facts.run, PG_RUN_STOPPED);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
}

TEST(test_a_planned_stop_that_fails_is_made_harder_once)
{
    running(3);
    lab->write_bytes = 0;
    lab_node(lab, 1)->pg.fails_to_stop = true;
    lab_switchover(lab, 2, 1, 3, 7);
    lab_until(lab, another_serves, 500);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
    assert_int_equal(lab_node(lab, 1)->noted[HA_NOTE_ACTION_FAILED], 1);
    lab_until(lab, lab_all_is_well, 3000);
    assert_reply(2, 7, 200);
}

TEST(test_a_request_that_nobody_can_carry_out_is_answered)
{
    running(3);
    lab_node(lab, 3)->cut = true;
    lab_run(lab, TTL_MS); /* Till the primary knows. */
    lab_switchover(lab, 1, 1, 3, 7);
    lab_run(lab, 16000);
    assert_reply(1, 7, 503);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(epoch(), 1);
    assert_int_equal(lab_cluster(lab)->request.kind, CLUSTER_REQUEST_NONE);
}

TEST(test_a_switchover_waits_for_a_candidate_that_has_to_read_its_identifier_again)
{
    uint64_t *identifier;

    running(3);
    identifier = &lab_node(lab, 3)->pg.facts.system_identifier;
    *identifier = 0; /* Behind a rewind. */
    lab_run(lab, 1500);
    lab_switchover(lab, 1, 1, 3, 7);
    lab_run(lab, 1000);
    assert_int_equal(lab_cluster(lab)->request.kind, CLUSTER_REQUEST_SWITCHOVER);
    *identifier = lab_cluster(lab)->system_identifier;
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_switchover_waits_for_a_candidate_that_lags_too_much)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 20000;
    lab_run(lab, 11000); /* More than may be sent meanwhile. */
    lab_switchover(lab, 1, 1, 3, 7);
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    lab_node(lab, 3)->pg.stalled = false;
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 3);
    lab_until(lab, lab_all_is_well, 3000);
    assert_reply(1, 7, 200);
}

/* Only who stops for it loses nothing by it. */
TEST(test_a_switchover_that_has_not_begun_is_no_reason_to_lose_more)
{
    running(3);
    lab_node(lab, 3)->pg.upstream = 0;
    lab_run(lab, 11000);
    lab_switchover(lab, 2, 1, 3, 7);
    lab_run(lab, 1000);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    lab_run(lab, 1000);
    assert_reply(2, 7, 200);
    assert_string_equal(lab_reply(lab, 2, 7)->text, "Switched over to \"n2\" instead of \"n3\"");
}

/* Who was named lacks the last of it, the other one has it all, and nobody comes back. */
TEST(test_a_switchover_whose_primary_is_lost_meanwhile_goes_to_who_has_all)
{
    running(3);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 500);
    lab_switchover(lab, 2, 1, 3, 7);
    lab_until(lab, first_server_is_stopped, 1000);
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
}

/* Nor is it handed back to a node that is not there. */
TEST(test_a_switchover_whose_primary_is_lost_meanwhile_is_not_handed_back)
{
    running(3);
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 500);
    lab_switchover(lab, 2, 1, 3, 7);
    lab_until(lab, first_server_is_stopped, 1000);
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
}

TEST(test_a_failover_to_a_node_that_was_named_is_made_whatever_it_lacks)
{
    running(3);
    lab_node(lab, 3)->pg.upstream = 0;
    lab_run(lab, 11000);
    lab_power_off(lab, 1);
    lab_ask(
        lab, 3,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 3},
    });
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_switchover_planned_for_later_decides_nothing_now)
{
    running(3);
    lab_ask(
        lab, 1,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request =
                {.kind = CLUSTER_REQUEST_SWITCHOVER,
                          .id = 7,
                          .from = 1,
                          .to = 3,
                          .scheduled_wall_ms = lab->now_ms + 3600000},
    });
    lab_run(lab, 1000);
    assert_reply(1, 7, 202);
    assert_false(lab_node(lab, 1)->update.watch_closely); /* Nor is anybody in a hurry. */
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 1000);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

TEST(test_a_switchover_planned_for_later_begins_at_its_hour)
{
    running(3);
    lab_ask(
        lab, 1,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request =
                {.kind = CLUSTER_REQUEST_SWITCHOVER,
                          .id = 7,
                          .from = 1,
                          .to = 3,
                          .scheduled_wall_ms = lab->now_ms + 5000},
    });
    lab_run(lab, 4500);
    assert_int_equal(lab_primary(lab), 1);
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
}

TEST(test_a_primary_that_leaves_hands_over)
{
    running(3);
    lab_local(lab, 1, HA_LOCAL_LEAVE, 0);
    lab_until(lab, another_serves, 1000);
    assert_int_not_equal(lab_primary(lab), 1);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
    lab_run(lab, 1000);
    assert_true(lab_node(lab, 1)->left);
}

TEST(test_the_ttl_changes_in_two_steps)
{
    const char *config = "{\"ttl\":4}";
    uint64_t beside_ms;

    running(3);
    lab->dynamic.ttl_ms = 4000;
    lab_ask(
        lab, 1,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 7,
            .config_version = lab_cluster(lab)->config_version,
            .config = config,
            .config_size = (uint32_t)strlen(config),
        });
    lab_run(lab, 500);
    assert_reply(1, 7, 200);
    beside_ms = lab_newest(lab, COMMAND_TTL_BESIDE)->at_ms;
    assert_int_equal(lab_cluster(lab)->ttl_ms, TTL_MS);
    assert_int_equal(lab_cluster(lab)->ttl_other_ms, 4000);
    lab_run(lab, 5000);
    assert_int_equal(lab_cluster(lab)->ttl_ms, 4000);
    assert_true(lab_newest(lab, COMMAND_TTL_ALONE)->at_ms >= beside_ms + 4040);
    assert_int_equal(epoch(), 1);
}

TEST(test_a_shorter_ttl_stands_alone_only_when_no_longer_lease_can_run)
{
    const char *config = "{\"ttl\":1}";

    running(3);
    lab->dynamic.ttl_ms = 1000;
    lab_ask(
        lab, 1,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 7,
            .config_version = lab_cluster(lab)->config_version,
            .config = config,
            .config_size = (uint32_t)strlen(config),
        });
    while (lab_cluster(lab)->ttl_ms == TTL_MS) {
        lab_step(lab);
    }
    assert_true(lab_node(lab, 1)->pg.deadline_ms <= lab->now_ms + 1000);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, TTL_MS + 1000);
}

/* --- The grantee. --- */

TEST(test_a_grantee_that_lost_wal_refuses)
{
    uint64_t chosen;

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, second_grant_is_decided, 2 * TTL_MS);
    chosen = lab_newest(lab, COMMAND_GRANT)->command.node;
    lab_node(lab, chosen)->pg.lsn -= 500;
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), chosen);
    assert_int_equal(lab_node(lab, chosen)->noted[HA_NOTE_REFUSES_GRANT], 1);
}

TEST(test_a_grantee_with_another_data_directory_refuses)
{
    uint64_t chosen;

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, second_grant_is_decided, 2 * TTL_MS);
    chosen = lab_newest(lab, COMMAND_GRANT)->command.node;
    lab_node(lab, chosen)->pg.facts.record.data_dir_id++;
    lab_until(lab, another_serves, 2 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), chosen);
    assert_int_equal(lab_node(lab, chosen)->noted[HA_NOTE_REFUSES_GRANT], 1);
}

TEST(test_a_grantee_that_fails_is_left_out)
{
    running(3);
    lab_node(lab, 2)->pg.fails_to_promote = true;
    lab_node(lab, 2)->settings.failover_priority = 2;
    lab_daemon_dies(lab, 2);
    lab_daemon_starts(lab, 2);
    lab_run(lab, 2000);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 4 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(lab_node(lab, 2)->noted[HA_NOTE_ACTION_FAILED], 1);
    /* Rule 11: that it is gone says nothing of the lease before, which it never took over. */
    assert_false(lab_cluster(lab)->last.fenced);
}

/* What may be lost is counted from the last epoch that served, not from the one that failed. */
TEST(test_after_a_failed_grant_nobody_is_chosen_who_lacks_too_much)
{
    running(3);
    lab_node(lab, 2)->pg.stalled = true;
    lab_run(lab, 11000); /* More than maximum_lag_on_failover. */
    lab_node(lab, 3)->pg.fails_to_promote = true;
    lab_power_off(lab, 1);
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_newest(lab, COMMAND_GRANT)->command.node, 3);
    assert_int_equal(lab_primary(lab), 0);
    lab_node(lab, 3)->pg.fails_to_promote = false;
    lab_until(lab, lab_somebody_serves, 15000);
    assert_int_equal(lab_primary(lab), 3);
}

/* From node 1, that it has written 2 MB more than anybody knew. */
static void tell_late(void)
{
    for (uint64_t to = 2; to <= 3; to++) {
        struct lab_node *node = lab_node(lab, to);
        static struct ha_message late;

        late = (struct ha_message){.kind = HA_MESSAGE_STATUS, .from = 1, .to = to};
        late.status = *ha_known_status(node->ha, 1);
        late.status.number = 1;
        late.status.position.lsn += 2U << 20;
        ha_step(
            node->ha,
            &(struct ha_event){.kind = HA_EVENT_MESSAGE, .now_ms = lab->now_ms, .message = &late},
            &node->update);
    }
}

TEST(test_a_position_that_comes_late_counts_all_the_same)
{
    running(3);
    tell_late();
    lab_power_off(lab, 1);
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
}

static bool is_revoked(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_REVOKED;
}

/* --- What the state remembers of the last primary. --- */

#define FAR_BYTES (45u << 20)

/* The replicas do not receive the last 45 MB of node 1, which then writes no more. */
static void fall_behind(void)
{
    lab_node(lab, 2)->pg.stalled = true;
    lab_node(lab, 3)->pg.stalled = true;
    lab_node(lab, 1)->pg.lsn += FAR_BYTES;
    lab->write_bytes = 0;
    lab_run(lab, 3000);
}

static void restart_daemon(uint64_t id)
{
    lab_daemon_dies(lab, id);
    lab_run(lab, 500);
    lab_daemon_starts(lab, id);
    lab_run(lab, 5 * TTL_MS);
}

static void assert_nobody_is_granted(void)
{
    const struct ha *leader = lab_node(lab, lab->leader)->ha;

    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 1);
    assert_non_null(strstr(
        leader->leader.no_grant_reason,
        "start \"n1\", the last primary, or run a failover with a candidate: "));
}

TEST(test_restarted_daemons_promote_no_stale_replica)
{
    running(3);
    fall_behind();
    lab_power_off(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_nobody_is_granted();
    restart_daemon(2);
    restart_daemon(3);
    restart_daemon(2);
    assert_nobody_is_granted();
    lab_power_on(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

/* Nobody could say anything when the power went, and the old primary boots last. */
static void check_power_cut(uint64_t maximum_lag_bytes)
{
    lab = lab_new(3);
    lab->dynamic.maximum_lag_bytes = maximum_lag_bytes;
    settle();
    fall_behind();
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_run(lab, 1000);
    lab_power_on(lab, 2);
    lab_power_on(lab, 3);
    lab_run(lab, 10 * TTL_MS);
    assert_nobody_is_granted();
}

TEST(test_after_a_power_cut_of_all_the_last_primary_is_waited_for)
{
    static const uint64_t limits[] = {0, 1u << 20, FAR_BYTES - (1u << 20)};

    for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
        check_power_cut(limits[i]);
        lab_power_on(lab, 1);
        lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
        assert_int_equal(lab_primary(lab), 1);
    }
}

TEST(test_an_operator_may_give_up_the_last_primary)
{
    const struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 3},
    };

    check_power_cut(1u << 20);
    lab_ask(lab, 2, &failover);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_larger_limit_lets_a_replica_take_over)
{
    check_power_cut(1u << 20);
    lab->dynamic.maximum_lag_bytes = 2 * FAR_BYTES;
    restart_daemon(2); /* They read it anew. */
    restart_daemon(3);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), 1);
}

TEST(test_the_position_is_kept_as_exactly_as_the_limit_asks_for)
{
    running(3);
    lab->write_bytes = 1u << 12;
    lab_run(lab, 30000);
    assert_int_equal(lab_count(lab, COMMAND_POSITION), 0); /* Nobody lags. */
    lab_power_off(lab, 3);
    lab->write_bytes = 1u << 20; /* 100 MB a second. */
    lab_run(lab, 30000);
    assert_in_range(lab_count(lab, COMMAND_POSITION), 10, 15);
    assert_true(lab_node(lab, 1)->pg.lsn - lab_cluster(lab)->flushed_lsn <= UINT64_C(400) << 20);
}

/* A log that decides nothing would be full of them. */
TEST(test_a_position_that_cannot_be_decided_is_proposed_once)
{
    const struct command waiting = {.kind = COMMAND_POSITION, .parent = 1};
    struct lab_node *leader;
    uint32_t count = 0;

    running(3);
    fall_behind();
    leader = lab_node(lab, 1);
    leader->pg.lsn += FAR_BYTES;
    ha_log_appended(leader->ha, ha_applied_index(leader->ha) + 1, lab->term, &waiting);
    for (uint64_t now_ms = lab->now_ms; now_ms < lab->now_ms + 20000; now_ms += 100) {
        ha_step(
            leader->ha,
            &(struct ha_event){
                .kind = HA_EVENT_FACTS, .now_ms = now_ms, .facts = &leader->pg.facts},
            &leader->update);
        for (uint32_t i = 0; i < leader->update.proposal_count; i++) {
            count += leader->ha->proposals[i].kind == COMMAND_POSITION ? 1 : 0;
        }
    }
    assert_int_equal(count, 0);
}

TEST(test_the_only_grantee_tries_again_after_a_failure)
{
    running(3);
    lab_node(lab, 2)->pg.fails_to_promote = true;
    lab_node(lab, 3)->settings.nofailover = true;
    lab_daemon_dies(lab, 3);
    lab_daemon_starts(lab, 3);
    lab_run(lab, 2000);
    lab_power_off(lab, 1);
    lab_until(lab, second_node_has_failed, 3 * TTL_MS);
    lab_run(lab, 4000);
    assert_int_equal(lab_primary(lab), 0);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 2); /* It does not try in a frenzy. */
    lab_node(lab, 2)->pg.fails_to_promote = false;
    lab_until(lab, lab_somebody_serves, 10000);
    assert_int_equal(lab_primary(lab), 2);
}

static uint32_t rests(const struct lab *any)
{
    uint32_t count = 0;

    for (uint32_t i = 1; i < 3; i++) {
        count += any->nodes[i].noted[HA_NOTE_ACTION_FAILED];
    }
    return count;
}

/* Where the primary is lost and the others fail at once, they must not take turns in a frenzy. */
TEST(test_nodes_that_fail_at_once_wait_before_they_are_tried_again)
{
    running(3);
    lab_node(lab, 2)->pg.fails_to_promote = lab_node(lab, 3)->pg.fails_to_promote = true;
    lab_power_off(lab, 1);
    lab_run(lab, 60000);
    assert_in_range(rests(lab), 8, 14);
    lab_node(lab, 3)->pg.fails_to_promote = false;
    lab_until(lab, lab_somebody_serves, 12000);
    assert_int_equal(lab_primary(lab), 3);
}

/* The wait for a long lease goes by, and the one that fails would be the best again. */
TEST(test_a_node_that_fails_does_not_keep_the_others_from_their_turn)
{
    lab = lab_new(3);
    lab->dynamic.ttl_ms = 20000;
    settle();
    lab_run(lab, 60000);
    lab_node(lab, 3)->pg.stalled = true;
    lab_run(lab, 200);
    lab_node(lab, 2)->pg.fails_to_promote = true;
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 90000);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(lab_node(lab, 2)->noted[HA_NOTE_ACTION_FAILED], 1);
}

/* It answers nobody for a whole ttl, and without it there is no majority. */
TEST(test_a_grant_outlives_the_wait_of_a_voter_that_restarts)
{
    uint64_t voter;

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, second_grant_is_decided, 4 * TTL_MS);
    voter = lab_cluster(lab)->last.node == 2 ? 3 : 2;
    lab_daemon_dies(lab, voter);
    lab_daemon_starts(lab, voter);
    lab_until(lab, another_serves, 4 * TTL_MS);
    assert_int_equal(epoch(), 2);
}

TEST(test_a_grantee_whose_promotion_hangs_gives_up_in_time)
{
    lab = lab_new(3);
    lab->dynamic.primary_start_timeout_ms = 10000;
    settle();
    lab_node(lab, 2)->settings.failover_priority = 2;
    lab_daemon_dies(lab, 2);
    lab_daemon_starts(lab, 2);
    lab_run(lab, 2000);
    lab_power_off(lab, 1);
    lab_until(lab, second_grant_is_decided, 2 * TTL_MS);
    lab_node(lab, 2)->pg.hangs = true;
    lab_run(lab, 9000);
    assert_int_equal(lab_primary(lab), 0);
    lab_until(lab, another_serves, 3 * TTL_MS + 2000);
    assert_int_equal(lab_primary(lab), 3);
}

/* They were restarted, and tell where their WAL ends when they have replayed it. */
TEST(test_replicas_with_a_delay_do_not_keep_the_cluster_without_a_primary)
{
    running(3);
    lab_node(lab, 2)->pg.delays_replay = lab_node(lab, 3)->pg.delays_replay = true;
    lab_node(lab, 3)->ha->settings.nofailover = true;
    lab_power_off(lab, 1);
    lab_run(lab, 9000);
    assert_int_equal(lab_primary(lab), 0);
    assert_true(lab_node(lab, 2)->pg.delays_replay); /* The old primary may come back. */
    lab_until(lab, another_serves, 10000);
    assert_int_equal(lab_primary(lab), 2);
    assert_true(lab_node(lab, 3)->pg.delays_replay);
}

/* Its server is in recovery when the daemon comes back, and not gone for that. */
TEST(test_a_promotion_that_outlives_its_daemon_is_not_taken_for_gone)
{
    running(3);
    lab_node(lab, 2)->pg.promote_ms = 1650;
    lab_switchover(lab, 1, 1, 2, 7);
    lab_until(lab, is_handed_over, 1000);
    while (lab_node(lab, 2)->pg.action.kind != PG_ACTION_PROMOTE) {
        lab_step(lab);
    }
    lab_daemon_dies(lab, 2);
    lab_node(lab, 2)->pg.hangs = true; /* Nobody can stop it either; its guard will. */
    lab_run(lab, 1200);
    lab_daemon_starts(lab, 2);
    while (lab_node(lab, 2)->pg.facts.run != PG_RUN_STOPPED) {
        assert_int_equal(lab_count(lab, COMMAND_GRANT), 1); /* The first of all. */
        lab_step(lab);
    }
    lab_run(lab, 1000);
    lab_node(lab, 2)->pg.hangs = false;
    lab_daemon_dies(lab, 2);
    lab_daemon_starts(lab, 2);
    lab_until(lab, lab_all_is_well, 10000);
    assert_int_not_equal(lab_primary(lab), 2);
}

/* Rule 19. */
TEST(test_a_daemon_that_applies_its_log_anew_does_nothing_about_old_entries)
{
    struct lab_node *node;

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 2 * TTL_MS);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 10000);
    node = lab_node(lab, lab_primary(lab) == 2 ? 3 : 2);
    memset(node->noted, 0, sizeof node->noted);
    node->applies_slowly = true;
    lab_daemon_dies(lab, node->id);
    lab_daemon_starts(lab, node->id);
    for (uint32_t i = 0; i < 100; i++) {
        lab_step(lab);
        assert_true(node->pg.facts.conninfo_set);
    }
    assert_int_equal(node->applied_count, lab->log_count);
    assert_int_equal(node->noted[HA_NOTE_PLEDGED], 0);
    assert_true(lab_all_is_well(lab));
}

static bool second_node_is_writable(const struct lab *any)
{
    return any->nodes[1].pg.facts.writable;
}

static bool first_node_has_a_marker(const struct lab *any)
{
    return any->nodes[0].pg.facts.record.marker_epoch != 0;
}

static bool is_revoked_again(const struct lab *any)
{
    return lab_count(any, COMMAND_REVOKE) == 2;
}

/* Rule 34: replicas may have WAL of this epoch that its disk has lost (seed 3903092). */
TEST(test_a_grantee_that_was_down_after_its_marker_needs_another_epoch)
{
    lab = lab_new(3);
    lab_until(lab, first_node_has_a_marker, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    assert_int_equal(lab_count(lab, COMMAND_SERVING), 0);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_until(lab, is_revoked_again, 10000);
    lab_until(lab, lab_somebody_serves, 4000); /* It did nothing wrong, so it does not rest. */
    assert_int_equal(epoch(), 2);
    lab_until(lab, lab_all_is_well, 10000);
}

TEST(test_so_does_one_that_was_down_during_its_start_in_place)
{
    running(3);
    lab_local(lab, 1, HA_LOCAL_RESTART, 7);
    lab_until(lab, is_handed_over, 2000);
    lab_node(lab, 1)->pg.hangs = true;
    lab_run(lab, 100);
    assert_int_equal(lab_node(lab, 1)->pg.facts.record.marker_epoch, 1);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_node(lab, 1)->pg.hangs = false;
    lab_node(lab, 1)->applies_slowly = true; /* So it sees the epoch before again. */
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_until(lab, lab_all_is_well, 20000);
    assert_true(lab_cluster(lab)->last.served_at.timeline > 1);
}

/* Rule 14: the power went before it had SERVING on its own disk, and the others decided it. */
TEST(test_a_grantee_that_does_not_know_that_it_served_does_not_start_again)
{
    struct lab_node *grantee;

    running(3);
    lab_switchover(lab, 1, 1, 2, 7);
    lab_until(lab, is_handed_over, 2000);
    lab_step(lab);
    grantee = lab_node(lab, 2);
    grantee->gets_no_log = true;
    lab_until(lab, second_node_is_writable, 2000);
    lab_until(lab, second_epoch_serves, 2000);
    lab_power_off(lab, 2);
    lab_power_on(lab, 2);
    for (uint32_t i = 0; i < 300; i++) {
        lab_step(lab);
        assert_false(grantee->pg.facts.writable);
    }
    grantee->gets_no_log = false;
    lab_until(lab, lab_all_is_well, 10000);
    assert_true(epoch() > 2);
}

/* Nobody answers the primary any more; the other one that it believes in is a witness. `newest` is
 * an entry that its log has and that it has not applied; NULL: none. */
static bool lasts_alone(uint32_t decided_count, const struct command *newest)
{
    struct ha_raft raft = {
        .leader = true,
        .leader_id = 1,
        .position_checked = true,
        .member = true,
        .member_count = 2,
        .members = {{.id = 1, .voter = true}, {.id = 2, .voter = true}},
        .decided_count = decided_count,
        .decided_ids = { 1,                       2,                        3},
    };
    struct lab_node *primary;

    lab = lab_new(3);
    lab->dynamic.failsafe_mode = true;
    settle();
    primary = lab_node(lab, lab_primary(lab));
    assert_int_equal(primary->id, 1);
    raft.term = lab->term;
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        primary->ha->cluster.members[i].witness = primary->ha->cluster.members[i].id == 2;
    }
    if (newest != NULL) {
        ha_log_appended(primary->ha, primary->log_count + 1, lab->term, newest);
    }
    for (uint64_t now_ms = lab->now_ms; now_ms < lab->now_ms + 2 * TTL_MS; now_ms += 10) {
        ha_step(
            primary->ha, &(struct ha_event){.kind = HA_EVENT_RAFT, .now_ms = now_ms, .raft = &raft},
            &primary->update);
    }
    return lease_holder_runs(&primary->ha->holder, lab->now_ms + 2 * TTL_MS);
}

static void make_witness(uint64_t id)
{
    lab_power_off(lab, id);
    lab_node(lab, id)->settings.witness = true;
    lab_power_on(lab, id);
    lab_run(lab, TTL_MS);
}

TEST(test_before_the_first_epoch_members_come_in)
{
    lab = lab_new(3);
    lab_power_off(lab, 1);
    make_witness(2);
    make_witness(3);
    assert_int_equal(membership_changes(), 0);
    lab_node(lab, 1)->lost_its_store = true;
    lab_run(lab, TTL_MS);
    assert_true(membership_changes() > 0);
    assert_int_equal(epoch(), 0);
}

/* The node ran PostgreSQL before this cluster. */
static void has_data(uint64_t id, uint32_t timeline, uint64_t lsn, bool was_primary)
{
    struct lab_pg *pg = &lab_node(lab, id)->pg;

    pg->timeline = timeline;
    pg->lsn = lsn;
    pg->facts.data = PG_DATA_VALID;
    pg->facts.system_identifier = 7;
    pg->facts.record.data_dir_id = id;
    pg->facts.shut_down_cleanly = true;
    pg->facts.was_primary = was_primary;
    pg->facts.wal_end = (struct pg_position){.timeline = timeline, .lsn = lsn};
    pg->facts.control_end = pg->facts.wal_end;
}

#define PAGES(n) ((n)*UINT64_C(8192) * 10)

/* Later its target would mean that the node leaves the line of the cluster. */
TEST(test_a_restored_backup_is_recovered_only_before_the_first_epoch)
{
    const struct lab_pg *pg;

    lab = lab_new(3);
    pg = &lab_node(lab, 1)->pg;
    has_data(1, 1, PAGES(9), false);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(pg->recover_count, 1);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 3 * TTL_MS);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(pg->recover_count, 1);
}

TEST(test_existing_data_waits_for_a_node_that_may_have_been_the_primary)
{
    static const struct {
        const char *what;
        struct {
            uint32_t timeline;
            uint64_t lsn;
            bool was_primary;
        } nodes[3];
        uint64_t late;
        bool waits;
        uint64_t primary;
    } cases[] = {
        {"its daemon is the last to come",
         {{1, PAGES(9), true}, {1, PAGES(5), false}, {1, PAGES(4), false}},
         1, true,
         1},
        {"only a replica is missing",
         {{1, PAGES(9), true}, {1, PAGES(9), false}, {1, PAGES(4), false}},
         3, false,
         1},
        {"the one that is there was replaced by it",
         {{2, PAGES(8), true}, {1, PAGES(7), true}, {2, PAGES(6), false}},
         1, true,
         1},
        {"a replica shows that there was another one",
         {{1, PAGES(8), true}, {1, PAGES(6), true}, {1, PAGES(7), false}},
         1, true,
         1},
        {"all are there, and the one that was replaced has the longer WAL",
         {{1, PAGES(9), true}, {2, PAGES(8), true}, {2, PAGES(7), false}},
         0, false,
         2},
        {"it is lost, and all others are there",
         {{1, PAGES(7), false}, {1, PAGES(8), false}, {1, PAGES(6), false}},
         0, false,
         2},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        print_message("# %s\n", cases[i].what);
        lab = lab_new(3);
        for (uint64_t id = 1; id <= 3; id++) {
            has_data(
                id, cases[i].nodes[id - 1].timeline, cases[i].nodes[id - 1].lsn,
                cases[i].nodes[id - 1].was_primary);
        }
        if (cases[i].late != 0) {
            lab_power_off(lab, cases[i].late);
        }
        lab_run(lab, 10000);
        assert_int_equal(lab_count(lab, COMMAND_GRANT), cases[i].waits ? 0 : 1);
        if (cases[i].waits) {
            assert_non_null(strstr(
                lab_node(lab, lab->leader)->ha->leader.no_grant_reason,
                "run a failover with a candidate"));
        }
        if (cases[i].late != 0) {
            lab_power_on(lab, cases[i].late);
        }
        settle();
        assert_int_equal(lab_primary(lab), cases[i].primary);
    }
}

TEST(test_existing_data_that_were_reset_are_chosen_only_without_replicas)
{
    for (uint64_t with_data = 1; with_data <= 2; with_data++) {
        lab = lab_new(3);
        for (uint64_t id = 1; id <= with_data; id++) {
            has_data(id, 1, id == 1 ? PAGES(9) : PAGES(5), id == 1);
        }
        lab_node(lab, 1)->pg.facts.is_minimal = lab_node(lab, 1)->pg.facts.was_reset = true;
        settle();
        assert_int_equal(lab_primary(lab), with_data);
    }
}

TEST(test_a_single_server_waits_a_moment_for_a_member_that_it_has_not_heard)
{
    lab = lab_new(3);
    has_data(2, 1, PAGES(9), true);
    lab_node(lab, 2)->parted = 1U << 3;
    for (uint32_t i = 0; i < 200 && lab_cluster(lab)->phase == CLUSTER_NONE; i++) {
        lab_run(lab, 100);
    }
    lab_run(lab, 500);
    lab_node(lab, 2)->parted = 0;
    lab_until(lab, lab_somebody_serves, 20000);
    assert_int_equal(lab_cluster(lab)->last.served_at.timeline, 1);
}

/* A promotion would empty its unlogged tables. But a node that is not heard may be its replica. */
TEST(test_a_single_server_that_was_shut_down_goes_on_as_it_is)
{
    for (uint32_t missing = 0; missing <= 1; missing++) {
        lab = lab_new(3);
        has_data(1, 1, PAGES(9), true);
        if (missing == 1) {
            lab_power_off(lab, 3);
        }
        lab_until(lab, lab_somebody_serves, 20000);
        assert_int_equal(lab_cluster(lab)->last.served_at.timeline, 1 + missing);
    }
}

TEST(test_a_new_database_gives_way_to_data_that_come_in_time)
{
    lab = lab_new(3);
    lab_daemon_dies(lab, 3);
    lab_until(lab, somebody_initialises, 20000);
    has_data(3, 1, PAGES(9000), true);
    lab_daemon_starts(lab, 3);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_primary(lab), 3);
    lab_run(lab, 3000);
    assert_false(lab_node(lab, 1)->fatal || lab_node(lab, 2)->fatal);
}

/* The stores of all nodes are lost, and the only database left may not be what people want. */
TEST(test_no_new_cluster_is_made_beside_forked_data)
{
    lab = lab_new(3);
    has_data(1, 1, PAGES(9), false);
    lab_node(lab, 1)->pg.facts.record.forked = true;
    lab_run(lab, 10000);
    assert_int_equal(lab_count(lab, COMMAND_INIT), 0);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), 0);
    lab_node(lab, 1)->pg.facts.record = (struct pg_record){.data_dir_id = 9}; /* By an operator. */
    lab_until(lab, lab_somebody_serves, 20000);
    assert_int_equal(lab_primary(lab), 1);
}

/* Only its control file shows this. It never pledges, so a request for it must not wait. */
TEST(test_a_replica_that_was_started_as_a_primary_says_that_it_cannot_take_over)
{
    struct lab_node *node;
    struct ha_status status;

    running(3);
    node = lab_node(lab, a_replica());
    lab_node(lab, 6 - lab_primary(lab) - node->id)->ha->settings.nofailover = true;
    lab->dynamic.clone_diverged = lab->dynamic.clone_without_wal = false;
    lab_power_off(lab, node->id);
    node->pg.facts.was_primary = true;
    node->pg.facts.control_end.timeline = node->pg.timeline;
    lab_power_off(lab, lab_primary(lab));
    lab_power_on(lab, node->id);
    lab_run(lab, 10000);
    status_fill(node->ha, &status);
    assert_int_equal(status.data, PG_DATA_PARTIAL);
    assert_true(findings_find(&status.findings, FINDING_WAL_FORKED, NULL));
}

/* They remove the record in the data directory. */
TEST(test_an_operator_may_go_on_with_forked_data)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, a_replica());
    lab_power_off(lab, lab_primary(lab));
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->pg.facts.record.forked = true;
    }
    lab_run(lab, 30000);
    assert_false(lab_somebody_serves(lab));
    node->pg.facts.record = (struct pg_record){.data_dir_id = 99};
    lab_ask(
        lab, node->id,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 9, .to = node->id},
    });
    lab_until(lab, lab_somebody_serves, 30000);
    assert_int_equal(lab_primary(lab), node->id);
}

TEST(test_an_operator_names_the_first_primary_if_the_last_one_is_lost)
{
    lab = lab_new(3);
    has_data(1, 1, PAGES(9), true);
    has_data(2, 1, PAGES(5), false);
    has_data(3, 1, PAGES(6), false);
    lab_power_off(lab, 1);
    lab_run(lab, 10000);
    lab_ask(
        lab, 3,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 9, .to = 2},
    });
    lab_until(lab, lab_somebody_serves, 5000);
    assert_int_equal(lab_primary(lab), 2);
}

/* The first node leads first. */
TEST(test_the_cluster_begins_with_the_configuration_of_whoever_has_one)
{
    static const struct {
        const char *configs[3];
        bool witness; /* The first node. */
        const char *want;
    } cases[] = {
        {{NULL, "{\"ttl\":3}", NULL}, true,  "{\"ttl\":3}"},
        {{NULL, NULL, "{\"ttl\":3}"}, false, "{\"ttl\":3}"},
        {{"{}", "{\"ttl\":3}", NULL}, false, "{}"         },
        {{NULL, NULL, NULL},          true,  "{}"         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        lab = lab_new(3);
        for (uint64_t id = 1; id <= 3; id++) {
            lab_power_off(lab, id);
            lab_node(lab, id)->settings.initial_config = cases[i].configs[id - 1];
            lab_node(lab, id)->settings.witness = id == 1 && cases[i].witness;
            lab_power_on(lab, id);
        }
        lab_until(lab, lab_somebody_serves, 20000);
        assert_string_equal(lab_cluster(lab)->config, cases[i].want);
    }
}

/* The node with the data is not the one that leads first. */
TEST(test_only_a_cluster_without_data_begins_with_the_new_configuration)
{
    static const char safe[] = "{\"ttl\":2,\"strict_reads\":true}";
    static const char kept[] = "{\"ttl\":2,\"strict_reads\":false}";

    for (int is_new = 0; is_new <= 1; is_new++) {
        lab = lab_new(3);
        if (!is_new) {
            has_data(3, 1, PAGES(9), true);
        }
        for (uint64_t id = 1; id <= 3; id++) {
            lab_power_off(lab, id);
            lab_node(lab, id)->settings.new_config = safe;
            lab_node(lab, id)->settings.kept_config = id == 3 ? kept : NULL;
            lab_power_on(lab, id);
        }
        lab_until(lab, lab_somebody_serves, 20000);
        assert_string_equal(lab_cluster(lab)->config, is_new ? safe : kept);
    }
}

/* Node 1 leads first. The last primary is node 3, and node 2 has more WAL than node 1. */
TEST(test_a_cluster_without_stores_takes_the_configuration_of_the_newest_data)
{
    static const char *const copies[] = {"{\"n\":1}", "{\"n\":2}", "{\"n\":3}"};
    static const struct {
        const char
            *nodes; /* Has a copy, a damaged one or none, is a witness, or is of an old epoch. */
        int taken;  /* 0: none is. */
    } cases[] = {
        {"ccc", 3},
        {"wcc", 3},
        {"ccn", 2},
        {"ccd", 2},
        {"cdd", 1},
        {"cco", 2},
        {"ndd", 0},
        {"ood", 0}
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        lab = lab_new(3);
        for (uint64_t id = 1; id <= 3; id++) {
            const char kind = cases[i].nodes[id - 1];
            struct lab_node *node = lab_node(lab, id);

            lab_power_off(lab, id);
            if (kind != 'w') {
                has_data(id, 1, PAGES(id == 2 ? 9 : 8), id == 3);
                node->pg.facts.record.marker_epoch = kind == 'o' ? 1 : 2;
            }
            node->settings.witness = kind == 'w';
            node->settings.kept_config = kind == 'c' || kind == 'o' ? copies[id - 1] : NULL;
            node->settings.is_kept_config_damaged = kind == 'd';
            lab_power_on(lab, id);
        }
        lab_run(lab, 20000);
        assert_string_equal(
            lab_cluster(lab)->config, cases[i].taken == 0 ? "" : copies[cases[i].taken - 1]);
    }
}

TEST(test_a_node_with_the_name_or_address_of_a_member_is_refused)
{
    static const struct {
        struct cluster_member member;
        const char *refusal; /* "": it joins. */
    } cases[] = {
        {{.name = "N2", .pg_host = "10.0.0.9", .pg_port = 5432},
         "its name is already used by member \"n2\""                      },
        {{.name = "n9", .pg_host = "127.0.0.1", .pg_port = 5432},
         "its postgresql.connect_address is already used by member \"n1\""},
        {{.name = "n9", .pg_host = "127.0.0.1", .pg_port = 5433}, ""      },
        {{.name = "n9", .witness = true},                         ""      },
    };

    running(3);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        lab->visitor = (struct ha_stranger){.id = 77 + i, .empty = true};
        cluster_member_claims(&cases[i].member, lab->visitor.claims);
        lab->visitor_joined = false;
        lab->refusal.text[0] = '\0';
        lab_run(lab, TTL_MS);
        assert_string_equal(lab->refusal.text, cases[i].refusal);
        assert_int_equal(lab->visitor_joined, cases[i].refusal[0] == '\0');
    }
}

/* Two witnesses do not hear the primary; nobody else could be granted. */
static void lose_only_primary(void)
{
    running(3);
    assert_int_equal(lab_primary(lab), 1);
    make_witness(2);
    make_witness(3);
    lab_power_off(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_int_equal(membership_changes(), 0);
}

TEST(test_a_learner_gets_a_vote_unless_its_settings_forbid_it)
{
    running(3);
    lab_node(lab, 2)->is_learner = true;
    lab_node(lab, 3)->is_learner = true;
    lab_node(lab, 3)->settings.novote = true;
    lab_power_off(lab, 3);
    lab_power_on(lab, 3);
    lab_run(lab, 20 * TTL_MS);
    assert_false(lab_node(lab, 2)->is_learner);
    assert_true(lab_node(lab, 3)->is_learner);
}

/* With failsafe_mode it may need no other's answer, and the mode may be on for it alone. */
TEST(test_the_membership_stays_while_a_failsafe_lease_may_run)
{
    lose_only_primary();
    lab_node(lab, 3)->lost_its_store = true;
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(membership_changes(), 0);
    lab_node(lab, 1)->lost_its_store = true;
    lab_run(lab, TTL_MS);
    assert_int_equal(membership_changes(), 0); /* Its server may run that long. */
    lab_run(lab, TTL_MS / 2);
    assert_true(membership_changes() > 0);
}

TEST(test_a_failsafe_lease_ends_when_one_that_runs_postgresql_has_pledged)
{
    running(3);
    assert_int_equal(lab_primary(lab), 1);
    make_witness(2);
    lab_node(lab, 3)->settings.nofailover = true;
    lab_node(lab, 2)->lost_its_store = true;
    lab_daemon_dies(lab, 3);
    lab_daemon_starts(lab, 3);
    lab_run(lab, TTL_MS);
    lab_power_off(lab, 1);
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_true(membership_changes() > 0);
}

/* Its PostgreSQL would be none that the primary's failsafe quorum needs. */
TEST(test_a_witness_is_none_any_more_when_the_primary_has_decided_it)
{
    lose_only_primary();
    lab_power_off(lab, 3);
    lab_node(lab, 3)->settings.witness = false;
    lab_power_on(lab, 3);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    assert_true(lab_cluster(lab)->members[2].witness);
    lab_power_on(lab, 1);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    assert_false(lab_cluster(lab)->members[2].witness);
}

/* Three witnesses are a majority, and do not hear the primary; its standby answers it until it gets
 * to know of the revocation, and can pledge at once, for it does not stream. */
TEST(test_a_grantee_takes_no_lease_before_its_own_wait_is_over)
{
    lab = lab_new(5);
    lab->dynamic.failsafe_mode = true;
    settle();
    assert_int_equal(lab_primary(lab), 1);
    for (uint64_t witness = 2; witness <= 4; witness++) {
        make_witness(witness);
    }
    assert_int_equal(lab_primary(lab), 1);
    lab_node(lab, 1)->parted = 1u << 2 | 1u << 3 | 1u << 4;
    lab_until(lab, is_revoked, 2 * TTL_MS);
    assert_true(lease_holder_runs(&lab_node(lab, 1)->ha->holder, lab->now_ms + TTL_MS / 2));
    lab_postgres_dies(lab, 5);
    lab_until(lab, another_serves, 4 * TTL_MS);
    assert_int_equal(lab_primary(lab), 5);
}

TEST(test_a_store_that_the_membership_does_not_mean_answers_no_round)
{
    running(3);
    lab_node(lab, 2)->unnamed = true;
    lab_run(lab, TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    lab_node(lab, 3)->unnamed = true;
    lab_run(lab, TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
}

/* It gets the log from its beginning, and may be the primary that the end of the log names. */
TEST(test_a_node_with_an_empty_store_does_nothing_before_it_has_the_log)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, 3);
    node->unnamed = true;
    lab_postgres_dies(lab, 3);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(node->pg.facts.run, PG_RUN_STOPPED);
    assert_false(node->update.watch_closely); /* A node that was removed stays like this. */
    node->unnamed = false;
    lab_until(lab, lab_all_is_well, 5000);
}

/* Who is taken in while a failsafe lease runs was not asked for it, and may be the next grantee. */
TEST(test_a_node_that_becomes_a_member_waits_like_one_that_starts)
{
    struct lab_node *node;

    running(3);
    node = lab_node(lab, 3);
    node->unnamed = true;
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(rounds_wait_left(node->ha), 0);
    node->unnamed = false;
    node->cut = true; /* It answers nothing either. */
    lab_run(lab, LAB_STEP_MS);
    assert_in_range(rounds_wait_left(node->ha), TTL_MS, 2 * TTL_MS);
}

TEST(test_a_failsafe_quorum_needs_who_is_not_removed_yet)
{
    assert_true(lasts_alone(2, NULL));
    assert_false(lasts_alone(3, NULL));
}

/* Another node may have applied it, and have granted the witness that was one. */
TEST(test_a_failsafe_quorum_needs_a_witness_that_begins_to_run_postgresql)
{
    struct command server = {.kind = COMMAND_MEMBER_SET, .node = 2, .member = {.id = 2}};

    assert_false(lasts_alone(2, &server));
    server.member.witness = true;
    assert_true(lasts_alone(2, &server));
}

/* The answer waited in the socket while the machine was paused. */
TEST(test_a_round_from_before_the_pause_does_not_renew_the_guard)
{
    static struct ha_message answer;
    struct lab_node *primary;
    struct ha_event event = {.kind = HA_EVENT_TICK};

    running(3);
    primary = lab_node(lab, 1);
    for (int64_t jump_ms = 0; jump_ms <= 5000; jump_ms += 5000) {
        event =
            (struct ha_event){.kind = HA_EVENT_TICK, .now_ms = primary->ha->holder.next_send_ms};
        event.wall_ms = event.now_ms + (uint64_t)primary->ha->vm_pause.wall_ahead_ms;
        ha_step(primary->ha, &event, &primary->update);
        assert_int_equal(primary->update.messages[0].kind, HA_MESSAGE_RENEW);
        answer = (struct ha_message){
            .kind = HA_MESSAGE_ANSWER, .from = 2, .round = primary->update.messages[0].round};
        event.kind = HA_EVENT_MESSAGE;
        event.message = &answer;
        event.now_ms++;
        event.wall_ms += 1 + (uint64_t)jump_ms;
        ha_step(primary->ha, &event, &primary->update);
        assert_int_equal(primary->update.renew, jump_ms == 0);
    }
}

static bool second_is_granted(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_GRANTED && lab_cluster(any)->last.node == 2;
}

/* Node 2 is granted, and sends a round. The answer comes when the wall clock has jumped so far. */
static enum pg_action_kind begun_after_jump(uint64_t jump_ms)
{
    struct lab_node *node;
    struct ha_event event = {.kind = HA_EVENT_TICK};
    struct ha_message answer = {.kind = HA_MESSAGE_ANSWER, .from = 3};

    running(3);
    lab_power_off(lab, 1);
    lab_until(lab, second_is_granted, 3 * TTL_MS);
    node = lab_node(lab, 2);
    event.now_ms = node->ha->now_ms;
    do {
        event.now_ms += 10;
        event.wall_ms = event.now_ms + (uint64_t)node->ha->vm_pause.wall_ahead_ms;
        ha_step(node->ha, &event, &node->update);
        assert_true(event.now_ms < lab->now_ms + TTL_MS);
    } while (node->update.message_count == 0 || node->update.messages[0].kind != HA_MESSAGE_RENEW);
    answer.round = node->update.messages[0].round;
    event.kind = HA_EVENT_MESSAGE;
    event.message = &answer;
    event.now_ms++;
    event.wall_ms += 1 + jump_ms;
    ha_step(node->ha, &event, &node->update);
    assert_true(lease_holder_runs(&node->ha->holder, event.now_ms));
    return node->update.action != NULL ? node->update.action->kind : PG_ACTION_NONE;
}

TEST(test_a_grantee_that_was_paused_starts_nothing_by_an_old_answer)
{
    assert_int_equal(begun_after_jump(0), PG_ACTION_PROMOTE);
    assert_int_equal(begun_after_jump(5000), PG_ACTION_NONE);
}

/* It has found the grant in its log, whatever it is doing. */
TEST(test_a_primary_that_reads_of_its_successor_stops_at_once)
{
    const struct command grant = {.kind = COMMAND_GRANT, .epoch = 2, .node = 2};
    struct lab_node *primary;
    uint64_t index;

    running(3);
    primary = lab_node(lab, 1);
    primary->pg.prepare_ms = 60000;
    lab_local(lab, 1, HA_LOCAL_LEAVE, 7);
    lab_run(lab, 500);
    assert_int_equal(primary->pg.action.kind, PG_ACTION_PREPARE_STOP);
    index = ha_applied_index(primary->ha);
    ha_apply(primary->ha, index + 1, lab->term, &revoke);
    ha_apply(primary->ha, index + 2, lab->term, &grant);
    ha_step(
        primary->ha, &(struct ha_event){.kind = HA_EVENT_TICK, .now_ms = lab->now_ms},
        &primary->update);
    assert_non_null(primary->update.action);
    assert_int_equal(primary->update.action->kind, PG_ACTION_STOP);
    assert_int_equal(primary->update.action->stop, PG_STOP_KILL);
}

/* Seed 7204106. Raft has dropped the others, and the member table still has them. */
TEST(test_a_primary_that_was_down_and_goes_on_alone_begins_a_timeline)
{
    running(3);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_power_on(lab, 1);
    lab_run(lab, 1000);
    lab->node_count = 1;
    lab_until(lab, lab_somebody_serves, 20000);
    assert_int_equal(lab_cluster(lab)->last.served_at.timeline, 2);
}

static bool third_is_rewound(const struct lab *any)
{
    return any->nodes[2].pg.action.kind == PG_ACTION_REWIND;
}

static struct lab_pg *begin_to_rewind_third(void)
{
    struct lab_pg *pg;

    running(3);
    pg = &lab_node(lab, 3)->pg;
    lab_power_off(lab, 3);
    pg->timeline = pg->facts.wal_end.timeline = pg->facts.control_end.timeline = 9;
    lab_power_on(lab, 3);
    lab_until(lab, third_is_rewound, 10000);
    return pg;
}

/* pg_rewind also copies WAL that the primary has not synced yet. */
TEST(test_a_node_that_is_being_rewound_has_not_told_where_its_wal_ends)
{
    begin_to_rewind_third()->action_ends_ms += 20000;
    lab_node(lab, 2)->pg.stalled = true;
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    lab_power_on(lab, 1);
    lab_run(lab, 15000);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    assert_true(lab_cluster(lab)->last.served_at.timeline > 1);
}

TEST(test_a_node_that_is_not_consistent_when_its_source_is_lost_comes_back)
{
    for (uint32_t is_ahead = 0; is_ahead <= 1; is_ahead++) {
        struct lab_pg *pg = begin_to_rewind_third();

        pg->needs_wal = pg->stalled = true;
        pg->clone_count = 0;
        pg->consistent_lsn = is_ahead ? 100000000 : 0;
        lab_node(lab, 3)->ha->dynamic.clone_diverged = false;
        lab_run(lab, 1000);
        assert_true(pg->facts.conninfo_set && pg->facts.run == PG_RUN_STARTING);
        lab_power_off(lab, 1);
        lab_until(lab, another_serves, 5 * TTL_MS);
        pg->stalled = false;
        lab_until(lab, lab_all_is_well, 20000);
        assert_int_equal(pg->clone_count, is_ahead);
    }
}

TEST(test_a_standby_that_is_not_consistent_yet_gets_new_settings)
{
    struct lab_pg *pg = begin_to_rewind_third();

    pg->needs_wal = pg->stalled = true;
    lab_run(lab, 1000);
    assert_int_equal(pg->facts.run, PG_RUN_STARTING);
    lab_node(lab, 3)->ha->reload_wanted = true;
    lab_step(lab);
    assert_int_equal(pg->action.kind, PG_ACTION_RELOAD);
}

/* The daemon of the successor was restarted, and nobody tells it what is decided (seed 7492035). */
TEST(test_a_paused_machine_that_wakes_gives_way_to_any_newer_writable_server)
{
    struct ha *ha;
    struct ha_message message = {.kind = HA_MESSAGE_STATUS, .from = 2};

    running(3);
    ha = lab_node(lab, 1)->ha;
    message.status = *ha_known_status(ha, 2);
    message.status.number++;
    message.status.log_epoch = 2;
    status_receive(ha, &message);
    assert_null(standstill_why_stop(ha));
    message.status.number++;
    message.status.writable = true;
    message.status.writable_epoch = 2;
    status_receive(ha, &message);
    assert_non_null(standstill_why_stop(ha));
}

/* A fast stop waits for before_stop and for the guard, and clients write meanwhile (seed 9318592).
 */
TEST(test_a_paused_machine_that_wakes_does_not_wait_for_its_fast_stop)
{
    struct lab_node *node;
    struct ha_message message = {.kind = HA_MESSAGE_STATUS, .from = 2};

    running(3);
    node = lab_node(lab, 1);
    node->pg.stop_ms = 5000;
    lab_switchover(lab, 1, 1, 2, 7);
    lab_run(lab, 1000);
    assert_true(node->pg.action.kind == PG_ACTION_STOP && node->pg.action.stop == PG_STOP_FAST);
    message.status = *ha_known_status(node->ha, 2);
    message.status.number += 10;
    message.status.log_epoch = message.status.writable_epoch = 2;
    status_receive(node->ha, &message);
    lab_step(lab);
    assert_int_equal(node->ha->action.stop, PG_STOP_KILL);
}
