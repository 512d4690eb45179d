/*
 * Before a data directory is rewound or cloned: the transactions that only it has are reported, and
 * their WAL is copied.
 *
 * A failure is logged, and the action continues. Only an action with `keeps_commits` needs
 * proof that this WAL has no commit. Without that proof the files stay until `reinit`.
 */
#include "pgctl/local/action/lost_uv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_lost_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/lost.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/os/subprogram_sys.h"

/* pg_waldump reads some 500 MB/s. */
#define DUMP_LIMIT_MS 60000

/* The reports of lost transactions. */
struct lost {
    struct pg_lost_wal reports[PG_LOST_MAX]; /* See lost_uv.c. */
    uint32_t count;
    uint32_t timeline;     /* Of the server, when the reports were read. */
    struct files_lost wal; /* What the running action keeps. */
    uint64_t from_lsn;     /* Only this node has the WAL behind it; 0: it has none. */
    bool may_have_commits; /* That WAL has one, or some of it could not be read. */
};
LOCAL_STATE(lost);

static void fail_for_kept_files(struct local *local, struct job *job)
{
    (void)job;
    local_fail(
        local, "this node keeps its files, because they may have the only copy of commits that it "
               "acknowledged without a replica");
}

static void go_on(struct local *local)
{
    local_step *next = local->awaits.lost_next;

    ASSERT(next != NULL);
    local->awaits.lost_next = NULL;
    step_tell(local, "");
    if (local->action.keeps_commits && local->lost->may_have_commits) {
        record_keep_files(local, true, fail_for_kept_files);
    } else {
        next(local);
    }
}

static void give_up(struct local *local, const char *why)
{
    log_warning("could not report the transactions that exist only on this node: %s", why);
    local->lost->may_have_commits = true;
    go_on(local);
}

struct list_args {
    uint32_t timeline;
    struct pg_lost_wal lost_reports[PG_LOST_MAX];
    uint32_t lost_count;
};

static void after_list(struct local *local, struct job *job)
{
    struct list_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_warning("`pgbatonctl lost` may list rows that are no longer lost: %s", job->err.text);
    }
    local->lost->count = 0;
    for (uint32_t i = 0; i < args->lost_count; i++) {
        if (job->status != STATUS_OK || !lost_is_back(&args->lost_reports[i], job->text)) {
            local->lost->reports[local->lost->count++] = args->lost_reports[i];
        }
    }
}

static enum status work_list(struct job *job, struct err *err)
{
    struct list_args *args = job_args(job, sizeof *args);

    args->lost_count = files_list_lost(&job->files, args->lost_reports);
    return args->lost_count == 0 ? STATUS_OK
                                 : files_read_history(&job->files, args->timeline, &job->text, err);
}

void lost_read(struct local *local)
{
    job_submit(JOB_NEW(
        local, work_list, after_list, (struct list_args){.timeline = local->lost->timeline}));
}

void lost_watch(struct local *local)
{
    if (local->lost->timeline != local->facts.position.timeline) {
        local->lost->timeline = local->facts.position.timeline;
        lost_read(local);
    }
}

/* --- 3. The report. --- */

static void copy_up_to(struct local *local, struct pg_position end);

struct finish_args {
    struct files_lost lost_wal;
};

static enum status work_finish(struct job *job, struct err *err)
{
    struct finish_args *args = job_args(job, sizeof *args);

    return files_finish_lost(&job->files, &args->lost_wal, err);
}

static void after_finish(struct local *local, struct job *job)
{
    struct finish_args *args = job_args(job, sizeof *args);
    const struct pg_lost_wal *report = &args->lost_wal.report;

    if (job->status != STATUS_OK) {
        give_up(local, job->err.text);
        return;
    }
    if (report->transactions > 0) {
        const bool is_one = report->transactions == 1;

        log_warning(
            "%" PRIu64 " %s only on this node and %s lost, from %s to %s: see `pgbatonctl lost` "
            "and \"%s\"",
            report->transactions, is_one ? "transaction is" : "transactions are",
            is_one ? "is" : "are", report->first_commit, report->last_commit, args->lost_wal.dir);
        local->lost->may_have_commits = true;
        local->lost->timeline = 0; /* The history of files that go proves nothing. */
        lost_read(local);
    } else if (args->lost_wal.first_lsn <= report->from_lsn) {
        local->facts.nothing_lost_lsn = report->from_lsn;
        local_flush(local);
    }
    if (args->lost_wal.first_lsn > report->from_lsn && report->timeline > 1) {
        /* The segments before these are of an earlier timeline, which gets its own report. */
        copy_up_to(
            local, (struct pg_position){
                       .timeline = report->timeline - 1, .lsn = args->lost_wal.first_lsn});
    } else {
        local->lost->may_have_commits |= args->lost_wal.first_lsn > report->from_lsn;
        go_on(local);
    }
}

