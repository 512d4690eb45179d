/* Which node tells the user's command what, and when. */
#include "ha/events/notices.h"

#include <string.h>

#include "ha/events/event_msgpack.h"
#include "ha/report/view.h"
#include "tests/lib/test.h"

#define NODES    3
#define DELAY_MS UINT64_C(30000)
#define HOUR_MS  UINT64_C(3600000)

static const struct event_verdict ok = {0, 0};
static const struct event_verdict disk = {1, 11};
static const struct event_verdict disk_and_node = {1, 12};
static const struct event_verdict wrong = {2, 13};

static struct node {
    struct event_store store;
    struct notices notices;
    struct event_verdict verdict;
    bool is_apart;
    bool fails;
    uint64_t refused_epoch; /* Its command fails for this change. */
    uint32_t tries;
    uint32_t told;
    struct notice last;
} nodes[NODES];

static uint8_t bytes[EVENT_BYTES_MAX];
static uint64_t now_ms;
static uint64_t age_ms;
static bool lacks_writes;
static uint64_t risk_delay_ms;

static void take(size_t size, bool is_file, struct event_store *store)
{
    struct err err;

    assert_int_equal(event_decode(bytes, size, is_file, store, &err), STATUS_OK);
}

static void send_from(struct node *from, enum event_selection selection)
{
    const size_t size = event_encode(&from->store, selection, bytes);

    for (struct node *to = nodes; to < &nodes[NODES]; to++) {
        if (to != from && !to->is_apart && !from->is_apart) {
            take(size, false, &to->store);
        }
    }
}

static void look(struct node *node, uint32_t place)
{
    const struct notice notice = notices_look(
        &node->notices, &node->store,
        &(struct notice_moment){
            now_ms, now_ms, DELAY_MS, place, node->verdict, age_ms, lacks_writes, risk_delay_ms});
    const bool succeeds =
        !node->fails && (notice.kind != NOTICE_CHANGE || notice.epoch != node->refused_epoch);

    if (notice.kind != NOTICE_NONE) {
        node->tries++;
        node->told += succeeds ? 1 : 0;
        node->last = succeeds ? notice : node->last;
        notices_done(&node->notices, &node->store, &notice, succeeds, now_ms, now_ms);
    }
    if (node->store.has_unsent) {
        send_from(node, EVENT_UNSENT);
    }
}

static void run(uint64_t span_ms)
{
    for (const uint64_t end_ms = now_ms + span_ms; now_ms < end_ms; now_ms += 1000) {
        uint32_t place = 0;

        for (struct node *node = nodes; node < &nodes[NODES]; node++) {
            look(node, node->is_apart ? 0 : place++);
        }
    }
}

static uint32_t count_told(void)
{
    return nodes[0].told + nodes[1].told + nodes[2].told;
}

static void see(struct event_verdict verdict)
{
    for (struct node *node = nodes; node < &nodes[NODES]; node++) {
        node->verdict = verdict;
    }
}

static void record(const struct event_change *change)
{
    for (struct node *node = nodes; node < &nodes[NODES]; node++) {
        event_merge_change(&node->store, change, false);
    }
}

static void fail_over(uint64_t epoch)
{
    record(&(struct event_change){
        .head = {.id = epoch, .wall_ms = now_ms}
    });
}

static void restart_all(void)
{
    for (struct node *node = nodes; node < &nodes[NODES]; node++) {
        const size_t size = event_encode(&node->store, EVENT_FOR_FILE, bytes);

        memset(&node->store, 0, sizeof node->store);
        memset(&node->notices, 0, sizeof node->notices);
        take(size, true, &node->store);
    }
}

static void set_up(void)
{
    memset(nodes, 0, sizeof nodes);
    now_ms = HOUR_MS;
    age_ms = 0;
    for (struct node *node = nodes; node < &nodes[NODES]; node++) {
        event_set_cluster(&node->store, 7);
    }
    fail_over(1); /* Before there was a command. */
    now_ms += 1000;
    run(10 * DELAY_MS);
    assert_int_equal(count_told(), 0);
}

AROUND_EACH_TEST(set_up, NULL);

TEST(test_one_node_tells_a_change_and_later_its_loss)
{
    fail_over(2);
    run(HOUR_MS);
    assert_int_equal(count_told(), 1);
    assert_int_equal(nodes[0].last.told, EVENT_TOLD_POSSIBLE_LOSS);
    record(&(struct event_change){
        .head.id = 2, .testimony = {.rank = 1, .lost_nothing = true}
    });
    run(HOUR_MS);
    restart_all();
    run(HOUR_MS);
    assert_int_equal(count_told(), 2);
    assert_int_equal(nodes[0].last.told, EVENT_TOLD_NO_LOSS);
}

TEST(test_the_next_node_tells_what_the_first_one_could_not)
{
    nodes[0].fails = true;
    fail_over(2);
    see(disk);
    run(HOUR_MS);
    assert_int_equal(nodes[1].told, 2);
    assert_int_equal(nodes[2].tries, 0);
    assert_in_range(nodes[0].tries, 2, 8);
}

