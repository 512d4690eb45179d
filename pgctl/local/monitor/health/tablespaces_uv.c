/*
 * Somebody has emptied the folder of a tablespace, often the one for temporary tables. PostgreSQL
 * never makes its directory there again, so each CREATE in that tablespace fails.
 *
 * An empty directory in the place of lost tables would make this node pass for a whole one, and
 * others would be cloned from it. The files cannot prove that there were none, because the daemon
 * may have seen them half removed. So the catalogue of each database is asked first. Meanwhile no
 * table can be made there, as long as the directory is gone. A database that allows no connections
 * cannot be asked. Then temp_tablespaces must name the tablespace, and the daemon must never have
 * seen a table among its files.
 *
 * Replicas do the same. Otherwise they would lack what the primary has, and could not take over.
 */
#include "pgctl/local/monitor/health/tablespaces_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define AGAIN_FIRST_MS 2000
#define AGAIN_MOST_MS  60000

/* Each tablespace, whether it is the default of a database, and whether temp_tablespaces names it
 * for the server, a role or a database. */
static const char uses_query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " SELECT oid, oid IN (SELECT dattablespace FROM pg_database), spcname::text IN ("
    "SELECT coalesce(replace(word[1], '\"\"', '\"'), lower(word[2]))"
    " FROM (SELECT current_setting('temp_tablespaces') UNION SELECT substr(setting, 18)"
    " FROM pg_db_role_setting, unnest(setconfig) AS setting"
    " WHERE starts_with(setting, 'temp_tablespaces=')) AS lists (list),"
    " regexp_matches(list, '\"((?:[^\"]|\"\")+)\"|([^\",[:space:]]+)', 'g') AS word)"
    " FROM pg_tablespace";

/* A partitioned table has no files. */
static const char tables_query[] =
    "SET LOCAL lock_timeout = '100ms'; SELECT DISTINCT reltablespace FROM pg_class"
    " WHERE relpersistence <> 't' AND relfilenode <> 0";

struct emptied {
    uint32_t oid;
    bool is_temp;
    bool has_tables;
    /* What the job has found. */
    char folder[FILES_PATH_SIZE];
    enum status status;
    struct err err;
};

/* One try for all tablespaces that lack their directory. */
struct round {
    uint32_t count;
    struct emptied items[FILES_TABLESPACES_MAX];
    char doubt[PG_TEXT_SIZE];  /* Why the catalogues prove nothing; "" if they do. */
    char closed[PG_NAME_SIZE]; /* A database that allows no connections; "": there is none. */
    bool is_paused;
    uint64_t number; /* The job of a round that was called off has an older one. */
};

enum stage {
    STAGE_IDLE,
    STAGE_USES,      /* uses_query is to be answered. */
    STAGE_DATABASES, /* The next database is to be found. */
    STAGE_VISIT,     /* tables_query is under way there. */
    STAGE_FILES,     /* The job runs. */
};

struct tablespaces {
    struct files_missing missing;
    bool was_standby; /* At that look. */
    enum stage stage;
    struct round round;
    uint32_t visited; /* The oid of the last database. */
    char database[PG_NAME_SIZE];
    struct sql *sql;
    uint32_t tries; /* Since the set of missing tablespaces has changed. */
    uint64_t tried_ms;
    char failed_temp[PG_TEXT_SIZE / 2];
};
LOCAL_STATE(tablespaces);

static uint32_t oid_in(const struct sql_result *result, uint32_t row)
{
    return (uint32_t)strtoul(sql_cell(result, row, 0), NULL, 10);
}

/* NULL if that tablespace has its directory. */
static struct emptied *find_emptied(struct round *round, uint32_t oid)
{
    for (uint32_t i = 0; i < round->count; i++) {
        if (round->items[i].oid == oid) {
            return &round->items[i];
        }
    }
    return NULL;
}

/* --- 3. The directories. --- */

/* Only temp_tablespaces is worth the lack of a proof, because the primary would hand over. */
static enum status remake_unasked(
    const struct files *files, const char *database, struct emptied *item)
{
    struct err why;
    enum status status = item->is_temp
                             ? files_check_never_used(files, item->oid, &why)
                             : ERR(&why, REFUSED, "the tablespace is not in temp_tablespaces");

    if (status != STATUS_OK) {
        return ERR(
            &item->err, REFUSED,
            "the daemon cannot check whether the database \"%s\" has tables there (that database "
            "allows no connections, and %s)",
            database, why.text);
    }
    status = files_remake_tablespace(files, item->oid, &item->err);
    if (status == STATUS_OK) {
        log_info(
            "the database \"%s\" allows no connections, so it was not checked for tables in "
            "\"%s\"; the daemon has never seen a table there",
            database, item->folder);
    }
    return status;
}

