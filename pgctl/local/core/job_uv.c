
#include "pgctl/local/core/job_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/os/aside_uv.h"
#include "pgctl/os/priority_sys.h"

struct job *job_new(struct local *local, job_work *work, job_next *next)
{
    struct job *job = calloc(1, sizeof *job);

    ASSERT(job != NULL);
    job->request.data = job;
    job->local = local;
    job->work = work;
    job->next = next;
    job->files = local->files;
    job->mount_id = local->mount_id;
    job->settings.keep_signal = true;
    return job;
}

struct job *job_with_args(struct job *job, const void *args, size_t bytes)
{
    memcpy(job_args(job, bytes), args, bytes);
    return job;
}

void *job_args(struct job *job, size_t bytes)
{
    if (job->args == NULL) {
        job->args = calloc(1, bytes);
        job->args_bytes = bytes;
    }
    ASSERT(job->args != NULL && job->args_bytes == bytes);
    return job->args;
}

static void job_free(struct job *job)
{
    free(job->settings.conf);
    free(job->settings.hba);
    free(job->settings.ident);
    free(job->settings.passfile);
    free(job->hba_edit.logins);
    free(job->hba_edit.written);
    free(job->hba_edit.bans);
    free(job->hba_edit.roles);
    free(job->text);
    free(job->memory);
    free(job->args);
    free(job);
}

static void work(void *context)
{
    struct job *job = context;

    job->status = job->err.status != STATUS_OK ? job->err.status : job->work(job, &job->err);
}

static void do_work(uv_work_t *request)
{
    priority_raise_thread();
    work(request->data);
}

static void after_work(uv_work_t *request, int uv_status);

static void start_first(struct local *local)
{
    struct job *job = local->job_first;
    int rc;

    if (job != NULL) {
        rc = uv_queue_work(local->loop, &job->request, do_work, after_work);
        ASSERT(rc == 0); /* It refuses only a missing work function. */
    }
}

static void go_on(struct local *local, struct job *job)
{
    if (job->next != NULL) {
        job->next(local, job);
    } else if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
}

static void after_work(uv_work_t *request, int uv_status)
{
    struct job *job = request->data;
    struct local *local = job->local;

    ASSERT(uv_status == 0); /* Jobs are never cancelled. */
    ASSERT(local->job_first == job);
    local->job_first = job->behind;
    start_first(local);
    if (job->written != NULL) {
        job->written(local, job);
        if (job->status == STATUS_FULL) {
            local_announce(local, NEWS_DISK_FULL);
        }
    }
    if (job->generation != 0) {
        ASSERT(local->jobs_in_flight > 0);
        local->jobs_in_flight--;
    }
    if (job->generation != 0 && job->generation != local->generation) {
        local_flush(local); /* Sees whether a waiting STOP can begin. */
    } else if (job->generation != 0 && job->status != STATUS_OK && !job->may_fail) {
        local_fail(local, "%s", job->err.text);
    } else {
        go_on(local, job);
    }
    job_free(job);
    local_unhold(local);
}

void job_submit(struct job *job)
{
    struct local *local = job->local;

    local_hold(local);
    if (local->job_first == NULL) {
        local->job_first = local->job_last = job;
        start_first(local);
        return;
    }
    local->job_last->behind = job;
    local->job_last = job;
}

static void after_work_aside(void *context)
{
    struct job *job = context;
    struct local *local = job->local;

    go_on(local, job);
    job_free(job);
    local_unhold(local);
}

void job_submit_aside(struct job *job)
{
    local_hold(job->local);
    aside_start(job->local->loop, work, after_work_aside, job);
}

void job_submit_action(struct job *job)
{
    ASSERT(job->local->busy);
    if (job->err.status != STATUS_OK) {
        local_fail(job->local, "%s", job->err.text);
        job_free(job);
        return;
    }
    job->generation = job->local->generation;
    job->local->jobs_in_flight++;
    job_submit(job);
}

enum status job_do_nothing(struct job *job, struct err *err)
{
    (void)job;
    (void)err;
    return STATUS_OK;
}

void job_next_step(struct local *local, struct job *job)
{
    (void)job;
    step_next(local);
}
