/*
 * cli/restore/restore.h - what the steps of a restore work with.
 */
#ifndef PGBATON_CLI_RESTORE_RESTORE_H
#define PGBATON_CLI_RESTORE_RESTORE_H

#include "cli/kit/node_sys.h"
#include "cli/kit/operation_sys.h"
#include "cli/pitr/recovery_sys.h"
#include "findings/collect/restore_sys.h"

#define RESTORE_END_SIZE   32
#define RESTORE_ROLES_SIZE 8192
#define RESTORE_SLOTS_SIZE 4096
#define RESTORE_UNDO       "--undo"

/* The journal has these numbers. */
enum restore_stage {
    RESTORE_BESIDE, /* The cluster serves as before. */
    RESTORE_HELD,   /* It may be paused, its primary stopped, and the directories renamed. */
    RESTORE_BACK,   /* That is being taken back. `facts.in` and `facts.out` have changed places. */
    RESTORE_SERVED, /* The other data have served, and the replicas have to follow. */
};

/* What a step has found out as the owner of the data. It has no pointers, because it comes from
 * another process. */
struct restore_facts {
    uint64_t left_wall_ms;          /* When the cluster has left its timeline. */
    uint64_t checkpoint_lsn;        /* The last one of the data that have come in. */
    bool is_clean;                  /* Their WAL ends with that checkpoint. */
    char in[RESTORE_END_SIZE];      /* The set that comes in, ... */
    char out[RESTORE_END_SIZE];     /* ... and what the present one becomes. */
    char roles[RESTORE_ROLES_SIZE]; /* SQL that gives the daemon's roles their present logins. */
    /* The slots that the subscriptions of the present data use, as an SQL array; "": not known. */
    char subscribed[RESTORE_SLOTS_SIZE];
    uint32_t most_slots; /* max_replication_slots; 0: not known. */
};

struct restore {
    struct ctl *ctl;
    struct operation operation;
    const char *what;  /* The target as it was typed, or RESTORE_UNDO. */
    const char *table; /* Of --list-changes, as it was typed; or NULL. */
    const char *table_database;
    bool force;
    bool only_check;
    struct this_node node;
    struct this_node_config config;
    char data[DIRS_PATH_SIZE]; /* The node's data directory, without links in its path; "": no node.
                                */
    char programs[THIS_NODE_PATH_SIZE];
    uint32_t major;
    const struct node *cluster; /* NULL: no daemon answers. */
    struct recovery recovery;   /* Its `dir` is the copy, or the set that comes in. */
    struct restore_facts facts;
    enum restore_stage stage;
    bool had_losses; /* The cluster had reported some before, which nobody has acknowledged. */
    uint64_t epoch;  /* In which the restore has ended its pause; 0: somebody else has ended it. */
};

#endif
