/* Switchover and failover: what is turned away at the door, and that whether a node may take over
 * has one answer, now, for tonight, and at the hour itself. */
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#include <string.h>

#include <stdio.h>

#include "ha/request.h"

#define TTL_MS  2000
#define HOUR_MS 3600000u

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, TTL_MS);
}

AROUND_EACH_TEST(set_up, NULL);

/* --- Requests at the door. --- */

static uint32_t check(
    enum cluster_request_kind kind, const char *from, const char *to, uint64_t scheduled_ms,
    const char *text_wanted)
{
    struct cluster_request request;
    char text[1024] = "";
    const uint32_t code = ha_check_request(
        lab_node(lab, 1)->ha, kind, from, to, NULL, scheduled_ms, lab->now_ms, &request, text,
        sizeof text);

    assert_string_equal(text, text_wanted);
    return code;
}

TEST(test_requests_that_make_no_sense_are_turned_away)
{
    static const struct {
        enum cluster_request_kind kind;
        const char *from;
        const char *to;
        bool scheduled;
        uint32_t code;
        const char *text;
    } cases[] = {
        {CLUSTER_REQUEST_FAILOVER,   NULL,     NULL,     false, 400,
         "Failover could be performed only to a specific candidate"                               },
        {CLUSTER_REQUEST_FAILOVER,   "",       "",       false, 400,
         "Failover could be performed only to a specific candidate"                               },
        {CLUSTER_REQUEST_SWITCHOVER, NULL,     "n2",     false, 400,
         "Switchover could be performed only from a specific leader"                              },
        {CLUSTER_REQUEST_FAILOVER,   NULL,     "n2",     true,  400, "Failover can't be scheduled"},
        {CLUSTER_REQUEST_SWITCHOVER, "n1",     "n1",     false, 400,
         "Switchover target and source are the same"                                              },
        {CLUSTER_REQUEST_SWITCHOVER, "n2",     "n3",     false, 412,
         "leader name does not match: the leader is \"n1\""                                       },
        {CLUSTER_REQUEST_SWITCHOVER, "nobody", "n3",     false, 412,
         "leader name does not match: the leader is \"n1\""                                       },
        {CLUSTER_REQUEST_SWITCHOVER, "n1",     "nobody", false, 412,
         "candidate does not exists: the members are n1, n2, n3"                                  },
        {CLUSTER_REQUEST_FAILOVER,   NULL,     "n1",     false, 412,
         "failover is not possible: no good candidates have been found: \"n1\" is already the "
         "leader"                                                                                 },
        {CLUSTER_REQUEST_SWITCHOVER, "n1",     "n2",     false, 0,   ""                           },
        {CLUSTER_REQUEST_SWITCHOVER, "n1",     NULL,     false, 0,   ""                           },
        {CLUSTER_REQUEST_SWITCHOVER, "n1",     "n2",     true,  0,   ""                           },
        {CLUSTER_REQUEST_FAILOVER,   NULL,     "n3",     false, 0,   ""                           },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(
            check(
                cases[i].kind, cases[i].from, cases[i].to,
                cases[i].scheduled ? lab->now_ms + HOUR_MS : 0, cases[i].text),
            cases[i].code);
    }
}

TEST(test_a_switchover_in_the_past_is_turned_away)
{
    assert_int_equal(
        check(
            CLUSTER_REQUEST_SWITCHOVER, "n1", "n2", lab->now_ms,
            "Cannot schedule switchover in the past"),
        422);
}

TEST(test_a_request_names_whom_it_found)
{
    struct cluster_request request;
    char text[CLUSTER_REASON_SIZE];

    assert_int_equal(
        ha_check_request(
            lab_node(lab, 3)->ha, CLUSTER_REQUEST_SWITCHOVER, "n1", "n2", NULL,
            lab->now_ms + HOUR_MS, lab->now_ms, &request, text, sizeof text),
        0);
    assert_int_equal(request.kind, CLUSTER_REQUEST_SWITCHOVER);
    assert_int_equal(request.from, 1);
    assert_int_equal(request.to, 2);
    assert_int_equal(request.scheduled_wall_ms, lab->now_ms + HOUR_MS);
}

