/*
 * pgctl/local/action/tail_uv.h - the last WAL of a primary that has died, from daemon to daemon.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_TAIL_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_TAIL_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_fetch(struct local *local);

#endif
