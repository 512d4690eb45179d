/* The warning that subscribers may lack commits stays until something has answered it. */
#include "tests/lib/ha_lab.h"

#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "ha/events/event_msgpack.h"
#include "ha/events/recorder.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

#define NODES  3
#define TTL_MS UINT64_C(2000)
#define DAY_MS (UINT64_C(24) * 3600 * 1000)

static struct lab *lab;
static struct recorder recorders[NODES + 1]; /* By id. */
static bool has_slots;
static uint64_t old;
static struct cluster_grant former;
static struct cluster_grant next;

static void copy(struct event_store *from, enum event_selection selection, struct event_store *to)
{
    static uint8_t bytes[EVENT_BYTES_MAX];
    const size_t size = event_encode(from, selection, bytes);
    struct err err;

    assert_int_equal(event_decode(bytes, size, selection == EVENT_FOR_FILE, to, &err), STATUS_OK);
}

static void run(uint64_t span_ms)
{
    for (uint64_t end_ms = lab->now_ms + span_ms; lab->now_ms < end_ms;) {
        lab_step(lab);
        for (uint64_t id = 1; id <= NODES; id++) {
            if (lab_node(lab, id)->up) {
                event_set_cluster(&recorders[id].store, LAB_CLUSTER);
                recorder_look(&recorders[id], lab_node(lab, id)->ha);
            }
        }
    }
    for (uint64_t from = 1; from <= NODES; from++) {
        for (uint64_t to = 1; to <= NODES; to++) {
            if (from != to && lab_node(lab, from)->up && lab_node(lab, to)->up) {
                copy(&recorders[from].store, EVENT_ALL, &recorders[to].store);
            }
        }
    }
}

static struct ha *primary(void)
{
    return lab_node(lab, lab_primary(lab))->ha;
}

static struct event_store *store(void)
{
    return &recorders[lab_primary(lab)].store;
}

static bool warns(void)
{
    struct findings found = {0};

    collect_subscribers(primary(), store(), has_slots, &found);
    return findings_find(&found, FINDING_SUBSCRIBERS_MAY_LACK, NULL);
}

static void set_up(void)
{
    memset(recorders, 0, sizeof recorders);
    has_slots = true;
    lab = lab_new(NODES);
    lab_until(lab, lab_all_is_well, 10000);
    run(2 * TTL_MS);
    old = lab_primary(lab);
    former = lab_cluster(lab)->served;
    lab_power_off(lab, old);
    run(4 * TTL_MS);
    next = lab_cluster(lab)->served;
    assert_true(next.node != old && next.node == lab_primary(lab));
}

AROUND_EACH_TEST(set_up, NULL);

/* The primary hears that the former one follows, with these files. */
static void hear_former(uint64_t data_dir_id)
{
    for (uint32_t i = 0; i < primary()->peer_count; i++) {
        struct ha_status *status = &primary()->peers[i].status;

        if (status->member.id == old) {
            status->member.data_dir_id = data_dir_id;
            status->marker_epoch = next.epoch;
        }
    }
}

static void report(uint64_t node, uint64_t to_lsn)
{
    const struct event_report one = {
        .head = {.node = node,      .id = 1          },
        .wal = { .timeline = former.served_at.timeline, .to_lsn = to_lsn, .transactions = 1},
    };

    event_merge_report(store(), &one, false);
}

static void testify(struct event_testimony testimony)
{
    struct event_change change = *event_find_change(store(), next.epoch);

    testimony.rank = change.testimony.rank + 1;
    change.testimony = testimony;
    event_merge_change(store(), &change, false);
}

TEST(test_other_files_and_time_answer_nothing)
{
    assert_true(warns());
    hear_former(former.data_dir_id + 1);
    assert_true(warns());
    report(NODES + 1, 1); /* A replica's WAL does not bound that of the primary. */
    assert_true(warns());
    primary()->wall_ms += 30 * DAY_MS;
    assert_true(warns());
    primary()->cluster.history_count = 0;
    assert_true(warns());
}

TEST(test_a_new_daemon_warns_before_it_knows_the_slots)
{
    static struct event_store file;

    assert_true(warns());
    copy(store(), EVENT_FOR_FILE, &file);
    *store() = file;
    has_slots = false;
    assert_true(warns());
}

TEST(test_wal_beyond_the_skip_is_reported_by_each_later_primary)
{
    report(old, next.served_at.lsn + 1);
    assert_true(warns());
    lab_power_on(lab, old);
    run(4 * TTL_MS);
    has_slots = false;
    lab_switchover(lab, next.node, next.node, 1 + 2 + 3 - old - next.node, 1);
    run(4 * TTL_MS);
    assert_true(lab_primary(lab) != next.node);
    assert_true(warns());
}

TEST(test_an_answer_outlasts_the_node_that_gave_it)
{
    assert_true(warns());
    hear_former(former.data_dir_id);
    assert_false(warns());
    hear_former(former.data_dir_id + 1);
    assert_false(warns());
}

TEST(test_a_report_within_the_skip_answers_it)
{
    assert_true(warns());
    report(old, next.served_at.lsn);
    assert_false(warns());
}

TEST(test_only_an_end_within_the_skip_answers_it)
{
    testify((struct event_testimony){.end_lsn = next.served_at.lsn + 1});
    assert_true(warns());
    testify((struct event_testimony){.end_lsn = next.served_at.lsn, .has_other_wal = true});
    assert_true(warns());
    testify((struct event_testimony){.end_lsn = next.served_at.lsn});
    assert_false(warns());
}

TEST(test_the_user_answers_it_for_one_failover)
{
    char *accepted = primary()->dynamic.accepted;
    const size_t size = sizeof primary()->dynamic.accepted;

    text_print(accepted, size, "subscribers_may_lack:%" PRIu64, next.epoch + 1);
    assert_true(warns());
    text_print(accepted, size, "subscribers_may_lack:%" PRIu64, next.epoch);
    assert_false(warns());
    accepted[0] = '\0';
    assert_false(warns());
}

TEST(test_a_slot_raises_no_question_about_an_old_failover)
{
    has_slots = false;
    assert_false(warns());
    primary()->wall_ms += DAY_MS;
    has_slots = true;
    assert_false(warns());
}
