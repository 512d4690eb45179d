/*
 * The tasks that ask the server about its archiver, or change what that does.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/shell.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/archive/tasks_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/sql/session.h"

#define NO_CONNECTION "there is no connection to PostgreSQL"

/* --- A query. --- */

static void on_answer(void *owner, const struct sql_result *answer)
{
    struct archive_work *work = owner;

    if (answer->failure != SQL_FAILURE_NONE) {
        archive_fail_work(work, answer->text);
    } else {
        work->take_answer(work, answer);
    }
}

void archive_query(
    struct archive_work *work, const char *query,
    void (*take_answer)(struct archive_work *work, const struct sql_result *answer))
{
    struct local *local = work->local;
    struct err err;

    work->take_answer = take_answer;
    work->hang_ups = local->hang_ups;
    if (local->watch == NULL) {
        archive_fail_work(work, NO_CONNECTION);
    } else if (sql_query(local->watch, query, LOCAL_QUERY_MS, on_answer, work, &err) != STATUS_OK) {
        archive_fail_work(work, err.text);
    }
}

void archive_end_lost_queries(struct local *local)
{
    for (size_t lane = 0; lane < ARCHIVE_LANES; lane++) {
        struct archive_work *work = &local->archiving->works[lane];

        if (work->take_answer != NULL && work->hang_ups != local->hang_ups) {
            archive_fail_work(work, NO_CONNECTION);
        }
    }
}

/* --- ARCHIVE_ASK --- */

enum column {
    COLUMN_MODE,
    COLUMN_IS_STANDBY,
    COLUMN_LIBRARY,
    COLUMN_COMMAND,
    COLUMN_KEEP_BYTES,
    COLUMN_WAITING_COUNT,
    COLUMN_OLDEST_WAITING,
    COLUMN_NEWEST_WAITING,
    COLUMN_NEWEST_BACKUP,
    COLUMN_ARCHIVED_COUNT,
    COLUMN_FAILS,
    COLUMN_IS_STALLED,
    COLUMN_FAILED,
    COLUMN_FAILED_JUST_NOW,
    COLUMN_FAILED_WAITS,
    /* Only of the thorough query. */
    COLUMN_IS_MODE_LEFT,
    COLUMN_IS_COMMAND_FIXED,
    COLUMN_BACKUP_RUNS,
};

#define COLUMNS                                                                                \
    "SELECT mode, pg_catalog.pg_is_in_recovery(),"                                             \
    " pg_catalog.current_setting('archive_library', true), command,"                           \
    " pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_keep_size')),"                  \
    " waiting, oldest, newest, backup, archived_count,"                                        \
    " last_failed_time OPERATOR(pg_catalog.>) archived,"                                       \
    " archived OPERATOR(pg_catalog.<) minute_ago AND since OPERATOR(pg_catalog.<) minute_ago," \
    " last_failed_wal, (pg_catalog.now() OPERATOR(pg_catalog.-) last_failed_time)"             \
    " OPERATOR(pg_catalog.<) '5 seconds'::pg_catalog.interval, failed_waits"

/* PostgreSQL remembers the line that has set the mode. ALTER SYSTEM wins over our file. */
#define THOROUGH_COLUMNS                                                                 \
    ", CASE WHEN command OPERATOR(pg_catalog.=) '' THEN (SELECT pg_catalog.bool_and("    \
    "pending_restart AND sourcefile OPERATOR(pg_catalog.=)"                              \
    " pg_catalog.current_setting('config_file')"                                         \
    " AND sourceline OPERATOR(pg_catalog.<) " CONF_FIRST_USER_LINE ")"                   \
    " FROM pg_catalog.pg_show_all_settings()"                                            \
    " WHERE name OPERATOR(pg_catalog.~) '^archive_(mode|command|library)$'"              \
    " AND source OPERATOR(pg_catalog.<>) 'default') END,"                                \
    " CASE WHEN archives THEN NOT EXISTS (SELECT FROM pg_catalog.pg_show_all_settings()" \
    " WHERE name OPERATOR(pg_catalog.=) 'archive_command'"                               \
    " AND sourcefile OPERATOR(pg_catalog.!~) 'postgresql[.]auto[.]conf$') END,"          \
    " CASE WHEN archives THEN EXISTS (SELECT FROM pg_catalog.pg_stat_get_activity(NULL)" \
    " WHERE application_name OPERATOR(pg_catalog.=) 'pgBackRest [backup]') END"

#define SEGMENT_WAITS "FILTER (WHERE name OPERATOR(pg_catalog.~) '^[0-9A-F]{24}[.]ready$')"

