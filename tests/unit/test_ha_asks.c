/* What the outside asks for: carried to the leader, decided once, answered always. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "base/text.h"
#include "findings/older.h"

#define HOUR_MS 3600000u

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2000);
    assert_int_equal(lab_primary(lab), 1); /* And it leads. */
}

AROUND_EACH_TEST(set_up, NULL);

static void assert_reply(uint64_t at, uint64_t id, uint32_t code, const char *text)
{
    const struct ha_reply *reply = lab_reply(lab, at, id);

    assert_non_null(reply);
    assert_string_equal(reply->text, text);
    assert_int_equal(reply->code, code);
    assert_int_equal(reply->meaning, older_answer_code(text)); /* Older clients agree. */
}

static struct command switchover(uint64_t from, uint64_t to, uint64_t id, uint64_t scheduled_ms)
{
    return (struct command){
        .kind = COMMAND_REQUEST_SET,
        .request =
            {.kind = CLUSTER_REQUEST_SWITCHOVER,
                      .id = id,
                      .from = from,
                      .to = to,
                      .scheduled_wall_ms = scheduled_ms},
    };
}

static struct command configuration(const char *text, uint64_t version, uint64_t id)
{
    return (struct command){
        .kind = COMMAND_CONFIG_SET,
        .id = id,
        .config = text,
        .config_size = (uint32_t)strlen(text),
        .config_version = version,
    };
}

static void ask(uint64_t at, struct command command)
{
    lab_ask(lab, at, &command);
}

TEST(test_a_follower_carries_what_it_is_asked_to_the_leader)
{
    ask(3, configuration("{\"ttl\":2,\"loop_wait\":5}", 1, 7));
    assert_null(lab_reply(lab, 3, 7)); /* Not before it is decided. */
    lab_run(lab, 100);
    assert_reply(3, 7, 200, "configuration changed");
    assert_string_equal(lab_cluster(lab)->config, "{\"ttl\":2,\"loop_wait\":5}");
}

TEST(test_the_text_asked_for_is_kept_while_it_waits)
{
    char text[] = "{\"ttl\":2}";

    lab_node(lab, 3)->cut = true;
    ask(3, configuration(text, 1, 7));
    text[2] = '?';
    lab_run(lab, 1000);
    lab_node(lab, 3)->cut = false;
    lab_run(lab, 1000);
    assert_reply(3, 7, 200, "configuration changed");
    assert_string_equal(lab_cluster(lab)->config, "{\"ttl\":2}");
}

TEST(test_of_two_changes_of_one_version_the_second_is_told)
{
    ask(2, configuration("{\"a\":1}", 1, 7));
    ask(3, configuration("{\"b\":1}", 1, 8));
    lab_run(lab, 1000);
    assert_reply(2, 7, 200, "configuration changed");
    assert_reply(3, 8, 409, "the configuration was changed meanwhile");
}

TEST(test_an_ask_is_decided_once_however_often_it_is_sent)
{
    lab_node(lab, 3)->deaf = true; /* It sends, and sends again. */
    ask(3, configuration("{\"a\":1}", 1, 7));
    lab_run(lab, 2000);
    assert_true(lab_count(lab, COMMAND_CONFIG_SET) > 1);
    assert_int_equal(lab_cluster(lab)->config_version, 2);
    lab_node(lab, 3)->deaf = false;
    lab_run(lab, 1000);
    assert_reply(3, 7, 200, "configuration changed");
}

TEST(test_a_switchover_from_somebody_else_is_refused)
{
    ask(3, switchover(2, 3, 7, 0));
    ask(1, switchover(2, 3, 8, 0));
    lab_run(lab, 100);
    assert_reply(3, 7, 412, "leader name does not match");
    assert_reply(1, 8, 412, "leader name does not match");
    assert_int_equal(lab_count(lab, COMMAND_REQUEST_SET), 0);
}

TEST(test_only_one_request_is_under_way_at_a_time)
{
    lab_node(lab, 1)->pg.hangs = true; /* It is never stopped. */
    ask(1, switchover(1, 2, 7, 0));
    lab_run(lab, 100);
    ask(2, switchover(1, 3, 8, lab->now_ms + HOUR_MS));
    lab_run(lab, 100);
    assert_int_equal(lab_cluster(lab)->request.id, 7);
    assert_reply(2, 8, 412, "another switchover or failover is pending");
}

