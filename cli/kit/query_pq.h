/*
 * cli/kit/query_pq.h - a session with PostgreSQL, for SQL that a user typed, or our own.
 *
 * libpq reads its own variables and files, such as PGPASSWORD, PGSSLMODE and ~/.pgpass.
 */
#ifndef PGBATON_CLI_KIT_QUERY_PQ_H
#define PGBATON_CLI_KIT_QUERY_PQ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "pgctl/sql/login.h"

enum query_role {
    QUERY_ANY,
    QUERY_WRITABLE,
    QUERY_STANDBY,
};

struct query_target {
    const char *hosts; /* With commas. The first one that answers and has the role counts. */
    const char *ports; /* As many as there are hosts. */
    enum query_role role;
    const char *username; /* This and what follows: NULL for the default of libpq. */
    const char *database;
    const char *password;
    const struct conf_user *login; /* A user of the settings, in place of those two; or NULL. */
};

struct query;

/* Connects as the user has asked. Always call query_close() afterwards. */
MUST_CHECK enum status query_open(
    const struct query_target *target, struct query **query, struct err *err);

/* True if the login has failed because the server wants a password and libpq has none. */
bool query_lacks_password(const struct query *query);

/* Connects for a command that has no --password, so the caller adds the remedy to an error. */
MUST_CHECK enum status query_connect(
    const struct sql_setting settings[], size_t count, struct query **query, struct err *err);

/* Allowed on NULL. */
void query_close(struct query *query);

/*
 * Runs one or more statements and keeps the rows of the last one, until the next call. If it fails,
 * the error has the words of the server, and query_sqlstate() has their code.
 */
MUST_CHECK enum status query_run(struct query *query, const char *sql, struct err *err);

/*
 * The same, but no rows are kept. `visit` sees each row alone, and then the end of its statement,
 * which has the columns and no row. After a failure only close the session.
 */
typedef enum status query_visitor(const struct query *query, void *context, struct err *err);
MUST_CHECK enum status query_run_each(
    struct query *query, const char *sql, query_visitor *visit, void *context, struct err *err);

/* "42P01"; "" if the server gave none, because the session is lost. */
const char *query_sqlstate(const struct query *query);

/* What the server calls a statement without rows: "UPDATE 3". */
const char *query_tag(const struct query *query);

/* 0 for a statement without rows. */
uint32_t query_column_count(const struct query *query);
uint32_t query_row_count(const struct query *query);

const char *query_column_name(const struct query *query, uint32_t column);

/* The number of the type in pg_type. */
uint32_t query_column_type(const struct query *query, uint32_t column);

/* NULL for a null. */
const char *query_value(const struct query *query, uint32_t row, uint32_t column);

#endif
