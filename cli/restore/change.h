/*
 * cli/restore/change.h - the operation that gives the cluster other data, on the node of its
 * primary.
 *
 * The functions print what fails, and return exit statuses.
 */
#ifndef PGBATON_CLI_RESTORE_CHANGE_H
#define PGBATON_CLI_RESTORE_CHANGE_H

#include "cli/restore/restore.h"

/* Prepares `restore->operation`, and fills all that an earlier run has noted. */
int change_recall(struct restore *restore);

/* True if that run's data have served, and it still holds the pause. */
bool change_has_served(const struct restore *restore);

/* These go on with that run or show its worker, and take it back. */
int change_go_on(struct restore *restore);
int change_call_off(struct restore *restore);

/* Takes the exit status of the operation, and returns it when the cluster has noticed its end. */
int change_settle(const struct restore *restore, int status);

#endif
