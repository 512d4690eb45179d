#include "tests/lib/test.h"

#include <string.h>

#include "base/prng.h"
#include "base/text.h"
#include "ha/state/cluster.h"

#define TTL_MS 2000

#define A 11
#define B 22
#define C 33

static struct cluster cluster; /* Too large for some stacks. */
static struct cluster before;

static bool apply(const struct command *command)
{
    static uint64_t index = 100;

    before = cluster;
    return cluster_apply(&cluster, command, 7, ++index);
}

/* Void, and nothing has changed. */
static void apply_void(const struct command *command)
{
    assert_false(apply(command));
    assert_memory_equal(&cluster, &before, sizeof cluster);
}

static void apply_ok(const struct command *command)
{
    assert_true(apply(command));
}

static struct command member_set(uint64_t id, const char *name)
{
    struct command command = {
        .kind = COMMAND_MEMBER_SET, .member = {.id = id, .pg_port = 5432}
    };

    text_copy_cut(command.member.name, sizeof command.member.name, name);
    return command;
}

static struct command revoke(uint64_t epoch)
{
    return (struct command){.kind = COMMAND_REVOKE, .epoch = epoch, .reason = "no rounds"};
}

static struct command grant(uint64_t epoch, uint64_t node, bool fenced)
{
    return (struct command){
        .kind = COMMAND_GRANT,
        .epoch = epoch,
        .node = node,
        .data_dir_id = node + 1000,
        .parent = epoch - 1,
        .position = {.timeline = 3, .lsn = 0x3000000},
        .fenced = fenced,
        .system_identifier = 77,
        .wall_ms = 5000,
        .reason = "most WAL",
    };
}

static struct command serving(uint64_t epoch)
{
    return (struct command){
        .kind = COMMAND_SERVING, .epoch = epoch, .position = {.timeline = 4, .lsn = 0x3000100}
    };
}

static struct command position(uint64_t epoch, uint64_t lsn)
{
    return (struct command){.kind = COMMAND_POSITION, .parent = epoch, .position = {.lsn = lsn}};
}

static struct command hand_over(uint64_t epoch, uint64_t from, uint64_t to)
{
    return (struct command){
        .kind = COMMAND_HANDOVER,
        .epoch = epoch,
        .from = from,
        .node = to,
        .wall_ms = 6000,
        .reason = "asked for",
    };
}

static struct command request(
    enum cluster_request_kind kind, uint64_t id, uint64_t from, uint64_t to)
{
    return (struct command){
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = kind, .id = id, .from = from, .to = to},
    };
}

#define APPLY(...) apply_ok(&(struct command[]){__VA_ARGS__}[0])
#define VOID(...)  apply_void(&(struct command[]){__VA_ARGS__}[0])

static void fill_members(void)
{
    cluster_init(&cluster, TTL_MS);
    APPLY(member_set(A, "n1"));
    APPLY(member_set(B, "n2"));
    APPLY(member_set(C, "n3"));
}

/* The cluster in which A serves epoch 1. */
static void serve_first(void)
{
    fill_members();
    APPLY(revoke(1));
    APPLY(grant(1, A, false));
    APPLY(serving(1));
}

static void set_up(void)
{
    serve_first();
}

AROUND_EACH_TEST(set_up, NULL);

static void check_outcome(uint64_t id, uint32_t code, const char *text)
{
    const struct cluster_outcome *outcome = cluster_outcome(&cluster, id);

    assert_non_null(outcome);
    assert_int_equal(outcome->code, code);
    assert_string_equal(outcome->text, text);
}

/* Epochs: each state of the protocol against each command about epochs. */

struct place {
    enum cluster_phase phase;
    bool fenced;
};

/* Brings the cluster to epoch 2 (0 for NONE), A being the newest grantee. */
static void go_to(struct place place)
{
    fill_members();
    if (place.phase == CLUSTER_NONE) {
        return;
    }
    APPLY(revoke(1));
    APPLY(grant(1, A, false));
    APPLY(revoke(2));
    if (place.phase == CLUSTER_REVOKED) {
        return;
    }
    APPLY(grant(2, A, place.fenced));
    if (place.phase == CLUSTER_SERVING) {
        APPLY(serving(2));
    }
}

/* The rules of the header, in other words than those of the code. */
static bool is_expected(struct place place, const struct command *command)
{
    const uint64_t epoch = place.phase == CLUSTER_NONE ? 0 : 2;
    const bool this_one = command->epoch == epoch;
    const bool next_one = command->epoch == epoch + 1;

    switch (command->kind) {
    case COMMAND_REVOKE:
        return next_one && place.phase != CLUSTER_REVOKED;
    case COMMAND_GRANT:
        return this_one && place.phase == CLUSTER_REVOKED && command->node != 0;
    case COMMAND_SERVING:
        return this_one && place.phase == CLUSTER_GRANTED;
    case COMMAND_HANDOVER:
        return next_one && command->from == A && command->node != 0 &&
               (place.phase == CLUSTER_SERVING || (place.phase == CLUSTER_GRANTED && place.fenced));
    default:
        fail();
        return false;
    }
}

TEST(test_commands_about_epochs_are_void_in_all_states_but_those_they_expect)
{
    static const struct place places[] = {
        {CLUSTER_NONE,    false},
        {CLUSTER_REVOKED, false},
        {CLUSTER_GRANTED, false},
        {CLUSTER_GRANTED, true },
        {CLUSTER_SERVING, false},
        {CLUSTER_SERVING, true },
    };
    static const enum command_kind kinds[] = {
        COMMAND_REVOKE, COMMAND_GRANT, COMMAND_SERVING, COMMAND_HANDOVER};
    static const uint64_t nodes[] = {0, A, B};
    uint32_t done = 0;

    for (size_t i = 0; i < 6 * 4 * 5 * 3 * 3; i++) {
        const struct place place = places[i % 6];
        const struct command command = {
            .kind = kinds[i / 6 % 4],
            .epoch = i / 24 % 5,
            .node = nodes[i / 120 % 3],
            .from = nodes[i / 360 % 3],
        };

        go_to(place);
        if (is_expected(place, &command)) {
            apply_ok(&command);
            assert_int_equal(cluster.epoch, command.epoch);
            done++;
        } else {
            apply_void(&command);
        }
        /* Whatever was done: a second copy does nothing. */
        apply_void(&command);
    }
    assert_int_equal(done, 5 * 9 + 2 * 3 + 2 * 9 + 3 * 2);
}

