#include "ha/crowd.h"

#include "base/number.h"
#include "base/time.h"
#include "ha/ha_impl.h"

#define SEEN_MS 5000 /* A replica has repeated its SYN or its login by then. */

bool crowd_is_to_wait(const struct ha *ha, uint64_t now_ms)
{
    const struct cluster_sync *rule = cluster_newest_sync(&ha->cluster);
    /* A daemon that was restarted applies SERVING again, but has not written the marker. */
    const bool is_new = !ha_is_granted(ha) || ha->grant.ready_at.lsn != 0;
    uint32_t count = 0;

    if (rule == NULL || ha->cluster.phase != CLUSTER_SERVING || !ha->cluster.last.fenced ||
        !is_new || ha->covered_epoch == ha->cluster.epoch ||
        time_since(now_ms, ha->log.phase_since_ms) >= CROWD_WAIT_MS) {
        return false;
    }
    for (uint32_t i = 0; i < rule->count; i++) {
        const uint64_t node = rule->standbys[i].node;
        const struct ha_status *status = ha_fresh_status(ha, node);

        /* A rule that names the primary itself waits for nobody. */
        count += node == ha->cluster.last.node || (status != NULL && sync_streams(ha, status));
    }
    return count < rule->wanted;
}

bool crowd_may_keep_out(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);
    const uint64_t since_ms = u64_max(ha->log.phase_since_ms, ha_streamed_ms(ha, node));

    return status != NULL && status->run == PG_RUN_UP && status->in_recovery &&
           status->follows_epoch == ha->cluster.epoch && !sync_streams(ha, status) &&
           !status->wants_clone && time_since(ha->now_ms, since_ms) < CROWD_PATIENCE_MS;
}

bool crowd_is_suspected(const struct ha *ha)
{
    const struct cluster_sync *rule = cluster_newest_sync(&ha->cluster);
    const bool serves =
        ha->cluster.phase == CLUSTER_SERVING && ha_is_granted(ha) && ha->facts.run == PG_RUN_UP;

    for (uint32_t i = 0; serves && rule != NULL && i < rule->count; i++) {
        if (crowd_may_keep_out(ha, rule->standbys[i].node)) {
            return true;
        }
    }
    return false;
}

bool crowd_was_seen(const struct ha *ha)
{
    return ha->crowded_ms != 0 && time_since(ha->now_ms, ha->crowded_ms) < SEEN_MS;
}
