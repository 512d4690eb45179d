/*
 * cli/era.h - what `recover` and a `failover` without a quorum share. Both begin a new era on one
 * node, and both are safe only if the other side is off.
 */
#ifndef PGBATON_CLI_ERA_H
#define PGBATON_CLI_ERA_H

#include "cli/ctl.h"

/* Sends a POST, and prints what the node answers unless that is 200. Returns an exit status. */
int era_ask(struct ctl *ctl, const char *path, const struct node *body);

/* Whether PostgreSQL of this member runs. `leads` says as what it leads the cluster; NULL: it does
 * not. */
bool era_runs(struct ctl *ctl, const char *name, const char **leads);

/* Says what must be true of the other side, and asks whether this member is to do `what`. */
bool era_confirm(const char *name, const char *what);

/* Says what a failover without a quorum loses, and asks unless `force` is set. */
bool era_is_meant(const char *candidate, bool force);

/* Begins the era on the candidate, and waits until it leads. Returns an exit status. */
int era_fail_over(struct ctl *ctl, const char *candidate);

#endif
