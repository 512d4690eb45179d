/*
 * pgctl/datadir/files_verify_sys.h - whether a copy is whole, before the old files go.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_VERIFY_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_VERIFY_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * For a copy that is in its place. The status is CORRUPT if it lacks a tablespace that is not in
 * the set `source_lacks`. If it `is_base_backup`, pg_basebackup has just made it, and no server has
 * run in it. Then each file of the tables also has to be there with the size that backup_manifest
 * names, if there is one.
 */
MUST_CHECK enum status files_verify_copy(
    const struct files *files, bool is_base_backup, uint64_t source_lacks, struct err *err);

/* `dir` is the server's directory in a tablespace. The status is REFUSED if a database has a file
 * in it. Temporary files do not count, and the directory need not exist. */
MUST_CHECK enum status files_verify_no_tables(
    const struct files *files, const char *dir, struct err *err);

#endif
