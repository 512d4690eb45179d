#include "api/events_json.h"

#include <inttypes.h>
#include <stdlib.h>

#include "api/findings_json.h"
#include "api/sites_json.h"
#include "api/values_json.h"
#include "base/act.h"
#include "base/assert.h"
#include "base/name.h"
#include "base/text.h"
#include "base/when.h"
#include "ha/events/story.h"

#define EVENTS_MAX \
    (1 + EVENT_CHANGES_MAX + CLUSTER_HISTORY_MAX + EVENT_NOTES_MAX + EVENT_REPORTS_MAX)

/* A text that is being written. */
struct sentence {
    char data[HA_PROBLEM_SIZE];
    struct text text;
};

static struct text *begin(struct sentence *sentence)
{
    text_init(&sentence->text, sentence->data, sizeof sentence->data);
    return &sentence->text;
}

static json_t *number_if(bool is_known, uint64_t value)
{
    return is_known ? integer(value) : json_null();
}

/* An empty text is null. */
static json_t *string(const char *text)
{
    return text[0] == '\0' ? json_null() : clean_string(text);
}

static json_t *stamp(uint64_t wall_ms)
{
    char text[WHEN_SIZE];

    when_print(wall_ms, 'T', text);
    return string(text);
}

static json_t *position(uint64_t lsn)
{
    char text[PG_LSN_TEXT_SIZE];

    pg_lsn_print(lsn, text);
    return string(lsn == 0 ? "" : text);
}

static json_t *make_candidate(const struct event_candidate *one, bool is_chosen, const char *text)
{
    json_t *item = json_object();

    put(item, "name", string(one->name));
    put(item, "lsn", position(one->lsn));
    put(item, "lag_bytes", number_if(one->lsn != 0, one->lag_bytes));
    put(item, "eligible", json_boolean(is_chosen || one->why_not[0] == '\0'));
    put(item, "chosen", json_boolean(is_chosen));
    put(item, "text", string(text));
    return item;
}

/* --- The forecast. --- */

static json_t *make_foreseen(const struct show *show, const struct forecast_candidate *one)
{
    const bool is_chosen = one->node == show->view->forecast.successor;
    struct event_candidate candidate = {.lsn = one->lsn, .lag_bytes = one->lag_bytes};
    json_t *item;

    text_copy_cut(candidate.name, sizeof candidate.name, show_name(show, one->node));
    if (one->why_not != NULL) {
        text_copy_cut(candidate.why_not, sizeof candidate.why_not, one->why_not);
    }
    item = make_candidate(&candidate, is_chosen, one->text);
    put(item, "replay_ms", number_if(one->lsn != 0, one->replay_ms));
    return item;
}

json_t *events_make_forecast(const struct show *show)
{
    const struct forecast *forecast = &show->view->forecast;
    json_t *candidates = json_array();
    json_t *root = json_object();

    for (uint32_t i = 0; i < forecast->count; i++) {
        append(candidates, make_foreseen(show, &forecast->candidates[i]));
    }
    put(root, "primary", string(show_name(show, forecast->primary)));
    put(root, "successor", string(show_name(show, forecast->successor)));
    put(root, "state", string(forecast_state_name(forecast->state)));
    put(root, "text", string(forecast->text));
    put(root, "reason", string(forecast->reason));
    put(root, "help", string(forecast->help == NULL ? "" : forecast->help));
    put(root, "synchronous", json_boolean(forecast->synchronous));
    put(root, "bytes_at_risk", integer(forecast->bytes_at_risk));
    put(root, "replay_bytes", integer(forecast->replay_bytes));
    put(root, "replay_ms", integer(forecast->replay_ms));
    put(root, "slow_replay", json_boolean(forecast->replay_ms >= REPLAY_LONG_MS));
    put(root, "slots_at_risk", json_boolean(forecast->slots_at_risk));
    put(root, "slot", string(forecast->slot));
    put(root, "unarchived_bytes", integer(forecast->unarchived_bytes));
    put(root, "voters", integer(forecast->voters));
    put(root, "nodes_may_fail", integer(forecast->nodes_may_fail));
    put(root, "candidates", candidates);
    sites_put_forecasts(root, show);
    return root;
}

