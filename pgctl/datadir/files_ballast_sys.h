/*
 * pgctl/datadir/files_ballast_sys.h - the reserve files with which PostgreSQL recovers on a full
 * disk.
 *
 * A server that has crashed on a full disk needs new WAL before a checkpoint can remove the old.
 * There is one file beside the data directory, and one beside the WAL if that has its own volume.
 * A directory that is a mount point gets none, nor does a volume of less than 100 segments. The
 * small reserve of files_impl_sys.h is only for the daemon's own files.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_BALLAST_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_BALLAST_SYS_H

#include "pgctl/datadir/files_sys.h"

/* Makes the files whole on each volume that has plenty of space. Each takes at most 1 % of it. */
MUST_CHECK enum status files_keep_ballast(
    const struct files *files, uint64_t segment_bytes, struct err *err);

/* Frees enough for one recovery on each volume that is full, and logs that. Clients may take the
 * space again, so the rest stays for the next crash. */
void files_release_ballast(const struct files *files, uint64_t segment_bytes);

/* True if a volume was full seconds ago, and has only the space that was released since. */
bool files_has_just_released_ballast(const struct files *files, uint64_t segment_bytes);

#endif
