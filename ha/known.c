/*
 * What this node knows of its log and of the other nodes. Every part asks here, and this file
 * calls none of them.
 */
#include "base/number.h"
#include "base/time.h"
#include "ha/ha_impl.h"

#define TWO_STATUSES_MS 2500

/* A primary_start_timeout of 0 says that nothing is started again in place, not that nobody may
 * be promoted. */
#define PREPARE_LEAST_MS 10000

uint64_t ha_log_epoch(const struct ha *ha)
{
    uint64_t epoch = ha->cluster.epoch;

    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        epoch = u64_max(epoch, ha->log.tail[i].epoch);
    }
    return epoch;
}

bool ha_has_applied_all(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].binding) {
            return false;
        }
    }
    return true;
}

/* If all members vote, Raft itself needs a majority of them. */
bool ha_must_ask_members(const struct ha *ha)
{
    return !ha->alone.has_asked && ha_is_voter(ha, ha->self) &&
           ha_count_voters(ha) < ha_count_whole(ha);
}

bool ha_settled(const struct ha *ha)
{
    /* A store that was emptied gets the log from its beginning, and piece by piece. */
    return (ha->raft.member || ha->cluster.epoch == 0) && ha_has_applied_all(ha) &&
           !ha_must_ask_members(ha);
}

/* After a start the log is applied again. So an entry of the log counts before it is applied. */
bool ha_some_epoch_served(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_SERVING) {
            return true;
        }
    }
    return cluster_last_served(&ha->cluster) != NULL;
}

bool ha_is_granted(const struct ha *ha)
{
    return cluster_grantee(&ha->cluster) == ha->self;
}

bool ha_is_mine(const struct ha *ha)
{
    return ha_is_granted(ha) && ha_settled(ha) && ha_log_epoch(ha) == ha->cluster.epoch;
}

const char *ha_name(const struct ha *ha, uint64_t node)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);

    if (member != NULL) {
        return member->name;
    }
    return node == ha->self ? ha->settings.member.name : "unknown";
}

/* Its own word goes first, because it is newer than the member table. */
const char *ha_site(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = node == 0 ? NULL : ha_known_status(ha, node);
    const struct cluster_member *member =
        status != NULL ? &status->member : cluster_find(&ha->cluster, node);

    return member == NULL ? "" : member->site;
}

uint64_t ha_ttl(const struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    uint64_t ttl_ms = cluster->ttl_ms;

    if (cluster->ttl_other_ms != 0) {
        ttl_ms = u64_min(ttl_ms, cluster->ttl_other_ms);
    }
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].ttl_ms != 0) {
            ttl_ms = u64_min(ttl_ms, ha->log.tail[i].ttl_ms);
        }
    }
    return ttl_ms;
}

uint64_t ha_time_to_prepare(const struct ha *ha)
{
    return u64_max(ha->dynamic.primary_start_timeout_ms, PREPARE_LEAST_MS);
}

const struct ha_peer *ha_peer(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        if (ha->peers[i].id == node) {
            return &ha->peers[i];
        }
    }
    return NULL;
}

bool ha_is_absent(const struct ha *ha, uint64_t node)
{
    return ha_silent_ms(ha, node) >= HA_ABSENT_MS;
}

uint64_t ha_silent_ms(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer == NULL || peer->heard_ms == 0 ? UINT64_MAX
                                               : time_since(ha->now_ms, peer->heard_ms);
}

const struct ha_status *ha_known_status(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer != NULL && peer->heard_ms != 0 ? &peer->status : NULL;
}

uint64_t ha_streamed_ms(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer != NULL ? peer->streamed_ms : 0;
}

uint64_t ha_gained_ms(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer != NULL ? peer->gained_ms : 0;
}

uint64_t ha_told_lsn(const struct ha *ha, uint64_t node, uint64_t epoch)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer != NULL && peer->told_epoch >= epoch ? peer->told_lsn : 0;
}

uint64_t ha_flushed_lsn(const struct ha *ha, uint64_t node, uint64_t epoch)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer != NULL && peer->told_epoch >= epoch ? peer->flushed_lsn : 0;
}

const struct ha_status *ha_fresh_status(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer != NULL && peer->heard_ms != 0 &&
                   time_since(ha->now_ms, peer->heard_ms) <= ha_ttl(ha) / 2
               ? &peer->status
               : NULL;
}

