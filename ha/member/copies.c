/*
 * When a replica is restarted for its copies of logical slots.
 *
 * PostgreSQL reads its slots only when it starts (pgctl/local/slots/logical_uv.c). Such a restart
 * must cost less than it gains. So a replica waits, without a time limit, until another candidate
 * has caught up and commits can do without it. The primary helps: it moves the synchronous role
 * away from a replica that wants to restart (ha/sync.c).
 *
 * No replica restarts unless a failover gains from it, nor in a pause or during a change of
 * primary. The exception is a switchover that waits for these very copies. It restarts even the
 * only synchronous replica. If a restart has brought no usable copy, the next one comes later each
 * time.
 */
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

/* Replicas restart one at a time, but one that does not come back holds up no other one. */
#define AWAY_MS 60000

/* The primary has moved the synchronous role by then, if it can. */
#define ROLE_MOVE_MS 5000

/* Two statuses are not of the same moment, so a smaller lag cannot be measured. */
#define LAG_MIN_BYTES (UINT64_C(1) << 20)

/* A restart that takes longer is no routine any more. */
#define ROUTINE_MS 30000

#define PAUSE_FIRST_MS 10000
#define PAUSE_MOST_MS  600000

static bool is_other_replica(const struct ha *ha, const struct cluster_member *member)
{
    return member->id != 0 && member->id != ha->self && !member->witness &&
           member->id != cluster_grantee(&ha->cluster);
}

static bool follows(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && status->run == PG_RUN_UP && status->streaming && !status->leaving &&
           !status->replay_paused && !status->replay_hangs &&
           status->follows_epoch == ha->cluster.epoch && status->upstream != ha->self;
}

static bool has_caught_up(const struct ha *ha, uint64_t node)
{
    const uint64_t lsn = ha_told_lsn(ha, cluster_grantee(&ha->cluster), ha->cluster.epoch);

    return follows(ha, node) && lsn - u64_min(lsn, ha_known_status(ha, node)->position.lsn) <=
                                    u64_max(ha->dynamic.maximum_lag_bytes, LAG_MIN_BYTES);
}

typedef bool replica_test(const struct ha *ha, uint64_t node);

/* True if the synchronous rule is satisfied, and does not list this replica. */
static bool do_commits_go_on(const struct ha *ha, replica_test *is_fit)
{
    const struct cluster_sync *rule = cluster_newest_sync(&ha->cluster);
    uint32_t count = 0;

    if (!sync_is_wanted(ha)) {
        return true;
    }
    if (ha->cluster.sync_count != 1 || rule->wanted == 0) {
        return false;
    }
    for (uint32_t i = 0; i < rule->count; i++) {
        const uint64_t node = rule->standbys[i].node;

        if (node == ha->self) {
            return false;
        }
        count += node != rule->owner && is_fit(ha, node);
    }
    return count >= rule->wanted;
}

/* A member that is down counts, unless it has said that it never takes over from the primary. */
static bool is_other_candidate(const struct ha *ha, const struct cluster_member *member)
{
    const struct ha_status *status = ha_known_status(ha, member->id);

    return is_other_replica(ha, member) &&
           (status == NULL || !(status->nofailover || status->nostream ||
                                text_equal(status->replicatefrom, ha->settings.member.name)));
}

/* Without any other candidate, waiting gains nothing. */
static bool stays_failover_possible(const struct ha *ha, replica_test *is_fit)
{
    bool has_other = false;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && is_other_candidate(ha, member)) {
            if (is_fit(ha, member->id)) {
                return true;
            }
            has_other = true;
        }
    }
    return !has_other;
}

static bool can_be_spared(const struct ha *ha, replica_test *is_fit)
{
    return do_commits_go_on(ha, is_fit) && stays_failover_possible(ha, is_fit);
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

/* Every commit waits for this node. */
static bool is_needed(const struct ha *ha, uint64_t node)
{
    const struct cluster_sync *rule = cluster_newest_sync(&ha->cluster);

    return sync_waits_for(ha, node) && rule->count == rule->wanted;
}

/* The order follows from the replicated state, so two replicas do not both go first. */
static bool is_before(const struct ha *ha, const struct ha_status *other)
{
    const bool is_self_needed = is_needed(ha, ha->self);

    return is_needed(ha, other->member.id) != is_self_needed ? is_self_needed
                                                             : copies_goes_first(ha, other);
}

static bool is_another_first(const struct ha *ha)
{
    const bool is_patient =
        time_since(ha->now_ms, ha->slot_restart.wish_ms) < AWAY_MS && !is_awaited(ha);

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status =
            is_other_replica(ha, member) ? ha_fresh_status(ha, member->id) : NULL;

        if (status != NULL &&
            ((status->slots_wait && !request_holds_back(ha, status) && is_before(ha, status)) ||
             (is_missed(ha, status) && is_patient))) {
            return true;
        }
    }
    return false;
}

/* A switchover waits only a moment for another replica to take the place of this one. */
static bool may_go(const struct ha *ha)
{
    bool some_follows = false;

    if (can_be_spared(ha, has_caught_up)) {
        return true;
    }
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        some_follows = some_follows || (is_other_replica(ha, member) && follows(ha, member->id));
    }
    return is_awaited(ha) &&
           (!some_follows || time_has_lasted(ha->slot_restart.wish_ms, ROLE_MOVE_MS, ha->now_ms));
}

static bool is_due(const struct ha *ha)
{
    return ha->facts.slots_wait && !ha->dynamic.pause && !pause_stands(ha) &&
           !ha->slots.needs_no_copies &&
           turn_backoff_ms(&ha->slot_restart, PAUSE_FIRST_MS, PAUSE_MOST_MS, ha->now_ms) == 0;
}

/* The server still streams when its stop begins, so the wish stands until it is gone. */
bool copies_is_announced(const struct ha *ha)
{
    return is_due(ha) || (ha->facts.slots_wait && ha->slot_restart.count > 0 &&
                          time_since(ha->now_ms, ha->slot_restart.last_ms) < ROUTINE_MS);
}

void copies_tick(struct ha *ha)
{
    const bool streams = pg_is_streaming(&ha->facts);
    const bool wants = streams && is_due(ha);
    const bool is_spare = wants && can_be_spared(ha, follows);

    time_watch(
        &ha->slot_restart.wish_ms, wants && (ha_is_moving(ha) ? is_awaited(ha) : is_spare),
        ha->now_ms);
    time_watch(&ha->slot_restart_held_ms, wants && !is_spare, ha->now_ms);
    if (streams && ha->facts.slots_ready) {
        ha->slot_restart.count = 0;
    }
}

bool copies_begin_restart(struct ha *ha)
{
    struct turn *turn = &ha->slot_restart;

    if (!turn_is_announced(turn, ha->now_ms) || (ha_is_moving(ha) && !is_awaited(ha)) ||
        !may_go(ha) || is_another_first(ha)) {
        return false;
    }
    turn_begin(turn, ha->now_ms);
    turn->wish_ms = 0;
    return true;
}

bool copies_is_held(const struct ha *ha)
{
    return time_has_lasted(ha->slot_restart_held_ms, ROUTINE_MS, ha->now_ms);
}

bool copies_is_restarting(const struct ha *ha)
{
    return ha->slot_restart.count > 0 && !pg_is_streaming(&ha->facts) &&
           ha->why_failed[0] == '\0' &&
           time_since(ha->now_ms, ha->slot_restart.last_ms) < ROUTINE_MS;
}
