/*
 * ha/events/event.h - what has happened in the cluster, as records in a store of fixed size. Pure.
 *
 * Events decide nothing, and the worst ones happen without a majority. So they are not in the Raft
 * log. Each node writes down what it has seen, and sends it to all others. A record consists of
 * parts, and each part has a rank that says how good its witness was. Of two versions of a part
 * the one with the higher rank stays. So all nodes come to the same records, in whatever order and
 * however often they get them.
 */
#ifndef PGBATON_HA_EVENTS_EVENT_H
#define PGBATON_HA_EVENTS_EVENT_H

#include "ha/state/message.h"

/* Each kind has its own room, so a flood of small events pushes no failover out. */
#define EVENT_CHANGES_MAX 64
#define EVENT_NOTES_MAX   96
#define EVENT_REPORTS_MAX 32

#define EVENT_CONFIGS_MAX 32 /* More notes of this kind push out only each other. */

#define EVENT_KIND_SIZE 16
#define EVENT_PATH_SIZE 256

/*
 * Why a primary has ended: the word for programs, whether somebody has planned it, and what is said
 * of its node. The numbers are stored, so add new causes only at the end.
 */
#define EVENT_CAUSE_MAP(X)                                                                       \
    X(UNKNOWN, "unknown", false, "the cause is unknown; check that node's log")                  \
    X(SWITCHOVER, "switchover", true, "a switchover was requested")                              \
    X(FAILOVER, "failover", true, "a failover was requested")                                    \
    X(RESTART, "restart", true, "its PostgreSQL was restarted")                                  \
    X(LEFT, "daemon_stopped", true, "its daemon was shut down cleanly")                          \
    X(UNFIT, "unfit", false, "its PostgreSQL could not serve")                                   \
    X(DIED, "died", false, "its PostgreSQL exited unexpectedly")                                 \
    X(KILLED, "killed", false, "its PostgreSQL was killed")                                      \
    X(BY_HAND, "by_hand", false, "its PostgreSQL was stopped manually")                          \
    X(SILENT, "silent", false, "no other node could reach it")                                   \
    X(REFUSED, "refused", false, "its daemon was gone, and its port refused connections")        \
    X(UNANSWERED, "unanswered", false, "its daemon was running, but could not reach a majority") \
    X(CUT_OFF, "cut_off", false, "it was running, but cut off from a majority of the voters")    \
    X(STOOD_STILL, "stood_still", false, "its daemon hung")                                      \
    X(REBOOTED, "rebooted", false, "its machine went down and was restarted")                    \
    X(DAEMON_DOWN, "daemon_down", false, "its daemon was killed or crashed")                     \
    X(GUARD, "guard", false, "no majority confirmed it as the primary within ttl")               \
    X(PROMOTION, "promotion", true, "the promotion of its cluster was requested")                \
    X(RESTORE, "restore", true, "its PostgreSQL was stopped for a restore")

enum event_cause {
#define X(code, word, planned, text) EVENT_CAUSE_##code,
    EVENT_CAUSE_MAP(X)
#undef X
    EVENT_CAUSES,
};

/* Why a change has lost nothing. The numbers are stored too. */
enum event_proof {
    EVENT_PROOF_NONE,
    EVENT_PROOF_SAME_FILES,  /* The same node went on with the same files. */
    EVENT_PROOF_ALL_WAL,     /* The old primary has told where its WAL ends. */
    EVENT_PROOF_SYNCHRONOUS, /* The standbys for which its commits waited have told it. */
    EVENT_PROOF_STANDBY,     /* It led a standby cluster, and had no commits of its own. */
    EVENT_PROOFS,
};

/* What every record begins with. */
struct event_head {
    uint64_t node; /* These two name the record. */
    uint64_t id;
    uint64_t wall_ms;
    bool is_unsent; /* This node has changed it, and has not told the others yet. */
};

/* The time without a primary, as one node has seen it. */
struct event_outage {
    uint64_t rank;
    uint64_t since_wall_ms;
    uint64_t duration_ms;
    bool is_minimum;              /* It had begun before the daemon of this witness started. */
    uint64_t last_commit_wall_ms; /* Then: writes went on at least until this; 0: not known. */
    bool kept_serving;
    bool was_shutdown; /* All nodes were stopped in order. */
    enum event_cause cause;
    char detail[PG_TEXT_SIZE];
    char obstacle[HA_WHY_SIZE]; /* Why no node took over for a while; "": nothing held it up. */
};