bool ha_in_raft(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id == node) {
            return true;
        }
    }
    return false;
}

bool ha_is_voter(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id == node) {
            return ha->raft.members[i].voter;
        }
    }
    return false;
}

uint32_t ha_count_voters(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        count += ha->raft.members[i].voter ? 1 : 0;
    }
    return count;
}

bool ha_is_alone(const struct ha *ha)
{
    return ha->alone.has_asked && ha->raft.member_count > 1 && ha_count_voters(ha) == 1 &&
           ha_is_voter(ha, ha->self);
}

bool ha_votes_when_whole(const struct ha *ha, const struct ha_raft_member *member)
{
    const struct cluster_member *known = cluster_find(&ha->cluster, member->id);

    return member->voter || (known != NULL && known->has_voted);
}

bool ha_is_lost_with(const struct ha *ha, const char *site, uint64_t node)
{
    return site != NULL && text_equal(ha_site(ha, node), site);
}

uint32_t ha_count_whole(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        count += ha_votes_when_whole(ha, &ha->raft.members[i]);
    }
    return count;
}

const struct ha_stranger *ha_find_stranger(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->raft.stranger_count; i++) {
        if (ha->raft.strangers[i].id == node) {
            return &ha->raft.strangers[i];
        }
    }
    return NULL;
}

bool ha_stays(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_known_status(ha, node);

    if (node == ha->self) {
        return !ha->leaving;
    }
    return status != NULL && !status->leaving && ha_is_connected(ha, node) &&
           ha_find_stranger(ha, node) == NULL;
}

bool ha_some_server_stays(const struct ha *ha, uint64_t except)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (member->id != except && ha_votes_when_whole(ha, member) && ha_stays(ha, member->id) &&
            !ha_is_witness(ha, member->id)) {
            return true;
        }
    }
    return false;
}

bool ha_is_connected(const struct ha *ha, uint64_t node)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return node == ha->self ||
           (ha_fresh_status(ha, node) != NULL && ha_silent_ms(ha, node) < TWO_STATUSES_MS &&
            peer->down_ms < peer->heard_ms);
}

bool ha_is_witness(const struct ha *ha, uint64_t node)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);

    return member != NULL && member->witness;
}

/* A change of primary is under way, or is about to be: look often, tell at once. */
bool ha_is_moving(const struct ha *ha)
{
    const struct ha_status *primary = ha_known_status(ha, cluster_grantee(&ha->cluster));

    /* A node that was removed gets nothing more of the log. */
    return ha->cluster.phase != CLUSTER_SERVING || (ha->raft.member && !ha_settled(ha)) ||
           cluster_request_stands(&ha->cluster, ha->wall_ms) ||
           (primary != NULL && (primary->stopped.epoch == ha->cluster.epoch || primary->leaving));
}

/* As the replicated state has it: a member that is down has said it before. A node that has joined
 * and said nothing yet gets no vote before it does (upkeep.c). */
bool leader_all_have_level(const struct ha *ha, uint32_t needed)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *one = &ha->raft.members[i];
        const struct cluster_member *member = cluster_find(&ha->cluster, one->id);

        if (member == NULL ? one->voter : member->level < needed) {
            return false;
        }
    }
    return true;
}

bool ha_knows_all_voters(const struct ha *ha)
{
    return leader_all_have_level(ha, 0);
}

bool ha_is_changing_kind(const struct ha *ha)
{
    return ha->cluster.last.standby != ha->dynamic.standby_cluster && ha->cluster.pause_index == 0;
}

uint64_t rounds_kill_budget(const struct ha *ha)
{
    /* A lease that begins with its end is none: a short ttl may be decided later than the budget.
     */
    if (ha->settings.kill_budget_ms != 0) {
        return u64_min(ha->settings.kill_budget_ms, ha_ttl(ha) / 4);
    }
    return u64_min(u64_max(ha_ttl(ha) / 8, 50), 500);
}

bool ha_majority_has_lost_its_stores(const struct ha *ha)
{
    const struct ha_raft *raft = &ha->raft;
    uint32_t voters = 0;
    uint32_t lost = 0;

    for (uint32_t i = 0; i < raft->member_count; i++) {
        voters += raft->members[i].voter;
        lost += raft->members[i].voter && ha_find_stranger(ha, raft->members[i].id) != NULL;
    }
    return lost > 0 && 2 * (voters - lost) <= voters;
}
