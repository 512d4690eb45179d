/*
 * pgctl/sql/sql_pq.h - one libpq connection as a state machine that does not block.
 *
 * This code has no loop, no clock and no socket calls of its own. The caller (sql_uv.c) asks what
 * to wait for, waits, and calls sql_pq_step(). The caller also watches the deadlines. Give a
 * numeric address or a socket directory as `host`, or give `hostaddr`. Otherwise libpq looks the
 * name up in this thread and blocks.
 *
 * A connection is used only once. After SQL_PQ_FAILED you can only destroy it.
 */
#ifndef PGBATON_PGCTL_SQL_PQ_H
#define PGBATON_PGCTL_SQL_PQ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/status.h"
#include "base/text.h"
#include "pgctl/sql/sql_setting.h"

#define SQL_NOT_PERMITTED "42501" /* An SQLSTATE. */

/* Why there is no connection, or no result. */
enum sql_failure {
    SQL_FAILURE_NONE,
    SQL_FAILURE_REFUSED,   /* No server listens there. */
    SQL_FAILURE_STARTING,  /* 57P03: it starts up, is in recovery, or shuts down. */
    SQL_FAILURE_TOO_MANY,  /* 53300: it lives, but all connections are in use. */
    SQL_FAILURE_FULL,      /* 53200: it has no room for another lock, or no memory. */
    SQL_FAILURE_AUTH,      /* Class 28, or we had no password for the server. */
    SQL_FAILURE_DATABASE,  /* There is no such database, or it takes no sessions. */
    SQL_FAILURE_TIMEOUT,   /* Our deadline, statement_timeout, or a cancel. */
    SQL_FAILURE_LOST,      /* The connection broke, or the server ended it. */
    SQL_FAILURE_STATEMENT, /* The server refused this statement. All else is fine. */
    SQL_FAILURE_DAMAGE,    /* Class 58 or XX: it cannot read or write its own files. */
    SQL_FAILURE_STREAMS,   /* It has begun to stream WAL, which nobody takes here. */
    SQL_FAILURE_OTHER,
};

/*
 * The result of a query text. If the text has several statements, the rows are those of the last
 * one, and the first error ends the text. The result is borrowed and is gone when the callback
 * returns.
 */
struct sql_result {
    enum sql_failure failure; /* NONE: it succeeded. */
    char sqlstate[6];         /* The code of the error; "" if there is none. */
    char text[256];           /* The error in one line; "" if there is none. */
    /*
     * The first WARNING. If somebody cancels the wait of a commit for its synchronous standbys, the
     * commit succeeds with a warning, and possibly no standby has it.
     */
    char warning_sqlstate[6];
    char warning[160];
    uint32_t row_count;
    uint32_t column_count;
    const char *const *cells; /* Row by row, in text format. NULL is the null of SQL. */
};

static inline const char *sql_cell(const struct sql_result *result, uint32_t row, uint32_t column)
{
    ASSERT(row < result->row_count);
    ASSERT(column < result->column_count);
    return result->cells[(size_t)row * result->column_count + column];
}

enum sql_pq_state {
    SQL_PQ_CONNECTING,
    SQL_PQ_IDLE,   /* Ready for a query. The socket becomes readable if the server goes away. */
    SQL_PQ_BUSY,   /* A query is running. */
    SQL_PQ_DONE,   /* Its result is here. sql_pq_release() makes the connection idle. */
    SQL_PQ_FAILED, /* See sql_pq_failure(). If it was busy, the result says the same. */
};

enum sql_pq_wait {
    SQL_PQ_WAIT_NOTHING,
    SQL_PQ_WAIT_READ,
    SQL_PQ_WAIT_WRITE,
    SQL_PQ_WAIT_BOTH,
};

/* True if the client library knows the option require_auth. An unknown option is an error. */
bool sql_pq_has_require_auth(void);

struct sql_pq;

/*
 * Begins to connect with `count` settings, at most SQL_SETTINGS_MAX. They are borrowed for the
 * call. Every failure, even a setting that libpq rejects, shows as the state FAILED. Call
 * sql_pq_step() when the socket is ready in the way that sql_pq_wait() says.
 */
struct sql_pq *sql_pq_create(const struct sql_setting settings[], size_t count);

/* Ends the connection. It tells the server, if the socket can take the message. NULL is allowed. */
void sql_pq_destroy(struct sql_pq *pq);

/*
 * Continues as far as possible without waiting. While connecting, libpq may close the socket and
 * open another one, perhaps with the same number. So stop watching the socket before this call.
 */
enum sql_pq_state sql_pq_step(struct sql_pq *pq);

enum sql_pq_state sql_pq_state(const struct sql_pq *pq);
enum sql_pq_wait sql_pq_wait(const struct sql_pq *pq);
int sql_pq_socket(const struct sql_pq *pq);      /* -1: none */
int sql_pq_backend_pid(const struct sql_pq *pq); /* 0: none */

/* The major version of the server; 0 before the login. */
uint32_t sql_pq_server_major(const struct sql_pq *pq);

/*
 * Sends a query and copies its text. The state must be IDLE, and becomes BUSY or FAILED. A command
 * that streams WAL fails in any case: with the error of the server if it has one, else with OTHER
 * as soon as the first WAL comes.
 */
void sql_pq_send(struct sql_pq *pq, const char *text);

/*
 * The same for each query that has a password or the hash of one. First the session stops showing
 * its statements in views and logs, which needs a superuser. If that fails, the query is not sent,
 * and the result has that error. The session may stay hidden afterwards.
 */
void sql_pq_send_secret(struct sql_pq *pq, const char *text);

/* The result of the last query. The state must be DONE or FAILED. */
const struct sql_result *sql_pq_result(const struct sql_pq *pq);

/* Frees the result. The state must be DONE. */
void sql_pq_release(struct sql_pq *pq);

/* Says why the connection failed, and fills `err` with a text without secrets. The state must be
 * FAILED. */
enum sql_failure sql_pq_failure(const struct sql_pq *pq, struct err *err);

/* True if the server has ended this session because another one of its processes has crashed. */
bool sql_pq_saw_crash(const struct sql_pq *pq);

/*
 * Adds the password as an SQL literal, in the form in which the server stores it. That form is a
 * secret too, so send the statement with sql_pq_send_secret(). `is_md5` is for old clients that
 * know no better method. A password that already has this form is not changed. If the form cannot
 * be computed, the function adds nothing and returns false.
 */
MUST_CHECK bool sql_pq_add_password(
    struct sql_pq *pq, struct text *text, const char *user, const char *password, bool is_md5);

/*
 * These add the string as an SQL literal (in the form E'' if it contains a backslash) or as a
 * quoted identifier. They are for statements that take no parameters, such as CREATE ROLE.
 */
void sql_add_literal(struct text *text, const char *string);
void sql_add_identifier(struct text *text, const char *string);

/*
 * Formats a statement whose arguments have a known greatest length, and asserts that it fits: a
 * shortened statement may be valid and mean something else. Build any other one in a struct text.
 */
PRINTF(3, 4) void sql_print(char *sql, size_t size, const char *format, ...);

#endif