TEST(test_a_new_cluster_has_nothing)
{
    cluster_init(&cluster, TTL_MS);
    assert_int_equal(cluster.phase, CLUSTER_NONE);
    assert_int_equal(cluster_grantee(&cluster), 0);
    assert_int_equal(cluster_ttl_max(&cluster), TTL_MS);
    assert_null(cluster_find(&cluster, 0));
    assert_null(cluster_grant_of(&cluster, 0));
    assert_null(cluster_outcome(&cluster, 0));
}

TEST(test_a_grant_is_kept_with_all_it_names)
{
    const struct cluster_grant *last = &cluster.last;

    APPLY(revoke(2));
    assert_int_equal(cluster_grantee(&cluster), 0);
    assert_string_equal(cluster.revoke_reason, "no rounds");
    assert_int_equal(last->epoch, 1); /* Still the newest. */
    assert_int_equal(cluster_apply(&cluster, &(struct command[]){grant(2, B, true)}[0], 9, 55), 1);
    assert_int_equal(cluster_grantee(&cluster), B);
    assert_string_equal(cluster.revoke_reason, "");
    assert_int_equal(last->epoch, 2);
    assert_int_equal(last->node, B);
    assert_int_equal(last->data_dir_id, B + 1000);
    assert_int_equal(last->grant_term, 9);
    assert_int_equal(last->grant_index, 55);
    assert_int_equal(last->parent, 1);
    assert_int_equal(last->start.timeline, 3);
    assert_int_equal(last->start.lsn, 0x3000000);
    assert_true(last->fenced);
    assert_false(last->served);
    assert_int_equal(last->served_at.lsn, 0);
    assert_int_equal(last->wall_ms, 5000);
    assert_string_equal(last->name, "n2");
    assert_string_equal(last->reason, "most WAL");
    assert_int_equal(cluster.history_count, 2);
    assert_memory_equal(&cluster.history[1], last, sizeof *last);
}

TEST(test_serving_is_noted_in_the_history_too)
{
    assert_int_equal(cluster.phase, CLUSTER_SERVING);
    assert_true(cluster.last.served);
    assert_int_equal(cluster.last.served_at.timeline, 4);
    assert_int_equal(cluster.last.served_at.lsn, 0x3000100);
    assert_memory_equal(&cluster.history[0], &cluster.last, sizeof cluster.last);
}

TEST(test_a_handover_is_fenced_whatever_it_says)
{
    APPLY(hand_over(2, A, B));
    assert_true(cluster.last.fenced);
    assert_int_equal(cluster.phase, CLUSTER_GRANTED);
    assert_int_equal(cluster_grantee(&cluster), B);
    APPLY(hand_over(3, B, B)); /* The grant before was fenced: it may go on unserved. */
    assert_int_equal(cluster.epoch, 3);
}

TEST(test_a_grantee_unknown_by_name_is_no_error)
{
    APPLY(hand_over(2, A, 99));
    assert_string_equal(cluster.last.name, "");
}

TEST(test_the_first_system_identifier_stays)
{
    struct command second = grant(2, B, false);

    assert_int_equal(cluster.system_identifier, 77);
    second.system_identifier = 88;
    APPLY(revoke(2));
    apply_ok(&second);
    assert_int_equal(cluster.system_identifier, 77);
}

TEST(test_a_full_history_drops_the_oldest)
{
    for (uint64_t epoch = 2; epoch <= CLUSTER_HISTORY_MAX + 3; epoch++) {
        APPLY(hand_over(epoch, epoch % 2 == 0 ? A : B, epoch % 2 == 0 ? B : A));
        APPLY(serving(epoch));
    }
    assert_int_equal(cluster.history_count, CLUSTER_HISTORY_MAX);
    assert_null(cluster_grant_of(&cluster, 3));
    for (uint64_t epoch = 4; epoch <= CLUSTER_HISTORY_MAX + 3; epoch++) {
        assert_int_equal(cluster_grant_of(&cluster, epoch)->epoch, epoch);
        assert_true(cluster_grant_of(&cluster, epoch)->served);
    }
    assert_int_equal(cluster.history[CLUSTER_HISTORY_MAX - 1].epoch, cluster.last.epoch);
}

TEST(test_a_recovery_stays_when_the_history_forgets_its_grants)
{
    const struct command recovered = {
        .kind = COMMAND_RECOVERED, .node = A, .id = 77, .wall_ms = 5000, .reason = "without n2"};

    apply_ok(&recovered);
    apply_void(&recovered); /* It was asked for again, and is noted once. */
    assert_int_equal(cluster_outcome(&cluster, 77)->code, 200);
    for (uint64_t epoch = 2; epoch <= CLUSTER_HISTORY_MAX + 3; epoch++) {
        APPLY(hand_over(epoch, epoch % 2 == 0 ? A : B, epoch % 2 == 0 ? B : A));
        APPLY(serving(epoch));
    }
    assert_int_equal(cluster.recovery_count, 1);
    assert_int_equal(cluster.recoveries[0].epoch, 1);
    assert_int_equal(cluster.recoveries[0].wall_ms, 5000);
    assert_string_equal(cluster.recoveries[0].reason, "without n2");
    assert_true(cluster.recoveries[0].name[0] != '\0');
}

