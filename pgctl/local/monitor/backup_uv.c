/*
 * Each node looks at the repository, and the primary does what the look shows to be missing: it
 * makes or upgrades the stanza, or makes a backup. Then it looks again.
 *
 * Only child processes touch the repository, one at a time. So one that hangs holds up nothing
 * else in this daemon.
 */
#include "pgctl/local/monitor/backup_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "base/when.h"
#include "conf/backup.h"
#include "pgctl/format/backups_yaml.h"
#include "pgctl/format/history.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/archive_uv.h"
#include "pgctl/local/monitor/backlog_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define ASK_MS        10000
#define LOOK_MS       600000  /* An object store bills each request. */
#define FRESH_MS      5000    /* A task begins only after a look that is at most this old. */
#define RETRY_MS      2000    /* This doubles with each try, ... */
#define RETRY_MAX_MS  3600000 /* ... because a backup may read all data before it fails. */
#define SETTLE_MS     60000 /* A new primary is busy, and the old one's pgBackRest may still write. */
#define HANG_MS       30000
#define COMMAND_MS    120000
#define STANDSTILL_MS 3600000 /* pgBackRest's own limits are half as long. */

/* Exit codes of the shell before pgBackRest, which has none below 25 but 1. */
#define EXIT_NO_DIRECTORY 3
#define EXIT_NO_MARK      4
#define EXIT_READ_ONLY    5
#define EXIT_LOCKED       50 /* Of pgBackRest: somebody has just begun a backup by hand. */

enum task {
    TASK_NONE,
    TASK_LOOK,
    TASK_CREATE,
    TASK_UPGRADE,
    TASK_BACKUP,
};

struct backup {
    enum task task; /* It runs, or its output is being read. */
    bool is_stale;  /* Its result means nothing any more. */
    struct run *run;
    uint64_t begun_ms;
    char *output;
    size_t output_bytes;

    /* The repository. */
    uint32_t place;        /* A hash of the stanza and the directory. */
    uint32_t poor_looks;   /* In a row. They have failed, or shown that something will change. */
    struct backups found;  /* By the last look that has succeeded. */
    uint64_t looked_ms;    /* When the last one ended; 0: a look is wanted. */
    uint64_t seen_wall_ms; /* See struct pg_backups. */
    enum finding_code trouble;       /* Of the last look, ... */
    char look_failure[PG_TEXT_SIZE]; /* ... if this is not "". */
    uint32_t tries;                  /* Tasks since a look last showed that nothing is missing. */
    uint64_t tried_ms;
    enum task failed; /* The last one, if the text below is not "". */
    char task_failure[PG_TEXT_SIZE];
    char gap[WAL_SEGMENT_NAME_SIZE]; /* The gap of the backlog when the last backup began, ... */
    char gap_done[WAL_SEGMENT_NAME_SIZE]; /* ... and one that has succeeded. */

    /* The server. */
    bool archives;
    bool archive_lags;
    uint64_t off_wall_ms; /* When archive_mode was last off. Older backups lead nowhere. */
    uint64_t primary_ms;  /* Since when it is writable; 0: it is not. */
    uint64_t asked_ms;
    char *history;     /* NULL: there is no answer yet. */
    uint32_t timeline; /* Of the last question, and of `history`. */
    uint32_t label;    /* A hash of the name of the newest backup that it has seen. */
};
LOCAL_STATE(backup);

/* --- What the server says. --- */

#define QUERY                                                                               \
    "SELECT pg_catalog.current_setting('archive_mode') OPERATOR(pg_catalog.<>) 'off',"      \
    " coalesce(pg_catalog.pg_read_file('pg_wal/%08X.history', 0, 1000000, true), ''),"      \
    " coalesce(pg_catalog.max(pg_catalog.left(name, 40))"                                   \
    " FILTER (WHERE name OPERATOR(pg_catalog.~) '[.]backup[.]'), ''),"                      \
    " coalesce(pg_catalog.bool_or(name OPERATOR(pg_catalog.~) '[.]ready$' AND modification" \
    " OPERATOR(pg_catalog.<) (pg_catalog.now() OPERATOR(pg_catalog.-)"                      \
    " '15 minutes'::pg_catalog.interval)), false)"                                          \
    " FROM pg_catalog.pg_ls_archive_statusdir()"

