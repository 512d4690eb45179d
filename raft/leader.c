/*
 * What a leader does: sends the log, counts what is on whose disk, commits, and steps
 * down when a majority is silent.
 *
 * It sends while its own disk writes, and counts itself like the others: by what is on
 * disk. Every APPEND has a number of its own, the round, which comes back in the answer.
 * So the leader recognises an answer to what it sent before it changed its mind about a
 * member's log.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "raft/raft_impl.h"

#define SNAPSHOT_RETRY_FACTOR 2 /* Times the leader's patience. */
#define DISK_STALL_FACTOR     3
#define TRANSFER_MAX_FACTOR   8

/* --- Begin and end of a term --- */

void raft_leader_track(struct raft *raft, struct peer *peer)
{
    peer->progress = (struct progress){
        .mode = PEER_PROBE,
        .next_index = raft_last_index(raft) + 1,
        .heard_ms = raft->now_ms, /* Nobody is silent yet. */
        .valid_round = raft->round + 1,
    };
}

void raft_leader_start(struct raft *raft)
{
    ASSERT(raft->role == RAFT_CANDIDATE);
    ASSERT(!raft->prevoting);
    ASSERT(raft->hard.voted_for == raft->self);
    ASSERT(raft_hard_is_durable(raft));
    for (uint32_t i = 0; i < raft->config.count; i++) {
        if (raft->config.members[i].id != raft->self) {
            raft_leader_track(raft, raft_member_peer(raft, &raft->config.members[i]));
        }
    }
    raft->role = RAFT_LEADER;
    raft->leader = raft->self;
    raft->backoff = 0;
    raft->transfer_to = 0;
    raft->heartbeat_ms = raft->now_ms;
    raft->term_start_index = raft_last_index(raft) + 1;
    raft_note_add(raft, RAFT_NOTE_BECAME_LEADER, raft->hard.term, raft->term_start_index);
    /* What is left of older terms counts as decided only below an entry of this one (5.4.2 of the
     * Raft paper). */
    raft_log_append(
        raft, &(struct raft_entry){
                  .term = raft->hard.term,
                  .index = raft->term_start_index,
                  .kind = RAFT_ENTRY_NOOP,
              });
    raft->verified_index = raft_last_index(raft);
}

void raft_leader_stop(struct raft *raft)
{
    raft->transfer_to = 0;
    raft->heartbeat_wanted = false;
}

/* --- Majorities --- */

/* The value that a majority of the voters has reached. The offset names a field of struct progress,
 * and `own_value` is the value of this node. */
static uint64_t quorum_of(struct raft *raft, size_t progress_offset, uint64_t own_value)
{
    uint64_t values[RAFT_VOTERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < raft->config.count; i++) {
        const struct raft_member *member = &raft->config.members[i];

        if (member->kind != RAFT_MEMBER_VOTER) {
            continue;
        }
        if (member->id == raft->self) {
            values[count++] = own_value;
        } else {
            const struct progress *progress = &raft_member_peer(raft, member)->progress;

            memcpy(&values[count++], (const char *)progress + progress_offset, sizeof *values);
        }
    }
    return quorum_reached(values, count);
}

void raft_leader_commit(struct raft *raft)
{
    uint64_t index;

    if (raft->role != RAFT_LEADER) {
        return;
    }
    index = quorum_of(raft, offsetof(struct progress, match_index), raft->durable_index);
    if (index > raft->commit_index && raft_term_at(raft, index) == raft->hard.term) {
        raft_commit_to(raft, index);
    }
}

static uint64_t silent_since_ms(struct raft *raft)
{
    return quorum_of(raft, offsetof(struct progress, heard_ms), raft->now_ms);
}

/* --- Time --- */

static void check_quorum(struct raft *raft)
{
    const uint64_t heard_ms = silent_since_ms(raft);

    if (raft->now_ms >= time_add(heard_ms, raft->settings.patience_ms)) {
        raft_note_add(raft, RAFT_NOTE_LOST_QUORUM, raft->hard.term, raft->now_ms - heard_ms);
        raft_become_follower(raft, raft->hard.term, 0);
    }
}

