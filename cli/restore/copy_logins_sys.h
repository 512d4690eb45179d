/*
 * cli/restore/copy_logins_sys.h - reads the cluster's present pg_hba for the copy of `--into`.
 */
#ifndef PGBATON_CLI_RESTORE_COPY_LOGINS_SYS_H
#define PGBATON_CLI_RESTORE_COPY_LOGINS_SYS_H

#include "cli/restore/restore.h"

/* Sets `recovery.hba`, and runs as the owner of the data. If the cluster's rejects are not
 * known, it says so, and the copy accepts logins only on its socket. */
void copy_logins_choose(struct restore *restore);

#endif
