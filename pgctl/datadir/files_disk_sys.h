/*
 * pgctl/datadir/files_disk_sys.h - disks that are full or fail.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_DISK_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_DISK_SYS_H

#include "pgctl/datadir/files_sys.h"

/* Writes a small file into the data directory and into pg_wal, syncs it, and removes it again. A
 * disk that is only full counts as one that works. */
MUST_CHECK enum status files_try_write(const struct files *files, struct err *err);

/* Writes to a file in pg_wal, which loses its name at once, and syncs it exactly once. */
MUST_CHECK enum status files_try_sync(const struct files *files, struct err *err);

/* Syncs the directory of each tablespace. The status is CORRUPT if its disk reports an error. */
MUST_CHECK enum status files_try_tablespaces(const struct files *files, struct err *err);

/* True if the volume of pg_wal is known to have less room than this. */
bool files_wal_lacks_room(const struct files *files, uint64_t wanted_bytes);

/* Names the place whose volume has no room for a segment of WAL, or for a table to grow. NULL if
 * all have room. The text is a constant. */
const char *files_find_full(const struct files *files, uint64_t segment_bytes);

#endif
