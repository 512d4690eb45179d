/*
 * pgctl/sql/hostaddr_sys.h - tells PostgreSQL's programs the addresses of host names, so that they
 * need no name server.
 */
#ifndef PGBATON_PGCTL_HOSTADDR_SYS_H
#define PGBATON_PGCTL_HOSTADDR_SYS_H

#include "base/text.h"

/*
 * Adds `host` and `port` to a connection string, and `hostaddr` if the address of a name is known.
 * libpq still uses the name for the certificate and the password file. Both arguments may be lists
 * with commas, and `hosts` may be NULL. It never waits.
 */
void hostaddr_add_conninfo(struct text *out, const char *hosts, const char *ports);

/* True if two connection strings that were made in this way have the same `hostaddr`, or none. */
bool hostaddr_is_same(const char *a, const char *b);

#endif
