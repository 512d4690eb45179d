/*
 * cli/cmd/config.h - replaces the configuration of the cluster, for other commands than
 * edit-config.
 */
#ifndef PGBATON_CLI_CONFIG_H
#define PGBATON_CLI_CONFIG_H

#include "cli/ctl.h"

/* Shows the difference, asks whether it is meant unless `force` is set, and sends it. Returns an
 * exit status. */
int config_replace(struct ctl *ctl, const struct node *cluster, struct node *wanted, bool force);

#endif
