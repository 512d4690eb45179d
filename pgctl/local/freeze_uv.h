/*
 * pgctl/local/freeze_uv.h - a suspended primary: what the guard says of it, and what it is told.
 *
 * A frozen server answers nothing. So nobody asks it, and no monitor counts this time against it.
 */
#ifndef PGBATON_PGCTL_LOCAL_FREEZE_UV_H
#define PGBATON_PGCTL_LOCAL_FREEZE_UV_H

#include "pgctl/pgctl.h"

struct local;

/* For the daemon: passes a hold or a thaw on to a guard of which the facts say that it can freeze.
 */
void local_order(struct local *local, const struct pg_order *order);

/* Call it after watch_guard_status() has taken a new status of the guard. */
void freeze_note_status(struct local *local);

#endif
