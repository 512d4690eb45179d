/*
 * pgctl/local/service/priority_uv.h - which processes go first while the primary changes.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_PRIORITY_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_PRIORITY_UV_H

#include "pgctl/local/local_impl_uv.h"

/* The processes that go first. */
struct priority {
    uv_timer_t timer; /* It runs until all processes have their usual priority again. */
    uint64_t since_ms;
    uint32_t streams; /* WAL senders and receivers that were raised since then. */
    bool is_restoring;
};

/* The processes that a change of primary needs go first: for a second, and during a promotion. */
void local_raise_priority(struct local *local);
/* Ends that now, for a daemon that ends. It looks at every session. */
void local_restore_priority(struct local *local);
/* True for a moment after local_raise_priority(). Queries that only inform people wait then. */
bool local_is_in_haste(const struct local *local);
/* Ends what a daemon before this one may have left of that. */
void local_tidy_priority(struct local *local);

#endif
