/*
 * pgctl/local/service/connect_uv.h - connections to this server and to the one that it follows.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_CONNECT_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_CONNECT_UV_H

#include "pgctl/local/local_impl_uv.h"

struct connect_limits {
    uint32_t connect_ms;   /* How long a log-in may take. */
    uint32_t statement_ms; /* statement_timeout; 0: none */
    bool loads_libraries;  /* As the sessions of clients do. */
    const char *database;  /* NULL: any will do. */
};

/*
 * These open connections like those above. `events` gets `local` as its owner, and its `closed` is
 * connect_on_closed(). After a failure `sql` is NULL.
 */
MUST_CHECK enum status connect_here(
    struct local *local, struct connect_limits limits, const struct sql_events *events,
    struct sql **sql, struct err *err);

/*
 * Call this from the event of every connection of connect_here() that fails. True if another
 * attempt may succeed at once, because connect_here() will go the other way (socket or TCP). If
 * PostgreSQL refuses the daemon both ways, this function begins to let it in.
 */
bool connect_other_way(
    struct local *local, const struct sql *sql, enum sql_failure failure, const char *why);

/* Call this for every such connection that succeeds. */
void connect_note_success(struct local *local);

MUST_CHECK enum status connect_there(
    struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const struct sql_events *events, struct sql **sql, struct err *err);

/* Closes the connection, if there is one, and sets `*sql` to NULL. */
void connect_close(struct sql **sql);
/* The event `closed` of each of these connections. */
void connect_on_closed(void *owner);

#endif
