/*
 * cli/check/check_sites.h - whether the cluster outlasts the loss of each site. Pure.
 */
#ifndef PGBATON_CLI_CHECK_SITES_H
#define PGBATON_CLI_CHECK_SITES_H

#include "cli/check/check.h"

/* Adds a line for each site in GET /cluster, and one that names the members without a site. Adds
 * nothing if no member has a site, or if all have the same. */
void check_sites(struct check *check, const struct node *cluster);

#endif
