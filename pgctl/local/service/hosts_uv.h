/*
 * pgctl/local/service/hosts_uv.h - the hosts of another cluster that a standby cluster follows.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_HOSTS_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_HOSTS_UV_H

#include "pgctl/local/local_impl_uv.h"

/* False if a standby cluster gets its WAL only from an archive. */
bool remote_has_server(const struct local *local);
/* How many hosts the settings name. There has to be a server. */
uint32_t remote_count_hosts(const struct local *local);
/* Fills in the host of an action whose upstream is outside of the cluster. */
void remote_choose(struct local *local);
/* The hosts and ports of the settings, beginning with those of `upstream`. The caller frees both
 * lists. `hosts` becomes NULL if there is no server. */
void remote_list(
    const struct local *local, const struct pg_upstream *upstream, char **hosts, char **ports);
/* Makes the next host the upstream. False if there is only one. */
bool remote_pass_on(struct local *local);
/* Asks a server whether it is a standby, even in a session for replication. The answer is "on" or
 * "off". */
const char *remote_standby_question(const struct local *local);

#endif
