/*
 * HELLO: which nodes are there, and what they say of themselves and of us.
 *
 * A node says HELLO to the listed nodes and to the members that it does not hear. The answer tells
 * the most that the answerer knows us to have acknowledged. After a start a node takes no part in
 * elections before a majority has answered.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "raft/raft_impl.h"

static void put_hello(const struct raft *raft, struct raft_message *message)
{
    message->last_index = raft_last_index(raft);
    message->last_term = raft_term_at(raft, message->last_index);
    message->commit_index = raft->commit_index;
    message->empty = raft_is_empty(raft);
    memcpy(message->address, raft->settings.self_address, sizeof message->address);
    memcpy(message->claims, raft->settings.claims, sizeof message->claims);
    if (!message->empty || !raft_may_form(raft)) {
        return; /* Who sees nobody is counted by nobody. */
    }
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct peer *peer = &raft->peers[i];

        if (peer->empty && raft_peer_is_fresh(raft, peer) &&
            message->formed_count < RAFT_MEMBERS_MAX) {
            message->formed_ids[message->formed_count++] = peer->id;
        }
    }
}

static void greet(struct raft *raft, struct peer *peer)
{
    const struct raft_member *member = raft_config_find(&raft->config, peer->id);

    peer->greeted_ms = u64_max(raft->now_ms, 1);
    put_hello(
        raft,
        raft_message_add(raft, RAFT_HELLO, peer->id, member == NULL ? 0 : member->incarnation));
}

void raft_hello_send(struct raft *raft, uint64_t id)
{
    struct peer *peer = raft_peer_find(raft, id);

    if (peer != NULL) {
        greet(raft, peer);
    }
}

static bool may_greet_again(const struct raft *raft, const struct peer *peer)
{
    return peer->greeted_ms == 0 ||
           raft->now_ms >= time_add(peer->greeted_ms, raft->settings.heartbeat_ms);
}

void raft_hello_introduce(struct raft *raft, uint64_t id)
{
    struct peer *peer = raft_peer_find(raft, id);

    if (peer != NULL && may_greet_again(raft, peer)) {
        greet(raft, peer);
    }
}

/* Waiting for something that only HELLOs bring. */
static bool is_waiting(const struct raft *raft)
{
    return !raft->position_checked || raft_is_empty(raft) ||
           (raft->leader == 0 && !raft_is_voter(raft));
}

static void greet_silent(struct raft *raft)
{
    const uint64_t interval_ms = is_waiting(raft) ? RAFT_HELLO_START_MS : RAFT_HELLO_MS;

    if (raft->now_ms < raft->hello_ms) {
        return;
    }
    raft->hello_ms = time_add(raft->now_ms, interval_ms);
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        struct peer *peer = &raft->peers[i];
        const bool silent =
            peer->heard_ms == 0 || raft->now_ms >= time_add(peer->heard_ms, RAFT_HELLO_MS);

        if (raft_peer_is_listed(raft, peer) && (silent || is_waiting(raft))) {
            greet(raft, peer);
        }
    }
}

/* Takes in what a HELLO or the answer to one says of its sender. */
static struct peer *meet(struct raft *raft, const struct raft_message *message)
{
    struct peer *peer;

    if (memchr(message->address, '\0', sizeof message->address) == NULL ||
        message->from != raft_id(message->address) || message->from_incarnation == 0 ||
        message->formed_count > RAFT_MEMBERS_MAX) {
        return NULL;
    }
    peer = raft_peer_ensure(raft, message->from, message->address);
    if (peer == NULL) {
        return NULL;
    }
    peer->heard_ms = raft->now_ms;
    peer->hello_ms = u64_max(raft->now_ms, 1);
    peer->incarnation = message->from_incarnation;
    peer->cluster_id = message->cluster_id;
    peer->empty = message->empty;
    peer->blank = message->last_index == 0;
    peer->formed_count = message->formed_count;
    memcpy(peer->formed_ids, message->formed_ids, sizeof peer->formed_ids);
    memcpy(peer->claims, message->claims, sizeof peer->claims);
    return peer;
}

/* Only its answer shows which entries both have. An earlier one may have come from a later term. */
static bool could_learn_from(const struct raft *raft, const struct raft_message *hello)
{
    return raft->leader == 0 && hello->cluster_id == raft->hard.cluster_id &&
           raft->commit_index < u64_min(hello->commit_index, raft_last_index(raft));
}

