/*
 * cli/provision/proxies.h - writes the files of the programs between the clients and the cluster.
 */
#ifndef PGBATON_CLI_PROVISION_PROXIES_H
#define PGBATON_CLI_PROVISION_PROXIES_H

#include "base/text.h"
#include "cli/provision/plan.h"

/* Their names, beside the settings. */
#define PROXIES_HAPROXY_FILE    "haproxy.cfg"
#define PROXIES_PGBOUNCER_FILE  "pgbouncer.ini"
#define PROXIES_KEEPALIVED_FILE "keepalived.conf"

/* The size of a buffer that is large enough for each of these files. */
#define PROXIES_BYTES ((size_t)32 << 10)

/* It is conf/haproxy.cfg with the nodes of the plan. For proxy machines the ports of the clients
 * are open to the network, and the statistics are not. */
void proxies_add_haproxy(const struct plan *plan, struct text *out);

/* True if these settings of HAProxy lead only the clients of its own machine to the primary. */
bool proxies_haproxy_is_local(const char *text);

/* Adds `text`, which are settings of HAProxy, with this node in each list of servers, or with
 * `is_gone` without it. Everything else stays as the user has written it. */
void proxies_change_haproxy(
    const char *text, const struct plan_node *node, bool is_gone, struct text *out);

/* With `has_pgbouncers` it is for the nodes, and pools transactions. Otherwise it pools the
 * sessions of its own machine, and leads to the vip, or to HAProxy on that machine. */
void proxies_add_pgbouncer(const struct plan *plan, struct text *out);

/* The lines by which a PgBouncer on a node uses that node's certificate. `mode` is its
 * client_tls_sslmode. */
void proxies_add_pgbouncer_tls(const char *store_dir, const char *mode, struct text *out);

/* One address, such as "10.0.0.101/24", for all machines that run HAProxy. */
void proxies_add_keepalived(const char *address, const char *interface, struct text *out);

#endif
