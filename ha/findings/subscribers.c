/*
 * Whether a logical subscriber may have been ahead of the WAL that a new primary has skipped. Only
 * the WAL of the former primary bounds that lead. So the primary warns until that WAL has turned
 * out to end within the skip, or the user has accepted the finding.
 *
 * The question and its answer are kept in the record of the change. So they outlast each daemon and
 * each primary, and whatever becomes of the former one.
 */
#include "base/time.h"
#include "findings/accept.h"
#include "ha/events/event.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

/* An older failover raises no question, because the slots may be newer than it. */
#define ASKED_MS (UINT64_C(24) * 3600 * 1000)

struct failover {
    const struct cluster_grant *former;
    const struct cluster_grant *next;
    const struct event_change *change; /* NULL: no daemon has recorded it. */
};

/* Where the dropped WAL of the former primary ends, by its report; 0: there is none. */
static uint64_t find_reported_end(const struct event_store *store, const struct failover *failover)
{
    for (uint32_t i = 0; i < store->report_count; i++) {
        const struct event_report *report = &store->reports[i];

        if (report->head.node == failover->former->node &&
            report->wal.timeline == failover->former->served_at.timeline) {
            return report->wal.to_lsn;
        }
    }
    return 0;
}

/* Then it had no WAL of its own. A rewind, a clone and a new machine each have another identity. */
static bool follows_with_same_files(const struct ha *ha, const struct failover *failover)
{
    const struct ha_status *status = ha_known_status(ha, failover->former->node);

    return status != NULL && status->member.data_dir_id == failover->former->data_dir_id &&
           status->marker_epoch >= failover->next->epoch && !status->lost_wal;
}

static bool is_within_skip(
    const struct ha *ha, const struct event_store *store, const struct failover *failover)
{
    const struct event_change *change = failover->change;
    uint64_t end_lsn = find_reported_end(store, failover);

    if (change != NULL && change->testimony.has_other_wal) {
        return false;
    }
    if (end_lsn == 0 && change != NULL) {
        if (change->testimony.lost_nothing || change->choice.proof == EVENT_PROOF_ALL_WAL) {
            return true;
        }
        end_lsn = change->testimony.end_lsn;
    }
    return end_lsn != 0 ? end_lsn <= failover->next->served_at.lsn
                        : follows_with_same_files(ha, failover);
}

/* A former primary that was fenced has told its end before the skip. */
static bool raises_question(
    const struct ha *ha, const struct event_store *store, const struct failover *failover)
{
    return time_since(ha->wall_ms, failover->next->wall_ms) < ASKED_MS &&
           (!failover->next->fenced || find_reported_end(store, failover) != 0) &&
           (failover->change == NULL || !failover->change->is_restore);
}

static void note(
    struct event_store *store, const struct event_change *known, enum event_subscribers state)
{
    if (known->subscribers < state) {
        struct event_change change = *known;

        change.subscribers = state;
        event_merge_change(store, &change, true);
    }
}

/* False if the user has accepted it. */
static bool warn(const struct ha *ha, uint64_t epoch, const char *former, struct findings *found)
{
    struct finding one;

    finding_make(&one, FINDING_SUBSCRIBERS_MAY_LACK, finding_number(epoch), former);
    if (accept_names(ha->dynamic.accepted, ha->settings.member.name, &one)) {
        return false;
    }
    if (ha->facts.writable) {
        findings_put(found, &one);
    }
    return true;
}

static void judge(
    const struct ha *ha, struct event_store *store, const struct failover *failover, bool has_slots,
    struct findings *found)
{
    const struct event_change *change = failover->change;
    const bool is_asked = has_slots && raises_question(ha, store, failover);

    if (!is_asked && (change == NULL || change->subscribers != EVENT_SUBSCRIBERS_IN_DOUBT)) {
        return;
    }
    if (change != NULL) {
        note(
            store, change,
            is_within_skip(ha, store, failover) ? EVENT_SUBSCRIBERS_ANSWERED
                                                : EVENT_SUBSCRIBERS_IN_DOUBT);
    } else if (!is_within_skip(ha, store, failover)) {
        (void)warn(ha, failover->next->epoch, failover->former->name, found);
    }
}

void collect_subscribers(
    const struct ha *ha, struct event_store *store, bool has_slots, struct findings *found)
{
    const struct cluster_grant *former = NULL;

    for (uint32_t i = 0; i < ha->cluster.history_count; i++) {
        const struct cluster_grant *grant = &ha->cluster.history[i];

        if (grant->served && !grant->standby && former != NULL && former->node != grant->node) {
            const struct failover failover = {
                former, grant, event_find_change(store, grant->epoch)};

            judge(ha, store, &failover, has_slots, found);
        }
        former = grant->served ? grant : former;
    }
    /* The history may no longer have these grants. */
    for (uint32_t i = 0; i < store->change_count; i++) {
        const struct event_change *change = &store->changes[i];

        if (change->subscribers == EVENT_SUBSCRIBERS_IN_DOUBT &&
            !warn(ha, change->head.id, change->from, found)) {
            note(store, change, EVENT_SUBSCRIBERS_ANSWERED);
        }
    }
}
