/*
 * cli/secrets/plan.h - which passwords a rotation changes, on which nodes, and what speaks against
 * it.
 */
#ifndef PGBATON_CLI_SECRETS_PLAN_H
#define PGBATON_CLI_SECRETS_PLAN_H

#include "cli/secrets/rotate.h"

/* On the host: makes the passwords and the list of guests, and says who else may have the old ones.
 */
MUST_CHECK enum status rotation_plan(
    struct rotation *rotation, const struct node *cluster, struct err *err);

/* On a guest: takes the passwords of the order. REFUSED if this node has other old ones. */
MUST_CHECK enum status rotation_accept(struct rotation *rotation, struct err *err);

/* REFUSED if a member of this node's cluster needs the new passwords, and does not take part. */
MUST_CHECK enum status rotation_check_members(
    const struct rotation *rotation, const struct node *cluster, struct err *err);

#endif
