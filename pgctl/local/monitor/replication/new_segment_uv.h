/*
 * pgctl/local/monitor/replication/new_segment_uv.h - a standby does not fill a new WAL segment with
 * zeros while a change of primary waits for it.
 *
 * That happens twice. With an archive the shutdown checkpoint begins a new segment, and the stop
 * waits until each standby has it. And the first commits of the next primary wait for a segment of
 * its timeline. So for these moments wal_init_zero is off, unless the user has set it. Such a
 * segment is as durable as any other, but gets its disk space only as it is written.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_REPLICATION_NEW_SEGMENT_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_REPLICATION_NEW_SEGMENT_UV_H

#include "pgctl/local/local_impl_uv.h"

/* For the action FOLLOW, before it writes the files. */
void new_segment_follow(struct local *local);

/* Sets the parameter back when the stream has brought the new timeline, or after some seconds. */
void new_segment_tick(struct local *local);

#endif
