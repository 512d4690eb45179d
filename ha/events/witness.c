/*
 * What one node can tell about the end of a primary. From outside a power cut, a cut cable and a
 * frozen daemon look the same. So the node of the old primary adds its own part when it is back.
 */
#include "base/amount.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/events/recorder.h"
#include "ha/ha_impl.h"
#include "ha/sync_proof.h"
#include "ha/wal_loss.h"

#define OBSTACLE_MS     1000 /* A reason that passes sooner belongs to every change. */
#define REVIEW_EVERY_MS 250

/* --- As the others see it. --- */

static enum event_cause name_request(const struct ha *ha)
{
    return ha->cluster.request.kind == CLUSTER_REQUEST_FAILOVER ? EVENT_CAUSE_FAILOVER
                                                                : EVENT_CAUSE_SWITCHOVER;
}

/* What the old primary says of its end; UNKNOWN: nothing. */
static enum event_cause read_status(
    const struct ha *ha, const struct ha_status *old, uint64_t epoch)
{
    const bool has_stopped = old->stopped.epoch == epoch;

    if (old->why_unfit[0] != '\0' && !(has_stopped && !old->stopped.planned)) {
        return EVENT_CAUSE_UNFIT;
    }
    if ((old->stopping && old->run != PG_RUN_UP) || (has_stopped && old->stopped.planned)) {
        if (old->leaving) {
            return EVENT_CAUSE_LEFT;
        }
        return request_is_due(ha) ? name_request(ha) : EVENT_CAUSE_RESTART;
    }
    if (has_stopped) {
        return old->stopped.fenced ? EVENT_CAUSE_GUARD : EVENT_CAUSE_DIED;
    }
    return EVENT_CAUSE_UNKNOWN;
}

static enum event_cause find_cause(const struct recorder *recorder, const struct ha *ha)
{
    const struct event_change *open = &recorder->store.open;
    const struct ha_status *old = ha_known_status(ha, open->from_node);
    const enum event_cause told = read_status(ha, old, open->from_epoch);

    if (told != EVENT_CAUSE_UNKNOWN) {
        return told;
    }
    /* Its last round is at most as old as its last status. */
    if (ha_silent_ms(ha, open->from_node) >= ha_ttl(ha) / 4) {
        return recorder->refusing == open->from_node ? EVENT_CAUSE_REFUSED : EVENT_CAUSE_SILENT;
    }
    if (old->run != PG_RUN_UP) {
        return EVENT_CAUSE_UNKNOWN; /* It will tell in a moment. */
    }
    if (ha->cluster.served.standby && !ha->dynamic.standby_cluster) {
        return EVENT_CAUSE_PROMOTION;
    }
    if (ha->cluster.served.standby && (request_is_due(ha) || old->leaving)) {
        return old->leaving ? EVENT_CAUSE_LEFT : name_request(ha);
    }
    return rounds_misses_some(ha) ? EVENT_CAUSE_UNANSWERED : EVENT_CAUSE_UNKNOWN;
}

/* The first cause that is seen stays. What a node says when it is back is about its new daemon. */
static void see_cause(struct recorder *recorder, const struct ha *ha)
{
    struct event_change *open = &recorder->store.open;
    struct event_outage *outage = &open->outage;
    const struct ha_status *old = ha_known_status(ha, open->from_node);
    enum event_cause cause;

    if (old == NULL || !recorder->outage.saw_start ||
        (outage->cause != EVENT_CAUSE_UNKNOWN && outage->cause != EVENT_CAUSE_UNANSWERED)) {
        return;
    }
    cause = find_cause(recorder, ha);
    if (cause != EVENT_CAUSE_UNKNOWN) {
        outage->cause = cause;
    }
    if (cause == EVENT_CAUSE_UNFIT) {
        text_copy_cut(outage->detail, sizeof outage->detail, old->why_unfit);
    }
}

