/*
 * Which node has the newest data, and whether an era that begins here would discard them.
 *
 * The later era wins at first contact, whatever data it has. So this is asked before it begins.
 */
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "ha/era.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

/* An era without a grant has made nothing writable. In a pause the old primary may have gone on
 * without one. */
bool era_waits_unserved(const struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;

    return ha_must_ask_members(ha) && ha_has_applied_all(ha) && cluster->pause_index == 0 &&
           cluster_era(cluster->era_epoch) > cluster_era(cluster->last.epoch);
}

static const struct ha_status *hear(const struct ha *ha, uint64_t node)
{
    return ha_is_connected(ha, node) ? ha_fresh_status(ha, node) : NULL;
}

const struct ha_status *era_find_unserved(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = hear(ha, ha->raft.members[i].id);

        if (status != NULL && status->era_unserved) {
            return status;
        }
    }
    return NULL;
}

/* The numbers of eras are random. So data of an era that was given up may have the higher epoch. */
static bool has_data(const struct ha_status *status)
{
    return status != NULL && !status->member.witness && status->data == PG_DATA_VALID &&
           cluster_era(status->marker_epoch) <= cluster_era(status->log_epoch);
}

static bool has_told_end(const struct ha_status *status)
{
    return status->position.lsn != 0 && !status->may_have_more;
}

/* Every node names the same one. With the same WAL, the era that has begun already goes on. */
static bool goes_before(const struct ha_status *a, const struct ha_status *b)
{
    if (a->marker_epoch != b->marker_epoch) {
        return a->marker_epoch > b->marker_epoch;
    }
    if (a->position.lsn != b->position.lsn) {
        return a->position.lsn > b->position.lsn;
    }
    if (a->era_unserved != b->era_unserved) {
        return a->era_unserved;
    }
    if ((a->novote || a->nofailover) != (b->novote || b->nofailover)) {
        return !a->novote && !a->nofailover;
    }
    return a->failover_priority != b->failover_priority
               ? a->failover_priority > b->failover_priority
               : a->member.id < b->member.id;
}

struct era_newest era_find_newest(const struct ha *ha)
{
    struct era_newest newest = {.best = NULL};

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = hear(ha, ha->raft.members[i].id);

        if (has_data(status) && (newest.best == NULL || goes_before(status, newest.best))) {
            newest.best = status;
        }
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = hear(ha, ha->raft.members[i].id);

        if (status != NULL && status != newest.best && !status->member.witness &&
            (status->data == PG_DATA_UNKNOWN || (has_data(status) && !has_told_end(status)))) {
            newest.untold = status;
        }
    }
    return newest;
}

/* A replica with some more WAL of the same epoch is the price of any failover. */
static bool has_served_since(
    const struct ha *ha, const struct ha_status *other, const struct ha_status *own)
{
    const struct cluster_grant *grant = cluster_grant_of(&ha->cluster, other->marker_epoch);

    if (!has_data(own) || other->marker_epoch > own->marker_epoch) {
        return true;
    }
    return other->marker_epoch == own->marker_epoch && grant != NULL &&
           grant->node == other->member.id &&
           (other->position.lsn == 0 || other->position.lsn > own->position.lsn);
}

const struct ha_status *era_find_served_since(const struct ha *ha, const struct ha_status *own)
{
    const struct ha_status *found = NULL;

    for (uint32_t i = 0; i < ha->raft.member_count && own != NULL; i++) {
        const struct ha_status *other = hear(ha, ha->raft.members[i].id);

        if (other != own && has_data(other) && has_served_since(ha, other, own) &&
            (found == NULL || goes_before(other, found))) {
            found = other;
        }
    }
    return found;
}

/* This node has joined an era that has served, and still has data of another one. After a start
 * the log counts before it is applied. */
static bool has_missed_era(const struct ha *ha)
{
    const struct cluster_grant *grant = cluster_last_served(&ha->cluster);
    const uint64_t marker = postgres_marker(ha);
    uint64_t served = grant == NULL ? 0 : grant->epoch;

    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_SERVING) {
            served = u64_max(served, ha->log.tail[i].epoch);
        }
    }
    return marker != 0 && cluster_era(served) != 0 && cluster_era(served) != cluster_era(marker);
}

const char *era_judge_successor(const struct ha *ha, struct ha_era *era)
{
    if (ha->raft.successor[0] == '\0' || era_find_unserved(ha) != NULL) {
        return NULL;
    }
    text_print(
        era->why, sizeof era->why,
        "nothing was changed: the cluster continued without this node, and runs at %s. This "
        "command would stop that cluster and discard its commits. To rejoin it, stop the daemon "
        "here, delete the contents of raft.data_dir, and start the daemon. Only if that cluster "
        "can no longer serve, stop the daemon there, and run `" CTL_NAME
        " recover " ERA_DISCARD_OPTION "` here",
        ha->raft.successor);
    return era->why;
}

void era_judge_newer(const struct ha *ha, struct ha_era *era)
{
    const struct ha_status *newer = era_find_served_since(ha, ha_fresh_status(ha, ha->self));

    if (newer != NULL) {
        era->discards = true;
        text_print(
            era->why, sizeof era->why,
            "nothing was changed: \"%s\" has commits that are newer than the data of this node. "
            "`" CTL_NAME " list` shows the node with the newest data, and the command for it. To "
            "discard those commits, add " ERA_DISCARD_OPTION,
            newer->member.name);
    } else if ((ha->raft.retired && era_find_unserved(ha) == NULL) || has_missed_era(ha)) {
        era->discards = true;
        text_print(
            era->why, sizeof era->why,
            "nothing was changed: the cluster continued without the data of this node, so other "
            "nodes may have newer commits. Start those nodes. If they are permanently lost, add "
            "%s, which discards everything that they committed",
            ERA_DISCARD_OPTION);
    }
}
