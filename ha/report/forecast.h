/*
 * ha/report/forecast.h - what would happen if the primary or a whole site were lost now. Pure.
 *
 * The answer comes from the code that chooses (rules/choose.h), as if each replica had pledged what
 * it has at this moment. Every view shows this one answer.
 */
#ifndef PGBATON_HA_REPORT_FORECAST_H
#define PGBATON_HA_REPORT_FORECAST_H

#include "ha/state/cluster.h"
#include "ha/state/message.h"

struct ha;

enum forecast_state {
    FORECAST_NO_PRIMARY, /* There is none that could be lost. */
    FORECAST_OK,         /* A node takes over, and nothing is lost. */
    FORECAST_RISK, /* A node takes over, and commits or a slot may be lost, or commits wait. */
    FORECAST_NONE, /* No node takes over. */
};

struct forecast_candidate {
    uint64_t node;
    uint64_t lsn;        /* Where its WAL ends; 0: not known. */
    uint64_t lag_bytes;  /* What it lacks of the WAL of the last primary, if `lsn` is known. */
    uint64_t replay_ms;  /* How long it would replay before its promotion. */
    const char *why_not; /* It follows the name; NULL: nothing is wrong with this node. */
    const char *text;    /* The same, or else whether it takes over. */
};

#define FORECAST_TEXT_SIZE 640

struct forecast {
    enum forecast_state state;
    uint64_t primary;       /* 0: none. */
    uint64_t successor;     /* 0: none. The primary itself, if it outlasts the loss of a site. */
    bool synchronous;       /* The successor has every commit that a client was told of. */
    uint64_t bytes_at_risk; /* With such commits. Without a successor: what the best node lacks. */
    uint64_t replay_bytes;  /* What the successor has to replay before its promotion, ... */
    uint64_t replay_ms;     /* ... and how long that takes. */
    bool slots_at_risk;
    char slot[PG_NAME_SIZE];   /* One of these slots; "" if the name is not known. */
    uint64_t unarchived_bytes; /* WAL that the archive lacks. The successor archives what it has. */
    bool commits_wait;         /* After the loss of a site no replica could confirm them. */
    uint32_t voters;
    uint32_t voters_left;          /* They are heard, stay, and are not lost. */
    uint32_t nodes_may_fail;       /* This many more voters may fail, and a majority is left. */
    char reason[HA_WHY_SIZE];      /* Why no node takes over, or "". */
    const char *help;              /* What helps against that or an outage, or "". */
    char text[FORECAST_TEXT_SIZE]; /* The answer, in whole sentences. */
    uint32_t count;
    struct forecast_candidate candidates[CLUSTER_MEMBERS_MAX]; /* No witness, and no primary. */
};

void forecast_make(const struct ha *ha, struct forecast *forecast);

/* The same if all members of the site, which is not "", were lost at once. Members without a site
 * are not lost. If the primary is elsewhere and serves on, it is its own successor, and
 * `synchronous` is true. If it would lose its majority, the state is FORECAST_NONE. */
void forecast_for_site(const struct ha *ha, const char *site, struct forecast *forecast);

struct forecast_site {
    char name[CLUSTER_NAME_SIZE];
    uint32_t votes;      /* When all members are there. */
    bool confirms_alone; /* It has the primary, and enough replicas to confirm a commit. */
    struct forecast forecast;
};

struct forecast_sites {
    uint32_t votes; /* Of the whole cluster, when all members are there. */
    uint32_t count; /* 0 if no member has a site, or if all have the same. */
    struct forecast_site sites[CLUSTER_MEMBERS_MAX]; /* Sorted by name. */
};

void forecast_for_sites(const struct ha *ha, struct forecast_sites *all);

/* Adds to the status of a primary what the others need for their forecast. */
void forecast_tell(const struct ha *ha, struct ha_status *status);

/* "ok", "risk", "none" or "no_primary" */
const char *forecast_state_name(enum forecast_state state);

#endif