/* The record keeps the obstacle that has lasted longest. */
static void see_obstacle(struct recorder *recorder, const struct ha *ha)
{
    struct event_outage *outage = &recorder->store.open.outage;
    const char *why = explain_no_grant(ha, ha->now_ms);
    struct recorder_outage *seen = &recorder->outage;
    uint64_t lasted_ms;

    if (!text_equal(why, seen->reason)) {
        text_copy_cut(seen->reason, sizeof seen->reason, why);
        seen->reason_ms = ha->now_ms;
    }
    lasted_ms = time_since(ha->now_ms, seen->reason_ms);
    time_watch(&seen->obstacle_ms, why[0] != '\0', ha->now_ms);
    if (time_has_lasted(seen->obstacle_ms, OBSTACLE_MS, ha->now_ms) &&
        lasted_ms >= seen->longest_ms) {
        seen->longest_ms = lasted_ms;
        text_copy_cut(outage->obstacle, sizeof outage->obstacle, why);
    }
}

/* The last look before the grant sees what the leader saw when it chose. */
static void see_candidates(struct event_change *open, const struct ha *ha)
{
    struct event_choice *choice = &open->choice;
    const enum choose_moment moment = candidates_moment(ha);
    struct choose_input input;

    if (moment == CHOOSE_SERVING) {
        return;
    }
    candidates_find(ha, moment, &input);
    (void)choose_primary(&input);
    choice->rank = ha->raft.leader ? 2 : 1;
    choice->count = 0;
    /* A restart chooses nobody, so it does not wait until the ends of all WAL are known. */
    if (moment == CHOOSE_STOPPED && open->outage.cause == EVENT_CAUSE_RESTART) {
        return;
    }
    for (uint32_t i = 0; i < input.count; i++) {
        const struct choose_candidate *one = &input.candidates[i];
        struct event_candidate *entry = &choice->candidates[choice->count];
        const bool has_end = one->heard && (one->pledged || moment == CHOOSE_STOPPED);

        if (one->witness ||
            (one->node == open->from_node && (moment == CHOOSE_STOPPED || !one->pledged))) {
            continue;
        }
        text_copy_cut(entry->name, sizeof entry->name, ha_name(ha, one->node));
        text_copy_cut(
            entry->why_not, sizeof entry->why_not,
            one->why_not == CHOOSE_ELIGIBLE ? "" : choose_why_not_text(one->why_not));
        entry->lsn = has_end ? one->position.lsn : 0;
        entry->lag_bytes = has_end ? choose_lag(&input, one) : 0;
        choice->count++;
    }
}

/* A steady cluster writes down no sign of life. But after a power cut of all nodes each one replays
 * its last commits, and those have their times. */
static void see_last_commit(struct event_outage *outage, const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->peer_count && outage->is_minimum; i++) {
        const int64_t commit_ms = ha->peers[i].status.replayed_wall_ms;

        if (commit_ms > 0 && (uint64_t)commit_ms < outage->since_wall_ms) {
            outage->last_commit_wall_ms = u64_max(outage->last_commit_wall_ms, (uint64_t)commit_ms);
        }
    }
}

/* A request that merely is pending has caused nothing. A switchover counts if the primary has
 * stopped for it, and a failover also if it names the successor of one that is lost. */
static void see_request(struct event_change *open, const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;
    const enum event_cause cause = open->outage.cause;
    const bool was_asked_for = cause == EVENT_CAUSE_SWITCHOVER || cause == EVENT_CAUSE_FAILOVER;
    const bool counts =
        request_is_due(ha) ||
        (request->granted_epoch != 0 && request->scheduled_wall_ms <= ha->cluster.last.wall_ms);

    if (counts && (was_asked_for || cause == EVENT_CAUSE_UNKNOWN ||
                   request->kind == CLUSTER_REQUEST_FAILOVER)) {
        open->choice.request_id = request->id;
    } else if (!was_asked_for) {
        open->choice.request_id = 0;
    }
}

/* --- As its own node sees it. --- */

/* By the wall clock a later daemon of this node goes before an earlier one. */
static void sign(struct event_testimony *testimony, const struct ha *ha)
{
    testimony->rank = u64_max(testimony->rank + 1, ha->wall_ms);
}

