/*
 * pgctl/local/monitor/drift/members_uv.h - keeps the list of the members in the data directory.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_MEMBERS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_MEMBERS_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Writes the list if it has changed. No action may run, because one may need an empty directory. */
void members_tick(struct local *local);

/* Call this when the server is gone. The next one may have other files. */
void members_forget(struct local *local);

#endif