static enum status work_remake(struct job *job, struct err *err)
{
    struct round *round = job_args(job, sizeof *round);

    (void)err; /* Each tablespace has its own. */
    for (uint32_t i = 0; i < round->count; i++) {
        struct emptied *item = &round->items[i];

        files_find_tablespace_folder(&job->files, item->oid, item->folder);
        if (item->has_tables) {
            item->status = ERR(&item->err, REFUSED, "it contains tables or a database");
        } else if (round->is_paused) {
            item->status = ERR(&item->err, REFUSED, "the cluster is paused");
        } else if (round->doubt[0] != '\0') {
            item->status = ERR(&item->err, REFUSED, "%s", round->doubt);
        } else if (round->closed[0] != '\0') {
            item->status = remake_unasked(&job->files, round->closed, item);
        } else {
            item->status = files_remake_tablespace(&job->files, item->oid, &item->err);
        }
    }
    return STATUS_OK;
}

static const char *advise(const struct emptied *item)
{
    return item->has_tables
               ? "restore its files; or switch over to a replica that has them, and run `" CTL_NAME
                 " reinit` for this node; or drop the objects in it"
               : "fix the cause, and the daemon retries within a minute; or drop the tablespace";
}

/* A replica has the finding that it lacks the files, so only its log says why they stay away. */
static void after_remake(struct local *local, struct job *job)
{
    const struct round *round = job_args(job, sizeof *round);
    struct tablespaces *tablespaces = local->tablespaces;
    struct findings found = {.records = ""};

    if (tablespaces->stage != STAGE_FILES || round->number != tablespaces->round.number) {
        return;
    }
    tablespaces->stage = STAGE_IDLE;
    tablespaces->failed_temp[0] = '\0';
    for (uint32_t i = 0; i < round->count; i++) {
        const struct emptied *item = &round->items[i];

        if (item->status == STATUS_OK || item->folder[0] == '\0') {
            continue;
        }
        if (local->facts.in_recovery) {
            if (tablespaces->tries == 0) {
                log_warning(
                    "the directory of the tablespace in \"%s\" is not recreated, because %s",
                    item->folder, item->err.text);
            }
            continue;
        }
        findings_add(
            &found, FINDING_TABLESPACE_EMPTIED, item->folder, item->err.text, advise(item));
        if (item->is_temp && !round->is_paused) {
            text_copy_short(
                tablespaces->failed_temp, sizeof tablespaces->failed_temp, item->folder);
        }
    }
    tablespaces->tries++;
    tablespaces->tried_ms = clock_boot_ms();
    (void)problem_tell(local, TOPIC_TABLESPACE, &found);
}

static void remake(struct local *local)
{
    struct tablespaces *tablespaces = local->tablespaces;

    tablespaces->stage = STAGE_FILES;
    tablespaces->round.is_paused = local->dynamic.pause;
    job_submit(JOB_NEW(local, work_remake, after_remake, tablespaces->round));
}

/* --- 2. The tables of each database. --- */

static void give_up_visit(struct local *local, const char *why)
{
    struct tablespaces *tablespaces = local->tablespaces;

    connect_close(&tablespaces->sql);
    if (tablespaces->stage == STAGE_VISIT) {
        text_print(
            tablespaces->round.doubt, sizeof tablespaces->round.doubt,
            "the daemon cannot check whether the database \"%s\" has tables there (%s)",
            tablespaces->database, why);
        remake(local);
    }
}

static void ask_for_database(struct local *local);

static void on_tables(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct tablespaces *tablespaces = local->tablespaces;

    if (result->failure != SQL_FAILURE_NONE) {
        give_up_visit(local, result->text);
        return;
    }
    for (uint32_t row = 0; row < result->row_count; row++) {
        struct emptied *item = find_emptied(&tablespaces->round, oid_in(result, row));

        if (item != NULL) {
            item->has_tables = true;
        }
    }
    connect_close(&tablespaces->sql);
    tablespaces->stage = STAGE_DATABASES;
    ask_for_database(local);
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits already. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    give_up_visit(owner, err->text);
}