void raft_hello_receive(struct raft *raft, const struct raft_message *message)
{
    const struct raft_member *member = raft_config_find(&raft->config, message->from);
    struct peer *peer = meet(raft, message);
    struct raft_message *answer;

    if (peer == NULL) {
        return;
    }
    raft_formation_check(raft, peer, message);
    if (raft->lost) {
        return;
    }
    answer = raft_answer_add(raft, RAFT_HELLO_ANSWER, message);
    put_hello(raft, answer);
    answer->prev_index = u64_min(message->last_index, answer->last_index);
    answer->prev_term = raft_term_at(raft, answer->prev_index);
    answer->accepted = member != NULL && member->incarnation == message->from_incarnation;
    if (peer->memory.incarnation == message->from_incarnation &&
        message->cluster_id == raft->hard.cluster_id) {
        answer->seen_term = peer->memory.term;
        answer->seen_index = peer->memory.index;
        answer->hint_term = peer->memory.entry_term;
    }
    /* It has just come; no need to wait for the next round of greetings. */
    if (((is_waiting(raft) && peer->answered_incarnation != peer->incarnation) ||
         could_learn_from(raft, message)) &&
        may_greet_again(raft, peer)) {
        greet(raft, peer);
    }
}

static bool is_ahead(const struct raft *raft, const struct raft_message *message)
{
    const uint64_t last_index = raft_last_index(raft);
    const uint64_t last_term = raft_term_at(raft, last_index);

    return message->cluster_id != 0 &&
           (message->last_term > last_term ||
            (message->last_term == last_term && message->last_index > last_index));
}

/* No other node can go on in its place, so it goes on with what it has. That is not true of a
 * single voter with learners: its machine may be an old copy, and they may have got votes since. */
static bool is_only_member(const struct raft *raft)
{
    return raft_is_voter(raft) && raft->config.count == 1;
}

/* Nobody but a single voter makes entries. So one that finds newer ones elsewhere is an old copy,
 * even if the others were restarted and remember nothing of it. */
static bool is_outlived(const struct raft *raft, const struct raft_message *message)
{
    return raft_is_voter(raft) && raft_config_voter_count(&raft->config) == 1 &&
           raft_config_find(&raft->config, message->from) != NULL && message->cluster_id != 0 &&
           (message->last_term > raft->hard.term || message->commit_index > raft_last_index(raft));
}

/*
 * The answerer has decided at least as much as our newest membership, and in its own we are
 * not. So the entry that called us in was lost with its leader, or we were removed since.
 */
static bool leaves_out(const struct raft *raft, const struct raft_message *message)
{
    return !message->accepted && message->cluster_id != 0 &&
           message->cluster_id == raft->hard.cluster_id &&
           message->commit_index >= raft->config.index;
}

/*
 * A store does not keep what is decided, and the next leader may need a while. So a node that was
 * restarted learns it from the others. Two logs that share an entry are the same up to there. What
 * a node of our term or an older one knows as decided is in the log of our term's leader too.
 */
static void learn_decided(struct raft *raft, const struct raft_message *message)
{
    if (raft->role != RAFT_LEADER && message->cluster_id != 0 && message->term <= raft->hard.term &&
        message->prev_index <= raft_last_index(raft) && message->prev_term != 0 &&
        message->prev_term == raft_term_at(raft, message->prev_index)) {
        raft_commit_to(raft, u64_min(message->commit_index, message->prev_index));
    }
}

void raft_hello_receive_answer(struct raft *raft, const struct raft_message *message)
{
    const struct raft_memory memory = {
        .incarnation = message->to_incarnation,
        .term = message->seen_term,
        .index = message->seen_index,
        .entry_term = message->hint_term,
    };
    struct peer *peer = meet(raft, message);

    if (peer == NULL) {
        return;
    }
    raft_formation_check(raft, peer, message);
    if (raft->lost || (message->cluster_id != 0 && message->cluster_id != raft->hard.cluster_id)) {
        return; /* A node in no cluster yet knows nothing of us, and its answer counts as well. */
    }
    peer->answered_incarnation = message->from_incarnation;
    if (leaves_out(raft, message)) {
        raft->left_out_ms = u64_max(raft->now_ms, 1);
    }
    if (raft->ahead_ms == 0 && is_ahead(raft, message)) {
        raft->ahead_ms = u64_max(raft->now_ms, 1);
    }
    if (!is_only_member(raft) && raft_memory_is_lost(raft, &memory)) {
        raft_lose_memory(raft, RAFT_NOTE_AMNESIA, memory.term, memory.index);
        return;
    }
    if (is_outlived(raft, message)) {
        raft_lose_memory(raft, RAFT_NOTE_AMNESIA, message->last_term, message->last_index);
        return;
    }
    learn_decided(raft, message);
}

/* --- Position --- */

/* The nodes whose memory counts, and those of them that have answered. */
struct answers {
    uint32_t voters;
    uint32_t voters_answered;
    uint64_t wait_ms; /* How long a majority waits for the rest. */
};

