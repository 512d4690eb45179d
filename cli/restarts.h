/*
 * cli/restarts.h - says which members will need a restart after a change of the configuration.
 * Pure.
 */
#ifndef PGBATON_CLI_RESTARTS_H
#define PGBATON_CLI_RESTARTS_H

#include "base/text.h"
#include "conf/tree.h"

/*
 * Adds a sentence for each changed parameter that PostgreSQL reads only when it starts, and the
 * command that restarts the members. `cluster` is the answer to GET /cluster. It adds nothing if a
 * reload is enough.
 */
void restarts_tell(
    const struct node *before, const struct node *after, const struct node *cluster,
    struct text *out);

#endif