TEST(test_a_request_replaces_one_that_waits_for_its_hour)
{
    ask(1, switchover(1, 2, 7, lab->now_ms + HOUR_MS));
    lab_run(lab, 100);
    assert_reply(1, 7, 202, "Switchover scheduled");
    ask(2, switchover(1, 3, 8, 0));
    lab_run(lab, 3000);
    assert_int_equal(lab_primary(lab), 3);
    assert_int_equal(cluster_outcome(lab_cluster(lab), 7)->code, 409);
    lab_run_long(lab, HOUR_MS);
    assert_int_equal(lab_primary(lab), 3);
}

/* The follower has not applied yet what was decided; the new primary is not whom it named. */
TEST(test_a_request_that_is_done_is_not_refused)
{
    const struct command done = switchover(1, 2, 7, 0);
    struct ha_message message = {.kind = HA_MESSAGE_FORWARD, .from = 3, .forward_id = 7};
    struct lab_node *leader;

    ask(1, done);
    lab_run(lab, 3000);
    assert_int_equal(lab_primary(lab), 2);
    leader = lab_node(lab, lab->leader);
    message.to = leader->id;
    message.command = done;
    ha_step(
        leader->ha,
        &(struct ha_event){.kind = HA_EVENT_MESSAGE, .now_ms = lab->now_ms, .message = &message},
        &leader->update);
    for (uint32_t i = 0; i < leader->update.message_count; i++) {
        assert_int_not_equal(leader->update.messages[i].kind, HA_MESSAGE_REFUSED);
    }
}

TEST(test_a_scheduled_switchover_can_be_taken_back)
{
    struct command clear = {
        .kind = COMMAND_REQUEST_CLEAR,
        .id = 8,
        .outcome = {.id = 7, .code = 503, .text = "scheduled switchover deleted"},
    };

    ask(1, switchover(1, 2, 7, lab->now_ms + HOUR_MS));
    lab_run(lab, 100);
    clear.request = lab_cluster(lab)->request;
    ask(3, clear);
    lab_run(lab, 100);
    assert_reply(3, 8, 200, "scheduled switchover deleted");
    assert_int_equal(lab_cluster(lab)->request.kind, CLUSTER_REQUEST_NONE);
}

TEST(test_the_primary_is_not_removed)
{
    const struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 1, .id = 7};

    ask(2, remove);
    lab_run(lab, 100);
    assert_reply(
        2, 7, 412,
        "the primary cannot be removed: first switch over to another node with `pgbatonctl "
        "switchover`");
}

TEST(test_the_only_replica_of_a_strict_cluster_is_not_removed_while_it_streams)
{
    lab = lab_new(2);
    lab->dynamic.sync_mode = HA_SYNC_ON;
    lab->dynamic.sync_strict = true;
    lab->dynamic.sync_node_count = 1;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2000);
    ask(2, (struct command){.kind = COMMAND_MEMBER_REMOVE, .node = 2, .id = 7});
    lab_run(lab, 100);
    assert_int_equal(lab_reply(lab, 2, 7)->code, 412);
    assert_non_null(strstr(lab_reply(lab, 2, 7)->text, "all commits would block"));
}

TEST(test_a_member_is_first_taken_out_of_raft)
{
    const struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 3, .id = 7};
    struct lab_node *leader = lab_node(lab, 1);

    lab_ask(lab, 1, &remove);
    assert_int_equal(leader->update.remove_member, 3);
    assert_int_equal(lab_count(lab, COMMAND_MEMBER_REMOVE), 0);
    assert_null(lab_reply(lab, 1, 7));
}

/* The first and the lost one could never decide this, nor take it back. */
TEST(test_a_member_stays_if_the_others_are_no_majority_without_it)
{
    const struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 2, .id = 7};
    const struct command remove_lost = {.kind = COMMAND_MEMBER_REMOVE, .node = 3, .id = 8};

    lab_power_off(lab, 3);
    lab_run(lab, 3000);
    lab_ask(lab, 1, &remove);
    assert_int_equal(lab_node(lab, 1)->update.remove_member, 0);
    assert_reply(
        1, 7, 412,
        "too few of the other voters are connected: start them, or first remove those that are "
        "lost");
    lab_ask(lab, 1, &remove_lost);
    assert_int_equal(lab_node(lab, 1)->update.remove_member, 3);
}

TEST(test_a_removal_does_not_wait_for_a_primary_that_nobody_can_be)
{
    const struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 3, .id = 7};

    lab_node(lab, 2)->settings.nofailover = lab_node(lab, 3)->settings.nofailover = true;
    for (uint64_t id = 2; id <= 3; id++) {
        lab_daemon_dies(lab, id);
        lab_daemon_starts(lab, id);
    }
    lab_power_off(lab, 1);
    lab_run(lab, 8000);
    ask(2, remove);
    lab_run(lab, 100);
    assert_reply(
        2, 7, 412,
        "a member can be removed only while there is a primary: `pgbatonctl list` shows why there "
        "is none");
}

