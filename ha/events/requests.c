/*
 * A switchover or failover that was asked for and not carried out. The node that was asked has a
 * note of the request, and may be gone when a scheduled one ends. So every node that finds the
 * outcome in the replicated state writes a second note, under the same name.
 */
#include <string.h>

#include "base/text.h"
#include "base/time.h"
#include "ha/events/recorder.h"
#include "ha/ha_impl.h"

#define LOOK_EVERY_MS 250

/* An outcome that the cluster has decided goes before an answer of one node. Among equals the
 * earliest note stays, because a node that was away learns of it late. */
#define RANK_DECIDED (UINT64_C(1) << 62)

static bool has_outcome(const struct event_store *store, const struct event_note *request)
{
    for (uint32_t i = 0; i < store->note_count; i++) {
        if (store->notes[i].head.node == request->head.node &&
            store->notes[i].head.id == request->head.id + 1) {
            return store->notes[i].rank > RANK_DECIDED;
        }
    }
    return false;
}

/* "Switchover failed: " would say it twice. */
static const char *skip_verdict(const char *outcome)
{
    static const char failed[] = " failed: ";
    const char *at = strchr(outcome, ' ');

    return at != NULL && text_starts_with(at, failed) ? at + strlen(failed) : outcome;
}

static void record(
    struct recorder *recorder, const struct ha *ha, const struct event_note *request,
    bool is_decided, const char *why)
{
    struct event_note note = *request;
    struct text text;

    note.head.id++;
    note.head.wall_ms = ha->wall_ms;
    note.rank = is_decided ? RANK_DECIDED + time_since(RANK_DECIDED, ha->wall_ms) : 1;
    note.epoch = ha->cluster.epoch;
    note.caller[0] = '\0';
    text_copy_cut(note.kind, sizeof note.kind, "request_failed");
    text_init(&text, note.text, sizeof note.text);
    text_addf(
        &text, "%s, but %s: %s", request->text,
        is_decided ? "it was not carried out" : "the response was", skip_verdict(why));
    event_merge_note(&recorder->store, &note, true);
}

static void look_at(
    struct recorder *recorder, const struct ha *ha, const struct event_note *request)
{
    const struct cluster_outcome *outcome = cluster_outcome(&ha->cluster, request->head.id);
    const bool is_overtaken = request->head.id == recorder->overtaken_id;

    /* Of a request that had ended before this daemon started, the time is not known any more. */
    if (outcome == NULL || (outcome->code == 200 && !is_overtaken) ||
        (request->head.id != recorder->pending_id &&
         request->head.wall_ms < ha->settings.start_wall_ms) ||
        has_outcome(&recorder->store, request)) {
        return;
    }
    record(
        recorder, ha, request, true,
        outcome->code == 200 ? "the primary changed for another reason before the scheduled time"
                             : outcome->text);
}

void requests_look(struct recorder *recorder, const struct ha *ha)
{
    const struct cluster_request *pending = &ha->cluster.request;

    if (pending->granted_epoch != 0 && pending->scheduled_wall_ms > ha->cluster.last.wall_ms) {
        recorder->overtaken_id = pending->id;
    }
    if (time_since(ha->now_ms, recorder->requests_ms) < LOOK_EVERY_MS) {
        return;
    }
    recorder->requests_ms = ha->now_ms;
    for (uint32_t i = 0; i < recorder->store.note_count; i++) {
        if (text_equal(recorder->store.notes[i].kind, EVENT_REQUEST)) {
            look_at(recorder, ha, &recorder->store.notes[i]);
        }
    }
    if (pending->kind != CLUSTER_REQUEST_NONE && ha->log.tail_count == 0) {
        recorder->pending_id = pending->id;
    }
}

void recorder_replied(struct recorder *recorder, const struct ha *ha, const struct ha_reply *reply)
{
    const struct event_note *request = event_find_request(&recorder->store, reply->id);

    if (reply->id != 0 && reply->id == recorder->store.asked.head.id && reply->code == 200) {
        event_merge_note(&recorder->store, &recorder->store.asked, true);
    }
    /* The leader has refused it, or nothing was decided in time. */
    if (request != NULL && reply->code >= 400) {
        record(
            recorder, ha, request, cluster_outcome(&ha->cluster, reply->id) != NULL, reply->text);
    }
}