/*
 * Heartbeats do not need the disk, so a leader whose disk hangs would lead for ever
 * and never apply anything. Somebody else can; a single voter has nobody to give way to.
 * A disk that is only slow does not hang: the next leader may have no better one.
 */
static void check_disk(struct raft *raft)
{
    const uint64_t limit_ms =
        u64_max(DISK_STALL_FACTOR * raft->settings.patience_ms, 2 * raft->write_ms);
    const uint64_t still_ms =
        time_since(raft->now_ms, u64_max(raft->in_flight[0].since_ms, raft->written_ms));

    if (raft->in_flight_count > 0 && raft_config_voter_count(&raft->config) > 1 &&
        still_ms >= limit_ms) {
        raft_note_add(raft, RAFT_NOTE_DISK_STALLED, raft->hard.term, still_ms);
        raft_become_follower(raft, raft->hard.term, 0);
    }
}

static void check_transfer(struct raft *raft)
{
    if (raft->transfer_to != 0 && raft->now_ms >= raft->transfer_ms) {
        raft_note_add(raft, RAFT_NOTE_TRANSFER_ABORTED, raft->transfer_to, 0);
        raft->transfer_to = 0;
    }
}

/* A leader that is no voter any more led until that was decided; now it hands over. */
static void check_removed(struct raft *raft)
{
    const struct raft_member *best = NULL;
    uint64_t best_match = 0;

    if (raft_is_voter(raft) || raft->config.index > raft->commit_index) {
        return;
    }
    for (uint32_t i = 0; i < raft->config.count; i++) {
        const struct raft_member *member = &raft->config.members[i];

        if (member->kind == RAFT_MEMBER_VOTER && member->id != raft->self &&
            raft_member_peer(raft, member)->progress.match_index >= best_match) {
            best = member;
            best_match = raft_member_peer(raft, member)->progress.match_index;
        }
    }
    if (best != NULL) {
        raft_message_add(raft, RAFT_TIMEOUT_NOW, best->id, best->incarnation);
    }
    raft_become_follower(raft, raft->hard.term, 0);
}

bool raft_heartbeat_is_near(const struct raft *raft, uint64_t now_ms)
{
    return raft->role == RAFT_LEADER &&
           time_since(raft->heartbeat_ms, now_ms) < raft->settings.heartbeat_ms / 2;
}

void raft_leader_tick(struct raft *raft)
{
    if (raft->role == RAFT_LEADER) {
        check_quorum(raft);
    }
    if (raft->role == RAFT_LEADER) {
        check_disk(raft);
    }
    if (raft->role == RAFT_LEADER) {
        check_transfer(raft);
    }
    if (raft->role == RAFT_LEADER && raft->now_ms >= raft->heartbeat_ms) {
        raft->heartbeat_wanted = true;
    }
}

uint64_t raft_leader_wake_ms(const struct raft *raft)
{
    /* The heartbeat is the shortest of the leader's spans; the others may be late by one. */
    return raft->role == RAFT_LEADER ? raft->heartbeat_ms : TIME_NEVER;
}

/* --- Sending --- */

/* So that the others remember what each member has, should the leader be gone. */
static void put_seen(struct raft *raft, struct progress *progress, struct raft_message *message)
{
    if (progress->seen_version == raft->seen_version &&
        raft->now_ms < time_add(progress->seen_ms, RAFT_SEEN_MS)) {
        return;
    }
    progress->seen_version = raft->seen_version;
    progress->seen_ms = raft->now_ms;
    for (uint32_t i = 0; i < raft->config.count; i++) {
        const struct raft_member *member = &raft->config.members[i];

        message->seen_ids[i] = member->id;
        message->seen_indexes[i] = member->id == raft->self
                                       ? raft->durable_index
                                       : raft_member_peer(raft, member)->progress.match_index;
    }
    message->seen_count = raft->config.count;
}

