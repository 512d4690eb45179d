/*
 * The watch over restore_command. It is left out if it hangs, and limited on the way to a new
 * timeline. Two sites may know each other only by an archive, and what that needs is here too.
 */
#include "pgctl/local/monitor/backup/restore_uv.h"

#include <signal.h>
#include <stdlib.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/os/proc_sys.h"

#define EVERY_MS   10000
#define FOLLOWS_MS 2000 /* The same for a standby leader, whose site people may promote soon. */
#define HANG_MS    4000 /* Less than a cut may take. */
#define STREAM_MS  2000 /* Then the upstream may not have this WAL any more. */
#define NEWER_MAX  16   /* So many timelines after ours are looked at. */

struct restore_look {
    uint64_t looked_ms;
    uint64_t put_off_sum;
    uint64_t lsn;        /* The WAL of a standby leader ends here ... */
    uint64_t moved_ms;   /* ... since then. */
    struct told restore; /* The restore_command that runs, and since when. */
};
LOCAL_STATE(restore_look);

/* --- The other site has gone on without the last WAL of this one. --- */

struct compare_args {
    struct pg_position record_at;
    struct files_timelines timelines;
    bool is_refused; /* See files_archive_skipped(). */
    bool is_missing; /* The file that the job keeps was missing. */
};

/* PostgreSQL keeps the newest history that it has found in the archive, even if it is of no use. */
static enum status work_compare(struct job *job, struct err *err)
{
    struct compare_args *args = job_args(job, sizeof *args);
    const struct pg_position end = args->record_at;
    enum status status = files_read_history(&job->files, end.timeline, &job->text, err);

    for (uint32_t i = 1; i <= NEWER_MAX && status == STATUS_OK; i++) {
        char *newer = NULL;

        status = files_read_history(&job->files, end.timeline + i, &newer, err);
        if (status == STATUS_OK && history_begin(newer) != 0) {
            args->timelines.next = end.timeline + i;
            args->is_missing = history_begin(newer) > end.lsn + WAL_HEADER_BYTES_MAX;
            args->is_refused =
                !history_continues(newer, end.timeline + i, job->text, end, &args->record_at.lsn);
        }
        free(newer);
    }
    return status;
}

/* Each status query may find PostgreSQL in its restore_command, and never idle. */
static bool gets_nothing(struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    if (facts->position.lsn != local->restore_look->lsn || facts->replay_paused ||
        facts->replay_delayed) {
        local->restore_look->lsn = facts->position.lsn;
        local->restore_look->moved_ms = clock_boot_ms();
        return false;
    }
    return facts->replay_idle ||
           time_since(clock_boot_ms(), local->restore_look->moved_ms) >= EVERY_MS;
}

static void after_compare(struct local *local, struct job *job)
{
    struct compare_args *args = job_args(job, sizeof *args);
    const bool stands_still = gets_nothing(local);

    local->facts.archive_diverged = args->is_refused;
    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    } else if (args->is_refused && !remote_has_server(local)) {
        archive_lend_topic(local, true);
        (void)problem_set(local, FINDING_ARCHIVE_DIVERGED, finding_number(args->timelines.next));
    } else if (args->is_missing && stands_still && !remote_has_server(local)) {
        /* A primary of the other site was lost before it had archived all. */
        archive_lend_topic(local, true);
        (void)problem_set(local, FINDING_ARCHIVE_LACKS_WAL, finding_number(args->timelines.next));
    } else {
        archive_lend_topic(local, false);
    }
}

/* --- A restore_command that hangs. --- */

static uint64_t restoring_ms(const struct local *local)
{
    return local->restore_look->restore.pid == 0
               ? 0
               : time_since(clock_boot_ms(), local->restore_look->restore.since_ms);
}

/* Then the cluster waits for replay, and the archive has nothing that it needs. */
static bool is_done_with_archive(const struct local *local)
{
    if (promote_is_under_way(local)) {
        return !promote_reads_rest(local);
    }
    return local->busy && local->action.kind == PG_ACTION_CUT && !local->upstream.remote;
}

/* Replay does nothing else meanwhile, and PostgreSQL would end if we killed the command. */
static void end_hung_restore(struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;
    const bool may_run = is_done_with_archive(local) ||
                         (local->facts.restores_wal && !local->facts.receiver_running);
    const pid_t command = may_run ? proc_first_child(children_find(local, "startup", NULL)) : 0;

    if (command != local->restore_look->restore.pid) {
        local->restore_look->restore = (struct told){.pid = command, .since_ms = clock_boot_ms()};
    } else if (
        is_done_with_archive(local) && restoring_ms(local) >= HANG_MS &&
        !files_has_left_replay(&local->files)) {
        log_warning("restore_command is hung, so PostgreSQL is restarted without it");
        local->restore_hangs = true;
        (void)proc_signal(server, SIGQUIT); /* It may have ended already. */
    }
}

/* --- The way to a new timeline. --- */

/* PostgreSQL asks the archive first. But commits may wait for this standby, and the archive may be
 * slow, or lost with the old primary. */
void restore_put_off(struct local *local)
{
    const struct pg_action *action = &local->action;
    const bool streams = !action->upstream.remote && !local->conf->tags.nostream;
    const bool is_behind = action->end.timeline < action->upstream.timeline;

    local->put_off_ms = archive_has_restore(local) && streams && is_behind ? clock_boot_ms() : 0;
    local->conf_files->forks =
        archive_has_restore(local) ? action->forks : (struct pg_forks){.count = 0};
}

static void after_files(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        local->put_off_ms = clock_boot_ms(); /* So it is tried again. */
        return;
    }
    edits_reload(local);
}

static void bring_back_restore(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const uint64_t sum = facts->received_lsn + facts->replayed_lsn;
    const bool has_arrived = facts->position.timeline >= local->upstream.timeline &&
                             facts->position.lsn >= local->upstream.marker_lsn;
    const bool is_put_off = local->put_off_ms != 0;

    if (!local->following || local->busy || (!is_put_off && local->conf_files->forks.count == 0)) {
        return;
    }
    if (is_put_off && sum != local->restore_look->put_off_sum) {
        local->restore_look->put_off_sum = sum;
        local->put_off_ms = clock_boot_ms();
    }
    if (has_arrived ||
        (is_put_off && time_since(clock_boot_ms(), local->put_off_ms) >= STREAM_MS)) {
        local->conf_files->forks.count = has_arrived ? 0 : local->conf_files->forks.count;
        local->put_off_ms = 0;
        local_write_files(local, after_files);
    }
}

/* --- When. --- */

void restore_tick(struct local *local)
{
    end_hung_restore(local);
    bring_back_restore(local);
}

void restore_watch(struct local *local)
{
    const struct pg_position end = local->facts.position;
    const bool reads_archive =
        local->following && local->upstream.remote && local->facts.restores_wal;

    if (time_since(clock_boot_ms(), local->restore_look->looked_ms) <
        (reads_archive ? FOLLOWS_MS : EVERY_MS)) {
        return;
    }
    local->restore_look->looked_ms = clock_boot_ms();
    if (restoring_ms(local) >= EVERY_MS) {
        archive_lend_topic(local, true);
        (void)problem_set(local, FINDING_RESTORE_HANGS);
        return;
    }
    if (!reads_archive) {
        local->facts.archive_diverged = false;
        archive_lend_topic(local, false);
        return;
    }
    job_submit_aside(
        JOB_NEW(local, work_compare, after_compare, (struct compare_args){.record_at = end}));
}

void restore_forget(struct local *local)
{
    local->restore_look->looked_ms = 0;
}
