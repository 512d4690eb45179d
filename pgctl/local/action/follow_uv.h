/*
 * pgctl/local/action/follow_uv.h - a standby follows a primary, or is cut off from it.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_FOLLOW_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_FOLLOW_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_follow(struct local *local);
void action_cut(struct local *local);
void action_reload(struct local *local);

#endif
