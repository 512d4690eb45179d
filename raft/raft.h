/*
 * raft/raft.h - the consensus core: an event goes in, and an update comes out.
 *
 * The core is pure: it does no I/O, reads no clock, and has no randomness except the seed that it
 * is given. The caller allocates the memory once, at set-up (`struct raft` is large and has no
 * pointers into itself). The driver (raft/driver.h) carries out the updates.
 *
 * The core has these features: pre-vote, check-quorum, log replication with pipelining, snapshots
 * that keep a matching tail, transfer of leadership, and learners. It refuses votes while it hears
 * a leader. It changes the membership by one member at a time, and only after an entry of the
 * leader's own term is committed. It forms new clusters, and it handles members whose store was
 * lost or rolled back (amnesia).
 *
 * Sources: Ongaro's dissertation, chapters 3, 4, 9.6; Ongaro's note of 2015 on single-server
 * changes; Howard and Abraham's note of 2020 on liveness.
 *
 * Storage is asynchronous. An update may carry a raft_persist with a number. The driver hands it to
 * the store. When the data would survive a power cut, the driver reports RAFT_EVENT_PERSISTED with
 * this number. Persists complete in order. A message that is marked `after_persist` must not leave
 * before the persist of its update and all earlier ones are done. All other messages leave at once.
 * So a leader sends while its own disk still writes, and it counts itself only when its own write
 * is done.
 *
 * The id of a node is made from its peer address (raft_id()). The store of a node has an
 * incarnation, which is a random number that is drawn when the store is created empty. The
 * membership names both. A store that was emptied, or that shows less than it has acknowledged, is
 * no longer the same member. It does not vote, and it comes back as a learner.
 */
#ifndef PGBATON_RAFT_RAFT_H
#define PGBATON_RAFT_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/prng.h"

#define RAFT_MEMBERS_MAX        16
#define RAFT_VOTERS_MAX         9
#define RAFT_ADDRESS_SIZE       128 /* "host:port" with its NUL */
#define RAFT_ENTRY_BYTES_MAX    ((size_t)400 * 1024)
#define RAFT_SNAPSHOT_BYTES_MAX (640u << 10)
#define RAFT_LOG_BYTES_MAX      (1u << 20) /* All entries after the snapshot together. */
#define RAFT_LOG_ENTRIES_MAX    1024
#define RAFT_MESSAGES_MAX       (4 * RAFT_MEMBERS_MAX)
#define RAFT_BATCH_MAX          64 /* Entries in one APPEND. */

enum raft_member_kind {
    RAFT_MEMBER_LEARNER, /* It gets the log and is never counted. */
    RAFT_MEMBER_VOTER,
};

struct raft_member {
    uint64_t id;
    uint64_t incarnation;
    enum raft_member_kind kind;
    char address[RAFT_ADDRESS_SIZE];
};

/* A membership. It is named by the (term, index) of the entry that made it. */
struct raft_config {
    uint64_t term;
    uint64_t index;
    uint32_t count;
    struct raft_member members[RAFT_MEMBERS_MAX];
};

enum raft_entry_kind {
    RAFT_ENTRY_NOOP,   /* Opens a term. */
    RAFT_ENTRY_CONFIG, /* A raft_config as bytes; see raft/config.h. */
    RAFT_ENTRY_DATA,   /* Opaque. */
};

struct raft_entry {
    uint64_t term;
    uint64_t index; /* From 1. */
    enum raft_entry_kind kind;
    uint32_t size_bytes;
    const uint8_t *data; /* Borrowed from the core, until the next step. */
};

/* What must be on disk besides the log. In a store that never held anything it is all zero. */
struct raft_hard {
    uint64_t term;
    uint64_t voted_for;  /* Id of the member voted for in `term`; 0 for nobody. */
    uint64_t cluster_id; /* 0 before the cluster is formed or joined. */
    uint64_t incarnation;
};

