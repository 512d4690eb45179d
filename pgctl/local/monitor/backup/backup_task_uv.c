#include "pgctl/local/monitor/backup/backup_task_uv.h"

#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/info_yaml.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/when.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgfiles/waldump.h"

static void prepare(const struct backup_task *task, struct run_spec *spec)
{
    const struct local *local = task->local;
    char host[CONF_HOST_MAX];

    local_script_spec(local, spec);
    local_spec_unlimited(spec, local->data_version);
    local_host(local, host, sizeof host);
    run_spec_env(
        spec, "PGHOST=%s",
        local->socket.dir[0] == '/' && !local->start.by_tcp ? local->socket.dir : host);
    spec->limit_ms = task->limit_ms;
    spec->limits_standstill = task->limits_standstill;
}

static struct run *start_call(
    struct backup_task *task, const struct backups_call *call, const struct run_events *events)
{
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1];
    struct run_spec spec;

    prepare(task, &spec);
    run_spec_arg(&spec, "env"); /* It also runs a user's wrapper that has no "#!". */
    backups_call_list(call, argv);
    for (uint32_t i = 0; i < call->count; i++) {
        run_spec_arg(&spec, "%s", argv[i]);
    }
    spec.overflow |= call->overflow;
    return run_start(task->local->loop, &spec, events, task);
}

static void take_result(struct backup_task *task, const struct run_result *result)
{
    task->run = NULL;
    task->result.exit_code = result->exit_code;
    task->result.has_timed_out = result->timed_out;
    text_copy_cut(task->errors, sizeof task->errors, result->errors);
    if (run_succeeded(result)) {
        return;
    }
    if (result->timed_out ||
        !backups_find_error(result->output, result->errors, task->failure, sizeof task->failure)) {
        run_explain(result, task->failure, sizeof task->failure);
    }
}

static void finish(struct backup_task *task)
{
    struct local *local = task->local;

    task->result.failure = task->failure;
    task->result.errors = task->errors;
    task->result.output = task->output == NULL ? "" : task->output;
    task->events->ended(task, &task->result);
    free(task->output);
    backups_free(&task->backups);
    free(task);
    local_unhold(local);
}

/* --- A task that is one call --- */

struct parse_args {
    struct backup_task *task;
};

static enum status work_parse(struct job *job, struct err *err)
{
    const struct parse_args *args = job_args(job, sizeof *args);
    struct backup_task *task = args->task;

    return backups_parse(
        task->output == NULL ? "" : task->output, task->output_bytes, &task->backups, err);
}

static void after_parse(struct local *local, struct job *job)
{
    const struct parse_args *args = job_args(job, sizeof *args);
    struct backup_task *task = args->task;

    (void)local;
    if (job->status == STATUS_OK) {
        task->result.backups = &task->backups;
    } else {
        text_copy_short(task->failure, sizeof task->failure, job->err.text);
    }
    finish(task);
}

static void on_done(void *owner, const struct run_result *result)
{
    struct backup_task *task = owner;
    struct run_result told = *result;

    if (task->kind == SCHEDULE_MANIFEST) {
        told.output = ""; /* A failure would quote its last line, which may be a passphrase. */
    }
    take_result(task, &told);
    if (task->kind == SCHEDULE_INFO && task->failure[0] == '\0') {
        job_submit_aside(JOB_NEW(task->local, work_parse, after_parse, (struct parse_args){task}));
    } else {
        finish(task);
    }
}

/* backups_parse() refuses a text that has reached the limit. */
static void on_output(void *owner, const char *bytes, size_t count)
{
    struct backup_task *task = owner;
    const bool is_read_at_once = task->kind == SCHEDULE_MANIFEST ||
                                 task->kind == SCHEDULE_LISTING || task->kind == SCHEDULE_VERIFY;

    task->events->printed(task, bytes, count);
    if (!is_read_at_once && count > 0 && task->output_bytes < BACKUPS_JSON_MAX) {
        char *grown = realloc(task->output, task->output_bytes + count + 1);

        ASSERT(grown != NULL);
        memcpy(grown + task->output_bytes, bytes, count);
        task->output = grown;
        task->output_bytes += count;
        grown[task->output_bytes] = '\0';
    }
}

/* Logs the warnings of the tasks that write, such as those of damaged pages. */
static void on_line(void *owner, const char *line)
{
    const struct backup_task *task = owner;
    char warning[1024];

    if (task->kind < SCHEDULE_CREATE || task->kind > SCHEDULE_EXPIRE ||
        !backups_find_warning("", line, warning, sizeof warning)) {
        return;
    }
    if (text_starts_with(warning, "resumable backup ")) { /* After a planned change, too. */
        log_info("pgBackRest: %s", warning);
    } else {
        log_warning("pgBackRest: %s", warning);
    }
}

/* --- The last commit of a segment: make a directory, fetch, read, and remove the directory. A kill
 * spares the first step and the last one, so nothing stays behind. --- */

static void on_removed(void *owner, const struct run_result *result)
{
    struct backup_task *task = owner;

    if (task->failure[0] == '\0' && !run_succeeded(result)) {
        take_result(task, result);
    }
    finish(task);
}

static void remove_directory(struct backup_task *task)
{
    static const struct run_events events = {.done = on_removed};
    struct backups_call call;

    backups_call_init(&call, "rm -r --");
    backups_call_add(&call, "%s", task->dir);
    (void)start_call(task, &call, &events);
}

