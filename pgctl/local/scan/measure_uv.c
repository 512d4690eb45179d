/*
 * The control file, and the end of WAL in the files of a server that is down.
 *
 * Runs beside actions, after each stop and whenever the control file of a stopped server was
 * found changed: pg_controldata, a look at pg_wal for the timeline that goes on, then pg_waldump to
 * the end of what can be read. After a clean shutdown the end is that of the checkpoint's
 * record, and nothing is searched. While the server still runs only the control file is read.
 *
 * If a primary has just died, the search begins a little before what it had flushed. So it takes
 * the same time whatever was written since the last checkpoint. If that position lies in a record
 * that was never finished, all of WAL is read after all.
 */
#include "pgctl/local/scan/measure_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/integrity/file_copy_uv.h"
#include "pgctl/local/monitor/integrity/high_water_uv.h"
#include "pgctl/local/monitor/integrity/resent_wal_uv.h"
#include "pgctl/local/monitor/integrity/wrong_rows_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/monitor/replication/pause_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/programs_sys.h"

LOCAL_STATE(measure);

/* Reading WAL goes at some 500 MB/s; whoever has more than this to replay needs not know. */
#define SCAN_LIMIT_MS 20000

/* But a rewind needs the end for its report, and no client waits for it. So there the search is
 * given up only if it reads nothing for this long. */
#define REWIND_STANDSTILL_MS 300000

/* Some record begins in so many bytes, unless the last one is huge. */
#define NEAR_BYTES 65536

static void read_control(struct local *local);
static void scan(struct local *local);

static void finish(struct local *local)
{
    struct measure *measure = local->measure;
    local_step *measured = local->awaits.measured;

    if (measure->again && !local->closing) {
        measure->again = false;
        read_control(local);
        return;
    }
    measure->running = false;
    resent_wal_note_end(local);
    local_flush(local);
    if (measured != NULL && local->busy) {
        local->awaits.measured = NULL;
        measured(local);
    }
}

/*
 * While somebody installs PostgreSQL's programs anew, they are missing. Then the next look at the
 * files measures again, as it does without a control file. A search that took too long is not
 * repeated.
 */
static void give_up(struct local *local, const struct run_result *result, const char *program)
{
    const bool again = result->exit_code == RUN_NOT_STARTED || !local->control_known;
    char why[PG_TEXT_SIZE];

    if (!local->closing && (!again || !local->measure->failed)) {
        run_explain(result, why, sizeof why);
        log_warning("%s did not find the end of WAL: %s", program, why);
    }
    local->measure->failed = again;
    if (again) {
        local->up.control_mtime_ns = 0;
    }
    finish(local);
}

static void run(struct local *local, const struct run_spec *spec, const struct run_events *events)
{
    local_hold(local);
    local->measure->run = run_start(local->loop, spec, events, local);
}

/* The search near the end has failed. Returns false if it was the search through all of WAL. */
static bool scan_again(struct local *local)
{
    if (local->measure->least_lsn == 0 || local->closing) {
        return false;
    }
    local->measure->least_lsn = 0;
    scan(local);
    return true;
}

/* --- 3. The last record, whose end is the end. --- */

static void publish_end(struct local *local, uint64_t lsn)
{
    struct pg_facts *facts = &local->facts;
    const struct measure *measure = local->measure;

    if (lsn < measure->least_lsn && scan_again(local)) {
        return;
    }
    facts->wal_end = (struct pg_position){.timeline = measure->start.timeline, .lsn = lsn};
    watch_note_epoch(local, facts->wal_end); /* After a crash the control file knows of less. */
    facts->redo_bytes = lsn > measure->control.redo_lsn ? lsn - measure->control.redo_lsn : 0;
    mute_take_end(local);
    local->measure->found_lsn = lsn;
    local->measure->failed = false;
    finish(local);
}

struct read_record_args {
    struct wal_shape shape;
    struct pg_position record_at;
    uint32_t record_bytes;
};

static enum status work_read_record(struct job *job, struct err *err)
{
    struct read_record_args *args = job_args(job, sizeof *args);

    return files_read_record_bytes(
        &job->files, args->record_at, args->shape, &args->record_bytes, err);
}

static void after_record(struct local *local, struct job *job)
{
    struct read_record_args *args = job_args(job, sizeof *args);

    if (job->status == STATUS_OK) {
        publish_end(local, wal_record_next(args->record_at.lsn, args->record_bytes, args->shape));
    } else if (!scan_again(local)) {
        log_warning("could not find the end of WAL: %s", job->err.text);
        finish(local);
    }
}

