/*
 * pgctl/local/monitor/health/start_progress_uv.h - what people are shown of a start, and of the
 * next one.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_START_PROGRESS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_START_PROGRESS_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Keeps the facts about parameters that wait for a restart. */
void watch_ask_settings(struct local *local);
/* While the server starts, facts.progress tells how far replay has come. This also keeps
 * facts.worked_ms, for a start and for the replay of a standby. */
void watch_show_replay(struct local *local);

#endif
