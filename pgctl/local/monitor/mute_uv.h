/*
 * pgctl/local/monitor/mute_uv.h - what the processes of a standby show if their titles do not.
 */
#ifndef PGBATON_PGCTL_LOCAL_MUTE_UV_H
#define PGBATON_PGCTL_LOCAL_MUTE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* True if the titles of this standby do not say what replay and the WAL receiver do. */
bool mute_has_no_titles(const struct local *local);

/* True if a WAL receiver has got something from its upstream. */
bool mute_gets_wal(const struct local *local);

#endif
