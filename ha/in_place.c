/*
 * Whether the last primary is started again on its node, and goes before the other nodes.
 */
#include "base/assert.h"
#include "base/number.h"
#include "ha/ha_impl.h"
#include "ha/request.h"

#define REPLAY_BYTES_PER_MS 20000 /* Of crash recovery on a slow disk: 20 MB/s. */
#define START_LEAST_MS      2000  /* Even if nothing is started in place. */

uint64_t leader_time_to_start(const struct ha *ha)
{
    return u64_max(ha->dynamic.primary_start_timeout_ms, START_LEAST_MS);
}

const char *leader_why_unfit(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *status = ha_known_status(ha, last->node);

    return last->epoch != 0 && status != NULL && status->unfit_epoch == last->epoch
               ? status->why_unfit
               : NULL;
}

bool leader_start_takes_too_long(const struct ha *ha, const struct ha_stopped *stopped)
{
    return stopped->epoch == ha->cluster.last.epoch && stopped->end_final &&
           stopped->redo_bytes / REPLAY_BYTES_PER_MS > leader_time_to_start(ha);
}

/* True if the settings allow a start on the same node, and its recovery fits into that time. */
static bool may_start_in_place(const struct ha *ha, const struct ha_stopped *stopped)
{
    return ha->dynamic.keeps_primary ||
           (ha->dynamic.primary_start_timeout_ms > 0 && !leader_start_takes_too_long(ha, stopped));
}

static const char *describe_stay(enum ha_stay stay)
{
    static const char *const texts[] = {
#define X(code, text) [HA_STAY_##code] = (text),
        HA_STAY_MAP(X)
#undef X
    };

    ASSERT(stay <= HA_STAY_UNKNOWN);
    return stay == HA_STAY_NO_REASON ? NULL : texts[stay];
}

const char *leader_why_stay(const struct ha *ha, uint64_t successor)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *old = ha_known_status(ha, last->node);

    /* Whoever has asked for another primary has chosen what that costs. */
    if (old == NULL || old->stopped.epoch != last->epoch || request_is_due(ha) ||
        !may_start_in_place(ha, &old->stopped)) {
        return NULL;
    }
    if (old->stopped.stay == HA_STAY_NO_REASON && successor != 0 &&
        ha_known_status(ha, successor)->slots_unready && leader_why_unfit(ha) == NULL) {
        return describe_stay(HA_STAY_SLOT);
    }
    return describe_stay(old->stopped.stay);
}
