/*
 * pgctl/local/guard_uv.h - the connection to the guard.
 */
#ifndef PGBATON_PGCTL_LOCAL_GUARD_UV_H
#define PGBATON_PGCTL_LOCAL_GUARD_UV_H

#include "pgctl/local/local_impl_uv.h"

MUST_CHECK enum status local_guard_open(struct local *local, struct err *err);
void local_guard_close(struct local *local);
void local_guard_configure(struct local *local);

#endif
