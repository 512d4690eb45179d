/*
 * PostgreSQL's own pg_logical_emit_message(), in clusters that lack the limit of initdb_uv.c.
 *
 * The right to call it belongs to a database, and to its administrator. So it is neither given nor
 * taken away here, but people who have asked for the limit are told.
 */
#include "pgctl/local/monitor/drift/rights_uv.h"

#include "base/log.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/version.h"

LOCAL_STATE(rights);

static void on_right(void *owner, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(owner, "could not check the privileges of PUBLIC", result);
    } else if (result->row_count > 0) {
        log_warning(
            "any user who can log in can crash all servers with a logical message of 1 GB, because "
            "bootstrap.limit_logical_messages applies only when initdb creates the cluster; "
            "restrict pg_logical_emit_message in each database, as described in docs/security.md");
    }
}

void rights_check(struct local *local)
{
    if (local->rights->checked || !local->conf->bootstrap.limit_logical_messages ||
        pg_refuses_long_records(local->data_version)) {
        return;
    }
    local->rights->checked = true; /* People read it once. */
    /* Our own function, which has the limit, is a security definer. */
    (void)watch_ask(
        local,
        "SELECT oid FROM pg_catalog.pg_proc WHERE proname = 'pg_logical_emit_message'"
        " AND pronamespace = 'pg_catalog'::pg_catalog.regnamespace AND NOT prosecdef"
        " AND pg_catalog.has_function_privilege('public', oid, 'EXECUTE')",
        on_right);
}
