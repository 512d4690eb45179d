/*
 * pgctl/datadir/files_trial_sys.h - the directory of a trial start.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_TRIAL_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_TRIAL_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * Makes the directory of a trial, see trial.h, for the files that `settings` has. `live` becomes
 * the postgresql.conf that is there, on the heap, or NULL. The status is NOT_FOUND if there is no
 * data directory.
 */
MUST_CHECK enum status files_make_trial(
    const struct files *files, const struct files_settings *settings, char **live, struct err *err);

/* Why the logging collector could not write there, and so PostgreSQL would not start; "" if it
 * could. A relative path begins in the data directory. */
void files_try_log_dir(const struct files *files, const char *dir, char *why, size_t size);

#endif
