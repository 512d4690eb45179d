/*
 * A right that PUBLIC has in clusters which pgbaton did not make; initdb_uv.c says what it allows.
 *
 * It belongs to a database, and there may be many that the daemon never sees. So it is not taken
 * away here, but people are told.
 */
#include "pgctl/local/monitor/rights_uv.h"

#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/watch_uv.h"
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
