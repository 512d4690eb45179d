/*
 * pgctl/local/monitor/drift/bans_uv.h - the manual rejects in the primary's pg_hba.conf, which
 * become the cluster's; see pgctl/datadir/hba_bans_sys.h.
 *
 * An edit counts once PostgreSQL has loaded it, or when the server ends, because a switchover may
 * follow it at once. The file is read beside the other jobs, so no change of primary waits for it.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_BANS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_BANS_UV_H

#include "pgctl/local/local_impl_uv.h"

void bans_watch(struct local *local);
void bans_forget(struct local *local);

#endif
