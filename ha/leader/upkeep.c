/*
 * What the Raft leader does besides: keeps the member table, the configuration's first
 * version, the ttl and Raft's membership, and hands Raft's leadership to the primary.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/leader/leader.h"

#define TRANSFER_EVERY_MS   2000
#define TRANSFER_LEAVING_MS 300
#define MEMBERSHIP_EVERY_MS 300
#define POSITION_EVERY_MS   2000
#define FIRST_CONFIG_MS     10000 /* A silent member may bring the first one until then. */

/* A member may come back with another name, so that is looked at here too. The
 * addresses of a member may change: two members may trade them. */
static bool name_is_taken(struct ha *ha, uint64_t node, const struct cluster_member *member)
{
    uint64_t claims[CLUSTER_CLAIMS];

    cluster_member_claims(member, claims);
    claims[CLUSTER_CLAIM_API] = 0;
    claims[CLUSTER_CLAIM_POSTGRES] = 0;
    return admission_refuses(ha, node, claims);
}

bool upkeep_serves(const struct ha *ha)
{
    return ha_is_mine(ha) && ha->cluster.phase == CLUSTER_SERVING && rounds_lease_stands(ha);
}

/* Rule 42: a few voters of many members must not take in the nodes that have left for a new era. */
static bool may_be_left_behind(const struct ha *ha)
{
    const uint32_t voters = ha_count_voters(ha);

    return voters > 1 && voters < ha_count_whole(ha) && !era_majority_answers(ha);
}

/*
 * Rule 15: only a leader that is itself the serving primary changes the membership. Rule 25: a
 * majority of the membership before the change has given its lease. Each majority after the change
 * then has a voter that waits until this lease has ended. Rule 23: no older lease may run beside
 * it.
 *
 * Two exceptions keep a cluster from standing still for ever (decision 0013). A leader that has
 * nobody to grant may change the membership when no lease runs any more and none can begin before
 * its next entry: a majority has pledged, its waits are over, and the last answers of a failsafe
 * quorum have run out. And before the first epoch there never was a lease.
 */
static bool may_change_members(const struct ha *ha)
{
    const bool nobody_serves = ha->cluster.phase == CLUSTER_REVOKED && ha->leader.nobody_ms != 0 &&
                               time_since(ha->now_ms, ha->leader.nobody_ms) >=
                                   time_lengthen(cluster_ttl_max(&ha->cluster)) &&
                               !may_be_left_behind(ha);

    return ha->cluster.phase == CLUSTER_NONE || nobody_serves ||
           (upkeep_serves(ha) && cluster_older_is_over(&ha->cluster));
}

static bool is_in_log(const struct ha *ha, enum command_kind kind)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == kind) {
            return true;
        }
    }
    return false;
}

/*
 * The table also says since when a member is absent: its replication slot is kept for
 * member_slots_ttl from then on, whichever daemons are restarted meanwhile. A leader that was just
 * started has not heard anybody yet.
 */
static bool find_news(
    const struct ha *ha, const struct ha_raft_member *one, struct cluster_member *member)
{
    const struct ha_status *status = ha_fresh_status(ha, one->id);
    const struct cluster_member *known = cluster_find(&ha->cluster, one->id);

    if (status != NULL) {
        *member = status->member;
        /* In a pause it streams on under its old name, and commits have to wait for that one. */
        if (known != NULL && ha->cluster.pause_index != 0) {
            memcpy(member->name, known->name, sizeof member->name);
        }
    } else if (known == NULL || is_in_log(ha, COMMAND_MEMBER_SET)) {
        return false;
    } else {
        *member = *known;
        if (known->absent_wall_ms == 0 && ha_is_absent(ha, one->id) &&
            time_since(ha->now_ms, ha->led_since_ms) >= HA_ABSENT_MS) {
            member->absent_wall_ms = ha->wall_ms;
        }
    }
    member->has_voted = votes_keeps_mark(ha, one);
    return known == NULL || !cluster_same_member(known, member);
}

static void keep_members(struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct cluster_member *known = cluster_find(&ha->cluster, node);
        struct cluster_member member;

        if (!find_news(ha, &ha->raft.members[i], &member)) {
            continue;
        }
        /* The membership also says which nodes run PostgreSQL, because a failsafe quorum needs them
         * all. */
        if (known != NULL && known->witness != member.witness && !may_change_members(ha)) {
            continue;
        }
        if (name_is_taken(ha, node, &member) || admission_is_too_old(ha, node)) {
            continue;
        }
        (void)leader_propose(
            ha, &(struct command){.kind = COMMAND_MEMBER_SET, .node = node, .member = member});
        return;
    }
}

