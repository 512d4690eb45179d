/*
 * pgctl/local/service/let_in_uv.h - a server that refuses the daemon.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_LET_IN_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_LET_IN_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Call this if the server refuses the daemon. It writes a line with which the daemon can log in,
 * but not more often than once in a while. */
void local_let_in(struct local *local);

#endif
