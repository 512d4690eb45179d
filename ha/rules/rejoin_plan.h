/*
 * ha/rules/rejoin_plan.h - the one plan for a standby: when it waits, follows, is restarted,
 * rewound or cloned, and when it stays as it is. Pure.
 *
 * rejoin.h says what the grants tell about its WAL. The plan adds the flaws of its files, the state
 * of its server and the settings. ha/member/standby.c carries the plan out.
 */
#ifndef PGBATON_HA_RULES_REJOIN_PLAN_H
#define PGBATON_HA_RULES_REJOIN_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "ha/rules/flaws.h"
#include "ha/state/cluster.h"
#include "pgctl/pgctl.h"

enum rejoin_step {
    REJOIN_STEP_WAIT,
    REJOIN_STEP_START,
    REJOIN_STEP_FOLLOW,
    REJOIN_STEP_RESTART,
    REJOIN_STEP_REWIND,
    REJOIN_STEP_CLONE,   /* Its WAL diverged. */
    REJOIN_STEP_RECLONE, /* It is on the line, and its turn for a new copy has come. */
    REJOIN_STEP_STAY,    /* It keeps its files, and does not follow. */
};

/* X(name, step, why) */
#define REJOIN_PLAN_MAP(X)                                                                         \
    X(WAIT, WAIT, "")                                                                              \
    X(WAIT_BETWEEN_CLONES, WAIT,                                                                   \
      "its WAL diverged again soon after a clone, so the next clone is delayed: check that "       \
      "create_replica_methods copies the current primary")                                         \
    X(START, START, "to follow the primary")                                                       \
    X(FOLLOW, FOLLOW, "")                                                                          \
    X(FORGET_TIMELINE, RESTART,                                                                    \
      "it is waiting for a timeline that the primary does not have, and only a restart ends that " \
      "wait")                                                                                      \
    X(MEASURE_FOREIGN, RESTART,                                                                    \
      "it was started outside of pgbaton, and only its files show where its WAL ends")             \
    X(MEASURE_WAITING, RESTART,                                                                    \
      "it receives no WAL, so its files are checked to see whether it needs a rewind")             \
    X(REWIND, REWIND, "its WAL diverged")                                                          \
    X(CLONE, CLONE, "its WAL diverged and cannot be rewound")                                      \
    X(RECLONE_DAMAGED, RECLONE, "its files are damaged")                                           \
    X(RECLONE_NO_WAL, RECLONE, "the primary has removed WAL that it needs")                        \
    X(STAY, STAY, "")                                                                              \
    X(STAY_BEFORE_REWIND, STAY, "")                                                                \
    X(STAY_BEFORE_CLONE, STAY, "")

enum rejoin_plan {
#define X(name, step, why) REJOIN_PLAN_##name,
    REJOIN_PLAN_MAP(X)
#undef X
};

enum rejoin_server {
    REJOIN_SERVER_STOPPED,  /* Its files were measured. */
    REJOIN_SERVER_STARTING, /* It is not consistent yet. */
    REJOIN_SERVER_SILENT,   /* It runs, and the daemon cannot log in. */
    REJOIN_SERVER_RUNNING,
};

/* The flaws on which the plan depends. */
#define REJOIN_FLAWS                                                                           \
    (FLAW_FORKED | FLAW_RESET | FLAW_TORN | FLAW_TEAR_OPEN | FLAW_DIVERGED | FLAW_EMPTY_FORK | \
     FLAW_ARCHIVE_BRANCH | FLAW_TABLES_AHEAD | FLAW_HALF_REWOUND)

struct rejoin_input {
    const struct cluster *cluster;
    const struct pg_upstream *primary;
    const struct pg_facts *facts;
    enum rejoin_server server;
    uint32_t flaws;

    struct {
        struct pg_position now;      /* As a running server tells it. */
        struct pg_position at_start; /* lsn 0: it is not known, or the server has got more since. */
        bool is_exact_at_start;      /* Otherwise there may be more. */
        bool is_known;               /* One of them tells from where it would follow. */
    } end;

    struct {
        uint64_t epoch;  /* Whose primary it was last told to follow; 0: none since its start. */
        bool is_current; /* That is still the right server, slot and timeline. */
        uint64_t for_ms;
        bool was_restarted; /* In this epoch, to forget a timeline. */
        uint64_t idle_ms;   /* For this long its start has not moved. */
    } follows;

    struct {
        bool is_allowed; /* use_pg_rewind */
        bool is_done;    /* In this epoch. */
        bool has_failed; /* Twice in this epoch. */
        bool is_due;     /* The pause after a failure is over. */
        bool is_held_back;
    } rewind;

    struct {
        bool if_diverged; /* The three settings remove_data_directory_on_... */
        bool if_wal_is_missing;
        bool if_rewind_fails;
        bool is_due; /* The pause after the last copy is over. */
        bool is_held_back;
        bool is_wished; /* It lacks WAL or is damaged, and waits for its turn ... */
        bool has_turn;  /* ... which has come. */
    } clone;
};

enum rejoin_plan rejoin_plan(const struct rejoin_input *input);

enum rejoin_step rejoin_plan_step(enum rejoin_plan plan);
/* The reason, for the log or for `list`; "" if the plan has none of its own. */
const char *rejoin_plan_why(enum rejoin_plan plan);

/* True if the server streams from the right upstream, and nothing speaks against that. */
bool rejoin_streams(const struct rejoin_input *input);

/* True if files with this record and timeline are on the line wherever their WAL ends, as those are
 * that were cloned from there. */
bool rejoin_is_on_line(
    const struct cluster *cluster, uint32_t primary_timeline, const struct pg_record *record,
    uint32_t timeline);

#endif