static void forget_members(struct ha *ha)
{
    if (!ha->raft.membership_settled) {
        return;
    }
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t node = ha->cluster.members[i].id;

        if (node != 0 && !ha_in_raft(ha, node) && node != ha->cluster.last.node) {
            (void)leader_propose(
                ha, &(struct command){.kind = COMMAND_MEMBER_REMOVE, .node = node});
            return;
        }
    }
}

/*
 * A serving primary that lost its Raft store comes back as a learner, and cannot lead. Its vote
 * is the one change that another leader makes: by then the primary has applied every membership
 * before it, so that its lease never counts in one that is two changes old.
 */
static void give_primary_its_vote(struct ha *ha)
{
    const uint64_t primary = cluster_grantee(&ha->cluster);
    const struct ha_status *status = ha_fresh_status(ha, primary);

    if (ha->cluster.phase != CLUSTER_SERVING || !cluster_older_is_over(&ha->cluster) ||
        primary == ha->self || status == NULL || status->applied_index < ha->log.applied_index) {
        return;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (member->id == primary && !member->voter && member->caught_up) {
            ha->update->promote_voter = primary;
            ha->upkeep.membership_ms = ha->now_ms;
            ha_note(ha, HA_NOTE_MEMBER_CHANGE, 0, primary, "is the primary and gets a vote");
        }
    }
}

/* True if this node may join as a learner although the membership may not change. While a pause
 * stands, only the node of the primary can end it. So it must come back even if it has lost its
 * Raft store. */
static bool may_return(const struct ha *ha, uint64_t node)
{
    return ha->cluster.phase == CLUSTER_SERVING && ha->cluster.pause_index != 0 &&
           node == ha->cluster.last.node;
}

static void keep_membership(struct ha *ha)
{
    const bool is_free = may_change_members(ha);

    if (!ha->raft.membership_settled) {
        return;
    }
    votes_tick(ha, is_free);
    if (ha->update->demote_voter != 0 || ha->update->promote_voter != 0 ||
        time_since(ha->now_ms, ha->upkeep.membership_ms) < MEMBERSHIP_EVERY_MS) {
        return;
    }
    for (uint32_t i = 0; i < ha->raft.stranger_count; i++) {
        /* Only an empty store is taken in: one that was removed comes back when it is wiped. */
        const struct ha_stranger *stranger = &ha->raft.strangers[i];

        if (stranger->empty && (is_free || may_return(ha, stranger->id)) &&
            !admission_refuses(ha, stranger->id, stranger->claims)) {
            ha->update->add_learner = stranger->id;
            ha->votes.joined_ms = ha->now_ms;
            ha->upkeep.membership_ms = ha->now_ms;
            ha_note(ha, HA_NOTE_MEMBER_CHANGE, 0, ha->update->add_learner, "joins as a learner");
            return;
        }
    }
    if (!is_free) {
        give_primary_its_vote(ha);
    }
}

/* The member whose bootstrap.dcs the cluster begins with; 0: there is none. `all_heard` says
 * whether that is sure: each member has spoken, and one of them runs PostgreSQL. */
static uint64_t find_first_config(const struct ha *ha, bool *all_heard)
{
    bool server = false;
    bool silent = false;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->has_first_config && ha->raft.members[i].voter) {
            return ha->raft.members[i].id;
        }
        silent |= status == NULL;
        server |= status != NULL && !status->member.witness;
    }
    *all_heard = server && (!silent || time_since(ha->now_ms, ha->led_since_ms) >= FIRST_CONFIG_MS);
    return 0;
}

/* How much a member knows about what the first configuration needs besides bootstrap.dcs. */
enum knowledge {
    KNOWS_NOTHING,    /* A witness, or a member that is silent. */
    KNOWS_PARAMETERS, /* Its own ones may name the synchronous standbys. */
    KNOWS_DATA,       /* It has data, and knows whether they came from another cluster. */
};

static enum knowledge knowledge_of(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (status == NULL || status->member.witness) {
        return KNOWS_NOTHING;
    }
    return status->data == PG_DATA_VALID ? KNOWS_DATA : KNOWS_PARAMETERS;
}

static bool has_member_with_data(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (knowledge_of(ha, ha->raft.members[i].id) == KNOWS_DATA) {
            return true;
        }
    }
    return false;
}

/* A voter that knows more than this node, and would not hand the leadership back; 0: none. */
static uint64_t find_better_informed(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (member->voter && knowledge_of(ha, member->id) > knowledge_of(ha, ha->self) &&
            (ha->settings.initial_config == NULL ||
             ha_fresh_status(ha, member->id)->has_first_config)) {
            return member->id;
        }
    }
    return 0;
}

