/*
 * pgctl/local/action/recover_uv.h - the recovery of a restored backup.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_RECOVER_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_RECOVER_UV_H

#include "pgctl/local/local_impl_uv.h"

/*
 * Recovers a restored backup to its target and stops PostgreSQL there. Then the action goes on with
 * `next`, or it fails. `settings` is a map like recovery_conf; NULL: as the files of the backup
 * say.
 */
void recover_begin(struct local *local, const struct node *settings, local_step *next);

/*
 * Recovers a restored backup with all WAL that the archive has, and leaves it a standby. Then the
 * control file is known, and the action goes on with `next`. `restores`: the files of the backup
 * have a restore_command, which counts if the settings have none.
 */
void recover_all(struct local *local, bool restores, local_step *next);

#endif