static enum event_cause find_own_cause(
    const struct recorder *recorder, const struct ha *ha, struct text *detail)
{
    const struct pg_facts *facts = &ha->facts;
    const struct event_change *open = &recorder->store.open;
    const uint64_t epoch = open->from_epoch;

    if (ha->by_hand_epoch == epoch) {
        return EVENT_CAUSE_BY_HAND;
    }
    if (ha->grant.stopping_epoch == epoch || open->outage.cause == EVENT_CAUSE_UNFIT) {
        return EVENT_CAUSE_UNKNOWN; /* The others know as much. */
    }
    /* It is not `crashed` if the daemon had to kill what the postmaster has left. */
    if (facts->run == PG_RUN_STOPPED && facts->guard_fenced < epoch &&
        !open->testimony.was_suspended && recorder->stopped_start_id != facts->start_id) {
        if (facts->end_signal != 0) {
            text_addf(detail, "by signal %d", facts->end_signal);
        }
        return facts->end_signal != 0 ? EVENT_CAUSE_KILLED : EVENT_CAUSE_DIED;
    }
    if (recorder->outage.has_stopped) {
        return EVENT_CAUSE_UNKNOWN; /* What happens afterwards is not the cause. */
    }
    if (recorder->stood_ms != 0) {
        text_add(detail, "for ");
        amount_add_span(detail, recorder->stood_ms);
        return EVENT_CAUSE_STOOD_STILL;
    }
    return facts->run == PG_RUN_UP && ha->cluster.pause_index == 0 && ha->holder.epoch == epoch &&
                   time_since(ha->now_ms, ha->holder.completed_sent_ms) >= ha_ttl(ha) / 2
               ? EVENT_CAUSE_CUT_OFF
               : EVENT_CAUSE_UNKNOWN;
}

/* A server that only lets nobody in takes the writes of its old sessions until it is stopped. */
static void testify_unfit(struct recorder *recorder, const struct ha *ha)
{
    struct event_testimony *own = &recorder->store.open.testimony;
    const uint64_t unfit_ms = time_since(recorder->outage.since_ms, ha->facts.unfit_since_ms);
    char span[64];
    struct text text;

    if (ha->facts.unfit == PG_UNFIT_REFUSING) {
        text_init(&text, span, sizeof span);
        amount_add_span(&text, unfit_ms);
        own->cause = EVENT_CAUSE_UNFIT;
        text_print(
            own->detail, sizeof own->detail, "new sessions for its last %s: %s", span,
            ha->facts.why_unfit);
    } else if (ha->facts.unfit == PG_UNFIT_LACKING) { /* It has taken writes all the time. */
        own->cause = EVENT_CAUSE_UNFIT;
        text_copy_cut(own->detail, sizeof own->detail, ha->facts.why_unfit);
    } else {
        own->earlier_ms = unfit_ms;
    }
    sign(own, ha);
}

/* A fast stop that takes too long becomes an immediate one, so only the control file tells. A clean
 * one counts only if no recovery came before it. */
static void testify_shutdown(struct recorder *recorder, const struct ha *ha)
{
    struct event_change *open = &recorder->store.open;
    bool is_clean;

    if (ha->facts.run != PG_RUN_STOPPED || !ha->facts.was_primary) {
        return;
    }
    recorder->outage.needed_recovery |= !ha->facts.shut_down_cleanly;
    is_clean = open->outage.cause == EVENT_CAUSE_RESTART && !recorder->outage.needed_recovery;
    if (is_clean != open->testimony.was_shut_down) {
        open->testimony.was_shut_down = is_clean;
        sign(&open->testimony, ha);
    }
}

