/* What the nodes record about faults, and what they forecast before. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "ha/events/event_msgpack.h"
#include "ha/events/recorder.h"
#include "ha/events/story.h"
#include "ha/ha_impl.h"

#define NODES  3
#define TTL_MS UINT64_C(2000)

static struct lab *lab;
static struct recorder recorders[NODES + 1]; /* By id. */
static uint64_t starts[NODES + 1];
static uint8_t bytes[EVENT_BYTES_MAX];
static uint64_t old;
static uint64_t first;
static uint64_t second;

static void copy(struct event_store *from, enum event_selection selection, struct event_store *to)
{
    const size_t size = event_encode(from, selection, bytes);
    struct err err;

    assert_int_equal(event_decode(bytes, size, selection == EVENT_FOR_FILE, to, &err), STATUS_OK);
}

/* A new daemon has only the file. */
static void look(uint64_t id)
{
    static struct recorder fresh;
    struct lab_node *node = lab_node(lab, id);

    if (starts[id] != node->start_count) {
        starts[id] = node->start_count;
        memset(&fresh, 0, sizeof fresh);
        copy(&recorders[id].store, EVENT_FOR_FILE, &fresh.store);
        recorders[id] = fresh;
    }
    event_set_cluster(&recorders[id].store, LAB_CLUSTER);
    recorder_look(&recorders[id], node->ha);
}

static void run(uint64_t span_ms)
{
    for (uint64_t end_ms = lab->now_ms + span_ms; lab->now_ms < end_ms;) {
        lab_step(lab);
        for (uint64_t id = 1; id <= NODES; id++) {
            if (lab_node(lab, id)->up) {
                look(id);
            }
        }
    }
}

/* The newest change, when all nodes that run have told each other what they know. */
static const struct event_change *newest(void)
{
    const uint64_t epoch = lab_cluster(lab)->served.epoch;

    for (uint64_t pair = 0; pair < (uint64_t)NODES * NODES; pair++) {
        if (lab_node(lab, 1 + pair / NODES)->up && pair / NODES != pair % NODES) {
            copy(&recorders[1 + pair / NODES].store, EVENT_ALL, &recorders[1 + pair % NODES].store);
        }
    }
    assert_non_null(event_find_change(&recorders[first].store, epoch));
    return event_find_change(&recorders[first].store, epoch);
}

static enum event_loss_state loss(void)
{
    return event_loss_of(&recorders[first].store, newest()).state;
}

static struct forecast forecast(void)
{
    struct forecast made;

    forecast_make(lab_node(lab, first)->ha, &made);
    return made;
}

static int set_up(void **state)
{
    (void)state;
    memset(recorders, 0, sizeof recorders);
    lab = lab_new(NODES);
    lab_until(lab, lab_all_is_well, 10000);
    run(2 * TTL_MS);
    old = lab_primary(lab);
    first = old % NODES + 1;
    second = first % NODES + 1;
    return 0;
}

static void test_nothing_is_recorded_in_peace_or_for_a_replica_that_restarts(void **state)
{
    (void)state;
    lab_daemon_dies(lab, first);
    run(TTL_MS);
    lab_daemon_starts(lab, first);
    run(3 * TTL_MS);
    for (uint64_t id = 1; id <= NODES; id++) {
        const struct event_store *store = &recorders[id].store;

        assert_false(store->is_unsaved || store->has_unsent || store->is_open);
        assert_int_equal(store->change_count + store->note_count, 0);
    }
}

static void test_a_lost_node_is_silent_and_may_have_taken_commits_along(void **state)
{
    const uint64_t successor = forecast().successor;
    const uint64_t lost_ms = lab->now_ms;
    uint64_t outage_ms;

    (void)state;
    assert_int_equal(forecast().state, FORECAST_RISK);
    assert_int_equal(forecast().nodes_may_fail, 1);
    lab_power_off(lab, old);
    while (lab_primary(lab) == 0 && lab->now_ms < lost_ms + 5 * TTL_MS) {
        run(LAB_STEP_MS);
    }
    outage_ms = lab->now_ms - lost_ms;
    run(TTL_MS);
    assert_int_equal(lab_primary(lab), successor);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_SILENT);
    assert_in_range(story_duration_ms(newest()), outage_ms - 50, outage_ms + TTL_MS / 5);
    assert_int_equal(newest()->choice.count, 2);
    assert_int_equal(loss(), EVENT_LOSS_POSSIBLE);
    assert_int_equal(forecast().state, FORECAST_NONE);
    assert_non_null(strstr(forecast().text, "1 of 3 voters would be left"));
}

static void test_a_primary_that_is_not_heard_has_no_forecast(void **state)
{
    (void)state;
    lab->log_stalled = true;
    lab_power_off(lab, old);
    run(2 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_SERVING);
    assert_int_equal(forecast().state, FORECAST_NO_PRIMARY);
    assert_int_equal(forecast().successor, 0);
}

