/*
 * A time without a primary is the open change of the store. It begins when this node has no sign
 * any more that the primary serves. It ends when a later epoch serves, and then it is a change. Or
 * the same epoch serves again, and then it is a note at most.
 *
 * The time that people are told is that of the clients: from the last moment at which a commit
 * could be acknowledged to the next one. waits.c adds what only a primary sees of that. If no
 * daemon has seen one of the two moments, the time is a minimum, and is shown as one.
 */
#include "ha/events/recorder.h"

#include <string.h>

#include "base/amount.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/ha_impl.h"

#define WORTH_A_NOTE_MS 1000
#define WORK_COUNTS_MS  10000 /* Work that was last seen earlier may have ended by itself. */

/* The rank of an outage has the class of its witness, its length, and a part of the witness's id.
 */
#define CLASS_SHIFT  56
#define LENGTH_SHIFT 16
#define LENGTH_MAX   ((UINT64_C(1) << (CLASS_SHIFT - LENGTH_SHIFT)) - 1)
#define WITNESS_MASK ((UINT64_C(1) << LENGTH_SHIFT) - 1)

/* A daemon that starts applies its log anew, and passes through epochs that are long over. */
static bool knows_last_served(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_SERVING) {
            return false;
        }
    }
    return cluster_last_served(&ha->cluster) != NULL;
}

static bool says_that_it_serves(const struct ha *ha, const struct ha_status *primary)
{
    return ha->cluster.served.standby ||
           (primary->run == PG_RUN_UP && primary->unfit_epoch != ha->cluster.served.epoch &&
            primary->why_unfit[0] == '\0' && primary->stopped.epoch != ha->cluster.served.epoch &&
            primary->suspension.state != HA_SUSPENSION_FROZEN);
}

/* In a pause the primary needs no rounds, so its statuses are the sign. 0: there was none. */
static uint64_t find_last_sign(const struct ha *ha)
{
    const struct ha_peer *primary = ha_peer(ha, ha->cluster.last.node);

    if (ha->cluster.pause_index != 0) {
        return primary == NULL ? 0 : primary->heard_ms;
    }
    return ha->rounds.seen_number == 0 ? 0 : ha->rounds.seen_ms;
}

static bool is_peace(const struct ha *ha)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);
    const uint64_t sign_ms = find_last_sign(ha);

    return ha->cluster.phase == CLUSTER_SERVING && primary != NULL && sign_ms != 0 &&
           time_since(ha->now_ms, sign_ms) < ha_ttl(ha) / 2 && says_that_it_serves(ha, primary);
}

/* A primary that is heard tells at once when it stops. One that is not was serving at its last
 * sign. */
static uint64_t find_beginning(const struct recorder *recorder, const struct ha *ha, uint64_t node)
{
    const struct ha_status *primary = ha_fresh_status(ha, node);
    const bool has_told = primary != NULL && !says_that_it_serves(ha, primary) &&
                          time_since(ha->now_ms, recorder->alive_ms) < ha_ttl(ha) / 2;

    return has_told ? ha->now_ms : recorder->alive_ms;
}

/* A primary that stops knows nothing of its sessions any more, so its last word is kept. */
static void see_work(struct recorder *recorder, const struct ha *ha)
{
    const struct pg_long_work *work =
        &ha_known_status(ha, ha->cluster.last.node)->clients.long_work;

    if (work->state != PG_LONG_WORK_KNOWN) {
        return;
    }
    if (work->count != 0 || recorder->work.count != 0) {
        recorder->work = *work;
    }
    recorder->work_ms = ha->now_ms;
}

static void keep_work(struct recorder *recorder, const struct ha *ha)
{
    struct event_change *open = &recorder->store.open;
    const uint64_t class = open->from_node == ha->self ? 2 : 1;

    if (recorder->outage.saw_start && recorder->work_ms != 0 &&
        time_since(recorder->outage.since_ms, recorder->work_ms) < WORK_COUNTS_MS) {
        open->work.rank = class << LENGTH_SHIFT | (ha->self & WITNESS_MASK);
        open->work.index_count = recorder->work.index_count;
        text_copy_cut(open->work.text, sizeof open->work.text, recorder->work.text);
    }
    recorder->work_ms = 0;
}

static void open_change(
    struct recorder *recorder, const struct ha *ha, const struct cluster_grant *from)
{
    struct event_change *open = &recorder->store.open;
    const bool saw_start = recorder->served_epoch == from->epoch;
    const uint64_t since_ms = saw_start ? find_beginning(recorder, ha, from->node) : ha->start_ms;

