/*
 * A start that ended early: why, and with which settings the next one is made.
 *
 * What the trial of the settings did not show may still be their fault. So the next start has those
 * of the last start that came up. If this does not help either, it was not the settings. A value
 * that cannot stop a start stays, such as a time zone. So do TLS and the files with access rules.
 */
#include "pgctl/local/action/failed_uv.h"

#include <string.h>
#include <sys/wait.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/datadir/files_log_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/hba_uv.h"

/* What is done with postgresql.auto.conf after a start that failed, see failed_uv.c. */
enum auto_step {
    AUTO_STAYS,
    AUTO_TAKE_BACK,
    AUTO_GIVE_BACK, /* It was not the reason. */
};

/* What is tried after a start that failed. */
struct failed_start {
    bool has_failed;   /* A start has ended by itself since the last one that came up. */
    bool auto_is_old;  /* The next start has what ALTER SYSTEM set before the last one. */
    bool was_observed; /* The last start that came up was. So the daemon follows it by another. */
    char why_not_auto[PG_TEXT_SIZE]; /* So a start has failed without the newest ALTER SYSTEM. */
};
LOCAL_STATE(failed_start);

struct read_traces_args {
    uint64_t segment_bytes;
    const char *full; /* The place that has no room; NULL: all have some. */
    char why[PG_TEXT_SIZE];
};

static enum status work_read_traces(struct job *job, struct err *err)
{
    struct read_traces_args *args = job_args(job, sizeof *args);

    args->full = files_find_full(&job->files, args->segment_bytes);
    files_explain_start(&job->files, args->why, sizeof args->why);
    return files_read_copy(&job->files, &job->text, err);
}

/* Killed servers, such as those that the guard ends, have not complained. */
static bool ended_by_itself(const struct local *local)
{
    const struct guard_status *status = &local->status;

    return status->exit_known && WIFEXITED(status->exit_status) &&
           WEXITSTATUS(status->exit_status) != 0;
}

struct auto_args {
    char why[PG_TEXT_SIZE];
    bool is_disk_full; /* That explains the failure, so no setting is blamed. */
    enum auto_step auto_step;
    bool took_back; /* See files_take_back_auto() and files_take_libraries(). */
};

static void after_auto(struct local *local, struct job *job)
{
    struct auto_args *args = job_args(job, sizeof *args);
    const char *why = args->why;

    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    }
    local->failed_start->auto_is_old = args->took_back;
    (void)problem_forget(local, TOPIC_ALTER_SYSTEM);
    if (args->took_back) {
        (void)problem_set(local, FINDING_ALTER_SYSTEM_TAKEN_BACK, why);
        act_log(
            "settings",
            "PostgreSQL did not start; retrying without the ALTER SYSTEM changes since the last "
            "start, which are saved in postgresql.auto.conf.refused: %s",
            why);
    }
    if (!args->is_disk_full && !local->went_back && ended_by_itself(local) &&
        check_go_back(local, job->text, why)) {
        local->went_back = true;
        (void)problem_set(local, FINDING_SETTINGS_TAKEN_BACK, why);
        act_log(
            "settings",
            "PostgreSQL did not start with the new settings; it uses those of its last start until "
            "you change the settings or reload: %s",
            why);
    } else {
        check_forget(local);
    }
    local_fail(local, "PostgreSQL exited during startup: %s", why);
}

static enum status work_auto(struct job *job, struct err *err)
{
    struct auto_args *args = job_args(job, sizeof *args);

    switch (args->auto_step) {
    case AUTO_STAYS:
        return STATUS_OK;
    case AUTO_TAKE_BACK:
        return files_take_back_auto(&job->files, &args->took_back, err);
    case AUTO_GIVE_BACK:
        return files_give_back_auto(&job->files, err);
    }
    UNREACHABLE();
}

/* `logged` is what the log of PostgreSQL says. */
static const char *find_reason(const struct local *local, const char *logged)
{
    return logged[0] != '\0'                   ? logged
           : local->facts.why_ended[0] != '\0' ? local->facts.why_ended
           : local->check->stuck[0] != '\0'    ? local->check->stuck
           : local->why_no_trial[0] != '\0'    ? local->why_no_trial
                                               : LOCAL_SEE_LOG;
}