/* --- Losses. --- */

static void put_amounts(json_t *item, struct event_loss loss)
{
    static const char *const states[] = {
        [EVENT_LOSS_NONE] = "none",
        [EVENT_LOSS_POSSIBLE] = "possible",
        [EVENT_LOSS_CERTAIN] = "certain",
    };
    const bool is_none = loss.state == EVENT_LOSS_NONE;

    put(item, "state", string(states[loss.state]));
    put(item, "bytes", number_if(is_none || loss.bytes > 0, is_none ? 0 : loss.bytes));
    put(item, "transactions",
        number_if(
            is_none || loss.report != NULL,
            !is_none && loss.report != NULL ? loss.report->wal.transactions : 0));
}

static void append_loss(json_t *list, const struct event_change *change, struct event_loss loss)
{
    struct sentence sentence;
    struct text *text = begin(&sentence);
    json_t *item;

    if (loss.state == EVENT_LOSS_NONE || loss.acknowledged) {
        return;
    }
    ASSERT(change != NULL || loss.report != NULL);
    if (change != NULL) {
        text_addf(text, "Lost in the change to epoch %" PRIu64 ": ", change->head.id);
    } else {
        text_add(text, "Lost: ");
    }
    story_add_loss(change, loss, text);
    item = json_object();
    put(item, "epoch", change != NULL ? integer(change->head.id) : json_null());
    put(item, "node", string(loss.report != NULL ? loss.report->name : change->from));
    put_amounts(item, loss);
    put(item, "time", stamp(change != NULL ? change->head.wall_ms : loss.report->head.wall_ms));
    put(item, "text", string(sentence.data));
    append(list, item);
}

static json_t *make_losses(const struct event_store *store)
{
    json_t *list = json_array();

    for (uint32_t i = 0; store != NULL && i < store->change_count; i++) {
        append_loss(list, &store->changes[i], event_loss_of(store, &store->changes[i]));
    }
    for (uint32_t i = 0; store != NULL && i < store->report_count; i++) {
        append_loss(list, NULL, event_loss_alone(store, &store->reports[i]));
    }
    return list;
}

/* As in GET /lost, with the name of the member. */
static json_t *make_reports(const struct event_store *store)
{
    json_t *list = json_array();

    for (uint32_t i = 0; store != NULL && i < store->report_count; i++) {
        const struct event_report *report = &store->reports[i];
        json_t *item = json_object();

        put(item, "member", string(report->name));
        put(item, "time", stamp(report->head.wall_ms));
        put(item, "timeline", integer(report->wal.timeline));
        put(item, "from_lsn", position(report->wal.from_lsn));
        put(item, "to_lsn", position(report->wal.to_lsn));
        put(item, "transactions", integer(report->wal.transactions));
        put(item, "first_commit", string(report->wal.first_commit));
        put(item, "last_commit", string(report->wal.last_commit));
        put(item, "wal_kept", json_boolean(report->wal.wal_kept));
        put(item, "directory", string(report->directory));
        append(list, item);
    }
    return list;
}

/* --- Events. --- */

struct heading {
    const char *kind;
    uint64_t wall_ms;
    uint64_t epoch;
    const char *node;
    json_t *duration;
    const char *text;
};

static json_t *make_event(struct heading heading)
{
    json_t *item = json_object();

    put(item, "kind", string(heading.kind));
    put(item, "time", stamp(heading.wall_ms));
    put(item, "time_ms", integer(heading.wall_ms));
    put(item, "epoch", number_if(heading.epoch != 0, heading.epoch));
    put(item, "node", string(heading.node));
    put(item, "duration_ms", heading.duration);
    put(item, "text", string(heading.text));
    put(item, "lines", json_array());
    return item;
}

static void add_line(json_t *event, const char *label, const char *text)
{
    json_t *line;

    if (text[0] != '\0') {
        line = json_object();
        put(line, "label", string(label));
        put(line, "text", string(text));
        append(json_object_get(event, "lines"), line);
    }
}

