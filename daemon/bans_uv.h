/*
 * daemon/bans_uv.h - stores the manual rejects of the primary in the cluster's configuration.
 */
#ifndef PGBATON_DAEMON_BANS_UV_H
#define PGBATON_DAEMON_BANS_UV_H

#include "base/status.h"

/* The `store_bans` of struct local_events. `owner` is the daemon. */
enum status bans_store(void *owner, const char *lines);

#endif
