/*
 * pgctl/local/action/initdb_uv.h - the files of a new cluster.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_INITDB_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_INITDB_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_initdb(struct local *local);

#endif