static void read_last_record(struct local *local, uint64_t lsn)
{
    struct job *job = job_new(local, work_read_record, after_record);
    struct read_record_args *args = job_args(job, sizeof *args);

    args->shape = local->measure->shape;
    args->record_at = (struct pg_position){.timeline = local->measure->start.timeline, .lsn = lsn};
    job_submit(job);
}

struct find_whole_end_args {
    struct files_wal wal;
    struct wal_shape shape;
    struct pg_position record_at;
};

static enum status work_find_whole_end(struct job *job, struct err *err)
{
    struct find_whole_end_args *args = job_args(job, sizeof *args);

    return files_find_whole_end(
        &job->files, args->record_at, args->shape, args->wal.start_lsn, &args->wal.end_lsn, err);
}

/* Without a whole record the files are damaged, and their end is that of the segments. */
static void after_whole_end(struct local *local, struct job *job)
{
    struct find_whole_end_args *args = job_args(job, sizeof *args);
    const uint64_t lsn = job->status == STATUS_OK ? args->wal.end_lsn : args->record_at.lsn;

    local->measure->cut_off_lsn = lsn < args->record_at.lsn ? lsn : 0;
    publish_end(local, lsn);
}

/* The segments end here, and pg_waldump does not say whether a record does so too. */
static void find_whole_end(struct local *local, uint64_t lsn)
{
    struct job *job = job_new(local, work_find_whole_end, after_whole_end);
    struct find_whole_end_args *args = job_args(job, sizeof *args);

    args->shape = local->measure->shape;
    args->record_at = (struct pg_position){.timeline = local->measure->start.timeline, .lsn = lsn};
    args->wal.start_lsn = local->measure->start.lsn;
    job_submit(job);
}

/* --- 2. Through all of WAL. --- */

static void on_scanned(void *owner, const struct run_result *result)
{
    struct local *local = owner;
    uint64_t lsn = 0;

    local->measure->run = NULL;
    if (result->timed_out || result->killed) {
        give_up(local, result, "pg_waldump");
        local_unhold(local);
        return;
    }
    if (run_succeeded(result)) {
        find_whole_end(local, local->measure->end_lsn); /* The last segment is full. */
        local_unhold(local);
        return;
    }
    /* Else it ends in an error: where WAL ends there is no record. */
    switch (wal_stop_parse(result->errors, local->measure->shape, &lsn)) {
    case WAL_STOP_AT_END:
        publish_end(local, lsn);
        break;
    case WAL_STOP_AFTER:
        read_last_record(local, lsn);
        break;
    case WAL_STOP_NO_SEGMENT:
        find_whole_end(local, lsn);
        break;
    case WAL_STOP_UNKNOWN:
        if (!scan_again(local)) {
            give_up(local, result, "pg_waldump");
        }
        break;
    }
    local_unhold(local);
}

/*
 * To the end of the last segment; further pg_waldump would wait 5 s for the next. Both segments
 * are named, else it takes their size from any one, also one that has no WAL yet.
 */
static void scan(struct local *local)
{
    static const struct run_events events = {.done = on_scanned};
    const struct measure *measure = local->measure;
    const uint64_t lsn =
        measure->least_lsn != 0 ? measure->least_lsn - NEAR_BYTES : measure->start.lsn;
    const bool rewinds = local->busy && local->action.kind == PG_ACTION_REWIND;
    char first[WAL_SEGMENT_NAME_SIZE];
    char last[WAL_SEGMENT_NAME_SIZE];
    char start[PG_LSN_TEXT_SIZE];
    struct run_spec spec;

    wal_segment_print(measure->start.timeline, lsn, measure->shape, first);
    wal_segment_print(measure->start.timeline, measure->end_lsn - 1, measure->shape, last);
    pg_lsn_print(lsn, start);
    local_spec(local, &spec, rewinds ? REWIND_STANDSTILL_MS : SCAN_LIMIT_MS);
    spec.limits_standstill = rewinds;
    local_program(local, NULL, "pg_waldump", &spec);
    run_spec_arg(&spec, "--path=%s/pg_wal", local->files.data_dir);
    run_spec_arg(&spec, "--start=%s", start);
    run_spec_arg(&spec, "--stats"); /* Instead of a line for every record. */
    run_spec_arg(&spec, "%s", first);
    run_spec_arg(&spec, "%s", last);
    run(local, &spec, &events);
}

struct find_timeline_args {
    struct controldata control;
    struct files_wal wal;
    pid_t pid;
    struct wal_shape shape;
};

static enum status work_find_timeline(struct job *job, struct err *err)
{
    struct find_timeline_args *args = job_args(job, sizeof *args);

