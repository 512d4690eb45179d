/*
 * pgctl/local/service/callback_uv.h - the user's scripts.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_CALLBACK_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_CALLBACK_UV_H

#include "pgctl/local/local_impl_uv.h"

void callbacks_close(struct local *local);

#endif
