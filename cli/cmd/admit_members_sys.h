/*
 * cli/cmd/admit_members_sys.h - keeps `admit` from locking out the members: their replication,
 * pg_rewind, the superuser, and the role with which PgBouncer looks up passwords.
 */
#ifndef PGBATON_CLI_CMD_ADMIT_MEMBERS_SYS_H
#define PGBATON_CLI_CMD_ADMIT_MEMBERS_SYS_H

#include "cli/cmd/admit_rules_sys.h"
#include "cli/kit/node_sys.h"

struct admit_members {
    const struct this_node *node;
    const struct node *cluster; /* The answers to GET /cluster and GET /config. */
    const struct node *config;
};

/* REFUSED if a change in `rules` may refuse one of those logins. `removes` says whether the
 * changed rules were removed or added. */
MUST_CHECK enum status admit_spare_members(
    const struct admit_rules *rules, bool removes, const struct admit_members *members,
    struct err *err);

#endif
