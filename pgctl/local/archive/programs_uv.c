/*
 * The tasks that run a program. Only these touch the archive.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/output.h"
#include "backup/pgbackrest/program.h"
#include "backup/pgbackrest/shell.h"
#include "base/name.h"
#include "base/notify_sys.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/format/systemd_jobs.h"
#include "pgctl/local/archive/command_uv.h"
#include "pgctl/local/archive/tasks_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/os/subprogram_sys.h"

#define UNIT (PRODUCT_NAME ".service")

/* The function `done` of the events ends with local_unhold(). */
static void start(struct archive_work *work, struct run_spec *spec, const struct run_events *events)
{
    spec->limit_ms = work->task.limit_ms;
    local_hold(work->local);
    work->run = run_start(work->local->loop, spec, events, work);
}

static void end_with(struct archive_work *work, const struct run_result *run)
{
    char why[PG_TEXT_SIZE];

    run_explain(run, why, sizeof why);
    archive_end_work(
        work, &(struct archive_result){
                  .outcome = run_succeeded(run) ? ARCHIVE_DONE : ARCHIVE_FAILED,
                  .why = why,
                  .exit_code = run->exit_code,
                  .has_timed_out = run->timed_out,
                  .was_killed = run->killed,
              });
}

/* --- ARCHIVE_PUSH --- */

static void on_pushed(void *owner, const struct run_result *run)
{
    struct archive_work *work = owner;
    struct local *local = work->local;

    end_with(work, run);
    local_unhold(local);
}

void archive_run_push(struct archive_work *work)
{
    static const struct run_events events = {.done = on_pushed};
    struct local *local = work->local;
    const char *command = local->archiving->command;
    char own[BACKUP_COMMAND_SIZE];
    char marked[RUN_STRINGS_SIZE + 128]; /* run_start() refuses one that is too long. */
    struct run_spec spec;

    /* A daemon that closes no longer answers systemd's watchdog, which ends it if that hangs. */
    if (local->closing) {
        notify_extend_watchdog(work->task.limit_ms);
    }
    if (work->task.is_own_command) {
        backup_print_push_command(
            &local->dynamic.backup, local->files.data_dir, &local->conf_files->repositories, own);
        command = own;
    }
    if (work->task.push == ARCHIVE_PUSH_MARKED) {
        (void)snprintf(
            marked, sizeof marked,
            "ready=\"$PWD/pg_wal/archive_status/%%f.ready\"; trap 'rm -f \"$ready\"' EXIT;"
            " : >\"$ready\"; (%s\n)",
            command);
        command = marked;
    }
    archive_make_spec(local, command, work->task.name, NULL, &spec);
    if (work->task.push == ARCHIVE_PUSH_ALONE) {
        archive_forbid_async(&spec);
    }
    start(work, &spec, &events);
}

/* --- ARCHIVE_RELAY --- */

#define CALL_DEPTH 4

static void on_relayed(void *owner, const struct run_result *run)
{
    struct archive_work *work = owner;
    struct local *local = work->local;
    char why[PG_TEXT_SIZE];

    if (run->timed_out || run->killed) {
        end_with(work, run);
    } else if (run->exit_code == SUBPROGRAM_STAYS_LOCKED) {
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_NEEDLESS});
    } else if (backups_find_refusal(
                   run->exit_code, run->errors, work->task.repository, why, sizeof why)) {
        archive_fail_work(work, why);
    } else {
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_DONE});
    }
    local_unhold(local);
}

static void add_call(const struct local *local, uint64_t call_id, struct text *out)
{
    const pid_t archiver = call_id == 0 ? 0 : children_find(local, "archiver", NULL);
    pid_t pid = archiver == 0 ? 0 : proc_first_child(archiver);

    if ((uint64_t)pid != call_id) {
        return;
    }
    for (int depth = 0; depth < CALL_DEPTH && pid != 0; depth++) {
        text_addf(out, " %ld", (long)pid);
        pid = proc_first_child(pid);
    }
}

/* `spec` has the program that runs the call. */
static void start_call(
    struct archive_work *work, struct run_spec *spec, const struct backups_call *call,
    const struct run_events *events)
{
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1];

    backups_call_list(call, argv);
    for (uint32_t i = 0; i < call->count; i++) {
        run_spec_arg(spec, "%s", argv[i]);
    }
    spec->overflow |= call->overflow;
    start(work, spec, events);
}

static void relay(struct archive_work *work, const struct conf_backup *conf)
{
    static const struct run_events events = {.done = on_relayed};
    struct local *local = work->local;
    char pids[CALL_DEPTH * sizeof " 4294967295"];
    struct backups_call call;
    struct run_spec spec;
    struct text text;

    text_init(&text, pids, sizeof pids);
    add_call(local, work->task.ends_call, &text);
    backups_call_push(&call, conf, local->files.data_dir, work->task.name);
    local_script_spec(local, &spec);
    run_spec_arg(&spec, SUBPROGRAM_FILE);
    run_spec_arg(&spec, SUBPROGRAM_LOCKED);
    run_spec_arg(&spec, "%s", local->files.data_dir);
    run_spec_arg(&spec, "pg_wal/%s", work->task.name);
    run_spec_arg(&spec, "%s", pids);
    start_call(work, &spec, &call, &events);
}

static void ask(
    struct archive_work *work, const struct backups_call *call, const struct run_events *events)
{
    struct run_spec spec;

