/*
 * cli/restore/plan_sys.h - finds out what a restore would do, says it, and refuses what cannot
 * work. Nothing changes here. The functions are steps for serving_as_owner(), and fill the facts.
 */
#ifndef PGBATON_CLI_RESTORE_PLAN_SYS_H
#define PGBATON_CLI_RESTORE_PLAN_SYS_H

#include "cli/restore/restore.h"

/* For --to. The plan's `line` is 0, or the timeline that the user has named. */
MUST_CHECK enum status plan_restore(struct restore *restore, struct err *err);

/* For --undo. After a switchover, the second function brings the plan up to date. */
MUST_CHECK enum status plan_undo(struct restore *restore, struct err *err);
MUST_CHECK enum status plan_undo_timeline(struct restore *restore, struct err *err);

#endif