/* It was taken in, and its machine was lost before it said its name. */
TEST(test_a_member_without_a_name_can_be_removed)
{
    static struct ha_view view;
    struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .id = 7};

    lab = lab_new(4);
    lab_node(lab, 4)->is_learner = true;
    lab_daemon_dies(lab, 4);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 3000);
    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_int_equal(view.member_count, 4);
    assert_string_equal(view.members[0].member.name, "10.0.0.4:2222");
    assert_string_equal(
        view.members[0].problem, "joined the cluster, but never reported its name: start its "
                                 "daemon, or remove the member, with its address in place of a "
                                 "name");
    remove.node = view.members[0].id;
    lab_ask(lab, 1, &remove);
    assert_int_equal(lab_node(lab, 1)->update.remove_member, 4);
    assert_null(lab_reply(lab, 1, 7)); /* It is a member until Raft has decided that. */
}

static bool second_node_is_granted(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_GRANTED && lab_cluster(any)->last.node == 2;
}

/* The lease before may run on in the membership that would be changed. */
TEST(test_a_grantee_removes_nobody_before_it_serves)
{
    struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 1, .id = 7};
    struct lab_node *grantee = lab_node(lab, 2);

    lab_power_off(lab, 1);
    lab_until(lab, second_node_is_granted, 5000);
    assert_int_equal(lab->leader, 2);
    lab_ask(lab, 2, &remove);
    assert_int_equal(grantee->update.remove_member, 0);
    lab_until(lab, lab_somebody_serves, 5000);
    remove.id = 8;
    lab_ask(lab, 2, &remove);
    assert_int_equal(grantee->update.remove_member, 1);
}

/* Node 1 is leader and primary, and has these voters besides itself in the membership of its log.
 */
static bool may_remove_member(uint64_t second, uint64_t third)
{
    const struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 3, .id = second};
    const struct ha_raft raft = {
        .leader = true,
        .leader_id = 1,
        .term = lab->term,
        .position_checked = true,
        .member = true,
        .member_count = 3,
        .members =
            {{.id = 1, .voter = true}, {.id = second, .voter = true}, {.id = third, .voter = true}},
        .membership_settled = true,
    };
    struct lab_node *primary = lab_node(lab, 1);

    ha_step(
        primary->ha,
        &(struct ha_event){.kind = HA_EVENT_RAFT, .now_ms = lab->now_ms, .raft = &raft},
        &primary->update);
    lab_ask(lab, 1, &remove);
    return primary->update.remove_member == 3;
}

/* Nodes 1, 2 and 3 have answered the primary. After another change, voters that never answered it
 * could be a majority. */
TEST(test_a_second_change_waits_until_the_first_membership_has_given_a_lease)
{
    assert_false(may_remove_member(4, 5));
    assert_true(may_remove_member(2, 5));
}

/* The daemon before may have told the guard of a lease with the longer ttl, and nobody here knows
 * which voters gave it. */
TEST(test_while_ttl_changes_a_restarted_primary_removes_nobody)
{
    struct command remove = {.kind = COMMAND_MEMBER_REMOVE, .node = 3, .id = 8};

    lab->dynamic.ttl_ms = 1000;
    ask(1, configuration("{\"ttl\":1}", 1, 7));
    lab_run(lab, 200);
    assert_int_equal(lab_cluster(lab)->ttl_other_ms, 1000);
    lab_daemon_dies(lab, 1);
    lab_daemon_starts(lab, 1);
    lab_run(lab, 300);
    assert_int_equal(lab->leader, 1);
    assert_int_equal(lab_primary(lab), 1);
    lab_ask(lab, 1, &remove);
    assert_int_equal(lab_node(lab, 1)->update.remove_member, 0);
    lab_run(lab, 2500);
    remove.id = 9;
    lab_ask(lab, 1, &remove);
    assert_int_equal(lab_node(lab, 1)->update.remove_member, 3);
}

static bool ttl_is_as_wanted(const struct lab *any)
{
    return lab_cluster(any)->ttl_ms == any->dynamic.ttl_ms && lab_cluster(any)->ttl_other_ms == 0;
}

static bool ttl_is_16_s(const struct lab *any)
{
    return lab_cluster(any)->ttl_ms == 16000;
}

static bool another_serves(const struct lab *any)
{
    return lab_primary(any) > 1;
}