/* The lost nodes may have decided epochs and begun timelines that this one never heard of. */
TEST(test_a_node_alone_begins_an_era)
{
    const uint64_t epoch = cluster_next_era(1, 0);
    const uint32_t timeline = cluster_free_timeline(&cluster);
    const struct command recovered = {
        .kind = COMMAND_RECOVERED, .epoch = epoch, .node = A, .id = 77, .reason = "without n2"};

    apply_ok(&recovered);
    apply_void(&recovered);
    assert_int_equal(cluster.epoch, 1); /* Its primary may go on. */
    assert_int_equal(cluster.phase, CLUSTER_SERVING);
    VOID(revoke(2));
    APPLY(revoke(epoch));
    APPLY(grant(epoch, A, false));
    assert_true(cluster_free_timeline(&cluster) > timeline + CLUSTER_ERA_TIMELINES);
    assert_int_equal(cluster_next_epoch(&cluster), epoch + 1);
}

/* Else nobody would be the primary: in a pause only an operator replaces it. */
TEST(test_a_pause_ends_if_its_primary_is_lost)
{
    const struct command recovered = {
        .kind = COMMAND_RECOVERED, .epoch = cluster_next_era(1, 0), .node = B, .id = 77};

    APPLY(((struct command){.kind = COMMAND_PAUSE, .epoch = 1}));
    apply_ok(&recovered);
    assert_int_equal(cluster.phase, CLUSTER_REVOKED);
    assert_int_equal(cluster.pause_index, 0);
}

/* The lost nodes may have decided another grant of this epoch. */
TEST(test_a_node_alone_uses_no_epoch_that_did_not_serve)
{
    const uint64_t epoch = cluster_next_era(2, 0);
    const struct command recovered = {
        .kind = COMMAND_RECOVERED, .epoch = epoch, .node = A, .id = 77};

    APPLY(revoke(2));
    APPLY(grant(2, A, false));
    apply_ok(&recovered);
    assert_int_equal(cluster.phase, CLUSTER_REVOKED);
    VOID(serving(2));
    APPLY(grant(epoch, A, false));
}

/* Members. */

/* Else roles would be made on production data, and everybody could lack anything. */
TEST(test_a_cluster_that_has_served_never_forgets_it)
{
    APPLY(position(1, 0x4000000));
    for (uint64_t epoch = 2; epoch < 2 + 2 * CLUSTER_HISTORY_MAX; epoch++) {
        APPLY(revoke(epoch));
        APPLY(grant(epoch, B, true));
    }
    assert_false(cluster.history[0].served);
    assert_int_equal(cluster_last_served(&cluster)->epoch, 1);
    assert_int_equal(cluster_last_served(&cluster)->node, A);
    assert_ptr_equal(cluster_grant_of(&cluster, 1), cluster_last_served(&cluster));
    assert_int_equal(cluster.flushed_lsn, 0x4000000);
}

/* A grant starts on timeline 3 here, and one that serves does so on timeline 4. */
TEST(test_no_grant_begins_a_timeline_that_one_before_it_may_have_begun)
{
    struct command command;

    for (uint64_t epoch = 2; epoch < 6; epoch++) {
        APPLY(revoke(epoch));
        APPLY(grant(epoch, B, false));
        assert_int_equal(cluster_free_timeline(&cluster), 3 + epoch);
    }
    APPLY(serving(5));
    APPLY(revoke(6));
    APPLY(grant(6, C, false));
    assert_int_equal(cluster_free_timeline(&cluster), 8); /* Epoch 4 may have begun 7. */
    command = serving(6);
    command.position.timeline = 8;
    APPLY(command);
    APPLY(revoke(7));
    APPLY(grant(7, B, false));
    assert_int_equal(cluster_free_timeline(&cluster), 9); /* The old failures count only once. */
    fill_members();
    APPLY(revoke(1));
    APPLY(grant(1, A, false));
    assert_int_equal(cluster_free_timeline(&cluster), 4);
}

TEST(test_the_position_of_the_last_primary_only_grows)
{
    struct command last = revoke(2);

    assert_int_equal(cluster.flushed_lsn, 0x3000100); /* From SERVING on. */
    APPLY(position(1, 0x4000000));
    VOID(position(1, 0x4000000));
    VOID(position(1, 0x3000200));
    last.parent = 1;
    last.position.lsn = 0x5000000;
    APPLY(last);
    assert_int_equal(cluster.flushed_lsn, 0x5000000);
    APPLY(position(1, 0x6000000)); /* Told late, and still the last that served. */
}

TEST(test_a_position_belongs_to_its_epoch)
{
    struct command late = revoke(3);

    VOID(position(0, 0x4000000));
    APPLY(revoke(2));
    APPLY(grant(2, B, false));
    APPLY(serving(2));
    VOID(position(1, 0x4000000));
    late.parent = 1;
    late.position.lsn = 0x4000000;
    APPLY(late);
    assert_int_equal(cluster.flushed_lsn, 0x3000100);
}

TEST(test_members_are_found_by_id_and_by_name)
{
    assert_string_equal(cluster_find(&cluster, B)->name, "n2");
    assert_int_equal(cluster_find_name(&cluster, "n3")->id, C);
    assert_null(cluster_find_name(&cluster, "N3"));
    assert_null(cluster_find_name(&cluster, ""));
    assert_null(cluster_find(&cluster, 99));
}

TEST(test_a_member_is_replaced_in_its_place)
{
    struct command command = member_set(B, "other");

    command.member.pg_port = 6000;
    apply_ok(&command);
    assert_int_equal(cluster.members[1].pg_port, 6000);
    assert_null(cluster_find_name(&cluster, "n2"));
    assert_int_equal(cluster.members[3].id, 0);
}