/* There is always one row. The marks are read once, and only if the server archives. */
#define SOURCES                                                                                    \
    " FROM pg_catalog.pg_stat_get_archiver(), pg_catalog.current_setting('archive_mode') AS mode," \
    " pg_catalog.current_setting('archive_command') AS command, LATERAL (SELECT"                   \
    " coalesce(last_archived_time, '-infinity') AS archived, pg_catalog.now()"                     \
    " OPERATOR(pg_catalog.-) '1 minute'::pg_catalog.interval AS minute_ago,"                       \
    " mode OPERATOR(pg_catalog.<>) 'off' AND NOT pg_catalog.pg_is_in_recovery() AS archives)"      \
    " AS known, LATERAL (SELECT pg_catalog.count(*) " SEGMENT_WAITS " AS waiting,"                 \
    " pg_catalog.min(name) FILTER (WHERE name OPERATOR(pg_catalog.~)"                              \
    " '^([0-9A-F]{24}|[0-9A-F]{8}[.]history)[.]ready$') AS oldest,"                                \
    " pg_catalog.max(name) " SEGMENT_WAITS " AS newest,"                                           \
    " pg_catalog.max(name) FILTER (WHERE name OPERATOR(pg_catalog.~) '[.]backup[.]') AS backup,"   \
    " pg_catalog.min(modification) FILTER (WHERE name OPERATOR(pg_catalog.~) '[.]ready$')"         \
    " AS since, pg_catalog.bool_or(name OPERATOR(pg_catalog.=)"                                    \
    " (last_failed_wal OPERATOR(pg_catalog.||) '.ready')) AS failed_waits"                         \
    " FROM (SELECT name COLLATE pg_catalog.\"C\" AS name, modification"                            \
    " FROM pg_catalog.pg_ls_archive_statusdir() WHERE mode OPERATOR(pg_catalog.<>) 'off')"         \
    " AS file) AS marks"

/* NULL reads as "". */
static const char *text_of(const struct sql_result *answer, enum column column)
{
    const char *cell = sql_cell(answer, 0, column);

    return cell == NULL ? "" : cell;
}

static bool is_true(const struct sql_result *answer, enum column column)
{
    return text_equal(text_of(answer, column), "t");
}

static uint64_t number_of(const struct sql_result *answer, enum column column)
{
    return strtoull(text_of(answer, column), NULL, 10);
}

/* A mark whose name no file can have counts as none. */
static struct pg_position file_of(
    const struct local *local, const struct sql_result *answer, enum column column)
{
    const char *name = text_of(answer, column);
    struct pg_position file = {0};

    if (name[0] == '\0' || !wal_file_parse(name, archive_shape(local), &file.timeline, &file.lsn)) {
        return (struct pg_position){0};
    }
    return file;
}

static bool is_own(const struct local *local, bool locks, const char *command)
{
    return backup_is_push_command(&local->dynamic.backup, local->files.data_dir, locks, command);
}

static enum archive_command classify(const struct local *local, const char *command)
{
    if (command[0] == '\0') {
        return ARCHIVE_COMMAND_EMPTY;
    }
    return is_own(local, false, command) || is_own(local, true, command) ? ARCHIVE_COMMAND_OWN
                                                                         : ARCHIVE_COMMAND_USERS;
}

static void read_thorough(
    const struct sql_result *answer, const char *command, struct archive_archiver *archiver)
{
    const char *path = getenv("PATH");

    archiver->is_mode_left = is_true(answer, COLUMN_IS_MODE_LEFT);
    archiver->is_command_fixed = is_true(answer, COLUMN_IS_COMMAND_FIXED);
    archiver->backup_runs = is_true(answer, COLUMN_BACKUP_RUNS);
    if (!programs_miss(
            command, path == NULL ? "" : path, archiver->missing_program,
            sizeof archiver->missing_program)) {
        archiver->missing_program[0] = '\0';
    }
}

