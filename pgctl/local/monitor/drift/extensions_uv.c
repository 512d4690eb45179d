/*
 * A replica replays the tables of an extension without its library. So nobody misses the package
 * until a failover, after which each query that uses the extension fails.
 *
 * Only a session in a database can tell what that database uses, and such a session is in the way
 * of DROP DATABASE and others. So the nodes first compare the names of their libraries, which needs
 * no such session. Only a replica whose names differ from the primary's visits its databases. It
 * loads no library there.
 */
#include "pgctl/local/monitor/drift/extensions_uv.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define SUM_EVERY_MS   30000
#define ROUND_EVERY_MS 300000

#define LIBDIR "(SELECT setting FROM pg_catalog.pg_config() WHERE name = 'PKGLIBDIR')"

/* It is odd, so it is never 0. */
static const char sum_query[] = "SET LOCAL lock_timeout = '100ms'; "
                                "SELECT (coalesce(sum(hashtext(file)), 0) & 2147483647) * 2 + 1"
                                " FROM pg_ls_dir(" LIBDIR ") AS file WHERE file LIKE '%.so'";

/* The functions in C that came after initdb, and the places in which PostgreSQL looks for their
 * libraries. Version 18 also searches the path for a name that begins with $libdir. */
static const char missing_query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " SELECT coalesce(extension, probin), probin FROM (SELECT probin, min(extname::text) AS "
    "extension"
    " FROM pg_proc p LEFT JOIN pg_depend ON classid = p.tableoid AND objid = p.oid AND deptype = "
    "'e'"
    " LEFT JOIN pg_extension e ON e.oid = refobjid"
    " WHERE p.oid >= 16384 AND prolang = 13 GROUP BY probin) AS used"
    " WHERE NOT EXISTS (SELECT FROM (SELECT probin WHERE probin LIKE '%/%' UNION"
    " SELECT dir || '/' || regexp_replace(probin, '^[$]libdir/', '')"
    " FROM unnest(string_to_array(current_setting('dynamic_library_path'), ':')) AS dir"
    " ) AS places (place), unnest(ARRAY['', '.so']) AS ending"
    " WHERE (pg_stat_file(replace(place, '$libdir', " LIBDIR ") || ending, true)).size IS NOT NULL)"
    " ORDER BY 1 LIMIT 8";

struct extensions {
    uint32_t primary_sum; /* 0: not known. */
    uint64_t summed_ms;   /* 0: not with this server. */
    int64_t conf_wall_ms; /* The settings with which the sum was asked for last. */

    uint64_t round_ms; /* When the last round began; 0: the next one is due. */
    bool is_in_round;
    bool is_visiting; /* A question is under way. */
    bool has_gap;     /* A database of this round has not answered. */
    uint32_t visited; /* The oid of the last one. */
    char database[PG_NAME_SIZE];
    struct sql *sql;
    struct findings found;
};
LOCAL_STATE(extensions);

/* --- A round through the databases, one after each status query. --- */

static void end_visit(struct local *local)
{
    connect_close(&local->extensions->sql);
    local->extensions->is_visiting = false;
}

static void on_missing(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct extensions *extensions = local->extensions;

    if (result->failure != SQL_FAILURE_NONE) {
        log_info(
            "could not check whether all libraries of the database \"%s\" are installed here: %s",
            extensions->database, result->text);
        extensions->has_gap = true;
    }
    for (uint32_t row = 0; result->failure == SQL_FAILURE_NONE && row < result->row_count; row++) {
        findings_add(
            &extensions->found, FINDING_EXTENSION_MISSING, sql_cell(result, row, 1),
            sql_cell(result, row, 0), extensions->database);
    }
    end_visit(local);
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

/* A database that has not answered takes nothing back. */
static void end_round(struct local *local)
{
    struct extensions *extensions = local->extensions;

    if (!extensions->has_gap || findings_have_topic(&extensions->found, TOPIC_EXTENSIONS)) {
        (void)problem_tell(local, TOPIC_EXTENSIONS, &extensions->found);
    }
    extensions->is_in_round = extensions->is_visiting = false;
}

static void on_database(void *owner, const struct sql_result *result)
{
    static const struct sql_events events = {on_connected, on_failed, connect_on_closed};
    struct local *local = owner;
    struct extensions *extensions = local->extensions;
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .statement_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = extensions->database,
    };
    struct err err;

    if (result->failure != SQL_FAILURE_NONE || !extensions->is_in_round ||
        extensions->is_visiting) {
        log_debug("the next database is asked for again: %s", result->text);
        return;
    }
    if (result->row_count == 0) {
        end_round(local);
        return;
    }
    extensions->is_visiting = true;
    extensions->visited = (uint32_t)strtoul(sql_cell(result, 0, 0), NULL, 10);
    text_copy_cut(extensions->database, sizeof extensions->database, sql_cell(result, 0, 1));
    if (connect_here(local, limits, &events, &extensions->sql, &err) != STATUS_OK ||
        sql_query(extensions->sql, missing_query, 2 * LOCAL_QUERY_MS, on_missing, local, &err) !=
            STATUS_OK) {
        log_warning("could not check the database \"%s\": %s", extensions->database, err.text);
        extensions->has_gap = true;
        end_visit(local);
    }
}

