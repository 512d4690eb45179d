#include "cli/kit/query_pq.h"

#include <libpq-fe.h>
#include <stdlib.h>

#include "base/name.h"
#include "base/text.h"
#include "pgctl/sql/sql_pq.h"

#define CONNECT_SECONDS "5"
#define WANTS_PASSWORD  "the server requires a password"

struct query {
    PGconn *conn;
    PGresult *result; /* NULL: none yet. */
    char sqlstate[8];
};

/* Older versions of libpq know no word for a standby; then the role that the cluster tells counts.
 */
static const char *session_attributes(enum query_role role)
{
    if (role == QUERY_WRITABLE) {
        return "read-write";
    }
    return role == QUERY_STANDBY && PQlibVersion() >= 140000 ? "standby" : "any";
}

/* The last line feed of libpq's messages would end our own line too early. */
static enum status fail(struct err *err, const char *message)
{
    struct text text;
    char line[sizeof err->text];

    text_init(&text, line, sizeof line);
    for (; *message != '\0' && !text_overflowed(&text); message++) {
        if (*message != '\n' || message[1] != '\0') {
            text_add_bytes(&text, *message == '\n' ? " " : message, 1);
        }
    }
    return ERR(err, REFUSED, "%s", line);
}

bool query_lacks_password(const struct query *query)
{
    return query != NULL && PQconnectionNeedsPassword(query->conn) != 0;
}

enum status query_open(const struct query_target *target, struct query **query, struct err *err)
{
    const struct conf_user *login = target->login;
    struct sql_setting settings[SQL_SETTINGS_MAX] = {
        {"host",                      target->hosts                                     },
        {"port",                      target->ports                                     },
        {"target_session_attrs",      session_attributes(target->role)                  },
        {"user",                      login != NULL ? login->username : target->username},
        {"dbname",                    target->database                                  },
        {"password",                  login != NULL ? login->password : target->password},
        {"fallback_application_name", CTL_NAME                                          },
    };
    size_t count = 0;
    enum status status;

    while (settings[count].key != NULL) {
        count++;
    }
    if (login != NULL && sql_pq_has_require_auth()) {
        count = login_add(settings, count, "require_auth", login_require_auth(login));
    }
    count = login != NULL ? login_add_tls(login, settings, count) : count;
    status = query_connect(settings, count, query, err);
    if (status != STATUS_OK && query_lacks_password(*query)) {
        return ERR(err, REFUSED, WANTS_PASSWORD ": use --password, or add it to ~/.pgpass");
    }
    return status;
}

/* What cli/output/value.h expects. PgBouncer's console has it, and prints a notice for a SET. */
static enum status use_iso_dates(struct query *query, struct err *err)
{
    const char *style = PQparameterStatus(query->conn, "DateStyle");

    if (style != NULL && text_equal(style, "ISO")) {
        return STATUS_OK; /* PostgreSQL itself also names an order, as in "ISO, MDY". */
    }
    return query_run(query, "SET datestyle = ISO", err);
}

enum status query_connect(
    const struct sql_setting settings[], size_t count, struct query **query, struct err *err)
{
    const char *keys[SQL_SETTINGS_MAX + 2] = {"connect_timeout"};
    const char *values[SQL_SETTINGS_MAX + 2] = {CONNECT_SECONDS};
    struct query *made = calloc(1, sizeof *made);

    *query = made;
    if (made == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    for (size_t i = 0; i < count; i++) {
        keys[i + 1] = settings[i].key;
        values[i + 1] = settings[i].value;
    }
    made->conn = PQconnectdbParams(keys, values, 0);
    if (PQstatus(made->conn) != CONNECTION_OK) {
        if (PQconnectionNeedsPassword(made->conn) != 0) {
            return ERR(err, REFUSED, WANTS_PASSWORD);
        }
        return fail(err, PQerrorMessage(made->conn));
    }
    return use_iso_dates(made, err);
}

void query_close(struct query *query)
{
    if (query != NULL) {
        PQclear(query->result);
        PQfinish(query->conn);
        free(query);
    }
}

static enum status take_result(struct query *query, PGresult *result, struct err *err)
{
    const char *sqlstate;
    ExecStatusType status;

    PQclear(query->result);
    query->result = result;
    sqlstate = PQresultErrorField(query->result, PG_DIAG_SQLSTATE);
    text_copy_cut(query->sqlstate, sizeof query->sqlstate, sqlstate == NULL ? "" : sqlstate);
    status = PQresultStatus(query->result);
    if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT) {
        return ERR(err, INVALID, "COPY from or to the client needs psql");
    }
    return status == PGRES_TUPLES_OK || status == PGRES_SINGLE_TUPLE ||
                   status == PGRES_COMMAND_OK || status == PGRES_EMPTY_QUERY
               ? STATUS_OK
               : fail(err, PQerrorMessage(query->conn));
}

enum status query_run(struct query *query, const char *sql, struct err *err)
{
    return take_result(query, PQexec(query->conn, sql), err);
}

enum status query_run_each(
    struct query *query, const char *sql, query_visitor *visit, void *context, struct err *err)
{
    if (PQsendQuery(query->conn, sql) == 0 || PQsetSingleRowMode(query->conn) == 0) {
        return fail(err, PQerrorMessage(query->conn));
    }
    for (PGresult *result; (result = PQgetResult(query->conn)) != NULL;) {
        if (take_result(query, result, err) != STATUS_OK ||
            (PQresultStatus(result) != PGRES_EMPTY_QUERY &&
             visit(query, context, err) != STATUS_OK)) {
            return err->status;
        }
    }
    return STATUS_OK;
}

const char *query_sqlstate(const struct query *query)
{
    return query->sqlstate;
}

const char *query_tag(const struct query *query)
{
    return PQcmdStatus(query->result);
}

uint32_t query_column_count(const struct query *query)
{
    return (uint32_t)PQnfields(query->result);
}

uint32_t query_row_count(const struct query *query)
{
    return (uint32_t)PQntuples(query->result);
}

const char *query_column_name(const struct query *query, uint32_t column)
{
    return PQfname(query->result, (int)column);
}

uint32_t query_column_type(const struct query *query, uint32_t column)
{
    return PQftype(query->result, (int)column);
}

const char *query_value(const struct query *query, uint32_t row, uint32_t column)
{
    return PQgetisnull(query->result, (int)row, (int)column) == 1
               ? NULL
               : PQgetvalue(query->result, (int)row, (int)column);
}
