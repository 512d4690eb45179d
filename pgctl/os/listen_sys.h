/*
 * pgctl/os/listen_sys.h - whether PostgreSQL can listen where the others look for it.
 */
#ifndef PGBATON_PGCTL_LISTEN_SYS_H
#define PGBATON_PGCTL_LISTEN_SYS_H

#include <stdint.h>

#include "base/attr.h"
#include "base/status.h"
#include "base/text.h"

/*
 * Of `hosts`, a list with commas, the one by which others reach `host`. If it is not listed itself,
 * this is the only one that is no loopback address, provided that it is a name. The caller frees
 * the result. NULL: it is not known, or the list has no other one with which PostgreSQL would
 * start.
 */
char *listen_find_needed(const char *hosts, const char *host);

/* The status is NOT_FOUND if this machine does not have this name or address. It may wait for a
 * name server, so call it on a worker thread. */
MUST_CHECK enum status listen_check(const char *host, struct err *err);

/* The status is REFUSED if a program listens at this port of one of the `hosts`. It may wait for a
 * name server, too. */
MUST_CHECK enum status listen_check_free(const char *hosts, uint16_t port, struct err *err);

/* Finds out whether the name server answers for the names among `hosts`. It waits a moment for each
 * of them, so call it on a worker thread. */
void listen_look_up(const char *hosts);

/* Adds `hosts` as a value of listen_addresses with which PostgreSQL starts now. A name that could
 * not be looked up just before is replaced by its last addresses. It never waits. */
void listen_add_usable(const char *hosts, struct text *out);

#endif
