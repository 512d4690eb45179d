/*
 * pgctl/local/monitor/drift/inheritance_uv.h - a primary keeps the record of
 * pgctl/format/inheritance.h, and a replica gives up what it has inherited as a primary.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_INHERITANCE_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_INHERITANCE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* It looks only after a reload or a change of role, and writes only what differs. */
void inheritance_watch(struct local *local);
void inheritance_forget(struct local *local);

/* A step of PREPARE_STOP, because a switchover may follow ALTER SYSTEM at once. It calls
 * `next` after at most LOCAL_QUERY_MS, even if the record could not be written. */
void inheritance_record_now(struct local *local, local_step *next);

#endif
