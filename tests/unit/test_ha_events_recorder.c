/* What the nodes record about faults, and what they forecast before. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "base/text.h"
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

static void set_up(void)
{
    memset(recorders, 0, sizeof recorders);
    lab = lab_new(NODES);
    lab_until(lab, lab_all_is_well, 10000);
    run(2 * TTL_MS);
    old = lab_primary(lab);
    first = old % NODES + 1;
    second = first % NODES + 1;
}

AROUND_EACH_TEST(set_up, NULL);

TEST(test_nothing_is_recorded_in_peace_or_for_a_replica_that_restarts)
{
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

TEST(test_a_lost_node_is_silent_and_may_have_taken_commits_along)
{
    const uint64_t successor = forecast().successor;
    const uint64_t lost_ms = lab->now_ms;
    uint64_t outage_ms;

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

TEST(test_a_primary_that_is_not_heard_has_no_forecast)
{
    lab->log_stalled = true;
    lab_power_off(lab, old);
    run(2 * TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_SERVING);
    assert_int_equal(forecast().state, FORECAST_NO_PRIMARY);
    assert_int_equal(forecast().successor, 0);
}

/* Its boot clock shows how long ago its machine has started. */
TEST_WITH(test_a_node_that_is_back_tells_a_power_cut_from_a_dead_daemon, NULL, NULL)
{
    for (int is_rebooted = 0; is_rebooted < 2; is_rebooted++) {
        struct ha *ha;

        set_up();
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

/* The first daemon that was back had nothing to tell, as after a pause of its machine. */
TEST(test_a_later_reboot_is_not_the_cause_of_an_old_failover)
{
    struct ha *ha;

    lab_power_off(lab, old);
    run(3 * TTL_MS);
    lab_power_on(lab, old);
    run(3 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_SILENT);
    lab_power_off(lab, old);
    lab_power_on(lab, old);
    run(3 * TTL_MS);
    ha = lab_node(lab, old)->ha;
    ha->settings.start_wall_ms = ha->wall_ms;
    ha->wall_ms += ha->now_ms;
    recorders[old].reviewed_ms = 0;
    look(old);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_SILENT);
}

TEST(test_a_primary_that_was_cut_off_says_so_when_it_is_back)
{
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

TEST(test_a_replica_that_was_cut_off_records_no_change)
{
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

TEST(test_a_switchover_and_a_crash_prove_that_nothing_is_lost)
{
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

static void tell_work(enum pg_long_work_state known, const char *text)
{
    struct pg_long_work *work = &lab_node(lab, old)->pg.facts.clients.long_work;

    *work = (struct pg_long_work){.state = known, .count = text[0] != '\0'};
    work->index_count = work->count;
    text_copy_cut(work->text, sizeof work->text, text);
    run(TTL_MS);
}

TEST(test_the_others_know_the_long_work_of_a_lost_primary)
{
    tell_work(PG_LONG_WORK_KNOWN, "an index");
    tell_work(PG_LONG_WORK_UNKNOWN, "");
    lab_power_off(lab, old);
    run(3 * TTL_MS);
    assert_true(story_has_ended_work(newest()));
    assert_string_equal(newest()->work.text, "an index");
    assert_int_equal(newest()->work.index_count, 1);
}

TEST_WITH(test_work_that_is_done_or_was_seen_long_ago_was_not_ended_by_a_change, NULL, NULL)
{
    for (int is_done = 0; is_done < 2; is_done++) {
        set_up();
        tell_work(PG_LONG_WORK_KNOWN, "an index");
        tell_work(is_done ? PG_LONG_WORK_KNOWN : PG_LONG_WORK_UNKNOWN, "");
        run(is_done ? 0 : 10 * TTL_MS);
        lab_switchover(lab, first, old, second, 99);
        run(3 * TTL_MS);
        assert_false(story_has_ended_work(newest()));
    }
}

TEST(test_an_outage_keeps_its_beginning_and_its_reason_over_restarts)
{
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

static const char *tell_writes(void)
{
    static char sentence[STORY_TEXT_SIZE];
    struct text text;

    text_init(&text, sentence, sizeof sentence);
    story_add_writes(newest(), &text);
    return sentence;
}

TEST(test_an_outage_keeps_the_obstacle_that_lasted_longest)
{
    struct ha *ha = lab_node(lab, first)->ha;
    const struct event_outage *outage = &recorders[first].store.open.outage;

    lab_power_off(lab, old);
    lab_power_off(lab, second);
    run(10 * TTL_MS);
    assert_non_null(strstr(outage->obstacle, "no majority"));
    ha->raft.leader = true;
    text_copy_cut(ha->leader.no_grant_reason, sizeof ha->leader.no_grant_reason, "another");
    look(first);
    ha->now_ms += TTL_MS;
    look(first);
    assert_non_null(strstr(outage->obstacle, "no majority"));
    ha->now_ms += 10 * TTL_MS;
    look(first);
    assert_string_equal(outage->obstacle, "another");
}

TEST(test_a_power_cut_of_all_nodes_has_two_bounds)
{
    const uint64_t commit_wall_ms = lab_node(lab, old)->ha->wall_ms;

    for (uint64_t id = 1; id <= NODES; id++) {
        lab_power_off(lab, id);
    }
    run(109000);
    for (uint64_t id = 1; id <= NODES; id++) {
        lab_power_on(lab, id);
        lab_node(lab, id)->pg.facts.replayed_wall_ms = (int64_t)commit_wall_ms;
    }
    run(5 * TTL_MS);
    assert_true(story_is_minimum(newest()));
    assert_in_range(story_duration_ms(newest()), 1, 5 * TTL_MS);
    assert_in_range(story_most_ms(newest()), 109000, 109000 + 5 * TTL_MS);
    assert_non_null(strstr(tell_writes(), " and at most "));
}

static const char *tell_title(void)
{
    static char sentence[STORY_TEXT_SIZE];
    struct text text;

    text_init(&text, sentence, sizeof sentence);
    story_add_title(newest(), (struct story_kinds){.was_standby = false}, &text);
    return sentence;
}

TEST(test_nobody_stays_the_primary_while_it_is_down)
{
    lab_local(lab, old, HA_LOCAL_RESTART, 7);
    run(3 * TTL_MS);
    assert_non_null(strstr(tell_title(), "became the primary again after an interruption"));
    (void)lab_stop(lab, "123");
    run(10 * TTL_MS);
    for (uint64_t id = 1; id <= NODES; id++) {
        lab_daemon_starts(lab, id);
    }
    run(5 * TTL_MS);
    assert_non_null(strstr(tell_title(), "All nodes were shut down"));
}

static bool names_unlogged_tables_after_restart(uint64_t request_id)
{
    char sentence[STORY_TEXT_SIZE];
    struct text text;

    lab_local(lab, old, HA_LOCAL_RESTART, request_id);
    run(5 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_RESTART);
    assert_string_equal(newest()->from, newest()->to);
    text_init(&text, sentence, sizeof sentence);
    story_add_unlogged(newest(), &text);
    return strstr(sentence, "Unlogged tables") != NULL;
}

TEST(test_only_a_clean_restart_keeps_unlogged_tables)
{
    assert_false(names_unlogged_tables_after_restart(7));
    lab_node(lab, old)->pg.fails_to_stop = true;
    assert_true(names_unlogged_tables_after_restart(8));
}

TEST(test_writes_do_not_stop_when_a_primary_begins_to_refuse_logins)
{
    struct lab_node *node = lab_node(lab, old);
    char sentence[STORY_TEXT_SIZE];
    struct text text;

    node->ha->dynamic.primary_probe_timeout_ms = 30000;
    node->pg.facts.unfit = PG_UNFIT_REFUSING;
    node->pg.facts.unfit_since_ms = node->ha->now_ms;
    text_copy_cut(node->pg.facts.why_unfit, PG_TEXT_SIZE, "nobody can log in");
    run(30000 + 3 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_UNFIT);
    assert_in_range(story_duration_ms(newest()), 1, TTL_MS);
    text_init(&text, sentence, sizeof sentence);
    story_add_cause(newest(), &text);
    assert_non_null(strstr(sentence, "could not serve new sessions for its last 30"));
}

TEST(test_writes_do_not_stop_while_a_primary_lacks_its_temporary_tablespace)
{
    struct lab_node *node = lab_node(lab, old);

    node->ha->dynamic.primary_probe_timeout_ms = 30000;
    for (uint64_t id = 1; id <= NODES; id++) {
        lab_node(lab, id)->pg.facts.lacked_tablespaces = PG_LACKS_NONE | (id == old ? 2 : 0);
    }
    node->pg.facts.unfit = PG_UNFIT_LACKING;
    node->pg.facts.unfit_since_ms = node->ha->now_ms;
    text_copy_cut(node->pg.facts.why_unfit, PG_TEXT_SIZE, "it lacks the files of a tablespace");
    run(30000 + 3 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_UNFIT);
    assert_in_range(story_duration_ms(newest()), 1, TTL_MS);
}

static void make_synchronous(bool is_strict)
{
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.sync_strict = is_strict;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    for (uint64_t id = 1; id <= NODES; id++) {
        lab_node(lab, id)->ha->dynamic = lab->dynamic;
    }
    run(3 * TTL_MS);
}

/* As after a change of the replication password. */
static void switch_to_a_primary_without_replicas(void)
{
    lab_switchover(lab, first, old, second, 99);
    for (int i = 0; i < 1000 && lab_cluster(lab)->last.node != second; i++) {
        run(LAB_STEP_MS);
    }
    lab_node(lab, old)->pg.gets_no_wal = lab_node(lab, first)->pg.gets_no_wal = true;
}

TEST(test_writes_go_on_only_when_commits_are_acknowledged)
{
    const struct pg_sync *rule = &lab_node(lab, second)->pg.sync;
    uint64_t waited_ms = 0;

    make_synchronous(false);
    switch_to_a_primary_without_replicas();
    for (; (rule->holds || rule->wanted > 0) && waited_ms < 10 * TTL_MS; waited_ms += LAB_STEP_MS) {
        run(LAB_STEP_MS);
    }
    run(TTL_MS);
    assert_true(waited_ms >= 5000);
    assert_in_range(newest()->outage.duration_ms, 1, TTL_MS);
    assert_in_range(story_duration_ms(newest()), waited_ms, waited_ms + TTL_MS / 4);
    assert_false(story_is_minimum(newest()));
    assert_non_null(strstr(tell_writes(), "waited for a synchronous replica"));
}

TEST(test_a_new_primary_looks_closely_until_its_replicas_have_come)
{
    make_synchronous(true);
    switch_to_a_primary_without_replicas();
    run(TTL_MS);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_SERVING);
    assert_true(lab_node(lab, second)->update.watch_closely);
    lab_node(lab, first)->pg.gets_no_wal = false;
    run(TTL_MS);
    assert_false(lab_node(lab, second)->update.watch_closely);
}

TEST(test_commits_that_still_wait_give_a_minimum)
{
    make_synchronous(true);
    switch_to_a_primary_without_replicas();
    run(10 * TTL_MS);
    assert_true(story_is_minimum(newest()));
    assert_in_range(story_duration_ms(newest()), 5 * TTL_MS, 10 * TTL_MS);
    lab_node(lab, first)->pg.gets_no_wal = false;
    run(TTL_MS);
    assert_false(story_is_minimum(newest()));
    assert_in_range(story_duration_ms(newest()), 10 * TTL_MS - 500, 11 * TTL_MS);
}

/* An empty one if there is none. */
static const struct event_note *find_note(uint64_t id, const char *kind)
{
    static const struct event_note none;

    for (uint32_t i = 0; i < recorders[id].store.note_count; i++) {
        if (text_equal(recorders[id].store.notes[i].kind, kind)) {
            return &recorders[id].store.notes[i];
        }
    }
    return &none;
}

TEST(test_commits_that_wait_are_a_note_or_part_of_the_next_change)
{
    struct pg_facts *facts = &lab_node(lab, old)->pg.facts;

    facts->commits_wait_ms = lab_node(lab, old)->ha->now_ms;
    run(4 * TTL_MS);
    facts->commits_wait_ms = 0;
    run(TTL_MS);
    assert_in_range(find_note(old, "commits_waited")->duration_ms, 4 * TTL_MS, 5 * TTL_MS);
    facts->commits_wait_ms = lab_node(lab, old)->ha->now_ms;
    run(10 * TTL_MS);
    lab_postgres_dies(lab, old);
    run(3 * TTL_MS);
    assert_in_range(story_duration_ms(newest()), 10 * TTL_MS, 12 * TTL_MS);
}

/* As the API does, and the other nodes have heard of it. */
static void ask_for_switchover(uint64_t scheduled_wall_ms)
{
    const struct event_note note = {
        .head = {.node = first, .id = 99, .wall_ms = lab_node(lab, first)->ha->wall_ms},
        .rank = 1,
        .kind = EVENT_REQUEST,
        .text = "a switchover was asked for",
    };
    const struct command command = {
        .kind = COMMAND_REQUEST_SET,
        .request =
            {.kind = CLUSTER_REQUEST_SWITCHOVER,
                      .id = 99,
                      .from = old,
                      .scheduled_wall_ms = scheduled_wall_ms},
    };

    for (uint64_t id = 1; id <= NODES; id++) {
        event_merge_note(&recorders[id].store, &note, false);
    }
    lab_ask(lab, first, &command);
    run(TTL_MS / 2);
}

TEST(test_a_failover_is_not_credited_to_a_request_that_was_only_pending)
{
    ask_for_switchover(lab_node(lab, first)->ha->wall_ms + 3600000);
    lab_power_off(lab, old);
    run(5 * TTL_MS);
    assert_int_equal(story_cause(newest()), EVENT_CAUSE_SILENT);
    assert_int_equal(newest()->choice.request_id, 0);
    assert_non_null(strstr(find_note(second, "request_failed")->text, "for another reason"));
}

TEST(test_a_switchover_that_fails_is_told_without_the_node_that_was_asked)
{
    ask_for_switchover(lab_node(lab, first)->ha->wall_ms + 2 * TTL_MS);
    lab_power_off(lab, first);
    lab_node(lab, second)->pg.stalled = true;
    lab->write_bytes = 100000;
    assert_string_equal(find_note(second, "request_failed")->text, "");
    run(15 * TTL_MS);
    assert_int_equal(lab_primary(lab), old);
    assert_non_null(strstr(find_note(second, "request_failed")->text, "not carried out: \"n"));
    recorders[second].store.is_unsaved = false;
    run(TTL_MS);
    assert_false(recorders[second].store.is_unsaved);
}

TEST(test_acts_that_repeat_are_one_event)
{
    const struct ha *ha = lab_node(lab, first)->ha;
    struct recorder *recorder = &recorders[first];

    for (int i = 0; i < 200; i++) {
        (void)recorder_act(recorder, ha, "session", "sessions were ended, because\nof that", 0);
    }
    (void)recorder_act(recorder, ha, "session", "another thing", 0);
    assert_int_equal(recorder->store.note_count, 2);
    assert_int_equal(recorder->store.notes[0].repeats, 199);
    assert_null(strchr(recorder->store.notes[0].text, '\n'));
}
