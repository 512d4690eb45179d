#include "pgctl/local/monitor/integrity/wrong_rows_uv.h"

#include <inttypes.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_rewound_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/record_uv.h"

#define NOTE_MS (UINT64_C(24) * 3600 * 1000)

struct doubts {
    enum pg_doubt raised; /* The record does not have this doubt yet. */
    uint32_t oid;         /* As pg_record.doubt_oid, for `raised`. */
    bool is_looking;      /* A job looks for the directories of the databases. */
    uint64_t data_dir_id; /* Of the files that `raised` is about. */
    uint64_t crash_epoch; /* The last epoch in which these files crashed as the primary. */
    uint64_t crash_ms;    /* When that crash was seen; 0: a snapshot is ruled out. */
};
LOCAL_STATE(doubts);

void doubt_raise(struct local *local, enum pg_doubt doubt)
{
    local->doubts->raised = doubt;
    local->doubts->data_dir_id = local->record.data_dir_id;
    local->doubts->oid = 0;
}

void doubt_raise_for_database(struct local *local, uint32_t oid)
{
    struct doubts *doubts = local->doubts;
    const bool has_other =
        doubts->raised != PG_DOUBT_NONE && doubts->data_dir_id == local->record.data_dir_id;

    doubt_raise(local, PG_DOUBT_FILE_COPY);
    doubts->oid = has_other ? 0 : oid;
}

void doubt_note_look(struct local *local, const struct files_look *look)
{
    if (look->record.has_own_signal && look->record.follow_epoch != 0 && !look->is_backup &&
        look->signal == FILES_SIGNAL_STANDBY && !look->has_own_signal) {
        doubt_raise(local, PG_DOUBT_SIGNAL_REPLACED);
    }
}

void doubt_note_control(struct local *local)
{
    const struct pg_record *record = &local->record;

    if (local->status.server_pid == 0 && local->control.state == CONTROL_STATE_IN_PRODUCTION &&
        !local->is_backup && !watch_makes_directory(local) && record->follow_epoch == 0 &&
        record->marker_epoch != 0 && record->marker_epoch != local->doubts->crash_epoch) {
        local->doubts->crash_epoch = record->marker_epoch;
        local->doubts->crash_ms = clock_boot_ms();
    }
}

void doubt_rule_out_snapshot(struct local *local)
{
    if (local->doubts->crash_ms != 0) {
        local->doubts->crash_ms = 0;
        (void)problem_forget(local, TOPIC_SNAPSHOT);
    }
}

/* A replica that a promotion by hand has put on another timeline does not stream, and its rewind
 * leaves no doubt. */
static bool is_due(const struct local *local)
{
    const struct doubts *doubts = local->doubts;

    return doubts->raised != PG_DOUBT_NONE && doubts->data_dir_id != 0 &&
           doubts->data_dir_id == local->record.data_dir_id && !local->record.forked &&
           (doubts->raised != PG_DOUBT_SIGNAL_REPLACED || pg_is_streaming(&local->facts) ||
            local->facts.writable);
}

void doubt_watch(struct local *local)
{
    struct doubts *doubts = local->doubts;

    if (is_due(local)) {
        log_warning(
            "this node may have incorrect rows, because %s", pg_doubt_reason(doubts->raised));
        local->facts.doubted_database[0] = '\0';
        record_note_doubt(local, doubts->raised, doubts->oid);
        doubts->raised = PG_DOUBT_NONE;
    }
    if (local->facts.writable && doubts->crash_epoch != 0) {
        /* If no other node can have served meanwhile, the replicas notice a snapshot. */
        if (local->facts.guard_epoch <= doubts->crash_epoch + 1) {
            doubt_rule_out_snapshot(local);
        }
        doubts->crash_epoch = 0;
    }
    if (time_since(clock_boot_ms(), doubts->crash_ms) >= NOTE_MS) {
        doubt_rule_out_snapshot(local);
    } else if (doubts->crash_ms != 0 && (pg_is_streaming(&local->facts) || local->facts.writable)) {
        (void)problem_set(local, FINDING_WAL_NOT_COMPARED);
    }
}

/* --- A doubt that is only about some databases. --- */

struct newest_args {
    uint32_t major;
    uint64_t oid;
};

static enum status work_find_newest(struct job *job, struct err *err)
{
    struct newest_args *args = job_args(job, sizeof *args);

    return files_find_newest_database(&job->files, args->major, &args->oid, err);
}

static void after_find_newest(struct local *local, struct job *job)
{
    const struct newest_args *args = job_args(job, sizeof *args);
    const struct pg_record *record = &local->record;

    local->doubts->is_looking = false;
    if (job->status != STATUS_OK) {
        log_debug("the doubt about a database stays: %s", job->err.text); /* It looks again. */
        return;
    }
    if (!local->busy && !local->closing && record->data_dir_id == job->record.data_dir_id &&
        record->doubt_id == job->record.doubt_id && args->oid < record->doubt_oid) {
        log_info("the databases that may have had incorrect rows no longer exist, so that warning "
                 "is cleared");
        record_end_doubt(local);
    }
}

static void on_name(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct pg_facts *facts = &local->facts;
    struct job *job;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("the database in doubt is not known: %s", result->text); /* It is asked again. */
        return;
    }
    text_copy_cut(
        facts->doubted_database, sizeof facts->doubted_database,
        result->row_count == 0 ? "" : sql_cell(result, 0, 0));
    local_flush(local);
    if (result->row_count == 0 && !local->doubts->is_looking) {
        job = JOB_NEW(
            local, work_find_newest, after_find_newest,
            (struct newest_args){.major = local->data_version});
        job->record = local->record;
        local->doubts->is_looking = true;
        job_submit_aside(job);
    }
}

void doubt_watch_databases(struct local *local)
{
    char query[256];

    if (local->record.doubt_oid == 0) {
        return;
    }
    sql_print(
        query, sizeof query,
        "SET LOCAL lock_timeout = '100ms'; SELECT datname FROM pg_catalog.pg_database"
        " WHERE oid OPERATOR(pg_catalog.>=) '%" PRIu64 "' ORDER BY oid LIMIT 1",
        local->record.doubt_oid);
    (void)watch_ask(local, query, on_name);
}