    recorder->outage = (struct recorder_outage){.since_ms = since_ms, .saw_start = saw_start};
    recorder->served_epoch = 0;
    recorder->store.is_open = true;
    memset(open, 0, sizeof *open);
    open->from_epoch = from->epoch;
    open->from_node = from->node;
    text_copy_cut(open->from, sizeof open->from, from->name);
    open->outage.since_wall_ms = time_since(ha->wall_ms, time_since(ha->now_ms, since_ms));
    open->outage.is_minimum = !saw_start;
    keep_work(recorder, ha);
}

static uint64_t find_duration(const struct recorder *recorder, const struct ha *ha)
{
    return recorder->outage.since_ms != 0
               ? time_since(ha->now_ms, recorder->outage.since_ms)
               : time_since(ha->wall_ms, recorder->store.open.outage.since_wall_ms);
}

static void drop_open(struct recorder *recorder)
{
    const bool is_in_file = recorder->outage.is_saved || recorder->outage.since_ms == 0;

    recorder->store.is_open = false;
    recorder->store.is_unsaved = recorder->store.is_unsaved || is_in_file;
}

/* The same epoch serves. Only its own node knows whether it has really stopped meanwhile. */
static void end_in_same_epoch(struct recorder *recorder, const struct ha *ha)
{
    const struct event_change *open = &recorder->store.open;
    const enum event_cause cause = open->outage.cause;
    const uint64_t duration_ms = find_duration(recorder, ha);
    char sentence[HA_WHY_SIZE];
    struct text text;

    drop_open(recorder);
    if (!recorder->outage.saw_start || open->testimony.was_suspended) {
        return;
    }
    text_init(&text, sentence, sizeof sentence);
    if (open->from_node == ha->self && recorder->outage.has_stopped &&
        duration_ms >= WORTH_A_NOTE_MS) {
        text_add(&text, "the primary accepted no writes for ");
        amount_add_span(&text, duration_ms);
        text_add(&text, ", and then continued");
        (void)recorder_act(recorder, ha, EVENT_NO_PRIMARY, sentence, duration_ms);
    } else if (
        (cause == EVENT_CAUSE_SILENT || cause == EVENT_CAUSE_REFUSED) &&
        duration_ms >= ha_ttl(ha)) {
        text_addf(&text, "it could not reach the primary %s for ", open->from);
        amount_add_span(&text, duration_ms);
        (void)recorder_act(recorder, ha, "cut_off", sentence, duration_ms);
    }
}

/* A witness that was cut off itself takes the outage for longer than it was. So among those that
 * saw its beginning and its end, the shortest one counts. */
static uint64_t rank_outage(const struct recorder *recorder, const struct ha *ha)
{
    const struct event_outage *outage = &recorder->store.open.outage;
    const uint64_t length_ms = u64_min(outage->duration_ms, LENGTH_MAX);
    const uint64_t class = (outage->is_minimum ? 1U : 3U) + (recorder->outage.saw_grant ? 1U : 0U);
    const uint64_t merit = outage->is_minimum ? length_ms : LENGTH_MAX - length_ms;

    return class << CLASS_SHIFT | merit << LENGTH_SHIFT | (ha->self & WITNESS_MASK);
}

static void close_change(
    struct recorder *recorder, const struct ha *ha, const struct cluster_grant *grant)
{
    struct event_change *change = &recorder->store.open;
    struct event_outage *outage = &change->outage;
    const struct recorder_outage *seen = &recorder->outage;

    /* This daemon has only read of it in the log, and has nothing to tell. */
    if (outage->is_minimum && grant->wall_ms < outage->since_wall_ms) {
        return;
    }
    change->head = (struct event_head){.id = grant->epoch, .wall_ms = grant->wall_ms};
    change->is_restore = change->is_restore && grant->node == change->from_node;
    change->restored_timeline =
        change->is_restore && grant->parent == 0 ? grant->served_at.timeline : 0;
    change->start_lsn = grant->start.lsn;
    text_copy_cut(change->to, sizeof change->to, grant->name);
    text_copy_cut(change->reason, sizeof change->reason, grant->reason);
    text_copy_cut(change->proof, sizeof change->proof, grant->proof);
    outage->kept_serving = change->from_node == ha->self && grant->node == ha->self &&
                           seen->saw_start && seen->saw_grant && !seen->has_stopped;
    if (outage->kept_serving) {
        outage->duration_ms = 0;
    } else if (!seen->saw_grant) {
        outage->duration_ms = time_since(grant->wall_ms, outage->since_wall_ms);
    }
    outage->rank = rank_outage(recorder, ha);
    change->choice.proof = witness_find_proof(recorder, ha, grant);
    /* The node that has chosen goes first, then those that watched it, and then one with a proof.
     */
    change->choice.rank = seen->saw_grant ? 2 * change->choice.rank + 1 : 1;
    change->choice.rank += change->choice.proof != EVENT_PROOF_NONE ? 1 : 0;
    change->choice.rank = change->choice.rank << LENGTH_SHIFT | (ha->self & WITNESS_MASK);
    event_merge_change(&recorder->store, change, true);
}

