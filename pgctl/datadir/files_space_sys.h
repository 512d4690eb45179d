/*
 * pgctl/datadir/files_space_sys.h - what takes the disk space of a server, and whether a clone
 * would fit.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_SPACE_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_SPACE_SYS_H

#include "pgctl/datadir/files_sys.h"

/* Calls `is_low` for the volumes of the data directory, the WAL and each tablespace. True if it is
 * for one of them. This reads no size of a file. */
typedef bool files_volume_judge(uint64_t free_bytes, uint64_t size_bytes);
bool files_has_low_volume(const struct files *files, files_volume_judge *is_low);

/* Sets the sizes but SIZE_SLOT, and `size` and `room`. It looks at each file, so it takes seconds
 * with many tables. After a failure the caller must use none of them. */
MUST_CHECK enum status files_measure_space(
    const struct files *files, uint64_t segment_bytes, struct pg_space *space, struct err *err);

/* True if a configuration file sets recovery_min_apply_delay to something else than 0, even in a
 * line that a later one overrides, or if a file cannot be read. */
bool files_may_delay_replay(const struct files *files);

#endif
