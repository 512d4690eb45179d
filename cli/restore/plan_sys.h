/*
 * cli/restore/plan_sys.h - finds out what a restore would do, says it, and refuses what cannot
 * work. Nothing changes here. The functions fill the facts and the plan.
 */
#ifndef PGBATON_CLI_RESTORE_PLAN_SYS_H
#define PGBATON_CLI_RESTORE_PLAN_SYS_H

#include "cli/restore/restore.h"

/* For --to. The plan's `line` is 0, or the timeline that the user has named. This prints
 * what fails, and returns an exit status. */
int plan_restore(struct restore *restore);

/* For --undo, as steps of serving_as_owner(). After a switchover, the second function brings the
 * plan up to date. */
MUST_CHECK enum status plan_undo(struct restore *restore, struct err *err);
MUST_CHECK enum status plan_undo_timeline(struct restore *restore, struct err *err);

#endif
