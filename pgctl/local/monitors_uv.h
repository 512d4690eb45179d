/*
 * pgctl/local/monitors_uv.h - all that watches a running server, and all that hears news.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITORS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITORS_UV_H

#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/local_impl_uv.h"

enum monitor_moment {
    MONITOR_AFTER_STATUS, /* The status query was answered, so there is a session. */
    MONITOR_EACH_TICK,    /* A server runs. It may let nobody in. */
};

/* Runs the monitors of this moment that are due, in the order of the table. */
void monitors_run(struct local *local, enum monitor_moment moment);
/* Calls all that hear this news, in the order of their table. */
void monitors_hear(struct local *local, enum local_news news);
/* Call this when the server is gone, or when the daemon ends. */
void monitors_forget(struct local *local);

#endif