/* --- 2. Which transactions there are. --- */

static void dump(struct local *local);

static void after_dump(struct local *local, const struct run_result *result)
{
    const bool has_failed = !run_succeeded(result);
    const bool is_first = !local->lost->wal.is_unlisted;
    struct job *job;
    struct finish_args *args;

    local->lost->wal.is_unlisted = has_failed;
    if (has_failed && is_first && !result->timed_out) {
        dump(local); /* The kernel may have killed it for want of memory. */
        return;
    }
    if (has_failed) {
        log_warning("pg_waldump did not list all transactions that exist only on this node");
    }
    job = job_new(local, work_finish, after_finish);
    args = job_args(job, sizeof *args);
    job->may_fail = true;
    args->lost_wal = local->lost->wal;
    job_submit_action(job);
}

static void dump(struct local *local)
{
    const struct files_lost *lost = &local->lost->wal;
    const uint64_t begin_lsn =
        lost->report.from_lsn > lost->first_lsn ? lost->report.from_lsn : lost->first_lsn;
    char first[WAL_SEGMENT_NAME_SIZE];
    char last[WAL_SEGMENT_NAME_SIZE];
    char start[PG_LSN_TEXT_SIZE];
    struct run_spec spec;

    wal_segment_print(lost->report.timeline, begin_lsn, lost->shape, first);
    wal_segment_print(lost->report.timeline, lost->report.to_lsn - 1, lost->shape, last);
    pg_lsn_print(begin_lsn, start);
    local_spec(local, &spec, DUMP_LIMIT_MS);
    run_spec_env(&spec, "TZ=UTC");
    run_spec_arg(&spec, SUBPROGRAM_FILE);
    run_spec_arg(&spec, SUBPROGRAM_LIST_LOST);
    run_spec_arg(&spec, "%s", lost->list);
    local_program(local, NULL, "pg_waldump", &spec);
    run_spec_arg(&spec, "--path=%s/pg_wal", local->files.data_dir);
    run_spec_arg(&spec, "--start=%s", start);
    run_spec_arg(&spec, "%s", first);
    run_spec_arg(&spec, "%s", last);
    step_run(local, &spec, after_dump);
}

/* --- 1. A copy of the WAL. --- */

struct begin_args {
    struct files_lost lost_wal;
};

static enum status work_begin(struct job *job, struct err *err)
{
    struct begin_args *args = job_args(job, sizeof *args);

    return files_begin_lost(&job->files, &args->lost_wal, err);
}

static void after_begin(struct local *local, struct job *job)
{
    struct begin_args *args = job_args(job, sizeof *args);
    const struct pg_lost_wal *report = &args->lost_wal.report;

    local->lost->wal = args->lost_wal;
    if (job->status == STATUS_NOT_FOUND && report->timeline > 1) { /* Some numbers are skipped. */
        copy_up_to(
            local, (struct pg_position){.timeline = report->timeline - 1, .lsn = report->to_lsn});
    } else if (job->status != STATUS_OK) {
        give_up(local, job->err.text);
    } else {
        dump(local);
    }
}

/* A rewind that failed is tried again, with the same WAL. */
static bool is_reported(const struct local *local, uint32_t timeline, uint64_t from_lsn)
{
    for (uint32_t i = 0; i < local->lost->count; i++) {
        if (local->lost->reports[i].timeline == timeline &&
            local->lost->reports[i].from_lsn == from_lsn) {
            return true;
        }
    }
    return false;
}

static void copy_up_to(struct local *local, struct pg_position end)
{
    struct job *job;
    struct begin_args *args;

    if (local->lost->from_lsn == 0 || end.lsn <= local->lost->from_lsn) {
        go_on(local);
        return;
    }
    if (!local->control_known || is_reported(local, end.timeline, local->lost->from_lsn)) {
        local->lost->may_have_commits = true;
        go_on(local);
        return;
    }
    step_tell(local, "it is copying WAL that no other node has to <data_dir>.lost");
    job = job_new(local, work_begin, after_begin);
    args = job_args(job, sizeof *args);
    job->may_fail = true;
    args->lost_wal = (struct files_lost){
        .shape =
            {.segment_bytes = local->control.segment_bytes,
                    .page_bytes = local->control.page_bytes},
        .keep_bytes = (uint64_t)local->pg.lost_wal_keep_size,
        .report =
            {
                    .wall_ms = clock_wall_ms(),
                    .timeline = end.timeline,
                    .from_lsn = local->lost->from_lsn,
                    .to_lsn = end.lsn,
                    },
    };
    job_submit_action(job);
}

