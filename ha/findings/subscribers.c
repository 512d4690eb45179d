/*
 * Whether a logical subscriber may have been ahead of the WAL that a new primary has skipped. Only
 * the WAL of the former primary bounds that lead. So the new primary warns until that node is back,
 * and that node goes on warning if its lost WAL reached further than the skip.
 */
#include "base/time.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

#define TOLD_MS (UINT64_C(24) * 3600 * 1000)

static bool is_awaited(const struct ha *ha, uint64_t former, const struct cluster_grant *grant)
{
    const struct ha_status *status = ha_known_status(ha, former);

    return ha->facts.writable && !grant->fenced && former != ha->self &&
           time_since(ha->wall_ms, grant->wall_ms) < TOLD_MS &&
           (status == NULL ? time_since(ha->now_ms, ha->start_ms) >= ha_ttl(ha)
                           : status->marker_epoch != 0 && status->marker_epoch < grant->epoch);
}

void collect_subscribers(
    const struct ha *ha, const struct pg_lost_wal *lost, uint32_t count, struct findings *found)
{
    const struct cluster_grant *former = NULL;

    for (uint32_t i = 0; i < ha->cluster.history_count; i++) {
        const struct cluster_grant *grant = &ha->cluster.history[i];

        if (grant->served && !grant->standby && former != NULL && former->node != grant->node) {
            bool may_lack = is_awaited(ha, former->node, grant);

            for (uint32_t k = 0; k < count; k++) {
                may_lack |= lost[k].timeline == former->served_at.timeline &&
                            lost[k].to_lsn > grant->served_at.lsn &&
                            time_since(ha->wall_ms, lost[k].wall_ms) < TOLD_MS;
            }
            if (may_lack) {
                findings_add(
                    found, FINDING_SUBSCRIBERS_MAY_LACK, finding_number(grant->epoch),
                    former->name);
            }
        }
        former = grant->served ? grant : former;
    }
}
