/*
 * pgctl/sql/sql_uv.h - an asynchronous SQL connection on the libuv loop.
 *
 * sql_open() begins to connect, and events->connected or events->failed reports the result. A
 * connection that was up can fail at any time, even if no query is running. After `failed` the
 * owner decides: it may call sql_reconnect(), at once or later, or sql_close(). Nothing is tried
 * again automatically. No callback comes from inside a call of these functions.
 *
 * Queries run one at a time, in order. Every accepted query ends with exactly one callback, unless
 * sql_close() comes first. Nothing here blocks the loop: names are looked up on the thread pool of
 * libuv, and everything else does not block. (GSSAPI could talk to a key server in our thread, so
 * `gssencmode` is "disable" unless it is set.)
 */
#ifndef PGBATON_PGCTL_SQL_UV_H
#define PGBATON_PGCTL_SQL_UV_H

#include <uv.h>

#include "base/status.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/session.h"
#include "pgctl/sql/sql_pq.h"

struct sql;

struct sql_settings {
    /* They are borrowed for the call. `host` is one host. A value of NULL means: not given. */
    const struct sql_setting *settings;
    size_t setting_count;
    uint32_t connect_timeout_ms;
    /*
     * The parameters that the session sets for itself; borrowed for the call. It is NULL for a
     * connection that takes replication commands, because no setting of a role or database applies
     * to such a connection.
     */
    const struct session *session;
    /*
     * The process that must listen at the other end of a TCP connection within this machine. No
     * other process gets a password. 0: any process may listen there.
     */
    pid_t listener;
    /* If the daemon is root, it connects to a Unix socket as this user. NULL: it connects as
     * itself. It is borrowed until the connection is closed. */
    const struct proc_user *user;
    /* It is tried if the server refuses the login; borrowed for the call. NULL: there is none. */
    const char *next_password;
    /* With `next_password`, tells before events->connected which one has worked. May be NULL. */
    void (*logged_in)(void *owner, const char *role, bool by_next_password);
};

struct sql_events {
    void (*connected)(void *owner);
    /* Before this event all waiting queries have had their callbacks, with the same failure. */
    void (*failed)(void *owner, enum sql_failure failure, const struct err *err);
    void (*closed)(void *owner); /* May be NULL. */
};

/* The result is borrowed for the call. */
typedef void sql_callback(void *owner, const struct sql_result *result);

/* How many queries may wait or run. One more is refused. */
#define SQL_QUEUE_MAX 64

/*
 * Copies the settings and begins to connect. The status is INVALID if there are too many settings,
 * if `host` is a list, or if a value is too long. `events` is borrowed until the connection is
 * closed.
 */
MUST_CHECK enum status sql_open(
    struct sql **sql, uv_loop_t *loop, const struct sql_settings *settings,
    const struct sql_events *events, void *owner, struct err *err);

/*
 * Queues a query and copies its text. You may do this while the connection is still being made.
 * `timeout_ms` counts from the moment when the query is sent; 0 means no limit. After this time the
 * query ends with SQL_FAILURE_TIMEOUT, and the connection fails, because nobody knows what the
 * server still does. The status is FULL if the queue is full, and REFUSED if there is no connection
 * and none is being made.
 */
MUST_CHECK enum status sql_query(
    struct sql *sql, const char *text, uint32_t timeout_ms, sql_callback *callback, void *owner,
    struct err *err);

/* The same for a text with a password or its hash; see sql_pq_send_secret(). */
MUST_CHECK enum status sql_query_secret(
    struct sql *sql, const char *text, uint32_t timeout_ms, sql_callback *callback, void *owner,
    struct err *err);

/* How many more queries the queue takes now. */
uint32_t sql_queue_room(const struct sql *sql);

/* Connects again with the same settings. Call it only after events->failed, or from inside it. */
void sql_reconnect(struct sql *sql);

/* In events->failed: true if the server has ended the session because another one of its processes
 * has crashed. */
bool sql_saw_crash(const struct sql *sql);

/* True if the connection goes through a Unix socket. */
bool sql_is_by_socket(const struct sql *sql);

/* The process that serves this connection, as the server says; 0: there is no connection. */
pid_t sql_backend_pid(const struct sql *sql);

/* The major version of the server; 0 while there is no connection. */
uint32_t sql_server_major(const struct sql *sql);

/* See sql_pq_add_password(). There must be a connection. */
MUST_CHECK bool sql_add_password(
    struct sql *sql, struct text *text, const char *user, const char *password, bool is_md5);

/*
 * Drops the connection and the queue. After this no query has a callback any more. At the end comes
 * events->closed, and `sql` does not exist any more. Call this only once. You may call it from any
 * callback.
 */
void sql_close(struct sql *sql);

#endif
