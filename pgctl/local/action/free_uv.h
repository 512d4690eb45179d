/*
 * pgctl/local/action/free_uv.h - PostgreSQL is left to its users in a pause.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_FREE_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_FREE_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_free(struct local *local);
void action_take_back(struct local *local);

#endif
