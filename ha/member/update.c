/*
 * When a replica is restarted because it cannot load its WAL receiver after a minor update.
 *
 * Waiting never helps such a replica. But it still serves reads, and a failover may need it. So the
 * replicas restart one at a time, only while a primary serves, and never in a pause. If a restart
 * has not helped, there is no second one for the same version.
 */
#include "base/time.h"
#include "ha/member/member.h"

/* A replica that does not come back is not waited for any longer. */
#define AWAY_MS 60000
/* Nor is one that never takes its turn. */
#define QUEUE_MS 300000
/* A status comes each second. */
#define HEARD_MS 1500

static bool another_serves(const struct ha *ha)
{
    const uint64_t node = cluster_grantee(&ha->cluster);
    const struct ha_status *primary = ha_fresh_status(ha, node);

    return node != ha->self && !ha_is_moving(ha) && primary != NULL && primary->run == PG_RUN_UP &&
           !primary->stopping && (primary->writable || ha->cluster.last.standby);
}

void update_tick(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool needs_restart = facts->cannot_load_receiver && !pg_is_streaming(facts) &&
                               facts->installed_version != ha->restarted_for_version;

    time_watch(
        &ha->update_restart.wish_ms,
        needs_restart && !ha->dynamic.pause && !pause_stands(ha) && another_serves(ha), ha->now_ms);
    if (pg_is_streaming(facts) || cluster_grantee(&ha->cluster) == ha->self) {
        ha->restarted_for_version = 0;
    }
}

enum ha_update_turn update_turn(const struct ha *ha)
{
    if (ha->restarted_for_version != 0 &&
        time_since(ha->now_ms, ha->update_restart.last_ms) < AWAY_MS) {
        return HA_UPDATE_RESTARTS;
    }
    return ha->update_restart.wish_ms != 0 ? HA_UPDATE_WAITS : HA_UPDATE_NONE;
}

static bool is_another_first(const struct ha *ha)
{
    const bool is_patient = time_since(ha->now_ms, ha->update_restart.wish_ms) < QUEUE_MS;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;
        const struct ha_status *other = id == 0 ? NULL : ha_fresh_status(ha, id);

        if (other == NULL || id == ha->self) {
            continue;
        }
        if (other->clients.update_turn == HA_UPDATE_RESTARTS ||
            (other->clients.update_turn == HA_UPDATE_WAITS && is_patient &&
             copies_goes_first(ha, other))) {
            return true;
        }
    }
    return false;
}

/* The stream often ends because the primary is lost, whose last status then still counts as fresh.
 */
static bool hears_primary(const struct ha *ha)
{
    const struct ha_peer *primary = ha_peer(ha, cluster_grantee(&ha->cluster));

    return primary != NULL && time_since(ha->now_ms, primary->heard_ms) < HEARD_MS;
}

bool update_begin_restart(struct ha *ha)
{
    update_tick(ha); /* A pause or a failover may have begun since the last tick. */
    if (!turn_is_announced(&ha->update_restart, ha->now_ms) || !hears_primary(ha) ||
        is_another_first(ha)) {
        return false;
    }
    turn_begin(&ha->update_restart, ha->now_ms);
    ha->update_restart.wish_ms = 0;
    ha->restarted_for_version = ha->facts.installed_version;
    return true;
}