/* What ALTER SYSTEM has set stays if the start is known to fail without it as well. Otherwise it
 * might be missing just when people have repaired the true reason. It also stays after the first
 * failure, because a machine that was short of tasks or memory may start it at the next try. */
static enum auto_step choose_auto_step(struct local *local, const char *why)
{
    const bool is_repeated = local->failed_start->has_failed;

    local->failed_start->has_failed = is_repeated || ended_by_itself(local);
    if (local->failed_start->auto_is_old) {
        const bool is_known = ended_by_itself(local) && !text_equal(why, LOCAL_SEE_LOG);

        text_copy_cut(
            local->failed_start->why_not_auto, sizeof local->failed_start->why_not_auto,
            is_known ? why : "");
        return AUTO_GIVE_BACK;
    }
    return is_repeated && ended_by_itself(local) && local->why_no_trial[0] == '\0' &&
                   !text_equal(why, local->failed_start->why_not_auto)
               ? AUTO_TAKE_BACK
               : AUTO_STAYS;
}

/* Without a log that the daemon can read, only a repeated failure raises the suspicion. */
static bool may_blame_hba(const struct local *local, const char *why)
{
    return ended_by_itself(local) &&
           (strstr(why, "pg_hba.conf") != NULL ||
            (local->failed_start->has_failed && text_equal(why, LOCAL_SEE_LOG)));
}

static void after_traces(struct local *local, struct job *job)
{
    struct read_traces_args *done = job_args(job, sizeof *done);
    struct job *next = job_new(local, work_auto, after_auto);
    struct auto_args *args = job_args(next, sizeof *args);

    next->may_fail = true;
    if (job->status != STATUS_OK && job->status != STATUS_NOT_FOUND) {
        log_warning("%s", job->err.text);
    }
    text_copy_cut(args->why, sizeof args->why, find_reason(local, done->why));
    next->text = job->text;
    job->text = NULL;
    args->is_disk_full = done->full != NULL;
    if (args->is_disk_full && text_equal(args->why, LOCAL_SEE_LOG)) {
        text_print(args->why, sizeof args->why, "the disk of %s is full", done->full);
    }
    if (may_blame_hba(local, args->why)) {
        hba_suspect_edit(local);
    }
    if (args->is_disk_full && !local->failed_start->auto_is_old) {
        args->auto_step = AUTO_STAYS;
    } else {
        args->auto_step = choose_auto_step(local, args->why);
    }
    job_submit_action(next);
}

static void after_listen(struct local *local)
{
    struct job *job;

    if (local->why_not[0] != '\0') {
        local_fail(local, "%s", local->why_not); /* Other settings would not help. */
        return;
    }
    job = JOB_NEW(
        local, work_read_traces, after_traces,
        (struct read_traces_args){.segment_bytes = local->control.segment_bytes});
    job->may_fail = true;
    job_submit_action(job);
}

void start_failed(struct local *local)
{
    local->comes_up = false;
    local->why_not[0] = local->why_no_trial[0] = '\0';
    if (ended_by_itself(local)) {
        check_listen(local, after_listen);
    } else {
        after_listen(local);
    }
}

/* --- One that came up. --- */

static enum status work_keep_copies(struct job *job, struct err *err)
{
    const enum status status = files_keep_copies(&job->files, err);

    return status == STATUS_OK ? files_forget_wal_level(&job->files, err) : status;
}

static void after_copies(struct local *local, struct job *job)
{
    (void)local;
    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    }
}

void start_watch(struct local *local)
{
    if (!local->comes_up) {
        return;
    }
    local->comes_up = false;
    if (!local->failed_start->auto_is_old && !local->failed_start->was_observed) {
        (void)problem_forget(local, TOPIC_ALTER_SYSTEM);
    }
    local->failed_start->was_observed = local->facts.observed;
    local->failed_start->has_failed = local->failed_start->auto_is_old = false;
    local->failed_start->why_not_auto[0] = '\0';
    job_submit(job_new(local, work_keep_copies, after_copies));
}
