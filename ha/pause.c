/*
 * A paused cluster: nothing happens by itself (rule 27).
 *
 * People set `pause` in the configuration, and the leader turns that into the entries PAUSE and
 * RESUME. While a PAUSE stands, no epoch that serves is revoked. So the primary needs no lease: its
 * guard drops the deadline, and PostgreSQL is left to the users on all nodes. They may stop it,
 * start it again and change it.
 *
 * Before anything else happens to the primary, such as a switchover, its guard has a deadline
 * again. The node says so, and the leader may decide RESUME because of it. So in the same epoch the
 * guard does not become free again for the same PAUSE. If the switchover does not happen after all,
 * the leader decides RESUME and another PAUSE.
 */
#include "base/assert.h"
#include "ha/ha_impl.h"
#include "ha/request.h"

/* After a start the log is applied again. So an entry of the log counts before it is applied. */
bool pause_is_set(const struct ha *ha)
{
    bool stands = ha->cluster.pause_index != 0;

    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_PAUSE || ha->log.tail[i].kind == COMMAND_RESUME) {
            stands = ha->log.tail[i].kind == COMMAND_PAUSE;
        }
    }
    return stands;
}

/* A node that takes over in a pause is watched like any other until it serves. */
bool pause_has_primary(const struct ha *ha)
{
    bool serves = ha->cluster.phase == CLUSTER_SERVING;

    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].epoch != 0) {
            serves = ha->log.tail[i].kind == COMMAND_SERVING;
        }
    }
    return serves;
}

bool pause_is_guarded(const struct ha *ha)
{
    return ha->cluster.pause_index != 0 && ha->pause.guarded_pause == ha->cluster.pause_index &&
           ha->pause.guarded_epoch == ha->cluster.epoch;
}

bool pause_stands(const struct ha *ha)
{
    return pause_is_set(ha) && pause_has_primary(ha) && !pause_is_guarded(ha);
}

bool pause_is_free(const struct ha *ha)
{
    return ha->facts.free_pause != 0 && ha->facts.free_pause == ha->cluster.pause_index &&
           ha->facts.start_epoch == ha->cluster.epoch;
}

/* The primary cannot say any more that its guard has a deadline: only a failover to another node
 * helps, and an operator decides it. One who asked while the primary served has not looked yet. */
bool pause_is_overruled(const struct ha *ha)
{
    const uint64_t primary = ha->cluster.last.node;

    return request_named(ha) != 0 && request_named(ha) != primary && ha_is_absent(ha, primary) &&
           !request_met_primary(ha);
}

bool pause_is_known_guarded(const struct ha *ha, const struct ha_status *primary)
{
    return ha->cluster.pause_index == 0 || (primary->guarded_epoch == ha->cluster.epoch &&
                                            primary->guarded_pause == ha->cluster.pause_index);
}

/* Whoever named a node before the pause has not looked whether the primary runs on in it. So this
 * is decided first. */
static bool is_node_named(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_REQUEST_SET) {
            return true;
        }
    }
    return request_named(ha) != 0;
}

void pause_keep(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    const struct ha_status *primary = ha_fresh_status(ha, cluster->last.node);

    ASSERT(ha->raft.leader);
    if (cluster->phase != CLUSTER_SERVING || cluster->last.standby) {
        return; /* A standby cluster has no primary that could be left to its users. */
    }
    if (cluster->pause_index == 0) {
        if (ha->dynamic.pause && primary != NULL && primary->stopped.epoch != cluster->epoch &&
            cluster_older_is_over(cluster) && !is_node_named(ha)) {
            (void)leader_propose(
                ha, &(struct command){.kind = COMMAND_PAUSE, .epoch = cluster->epoch});
        }
    } else if (
        primary != NULL && pause_is_known_guarded(ha, primary) &&
        (!ha->dynamic.pause || primary->stopped.epoch == cluster->epoch ||
         primary->wants_new_pause)) {
        (void)leader_propose(
            ha, &(struct command){
                    .kind = COMMAND_RESUME,
                    .epoch = cluster->epoch,
                    .pause = cluster->pause_index,
                });
    }
}
