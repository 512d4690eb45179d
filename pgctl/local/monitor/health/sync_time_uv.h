/*
 * pgctl/local/monitor/health/sync_time_uv.h - how long a sync takes on the disk of the WAL.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SYNC_TIME_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SYNC_TIME_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Keeps facts.disk_sync_took_ms and facts.disk_sync_began_ms. Call it with each tick of a server
 * that is up. It writes to the disk only while the primary is slow. */
void sync_time_tick(struct local *local);

#endif
