/*
 * The calls about what would happen, and about what has happened.
 */
#include "api/calls.h"
#include "api/events_json.h"
#include "base/assert.h"
#include "base/text.h"
#include "ha/events/event.h"

static void answer_json(struct exchange *exchange, json_t *root)
{
    char *body = json_dumps(root, 0);

    ASSERT(body != NULL);
    json_decref(root);
    answer_body(exchange, API_TYPE_JSON, body);
}

void call_forecast(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    answer_json(exchange, events_make_forecast(&show));
}

void call_events(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    answer_json(exchange, events_make_all(&show));
}

void calls_record(struct exchange *exchange, const char *kind, uint64_t id, const char *text)
{
    const struct show show = calls_look(exchange->api);
    const char *caller = exchange->call->caller;
    struct event_note note = {
        .head = {.node = show.view->self, .id = id, .wall_ms = show.wall_ms},
        .rank = 1,
        .epoch = show.view->cluster->epoch,
    };

    if (show.raft->events == NULL) {
        return;
    }
    text_copy_cut(note.kind, sizeof note.kind, kind);
    text_copy_cut(note.name, sizeof note.name, show.name);
    text_copy_cut(note.caller, sizeof note.caller, caller == NULL ? "a caller" : caller);
    text_copy_cut(note.text, sizeof note.text, text);
    event_merge_note(show.raft->events, &note, true);
}

/* The answer has the losses that it has acknowledged, because one may have come just now. */
void call_acknowledge(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    json_t *all = events_make_all(&show);
    json_t *losses = json_incref(json_object_get(all, "losses"));

    json_decref(all);
    if (json_array_size(losses) > 0) {
        event_acknowledge(show.raft->events);
        calls_record(exchange, "acknowledged", calls_new_id(), "the losses were acknowledged");
    }
    answer_json(exchange, losses);
}