static void on_database(void *owner, const struct sql_result *result)
{
    static const struct sql_events events = {on_connected, on_failed, connect_on_closed};
    struct local *local = owner;
    struct tablespaces *tablespaces = local->tablespaces;
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .statement_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = tablespaces->database,
    };
    struct err err;

    if (result->failure != SQL_FAILURE_NONE || tablespaces->stage != STAGE_DATABASES) {
        log_debug("the next database is asked for again: %s", result->text);
        return;
    }
    if (result->row_count == 0) {
        remake(local);
        return;
    }
    tablespaces->visited = oid_in(result, 0);
    if (!text_equal(sql_cell(result, 0, 2), "t")) {
        text_copy_cut(
            tablespaces->round.closed, sizeof tablespaces->round.closed, sql_cell(result, 0, 1));
        ask_for_database(local);
        return;
    }
    tablespaces->stage = STAGE_VISIT;
    text_copy_cut(tablespaces->database, sizeof tablespaces->database, sql_cell(result, 0, 1));
    if (connect_here(local, limits, &events, &tablespaces->sql, &err) != STATUS_OK ||
        sql_query(tablespaces->sql, tables_query, 2 * LOCAL_QUERY_MS, on_tables, local, &err) !=
            STATUS_OK) {
        give_up_visit(local, err.text);
    }
}

/* Unlike template0, another database that takes no connections may have tables. */
static void ask_for_database(struct local *local)
{
    char query[256];

    sql_print(
        query, sizeof query,
        "SET LOCAL lock_timeout = '100ms'; SELECT oid, datname, datallowconn FROM pg_database"
        " WHERE (datallowconn OR datname <> 'template0') AND datconnlimit <> -2 AND oid > '%" PRIu32
        "' ORDER BY oid LIMIT 1",
        local->tablespaces->visited);
    if (local->watch != NULL) {
        (void)watch_ask(local, query, on_database); /* Otherwise the next status asks again. */
    }
}

/* --- 1. What the tablespaces are used for. --- */

static void on_uses(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct tablespaces *tablespaces = local->tablespaces;

    if (tablespaces->stage != STAGE_USES) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        text_print(
            tablespaces->round.doubt, sizeof tablespaces->round.doubt,
            "the daemon cannot read the list of tablespaces (%s)", result->text);
        remake(local);
        return;
    }
    for (uint32_t row = 0; row < result->row_count; row++) {
        struct emptied *item = find_emptied(&tablespaces->round, oid_in(result, row));

        if (item != NULL) {
            item->has_tables = text_equal(sql_cell(result, row, 1), "t");
            item->is_temp = text_equal(sql_cell(result, row, 2), "t");
        }
    }
    tablespaces->stage = STAGE_DATABASES;
    ask_for_database(local);
}

static void begin_round(struct tablespaces *tablespaces)
{
    const uint64_t number = tablespaces->round.number + 1;

    memset(&tablespaces->round, 0, sizeof tablespaces->round);
    tablespaces->round.number = number;
    tablespaces->round.count = tablespaces->missing.count;
    for (uint32_t i = 0; i < tablespaces->missing.count; i++) {
        tablespaces->round.items[i].oid = tablespaces->missing.oids[i];
    }
    tablespaces->visited = 0;
    tablespaces->stage = STAGE_USES;
}

/* A question may get no answer, if the session of the watch is closed. So it is asked again. */
void tablespaces_watch(struct local *local)
{
    struct tablespaces *tablespaces = local->tablespaces;
    const uint64_t pause_ms = time_pause(AGAIN_FIRST_MS, tablespaces->tries, AGAIN_MOST_MS);

    if (tablespaces->stage == STAGE_IDLE && tablespaces->missing.count > 0 &&
        time_since(clock_boot_ms(), tablespaces->tried_ms) >= pause_ms) {
        begin_round(tablespaces);
    }
    if (tablespaces->stage == STAGE_USES) {
        (void)watch_ask(local, uses_query, on_uses);
    } else if (tablespaces->stage == STAGE_DATABASES) {
        ask_for_database(local);
    }
}

static void begin_anew(struct local *local)
{
    struct tablespaces *tablespaces = local->tablespaces;

    tablespaces->stage = STAGE_IDLE;
    connect_close(&tablespaces->sql);
    tablespaces->tries = 0;
    tablespaces->failed_temp[0] = '\0';
}

void tablespaces_note_missing(struct local *local, const struct files_missing *missing)
{
    struct tablespaces *tablespaces = local->tablespaces;

    if (missing->tablespaces != tablespaces->missing.tablespaces ||
        local->facts.in_recovery != tablespaces->was_standby) {
        begin_anew(local);
    }
    tablespaces->missing = *missing;
    tablespaces->was_standby = local->facts.in_recovery;
    if (missing->count == 0) {
        (void)problem_end(local, TOPIC_TABLESPACE);
    }
}

const char *tablespaces_failed_temp(const struct local *local)
{
    return local->tablespaces->failed_temp[0] != '\0' ? local->tablespaces->failed_temp : NULL;
}

void tablespaces_forget(struct local *local)
{
    begin_anew(local);
    local->tablespaces->missing = (struct files_missing){.count = 0};
    (void)problem_forget(local, TOPIC_TABLESPACE);
}
