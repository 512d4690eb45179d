#include "pgctl/local/service/record_uv.h"

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/record.h"

#define RETRY_MS 1000

LOCAL_STATE(records);

static enum status work_write_record(struct job *job, struct err *err)
{
    return files_write_record(&job->files, &job->record, err);
}

static void set_record(struct local *local, const struct pg_record *record)
{
    local->facts.record = *record;
    local->records->has_record = true;
    local_flush(local);
}

static void record_written(struct local *local, struct job *job)
{
    ASSERT(local->records->record_jobs > 0);
    local->records->record_jobs--;
    if (job->status == STATUS_OK) {
        set_record(local, &job->record);
    }
    if (local->records->record_jobs == 0) {
        local->record = local->facts.record; /* Nothing more is under way: this is what is there. */
    }
}

void record_begin(struct job *job)
{
    struct local *local = job->local;

    ASSERT(job->written == NULL);
    job->written = record_written;
    local->record = job->record;
    local->records->record_jobs++;
}

static void write_record(struct local *local, const struct pg_record *record)
{
    struct job *job = job_new(local, work_write_record, NULL);

    job->record = *record;
    record_begin(job);
    job_submit(job);
}

void record_adopt_directory(struct local *local, const struct files_look *look)
{
    const struct pg_record record = {.data_dir_id = clock_random_u64()};

    if (look->has_record) {
        log_warning(RECORD_FILE_NAME
                    " is damaged, so the origin of the WAL in this data directory is unknown; a "
                    "replica may have to be rebuilt with `pgbatonctl reinit`");
    }
    log_info(
        "registering the data directory with the id %016llx",
        (unsigned long long)record.data_dir_id);
    write_record(local, &record);
}

void watch_note_epoch(struct local *local, struct pg_position end)
{
    struct pg_record record = local->record;
    const uint64_t epoch = record_epoch_at(&record, end);

    if (record.data_dir_id == 0 || record.partial || epoch == record.marker_epoch) {
        return;
    }
    record.marker_epoch = epoch;
    write_record(local, &record);
}

void watch_mark_forked(struct local *local, const char *why)
{
    struct pg_record record = local->record;

    if (record.data_dir_id == 0 || record.partial || record.forked || local->busy) {
        return;
    }
    log_error(
        "the data directory has WAL that no other node has, so this replica cannot follow: %s",
        why);
    record.forked = record.fork_has_data = true;
    write_record(local, &record);
}

static void tell_wal_loss(struct local *local, struct job *job)
{
    static const char *const text = "the primary has lost WAL, for example through pg_resetwal or "
                                    "a revert to an old copy, so it may be missing commits";

    if (job->status != STATUS_OK) {
        log_warning("could not record that the primary has lost WAL: %s", job->err.text);
    } else if (job->record.wal_loss.is_kept) {
        log_error("%s; this replica keeps its data, and does not follow the primary", text);
    } else {
        log_error("%s; `list` shows how to continue", text);
        act_record(ACT_WAL, "%s", text);
        local->facts.old_copy_wall_ms = job->record.wal_loss.wall_ms;
        local_flush(local);
    }
}

void record_note_wal_loss(struct local *local, const struct pg_wal_loss *loss)
{
    struct job *job;

    if (local->record.data_dir_id == 0 || local->record.partial || local->busy || local->closing ||
        local->record.wal_loss.wall_ms == loss->wall_ms ||
        time_since(clock_boot_ms(), local->records->loss_written_ms) < RETRY_MS) {
        return;
    }
    local->records->loss_written_ms = clock_boot_ms();
    job = job_new(local, work_write_record, tell_wal_loss);
    job->record = local->record;
    job->record.wal_loss = *loss;
    record_begin(job);
    job_submit(job);
}

void record_note_doubt(struct local *local, enum pg_doubt doubt, uint32_t oid)
{
    struct pg_record record = local->record;

    record_add_doubt(&record, doubt, clock_wall_ms() / 1000, oid);
    write_record(local, &record);
}

void record_end_doubt(struct local *local)
{
    struct pg_record record = local->record;

    record.doubt = PG_DOUBT_NONE;
    record.doubt_id = record.doubt_oid = 0;
    write_record(local, &record);
}

void record_keep_files(struct local *local, bool is_kept_alone, job_next *next)
{
    struct job *job = job_new(local, work_write_record, next);

    job->record = local->record;
    job->record.kept_epoch = job->record.marker_epoch;
    job->record.is_kept_alone = is_kept_alone;
    record_begin(job);
    job_submit_action(job);
}

void watch_renew_id(struct local *local, job_next *next)
{
    struct job *job = job_new(local, work_write_record, next);

    job->record = local->record;
    job->record.data_dir_id = clock_random_u64();
    log_info(
        "the data directory is a backup, which may be missing commits; its new id is %016llx",
        (unsigned long long)job->record.data_dir_id);
    record_begin(job);
    job_submit_action(job);
}

void local_set_left_behind(struct local *local, bool is_left_behind)
{
    local->records->is_left_behind = is_left_behind;
}

void watch_mark_left_behind(struct local *local)
{
    struct pg_record record = local->record;

    if (local->records->is_left_behind && !local->busy && !record.left_behind &&
        record.data_dir_id != 0 && !record.partial) {
        record.left_behind = true;
        write_record(local, &record);
    }
}

void watch_note_places(struct local *local, const struct job *job)
{
    const bool failed = job->status != STATUS_OK;

    if (failed && !local->records->places_failed) {
        log_warning("a later clone may fail: %s", job->err.text);
    }
    local->records->places_failed = failed;
}