/* The first grant that served after this epoch; NULL: the history does not tell any more. */
static const struct cluster_grant *find_successor(const struct cluster *cluster, uint64_t epoch)
{
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *grant = &cluster->history[i];

        if (grant->epoch > epoch && grant->served) {
            return cluster->history[0].epoch <= epoch || grant->parent == epoch ? grant : NULL;
        }
    }
    return NULL;
}

static void see_next_epoch(struct recorder *recorder, const struct ha *ha)
{
    const struct cluster_grant *next =
        find_successor(&ha->cluster, recorder->store.open.from_epoch);

    drop_open(recorder);
    if (next != NULL) {
        close_change(recorder, ha, next);
    }
    if (recorder->outage.saw_grant) {
        recorder->served_epoch = ha->cluster.served.epoch;
        recorder->alive_ms = ha->now_ms;
        recorder->refusing = 0;
        waits_begin(recorder, ha);
    }
}

static void follow_open(struct recorder *recorder, const struct ha *ha)
{
    struct event_store *store = &recorder->store;
    const uint64_t testified = store->open.testimony.rank;
    const struct ha_operation operation = ha_find_operation(ha);

    store->open.is_restore |= ha->cluster.served.epoch == store->open.from_epoch &&
                              text_equal(operation.kind, HA_OPERATION_RESTORE) &&
                              text_equal(operation.node, store->open.from);
    witness_look(recorder, ha);
    store->open.outage.duration_ms = find_duration(recorder, ha);
    if (ha->cluster.served.epoch > store->open.from_epoch) {
        see_next_epoch(recorder, ha);
    } else if (ha->cluster.served.epoch == store->open.from_epoch && is_peace(ha)) {
        end_in_same_epoch(recorder, ha);
    } else if (
        store->open.testimony.rank != testified ||
        (!recorder->outage.is_saved && store->open.outage.duration_ms >= ha_ttl(ha))) {
        recorder->outage.is_saved = true;
        store->is_unsaved = true;
    }
}

/* The grant whose primary has ended since the last look, or is not known to serve; NULL: none. */
static const struct cluster_grant *find_ended(const struct recorder *recorder, const struct ha *ha)
{
    const struct cluster_grant *watched = cluster_grant_of(&ha->cluster, recorder->served_epoch);

    if (watched != NULL && watched->epoch < ha->cluster.served.epoch) {
        return watched;
    }
    return is_peace(ha) || (watched == NULL && !knows_last_served(ha)) ? NULL : &ha->cluster.served;
}

static uint64_t find_newest_epoch(const struct event_store *store)
{
    uint64_t epoch = 0;

    for (uint32_t i = 0; i < store->change_count; i++) {
        epoch = u64_max(epoch, store->changes[i].head.id);
    }
    return epoch;
}

void recorder_look(struct recorder *recorder, const struct ha *ha)
{
    const uint64_t gap_ms = time_since(ha->now_ms, recorder->looked_ms);
    const struct cluster_grant *ended = recorder->store.is_open ? NULL : find_ended(recorder, ha);

    if (recorder->looked_ms == 0) {
        recorder->inherited_epoch = find_newest_epoch(&recorder->store);
    }
    recorder->stood_ms = recorder->looked_ms != 0 && gap_ms >= ha_ttl(ha) / 2 ? gap_ms : 0;
    recorder->looked_ms = ha->now_ms;
    if (ended != NULL) {
        open_change(recorder, ha, ended);
    }
    if (recorder->store.is_open) {
        follow_open(recorder, ha);
    }
    if (!recorder->store.is_open && is_peace(ha) && knows_last_served(ha)) {
        recorder->served_epoch = ha->cluster.epoch;
        recorder->refusing = recorder->alive_ms == find_last_sign(ha) ? recorder->refusing : 0;
        recorder->alive_ms = find_last_sign(ha);
        see_work(recorder, ha);
    }
    waits_look(recorder, ha);
    requests_look(recorder, ha);
    acts_look(recorder, ha);
    witness_review(recorder, ha);
}

void recorder_end(struct recorder *recorder, const struct ha *ha)
{
    struct event_store *store = &recorder->store;

    recorder_look(recorder, ha);
    store->is_unsaved = store->is_unsaved || (store->is_open && recorder->outage.saw_start);
}

void recorder_refused(struct recorder *recorder, const struct ha *ha, uint64_t node)
{
    if (node == ha->cluster.served.node) {
        recorder->refusing = node;
    }
}
