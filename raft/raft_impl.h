/*
 * raft/raft_impl.h - struct raft, and what the files of the core share. Only raft/ and its tests
 * use it.
 *
 * Read the files in this order: raft.c (one step from beginning to end), election.c, leader.c,
 * follower.c, member.c, hello.c, memory.c, formation.c, recover.c. All of them work on the same
 * struct. What has to happen goes into the update of the running step. These rules hold everywhere:
 *
 * - applied <= min(commit, durable) <= last index. What the state machine gets is on this node's
 *   own disk. So after a restart the store never shows less than this node has acted on.
 * - A message carries the sender's term. While this term (or the vote, or the cluster id) is not
 *   durable, no message leaves. raft.c ensures this for all kinds of messages.
 * - Messages that borrow memory of the log are made at the end of a step, after everything that
 *   could move this memory.
 */
#ifndef PGBATON_RAFT_RAFT_IMPL_H
#define PGBATON_RAFT_RAFT_IMPL_H

#include "raft/config.h"
#include "raft/entries.h"
#include "raft/quorum.h"
#include "raft/raft.h"

#define RAFT_PEERS_MAX     (3 * RAFT_MEMBERS_MAX) /* Seeds, members, and strangers. */
#define RAFT_IN_FLIGHT_MAX 32

/* This room is kept free for entries that must always fit: those that open a term, and
 * memberships. */
#define RAFT_SPARE_ENTRIES 256u
#define RAFT_SPARE_BYTES   (64u * 1024)

/* Entries that are kept before a snapshot, so that a slow follower does not need the snapshot. */
#define RAFT_TRAILING_ENTRIES 64u
#define RAFT_TRAILING_BYTES   (RAFT_LOG_BYTES_MAX / 4)

#define RAFT_BATCH_BYTES      (256u * 1024) /* A batch ends when it has reached this size. */
#define RAFT_BATCHES_PER_STEP 2             /* To one peer. Its answers lead to more. */

#define RAFT_HELLO_MS         1000u
#define RAFT_HELLO_START_MS   300u  /* The same, while this node waits for answers. */
#define RAFT_HELLO_ANSWERS_MS 900u  /* After a majority's answers, wait this long for the rest. */
#define RAFT_HELLO_BEATS      2u    /* And this many heartbeats for a connection to open. */
#define RAFT_POSITION_WAIT_MS 5000u /* If a node is ahead of us, wait this long for a majority. */
#define RAFT_FORM_WAIT_MS     3000u /* Wait this long for listed nodes that are missing. */
#define RAFT_FRESH_MS         2500u /* An older HELLO does not prove that a node is reachable. */
#define RAFT_SEEN_MS          1000u

enum peer_mode {
    PEER_PROBE,     /* Searches the end of the common part of the logs, message by message. */
    PEER_REPLICATE, /* The end is found. Entries are sent without waiting for answers. */
    PEER_SNAPSHOT,  /* A snapshot was sent and is not answered yet. */
};

/* What a leader knows of a member. It is valid for one term. */
struct progress {
    enum peer_mode mode;
    uint64_t match_index; /* Up to here the member's disk has the same entries as we have. */
    uint64_t next_index;  /* The next entry to send. It is greater than match_index. */
    uint64_t heard_ms;    /* The time of its last answer in this term, or the start of the term. */
    bool has_answered;    /* In this term. */
    uint64_t valid_round; /* Answers to older rounds say nothing about next_index. */
    uint64_t probe_round; /* The round of the probe that carried entries ... */
    uint64_t probe_end;   /* ... up to this index. */
    bool probe_sent;
    uint64_t snapshot_index;
    uint64_t snapshot_ms; /* When it was sent. */
    uint64_t timed_index; /* The entry by which its disk is timed; 0: none ... */
    uint64_t timed_ms;    /* ... and when that was sent. */
    uint64_t seen_version;
    uint64_t seen_ms; /* When it was last told what each member has acknowledged. */
};

enum peer_link {
    PEER_LINK_OPENING, /* Nothing is known yet of the connection to it. */
    PEER_LINK_UP,
    PEER_LINK_DOWN, /* It broke, or it could not be opened. */
};

struct peer {
    uint64_t id; /* 0: the slot is free. */
    enum peer_link link;
    bool seed;
    char address[RAFT_ADDRESS_SIZE];
    uint64_t heard_ms;         /* When it last sent anything; 0: never. */
    uint64_t mate_ms;          /* When it last did so as a node of our cluster ... */
    uint64_t mate_incarnation; /* ... and with which store. */

