/*
 * pgctl/local/monitor/health/space_uv.h - disk space that runs low: what takes it, and the reserve.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SPACE_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_SPACE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Keeps the reserve files and the sizes in facts.space. Call it with each tick, whether a server
 * runs or not. */
void space_watch(struct local *local);

#endif