TEST(test_a_member_needs_an_id_and_a_name_of_its_own)
{
    VOID(member_set(0, "n4"));
    VOID(member_set(44, ""));
    VOID(member_set(44, "n1"));
    VOID(member_set(44, "N1")); /* One slot, one application_name. */
    VOID(member_set(B, "n1"));
}

TEST(test_there_are_so_many_places_and_no_more)
{
    char name[] = "m0";

    for (uint64_t i = 3; i < CLUSTER_MEMBERS_MAX; i++) {
        name[1]++;
        APPLY(member_set(100 + i, name));
    }
    VOID(member_set(500, "last"));
    APPLY(((struct command){.kind = COMMAND_MEMBER_REMOVE, .node = B}));
    APPLY(member_set(500, "last"));
    assert_int_equal(cluster.members[1].id, 500);
}

TEST(test_who_asks_to_remove_a_member_hears_how_it_ended)
{
    VOID((struct command){.kind = COMMAND_MEMBER_REMOVE, .node = 0});
    VOID((struct command){.kind = COMMAND_MEMBER_REMOVE, .node = 99});
    APPLY(((struct command){.kind = COMMAND_MEMBER_REMOVE, .node = B, .id = 5}));
    check_outcome(5, 200, "member removed");
    VOID((struct command){.kind = COMMAND_MEMBER_REMOVE, .node = B, .id = 5});
    assert_false(apply(&(struct command){.kind = COMMAND_MEMBER_REMOVE, .node = B, .id = 6}));
    check_outcome(6, 404, "no such member");
}

TEST(test_initdb_is_for_clusters_without_a_system_identifier)
{
    VOID((struct command){.kind = COMMAND_INIT, .node = B});
    fill_members();
    APPLY(((struct command){.kind = COMMAND_INIT, .node = B}));
    APPLY(((struct command){.kind = COMMAND_INIT, .node = C}));
    assert_int_equal(cluster.init_node, C);
}

/* Requests. */

TEST(test_one_request_at_a_time)
{
    VOID(request(CLUSTER_REQUEST_NONE, 1, A, B));
    VOID(request(CLUSTER_REQUEST_SWITCHOVER, 0, A, B));
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 1, A, B));
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 1, A, B)); /* A retry. */
    VOID(request(CLUSTER_REQUEST_FAILOVER, 2, A, C));
}

TEST(test_a_late_copy_of_a_request_that_ended_does_nothing)
{
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 1, A, B));
    APPLY(hand_over(2, A, B));
    APPLY(serving(2));
    VOID(request(CLUSTER_REQUEST_SWITCHOVER, 1, A, B));
}

TEST(test_what_a_grant_means_for_the_request)
{
    enum {
        KEPT
    };
    static const struct {
        enum cluster_request_kind kind;
        uint64_t from;
        uint64_t to;
        uint64_t winner;
        bool handed_over;
        uint32_t code;
        const char *text;
    } cases[] = {
        {CLUSTER_REQUEST_SWITCHOVER, A, B, B, true,  200,  "Successfully switched over to \"n2\""   },
        {CLUSTER_REQUEST_SWITCHOVER, A, 0, C, true,  200,  "Successfully switched over to \"n3\""   },
        {CLUSTER_REQUEST_SWITCHOVER, A, B, C, true,  200,
         "Switched over to \"n3\" instead of \"n2\""                                                },
        {CLUSTER_REQUEST_SWITCHOVER, A, B, B, false, 200,  "Successfully switched over to \"n2\""   },
        {CLUSTER_REQUEST_FAILOVER,   A, B, B, false, 200,  "Successfully failed over to \"n2\""     },
        {CLUSTER_REQUEST_FAILOVER,   0, B, B, false, 200,  "Successfully failed over to \"n2\""     },
        {CLUSTER_REQUEST_FAILOVER,   0, B, C, false, 200,  "Failed over to \"n3\" instead of \"n2\""},
        {CLUSTER_REQUEST_FAILOVER,   0, A, A, false, 200,  "Successfully failed over to \"n1\""     },
        {CLUSTER_REQUEST_SWITCHOVER, A, B, A, true,  503,  "Switchover failed: asked for"           },
        {CLUSTER_REQUEST_FAILOVER,   0, B, A, true,  503,  "Failover failed: asked for"             },
        {CLUSTER_REQUEST_SWITCHOVER, A, B, A, false, KEPT, NULL                                     },
        {CLUSTER_REQUEST_SWITCHOVER, C, B, B, true,  KEPT, NULL                                     },
        {CLUSTER_REQUEST_SWITCHOVER, C, B, A, true,  KEPT, NULL                                     },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        serve_first();
        APPLY(request(cases[i].kind, 9, cases[i].from, cases[i].to));
        if (cases[i].handed_over) {
            APPLY(hand_over(2, A, cases[i].winner));
        } else {
            APPLY(revoke(2));
            APPLY(grant(2, cases[i].winner, false));
        }
        if (cases[i].code == 200) { /* Not before the one that was granted serves. */
            assert_int_equal(cluster.request.id, 9);
            assert_null(cluster_outcome(&cluster, 9));
        }
        APPLY(serving(2));
        if (cases[i].code == KEPT) {
            assert_int_equal(cluster.request.id, 9);
            assert_null(cluster_outcome(&cluster, 9));
        } else {
            assert_int_equal(cluster.request.kind, CLUSTER_REQUEST_NONE);
            assert_int_equal(cluster.request.id, 0);
            check_outcome(9, cases[i].code, cases[i].text);
        }
    }
}

TEST(test_a_switchover_has_failed_if_the_old_leader_serves_in_the_end)
{
    serve_first();
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 9, A, B));
    APPLY(hand_over(2, A, B));
    APPLY(revoke(3));
    APPLY(grant(3, A, false));
    APPLY(serving(3));
    check_outcome(9, 503, "Switchover failed: \"n1\" is the leader again");
}

