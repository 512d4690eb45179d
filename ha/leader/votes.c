/*
 * Rule 40: either all members vote, or only the primary does. The serving primary releases the
 * nodes that are stopped in order, and moves the votes from one state to the other, one at a time.
 */
#include "base/assert.h"
#include "base/time.h"
#include "ha/leader/leader.h"
#include "ha/leave.h"

#define AGAIN_MS 100  /* A release may be lost, and Raft may refuse a change. */
#define JOIN_MS  3000 /* A node that has joined has said by then whether it wants a vote. */

/* --- Releases. --- */

static bool asks(const struct ha *ha, uint64_t node)
{
    return node != ha->self && ha_is_connected(ha, node) &&
           ha_known_status(ha, node)->awaits_release;
}

bool votes_release_is_awaited(const struct ha *ha)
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
        const struct ha_released *released = &ha->votes.released[i];

        if (released->node == node && released->start_id == status->start_id) {
            return true;
        }
    }
    return false;
}

static void tell(struct ha *ha, struct ha_released *released)
{
    released->told_ms = ha->now_ms;
    ha_message_new(ha, HA_MESSAGE_RELEASE, released->node)->round.start_id = released->start_id;
}

static void tell_again(struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct ha_released *released = &ha->votes.released[i];

        if (released->node != 0 && asks(ha, released->node) && is_released(ha, released->node) &&
            time_since(ha->now_ms, released->told_ms) >= AGAIN_MS) {
            tell(ha, released);
        }
    }
}

/* The place that the node had before, or else the oldest one. */
static struct ha_released *find_place(struct ha *ha, uint64_t node)
{
    struct ha_released *oldest = &ha->votes.released[0];

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct ha_released *released = &ha->votes.released[i];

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
    ha_note(ha, HA_NOTE_MEMBER_CHANGE, 0, node, "\"%s\" leaves", ha_name(ha, node));
}

/* --- Who is there. --- */

/* The members that vote in a whole cluster, as the leader sees them now. */
struct roll {
    uint32_t members;
    uint32_t voters;
    uint32_t staying; /* Of the members. */
    uint32_t joined;  /* They stay, and answer with the store that the membership names. */
    uint32_t staying_voters;
    uint32_t renewing_voters; /* They stay, and have the epoch on disk, which a lease needs. */
    uint32_t reliable_voters; /* They stay, or wait for their release. */
    bool has_lost_vote;       /* A member has had a vote, and has none now. */
    bool is_urged;            /* A node waits for its release, and lingers no more. */
    uint64_t asking;          /* For each of these, one node; 0: there is none. */
    uint64_t arrived;         /* It stays and has caught up, but has no vote. */
    uint64_t absent;          /* It is away without its vote. */
    uint64_t first_to_lose;   /* The voter whose vote is taken next. */
};

/* One that the member table does not have would be a voter that nobody sees. */
static bool wants_vote(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && !status->novote && ha_stays(ha, node) &&
           cluster_find(&ha->cluster, node) != NULL;
}

bool votes_keeps_mark(const struct ha *ha, const struct ha_raft_member *member)
{
    const struct ha_status *status = ha_fresh_status(ha, member->id);

    return ha_knows_all_voters(ha) && ha_votes_when_whole(ha, member) &&
           (member->voter || status == NULL || !status->novote);
}

/* While a voter is unknown, nobody waits for a primary that leaves too, so it takes the votes. */
static bool stays(const struct ha *ha, uint64_t node)
{
    return ha_stays(ha, node) || (node == ha->self && !ha_knows_all_voters(ha));
}

/* A membership counts at once. So a voter that may be gone loses its vote first, while the others
 * can still decide that. */
static void count_voter(const struct ha *ha, uint64_t node, struct roll *roll)
{
    const bool is_reliable =
        node == ha->self || stays(ha, node) || (asks(ha, node) && !is_released(ha, node));

    roll->voters++;
    roll->staying_voters += stays(ha, node);
    roll->renewing_voters +=
        stays(ha, node) && ha_known_status(ha, node)->log_epoch >= ha->cluster.epoch;
    roll->reliable_voters += is_reliable;
    if (node != ha->self && (!is_reliable || roll->first_to_lose == 0)) {
        roll->first_to_lose = node;
    }
}

