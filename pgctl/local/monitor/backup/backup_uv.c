/*
 * Gives backup/schedule/ its facts, and carries its updates out. Nothing is decided here.
 */
#include "pgctl/local/monitor/backup/backup_uv.h"

#include <stdlib.h>
#include <string.h>

#include "backup/schedule/repositories.h"
#include "base/act.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "conf/size_sys.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/monitor/backup/backup_task_uv.h"
#include "pgctl/local/monitor/integrity/file_copy_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define ASK_MS    10000
#define NOTICE_MS 15000 /* Beyond its delay, on_event needs this long to hear of a warning. */

struct backup_part {
    struct backup_task *task;
    struct backup_task *verifier;

    /* The memory that the schedule borrows. */
    struct backups_item *items;
    uint32_t history_count;
    char *histories[SURVEY_ANSWERS_MAX];
};

struct backup {
    uint32_t cluster;
    uint64_t processors;
    struct backup_part parts[REPOSITORIES_PARTS];

    uint64_t asked_ms;
    uint32_t timeline; /* Of the last question. */
    char *history;     /* NULL: it has no answer yet. */
    struct schedule_answer answer;

    struct repositories repositories;
};
LOCAL_STATE(backup);

static void step_part(struct local *local, uint32_t number, struct schedule_event event);

static void step(struct local *local, struct schedule_event event)
{
    for (uint32_t number = 0; number < REPOSITORIES_PARTS; number++) {
        step_part(local, number, event);
    }
}

static struct schedule_facts collect_facts(const struct local *local)
{
    const struct backup *backup = local->backup;
    struct schedule_facts facts = {
        .now_ms = clock_boot_ms(),
        .now_wall_ms = clock_wall_ms(),
        .conf = &local->dynamic.backup,
        .is_paused = local->dynamic.pause,
        .cluster = backup->cluster,
        .node = local->conf->name,
        .processors = backup->processors,
        .server.data_dir = local->files.data_dir,
        .server.port = local_port(local),
        .server.user = local_superuser(local),
        .server.database = local_database(local),
        .system_id = local->control.system_identifier,
        .segment_bytes = local->control.segment_bytes,
        .is_primary = local->facts.writable,
        .timeline = backup->timeline,
        .written_lsn = local->facts.position.lsn,
        .unarchived = local->facts.unarchived,
        .gap = archive_find_gap(local),
        .gap_spares = archive_find_gap_spares(local),
        .required = backup_find_required(&local->dynamic.backup, &local->conf_files->repositories),
        .met_file_copy = file_copy_met_backup(local),
        .answer = backup->history == NULL ? NULL : &backup->answer,
    };

    if (local->conf->on_event != NULL) {
        facts.notice_ms = (uint64_t)local->conf->on_event_delay_ms + NOTICE_MS;
    }
    return facts;
}

/* --- What the server says --- */

enum column {
    COLUMN_ARCHIVES,
    COLUMN_HISTORY,
    COLUMN_LAST_BACKUP,
    COLUMN_LAGS,
    COLUMN_VERIFIED,
    COLUMN_TABLESPACES,
    COLUMN_DISCARDS,
    COLUMN_FAILS,
};

#define QUERY                                                                               \
    "SELECT pg_catalog.current_setting('archive_mode') OPERATOR(pg_catalog.<>) 'off',"      \
    " coalesce(pg_catalog.pg_read_file('pg_wal/%08X.history', 0, 1000000, true), ''),"      \
    " coalesce(pg_catalog.max(pg_catalog.left(name, 40))"                                   \
    " FILTER (WHERE name OPERATOR(pg_catalog.~) '[.]backup[.]'), ''),"                      \
    " coalesce(pg_catalog.bool_or(name OPERATOR(pg_catalog.~) '[.]ready$' AND modification" \
    " OPERATOR(pg_catalog.<) (pg_catalog.now() OPERATOR(pg_catalog.-)"                      \
    " '15 minutes'::pg_catalog.interval)), false),"                                         \
    " coalesce(pg_catalog.pg_read_file('" BACKUPS_VERIFIED_FILE "', 0, 2000, true), ''),"   \
    " (SELECT coalesce(pg_catalog.string_agg(oid::pg_catalog.text, ' '), '')"               \
    " FROM pg_catalog.pg_tablespace WHERE spcname OPERATOR(pg_catalog.!~) '^pg_'),"         \
    " pg_catalog.current_setting('archive_command') OPERATOR(pg_catalog.~)"                 \
    " '^ *((/usr)?/bin/true|true|:|exit 0|cd [.]) *(#.*)?$', " BACKUPS_ARCHIVER_FAILS       \
    " FROM pg_catalog.pg_ls_archive_statusdir()"

