/*
 * The primary of a paused cluster is left to its users, and taken back.
 *
 * While it is left to them, the guard has no deadline for it, and the data directory has no
 * standby.signal. So whoever stops PostgreSQL and starts it again has a primary again.
 */
#include "pgctl/local/action/free_uv.h"

#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/os/listen_sys.h"

#define FOUND_POLL_MS 20

static void end_refused(struct local *local, const struct guard_refused *refused)
{
    const bool stays_ours =
        refused->refusal == GUARD_REFUSAL_FREED || refused->refusal == GUARD_REFUSAL_ENDED_BEFORE;

    local_finish(
        local, stays_ours ? PG_RESULT_REFUSED : PG_RESULT_FAILED, (struct pg_position){0},
        "the guard refused: %s", refused->text);
}

/* The guard forgets what it was told when it ends, and after a power cut this is all that is left.
 * So it is on disk before anybody may start PostgreSQL, and gone before the node says that nobody
 * may.
 */
static struct job *record_job(struct local *local, job_work *work, job_next *next)
{
    struct job *job = job_new(local, work, next);

    job->record = local->record;
    job->record.free_epoch = local->action.kind == PG_ACTION_FREE ? local->action.epoch : 0;
    record_begin(job);
    return job;
}

/* --- Left to its users. --- */

static enum status work_open(struct job *job, struct err *err)
{
    const enum status status = files_write_record(&job->files, &job->record, err);

    return status == STATUS_OK ? files_open(&job->files, err) : status;
}

static void after_open(struct local *local, struct job *job)
{
    struct pg_facts *facts = &local->facts;

    (void)job;
    facts->free_pause = local->action.pause;
    /* If all its connections are taken, its files say what it is. */
    if (facts->run == PG_RUN_UP && (facts->sql_ok ? !facts->in_recovery : facts->in_production)) {
        facts->writable_start = true; /* Whoever started it. */
        facts->start_epoch = local->action.epoch;
    }
    local_ok(local);
}

static void on_free(struct local *local, const struct guard_refused *refused)
{
    if (refused != NULL) {
        end_refused(local, refused);
        return;
    }
    local->is_free = true; /* First, so that nobody puts the file back. */
    local->unprotected = false;
    job_submit_action(record_job(local, work_open, after_open));
}

void action_free(struct local *local)
{
    const struct guard_free request = {
        .epoch = local->action.epoch,
        .pause = local->action.pause,
        .recorded = local->record.free_epoch == local->action.epoch,
    };

    step_guard(local, guard_client_free(&local->guard, &request), on_free);
}

/* --- Taken back. --- */

/* Users have moved the data directory away, and no server starts without it. */
static bool is_gone(const struct files *files)
{
    return !file_exists(files->data_dir);
}

static enum status work_forget(struct job *job, struct err *err)
{
    return is_gone(&job->files) ? STATUS_OK : files_write_record(&job->files, &job->record, err);
}

static void after_forget(struct local *local, struct job *job)
{
    (void)job;
    local->facts.free_pause = 0;
    local_ok(local);
}

static void on_taken_back(struct local *local, const struct guard_refused *refused)
{
    if (refused != NULL) {
        end_refused(local, refused);
        return;
    }
    job_submit_action(record_job(local, work_forget, after_forget));
}

static void end_free(struct local *local)
{
    const struct guard_free request = {
        .epoch = local->action.epoch,
        .pause = local->action.pause,
        .ends = true,
    };

    step_guard(local, guard_client_free(&local->guard, &request), on_taken_back);
}

static void on_armed(struct local *local, const struct guard_refused *refused)
{
    if (refused != NULL) {
        end_refused(local, refused);
        return;
    }
    end_free(local);
}

struct check_port_args {
    uint16_t port;
};

/* Users may have started it from a copy of its directory. No guard would end that one. */
static enum status work_check_port(struct job *job, struct err *err)
{
    struct check_port_args *args = job_args(job, sizeof *args);

    return listen_check_free(job->text, args->port, err);
}

static void after_check_port(struct local *local, struct job *job)
{
    (void)job;
    end_free(local);
}

static void check_port(struct local *local)
{
    struct job *job = job_new(local, work_check_port, after_check_port);
    struct check_port_args *args = job_args(job, sizeof *args);

    job->text = strdup(local->pg.listen.host);
    ASSERT(job->text != NULL);
    args->port = local->pg.listen.port;
    job_submit_action(job);
}

/* Somebody may have started it before the file was there. */
static void find_and_arm(struct local *local)
{
    const struct guard_deadline deadline = {
        .fence_ms = local->action.fence_at_ms, .end_ms = local->action.deadline_ms};

    if (watch_is_gone(local) && local->action.is_replaced) {
        end_free(local); /* The addresses of the primary must go, whatever runs here. */
    } else if (watch_is_gone(local)) {
        check_port(local);
    } else if (!local->adopt_tried || local->unprotected) {
        step_poll(local, FOUND_POLL_MS, find_and_arm);
    } else if (deadline.end_ms == 0) {
        local_fail(
            local,
            "PostgreSQL was started externally in the meantime; the daemon retries automatically");
    } else {
        step_guard(
            local, guard_client_promoted(&local->guard, local->action.epoch, deadline), on_armed);
    }
}

static enum status work_protect(struct job *job, struct err *err)
{
    return is_gone(&job->files) ? STATUS_OK : files_protect(&job->files, err);
}

static void after_protect(struct local *local, struct job *job)
{
    (void)job;
    local->is_free = false;
    local->unprotected = local->status.server_pid == 0;
    local_announce(local, NEWS_SERVER_CHANGED);
    find_and_arm(local);
}

void action_take_back(struct local *local)
{
    job_submit_action(job_new(local, work_protect, after_protect));
}