static void count_learner(
    const struct ha *ha, const struct ha_raft_member *member, struct roll *roll)
{
    if (member->caught_up && wants_vote(ha, member->id)) {
        roll->arrived = member->id;
    }
    if (ha_votes_when_whole(ha, member) && !ha->raft.is_full) {
        roll->has_lost_vote = true;
        roll->absent = stays(ha, member->id) ? roll->absent : member->id;
    }
}

/* A store of an older version has no marks. There a node is a member when it is heard. */
static struct roll call_roll(const struct ha *ha)
{
    struct roll roll = {.members = 0};

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (asks(ha, member->id) && !is_released(ha, member->id)) {
            roll.asking = member->id;
            roll.is_urged = roll.is_urged || !ha_known_status(ha, member->id)->lingers;
        }
        if (member->voter) {
            count_voter(ha, member->id, &roll);
        } else {
            count_learner(ha, member, &roll);
        }
        if (ha_votes_when_whole(ha, member) || wants_vote(ha, member->id)) {
            roll.members++;
            roll.staying += stays(ha, member->id);
            roll.joined += stays(ha, member->id) && (member->answers || member->id == ha->self);
        }
    }
    return roll;
}

/* --- Votes. --- */

/* False if Raft was asked for the same a moment ago. */
static bool begin_move(struct ha *ha, uint64_t node)
{
    if (ha->votes.moved == node && time_since(ha->now_ms, ha->votes.moved_ms) < AGAIN_MS) {
        return false;
    }
    ha->votes.moved = node;
    ha->votes.moved_ms = ha->now_ms;
    return true;
}

static void take_vote(struct ha *ha, uint64_t node)
{
    ASSERT(node != 0 && node != ha->self);
    if (begin_move(ha, node)) {
        ha->update->demote_voter = node;
        ha_note(
            ha, HA_NOTE_MEMBER_CHANGE, 0, node,
            "\"%s\" has no vote until a majority of the members is back", ha_name(ha, node));
    }
}

static void give_vote(struct ha *ha, uint64_t node, bool is_absent)
{
    if (begin_move(ha, node)) {
        ha->update->promote_voter = node;
        ha->update->promotes_absent = is_absent;
        ha_note(
            ha, HA_NOTE_MEMBER_CHANGE, 0, node,
            is_absent ? "\"%s\" is down, but gets its vote back because a majority is running"
                      : "\"%s\" has caught up and gets a vote",
            ha_name(ha, node));
    }
}

/* The node that gets the next vote; 0: none does. It will ask a majority of the members before it
 * answers a round (rule 42), so these have to join first. */
static uint64_t find_next_voter(const struct ha *ha, const struct roll *roll)
{
    const bool has_just_joined =
        ha->votes.joined_ms != 0 && time_since(ha->now_ms, ha->votes.joined_ms) < JOIN_MS;

    if (roll->joined * 2 <= roll->members) {
        return 0;
    }
    if (roll->arrived != 0) {
        return roll->arrived;
    }
    return roll->staying_voters * 2 > roll->voters + 1 && !has_just_joined ? roll->absent : 0;
}

/* A shutdown takes no votes (rule 41). But once the first one is taken, the rest follows. */
static bool must_take_votes(const struct ha *ha, const struct roll *roll)
{
    return roll->voters > 1 && roll->staying * 2 <= roll->members &&
           roll->reliable_voters * 2 > roll->voters &&
           (roll->has_lost_vote || (roll->is_urged && stays(ha, ha->self)));
}

void votes_tick(struct ha *ha, bool may_change)
{
    const struct roll roll = call_roll(ha);
    const bool serves = ha_is_mine(ha) && ha->cluster.phase == CLUSTER_SERVING;
    /* In a pause the primary needs no majority. */
    const bool may_take = serves && ha_knows_all_voters(ha) && !pause_is_set(ha);
    const bool takes = may_take && must_take_votes(ha, &roll);
    const uint64_t next_voter = find_next_voter(ha, &roll);

    ASSERT(ha->raft.leader && ha->raft.membership_settled);
    tell_again(ha);
    if (serves && roll.asking != 0 && !takes &&
        (roll.renewing_voters * 2 > roll.voters || !may_take)) {
        release(ha, roll.asking);
    } else if (!may_change && serves && (takes || next_voter != 0)) {
        lease_holder_hurry(&ha->holder); /* Rule 25 waits for the answer of a new voter. */
    } else if (may_change && takes) {
        take_vote(ha, roll.first_to_lose);
    } else if (may_change && next_voter != 0) {
        give_vote(ha, next_voter, next_voter != roll.arrived);
    }
}
