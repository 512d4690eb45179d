/*
 * backup/windows.h - from when to when a restore works: the times for which backups_plan()
 * succeeds. Pure.
 */
#ifndef PGBATON_BACKUP_WINDOWS_H
#define PGBATON_BACKUP_WINDOWS_H

#include "backup/damage.h"
#include "pgctl/pgctl.h"

/* The source must give only what the repository has, because the nodes may be gone when somebody
 * needs the restore. `damage` only tells whether the last window grows. */
struct pg_windows backups_find_windows(
    const struct backups_source *source, const struct backups_damage *damage);

/* Takes the times between these two out of the windows. UINT64_MAX stands for the future. */
void backups_cut_windows(struct pg_windows *windows, uint64_t from_wall_ms, uint64_t to_wall_ms);

#endif