TEST(test_a_raised_ttl_at_most_doubles_in_each_step)
{
    static const uint64_t steps_ms[] = {4000, 8000, 9000};

    lab->dynamic.ttl_ms = 9000;
    ask(1, configuration("{\"ttl\":9}", 1, 7));
    for (size_t i = 0; i < ARRAY_SIZE(steps_ms); i++) {
        lab_run(lab, 1000);
        assert_int_equal(lab_cluster(lab)->ttl_other_ms, steps_ms[i]);
        lab_run(lab, steps_ms[i] - 1000);
    }
    lab_until(lab, ttl_is_as_wanted, 2000);
}

TEST(test_a_mistaken_ttl_delays_a_failover_about_as_long_as_it_stood)
{
    lab->dynamic.ttl_ms = 2000000;
    ask(1, configuration("{\"ttl\":2000}", 1, 7));
    lab_run(lab, 5000);
    lab->dynamic.ttl_ms = 2000;
    ask(1, configuration("{\"ttl\":2}", 2, 8));
    lab_run(lab, 200);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 10000);
    lab_until(lab, ttl_is_as_wanted, 20000);
}

TEST(test_a_change_of_primary_ends_the_wait_for_one_step_of_ttl)
{
    lab->dynamic.ttl_ms = 2000000;
    ask(1, configuration("{\"ttl\":2000}", 1, 7));
    lab_run(lab, 14000);
    assert_int_equal(lab_cluster(lab)->ttl_other_ms, 16000);
    lab_switchover(lab, 1, 1, 2, 8);
    lab_until(lab, ttl_is_16_s, 3000);
    lab_run(lab, 3000);
    assert_int_equal(lab_primary(lab), 2);
    assert_int_equal(cluster_ttl_max(lab_cluster(lab)), 32000);
}

TEST_WITH(test_the_first_ttl_of_a_cluster_takes_no_steps, NULL, NULL)
{
    lab = lab_new(3);
    lab->dynamic.ttl_ms = 60000;
    lab_until(lab, lab_all_is_well, 10000);
    assert_true(ttl_is_as_wanted(lab));
    assert_int_equal(lab_count(lab, COMMAND_TTL_BESIDE), 1);
}

TEST(test_what_may_not_be_asked_for_is_refused)
{
    const struct command grant = {.kind = COMMAND_GRANT, .node = 3, .id = 7};
    const struct command newer = {.kind = COMMAND_NONE, .id = 8};

    lab_ask(lab, 1, &grant);
    assert_reply(1, 7, 412, "this is an internal command, which only the Raft leader may issue");
    lab_ask(lab, 1, &newer);
    assert_reply(
        1, 8, 412, "the leader runs an older version, which does not support this request");
}

TEST(test_without_a_leader_the_one_who_asks_is_told_in_the_end)
{
    lab->log_stalled = true;
    ask(2, configuration("{\"a\":1}", 1, 7));
    lab_run(lab, 19000);
    assert_null(lab_reply(lab, 2, 7));
    lab_run(lab, 2000);
    assert_reply(
        2, 7, 503,
        "status unknown: the change may still take effect, so check whether it did before you "
        "repeat it");
}

#define NO_MAJORITY                                                                             \
    "no majority of the voters is connected; start the nodes that are down, or fix the network" \
    "; if they are permanently lost, see `pgbatonctl recover --help`"

TEST(test_without_a_majority_the_one_who_asks_is_told_so)
{
    lab_switchover(lab, 2, 1, 2, 7); /* The leader may have heard of it. */
    lab_power_off(lab, 1);
    lab_power_off(lab, 3);
    lab_run(lab, 10000);
    lab_switchover(lab, 2, 1, 2, 8);
    lab_run(lab, 11000);
    assert_reply(2, 7, 503, "status unknown, the change may still take effect: " NO_MAJORITY);
    lab_run(lab, 10000);
    assert_reply(2, 8, 503, "nothing was changed: " NO_MAJORITY);
}

TEST(test_too_many_asks_at_a_time_are_turned_away)
{
    lab->log_stalled = true;
    lab_run(lab, 100);
    for (uint64_t id = 1; id <= 5; id++) {
        ask(2, configuration("{}", 1, id));
    }
    assert_null(lab_reply(lab, 2, 4));
    assert_reply(2, 5, 503, "too many concurrent requests");
    lab_run(lab, 21000); /* The places become free again. */
    lab->log_stalled = false;
    lab_run(lab, 1000);
    ask(2, configuration("{\"c\":1}", 1, 6));
    lab_run(lab, 1000);
    assert_reply(2, 6, 200, "configuration changed");
}
