/*
 * pgctl/datadir/files_shared_sys.h - replaces a file that people and their programs write too.
 *
 * A replacement gives the name to another file. Whatever was written since the old one was read is
 * then lost, and so is all that a program still writes to it. Call these as PostgreSQL's user.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_SHARED_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_SHARED_SYS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/status.h"

/* Stands for the content of a file. `text` is NULL for a missing one. */
uint64_t files_shared_sum(const char *text);

/* When its content was last written; 0 if it is missing. */
int64_t files_shared_written_wall_ms(const char *path);

/* False if it is known to be open for writing, or was written in the last `rest_ms`. */
bool files_shared_rests(const char *path, uint32_t rest_ms);

/* Does nothing if `seen` is the sum of `text`. Otherwise the status is REFUSED if the file no
 * longer has that sum, or is open for writing. */
MUST_CHECK enum status files_shared_replace(
    const char *path, uint64_t seen, const char *text, mode_t mode, struct err *err);

#endif
