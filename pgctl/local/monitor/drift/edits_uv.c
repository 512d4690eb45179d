/*
 * What people change by hand in the configuration files of a server that runs.
 *
 * The daemon steers PostgreSQL by reloads, and an edit can take this from it in two ways:
 *
 * - A line that PostgreSQL cannot read makes it ignore every reload. People are told of such a line
 *   at once. If the daemon needs a reload before they have corrected it, the line becomes a
 *   comment. Otherwise one typing error on a standby would prevent every change of the primary.
 * - A line sets a parameter of the daemon, such as synchronous_standby_names. When this has taken
 *   effect, the files are written anew.
 */
#include "pgctl/local/monitor/drift/edits_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/tls.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/hba_names_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hba_uv.h"
#include "pgctl/sql/hostaddr_sys.h"

LOCAL_STATE(edits);

#define EVERY_MS 5000

/*
 * One row. It names the last line that is in the way, if there is one: a line with an error, or one
 * that sets a parameter of the daemon and is read after the generated file. A wrong value is not in
 * the way, because PostgreSQL takes all other values then.
 */
static const char query[] =
    "WITH line AS MATERIALIZED (SELECT * FROM pg_catalog.pg_show_all_file_settings())"
    " SELECT pg_catalog.current_setting('synchronous_standby_names'),"
    " pg_catalog.current_setting('primary_conninfo'), sourcefile, sourceline,"
    " (pg_catalog.pg_stat_file(sourcefile, true)).size, why"
    " FROM (SELECT) AS server LEFT JOIN (SELECT sourcefile, sourceline,"
    " coalesce(error, pg_catalog.concat('only the daemon sets ', name)) AS why FROM line"
    " WHERE error OPERATOR(pg_catalog.!~) 'could not be applied|without restarting'"
    " OR pg_catalog.lower(name) OPERATOR(pg_catalog.=)"
    " ANY ('{synchronous_standby_names,primary_conninfo,primary_slot_name,restore_command}')"
    " AND sourcefile OPERATOR(pg_catalog.!~) 'postgresql[.]auto[.]conf$'"
    " AND seqno OPERATOR(pg_catalog.>) (SELECT pg_catalog.max(seqno) FROM line"
    " WHERE sourcefile OPERATOR(pg_catalog.=) pg_catalog.current_setting('config_file'))"
    " ORDER BY seqno DESC LIMIT 1) AS wrong ON true";

/*
 * A line with which the server runs on, but would not start again:
 *
 * - One of pg_hba.conf. One that only can never match, such as `hostssl` without TLS, does no harm.
 * - A wrong value. A right one that waits for a restart has the same error, so such parameters are
 *   left out. So are those that our session judges by its database or its transaction.
 * - `ssl` without its certificate or key. A reload only logs that, and keeps what it had.
 * - A library that waits for a restart and is not there, if it has only one place to be.
 */
static const char start_query[] =
    "WITH line AS MATERIALIZED (SELECT sourcefile, sourceline, pg_catalog.lower(name) AS name,"
    " setting, error OPERATOR(pg_catalog.~) 'could not be applied' AS fails"
    " FROM pg_catalog.pg_show_all_file_settings())"
    /* Version 16 has brought included files, and the column that names them. */
    " SELECT coalesce(pg_catalog.json_object_field_text(pg_catalog.to_json(h), 'file_name'),"
    " pg_catalog.current_setting('hba_file')), line_number, error"
    " FROM pg_catalog.pg_hba_file_rules() h WHERE error OPERATOR(pg_catalog.!~) 'cannot match'"
    " UNION ALL SELECT sourcefile, sourceline, pg_catalog.concat('invalid value for ', name)"
    " FROM line WHERE fails AND name OPERATOR(pg_catalog.!~)"
    " '^(default_(table|text_search)|transaction_|client_encoding|role$)'"
    " AND (SELECT context FROM pg_catalog.pg_show_all_settings() s WHERE pg_catalog.lower(s.name)"
    " OPERATOR(pg_catalog.=) line.name) OPERATOR(pg_catalog.<>) 'postmaster'"
    " UNION ALL SELECT sourcefile, sourceline, pg_catalog.format('ssl is on, but %s \"%s\" does"
    " not exist', key, pg_catalog.current_setting(key))"
    " FROM line, pg_catalog.unnest('{ssl_cert_file,ssl_key_file}'::pg_catalog.text[]) AS key"
    " WHERE name OPERATOR(pg_catalog.=) 'ssl' AND setting OPERATOR(pg_catalog.~*) '^(on|t|y|1)'"
    " AND pg_catalog.current_setting('ssl')::pg_catalog.bool"
    " AND (pg_catalog.pg_stat_file(pg_catalog.current_setting(key), true)).size IS NULL"
    " UNION ALL SELECT sourcefile, sourceline,"
    " pg_catalog.format('the library \"%s\" is not installed on this node', library[1])"
    " FROM line, pg_catalog.regexp_matches(setting,"
    " '(?:^|,)[ \"]*(?:[$]libdir/)?([[:alnum:]_-]+)(?=[ \"]*(?:,|$))', 'g') AS library"
    " WHERE fails AND name OPERATOR(pg_catalog.=) 'shared_preload_libraries'"
    " AND NOT EXISTS (SELECT FROM line WHERE name OPERATOR(pg_catalog.=) 'dynamic_library_path')"
    " AND (SELECT (pg_catalog.pg_stat_file("
    "pg_catalog.format('%s/%s.so', c.setting, library[1]), true)).size"
    " FROM pg_catalog.pg_config() c WHERE c.name OPERATOR(pg_catalog.=) 'PKGLIBDIR') IS NULL"
    " LIMIT 1";