/*
 * The most that a store is known to have acknowledged. Peers remember this of each other. A node
 * also remembers it of itself: this is its mark, which it keeps outside the store.
 *
 * The term on a disk never falls, and an entry that was acknowledged in a term is not cut off in
 * the same term. So a store has lost its memory if its term is lower, or if its term is the same
 * and it does not have this entry. If its term is higher, the store is newer than the
 * acknowledgement.
 */
struct raft_memory {
    uint64_t incarnation; /* Of the store; 0: nothing is known. */
    uint64_t term;
    uint64_t index;
    uint64_t entry_term; /* Of the entry at `index`; 0: not known. */
};

struct raft_snapshot {
    uint64_t index; /* 0: there is none. */
    uint64_t term;
    struct raft_config config; /* The membership at `index`. */
    uint32_t size_bytes;
    const uint8_t *data; /* Opaque bytes of the state machine; borrowed. */
};

enum raft_role {
    RAFT_FOLLOWER, /* Learners and nodes that are not members yet have this role too. */
    RAFT_CANDIDATE,
    RAFT_LEADER,
};

enum raft_message_kind {
    RAFT_HELLO,        /* Who I am and what I hold. Sent at a start, on a connect, each second. */
    RAFT_HELLO_ANSWER, /* The same from the other node, and what it remembers of the first. */
    RAFT_PREVOTE,
    RAFT_PREVOTE_ANSWER,
    RAFT_VOTE,
    RAFT_VOTE_ANSWER,
    RAFT_APPEND, /* Also the heartbeat. */
    RAFT_APPEND_ANSWER,
    RAFT_SNAPSHOT, /* The message contains the whole snapshot. */
    RAFT_SNAPSHOT_ANSWER,
    RAFT_TIMEOUT_NOW,
    RAFT_MESSAGE_KINDS,
};

/* A node has this many numbers that no other member may have, such as a hash of its name. */
#define RAFT_CLAIMS 3

/* All kinds share one struct. tests/fake/raft_trace.c shows which fields each kind uses. */
struct raft_message {
    enum raft_message_kind kind;
    bool after_persist; /* Not sent over the wire. */
    uint64_t from;
    uint64_t to;
    uint64_t cluster_id; /* Of the sender; 0: none yet. */
    uint64_t from_incarnation;
    uint64_t to_incarnation; /* As the sender's membership has it; 0: it has none. */
    uint64_t term;

    uint64_t last_index; /* HELLO, votes: end of the sender's log. */
    uint64_t last_term;
    uint64_t commit_index; /* HELLO, APPEND. */
    bool transfer;         /* VOTE: the leader wants it, so do not refuse because you hear it. */
    bool accepted;         /* All answers. HELLO_ANSWER: the receiver's store is a member. */
    bool empty;            /* HELLO: the store never held anything. */
    char address[RAFT_ADDRESS_SIZE]; /* HELLO: the sender's peer address. */
    uint64_t claims[RAFT_CLAIMS];    /* HELLO: of the sender; 0: none, or an older version. */
    uint64_t seen_term;  /* HELLO_ANSWER: the most the receiver is known to have acknowledged */
    uint64_t seen_index; /* under to_incarnation. Also APPEND: what the leader knows, so that */
                         /* the others remember it when the leader is gone. */
    uint32_t seen_count; /* APPEND: memory of every member, in the order of the membership. */
    uint64_t seen_indexes[RAFT_MEMBERS_MAX];
    uint64_t seen_ids[RAFT_MEMBERS_MAX];
    uint32_t formed_count; /* HELLO of an empty node: the ids of empty nodes it can reach. */
    uint64_t formed_ids[RAFT_MEMBERS_MAX];

    uint64_t prev_index;  /* APPEND. HELLO_ANSWER: the newest entry that both logs can have, as */
    uint64_t prev_term;   /* the answerer has it; 0 if not known, or from an older version. */
    uint64_t round;       /* APPEND and its answer: number of the heartbeat round. */
    uint64_t match_index; /* Answers: what is on the answerer's disk and matches. */
    uint64_t hint_index;  /* Refused APPEND: where to probe next. */
    uint64_t hint_term;   /* Also HELLO_ANSWER: of the entry at seen_index; 0 if not known. */

