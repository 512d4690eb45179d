/*
 * ha/member/suspension.h - a primary without a majority is frozen, not killed (rules 37 to 39).
 *
 * With each round the daemon gives the guard a hold. A guard with a hold freezes PostgreSQL at the
 * fence, or when the wall clock jumps. The daemon thaws it under a fresh lease, or kills it when it
 * cannot go on any more. Without a daemon the hold ends after one ttl, and the guard kills it.
 */
#ifndef PGBATON_HA_MEMBER_SUSPENSION_H
#define PGBATON_HA_MEMBER_SUSPENSION_H

#include <stdbool.h>
#include <stdint.h>

#include "ha/state/suspension.h"

struct ha;

struct ha_suspension {
    struct ha_suspension_report report;
    bool is_held;          /* This daemon has given the guard a hold, and has not ended it. */
    uint64_t judged_ms;    /* When it last decided on a hold, ... */
    uint64_t judged_round; /* ... and the newest round at that time. */
    uint64_t freeze;       /* The number of the newest freeze that this daemon knows, ... */
    uint64_t stale_round;  /* ... and the newest round that was sent before it knew. */
    uint64_t thaw_round;   /* The guard was last asked to thaw for this completed round. */
    uint64_t frozen_ms;    /* When the present suspension began. */
    uint64_t thawed_ms;    /* When the last outage ended with a thaw; 0: none did. */
    enum ha_suspension_state end; /* How it ends, if the daemon has begun to kill the server. */
};

/* Call it in each step, after the rounds and before anything else is done with PostgreSQL. */
void suspension_tick(struct ha *ha);

#endif