    /* What its last HELLO or HELLO_ANSWER said. */
    uint64_t hello_ms; /* When; 0: never. */
    uint64_t incarnation;
    uint64_t cluster_id;
    bool empty;
    bool blank; /* It may have joined but has no entry: the leader that took it in was deposed. */
    uint32_t formed_count;
    uint64_t formed_ids[RAFT_MEMBERS_MAX];
    uint64_t claims[RAFT_CLAIMS];

    uint64_t greeted_ms;           /* When it was last sent a HELLO; 0: never. */
    uint64_t answered_incarnation; /* Its own, when it answered our HELLO; 0: not yet. */
    uint64_t write_ms;             /* How long it last needed to acknowledge an entry of ours. */
    enum quorum_vote vote;
    struct raft_memory memory;
    struct progress progress;
};

struct in_flight {
    uint64_t number;
    uint64_t last_index; /* It is on disk when the persist is done, unless it was cut off since. */
    uint64_t since_ms;
};

struct raft {
    struct raft_settings settings;
    uint64_t self;
    uint64_t now_ms;
    struct prng prng;
    struct raft_update *update; /* Of the running step; NULL between steps. */
    bool started;               /* The first step has reported the content of the store. */
    bool lost;                  /* The store lost its memory, and every step does nothing. */

    struct raft_memory mark; /* First as loaded. Each persist raises it. */
    struct raft_hard hard;
    uint64_t loaded_term; /* After a start this node gives no vote in this term; see election.c. */
    struct raft_config config;
    struct raft_config config_committed;

    enum raft_role role;
    bool prevoting; /* A candidate that has not raised its term yet. */
    uint64_t leader;
    uint64_t leader_incarnation; /* The one that the leader itself has named. */
    uint64_t leader_heard_ms;
    uint64_t election_ms; /* When to campaign. */
    uint32_t backoff;     /* How often it has voted since it last knew a leader, up to a bound. */

    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t durable_index;
    uint64_t verified_index; /* Up to here the log is known to be that of the term's leader. */
    bool restore_wanted;     /* A snapshot is in the log but not in the state machine yet. */

    uint64_t persist_number; /* The last one that an update carried. */
    uint64_t persisted_number;
    uint64_t hard_number; /* The persist that has the newest hard state. */
    bool hard_changed;    /* In this step. */
    uint32_t in_flight_count;
    struct in_flight in_flight[RAFT_IN_FLIGHT_MAX];
    uint64_t written_ms; /* When the last persist was done. */
    uint64_t write_ms;   /* How long the last one took that did not wait for another one. */

    /* Leader. */
    uint64_t term_start_index; /* Of the entry that opened the term. */
    uint64_t round;
    bool heartbeat_wanted;
    uint64_t heartbeat_ms;
    uint64_t transfer_to; /* The member that is to lead; 0: no transfer is in progress. */
    uint64_t transfer_ms; /* When the leader gives the transfer up. */
    uint64_t seen_version;

    /* Start and formation. */
    bool position_checked;
    uint64_t majority_ms; /* When a majority had answered; 0: not yet. */
    uint64_t answers_ms;  /* Until when it then waits for the rest. */
    uint64_t ahead_ms;    /* When a node with a longer log first answered; 0: not yet. */
    uint64_t hello_ms;    /* When to check which nodes need a HELLO. */
    uint64_t form_ms;     /* When to form a cluster without the missing nodes; 0: not ready. */
    uint64_t adopt_ms;    /* When to do so with nodes that wait for them; 0: not ready. */
    uint64_t start_ms;
    uint64_t left_out_ms; /* When a node last said that we are no member; 0: never. */
    uint64_t kept_ms;     /* When the cluster that went on last said that we are one; 0: never. */
    uint64_t dead_ms;     /* When to start over, as this store cannot become useful; 0: it can. */
    uint32_t peer_count;
    struct peer peers[RAFT_PEERS_MAX];

    /* These are large, and only the parts that are used are touched. raft_init() leaves them
     * alone. */
    uint32_t message_count;
    struct raft_message messages[RAFT_MESSAGES_MAX + 1]; /* The last one takes what does not fit. */
    struct raft_snapshot snapshot;
    uint8_t snapshot_bytes[RAFT_SNAPSHOT_BYTES_MAX];
    struct entries entries;
};

