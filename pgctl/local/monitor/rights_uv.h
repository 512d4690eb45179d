/*
 * pgctl/local/monitor/rights_uv.h - a warning of a right that everybody has in older clusters.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_RIGHTS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_RIGHTS_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Whether the log has told of it. */
struct rights {
    bool checked;
};

/* Warns once if everybody may end all servers. It is called when the watch is connected. */
void rights_check(struct local *local);

#endif