static void put_cause(
    json_t *event, const struct event_store *store, const struct event_change *change)
{
    const struct event_note *request = event_find_request(store, change->choice.request_id);
    const struct event_note *crash = event_find_crash(store, change);
    struct sentence sentence;
    struct text *text = begin(&sentence);

    text_addf(text, "%s: ", change->from);
    story_add_cause(change, text);
    if (crash != NULL && text_equal(crash->kind, ACT_OOM_KILL)) {
        text_add(text, ", when the kernel killed a process for lack of memory");
    }
    put(event, "planned", json_boolean(story_is_planned(change)));
    put(event, "cause", string(story_cause_word(story_cause(change))));
    put(event, "cause_text", string(sentence.data));
    add_line(event, "Cause", sentence.data);
    if (crash != NULL) {
        put(event, "crash", string(crash->kind));
        add_line(event, "Crash", crash->text);
    }
    text = begin(&sentence);
    if (request != NULL) {
        text_addf(text, "%s, through %s", request->caller, request->name);
    }
    put(event, "asked_by", string(sentence.data));
    add_line(event, "Asked by", sentence.data);
}

static void put_candidates(json_t *event, const struct event_change *change)
{
    json_t *list = json_array();
    struct sentence sentence;

    for (uint32_t i = 0; i < change->choice.count && !change->is_restore; i++) {
        const struct event_candidate *one = &change->choice.candidates[i];

        story_add_candidate(change, one, begin(&sentence));
        append(list, make_candidate(one, text_equal(one->name, change->to), sentence.data));
        add_line(event, one->name, sentence.data);
    }
    put(event, "candidates", list);
}

/* The event in which the new primary names the logical slots that it has blocked; or NULL. */
static const struct event_note *find_lost_slots(
    const struct event_store *store, const struct event_change *change)
{
    for (uint32_t i = 0; i < store->note_count; i++) {
        const struct event_note *note = &store->notes[i];

        if (text_equal(note->kind, ACT_SLOT_LOST) && note->epoch == change->head.id) {
            return note;
        }
    }
    return NULL;
}

static void put_loss(
    json_t *event, const struct event_store *store, const struct event_change *change,
    struct story_kinds kinds)
{
    const struct event_loss loss = event_loss_of(store, change);
    json_t *item = json_object();
    struct sentence sentence;
    struct text *text = begin(&sentence);
    const struct event_note *slots = find_lost_slots(store, change);

    if (slots != NULL) {
        put(item, "slots", string(slots->text));
        text_addf(text, "%s; ", slots->text);
    }
    if (slots != NULL && loss.state == EVENT_LOSS_NONE && change->restored_timeline == 0) {
        text_add(text, "no acknowledged commit was lost");
    } else {
        text_add(text, slots != NULL ? "also lost: " : "");
        story_add_loss(change, loss, text);
    }
    put_amounts(item, loss);
    put(item, "acknowledged", json_boolean(loss.acknowledged));
    put(item, "text", string(sentence.data));
    put(event, "loss", item);
    if (loss.state == EVENT_LOSS_CERTAIN) {
        text_add(text, "; see `" CTL_NAME " lost`");
    }
    text_add(
        text, loss.acknowledged && !change->is_restore ? " (an operator has acknowledged this loss)"
                                                       : "");
    if (!kinds.was_standby) {
        story_add_unlogged(change, text);
    }
    add_line(event, "Lost", sentence.data);
}

static void put_ended_work(json_t *event, const struct event_change *change)
{
    struct sentence sentence;

    if (!story_has_ended_work(change)) {
        return;
    }
    put(event, "ended_work", string(change->work.text));
    text_addf(begin(&sentence), "%s, as seen seconds before", change->work.text);
    add_line(event, "Ended", sentence.data);
    story_add_invalid_indexes(change, begin(&sentence));
    add_line(event, "Repair", sentence.data);
}

