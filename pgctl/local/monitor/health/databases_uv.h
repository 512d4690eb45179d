/*
 * pgctl/local/monitor/health/databases_uv.h - asks the server what findings/collect/databases.h
 * wants to know. It reads only shared catalogues, so it logs in to no other database.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_DATABASES_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_HEALTH_DATABASES_UV_H

#include "pgctl/local/local_impl_uv.h"

#define DATABASES_EVERY_MS 15000

void databases_watch(struct local *local);
void databases_forget(struct local *local);

#endif
