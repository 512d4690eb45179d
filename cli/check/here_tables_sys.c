#include "cli/check/here_tables_sys.h"

#include "base/text.h"

#define PATIENCE_MS 30000 /* The server looks at each file. */
#define LINE_BYTES  512

static const char databases_query[] =
    "SELECT datname FROM pg_catalog.pg_database WHERE datallowconn AND NOT datistemplate"
    " ORDER BY pg_catalog.pg_database_size(oid) DESC LIMIT 3";

/* The size of a table needs a lock. So it leaves out those that a statement has to itself. */
static const char tables_query[] =
    "SET LOCAL lock_timeout = '1s'; WITH sized AS MATERIALIZED ("
    "SELECT oid, pg_catalog.pg_total_relation_size(oid) AS bytes FROM pg_catalog.pg_class"
    " WHERE relkind::pg_catalog.text OPERATOR(pg_catalog.~) '[rm]'"
    " AND oid OPERATOR(pg_catalog.<>) ALL (ARRAY(SELECT relation FROM pg_catalog.pg_locks"
    " WHERE mode OPERATOR(pg_catalog.=) 'AccessExclusiveLock' AND relation IS NOT NULL)))"
    " SELECT oid::pg_catalog.regclass, pg_catalog.pg_size_pretty(bytes) FROM sized"
    " WHERE bytes OPERATOR(pg_catalog.>=) 1048576 ORDER BY bytes DESC LIMIT 3";

/* The caller destroys `*pq`. NULL after a failure, which gets a line. */
static const struct sql_result *ask(
    const struct server_login *login, const char *query, struct sql_pq **pq, const char *member,
    struct check *check)
{
    struct err err = {.text = ""};

    if (server_log_in(login, PATIENCE_MS, pq, &err) == SQL_FAILURE_NONE) {
        sql_pq_send(*pq, query);
        if (server_await(*pq, SQL_PQ_DONE, PATIENCE_MS, &err) == SQL_FAILURE_NONE) {
            const struct sql_result *result = sql_pq_result(*pq);

            if (result->failure == SQL_FAILURE_NONE) {
                return result;
            }
            text_copy_cut(err.text, sizeof err.text, result->text);
        }
    }
    text_flatten(err.text);
    check_ok(check, "largest tables", member, "could not be determined: %s", err.text);
    return NULL;
}

static void name_tables(const struct server_login *login, const char *member, struct check *check)
{
    struct sql_pq *pq = NULL;
    const struct sql_result *tables = ask(login, tables_query, &pq, member, check);

    for (uint32_t row = 0; tables != NULL && row < tables->row_count; row++) {
        char line[LINE_BYTES];

        text_print(
            line, sizeof line, "%s in database \"%s\" uses %s", sql_cell(tables, row, 0),
            login->database, sql_cell(tables, row, 1));
        text_flatten(line); /* Users choose the names. */
        check_ok(check, "largest tables", member, "%s", line);
    }
    sql_pq_destroy(pq);
}

void here_name_largest_tables(
    const struct server_login *login, const char *member, struct check *check)
{
    struct server_login there = *login;
    const struct sql_result *databases;
    struct sql_pq *pq = NULL;

    there.statement_timeout_ms = PATIENCE_MS;
    databases = ask(&there, databases_query, &pq, member, check);
    for (uint32_t row = 0; databases != NULL && row < databases->row_count; row++) {
        there.database = sql_cell(databases, row, 0);
        name_tables(&there, member, check);
    }
    sql_pq_destroy(pq);
}
