/*
 * cli/kit/own_cluster_sys.h - the cluster as the daemon of this machine knows it.
 *
 * Where a daemon is down, anybody may answer in its place. So only the daemon of this node says
 * which server gets a password of the settings, and how that server is verified.
 */
#ifndef PGBATON_CLI_KIT_OWN_CLUSTER_SYS_H
#define PGBATON_CLI_KIT_OWN_CLUSTER_SYS_H

#include "cli/ctl.h"
#include "cli/kit/node_sys.h"

/* Gets GET /cluster from that daemon, and applies its configuration to the loaded `node`. REFUSED
 * on a witness, and if the daemon does not run. `what` names the command or option for the error.
 */
MUST_CHECK enum status own_cluster_ask(
    struct ctl *ctl, const char *what, struct this_node *node, struct node **cluster,
    struct err *err);

/* Root has no role of its own in most clusters, and may read their settings. */
bool own_cluster_caller_is_root(void);

#endif
