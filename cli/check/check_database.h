/*
 * cli/check/check_database.h - what goes wrong inside of databases in the course of years, and
 * nobody sees before it hurts. Pure.
 */
#ifndef PGBATON_CLI_CHECK_DATABASE_H
#define PGBATON_CLI_CHECK_DATABASE_H

#include <stdint.h>

#include "cli/check/check.h"

/* Adds a query for a superuser on the primary. Each row is a finding: its kind, and the name of
 * a database or a slot. `server_major` is 15 for 15.18. */
void check_database_query(uint32_t server_major, struct text *out);

/* Adds a line for a row. It ignores a kind that it does not know. */
void check_database(struct check *check, const char *member, const char *kind, const char *name);

#endif