static void ask_for_database(struct local *local)
{
    char query[256];

    sql_print(
        query, sizeof query,
        "SET LOCAL lock_timeout = '100ms'; SELECT oid, datname FROM pg_database WHERE datallowconn"
        " AND NOT datistemplate AND datconnlimit <> -2 AND oid > '%" PRIu32
        "' ORDER BY oid LIMIT 1",
        local->extensions->visited);
    (void)watch_ask(local, query, on_database);
}

/* A node that has become the primary with this finding looks again only when something changes. */
static bool is_round_due(const struct local *local)
{
    const struct extensions *extensions = local->extensions;
    const uint32_t own_sum = local->facts.clients.libraries_sum;
    const bool stands = problem_stands(local, TOPIC_EXTENSIONS);

    if (own_sum == 0 || extensions->is_in_round) {
        return false;
    }
    if (!local->facts.in_recovery) {
        return stands && extensions->round_ms == 0;
    }
    return (stands || (extensions->primary_sum != 0 && extensions->primary_sum != own_sum)) &&
           (extensions->round_ms == 0 ||
            time_since(clock_boot_ms(), extensions->round_ms) >= ROUND_EVERY_MS);
}

/* --- The comparison. --- */

static void on_sum(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    uint32_t sum;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        log_debug("it is not known which libraries PostgreSQL has: %s", result->text);
        return;
    }
    sum = (uint32_t)strtoul(sql_cell(result, 0, 0), NULL, 10);
    if (sum != local->facts.clients.libraries_sum) {
        local->facts.clients.libraries_sum = sum;
        local->extensions->round_ms = 0;
        local_flush(local);
    }
}

void local_compare_libraries(struct local *local, uint32_t primary_sum)
{
    if (primary_sum != 0 && primary_sum != local->extensions->primary_sum) {
        local->extensions->primary_sum = primary_sum;
        local->extensions->round_ms = 0;
    }
}

void extensions_watch(struct local *local)
{
    struct extensions *extensions = local->extensions;
    const uint64_t now_ms = clock_boot_ms();

    /* After a reload people want to see whether their repair has helped. */
    if (extensions->conf_wall_ms != local->up.memory.conf_load_wall_ms) {
        extensions->conf_wall_ms = local->up.memory.conf_load_wall_ms;
        extensions->summed_ms = extensions->round_ms = 0;
    }
    if (extensions->summed_ms == 0 || time_since(now_ms, extensions->summed_ms) >= SUM_EVERY_MS) {
        extensions->summed_ms = watch_ask(local, sum_query, on_sum) ? now_ms : 0;
        return;
    }
    if (is_round_due(local)) {
        extensions->round_ms = now_ms;
        extensions->is_in_round = true;
        extensions->has_gap = false;
        extensions->visited = 0;
        extensions->found = (struct findings){.records = ""};
    }
    if (extensions->is_in_round && !extensions->is_visiting) {
        ask_for_database(local);
    }
}

void extensions_forget(struct local *local)
{
    end_visit(local);
    local->extensions->is_in_round = false;
    local->extensions->summed_ms = local->extensions->round_ms = 0;
}
