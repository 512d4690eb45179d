/*
 * cli/setup/existing_cluster.h - finds the cluster that a rebuilt machine was a member of.
 */
#ifndef PGBATON_CLI_SETUP_EXISTING_CLUSTER_H
#define PGBATON_CLI_SETUP_EXISTING_CLUSTER_H

#include "cli/ctl.h"
#include "cli/provision/plan.h"

/* Asks the other nodes of the plan. REFUSED, with the command that adds this machine, if one of
 * them is in a cluster of this name that has data. A node that does not answer is no obstacle. */
MUST_CHECK enum status existing_cluster_refuse(
    struct ctl *ctl, const struct plan *plan, struct err *err);

#endif
