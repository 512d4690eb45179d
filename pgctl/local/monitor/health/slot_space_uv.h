/*
 * pgctl/local/monitor/health/slot_space_uv.h - the WAL that slots retain, and the progress of their
 * consumers.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SLOT_SPACE_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SLOT_SPACE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Keeps the findings and the metrics, and drops a logical slot before its WAL fills the disk. Call
 * it after each status query. */
void slot_space_watch(struct local *local);
/* Call this when the server is gone, or when the daemon ends. */
void slot_space_forget(struct local *local);

/* The most WAL that a slot retains which belongs to no member. */
uint64_t slot_space_most_bytes(const struct local *local);

#endif
