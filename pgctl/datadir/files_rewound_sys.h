/*
 * pgctl/datadir/files_rewound_sys.h - whether replay can use what pg_rewind has left.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_REWOUND_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_REWOUND_SYS_H

#include "pgctl/datadir/files_sys.h"

/* Where backup_label lets replay begin. The status is NOT_FOUND without that file. */
MUST_CHECK enum status files_read_backup_start(
    const struct files *files, uint64_t *lsn, struct err *err);

/* Gives the search those segments of pg_wal that have changed since that time. */
MUST_CHECK enum status files_search_wal(
    const struct files *files, struct wal_search *search, uint64_t since_wall_ms, struct err *err);

/*
 * STATUS_REFUSED if the WAL behind `from_lsn` tells of a copy of a database's files. Then a rewind
 * gives other data than the source has. `from_lsn` is 0 for the WAL that pg_rewind has copied. WAL
 * that is not in pg_wal is not seen.
 */
MUST_CHECK enum status files_check_file_copies(
    const struct files *files, struct wal_shape shape, uint64_t from_lsn, struct err *err);

/* The same for what pg_basebackup has just made, before files_settle(). It has copied each file at
 * another moment, so replay would copy a template with its later changes. A database that this WAL
 * also drops does not count. */
MUST_CHECK enum status files_check_new_copy(const struct files *files, struct err *err);

/* Removes the rows of all unlogged tables, as a start as a standby does. No server may run. `major`
 * is the version of the data. */
MUST_CHECK enum status files_empty_unlogged(
    const struct files *files, uint32_t major, struct err *err);

/* The highest OID of a database that has a directory. Unlike the catalogue, the directories also
 * show a database whose creation has not committed yet. */
MUST_CHECK enum status files_find_newest_database(
    const struct files *files, uint32_t major, uint64_t *oid, struct err *err);

#endif
