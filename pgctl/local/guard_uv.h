/*
 * pgctl/local/guard_uv.h - the connection to the guard.
 */
#ifndef PGBATON_PGCTL_LOCAL_GUARD_UV_H
#define PGBATON_PGCTL_LOCAL_GUARD_UV_H

#include "pgctl/local/local_impl_uv.h"

MUST_CHECK enum status local_guard_open(struct local *local, struct err *err);
void local_guard_close(struct local *local);
void local_guard_configure(struct local *local);
/* Keeps facts.watchdog_failed. It is called with each status of the guard, and each tick. */
void local_guard_judge_watchdog(struct local *local);
/* True if the guard is of another version than the installed one. It runs nothing now, so it is
 * replaced first, and then the action goes on with `next`. */
bool local_renew_guard(struct local *local, local_step *next);

#endif