static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct backup *backup = local->backup;
    uint32_t label;

    if (result->failure != SQL_FAILURE_NONE) {
        /* The status query tells what keeps the server from answering. */
        log_debug("it is not known whether a backup can be made: %s", result->text);
        return;
    }
    backup->archives = text_equal(sql_cell(result, 0, 0), "t");
    backup->archive_lags = text_equal(sql_cell(result, 0, 3), "t");
    if (!backup->archives) {
        backup->off_wall_ms = clock_wall_ms();
    }
    free(backup->history);
    backup->history = strdup(sql_cell(result, 0, 1));
    ASSERT(backup->history != NULL);
    label = crc32c(0, sql_cell(result, 0, 2), strlen(sql_cell(result, 0, 2)));
    if (label != backup->label) {
        backup->label = label;
        backup->looked_ms = 0; /* Somebody may have made a backup by hand. */
    }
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
        (void)snprintf(query, sizeof query, QUERY, (unsigned)backup->timeline);
        backup->asked_ms = watch_ask(local, query, on_answer) ? clock_boot_ms() : 0;
    }
}

/* --- What is missing. --- */

static uint64_t at_most(uint64_t value, uint64_t limit)
{
    return value < limit ? value : limit;
}

/* A short schedule shortens all waits. */
static uint64_t in_step(const struct local *local, uint64_t ms)
{
    return at_most(ms, (uint64_t)local->dynamic.backup.every_ms / 4);
}

static uint64_t back_off(uint32_t tries)
{
    return (uint64_t)RETRY_MS << at_most(tries, 20);
}

static enum backups_owner owner_of(const struct local *local)
{
    return backups_owner(
        &local->backup->found, &local->dynamic.backup, local->control.system_identifier);
}

/* The WAL of another cluster has gone to that cluster's archive, so ours may lack it. */
static bool is_backup_due(const struct local *local)
{
    const struct backup *backup = local->backup;
    const struct backups_item *newest = backups_newest(&backup->found);
    const uint64_t now_wall_ms = clock_wall_ms();
    const char *gap = local->backlog->gap;

    return backups_due_wall_ms(&backup->found, &local->dynamic.backup, now_wall_ms) <=
               now_wall_ms ||
           newest->stop_wall_ms < backup->off_wall_ms ||
           !backups_lead_to(newest, backup->timeline, backup->history) ||
           history_changes_cluster(backup->history, newest->timeline) ||
           (gap[0] != '\0' && !text_equal(gap, backup->gap_done));
}

static enum task find_missing(const struct local *local)
{
    switch (owner_of(local)) {
    case BACKUPS_NOBODYS:
        return TASK_CREATE;
    case BACKUPS_INHERITED:
        return TASK_UPGRADE;
    case BACKUPS_OURS:
        return local->backup->archives && is_backup_due(local) ? TASK_BACKUP : TASK_NONE;
    case BACKUPS_FOREIGN:
        return TASK_NONE;
    }
    UNREACHABLE();
}

/* In a pause people restore by hand, and a backup would let the one expire that they need. */
static bool may_begin(const struct local *local, enum task task)
{
    const struct backup *backup = local->backup;
    const uint64_t now_ms = clock_boot_ms();
    const bool is_settled = backups_newest(&backup->found) == NULL ||
                            time_since(now_ms, backup->primary_ms) >= in_step(local, SETTLE_MS);

    return !local->dynamic.pause && !backup->found.is_locked &&
           (task != TASK_BACKUP || is_settled) &&
           (backup->tries == 0 ||
            time_since(now_ms, backup->tried_ms) >=
                in_step(local, at_most(back_off(backup->tries - 1), RETRY_MAX_MS)));
}

