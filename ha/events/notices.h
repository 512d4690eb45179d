/*
 * ha/events/notices.h - what the user's command on_event is told, and which node tells it. Pure.
 *
 * People need a notice most when there is no leader and no majority, so nothing here waits for one.
 * The nodes that hear each other take turns. One whose command has succeeded puts a mark into the
 * store of events, and so the others learn of it. If that mark is late or lost, a notice comes
 * twice.
 */
#ifndef PGBATON_HA_EVENTS_NOTICES_H
#define PGBATON_HA_EVENTS_NOTICES_H

#include "ha/events/event.h"

#define NOTICE_SETTLE_MS 5000  /* By then the nodes have told each other what they saw. */
#define NOTICE_TURN_MS   20000 /* A node has this long before the next one tries it too. */

struct ha;
struct ha_view;

enum notice_kind {
    NOTICE_CHANGE,
    NOTICE_VERDICT,
    NOTICE_NONE,
};

struct notice {
    enum notice_kind kind;
    uint64_t epoch; /* These two are of a change ... */
    enum event_told told;
    struct event_verdict verdict; /* ... and the rest of a verdict. */
    bool has_risk;                /* No node would take over, and that has lasted. */
    bool lacks_writes;            /* An outage no longer shows, but no write proves its end. */
};

/* What this node sees now. */
struct notice_moment {
    uint64_t now_ms;
    uint64_t wall_ms;
    uint64_t delay_ms; /* The verdict is told when it has not been the known one for this long. */
    uint32_t place;    /* See notices_find_place(). */
    struct event_verdict verdict;
    uint64_t age_ms;        /* See notices_find_age(). */
    bool lacks_writes;      /* See notices_lack_writes(). */
    uint64_t risk_delay_ms; /* A risk stands, and is told after this long; 0: none is told. */
};

struct notice_turn {
    uint64_t subject; /* It changes when something else is due. */
    uint64_t due_ms;  /* 0: nothing is. */
    uint32_t failures;
    uint64_t failed_ms;
};

/* All zero is the state at the start of a daemon. */
struct notices {
    bool has_looked;
    struct event_verdict own; /* As of the last look ... */
    uint64_t rank_before;     /* ... and the rank of the verdict that was told before it began. */
    bool has_settled;
    struct event_verdict settled; /* The last own verdict of which people know. */
    uint64_t differs_ms;          /* Since when `own` is another one; 0: it is not. */
    uint64_t outage_ms; /* When an outage last showed; 0: writes or a notice have ended it. */
    uint64_t risk_ms;   /* Since when a risk stands; 0: none does. */
    struct notice_turn turns[NOTICE_NONE];
};

/* The verdict of this view. It is another one if a member gains or loses a code that is no note. */
struct event_verdict notices_sum_up(const struct ha_view *view);

/* How long the outage of this view had lasted before it could be found; 0 if there is none, or if
 * it shows at once. That time counts towards the delay. */
uint64_t notices_find_age(const struct ha_view *view);

/* True if the primary tells that no client has written lately. */
bool notices_lack_writes(const struct ha_view *view);

/* True if a pause or the replicas forbid a failover, and nobody has accepted that. */
bool notices_find_risk(const struct ha_view *view);

/* How many nodes have their turn before this one. */
uint32_t notices_find_place(const struct ha *ha);

/* Call this about once a second while this node has a command, even while that runs. Returns what
 * this node is to tell now. */
struct notice notices_look(
    struct notices *notices, struct event_store *store, const struct notice_moment *moment);

/* Call this when it has none any more. What happens until it has one again is never told. */
void notices_rest(struct notices *notices, struct event_store *store);

/* The command for this notice has ended. After a failure the notice is due again later. */
void notices_done(
    struct notices *notices, struct event_store *store, const struct notice *notice,
    bool has_succeeded, uint64_t now_ms, uint64_t wall_ms);

#endif