TEST(test_a_restart_keeps_the_switchover_that_is_not_due)
{
    struct command later = request(CLUSTER_REQUEST_SWITCHOVER, 9, A, B);

    later.request.scheduled_wall_ms = 6001;
    apply_ok(&later);
    APPLY(hand_over(2, A, A)); /* At 6000. */
    assert_int_equal(cluster.request.id, 9);
    serve_first();
    later.request.scheduled_wall_ms = 6000;
    apply_ok(&later);
    APPLY(hand_over(2, A, A));
    assert_int_equal(cluster.request.id, 0);
    check_outcome(9, 503, "Switchover failed: asked for");
}

TEST(test_revoke_and_serving_leave_the_request_alone)
{
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 9, A, B));
    APPLY(revoke(2));
    assert_int_equal(cluster.request.id, 9);
    APPLY(grant(2, A, true));
    APPLY(serving(2));
    assert_int_equal(cluster.request.id, 9);
}

TEST(test_a_request_is_cleared_by_its_id)
{
    struct command clear = {
        .kind = COMMAND_REQUEST_CLEAR, .outcome = {.id = 9, .code = 503, .text = "no candidate"}
    };

    apply_void(&clear);
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 8, A, B));
    apply_void(&clear);
    clear.outcome.id = 8;
    apply_ok(&clear);
    assert_int_equal(cluster.request.kind, CLUSTER_REQUEST_NONE);
    check_outcome(8, 503, "no candidate");
}

TEST(test_who_clears_a_request_hears_how_it_ended)
{
    struct command clear = {
        .kind = COMMAND_REQUEST_CLEAR,
        .outcome = {.id = 8, .code = 503, .text = "cancelled"},
        .id = 70,
    };

    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 8, A, B));
    apply_ok(&clear);
    check_outcome(8, 503, "cancelled");
    check_outcome(70, 200, "cancelled");
    apply_void(&clear); /* A late copy does not turn it into a 404. */
    clear.id = 71;
    assert_false(apply(&clear));
    check_outcome(71, 404, "no such request is pending");
}

/* Outcomes and settings. */

TEST(test_the_newest_outcomes_are_kept)
{
    for (uint64_t id = 1; id <= CLUSTER_OUTCOMES_MAX + 2; id++) {
        APPLY(request(CLUSTER_REQUEST_SWITCHOVER, id, A, B));
        APPLY(((struct command){
            .kind = COMMAND_REQUEST_CLEAR, .outcome = {.id = id, .code = 200, .text = "done"}
        }));
    }
    assert_null(cluster_outcome(&cluster, 2));
    check_outcome(3, 200, "done");
    check_outcome(CLUSTER_OUTCOMES_MAX + 2, 200, "done");
}

static struct command config_set(uint64_t version, const char *text, uint64_t id)
{
    return (struct command){
        .kind = COMMAND_CONFIG_SET,
        .config_version = version,
        .config = text,
        .config_size = (uint32_t)strlen(text),
        .id = id,
    };
}

TEST(test_the_configuration_is_replaced_whole)
{
    APPLY(config_set(0, "{\"ttl\":30}", 0));
    APPLY(config_set(1, "{}", 0));
    assert_int_equal(cluster.config_version, 2);
    assert_int_equal(cluster.config_size, 2);
    assert_string_equal(cluster.config, "{}");
    assert_int_equal(cluster.config[3], 0); /* Nothing of the longer text is left. */
}

TEST(test_of_two_changes_of_one_version_one_is_told_to_look_again)
{
    APPLY(config_set(0, "{\"a\":1}", 1));
    assert_false(apply(&(struct command[]){config_set(0, "{\"b\":1}", 2)}[0]));
    assert_string_equal(cluster.config, "{\"a\":1}");
    check_outcome(1, 200, "configuration changed");
    check_outcome(2, 409, "the configuration was changed meanwhile");
    VOID(config_set(0, "{\"a\":1}", 1)); /* A late copy does not take the 200 back. */
    check_outcome(1, 200, "configuration changed");
    VOID(config_set(0, "{\"a\":1}", 0));
}

TEST(test_the_ttl_changes_in_two_steps)
{
    const struct command beside = {.kind = COMMAND_TTL_BESIDE, .ttl_ms = 5000};
    const struct command alone = {.kind = COMMAND_TTL_ALONE, .ttl_ms = 5000};

    apply_void(&alone);
    VOID((struct command){.kind = COMMAND_TTL_BESIDE, .ttl_ms = 0});
    VOID((struct command){.kind = COMMAND_TTL_BESIDE, .ttl_ms = TTL_MS});
    VOID((struct command){.kind = COMMAND_TTL_ALONE, .ttl_ms = 0});
    assert_true(cluster_apply(&cluster, &beside, 7, 900));
    assert_int_equal(cluster.ttl_ms, TTL_MS);
    assert_int_equal(cluster.ttl_other_ms, 5000);
    assert_int_equal(cluster.ttl_index, 900);
    assert_int_equal(cluster_ttl_max(&cluster), 5000);
    apply_void(&beside);
    VOID((struct command){.kind = COMMAND_TTL_BESIDE, .ttl_ms = 7000});
    VOID((struct command){.kind = COMMAND_TTL_ALONE, .ttl_ms = 7000});
    apply_ok(&alone);
    assert_int_equal(cluster.ttl_ms, 5000);
    assert_int_equal(cluster.ttl_other_ms, 0);
    assert_int_equal(cluster.ttl_index, 0);
    apply_void(&alone);
    /* A shorter one: until it stands alone, waits cover the longer. */
    APPLY(((struct command){.kind = COMMAND_TTL_BESIDE, .ttl_ms = 1000}));
    assert_int_equal(cluster_ttl_max(&cluster), 5000);
}

