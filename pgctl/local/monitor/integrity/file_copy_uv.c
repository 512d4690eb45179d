#include "pgctl/local/monitor/integrity/file_copy_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "base/when.h"
#include "pgctl/datadir/files_rewound_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/monitor/integrity/wrong_rows_uv.h"

#define BACKUP_EVERY_MS 10000 /* A primary keeps its WAL for a whole checkpoint. */

struct file_copy {
    struct wal_search search; /* Its from_lsn is 0 while nothing is searched. */
    uint64_t since_wall_ms;   /* When the last pass began. The next one skips older segments. */
    bool is_last;             /* No more WAL counts. */
    uint64_t backup_wall_ms;  /* When the backup began; 0: this is a recovery. */
    uint32_t major;           /* The version of the data. */
    bool is_gone; /* Each copied database was dropped, and no newer one can be a copy of it. */
    bool is_running;
    bool met_backup; /* The daemon's last backup has such a copy in its WAL. */
};
LOCAL_STATE(file_copy);

static void begin(struct local *local, struct wal_search search)
{
    *local->file_copy = (struct file_copy){
        .search = search,
        .is_running = local->file_copy->is_running,
        .met_backup = local->file_copy->met_backup,
    };
}

static void forget_backup(struct local *local)
{
    local->file_copy->met_backup = false;
    (void)problem_end(local, TOPIC_BACKUP_WAL);
}

bool file_copy_met_backup(const struct local *local)
{
    return local->file_copy->met_backup;
}

static enum status work_read_label(struct job *job, struct err *err)
{
    struct wal_search *search = job_args(job, sizeof *search);

    return files_read_backup_start(&job->files, &search->from_lsn, err);
}

static void after_read_label(struct local *local, struct job *job)
{
    const struct wal_search *search = job_args(job, sizeof *search);

    if (job->status == STATUS_OK) {
        begin(local, *search);
    } else if (job->status != STATUS_NOT_FOUND) { /* PostgreSQL renames the label at its start. */
        log_warning("%s", job->err.text);
    }
}

void file_copy_note_control(struct local *local)
{
    const bool is_stopped = local->status.server_pid == 0;
    struct wal_search search = {
        .shape = archive_shape(local),
        .from_lsn = local->control.backup_start_lsn,
        .finds_end = true};

    if (search.from_lsn != local->file_copy->search.from_lsn &&
        (is_stopped || search.from_lsn != 0)) {
        begin(local, search);
    }
    if (local->is_backup && is_stopped) {
        /* A backup of a primary has no such position, and its WAL tells where it ends. */
        search.to_lsn = local->control.min_recovery.lsn;
        search.finds_end = search.to_lsn == 0;
        job_submit(JOB_NEW(local, work_read_label, after_read_label, search));
    }
}

void file_copy_begin_backup(struct local *local)
{
    begin(
        local, (struct wal_search){
                   .shape = archive_shape(local),
                   .from_lsn = local->control_known ? local->facts.position.lsn : 0});
    local->file_copy->backup_wall_ms = clock_wall_ms();
}

void file_copy_end_backup(struct local *local, bool has_succeeded)
{
    if (local->file_copy->backup_wall_ms == 0) {
        return;
    }
    if (has_succeeded) {
        local->file_copy->is_last = true;
        forget_backup(local);
    } else {
        begin(local, (struct wal_search){.from_lsn = 0});
    }
}

static void report(struct local *local, uint64_t backup_wall_ms, uint32_t oid)
{
    char time[WHEN_SIZE];

    if (backup_wall_ms == 0) {
        doubt_raise_for_database(local, oid);
    } else {
        local->file_copy->met_backup = true;
        when_print(backup_wall_ms, ' ', time);
        (void)problem_set(local, FINDING_BACKUP_MET_FILE_COPY, time);
    }
}

static enum status work_search(struct job *job, struct err *err)
{
    struct file_copy *args = job_args(job, sizeof *args);
    const uint64_t since_wall_ms = args->since_wall_ms;
    uint64_t newest_oid = 0;
    enum status status;

    args->since_wall_ms = clock_wall_ms();
    status = files_search_wal(&job->files, &args->search, since_wall_ms, err);
    if (status == STATUS_OK && args->is_last && wal_search_has_file_copy(&args->search)) {
        status = files_find_newest_database(&job->files, args->major, &newest_oid, err);
        args->is_gone = status == STATUS_OK && newest_oid < args->search.oldest_oid;
    }
    return status;
}

static void after_search(struct local *local, struct job *job)
{
    const struct file_copy *args = job_args(job, sizeof *args);
    struct file_copy *state = local->file_copy;

    state->is_running = false;
    if (args->search.from_lsn != state->search.from_lsn) {
        return; /* The files are others now. */
    }
    if (job->status != STATUS_OK) {
        log_warning("a database copy recorded in the WAL may go undetected: %s", job->err.text);
    }
    state->search = args->is_last ? (struct wal_search){.from_lsn = 0} : args->search;
    state->since_wall_ms = args->since_wall_ms;
    if (args->is_last && wal_search_has_file_copy(&args->search) && !args->is_gone) {
        report(local, args->backup_wall_ms, args->search.oldest_oid);
    }
}

void file_copy_tick(struct local *local)
{
    struct file_copy *state = local->file_copy;
    const struct pg_facts *facts = &local->facts;

    if (facts->in_recovery && state->met_backup) {
        forget_backup(local); /* Another node makes the next backup. */
    }
    if (state->search.from_lsn == 0 || state->is_running || local->status.server_pid == 0) {
        return;
    }
    if (state->backup_wall_ms != 0 && !state->is_last &&
        time_since(clock_wall_ms(), state->since_wall_ms) < BACKUP_EVERY_MS) {
        return;
    }
    /* A server that answers is consistent. */
    if (state->backup_wall_ms == 0 && watch_is_up(local) && facts->sql_ok) {
        state->is_last = true;
        if (state->search.to_lsn == 0) {
            state->search.to_lsn = facts->in_recovery ? facts->replayed_lsn : facts->position.lsn;
        }
    }
    state->major = local->data_version;
    job_submit_aside(JOB_NEW(local, work_search, after_search, *state));
    state->is_running = true;
}