static void testify(struct recorder *recorder, const struct ha *ha, const struct ha_status *status)
{
    struct event_change *open = &recorder->store.open;
    struct event_testimony *own = &open->testimony;
    const bool is_suspended = status->suspension.state == HA_SUSPENSION_FROZEN;
    const bool is_fenced = ha->facts.guard_fenced == open->from_epoch;
    struct text detail;

    if (own->cause == EVENT_CAUSE_UNKNOWN) {
        text_init(&detail, own->detail, sizeof own->detail);
        own->cause = find_own_cause(recorder, ha, &detail);
        if (own->cause != EVENT_CAUSE_UNKNOWN) {
            sign(own, ha);
        }
    }
    if (open->outage.cause == EVENT_CAUSE_UNFIT && own->rank == 0 && ha->facts.unfit != PG_FIT) {
        testify_unfit(recorder, ha);
    }
    if (recorder->stuck_ms != 0 &&
        time_since(recorder->outage.since_ms, recorder->stuck_ms) > own->earlier_ms) {
        own->earlier_ms = time_since(recorder->outage.since_ms, recorder->stuck_ms);
        sign(own, ha);
    }
    if ((is_fenced && !own->was_fenced) || (is_suspended && !own->was_suspended)) {
        own->was_fenced = own->was_fenced || is_fenced;
        own->was_suspended = own->was_suspended || is_suspended;
        sign(own, ha);
    }
    testify_shutdown(recorder, ha);
    if (ha->facts.run != PG_RUN_UP || ha->facts.unfit != PG_FIT || is_suspended) {
        recorder->outage.has_stopped = true;
    }
}

void witness_look(struct recorder *recorder, const struct ha *ha)
{
    struct event_change *open = &recorder->store.open;
    const struct ha_status *old = ha_known_status(ha, open->from_node);

    see_cause(recorder, ha);
    if (open->from_node == ha->self && recorder->outage.saw_start && old != NULL) {
        testify(recorder, ha, old);
    }
    if (old != NULL && old->stopped.epoch == open->from_epoch && old->stopped.end_final &&
        !old->lost_wal) {
        recorder->outage.end_lsn = old->stopped.end.lsn;
    }
    if (ha->cluster.served.epoch != open->from_epoch) {
        return;
    }
    if (cluster_was_shut_down(&ha->cluster)) {
        recorder->outage.end_lsn = ha->cluster.flushed_lsn;
        open->outage.was_shutdown = true;
    }
    see_obstacle(recorder, ha);
    see_candidates(open, ha);
    /* What the same node writes under a new grant is not WAL of the old primary. */
    if (ha->cluster.last.epoch == open->from_epoch) {
        open->choice.last_lsn = u64_max(open->choice.last_lsn, candidates_last_lsn(ha));
    }
    see_last_commit(&open->outage, ha);
    see_request(open, ha);
    recorder->outage.saw_grant = ha->cluster.phase == CLUSTER_GRANTED;
}

/* Then the positions of the two nodes say nothing about each other. */
static bool crosses_loss(const struct ha *ha, uint64_t from, uint64_t to)
{
    const struct ha_status *next = from == to ? NULL : ha_known_status(ha, to);

    return next != NULL && wal_loss_divides(next, ha_known_status(ha, from));
}

enum event_proof witness_find_proof(
    const struct recorder *recorder, const struct ha *ha, const struct cluster_grant *grant)
{
    const struct event_change *open = &recorder->store.open;
    const struct cluster_grant *from = cluster_grant_of(&ha->cluster, open->from_epoch);
    const bool continues = grant->parent >= open->from_epoch && !grant->torn;
    const uint64_t end_lsn = recorder->outage.end_lsn;
    const uint64_t has_lsn = grant->start.lsn + WAL_HEADER_BYTES_MAX;

    if (from != NULL && from->standby) {
        return EVENT_PROOF_STANDBY;
    }
    if (crosses_loss(ha, open->from_node, grant->node)) {
        return EVENT_PROOF_NONE;
    }
    /* A primary that goes on without a start has written more since the grant was proposed. And a
     * restart does not wait until the end of its WAL is known. */
    if (from != NULL && continues && grant->node == from->node &&
        grant->data_dir_id == from->data_dir_id &&
        (has_lsn >= open->choice.last_lsn || grant->start.lsn == 0 ||
         (end_lsn == 0 && !grant->promotes))) {
        return EVENT_PROOF_SAME_FILES;
    }
    if (continues && end_lsn != 0 && has_lsn >= u64_max(end_lsn, open->choice.last_lsn)) {
        return EVENT_PROOF_ALL_WAL;
    }
    return sync_proof_holds(grant) ? EVENT_PROOF_SYNCHRONOUS : EVENT_PROOF_NONE;
}

