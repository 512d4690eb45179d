/*
 * cli/secrets/roles_sys.h - the roles in the database whose passwords change.
 *
 * A function that returns an int works at the PostgreSQL of this node, prints what fails, and
 * returns an exit status.
 */
#ifndef PGBATON_CLI_SECRETS_ROLES_SYS_H
#define PGBATON_CLI_SECRETS_ROLES_SYS_H

#include "cli/secrets/secret.h"
#include "pgctl/sql/sql_pq.h"

/* Further results. */
#define ROLES_STANDBY 10 /* Nothing was changed, because this server is in recovery. */
#define ROLES_IN_USE  11 /* Sessions of other programs have logged in as one of the roles. */

/* Names those sessions. It fails for a stream that goes neither to a member of `cluster` nor to one
 * of the list `addresses`. */
int roles_survey(
    const struct secret_job *secrets, const struct node *cluster, const struct node *addresses);

/* Gives the roles their new passwords, in one transaction. `only_tries` rolls that back. */
int roles_alter(const struct secret_job *secrets, bool only_tries);

/* Logs in at a member, as other nodes do. */
enum sql_failure roles_try(
    const struct secret_job *secrets, size_t id, const char *password, const struct node *member,
    struct err *err);

#endif
