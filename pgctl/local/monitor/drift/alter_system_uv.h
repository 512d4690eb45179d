/*
 * pgctl/local/monitor/drift/alter_system_uv.h - what people have set on this node alone: with ALTER
 * SYSTEM, or in a generated pg_hba.conf. ha/findings/config_drift.c compares the nodes.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_ALTER_SYSTEM_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_ALTER_SYSTEM_UV_H

#include "pgctl/local/local_impl_uv.h"

#define BY_HAND_EVERY_MS 2000

/* Looks at the two files. It asks the server only after a change or a reload. */
void by_hand_watch(struct local *local);
void by_hand_forget(struct local *local);

#endif
