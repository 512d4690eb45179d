/*
 * pgctl/local/service/connect_uv.h - connections to this server and to the one that it follows.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_CONNECT_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_CONNECT_UV_H

#include "pgctl/local/local_impl_uv.h"

enum connect_way {
    CONNECT_AS_USUAL,
    CONNECT_BY_SOCKET, /* If the server has one. */
    CONNECT_BY_TCP,
};

struct connect_limits {
    uint32_t connect_ms;   /* How long a log-in may take. */
    uint32_t statement_ms; /* statement_timeout; 0: none */
    bool loads_libraries;  /* As the sessions of clients do. */
    bool is_like_client;   /* It works in a database, and connect_is_own() is false for it. */
    bool replicates;       /* It takes the commands of logical replication, beside SQL. */
    const char *database;  /* NULL: any will do. */
    enum connect_way way;
    void *owner; /* Not NULL: it gets the events in the place of `local`; see local_connect(). */
};

/*
 * These open connections. `events` gets `local` as its owner, and its `closed` is
 * connect_on_closed(). After a failure `sql` is NULL. The place `sql` must live as long as `local`.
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

/* True if this process serves a connection of connect_here(). */
bool connect_is_own(const struct local *local, pid_t pid);

/* Call this for every such connection that succeeds. */
void connect_note_success(struct local *local);

MUST_CHECK enum status connect_there(
    struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const struct sql_events *events, struct sql **sql, struct err *err);

/* Closes the connection, if there is one, and sets `*sql` to NULL. */
void connect_close(struct sql **sql);
/* The event `closed` of each of these connections. */
void connect_on_closed(void *owner);

/* The session of the watch. */
struct watcher {
    char role[PG_NAME_SIZE]; /* As which the session has logged in. */
    bool failed;             /* The connection failed and can be opened again. */
    bool switches;           /* A new connection is made at once, perhaps by TCP. */
    uint64_t tried_ms;       /* When a connection was tried last. */
    char trouble[448];       /* The last warning: why the status is not known; "": it is known. */
    uint64_t trouble_ms;
    bool query_running;
    uint64_t left_ms;       /* When watch_leave_locked() closed it. */
    uint64_t answered_ms;   /* When the server last answered a status query, even with an error. */
    uint64_t held_asked_ms; /* The question of held_uv.c has no answer since then; 0: it has. */
};

/* Sends the query of a monitor in the session of the watch. `answer` gets `local` as its owner.
 * False if the query could not be sent: the monitor asks again with a later status. */
bool watch_ask(struct local *local, const char *query, sql_callback *answer);
/* A query or a log-in has failed. This may set is_locked. */
void watch_note_failure(struct local *local, enum sql_failure failure);
/* If is_locked is set, it closes the session. No step of an action may wait for an answer. */
void watch_leave_locked(struct local *local);
/* Closes the session of the watch. Its queries get no answer. */
void watch_hang_up(struct local *local);
/* Warns that the status is not known. */
void watch_note_trouble(struct local *local, const char *what, const char *why);

/* Logs that a question to this server has failed. That is routine while the daemon stops it. */
void watch_warn(const struct local *local, const char *what, const struct sql_result *result);

/*
 * Opens the action's own connection: to the server of this node as its superuser, or to the
 * action's upstream. A connection of the replication user takes replication commands, and no SQL.
 */
void step_connect_here(struct local *local, local_step *next);
void step_connect_there(struct local *local, const struct conf_user *user, local_step *next);
/* These close the action's connection and open another one. If that fails, the action continues
 * with `otherwise`. */
void step_try_here(struct local *local, local_step *next, local_step *otherwise);
void step_try_there(
    struct local *local, const struct conf_user *user, local_step *next, local_step *otherwise);

#endif
