/*
 * pgctl/datadir/files_rewound_sys.h - whether replay can use what pg_rewind has left.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_REWOUND_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_REWOUND_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * STATUS_REFUSED if the WAL behind `from_lsn` tells of a copy of a database's files. Then a rewind
 * gives other data than the source has. `from_lsn` is 0 for the WAL that pg_rewind has copied. WAL
 * that is not in pg_wal is not seen.
 */
MUST_CHECK enum status files_check_file_copies(
    const struct files *files, struct wal_shape shape, uint64_t from_lsn, struct err *err);

/* The same for what pg_basebackup has just made, before files_settle(). It has copied each file at
 * another moment, so replay would copy a template with its later changes. */
MUST_CHECK enum status files_check_new_copy(const struct files *files, struct err *err);

/* Removes the rows of all unlogged tables, as a start as a standby does. No server may run. `major`
 * is the version of the data. */
MUST_CHECK enum status files_empty_unlogged(
    const struct files *files, uint32_t major, struct err *err);

#endif