static bool is_true(const struct sql_result *result, enum column column)
{
    return text_equal(sql_cell(result, 0, column), "t");
}

static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct backup *backup = local->backup;
    const char *last_backup;

    if (result->failure != SQL_FAILURE_NONE) {
        /* The status query tells what keeps the server from answering. */
        log_debug("it is not known whether a backup can be made: %s", result->text);
        return;
    }
    free(backup->history);
    backup->history = strdup(sql_cell(result, 0, COLUMN_HISTORY));
    ASSERT(backup->history != NULL);
    last_backup = sql_cell(result, 0, COLUMN_LAST_BACKUP);
    backup->answer = (struct schedule_answer){
        .history = backup->history,
        .archives = is_true(result, COLUMN_ARCHIVES),
        .archiver_lags = is_true(result, COLUMN_LAGS),
        .archiver_fails = is_true(result, COLUMN_FAILS),
        .archiver_discards = is_true(result, COLUMN_DISCARDS),
        .last_backup = crc32c(0, last_backup, strlen(last_backup)),
        .verified = sql_cell(result, 0, COLUMN_VERIFIED),
        .tablespaces = sql_cell(result, 0, COLUMN_TABLESPACES),
    };
    step(local, (struct schedule_event){.kind = SCHEDULE_ANSWERED});
    backup->answer.verified = NULL;
    backup->answer.tablespaces = NULL;
}

static void forget_answer(struct backup *backup)
{
    free(backup->history);
    backup->history = NULL;
    backup->asked_ms = 0;
}

static void ask_server(struct local *local)
{
    struct backup *backup = local->backup;
    char query[sizeof QUERY + 8];

    if (backup->timeline != local->facts.position.timeline) {
        backup->timeline = local->facts.position.timeline;
        forget_answer(backup);
    }
    if (backup->asked_ms == 0 || time_since(clock_boot_ms(), backup->asked_ms) >= ASK_MS) {
        sql_print(query, sizeof query, QUERY, (unsigned)backup->timeline);
        backup->asked_ms = watch_ask(local, query, on_answer) ? clock_boot_ms() : 0;
    }
}

/* --- The tasks --- */

static void free_histories(struct backup_part *part)
{
    while (part->history_count > 0) {
        free(part->histories[--part->history_count]);
    }
}

static void on_printed(struct backup_task *task, const char *bytes, size_t count)
{
    const struct schedule_event event = {
        .kind = SCHEDULE_PRINTED, .task = task->kind, .bytes = bytes, .count = count};

    step_part(task->local, task->part, event);
}

static void on_ended(struct backup_task *task, const struct schedule_result *result)
{
    const struct schedule_event event = {
        .kind = SCHEDULE_ENDED, .task = task->kind, .result = result};
    struct local *local = task->local;
    struct backup *backup = local->backup;
    struct backup_part *part = &backup->parts[task->part];

    if (task == part->verifier) {
        part->verifier = NULL;
    } else {
        part->task = NULL;
    }
    if (task->kind == SCHEDULE_BACKUP) {
        file_copy_end_backup(local, result->failure[0] == '\0' && !task->is_killed);
    }
    if (task->kind == SCHEDULE_HISTORY) {
        ASSERT(part->history_count < SURVEY_ANSWERS_MAX);
        part->histories[part->history_count++] = task->output;
        task->output = NULL;
    }
    step_part(local, task->part, event);
    if (task->kind == SCHEDULE_INFO &&
        schedule_items(repositories_schedule(&backup->repositories, task->part)) ==
            task->backups.items) {
        free(part->items);
        part->items = task->backups.items;
        task->backups.items = NULL;
    }
}

