/*
 * pgctl/local/action/start_uv.h - the start of the server.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_START_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_START_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_start_standby(struct local *local);
void action_start_primary(struct local *local);

#endif