static struct raft_message *add_append(
    struct raft *raft, const struct raft_member *member, uint64_t prev_index)
{
    struct raft_message *message =
        raft_message_add(raft, RAFT_APPEND, member->id, member->incarnation);

    message->prev_index = prev_index;
    message->prev_term = raft_term_at(raft, prev_index);
    message->commit_index = raft->commit_index;
    message->round = ++raft->round;
    put_seen(raft, &raft_member_peer(raft, member)->progress, message);
    return message;
}

static void put_entries(struct raft *raft, struct raft_message *message)
{
    const uint64_t last_index = raft_last_index(raft);
    uint32_t size_bytes = 0;

    for (uint64_t index = message->prev_index + 1;
         index <= last_index && message->entry_count < RAFT_BATCH_MAX &&
         size_bytes < RAFT_BATCH_BYTES;
         index++) {
        struct raft_entry *entry = &message->entries[message->entry_count++];

        *entry = raft_entry_get(raft, index);
        size_bytes += entry->size_bytes;
    }
}

static void send_snapshot(
    struct raft *raft, const struct raft_member *member, struct progress *progress)
{
    ASSERT(raft->snapshot.index >= raft->entries.base_index);
    ASSERT(raft->snapshot.index > 0);
    raft_message_add(raft, RAFT_SNAPSHOT, member->id, member->incarnation)->snapshot =
        raft->snapshot;
    progress->mode = PEER_SNAPSHOT;
    progress->snapshot_index = raft->snapshot.index;
    progress->snapshot_ms = raft->now_ms;
    raft_note_add(raft, RAFT_NOTE_SNAPSHOT_SENT, member->id, raft->snapshot.index);
}

/*
 * The first probe carries entries. Mostly its guess is right, and then this saves a round trip.
 * Repeated probes carry none, because they mostly go to a node that is not there.
 */
static void send_probe(
    struct raft *raft, const struct raft_member *member, struct progress *progress)
{
    struct raft_message *message;

    if (progress->probe_sent && !raft->heartbeat_wanted) {
        return;
    }
    message = add_append(raft, member, progress->next_index - 1);
    if (!progress->probe_sent) {
        put_entries(raft, message);
        progress->probe_sent = true;
        progress->probe_round = message->round;
        progress->probe_end = message->prev_index + message->entry_count;
    }
}

static void send_entries(
    struct raft *raft, const struct raft_member *member, struct progress *progress)
{
    const uint64_t last_index = raft_last_index(raft);
    uint32_t batches = 0;

    if (progress->timed_index == 0 && progress->next_index <= last_index) {
        progress->timed_index = progress->next_index;
        progress->timed_ms = raft->now_ms;
    }
    while (progress->next_index <= last_index && batches < RAFT_BATCHES_PER_STEP) {
        struct raft_message *message = add_append(raft, member, progress->next_index - 1);

        put_entries(raft, message);
        progress->next_index += message->entry_count;
        batches++;
    }
    if (batches == 0 && raft->heartbeat_wanted) {
        add_append(raft, member, progress->next_index - 1);
    }
}

static void send_to(struct raft *raft, const struct raft_member *member)
{
    struct progress *progress = &raft_member_peer(raft, member)->progress;
    const uint64_t retry_ms = SNAPSHOT_RETRY_FACTOR * raft->settings.patience_ms;

    ASSERT(progress->next_index > progress->match_index);
    /* If only this member kept the entry after a power cut, nobody could be elected any more: it
     * would not campaign, and would refuse its vote to the others for their shorter logs. */
    if (raft_member_is_losing_vote(raft, member)) {
        if (raft->heartbeat_wanted) {
            add_append(raft, member, 0);
        }
        return;
    }
    if (progress->mode == PEER_SNAPSHOT) {
        if (raft->heartbeat_wanted) {
            add_append(raft, member, 0); /* Matches always, and says nothing but: I lead. */
            if (raft->now_ms >= time_add(progress->snapshot_ms, retry_ms)) {
                send_snapshot(raft, member, progress);
            }
        }
        return;
    }
    if (progress->next_index <= raft->entries.base_index) {
        if (!progress->probe_sent || raft->heartbeat_wanted) {
            send_snapshot(raft, member, progress);
        }
    } else if (progress->mode == PEER_PROBE) {
        send_probe(raft, member, progress);
    } else {
        send_entries(raft, member, progress);
    }
}

