#include "ha/outage.h"

#include "base/time.h"
#include "ha/ha_impl.h"

#define LEADERLESS_TIMEOUTS 2    /* An ordinary failover has its leader after one at most. */
#define RECONNECT_MS        2000 /* After an outage the daemons find each other within half of this. */

bool outage_may_suspend(const struct ha *ha)
{
    return ha->dynamic.retry_timeout_ms != 0 && leader_all_have_level(ha, CLUSTER_LEVEL_SUSPEND);
}

void outage_watch(struct ha *ha)
{
    struct ha_outage *outage = &ha->outage;

    if (ha->raft.leader_id == 0) {
        outage->leaderless_ms = outage->leaderless_ms != 0 ? outage->leaderless_ms : ha->now_ms;
    } else if (outage->leaderless_ms != 0) {
        if (time_since(ha->now_ms, outage->leaderless_ms) >=
            LEADERLESS_TIMEOUTS * ha->settings.election_ms) {
            outage->over_ms = ha->now_ms;
        }
        outage->leaderless_ms = 0;
    }
}

bool outage_awaits_primary(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *old = ha_known_status(ha, last->node);

    return ha->outage.over_ms != 0 && time_since(ha->now_ms, ha->outage.over_ms) < RECONNECT_MS &&
           outage_may_suspend(ha) && last->served && !last->standby &&
           (old == NULL || (old->suspension.possible && old->stopped.epoch != last->epoch));
}