static enum task choose_task(struct local *local)
{
    struct backup *backup = local->backup;
    const uint64_t age_ms = time_since(clock_boot_ms(), backup->looked_ms);
    const uint64_t look_ms = backup->poor_looks == 0 ? LOOK_MS : back_off(backup->poor_looks - 1);
    enum task missing;

    if (backup->looked_ms == 0 || age_ms >= in_step(local, at_most(look_ms, LOOK_MS))) {
        return TASK_LOOK;
    }
    if (backup->primary_ms == 0 || backup->history == NULL || backup->look_failure[0] != '\0') {
        return TASK_NONE;
    }
    missing = find_missing(local);
    if (missing == TASK_NONE) {
        backup->tries = 0;
        backup->task_failure[0] = '\0';
    }
    if (missing == TASK_NONE || !may_begin(local, missing)) {
        return TASK_NONE;
    }
    return age_ms < FRESH_MS ? missing : TASK_LOOK;
}

/* --- The end of a task. --- */

static void explain(const struct run_result *result, char why[PG_TEXT_SIZE])
{
    char line[1024];
    const char *error;

    run_explain(result, line, sizeof line);
    error = strstr(line, "ERROR: ");
    text_copy_short(why, PG_TEXT_SIZE, error == NULL ? line : error + strlen("ERROR: "));
}

static enum finding_code find_trouble(const struct run_result *result)
{
    if (result->timed_out) {
        return FINDING_BACKUP_REPOSITORY_HANGS;
    }
    switch (result->exit_code) {
    case EXIT_NO_DIRECTORY:
        return FINDING_BACKUP_DIRECTORY_MISSING;
    case EXIT_NO_MARK:
        return FINDING_BACKUP_NOT_MOUNTED;
    case EXIT_READ_ONLY:
        return FINDING_BACKUP_READ_ONLY;
    case RUN_NOT_STARTED:
        return FINDING_BACKUP_PROGRAM_MISSING;
    default:
        return FINDING_BACKUP_REPOSITORY_FAILS;
    }
}

/* `why` is "" after a success, and then `trouble` means nothing. */
static void end_look(struct local *local, enum finding_code trouble, const char *why)
{
    struct backup *backup = local->backup;
    const bool is_poor = why[0] != '\0' || backup->found.is_locked ||
                         owner_of(local) != BACKUPS_OURS || backups_newest(&backup->found) == NULL;

    if (why[0] == '\0') {
        backup->seen_wall_ms = clock_wall_ms() - time_since(clock_boot_ms(), backup->begun_ms);
    } else if (
        trouble == FINDING_BACKUP_REPOSITORY_FAILS && !text_equal(why, backup->look_failure)) {
        log_warning("pgBackRest's info has failed: %s", why);
    }
    backup->trouble = trouble;
    text_copy_short(backup->look_failure, sizeof backup->look_failure, why);
    backup->poor_looks = is_poor ? backup->poor_looks + 1 : 0;
    backup->looked_ms = clock_boot_ms();
}

struct parse_args {
    size_t bytes;
    struct backups found;
};

static enum status work_parse(struct job *job, struct err *err)
{
    struct parse_args *args = job_args(job, sizeof *args);
    const enum status status =
        backups_parse(job->text == NULL ? "" : job->text, args->bytes, &args->found, err);

    job->memory = args->found.items;
    return status;
}

static void after_parse(struct local *local, struct job *job)
{
    struct parse_args *args = job_args(job, sizeof *args);
    struct backup *backup = local->backup;

    backup->task = TASK_NONE;
    if (backup->is_stale) {
        return;
    }
    if (job->status == STATUS_OK) {
        backups_free(&backup->found);
        backup->found = args->found;
        job->memory = NULL;
    }
    end_look(local, FINDING_BACKUP_REPOSITORY_FAILS, job->status == STATUS_OK ? "" : job->err.text);
}

static const char *task_text(enum task task)
{
    return task == TASK_CREATE    ? "stanza-create"
           : task == TASK_UPGRADE ? "stanza-upgrade"
                                  : "backup";
}