static void send_timeout_now(struct raft *raft)
{
    const struct raft_member *member = raft_config_find(&raft->config, raft->transfer_to);

    if (member == NULL || member->kind != RAFT_MEMBER_VOTER) {
        raft->transfer_to = 0;
        return;
    }
    if (raft_member_peer(raft, member)->progress.match_index == raft_last_index(raft)) {
        raft_message_add(raft, RAFT_TIMEOUT_NOW, member->id, member->incarnation);
    }
}

void raft_leader_send(struct raft *raft)
{
    if (raft->role != RAFT_LEADER) {
        return;
    }
    for (uint32_t i = 0; i < raft->config.count; i++) {
        if (raft->config.members[i].id != raft->self) {
            send_to(raft, &raft->config.members[i]);
        }
    }
    if (raft->transfer_to != 0) {
        send_timeout_now(raft);
    }
    if (raft->heartbeat_wanted) {
        raft->heartbeat_wanted = false;
        raft->heartbeat_ms = time_add(raft->now_ms, raft->settings.heartbeat_ms);
    }
    check_removed(raft); /* Behind the sending, which tells the others that it is decided. */
}

/* --- Answers --- */

/* The member's progress if the answer counts in this term; a higher term ends ours. */
static struct progress *heard(struct raft *raft, const struct raft_message *message)
{
    struct progress *progress;
    struct peer *peer;

    if (message->term > raft->hard.term) {
        raft_become_follower(raft, message->term, 0);
        return NULL;
    }
    if (raft->role != RAFT_LEADER || message->term < raft->hard.term ||
        message->match_index > raft_last_index(raft)) {
        return NULL;
    }
    peer = raft_peer_find(raft, message->from);
    if (message->match_index > 0 && message->from_incarnation == peer->incarnation) {
        peer->blank = false; /* Its HELLO is of before: removed now, it is nobody new. */
    }
    progress = &peer->progress;
    progress->heard_ms = raft->now_ms;
    progress->has_answered = true;
    if (progress->match_index < message->match_index) {
        progress->match_index = message->match_index;
        raft->seen_version++;
    }
    if (progress->timed_index != 0 && progress->match_index >= progress->timed_index) {
        peer->write_ms = raft->now_ms - progress->timed_ms;
        progress->timed_index = 0;
    }
    progress->next_index = u64_max(progress->next_index, progress->match_index + 1);
    if (progress->mode == PEER_SNAPSHOT && progress->match_index >= progress->snapshot_index) {
        progress->mode = PEER_REPLICATE;
        progress->valid_round = raft->round + 1;
    }
    raft_memory_add(
        raft, message->from, message->from_incarnation, message->term, message->match_index);
    return progress;
}

/* The last entry of ours that can be the same as one of theirs. */
static uint64_t common_index(const struct raft *raft, const struct raft_message *message)
{
    uint64_t index = u64_min(message->hint_index, raft_last_index(raft));

    while (index > raft->entries.base_index && raft_term_at(raft, index) > message->hint_term) {
        index--;
    }
    return index;
}

static void probe_from(struct raft *raft, struct progress *progress, uint64_t next_index)
{
    /*
     * Only a step back is tried at once. A member that shows less than it has
     * acknowledged would be asked again and again.
     */
    progress->probe_sent = next_index >= progress->next_index && progress->mode == PEER_PROBE;
    progress->mode = PEER_PROBE;
    progress->next_index = next_index;
    progress->probe_end = 0;
    progress->timed_index = 0;
    progress->valid_round = raft->round + 1;
}