/* --- When the node of the old primary is back. --- */

/* No daemon of this node has seen the end, and this one is the first since the others lost it. A
 * later one could tell only of a later restart. */
static bool was_absent(
    const struct recorder *recorder, const struct event_change *change, const struct ha *ha)
{
    const struct event_outage *outage = &change->outage;
    const bool was_silent =
        outage->cause == EVENT_CAUSE_SILENT || outage->cause == EVENT_CAUSE_REFUSED;

    return change->testimony.rank == 0 && change->head.id > recorder->inherited_epoch &&
           (outage->is_minimum ||
            (was_silent && ha->settings.start_wall_ms > outage->since_wall_ms));
}

static void explain_absence(struct event_change *change, const struct ha *ha)
{
    const struct cluster_grant *from = cluster_grant_of(&ha->cluster, change->from_epoch);
    const uint64_t boot_wall_ms = time_since(ha->wall_ms, ha->now_ms);

    if (from != NULL) {
        change->testimony.cause =
            boot_wall_ms > from->wall_ms ? EVENT_CAUSE_REBOOTED : EVENT_CAUSE_DAEMON_DOWN;
        sign(&change->testimony, ha);
    }
}

static void review(struct recorder *recorder, const struct ha *ha, const struct event_change *known)
{
    struct event_change change = *known;
    struct event_testimony *own = &change.testimony;

    if (was_absent(recorder, &change, ha)) {
        explain_absence(&change, ha);
    }
    if (own->end_lsn == 0 && recorder->ended_epoch == change.from_epoch &&
        (change.choice.proof == EVENT_PROOF_NONE ||
         change.subscribers == EVENT_SUBSCRIBERS_IN_DOUBT)) {
        own->end_lsn = recorder->ended_lsn;
        sign(own, ha);
    }
    if (!own->lost_nothing && change.start_lsn != 0 &&
        ha->facts.nothing_lost_lsn == change.start_lsn) {
        own->lost_nothing = true;
        sign(own, ha);
    }
    if (!own->has_other_wal && change.from_epoch != 0 &&
        ((ha->facts.record.kept_epoch == change.from_epoch && !ha->facts.record.is_kept_alone) ||
         (ha->facts.record.marker_epoch == change.from_epoch && wal_loss_holds(ha)))) {
        own->has_other_wal = true;
        sign(own, ha);
    }
    event_merge_change(&recorder->store, &change, true);
}

/* Files that were swapped or have lost WAL do not tell how far the primary had come. */
static void see_own_end(struct recorder *recorder, const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct cluster_grant *grant = cluster_grant_of(&ha->cluster, facts->record.marker_epoch);
    const struct ha_status *own = ha_known_status(ha, ha->self);

    if (grant != NULL && grant->node == ha->self &&
        grant->data_dir_id == facts->record.data_dir_id && own != NULL && !own->lost_wal &&
        facts->wal_end.timeline == grant->served_at.timeline) {
        recorder->ended_epoch = grant->epoch;
        recorder->ended_lsn = facts->wal_end.lsn;
    }
}

void witness_review(struct recorder *recorder, const struct ha *ha)
{
    if (ha->facts.run == PG_RUN_STOPPED && ha->facts.wal_end.lsn != 0) {
        see_own_end(recorder, ha);
    }
    /* What this node has seen itself may still be in the open change. */
    if (recorder->store.is_open ||
        time_since(ha->now_ms, recorder->reviewed_ms) < REVIEW_EVERY_MS) {
        return;
    }
    recorder->reviewed_ms = ha->now_ms;
    for (uint32_t i = 0; i < recorder->store.change_count; i++) {
        if (recorder->store.changes[i].from_node == ha->self) {
            review(recorder, ha, &recorder->store.changes[i]);
        }
    }
}