/*
 * A node that we do not reach cannot answer. The primary's own lease may depend on this wait: it
 * must not be long where nothing comes of it.
 */
static void wait_for_answer(
    const struct raft *raft, const struct peer *peer, struct answers *answers)
{
    switch (peer->link) {
    case PEER_LINK_OPENING:
        answers->wait_ms =
            u64_max(answers->wait_ms, RAFT_HELLO_BEATS * raft->settings.heartbeat_ms);
        return;
    case PEER_LINK_UP:
        answers->wait_ms = u64_max(answers->wait_ms, RAFT_HELLO_ANSWERS_MS);
        return;
    case PEER_LINK_DOWN:
        return;
    }
    UNREACHABLE();
}

static struct answers count_members(struct raft *raft)
{
    struct answers answers = {0};

    for (uint32_t i = 0; i < raft->config.count; i++) {
        const struct raft_member *member = &raft->config.members[i];
        const struct peer *peer = member->id == raft->self ? NULL : raft_member_peer(raft, member);
        const bool answered = member->incarnation ==
                              (peer == NULL ? raft->hard.incarnation : peer->answered_incarnation);

        answers.voters += member->kind == RAFT_MEMBER_VOTER;
        answers.voters_answered += member->kind == RAFT_MEMBER_VOTER && answered;
        /* One that has answered with another store will not find the old one again. */
        if (peer != NULL && peer->answered_incarnation == 0) {
            wait_for_answer(raft, peer, &answers);
        }
    }
    return answers;
}

/* It has voted or joined, but has no membership in its log: the listed nodes are asked. */
static struct answers count_listed(const struct raft *raft)
{
    struct answers answers = {.voters = 1, .voters_answered = 1};

    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct peer *peer = &raft->peers[i];

        if (!peer->seed) {
            continue;
        }
        answers.voters++;
        if (peer->answered_incarnation != 0) {
            answers.voters_answered++;
        } else {
            wait_for_answer(raft, peer, &answers);
        }
    }
    return answers;
}

static bool majority_has_answered(struct raft *raft)
{
    const struct answers answers =
        raft->config.count > 0 ? count_members(raft) : count_listed(raft);

    if (answers.voters_answered < quorum_size(answers.voters)) {
        return false;
    }
    if (raft->majority_ms == 0) {
        raft->majority_ms = u64_max(raft->now_ms, 1);
    }
    raft->answers_ms = time_add(raft->majority_ms, answers.wait_ms);
    return answers.wait_ms == 0 || raft->now_ms >= raft->answers_ms;
}

/*
 * The membership in our log may be an old one, whose majority is gone for good; the
 * newer ones cannot come without our vote. So one whose log is ahead will do in the
 * end: in the membership that it knows, it needs a majority for whatever it asks of us.
 */
static bool has_waited_long_enough(const struct raft *raft)
{
    return raft->ahead_ms != 0 && raft->now_ms >= time_add(raft->ahead_ms, RAFT_POSITION_WAIT_MS);
}

static void check_position(struct raft *raft)
{
    if (raft->position_checked ||
        !(is_only_member(raft) || majority_has_answered(raft) || has_waited_long_enough(raft))) {
        return;
    }
    raft->position_checked = true;
    raft_note_add(raft, RAFT_NOTE_POSITION_CHECKED, raft->hard.term, raft_last_index(raft));
}

/* --- Time --- */

void raft_hello_tick(struct raft *raft)
{
    check_position(raft);
    greet_silent(raft);
}

uint64_t raft_hello_wake_ms(const struct raft *raft)
{
    return !raft->position_checked && raft->majority_ms != 0
               ? u64_min(raft->hello_ms, raft->answers_ms)
               : raft->hello_ms;
}

/* --- Strangers --- */

uint32_t raft_strangers(const struct raft *raft, struct raft_stranger *strangers, uint32_t max)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < raft->peer_count && count < max; i++) {
        const struct peer *peer = &raft->peers[i];
        const struct raft_member *member = raft_config_find(&raft->config, peer->id);

        /* What it said long ago may be about a store that it has lost since. */
        if (!raft_peer_is_fresh(raft, peer) ||
            (member != NULL && member->incarnation == peer->incarnation) ||
            (peer->cluster_id != 0 && raft->hard.cluster_id != 0 &&
             peer->cluster_id != raft->hard.cluster_id)) {
            continue;
        }
        strangers[count] = (struct raft_stranger){
            .member = {.id = peer->id, .incarnation = peer->incarnation},
            .heard_ms = peer->hello_ms,
            .empty = peer->blank,
        };
        memcpy(
            strangers[count].member.address, peer->address, sizeof strangers[count].member.address);
        memcpy(strangers[count].claims, peer->claims, sizeof peer->claims);
        count++;
    }
    return count;
}
