/*
 * The serving primary lets the nodes go that are stopped in order, one at a time, and takes as many
 * votes as it must to keep a majority without them.
 */
#include "base/assert.h"
#include "base/time.h"
#include "ha/leader/leader.h"
#include "ha/leave.h"

#define AGAIN_MS 100 /* A release may be lost, and Raft may refuse a change. */

static bool asks(const struct ha *ha, uint64_t node)
{
    return node != ha->self && ha_is_connected(ha, node) &&
           ha_known_status(ha, node)->awaits_release;
}

bool release_is_awaited(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (asks(ha, ha->raft.members[i].id)) {
            return true;
        }
    }
    return false;
}

static bool is_released(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_known_status(ha, node);

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && status != NULL; i++) {
        const struct ha_released *released = &ha->release.released[i];

        if (released->node == node && released->start_id == status->start_id) {
            return true;
        }
    }
    return false;
}

/* A node that was released may end at any moment. Otherwise two nodes that stop together would each
 * be taken for the first. And a new store does not have the vote of the old one. */
static bool is_absent(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->raft.stranger_count; i++) {
        if (ha->raft.strangers[i].id == node) {
            return true;
        }
    }
    return !ha_is_connected(ha, node) || is_released(ha, node);
}

/* The one that is silent for the longest time goes first: an earlier primary may have let it go. */
static uint64_t find_next(const struct ha *ha)
{
    uint64_t next = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;

        if (asks(ha, node) && !is_released(ha, node) &&
            (next == 0 || ha_silent_ms(ha, node) > ha_silent_ms(ha, next))) {
            next = node;
        }
    }
    return next;
}

static uint32_t count_staying(const struct ha *ha, uint64_t leaving)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        count += member->voter && member->id != leaving && !is_absent(ha, member->id) ? 1 : 0;
    }
    return count;
}

static void tell(struct ha *ha, struct ha_released *released)
{
    released->told_ms = ha->now_ms;
    ha_message_new(ha, HA_MESSAGE_RELEASE, released->node)->round.start_id = released->start_id;
}

static void tell_again(struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct ha_released *released = &ha->release.released[i];

        if (released->node != 0 && asks(ha, released->node) && is_released(ha, released->node) &&
            time_since(ha->now_ms, released->told_ms) >= AGAIN_MS) {
            tell(ha, released);
        }
    }
}

/* The place that the node had before, or else the oldest one. */
static struct ha_released *find_place(struct ha *ha, uint64_t node)
{
    struct ha_released *oldest = &ha->release.released[0];

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct ha_released *released = &ha->release.released[i];

        if (released->node == node) {
            return released;
        }
        oldest = released->told_ms < oldest->told_ms ? released : oldest;
    }
    return oldest;
}

static void release(struct ha *ha, uint64_t node)
{
    struct ha_released *released = find_place(ha, node);

    released->node = node;
    released->start_id = ha_known_status(ha, node)->start_id;
    tell(ha, released);
    ha_note(
        ha, HA_NOTE_MEMBER_CHANGE, 0, node, "\"%s\" leaves; voters that stay: %u of %u",
        ha_name(ha, node), count_staying(ha, node), ha_count_voters(ha));
}

/* A membership counts at once, so the node that leaves is the last to lose its vote: until then it
 * is needed to decide the others. */
static void take_a_vote(struct ha *ha, uint64_t leaving)
{
    uint64_t node = leaving;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].voter && is_absent(ha, ha->raft.members[i].id)) {
            node = ha->raft.members[i].id;
        }
    }
    ASSERT(node != ha->self);
    if (ha->release.demoted == node && time_since(ha->now_ms, ha->release.demoted_ms) < AGAIN_MS) {
        return;
    }
    ha->release.demoted = node;
    ha->release.demoted_ms = ha->now_ms;
    ha->update->demote_voter = node;
    ha_note(
        ha, HA_NOTE_MEMBER_CHANGE, 0, node,
        "\"%s\" has no vote until it is back, because the majority would be gone without \"%s\"",
        ha_name(ha, node), ha_name(ha, leaving));
}

/* An older version would not wait for its release, and in a pause the primary needs no majority. */
static bool may_take_votes(const struct ha *ha)
{
    return leader_all_have_level(ha, CLUSTER_LEVEL_LEAVE) && !pause_is_set(ha);
}

void release_tick(struct ha *ha, bool may_change)
{
    const uint64_t node = find_next(ha);
    const uint32_t voters = ha_count_voters(ha);
    const uint32_t staying = count_staying(ha, node);

    ASSERT(ha->raft.leader && ha->raft.membership_settled);
    tell_again(ha);
    if (node == 0 || !ha_is_mine(ha) || ha->cluster.phase != CLUSTER_SERVING) {
        return;
    }
    if (staying * 2 > voters || !ha_is_voter(ha, node) || !may_take_votes(ha)) {
        release(ha, node);
    } else if (!may_change) {
        lease_holder_hurry(&ha->holder); /* Rule 25 may wait for the answer of a new voter. */
    } else if ((staying + 1) * 2 > voters) {
        take_a_vote(ha, node);
    }
}
