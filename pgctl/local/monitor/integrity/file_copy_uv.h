/*
 * pgctl/local/monitor/integrity/file_copy_uv.h - whether a clone, a rewound directory or a backup
 * replays the copy of a database before it is consistent. files_rewound_sys.c says why that gives
 * wrong rows.
 *
 * A clone and a rewind search the WAL that they bring. The rest comes from the archive or the
 * primary during the recovery, so this monitor searches each segment as it arrives.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_INTEGRITY_FILE_COPY_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_INTEGRITY_FILE_COPY_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Begins or ends the search, by the control file that was just read. */
void file_copy_note_control(struct local *local);
/* The same search on the primary, through the WAL that it writes during a backup. */
void file_copy_begin_backup(struct local *local);
void file_copy_end_backup(struct local *local, bool has_succeeded);
/* True if that search has found a copy, until the daemon's next backup has succeeded. */
bool file_copy_met_backup(const struct local *local);
void file_copy_tick(struct local *local);

#endif
