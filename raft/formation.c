/*
 * A new cluster, and stores that lead nowhere.
 *
 * A new cluster is formed by the smallest id among the listed nodes that see each other, if these
 * are a majority of the list and all empty, and if each of them, too, sees no smaller one. The
 * others join by answering the vote that follows. Nobody forms one while two of the nodes have the
 * same claim: one of them has the settings of the other.
 *
 * A node that waits for all of its list counts for nobody before it sees them. Two things end that
 * wait early: a person's word, and a running primary that is to be adopted. That node then forms
 * the cluster with all empty nodes that it sees. They join by the same vote, so none is in two
 * clusters.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "raft/raft_impl.h"

static bool is_seen_empty(const struct raft *raft, const struct peer *peer)
{
    return peer->empty && raft_peer_is_fresh(raft, peer);
}

const char *raft_answering_store(const struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        if (!raft->peers[i].empty && raft_peer_is_fresh(raft, &raft->peers[i])) {
            return raft->peers[i].address;
        }
    }
    return "";
}

const char *raft_missing_partner(const struct raft *raft)
{
    if (raft->config.count == 0 &&
        (!raft_is_empty(raft) || raft_answering_store(raft)[0] != '\0')) {
        return ""; /* It is joining a cluster. */
    }
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct peer *peer = &raft->peers[i];
        const bool is_there = raft->config.count == 0
                                  ? raft_peer_is_fresh(raft, peer)
                                  : raft_config_find(&raft->config, peer->id) != NULL;

        if (peer->seed && !is_there) {
            return peer->address;
        }
    }
    return "";
}

static bool waits_for_all(const struct raft *raft)
{
    return raft->now_ms < raft->settings.seeds_awaited_until_ms;
}

bool raft_may_form(const struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peer_count && waits_for_all(raft); i++) {
        const struct peer *peer = &raft->peers[i];

        if (peer->seed && !is_seen_empty(raft, peer)) {
            return false;
        }
    }
    return !raft->settings.joins_only;
}