void raft_leader_append_answer(struct raft *raft, const struct raft_message *message)
{
    struct progress *progress = heard(raft, message);

    if (progress == NULL || message->round < progress->valid_round) {
        return;
    }
    if (!message->accepted) {
        if (progress->mode != PEER_SNAPSHOT) {
            const uint64_t next_index = common_index(raft, message) + 1;

            probe_from(raft, progress, u64_max(next_index, progress->match_index + 1));
        }
        return;
    }
    if (progress->mode == PEER_PROBE) {
        progress->mode = PEER_REPLICATE;
        if (message->round == progress->probe_round) {
            progress->next_index = u64_max(progress->next_index, progress->probe_end + 1);
        }
    }
}

void raft_leader_snapshot_answer(struct raft *raft, const struct raft_message *message)
{
    (void)heard(raft, message); /* The position says all there is to say. */
}

void raft_leader_reset_peer(struct raft *raft, uint64_t id, bool at_once)
{
    struct peer *peer = raft_peer_find(raft, id);

    if (raft->role == RAFT_LEADER && peer != NULL && raft_config_find(&raft->config, id) != NULL) {
        /* What was under way is lost; begin again behind what is known to have arrived. */
        probe_from(raft, &peer->progress, peer->progress.match_index + 1);
        peer->progress.probe_sent = !at_once;
    }
}

/* --- Requests --- */

enum raft_proposal_result raft_leader_propose(
    struct raft *raft, enum raft_entry_kind kind, const uint8_t *data, uint32_t size_bytes)
{
    const bool is_data = kind == RAFT_ENTRY_DATA;
    struct raft_entry entry = {
        .term = raft->hard.term,
        .index = raft_last_index(raft) + 1,
        .kind = kind,
        .size_bytes = size_bytes,
        .data = data,
    };

    if (raft->role != RAFT_LEADER) {
        return RAFT_PROPOSAL_NOT_LEADER;
    }
    if (raft->transfer_to != 0) {
        return RAFT_PROPOSAL_BUSY;
    }
    if (size_bytes > RAFT_ENTRY_BYTES_MAX) {
        return RAFT_PROPOSAL_INVALID;
    }
    if (!raft_log_fits(
            raft, size_bytes, is_data ? RAFT_SPARE_ENTRIES : 0, is_data ? RAFT_SPARE_BYTES : 0)) {
        return RAFT_PROPOSAL_FULL;
    }
    raft_log_append(raft, &entry);
    raft->verified_index = entry.index;
    raft->update->proposed_index = entry.index;
    raft->update->proposed_term = entry.term;
    return RAFT_PROPOSAL_TAKEN;
}

/* The member ends the write that it has begun, then writes our last entries, and then its vote. If
 * we took another entry before that, it would depose us and could not win. */
static uint64_t time_to_transfer(struct raft *raft, const struct raft_member *member)
{
    const uint64_t patience_ms = raft->settings.patience_ms;
    const uint64_t write_ms = u64_max(raft->write_ms, raft_member_peer(raft, member)->write_ms);

    return u64_min(patience_ms + 3 * write_ms, TRANSFER_MAX_FACTOR * patience_ms);
}

enum raft_proposal_result raft_leader_transfer(struct raft *raft, uint64_t id)
{
    const struct raft_member *member = raft_config_find(&raft->config, id);

    if (raft->role != RAFT_LEADER) {
        return RAFT_PROPOSAL_NOT_LEADER;
    }
    if (member == NULL || member->kind != RAFT_MEMBER_VOTER || id == raft->self) {
        return RAFT_PROPOSAL_INVALID;
    }
    if (raft->transfer_to != 0) {
        return RAFT_PROPOSAL_BUSY;
    }
    raft->transfer_to = id;
    raft->transfer_ms = time_add(raft->now_ms, time_to_transfer(raft, member));
    raft->heartbeat_wanted = true;
    raft_note_add(raft, RAFT_NOTE_TRANSFER_STARTED, id, raft->hard.term);
    return RAFT_PROPOSAL_TAKEN;
}
