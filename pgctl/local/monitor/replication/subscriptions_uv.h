/*
 * pgctl/local/monitor/replication/subscriptions_uv.h - subscriptions whose commits do not wait.
 *
 * A subscription has synchronous_commit = off by default. It then confirms rows to its publisher
 * that no standby has, and the publisher does not send them again after a failover here. So in a
 * synchronous mode the primary changes `off` to `on`. Any other value was chosen by somebody, and
 * stays. Nothing is changed in a pause, or if some_commits_async is accepted.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_REPLICATION_SUBSCRIPTIONS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_REPLICATION_SUBSCRIPTIONS_UV_H

#include "pgctl/local/local_impl_uv.h"

void subscriptions_watch(struct local *local);
void subscriptions_forget(struct local *local);

#endif
