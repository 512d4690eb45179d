/*
 * pgctl/local/monitor/backup/push_path_uv.h - whether the user's call of pgBackRest would archive
 * the WAL of this node. See backup/pgbackrest/push_path.h.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_PUSH_PATH_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_PUSH_PATH_UV_H

#include "pgctl/local/local_impl_uv.h"

void push_path_watch(struct local *local);
/* Call this when the server is gone. */
void push_path_forget(struct local *local);

#endif
