/*
 * ha/rules/turn.h - work that costs a replica its service, and that replicas do one at a time.
 * Pure.
 *
 * A node first says for a while that it wants its turn, so that all nodes know of each other. If
 * the work has not helped, the next turn comes later each time.
 */
#ifndef PGBATON_HA_RULES_TURN_H
#define PGBATON_HA_RULES_TURN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/time.h"

#define TURN_WISH_MS 2000

struct turn {
    uint64_t wish_ms; /* Since when this node wants one; 0: it does not. */
    uint64_t last_ms; /* When the last one began or ended. */
    uint32_t count;   /* How many there were in a row. */
};

/* True if the other nodes have had the time to hear of the wish. */
static inline bool turn_is_announced(const struct turn *turn, uint64_t now_ms)
{
    return time_has_lasted(turn->wish_ms, TURN_WISH_MS, now_ms);
}

/* How long the next one has to wait: `first_ms` after the first, and up to `most_ms`. */
static inline uint64_t turn_backoff_ms(
    const struct turn *turn, uint64_t first_ms, uint64_t most_ms, uint64_t now_ms)
{
    return time_since(
        time_pause(first_ms, turn->count, most_ms), time_since(now_ms, turn->last_ms));
}

static inline void turn_begin(struct turn *turn, uint64_t now_ms)
{
    turn->count++;
    turn->last_ms = now_ms;
}

#endif