/* A text that changes with the user's files for TLS; null if there are none. */
static const char tls_query[] =
    "SELECT pg_catalog.string_agg(pg_catalog.concat_ws(' ', path, size, modification, change), ' ')"
    " FROM pg_catalog.unnest('{ssl_cert_file,ssl_key_file,ssl_ca_file,ssl_crl_file}'"
    "::pg_catalog.text[]) AS key, pg_catalog.current_setting(key) AS path,"
    " pg_catalog.pg_stat_file(path, true) WHERE pg_catalog.current_setting('ssl')::pg_catalog.bool"
    " AND path OPERATOR(pg_catalog.!~) '^$|(" CONF_TLS_NODE_FILE "|" CONF_TLS_SELF_SIGNED_FILE
    ")$'";

enum column {
    COLUMN_NAMES,
    COLUMN_CONNINFO,
    COLUMN_FILE,
    COLUMN_LINE,
    COLUMN_FILE_BYTES,
    COLUMN_WHY,
};

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : &slash[1];
}

static void tell(struct local *local, struct findings *found)
{
    findings_merge(found, &local->edits->mended);
    if (problem_tell(local, TOPIC_FILES, found) && problem_stands(local, TOPIC_FILES)) {
        sync_check_again(local); /* Our session may have refused a reload that others took. */
    }
}

/* --- A line that is in the way. --- */

struct comment_args {
    char why[PG_TEXT_SIZE];
    struct files_line line;
};

static enum status work_comment(struct job *job, struct err *err)
{
    struct comment_args *args = job_args(job, sizeof *args);

    return files_comment_out(&job->files, job->text, args->line, err);
}

static void after_comment(struct local *local, struct job *job)
{
    struct comment_args *args = job_args(job, sizeof *args);
    struct findings found = {0};

    local->edits_running = false;
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        return;
    }
    findings_add(
        &local->edits->mended, FINDING_LINE_COMMENTED_OUT, base_name(job->text),
        finding_number(args->line.number), args->why);
    tell(local, &found);
    edits_reload(local); /* There may be another one. */
}

static void comment_out(struct local *local, const struct sql_result *result)
{
    struct job *job = job_new(local, work_comment, after_comment);
    struct comment_args *args = job_args(job, sizeof *args);

    job->text = strdup(sql_cell(result, 0, COLUMN_FILE));
    ASSERT(job->text != NULL);
    args->line = (struct files_line){
        .number = (uint32_t)strtoul(sql_cell(result, 0, COLUMN_LINE), NULL, 10),
        .file_bytes = strtoull(sql_cell(result, 0, COLUMN_FILE_BYTES), NULL, 10),
    };
    text_copy_cut(args->why, sizeof args->why, sql_cell(result, 0, COLUMN_WHY));
    local->edits_running = true;
    job_submit(job);
}

static void tell_line(struct local *local, const struct sql_result *result)
{
    const char *file = sql_cell(result, 0, COLUMN_FILE);
    const char *why = sql_cell(result, 0, COLUMN_WHY);
    struct findings found = {0};

    if (why == NULL) {
        found = local->edits->stops_start;
    } else if (file == NULL) {
        findings_add(&found, FINDING_INCLUDE_MISSING, why); /* It names the file. */
    } else {
        findings_add(
            &found, FINDING_LINE_INVALID, base_name(file), sql_cell(result, 0, COLUMN_LINE), why);
    }
    tell(local, &found);
}

/* --- A parameter of the daemon. --- */

static void after_files(struct local *local, struct job *job)
{
    local->edits_running = false;
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        return;
    }
    edits_reload(local);
}

static bool writes_files(const struct local *local)
{
    return local_is_writing_files(local) ||
           (local->busy && local->action.kind != PG_ACTION_PREPARE_STOP);
}

/* While the daemon changes them itself, the values in effect may still be those of before. */
static bool is_settled(const struct local *local)
{
    return !writes_files(local) && local->sync.id != 0 && local->facts.sync_id == local->sync.id &&
           time_since(clock_boot_ms(), local->conf_files->written_ms) >= LOCAL_TICK_MS / 2;
}

static void take_back(struct local *local, const struct sql_result *result)
{
    sync_take_back(local, sql_cell(result, 0, COLUMN_NAMES));
    /* Beside a line that is in the way, our own last change may not be in effect. */
    if (local->facts.in_recovery && local->conf_files->has_written &&
        sql_cell(result, 0, COLUMN_WHY) == NULL &&
        !text_equal(sql_cell(result, 0, COLUMN_CONNINFO), local->conf_files->conninfo)) {
        act_log("settings", "primary_conninfo was changed in a file, and the change is reverted");
        local->edits_running = true;
        local_write_files(local, after_files);
    }
}

