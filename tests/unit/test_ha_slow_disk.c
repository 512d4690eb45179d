/*
 * A slow disk under the Raft log makes things slower, and nothing is given up for that.
 */
#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS UINT64_C(2000)

static struct lab *lab;

static void start(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

/* The others have granted n2, and n2 says that the grant is in its log and not applied. */
static void hear_writing_grantee(struct ha *ha, uint64_t span_ms)
{
    static struct ha_message message = {
        .kind = HA_MESSAGE_STATUS, .from = 2, .status = {.applied_index = 8, .log_index = 9}
    };

    for (uint64_t i = 0; i < span_ms / 100; i++) {
        ha->now_ms += 100;
        outage_hear(ha);
        rounds_hear_status(ha, &message);
    }
}

TEST(test_a_grantee_is_not_suspected_while_it_writes_its_grant)
{
    static struct ha ha = {
        .now_ms = 1000,
        .start_ms = 1000,
        .log.granted_ms = 1000,
        .cluster.ttl_ms = TTL_MS,
        .cluster.phase = CLUSTER_GRANTED,
        .cluster.last = {.node = 2, .grant_index = 9},
    };

    hear_writing_grantee(&ha, 5000);
    assert_false(rounds_suspect(&ha));
    hear_writing_grantee(&ha, TTL_MS / 2); /* Its disk hangs. */
    assert_true(rounds_suspect(&ha));
}

TEST(test_a_request_that_waits_for_the_disks_is_proposed_once)
{
    static struct ha_update update;
    struct command command = {
        .kind = COMMAND_CONFIG_SET, .id = 7, .config = "{}", .config_size = 2};
    struct ha_event event = {.kind = HA_EVENT_ASK, .ask = &command};
    struct ha *ha;

    start();
    ha = lab_node(lab, lab->leader)->ha;
    event.now_ms = event.wall_ms = lab->now_ms;
    ha_step(ha, &event, &update);
    assert_int_equal(update.proposal_count, 1);
    ha_log_appended(ha, lab->log_count + 1, lab->term, &update.proposals[0]);
    event.kind = HA_EVENT_TICK;
    event.now_ms = event.wall_ms = lab->now_ms + 300;
    ha_step(ha, &event, &update);
    assert_int_equal(update.proposal_count, 0);
}

TEST(test_votes_that_take_long_are_blamed_on_the_disks_and_need_no_operator)
{
    const struct ha *ha;

    start();
    ha = lab_node(lab, 2)->ha;
    lab_power_off(lab, 1);
    lab->log_stalled = true;
    for (int i = 0; i < 3; i++) {
        lab->term++;
        lab_run(lab, 6000);
        assert_non_null(strstr(explain_no_grant(ha, lab->now_ms), "raft.data_dir"));
        assert_false(era_needs_failover(ha));
    }
    lab_run(lab, 6000);
    assert_true(era_needs_failover(ha));
}

TEST(test_a_node_is_released_when_the_others_can_renew_the_lease)
{
    start();
    lab_node(lab, 3)->gets_no_log = true;
    lab_switchover(lab, 1, 1, 2, 7);
    lab_run(lab, TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
    lab_local(lab, 1, HA_LOCAL_LEAVE, 0);
    lab_run(lab, TTL_MS);
    assert_false(lab_node(lab, 1)->left);
    lab_node(lab, 3)->gets_no_log = false;
    lab_run(lab, TTL_MS);
    assert_true(lab_node(lab, 1)->left);
}

/* The leader is too busy to release it, but it changes the membership again and again. */
TEST(test_a_node_waits_for_its_release_while_the_votes_move)
{
    struct lab_node *node;

    start();
    node = lab_node(lab, 2);
    lab_local(lab, 2, HA_LOCAL_LEAVE, 0);
    for (uint64_t i = 1; i <= 12; i++) {
        const struct ha_event tick = {
            .now_ms = lab->now_ms + i * 1000, .wall_ms = lab->now_ms + i * 1000};
        struct ha_update *update = &node->update;

        if (i % 3 == 0) {
            ha_apply(node->ha, ha_applied_index(node->ha) + 1, lab->term, NULL);
        }
        ha_step(node->ha, &tick, update);
        assert_false(node->ha->leave.may_go);
    }
}
