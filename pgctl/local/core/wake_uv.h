/*
 * pgctl/local/core/wake_uv.h - how a file wakes the layers above it.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_WAKE_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_WAKE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* What a file tells the layers above it. The table of monitors_uv.c says who hears it. */
enum local_news {
    NEWS_ACTION_ENDED,
    NEWS_SERVER_CHANGED, /* Something from which facts.run is judged has changed. */
    NEWS_WAL_END_WANTED, /* The control file and the end of the WAL are to be read. */
    NEWS_LOOK_WANTED,    /* The data directory may be another one. */
    NEWS_LOOK_DONE,
    NEWS_COPIES_AWAITED, /* A switchover waits for the copies of logical slots here. */
    NEWS_DISK_FULL,      /* The record or the configuration files have found no room. */
};

/* What local_open() hands down, so that no file has to name a function above it. */
struct local_roof {
    uv_timer_cb flush;
    uv_timer_cb tick;
    local_step *finish_close;
    void (*hear)(struct local *local, enum local_news news);
};

/* The news is heard during this call, so the caller can count on what it has done. */
void local_announce(struct local *local, enum local_news news);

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
