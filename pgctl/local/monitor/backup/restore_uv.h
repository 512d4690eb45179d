/*
 * pgctl/local/monitor/backup/restore_uv.h - restore_command, and the archive of another site.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_RESTORE_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_RESTORE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Call this after each status query. */
void restore_watch(struct local *local);
/* This one needs no session, and is called with each tick. */
void restore_tick(struct local *local);
/* Call this when the server is gone. */
void restore_forget(struct local *local);
/* For the action FOLLOW: leaves restore_command out while the stream brings a new timeline. */
void restore_put_off(struct local *local);

#endif
