/*
 * cli/cmd/admit_names_sys.h - finds mistakes in the role and the database that `admit` is given.
 *
 * PostgreSQL accepts any name in pg_hba, so a rule with a wrong one silently matches nothing.
 */
#ifndef PGBATON_CLI_CMD_ADMIT_NAMES_SYS_H
#define PGBATON_CLI_CMD_ADMIT_NAMES_SYS_H

#include "base/text.h"
#include "cli/kit/node_sys.h"

/* INVALID if the name that was typed for `option` looks like a network. It may be NULL. */
MUST_CHECK enum status admit_check_name(const char *option, const char *typed, struct err *err);

/* Asks the server of this node, and adds a line for each name that does not exist or could not be
 * looked up. The names are as they were typed, and may be NULL. */
void admit_tell_unknown_names(
    const struct this_node *node, const char *role, const char *database, struct text *out);

#endif