    uint32_t entry_count;                      /* APPEND. */
    struct raft_entry entries[RAFT_BATCH_MAX]; /* Data borrowed. */
    struct raft_snapshot snapshot;             /* SNAPSHOT. Data borrowed. */
};

enum raft_event_kind {
    RAFT_EVENT_TICK, /* Time has passed. It must come when wake_ms is reached, or earlier. */
    RAFT_EVENT_MESSAGE,
    RAFT_EVENT_PERSISTED,
    RAFT_EVENT_PROPOSE,     /* Only a leader accepts it; see raft_update.proposed_index. */
    RAFT_EVENT_TRANSFER,    /* Hand leadership to `member_id`. */
    RAFT_EVENT_ADD_LEARNER, /* `member` joins. It replaces a member with the same id. */
    RAFT_EVENT_PROMOTE,     /* Learner `member_id` becomes a voter; only when it has caught up. */
    /* The same for one that is not there, if the voters that have caught up stay a majority. */
    RAFT_EVENT_PROMOTE_ABSENT,
    RAFT_EVENT_DEMOTE, /* Voter `member_id`, which is not this node, becomes a learner. */
    RAFT_EVENT_REMOVE, /* `member_id` leaves. */
    /* The bytes of the state machine at `index`, which is applied. The log is then compacted. */
    RAFT_EVENT_SNAPSHOT_TAKEN,
    /* The connection to `member_id` broke or could not be opened: do not wait for its answers. */
    RAFT_EVENT_PEER_LOST,
    RAFT_EVENT_PEER_FOUND, /* There is a connection to `member_id` again: say HELLO at once. */
    /* The listed node `member_id` writes its address as `member.address`, so it has another id. */
    RAFT_EVENT_SEED_RENAMED,
    /* The majority is lost for good, and a person has said so. This node becomes the only voter of
     * a new cluster, which has the log of the old one. The members in `kept` are its learners.
     * BUSY: a voter answers that is not kept. INVALID: this node is no member, or the only one.
     * `data`, if there is any, becomes the first entry of the new cluster. */
    RAFT_EVENT_RECOVER,
    /* A person has said that the missing nodes are lost, or have never run. This empty node forms a
     * cluster with the empty nodes that it hears. BUSY: it has just started, or it hears a node
     * with a store, or two with the same claim. INVALID: it is not empty. */
    RAFT_EVENT_FORM,
    RAFT_EVENT_KINDS,
};

struct raft_event {
    enum raft_event_kind kind;
    uint64_t now_ms; /* Never goes back. */
    const struct raft_message *message;
    uint64_t persist_number;
    const uint8_t *data; /* PROPOSE, SNAPSHOT_TAKEN, RECOVER; copied. */
    uint32_t size_bytes;
    uint64_t index; /* SNAPSHOT_TAKEN */
    uint64_t member_id;
    struct raft_member member;
    const uint64_t *kept; /* RECOVER: ids of other members. */
    uint32_t kept_count;
};

/* What the store must do, in this order and in one transaction. The data are in the core's
 * memory. */
struct raft_persist {
    uint64_t number; /* It grows by one. 0: there is nothing to do. */
    bool hard_changed;
    struct raft_hard hard;
    bool snapshot_changed;  /* Store raft_snapshot(), and drop the log up to keep_from - 1. */
    uint64_t truncate_from; /* Remove the entries from this index on; 0: none. */
    uint64_t first_index;   /* Append the entries from here to last_index; 0: none. */
    uint64_t last_index;
    uint64_t keep_from; /* First index to keep after a compaction or snapshot; 0: no change. */

    /* Write this mark outside the store when everything above is on disk, and before you report the
     * persist as done. So a healthy store never shows less than its mark, and the mark covers every
     * answer that has left. */
    struct raft_memory mark;
};