struct event_candidate {
    char name[CLUSTER_NAME_SIZE];
    uint64_t lsn; /* 0: not known. */
    uint64_t lag_bytes;
    char why_not[64]; /* "": it could have taken over. */
};

/* What was known when the next primary was chosen. */
struct event_choice {
    uint64_t rank;
    uint64_t request_id;
    enum event_proof proof;
    uint64_t last_lsn; /* The old primary had written at least this far. */
    uint32_t count;
    struct event_candidate candidates[CLUSTER_MEMBERS_MAX];
};

/* What only the node of the old primary knows. It may tell it days later. */
struct event_testimony {
    uint64_t rank;
    enum event_cause cause;
    char detail[PG_TEXT_SIZE];
    bool was_fenced;     /* Its guard has ended PostgreSQL. */
    bool was_suspended;  /* PostgreSQL was frozen. */
    uint64_t earlier_ms; /* It could not serve for this long before the others learned of it. */
    uint64_t end_lsn;    /* Of its WAL; 0: not known. */
    bool was_shut_down;  /* For a restart, PostgreSQL has ended with a shutdown checkpoint. */
    bool lost_nothing;   /* The WAL that only it had was read, and has no transaction. */
    bool has_other_wal;  /* Its WAL differs from the new primary's even before their fork. */
};

/* What only the node of the new primary knows: it served, but no commit was acknowledged until its
 * synchronous standbys had come. */
struct event_wait {
    uint64_t ms;
    bool lasts; /* Nobody has seen its end. */
};

/* The long work that was last seen on the old primary. Its own node has the highest rank. */
struct event_work {
    uint64_t rank; /* 0: no witness knows. */
    uint32_t index_count;
    char text[PG_TEXT_SIZE]; /* As in struct pg_long_work; "": there was none. */
};

/* What the user's command on_event was told of a change. The numbers are stored, and the higher one
 * stays. */
enum event_told {
    EVENT_TOLD_NOTHING,
    EVENT_TOLD_POSSIBLE_LOSS,
    EVENT_TOLD_NO_LOSS,
    EVENT_TOLD_LOSS,
};

/* Whether logical subscribers may have skipped commits, see ha/findings/subscribers.c. The numbers
 * are stored, and the higher one stays. */
enum event_subscribers {
    EVENT_SUBSCRIBERS_UNASKED,
    EVENT_SUBSCRIBERS_IN_DOUBT,
    EVENT_SUBSCRIBERS_ANSWERED,
};

/* A primary has ended, and the epoch `head.id` serves in its place. */
struct event_change {
    struct event_head head; /* The time is that of the grant, and the node is 0. */
    uint64_t from_epoch;
    uint64_t from_node;
    char from[CLUSTER_NAME_SIZE];
    char to[CLUSTER_NAME_SIZE];
    uint64_t start_lsn; /* Up to here the new primary had the WAL. */
    char reason[CLUSTER_REASON_SIZE];
    char proof[CLUSTER_PROOF_SIZE];
    bool acknowledged; /* Somebody knows that commits may be lost. */
    bool is_restore;   /* A restore held the pause on that node, ... */
    uint32_t
        restored_timeline; /* ... and other data serve on this timeline; 0: the same ones do. */
    enum event_told told;
    enum event_subscribers subscribers;
    struct event_outage outage;
    struct event_testimony testimony;
    struct event_choice choice;
    struct event_wait wait;
    struct event_work work;
};

/* The kinds of notes on which the code depends. Programs read these words. */
#define EVENT_REQUEST    "request"
#define EVENT_SUSPENSION "suspension"
#define EVENT_NO_PRIMARY "no_primary"
#define EVENT_CONFIG     "config"

