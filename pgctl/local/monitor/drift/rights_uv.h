/*
 * pgctl/local/monitor/drift/rights_uv.h - the right to write messages into the WAL, up to
 * PostgreSQL 15.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_RIGHTS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_RIGHTS_UV_H

#include "pgctl/local/local_impl_uv.h"

struct rights {
    bool checked; /* The log has told of it. */
};

/* Warns once if the settings ask for the limit on messages, and everybody may end all servers all
 * the same. It is called when the watch is connected. */
void rights_check(struct local *local);

#endif