enum raft_proposal_result {
    RAFT_PROPOSAL_NONE, /* The event was no proposal, membership change, transfer or read. */
    RAFT_PROPOSAL_TAKEN,
    RAFT_PROPOSAL_NOT_LEADER,
    /* A transfer or another change of the membership is in progress, or no entry of the leader's
     * own term is committed yet. */
    RAFT_PROPOSAL_BUSY,
    RAFT_PROPOSAL_FULL,    /* The log has no room. A snapshot must be taken first. */
    RAFT_PROPOSAL_INVALID, /* There is no such member, it lags, or it is the last voter. */
};

/* Notes say what the core did and why. Logs, golden scenarios and the coverage of the simulator use
 * them. */
#define RAFT_NOTE_MAP(X)                                                        \
    X(NONE, "nothing")                                                          \
    X(BECAME_FOLLOWER, "became follower")                                       \
    X(STARTED_PREVOTE, "requests pre-votes")                                    \
    X(STARTED_VOTE, "requests votes")                                           \
    X(BECAME_LEADER, "became leader")                                           \
    X(LOST_QUORUM, "steps down: a majority was unreachable")                    \
    X(REFUSED_VOTE_LEADER_HEARD, "refuses a vote while a leader is reachable")  \
    X(REFUSED_VOTE_LOG, "refuses a vote to a shorter log")                      \
    X(REFUSED_VOTE_GIVEN, "refuses a vote, because it already voted")           \
    X(REFUSED_NOT_CHECKED, "does not vote before its log position is compared") \
    X(GRANTED_VOTE, "grants a vote")                                            \
    X(TRUNCATED, "removes a conflicting tail")                                  \
    X(INSTALLED_SNAPSHOT, "installs a snapshot")                                \
    X(KEPT_TAIL, "keeps the log entries after a snapshot")                      \
    X(CONFIG_APPENDED, "membership appended")                                   \
    X(CONFIG_ROLLED_BACK, "membership rolled back")                             \
    X(CONFIG_COMMITTED, "membership committed")                                 \
    X(TRANSFER_STARTED, "transfers leadership")                                 \
    X(TRANSFER_ABORTED, "leadership transfer timed out")                        \
    X(FORMED, "forms a new cluster")                                            \
    X(JOINED, "joined a cluster")                                               \
    X(FORMATION_DROPPED, "stops forming a cluster, because one already exists") \
    X(WRONG_CLUSTER, "message from another cluster")                            \
    X(WRONG_INCARNATION, "message for or from another incarnation")             \
    X(LEFT_OUT, "starts over: the cluster never admitted it")                   \
    X(AMNESIA, "its store is missing entries that it acknowledged")             \
    X(POSITION_CHECKED, "log position compared with the others")                \
    X(SNAPSHOT_SENT, "sends a snapshot")                                        \
    X(DISK_STALLED, "steps down: its disk is not responding")                   \
    X(RECOVERED, "continues alone, as a new cluster")                           \
    X(RETIRED, "no longer participates: its cluster continued without it")

enum raft_note_kind {
#define X(code, text) RAFT_NOTE_##code,
    RAFT_NOTE_MAP(X)
#undef X
    RAFT_NOTE_KINDS
};

struct raft_note {
    enum raft_note_kind kind;
    uint64_t a; /* The term, or something else that depends on the kind; see note_text.c. */
    uint64_t b;
};

#define RAFT_NOTES_MAX 32

struct raft_update {
    struct raft_persist persist;
    uint32_t message_count;
    const struct raft_message *messages; /* In the core's memory, until the next step. */

    uint64_t apply_from; /* The entries apply_from..apply_to are newly committed; 0: none. */
    uint64_t apply_to;
    bool apply_snapshot; /* First replace the state machine by raft_snapshot(). */

    /* The entries that left or entered the log in this step, committed or not. First the log was
     * cut at truncated_from, then appended_from..appended_to were appended. */
    uint64_t truncated_from; /* 0: nothing was cut off. */
    uint64_t appended_from;  /* 0: nothing was appended. */
    uint64_t appended_to;