/* --- Host names. --- */

static enum status work_hba_names(struct job *job, struct err *err)
{
    return hba_names_renew_file(&job->files, err);
}

/* A server counts as starting until the daemon has had a session. SIGHUP would end a postmaster
 * that has not written its port into postmaster.pid yet. */
static bool takes_reload(const struct local *local)
{
    struct files_socket socket = {.port = 0};

    if (local->facts.run == PG_RUN_STARTING) {
        (void)files_ask_server(&local->files, (pid_t)local->status.server_pid, &socket);
    }
    return local->facts.run == PG_RUN_UP || socket.port != 0;
}

static void after_hba_names(struct local *local, struct job *job)
{
    if (job->status == STATUS_REFUSED) {
        hba_defer(local);
    } else if (job->status != STATUS_OK) {
        log_error("%s; fix this, then run reload", job->err.text);
    } else if (takes_reload(local)) {
        local_signal_reload(local);
    }
}

bool local_renew_hba_names(struct local *local)
{
    if (!takes_reload(local)) {
        return false;
    }
    job_submit(job_new(local, work_hba_names, after_hba_names));
    return true;
}

/* primary_conninfo has the address of its host, so the WAL receiver does not notice a new one. A
 * stream that runs is kept. */
static bool has_old_address(const struct local *local)
{
    char conninfo[LOCAL_CONNINFO_SIZE];
    struct text text;

    if (!local->facts.in_recovery || !local->following || !local->conf_files->has_written ||
        local->conf_files->conninfo[0] == '\0' || pg_is_streaming(&local->facts)) {
        return false;
    }
    text_init(&text, conninfo, sizeof conninfo);
    local_conninfo_there(local, &local->upstream, &local->pg.replication, NULL, &text);
    return !hostaddr_is_same(conninfo, local->conf_files->conninfo);
}

/* --- The question. --- */

static void on_start_line(void *owner, const struct sql_result *result)
{
    struct edits *edits = ((struct local *)owner)->edits;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known whether a line would prevent a start: %s", result->text);
        return;
    }
    edits->stops_start = (struct findings){0};
    if (result->row_count > 0) {
        findings_add(
            &edits->stops_start, FINDING_LINE_STOPS_START, base_name(sql_cell(result, 0, 0)),
            sql_cell(result, 0, 1), sql_cell(result, 0, 2));
    }
}

/* The query fails if PostgreSQL may not look into the directory of such a file. */
static void on_tls_files(void *owner, const struct sql_result *result)
{
    const char *stamp;

    if (result->failure != SQL_FAILURE_NONE && result->failure != SQL_FAILURE_STATEMENT) {
        log_debug("it is not known whether the files for TLS have changed: %s", result->text);
        return;
    }
    stamp = result->failure == SQL_FAILURE_NONE ? sql_cell(result, 0, 0) : result->text;
    check_note_tls_files(owner, stamp == NULL ? 0 : hash64(HASH64_SEED, stamp, strlen(stamp)) | 1);
}

static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct edits *edits = local->edits;

    local->edits_running = false;
    watch_note_failure(local, result->failure);
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        log_debug("it is not known whether the configuration files have errors: %s", result->text);
        return;
    }
    if (edits->mends && sql_cell(result, 0, COLUMN_FILE_BYTES) != NULL) {
        comment_out(local, result);
        return;
    }
    tell_line(local, result);
    if (is_settled(local)) {
        edits->conf_wall_ms = local->up.memory.conf_load_wall_ms;
        take_back(local, result);
    }
}

void edits_watch(struct local *local)
{
    struct edits *edits = local->edits;
    const bool is_due =
        local->conf_files->needs_reload ||
        time_since(clock_boot_ms(), edits->asked_ms) >= EVERY_MS ||
        (edits->conf_wall_ms != local->up.memory.conf_load_wall_ms && is_settled(local));

    if (local->edits_running || watch_is_recovered_by_hand(local)) {
        return;
    }
    if (is_settled(local) && has_old_address(local)) {
        log_info("updating primary_conninfo with the new address of its host");
        local->edits_running = true;
        local_write_files(local, after_files);
        return;
    }
    if (!is_due || local->up.is_locked) {
        return;
    }
    if (!local->closely && !local->busy) {
        (void)watch_ask(local, start_query, on_start_line);
        (void)watch_ask(local, tls_query, on_tls_files);
    }
    if (!watch_ask(local, query, on_answer)) { /* Asked again with the next status. */
        return;
    }
    local->edits_running = true;
    edits->asked_ms = clock_boot_ms();
    edits->mends = local->conf_files->needs_reload;
    local->conf_files->needs_reload = false;
}

void edits_forget_mended(struct local *local)
{
    local->edits->mended = (struct findings){0};
    local->edits->asked_ms = 0;
}

void edits_forget(struct local *local)
{
    (void)problem_forget(local, TOPIC_FILES);
}