TEST(test_a_paused_cluster_schedules_nothing_and_wants_a_name)
{
    struct lab_node *node = lab_node(lab, 1);

    lab->dynamic.pause = true;
    ha_step(
        node->ha,
        &(struct ha_event){
            .kind = HA_EVENT_DYNAMIC, .now_ms = lab->now_ms, .dynamic = &lab->dynamic},
        &node->update);
    assert_int_equal(
        check(
            CLUSTER_REQUEST_SWITCHOVER, "n1", "n2", lab->now_ms + HOUR_MS,
            "Can't schedule switchover in the paused state"),
        400);
    assert_int_equal(
        check(
            CLUSTER_REQUEST_SWITCHOVER, "n1", NULL, 0,
            "Switchover is possible only to a specific candidate in a paused state"),
        400);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n1", "n2", 0, ""), 0);
}

/* --- May this node take over? --- */

static void restart_daemon(uint64_t id)
{
    lab_daemon_dies(lab, id);
    lab_daemon_starts(lab, id);
}

static void tag_novote(void)
{
    lab_node(lab, 3)->settings.nofailover = lab_node(lab, 3)->settings.novote = true;
    restart_daemon(3);
}

static void tag(void)
{
    lab_node(lab, 3)->settings.nofailover = true;
    restart_daemon(3);
}

static void cut_off(void)
{
    lab_node(lab, 3)->cut = true;
}

static void break_watchdog(void)
{
    lab_node(lab, 3)->pg.facts.watchdog_failed = true;
}

static void end_stream(void)
{
    lab_node(lab, 3)->pg.upstream = 0;
}

/* Until it lacks more than may be sent in a moment. */
static void fall_behind(void)
{
    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 20000;
    lab_run(lab, 10000);
}

/* As after a clone. */
static void lose_copies(void)
{
    lab_node(lab, 3)->pg.facts.slots_unready = true;
}

/* The password for replication is wrong, and only the old streams go on. */
static void refuse_streams(void)
{
    lab_node(lab, 2)->pg.facts.stream_refused = lab_node(lab, 3)->pg.facts.stream_refused = true;
}

struct obstacle {
    void (*put_up)(void);
    bool by_right;
    bool passes;
    const char *reason;
};

static const struct obstacle obstacles[] = {
    {tag,            true,  false, "\"n3\" is tagged nofailover"                      },
    {tag_novote,     true,  false, "\"n3\" only serves reads (tag novote)"            },
    {cut_off,        false, false, "\"n3\" is not reachable"                          },
    {break_watchdog, false, false, "\"n3\" has a required watchdog that does not work"},
    {end_stream,     false, true,  "\"n3\" is not streaming from the primary"         },
    {fall_behind,    false, true,  "\"n3\" lags more than maximum_lag_on_failover"    },
    {refuse_streams, false, true,  "\"n3\" would have no replicas"                    },
    {lose_copies,    false, true,  "\"n3\" has no usable copy of a logical slot yet"  },
};

static void expect_part(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("not in \"%s\": %s", text, part);
    }
}

static void check_door(const struct obstacle *obstacle, uint64_t scheduled_ms, bool refused)
{
    struct cluster_request request;
    char text[1024] = "";
    const uint32_t code = ha_check_request(
        lab_node(lab, 2)->ha, CLUSTER_REQUEST_SWITCHOVER, "n1", "n3", NULL, scheduled_ms,
        lab->now_ms, &request, text, sizeof text);

    assert_int_equal(code, refused ? 412 : 0);
    expect_part(text, refused ? obstacle->reason : "");
}

static void ask_switchover(uint64_t id, uint64_t to, uint64_t scheduled_ms)
{
    lab_ask(
        lab, 1,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request =
                {.kind = CLUSTER_REQUEST_SWITCHOVER,
                          .id = id,
                          .from = 1,
                          .to = to,
                          .scheduled_wall_ms = scheduled_ms},
    });
}

static void check_end(uint64_t id, const char *reason)
{
    const struct cluster_outcome *outcome = cluster_outcome(lab_cluster(lab), id);

    assert_non_null(outcome);
    assert_int_equal(outcome->code, 503);
    expect_part(outcome->text, "Switchover failed: ");
    expect_part(outcome->text, reason);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_cluster(lab)->epoch, 1); /* PostgreSQL was not stopped for it. */
}

