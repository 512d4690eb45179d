/*
 * tests/lib/ha_lab.h - a few nodes of the real ha/, with simple models of the log, the network and
 * PostgreSQL. It is for scenarios that read as sentences.
 *
 * The lab is deterministic, and time moves in steps of LAB_STEP_MS. The log is one ordered list.
 * What the leader proposes is decided while it reaches a majority. Every node that reaches the
 * leader applies it one step later. A message takes one step. PostgreSQL is only a position in the
 * WAL, and a guard ends it at the end of its lease. No guard freezes it by itself. If a test sets
 * `facts.freeze`, the server stands still until its daemon thaws or stops it.
 *
 * After every step the lab checks two rules, and fails the test if one is broken. No two nodes are
 * writable, unless the newer one was granted with a proof. And each writable node has a guard whose
 * deadline is not over. For a server that somebody has started without its guard there is another
 * rule: if its daemon runs, the server is gone after LAB_UNGUARDED_MS.
 */
#ifndef PGBATON_TESTS_LIB_HA_LAB_H
#define PGBATON_TESTS_LIB_HA_LAB_H

#include "ha/ha.h"
#include "ha/report/view.h"
#include "tests/lib/test.h"

#define LAB_NODES_MAX   5
#define LAB_STEP_MS     10
#define LAB_LOG_MAX     512
#define LAB_MESSAGES    512
#define LAB_REPLIES_MAX 8
#define LAB_CLUSTER     77 /* As in the name of a timeline. */
#define LAB_OUTSIDE     99 /* As the upstream of a standby leader. */

#define LAB_UNGUARDED_MS 2500

/* The model of a PgBouncer beside a node, whose settings have has_pooler. */
struct lab_pooler {
    uint64_t transaction_ms; /* So long its clients need to come to the end of a transaction. */
    bool clients_wait;       /* It has been told to hold them back. */
    uint64_t waits_from_ms;
};

/* The model of the server of one node, and of its guard. */
struct lab_pg {
    struct pg_facts facts;
    struct pg_action action; /* Kind NONE: nothing is under way. */
    uint64_t action_ends_ms;
    uint64_t lsn;
    uint32_t timeline;
    uint64_t upstream; /* The node from which it streams, or LAB_OUTSIDE; 0: none. */
    /* The newest timeline of an upstream since its start. It asks every later one for it, too. */
    uint32_t aim;
    uint64_t history; /* Bits of the timelines that its own one came from. */
    uint64_t armed_epoch;
    uint64_t fence_at_ms;
    uint64_t deadline_ms;
    bool is_free; /* The cluster is paused, and the guard has no deadline. */
    uint64_t start_count;
    uint32_t rewind_count;
    uint32_t clone_count;
    uint32_t restore_count; /* Clones from a backup, while there was no primary. */
    uint32_t recover_count; /* Starts at which a restored backup would be recovered. */
    uint64_t unguarded_ms; /* Since when it is writable and no guard has a deadline for it; 0: it is
                              not so. */
    struct pg_sync sync;   /* The standbys for which its commits wait. */