static void leave_first_config_to(struct ha *ha, uint64_t node)
{
    if (node != 0 && time_since(ha->now_ms, ha->upkeep.transfer_ms) >= TRANSFER_EVERY_MS) {
        ha->upkeep.transfer_ms = ha->now_ms;
        ha->update->transfer_to = node;
    }
}

/* For a bootstrap.dcs that lacks values of a new cluster. A cluster that forms over existing data
 * takes it as it is, and any other one is new. NULL: it is too early to tell. */
static const char *complete_first_config(struct ha *ha, const char *written)
{
    const uint64_t better = find_better_informed(ha);

    if (better != 0 && time_since(ha->now_ms, ha->led_since_ms) < FIRST_CONFIG_MS) {
        leave_first_config_to(ha, better);
        return NULL;
    }
    if (has_member_with_data(ha)) {
        return written;
    }
    return first_epoch_all_have_spoken(ha) ? ha->settings.new_config : NULL;
}

/* A leader without bootstrap.dcs, such as a witness, lets a member lead that has it. */
static const char *take_written_config(struct ha *ha)
{
    const char *config = ha->settings.initial_config;
    bool all_heard = false;

    if (config == NULL) {
        leave_first_config_to(ha, find_first_config(ha, &all_heard));
        config = all_heard ? "{}" : NULL;
    }
    return config != NULL && ha->settings.new_config != NULL ? complete_first_config(ha, config)
                                                             : config;
}

static void keep_first_config(struct ha *ha)
{
    const char *config = NULL;
    uint64_t holder;

    if (ha->cluster.config_version != 0 || kept_config_is_awaited(ha)) {
        return;
    }
    holder = kept_config_find_holder(ha);
    if (holder == 0) {
        config = take_written_config(ha);
    } else if (holder == ha->self) {
        config = ha->settings.kept_config;
    } else {
        leave_first_config_to(ha, holder);
    }
    if (config != NULL) {
        (void)leader_propose(
            ha, &(struct command){
                    .kind = COMMAND_CONFIG_SET,
                    .config = config,
                    .config_size = (uint32_t)strlen(config),
                });
    }
}

/*
 * The primary sends rounds of the shorter of the two values for good: it has applied the entry
 * that put them side by side. A lease of an older epoch is over by then, its successor serves.
 */
static bool primary_knows_ttl(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, ha->cluster.last.node);

    return ha->cluster.phase == CLUSTER_SERVING && primary != NULL &&
           primary->applied_index >= ha->cluster.ttl_index;
}

/* When all older leases are over, only those under the newest grant are left. They are short if it
 * came after the change. So a change of primary ends the wait. */
static bool longer_is_over(const struct ha *ha)
{
    return ha->cluster.phase == CLUSTER_SERVING && cluster_older_is_over(&ha->cluster) &&
           ha->cluster.last.grant_index > ha->cluster.ttl_index;
}

/* Rule 3: by two entries, the new value beside the old and, when the longer has passed, alone. */
static void keep_ttl(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    const uint64_t wanted_ms = cluster_next_ttl(cluster, cluster->ttl_ms, ha->dynamic.ttl_ms);
    const uint64_t wait_ms = time_lengthen(cluster_ttl_max(cluster));

    ASSERT(wait_ms >= cluster->ttl_ms && wait_ms >= cluster->ttl_other_ms);
    if (cluster->config_version == 0 || wanted_ms == 0) {
        return;
    }
    if (cluster->ttl_other_ms == 0) {
        if (wanted_ms != cluster->ttl_ms) {
            (void)leader_propose(
                ha, &(struct command){.kind = COMMAND_TTL_BESIDE, .ttl_ms = wanted_ms});
        }
        return;
    }
    if (ha->upkeep.ttl_index != cluster->ttl_index || ha->upkeep.ttl_epoch != cluster->epoch ||
        !primary_knows_ttl(ha)) {
        ha->upkeep.ttl_index = cluster->ttl_index;
        ha->upkeep.ttl_epoch = cluster->epoch;
        ha->upkeep.ttl_seen_ms = ha->now_ms;
    }
    /* Before the first epoch there is no lease to outlive anything. */
    if (cluster->epoch == 0 || longer_is_over(ha) ||
        time_since(ha->now_ms, ha->upkeep.ttl_seen_ms) >= wait_ms) {
        (void)leader_propose(
            ha, &(struct command){.kind = COMMAND_TTL_ALONE, .ttl_ms = cluster->ttl_other_ms});
    }
}