/* --- raft.c --- */

void raft_note_add(struct raft *raft, enum raft_note_kind kind, uint64_t a, uint64_t b);

/*
 * Adds a message to `to` with this incarnation. It fills in the fields that all kinds have, and the
 * rest is zero. The result is never NULL. If there is no room, it is a message that will not be
 * sent, as if the network had lost it.
 */
struct raft_message *raft_message_add(
    struct raft *raft, enum raft_message_kind kind, uint64_t to, uint64_t to_incarnation);
struct raft_message *raft_answer_add(
    struct raft *raft, enum raft_message_kind kind, const struct raft_message *question);

void raft_set_hard(struct raft *raft, uint64_t term, uint64_t voted_for);
void raft_become_follower(struct raft *raft, uint64_t term, uint64_t leader);

/* Log changes. The membership follows the log by itself. */
void raft_log_append(struct raft *raft, const struct raft_entry *entry);
void raft_log_truncate(struct raft *raft, uint64_t from_index);
void raft_log_compact(struct raft *raft, uint64_t first_index);

/* True if an entry fits. If it does not, this first drops the entries that only slow followers
 * need. */
bool raft_log_fits(
    struct raft *raft, uint32_t size_bytes, uint32_t spare_entries, uint32_t spare_bytes);

void raft_commit_to(struct raft *raft, uint64_t index);
void raft_lose_memory(struct raft *raft, enum raft_note_kind why, uint64_t a, uint64_t b);
bool raft_hard_is_durable(const struct raft *raft);

/* --- view.c --- */

struct peer *raft_peer_find(struct raft *raft, uint64_t id);
/* The slot of the id. If there is none, it makes one, and if all slots are used, it takes that
 * of the stranger that was silent for the longest time. NULL if there is no such stranger. */
struct peer *raft_peer_ensure(struct raft *raft, uint64_t id, const char *address);

/* True if its last HELLO is new enough to show that the node can be reached. */
bool raft_peer_is_fresh(const struct raft *raft, const struct peer *peer);
/* True if it is a member or is named in the settings. */
bool raft_peer_is_listed(const struct raft *raft, const struct peer *peer);
bool raft_is_empty(const struct raft *raft); /* True if the store never held anything. */

/* The slot of a member that is not this node. It always has one. */
struct peer *raft_member_peer(struct raft *raft, const struct raft_member *member);

/* --- election.c --- */

void raft_election_tick(struct raft *raft);
uint64_t raft_election_wake_ms(const struct raft *raft);
void raft_election_reset(struct raft *raft);
/* The newest term and vote are on disk now, so the messages about them leave. */
void raft_election_persisted(struct raft *raft);
void raft_election_campaign(struct raft *raft); /* With a pre-vote, at once. */
/* The connection to a member broke. If this member leads, the next election comes sooner. */
void raft_election_peer_lost(struct raft *raft, uint64_t id);
/*
 * A node that forms a cluster only proposes it. The cluster exists when it has its first leader.
 * Two nodes that do not see each other may both propose a cluster, but only one of these clusters
 * may find a leader. Each node votes in one cluster only. So the first leader needs a majority of
 * all listed nodes, and not only of those that were reachable when the cluster was formed.
 */
uint32_t raft_election_votes_needed(const struct raft *raft, uint32_t voter_count);

/* Counts the votes. A node does not lead before its own vote is durable. */
void raft_election_tally(struct raft *raft);
void raft_election_prevote(struct raft *raft, const struct raft_message *message);
void raft_election_prevote_answer(struct raft *raft, const struct raft_message *message);
void raft_election_vote(struct raft *raft, const struct raft_message *message);
void raft_election_vote_answer(struct raft *raft, const struct raft_message *message);
void raft_election_timeout_now(struct raft *raft, const struct raft_message *message);

/* --- leader.c --- */

void raft_leader_start(struct raft *raft);
void raft_leader_stop(struct raft *raft);
void raft_leader_tick(struct raft *raft);
uint64_t raft_leader_wake_ms(const struct raft *raft);
void raft_leader_track(struct raft *raft, struct peer *peer); /* A new member. */
void raft_leader_commit(struct raft *raft);
void raft_leader_send(struct raft *raft);
void raft_leader_append_answer(struct raft *raft, const struct raft_message *message);
void raft_leader_snapshot_answer(struct raft *raft, const struct raft_message *message);
/* The connection broke, or there is a new one. The leader sends again from the point that has
 * surely arrived, at once or with the next heartbeat. */