    /* What the test wants. */
    bool ignores_sync;         /* It follows no newer rule for its commits. */
    uint32_t named_by;         /* The cluster in the name of its timeline. */
    bool stalled;              /* It is connected but receives nothing, so it stays behind. */
    bool reconnects;           /* Its connection has ended, and it has not noticed yet. */
    bool has_twin;             /* Another machine streams from its upstream under its name. */
    enum pg_demotion demotion; /* The last one that a FOLLOW has had, if it had any. */
    bool gets_no_wal;          /* It finds no upstream, and nobody knows why ... */
    bool wal_removed; /* ... or because the upstream has removed what it lacks, until it is cloned.
                       */
    bool brings_branch;        /* A clone of it gets WAL of a branch that was given up. */
    bool is_damaged;           /* It ends as soon as it follows, until it is cloned. */
    bool machine_at_fault;     /* It ends too, and a clone does not help. */
    bool fetches;              /* It gets the tail of the WAL from the daemon of a dead primary. */
    enum pg_result comparison; /* What COMPARE ends with, ... */
    uint32_t compare_count;    /* ... and how often it has run. */
    bool has_damaged_page;     /* No clone from it succeeds. */
    bool fails_to_promote;
    bool fails_to_cut;
    bool fails_to_initialise;
    bool fails_to_record;  /* Its disk is full: it is neither left to users nor taken back. */
    bool port_is_taken;    /* A server runs from a copy of its directory. */
    bool has_old_guard;    /* It does not know what a pause is. */
    uint32_t start_deaths; /* It dies this often while it starts. */
    bool refuses_rewind;
    bool delays_replay; /* Since its start it has got no WAL, and what it has it replays late. */
    bool has_strayed;   /* A primary outside goes on without its last WAL, until it is rewound. */
    bool hides_end;     /* It is started before anybody has found the end of its WAL. */
    uint64_t unreplayed_bytes; /* Its last WAL, of which a running server does not tell yet. */
    bool needs_wal;            /* It becomes consistent only with WAL from an upstream. */
    uint64_t consistent_lsn;   /* Its tables need WAL up to here; 0: they have it. */
    bool shuts_out;            /* Nobody can log in before it gets WAL from an upstream. */
    bool fails_to_prepare;     /* Nobody could log in after a stop. */
    bool fails_to_stop;        /* A fast stop does not end, because a session hangs. */
    bool hangs;                /* The next actions never end. */
    bool outlives_fence;       /* Its processes wait for a disk, so the guard cannot end them. */
    uint32_t control_timeline; /* The timeline that it reports while it does not stream; 0: the true
                                  one. */
    uint64_t promote_ms;       /* How long a promotion takes; 0: as usual. */
    uint64_t prepare_ms;       /* The same for the work before a stop ... */
    uint64_t stop_ms;          /* ... and of a fast stop. */
    uint64_t recovery_ms;      /* ... and of a start as the primary. */
    bool recovery_stands;      /* Meanwhile it shows no work. */
    uint64_t replay_rate;      /* Bytes in a second; 0: it replays at once. */
    bool replay_hangs;         /* It replays nothing, and no promotion ends. */
    bool replay_works;         /* ... but its process is busy with one record. */
    uint64_t replayed_ms;      /* When it last replayed. */
};

struct lab_node {
    uint64_t id;          /* From 1. */
    bool up;              /* The daemon runs. */
    bool cut;             /* No message gets in or out. */
    bool misses_statuses; /* All other messages get in. */
    bool deaf;            /* No message gets in; so it cannot lead. */
    uint32_t parted;      /* Bits of nodes. No message goes to them or comes from them. */
    uint64_t start_count;
    void *memory;
    const char *old_version; /* If set, its statuses have this version and old_level. */
    struct ha *ha;
    struct ha_settings settings;
    struct ha_update update;
    struct lab_pg pg;
    struct lab_pooler pooler;
    uint64_t login_ms;     /* With awaits_logins: a port is quiet after this time. */
    bool many_logins_wait; /* ... and the daemon then finds a crowd there. */
    bool is_crowded;       /* Its server has many logins under way. */
    uint32_t log_count;    /* Entries it has ... */
    uint32_t applied_count;
    bool applies_slowly; /* ... and applies one of in each step. */
    bool started_apart;  /* Its daemon was started while it was cut off. */
    bool unnamed;        /* No membership in its log names its store. */
    bool retired;        /* The cluster went on without it. */
    bool kept;           /* That cluster has kept it as a member ... */
    bool starts_over;    /* ... and it has asked for an empty store. */
    bool left_out;       /* The others say that it was removed. */
    bool gets_no_log;    /* It gets messages, but no entries. */
    bool syncs_no_log;   /* Its new entries do not come to its disk. */
    bool lost_its_store; /* It is heard as a stranger. */
    bool is_learner;     /* It has no vote, until a leader gives it one. */
    uint32_t old_level;
    uint32_t reply_count;
    struct ha_reply replies[LAB_REPLIES_MAX];
    bool left;
    bool fatal;
    uint32_t noted[HA_NOTE_KINDS];
    char callbacks[256];    /* As its script is told: "start primary, stop primary". */
    bool paused;            /* The hypervisor has paused the machine, and its clocks stand still. */
    uint64_t lag_ms;        /* How long its clocks have stood still. */
    bool wall_is_right;     /* Its wall clock was corrected after that. */
    uint64_t lease_from_ms; /* Since when it has held a lease without a break; 0: it has none. */
};

struct lab {
    struct ha_stranger visitor;  /* Another node that wants to join; id 0: none. */
    const char *foreign_partner; /* The address of a listed node in another cluster. */
    const char *shared_setting;  /* As in struct ha_raft. */
    bool visitor_joined;
    struct cluster_outcome refusal; /* The last refusal that it got. */
    uint64_t now_ms;
    uint64_t step_ms;
    uint32_t node_count;
    struct lab_node nodes[LAB_NODES_MAX];
    struct ha_dynamic dynamic;
    struct lab_node outside; /* The primary that a standby cluster follows; `cut`: it is lost. */
    uint64_t write_bytes;    /* Clients write this much in each step, if PostgreSQL is writable. */

