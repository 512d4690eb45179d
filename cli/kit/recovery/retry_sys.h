/*
 * cli/kit/recovery/retry_sys.h - repeats an archive-get while the repository is out of reach.
 *
 * PostgreSQL takes each ordinary failure of its restore_command for the end of the archive. So a
 * failure goes to this program, which runs pgBackRest again, and stops the server if the repository
 * stays away. A segment that arrives at once costs no further process.
 */
#ifndef PGBATON_CLI_KIT_RECOVERY_RETRY_SYS_H
#define PGBATON_CLI_KIT_RECOVERY_RETRY_SYS_H

#include "backup/pgbackrest/shell.h"
#include "cli/kit/run_sys.h"

#define RETRY_VERB    "get-wal" /* Of `backup`. It is only for that restore_command. */
#define RETRY_GAVE_UP "the repository has been out of reach for a minute"

/* Like run_process(), for a run with `output` and `errors`. If it gives up, the result is
 * RUN_TIMED_OUT, and the error begins with RETRY_GAVE_UP. */
int retry_run(const struct run *run, struct err *err);

/* Prints the restore_command. Call it as the user of the server. */
void retry_print_command(const struct conf_backup *backup, char command[BACKUP_COMMAND_SIZE]);

/* Does the work of that command. `words` follow RETRY_VERB: the status of the first try, and its
 * arguments. Returns an exit status. */
int retry_serve(int count, char *const words[]);

#endif
