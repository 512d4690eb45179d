/*
 * pgctl/local/monitor/replication/wal_start_uv.h - where the WAL of a primary continues after a
 * start. ha/wal_loss.c decides from this whether the primary has lost WAL.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_REPLICATION_WAL_START_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_REPLICATION_WAL_START_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Keeps facts.wal_start. It is called after each status query. */
void wal_start_watch(struct local *local);

#endif
