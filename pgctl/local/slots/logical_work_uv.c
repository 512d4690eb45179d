/*
 * The work on a replica that a restart for copies of logical slots waits for.
 *
 * No failover needs that restart, so it waits for each long transaction, such as a dump, and for a
 * base backup. logical_report_uv.c limits the wait.
 *
 * The same question tells whether copies need a restart at all. PostgreSQL may copy slots itself,
 * and a standby may create seeds. Before 16.4, a new slot could begin in the middle of a
 * transaction if another slot was in use.
 */
#include <stdlib.h>

#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"

static const char question[] =
    "SELECT pg_catalog.current_setting('sync_replication_slots', true),"
    " (SELECT pid FROM pg_catalog.pg_stat_activity"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'client backend'"
    " AND pg_catalog.now() OPERATOR(pg_catalog.-) xact_start OPERATOR(pg_catalog.>) '2 s'"
    " AND application_name OPERATOR(pg_catalog.<>) 'pgbaton'"
    " UNION ALL SELECT pid FROM pg_catalog.pg_stat_progress_basebackup ORDER BY 1 LIMIT 1),"
    " pg_catalog.current_setting('server_version_num')::pg_catalog.int4"
    " OPERATOR(pg_catalog.>=) 160004";

static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const char *copies;
    const char *pid;

    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        watch_warn(local, "could not read which sessions are active", result);
        logical_end_round(local);
        return;
    }
    copies = sql_cell(result, 0, 0);
    local->logical->postgres_copies = copies != NULL && text_equal(copies, "on");
    pid = sql_cell(result, 0, 1);
    local->logical->working_pid = pid != NULL ? (uint32_t)strtoul(pid, NULL, 10) : 0;
    local->logical->has_seeds = text_equal(sql_cell(result, 0, 2), "t");
    if (logical_is_in_standby_cluster(local)) {
        logical_site_tend(local);
    } else {
        logical_ask_there(local);
    }
}

void logical_ask_work(struct local *local)
{
    struct err err;

    if (sql_query(local->watch, question, LOCAL_QUERY_MS, on_answer, local, &err) != STATUS_OK) {
        log_warning("%s", err.text);
        logical_end_round(local);
    }
}
