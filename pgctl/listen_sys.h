/*
 * pgctl/listen_sys.h - whether PostgreSQL can listen where the others look for it.
 */
#ifndef PGBATON_PGCTL_LISTEN_SYS_H
#define PGBATON_PGCTL_LISTEN_SYS_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/status.h"

/* True if `hosts`, a list with commas, has `host` and at least one more. */
bool listen_has_others(const char *hosts, const char *host);

/* The status is NOT_FOUND if this machine does not have this name or address. It may wait for a
 * name server, so call it on a worker thread. */
MUST_CHECK enum status listen_check(const char *host, struct err *err);

#endif