TEST(test_what_keeps_a_node_from_taking_over_is_the_same_now_and_later)
{
    for (size_t i = 0; i < ARRAY_SIZE(obstacles); i++) {
        const struct obstacle *obstacle = &obstacles[i];
        uint64_t hour_ms;

        set_up();
        hour_ms = lab->now_ms + 30000;
        ask_switchover(7, 3, hour_ms); /* While nothing speaks against it. */
        lab_run(lab, 1000);
        assert_int_equal(lab_reply(lab, 1, 7)->code, 202);
        obstacle->put_up();
        lab_run(lab, 2 * TTL_MS);
        check_door(obstacle, 0, !obstacle->passes);
        check_door(obstacle, lab->now_ms + HOUR_MS, obstacle->by_right);
        lab_run(lab, hour_ms - lab->now_ms + 500);
        if (!obstacle->by_right) {
            assert_null(cluster_outcome(lab_cluster(lab), 7)); /* It may pass. */
            lab_run(lab, 15000);
        }
        check_end(7, obstacle->reason);
    }
}

TEST(test_a_candidate_that_is_removed_before_the_hour_ends_the_switchover)
{
    ask_switchover(7, 99, lab->now_ms + 5000); /* No member has this id any more. */
    lab_run(lab, 5500);
    check_end(7, "the candidate is not a member of the cluster");
}

TEST(test_a_switchover_without_a_candidate_needs_somebody_who_may)
{
    tag();
    lab_run(lab, TTL_MS);
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n1", NULL, 0, ""), 0); /* n2 could. */
    lab_node(lab, 2)->cut = true;
    lab_run(lab, TTL_MS);
    assert_int_equal(
        check(
            CLUSTER_REQUEST_SWITCHOVER, "n1", NULL, 0,
            "switchover is not possible: no good candidates have been found: \"n2\" is not "
            "reachable; \"n3\" is tagged "
            "nofailover"),
        412);
    /* By tonight one of them may be back. */
    assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n1", NULL, lab->now_ms + HOUR_MS, ""), 0);
}

TEST(test_a_switchover_without_replicas_is_refused_in_the_words_of_patroni)
{
    static const struct {
        enum ha_sync_mode mode;
        const char *words;
    } cases[] = {
        {HA_SYNC_OFF,    "cluster does not have members except leader"},
        {HA_SYNC_QUORUM, "cluster does not have members except leader"},
        {HA_SYNC_ON,     "can not find sync_standby"                  },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char wanted[256];

        lab = lab_new(1);
        lab->dynamic.sync_mode = cases[i].mode;
        lab_until(lab, lab_all_is_well, 10000);
        (void)snprintf(
            wanted, sizeof wanted,
            "switchover is not possible: %s; no good candidates have been found: there is no other "
            "member",
            cases[i].words);
        assert_int_equal(check(CLUSTER_REQUEST_SWITCHOVER, "n1", NULL, 0, wanted), 412);
    }
}

TEST(test_no_reason_against_a_member_ends_in_the_middle)
{
    const struct cluster_request request = {.kind = CLUSTER_REQUEST_SWITCHOVER, .from = 1};
    char why[48];

    lab = lab_new(5);
    lab_until(lab, lab_all_is_well, 10000);
    for (uint64_t id = 2; id <= 5; id++) {
        lab_node(lab, id)->ha->settings.nofailover = true;
    }
    lab_run(lab, TTL_MS);
    assert_int_equal(
        check(
            CLUSTER_REQUEST_SWITCHOVER, "n1", NULL, 0,
            "switchover is not possible: no good candidates have been found: \"n2\" is tagged "
            "nofailover; \"n3\" is tagged nofailover; \"n4\" is tagged nofailover; \"n5\" is "
            "tagged nofailover"),
        412);
    (void)request_judge(lab_node(lab, 1)->ha, &request, why, sizeof why);
    assert_string_equal(why, "\"n2\" is tagged nofailover; and more");
}

static bool third_node_serves(const struct lab *any)
{
    return lab_primary(any) == 3;
}

static void ask_failover(uint64_t at, uint64_t to)
{
    lab_ask(
        lab, at,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = to},
    });
}

/* A failover names a node, and that is the operator's word. */
TEST(test_a_failover_makes_a_node_primary_that_is_tagged_nofailover)
{
    tag();
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(check(CLUSTER_REQUEST_FAILOVER, NULL, "n3", 0, ""), 0);
    ask_failover(1, 3);
    lab_until(lab, third_node_serves, 1000);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1); /* And nothing is lost by it. */
}

TEST(test_a_failover_without_a_primary_goes_to_a_node_that_is_tagged)
{
    struct cluster_request request;
    char text[CLUSTER_REASON_SIZE];

    lab_node(lab, 2)->settings.nofailover = true;
    restart_daemon(2);
    tag();
    lab_run(lab, 2 * TTL_MS);
    lab_power_off(lab, 1);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_primary(lab), 0);
    assert_int_equal(
        ha_check_request(
            lab_node(lab, 2)->ha, CLUSTER_REQUEST_FAILOVER, NULL, "n3", NULL, 0, lab->now_ms,
            &request, text, sizeof text),
        0);
    ask_failover(2, 3);
    lab_until(lab, third_node_serves, 2 * TTL_MS);
}

