/*
 * The calls about what would happen, and about what has happened.
 */
#include "api/calls.h"
#include "api/events_json.h"
#include "base/assert.h"
#include "base/text.h"
#include "ha/events/event.h"

#define KEYS_NAMED 8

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

static struct event_note make_note(
    const struct exchange *exchange, const struct show *show, const char *kind, uint64_t id,
    const char *text)
{
    const char *caller = exchange->call->caller;
    struct event_note note = {
        .head = {.node = show->view->self, .id = id, .wall_ms = show->wall_ms},
        .rank = 1,
        .epoch = show->view->cluster->epoch,
    };

    text_copy_cut(note.kind, sizeof note.kind, kind);
    text_copy_cut(note.name, sizeof note.name, show->name);
    text_copy_cut(note.caller, sizeof note.caller, caller == NULL ? "a caller" : caller);
    text_copy_short(note.text, sizeof note.text, text);
    return note;
}

void calls_record(struct exchange *exchange, const char *kind, uint64_t id, const char *text)
{
    const struct show show = calls_look(exchange->api);
    const struct event_note note = make_note(exchange, &show, kind, id, text);

    if (show.raft->events != NULL) {
        event_merge_note(show.raft->events, &note, true);
    }
}

/* What `other` has at the place that `node` has below `root`; NULL: nothing. */
static const struct node *find_twin(
    const struct node *root, const struct node *node, const struct node *other)
{
    const char *keys[TREE_DEPTH_MAX + 1];
    size_t depth = 0;

    for (; node != root && depth < ARRAY_SIZE(keys); node = node->parent) {
        keys[depth++] = node->key;
    }
    while (depth > 0) {
        other = tree_child(other, keys[--depth]);
    }
    return other;
}

static bool is_paused(const struct node *config)
{
    bool value = false;

    return node_bool(tree_child(config, "pause"), &value) && value;
}

/* Adds the keys of `root` that `other` lacks, and with `values_count` those whose values differ.
 * Everybody may read the events, so no value is added. A pause has words of its own. */
static void add_keys(
    const struct node *root, const struct node *other, bool values_count, uint32_t *count,
    struct text *out)
{
    char path[TREE_PATH_MAX];
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const struct node *twin = find_twin(root, walk.node, other);

        if (walk.leaving ||
            (walk.node->kind == NODE_MAP && (twin == NULL || twin->kind == NODE_MAP))) {
            continue;
        }
        walk.skip = true;
        if (walk.node == tree_child(root, "pause") && is_paused(root) != is_paused(other)) {
            continue;
        }
        if ((twin == NULL || (values_count && !tree_equal(walk.node, twin))) &&
            ++*count <= KEYS_NAMED) {
            tree_path(walk.node, path);
            text_addf(out, "%s%s", *count == 1 ? "" : ", ", path);
        }
    }
}

void calls_record_config(
    struct exchange *exchange, uint64_t id, const struct node *before, const struct node *wanted)
{
    const struct show show = calls_look(exchange->api);
    const bool turns_pause = is_paused(before) != is_paused(wanted);
    char keys[KEYS_NAMED * (TREE_PATH_MAX + 2) + 32];
    char sentence[sizeof keys + 100];
    uint32_t count = 0;
    struct text text;

    text_init(&text, keys, sizeof keys);
    add_keys(wanted, before, true, &count, &text);
    add_keys(before, wanted, false, &count, &text);
    if (count > KEYS_NAMED) {
        text_addf(&text, " and %u more", count - KEYS_NAMED);
    }
    text_init(&text, sentence, sizeof sentence);
    if (turns_pause) {
        text_addf(&text, "the cluster was %s", is_paused(wanted) ? "paused" : "resumed");
    }
    if (count > 0) {
        text_addf(&text, "%sthe configuration (%s) was changed", turns_pause ? " and " : "", keys);
    }
    if (show.raft->events != NULL && text.length > 0) {
        show.raft->events->asked = make_note(exchange, &show, EVENT_CONFIG, id, sentence);
    }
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
