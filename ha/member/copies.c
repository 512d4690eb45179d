/*
 * When a replica is restarted for its copies of logical slots.
 *
 * PostgreSQL reads its slots only when it starts (pgctl/local/slots/logical_uv.c). One replica at a
 * time does it, so that reads go on, and synchronous commits have somebody to wait for. No replica
 * does it unless a failover gains from it, nor in a pause or during a change of primary. The
 * exception is a switchover that waits for these very copies. If a restart has brought no usable
 * copy, the next one comes later each time.
 */
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

/* A replica that does not come back is not waited for any longer. */
#define AWAY_MS 60000

/* A restart that takes longer is no routine any more. */
#define ROUTINE_MS 30000

#define PAUSE_FIRST_MS 10000
#define PAUSE_MOST_MS  600000

void copies_tick(struct ha *ha)
{
    const bool streams = pg_is_streaming(&ha->facts);
    const bool is_paused = ha->dynamic.pause || pause_stands(ha);

    time_watch(
        &ha->slot_restart.wish_ms,
        ha->facts.slots_wait && streams && !is_paused && !ha->slots.needs_no_copies, ha->now_ms);
    if (streams && ha->facts.slots_ready) {
        ha->slot_restart.count = 0;
    }
}

/* Replicas that can take over go first. */
bool copies_goes_first(const struct ha *ha, const struct ha_status *other)
{
    return other->nofailover != ha->settings.nofailover ? !other->nofailover
                                                        : other->member.id < ha->self;
}

/* While it is away, this replica may be the only one for a failover, or for commits to wait for. */
static bool is_missed(const struct ha *ha, const struct ha_status *other)
{
    return !other->streaming && !other->nostream &&
           (!other->nofailover || (sync_is_wanted(ha) && !other->nosync));
}

/* A request waits, no node is fit for it, and this one would be with its copies. */
static bool is_awaited(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;
    const struct ha_status *primary = ha_fresh_status(ha, cluster_grantee(&ha->cluster));
    char why[HA_WHY_SIZE];

    return ha->cluster.phase == CLUSTER_SERVING && ha_settled(ha) && primary != NULL &&
           primary->writable && !primary->stopping && !primary->leaving && request_is_due(ha) &&
           request_allows(ha, request, ha->self) && ha->facts.slots_unready &&
           request_judge(ha, request, why, sizeof why) != CHOOSE_ELIGIBLE;
}

/* It knows of a request for another node, so it does not restart while that stands. */
static bool stands_back(const struct ha *ha, const struct ha_status *other)
{
    const struct cluster_request *request = &ha->cluster.request;

    return request_is_due(ha) && !request_allows(ha, request, other->member.id) &&
           other->applied_index >= request->set_index;
}

static bool is_another_first(const struct ha *ha)
{
    const bool is_patient = time_since(ha->now_ms, ha->slot_restart.wish_ms) < AWAY_MS;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;
        const struct ha_status *status = id == 0 ? NULL : ha_fresh_status(ha, id);
        const bool is_replica = status != NULL && id != ha->self && !status->member.witness &&
                                id != cluster_grantee(&ha->cluster);

        if (is_replica &&
            ((status->slots_wait && copies_goes_first(ha, status) && !stands_back(ha, status)) ||
             (is_missed(ha, status) && is_patient))) {
            return true;
        }
    }
    return false;
}

bool copies_begin_restart(struct ha *ha)
{
    struct turn *turn = &ha->slot_restart;

    if (!turn_is_announced(turn, ha->now_ms) || (ha_is_moving(ha) && !is_awaited(ha)) ||
        turn_backoff_ms(turn, PAUSE_FIRST_MS, PAUSE_MOST_MS, ha->now_ms) > 0 ||
        is_another_first(ha)) {
        return false;
    }
    turn_begin(turn, ha->now_ms);
    turn->wish_ms = 0;
    return true;
}

bool copies_is_restarting(const struct ha *ha)
{
    return ha->slot_restart.count > 0 && !pg_is_streaming(&ha->facts) &&
           ha->why_failed[0] == '\0' &&
           time_since(ha->now_ms, ha->slot_restart.last_ms) < ROUTINE_MS;
}
