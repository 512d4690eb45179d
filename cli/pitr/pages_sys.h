/*
 * cli/pitr/pages_sys.h - reads segments of the archive page by page, without a server.
 */
#ifndef PGBATON_CLI_PITR_PAGES_SYS_H
#define PGBATON_CLI_PITR_PAGES_SYS_H

#include "cli/pitr/prefetch_sys.h"
#include "pgfiles/records.h"

/* Makes a new directory for large temporary files. */
MUST_CHECK enum status pages_make_scratch(char dir[DIRS_PATH_SIZE], struct err *err);

/* Begins a prefetch in such a directory. Without `live` the recovery's `dir` must have the control
 * file of a backup. After a success call prefetch_end(). */
MUST_CHECK enum status pages_begin(
    struct prefetch *prefetch, const struct recovery *recovery, struct err *err);

/* Reads the segment that begins at `lsn`, and removes it. NOT_FOUND if the archive lacks it. */
typedef void pages_reader(void *owner, struct records_page page);
MUST_CHECK enum status pages_read(
    struct prefetch *prefetch, uint64_t lsn, pages_reader *reader, void *owner, struct err *err);

#endif