/* Its boot clock shows how long ago its machine has started. */
static void test_a_node_that_is_back_tells_a_power_cut_from_a_dead_daemon(void **state)
{
    for (int is_rebooted = 0; is_rebooted < 2; is_rebooted++) {
        struct ha *ha;

        (void)set_up(state);
        lab_power_off(lab, old);
        run(3 * TTL_MS);
        lab_power_on(lab, old);
        run(3 * TTL_MS);
        assert_int_equal(story_cause(newest()), EVENT_CAUSE_SILENT);
        ha = lab_node(lab, old)->ha;
        ha->settings.start_wall_ms = ha->wall_ms;
        ha->wall_ms += is_rebooted ? ha->now_ms : 0;
        recorders[old].reviewed_ms = 0;
        look(old);
        assert_int_equal(
            story_cause(newest()), is_rebooted ? EVENT_CAUSE_REBOOTED : EVENT_CAUSE_DAEMON_DOWN);
    }
}

static void test_a_primary_that_was_cut_off_says_so_when_it_is_back(void **state)
{
    (void)state;
    lab_node(lab, old)->cut = true;
    run(20 * TTL_MS);
    assert_int_equal(
        event_find_change(&recorders[first].store, lab_cluster(lab)->epoch)->outage.cause,
        EVENT_CAUSE_SILENT);
    lab_node(lab, old)->cut = false;
    run(3 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_CUT_OFF);
    assert_true(newest()->testimony.was_fenced);
    assert_in_range(story_duration_ms(newest()), TTL_MS / 2, 2 * TTL_MS);
}

static void test_a_replica_that_was_cut_off_records_no_change(void **state)
{
    (void)state;
    lab_node(lab, first)->cut = true;
    run(5 * TTL_MS);
    assert_true(recorders[first].store.is_open);
    lab_node(lab, first)->cut = false;
    run(TTL_MS);
    assert_false(recorders[first].store.is_open);
    assert_int_equal(recorders[first].store.change_count, 0);
    assert_int_equal(recorders[first].store.note_count, 1);
    assert_string_equal(recorders[first].store.notes[0].kind, "cut_off");
}

static void test_a_switchover_and_a_crash_prove_that_nothing_is_lost(void **state)
{
    (void)state;
    lab_switchover(lab, first, old, second, 99);
    run(3 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_SWITCHOVER);
    assert_int_equal(newest()->choice.request_id, 99);
    assert_int_equal(loss(), EVENT_LOSS_NONE);
    lab_postgres_dies(lab, second);
    run(3 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_DIED);
    assert_int_equal(loss(), EVENT_LOSS_NONE);
}

static void test_an_outage_keeps_its_beginning_and_its_reason_over_restarts(void **state)
{
    (void)state;
    lab_node(lab, first)->pg.stalled = lab_node(lab, second)->pg.stalled = true;
    lab->write_bytes = 100000;
    run(TTL_MS);
    assert_int_equal(forecast().state, FORECAST_NONE);
    assert_non_null(strstr(forecast().reason, "more than maximum_lag_on_failover"));
    lab->write_bytes = 0;
    lab_power_off(lab, old);
    run(10 * TTL_MS);
    assert_int_equal(forecast().state, FORECAST_NO_PRIMARY);
    lab_daemon_dies(lab, first);
    lab_daemon_dies(lab, second);
    lab_daemon_starts(lab, first);
    lab_daemon_starts(lab, second);
    run(10 * TTL_MS);
    lab_power_on(lab, old);
    run(5 * TTL_MS);
    assert_int_equal(lab_primary(lab), old);
    assert_false(newest()->outage.is_minimum);
    assert_in_range(story_duration_ms(newest()), 20 * TTL_MS, 25 * TTL_MS);
    assert_int_equal(loss(), EVENT_LOSS_NONE);
}

static void test_acts_that_repeat_are_one_event(void **state)
{
    const struct ha *ha = lab_node(lab, first)->ha;
    struct recorder *recorder = &recorders[first];

    (void)state;
    for (int i = 0; i < 200; i++) {
        (void)recorder_act(recorder, ha, "session", "sessions were ended, because\nof that", 0);
    }
    (void)recorder_act(recorder, ha, "session", "another thing", 0);
    assert_int_equal(recorder->store.note_count, 2);
    assert_int_equal(recorder->store.notes[0].repeats, 199);
    assert_null(strchr(recorder->store.notes[0].text, '\n'));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(
            test_nothing_is_recorded_in_peace_or_for_a_replica_that_restarts, set_up),
        cmocka_unit_test_setup(test_a_lost_node_is_silent_and_may_have_taken_commits_along, set_up),
        cmocka_unit_test_setup(test_a_primary_that_is_not_heard_has_no_forecast, set_up),
        cmocka_unit_test(test_a_node_that_is_back_tells_a_power_cut_from_a_dead_daemon),
        cmocka_unit_test_setup(test_a_primary_that_was_cut_off_says_so_when_it_is_back, set_up),
        cmocka_unit_test_setup(test_a_replica_that_was_cut_off_records_no_change, set_up),
        cmocka_unit_test_setup(test_a_switchover_and_a_crash_prove_that_nothing_is_lost, set_up),
        cmocka_unit_test_setup(
            test_an_outage_keeps_its_beginning_and_its_reason_over_restarts, set_up),
        cmocka_unit_test_setup(test_acts_that_repeat_are_one_event, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