/* --- 0. A timeline of which no grant tells. --- */

struct history_args {
    struct files_timelines timelines;
};

static enum status work_history(struct job *job, struct err *err)
{
    struct history_args *args = job_args(job, sizeof *args);

    return files_read_history(&job->files, args->timelines.own, &job->text, err);
}

static void after_history(struct local *local, struct job *job)
{
    const uint64_t lsn = job->status == STATUS_OK ? history_begin(job->text) : 0;
    uint64_t *shared_lsn = &local->action.shared_lsn;

    if (lsn == 0) {
        log_warning("could not determine where the timeline of this node begins");
    } else if (*shared_lsn == 0 || lsn < *shared_lsn) {
        local->lost->from_lsn = *shared_lsn = lsn;
    }
    copy_up_to(local, local->facts.wal_end);
}

/* Somebody has promoted this replica. Since then it may have been started as a standby again. */
static bool was_promoted(const struct local *local)
{
    const bool wrote =
        local->control_known && controldata_is_primarys(&local->control) && !local->is_backup;

    return local->record.follow_epoch != 0 &&
           local->facts.wal_end.timeline > local->record.follow_timeline &&
           (wrote || (local->action.kind == PG_ACTION_REWIND && local->action.shared_lsn == 0));
}

/* --- 0. After a restore only the two histories tell where the WAL parts. --- */

struct fork_args {
    uint32_t their_timeline;
    struct pg_position end;
    uint64_t fork_lsn; /* 0: the histories do not tell. */
};

static enum status work_fork(struct job *job, struct err *err)
{
    struct fork_args *args = job_args(job, sizeof *args);
    char *ours = NULL;
    const enum status status = files_read_history(&job->files, args->end.timeline, &ours, err);

    if (status == STATUS_OK &&
        history_continues(job->text, args->their_timeline, ours, args->end, &args->fork_lsn)) {
        args->fork_lsn = args->end.lsn;
    }
    free(ours);
    return status;
}

static void copy_without_fork(struct local *local)
{
    log_warning("could not determine where the restored data diverges from this node's, so "
                "`pgbatonctl lost` may list rows that are not lost");
    step_disconnect(local);
    copy_up_to(local, local->facts.wal_end);
}

static void after_fork(struct local *local, struct job *job)
{
    const struct fork_args *args = job_args(job, sizeof *args);

    if (args->fork_lsn == 0) {
        copy_without_fork(local);
        return;
    }
    local->lost->from_lsn = args->fork_lsn;
    step_disconnect(local);
    copy_up_to(local, local->facts.wal_end);
}

static void on_their_history(struct local *local, const struct sql_result *result)
{
    struct job *job;
    struct fork_args *args;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        sql_cell(result, 0, 1) == NULL) {
        copy_without_fork(local);
        return;
    }
    job = job_new(local, work_fork, after_fork);
    args = job_args(job, sizeof *args);
    *args = (struct fork_args){
        .their_timeline = local->action.upstream.timeline, .end = local->facts.wal_end};
    job->may_fail = true;
    job->text = strdup(sql_cell(result, 0, 1));
    ASSERT(job->text != NULL);
    job_submit_action(job);
}

static void ask_their_history(struct local *local)
{
    char question[40];

    text_print(
        question, sizeof question, "TIMELINE_HISTORY %" PRIu32, local->action.upstream.timeline);
    step_sql(local, local->work, question, LOCAL_QUERY_MS, on_their_history);
}

void lost_keep(struct local *local, local_step *next)
{
    struct job *job;
    struct history_args *args;

    ASSERT(local->busy && local->awaits.lost_next == NULL);
    local->awaits.lost_next = next;
    local->lost->from_lsn = local->action.shared_lsn;
    local->lost->may_have_commits = local->facts.wal_end.lsn == 0;
    if (local->action.shares_more && local->action.shared_lsn != 0 &&
        local->action.upstream.node != 0 &&
        local->action.upstream.timeline > local->facts.wal_end.timeline) {
        step_try_there(local, &local->pg.replication, ask_their_history, copy_without_fork);
        return;
    }
    if (!was_promoted(local)) {
        copy_up_to(local, local->facts.wal_end);
        return;
    }
    job = job_new(local, work_history, after_history);
    args = job_args(job, sizeof *args);
    job->may_fail = true;
    args->timelines.own = local->facts.wal_end.timeline;
    job_submit_action(job);
}

const struct pg_lost_wal *local_lost(const struct local *local, uint32_t *count)
{
    *count = local->lost->count;
    return local->lost->reports;
}