/* Rule 23: after a proven grant the time says that all older leases are over. A majority had
 * pledged before that grant, and since then nobody has renewed an older lease. */
static void keep_over(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;

    if (cluster_grantee(cluster) != 0 && cluster->last.proven && !cluster_older_is_over(cluster) &&
        time_since(ha->now_ms, ha->log.granted_ms) >= time_lengthen(cluster_ttl_max(cluster))) {
        (void)leader_propose(ha, &(struct command){.kind = COMMAND_OVER, .epoch = cluster->epoch});
    }
}

/* Every member that could be the next primary has all but what may be lost. */
static bool all_are_close(const struct ha *ha, const struct cluster_grant *served, uint64_t lsn)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);

        if (node == served->node || ha_is_witness(ha, node)) {
            continue;
        }
        if (status == NULL || status->marker_epoch != served->epoch ||
            (status->position.lsn < lsn &&
             lsn - status->position.lsn > ha->dynamic.maximum_lag_bytes)) {
            return false;
        }
    }
    return true;
}

/*
 * How far the last primary had come is what a candidate is measured against. The daemons know it
 * from the primary's status, and forget it when they are restarted. So the state keeps it while a
 * member lags, as exactly as maximum_lag_on_failover asks for. It is a position on the primary's
 * disk: after a power cut of all nodes at least the primary still has it. An entry that cannot be
 * decided is not followed by others, which would fill the log.
 */
static void keep_position(struct ha *ha)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const uint64_t flushed_lsn =
        served != NULL ? ha_flushed_lsn(ha, served->node, served->epoch) : 0;

    if (flushed_lsn <= ha->cluster.flushed_lsn ||
        flushed_lsn - ha->cluster.flushed_lsn <= ha->dynamic.maximum_lag_bytes ||
        (ha->upkeep.position_ms != 0 &&
         time_since(ha->now_ms, ha->upkeep.position_ms) < POSITION_EVERY_MS) ||
        is_in_log(ha, COMMAND_POSITION) || all_are_close(ha, served, flushed_lsn)) {
        return;
    }
    if (leader_propose(
            ha, &(struct command){
                    .kind = COMMAND_POSITION,
                    .parent = served->epoch,
                    .position = {.lsn = flushed_lsn},
                })) {
        ha->upkeep.position_ms = ha->now_ms;
    }
}

/* A primary that leaves would soon hand the leadership back. But it needs its majority until its
 * PostgreSQL has stopped, and only as the leader it can keep one if others leave too. */
static bool is_about_to_go(const struct ha *ha, const struct ha_status *primary)
{
    return primary->leaving && (primary->stopped.epoch == ha->cluster.epoch ||
                                !(ha->leaving || votes_release_is_awaited(ha)));
}

/* The leader holds the lease: fewer nodes that matter at a time. */
static void keep_leadership(struct ha *ha)
{
    const uint64_t primary = cluster_grantee(&ha->cluster);
    const struct ha_status *status = ha_fresh_status(ha, primary);

    /* A node that leaves hands the leadership over before the new primary has served. A new leader
     * may lead because the primary is lost, and while it waits for that one nothing is decided. */
    if ((ha->cluster.phase != CLUSTER_SERVING && !ha->leaving) || primary == ha->self ||
        status == NULL || !ha_is_voter(ha, primary) || !status->position_checked ||
        is_about_to_go(ha, status) || ha->rounds.seen_ms <= ha->led_since_ms ||
        rounds_silent_ms(ha) >= ha_ttl(ha) / 4 || stall_holds_grantee(ha) ||
        time_since(ha->now_ms, ha->upkeep.transfer_ms) <
            (ha->leaving || votes_release_is_awaited(ha) ? TRANSFER_LEAVING_MS
                                                         : TRANSFER_EVERY_MS)) {
        return;
    }
    ASSERT(primary != 0 && ha->update->transfer_to == 0);
    ha->upkeep.transfer_ms = ha->now_ms;
    ha->update->transfer_to = primary;
    ha_note(ha, HA_NOTE_TRANSFER, ha->cluster.epoch, primary, "\"%s\"", ha_name(ha, primary));
}

void upkeep_tick(struct ha *ha)
{
    ASSERT(ha->raft.leader);
    if (!ha_settled(ha)) {
        return;
    }
    keep_first_config(ha);
    keep_ttl(ha);
    keep_over(ha);
    pause_keep(ha);
    keep_members(ha);
    forget_members(ha);
    keep_membership(ha);
    keep_position(ha);
    sync_tick(ha);
    request_tick(ha);
    keep_leadership(ha);
}