TEST(test_a_change_stays_due_through_failures_and_restarts)
{
    nodes[0].fails = nodes[1].fails = nodes[2].fails = true;
    fail_over(2);
    run(HOUR_MS);
    assert_in_range(nodes[0].tries, 12, 20);
    restart_all();
    nodes[2].fails = false;
    run(HOUR_MS);
    assert_int_equal(nodes[2].told, 1);
    assert_int_equal(nodes[2].last.epoch, 2);
}

TEST(test_a_change_that_the_command_refuses_holds_up_no_other)
{
    nodes[0].refused_epoch = nodes[1].refused_epoch = nodes[2].refused_epoch = 2;
    fail_over(2);
    fail_over(3);
    run(DELAY_MS);
    assert_int_equal(count_told(), 1);
    assert_int_equal(nodes[0].last.epoch, 3);
}

TEST(test_a_verdict_is_told_once_when_it_has_stood)
{
    const struct event_verdict verdicts[] = {disk, disk_and_node, wrong, ok};

    see(wrong);
    run(DELAY_MS - 1000);
    see(ok);
    run(HOUR_MS);
    for (uint32_t i = 0; i < ARRAY_SIZE(verdicts); i++) {
        see(verdicts[i]);
        run(DELAY_MS);
        assert_int_equal(count_told(), i);
        run(10 * DELAY_MS);
        restart_all();
        run(10 * DELAY_MS);
        assert_int_equal(count_told(), i + 1);
        assert_int_equal(nodes[0].last.verdict.sum, verdicts[i].sum);
    }
}

TEST(test_the_delay_does_not_begin_again_when_a_warning_becomes_wrong)
{
    see(disk);
    run(DELAY_MS - 5000);
    see(wrong);
    run(6000);
    assert_int_equal(count_told(), 1);
    assert_int_equal(nodes[0].last.verdict.level, wrong.level);
}

TEST(test_the_time_that_it_took_to_find_an_outage_counts_once)
{
    static struct ha_view view = {.member_count = 1};
    struct finding one;

    finding_make(&one, FINDING_CLIENTS_BLOCKED, "shop", "4", "a session", "end it");
    findings_put(&view.members[0].findings, &one); /* As on a replica. */
    assert_int_equal(notices_find_age(&view), 0);
    one.level = FINDING_WRONG;
    findings_put(&view.members[0].findings, &one);
    age_ms = notices_find_age(&view);
    see(wrong);
    run(1000);
    assert_int_equal(count_told(), 1);
    for (uint32_t i = 0; i < 100; i++) {
        see((struct event_verdict){wrong.level, wrong.sum + i % 2});
        run(2000);
    }
    assert_int_equal(count_told(), 1);
}

TEST(test_trouble_whose_symptoms_keep_changing_is_told)
{
    for (int i = 0; i < 360; i++) {
        see(i % 2 == 0 ? disk : wrong);
        run(10000);
    }
    assert_in_range(count_told(), 1, NODES);
}

TEST(test_a_node_without_a_quorum_tells_at_once_and_takes_it_back)
{
    nodes[2].is_apart = true;
    nodes[2].verdict = wrong;
    run(DELAY_MS + 1000);
    assert_int_equal(nodes[2].told, 1);
    nodes[2].is_apart = false;
    nodes[2].verdict = ok;
    send_from(&nodes[2], EVENT_ALL);
    run(HOUR_MS);
    assert_int_equal(count_told(), 2);
    assert_int_equal(nodes[2].last.verdict.level, ok.level);
}

TEST(test_nodes_that_see_different_things_do_not_take_turns_for_ever)
{
    nodes[0].verdict = disk;
    nodes[1].verdict = disk_and_node;
    run(HOUR_MS);
    assert_int_equal(count_told(), 1);
}

static void end_an_outage_without_writes(void)
{
    lacks_writes = true;
    age_ms = DELAY_MS;
    see(wrong);
    run(DELAY_MS);
    age_ms = 0;
    see(ok);
    run(4 * DELAY_MS);
    assert_int_equal(nodes[0].last.verdict.level, VERDICT_WRONG);
}

TEST(test_no_all_clear_comes_before_writes_are_back)
{
    end_an_outage_without_writes();
    run(HOUR_MS);
    assert_int_equal(count_told(), 2);
    assert_true(nodes[0].last.lacks_writes);
    end_an_outage_without_writes();
    lacks_writes = false;
    run(2000);
    assert_int_equal(count_told(), 4);
    assert_false(nodes[0].last.lacks_writes);
}

TEST(test_a_risk_is_told_once_when_it_has_lasted_and_so_is_its_end)
{
    risk_delay_ms = HOUR_MS;
    run(HOUR_MS);
    assert_int_equal(count_told(), 0);
    run(2 * DELAY_MS);
    nodes[1].notices = (struct notices){.has_looked = false};
    run(2 * HOUR_MS);
    assert_int_equal(count_told(), 1);
    assert_true(nodes[0].last.has_risk);
    risk_delay_ms = 0;
    run(HOUR_MS);
    assert_int_equal(count_told(), 2);
    assert_false(nodes[0].last.has_risk);
}
