/*
 * Whether the last primary is started again on its node, and goes before the other nodes.
 */
#include "base/assert.h"
#include "base/number.h"
#include "ha/ha_impl.h"
#include "ha/request.h"

#define START_LEAST_MS 2000 /* Even if nothing is started in place. */

/* A recovery also syncs the data directory and writes a checkpoint, which a promotion does not. */
#define RECOVERY_LEAST_MS 2000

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

/* The rate of a standby says little here: this machine has the pages in its cache. */
static uint64_t redo_ms(const struct ha_stopped *stopped)
{
    return stopped->redo_bytes / (REPLAY_ASSUMED_RATE / 1000);
}

uint64_t leader_recovery_ms(const struct ha_stopped *stopped)
{
    return RECOVERY_LEAST_MS + redo_ms(stopped);
}

static bool is_quicker(const struct ha *ha, const struct ha_stopped *stopped, uint64_t replay_ms)
{
    return stopped->end_final && leader_why_unfit(ha) == NULL &&
           leader_recovery_ms(stopped) < replay_ms;
}

/* False if no standby could take over. */
static bool is_quickest(const struct ha *ha, const struct ha_stopped *stopped)
{
    struct choose_input input;
    uint64_t least_ms = UINT64_MAX;

    candidates_find(ha, CHOOSE_STOPPED, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        if (candidates_may_complete(&input, &input.candidates[i])) {
            least_ms = u64_min(least_ms, input.candidates[i].replay_ms);
        }
    }
    return least_ms != UINT64_MAX && is_quicker(ha, stopped, least_ms);
}

bool leader_start_takes_too_long(const struct ha *ha, const struct ha_stopped *stopped)
{
    return stopped->epoch == ha->cluster.last.epoch && stopped->end_final &&
           redo_ms(stopped) > leader_time_to_start(ha) && !is_quickest(ha, stopped);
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
    if (old->stopped.stay == HA_STAY_NO_REASON && successor != 0 &&
        is_quicker(ha, &old->stopped, replay_left_ms(ha_known_status(ha, successor)))) {
        return "a replica would take longer to replay WAL";
    }
    return describe_stay(old->stopped.stay);
}