    if (args->pid == 0) { /* pg_waldump would not say where such WAL ends. */
        files_pad_wal(&job->files, args->shape);
    }
    return files_find_wal(&job->files, &args->control, &args->wal, err);
}

static void after_timeline(struct local *local, struct job *job)
{
    struct find_timeline_args *args = job_args(job, sizeof *args);
    struct measure *measure = local->measure;
    const struct controldata *control = &measure->control;
    const struct pg_position flushed = measure->flushed;

    measure->flushed = (struct pg_position){0}; /* Later the files may be other ones. */
    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
        finish(local);
        return;
    }
    measure->end_lsn = args->wal.end_lsn;
    /* The control file names the old timeline until the first checkpoint on the new one. */
    if (args->wal.timeline > control->timeline) {
        measure->start =
            (struct pg_position){.timeline = args->wal.timeline, .lsn = args->wal.start_lsn};
    }
    if (args->wal.is_whole && flushed.timeline == measure->start.timeline &&
        flushed.lsn > measure->start.lsn + NEAR_BYTES && flushed.lsn <= measure->end_lsn) {
        measure->least_lsn = flushed.lsn;
    }
    scan(local);
}

static void find_end(struct local *local)
{
    struct measure *measure = local->measure;
    const struct controldata *control = &measure->control;

    measure->shape = (struct wal_shape){
        .segment_bytes = control->segment_bytes, .page_bytes = control->page_bytes};
    measure->start = (struct pg_position){.timeline = control->timeline, .lsn = control->redo_lsn};
    measure->least_lsn = measure->cut_off_lsn = 0;
    if (control->state == CONTROL_STATE_SHUT_DOWN) {
        read_last_record(local, control->checkpoint_lsn);
        return;
    }
    job_submit(JOB_NEW(
        local, work_find_timeline, after_timeline,
        (struct find_timeline_args){
            .control = *control,
            .shape = measure->shape,
            .pid = (pid_t)local->status.server_pid,
        }));
}

struct look_at_archive_args {
    bool is_missing; /* The file that the job keeps was missing. */
};

static enum status work_look_at_archive(struct job *job, struct err *err)
{
    struct look_at_archive_args *args = job_args(job, sizeof *args);

    return files_find_waiting_segment(&job->files, &args->is_missing, err);
}

static void after_look_at_archive(struct local *local, struct job *job)
{
    struct look_at_archive_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_warning("could not check whether WAL is waiting to be archived: %s", job->err.text);
    }
    local->facts.wal_waits = args->is_missing;
    find_end(local);
}

static void look_at_archive(struct local *local)
{
    job_submit(job_new(local, work_look_at_archive, after_look_at_archive));
}

static void after_slots(struct local *local, struct job *job)
{
    slots_stopped_take(local, job);
    if (local->closing) {
        finish(local);
    } else {
        look_at_archive(local);
    }
}

/* The choice of the next primary begins when the end of WAL is known, and depends on these. */
static void read_slots(struct local *local)
{
    if (watch_is_gone(local) && local->facts.was_primary) {
        slots_stopped_read(local, after_slots);
    } else {
        local->facts.uncopied_slot[0] = '\0';
        look_at_archive(local);
    }
}

/* --- 1. The control file. --- */

bool measure_was_primary(const struct local *local)
{
    /* PostgreSQL starts it in no other way, even if a start as a standby has been tried. */
    if (local->control.is_minimal && watch_is_managed(local)) {
        return true;
    }
    return local->signal != FILES_SIGNAL_STANDBY && !local->is_backup &&
           controldata_is_primarys(&local->control);
}

/*
 * Whether somebody started these files as a primary after they had followed one. The daemon only
 * promotes them, which begins a new timeline. With the signal of a standby, a server may have ended
 * before it touched the files of an old primary; that one was on another timeline.
 */
static bool was_made_writable(const struct local *local)
{
    const uint32_t timeline = controldata_end(&local->control).timeline;
    const uint32_t followed = local->record.follow_timeline;

    return controldata_is_primarys(&local->control) && !local->is_backup &&
           local->record.follow_epoch != 0 &&
           (timeline == followed || (timeline < followed && local->signal != FILES_SIGNAL_STANDBY));
}

