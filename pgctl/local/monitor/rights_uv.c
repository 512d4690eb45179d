/*
 * A right that PUBLIC has in clusters which pgbaton did not make; initdb_uv.c says what it allows.
 *
 * It belongs to a database, and there may be many that the daemon never sees. So it is not taken
 * away here, but people are told. Where they or an earlier daemon have taken it away, PostgreSQL's
 * own tools must not stumble over that. Nobody can log in to template0, so each later copy of it is
 * visited too.
 */
#include "pgctl/local/monitor/rights_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/version.h"

LOCAL_STATE(rights);

static void on_right(void *owner, const struct sql_result *result)
{
    (void)owner;
    if (result->failure != SQL_FAILURE_NONE) {
        log_warning("it is not known what PUBLIC may do: %s", result->text);
    } else if (text_equal(sql_cell(result, 0, 0), "t")) {
        log_warning(
            "everybody who may log in can end all servers with a message of 1 GB; forbid it in "
            "each "
            "database: REVOKE EXECUTE ON FUNCTION pg_logical_emit_message(boolean, text, text), "
            "pg_logical_emit_message(boolean, text, bytea) FROM PUBLIC");
    }
}

void rights_check(struct local *local)
{
    if (local->rights->checked || pg_refuses_long_records(local->data_version)) {
        return;
    }
    local->rights->checked = true; /* People read it once. */
    (void)watch_ask(
        local,
        "SELECT pg_catalog.has_function_privilege('public',"
        " 'pg_catalog.pg_logical_emit_message(boolean, text, text)', 'EXECUTE')",
        on_right);
}

/* --- The right that was taken away. --- */

static void end_visit(struct local *local)
{
    connect_close(&local->rights->sql);
    local->rights->is_visiting = false;
}

static void on_mended(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        log_warning(
            "a dump of the database \"%s\" may fail in PostgreSQL 17 at a REVOKE on "
            "pg_logical_emit_message, because it could not be looked at: %s",
            local->rights->database, result->text);
    } else if (result->row_count > 0) {
        log_info(
            "in the database \"%s\" the REVOKE on pg_logical_emit_message stays in force, and is "
            "left out of dumps from now on, because they would fail in PostgreSQL 17",
            local->rights->database);
    }
    end_visit(local);
    if (result->failure == SQL_FAILURE_NONE) {
        rights_watch(local);
    }
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits already. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    (void)err; /* The query has had it. */
    end_visit(owner);
}

static void on_database(void *owner, const struct sql_result *result)
{
    static const struct sql_events events = {on_connected, on_failed, connect_on_closed};
    struct local *local = owner;
    struct rights *rights = local->rights;
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .statement_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = rights->database,
    };
    struct err err;

    if (result->failure != SQL_FAILURE_NONE || result->row_count == 0 || !rights->is_visiting) {
        end_visit(local);
        return;
    }
    rights->visited = (uint32_t)strtoul(sql_cell(result, 0, 0), NULL, 10);
    text_copy_cut(rights->database, sizeof rights->database, sql_cell(result, 0, 1));
    if (connect_here(local, limits, &events, &rights->sql, &err) != STATUS_OK ||
        sql_query(
            rights->sql, RIGHTS_AS_INITIAL_SQL " RETURNING objoid", 2 * LOCAL_QUERY_MS, on_mended,
            local, &err) != STATUS_OK) {
        log_warning("the database \"%s\" could not be looked at: %s", rights->database, err.text);
        end_visit(local);
    }
}

void rights_watch(struct local *local)
{
    char query[512];

    if (local->rights->is_visiting || !local->facts.writable || local->dynamic.pause ||
        local->watch == NULL || pg_flushes_messages(local->data_version)) {
        return;
    }
    (void)snprintf(
        query, sizeof query,
        "SELECT oid, datname FROM pg_catalog.pg_database WHERE datallowconn AND datconnlimit <> -2"
        " AND oid > '%" PRIu32 "' AND NOT pg_catalog.has_function_privilege('public',"
        " 'pg_catalog.pg_logical_emit_message(boolean, text, text)', 'EXECUTE') ORDER BY oid LIMIT "
        "1",
        local->rights->visited);
    local->rights->is_visiting = watch_ask(local, query, on_database);
}

void rights_forget(struct local *local)
{
    end_visit(local);
    local->rights->visited = 0;
}
