/*
 * pgctl/local/monitor/backup/backup_uv.h - the backups of auto_backup, which pgBackRest makes.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_BACKUP_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_BACKUP_UV_H

#include "pgctl/local/local_impl_uv.h"

/* It is called with each answer to the status query. */
void backup_watch(struct local *local);
/* True while the first backup is on its way, and nothing else has gone wrong. PostgreSQL archives
 * before the stanza exists, and counts that as a failure until the backup gives it more WAL. */
bool backup_is_beginning(const struct local *local);
/* People reload when they have repaired something, so what has failed is tried again at once. */
void backup_take_settings(struct local *local);
/* Ends a pgBackRest that runs. */
void backup_forget(struct local *local);
void backup_free(struct local *local);

#endif
