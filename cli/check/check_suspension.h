/*
 * cli/check/check_suspension.h - whether a primary could sit out a short loss of its majority.
 * Pure.
 */
#ifndef PGBATON_CLI_CHECK_SUSPENSION_H
#define PGBATON_CLI_CHECK_SUSPENSION_H

#include "cli/check/check_member.h"

/* Adds a line for each member whose guard cannot freeze PostgreSQL, unless `config`, which is the
 * answer to GET /config, turns suspension off. */
void check_suspension(
    struct check *check, const struct node *config, const struct check_member members[],
    uint32_t count);

#endif