/* It is tried again, but not for ever, and whoever has asked gets the reason. */
TEST(test_a_switchover_that_the_primary_cannot_prepare_ends_with_its_reason)
{
    lab_node(lab, 1)->pg.fails_to_prepare = true;
    ask_switchover(7, 2, 0);
    lab_run(lab, 30000);
    check_end(7, "it failed");
}

/* All were down at its hour: nobody expects it the next morning. */
TEST(test_a_switchover_whose_hour_was_missed_is_dropped)
{
    ask_switchover(7, 3, lab->now_ms + 5000);
    lab_run(lab, 1000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lab_run(lab, 30000);
    lab_starts_by_hand(lab, 1); /* So it goes on as it is; a start by us would end the request. */
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_on(lab, id);
    }
    lab_until(lab, lab_all_is_well, 20000);
    lab_run(lab, 2000);
    assert_int_equal(cluster_outcome(lab_cluster(lab), 7)->code, 503);
    assert_int_equal(lab_cluster(lab)->last.node, 1);
}

static bool first_node_prepares(const struct lab *any)
{
    return any->nodes[0].pg.action.kind == PG_ACTION_PREPARE_STOP;
}

static void begin_long_switchover(uint64_t to)
{
    struct lab_pg *pg = &lab_node(lab, 1)->pg;

    pg->prepare_ms = 5000;
    text_copy_cut(pg->facts.preparing, sizeof pg->facts.preparing, "a checkpoint");
    ask_switchover(7, to, 0);
    lab_until(lab, first_node_prepares, 500);
}

static void shut_down_and_boot(void)
{
    (void)lab_stop(lab, "123");
    lab_run(lab, 5000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_daemon_starts(lab, id);
    }
    lab_run(lab, 25000);
}

TEST(test_a_switchover_that_a_shutdown_interrupted_does_not_run_after_the_boot)
{
    begin_long_switchover(0);
    shut_down_and_boot();
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(cluster_outcome(lab_cluster(lab), 7)->code, 503);
    expect_part(cluster_outcome(lab_cluster(lab), 7)->text, "the primary was interrupted");
}

TEST(test_a_switchover_that_is_scheduled_outlasts_a_shutdown)
{
    ask_switchover(7, 3, lab->now_ms + 40000);
    lab_run(lab, 1000);
    shut_down_and_boot();
    assert_int_equal(lab_primary(lab), 1);
    lab_until(lab, third_node_serves, 15000);
}

TEST(test_a_switchover_ends_with_a_candidate_that_is_lost)
{
    begin_long_switchover(3);
    lab_power_off(lab, 3);
    lab_run(lab, 2 * TTL_MS);
    lab_power_on(lab, 3);
    lab_run(lab, 20000);
    check_end(7, "\"n3\" is not reachable");
}

TEST(test_a_switchover_ends_with_a_candidate_that_is_stopped)
{
    begin_long_switchover(3);
    (void)lab_stop(lab, "3");
    lab_run(lab, 200);
    check_end(7, "\"n3\" is being stopped");
}

static bool primary_is_stopping(const struct lab *any)
{
    return any->nodes[0].pg.action.kind == PG_ACTION_STOP;
}

/* The primary chooses n2, which is lost when the stop can no longer be cancelled. */
static void lose_the_prepared_node(void)
{
    lab_node(lab, 1)->pg.stop_ms = 500;
    lab_run(lab, TTL_MS);
    ask_switchover(7, 0, 0);
    lab_until(lab, primary_is_stopping, TTL_MS);
    assert_int_equal(lab_node(lab, 1)->ha->grant.successor, 2);
    (void)lab_stop(lab, "2");
    lab_run(lab, 1500);
}

TEST(test_a_switchover_that_loses_its_prepared_node_goes_to_another_one)
{
    lose_the_prepared_node();
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_switchover_that_loses_its_prepared_node_loses_no_logical_slot)
{
    lose_copies();
    lose_the_prepared_node();
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(cluster_outcome(lab_cluster(lab), 7)->code, 503);
    expect_part(cluster_outcome(lab_cluster(lab), 7)->text, "copy of a logical slot");
}
