/*
 * cli/check/check_outlook.h - the lines about what a failover would cost, and has cost. Pure.
 */
#ifndef PGBATON_CLI_CHECK_OUTLOOK_H
#define PGBATON_CLI_CHECK_OUTLOOK_H

#include "cli/check/check.h"

/* Adds the forecast of GET /cluster. False if it has none: the node has an older version, or no
 * node is primary. */
MUST_CHECK bool check_forecast(struct check *check, const struct node *cluster);

/* Adds a line for each loss that nobody has acknowledged. */
void check_losses(struct check *check, const struct node *cluster);

#endif