    local_script_spec(work->local, &spec);
    run_spec_arg(&spec, "env"); /* It also runs a user's wrapper that has no "#!". */
    start_call(work, &spec, call, events);
}

/* If it returns false, it has ended the task. */
static bool find_target(struct archive_work *work, struct conf_backup *conf)
{
    *conf = repos_conf(&work->local->dynamic.backup, work->task.repository);
    if (work->is_killed || conf->stanza == NULL) {
        archive_fail_work(work, work->is_killed ? "the call was canceled" : "backups are disabled");
        return false;
    }
    return true;
}

static void on_type(void *owner, const struct run_result *run)
{
    struct archive_work *work = owner;
    struct local *local = work->local;
    struct conf_backup conf;

    if (run->timed_out || run->killed) {
        end_with(work, run);
    } else if (!run_succeeded(run)) {
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_UNSAFE});
    } else if (find_target(work, &conf)) {
        relay(work, &conf);
    }
    local_unhold(local);
}

static void on_async(void *owner, const struct run_result *run)
{
    static const struct run_events events = {.done = on_type};
    struct archive_work *work = owner;
    struct local *local = work->local;
    struct backups_call call;
    struct conf_backup conf;

    if (!run_succeeded(run)) {
        end_with(work, run);
    } else if (!find_target(work, &conf)) {
        /* The task has ended. */
    } else if (backups_is_option_on(run->output)) {
        backups_call_is_bucket(&call, &conf);
        ask(work, &call, &events);
    } else {
        relay(work, &conf);
    }
    local_unhold(local);
}

/* People edit pgbackrest.conf without a reload, so each file asks anew. */
void archive_run_relay(struct archive_work *work)
{
    static const struct run_events events = {.done = on_async};
    const uint32_t target = REPOS_BIT(work->task.repository);
    struct backups_call call;
    struct conf_backup conf;

    if (!find_target(work, &conf)) {
        return;
    }
    if (((work->local->conf_files->repositories.own | REPOS_BIT(1)) & target) == 0) {
        archive_fail_work(work, "pgbackrest.conf on this node does not define it");
    } else if ((work->local->archiving->plain_repositories & target) != 0) {
        relay(work, &conf);
    } else {
        backups_call_option(&call, &conf, "archive-push", "archive-async");
        ask(work, &call, &events);
    }
}

/* --- ARCHIVE_COMPARE --- */

static enum status work_compare(struct job *job, struct err *err)
{
    const struct archive_task *task = job_args(job, sizeof *task);

    return files_compare_restored(&job->files, task->name, err);
}

static void after_compare(struct local *local, struct job *job)
{
    const struct archive_task *task = job_args(job, sizeof *task);

    archive_end_work(
        &local->archiving->works[task->lane],
        &(struct archive_result){
            .outcome = job->status == STATUS_OK ? ARCHIVE_DONE : ARCHIVE_DIFFERS,
            .why = job->err.text});
}

static void on_fetched(void *owner, const struct run_result *run)
{
    struct archive_work *work = owner;
    struct local *local = work->local;

    work->run = NULL;
    if (run_succeeded(run)) {
        job_submit_aside(JOB_NEW(local, work_compare, after_compare, work->task));
    } else {
        end_with(work, run);
    }
    local_unhold(local);
}

static void fetch(struct archive_work *work, const char *command)
{
    static const struct run_events events = {.done = on_fetched};
    struct run_spec spec;

    archive_make_spec(work->local, command, work->task.name, FILES_RESTORED, &spec);
    archive_forbid_prefetch(&spec);
    start(work, &spec, &events);
}

void archive_run_compare(struct archive_work *work)
{
    struct local *local = work->local;
    char *command = archive_find_restore(local);
    char own[BACKUP_COMMAND_SIZE];

    if (command != NULL && command[0] != '\0') {
        fetch(work, command);
    } else if (local->dynamic.backup.stanza != NULL) {
        backup_print_wal_command(&local->dynamic.backup, local->files.data_dir, BACKUP_GET, own);
        fetch(work, own);
    } else {
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_NEEDLESS});
    }
    free(command);
}

/* --- ARCHIVE_ASK_RETURN --- */

static void on_jobs(void *owner, const struct run_result *run)
{
    struct archive_work *work = owner;
    struct local *local = work->local;

    if (run_succeeded(run) && !systemd_jobs_bring_back(run->output, UNIT)) {
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_NEEDLESS});
    } else {
        end_with(work, run);
    }
    local_unhold(local);
}

/* A shutdown has hundreds of jobs, so only those that matter are listed. */
void archive_run_ask_return(struct archive_work *work)
{
    static const struct run_events events = {.done = on_jobs};
    static const char *const words[] = {"systemctl", "list-jobs",      "--no-legend", "--full",
                                        UNIT,        "*reboot.target", "kexec.target"};
    struct run_spec spec;

    if (getenv("INVOCATION_ID") == NULL) { /* systemd has not started this daemon. */
        archive_end_work(work, &(struct archive_result){.outcome = ARCHIVE_NEEDLESS});
        return;
    }
    run_spec_init(&spec);
    run_spec_env(&spec, "NOTIFY_SOCKET="); /* A newer systemctl would report its own end there. */
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        run_spec_arg(&spec, "%s", words[i]);
    }
    start(work, &spec, &events);
}