static void take_archiver(struct archive_work *work, const struct sql_result *answer)
{
    struct local *local = work->local;
    const char *mode = text_of(answer, COLUMN_MODE);
    /* Without archive_mode PostgreSQL shows "(disabled)". */
    const char *command = text_equal(mode, "off") ? "" : text_of(answer, COLUMN_COMMAND);
    struct archive_result result = {
        .outcome = ARCHIVE_DONE,
        .archiver = {
                     .mode = text_equal(mode, "off")  ? ARCHIVE_MODE_OFF
                    : text_equal(mode, "on") ? ARCHIVE_MODE_ON
                                             : ARCHIVE_MODE_ALWAYS,
                     .is_standby = is_true(answer, COLUMN_IS_STANDBY),
                     .has_library = text_of(answer, COLUMN_LIBRARY)[0] != '\0',
                     .command = classify(local, command),
                     .locks = is_own(local, true, command),
                     .command_hash = (uint32_t)hash64(0, command, strlen(command)),
                     .keep_bytes = number_of(answer, COLUMN_KEEP_BYTES),
                     .waiting_count = number_of(answer, COLUMN_WAITING_COUNT),
                     .oldest_waiting = file_of(local, answer, COLUMN_OLDEST_WAITING),
                     .newest_waiting = file_of(local, answer, COLUMN_NEWEST_WAITING),
                     .archived_count = number_of(answer, COLUMN_ARCHIVED_COUNT),
                     .fails = is_true(answer, COLUMN_FAILS),
                     .is_stalled = is_true(answer, COLUMN_IS_STALLED),
                     .failed_just_now = is_true(answer, COLUMN_FAILED_JUST_NOW),
                     .failed_waits = is_true(answer, COLUMN_FAILED_WAITS),
                     }
    };
    struct archive_archiver *archiver = &result.archiver;

    text_copy_cut(
        archiver->newest_backup, sizeof archiver->newest_backup,
        text_of(answer, COLUMN_NEWEST_BACKUP));
    text_copy_cut(archiver->failed, sizeof archiver->failed, text_of(answer, COLUMN_FAILED));
    if (work->task.is_thorough) {
        read_thorough(answer, command, archiver);
    }
    if (command[0] != '\0') { /* run_start() refuses one that was cut. */
        text_copy_cut(local->archiving->command, sizeof local->archiving->command, command);
    }
    archive_end_work(work, &result);
}

void archive_run_ask(struct archive_work *work)
{
    archive_query(
        work, work->task.is_thorough ? COLUMNS THOROUGH_COLUMNS SOURCES : COLUMNS SOURCES,
        take_archiver);
}

/* --- ARCHIVE_SWITCH_WAL --- */

static void take_switch(struct archive_work *work, const struct sql_result *answer)
{
    (void)answer;
    archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_DONE});
}

void archive_run_switch(struct archive_work *work)
{
    archive_query(
        work, "SELECT pg_catalog.pg_switch_wal() FROM " SESSION_WRITE_WAL("archive"), take_switch);
}

/* --- ARCHIVE_PAUSE_ARCHIVER and ARCHIVE_RESUME_ARCHIVER --- */

static void after_files(struct local *local, struct job *job)
{
    struct archive_work *work = &local->archiving->works[ARCHIVE_LANE_PAUSE];

    if (job->status != STATUS_OK) {
        archive_fail_work(work, job->err.text);
        return;
    }
    if (work->task.kind == ARCHIVE_PAUSE_ARCHIVER) {
        local_signal_reload(local);
    } else {
        edits_reload(local);
    }
    archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_DONE});
}

void archive_run_pause(struct archive_work *work)
{
    work->local->conf_files->pauses_archiver = work->task.kind == ARCHIVE_PAUSE_ARCHIVER;
    local_write_files(work->local, after_files);
}

/* --- ARCHIVE_KEEP --- */

static void after_keep_files(struct local *local, struct job *job)
{
    struct archive_work *work = &local->archiving->works[ARCHIVE_LANE_RETAIN];

    if (job->status != STATUS_OK) {
        local->conf_files->keep_bytes = local->archiving->core.retain.bytes;
        archive_fail_work(work, job->err.text);
        return;
    }
    local_signal_reload(local);
    archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_DONE});
}

/* Each start writes the files anyway. */
void archive_run_keep(struct archive_work *work)
{
    struct local *local = work->local;

    local->conf_files->keep_bytes = work->task.bytes;
    if (local->status.server_pid == 0 || local->facts.data != PG_DATA_VALID ||
        watch_is_recovered_by_hand(local)) {
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_DONE});
    } else {
        local_write_files(local, after_keep_files);
    }
}

/* --- Several repositories --- */

static void after_command_files(struct local *local, struct job *job)
{
    if (job->status == STATUS_OK) {
        local_signal_reload(local);
    } else {
        log_warning("could not change archive_command: %s", job->err.text);
    }
}

void archive_take_repositories(struct local *local, struct backup_repositories known)
{
    const struct conf_backup *backup = &local->dynamic.backup;
    const struct backup_repositories before = local->conf_files->repositories;
    const uint32_t required = backup_find_required(backup, &known);

    local->conf_files->repositories = known;
    if (required == backup_find_required(backup, &before) &&
        (required != 0 || (known.own == 0) == (before.own == 0))) {
        return;
    }
    if (local->status.server_pid != 0 && local->facts.data == PG_DATA_VALID && !local->closing &&
        !watch_is_recovered_by_hand(local)) {
        local_write_files(local, after_command_files);
    }
}