/* Rule 27. */
TEST(test_a_paused_epoch_is_revoked_only_for_an_operator)
{
    const struct command pause = {.kind = COMMAND_PAUSE, .epoch = 1};
    const struct command revoke = {.kind = COMMAND_REVOKE, .epoch = 2};
    struct command resume = {.kind = COMMAND_RESUME, .epoch = 1, .pause = 900};

    VOID((struct command){.kind = COMMAND_PAUSE, .epoch = 2});
    apply_void(&resume);
    assert_true(cluster_apply(&cluster, &pause, 7, 900));
    assert_int_equal(cluster.pause_index, 900);
    apply_void(&pause);
    apply_void(&revoke);
    resume.pause = 899;
    apply_void(&resume);
    resume.pause = 900;
    resume.epoch = 2;
    apply_void(&resume);
    cluster.request = (struct cluster_request){.kind = CLUSTER_REQUEST_FAILOVER, .id = 5, .to = 2};
    apply_ok(&revoke);
    assert_int_equal(cluster.pause_index, 900);
}

static struct prng prng;

static uint64_t some(uint64_t most)
{
    return prng_between(&prng, 0, most);
}

/* Its numbers are near to those that are expected, and often just beside them. */
static struct command some_command(void)
{
    struct command command = {
        .kind = (enum command_kind)some(COMMAND_KINDS),
        .epoch = cluster.epoch + some(2),
        .node = some(20),
        .from = some(1) == 0 ? cluster.last.node : some(20),
        .position = {.timeline = (uint32_t)some(9), .lsn = some(9999)},
        .fenced = some(1) == 0,
        .system_identifier = some(2),
        .wall_ms = some(9999),
        .ttl_ms = some(3) * 1000,
        .member = {.id = some(20)                            },
        .request =
            {.kind = (enum cluster_request_kind)some(CLUSTER_REQUEST_FAILOVER),
                     .id = some(50),
                     .from = some(3),
                     .to = some(3),
                     .scheduled_wall_ms = some(9999),
                     .granted_epoch = some(UINT32_MAX)},
        .outcome = {.id = some(1) == 0 ? cluster.request.id : some(50)               },
        .id = some(50),
        .config_version = cluster.config_version + some(1),
    };

    command.member.name[0] = (char)(some(1) == 0 ? 'a' + some(20) : 'A' + some(20));
    return command;
}

/* cluster_apply() asserts it of itself; a state that it has left may go to another node. */
TEST(test_no_sequence_of_commands_brings_about_a_flaw)
{
    uint32_t reached[CLUSTER_SERVING + 1] = {0};

    prng_init(&prng, 1);
    for (uint32_t i = 0; i < 200000; i++) {
        const struct command command = some_command();

        (void)cluster_apply(&cluster, &command, 1, i + 1);
        assert_null(cluster_flaw(&cluster));
        reached[cluster.phase]++;
    }
    for (size_t phase = CLUSTER_REVOKED; phase <= CLUSTER_SERVING; phase++) {
        assert_true(reached[phase] > 1000);
    }
}

static struct command sync_beside(uint64_t epoch, uint64_t version, uint32_t wanted, uint64_t node)
{
    return (struct command){
        .kind = COMMAND_SYNC_BESIDE,
        .epoch = epoch,
        .sync_version = version,
        .sync = {.wanted = wanted, .count = wanted, .standbys = {{.node = node}}},
    };
}

TEST(test_a_rule_for_commits_stays_until_a_newer_one_is_in_force)
{
    struct command alone = {.kind = COMMAND_SYNC_ALONE, .epoch = 1, .sync_version = 1};

    fill_members();
    VOID(sync_beside(0, 0, 1, B)); /* Nobody serves. */
    APPLY(revoke(1));
    APPLY(grant(1, A, true));
    APPLY(serving(1));
    APPLY(sync_beside(1, 0, 1, B));
    assert_int_equal(cluster.sync_count, 2); /* Until now no commit has waited. */
    assert_int_equal(cluster.sync[1].owner, A);
    VOID(sync_beside(1, 0, 1, C)); /* Who asks has not seen the newest rule. */
    APPLY(alone);
    assert_int_equal(cluster.sync_count, 1);
    APPLY(revoke(2));
    APPLY(grant(2, B, false)); /* Without a standby. */
    assert_int_equal(cluster.sync_count, 2);
    assert_null(cluster_newest_sync(&cluster));
    VOID(alone);
    alone.epoch = 2;
    alone.sync_version = cluster.sync_version;
    APPLY(alone);
    assert_int_equal(cluster.sync_count, 0);
}

TEST(test_wal_of_a_primary_that_went_on_in_place_has_its_newer_epoch)
{
    static const struct {
        uint32_t timeline;
        uint64_t lsn;
        uint64_t epoch;
    } cases[] = {
        {4, 0x3000100, 1}, /* The end of the first one. */
        {4, 0x40000ff, 1},
        {4, 0x4000100, 2},
        {5, 0x4000100, 1}, /* Another server's. */
        {4, 0x5000000, 2},
    };
    struct command again = grant(2, A, true);
    struct command served = serving(2);

    fill_members();
    APPLY(revoke(1));
    APPLY(grant(1, A, true));
    APPLY(serving(1));
    APPLY(revoke(2));
    again.position = (struct pg_position){.timeline = 4, .lsn = 0x4000000};
    APPLY(again);
    served.position.lsn = 0x4000100;
    APPLY(served);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct pg_position end = {.timeline = cases[i].timeline, .lsn = cases[i].lsn};

        assert_int_equal(cluster_marker_at(&cluster, 1, NULL, end), cases[i].epoch);
    }
}