    /* Where the WAL of the archive ends, and the epoch whose backup is there; lsn 0: there is no
     * archive. */
    struct pg_position archive;
    uint64_t archive_marker;

    /* How long two were writable. One of them must have been paused, or replaced with a proof. */
    uint64_t overlap_ms;

    bool log_stalled; /* There is no leader. Only messages of ha/ still arrive. */
    uint64_t leader;  /* 0: none. */
    uint64_t term;
    uint64_t leaderless_since_ms;
    uint32_t log_count;
    struct lab_entry {
        uint64_t term;
        uint64_t at_ms; /* When it was decided. */
        struct command command;
    } log[LAB_LOG_MAX];

    uint32_t message_count;
    struct ha_message messages[LAB_MESSAGES];
};

/* Makes `count` empty nodes, n1 and so on, with a ttl of 2000 ms. Every call returns the same
 * memory. */
struct lab *lab_new(uint32_t count);

void lab_step(struct lab *lab);
void lab_run(struct lab *lab, uint64_t span_ms);
/* The same in steps that are ten times as long, for minutes and hours. */
void lab_run_long(struct lab *lab, uint64_t span_ms);

/* Runs until the condition is true. If this takes longer than the time limit, the test fails. */
typedef bool (*lab_condition)(const struct lab *lab);
void lab_until_(struct lab *lab, lab_condition condition, uint64_t within_ms, const char *words);
#define lab_until(lab, condition, within_ms) lab_until_(lab, condition, within_ms, #condition)

/* True if a node serves, and all other nodes that are up and not cut off stream from it. */
bool lab_all_is_well(const struct lab *lab);
bool lab_somebody_serves(const struct lab *lab);
/* The same for a standby cluster, whose leader streams from outside. */
bool lab_all_follow_outside(const struct lab *lab);
uint64_t lab_standby_leader(const struct lab *lab);

/* The node that answers /primary with 200; 0: none. */
uint64_t lab_primary(const struct lab *lab);
struct lab_node *lab_node(struct lab *lab, uint64_t id);
const struct cluster *lab_cluster(
    const struct lab *lab); /* Of the node that has most of the log. */

/* The newest entry of this kind in the log. If there is none, the test fails. */
const struct lab_entry *lab_newest(const struct lab *lab, enum command_kind kind);
uint32_t lab_count(const struct lab *lab, enum command_kind kind);

/* Faults. */
void lab_power_off(struct lab *lab, uint64_t id);
void lab_power_on(struct lab *lab, uint64_t id);
void lab_daemon_dies(struct lab *lab, uint64_t id);
void lab_daemon_starts(struct lab *lab, uint64_t id);
/* The hypervisor pauses the machine for this time. None of its clocks counts the time. */
void lab_pause_machine(struct lab *lab, uint64_t id, uint64_t span_ms);
void lab_postgres_dies(struct lab *lab, uint64_t id);
void lab_shut_down_by_hand(struct lab *lab, uint64_t id);
/* Somebody starts the stopped server without the daemon and its guard. It is writable. */
void lab_starts_by_hand(struct lab *lab, uint64_t id);
/* The guard is killed, but the server lives, because it was taken over and is not a child of the
 * guard. */
void lab_guard_dies(struct lab *lab, uint64_t id);

/* Somebody stops PostgreSQL and starts it again, as `pg_ctl restart` does: it is a standby then. */
void lab_restart_by_hand(struct lab *lab, uint64_t id);

/* Requests of people. The answer is the reply with the same id. */
void lab_ask(struct lab *lab, uint64_t at, const struct command *command);
void lab_switchover(struct lab *lab, uint64_t at, uint64_t from, uint64_t to, uint64_t id);
void lab_local(struct lab *lab, uint64_t at, enum ha_local_kind kind, uint64_t id);
void lab_local_with(struct lab *lab, uint64_t at, const struct ha_local *local);

/* Stops the daemons with these digits in order, and at the same time. Each ends as soon as it may.
 * Returns how long that took. */
uint64_t lab_stop(struct lab *lab, const char *nodes);
/* Begins an era that keeps all members, and the others retire at once. Returns why the candidate
 * refuses; NULL: it does not. */
const char *lab_fail_over_without_quorum(struct lab *lab, uint64_t candidate);

/* The reply with this id on this node; NULL: there is none yet. */
const struct ha_reply *lab_reply(const struct lab *lab, uint64_t at, uint64_t id);

#endif
