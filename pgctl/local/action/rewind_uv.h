/*
 * pgctl/local/action/rewind_uv.h - pg_rewind.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_REWIND_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_REWIND_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_rewind(struct local *local);

#endif