json_t *events_make_change(const struct show *show, const struct event_change *change)
{
    const bool is_open = change->head.id == 0;
    const struct story_kinds kinds = story_find_kinds(change, show->view->cluster);
    struct sentence sentence;
    json_t *event;

    story_add_title(change, kinds, begin(&sentence));
    event = make_event((struct heading){
        .kind = is_open ? EVENT_NO_PRIMARY : "change",
        .wall_ms = story_wall_ms(change),
        .epoch = is_open ? show->view->cluster->epoch : change->head.id,
        .node = is_open ? change->from : change->to,
        .duration = integer(story_duration_ms(change)),
        .text = sentence.data,
    });
    put(event, "since_ms", integer(story_since_wall_ms(change)));
    put(event, "ongoing", json_boolean(is_open));
    put(event, "from", string(change->from));
    put(event, "from_epoch", integer(change->from_epoch));
    put(event, "to", string(change->to));
    put(event, "duration_is_minimum", json_boolean(story_is_minimum(change)));
    put(event, "duration_max_ms", number_if(story_most_ms(change) != 0, story_most_ms(change)));
    put_cause(event, show->raft->events, change);
    if (kinds.was_standby || kinds.is_standby) {
        put(event, "standby_cluster", json_true());
        story_add_standby_writes(change, kinds, begin(&sentence));
    } else {
        story_add_writes(change, begin(&sentence));
    }
    add_line(event, "Writes", sentence.data);
    add_line(event, "Held up", is_open ? show->view->problem : change->outage.obstacle);
    put_candidates(event, change);
    put(event, "reason", string(change->reason));
    add_line(event, "Decision", change->is_restore ? "" : change->reason);
    if (is_open) {
        put(event, "loss", json_null());
    } else {
        put_loss(event, show->raft->events, change, kinds);
    }
    put_ended_work(event, change);
    if (kinds.was_standby && !kinds.is_standby) {
        add_line(
            event, "Missing",
            "any commits that the other cluster had not sent; `" CTL_NAME
            " lost` shows them on that cluster after it is demoted");
    }
    return event;
}

/* A change that no node has recorded, because all ran an older version. The log tells a little. */
static json_t *make_unrecorded(const struct cluster_grant *from, const struct cluster_grant *grant)
{
    static const char *const unknown[] = {
        "planned", "asked_by", "loss", "since_ms", "duration_is_minimum"};
    struct sentence sentence;
    json_t *event;

    text_addf(
        begin(&sentence), "%s became the %s", grant->name,
        grant->standby ? "standby leader" : "primary");
    if (from != NULL) {
        text_addf(&sentence.text, " after %s", from->name);
    }
    event = make_event((struct heading){
        .kind = "change",
        .wall_ms = grant->wall_ms,
        .epoch = grant->epoch,
        .node = grant->name,
        .duration = json_null(),
        .text = sentence.data,
    });
    for (size_t i = 0; i < ARRAY_SIZE(unknown); i++) {
        put(event, unknown[i], json_null());
    }
    put(event, "duration_max_ms", json_null());
    put(event, "ongoing", json_false());
    put(event, "from", string(from == NULL ? "" : from->name));
    put(event, "from_epoch", from == NULL ? json_null() : integer(from->epoch));
    put(event, "to", string(grant->name));
    put(event, "cause", string(story_cause_word(EVENT_CAUSE_UNKNOWN)));
    put(event, "cause_text", json_null());
    put(event, "candidates", json_array());
    put(event, "reason", string(grant->reason));
    add_line(event, "Decision", grant->reason);
    add_line(event, "Guarantee", grant->proof);
    return event;
}

/* A stop is recorded as the log has it, by older versions too. */
#define STOP_IN_LOG "stop: "

static json_t *make_note(const struct event_note *note)
{
    struct event_note told = *note;
    struct sentence sentence;

    if (text_starts_with(note->text, STOP_IN_LOG)) {
        text_print(
            told.text, sizeof told.text, "pgbaton stopped PostgreSQL: %s",
            &note->text[sizeof STOP_IN_LOG - 1]);
    }
    story_add_note(&told, begin(&sentence));
    return make_event((struct heading){
        .kind = note->kind,
        .wall_ms = note->head.wall_ms,
        .epoch = note->epoch,
        .node = note->name,
        .duration = number_if(note->duration_ms != 0, note->duration_ms),
        .text = sentence.data,
    });
}

