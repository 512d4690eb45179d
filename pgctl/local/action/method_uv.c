/*
 * The mark "partial" names one directory, so that it never hits one that a person has restored.
 * Between the removal and the command's mkdir it applies to any directory. That time is kept short.
 */
#include "pgctl/local/action/method_uv.h"

#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/job_uv.h"

#define WATCH_MS 250

/* From this exit code on, the command could not be started, or a signal has ended it. */
#define NOT_ITS_OWN 126

struct remove_args {
    local_step *next;
};

static enum status work_remove(struct job *job, struct err *err)
{
    return files_remove_empty_dir(&job->files, err);
}

static void after_remove(struct local *local, struct job *job)
{
    const struct remove_args *args = job_args(job, sizeof *args);

    args->next(local);
}

void method_remove_dir(struct local *local, local_step *next)
{
    struct job *job = job_new(local, work_remove, after_remove);
    struct remove_args *args = job_args(job, sizeof *args);

    args->next = next;
    job_submit_action(job);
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
    bool was_missing;
    char output[RUN_OUTPUT_SIZE];
    char errors[RUN_OUTPUT_SIZE];
};

static enum status work_end(struct job *job, struct err *err)
{
    struct end_args *args = job_args(job, sizeof *args);
    enum status status;

    args->was_missing = files_awaits_dir(&job->files);
    status = files_make_dir(&job->files, err);
    return status == STATUS_OK ? files_follow_partial(&job->files, err) : status;
}

static void after_end(struct local *local, struct job *job)
{
    const struct end_args *args = job_args(job, sizeof *args);
    char why[PG_TEXT_SIZE];

    if (run_succeeded(&args->result) || args->result.exit_code >= NOT_ITS_OWN ||
        !args->was_missing) {
        args->next(local, &args->result);
        return;
    }
    run_explain(&args->result, why, sizeof why);
    log_info("the command failed without a data directory, so it gets an empty one: %s", why);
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
    args->again = again;
    args->next = next;
    job_submit_action(job);
}

static enum status work_cancel(struct job *job, struct err *err)
{
    return files_awaits_dir(&job->files) ? work_end(job, err) : STATUS_OK;
}

static void after_cancel(struct local *local, struct job *job)
{
    (void)local;
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
}

void method_cancel(struct local *local)
{
    if (local->busy &&
        (local->action.kind == PG_ACTION_CLONE || local->action.kind == PG_ACTION_INITDB)) {
        job_submit(job_new(local, work_cancel, after_cancel));
    }
}