static void publish_control(struct local *local)
{
    struct pg_facts *facts = &local->facts;
    const struct controldata *control = &local->measure->control;

    local->control = *control;
    local->control_known = true;
    (void)problem_forget(local, TOPIC_CONTROL_FILE);
    facts->system_identifier = control->system_identifier;
    facts->shut_down_cleanly = controldata_is_clean(control);
    facts->is_minimal = control->is_minimal;
    facts->was_reset = controldata_was_reset(control);
    facts->was_primary = measure_was_primary(local);
    facts->control_end = controldata_end(control);
    doubt_note_control(local);
    file_copy_note_control(local);
    if (local->watch_refused) { /* No session tells more. */
        facts->in_recovery = control->state == CONTROL_STATE_IN_ARCHIVE_RECOVERY;
        if (facts->control_end.lsn > facts->position.lsn) {
            facts->position = facts->control_end;
        }
    }
    local_flush(local);
}

/* The control file is read again at the next look, because a server that runs may just have written
 * it. Programs of another major version expect its checksum in another place. */
static void on_version(void *owner, const struct run_result *result)
{
    struct local *local = owner;
    const uint32_t major = run_succeeded(result) ? programs_major(result->output) : 0;
    char why[PG_TEXT_SIZE] = CONTROLDATA_DAMAGED;

    local->measure->run = NULL;
    if (major != 0 && local->data_version != 0 && major != local->data_version) {
        text_print(
            why, sizeof why,
            "the data directory is from PostgreSQL %u, but the binaries are version %u; set "
            "postgresql.bin_dir to the binaries of version %u",
            local->data_version, major, local->data_version);
    }
    (void)problem_set(local, FINDING_CONTROL_FILE_UNREADABLE, why);
    give_up(
        local, &(struct run_result){.exit_code = 1, .output = "", .errors = why}, "pg_controldata");
    local_unhold(local);
}

static void distrust_control(struct local *local)
{
    static const struct run_events events = {.done = on_version};
    struct run_spec spec;

    local->control_known = false;
    if (local->closing) {
        finish(local);
        return;
    }
    local_spec(local, &spec, LOCAL_PROGRAM_MS);
    local_program(local, local->pg.bin_name.pg_controldata, "pg_controldata", &spec);
    run_spec_arg(&spec, "--version");
    run(local, &spec, &events);
}

static void on_control(void *owner, const struct run_result *result)
{
    struct local *local = owner;
    struct measure *measure = local->measure;
    char why[PG_TEXT_SIZE];
    struct err err;

    measure->run = NULL;
    if (!run_succeeded(result)) {
        local->control_known = false;
        run_explain(result, why, sizeof why);
        (void)problem_set(local, FINDING_CONTROL_FILE_UNREADABLE, why);
        give_up(local, result, "pg_controldata");
    } else if (controldata_warns(result->output) || controldata_warns(result->errors)) {
        distrust_control(local);
    } else if (controldata_parse(result->output, &measure->control, &err) != STATUS_OK) {
        log_error("%s", err.text);
        finish(local);
    } else {
        publish_control(local);
        if ((watch_is_gone(local) || mute_wants_end(local)) && !local->closing) {
            watch_note_epoch(local, measure->control.min_recovery);
            if (was_made_writable(local)) {
                watch_mark_forked(
                    local, "it was started externally as a primary while it was a replica");
            }
            high_water_judge_promotion(local, read_slots);
        } else {
            pause_control_is_read(local);
            finish(local);
        }
    }
    local_unhold(local);
}

void measure_control_spec(const struct local *local, struct run_spec *spec)
{
    local_spec(local, spec, LOCAL_PROGRAM_MS);
    local_program(local, local->pg.bin_name.pg_controldata, "pg_controldata", spec);
    run_spec_arg(spec, "%s", local->files.data_dir);
}

static void read_control(struct local *local)
{
    static const struct run_events events = {.done = on_control};
    struct run_spec spec;

    measure_control_spec(local, &spec);
    run(local, &spec, &events);
}

void measure_start(struct local *local)
{
    if (local->measure->running) {
        local->measure->again = true;
        return;
    }
    local->measure->running = true;
    read_control(local);
}

static void after_whole_search(struct local *local)
{
    if (local->measure->found_lsn < local->measure->told_lsn) {
        local->facts.wal_end.lsn = local->measure->found_lsn;
        local_fail(local, "its WAL cannot be read from the last checkpoint to the end");
    } else {
        local->measure->confirmed(local);
    }
}

void measure_confirm(struct local *local, local_step *next)
{
    struct measure *measure = local->measure;

    if (measure->least_lsn == 0 && !measure->running) {
        next(local);
        return;
    }
    measure->confirmed = next;
    measure->found_lsn = 0;
    measure->told_lsn = local->facts.wal_end.lsn;
    local->awaits.measured = after_whole_search;
    measure_start(local);
}