    enum raft_proposal_result proposal;
    uint64_t proposed_index; /* If the proposal was taken and is decided, its entry is here ... */
    uint64_t proposed_term;  /* ... with this term. If another term is there, it was lost. */

    /* The store has lost its memory. The node must empty it, draw a new incarnation and start
     * over. */
    bool lost_memory;
    uint32_t note_count;
    struct raft_note notes[RAFT_NOTES_MAX];
    uint64_t wake_ms;
};

struct raft_settings {
    char self_address[RAFT_ADDRESS_SIZE];
    uint32_t seed_count; /* The other members of the settings, without this node. */
    char seeds[RAFT_MEMBERS_MAX][RAFT_ADDRESS_SIZE];
    uint64_t heartbeat_ms;    /* 100 by default. */
    uint64_t election_min_ms; /* 500. A follower that hears no leader campaigns after a time ... */
    uint64_t election_max_ms; /* 700. ... between these two. If two do so, one gives way. */
    uint64_t patience_ms;     /* 1000. A leader that no majority answers for so long steps down. */
    uint64_t random_seed;
    uint64_t new_cluster_id; /* An odd random number that is used if this node forms the cluster. */
    bool joins_only;         /* An empty node takes no part in forming a cluster. */
    /* The same until this time, unless it hears that all seeds are empty too. */
    uint64_t seeds_awaited_until_ms;
    bool adopts; /* It forms a cluster with a majority of the list, even if those nodes wait. */
    uint64_t claims[RAFT_CLAIMS]; /* 0: none. */
};

/* What the store held when it was opened. */
struct raft_loaded {
    struct raft_hard hard; /* `incarnation` is never 0. */
    struct raft_snapshot snapshot;
    uint32_t entry_count; /* The entries after the snapshot, without a gap. */
    const struct raft_entry *entries;
    struct raft_memory mark; /* Read from the file outside the store. */
};

struct raft;

/* The number of bytes that a struct raft needs. Its alignment is that of max_align_t. */
size_t raft_size(void);

/* `memory` has raft_size() bytes and never moves. The function copies all that it needs from the
 * arguments. */
struct raft *raft_init(
    void *memory, const struct raft_settings *settings, const struct raft_loaded *loaded,
    uint64_t now_ms);

/*
 * The first update reports the content of the store as if it were new: the snapshot to restore, and
 * the entries after it as appended. An entry is handed out to be applied only when it is on this
 * node's own disk. So after a restart the store never shows less than this node has acted on. After
 * `lost_memory` every further step does nothing.
 */
void raft_step(struct raft *raft, const struct raft_event *event, struct raft_update *update);

uint64_t raft_id(const char *address); /* Never 0. */

/* Views; valid until the next step. */
enum raft_role raft_role(const struct raft *raft);
uint64_t raft_self(const struct raft *raft);
uint64_t raft_term(const struct raft *raft);
uint64_t raft_leader(const struct raft *raft); /* Id of the leader of this term, 0 if unknown. */
uint64_t raft_cluster_id(const struct raft *raft);
uint64_t raft_incarnation(const struct raft *raft);
uint64_t raft_last_index(const struct raft *raft);
uint64_t raft_durable_index(const struct raft *raft); /* On this node's disk. */
uint64_t raft_commit_index(const struct raft *raft);
uint64_t raft_applied_index(const struct raft *raft); /* The last one that an update handed out. */
/* The first entry in memory. Some entries before the snapshot are kept for slow followers. */
uint64_t raft_first_index(const struct raft *raft);

/* Asserts that the entry is in the log: from raft_first_index() to raft_last_index(). */
struct raft_entry raft_entry_get(const struct raft *raft, uint64_t index);
/* The term is 0 if it is not known: before the snapshot, or after the end. */
uint64_t raft_term_at(const struct raft *raft, uint64_t index);
const struct raft_snapshot *raft_snapshot(const struct raft *raft);

