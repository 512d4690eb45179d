/*
 * pgctl/standby_name.h - the name under which PostgreSQL knows a member as a standby. Pure.
 *
 * It is the member's own name, unless PostgreSQL would change that or take it for something else:
 * it replaces every byte of an application_name that is not printable ASCII, and in
 * synchronous_standby_names "*" is any standby. Such a member goes by the name of its slot.
 */
#ifndef PGBATON_PGCTL_STANDBY_NAME_H
#define PGBATON_PGCTL_STANDBY_NAME_H

#include <stdbool.h>

#include "pgctl/pgctl.h"

/* No member goes by this name, so a commit that waits for it is never acknowledged. */
#define STANDBY_NAME_NOBODY "not_primary"
/* The same for a primary in strict mode that has no replica. Scripts know this name from Patroni.
 */
#define STANDBY_NAME_STRICT "__patroni_strict_sync_replica_placeholder__"

/* Writes the application_name of a member, and returns `name`. */
const char *standby_name_of(const char *member, char name[PG_NAME_SIZE]);

/* True if this is the application_name of the member. As in PostgreSQL, case does not matter. */
bool standby_name_is_of(const char *application_name, const char *member);

#endif