/* A standby follows A. While its daemon stands still, B is the primary and then A again. */
TEST(test_wal_of_a_server_that_was_promoted_again_has_its_newer_epoch)
{
    static const struct {
        uint32_t timeline;
        uint64_t lsn;
        uint64_t epoch;
    } cases[] = {
        {4, 0x3000100, 1},
        {5, 0x4000000, 1}, /* It has the timeline and nothing on it. */
        {5, 0x4000001, 2},
        {6, 0x5000001, 3}, /* This one never served. */
        {7, 0x5000001, 1}, /* No grant began it. */
    };

    fill_members();
    APPLY(revoke(1));
    APPLY(grant(1, A, true));
    APPLY(serving(1));
    for (uint64_t epoch = 2; epoch <= 3; epoch++) {
        struct command again = grant(epoch, epoch == 2 ? B : A, true);

        again.position =
            (struct pg_position){.timeline = 2 + (uint32_t)epoch, .lsn = (2 + epoch) * 0x1000000};
        APPLY(revoke(epoch));
        APPLY(again);
        if (epoch == 2) {
            struct command served = serving(2);

            served.position = (struct pg_position){.timeline = 5, .lsn = 0x4000001};
            APPLY(served);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct pg_position end = {.timeline = cases[i].timeline, .lsn = cases[i].lsn};

        assert_int_equal(cluster_marker_at(&cluster, 1, NULL, end), cases[i].epoch);
    }
}

/* A leads a standby cluster and is cut off. B is promoted, and so is another site, whose timeline
 * gets the same number. */
TEST(test_wal_from_outside_is_not_that_of_a_later_primary)
{
    static const struct {
        uint64_t data_dir_id;
        uint64_t follow_epoch;
        uint64_t epoch;
    } cases[] = {
        {A + 1000, 1, 2}, /* Epochs 1 and 2 have the same WAL, that from outside. */
        {C + 1000, 1, 2}, /* It followed A. */
        {C + 1000, 0, 2},
        {B + 1000, 1, 3}, /* It was promoted itself. */
        {C + 1000, 2, 3}, /* It followed B, which was promoted. */
    };
    const struct pg_position end = {.timeline = 4, .lsn = 0x4000000};

    fill_members();
    for (uint64_t epoch = 1; epoch <= 3; epoch++) {
        struct command next = grant(epoch, epoch == 1 ? A : B, true);
        struct command served = serving(epoch);

        next.standby = epoch < 3;
        served.position.timeline = epoch < 3 ? 3 : 4;
        APPLY(revoke(epoch));
        APPLY(next);
        APPLY(served);
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct pg_record record = {
            .data_dir_id = cases[i].data_dir_id, .follow_epoch = cases[i].follow_epoch};

        assert_int_equal(cluster_marker_at(&cluster, 1, &record, end), cases[i].epoch);
    }
    assert_int_equal(cluster_marker_at(&cluster, 1, NULL, end), 2);
}

/* Rules 23, 24: SERVING says that older leases are over only if the voters have waited for them. */
TEST(test_after_a_proven_grant_only_the_time_ends_older_leases)
{
    const struct command over = {.kind = COMMAND_OVER, .epoch = 2};
    struct command beside = {.kind = COMMAND_SYNC_BESIDE, .epoch = 2};
    struct command next = hand_over(3, B, A);
    struct command proven = grant(2, B, false);

    proven.proven = true;
    VOID(over);
    APPLY(revoke(2));
    APPLY(proven);
    APPLY(serving(2));
    assert_false(cluster_older_is_over(&cluster));
    beside.sync_version = cluster.sync_version;
    VOID(beside); /* Without standbys both primaries could acknowledge commits. */
    next.proven = false;
    VOID(next);
    APPLY(over);
    VOID(over);
    assert_true(cluster_older_is_over(&cluster));
    APPLY(next);
    assert_true(cluster.last.fenced);
}

TEST(test_a_proof_is_handed_on_while_older_leases_may_run)
{
    struct command proven = grant(2, B, false);
    struct command next = hand_over(3, B, A);

    proven.proven = next.proven = true;
    APPLY(revoke(2));
    APPLY(proven);
    APPLY(serving(2));
    APPLY(next);
    assert_false(cluster.last.fenced);
    assert_true(cluster.last.proven);
    APPLY(serving(3));
    assert_false(cluster_older_is_over(&cluster));
}

/* Grants that fail must not fill the list. */
TEST(test_equal_rules_are_kept_once)
{
    fill_members();
    for (uint64_t epoch = 1; epoch < 3 * CLUSTER_SYNC_MAX; epoch++) {
        struct command command = grant(epoch, epoch % 2 == 0 ? A : B, false);

        command.sync = (struct cluster_sync){.wanted = 1, .count = 1, .standbys = {{.node = C}}};
        APPLY(revoke(epoch));
        APPLY(command);
    }
    assert_int_equal(cluster.sync_count, 3);
    assert_int_equal(cluster.sync[2].owner, cluster.last.node);
}

TEST(test_a_full_list_of_rules_keeps_nobody_from_a_grant)
{
    fill_members();
    for (uint64_t epoch = 1; epoch < 3 * CLUSTER_SYNC_MAX; epoch++) {
        struct command command = grant(epoch, A, false);

        command.sync = (struct cluster_sync){
            .wanted = 1, .count = 1, .standbys = {{.node = C, .data_dir_id = epoch}}};
        APPLY(revoke(epoch));
        APPLY(command);
        assert_int_equal(cluster_newest_sync(&cluster)->standbys[0].data_dir_id, epoch);
    }
    assert_int_equal(cluster.sync[0].standbys[0].node, A); /* In place of those before it. */
}

TEST(test_no_command_is_void_always)
{
    VOID((struct command){.kind = COMMAND_NONE});
    VOID((struct command){.kind = COMMAND_KINDS});
}

TEST(test_what_commands_are_about)
{
    for (enum command_kind kind = COMMAND_NONE; kind < COMMAND_KINDS; kind++) {
        const struct command command = {.kind = kind, .epoch = 5};
        /* What a newer version has written is taken for whatever must not be missed. */
        const bool is_newer = kind == COMMAND_NONE;
        const bool about_epoch = is_newer || kind == COMMAND_REVOKE || kind == COMMAND_GRANT ||
                                 kind == COMMAND_SERVING || kind == COMMAND_HANDOVER;
        const bool about_members =
            kind == COMMAND_MEMBER_SET || kind == COMMAND_MEMBER_REMOVE || kind == COMMAND_INIT;
        const bool about_pause = kind == COMMAND_PAUSE || kind == COMMAND_RESUME;
        const bool about_era = kind == COMMAND_RECOVERED;

        assert_int_equal(command_epoch(&command), about_epoch ? 5 : 0);
        assert_int_equal(
            command_is_binding(&command), about_epoch || about_members || about_pause || about_era);
        assert_true(strlen(command_name(kind)) > 0);
    }
    assert_string_equal(command_name(COMMAND_TTL_ALONE), "ttl alone");
    assert_string_equal(cluster_phase_name(CLUSTER_NONE), "none");
    assert_string_equal(cluster_phase_name(CLUSTER_REVOKED), "revoked");
    assert_string_equal(cluster_phase_name(CLUSTER_GRANTED), "granted");
    assert_string_equal(cluster_phase_name(CLUSTER_SERVING), "serving");
}

/* Whoever joined first keeps the slot that it has. */
TEST(test_no_two_members_have_the_same_slot)
{
    static const struct {
        const char *name;
        const char *slot;
    } cases[] = {
        {"db-1", "db_1"         },
        {"db.1", "db_1_0000000b"},
        {"db_1", "db_1_0000000c"},
        {"db-2", "db_2"         },
    };

    memset(&cluster, 0, sizeof cluster);
    for (uint64_t i = 0; i < ARRAY_SIZE(cases); i++) {
        cluster.members[i].id = 10 + i;
        text_copy_cut(cluster.members[i].name, sizeof cluster.members[i].name, cases[i].name);
    }
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char slot[PG_NAME_SIZE];

        cluster_slot_name(&cluster, &cluster.members[i], slot);
        assert_string_equal(slot, cases[i].slot);
    }
}

