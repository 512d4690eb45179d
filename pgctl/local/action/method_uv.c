/*
 * The mark "partial" names one directory, so that it never hits one that a person has restored.
 * Between the removal and the command's mkdir it applies to any directory. That time is kept short.
 *
 * Some commands need the data directory to be missing, as it is with Patroni, and others need an
 * empty one. The first run finds none, and begins in the work directory. If that went wrong for it,
 * the second run finds an empty one, and begins in the daemon's working directory.
 *
 * A command such as `sh clone.sh` may need both: no data directory, and files by relative paths. So
 * if the first run has missed a file, and the second one makes no database either, there is a
 * third. It is like the first, but the work directory has links to those files. In the daemon's
 * working directory itself, a script that ignores a failed `cd` could remove what lies there.
 */
#include "pgctl/local/action/method_uv.h"

#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/datadir/files_work_sys.h"
#include "pgctl/local/core/job_uv.h"

#define WATCH_MS 250

/* Above this exit code, a signal has ended the command. */
#define SIGNALLED 128

#define PATH_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct remove_args {
    local_step *next;
};

static enum status work_remove(struct job *job, struct err *err)
{
    return files_begin_work(&job->files, err);
}

static void after_remove(struct local *local, struct job *job)
{
    const struct remove_args *args = job_args(job, sizeof *args);

    args->next(local);
}

void method_remove_dir(struct local *local, local_step *next)
{
    job_submit_action(
        JOB_NEW(local, work_remove, after_remove, (struct remove_args){.next = next}));
}

void method_shell(const struct local *local, const char *command, struct run_spec *spec)
{
    const bool is_relative = command[0] != '/' && command[strspn(command, PATH_LETTERS)] == '/';
    char line[RUN_STRINGS_SIZE]; /* If it is cut, `spec` overflows too. */
    struct text text;

    text_init(&text, line, sizeof line);
    text_addf(
        &text,
        "daemon_dir=$PWD; [ -e \"$1\" ] || cd \"$1" FILES_WORK_ENDING "\" || exit; shift; %s",
        is_relative ? "\"$daemon_dir\"/" : "");
    text_add(&text, command);
    run_spec_shell(spec, line);
    run_spec_arg(spec, "%s", local->files.data_dir);
}

static enum status work_mark(struct job *job, struct err *err)
{
    return files_follow_partial(&job->files, err);
}

static void after_mark(struct local *local, struct job *job)
{
    (void)job;
    if (local->run != NULL) {
        method_watch(local);
    }
}

static void mark(struct local *local)
{
    job_submit_action(job_new(local, work_mark, after_mark));
}

void method_watch(struct local *local)
{
    step_poll(local, WATCH_MS, mark);
}

struct end_args {
    struct run_result result;
    local_step *again;
    run_next *next;
    struct files_plan *plan; /* The action's: the loop does not touch it meanwhile. */
    const char *runs_again;  /* Why; NULL: it does not. */
    char output[RUN_OUTPUT_SIZE];
    char errors[RUN_OUTPUT_SIZE];
};

static bool names_once(const char *text, const char *path)
{
    const char *first = strstr(text, path);

    return first != NULL && strstr(&first[1], path) == NULL;
}

static bool has_missed_file(const struct run_result *result)
{
    return result->exit_code == RUN_NOT_STARTED ||
           (!run_succeeded(result) && strstr(result->errors, "No such file") != NULL);
}

static bool needs_second_run(
    const struct run_result *result, enum files_work work, bool was_missing, const char *data_dir)
{
    if (work == FILES_WORK_NONE || result->exit_code > SIGNALLED) {
        return false;
    }
    if (work == FILES_WORK_MISTAKEN) {
        /* A restore may take hours, so its files count if nothing but the `cd` has complained. */
        return !(was_missing && run_succeeded(result) && names_once(result->errors, data_dir));
    }
    /* One that has made the directory may have missed a file with a relative path. */
    return was_missing || has_missed_file(result);
}

static enum status make_marked_dir(const struct files *files, struct err *err)
{
    const enum status status = files_make_dir(files, err);

    return status == STATUS_OK ? files_follow_partial(files, err) : status;
}

static enum status work_end(struct job *job, struct err *err)
{
    struct end_args *args = job_args(job, sizeof *args);
    const struct run_result *result = &args->result;
    const bool was_missing = files_awaits_dir(&job->files);
    const enum files_run run = args->plan->run;
    enum files_work work = FILES_WORK_NONE;
    /* What is unpacked among the links does not become the data directory. */
    enum status status = run == FILES_RUN_THIRD ? files_drop_work(&job->files, err)
                                                : files_end_work(&job->files, &work, err);

    status = status == STATUS_OK ? make_marked_dir(&job->files, err) : status;
    args->plan->run = FILES_RUN_USUAL;
    if (run == FILES_RUN_USUAL &&
        needs_second_run(result, work, was_missing, job->files.data_dir)) {
        args->runs_again = "an empty data directory, so it is run again with one";
        args->plan->run = has_missed_file(result) ? FILES_RUN_SECOND : FILES_RUN_USUAL;
    } else if (
        run == FILES_RUN_SECOND && result->exit_code <= SIGNALLED &&
        !(run_succeeded(result) && files_has_database(&job->files))) {
        args->runs_again = "to create the data directory itself, so it is run again without one";
        args->plan->run = FILES_RUN_THIRD;
    }
    if (status != STATUS_OK || args->runs_again == NULL) {
        return status;
    }
    status = files_check_mount(&job->files, job->mount_id, err);
    status = status != STATUS_OK ? status : files_wipe(&job->files, args->plan, err);
    if (status != STATUS_OK || args->plan->run != FILES_RUN_THIRD) {
        return status;
    }
    status = files_begin_work(&job->files, err);
    return status != STATUS_OK ? status : files_link_work(&job->files, err);
}

static void after_end(struct local *local, struct job *job)
{
    const struct end_args *args = job_args(job, sizeof *args);
    char why[PG_TEXT_SIZE];

    if (args->runs_again == NULL) {
        args->next(local, &args->result);
        return;
    }
    run_explain(&args->result, why, sizeof why);
    log_info("the command may need %s: %s", args->runs_again, why);
    args->again(local);
}

void method_end(
    struct local *local, const struct run_result *result, local_step *again, run_next *next)
{
    struct job *job = job_new(local, work_end, after_end);
    struct end_args *args = job_args(job, sizeof *args);

    (void)uv_timer_stop(&local->poll); /* It cannot fail. */
    text_copy_cut(args->output, sizeof args->output, result->output);
    text_copy_cut(args->errors, sizeof args->errors, result->errors);
    args->result = *result;
    args->result.output = args->output;
    args->result.errors = args->errors;
    args->plan = &local->plan;
    args->again = again;
    args->next = next;
    job_submit_action(job);
}

static enum status work_cancel(struct job *job, struct err *err)
{
    const enum status status =
        files_awaits_dir(&job->files) ? make_marked_dir(&job->files, err) : STATUS_OK;

    return status == STATUS_OK ? files_drop_work(&job->files, err) : status;
}

void method_cancel(struct local *local)
{
    if (local->busy &&
        (local->action.kind == PG_ACTION_CLONE || local->action.kind == PG_ACTION_INITDB)) {
        job_submit(job_new(local, work_cancel, NULL));
    }
}