static void end_task(struct local *local, const struct run_result *result)
{
    struct backup *backup = local->backup;

    backup->tries++;
    backup->tried_ms = clock_boot_ms();
    backup->looked_ms = 0;
    backup->task_failure[0] = '\0';
    if (result->exit_code == EXIT_LOCKED && backup->tries == 1) {
        return;
    }
    if (!run_succeeded(result)) {
        backup->failed = backup->task;
        explain(result, backup->task_failure);
        log_warning(
            "pgBackRest's %s has failed, and is tried again: %s", task_text(backup->task),
            backup->task_failure);
        return;
    }
    log_info("pgBackRest's %s has succeeded", task_text(backup->task));
    if (backup->task == TASK_BACKUP) {
        memcpy(backup->gap_done, backup->gap, sizeof backup->gap_done);
    }
    archive_look_soon(local);
}

static void on_done(void *owner, const struct run_result *result)
{
    struct local *local = owner;
    struct backup *backup = local->backup;
    char why[PG_TEXT_SIZE];

    backup->run = NULL;
    if (backup->is_stale) {
        backup->task = TASK_NONE;
    } else if (backup->task != TASK_LOOK) {
        end_task(local, result);
        backup->task = TASK_NONE;
    } else if (!run_succeeded(result)) {
        explain(result, why);
        end_look(local, find_trouble(result), why);
        backup->task = TASK_NONE;
    } else {
        struct job *job = JOB_NEW(
            local, work_parse, after_parse, (struct parse_args){.bytes = backup->output_bytes});

        job->text = backup->output;
        backup->output = NULL;
        job_submit_aside(job);
    }
    free(backup->output);
    backup->output = NULL;
    local_unhold(local);
}

/* backups_parse() refuses a text that has reached the limit. */
static void on_output(void *owner, const char *bytes, size_t count)
{
    struct backup *backup = ((struct local *)owner)->backup;

    if (count > 0 && backup->output_bytes < BACKUPS_JSON_MAX) {
        char *grown = realloc(backup->output, backup->output_bytes + count);

        ASSERT(grown != NULL);
        memcpy(grown + backup->output_bytes, bytes, count);
        backup->output = grown;
        backup->output_bytes += count;
    }
}

/* Such as those of damaged pages, or that nothing ever expires. */
static void on_line(void *owner, const char *line)
{
    const struct backup *backup = ((struct local *)owner)->backup;
    const char *warning = strstr(line, "WARN: ");

    if (warning == NULL || backup->task == TASK_LOOK) {
        return;
    }
    if (text_starts_with(warning, "WARN: resumable backup ")) { /* After a planned change, too. */
        log_info("pgBackRest: %s", warning + strlen("WARN: "));
    } else {
        log_warning("pgBackRest: %s", warning + strlen("WARN: "));
    }
}

/* --- The beginning of a task. --- */

/* pgBackRest would make a directory that is missing, and finds out only as the primary that it
 * may not write. */
static void add_look(const struct conf_backup *conf, struct text *out)
{
    if (conf->directory != NULL) {
        text_add(out, "d=");
        backup_add_quoted(out, conf->directory);
        text_addf(out, "; test -d \"$d\" || exit %d; ", EXIT_NO_DIRECTORY);
        text_addf(
            out,
            "for p in \"$d\" \"$d/archive/%s\" \"$d/backup/%s\"; do"
            " test -w \"$p\" || test ! -e \"$p\" || exit %d; done; ",
            conf->stanza, conf->stanza, EXIT_READ_ONLY);
    }
    if (conf->directory != NULL && conf->require_mark) {
        text_addf(
            out, "test -d \"$d/" BACKUP_MARKS "/%s\" || exit %d; ", conf->stanza, EXIT_NO_MARK);
    }
    text_add(out, "exec ");
    backup_add_command(out, conf, NULL);
    text_add(out, BACKUP_INFO);
}