/* The newest membership in the log, committed or not, and the last committed one. */
const struct raft_config *raft_config(const struct raft *raft);
const struct raft_config *raft_config_committed(const struct raft *raft);
const struct raft_member *raft_config_find(const struct raft_config *config, uint64_t id);
uint32_t raft_config_voter_count(const struct raft_config *config);

/* True if this node has compared its log since its start with a majority and with every node
 * that it can reach. Before that it does not vote or campaign, and it must not answer a lease
 * round. */
bool raft_position_checked(const struct raft *raft);

/* True if the newest membership has this node as a voter, with its present incarnation. */
bool raft_is_voter(const struct raft *raft);

/*
 * True if this node is not a member: it was removed, or it has not joined yet. This node has no
 * leader. And in the last seconds another node of the cluster has said so. That node has decided at
 * least the newest membership in this node's log.
 */
bool raft_is_left_out(const struct raft *raft);

/* True if the cluster went on without this node (raft/recover.c). It takes no part any more, until
 * somebody empties its store. */
bool raft_is_retired(const struct raft *raft);

/* True if this node has retired, and the new cluster has just said that it has kept it as a member.
 * It joins that cluster when its store is empty. */
bool raft_is_kept(const struct raft *raft);

/* If this node has retired, the address of a node of the new cluster that answers; "": none does.
 */
const char *raft_answering_successor(const struct raft *raft);

/* The address of another voter that answers now, and is not one of `except`; "": there is none. */
const char *raft_answering_voter(const struct raft *raft, const uint64_t *except, uint32_t count);

/* True if this member has spoken in the last seconds, as one of this cluster and with the store
 * that the membership names. So it has not gone on without this node. */
bool raft_member_answers(const struct raft *raft, const struct raft_member *member);

/* True if an entry of the current term is committed. Then the state machine of the leader is
 * current. */
bool raft_leader_ready(const struct raft *raft);

/* True if this node leads, and a tick would send the next heartbeat early. A caller that is awake
 * anyway gives that tick: heartbeats then fall into step with its own messages, and all nodes wake
 * less often. */
bool raft_heartbeat_is_near(const struct raft *raft, uint64_t now_ms);

/* What the leader knows of a member. False for strangers, and on nodes that do not lead. */
struct raft_peer_view {
    uint64_t match_index;
    uint64_t heard_ms; /* 0: never in this term. */
    bool caught_up;    /* The member has all entries up to the commit index. */
};
bool raft_peer_view(const struct raft *raft, uint64_t id, struct raft_peer_view *view);

/* Nodes that said HELLO in the last seconds and are not in the newest membership with their present
 * incarnation. A node that has a cluster leaves out those of other clusters. */
struct raft_stranger {
    struct raft_member member;
    uint64_t heard_ms;
    bool empty; /* It has no entry, so it may become a member. */
    uint64_t claims[RAFT_CLAIMS];
};
uint32_t raft_strangers(const struct raft *raft, struct raft_stranger *strangers, uint32_t max);

/* The address of a listed node that is not in the newest membership; "": all listed nodes are. An
 * empty node names one that it does not hear, unless it hears a node with a store. */
const char *raft_missing_partner(const struct raft *raft);

/* The address of a node that is heard and is not empty; "": there is none. */
const char *raft_answering_store(const struct raft *raft);

/* The address of a listed node that is heard and belongs to another cluster, which is no earlier or
 * later one of ours: neither of the two ever gives way. "": there is none. */
const char *raft_foreign_partner(const struct raft *raft);

/* Two nodes with the same claim. While both are there and empty, no node that sees them forms a
 * cluster. */
struct raft_rivals {
    uint32_t claim;           /* Which one: 0 to RAFT_CLAIMS - 1. */
    const char *addresses[2]; /* Valid until the next step. */
};
MUST_CHECK bool raft_find_rivals(const struct raft *raft, struct raft_rivals *rivals);

/* The bytes and the number of the entries after the snapshot. They show when to take the next
 * one. */
uint32_t raft_log_bytes(const struct raft *raft);
uint32_t raft_log_entries(const struct raft *raft);

#endif