void raft_leader_reset_peer(struct raft *raft, uint64_t id, bool at_once);
enum raft_proposal_result raft_leader_propose(
    struct raft *raft, enum raft_entry_kind kind, const uint8_t *data, uint32_t size_bytes);
enum raft_proposal_result raft_leader_transfer(struct raft *raft, uint64_t id);

/* --- follower.c --- */

void raft_follower_append(struct raft *raft, const struct raft_message *message);
void raft_follower_snapshot(struct raft *raft, const struct raft_message *message);
void raft_follower_persisted(struct raft *raft, uint64_t durable_before);
void raft_follower_snapshot_taken(
    struct raft *raft, uint64_t index, const uint8_t *data, uint32_t size_bytes);

/* --- member.c --- */

/* Decodes the membership in the entry. False if there is none, or if it names another entry. */
MUST_CHECK bool raft_member_decode(const struct raft_entry *entry, struct raft_config *config);
/* Finds the membership that applied at `index`, in the log after the snapshot or in the
 * snapshot. */
void raft_member_config_at(const struct raft *raft, uint64_t index, struct raft_config *config);
void raft_member_set_config(struct raft *raft, const struct raft_config *config);
enum raft_proposal_result raft_member_add_learner(
    struct raft *raft, const struct raft_member *member);
enum raft_proposal_result raft_member_promote(struct raft *raft, uint64_t id, bool is_absent);
enum raft_proposal_result raft_member_demote(struct raft *raft, uint64_t id);
/* True if the newest membership takes the vote of this member, and is not committed yet. */
bool raft_member_is_losing_vote(const struct raft *raft, const struct raft_member *member);
/* After a start. The entry that took the vote of this node was committed before it was sent, so
 * the node knows what is decided even if no voter comes back. */
void raft_member_learn_lost_vote(struct raft *raft);
enum raft_proposal_result raft_member_remove(struct raft *raft, uint64_t id);

/* --- hello.c --- */

void raft_hello_tick(struct raft *raft);
uint64_t raft_hello_wake_ms(const struct raft *raft);
void raft_hello_receive(struct raft *raft, const struct raft_message *message);
void raft_hello_receive_answer(struct raft *raft, const struct raft_message *message);
void raft_hello_send(struct raft *raft, uint64_t id);
/* Says HELLO to a node that does not know our present incarnation, unless we did so just now. */
void raft_hello_introduce(struct raft *raft, uint64_t id);

/* --- memory.c --- */

/* Remembers what the member is known to have on disk. It ignores strangers. */
void raft_memory_add(
    struct raft *raft, uint64_t id, uint64_t incarnation, uint64_t term, uint64_t index);
/* True if our store shows less than it is known to have acknowledged. */
bool raft_memory_is_lost(const struct raft *raft, const struct raft_memory *memory);
/* Checks in the first step whether the store shows less than the mark outside it. */
void raft_memory_check_mark(struct raft *raft);
/* Raises the mark to what will be acknowledged by the answers that wait for the next persist. */
void raft_memory_raise_mark(struct raft *raft);

/* --- recover.c --- */

enum raft_proposal_result raft_recover(struct raft *raft, const struct raft_event *event);
/* Retires this node if the sender knows of a cluster that went on without it. */
void raft_recover_check(struct raft *raft, const struct raft_message *message);
/* True if the cluster of this node went on in place of that one, or the id is that of a node that
 * has retired. */
bool raft_recover_is_over(const struct raft *raft, uint64_t cluster_id);

/* --- formation.c --- */

/* Whether an empty node may take part in forming a cluster. */
bool raft_may_form(const struct raft *raft);
enum raft_proposal_result raft_formation_force(struct raft *raft); /* RAFT_EVENT_FORM */
void raft_formation_tick(struct raft *raft);
uint64_t raft_formation_wake_ms(const struct raft *raft);
/* No node votes in two clusters. So if one cluster has decided something, another one that has
 * decided nothing never will. If the sender belongs to such a cluster, we give up ours. */
void raft_formation_check(
    struct raft *raft, const struct peer *peer, const struct raft_message *message);

#endif
