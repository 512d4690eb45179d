/*
 * What a failover would lose, or why there would be none.
 */
#include <string.h>

#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/leader/leader.h"

/* If not, commits are not less safe, but wait. The primary says so if that lasts. */
static bool enough_stream(const struct ha *ha, const struct cluster_sync *rule)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < rule->count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, rule->standbys[i].node);

        count += status != NULL && status->streaming;
    }
    return count >= rule->wanted;
}

/* Why commits are less safe than the settings say. */
static void collect_sync(
    const struct ha *ha, const struct ha_member_view *primary, struct findings *found)
{
    const struct ha_dynamic *dynamic = &ha->dynamic;
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    if (sync_is_kept_from_all(ha)) {
        findings_add(
            found, FINDING_SYNC_SITE_EMPTY,
            dynamic->sync_strict ? "commits hang"
                                 : "commits are asynchronous, and no node would take over",
            dynamic->cross_site == SITES_LOCAL_ONLY ? "the site of the primary" : "another site");
    } else if (primary->waits_for_none) {
        findings_add(found, FINDING_NO_SYNC_REPLICA);
    } else if (!sync_is_wanted(ha) || sync_waits_for_nobody(ha)) {
        return;
    } else if (!sync_covers_all(ha)) {
        findings_add(found, FINDING_SYNC_NOT_YET);
    } else if (newest->wanted < dynamic->sync_node_count && enough_stream(ha, newest)) {
        findings_add(
            found, FINDING_TOO_FEW_SYNC_REPLICAS, finding_number(newest->wanted),
            finding_number(dynamic->sync_node_count),
            dynamic->maximum_sync_lag_bytes == UINT64_MAX
                ? ""
                : " that lags less than maximum_lag_on_syncnode");
    }
}

/* Commits could wait for it if it had a stream. It asks for a new one only when its replay goes on.
 */
static void collect_paused(const struct ha *ha, struct findings *found)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status = member->id == 0 ? NULL : ha_fresh_status(ha, member->id);

        if (status != NULL && status->replay_paused && !status->streaming && !status->nosync &&
            !status->left_alone) {
            findings_add(found, FINDING_PAUSED_REPLICA_AWAITED, member->name);
        }
    }
}

static void collect_from_primary(
    const struct ha *ha, const struct ha_member_view *primary, struct findings *found)
{
    if (primary->waits_for_none || findings_find(found, FINDING_COMMITS_WAIT, NULL)) {
        collect_paused(ha, found);
    }
    if (primary->status.commits_alone && sync_is_wanted(ha)) {
        findings_add(found, FINDING_SOME_COMMITS_ASYNC);
    }
    collect_sync(ha, primary, found);
    alone_collect(ha, primary->id, found);
}

/* The replica itself gives the reason only if this lasts. */
static void collect_copies(const struct ha_status *status, struct findings *found)
{
    if (!status->streaming || status->nofailover || findings_have_topic(found, TOPIC_SLOTS)) {
        return;
    }
    if (status->slots_unready) {
        const struct pg_slot_names *slots = &status->risked_slots;
        char data[FINDING_REMEDY_SIZE];
        struct text advice;

        text_init(&advice, data, sizeof data);
        text_add(
            &advice, status->slots_wait
                         ? "wait until the daemon has restarted its PostgreSQL to load the copy"
                         : "wait; if this persists, the reason appears here");
        if (slots->count != 0) {
            text_addf(
                &advice, " (slot \"%.*s\"%s)", (int)strcspn(slots->first, ","), slots->first,
                slots->count > 1 ? " and others" : "");
        }
        findings_add(found, FINDING_SLOT_COPY_UNREADY, data);
    }
}

void collect_failover(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    if (member->leader) {
        collect_from_primary(ha, member, found);
    } else {
        collect_copies(&member->status, found);
    }
}
