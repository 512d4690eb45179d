/*
 * pgctl/pgbouncer/local_ini_sys.h - finds a second heading [pgbouncer] in the user's settings.
 *
 * At that heading PgBouncer resets each setting to its default, including auth_type and auth_query.
 * It reports no error, and the role of auth_query still logs in, but no client does.
 */
#ifndef PGBATON_PGCTL_PGBOUNCER_LOCAL_INI_SYS_H
#define PGBATON_PGCTL_PGBOUNCER_LOCAL_INI_SYS_H

#include <stdbool.h>

#define LOCAL_INI_PLACE_SIZE 320
#define LOCAL_INI_BYTES      ((size_t)1 << 24)

/* Searches this file and those that it includes. `place` gets "line 3 of PATH", or "". A file that
 * cannot be read has no heading; PgBouncer reports that itself. */
bool local_ini_find_heading(const char *path, char place[LOCAL_INI_PLACE_SIZE]);

#endif
