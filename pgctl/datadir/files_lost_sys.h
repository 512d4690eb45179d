/*
 * pgctl/datadir/files_lost_sys.h - WAL that only this node had.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_LOST_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_LOST_SYS_H

#include "pgctl/datadir/files_sys.h"

/* WAL that only this node has, on its way to "<data_dir>.lost". */
struct files_lost {
    struct wal_shape shape;
    uint64_t keep_bytes;       /* For all copies of WAL together. */
    struct pg_lost_wal report; /* The caller sets when and where; the functions below the rest. */
    uint64_t first_lsn;        /* Of the first segment of this timeline that has such WAL. */
    bool is_unlisted;          /* `pg_waldump` did not come to the end of it. */
    char dir[FILES_PATH_SIZE];
    char list[FILES_PATH_SIZE]; /* Here `pg_waldump` shall write its lines. */
};

/* Makes the directory and copies the WAL, if there is room for it. The status is NOT_FOUND if the
 * data directory does not have this WAL any more. */
MUST_CHECK enum status files_begin_lost(
    const struct files *files, struct files_lost *lost, struct err *err);

/* Reads the lines of `pg_waldump` and writes the report. If no transaction was committed there is
 * nothing to tell, and the directory is removed. If that is not known, the directory stays without
 * a report, and the status is IO. */
MUST_CHECK enum status files_finish_lost(
    const struct files *files, struct files_lost *lost, struct err *err);

/* Reads the reports, the newest first. Returns how many there are. */
uint32_t files_list_lost(const struct files *files, struct pg_lost_wal reports[PG_LOST_MAX]);

#endif