static struct command shut_down(uint64_t epoch, uint64_t lsn)
{
    return (struct command){
        .kind = COMMAND_REVOKE, .epoch = epoch, .fenced = true, .position = {.lsn = lsn}};
}

/* Rule 41. */
TEST(test_the_record_of_a_shutdown_stands_until_another_epoch_serves)
{
    APPLY(shut_down(2, 0x5000000));
    assert_true(cluster_was_shut_down(&cluster));
    VOID(position(1, 0x6000000));
    APPLY(grant(2, B, true));
    APPLY(shut_down(3, 0x4000000)); /* This epoch has never served, so it has no end to tell. */
    assert_true(cluster_was_shut_down(&cluster));
    assert_int_equal(cluster.flushed_lsn, 0x5000000);
    APPLY(grant(3, B, true));
    APPLY(serving(3));
    assert_false(cluster_was_shut_down(&cluster));
    APPLY(revoke(4));
    assert_false(cluster_was_shut_down(&cluster));
}

TEST(test_an_era_drops_the_record_of_a_shutdown_and_names_its_primary)
{
    const uint64_t epoch = cluster_next_era(2, 0);
    struct command recovered = request(CLUSTER_REQUEST_FAILOVER, 78, 0, B);

    recovered.kind = COMMAND_RECOVERED;
    recovered.epoch = epoch;
    recovered.node = B;
    recovered.id = 77;
    APPLY(request(CLUSTER_REQUEST_SWITCHOVER, 5, A, C));
    APPLY(shut_down(2, 0x5000000));
    apply_ok(&recovered);
    assert_false(cluster_was_shut_down(&cluster));
    assert_true(cluster.era_has_kept);
    assert_int_equal(cluster.request.to, B);
    APPLY(grant(epoch, B, false));
    assert_true(cluster_begins_era(&cluster));
    APPLY(serving(epoch));
    assert_false(cluster_begins_era(&cluster));
}

/* Seed 3023529: B and C had the history of timeline 5 from outside, and both began timeline 6. */
TEST(test_a_failed_promotion_of_a_standby_cluster_may_have_gone_further)
{
    struct command standby = grant(2, A, true);

    standby.standby = true;
    APPLY(revoke(2));
    APPLY(standby);
    APPLY(serving(2));
    APPLY(revoke(3));
    APPLY(grant(3, B, false));
    assert_int_equal(cluster_free_timeline(&cluster), 5 + CLUSTER_ERA_TIMELINES);
    APPLY(revoke(4));
    APPLY(grant(4, C, false));
    assert_int_equal(cluster_free_timeline(&cluster), 6 + CLUSTER_ERA_TIMELINES);
    APPLY(revoke(5));
    APPLY(grant(5, B, false));
    assert_int_equal(cluster_free_timeline(&cluster), 7 + CLUSTER_ERA_TIMELINES);
}

TEST(test_a_node_does_not_simply_go_on_while_an_older_lease_may_run)
{
    struct command proven = grant(2, B, false);

    proven.proven = true;
    APPLY(revoke(2));
    APPLY(proven);
    APPLY(serving(2));
    APPLY(revoke(3));
    APPLY(grant(3, B, false));
    assert_false(cluster_goes_on(&cluster));
    APPLY(serving(3));
    APPLY(revoke(4));
    APPLY(grant(4, B, false));
    assert_true(cluster_goes_on(&cluster));
}