static bool lists(const struct peer *peer, uint64_t id)
{
    for (uint32_t i = 0; i < peer->formed_count; i++) {
        if (peer->formed_ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* It sees us and is empty like us, and neither its id nor one that it sees is smaller than ours. */
static bool would_follow(const struct raft *raft, const struct peer *peer)
{
    if (!peer->seed || !peer->empty || !raft_peer_is_fresh(raft, peer) ||
        !lists(peer, raft->self) || peer->id < raft->self) {
        return false;
    }
    for (uint32_t i = 0; i < peer->formed_count; i++) {
        if (peer->formed_ids[i] < raft->self) {
            return false;
        }
    }
    return true;
}

/* A reachable node that holds something, or an empty listed one that should form instead of us. Or
 * one that we wait for, and that waits itself: its list may be longer than ours. */
static bool is_obstacle(const struct raft *raft, const struct peer *peer)
{
    if (!raft_peer_is_fresh(raft, peer)) {
        return false;
    }
    return !peer->empty ||
           (peer->seed && (lists(peer, raft->self) ? peer->id < raft->self : waits_for_all(raft)));
}

static bool share_claim(
    const uint64_t a[RAFT_CLAIMS], const uint64_t b[RAFT_CLAIMS], uint32_t *which)
{
    for (uint32_t i = 0; i < RAFT_CLAIMS; i++) {
        if (a[i] != 0 && a[i] == b[i]) {
            *which = i;
            return true;
        }
    }
    return false;
}

bool raft_find_rivals(const struct raft *raft, struct raft_rivals *rivals)
{
    for (uint32_t i = 0; i < raft->peer_count && raft_is_empty(raft); i++) {
        const struct peer *peer = &raft->peers[i];

        if (!peer->empty || !raft_peer_is_fresh(raft, peer)) {
            continue;
        }
        rivals->addresses[0] = peer->address;
        rivals->addresses[1] = raft->settings.self_address;
        if (share_claim(peer->claims, raft->settings.claims, &rivals->claim)) {
            return true;
        }
        for (uint32_t j = 0; j < i; j++) {
            const struct peer *other = &raft->peers[j];

            rivals->addresses[1] = other->address;
            if (other->empty && raft_peer_is_fresh(raft, other) &&
                share_claim(peer->claims, other->claims, &rivals->claim)) {
                return true;
            }
        }
    }
    return false;
}

static void add_member(
    struct raft_config *config, uint64_t id, uint64_t incarnation, const char *address)
{
    struct raft_member *member = &config->members[config->count];

    ASSERT(config->count < RAFT_MEMBERS_MAX);
    member->id = id;
    member->incarnation = incarnation;
    member->kind = config->count < RAFT_VOTERS_MAX ? RAFT_MEMBER_VOTER : RAFT_MEMBER_LEARNER;
    memcpy(member->address, address, sizeof member->address);
    config->count++;
}

static void form(struct raft *raft, bool (*takes_part)(const struct raft *, const struct peer *))
{
    struct raft_config config = {.term = 1, .index = 1};
    uint8_t bytes[RAFT_CONFIG_BYTES_MAX];
    struct raft_entry entry = {.term = 1, .index = 1, .kind = RAFT_ENTRY_CONFIG, .data = bytes};

    ASSERT(raft_is_empty(raft));
    ASSERT(raft->settings.new_cluster_id % 2 == 1);
    add_member(&config, raft->self, raft->hard.incarnation, raft->settings.self_address);
    for (uint32_t i = 0; i < raft->peer_count && config.count < RAFT_MEMBERS_MAX; i++) {
        const struct peer *peer = &raft->peers[i];

        if (takes_part(raft, peer)) {
            add_member(&config, peer->id, peer->incarnation, peer->address);
        }
    }
    raft->hard.cluster_id = raft->settings.new_cluster_id;
    raft_set_hard(raft, 1, raft->self);
    entry.size_bytes = raft_config_encode(&config, bytes);
    raft_log_append(raft, &entry);
    raft_note_add(raft, RAFT_NOTE_FORMED, raft->hard.cluster_id, config.count);
    raft_election_campaign(raft);
}

static void try_to_form(struct raft *raft)
{
    const uint32_t listed = raft->settings.seed_count + 1;
    struct raft_rivals rivals;
    uint32_t willing = 1;
    bool obstacle = raft_find_rivals(raft, &rivals);

    for (uint32_t i = 0; i < raft->peer_count; i++) {
        willing += would_follow(raft, &raft->peers[i]);
        obstacle = obstacle || is_obstacle(raft, &raft->peers[i]);
    }
    if (obstacle || willing < quorum_size(listed)) {
        raft->form_ms = 0;
        return;
    }
    if (raft->form_ms == 0) {
        raft->form_ms = time_add(raft->now_ms, RAFT_FORM_WAIT_MS);
    }
    if (willing == listed || raft->now_ms >= raft->form_ms) {
        form(raft, would_follow);
    }
}

static bool is_in_the_way(const struct raft *raft)
{
    struct raft_rivals rivals;

    return raft_answering_store(raft)[0] != '\0' || raft_find_rivals(raft, &rivals);
}

/* It waits longer than try_to_form() does, so that it never competes with such a formation. */
static void try_to_adopt(struct raft *raft)
{
    uint32_t seen = 1;

    for (uint32_t i = 0; i < raft->peer_count; i++) {
        seen += raft->peers[i].seed && is_seen_empty(raft, &raft->peers[i]);
    }
    if (is_in_the_way(raft) || seen < quorum_size(raft->settings.seed_count + 1)) {
        raft->adopt_ms = 0;
    } else if (raft->adopt_ms == 0) {
        raft->adopt_ms = time_add(raft->now_ms, 2 * (uint64_t)RAFT_FORM_WAIT_MS);
    } else if (raft->now_ms >= raft->adopt_ms) {
        form(raft, is_seen_empty);
    }
}

enum raft_proposal_result raft_formation_force(struct raft *raft)
{
    if (!raft_is_empty(raft)) {
        return RAFT_PROPOSAL_INVALID;
    }
    if (raft->now_ms < time_add(raft->start_ms, RAFT_FRESH_MS) || is_in_the_way(raft)) {
        return RAFT_PROPOSAL_BUSY;
    }
    form(raft, is_seen_empty);
    return RAFT_PROPOSAL_TAKEN;
}

/* --- Stores that lead nowhere --- */

/* We joined or formed a cluster, and hold nothing yet that a leader of it has written. */
static bool is_undecided(const struct raft *raft)
{
    return raft->hard.cluster_id != 0 && raft_last_index(raft) <= 1 && raft->commit_index == 0 &&
           raft->role != RAFT_LEADER;
}

void raft_formation_check(
    struct raft *raft, const struct peer *peer, const struct raft_message *message)
{
    raft_recover_check(raft, message);
    if (message->cluster_id == 0 || raft->hard.cluster_id == 0 ||
        message->cluster_id == raft->hard.cluster_id) {
        return;
    }
    raft_note_add(raft, RAFT_NOTE_WRONG_CLUSTER, message->from, message->cluster_id);
    if (is_undecided(raft) && raft_peer_is_listed(raft, peer) && message->commit_index > 0 &&
        !raft_recover_is_over(raft, message->cluster_id)) {
        raft_lose_memory(
            raft, RAFT_NOTE_FORMATION_DROPPED, raft->hard.cluster_id, message->cluster_id);
    }
}

/* It has another store than it had, or is in another cluster. */
static bool is_gone(const struct raft *raft, const struct peer *peer, uint64_t incarnation)
{
    return raft_peer_is_fresh(raft, peer) &&
           (peer->incarnation != incarnation ||
            (peer->cluster_id != 0 && peer->cluster_id != raft->hard.cluster_id));
}

/* Ours can still win if enough of the nodes that we counted on are not gone. */
static bool own_formation_is_dead(struct raft *raft)
{
    const uint32_t voters = raft_config_voter_count(&raft->config);
    uint32_t left = 0;

    for (uint32_t i = 0; i < raft->config.count; i++) {
        const struct raft_member *member = &raft->config.members[i];

        left += member->kind == RAFT_MEMBER_VOTER &&
                (member->id == raft->self ||
                 !is_gone(raft, raft_member_peer(raft, member), member->incarnation));
    }
    return left < raft_election_votes_needed(raft, voters);
}

/* We joined one, and no listed node is a part of it, not even the one that asked us to join. */
static bool joined_formation_is_dead(const struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct peer *peer = &raft->peers[i];

        if (peer->seed &&
            (!raft_peer_is_fresh(raft, peer) || peer->cluster_id == raft->hard.cluster_id)) {
            return false;
        }
    }
    return true;
}

bool raft_is_left_out(const struct raft *raft)
{
    return raft_is_retired(raft) ||
           (raft_last_index(raft) > 0 && raft->leader == 0 && raft->left_out_ms != 0 &&
            raft->now_ms < time_add(raft->left_out_ms, RAFT_FRESH_MS));
}

/*
 * A leader has called us in as a learner, and was deposed before that was decided. Now nobody
 * sends us anything. No leader takes in a store that has entries, because it looks like that of a
 * removed member. But a removed member had a vote, unless it never caught up. We never had one:
 * nothing that we acknowledged was counted, so we may start again with an empty store.
 */
static bool may_start_over(const struct raft *raft)
{
    return raft_is_left_out(raft) && !raft_is_voter(raft);
}

/*
 * Nodes that come and go while a cluster is being formed may leave behind one that will
 * never find a leader. Only the maker of a formation has its first entry before a leader
 * is found.
 */
static bool formation_is_dead(struct raft *raft)
{
    if (!is_undecided(raft) || raft->settings.seed_count == 0) {
        return false;
    }
    return raft_last_index(raft) == 0
               ? joined_formation_is_dead(raft)
               : raft->config.members[0].id == raft->self && own_formation_is_dead(raft);
}

/* A node whose store leads nowhere starts over, once it has been sure of that for a while. */
static void check_future(struct raft *raft)
{
    const bool left_out = may_start_over(raft);

    if (raft_is_retired(raft)) {
        return; /* Only a person can say whether it may come back. */
    }
    if (!left_out && !formation_is_dead(raft)) {
        raft->dead_ms = 0;
        return;
    }
    if (raft->dead_ms == 0) {
        raft->dead_ms = time_add(raft->now_ms, RAFT_FORM_WAIT_MS);
    }
    if (raft->now_ms < raft->dead_ms) {
        return;
    }
    if (left_out) {
        raft_lose_memory(raft, RAFT_NOTE_LEFT_OUT, raft->config.index, 0);
    } else {
        raft_lose_memory(raft, RAFT_NOTE_FORMATION_DROPPED, raft->hard.cluster_id, 0);
    }
}

/* --- Time --- */

void raft_formation_tick(struct raft *raft)
{
    if (raft_is_empty(raft) && raft_may_form(raft)) {
        try_to_form(raft);
    } else {
        raft->form_ms = 0;
    }
    if (raft_is_empty(raft) && raft->settings.adopts) {
        try_to_adopt(raft); /* An empty node says HELLO so often that this needs no timer. */
    }
    check_future(raft);
}

uint64_t raft_formation_wake_ms(const struct raft *raft)
{
    return raft->form_ms != 0 && raft_is_empty(raft) ? raft->form_ms : TIME_NEVER;
}