static void read_record(struct backup_task *task, const char *line)
{
    struct waldump_record record;
    struct when when;
    uint64_t wall_ms = 0;

    if (waldump_read_line(line, &record) &&
        (record.kind == WAL_KIND_COMMIT || record.kind == WAL_KIND_COMMIT_PREPARED) &&
        when_parse(record.time, &when) && when.has_date && when_to_wall_ms(&when, &wall_ms)) {
        task->result.commit_wall_ms = wall_ms - wall_ms % 1000;
    }
}

static void on_records(void *owner, const char *bytes, size_t count)
{
    struct backup_task *task = owner;

    for (size_t i = 0; i < count; i++) {
        if (backups_piece_ends(&task->line, bytes[i], '\n')) {
            read_record(task, task->line.text);
        }
    }
}

/* pg_waldump ends with 1 at a record that goes on in the next segment. */
static void on_read(void *owner, const struct run_result *result)
{
    struct backup_task *task = owner;

    task->run = NULL;
    if (result->exit_code != 1) {
        take_result(task, result);
    }
    remove_directory(task);
}

static void on_fetched(void *owner, const struct run_result *result)
{
    static const struct run_events events = {.output = on_records, .done = on_read};
    struct backup_task *task = owner;
    struct run_spec spec;

    take_result(task, result);
    if (result->exit_code == BACKUPS_EXIT_NOT_ARCHIVED) {
        task->failure[0] = '\0';
    }
    if (!run_succeeded(result) || task->is_killed) {
        remove_directory(task);
        return;
    }
    prepare(task, &spec);
    run_spec_env(&spec, "TZ=UTC");
    run_spec_arg(&spec, "nice");
    local_program(task->local, NULL, "pg_waldump", &spec);
    run_spec_arg(&spec, "--rmgr=Transaction");
    run_spec_arg(&spec, "%s/%s", task->dir, task->segment);
    task->run = run_start(task->local->loop, &spec, &events, task);
}

static void fetch_segment(struct backup_task *task)
{
    static const struct run_events events = {.done = on_fetched};
    const struct local *local = task->local;
    const struct conf_backup conf = repos_conf(&local->dynamic.backup, task->part);
    char path[sizeof task->dir + sizeof task->segment];
    struct backups_call call;
    struct text text;

    text_init(&text, path, sizeof path);
    text_addf(&text, "%s/%s", task->dir, task->segment);
    backups_call_get_wal(&call, &conf, local->files.data_dir, task->segment, path);
    task->run = start_call(task, &call, &events);
}

/* --- A call that hides repositories has the same first and last step. --- */

static void on_hidden_done(void *owner, const struct run_result *result)
{
    take_result(owner, result);
    remove_directory(owner);
}

static void call_hidden(struct backup_task *task)
{
    static const struct run_events events = {.line = on_line, .done = on_hidden_done};

    backups_call_hide(&task->call, task->hides, task->dir);
    task->run = start_call(task, &task->call, &events);
}

static void on_stand_ins(void *owner, const struct run_result *result)
{
    struct backup_task *task = owner;

    take_result(task, result);
    if (!run_succeeded(result) || task->is_killed) {
        remove_directory(task);
    } else {
        call_hidden(task);
    }
}

static void make_stand_ins(struct backup_task *task)
{
    static const struct run_events events = {.done = on_stand_ins};
    const struct local *local = task->local;
    struct backups_call call;

    backups_call_stand_ins(&call, local->dynamic.backup.stanza, local->files.data_dir, task->dir);
    task->run = start_call(task, &call, &events);
}

static void on_directory(void *owner, const struct run_result *result)
{
    struct backup_task *task = owner;

    take_result(task, result);
    if (!run_succeeded(result)) {
        finish(task);
        return;
    }
    if (!text_ends_with(result->output, "\n") ||
        !text_copy(task->dir, sizeof task->dir, result->output)) {
        text_copy_short(
            task->failure, sizeof task->failure,
            "mktemp returned no usable directory; check TMPDIR");
        finish(task);
        return;
    }
    task->dir[strlen(task->dir) - 1] = '\0';
    if (task->is_killed) {
        remove_directory(task);
    } else if (task->kind == SCHEDULE_COMMIT) {
        fetch_segment(task);
    } else if (task->kind == SCHEDULE_UPGRADE) {
        make_stand_ins(task);
    } else {
        call_hidden(task);
    }
}

static void make_directory(struct backup_task *task)
{
    static const struct run_events events = {.done = on_directory};
    struct backups_call call;

    backups_call_init(&call, "mktemp -d");
    (void)start_call(task, &call, &events);
}

/* --- The interface --- */

struct backup_task *backup_task_start(
    struct local *local, uint32_t part, const struct schedule_update *update,
    const struct backup_task_events *events)
{
    static const struct run_events of_call = {
        .line = on_line, .output = on_output, .done = on_done};
    struct backup_task *task = calloc(1, sizeof *task);

    ASSERT(task != NULL);
    task->local = local;
    task->part = part;
    task->kind = update->task;
    task->events = events;
    task->limit_ms = update->limit_ms;
    task->limits_standstill = update->limits_standstill;
    local_hold(local);
    if (task->kind == SCHEDULE_COMMIT) {
        memcpy(task->segment, update->segment, sizeof task->segment);
        make_directory(task);
    } else if (update->hides != 0) {
        task->call = update->call;
        task->hides = update->hides;
        make_directory(task);
    } else {
        task->run = start_call(task, &update->call, &of_call);
    }
    return task;
}

void backup_task_kill(struct backup_task *task)
{
    task->is_killed = true;
    if (task->run != NULL) {
        run_kill(task->run);
    }
}