/* Anything else: a request, a suspension, or what the daemon has done by itself. */
struct event_note {
    struct event_head head;
    uint64_t rank; /* Only its own node changes it. */
    uint64_t epoch;
    uint64_t duration_ms; /* 0: none. */
    uint32_t repeats;     /* This many like it came shortly before. */
    char kind[EVENT_KIND_SIZE];
    char name[CLUSTER_NAME_SIZE];
    char caller[CLUSTER_HOST_SIZE]; /* Who has asked for it; "": nobody. */
    char text[HA_WHY_SIZE];
};

/* Transactions that only one node had. The others know it too, for when that node is down. */
struct event_report {
    struct event_head head;
    bool acknowledged;
    char name[CLUSTER_NAME_SIZE];
    char directory[EVENT_PATH_SIZE];
    struct pg_lost_wal wal;
};

/* All zero says that all is well. */
struct event_verdict {
    uint32_t level; /* enum verdict_level */
    uint32_t sum;   /* Of the findings that count for it. */
};

/* The last verdict that on_event was told, on whichever node. */
struct event_told_verdict {
    uint64_t rank;
    struct event_verdict verdict;
};

/* All zero is an empty store. Memory that is not needed yet is not touched. */
struct event_store {
    uint32_t cluster; /* See event_set_cluster(); 0: not known yet. */
    bool is_unsaved;
    bool has_unsent;
    uint32_t change_count;
    uint32_t note_count;
    uint32_t report_count;
    /* No primary serves now, as far as this node knows. It has no id yet, and is not sent. */
    bool is_open;
    struct event_change open;
    struct event_note asked; /* It is recorded when the request with its id has succeeded. */
    struct event_told_verdict told_verdict;
    uint64_t tells_since_wall_ms; /* Since when this node has on_event; 0: it has none. */
    /* In no order. */
    struct event_change changes[EVENT_CHANGES_MAX];
    struct event_note notes[EVENT_NOTES_MAX];
    struct event_report reports[EVENT_REPORTS_MAX];
};

/* Says of which cluster this node is a member; 0: of none yet. A cluster that is begun anew counts
 * its epochs from 1 again, so the store forgets those of another one. */
void event_set_cluster(struct event_store *store, uint32_t cluster);

/*
 * These merge a record into the store. If that changes something, the store is unsaved; and if
 * `is_own`, the record is to be sent. A full store drops its oldest record, but a change that may
 * have lost commits, also for subscribers, stays for as long as there are others.
 */
void event_merge_change(struct event_store *store, const struct event_change *change, bool is_own);
void event_merge_note(struct event_store *store, const struct event_note *note, bool is_own);
void event_merge_report(struct event_store *store, const struct event_report *report, bool is_own);
void event_merge_verdict(
    struct event_store *store, const struct event_told_verdict *told, bool is_own);

/* NULL: there is none. */
const struct event_change *event_find_change(const struct event_store *store, uint64_t epoch);
const struct event_note *event_find_request(const struct event_store *store, uint64_t id);
/* What the node of the old primary has found out about its crash. */
const struct event_note *event_find_crash(
    const struct event_store *store, const struct event_change *change);

/* True for a note about a crash. Its epoch is that of the primary that crashed, or 0. */
bool event_is_crash(const char *kind);

enum event_loss_state {
    EVENT_LOSS_NONE,
    EVENT_LOSS_POSSIBLE, /* The old primary has not shown yet what only it had. */
    EVENT_LOSS_CERTAIN,
};

struct event_loss {
    enum event_loss_state state;
    uint64_t bytes;                    /* Of WAL, at least. */
    const struct event_report *report; /* The one with the most transactions; NULL: none. */
    bool acknowledged;
};

/* What this change has lost, by all that is known now. */
struct event_loss event_loss_of(const struct event_store *store, const struct event_change *change);

/* The same for a report whose WAL no known change has dropped. For all others the state is NONE. */
struct event_loss event_loss_alone(
    const struct event_store *store, const struct event_report *report);

/* Losses that nobody has acknowledged. */
struct loss_summary {
    uint32_t certain;
    uint32_t possible;
    uint64_t transactions;
    uint64_t bytes;
};

struct loss_summary event_sum_losses(const struct event_store *store);

/* Acknowledges all losses that are known now. If a possible one becomes certain later, it is
 * announced again. */
void event_acknowledge(struct event_store *store);

#endif
