/*
 * pgctl/local/action/bootstrap_uv.h - the roles and scripts of a new cluster.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_BOOTSTRAP_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_BOOTSTRAP_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_bootstrap_sql(struct local *local);

#endif