static void add_task(const struct local *local, enum task task, struct text *out)
{
    const struct conf_backup *conf = &local->dynamic.backup;
    const struct backup_login login = {
        .port = local_port(local),
        .user = local_superuser(local),
        .database = local_database(local),
    };
    const bool is_full = backups_want_full(&local->backup->found, conf, clock_wall_ms());

    text_add(out, "exec nice ");
    backup_add_command(out, conf, local->files.data_dir);
    backup_add_login(out, &login);
    text_add(out, BACKUP_QUIET);
    if (task == TASK_BACKUP) {
        log_info("pgBackRest begins a %s backup", is_full ? "full" : "differential");
        if (!backups_may_expire(local->backup->history, clock_wall_ms())) {
            text_add(out, " --no-expire-auto");
        }
        backup_add_backup(out, conf, is_full);
    } else {
        text_addf(out, " %s", task_text(task));
    }
}

static void begin(struct local *local, enum task task)
{
    static const struct run_events events = {.line = on_line, .output = on_output, .done = on_done};
    struct backup *backup = local->backup;
    char line[RUN_STRINGS_SIZE]; /* run_start() refuses one that was cut. */
    char host[CONF_HOST_MAX];
    struct run_spec spec;
    struct text text;

    text_init(&text, line, sizeof line);
    if (task == TASK_LOOK) {
        add_look(&local->dynamic.backup, &text);
    } else {
        add_task(local, task, &text);
    }
    local_script_spec(local, &spec);
    local_host(local, host, sizeof host);
    run_spec_env(
        &spec, "PGHOST=%s",
        local->socket.dir[0] == '/' && !local->start.by_tcp ? local->socket.dir : host);
    spec.limits_standstill = task == TASK_BACKUP;
    spec.limit_ms = task == TASK_BACKUP ? STANDSTILL_MS : COMMAND_MS;
    run_spec_shell(&spec, line);
    memcpy(backup->gap, local->backlog->gap, sizeof backup->gap);
    backup->task = task;
    backup->begun_ms = clock_boot_ms();
    backup->is_stale = false;
    backup->output_bytes = 0;
    local_hold(local);
    backup->run = run_start(local->loop, &spec, &events, local);
}

/* --- What people are told. --- */

static void collect_repository(const struct local *local, struct findings *found)
{
    const struct backup *backup = local->backup;
    const struct conf_backup *conf = &local->dynamic.backup;

    /* A process that waits for a lost server may not even end when it is killed. */
    if (backup->task == TASK_LOOK && time_since(clock_boot_ms(), backup->begun_ms) >= HANG_MS) {
        findings_add(found, FINDING_BACKUP_REPOSITORY_HANGS);
    } else if (backup->look_failure[0] != '\0') {
        findings_add(
            found, backup->trouble,
            backup->trouble == FINDING_BACKUP_REPOSITORY_FAILS ? backup->look_failure
                                                               : conf->directory,
            conf->stanza);
    } else if (owner_of(local) == BACKUPS_FOREIGN) {
        findings_add(found, FINDING_BACKUP_STANZA_FOREIGN, conf->stanza);
    }
    if (backup->history != NULL && !backup->archives) {
        findings_add(found, FINDING_BACKUP_NEEDS_ARCHIVE_MODE);
    }
}

static void collect_primary(const struct local *local, struct findings *found)
{
    const struct backup *backup = local->backup;
    const uint64_t last_wall_ms = local->facts.backups.last_wall_ms;
    char last[WHEN_SIZE];

    if (backup->task_failure[0] != '\0') {
        findings_add(found, FINDING_BACKUP_FAILS, task_text(backup->failed), backup->task_failure);
    }
    if (backup->history != NULL && backup->archives && backup->archive_lags) {
        findings_add(found, FINDING_ARCHIVE_OVERDUE);
    }
    if (last_wall_ms == 0 && backup->seen_wall_ms != 0) {
        findings_add(found, FINDING_NO_BACKUP_YET);
    } else if (backups_are_overdue(&backup->found, &local->dynamic.backup, clock_wall_ms())) {
        when_print(last_wall_ms, 'T', last);
        findings_add(found, FINDING_BACKUP_OVERDUE, last);
    }
}

