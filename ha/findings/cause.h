/*
 * ha/findings/cause.h - the one thing from which the other problems of this node follow.
 *
 * A server that ends, starts and loses its stream shows another symptom each second. Their cause
 * stays the same, so people read it in their place.
 */
#ifndef PGBATON_HA_FINDINGS_CAUSE_H
#define PGBATON_HA_FINDINGS_CAUSE_H

#include <stdbool.h>
#include <stdint.h>

struct ha;

struct ha_cause {
    bool was_up;
    bool has_died;     /* A server has ended by itself, and no later one works yet. */
    uint64_t start_id; /* Of that server. */
    bool is_known;     /* All its processes are gone, so the guard has told how it ended. */
    int signal;        /* It ended the postmaster; 0: none did. */
    uint64_t again_ms; /* Since when the next server is up; 0: it is not. */
};

void cause_tick(struct ha *ha);

#endif