static void start_task(struct local *local, uint32_t number, const struct schedule_update *update)
{
    static const struct backup_task_events events = {.printed = on_printed, .ended = on_ended};
    struct backup *backup = local->backup;
    struct backup_part *part = &backup->parts[number];

    if (update->task == SCHEDULE_INFO) { /* It comes before each survey and each backup. */
        free_histories(part);
        backup->processors = size_own().processors;
    }
    if (update->task == SCHEDULE_BACKUP) {
        file_copy_begin_backup(local);
    }
    if (update->task == SCHEDULE_VERIFY) {
        part->verifier = backup_task_start(local, number, update, &events);
    } else {
        part->task = backup_task_start(local, number, update, &events);
    }
}

static void tell(const struct schedule_message *message)
{
    if (message->level == SCHEDULE_LOG_WARNING) {
        log_warning("%s", message->text);
    } else {
        log_info("%s", message->text);
    }
    if (message->level == SCHEDULE_RECORD_EXPIRY) {
        act_record(ACT_EXPIRY, "%s", message->text);
    }
}

static void step_part(struct local *local, uint32_t number, struct schedule_event event)
{
    const struct schedule_facts facts = collect_facts(local);
    struct backup *backup = local->backup;
    const struct backup_part *part = &backup->parts[number];
    struct schedule_update update;

    repositories_step(&backup->repositories, number, &facts, &event, &update);
    archive_set_repositories(
        local, repositories_several(&backup->repositories),
        repositories_plain(&backup->repositories));
    for (uint32_t i = 0; i < update.message_count; i++) {
        tell(&update.messages[i]);
    }
    if (update.kills && part->task != NULL) {
        backup_task_kill(part->task);
    }
    if (update.kills && part->verifier != NULL) {
        backup_task_kill(part->verifier);
    }
    if (update.has_written) {
        archive_on_repaired(local);
    }
    if (update.task != SCHEDULE_NOTHING && !local->closing) {
        start_task(local, number, &update);
    }
}

/* --- The interface --- */

static void report(struct local *local)
{
    const struct schedule_facts facts = collect_facts(local);
    struct findings found = {0};

    repositories_report(&local->backup->repositories, &facts, &local->facts.backups, &found);
    (void)problem_tell(local, TOPIC_BACKUP, &found);
}

static void recheck_repositories(struct local *local)
{
    const struct schedule_facts facts = collect_facts(local);

    repositories_recheck(&local->backup->repositories, &facts);
}

/* The status query answers more often than the schedule ever wants to wake, so it needs no timer.
 */
void backup_watch(struct local *local)
{
    if (!local->control_known || local->closing) {
        return;
    }
    /* Without backups only archive_mode matters, and that stays while the server runs. */
    if (local->dynamic.backup.stanza != NULL ||
        (local->facts.writable && local->backup->history == NULL)) {
        ask_server(local);
    }
    recheck_repositories(local);
    step(local, (struct schedule_event){.kind = SCHEDULE_TICK});
    report(local);
}

bool backup_is_beginning(const struct local *local)
{
    return local->dynamic.backup.stanza != NULL && !local->dynamic.pause &&
           schedule_is_beginning(repositories_schedule(&local->backup->repositories, 1)) &&
           !local->backup->answer.archiver_lags;
}

void local_set_cluster(struct local *local, uint32_t cluster)
{
    local->backup->cluster = cluster;
}

void backup_take_settings(struct local *local)
{
    step(local, (struct schedule_event){.kind = SCHEDULE_RELOADED});
}

void backup_forget(struct local *local)
{
    step(local, (struct schedule_event){.kind = SCHEDULE_STOPPED});
    forget_answer(local->backup);
    local->facts.backups.is_running = false;
    local->facts.backups.windows = (struct pg_windows){.are_known = false};
    (void)problem_forget(local, TOPIC_BACKUP);
}

void backup_free(struct local *local)
{
    for (uint32_t number = 0; number < REPOSITORIES_PARTS; number++) {
        free_histories(&local->backup->parts[number]);
        free(local->backup->parts[number].items);
    }
    free(local->backup->history);
}