bool backup_is_beginning(const struct local *local)
{
    const struct backup *backup = local->backup;

    return local->dynamic.backup.stanza != NULL && !local->dynamic.pause &&
           backups_newest(&backup->found) == NULL && backup->look_failure[0] == '\0' &&
           backup->task_failure[0] == '\0' && !backup->archive_lags;
}

static void report(struct local *local)
{
    const struct backup *backup = local->backup;
    const struct backups_item *oldest = backups_oldest(&backup->found);
    const bool has_any = oldest != NULL && owner_of(local) == BACKUPS_OURS;
    struct pg_backups *facts = &local->facts.backups;
    struct findings found = {0};

    facts->looked_wall_ms = backup->seen_wall_ms;
    facts->oldest_wall_ms = has_any ? backups_first_wall_ms(oldest) : 0;
    facts->last_wall_ms = has_any ? backups_newest(&backup->found)->stop_wall_ms : 0;
    facts->is_running = backup->task == TASK_BACKUP || backup->found.is_locked;
    if (local->dynamic.backup.stanza != NULL) {
        collect_repository(local, &found);
        if (local->facts.writable) {
            collect_primary(local, &found);
        }
    } else if (local->facts.writable && backup->history != NULL && !backup->archives) {
        findings_add(&found, FINDING_NO_BACKUP);
    }
    (void)problem_tell(local, TOPIC_BACKUP, &found);
}

/* --- When. --- */

static void begin_anew(struct backup *backup)
{
    backup->looked_ms = 0;
    backup->poor_looks = 0;
    backup->tries = 0;
}

static void give_up(struct backup *backup)
{
    backup->is_stale = true;
    if (backup->run != NULL) {
        run_kill(backup->run);
    }
    backup->task_failure[0] = '\0';
    begin_anew(backup);
}

static void follow_place(struct local *local)
{
    const struct conf_backup *conf = &local->dynamic.backup;
    const char *stanza = conf->stanza == NULL ? "" : conf->stanza;
    const char *directory = conf->directory == NULL ? "" : conf->directory;
    const uint32_t place = crc32c(crc32c(0, stanza, strlen(stanza)), directory, strlen(directory));
    struct backup *backup = local->backup;

    if (place != backup->place) {
        give_up(backup);
        backups_free(&backup->found);
        backup->found = (struct backups){.has_stanza = false};
        backup->look_failure[0] = '\0';
        backup->seen_wall_ms = 0;
        backup->place = place;
    }
}

void backup_watch(struct local *local)
{
    struct backup *backup = local->backup;
    const bool is_on = local->dynamic.backup.stanza != NULL;
    enum task task;

    if (!local->control_known || local->closing) {
        return;
    }
    follow_place(local);
    if (local->facts.writable != (backup->primary_ms != 0)) {
        give_up(backup);
        backup->primary_ms = local->facts.writable ? clock_boot_ms() : 0;
    }
    /* Without backups only archive_mode matters, and that stays while the server runs. */
    if (is_on || (local->facts.writable && backup->history == NULL)) {
        ask_server(local);
    }
    task = is_on && backup->task == TASK_NONE ? choose_task(local) : TASK_NONE;
    if (task != TASK_NONE) {
        begin(local, task);
    }
    report(local);
}

void backup_take_settings(struct local *local)
{
    follow_place(local);
    begin_anew(local->backup);
}

void backup_forget(struct local *local)
{
    struct backup *backup = local->backup;

    if (backup->task == TASK_BACKUP && !backup->is_stale) {
        log_info("the backup is broken off, and the next primary makes up for it");
    }
    give_up(backup);
    forget_answer(backup);
    backup->primary_ms = 0;
    local->facts.backups.is_running = false;
    (void)problem_forget(local, TOPIC_BACKUP);
}

void backup_free(struct local *local)
{
    backups_free(&local->backup->found);
    free(local->backup->history);
}
