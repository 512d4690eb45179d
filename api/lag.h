/*
 * api/lag.h - the lag of each replica in the last hour, as this node saw it. Pure.
 *
 * Each step keeps its highest lag, so a short peak is not lost. Nothing is stored on a disk.
 */
#ifndef PGBATON_API_LAG_H
#define PGBATON_API_LAG_H

#include <stdint.h>

#include "api/show.h"

#define LAG_STEPS    360
#define LAG_STEP_MS  10000
#define LAG_EVERY_MS 2000 /* How often the owner calls lag_note(). */
#define LAG_UNKNOWN  UINT64_MAX

enum lag_kind {
    LAG_RECEIVE,
    LAG_REPLAY,
    LAG_KINDS,
};

struct lag_member {
    char name[CLUSTER_NAME_SIZE];         /* "": this place is free. */
    uint64_t peaks[LAG_KINDS][LAG_STEPS]; /* Bytes plus 1, or 0 if the lag was not known. */
};

/* It begins with all zeros. */
struct lag {
    uint64_t step; /* The newest one, counted from the start of the clock. */
    struct lag_member members[CLUSTER_MEMBERS_MAX];
};

/* Notes the lags of this moment, and forgets the nodes that are no members any more. */
void lag_note(struct lag *lag, const struct show *show);

/* The highest lag in bytes, `age` steps before the newest one. It is LAG_UNKNOWN if the member was
 * the primary, was not heard, or had no primary to be compared with. */
uint64_t lag_peak(
    const struct lag *lag, const struct lag_member *member, enum lag_kind kind, uint32_t age);

#endif
