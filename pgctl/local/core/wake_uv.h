/*
 * pgctl/local/core/wake_uv.h - how a file wakes the layers above it.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_WAKE_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_WAKE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* What local_open() hands down, so that no file has to name a function above it. */
struct local_roof {
    uv_timer_cb flush;
    uv_timer_cb tick;
    local_step *finish_close;
};

/* Facts have changed, or something is done: tell the owner in the next turn of the loop. */
void local_flush(struct local *local);
/* The next tick comes in the next turn of the loop. */
void watch_soon(struct local *local);
/* The same, and again every few milliseconds for a moment: all clients wait for what it shows. */
void watch_eagerly(struct local *local);
void watch_adopt(struct local *local); /* For a server that the guard does not know. */

/* These count the things that must end before this struct can be freed. */
void local_hold(struct local *local);
void local_unhold(struct local *local);

#endif
