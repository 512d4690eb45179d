/*
 * cli/check/here_tables_sys.h - the largest tables, while a disk is low. Everybody may read a
 * finding, so only this command names them.
 */
#ifndef PGBATON_CLI_CHECK_HERE_TABLES_SYS_H
#define PGBATON_CLI_CHECK_HERE_TABLES_SYS_H

#include "cli/check/check.h"
#include "cli/kit/server_sys.h"

/* Adds a line for each of the largest tables in the largest databases, or one that says why they
 * are not known. `login` is that of the superuser. */
void here_name_largest_tables(
    const struct server_login *login, const char *member, struct check *check);

#endif