static json_t *make_report(const struct event_report *report)
{
    struct sentence sentence;

    text_addf(
        begin(&sentence), "%s: discarded %" PRIu64 " transaction%s that only it had; see %s",
        report->name, report->wal.transactions, report->wal.transactions == 1 ? "" : "s",
        report->directory);
    return make_event((struct heading){
        .kind = "loss",
        .wall_ms = report->head.wall_ms,
        .node = report->name,
        .duration = json_null(),
        .text = sentence.data,
    });
}

/* A time without a primary that still lasts comes first, whenever it began. */
static int compare_times(const void *a, const void *b)
{
    const json_t *one = *(json_t *const *)a;
    const json_t *other = *(json_t *const *)b;
    const json_int_t one_ms = json_integer_value(json_object_get(one, "time_ms"));
    const json_int_t other_ms = json_integer_value(json_object_get(other, "time_ms"));
    const int ongoing = json_is_true(json_object_get(other, "ongoing")) -
                        json_is_true(json_object_get(one, "ongoing"));

    return ongoing != 0 ? ongoing : (one_ms < other_ms) - (one_ms > other_ms);
}

/* A daemon that has just started has not heard the primary yet, and that means nothing. */
static bool is_worth_showing(const struct show *show, const struct event_store *store)
{
    return store->is_open && (!store->open.outage.is_minimum || show->view->primary == 0 ||
                              store->open.outage.duration_ms >= show->view->cluster->ttl_ms);
}

static size_t collect(const struct show *show, json_t *events[EVENTS_MAX])
{
    const struct event_store *store = show->raft->events;
    const struct cluster *cluster = show->view->cluster;
    const struct cluster_grant *before = NULL;
    size_t count = 0;

    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *grant = &cluster->history[i];

        if (grant->served && (store == NULL || event_find_change(store, grant->epoch) == NULL)) {
            events[count++] = make_unrecorded(before, grant);
        }
        before = grant->served ? grant : before;
    }
    if (store == NULL) {
        return count;
    }
    if (is_worth_showing(show, store)) {
        events[count++] = events_make_change(show, &store->open);
    }
    for (uint32_t i = 0; i < store->change_count; i++) {
        events[count++] = events_make_change(show, &store->changes[i]);
    }
    for (uint32_t i = 0; i < store->note_count; i++) {
        events[count++] = make_note(&store->notes[i]);
    }
    for (uint32_t i = 0; i < store->report_count; i++) {
        events[count++] = make_report(&store->reports[i]);
    }
    return count;
}

json_t *events_make_all(const struct show *show)
{
    json_t *events[EVENTS_MAX];
    const size_t count = collect(show, events);
    json_t *list = json_array();
    json_t *root = json_object();

    qsort(events, count, sizeof(json_t *), compare_times);
    for (size_t i = 0; i < count; i++) {
        append(list, events[i]);
    }
    put(root, "events", list);
    put(root, "losses", make_losses(show->raft->events));
    put(root, "reports", make_reports(show->raft->events));
    return root;
}

void events_put_cluster(json_t *root, const struct show *show)
{
    json_t *losses = make_losses(show->raft->events);

    put(root, "forecast", events_make_forecast(show));
    if (json_array_size(losses) > 0) {
        put(root, "losses", losses);
    } else {
        json_decref(losses);
    }
    findings_put_outlook(root, show, show->health->paused || show->health->pause_wanted);
}

json_t *events_make_reason(const struct show *show, const struct cluster_grant *grant)
{
    const struct event_store *store = show->raft->events;
    const struct event_change *change =
        store == NULL ? NULL : event_find_change(store, grant->epoch);
    struct sentence sentence;
    struct text *text = begin(&sentence);

    text_add(text, grant->reason);
    if (change != NULL && (change->is_restore || !story_is_planned(change)) &&
        story_cause(change) != EVENT_CAUSE_UNKNOWN && story_cause(change) != EVENT_CAUSE_UNFIT) {
        text_addf(text, " (%s: ", change->from);
        story_add_cause(change, text);
        text_add(text, ")");
    }
    return text->length == 0 ? json_string("") : string(sentence.data);
}
